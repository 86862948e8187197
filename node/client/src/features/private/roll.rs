//! The *roll* lists who moves on to a successor room. The node decides that; this module finds the people whom the user has named.

use distchat_node::{AuthorId, Code, Exclusion, Member, RoomName};

use super::people::{self, Scope};
use super::report::PrivateReport;
use crate::base::room_kind::RoomKind;
use crate::rpc::{Client, MEMBERS, OrLog, Problem};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Roll {
    pub members: Vec<Member>,
    /// Who stays behind although the user has not named them.
    excluded: Vec<(Member, Exclusion)>,
}

impl FromIterator<(Member, Option<Exclusion>)> for Roll {
    fn from_iter<T: IntoIterator<Item = (Member, Option<Exclusion>)>>(candidates: T) -> Self {
        let mut roll = Self::default();
        for (member, exclusion) in candidates {
            match exclusion {
                Some(exclusion) => roll.excluded.push((member, exclusion)),
                None => roll.members.push(member),
            }
        }
        roll
    }
}

impl Roll {
    /// Everybody but those with these names or keys.
    pub(crate) async fn without(node: &Client, room: &RoomName, names: &[String]) -> Result<Self, Problem> {
        let removed = find(node, room, names).await?;
        let added = Vec::new();
        Ok(node.candidates(room.clone(), removed, added).await?.into_iter().collect())
    }

    /// Lists only the members with these names or keys. A named person is listed even if another member has removed them.
    pub async fn with_only(node: &Client, room: &RoomName, names: &[String]) -> Result<Self, Problem> {
        let chosen = find(node, room, names).await?;
        let all = all_candidates(node, room).await?;
        let named = all.into_iter().filter(|(member, _)| chosen.contains(&member.author));
        let mut roll = Self::default();
        for (member, exclusion) in named {
            match exclusion {
                None | Some(Exclusion::Removed) => roll.members.push(member),
                Some(exclusion) => roll.excluded.push((member, exclusion)),
            }
        }
        Ok(roll)
    }

    pub fn authors(&self) -> Vec<AuthorId> {
        self.members.iter().map(|member| member.author).collect()
    }

    pub(crate) fn exclusions(&self) -> Option<PrivateReport> {
        (!self.excluded.is_empty()).then(|| PrivateReport::Excluded(self.excluded.clone()))
    }

    /// Returns a report about the members, and then who is excluded.
    pub fn reports(&self, report: impl FnOnce(Vec<Member>) -> PrivateReport) -> Vec<PrivateReport> {
        [report(self.members.clone())].into_iter().chain(self.exclusions()).collect()
    }

    pub async fn replace(&self, node: &Client, room: RoomName) -> Result<Vec<PrivateReport>, Problem> {
        let room = node.replace_private(room, self.authors()).await?;
        Ok(self.reports(|members| PrivateReport::Moved { room, members }))
    }
}

/// Returns everybody who could move on, if the user removes and adds nobody.
async fn all_candidates(node: &Client, room: &RoomName) -> Result<Vec<(Member, Option<Exclusion>)>, Problem> {
    node.candidates(room.clone(), Vec::new(), Vec::new()).await
}

async fn find(node: &Client, room: &RoomName, names: &[String]) -> Result<Vec<AuthorId>, Problem> {
    node.open_room(room).await?;
    let candidates = all_candidates(node, room).await?;
    let members: Vec<Member> = candidates.into_iter().map(|(member, _)| member).collect();
    let mut authors = Vec::new();
    for who in names {
        match pick(node, room, &members, who).await {
            Err(problem) if problem.code == Code::UnknownPerson && was_member(node, room, who).await => {
                return Err(Problem { message: format!("{who} has already been removed from {room}"), ..problem });
            }
            picked => authors.push(picked?),
        }
    }
    Ok(authors)
}

async fn was_member(node: &Client, room: &RoomName, who: &str) -> bool {
    for earlier in earlier_rooms(node, room).await {
        let mut members = node.members(earlier, MEMBERS).await.unwrap_or_default();
        members.retain(|member| !member.own);
        if pick(node, room, &members, who).await.is_ok() {
            return true;
        }
    }
    false
}

/// Returns the rooms whose messages this one shows.
pub(crate) async fn earlier_rooms(node: &Client, room: &RoomName) -> Vec<RoomName> {
    let all = if RoomKind::of(room).has_invitation() { node.successions().await.or_log() } else { Vec::new() };
    all.into_iter().filter(|succession| succession.room == *room).map(|succession| succession.earlier).collect()
}

/// Names the messages that a room shows from its earlier rooms, if it has any.
pub async fn earlier_messages(node: &Client, room: &RoomName) -> Option<String> {
    let names: Vec<String> = earlier_rooms(node, room).await.iter().map(RoomName::to_string).collect();
    if names.is_empty() {
        return None;
    }
    Some(format!("the messages from before {room} became a new room, which are in {}", names.join(", ")))
}

/// Returns a report for each earlier room with members who have not followed.
pub(crate) async fn awaited(node: &Client) -> Vec<PrivateReport> {
    let all = node.successions().await.or_log();
    all.into_iter().filter(|succession| !succession.awaited.is_empty()).map(PrivateReport::Awaited).collect()
}

/// Returns the one of these members who has this name or key.
pub(crate) async fn pick(node: &Client, room: &RoomName, members: &[Member], who: &str) -> Result<AuthorId, Problem> {
    let found = people::resolve(node, Scope::Room(members), who).await?;
    found.ok_or_else(|| Problem::new(Code::UnknownPerson, format!("{room} has no other member {who}")))
}
