//! What a user can be told, before it is formatted.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use distchat_node::bundle::Tally;
use distchat_node::{
    AuthorId, Change, Code, Contact, Counters, FarPeer, FingerprintInfo, Found, Imported, InboxItem, Invitation, Key,
    Line, Member, MessageId, Multiaddr, NotifyLevel, Page, PeerInfo, Receipt, Remembered, Revision, RoomInfo, RoomName,
    RoomState, RoomTopic, RoomUsage, Thread, Trace, Update,
};
use serde::Serialize;

use crate::base::clock;
use crate::base::escape::visible_start;
use crate::features::devices::report::DeviceReport;
use crate::features::files::batch::SaveNews;
use crate::features::files::report::FileReport;
use crate::features::homes::report::HomeReport;
use crate::features::private::report::PrivateReport;
use crate::features::private::secret;
use crate::features::private::via::report::RelayReport;
use crate::model::question::Question;
use crate::rpc::{HistoryProblem, Problem, VerifiedRoom};

/// Something to tell the user.
#[derive(Clone, Debug)]
pub enum Report {
    /// The node is running.
    Ready { author: AuthorId, peer_id: String, name: String, listen: Vec<Multiaddr> },
    /// An update that needs no report of its own.
    Event(Update),
    /// A line has arrived.
    Added { room: RoomName, line: Arc<Line> },
    /// A line that a command was asked to print.
    Line { room: RoomName, line: Arc<Line> },
    /// A line was edited or deleted.
    Revised { room: RoomName, revision: Revision },
    /// Something about a private room or a conversation.
    Private(PrivateReport),
    /// Something about home networks.
    Home(HomeReport),
    /// Something about a webhook.
    Hook(crate::features::hooks::HookReport),
    /// Something about the user's devices.
    Device(DeviceReport),
    /// Something about a team.
    Team(Box<crate::features::team::TeamReport>),
    /// Something about a file.
    File(Box<FileReport>),
    /// A message that a command has sent, and that is on this machine's disk.
    Posted { room: RoomName, line: Box<Line> },
    /// On whose disks that message is.
    OnDisks { room: RoomName, message: MessageId, receipt: Receipt },
    /// Where the web page is served.
    Web { url: String, guest_url: Option<String>, phone_url: Option<String> },
    /// Who this is, and which process runs the node if it is another one.
    Id { author: AuthorId, profile: String, directory: Option<PathBuf>, process: Option<u32> },
    /// The rooms of this profile, and those that others are in.
    Catalogue { rooms: Vec<Row> },
    /// What a file contained, and what was imported of it.
    Imported { file: String, tally: Tally, rooms: Vec<(RoomName, Imported)> },
    /// A room was written to a file.
    Exported { room: RoomName, messages: u64, file: Option<String> },
    /// The profile was written to a file.
    BackedUp(BackupReport),
    /// A profile was made from a backup.
    Restored { backup: BackupReport, author: AuthorId, directory: PathBuf },
    /// Problems of the database itself.
    Damaged { problems: Vec<HistoryProblem> },
    /// The result of verifying a room.
    Judged(VerifiedRoom),
    /// Lines of a room that the user has asked for.
    Lines { room: RoomName, page: Page, lines: Vec<Line> },
    /// A room's fingerprint.
    Fingerprint { room: RoomName, info: FingerprintInfo },
    /// Who is connected, what they are called in the rooms, and where this node can be reached.
    Peers { peers: Vec<PeerInfo>, nicks: BTreeMap<AuthorId, String>, listen: Vec<Multiaddr>, far: Vec<FarPeer> },
    /// The remembered addresses.
    Addresses(Vec<Remembered>),
    /// What the rooms take on disk.
    Usage(Vec<RoomUsage>),
    /// How messages have come.
    Trace { room: RoomName, trace: Trace },
    /// The counters of the network.
    Counters(Counters),
    /// Who is in a room, and who was.
    Members { room: RoomName, members: Vec<Member> },
    /// The results of a search.
    Found(Found),
    /// A search waits for the index, which has `done` out of `of` messages.
    Indexing { done: u64, of: u64 },
    /// How far the export of a team has come.
    Exporting(crate::features::files::export::ExportProgress),
    /// A team has been exported.
    TeamExported(Box<crate::features::files::export::ExportSummary>),
    /// What concerns the user.
    Inbox(InboxReport),
    /// All messages of the inbox were marked as read.
    InboxRead,
    /// A line with its replies.
    Thread { room: RoomName, thread: Box<Thread> },
    /// A room was marked as unread.
    Unread { room: RoomName, from: Key },
    /// What notifies the user in a room.
    Notify { room: RoomName, level: NotifyLevel },
    /// The open rooms.
    Rooms { rooms: Vec<RoomInfo>, current: Option<RoomName>, private_titles: BTreeMap<RoomName, String> },
    /// The current room is now this one, which was open before.
    Switched(RoomInfo),
    /// How many messages of a room are known to exist but are not here.
    Missing { room: RoomName, missing: u64 },
    /// Nothing was done yet. A front end that cannot ask shows the text as a notice.
    Question(Box<Question>),
    /// The list of commands.
    Help,
    /// A text for people only.
    Notice(String),
    /// The node that another process ran has ended.
    Gone,
    /// There is a node again.
    Back,
    /// Something went wrong.
    Error { code: Code, message: String },
}

