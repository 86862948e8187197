//! Who else is in a room. That decides whether anybody could answer a command, or lacks what it has written.

use distchat_node::{AuthorId, Member, RoomName};

use crate::base::room_kind::RoomKind;
use crate::features::team::private::PrivateRoom;
use crate::rpc::{Client, Problem, Room};

/// How many members of a room are looked at.
const READ_MEMBERS: usize = 1_000;

/// Returns the known members of an open room, without the user, and without those who are out of its team.
pub(crate) async fn others(node: &Client, name: &RoomName) -> Result<Vec<Member>, Problem> {
    let mut members = Room::new(node.clone(), name.clone()).members(READ_MEMBERS).await?;
    members.retain(|member| !member.own);
    if let Some(team) = name.team() {
        let team = node.team(team.to_owned()).await?;
        let colleagues: Vec<AuthorId> = team.members.iter().map(|member| member.person.author).collect();
        members.retain(|member| colleagues.contains(&member.author));
    }
    Ok(members)
}

/// Whether anybody but the user is known to be in an open room, or to be on the way there.
pub(crate) async fn has_others(node: &Client, name: &RoomName) -> Result<bool, Problem> {
    if name.is_conversation() {
        return Ok(!name.is_notes());
    }
    if let Some(private) = PrivateRoom::find(node, name).await? {
        return Ok(!private.others(node.author()).is_empty());
    }
    if !others(node, name).await?.is_empty() {
        return Ok(true);
    }
    if RoomKind::of(name) != RoomKind::Private {
        return Ok(false);
    }
    // Whoever has sent or got an invitation need not have written yet.
    let candidates = node.candidates(name.clone(), Vec::new(), Vec::new()).await?;
    Ok(!candidates.is_empty() || node.is_by_invitation(name.clone()).await?)
}
