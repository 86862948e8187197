//! A DistributedChat node as a library: rooms that replicate between peers, without a server.
//!
//! Start a [`Node`], open a [`Room`], post something, and follow its [`Line`]s as a `Stream`:
//!
//! ```
//! use distchat_node::{Change, Node, Post};
//!
//! #[tokio::main]
//! async fn main() -> Result<(), Box<dyn std::error::Error>> {
//!     # // The next line would look for peers and write to the disk, so it is only compiled.
//!     # async fn _as_it_reads() -> Result<(), Box<dyn std::error::Error>> {
//!     let node = Node::builder().data_dir("chat-data").nick("alice").start().await?;
//!     # node.shutdown().await;
//!     # Ok(())
//!     # }
//!     # let node = Node::builder().nick("alice").memory(true).offline(true).start().await?;
//!     let room = node.open_room(&"general".parse()?).await?;
//!     let mut changes = room.subscribe();
//!     room.post(&Post::text("hello")).await?;
//!     while let Some(change) = changes.next().await {
//!         if let Change::Added(line) = change {
//!             println!("<{}> {}", line.nick, line.body);
//!             # assert_eq!((&*line.nick, line.body.text()), ("alice", "hello"));
//!             # node.shutdown().await;
//!         }
//!     }
//!     Ok(())
//! }
//! ```
//!
//! # Start here
//!
//! | Type | What it is |
//! | --- | --- |
//! | [`Node`] | Your end of the chat. It holds a profile, talks to the network, and opens rooms. |
//! | [`Room`] | An open room, in which you post and read. |
//! | [`Post`] | What you write: a text, a reply, a reaction, an edit and so on. |
//! | [`Line`] | What you read: a message with its edits, quote, reactions and the state of its file. |
//! | [`Change`] | What a subscriber gets when a line is added, changed or removed. |
//!
//! [`Room::subscribe`] reports the changes from now on, and [`Room::lines`] reads the history. To share values of your own
//! type instead of a chat, see [`Log`].
//!
//! # Everything else, by task
//!
//! ## Running a node
//!
//! * **Configure and start:** [`Builder`], [`DEFAULT_PORT`], [`StartError`]
//! * **Tell errors apart:** [`Code`]
//! * **Follow what happens:** [`Subscription`], [`Update`], [`Reaction`]
//! * **Connect to peers:** [`Multiaddr`], [`PeerId`], [`PeerInfo`], [`Remembered`], [`ConnectError`]
//! * **Keep public rooms to home networks:** [`HomeGuard`], [`Homes`], [`NetworkId`], [`HeldPeer`], [`HomeError`]
//!
//! ## Chatting
//!
//! * **Name a room:** [`RoomName`], [`RoomNameError`], [`RoomId`], [`RoomRef`], [`Topic`]
//! * **List rooms and see their state:** [`RoomInfo`], [`RoomState`], [`RoomTopic`], [`SeenRoom`], [`StoredRoom`],
//!   [`RoomError`]
//! * **Post:** [`Posted`], [`PostToken`], [`MAX_BODY`], [`MAX_BATCH`]
//! * **Read lines:** [`Page`], [`Body`], [`Quote`], [`Reactions`], [`Revision`], [`FoldedPage`], [`Thread`], [`ThreadPage`]
//! * **Identify and order messages:** [`Key`], [`KEY_LEN`], [`MessageId`], [`Timestamp`]
//! * **Learn who has a message:** [`Delivery`], [`Receipt`], [`MAX_LOOKED_UP`]
//! * **See who is there:** [`AuthorId`], [`Person`], [`Member`], [`Typist`], [`GuestId`], [`GUEST_MARK`]
//! * **Check names and display texts:** [`check_nick()`], [`NickError`], [`look()`], [`links()`], [`mentioned()`],
//!   [`addressed()`], [`is_unspaced()`]
//! * **Keep reading positions and mutes:** [`ProfileState`], [`StateChange`], [`Unread`]
//! * **Notify the user:** [`Inbox`], [`InboxItem`], [`Concern`], [`Mention`], [`NotifyLevel`], [`InboxCards`], [`InboxCard`],
//!   [`ThreadLevel`], [`ThreadStatus`]
//! * **Search:** [`Query`], [`Found`], [`Hit`], [`Indexing`], [`SearchError`]
//!
//! ## Files
//!
//! * **Share and fetch:** [`Files`], [`Upload`], [`SharedFile`], [`FileRoot`], [`FileStatus`], [`FileState`],
//!   [`FileDeposit`], [`FileError`]
//! * **Read a copy from another process:** [`CopyOnDisk`], [`CopyReader`]
//! * **Check and show sizes:** [`MAX_FILE`], [`MAX_READ`], [`AUTO_FETCH`], [`ByteSize`]
//!
//! ## Bots and other programs
//!
//! * **Resume after a restart:** [`Arrivals`], [`ArrivalPage`], [`Arrival`], [`Cursor`], [`CursorError`]
//! * **Post as a bot:** [`BotName`], [`BotNameError`]
//! * **Replicate data of your own:** [`Log`], [`LogItem`], [`Record`]
//!
//! ## Private rooms, teams and devices
//!
//! * **Join a private room:** [`Invitation`], [`Secret`], [`PrivateError`]
//! * **Move to a new room without somebody:** [`Move`], [`Succession`], [`Exclusion`]
//! * **Let messages disappear:** [`Lifetime`], [`LifetimeError`]
//! * **Send direct messages:** [`Contact`], [`Standing`], [`Trust`], [`safety_code()`], [`MAX_DIRECT_BODY`]
//! * **Manage a team:** [`Teams`], [`Team`], [`TeamMember`], [`Role`], [`TeamChange`], [`TeamError`]
//! * **Join and follow a team:** [`OpenInvitation`], [`JoinRefusal`], [`TeamStanding`], [`TeamEvent`],
//!   [`TeamEventKind`], [`TwinRooms`], [`PrivateTeamRoom`], [`FormerMember`]
//! * **Link a device:** [`LinkOffer`], [`LinkCode`], [`LinkState`], [`Linked`]
//! * **Manage devices and keys:** [`Device`], [`DeviceId`], [`DeviceKind`], [`Retirement`], [`DeviceError`]
//! * **Use a relay:** [`RelayAddress`], [`RelayAddressError`], [`RoomRelay`], [`RelayState`], [`RelayProposal`], [`Gap`]
//! * **Run a relay:** [`relay`]
//!
//! ## Maintenance and diagnosis
//!
//! * **Compare replicas:** [`Fingerprint`], [`FingerprintInfo`], [`SyncState`]
//! * **Export and import:** [`bundle`], [`ExportPage`], [`Imported`], [`MAX_CARRY_PAGE`]
//! * **See what takes space:** [`RoomUsage`], [`AuthorUsage`], [`LineCount`]
//! * **Verify the history:** [`Verification`], [`Verified`], [`RoomReport`], [`Problem`], [`Fault`], [`MAX_PROBLEMS`],
//!   [`VerifyError`]
//! * **Diagnose the network:** [`probe`], [`Counters`], [`Statistics`], [`FarPeer`], [`Nat`], [`PunchFailure`]
//! * **Examine a profile without a node:** [`inspect`]
//! * **Restart tasks that crash:** [`restart`]
//!
//! # How a node is built
//!
//! [`Node`] owns everything, and is the registry of the rooms. Each room runs in a task of its own, under a supervisor.
//! One task owns the network, and one thread writes the history. ARCHITECTURE.md has a diagram.
//!
//! [`Multiaddr`] and [`PeerId`] are libp2p's types. They are part of this interface on purpose, because every program
//! that speaks libp2p uses them to identify and address peers. They are re-exported here, so programs that embed this
//! library need not depend on libp2p.

