//! A node: the registry of its rooms, and everything they share.

mod account;
mod arrivals;
mod author_key;
mod builder;
pub(crate) mod config;
mod devices;
mod disk;
pub(crate) mod error;
mod homes;
mod inbox;
pub mod inspect;
mod periods;
mod private;
mod profile;
mod registry;
mod rooms;
mod search;
mod start;
mod state;
mod supervisor;
mod teams;
pub(crate) mod verification;

use std::{
    collections::BTreeMap,
    panic::AssertUnwindSafe,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use distchat_crdt::{AuthorId, RoomId, RoomName, Signer, Topic};
use futures::FutureExt;
use libp2p::{Multiaddr, PeerId};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinHandle,
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use self::{
    account::{file::AccountFile, observe},
    config::Config,
    devices::Devices,
    error::StartError,
    homes::HomeNetworks,
    private::Private,
    profile::Profile,
};
use crate::{
    account::{Input, rooms::Earlier},
    files::{self, Files},
    model::{
        error::RoomError,
        event::{Event, PeerInfo, RoomInfo, RoomState},
        guest::GuestId,
        line::{Body, Line},
        state::StateChange,
        update::{EventHub, Subscription, Update},
    },
    net::{AddressBook, ConnectError, Counters},
    room::{self, Access, Overlay, OwnPosts, Room, Shared, Slot},
    store::{RoomNo, Store},
    util::{restart, time::now_ms},
};
pub use arrivals::Arrivals;
pub use builder::Builder;
pub use devices::{LinkOffer, Linked};
pub use inbox::Inbox;
use registry::{MAX_ROOMS, Registry};
pub use rooms::{
    LineCount, SeenRoom, StoredRoom,
    usage::{AuthorUsage, RoomUsage},
};
pub use teams::Teams;

/// A running node. Cloning is cheap; the node runs until [`Node::shutdown`].
#[derive(Clone)]
pub struct Node(Arc<Inner>);

struct Inner {
    profile: String,
    directory: Option<PathBuf>,
    author: AuthorId,
    warnings: Vec<String>,
    /// Keeps the profile locked until the node has shut down.
    locked: Mutex<Option<Profile>>,
    shared: Arc<Shared>,
    book: AddressBook,
    account: AccountFile,
    homes: HomeNetworks,
    private: Private,
    devices: Devices,
    teams: teams::Driver,
    scanner: inbox::Scanner,
    files: Arc<files::Service>,
    /// The open rooms. The monitors of network and disk have them, too.
    rooms: Arc<Mutex<Registry>>,
    /// Held while a room is opened or left. So two calls cannot open the same room twice, and no room is opened once
    /// the node has begun to shut down. Only the node's own tasks wait for it: see [`Inner::in_turn`].
    opening: Arc<tokio::sync::Mutex<()>>,
    starts: mpsc::Sender<Arc<Slot>>,
    restarts: mpsc::Sender<Arc<Slot>>,
    /// The tasks that need the whole node. They end first.
    services: TaskTracker,
    stop_services: CancellationToken,
    stop: CancellationToken,
    stop_network: CancellationToken,
    /// Taken by the first call that shuts the node down.
    tasks: Mutex<Option<Tasks>>,
    /// Cancelled once the node has shut down.
    ended: CancellationToken,
}

/// The tasks that run until the node shuts down.
struct Tasks {
    supervisor: JoinHandle<()>,
    network: JoinHandle<()>,
    disk: JoinHandle<()>,
    saver: JoinHandle<()>,
    presence: JoinHandle<()>,
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node")
            .field("profile", &self.profile())
            .field("peer_id", &self.peer_id())
            .finish_non_exhaustive()
    }
}

impl Node {
    /// Starts a node: opens its profile and history, and joins the network. No room is open yet.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Config, Node};
    ///
    /// # let directory = tempfile::tempdir()?;
    /// let config = Config { data_dir: Some(directory.path().into()), offline: true, ..Config::default() };
    /// let node = Node::start(config.clone()).await?;
    /// node.open_room(&"general".parse()?).await?.broadcast("remember me").await?;
    /// node.shutdown().await;
    ///
    /// let node = Node::start(config).await?;
    /// let room = node.open_room(&"general".parse()?).await?;
    /// assert_eq!(room.messages(10).await?[0].text, "remember me");
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the profile is in use, its name or the nick is invalid, the key or the history cannot be used, or an address
    /// cannot be listened on.
    ///
    /// # Panics
    /// If called outside of a tokio runtime, or in one without I/O and time. The node's tasks run in that runtime,
    /// which must live as long as the node.
    pub async fn start(config: Config) -> Result<Self, StartError> {
        Builder::from(config).start().await
    }

