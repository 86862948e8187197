//! The node as its users see it, whichever process runs it.

use std::borrow::Cow;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use distchat_node::{AuthorId, Builder, Code, Multiaddr, Node, PeerInfo, RoomInfo, RoomName};
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::{oneshot, watch};
use tokio::task::JoinHandle;

use super::connection::HostRole;
use super::events::{Events, Subscribe};
use super::holder::{self, FoundNode, OpenError};
use super::operation::{Operation, OperationEffect};
use super::operations::{ClientSession, TABLES};
use super::problem::Problem;
use super::remote::{Greeted, PendingRequest, Remote};
use super::room::Room;
use super::server::RpcServer;
use super::wire::{FrontEnd, NodeSummary, RpcRequest};
use crate::base::start_options::StartOptions;

/// How long another process's node may take, at shutdown, to take up the last requests.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);

/// The node of a profile, in this process or another. Cloning is cheap.
#[derive(Clone, Debug)]
pub struct Client(Arc<ClientState>);

#[derive(Debug)]
struct ClientState {
    author: AuthorId,
    profile: String,
    directory: Option<PathBuf>,
    /// Warnings in addition to those that a node in this process returns itself.
    warnings: Vec<String>,
    /// The process that runs the node, if it is another one.
    host_pid: Option<u32>,
    location: watch::Sender<NodeLocation>,
    server: Mutex<Option<RpcServer>>,
    /// The task that maintains the connection to another process's node.
    connection_task: Mutex<Option<JoinHandle<()>>>,
    /// Why that task has found no further node.
    loss: Mutex<Option<Problem>>,
    /// An early subscription, which the next reader gets in place of a new one: see [`Client::keep_events`].
    kept_events: Mutex<Option<Events>>,
    /// A subscription that [`Client::follow`] reserves for [`Client::events_from_start`]. A node sends its earliest
    /// events only once, at the first `watch`, and another reader may send that request sooner.
    first_events: Mutex<Option<Events>>,
}

/// Where the node is.
#[derive(Clone, Debug)]
pub(super) enum NodeLocation {
    Here(Arc<ClientSession>),
    /// Behind the socket. A [stand-in](holder) reaches even its own node in this way.
    There(Remote),
    /// There is no node any more, and this is why.
    Nowhere(Cow<'static, str>),
}

impl Client {
    /// Uses the profile's node if it is running, otherwise starts it and lets other programs use it.
    pub async fn open(config: Builder, front_end: FrontEnd) -> Result<Self, OpenError> {
        Ok(match holder::attach_or_start(&config, &config).await? {
            FoundNode::Here(node) => Self::host(node, &config, front_end, HostRole::Permanent),
            FoundNode::There(greeted) => Self::attached(*greeted, None, config, front_end),
        })
    }

    /// Like [`Client::open`], for a program that runs unattended. If it starts the node, it does so as a
    /// [stand-in](holder).
    pub async fn follow(config: Builder, front_end: FrontEnd) -> Result<Self, OpenError> {
        let mut server = None;
        // After starting the node, the next round attaches to it through its socket.
        let greeted = loop {
            let role = HostRole::StandIn { own: StartOptions::if_online(&config) };
            let host = match holder::attach_or_start(&config, &config).await? {
                FoundNode::Here(node) => Self::host(node, &config, front_end, role),
                FoundNode::There(greeted) => break greeted,
            };
            server = lock(&host.0.server).take();
            // Without a socket, no daemon can ask for the node, so it is used directly.
            if server.is_none() {
                return Ok(host);
            }
        };
        let client = Self::attached(*greeted, server, config, front_end);
        *lock(&client.0.first_events) = Some(Events::of(&client.0.location.borrow(), Node::subscribe));
        Ok(client)
    }

    /// Starts the node in this process and lets other programs use it. Never uses another process's node.
    pub async fn start(config: Builder, front_end: FrontEnd) -> Result<Self, OpenError> {
        let (node, config) = holder::start(config).await?;
        Ok(Self::host(node, &config, front_end, HostRole::Permanent))
    }

    fn host(node: Node, config: &Builder, front_end: FrontEnd, role: HostRole) -> Self {
        let mut warnings = Vec::new();
        let shared = Arc::default();
        let options = StartOptions::if_online(config);
        let server = RpcServer::start(&node, &shared, front_end, role, options).unwrap_or_else(|error| {
            warnings.push(format!("other programs cannot connect to this distchat: {error}"));
            None
        });
        Self(Arc::new(ClientState {
            author: node.author(),
            profile: node.profile().to_owned(),
            directory: node.directory().map(Path::to_owned),
            warnings,
            host_pid: None,
            location: watch::Sender::new(NodeLocation::Here(Arc::new(ClientSession::new(node, shared)))),
            server: Mutex::new(server),
            connection_task: Mutex::new(None),
            loss: Mutex::new(None),
            kept_events: Mutex::new(None),
            first_events: Mutex::new(None),
        }))
    }

