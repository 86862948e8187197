//! Waiting until this node and the other members know the same about a team.

use std::time::Duration;

use distchat_node::{Code, RoomInfo, RoomName, SyncState, Team, TeamEventKind, TeamStanding};
use futures::future::try_join_all;
use tokio::time::{Instant, sleep, timeout};

use super::report::names;
use super::{TeamAction, TeamReport};
use crate::base::room_kind::RoomKind;
use crate::features::private::via::mailbox;
use crate::rpc::{Client, Problem};

const POLL: Duration = Duration::from_millis(40);
/// How long to wait for further members after the first. They are found at about the same time, and may know more.
const LATE_PEER_WAIT: Duration = Duration::from_millis(400);
/// How long a listing waits for the rooms' messages. A long history is not worth waiting for.
const MESSAGES_WAIT: Duration = Duration::from_secs(1);

/// Whether news can come now, from a member or from the relay.
pub(super) fn is_reachable(team: &Team) -> bool {
    is_other_member_online(team) || (team.relay.is_some() && team.is_in_sync)
}

fn is_other_member_online(team: &Team) -> bool {
    team.members.iter().any(|member| member.online && !member.own)
}

/// Whether this is a private room that is lapsed, or whose other members are all offline.
fn is_deserted(team: &Team, room: &RoomName) -> bool {
    let Some(private) = team.private_rooms.iter().find(|private| private.room == *room) else { return false };
    if private.is_lapsed {
        return true;
    }
    let mut online = team.members.iter().filter(|member| member.online && !member.own);
    !online.any(|member| private.members.iter().any(|person| person.author == member.person.author))
}

/// Returns the team once it is in sync, there is nobody to wait for, or the time is up.
pub async fn wait(node: &Client, name: &str, patience: Duration) -> Result<Team, Problem> {
    let until = Instant::now() + patience;
    let has_other_devices = node.devices().await?.len() > 1;
    loop {
        let team = node.team(name.to_owned()).await?;
        let is_alone = team.members.len() == 1 && team.relay.is_none() && !has_other_devices;
        let is_out = matches!(team.standing, TeamStanding::Removed | TeamStanding::Refused(_));
        let is_up_to_date = team.is_in_sync && team.standing != TeamStanding::Joining;
        if is_up_to_date || is_alone || is_out || Instant::now() >= until {
            return Ok(team);
        }
        sleep(POLL).await;
    }
}

/// Lets a node that was started for a command learn what has changed meanwhile. Returns whether it has got in sync with
/// the first members that it met. A node that was running before counts as in sync.
pub async fn catch_up(node: &Client, name: &str, patience: Duration) -> Result<bool, Problem> {
    if node.is_attached() {
        return Ok(true);
    }
    let team = wait(node, name, patience).await?;
    if team.is_in_sync && !team.members.iter().all(|member| member.online) {
        // This only fetches what further members know. The result stays true if they are slow.
        sleep(LATE_PEER_WAIT.min(patience)).await;
        wait(node, name, patience).await?;
    }
    Ok(team.is_in_sync)
}

/// Lets a node that was started for a command learn which rooms its teams have now, and their titles.
pub(crate) async fn catch_up_all(node: &Client, patience: Duration) -> Result<(), Problem> {
    if node.is_attached() {
        return Ok(());
    }
    let teams = node.teams().await?;
    try_join_all(teams.iter().map(|team| catch_up(node, &team.name, patience))).await?;
    catch_up_private_rooms(node, patience).await
}

/// Fetches the titles and the invitations to private rooms, which are messages, once the rosters have caught up.
pub(super) async fn catch_up_private_rooms(node: &Client, patience: Duration) -> Result<(), Problem> {
    let mut teams = node.teams().await?;
    teams.retain(is_reachable);
    if teams.is_empty() {
        return Ok(());
    }
    if teams.iter().any(|team| team.relay.is_some()) && mailbox::is_served(node).await {
        mailbox::exchange_within(node, patience).await;
    }
    let patience = patience.min(MESSAGES_WAIT);
    wait_for_messages(node, &teams, patience).await?;
    node.receive_invitations().await?;
    // Only its own messages say who is in a new room.
    if node.rooms().iter().any(is_new_private_room) {
        wait_for_messages(node, &teams, patience).await?;
    }
    // This request only serves to wait: the node answers it once the fetched titles are on disk.
    node.team_titles().await?;
    Ok(())
}

/// Waits for the teams' rooms, and for the conversations that have begun to sync.
async fn wait_for_messages(node: &Client, teams: &[Team], patience: Duration) -> Result<(), Problem> {
    let deadline = Instant::now() + patience;
    let syncing = try_join_all(teams.iter().map(|team| rooms(node, &team.name, patience)));
    if let Ok(synced) = timeout(patience, syncing).await {
        synced?;
    }
    while is_invitation_in_transit(node, teams) && Instant::now() < deadline {
        sleep(POLL).await;
    }
    Ok(())
}

