//! Waiting until a room has what its peers have.

use std::time::Duration;

use distchat_node::{Code, RoomInfo, RoomName, RoomRelay, RoomState, SyncState};
use tokio::time::{Instant, sleep};

use crate::base::room_kind::RoomKind;
use crate::features::private::via::{gaps, mailbox};
use crate::features::{devices, hall, members};
use crate::rpc::{Client, OrLog, Problem};

/// How often the room's state is checked.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// For how long a room must be in sync. Peers are found at about the same time, and a later one may hold more.
const SETTLE_TIME: Duration = Duration::from_millis(500);
/// How long a member on the LAN who does not use the relay may take to be found.
const DISCOVERY_TIME: Duration = Duration::from_secs(2);
/// How long a sync with peers may make no progress.
const STUCK_AFTER: Duration = Duration::from_secs(60);
/// How long [`wait_briefly`] lets messages arrive.
const MAX_BRIEF_WAIT: Duration = Duration::from_secs(10);
/// Up to this many messages arrive so soon that people are not told of catching up.
pub const MIN_REPORTED_BACKLOG: u64 = 50;

/// How long to wait for the first peer of a room.
#[derive(Clone, Copy, Debug)]
pub struct FirstPeerTimeout {
    pub(crate) usual: Duration,
    pub(crate) in_hall: Duration,
}

impl FirstPeerTimeout {
    /// A node that has just started does not know yet whether it is in a hall, so it is asked only after the usual time.
    async fn is_over(self, node: &Client, waited: Duration) -> bool {
        if waited < self.usual {
            return false;
        }
        if waited >= self.in_hall {
            return true;
        }
        let is_in_hall = hall::is_inside(node).await;
        !is_in_hall
    }
}

/// Waits until an open room is in sync with its peers. The error says what has failed, and why.
///
/// If no peer comes within `first_peer_timeout`, it is enough to have fetched the mailbox of a relay.
pub async fn wait(node: &Client, name: &RoomName, first_peer_timeout: Duration) -> Result<(), String> {
    wait_within(node, name, FirstPeerTimeout { usual: first_peer_timeout, in_hall: first_peer_timeout }).await
}

/// Like [`wait`], with another timeout in a hall.
pub async fn wait_within(node: &Client, name: &RoomName, timeout: FirstPeerTimeout) -> Result<(), String> {
    // Another process's node reports its state only to programs that want its events.
    let _notices = node.notices().await;
    let mut relays = mailbox::exchange(node, name).await;
    while relays.iter().any(mailbox::is_fetching) {
        sleep(POLL_INTERVAL).await;
        relays = mailbox::exchange(node, name).await;
    }
    let is_mailbox_fetched = relays.iter().any(|relay| relay.is_fetched);

    let mut state = SyncState::Alone;
    let mut since = Instant::now();
    loop {
        let info = node.room_info(name);
        let current = info.as_ref().map_or(SyncState::Alone, |info| info.sync);
        if info.is_some_and(|info| info.state == RoomState::Paused) {
            return Err(failure(name, "it is paused: it is full, or its history cannot be written"));
        }
        if current != state {
            state = current;
            since = Instant::now();
        }
        // If no member is at the relay, only those on the LAN can come, and they are found sooner.
        let is_lan_silent = state == SyncState::Alone && since.elapsed() >= DISCOVERY_TIME;
        let is_nobody_left = is_mailbox_fetched && is_lan_silent && is_nobody_at_relay(node, name).await;
        let has_timed_out = is_nobody_left || timeout.is_over(node, since.elapsed()).await;
        let why = match state {
            SyncState::InSync if since.elapsed() >= SETTLE_TIME => return wait_until_stored(node, name).await,
            SyncState::Alone if has_timed_out && is_mailbox_fetched => return Ok(()),
            SyncState::Alone if has_timed_out && !relays.is_empty() => {
                "nobody else is online in it, and its relay sends nothing"
            }
            SyncState::Alone if has_timed_out => "nobody else is online in it",
            SyncState::Comparing | SyncState::CatchingUp { .. } if since.elapsed() >= STUCK_AFTER => {
                "the other computers send nothing"
            }
            _ => {
                sleep(POLL_INTERVAL).await;
                continue;
            }
        };
        if name.is_conversation() && is_own_key_retired(node).await {
            return Err(failure(name, "this profile's key was replaced, and nobody sends it direct messages any more"));
        }
        return Err(failure(name, why));
    }
}

/// What is going on in some rooms.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Activity {
    /// Nothing arrives, and some room has no peer.
    Silent,
    Fetching,
    InSync,
}

/// Whether anybody could bring news of an open room: a member, a newcomer, a relay or another device of the user.
pub(crate) async fn could_get_news(node: &Client, name: &RoomName) -> Result<bool, Problem> {
    // Outside of teams, whoever knows a room's name may be in it, unknown to the user.
    let may_have_unknown_members = matches!(RoomKind::of(name), RoomKind::Public | RoomKind::Private);
    if may_have_unknown_members || members::has_others(node, name).await? || devices::has_others(node).await {
        return Ok(true);
    }
    Ok(expects_newcomers(node, name).await? || !mailbox::of(node, name).await.is_empty())
}

