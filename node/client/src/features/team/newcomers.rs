//! Getting a private room to the colleagues who were added. They need two things, which travel apart: the invitation, in
//! their conversation with the user, and the room's messages.

use std::time::Duration;

use distchat_node::{Person, RoomName, Team};
use tokio::time::{Instant, sleep};

use super::team_of;
use crate::features::catch_up;
use crate::features::handover::{self, Keeper};
use crate::features::private::via::mailbox;
use crate::rpc::{Client, Problem};

const POLL: Duration = Duration::from_millis(50);

/// Waits until each newcomer has the room, or the relay has it for them. Returns those for whom neither has happened.
pub(crate) async fn deliver(
    node: &Client,
    room: &RoomName,
    newcomers: &[Person],
    patience: Duration,
) -> Result<Vec<Person>, Problem> {
    // Another process's node reports its state only to programs that want its events.
    let _notices = node.notices().await;
    let team = node.team(team_of(room)?).await?;
    let deadline = Instant::now() + patience;
    let is_expected = |person: &Person| is_online(&team, person) && !has_entered(node, room, person);
    while newcomers.iter().any(is_expected) && Instant::now() < deadline {
        sleep(POLL).await;
    }

    let mut absent = newcomers.to_vec();
    absent.retain(|person| !has_entered(node, room, person));
    let has_any_entered = absent.len() < newcomers.len();
    if has_any_entered && catch_up::wait(node, room, patience).await.is_err() {
        absent = newcomers.to_vec();
    }
    if absent.is_empty() {
        return Ok(absent);
    }

    let is_at_relay = deposit(node, room).await?;
    let mut waiting = Vec::new();
    for person in absent {
        if !is_at_relay || !is_invitation_passed_on(node, &person).await {
            waiting.push(person);
        }
    }
    if !waiting.is_empty() && !node.is_attached() {
        // Colleagues who are online can carry the sealed invitations.
        let remaining = deadline.saturating_duration_since(Instant::now());
        handover::linger(node.clone(), remaining, Keeper::MemberOrRelay).await;
    }
    Ok(waiting)
}

/// Returns the newcomers whom a node that keeps running cannot serve now. This does not wait.
pub(crate) async fn out_of_reach(node: &Client, team: &Team, newcomers: &[Person]) -> Vec<Person> {
    let relays = node.relays().await.unwrap_or_default();
    let has_relay =
        relays.iter().any(|relay| relay.room.team() == Some(team.name.as_str()) && mailbox::is_connected(relay));
    newcomers.iter().filter(|person| !has_relay && !is_online(team, person)).cloned().collect()
}

fn is_online(team: &Team, person: &Person) -> bool {
    team.members.iter().any(|member| member.online && member.person.author == person.author)
}

fn has_entered(node: &Client, room: &RoomName, person: &Person) -> bool {
    node.peers().iter().any(|peer| peer.author == Some(person.author) && peer.rooms.contains(room))
}

/// Seals the invitations, and returns whether the relay has all that was written in the room's team.
async fn deposit(node: &Client, room: &RoomName) -> Result<bool, Problem> {
    node.hand_over().await?;
    if mailbox::exchange(node, room).await.is_empty() {
        return Ok(false);
    }
    // The envelopes are in another room of the team.
    let mut relays = node.relays().await?;
    relays.retain(|relay| relay.room.team() == room.team());
    Ok(relays.iter().all(|relay| relay.is_deposited))
}

async fn is_invitation_passed_on(node: &Client, person: &Person) -> bool {
    let Ok(contact) = node.find_contact(person.author.to_string()).await else { return false };
    handover::is_passed_on(node, &contact.room).await
}