    /// Returns a builder with the default settings.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// The author whose key this node's profile holds.
    pub fn author(&self) -> AuthorId {
        self.0.author
    }

    /// The node's transport identity, fresh for every process.
    pub fn peer_id(&self) -> PeerId {
        self.0.shared.network.peer_id()
    }

    /// The profile's name.
    pub fn profile(&self) -> &str {
        &self.0.profile
    }

    /// The profile's directory, or `None` for a node in memory.
    ///
    /// No other process uses the directory while the node runs. So a client may keep data there that belongs to the
    /// profile, such as how far its user has read.
    pub fn directory(&self) -> Option<&Path> {
        self.0.directory.as_deref()
    }

    /// What the user should know about the profile, such as tightened permissions or a key that was created anew.
    ///
    /// Findings about a damaged history are kept until this is called for the first time. If a start fails before that,
    /// or the process is killed, the next start reports them.
    pub fn warnings(&self) -> &[String] {
        self.0.shared.store.clear_reports();
        &self.0.warnings
    }

    /// The addresses that the node listens on. Each ends in `/p2p/` and the peer id, ready for [`Node::connect`] on
    /// another node.
    pub fn listeners(&self) -> Vec<Multiaddr> {
        self.0.shared.network.listeners()
    }

    /// Opens a room, or returns it if it is open already.
    ///
    /// What this profile has stored of the room can be read at once. The rest follows from the peers in the room.
    ///
    /// Rooms are opened and left one after the other. Once it is this room's turn, it is opened even if the caller stops
    /// waiting.
    ///
    /// A history of more than about 20,000 messages is still loading when this returns. [`Room::messages`] does not
    /// wait for that, but all other commands do. [`crate::Event::Room`] reports when the history is loaded.
    ///
    /// Idle rooms cost next to nothing, so thousands may be open. If more than a few dozen are, the idle ones are put
    /// to sleep. They wake when something happens in them, or when they are used.
    ///
    /// A private room or a conversation is opened by its alias or its full name, and [`Room::name`] is the alias.
    ///
    /// # Errors
    /// If the room's history cannot be read, the node has shut down, too many rooms are open, or an alias is unknown.
    pub async fn open_room(&self, name: &RoomName) -> Result<Room, RoomError> {
        let mut alias = self.0.account.read().rooms.alias(name);
        if alias.is_secret() {
            alias = Box::pin(self.resolve(name, &[])).await.map_err(|error| RoomError::Store(error.to_string()))?;
        }
        let opening = self.0.in_turn(self.clone().open(name.clone())).await;
        opening.unwrap_or(Err(RoomError::Crashed(alias)))
    }

    /// Opens a public room, or one that the account has. Must be called in turn.
    async fn open(self, name: RoomName) -> Result<Room, RoomError> {
        let (inner, name) = (&*self.0, self.0.account.read().rooms.alias(&name));
        if inner.stop.is_cancelled() {
            return Err(RoomError::Closed);
        }
        if let Some(room) = self.room(&name) {
            return Ok(room);
        }
        if inner.rooms().is_full() {
            return Err(RoomError::TooManyRooms { max: MAX_ROOMS });
        }
        let Shared { store, wakes, .. } = &*inner.shared;
        let access = Box::pin(private::access(&self, name)).await?;
        let (room, lifetime) = (access.name.clone(), access.lineage.lifetime);
        if inner.shared.state.read().state.lifetime(&room) != lifetime {
            inner.change_state(StateChange::Lifetime { room, lifetime })?;
        }
        let number = store.room(access.full_name.expose()).await?;
        let is_long = store.is_long(number).await?;
        let own_posts = inner.rooms().recall(&access.name);
        let slot = inner.new_slot(access, (store.clone(), number), own_posts);
        let sleeps = inner.enter(&slot, wakes.are_many_awake() && !is_long).await?;
        inner.files.watch(&slot);
        if lifetime.is_some() {
            // If this fails, the task of the periods tries again, and tells users.
            Box::pin(inner.open_periods(&slot, now_ms())).await.ok();
            inner.shared.periods.due.notify_one();
        }
        let room = inner.handle(slot);
        if !sleeps && !is_long {
            // This is answered once the history is loaded. So the caller sees the room as it is, and so does the next
            // call that opens or leaves a room.
            room.fingerprint().await?;
        }
        // The last run may have ended before it scanned the room.
        inner.shared.arrived.mark(room.slot().id.topic(), ());
        Ok(room)
    }

