//! Fails a command whose node ends while it has the only copy of what the command has written.

use std::time::Duration;

use distchat_node::{Code, DeviceKind, RoomName, SharedFile, SyncState};
use tokio::time::{Instant, sleep, timeout};

use crate::base::enumeration::join_first;
use crate::features::files::deposit;
use crate::features::private::via::mailbox;
use crate::features::team::{TeamAction, sync};
use crate::features::{hall, handover, members};
use crate::rpc::{Client, Problem, Room};

/// How many rooms, people or files the error names.
const MAX_NAMED: usize = 10;
/// Among how many of a room's newest files those of a command are looked for.
const NEWEST_FILES: usize = 1_000;
/// How long connected peers may take to confirm what they have.
const RECEIPTS_TIME: Duration = Duration::from_secs(1);
const RECEIPTS_POLL: Duration = Duration::from_millis(50);
/// How long peers may take to say whether they hold a file.
const HOLDERS_TIMEOUT: Duration = Duration::from_secs(3);

/// What a command may have written. Direct messages and invitations always count, too.
#[derive(Clone, Copy, Debug)]
pub enum Written<'a> {
    /// Those to this room, or to its successor.
    Invitations(&'a RoomName),
    Messages(&'a RoomName),
    Files(&'a RoomName),
    Team(&'a TeamAction),
}

/// Fails if somebody should get what was written, and neither a relay nor another computer has it.
pub(crate) async fn check(node: &Client, linger: Duration, written: Written<'_>) -> Result<(), Problem> {
    // The command has waited for others already. But peers confirm only on request, and it may not have asked them.
    let deadline = Instant::now() + linger.min(RECEIPTS_TIME);
    let mut facts = shortfalls(node, written).await?;
    while !facts.is_empty() && !node.peers().is_empty() && Instant::now() < deadline {
        sleep(RECEIPTS_POLL).await;
        facts = shortfalls(node, written).await?;
    }
    if facts.is_empty() {
        return Ok(());
    }
    let message = format!(
        "this is saved here, but {}. Do not send it again: others can get it when you are next online together, \
         and `distchat service start` keeps you online",
        facts.join(", and ")
    );
    Err(Problem::new(Code::Unconfirmed, message))
}

/// Says who lacks what was written.
async fn shortfalls(node: &Client, written: Written<'_>) -> Result<Vec<String>, Problem> {
    let of_rooms = match written {
        Written::Team(action) if !action.is_change() => return Ok(Vec::new()),
        Written::Team(action) => of_team(node, action).await?,
        Written::Messages(room) => of_messages(node, room).await?,
        Written::Files(room) => of_files(node, room).await?,
        // A team's private room is of no use to a newcomer without its messages.
        Written::Invitations(room) => match room.team() {
            Some(team) => of_team_rooms(node, team).await?,
            None => None,
        },
    };
    let of_people = of_conversations(node).await;
    Ok(of_rooms.into_iter().chain(of_people).collect())
}

async fn of_team(node: &Client, action: &TeamAction) -> Result<Option<String>, Problem> {
    let Some(name) = action.team() else { return Ok(None) };
    let keeps_roster = matches!(
        action,
        TeamAction::Rename { .. } | TeamAction::Hide { .. } | TeamAction::Room { is_private: true, .. }
    );
    if keeps_roster {
        return of_team_rooms(node, name).await;
    }
    let is_unheard = sync::is_unheard(node, name).await?;
    Ok(is_unheard.then(|| format!("nobody else in {name} has heard of it yet")))
}

async fn of_team_rooms(node: &Client, team: &str) -> Result<Option<String>, Problem> {
    for room in node.rooms() {
        if room.name.team() == Some(team)
            && let Some(fact) = of_messages(node, &room.name).await?
        {
            return Ok(Some(fact));
        }
    }
    Ok(None)
}

async fn of_messages(node: &Client, name: &RoomName) -> Result<Option<String>, Problem> {
    // A conversation's messages may be in envelopes, which `of_conversations` considers.
    if name.is_conversation() {
        return Ok(None);
    }
    let Some(room) = node.room(name) else { return Ok(None) };
    if room.delivered().await? {
        return Ok(None);
    }
    let is_at_relay = mailbox::of(node, name).await.iter().any(|relay| relay.is_deposited);
    if is_at_relay || is_on_other_device(node, name).await || !members::has_others(node, name).await? {
        return Ok(None);
    }
    Ok(Some(format!("nobody else in {name} has it yet")))
}

/// A member who has a file's message need not have its content. Whoever has the content also has the message.
async fn of_files(node: &Client, name: &RoomName) -> Result<Option<String>, Problem> {
    let Some(room) = node.room(name) else { return Ok(None) };
    if !members::has_others(node, name).await? {
        return Ok(None);
    }
    let mut only_here = Vec::new();
    for status in room.files(NEWEST_FILES).await? {
        let is_own = status.file.author == node.author();
        if is_own && !deposit::is_safe(&status) && is_new_and_only_here(&room, &status.file).await? {
            only_here.push(status.file.name.to_string());
        }
    }
    if only_here.is_empty() {
        return Ok(None);
    }
    Ok(Some(format!("nobody has downloaded {} yet", join_first(only_here, MAX_NAMED))))
}

/// Whether a file was shared since the node started, and no peer is known to hold it.
async fn is_new_and_only_here(room: &Room, file: &SharedFile) -> Result<bool, Problem> {
    let receipts = room.receipts(vec![file.key]).await?;
    let is_new = receipts.iter().flatten().any(|receipt| !receipt.said_before);
    if !is_new {
        return Ok(false);
    }
    match timeout(HOLDERS_TIMEOUT, room.file_holders(file.key)).await {
        Ok(holders) => Ok(holders?.is_empty()),
        Err(_elapsed) => Ok(true),
    }
}

async fn of_conversations(node: &Client) -> Option<String> {
    let mut unreached = Vec::new();
    for room in node.rooms() {
        let name = &room.name;
        let has_partner = name.is_conversation() && !name.is_notes();
        if has_partner && !handover::is_passed_on(node, name).await && !is_on_other_device(node, name).await {
            unreached.push(name.label().to_owned());
        }
    }
    if unreached.is_empty() {
        return None;
    }
    let mut fact = format!("it has not reached {} yet", join_first(unreached, MAX_NAMED));
    if hall::is_inside(node).await {
        fact += &format!(" ({})", hall::NEEDS_SHARED_ROOM);
    }
    Some(fact)
}

/// The user's other devices give no receipts that count, so this goes by the room's sync.
pub(crate) async fn is_on_other_device(node: &Client, name: &RoomName) -> bool {
    let is_in_sync = node.room_info(name).is_some_and(|info| info.sync == SyncState::InSync);
    if !is_in_sync {
        return false;
    }
    let devices = node.devices().await.unwrap_or_default();
    devices.iter().any(|device| device.kind == DeviceKind::Linked && device.online)
}
