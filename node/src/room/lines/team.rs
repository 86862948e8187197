//! What the roster means for the messages of a team's room.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{AuthorId, Key, Topic, team::TeamId};

use crate::{
    account::Account,
    model::{event::Member, line::Line},
    room::{RoomContext, Slot},
    store::{StoreError, teams::Filter},
};

/// The roster of a room or period as of one moment. Outside a team, everybody counts as a member.
pub(in crate::room) struct RosterView {
    account: Arc<Account>,
    team: Option<TeamId>,
    room: Topic,
    /// The room itself, or one of its periods or earlier rooms.
    part: Topic,
    /// Who is in an unlisted room, once [`Self::of_people`] has read that.
    people: Option<BTreeSet<AuthorId>>,
}

impl RosterView {
    pub(in crate::room) fn of(slot: &Slot, shared: &RoomContext) -> Self {
        Self {
            account: shared.account(),
            team: slot.access.team(),
            room: slot.access.lineage.topic,
            part: slot.id.topic(),
            people: None,
        }
    }

    /// Like [`Self::of`], but in an unlisted room it [has](Self::has) only the members who are in that room.
    pub(in crate::room) async fn of_people(slot: &Slot, shared: &RoomContext) -> Result<Self, StoreError> {
        let facts = super::unlisted::facts(slot, shared).await?;
        Ok(Self { people: facts.map(|facts| facts.people), ..Self::of(slot, shared) })
    }

    pub(super) fn in_part(self, part: Topic) -> Self {
        Self { part, ..self }
    }

    pub(in crate::room) fn has(&self, author: AuthorId) -> bool {
        let is_in_room =
            author == self.account.me || self.people.as_ref().is_none_or(|people| people.contains(&author));
        is_in_room && self.account.teams.state(self.team).is_none_or(|team| team.members.contains_key(&author))
    }

    /// Whether the author is a member, or still was one when they wrote this message.
    pub(in crate::room) fn is_by_member(&self, author: AuthorId, key: Key, seq: u64) -> bool {
        let Some(team) = self.account.teams.state(self.team) else { return true };
        self.account.tenure(self.room, self.part).covers(team, author, key.time, seq)
    }

    /// Marks the lines of non-members, and those written after a removal. In an earlier room, the cut decides the latter.
    pub(super) fn mark_outsiders(&self, lines: &mut [Line]) {
        for line in lines {
            line.non_member = !self.has(line.author);
            line.after_removal = line.earlier.is_none() && !self.is_by_member(line.author, line.key, line.seq);
        }
    }

    /// Adds the team's members that the list lacks, and gives those without a name the one from the roster.
    pub(in crate::room) fn add_roster_members(&self, members: &mut Vec<Member>, at_most: usize) {
        let Some(team) = self.account.teams.state(self.team) else { return };
        for (&author, nick) in team.nicks.iter().filter(|(author, _)| self.has(**author)) {
            let nick = super::view::shown_nick(nick.as_bytes(), &author);
            let nick_shared = team
                .nicks
                .iter()
                .any(|(other, other_nick)| *other_nick == nick && *other != author && self.has(*other));
            match members.iter_mut().find(|member| member.author == author) {
                // A member without a name is listed by the digits of their key.
                Some(member) if member.nick == author.short() => {
                    member.nick = nick;
                    member.nick_shared = nick_shared;
                }
                Some(_) => {}
                None => members.push(Member {
                    author,
                    nick,
                    nick_shared,
                    online: false,
                    own: false,
                    forked: false,
                    messages: 0,
                    missing: 0,
                }),
            }
        }
        members.truncate(at_most);
    }
}

/// Returns [`RosterView::is_by_member`] for the store's threads, with the roster of the moment of each call.
pub(crate) fn filter(slot: &Slot, shared: &RoomContext) -> Option<Filter> {
    let team = slot.access.team()?;
    let room = slot.access.lineage.topic;
    let part = slot.id.topic();
    let account = shared.account.clone();
    Some(Arc::new(move |author, time, seq| {
        let account = account.borrow();
        let Some(roster) = account.teams.state(Some(team)) else { return true };
        account.tenure(room, part).covers(roster, author, time, seq)
    }))
}
