//! Webhooks: URLs through which tools post as they do to Slack. The process that runs the node serves them.
//!
//! The invariant: a change holds once it is on disk, and the port is open only while there is a hook.

mod address;
mod endpoint;
mod error;
mod hook;
pub mod payload;
mod saved;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use distchat_node::{BotName, Node, RoomName};
use tokio::sync::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::endpoint::Endpoint;
pub(crate) use self::endpoint::KeepOpen;
pub(crate) use self::error::HookError;
pub use self::hook::Hook;
pub use self::saved::names_in;
use self::saved::{Saved, SavedHook, Target};
use crate::base::http::credential::Credential;
use crate::base::http::listener::Listener;

const MAX_HOOKS: usize = 256;
const MAX_CONNECTIONS: usize = 64;
/// The pause between attempts to listen. The address may be taken, or the computer may not have it yet.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// The hooks of a running node.
#[derive(Debug)]
pub(crate) struct Hooks {
    endpoint: Arc<Endpoint>,
    state: Mutex<HooksState>,
}

#[derive(Debug, Default)]
struct HooksState {
    saved: Saved,
    is_loaded: bool,
    /// Set when [`Hooks::serve`] ends, so that a late change starts no new listener.
    has_ended: bool,
    serving: Option<ListenerTask>,
}

#[derive(Debug)]
struct ListenerTask {
    stop: CancellationToken,
    task: AbortOnDropHandle<()>,
}

impl HooksState {
    async fn close(&mut self) {
        if let Some(ListenerTask { stop, task }) = self.serving.take() {
            stop.cancel();
            if let Err(error) = task.await {
                tracing::error!(%error, "the webhooks' listener has crashed");
            }
        }
    }
}

impl Hooks {
    pub(crate) fn new(rooms: Arc<dyn KeepOpen>) -> Self {
        Self { endpoint: Arc::new(Endpoint::new(rooms)), state: Mutex::default() }
    }

    /// Serves the hooks until `stop`, and then answers the posts that are under way.
    pub(crate) async fn serve(&self, node: &Node, stop: &CancellationToken) {
        let start = async || self.resume(node, &mut *self.state(node).await?);
        if let Err(error) = start().await {
            tracing::warn!("{error}");
            loop {
                let is_stopped = tokio::time::timeout(RETRY_INTERVAL, stop.cancelled()).await.is_ok();
                if is_stopped {
                    break;
                }
                let started = start().await;
                if started.is_ok() {
                    break;
                }
            }
        }
        stop.cancelled().await;
        let mut state = self.state.lock().await;
        state.has_ended = true;
        state.close().await;
    }

    /// Lists the hooks. To find their problems, this tries to listen, and opens their rooms.
    pub(crate) async fn list(&self, node: &Node) -> Result<Vec<Hook>, HookError> {
        let mut state = self.state(node).await?;
        let listen_error = self.resume(node, &mut state).err().map(|error| error.to_string());
        let Saved { address, hooks } = state.saved.clone();
        let Some(address) = address else { return Ok(Vec::new()) };
        if hooks.is_empty() {
            return Ok(Vec::new());
        }
        drop(state);
        let address = address::reachable(address).await;
        let mut list = Vec::new();
        for hook in hooks {
            let room = hook.target.display_name(node);
            let room_error = self.endpoint.room(node, &hook).await.err().map(|error| error.to_string());
            let url = format!("http://{address}/hooks/{}", hook.token.expose()).into();
            list.push(Hook { room, name: hook.name.to_string(), url, problem: listen_error.clone().or(room_error) });
        }
        Ok(list)
    }

    /// Adds a hook to a joined room, unless it is there already.
    pub(crate) async fn add(&self, node: &Node, room: &RoomName, name: BotName) -> Result<Hook, HookError> {
        let target = Target::of(node, &node.open_to_post(room).await?);
        let mut state = self.state(node).await?;
        let mut saved = state.saved.clone();
        let is_namesake = |hook: &SavedHook| hook.name == name && hook.target.display_name(node) == *room;
        // A forgotten room may have had the same alias. Its hook is replaced, so that the old URL does not lead into this room.
        let is_of_forgotten_room = |hook: &SavedHook| is_namesake(hook) && hook.target.current(node).is_err();
        saved.hooks.retain(|hook| !is_of_forgotten_room(hook));
        if !saved.hooks.iter().any(is_namesake) {
            if saved.hooks.len() >= MAX_HOOKS {
                return Err(HookError::TooMany(MAX_HOOKS));
            }
            saved.hooks.push(SavedHook { name: name.clone(), token: Credential::random(), target });
            let listener = if state.serving.is_none() { Some(address::bind(saved.address)?) } else { None };
            self.commit(node, &mut state, saved, listener).await?;
        }
        drop(state);
        let hooks = self.list(node).await?;
        hooks.into_iter().find(|hook| hook.room == *room && hook.name == name.as_str()).ok_or(HookError::Unknown)
    }

