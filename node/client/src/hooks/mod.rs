//! Webhooks: URLs through which tools post as they do to Slack. The process that runs the node serves them.
//!
//! The invariant: a change holds once it is on disk, and the port is open only while there is a hook.

mod action;
mod address;
mod endpoint;
mod error;
pub mod payload;
mod report;
mod saved;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use distchat_node::{BotName, Node, RoomName};
use tokio::sync::{Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

pub use self::action::Action;
use self::endpoint::Endpoint;
pub(crate) use self::endpoint::KeepOpen;
pub(crate) use self::error::HookError;
pub use self::report::{Hook, HookReport};
pub use self::saved::names_in;
use self::saved::{Saved, SavedHook, Target};
use crate::http::credential::Credential;
use crate::http::listener::Listener;

const MAX_HOOKS: usize = 256;
const MAX_CONNECTIONS: usize = 64;
/// How often an address is tried that is taken, or that the computer does not have yet.
const RETRY: Duration = Duration::from_secs(1);

/// The hooks of a running node.
#[derive(Debug)]
pub(crate) struct Hooks {
    endpoint: Arc<Endpoint>,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    saved: Saved,
    is_loaded: bool,
    has_ended: bool,
    serving: Option<(CancellationToken, AbortOnDropHandle<()>)>,
}

impl State {
    async fn close(&mut self) {
        if let Some((stop, task)) = self.serving.take() {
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
            while tokio::time::timeout(RETRY, stop.cancelled()).await.is_err() && start().await.is_err() {}
        }
        stop.cancelled().await;
        let mut state = self.state.lock().await;
        state.has_ended = true;
        state.close().await;
    }

    /// Also opens the hooks' rooms.
    pub(crate) async fn list(&self, node: &Node) -> Result<Vec<Hook>, HookError> {
        let mut state = self.state(node).await?;
        let unserved = self.resume(node, &mut state).err().map(|error| error.to_string());
        let Saved { address, hooks } = state.saved.clone();
        let Some(address) = address.filter(|_| !hooks.is_empty()) else { return Ok(Vec::new()) };
        drop(state);
        let (address, mut list) = (address::reachable(address).await, Vec::new());
        for hook in hooks {
            let room = hook.target.shown(node);
            let refused = self.endpoint.room(node, &hook).await.err().map(|error| error.to_string());
            let url = format!("http://{address}/hooks/{}", hook.token.expose()).into();
            list.push(Hook { room, name: hook.name.to_string(), url, problem: unserved.clone().or(refused) });
        }
        Ok(list)
    }

    /// Adds a hook to a joined room, unless it is there already.
    pub(crate) async fn add(&self, node: &Node, room: &RoomName, name: BotName) -> Result<Hook, HookError> {
        let target = Target::of(node, &node.open_to_post(room).await?);
        let mut state = self.state(node).await?;
        let mut saved = state.saved.clone();
        let is_namesake = |it: &SavedHook| it.name == name && it.target.shown(node) == *room;
        // The URL of a forgotten room must not lead into another one that has got its alias.
        saved.hooks.retain(|it| !is_namesake(it) || it.target.current(node).is_ok());
        if !saved.hooks.iter().any(is_namesake) {
            if saved.hooks.len() >= MAX_HOOKS {
                return Err(HookError::TooMany(MAX_HOOKS));
            }
            saved.hooks.push(SavedHook { name: name.clone(), token: Credential::random(), target });
            let listener = state.serving.is_none().then(|| address::bind(saved.address)).transpose()?;
            self.commit(node, &mut state, saved, listener).await?;
        }
        drop(state);
        self.list(node)
            .await?
            .into_iter()
            .find(|it| it.room == *room && it.name == name.as_str())
            .ok_or(HookError::Unknown)
    }

    /// Returns the room in which the hook was.
    pub(crate) async fn remove(&self, node: &Node, room: Option<&RoomName>, name: &str) -> Result<RoomName, HookError> {
        let mut state = self.state(node).await?;
        let mut saved = state.saved.clone();
        let is_meant = |it: &mut SavedHook| {
            (it.name.as_str() == name || name.ends_with(it.token.expose()))
                && room.is_none_or(|room| it.target.shown(node) == *room)
        };
        let mut rooms = Vec::from_iter(saved.hooks.extract_if(.., is_meant).map(|it| it.target.shown(node)));
        let room = rooms.pop().ok_or(HookError::Unknown)?;
        if rooms.iter().any(|other| *other != room) {
            return Err(HookError::Ambiguous);
        }
        self.commit(node, &mut state, saved, None).await.map(|()| room)
    }

    /// Serves all hooks on another address from now on.
    pub(crate) async fn listen(&self, node: &Node, address: SocketAddr) -> Result<(), HookError> {
        let mut state = self.state(node).await?;
        // The new address may have the same port.
        state.close().await;
        let saved = state.saved.clone();
        let moved = async { self.commit(node, &mut state, saved, Some(address::bind(Some(address))?)).await }.await;
        moved.and(self.resume(node, &mut state))
    }

    /// Saves which successors the hooks post to. Once an earlier room is forgotten, the node cannot tell any more.
    pub(crate) async fn follow(&self, node: &Node) -> Result<(), HookError> {
        let mut state = self.state(node).await?;
        let (mut saved, mut has_changed) = (state.saved.clone(), false);
        for hook in &mut saved.hooks {
            has_changed |= hook.target.follow(node);
        }
        if has_changed { self.commit(node, &mut state, saved, None).await } else { Ok(()) }
    }

    async fn state(&self, node: &Node) -> Result<MutexGuard<'_, State>, HookError> {
        let mut state = self.state.lock().await;
        if let Some(profile) = node.directory().filter(|_| !state.is_loaded) {
            (state.saved, state.is_loaded) = (Saved::load(profile).await?, true);
            self.endpoint.set(&state.saved.hooks);
        }
        Ok(state)
    }

    async fn commit(
        &self,
        node: &Node,
        state: &mut State,
        mut saved: Saved,
        listener: Option<Listener>,
    ) -> Result<(), HookError> {
        saved.address = listener.as_ref().map(|it| it.address).or(saved.address);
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

    /// Listens on the saved address, if that is due. Another port would break every URL.
    fn resume(&self, node: &Node, state: &mut State) -> Result<(), HookError> {
        if state.serving.is_none() && !state.saved.hooks.is_empty() {
            self.start(node, state, address::bind(state.saved.address)?);
        }
        Ok(())
    }

    fn start(&self, node: &Node, state: &mut State, listener: Listener) {
        if !state.has_ended {
            let (stop, router) = (CancellationToken::new(), Arc::clone(&self.endpoint).router(node.clone()));
            let task = tokio::spawn(listener.serve_until(router, MAX_CONNECTIONS, stop.clone()));
            state.serving = Some((stop, AbortOnDropHandle::new(task)));
        }
    }
}
