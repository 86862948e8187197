//! A node: the registry of its rooms, and everything they share.
//!
//! A node consists of parts, each of which owns its state and holds handles to what it uses: see [`wiring`]. No part holds the
//! [`Node`]. Its methods are the public interface, and combine the parts.

mod account;
mod account_file;
mod arrivals;
mod author_key;
mod builder;
mod devices;
mod disk;
pub(crate) mod error;
mod homes;
mod inbox;
pub mod inspect;
mod migrate;
mod observer;
mod opening;
mod private;
mod profile;
mod registry;
mod rooms;
mod search;
mod services;
mod start;
mod state;
mod supervisor;
mod teams;
pub(crate) mod verification;
mod wiring;

use std::{
    panic::AssertUnwindSafe,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError, atomic::Ordering},
};

use distchat_crdt::{AuthorId, RoomName, Signer, Topic};
use futures::{FutureExt, future::BoxFuture};
use libp2p::{Multiaddr, PeerId};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use self::{
    account::AccountDriver,
    account_file::AccountFile,
    arrivals::ArrivalReader,
    devices::Devices,
    homes::HomeNetworks,
    observer::Observer,
    opening::{Closing, Opener, Periods, Turns},
    private::Private,
    profile::Profile,
    registry::OpenRooms,
    rooms::stored::StoredRooms,
    services::Services,
    state::UserState,
    teams::TeamDriver,
};
use crate::{
    account::{AccountInput, moves},
    files::{self, Files},
    model::{
        error::RoomError,
        event::{PeerInfo, RoomInfo, RoomState},
        guest::GuestId,
        line::{Body, Line},
        private::Move,
        update::{EventHub, Subscription, Update, trace::Tracing},
    },
    net::{AddressBook, ConnectError, Counters},
    room::{Overlay, Room, RoomContext, Slot},
    util::sorted_map::SortedMap,
};
pub use arrivals::Arrivals;
pub use builder::Builder;
pub use devices::{LinkOffer, Linked};
pub use inbox::Inbox;
pub use rooms::{
    LineCount, SeenRoom, StoredRoom,
    usage::{AuthorUsage, RoomUsage},
};
pub use teams::Teams;

/// A running node. Cloning is cheap; the node runs until [`Node::shutdown`].
#[derive(Clone)]
pub struct Node {
    inner: Arc<NodeParts>,
}

struct NodeParts {
    profile: String,
    directory: Option<PathBuf>,
    author: AuthorId,
    warnings: Vec<String>,
    /// Keeps the profile locked until the node has shut down.
    locked: Mutex<Option<Profile>>,

    shared: Arc<RoomContext>,
    book: AddressBook,
    account: Arc<AccountFile>,
    rooms: OpenRooms,
    stored: Arc<StoredRooms>,
    observer: Arc<Observer>,
    state: Arc<UserState>,
    files: Arc<files::FileService>,
    turns: Turns,
    periods: Arc<Periods>,
    opener: Arc<Opener>,
    homes: Arc<HomeNetworks>,
    driver: Arc<AccountDriver>,
    private: Private,
    team_driver: Arc<TeamDriver>,
    teams: Teams,
    devices: Devices,
    inbox: Inbox,
    arrivals: Arc<ArrivalReader>,

    services: Services,
    /// Stops the rooms. The network is stopped after them.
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
    /// Returns a builder with the default settings.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// The author whose key this node's profile holds.
    pub fn author(&self) -> AuthorId {
        self.inner.author
    }

    /// The node's transport identity, fresh for every process.
    pub fn peer_id(&self) -> PeerId {
        self.inner.shared.network.peer_id()
    }

    /// The profile's name.
    pub fn profile(&self) -> &str {
        &self.inner.profile
    }

    /// The profile's directory, or `None` for a node in memory.
    ///
    /// No other process uses the directory while the node runs. So a client may keep data there that belongs to the
    /// profile, such as how far its user has read.
    pub fn directory(&self) -> Option<&Path> {
        self.inner.directory.as_deref()
    }

    /// What the user should know about the profile, such as tightened permissions or a key that was created anew.
    ///
    /// Calling this marks the findings about a damaged history as reported. Until then they stay on disk, so that the
    /// next start reports them if this one fails or is killed.
    pub fn warnings(&self) -> &[String] {
        self.inner.shared.store.clear_reports();
        &self.inner.warnings
    }

    /// The addresses that the node listens on. Each ends in `/p2p/` and the peer id, ready for [`Node::connect`] on
    /// another node.
    pub fn listeners(&self) -> Vec<Multiaddr> {
        self.inner.shared.network.listeners()
    }