/// What concerns the user, in all rooms.
#[derive(Clone, Debug, Default)]
pub struct InboxReport {
    /// The unread ones first.
    pub items: Vec<InboxItem>,
    pub invitations: Vec<Invitation>,
    /// Strangers who have written, other than to invite.
    pub requests: Vec<Contact>,
}

/// A backup that was written or restored.
#[derive(Clone, Debug, Serialize)]
pub struct BackupReport {
    pub file: String,
    /// The profile on this machine.
    pub profile: String,
    /// When the backup was made, in RFC 3339.
    pub time: String,
    pub bytes: u64,
    /// How many copies of shared files it has.
    pub files: u64,
}

/// A room in a list of rooms.
#[derive(Clone, Debug, Serialize)]
pub struct Row {
    /// `None` if this profile does not know the name.
    pub room: Option<RoomName>,
    /// The first digits of the room's gossip topic, which is all that peers tell of it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub topic: Option<String>,
    pub messages: u64,
    /// How many connected peers are in it.
    pub peers: usize,
    /// The word for its [`state`], or `closed`.
    pub state: &'static str,
    /// What people call it, if it is a team's private room or a group message.
    #[serde(skip)]
    pub private_title: Option<String>,
}

impl From<&RoomInfo> for Row {
    fn from(info: &RoomInfo) -> Self {
        let RoomInfo { messages, peers, .. } = *info;
        Self {
            room: Some(info.name.clone()),
            topic: None,
            messages,
            peers,
            state: state(&info.state),
            private_title: None,
        }
    }
}

impl Report {
    /// Returns the report of an update, or `None` if users are not told of it.
    pub fn of(update: Update) -> Option<Self> {
        Some(match update {
            Update::Room { .. }
            | Update::Named { .. }
            | Update::Receipt { .. }
            | Update::Reacted { .. }
            | Update::Topic { .. }
            | Update::Peer { .. }
            | Update::Synced { .. }
            | Update::ClockOff { .. }
            | Update::Forked { .. }
            | Update::Lagged { .. }
            | Update::Warning { .. } => Self::Event(update),
            Update::Line { room, change: Change::Added(line) } => Self::Added { room, line },
            Update::Revised { room, revision } => Self::Revised { room, revision },
            Update::Request(contact) => Self::Private(PrivateReport::Request(contact)),
            Update::Invited(invitation) => Self::Private(PrivateReport::Invited(invitation)),
            Update::Moved(moved) => Self::Private(PrivateReport::MovedOn(moved)),
            Update::RelayProposed(proposal) => Self::Private(PrivateReport::Relay(RelayReport::Proposed(proposal))),
            Update::Team { team, event: Some(event) } => {
                Self::Team(crate::features::team::TeamReport::Event { team, event: *event }.into())
            }
            Update::Held(peer) => Self::Home(HomeReport::Held(peer)),
            Update::Carried { room, keys } => Self::Private(PrivateReport::Carried { room, keys }),
            Update::Replaced { room, old } => Self::Private(PrivateReport::Replaced { room, old }),
            Update::Transfer { room, status } => Self::File(FileReport::Transfer { room, status: *status }.into()),
            Update::Reached { address } => Self::Notice(reached(&address)),
            _ => return None,
        })
    }
}