/// Whether the room's team has open invitations. Somebody may have accepted one, unknown to this computer.
async fn expects_newcomers(node: &Client, name: &RoomName) -> Result<bool, Problem> {
    let Some(team) = name.team() else { return Ok(false) };
    let team = node.team(team.to_owned()).await?;
    Ok(!team.invitations.is_empty())
}

/// Lets open rooms fetch what those have who answer within `patience`. Returns whether anybody has answered.
///
/// Silence is no failure, unlike in [`wait`]. The error says that a room is known to be behind.
pub(crate) async fn wait_briefly(node: &Client, names: &[RoomName], patience: Duration) -> Result<bool, String> {
    // Another process's node reports its state only to programs that want its events.
    let _notices = node.notices().await;
    let deadline = Instant::now() + MAX_BRIEF_WAIT;
    let carriers = carriers(node, names).await;
    let mut activity = Activity::Silent;
    let mut since = Instant::now();
    loop {
        let mut rooms = node.rooms();
        rooms.retain(|room| names.contains(&room.name) && room.state != RoomState::Paused);
        let mut relays = node.relays().await.or_log();
        relays.retain(|relay| carriers.contains(&relay.room));
        let unfinished = unfinished_room(&rooms, &relays);
        let current = match unfinished {
            Some(_) => Activity::Fetching,
            None if rooms.iter().all(|room| room.sync == SyncState::InSync) => Activity::InSync,
            None => Activity::Silent,
        };
        if current != activity {
            activity = current;
            since = Instant::now();
        }
        let is_settled = match activity {
            Activity::Silent => since.elapsed() >= patience,
            Activity::Fetching => false,
            Activity::InSync => since.elapsed() >= SETTLE_TIME,
        };
        if !is_settled && Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            continue;
        }
        if let Some(name) = unfinished {
            return Err(format!("{name} is still catching up"));
        }
        rooms.retain(|room| room.sync == SyncState::InSync);
        for room in &rooms {
            wait_until_stored(node, &room.name).await?;
        }
        return Ok(!rooms.is_empty() || relays.iter().any(|relay| relay.is_fetched));
    }
}

/// Returns these rooms, and those whose mailboxes hold the envelopes of a single conversation.
async fn carriers(node: &Client, names: &[RoomName]) -> Vec<RoomName> {
    let mut carriers = names.to_vec();
    if let [only] = names {
        carriers.extend(mailbox::of(node, only).await.into_iter().map(|relay| relay.room));
    }
    carriers
}

/// Returns a room for which a peer or a relay has more.
fn unfinished_room(rooms: &[RoomInfo], relays: &[RoomRelay]) -> Option<RoomName> {
    let syncing = rooms.iter().find(|room| !matches!(room.sync, SyncState::Alone | SyncState::InSync));
    if let Some(room) = syncing {
        return Some(room.name.clone());
    }
    relays.iter().find(|relay| mailbox::is_fetching(relay)).map(|relay| relay.room.clone())
}

async fn is_nobody_at_relay(node: &Client, room: &RoomName) -> bool {
    mailbox::of(node, room).await.iter().all(|relay| relay.peers == 0)
}

async fn is_own_key_retired(node: &Client) -> bool {
    let retirements = node.retirements().await.or_log();
    retirements.iter().any(|retirement| retirement.author == node.author())
}

/// A room is in sync before the peers' messages are on disk. The node answers `fingerprint` only once they
/// are, so that request serves to wait for the disk.
async fn wait_until_stored(node: &Client, name: &RoomName) -> Result<(), String> {
    match node.fingerprint(name.clone()).await {
        Ok(_) => Ok(()),
        Err(problem) => Err(failure(name, &problem.message)),
    }
}

fn failure(name: &RoomName, why: &str) -> String {
    format!("{name} could not catch up, since {why}")
}

/// Returns the problem of a room that was read although [`wait`] had failed for this reason.
pub fn behind(why: String) -> Problem {
    Problem::new(Code::Unconfirmed, format!("{why}: newer messages may be missing"))
}

pub(crate) fn still_missing(room: &RoomName) -> String {
    format!("some messages of {room} are still missing: {}", gaps::REMEDY)
}

/// Returns a warning for each of these rooms that the running node knows to be incomplete. An empty list stands for all.
pub(crate) async fn incomplete_warnings(node: &Client, names: &[RoomName]) -> Vec<String> {
    let relays = node.relays().await.or_log();
    let gaps = node.gaps().await.or_log();
    let mut warnings = Vec::new();
    for room in node.rooms() {
        let name = &room.name;
        // A conversation may be a request that the user has not accepted.
        let is_meant = if names.is_empty() { !name.is_conversation() } else { names.contains(name) };
        if !is_meant {
            continue;
        }
        let is_fetching_mail = relays.iter().any(|relay| relay.room == *name && mailbox::is_fetching(relay));
        // The notice of a gap says more.
        let has_gap = gaps.iter().any(|gap| gap.room == *name);
        match room.sync {
            SyncState::CatchingUp { held, of } if of.saturating_sub(held) > MIN_REPORTED_BACKLOG => {
                warnings.push(format!("{name} is still catching up ({held} of {of}), so messages may be missing"));
            }
            _ if is_fetching_mail => {
                warnings.push(format!("{name} is still catching up with its relay, so messages may be missing"));
            }
            _ if room.missing > 0 && !has_gap => warnings.push(still_missing(name)),
            _ => {}
        }
    }
    warnings
}