    /// Opens a room, or returns it if it is open already.
    ///
    /// What this profile has stored of the room can be read at once. The rest follows from the peers in the room.
    ///
    /// Rooms are opened and left one after the other. Once it is this room's turn, it is opened even if the caller stops
    /// waiting.
    ///
    /// A history of more than about 20,000 messages is still loading when this returns. [`Room::lines`] does not
    /// wait for that, but all other commands do. [`crate::Update::Room`] reports when the history is loaded.
    ///
    /// Idle rooms cost next to nothing, so thousands may be open. If more than a few dozen are, the idle ones are put
    /// to sleep. They wake when something happens in them, or when they are used.
    ///
    /// A private room or a conversation is opened by its alias or its full name, and [`Room::name`] is the alias.
    ///
    /// # Errors
    /// If the room's history cannot be read, the node has shut down, too many rooms are open, or an alias is unknown.
    pub async fn open_room(&self, name: &RoomName) -> Result<Room, RoomError> {
        self.inner.driver.resolver.open_room(name).await
    }

    /// Returns the open room with this name.
    pub fn room(&self, name: &RoomName) -> Option<Room> {
        self.inner.rooms.get(name)
    }

    /// Returns the author of a guest's messages.
    pub fn guest_author(&self, guest: GuestId) -> AuthorId {
        self.inner.shared.guest_key(guest).author()
    }

    /// Returns the shared files of a room that is open on this node.
    pub fn files(&self, room: &Room) -> Files {
        Files::new(self.inner.files.clone(), room.clone())
    }

    /// Returns what concerns the user in all open rooms.
    pub fn inbox(&self) -> Inbox {
        self.inner.inbox.clone()
    }

    /// Returns the lines of an open room in the order of their arrival. An alias is followed to its successors.
    pub fn arrivals(&self, room: &RoomName) -> Arrivals {
        Arrivals::new(self.inner.arrivals.clone(), room.clone())
    }

    /// Returns the user's teams.
    pub fn teams(&self) -> Teams {
        self.inner.teams.clone()
    }

    /// The open rooms, in the order in which they were opened. A failed room is still open.
    pub fn rooms(&self) -> Vec<RoomInfo> {
        self.inner.rooms.infos()
    }

    /// Makes all rooms ask their peers for receipts of the messages written here since the node started, for as long as it
    /// runs. [`crate::Update::Receipt`] reports the answers. Unlike repeated calls of [`Room::delivered`], this wakes no idle room.
    /// A room stays awake until its messages are delivered.
    pub fn watch_receipts(&self) {
        self.inner.shared.watches_receipts.store(true, Ordering::Relaxed);
    }

    /// Stops the network, or restores it as after a crash, and returns once that is done. Offline, the node neither listens,
    /// dials nor announces itself, but its rooms work. This does not outlast the node.
    ///
    /// # Errors
    /// If the node was [started offline](Builder::offline).
    pub async fn set_offline(&self, is_offline: bool) -> Result<(), ConnectError> {
        self.inner.shared.network.set_offline(is_offline).await
    }

    /// Whether [`Node::set_offline`] has stopped the network.
    pub fn is_offline(&self) -> bool {
        self.inner.shared.network.is_offline()
    }

    /// Whether the node is in a *hall*: on a LAN with more than 64 hosts. It is then connected to only a few members of
    /// each large room, so that [`Node::peers`] and [`Member::online`](crate::Member::online) cover only a part of those who are there.
    pub fn is_in_hall(&self) -> bool {
        self.inner.shared.network.is_in_hall()
    }

    /// Makes the rooms report how their messages come, as [`Update::Trace`], until the result is dropped.
    pub fn trace(&self) -> Tracing {
        self.inner.shared.events.tracers.add()
    }

    /// Leaves a room, and removes it from the [joined rooms](crate::ProfileState::joined). The node does not open it by
    /// itself until it is [joined](Node::join) again. Its history stays on disk. A group message is only
    /// [closed](crate::ProfileState::is_closed), and comes back when the [inbox](crate::Inbox::start_notifications) finds
    /// its next message.
    ///
    /// The node no longer serves a left room, so wait until what was written there is [delivered](Room::delivered).
    ///
    /// Rooms are opened and left one after the other. Once it is this room's turn, it is left even if the caller stops
    /// waiting.
    ///
    /// # Errors
    /// If the room is not open, or it cannot be saved that a private room was left.
    pub async fn leave_room(&self, name: &RoomName) -> Result<(), RoomError> {
        self.inner.opener.close(name, Closing::Leave).await
    }

    /// Closes a room that was opened only for a moment. Unlike [`Node::leave_room`], this is not remembered.
    ///
    /// # Errors
    /// If the room is not open.
    pub async fn close_room(&self, name: &RoomName) -> Result<(), RoomError> {
        self.inner.opener.close(name, Closing::Temporary).await
    }