mod account;
mod files;
mod model;
mod net;
mod node;
pub mod relay;
mod room;
mod store;
mod util;

pub use distchat_crdt::{
    AuthorId, DeviceId, FileRoot, Fingerprint, KEY_LEN, Key, MAX_BODY, MessageId, RoomId, RoomName, RoomNameError,
    RoomRef, Timestamp, Topic, bundle,
    device::LinkCode,
    file::MAX_FILE,
    private::{Lifetime, LifetimeError, MAX_DIRECT_BODY, safety_code},
    relay::{RelayAddress, RelayAddressError},
    sync::{Imported, MAX_LOOKED_UP, SyncState},
    team::Role,
};
pub use files::{AUTO_FETCH, CopyOnDisk, CopyReader, Files, MAX_READ, Upload};
pub use libp2p::{Multiaddr, PeerId};
pub use model::cursor::{Arrival, ArrivalPage, Cursor, CursorError};
pub use model::devices::{Device, DeviceError, DeviceKind, LinkState, Retirement};
pub use model::error::{Code, NickError, RoomError, SearchError};
pub use model::event::{
    FingerprintInfo, Member, PeerInfo, Reaction, Receipt, RoomInfo, RoomState, RoomTopic, Statistics,
};
pub use model::file::{ByteSize, FileDeposit, FileError, FileState, FileStatus, SharedFile};
pub use model::guest::{GUEST_MARK, GuestId};
pub use model::home::{HeldPeer, HomeError, HomeGuard, Homes, NetworkId};
pub use model::inbox::cards::{InboxCard, InboxCards};
pub use model::inbox::pages::{FoldedPage, ThreadPage};
pub use model::inbox::thread_marks::{ThreadLevel, ThreadStatus};
pub use model::inbox::{Concern, InboxItem, Mention, NotifyLevel, Thread};
pub use model::line::{Body, Change, Delivery, Line, Page, Quote, Reactions};
pub use model::lookalike::look;
pub use model::post::{Post, PostToken, Posted, Record, Revision, check_nick};
pub use model::presence::Typist;
pub use model::private::gap::Gap;
pub use model::private::relay::{FarPeer, Nat, PunchFailure, RelayProposal, RelayState, RoomRelay};
pub use model::private::{
    Acquaintance, Contact, Exclusion, Invitation, Move, Objection, Person, PrivateError, Standing, Succession, Trust,
    WrongReader,
};
pub use model::search::{Found, Hit, Indexing, Query};
pub use model::secret::Secret;
pub use model::state::{ProfileState, StateChange, Unread};
pub use model::team::{
    FormerMember, JoinProgress, JoinRefusal, OpenInvitation, OutdatedTeam, PrivateTeamRoom, Team, TeamChange,
    TeamError, TeamEvent, TeamEventKind, TeamMember, TeamStanding, TwinRooms,
};
pub use model::text::address::addressed;
pub use model::text::bot::{BotName, BotNameError};
pub use model::text::is_unspaced;
pub use model::text::links::links;
pub use model::text::mention::mentioned;
pub use model::text::tag::TaggedName;
pub use model::update::trace::{Trace, Tracing, Transfer};
pub use model::update::{Subscription, Update};
pub use model::verify::{Fault, MAX_PROBLEMS, Problem, RoomReport, Verified, VerifyError};
pub use net::{ConnectError, Counters, DEFAULT_PORT, Remembered, probe};
pub use node::error::StartError;
pub use node::verification::Verification;
pub use node::{
    Arrivals, AuthorUsage, Builder, Inbox, LineCount, LinkOffer, Linked, Node, RoomUsage, SeenRoom, StoredRoom, Teams,
    inspect,
};
pub use room::{ExportPage, Log, LogItem, MAX_BATCH, MAX_CARRY_PAGE, Room};
// For the program's own crates. It is no part of the library's interface.
#[doc(hidden)]
pub use util::durable;
pub use util::restart;