    /// Returns the open room with this name.
    pub fn room(&self, name: &RoomName) -> Option<Room> {
        let alias = self.0.account.read().rooms.alias(name);
        // The alias of a full name may just be passing to it.
        let slot =
            self.0.rooms().get(&alias).filter(|it| alias == *name || it.access.full_name.expose() == name)?.clone();
        Some(self.0.handle(slot))
    }

    /// Returns the author as which a guest writes.
    pub fn guest_author(&self, guest: GuestId) -> AuthorId {
        self.0.shared.guest_key(guest).author()
    }

    /// Returns the shared files of a room that is open on this node.
    pub fn files(&self, room: &Room) -> Files {
        Files::new(self.0.files.clone(), room.clone())
    }

    /// Returns what concerns the user in all open rooms.
    pub fn inbox(&self) -> Inbox {
        Inbox(self.clone())
    }

    /// Returns the lines of an open room in the order of their arrival. An alias is followed to its successors.
    pub fn arrivals(&self, room: &RoomName) -> Arrivals {
        Arrivals::new(self.clone(), room.clone())
    }

    /// Returns the user's teams.
    pub fn teams(&self) -> Teams {
        Teams(self.clone())
    }

    /// The open rooms, in the order in which they were opened. A failed room is still open.
    pub fn rooms(&self) -> Vec<RoomInfo> {
        self.0.rooms().iter().filter(|slot| slot.access.period.is_none()).map(|slot| slot.info()).collect()
    }

    /// Leaves a room. Its history stays on disk, and is there when the room is opened again. The node does not open it by
    /// itself until it is [joined](Node::join), and removes it from the [joined rooms](crate::ProfileState::joined).
    ///
    /// Rooms are opened and left one after the other. Once it is this room's turn, it is left even if the caller stops
    /// waiting.
    ///
    /// # Errors
    /// If the room is not open, or it cannot be saved that a private room was left.
    pub async fn leave_room(&self, name: &RoomName) -> Result<(), RoomError> {
        self.close(name, true).await
    }

    /// Closes a room that was opened only for a moment. Unlike [`Node::leave_room`], this is not remembered.
    ///
    /// # Errors
    /// If the room is not open.
    pub async fn close_room(&self, name: &RoomName) -> Result<(), RoomError> {
        self.close(name, false).await
    }

    async fn close(&self, name: &RoomName, is_left: bool) -> Result<(), RoomError> {
        let (inner, name) = (Arc::clone(&self.0), self.0.account.read().rooms.alias(name));
        let node = self.clone();
        let leaving = self.0.in_turn(async move {
            if let Some(entry) = inner.account.read().rooms.find(&name).filter(|_| is_left) {
                // A history that cannot be read must not keep the room open. Old invitations to it are shown again then.
                let seen = Box::pin(observe::messages(&node)).await.unwrap_or_default();
                inner.account.note(Input::Leave(entry.topic(), seen.into())).await?;
            }
            let slot = inner.rooms().remove(&name);
            if is_left && slot.is_some() && name.is_public() {
                node.note_public(&name, false).await;
            }
            if is_left {
                let messages = slot.as_ref().map_or(0, |slot| slot.info().messages);
                // The state is full, or the room unknown. Neither may keep a room open.
                inner.change_state(StateChange::Left { room: name.clone(), messages }).ok();
            }
            let slot = slot.ok_or(RoomError::Left(name))?;
            inner.leave(&slot).await;
            Ok(())
        });
        // Panics are caught while a room is left, so this only fails if the runtime shuts down.
        leaving.await.unwrap_or(Err(RoomError::Closed))
    }

