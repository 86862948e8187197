//! Works out who moves on to a successor room. Nodes of the releases up to 0.5 have no operation for that.

use distchat_node::{AuthorId, Exclusion, Member, RoomName, Standing};

use crate::rpc::{Client, MEMBERS, Problem};

impl Client {
    /// See [`distchat_node::Node::candidates`].
    pub async fn candidates(
        &self,
        room: &RoomName,
        removed: &[AuthorId],
        others: &[AuthorId],
    ) -> Result<Vec<(Member, Option<Exclusion>)>, Problem> {
        match self.candidates_for_successor(room.clone(), removed.into(), others.into()).await {
            Err(problem) if problem.code == "node-too-old" => {}
            answer => return answer,
        }
        let mut members = self.members(room.clone(), MEMBERS).await?;
        for person in self.invited(room.clone()).await.unwrap_or_default() {
            let author = person.author;
            if members.iter().any(|member| member.author == author) {
                continue;
            }
            let nick = person.nick.unwrap_or_else(|| author.short());
            members.push(Member {
                author,
                nick,
                nick_shared: false,
                online: false,
                own: false,
                forked: false,
                messages: 0,
                missing: 0,
            });
        }
        members.retain(|member| !member.own && !removed.contains(&member.author));
        let contacts = self.contacts().await?;
        let retired = self.retirements().await.unwrap_or_default();
        let exclusion = |member: &Member| {
            if retired.iter().any(|retirement| retirement.author == member.author) {
                return Some(Exclusion::Retired);
            }
            let contact = contacts.iter().find(|contact| contact.author == member.author);
            let is_offered_key = retired.iter().any(|retirement| retirement.offered.contains(&member.author));
            match contact.map(|contact| contact.standing) {
                Some(Standing::Blocked) => Some(Exclusion::Blocked),
                Some(Standing::Accepted) => None,
                _ if is_offered_key => Some(Exclusion::Unconfirmed),
                _ if member.is_guest() => Some(Exclusion::Guest),
                _ => None,
            }
        };
        Ok(members.iter().map(|member| (member.clone(), exclusion(member))).collect())
    }
}