    /// `server` is given if this process runs the node as a stand-in: see [`holder`].
    fn attached(greeted: Greeted, server: Option<RpcServer>, config: Builder, front_end: FrontEnd) -> Self {
        let is_own_node = server.is_some();
        let (remote, mut attached) = greeted.attach(is_own_node);
        attached.addresses.clone_from(&config.connect);
        attached.own_options = StartOptions::if_online(&config);
        let hello = Arc::clone(&remote.hello);
        let client = Self(Arc::new(ClientState {
            author: hello.author,
            profile: hello.profile.clone(),
            directory: Some(attached.directory.clone()),
            warnings: hello.warnings.clone(),
            host_pid: if is_own_node { None } else { Some(hello.pid) },
            location: watch::Sender::new(NodeLocation::There(remote)),
            server: Mutex::new(server),
            connection_task: Mutex::new(None),
            loss: Mutex::new(None),
            kept_events: Mutex::new(None),
            first_events: Mutex::new(None),
        }));
        let inner = Arc::clone(&client.0);
        let connection_task = tokio::spawn(async move {
            let keep_server = |server| *lock(&inner.server) = Some(server);
            if let Err(problem) = holder::keep(attached, config, front_end, keep_server).await {
                *lock(&inner.loss) = Some(problem.clone());
                inner.location.send_replace(NodeLocation::Nowhere(problem.message.into()));
            }
        });
        *lock(&client.0.connection_task) = Some(connection_task);
        client
    }

    /// Fails if another process runs the node, and does not satisfy these options. `given` has the names of those that were
    /// given for this run.
    pub fn check_options(&self, wanted: &StartOptions, given: &[&str]) -> Result<(), Problem> {
        match self.remote() {
            Some(remote) if self.is_attached() => remote.hello.check(wanted, given),
            _ => Ok(()),
        }
    }

    /// Returns why there is no node any more, if one has ended and none could be used in its place.
    pub fn loss(&self) -> Option<Problem> {
        lock(&self.0.loss).clone()
    }

    /// Returns the process that ran the node when this client began, if it is another one.
    pub fn attached_to(&self) -> Option<u32> {
        self.0.host_pid
    }

    /// Whether another process ran the node when this client began, so that the node outlives this program.
    pub(crate) fn is_attached(&self) -> bool {
        self.0.host_pid.is_some()
    }

    /// Whether another process runs the node, and is a chat in a terminal.
    pub fn is_attached_to_chat(&self) -> bool {
        let is_chat = |remote: Remote| remote.hello.front_end == FrontEnd::Chat && !remote.hello.page;
        self.is_attached() && self.remote().is_some_and(is_chat)
    }

    pub fn author(&self) -> AuthorId {
        self.0.author
    }

    pub fn profile(&self) -> &str {
        &self.0.profile
    }

    pub fn directory(&self) -> Option<&Path> {
        self.0.directory.as_deref()
    }

    /// Returns what the user should know about the profile. The caller must show it: a node in this process forgets its
    /// findings once it has returned them.
    pub fn warnings(&self) -> Vec<String> {
        let mut warnings = self.read_state(|node| node.warnings().to_vec(), |_| Vec::new());
        warnings.extend_from_slice(&self.0.warnings);
        warnings
    }

    /// Looks up something that is known without a request.
    fn read_state<T: Default>(&self, here: impl FnOnce(&Node) -> T, there: impl FnOnce(&NodeSummary) -> T) -> T {
        match &*self.0.location.borrow() {
            NodeLocation::Here(session) => here(&session.node),
            NodeLocation::There(remote) => there(&remote.state.borrow()),
            NodeLocation::Nowhere(_) => T::default(),
        }
    }

    /// See [`Node::watch_receipts`]. Returns `false` unless the node is in this process: the socket has no such operation.
    pub fn watch_receipts(&self) -> bool {
        let location = self.0.location.borrow();
        let NodeLocation::Here(session) = &*location else { return false };
        session.node.watch_receipts();
        true
    }

    /// Whether some window has taken the node [offline](Node::set_offline).
    pub fn is_offline(&self) -> bool {
        self.read_state(Node::is_offline, |state| state.is_offline)
    }