    /// Notes that the user has joined or left a public room. Both must work on a full disk.
    async fn note_public(&self, room: &RoomName, is_joined: bool) {
        let topic = RoomId::of(room).topic();
        let input = if is_joined { Input::Join(topic) } else { Input::Leave(topic, Arc::default()) };
        if self.0.account.read().rooms.is_left(topic) == is_joined
            && let Err(error) = self.0.account.note(input).await
        {
            self.warn("state-unsaved", format!("it is not remembered whether you are in {room}: {error}"));
        }
    }

    /// Dials an address, and dials it again whenever the connection is lost. A host name is resolved each time.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Config, Event, Node};
    ///
    /// # let config = |profile: &str| Config {
    /// #     profile: profile.into(),
    /// #     memory: true,
    /// #     mdns: false,
    /// #     same_machine: false,
    /// #     listen: vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()],
    /// #     ..Config::default()
    /// # };
    /// let [alice, bob] = [Node::start(config("alice")).await?, Node::start(config("bob")).await?];
    /// let mut events = bob.events();
    /// bob.open_room(&"general".parse()?).await?;
    /// let room = alice.open_room(&"general".parse()?).await?;
    /// room.broadcast("said before you came").await?;
    ///
    /// alice.connect(bob.listeners().remove(0)).await?;
    /// while let Some(event) = events.next().await {
    ///     if let Event::Message { message, .. } = event {
    ///         assert_eq!((&*message.nick, &*message.text), ("alice", "said before you came"));
    ///         break;
    ///     }
    /// }
    /// # alice.shutdown().await;
    /// # bob.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the address cannot be dialled at all. It is no error if nobody answers there yet.
    pub async fn connect(&self, address: Multiaddr) -> Result<(), ConnectError> {
        self.0.shared.network.connect(address).await
    }

    /// The connected peers.
    pub fn peers(&self) -> Vec<PeerInfo> {
        let slots = open_slots(&self.0.rooms);
        let unknown =
            |(peer_id, address)| PeerInfo { peer_id, author: None, address, rooms: Vec::new(), clock_offset_ms: None };
        let mut peers: Vec<PeerInfo> = self.0.shared.network.peers().into_iter().map(unknown).collect();
        let places: BTreeMap<PeerId, usize> = peers.iter().enumerate().map(|(at, info)| (info.peer_id, at)).collect();
        for slot in slots.iter().filter(|slot| slot.access.period.is_none()) {
            for peer in &slot.status.borrow().peers {
                if let Some(info) = places.get(&peer.peer).and_then(|at| peers.get_mut(*at)) {
                    info.author = Some(peer.author);
                    info.clock_offset_ms = info.clock_offset_ms.or(peer.clock_offset_ms);
                    info.rooms.push(slot.name.clone());
                }
            }
        }
        peers
    }

    /// Returns how much the network dropped, refused or found wrong since the start. No message is lost for good by
    /// this: anti-entropy brings what gossip could not.
    pub fn counters(&self) -> Counters {
        self.0.shared.network.counters()
    }

    /// Returns a stream of all updates of this node and its rooms from now on. The node's first reader also gets the
    /// warnings since the start. [`Room::subscribe`] has only the lines of one room.
    ///
    /// It may still get the line of a post that was made just before: [`Room::post`] returns before that is reported.
    pub fn subscribe(&self) -> Subscription<Update> {
        self.hub().subscribe()
    }

    /// Like [`Node::subscribe`], without lines, records, names, topics, reactions, receipts and presence. So it costs nothing
    /// while a long history arrives, and misses no warning meanwhile.
    pub fn subscribe_to_notices(&self) -> Subscription<Update> {
        self.hub().subscribe_to_notices()
    }

    pub(crate) fn hub(&self) -> &EventHub {
        &self.0.shared.events
    }

    fn warn(&self, code: &'static str, message: String) {
        self.hub().emit(Event::Warning { code: code.into(), message });
    }