/// Returns the notice that `/connect` has succeeded.
pub fn reached(address: &Multiaddr) -> String {
    format!("connected to {address}")
}

/// Returns what a user must know who edits or deletes a line. `is_caption` says that a file's caption is edited.
pub fn copies_warning(line: Key, is_caption: bool) -> &'static str {
    if !line.id.is_erasable() {
        "it was written with an earlier release, so the old text stays on members' computers: change any password in it"
    } else if is_caption {
        "the first caption stays on members' computers until you delete the file, so change any password in it"
    } else {
        "somebody may have read or copied the old text, so change any password in it"
    }
}

impl From<Problem> for Report {
    fn from(problem: Problem) -> Self {
        Self::Error { code: problem.code, message: secret::hide(&problem.message) }
    }
}

impl From<SaveNews> for Report {
    fn from(news: SaveNews) -> Self {
        match news {
            SaveNews::File(report) => Self::File(report),
            SaveNews::Notice(text) => Self::Notice(text),
            SaveNews::Failed(problem) => problem.into(),
        }
    }
}

/// A line on its way to the user.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OutputLine {
    /// The data that was asked for. It goes to stdout.
    Data(String),
    /// A notice about what is going on. It is kept apart from the data.
    Notice(String),
}

/// Returns the word for a room's state.
pub fn state(state: &RoomState) -> &'static str {
    match state {
        RoomState::Open => "open",
        RoomState::Restarted => "restarted",
        RoomState::Paused => "paused",
        RoomState::Failed => "failed",
        RoomState::Left => "left",
    }
}

/// Returns the warning about this computer's clock.
pub fn clock_off(offset_ms: i64) -> String {
    let about = clock::about(offset_ms.unsigned_abs());
    let direction = if offset_ms < 0 { "behind" } else { "ahead of" };
    format!("this computer's clock is about {about} {direction} the clocks of other computers; if it is wrong, set it")
}

/// Returns the notice about lines that are dated in the future, given oldest first. It is escaped.
/// `more` is the number of further such lines.
pub fn future<'a>(lines: impl IntoIterator<Item = &'a Line>, more: u64, now_ms: u64) -> Option<String> {
    const NAMED: usize = 3;
    const NICK_CHARS: usize = 16;

    let lines: Vec<&Line> = lines.into_iter().collect();
    let ahead = lines.first()?.key.time.millis().saturating_sub(now_ms);
    let nicks: BTreeSet<&str> = lines.iter().map(|line| &*line.nick).collect();
    let mut from: Vec<String> = nicks.iter().take(NAMED).map(|nick| visible_start(nick, NICK_CHARS)).collect();
    if nicks.len() > NAMED {
        from.push(format!("{} more", nicks.len() - NAMED));
    }
    let count = lines.len() as u64 + more;
    let messages = if count == 1 { "1 message".to_owned() } else { format!("{count} messages") };
    Some(format!("{messages} dated in the future, from {}: shown in {}", from.join(", "), clock::about(ahead)))
}

/// Returns the notice about an author whose messages have two branches.
pub fn forked(room: &RoomName, author: &str) -> String {
    format!("{author} writes to {room} from more than one device, or from a restored backup; all messages are shown")
}

/// Returns the warning about events that came too fast.
pub(crate) fn lagged(missed: u64) -> String {
    format!("{missed} events came too fast to be shown and were skipped; /history shows the messages")
}

/// Says what an author has done to the topic.
pub fn topic(topic: &RoomTopic) -> String {
    match topic.current() {
        Some(text) => format!("set the topic: {}", visible_start(text, 200)),
        None => "removed the topic".to_owned(),
    }
}
