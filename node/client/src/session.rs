//! How a front end begins and ends: opening the rooms, and waiting until others have its messages.

use std::path::PathBuf;
use std::time::Duration;

use distchat_node::{ProfileState, RoomInfo, RoomName, RoomRelay};

use super::execute::{self, Outcome};
use super::homes::new_room;
use super::private::via::mailbox;
use super::report::Report;
use super::rpc::Client;
use super::{private, profile};

/// How often to check whether the messages have reached somebody.
const DELIVERY_POLL: Duration = Duration::from_millis(50);
/// How many rooms are asked about their messages at once.
const ASKED_AT_ONCE: usize = 64;

/// How long an ending program waits for the addressee of a direct message, before it seals the message in an envelope.
const DIRECT_DELIVERY_TIMEOUT: Duration = Duration::from_millis(1500);

/// The options that all chats have.
#[derive(Clone, Debug)]
pub struct SessionOptions {
    pub rooms: Vec<RoomName>,
    /// Whether the user has named the rooms for this run.
    pub rooms_are_given: bool,
    /// The nick that was given for this run.
    pub nick: Option<String>,
    /// How long to wait at the end until others have the messages.
    pub linger: Duration,
    /// Whether the user has set `linger`. It then also limits the wait for files.
    pub linger_is_given: bool,
    /// Where files are saved, if not in the usual folder.
    pub download_dir: Option<PathBuf>,
    /// Whether a script gets what is written in conversations that are not accepted yet.
    pub requests: bool,
    /// A notice that another process's node is used.
    pub attached: Option<String>,
    /// What a person is told in place of `attached`, if that process is a chat, too.
    pub second_window: Option<String>,
}

impl SessionOptions {
    /// Returns the rooms in which a person begins: those given, or else those joined, or else the default ones.
    pub fn first_rooms(&self, state: &ProfileState) -> Vec<RoomName> {
        if self.rooms_are_given || state.joined.is_empty() { self.rooms.clone() } else { state.joined.clone() }
    }

    /// If a person has left the first of these rooms for a [new one](new_room) on this network, puts that first, so that they
    /// meet the others there again. Returns the notice about that.
    pub async fn resume_new_room(&mut self, node: &Client, state: &ProfileState) -> Option<String> {
        let given = self.rooms.first()?.clone();
        let new = new_room::joined_here(node, &given, &state.joined).await?;
        if self.rooms.contains(&new) {
            return None;
        }
        let notice = format!("you are in {new}, as last time on this network; /join {given} goes to your own {given}");
        self.rooms.insert(0, new);
        Some(notice)
    }
}

/// Opens rooms. The first one becomes the current room.
///
/// `nick` is posted in all open rooms. If the user `is_person`, and not a script, it is also saved in the profile.
pub async fn open(node: Client, rooms: Vec<RoomName>, nick: Option<String>, is_person: bool) -> Outcome {
    let mut outcome = Outcome::default();
    for name in rooms {
        // A room that another program has already opened sends no event, so it is reported here.
        outcome.reports.extend(node.room_info(&name).map(Report::Switched));
        match node.open_room(&name).await {
            Ok(_) => {
                outcome.current.get_or_insert(name);
            }
            Err(error) => {
                outcome.failure.get_or_insert_with(|| format!("no room could be opened: {error}"));
                outcome.reports.push(error.into());
            }
        }
    }
    // It is a failure only if no room at all has opened.
    if outcome.current.is_some() {
        outcome.failure = None;
    }
    if let Some(nick) = nick {
        let mut rooms = node.rooms();
        // A name is a message that stays in the room for good, so it should not be repeated.
        rooms.retain(|room| room.nick.as_ref() != Some(&nick));
        match profile::set_nick(&node, rooms, &nick, is_person).await {
            Ok(failed_rooms) => outcome.reports.extend(failed_rooms),
            Err(problem) => outcome.reports.push(problem.into()),
        }
        if !is_person {
            outcome.nick = Some(nick);
        }
    }
    outcome
}

/// Who must have the messages before a program leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keeper {
    /// Any peer. This is for a public room, which has no relay.
    Peer,
    /// A member, and the relay if there is one.
    Member,
    /// The room's relay is enough, while no member is connected.
    MemberOrRelay,
}