    /// Runs a task until the shutdown, and restarts it like a room if it crashes.
    fn supervise<F>(&self, name: &'static str, task: impl Fn(Node) -> F + Send + Sync + 'static)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        let node = self.clone();
        self.0.services.spawn(self.0.stop_services.clone().run_until_cancelled_owned(async move {
            if !restart::keep(name, || task(node.clone())).await {
                let message = format!("the {name} keeps crashing: restart distchat; nothing is lost");
                node.warn("conversations-stopped", message);
            }
        }));
    }

    /// Shuts the node down: stores what was written before, closes the connections and the history, and frees the
    /// profile for the next process.
    ///
    /// This completes even if the caller stops waiting. Later calls wait for the same shutdown.
    pub async fn shutdown(&self) {
        let tasks = self.0.tasks.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(tasks) = tasks {
            let node = self.clone();
            tokio::spawn(async move {
                let end = async {
                    node.0.files.stop().await;
                    private::stop(&node).await;
                    Box::pin(teams::stop(&node)).await;
                    node.review_homes().await;
                    devices::stop(&node).await;
                    node.0.end(tasks).await;
                };
                if AssertUnwindSafe(end).catch_unwind().await.is_err() {
                    tracing::error!("the node crashed while shutting down");
                }
                node.0.ended.cancel();
            });
        }
        self.0.ended.cancelled().await;
    }
}

impl Overlay for Inner {
    fn note(&self, input: Input) -> futures::future::BoxFuture<'_, Result<(), RoomError>> {
        Box::pin(self.account.note(input))
    }

    fn apply(&self, room: &Slot, line: &mut Line) {
        line.muted = self.shared.state.read().state.is_muted(&room.name, line.author);
        if let Body::File(status) = &mut line.body {
            status.state = self.files.state(room, &status.file);
        }
    }

    fn successors(&self, room: Topic) -> Vec<Arc<Slot>> {
        let shows = |slot: &&Arc<Slot>| {
            let is_it = |earlier: &Earlier| earlier.full_name.topic == room;
            slot.access.period.is_none() && slot.access.lineage.earlier.iter().any(is_it)
        };
        self.rooms().iter().filter(shows).cloned().collect()
    }
}

impl Inner {
    fn new_slot(&self, access: Access, stored: (Store, RoomNo), own_posts: OwnPosts) -> Arc<Slot> {
        let Shared { network, wakes, .. } = &*self.shared;
        let slot = Slot::new(access, stored, self.stop.child_token(), &network.peer_id(), wakes.clone(), own_posts);
        slot.store.set_filter(slot.number, room::filter(&slot, &self.shared));
        slot
    }

    fn handle(&self, slot: Arc<Slot>) -> Room {
        Room::new(slot, self.shared.clone(), self.restarts.clone())
    }

    /// Opens or leaves a room once all earlier calls have done so, in the order in which these futures are first
    /// polled. If the caller drops the future before it is its turn, nothing happens. After that, the change is
    /// completed in any case.
    ///
    /// The change has a task of its own. A caller may keep its future without polling it, for example while it handles
    /// another branch of a `select!`. If that future held the lock, or had a place in its queue, all later calls would
    /// wait for it, and so would the shutdown.
    async fn in_turn<T: Send + 'static>(
        &self,
        change: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, oneshot::error::RecvError> {
        let (mut done, result) = oneshot::channel();
        let turn = Arc::clone(&self.opening).lock_owned();
        let mut changing = Box::pin(async move {
            let _turn = tokio::select! {
                biased;
                () = done.closed() => return,
                turn = turn => turn,
            };
            // The caller may have stopped waiting.
            let _ = done.send(change.await);
        });
        // The first poll takes the place in the queue, so it happens here. tokio's cooperative budget could turn it
        // away, so it is exempt from that.
        if tokio::task::unconstrained(&mut changing).now_or_never().is_none() {
            tokio::spawn(changing);
        }
        result.await
    }

