//! Who moves on to a successor, beside a node of a release up to 0.5, which cannot say.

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
            let (author, [nick_shared, online, own, forked]) = (person.author, [false; 4]);
            let nick = person.nick.unwrap_or_else(|| author.short());
            let member = Member { author, nick, nick_shared, online, own, forked, messages: 0, missing: 0 };
            members.extend(members.iter().all(|it| it.author != author).then_some(member));
        }
        members.retain(|member| !member.own && !removed.contains(&member.author));
        let (contacts, retired) = (self.contacts().await?, self.retirements().await.unwrap_or_default());
        let exclusion =
            |member: &Member| match contacts.iter().find(|it| it.author == member.author).map(|it| it.standing) {
                _ if retired.iter().any(|it| it.author == member.author) => Some(Exclusion::Retired),
                Some(Standing::Blocked) => Some(Exclusion::Blocked),
                Some(Standing::Accepted) => None,
                _ if retired.iter().any(|it| it.offered.contains(&member.author)) => Some(Exclusion::Unconfirmed),
                _ => member.is_guest().then_some(Exclusion::Guest),
            };
        Ok(members.iter().map(|member| (member.clone(), exclusion(member))).collect())
    }
}