/// Gives other nodes and relays this long to get all messages that were written here.
pub async fn linger(node: Client, time: Duration, keeper: Keeper) {
    let delivered = async {
        while !is_kept(&node, keeper).await {
            tokio::time::sleep(DELIVERY_POLL).await;
        }
    };
    // A timeout is no error: the messages are on disk, and are sent when this profile runs again.
    let _ = tokio::time::timeout(time, handing_over(&node, time, delivered)).await;
}

/// Awaits `waiting`, which the caller limits to `time`.
///
/// If the node ends with this program, undelivered direct messages are sealed in envelopes meanwhile. That happens in
/// the first half of `time`, so that others can still fetch the envelopes.
pub(crate) async fn handing_over<T>(node: &Client, time: Duration, waiting: impl Future<Output = T>) -> T {
    let hand_over = async {
        tokio::time::sleep(DIRECT_DELIVERY_TIMEOUT.min(time / 2)).await;
        if !node.is_attached()
            && let Err(problem) = node.hand_over().await
        {
            tracing::warn!(%problem, "direct messages stay here until the next start");
        }
        // Only `waiting` ends the `select!`.
        std::future::pending().await
    };
    tokio::select! {
        done = waiting => done,
        never = hand_over => never,
    }
}

/// Opens the first rooms of a chat, and reports the requests and invitations that wait.
///
/// A person's own node also receives again the rooms of their teams that were left, so that mentions there arrive.
pub async fn begin(node: Client, rooms: Vec<RoomName>, nick: Option<String>, is_person: bool) -> Outcome {
    let mut outcome = open(node.clone(), rooms, nick, is_person).await;
    if is_person {
        match execute::receive_left_rooms(&node).await {
            Ok(notice) => outcome.reports.extend(notice),
            Err(problem) => outcome.reports.push(problem.into()),
        }
    }
    outcome.reports.extend(outcome.current.as_ref().and_then(|room| execute::namesake_notice(&node, room)));
    outcome.reports.extend(private::waiting(&node).await.into_iter().map(Report::Private));
    outcome
}

/// Whether `keeper` has all messages that were written here.
async fn is_kept(node: &Client, keeper: Keeper) -> bool {
    let relays = match keeper {
        Keeper::Peer => return is_delivered(node, node.rooms()).await,
        Keeper::Member | Keeper::MemberOrRelay => node.relays().await.unwrap_or_default(),
    };
    let mut rooms = node.rooms();
    if keeper == Keeper::MemberOrRelay {
        rooms.retain(|room| !relay_suffices(room, &relays));
    }
    // Only its author deposits a message, so a member who has it does not replace the relay.
    is_delivered(node, rooms).await && !relays.iter().any(mailbox::is_depositing)
}

/// Whether a room's relay has the messages, and no member is connected who could take them.
fn relay_suffices(room: &RoomInfo, relays: &[RoomRelay]) -> bool {
    let is_deposited = relays.iter().any(|relay| relay.room == room.name && relay.is_deposited);
    is_deposited && room.peers == 0
}

/// Whether others have the messages that were written in these rooms. Makes the rooms ask their peers for receipts.
pub async fn is_delivered(node: &Client, rooms: Vec<RoomInfo>) -> bool {
    let mut all = true;
    // The runtime's threads fall asleep between single questions, and a batch wakes them only once. Another process's
    // node is still asked room by room, because a batch would hold up this program's other requests on the socket.
    let batch_size = if node.is_attached() { 1 } else { ASKED_AT_ONCE };
    // There is no early exit, so that every room asks for its receipts.
    for batch in rooms.chunks(batch_size) {
        let open: Vec<_> = batch.iter().filter_map(|info| node.room(&info.name)).collect();
        let asking: Vec<_> = open.iter().map(|room| room.delivered()).collect();
        let answers = futures::future::join_all(asking).await;
        // A room that cannot answer now may be restarted, so it counts as not delivered.
        all &= answers.into_iter().all(|answer| answer.unwrap_or(false));
    }
    all
}