    /// Lets a room join the network, and adds it to the registry. Returns whether the room sleeps, which it does only
    /// if it may.
    async fn enter(&self, slot: &Arc<Slot>, may_sleep: bool) -> Result<bool, RoomError> {
        // If this fails, the room's task loads the history and handles the error.
        let glance = if may_sleep { room::glance(slot, &self.shared).await.ok() } else { None };
        slot.join(&self.shared.network).await;
        let sleeps = match glance {
            Some(asleep) => slot.start_asleep(asleep).await,
            None => false,
        };
        if !sleeps {
            slot.start();
            if self.starts.send(slot.clone()).await.is_err() {
                self.shared.network.leave(slot.handle()).await;
                return Err(RoomError::Closed);
            }
        }
        self.rooms().add(slot.clone());
        // Peers may be waiting for it already.
        self.shared.network.gate().inspect(|gate| gate.notify());
        if slot.name.is_private() {
            self.shared.relay_work.notify_one();
        }
        if sleeps && slot.opened() {
            self.shared.events.emit(slot.event());
        }
        Ok(sleeps)
    }

    /// Leaves a room that was removed from the registry. Reports this even if a step on the way panics.
    async fn leave(&self, slot: &Arc<Slot>) {
        self.leave_unreported(slot).await;
        self.shared.events.emit(slot.event());
    }

    async fn leave_unreported(&self, slot: &Arc<Slot>) {
        Box::pin(self.close_periods(slot, |_| true)).await;
        self.leave_slot(slot).await;
    }

    async fn leave_slot(&self, slot: &Arc<Slot>) {
        if AssertUnwindSafe(self.part_with(slot)).catch_unwind().await.is_err() {
            tracing::error!(room = %slot.name, "the node crashed while leaving a room");
            slot.stop.cancel();
            slot.close();
        }
        self.shared.network.leave(slot.handle()).await;
        if slot.name.is_private() {
            self.shared.relay_work.notify_one();
        }
        // Callers whose commits are on their way to the disk must learn the result, not that the room was left.
        slot.store.settle().await.ok();
        if slot.access.period.is_none() {
            self.rooms().remember(slot.name.clone(), slot.take_own_posts());
        }
        slot.set_state(RoomState::Left);
    }

    /// Lets a room handle the commands given before, and ends its task.
    async fn part_with(&self, slot: &Arc<Slot>) {
        // A room that was just woken must handle the commands that woke it. A sleeping room has none, and need not be
        // woken.
        if slot.is_awake() {
            // The room may have failed, or may crash now. It is left all the same.
            let _ = self.handle(slot.clone()).catch_up().await;
        }
        slot.stop.cancel();
        slot.close();
        // This waits for the task to end, because the task holds the mailbox's lock until then.
        slot.clear_mailbox().await;
    }

    /// Shuts everything down, each part before those that it needs.
    async fn end(&self, tasks: Tasks) {
        let _opening = self.opening.lock().await;
        self.stop.cancel();
        join(tasks.supervisor, "the room supervisor").await;
        join(tasks.disk, "the disk monitor").await;
        join(tasks.presence, "the task that tells who is typing").await;
        let slots: Vec<Arc<Slot>> = std::mem::take(&mut *self.rooms()).iter().cloned().collect();
        self.shared.store.settle().await.ok();
        self.shared.periods.close().await;
        for slot in slots {
            slot.set_state(RoomState::Left);
            if slot.access.period.is_none() {
                self.shared.events.emit(slot.event());
            }
        }
        self.stop_network.cancel();
        join(tasks.network, "the network monitor").await;
        join(tasks.saver, "the task that saves the profile's state").await;
        self.shared.store.close().await;
        self.account.close().await;
        drop(self.locked.lock().unwrap_or_else(PoisonError::into_inner).take());
        self.shared.events.end();
    }

    /// Locks the registry. The lock is held only briefly, and never while something can panic. So the data is
    /// consistent even if the lock is poisoned.
    fn rooms(&self) -> MutexGuard<'_, Registry> {
        self.rooms.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Waits for a task, and returns whether it has crashed. A runtime that shuts down meanwhile cancels it, which is no crash.
async fn join(task: JoinHandle<()>, name: &str) -> bool {
    let crashed = task.await.is_err_and(|error| error.is_panic());
    if crashed {
        tracing::error!("{name} crashed");
    }
    crashed
}

/// The slots of all open rooms, in a copy, so that the registry need not stay locked.
fn open_slots(rooms: &Mutex<Registry>) -> Vec<Arc<Slot>> {
    rooms.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
}

#[cfg(test)]
mod own_posts_tests;
#[cfg(test)]
mod sleep_tests;
#[cfg(test)]
mod start_tests;
#[cfg(test)]
mod tests;