    /// Removes a hook, and returns its room. `name` may also be its URL.
    pub(crate) async fn remove(&self, node: &Node, room: Option<&RoomName>, name: &str) -> Result<RoomName, HookError> {
        let mut state = self.state(node).await?;
        let mut saved = state.saved.clone();
        let is_meant = |hook: &mut SavedHook| {
            let is_named = hook.name.as_str() == name || name.ends_with(hook.token.expose());
            is_named && room.is_none_or(|room| hook.target.display_name(node) == *room)
        };
        let mut rooms: Vec<_> =
            saved.hooks.extract_if(.., is_meant).map(|hook| hook.target.display_name(node)).collect();
        let room = rooms.pop().ok_or(HookError::Unknown)?;
        if rooms.iter().any(|other| *other != room) {
            return Err(HookError::Ambiguous);
        }
        self.commit(node, &mut state, saved, None).await?;
        Ok(room)
    }

    /// Fails unless a room has hooks, and the other room has none of their names.
    pub(crate) async fn check_move(&self, node: &Node, from: &RoomName, to: &RoomName) -> Result<(), HookError> {
        let hooks = self.list(node).await?;
        let names: Vec<&String> = hooks.iter().filter(|hook| hook.room == *from).map(|hook| &hook.name).collect();
        if names.is_empty() {
            return Err(HookError::Unknown);
        }
        match hooks.iter().find(|hook| hook.room == *to && names.contains(&&hook.name)) {
            Some(namesake) => Err(HookError::NameTaken(to.clone(), namesake.name.clone())),
            None => Ok(()),
        }
    }

    /// Points the hooks of one room at another, and returns them.
    pub(crate) async fn move_all(&self, node: &Node, from: &RoomName, to: &RoomName) -> Result<Vec<Hook>, HookError> {
        let target = Target::of(node, &node.open_to_post(to).await?);
        let mut state = self.state(node).await?;
        let mut saved = state.saved.clone();
        let mut moved = Vec::new();
        for hook in saved.hooks.iter_mut().filter(|hook| hook.target.display_name(node) == *from) {
            hook.target = target.clone();
            moved.push(hook.name.to_string());
        }
        self.commit(node, &mut state, saved, None).await?;
        drop(state);
        let mut hooks = self.list(node).await?;
        hooks.retain(|hook| hook.room == *to && moved.contains(&hook.name));
        Ok(hooks)
    }

    /// Serves all hooks on another address from now on.
    pub(crate) async fn listen(&self, node: &Node, address: SocketAddr) -> Result<(), HookError> {
        let mut state = self.state(node).await?;
        // Close first, because the new address may have the same port.
        state.close().await;
        let saved = state.saved.clone();
        let moved = match address::bind(Some(address)) {
            Ok(listener) => self.commit(node, &mut state, saved, Some(listener)).await,
            Err(error) => Err(error),
        };
        // After a failure, this listens on the old address again.
        let resumed = self.resume(node, &mut state);
        moved.and(resumed)
    }

    /// Points each hook at its room's last successor, and saves that. This must happen before an earlier room is forgotten,
    /// since the node cannot name its successor afterwards.
    pub(crate) async fn follow(&self, node: &Node) -> Result<(), HookError> {
        let mut state = self.state(node).await?;
        let mut saved = state.saved.clone();
        let mut has_changed = false;
        for hook in &mut saved.hooks {
            has_changed |= hook.target.follow(node);
        }
        if has_changed { self.commit(node, &mut state, saved, None).await } else { Ok(()) }
    }

    /// Locks the state, and loads it at the first use.
    async fn state(&self, node: &Node) -> Result<MutexGuard<'_, HooksState>, HookError> {
        let mut state = self.state.lock().await;
        if let Some(profile) = node.directory()
            && !state.is_loaded
        {
            state.saved = Saved::load(profile).await?;
            state.is_loaded = true;
            self.endpoint.set(&state.saved.hooks);
        }
        Ok(state)
    }

    /// Stores `saved`, and serves its hooks. Without a new `listener`, the address stays as it is.
    async fn commit(
        &self,
        node: &Node,
        state: &mut HooksState,
        mut saved: Saved,
        listener: Option<Listener>,
    ) -> Result<(), HookError> {
        if let Some(listener) = &listener {
            saved.address = Some(listener.address);
        }
        saved.store(node.directory().ok_or(HookError::InMemory)?).await?;
        self.endpoint.set(&saved.hooks);
        state.saved = saved;
        if state.saved.hooks.is_empty() {
            state.close().await;
        } else if let Some(listener) = listener {
            self.start(node, state, listener);
        }
        Ok(())
    }

    /// Listens on the saved address, if there are hooks and nothing listens yet. It tries no other port, since that
    /// would break every URL.
    fn resume(&self, node: &Node, state: &mut HooksState) -> Result<(), HookError> {
        if state.serving.is_none() && !state.saved.hooks.is_empty() {
            self.start(node, state, address::bind(state.saved.address)?);
        }
        Ok(())
    }

    fn start(&self, node: &Node, state: &mut HooksState, listener: Listener) {
        if !state.has_ended {
            let stop = CancellationToken::new();
            let router = Arc::clone(&self.endpoint).router(node.clone());
            let task = tokio::spawn(listener.serve_until(router, MAX_CONNECTIONS, stop.clone()));
            state.serving = Some(ListenerTask { stop, task: AbortOnDropHandle::new(task) });
        }
    }
}