/// Whether a conversation is syncing, or a private room waits for its first message from a colleague who may be online.
fn is_invitation_in_transit(node: &Client, teams: &[Team]) -> bool {
    if !teams.iter().any(is_other_member_online) {
        return false;
    }
    node.rooms().iter().any(|room| {
        let is_syncing = !matches!(room.sync, SyncState::Alone | SyncState::InSync);
        (room.name.is_conversation() && is_syncing) || is_new_private_room(room)
    })
}

fn is_new_private_room(room: &RoomInfo) -> bool {
    room.messages == 0 && RoomKind::of(&room.name).is_unlisted()
}

/// Waits until the team's rooms are in sync, and returns whether they are.
///
/// It gives up if no other member is online, or nothing has arrived for the time `patience`.
pub async fn rooms(node: &Client, name: &str, patience: Duration) -> Result<bool, Problem> {
    let mut last_count = 0;
    let mut last_change = Instant::now();
    loop {
        let team = node.team(name.to_owned()).await?;
        let mut rooms = node.rooms();
        rooms.retain(|room| room.name.team() == Some(&team.name));
        rooms.retain(|room| room.sync != SyncState::Alone || !is_deserted(&team, &room.name));
        let messages: u64 = rooms.iter().map(|room| room.messages).sum();
        if messages != last_count {
            last_count = messages;
            last_change = Instant::now();
        }
        let is_done = rooms.iter().all(|room| room.sync == SyncState::InSync);
        if is_done || !is_other_member_online(&team) || last_change.elapsed() >= patience {
            return Ok(is_done);
        }
        sleep(POLL).await;
    }
}

/// Gives the members time to get a change, and says what follows if they have not.
pub async fn spread(node: &Client, action: &TeamAction, patience: Duration) -> Result<Option<TeamReport>, Problem> {
    if !action.is_change() {
        return Ok(None);
    }
    let Some(name) = action.team() else { return Ok(None) };
    let Some(team) = with_news(node, name).await? else { return Ok(None) };
    let is_outside = team.role.is_none();
    // Whoever has left no longer sees who is online, and so waits in any case.
    let may_be_heard = is_other_member_online(&team) || team.relay.is_some() || is_outside;
    let patience = if may_be_heard { patience } else { Duration::ZERO };
    let team = wait(node, name, patience).await?;
    let warning = consequence(&team, action);
    Ok(warning.map(|text| TeamReport::Undelivered { team: team.name, text }))
}

/// Whether a team has other members, and neither they nor the relay have heard of a change that the user has just made.
pub(crate) async fn is_unheard(node: &Client, name: &str) -> Result<bool, Problem> {
    let Some(team) = with_news(node, name).await? else { return Ok(false) };
    let has_colleagues = team.members.iter().any(|member| !member.own);
    Ok(has_colleagues && !has_reached_others(&team))
}

/// Returns a team that the user has just changed, unless there is nothing to spread.
async fn with_news(node: &Client, name: &str) -> Result<Option<Team>, Problem> {
    let team = match node.team(name.to_owned()).await {
        // The user has left a team that they were still joining, so it is gone from this profile.
        Err(problem) if problem.code == Code::NoSuchTeam => return Ok(None),
        team => team?,
    };
    let has_just_left =
        team.log.last().is_some_and(|event| event.kind == TeamEventKind::Left && event.by.author == node.author());
    // Outside of a team, the only change to spread is a departure in its log. The last member leaves without one.
    let has_news = team.role.is_some() || has_just_left;
    Ok(has_news.then_some(team))
}

fn has_reached_others(team: &Team) -> bool {
    team.is_in_sync || is_other_member_online(team)
}

/// Says what follows from a removal or an invitation that members have not got.
fn consequence(team: &Team, action: &TeamAction) -> Option<String> {
    let unaware = names(team.members.iter().filter(|member| member.is_unaware).map(|member| &member.person));
    let is_only_member = team.members.len() == 1;
    let answers_mail = team.relay.is_some();
    let text = match action {
        _ if action.removes() && !unaware.is_empty() => {
            let how = if has_reached_others(team) {
                "when they are online again"
            } else {
                "only while distchat runs here, so leave it running"
            };
            format!(
                "{unaware} may not have heard of this yet, and until then whoever was removed can read what they \
                 write; they hear of it {how}"
            )
        }
        TeamAction::Invite { .. } if answers_mail && (is_only_member || !team.is_in_sync) => {
            "no other member knows of this invitation, so run distchat here again after it is accepted, within a week"
                .to_owned()
        }
        TeamAction::Invite { .. } if is_only_member || !team.is_in_sync => {
            "no other member knows of this invitation, so distchat must be running here when it is accepted".to_owned()
        }
        _ => return None,
    };
    Some(text)
}
