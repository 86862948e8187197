//! A node: the registry of its rooms, and everything they share.

mod addresses;
mod author_key;
mod builder;
pub(crate) mod config;
mod disk;
pub(crate) mod error;
pub mod inspect;
mod profile;
mod registry;
mod rooms;
mod search;
mod shorthands;
mod supervisor;
pub(crate) mod verification;

use std::{
    collections::BTreeMap,
    panic::AssertUnwindSafe,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use distchat_crdt::{AuthorId, RoomName, Signer, Zip215};
use futures::FutureExt;
use libp2p::{Multiaddr, PeerId};
use tokio::{
    sync::{mpsc, oneshot},
    task::JoinHandle,
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use self::{
    config::{Config, DEFAULT_PROFILE, default_run_dir},
    error::{StartError, StartErrorKind},
    profile::Profile,
    supervisor::{Order, Supervisor},
};
use crate::{
    model::{
        error::RoomError,
        event::{Event, PeerInfo, RoomInfo, RoomState},
        update::{EventHub, Updates},
    },
    net::{self, AddressBook, ConnectError, Counters, DEFAULT_PORT, NetConfig, NetEvent},
    room::{self, Room, Shared, Slot, Wakes, check_nick},
    store::{self, Store},
};
pub use builder::Builder;
use registry::{MAX_ROOMS, Registry};
pub use rooms::{LineCount, SeenRoom, StoredRoom};
pub use shorthands::Events;

/// How many network events, and how many orders to the supervisor, may wait.
const QUEUE: usize = 256;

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
    /// The open rooms. [`watch_network`] has them, too.
    rooms: Arc<Mutex<Registry>>,
    /// Held while a room is opened or left. So two calls cannot open the same room twice, and no room is opened once
    /// the node has begun to shut down. Only the node's own tasks wait for it: see [`Inner::in_turn`].
    opening: Arc<tokio::sync::Mutex<()>>,
    starts: mpsc::Sender<Order>,
    restarts: mpsc::Sender<Arc<Slot>>,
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
    book: Option<JoinHandle<()>>,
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
        if let Some(nick) = &config.nick {
            check_nick(nick)?;
        }
        let (memory, name, data_dir) = (config.memory, config.profile.clone(), config.data_dir.clone());
        let opened = tokio::task::spawn_blocking(move || open(memory, &name, data_dir)).await;
        let (profile, store, book, told) = opened.map_err(|_| StartErrorKind::Thread)??;
        let events = EventHub::new();

        let run_dir = config.same_machine.then(|| config.run_dir.clone().unwrap_or_else(default_run_dir));
        // The default profile returns to the default port once that is free again. Others keep the port that they had.
        let ports = [(config.profile == DEFAULT_PROFILE).then_some(DEFAULT_PORT), book.port(), Some(DEFAULT_PORT)];
        let net_config = NetConfig {
            listen: config.listen,
            ports: ports.into_iter().flatten().collect(),
            book: book.clone(),
            connect: config.connect,
            mdns: config.mdns,
            run_dir,
        };
        let saver = profile.dir().map(|directory| book.saver(directory));
        let (net_events, net_event_receiver) = mpsc::channel(QUEUE);
        let stop_network = CancellationToken::new();
        let started = if config.offline {
            Ok(net::offline(book.clone(), stop_network.clone()))
        } else {
            net::start(net_config, net_events, stop_network.clone()).await
        };
        let (network, network_task) = match started {
            Ok(started) => started,
            Err(error) => {
                store.close().await;
                return Err(error.into());
            }
        };

        let default_nick = (config.profile != DEFAULT_PROFILE)
            .then(|| config.profile.chars().take(crate::model::limits::MAX_NICK).collect());
        let shared = Arc::new(Shared {
            store,
            network,
            events,
            signer: profile.key().clone(),
            verifier: Arc::new(Zip215::new(rand::random())),
            epoch: Instant::now(),
            wakes: Wakes::default().into(),
            told_clock: Mutex::default(),
            proven: Mutex::new(BTreeMap::new()),
            nick: config.nick.map(|nick| nick.trim().to_owned()),
            default_nick,
            room_limit: config.room_limit,
        });
        let (stop, rooms) = (CancellationToken::new(), Arc::new(Mutex::new(Registry::default())));
        let (starts, start_receiver) = mpsc::channel(QUEUE);
        let (restarts, restart_receiver) = mpsc::channel(QUEUE);
        let supervisor = Supervisor::new(shared.clone()).run(start_receiver, restart_receiver, stop.clone());
        let tasks = Tasks {
            supervisor: tokio::spawn(supervisor),
            network: tokio::spawn(watch_network(
                network_task,
                net_event_receiver,
                shared.clone(),
                rooms.clone(),
                stop_network.clone(),
            )),
            disk: tokio::spawn(watch_disk(shared.clone(), rooms.clone(), stop.clone())),
            book: saver.map(|saver| tokio::spawn(addresses::save(saver, shared.clone(), stop_network.clone()))),
        };
        Ok(Self(Arc::new(Inner {
            profile: profile.name().to_owned(),
            directory: profile.dir().map(Path::to_owned),
            author: profile.key().author(),
            warnings: [profile.warnings(), &told].concat(),
            locked: Mutex::new(Some(profile)),
            shared,
            book,
            rooms,
            opening: Arc::default(),
            starts,
            restarts,
            stop,
            stop_network,
            tasks: Mutex::new(Some(tasks)),
            ended: CancellationToken::new(),
        })))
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
        self.0.shared.store.told();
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
    /// wait for that, but all other commands do. [`Event::Room`] reports when the history is loaded.
    ///
    /// Idle rooms cost next to nothing, so thousands may be open. If more than a few dozen are, the idle ones are put
    /// to sleep. They wake when something happens in them, or when they are used.
    ///
    /// # Errors
    /// If the room's history cannot be read, the node has shut down, or too many rooms are open.
    pub async fn open_room(&self, name: &RoomName) -> Result<Room, RoomError> {
        let opening = self.0.in_turn(self.clone().open(name.clone())).await;
        opening.unwrap_or_else(|_| Err(RoomError::Crashed(name.clone())))
    }

    /// Opens a room. Must be called in turn.
    async fn open(self, name: RoomName) -> Result<Room, RoomError> {
        let inner = &*self.0;
        if inner.stop.is_cancelled() {
            return Err(RoomError::Closed);
        }
        if let Some(room) = self.room(&name) {
            return Ok(room);
        }
        if inner.rooms().is_full() {
            return Err(RoomError::TooManyRooms { max: MAX_ROOMS });
        }
        let Shared { store, network, wakes, .. } = &*inner.shared;
        let number = store.room(&name).await?;
        let is_long = store.is_long(number).await?;
        let said = inner.rooms().recall(&name);
        let slot = Slot::new(name, number, inner.stop.child_token(), &network.peer_id(), wakes.clone(), said);
        let rests = inner.enter(&slot, wakes.are_many_awake() && !is_long).await?;
        let room = Room::new(slot, inner.restarts.clone());
        if !rests && !is_long {
            // This is answered once the history is loaded. So the caller sees the room as it is, and so does the next
            // call that opens or leaves a room.
            room.fingerprint().await?;
        }
        Ok(room)
    }

    /// Returns the open room with this name.
    pub fn room(&self, name: &RoomName) -> Option<Room> {
        let slot = self.0.rooms().get(name)?.clone();
        Some(Room::new(slot, self.0.restarts.clone()))
    }

    /// The open rooms, in the order in which they were opened. A failed room is still open.
    pub fn rooms(&self) -> Vec<RoomInfo> {
        self.0.rooms().iter().map(|slot| slot.info()).collect()
    }

    /// Leaves a room. Its history stays on disk, and is there when the room is opened again.
    ///
    /// Rooms are opened and left one after the other. Once it is this room's turn, it is left even if the caller stops
    /// waiting.
    ///
    /// # Errors
    /// If the room is not open.
    pub async fn leave_room(&self, name: &RoomName) -> Result<(), RoomError> {
        let (inner, name) = (Arc::clone(&self.0), name.clone());
        let leaving = self.0.in_turn(async move {
            let slot = inner.rooms().remove(&name).ok_or(RoomError::Left(name))?;
            inner.leave(&slot).await;
            Ok(())
        });
        // Panics are caught while a room is left, so this only fails if the runtime shuts down.
        leaving.await.unwrap_or(Err(RoomError::Closed))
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
        for slot in &slots {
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

    /// Returns a new reader of all updates of this node and its rooms from now on. The node's first reader also gets the
    /// warnings since the start.
    ///
    /// It may still get the update about a message that was written just before: [`Room::post`] returns before that is
    /// sent.
    pub fn updates(&self) -> Updates {
        self.0.shared.events.subscribe()
    }

    /// Shuts the node down: stores what was written before, closes the connections and the history, and frees the
    /// profile for the next process.
    ///
    /// This completes even if the caller stops waiting. Later calls wait for the same shutdown.
    pub async fn shutdown(&self) {
        let tasks = self.0.tasks.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(tasks) = tasks {
            let inner = Arc::clone(&self.0);
            tokio::spawn(async move {
                if AssertUnwindSafe(inner.end(tasks)).catch_unwind().await.is_err() {
                    tracing::error!("the node crashed while shutting down");
                }
                inner.ended.cancel();
            });
        }
        self.0.ended.cancelled().await;
    }
}

impl Inner {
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
    async fn enter(&self, slot: &Arc<Slot>, may_rest: bool) -> Result<bool, RoomError> {
        // If this fails, the room's task loads the history and handles the error.
        let glance = if may_rest { room::glance(slot, &self.shared).await.ok() } else { None };
        slot.join(&self.shared.network).await;
        let rests = match glance {
            Some(parked) => slot.rest(parked).await,
            None => false,
        };
        if !rests {
            slot.start();
            if self.starts.send(Order::Start(slot.clone())).await.is_err() {
                self.shared.network.leave(slot.handle()).await;
                return Err(RoomError::Closed);
            }
        }
        self.rooms().add(slot.clone());
        if rests && slot.opened() {
            self.shared.events.emit(slot.event());
        }
        Ok(rests)
    }

    /// Leaves a room that was removed from the registry. Reports this even if a step on the way panics.
    async fn leave(&self, slot: &Arc<Slot>) {
        if AssertUnwindSafe(self.part_with(slot)).catch_unwind().await.is_err() {
            tracing::error!(room = %slot.name, "the node crashed while leaving a room");
            slot.stop.cancel();
            slot.close();
        }
        self.shared.network.leave(slot.handle()).await;
        // Callers whose commits are on their way to the disk must learn the result, not that the room was left.
        self.shared.store.settle().await.ok();
        self.rooms().remember(slot.name.clone(), slot.take_said());
        slot.set_state(RoomState::Left);
        self.shared.events.emit(slot.event());
    }

    /// Lets a room handle the commands given before, and ends its task.
    async fn part_with(&self, slot: &Arc<Slot>) {
        // A room that was just woken must handle the commands that woke it. A sleeping room has none, and need not be
        // woken.
        if slot.is_awake() {
            // The room may have failed, or may crash now. It is left all the same.
            let _ = Room::new(slot.clone(), self.restarts.clone()).catch_up().await;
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
        let slots: Vec<Arc<Slot>> = std::mem::take(&mut *self.rooms()).iter().cloned().collect();
        self.shared.store.settle().await.ok();
        for slot in slots {
            slot.set_state(RoomState::Left);
            self.shared.events.emit(slot.event());
        }
        self.stop_network.cancel();
        join(tasks.network, "the network monitor").await;
        if let Some(book) = tasks.book {
            join(book, "the task that saves the address book").await;
        }
        self.shared.store.close().await;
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

/// Opens the profile and its history. This blocks.
fn open(
    memory: bool,
    name: &str,
    data_dir: Option<PathBuf>,
) -> Result<(Profile, Store, AddressBook, Vec<String>), StartError> {
    let profile = if memory { Profile::in_memory(name)? } else { Profile::open(data_dir.as_deref(), name)? };
    let (store, mut told) = match profile.history() {
        Some(path) => store::open(&path, profile.key().author())?,
        None => (Store::open(None)?, Vec::new()),
    };
    let book = profile.dir().map_or(Ok(AddressBook::default()), AddressBook::load).unwrap_or_else(|warning| {
        told.push(warning);
        AddressBook::default()
    });
    Ok((profile, store, book, told))
}

/// The slots of all open rooms, in a copy, so that the registry need not stay locked.
fn open_slots(rooms: &Mutex<Registry>) -> Vec<Arc<Slot>> {
    rooms.lock().unwrap_or_else(PoisonError::into_inner).iter().cloned().collect()
}

/// Reports network events to users. If the network's task ends by itself, it reports this, too, and the rooms go on
/// without a network.
async fn watch_network(
    mut task: JoinHandle<()>,
    mut events: mpsc::Receiver<NetEvent>,
    shared: Arc<Shared>,
    rooms: Arc<Mutex<Registry>>,
    stop: CancellationToken,
) {
    loop {
        let event = tokio::select! {
            Some(event) = events.recv() => event,
            ended = &mut task => {
                if !stop.is_cancelled() {
                    let why = ended.err().map_or_else(|| "it ended by itself".to_owned(), |error| error.to_string());
                    let message =
                        format!("the network has stopped ({why}): messages stay on this node until it restarts");
                    shared.events.emit(Event::Warning { code: "network-stopped".into(), message });
                    stop.cancelled().await;
                }
                return;
            }
        };
        match event {
            NetEvent::Connected { peer, address } => {
                shared.events.emit(Event::Peer { peer_id: peer, author: None, connected: true, address });
            }
            NetEvent::Disconnected { peer, address } => {
                let author = shared.forget_proof(&peer);
                open_slots(&rooms).iter().for_each(|slot| slot.peer_gone(&peer));
                shared.events.emit(Event::Peer { peer_id: peer, author, connected: false, address });
            }
            NetEvent::Warning { code, message } => shared.events.emit(Event::Warning { code: code.into(), message }),
            NetEvent::ListenersChanged => {}
        }
    }
}

/// Watches the disk. Whenever it works again, lets the sleeping rooms go on; those that are awake see it themselves.
async fn watch_disk(shared: Arc<Shared>, rooms: Arc<Mutex<Registry>>, stop: CancellationToken) {
    let mut disk = shared.store.disk();
    let resume = async {
        while disk.changed().await.is_ok() {
            if disk.borrow_and_update().is_none() {
                open_slots(&rooms).iter().for_each(|slot| slot.disk_works(&shared.events));
            }
        }
    };
    tokio::select! {
        () = disk::watch(shared.clone(), stop) => {}
        () = resume => {}
    }
}

#[cfg(test)]
mod parking_tests;
#[cfg(test)]
mod said_tests;
#[cfg(test)]
mod start_tests;
#[cfg(test)]
mod tests;
