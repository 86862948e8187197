//! What becomes of the user's unlisted rooms when they return to a team.
//!
//! The invariant: such a room is *lapsed* until an invitation to it is dated after the return. The user can read what they
//! have of it, but the node exchanges it with nobody. The members' gates let the user in, so this prevents only accidents.
//!
//! A room that is no longer lapsed has the return's id among its spent invitations, which the user's devices share.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Topic, team::TeamId};

use super::{TeamRecord, adding};
use crate::{
    account::{Account, Context, Step, observed::Observed, rooms::RoomEntry},
    model::team::returns::{self, Return},
};

/// Says why the user cannot write in a lapsed room.
pub(super) fn why_lapsed(account: &Account, room: Topic) -> String {
    let remedy = if account.is_group(room) {
        "so write to the same people to begin a new one"
    } else {
        "and get nothing new until one of its members adds you again"
    };
    format!("you were in it before you left the team, {remedy}")
}

impl TeamRecord {
    fn last_return(&self, who: AuthorId) -> Option<Return> {
        returns::all(&self.roster).remove(&who)
    }

    /// Identifies somebody's last departure or return, so that the user can dismiss it in a room.
    pub(crate) fn last_change(&self, who: AuthorId) -> [u8; 32] {
        let id = match self.team().former.get(&who) {
            Some(former) => former.revocations.first().map(|revocation| revocation.id().0),
            None => self.last_return(who).map(|returned| returned.id),
        };
        id.unwrap_or(who.0)
    }
}

impl Account {
    pub(crate) fn lapsed_rooms(&self) -> BTreeSet<Topic> {
        self.teams.iter().flat_map(|record| self.lapsed_in(record)).collect()
    }

    pub(crate) fn is_lapsed(&self, room: Topic) -> bool {
        let record = self.rooms.get(room).and_then(|entry| self.teams.get(entry.team?));
        self.is_unlisted(room) && record.is_some_and(|record| self.lapsed_in(record).contains(&room))
    }

    /// Reinstates all lapsed rooms of these teams, and tells their members that the user is still there.
    pub(crate) fn with_rooms_reinstated(self, teams: &[TeamId], context: Context<'_>) -> Self {
        let me = self.me;
        let mut step = Step { account: self, context, room: None, warnings: Vec::new() };
        for &team in teams {
            let Some(record) = step.account.teams.get(team) else { continue };
            for room in step.account.lapsed_in(record) {
                reinstate(&mut step.account, team, room);
                let joined = step.account.rooms.get(room).filter(|entry| entry.is_joined());
                if let Some(name) = joined.map(|entry| entry.name.clone()) {
                    adding::intend_adding(&mut step, name, vec![me], Vec::new());
                }
            }
        }
        step.account
    }

    fn lapsed_in(&self, record: &TeamRecord) -> Vec<Topic> {
        let Some(last_return) = record.last_return(self.me) else { return Vec::new() };
        let of_team = self.rooms.iter().filter(|entry| entry.team == Some(record.id()));
        let from_before = of_team.filter(|entry| !entry.has_spent(last_return.id));
        from_before.map(RoomEntry::topic).filter(|room| self.is_unlisted(*room)).collect()
    }
}

/// Notes that a room is not lapsed, because the user has created it or was added to it after their return.
pub(super) fn reinstate(account: &mut Account, team: TeamId, room: Topic) {
    let last_return = account.teams.get(team).and_then(|record| record.last_return(account.me));
    if let Some(last_return) = last_return
        && let Some(entry) = account.rooms.get_mut(room)
    {
        entry.spend(last_return.id);
    }
}

/// Reinstates the rooms to which an invitation is dated after the user's return. One of their own is from another device.
pub(super) fn reinstate_invited(account: &mut Account, observed: &Observed) {
    let mut reinstated = Vec::new();
    for record in account.teams.iter() {
        let Some(last_return) = record.last_return(account.me) else { continue };
        for room in account.lapsed_in(record) {
            let invitations = observed.invitations.iter().filter(|invitation| invitation.content.room.topic == room);
            let times: Vec<u64> = invitations.map(|invitation| invitation.key.time.millis()).collect();
            // Nobody is added to a group message later, but release 0.7 repeats its invitations by itself.
            let decisive_ms = if account.is_group(room) { times.iter().min() } else { times.iter().max() };
            if decisive_ms.is_some_and(|time_ms| *time_ms >= last_return.invited_ms) {
                reinstated.push((record.id(), room));
            }
        }
    }
    for (team, room) in reinstated {
        reinstate(account, team, room);
    }
}