    /// Whether this client has asked for traces. With its own node, it also gets those that another client has asked for.
    pub fn is_tracing(&self) -> bool {
        match &*self.0.location.borrow() {
            NodeLocation::Here(session) => session.is_tracing(),
            NodeLocation::There(remote) => *remote.is_tracing.borrow(),
            NodeLocation::Nowhere(_) => false,
        }
    }

    pub fn peer_id(&self) -> String {
        self.read_state(|node| node.peer_id().to_string(), |state| state.peer_id.clone())
    }

    pub fn listeners(&self) -> Vec<Multiaddr> {
        self.read_state(Node::listeners, |state| state.listen.clone())
    }

    /// Returns the open rooms. Until an attached program has asked for events, it gets those that were open when it connected.
    pub fn rooms(&self) -> Vec<RoomInfo> {
        self.read_state(Node::rooms, |state| state.rooms.clone())
    }

    /// Returns a summary of the open room `name`, without building the list of all rooms, which may be thousands.
    pub fn room_info(&self, name: &RoomName) -> Option<RoomInfo> {
        self.read_state(
            |node| node.room(name).map(|room| room.info()),
            |state| state.rooms.iter().find(|room| room.name == *name).cloned(),
        )
    }

    pub fn peers(&self) -> Vec<PeerInfo> {
        self.read_state(Node::peers, |state| state.peers.clone())
    }

    /// Returns the open room `name`.
    pub fn room(&self, name: &RoomName) -> Option<Room> {
        let opened = self
            .read_state(|node| node.room(name).is_some(), |state| state.rooms.iter().any(|room| room.name == *name));
        opened.then(|| Room::new(self.clone(), name.clone()))
    }

    pub async fn open_room(&self, name: &RoomName) -> Result<Room, Problem> {
        let is_visit = false;
        self.attend_room(name.clone(), is_visit).await?;
        Ok(Room::new(self.clone(), name.clone()))
    }

    /// Opens a room only to read it. Unless somebody else needs the room, the node leaves it when this program ends.
    pub async fn visit_room(&self, name: &RoomName) -> Result<Room, Problem> {
        let is_visit = true;
        self.attend_room(name.clone(), is_visit).await?;
        Ok(Room::new(self.clone(), name.clone()))
    }

    /// Returns the name under which the node reports a room: see [`Node::resolve`].
    pub async fn resolve(&self, name: &RoomName) -> Result<RoomName, Problem> {
        self.resolve_among(name, Vec::new()).await
    }

    /// Like [`Client::resolve`]. The other author of a conversation may also be one of `authors`, whom the profile need not know.
    pub async fn resolve_among(&self, name: &RoomName, authors: Vec<AuthorId>) -> Result<RoomName, Problem> {
        if name.is_public() {
            return Ok(name.clone());
        }
        self.resolve_alias(name.clone(), authors).await
    }

    /// Returns the full name of an open room.
    pub async fn full_name(&self, name: &RoomName) -> Result<RoomName, Problem> {
        if name.is_alias() { self.full_name_of_alias(name.clone()).await } else { Ok(name.clone()) }
    }

    /// Returns the session with a node in this process. The *stubs*, which are the methods that `operations!`
    /// generates, call it directly, without JSON.
    pub(super) fn local_session(&self) -> Option<Arc<ClientSession>> {
        if let NodeLocation::Here(session) = &*self.0.location.borrow() { Some(Arc::clone(session)) } else { None }
    }