    /// Dials an address, and dials it again whenever the connection is lost. A host name is resolved each time.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Change, Node, Post, Update};
    ///
    /// # let config = |profile: &str| Node::builder().profile(profile).memory(true).mdns(false).same_machine(false).listen(["/ip4/127.0.0.1/tcp/0".parse().unwrap()]);
    /// let alice = config("alice").start().await?;
    /// let bob = config("bob").start().await?;
    /// let mut events = bob.subscribe();
    /// bob.open_room(&"general".parse()?).await?;
    /// let room = alice.open_room(&"general".parse()?).await?;
    /// room.post(&Post::text("said before you came")).await?;
    ///
    /// alice.connect(bob.listeners().remove(0)).await?;
    /// while let Some(event) = events.next().await {
    ///     if let Update::Line { change: Change::Added(line), .. } = event {
    ///         assert_eq!((&*line.nick, line.text()), ("alice", "said before you came"));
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
        self.inner.shared.network.connect(address).await
    }

    /// The connected peers.
    pub fn peers(&self) -> Vec<PeerInfo> {
        let slots = self.inner.rooms.slots();
        let without_details =
            |(peer_id, address)| PeerInfo { peer_id, author: None, address, rooms: Vec::new(), clock_offset_ms: None };
        let mut peers: Vec<PeerInfo> = self.inner.shared.network.peers().into_iter().map(without_details).collect();
        let indexes: SortedMap<PeerId, usize> =
            peers.iter().enumerate().map(|(index, info)| (info.peer_id, index)).collect();
        for slot in slots.iter().filter(|slot| slot.access.period.is_none()) {
            for peer in &slot.status.borrow().peers {
                let Some(&index) = indexes.get(&peer.peer) else { continue };
                let Some(info) = peers.get_mut(index) else { continue };
                info.author = Some(peer.author);
                if info.clock_offset_ms.is_none() {
                    info.clock_offset_ms = peer.clock_offset_ms;
                }
                info.rooms.push(slot.name.clone());
            }
        }
        peers
    }

    /// Returns how much the network dropped, refused or found wrong since the start. No message is lost for good by
    /// this: anti-entropy brings what gossip could not.
    pub fn counters(&self) -> Counters {
        self.inner.shared.network.counters()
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
        &self.inner.shared.events
    }

    /// Shuts the node down: stores what was written before, closes the connections and the history, and frees the
    /// profile for the next process.
    ///
    /// This completes even if the caller stops waiting. Later calls wait for the same shutdown.
    pub async fn shutdown(&self) {
        let tasks = self.inner.tasks.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some(tasks) = tasks {
            let inner = self.inner.clone();
            tokio::spawn(async move {
                let ending = async {
                    inner.stop_parts().await;
                    inner.end(tasks).await;
                };
                let ended = AssertUnwindSafe(ending).catch_unwind().await;
                if ended.is_err() {
                    tracing::error!("the node crashed while shutting down");
                }
                inner.ended.cancel();
            });
        }
        self.inner.ended.cancelled().await;
    }
}

impl Overlay for NodeParts {
    fn note(&self, input: AccountInput) -> BoxFuture<'_, Result<(), RoomError>> {
        Box::pin(self.account.note(input))
    }

    fn apply(&self, room: &Slot, line: &mut Line) {
        line.muted = self.shared.state.read().state.is_muted(&room.name, line.author);
        if let Body::File(status) = &mut line.body {
            self.files.fill_in(room, status);
        }
    }

    fn keep_hidden(&self, conversation: &Slot, messages: u64) {
        self.state.keep_hidden(&conversation.name, messages);
    }

    fn successors(&self, room: Topic) -> Vec<Arc<Slot>> {
        self.rooms.successors(room)
    }

    fn open_slot<'a>(&'a self, full_name: &'a RoomName) -> BoxFuture<'a, Option<Arc<Slot>>> {
        Box::pin(async move {
            self.turns.await_queued().await;
            self.rooms.get(full_name).map(|room| room.slot().clone())
        })
    }

    fn moves(&self) -> BoxFuture<'_, Result<Vec<Move>, RoomError>> {
        Box::pin(async move {
            let observed = self.observer.relevant().await?;
            let open = moves::open(&self.account.read(), &observed);
            Ok(open.into_iter().map(|(_, moved)| moved).collect())
        })
    }

    fn fetch_mail<'a>(&'a self, room: &'a RoomName) -> BoxFuture<'a, bool> {
        Box::pin(self.private.relays.fetch_now(room))
    }
}

impl NodeParts {
    /// Lets the parts take their last steps, while the rooms and the network still work.
    async fn stop_parts(&self) {
        self.files.stop().await;
        self.driver.finish_intents().await;
        self.private.stop_services(&self.services).await;
        self.private.flush().await;
        Box::pin(self.team_driver.stop()).await;
        self.homes.review_now().await;
        self.devices.stop().await;
    }

    /// Shuts the rest down, each part before those that it needs.
    async fn end(&self, tasks: Tasks) {
        // No room is opened or closed from here on.
        let _turn = self.turns.lock().await;
        self.stop.cancel();
        join(tasks.supervisor, "the room supervisor").await;
        join(tasks.disk, "the disk monitor").await;
        join(tasks.presence, "the task that tells who is typing").await;
        let registry = std::mem::take(&mut *self.rooms.registry());
        self.shared.store.settle().await.ok();
        self.shared.periods.close().await;
        for slot in registry.into_slots() {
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
}

/// Waits for a task, and returns whether it has crashed. A runtime that shuts down meanwhile cancels it, which is no crash.
async fn join(task: JoinHandle<()>, name: &str) -> bool {
    let crashed = task.await.is_err_and(|error| error.is_panic());
    if crashed {
        tracing::error!("{name} crashed");
    }
    crashed
}

#[cfg(test)]
mod start_tests;
#[cfg(test)]
mod tests;