    /// What a stub does if the node is not in this process.
    pub(super) async fn call<T: DeserializeOwned>(
        &self,
        verb: &'static str,
        effect: OperationEffect,
        arguments: impl Serialize,
    ) -> Result<T, Problem> {
        #[derive(Serialize)]
        struct Fields<T> {
            r#do: &'static str,
            #[serde(flatten)]
            arguments: T,
        }
        let json = serde_json::to_string(&Fields { r#do: verb, arguments }).map_err(Problem::invalid_request)?.into();
        let answer = self.ask(RpcRequest { effect, verb: verb.into(), json }).await?;
        decoded(&answer)
    }

    /// Passes on a valid request, and returns its result as JSON.
    pub async fn forward(&self, effect: OperationEffect, request: &Value) -> Result<String, Problem> {
        self.ask(RpcRequest::new(effect, request)).await
    }

    /// Returns the connection to the node, if it is used through the socket.
    pub(super) fn remote(&self) -> Option<Remote> {
        if let NodeLocation::There(remote) = &*self.0.location.borrow() { Some(remote.clone()) } else { None }
    }

    /// Sends a request to the node. Requests take effect in the order in which these futures are first polled.
    fn ask(&self, request: RpcRequest) -> BoxFuture<'_, Result<String, Problem>> {
        Box::pin(async move {
            let location = self.0.location.borrow().clone();
            match location {
                NodeLocation::Here(session) => perform(&session, &request).await,
                NodeLocation::There(remote) => {
                    let (reply, answer) = oneshot::channel();
                    remote.submit(PendingRequest { request, reply }).await;
                    answer.await.unwrap_or_else(|_| Err(closed("disconnected from the running distchat".into())))
                }
                NodeLocation::Nowhere(why) => Err(closed(why)),
            }
        })
    }

    /// Keeps the [events from the start](Client::events_from_start) for the next call of [`Client::events`].
    pub async fn keep_events(&self) {
        let events = self.new_events(Node::subscribe_from_start).await;
        *lock(&self.0.kept_events) = Some(events);
    }

    /// Returns the events from now on.
    pub async fn events(&self) -> Events {
        // The caller does not want the earliest events, so their reserved subscription ends.
        *lock(&self.0.first_events) = None;
        self.events_by(Node::subscribe).await
    }

    /// Like [`Client::events`], with the messages that arrived while this program waited for the node to start.
    pub async fn events_from_start(&self) -> Events {
        let first = lock(&self.0.first_events).take();
        // This is needed even if `first` is returned: it asks the node to send its events.
        let later = self.events_by(Node::subscribe_from_start).await;
        first.unwrap_or(later)
    }

    /// Like [`Client::events`], for a reader that needs only [notices](Node::subscribe_to_notices).
    pub async fn notices(&self) -> Events {
        self.events_by(Node::subscribe_to_notices).await
    }

    async fn events_by(&self, subscribe: Subscribe) -> Events {
        if let Some(kept) = lock(&self.0.kept_events).take() {
            return kept;
        }
        self.new_events(subscribe).await
    }

    /// Like [`Client::notices`], for a second reader, which leaves the kept events to the first.
    pub(crate) async fn more_notices(&self) -> Events {
        self.new_events(Node::subscribe_to_notices).await
    }

    async fn new_events(&self, subscribe: Subscribe) -> Events {
        let events = Events::of(&self.0.location.borrow(), subscribe);
        // The result does not matter: a node in this process needs no such request, and a node that comes back gets it
        // again.
        let _ = self.watch(Vec::new()).await;
        events
    }

    /// Stops the node if it runs in this process; attached programs still get the answers that are under way. Leaves
    /// another process's node running.
    pub async fn shutdown(&self) {
        if matches!(&*self.0.location.borrow(), NodeLocation::There(_)) {
            // `watch` only serves as a harmless last request. Once it is answered, all earlier ones have been started,
            // and the node completes them even though this program leaves.
            let _ = tokio::time::timeout(SHUTDOWN_TIMEOUT, self.watch(Vec::new())).await;
        }
        let connection_task = lock(&self.0.connection_task).take();
        if let Some(connection_task) = connection_task {
            connection_task.abort();
            // The error only says that the task was aborted.
            let _ = connection_task.await;
        }
        let server = lock(&self.0.server).take();
        if let Some(server) = server {
            server.stop().await;
        }
        let location = self.0.location.borrow().clone();
        match location {
            NodeLocation::Here(session) => session.node.shutdown().await,
            NodeLocation::There(_) | NodeLocation::Nowhere(_) => {
                self.0.location.send_replace(NodeLocation::Nowhere("disconnected from the running distchat".into()));
            }
        }
    }
}

/// Carries out a request that is JSON already.
async fn perform(session: &ClientSession, request: &RpcRequest) -> Result<String, Problem> {
    let fields = request.fields();
    let operation = Operation::find(TABLES, &request.verb);
    let operation = operation.ok_or_else(|| Problem::unknown_verb(&request.verb))?;
    let call = operation.call(&fields)?;
    call.perform(session).await
}

fn decoded<T: DeserializeOwned>(result: &str) -> Result<T, Problem> {
    let result = serde_json::from_str(result);
    result
        .map_err(|error| Problem::new(Code::Attach, format!("the running distchat gave an unexpected answer: {error}")))
}

fn closed(why: Cow<'static, str>) -> Problem {
    Problem::new(Code::Closed, why)
}

/// Locks a mutex. A poisoned one can be used: nothing that may panic runs while it is locked.
fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
