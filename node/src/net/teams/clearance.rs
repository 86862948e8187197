//! Which peers are inside a team's rooms, and whether they still may be.
//!
//! A team's *policy* says which authors are admitted, and at which epoch. A peer comes *inside* by confirming that epoch
//! as a member, and stays until it disconnects. When a new policy no longer admits it, it is *stale* until it confirms
//! again.
//!
//! The invariant: while a team has a stale peer, its rooms take nothing in. A stale peer may have been removed, or may
//! not know of a removal and pass messages on. Either way, this node has nothing for it that was written after the
//! removal.

use std::{collections::BTreeSet, time::Duration};

use distchat_crdt::{
    AuthorId, Topic,
    team::{Epoch, TeamId},
};
use libp2p::PeerId;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

use crate::model::team::greeting::AdmissionPolicy;
use crate::util::sorted_map::SortedMap;

/// How long a member has to confirm a new epoch.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a removed member stays connected, so that it can be told of its removal.
const REMOVAL_NOTICE_TIME: Duration = Duration::from_millis(150);
/// How often [`Clearances::settle`] looks for overdue peers.
const POLL: Duration = Duration::from_millis(50);

/// The shared table. A closure given to `send_if_modified` returns whether to wake [`Self::settle`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Clearances(watch::Sender<ClearanceTable>);

#[derive(Debug, Default)]
struct ClearanceTable {
    policies: SortedMap<TeamId, AdmissionPolicy>,
    /// The rooms that admit nobody, although the user is in their teams.
    lapsed: BTreeSet<Topic>,
    /// When each peer connected. What it confirmed on an earlier connection does not count.
    connected_since: SortedMap<PeerId, Instant>,
    inside: SortedMap<(TeamId, PeerId), (AuthorId, Epoch)>,
    stale: SortedMap<(TeamId, PeerId), Expulsion>,
}

/// When a stale peer is disconnected.
#[derive(Clone, Copy, Debug)]
enum Expulsion {
    DueAt(Instant),
    UnderWay,
}

impl ClearanceTable {
    fn expel_overdue(&mut self, expel: &impl Fn(PeerId) -> bool) {
        for ((_, peer), expulsion) in &mut self.stale {
            let is_overdue = matches!(*expulsion, Expulsion::DueAt(deadline) if deadline <= Instant::now());
            if is_overdue {
                let was_expelled = expel(*peer);
                if was_expelled {
                    *expulsion = Expulsion::UnderWay;
                }
            }
        }
    }
}

impl Clearances {
    /// Marks the peers as stale that the new policies do not admit. Call this before anything else that follows from a
    /// new roster.
    pub(crate) fn set_policies(&self, new: SortedMap<TeamId, AdmissionPolicy>) {
        self.0.send_if_modified(|ClearanceTable { policies, inside, stale, .. }| {
            for (key @ (team, _), (author, epoch)) in &*inside {
                let policy = new.get(team);
                if policy.is_some_and(|policy| policy.admits(*author, *epoch)) {
                    stale.remove(key);
                    continue;
                }
                let is_excluded = policy.is_some_and(|policy| policy.excluded.contains(author));
                let grace_period = if is_excluded { REMOVAL_NOTICE_TIME } else { CONFIRM_TIMEOUT };
                stale.entry(*key).or_insert(Expulsion::DueAt(Instant::now() + grace_period));
            }
            let has_changed = *policies != new;
            *policies = new;
            has_changed
        });
    }

    pub(crate) fn set_lapsed(&self, rooms: BTreeSet<Topic>) {
        self.0.send_if_modified(|table| {
            table.lapsed = rooms;
            // Nobody waits for this.
            false
        });
    }

    pub(in crate::net) fn is_lapsed(&self, room: Topic) -> bool {
        self.0.borrow().lapsed.contains(&room)
    }

    /// Each peer with each team that it is inside.
    pub(crate) fn all_inside(&self) -> Vec<(TeamId, PeerId)> {
        self.0.borrow().inside.keys().copied().collect()
    }

    /// Notes that a peer has confirmed an epoch. Returns true only if the peer is inside now, and was not before.
    pub(crate) fn confirm(&self, team: TeamId, peer: PeerId, author: AuthorId, epoch: Epoch) -> bool {
        let mut is_new = false;
        self.0.send_if_modified(|ClearanceTable { policies, connected_since, inside, stale, .. }| {
            let is_admitted = connected_since.contains_key(&peer)
                && policies.get(&team).is_some_and(|policy| policy.admits(author, epoch));
            if !is_admitted {
                return false;
            }
            is_new = inside.insert((team, peer), (author, epoch)).is_none();
            // Those who wait need waking only if the peer was stale.
            stale.remove(&(team, peer)).is_some()
        });
        is_new
    }

    /// The connected peers, and when each has connected.
    pub(crate) fn connected_since(&self) -> SortedMap<PeerId, Instant> {
        self.0.borrow().connected_since.clone()
    }

    pub(crate) fn authors_inside(&self, team: TeamId) -> BTreeSet<AuthorId> {
        let table = self.0.borrow();
        let in_team = table.inside.iter().filter(|((id, _), _)| *id == team);
        in_team.map(|(_, (author, _))| *author).collect()
    }

    /// The member as whom a peer is inside.
    pub(crate) fn author_of(&self, team: TeamId, peer: PeerId) -> Option<AuthorId> {
        self.0.borrow().inside.get(&(team, peer)).map(|(author, _)| *author)
    }

    pub(crate) fn is_inside(&self, team: TeamId, peer: PeerId) -> bool {
        self.0.borrow().inside.contains_key(&(team, peer))
    }

    pub(in crate::net) fn is_stale(&self, team: TeamId, peer: PeerId) -> bool {
        self.0.borrow().stale.contains_key(&(team, peer))
    }

    /// Whether this team has no stale peer. `None` stands for all teams.
    pub(crate) fn is_settled(&self, team: Option<TeamId>) -> bool {
        let table = self.0.borrow();
        match team {
            Some(team) => table.stale.keys().all(|(id, _)| *id != team),
            None => table.stale.is_empty(),
        }
    }

    /// Waits until no peer is stale. `expel` gets each overdue peer, and returns false to be called again. Cancel safe.
    pub(in crate::net) async fn settle(&self, team: Option<TeamId>, expel: impl Fn(PeerId) -> bool) {
        let mut changes = self.0.subscribe();
        while !self.is_settled(team) {
            self.0.send_if_modified(|table| {
                table.expel_overdue(&expel);
                // Nobody needs waking: an expelled peer stays stale until it has disconnected.
                false
            });
            // Either way it is time to look again.
            let _ = timeout(POLL, changes.changed()).await;
        }
    }

    pub(in crate::net) fn connected(&self, peer: PeerId) {
        self.0.send_modify(|table| {
            table.connected_since.entry(peer).or_insert_with(Instant::now);
        });
    }

    pub(in crate::net) fn retain(&self, is_connected: impl Fn(&PeerId) -> bool) {
        self.0.send_modify(|table| {
            table.connected_since.retain(|peer, _| is_connected(peer));
            table.inside.retain(|(_, peer), _| is_connected(peer));
            table.stale.retain(|(_, peer), _| is_connected(peer));
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEAM: TeamId = TeamId([1; 32]);

    fn policy(epoch: u8, admitted: &[u8], excluded: &[u8]) -> SortedMap<TeamId, AdmissionPolicy> {
        let authors = |all: &[u8]| all.iter().map(|byte| AuthorId([*byte; 32])).collect();
        let policy =
            AdmissionPolicy { epoch: Epoch([epoch; 32]), admitted: authors(admitted), excluded: authors(excluded) };
        SortedMap::from_iter([(TEAM, policy)])
    }

    #[tokio::test]
    async fn rooms_wait_until_each_peer_has_confirmed_or_is_gone() {
        let all = Clearances::default();
        let peers = [PeerId::random(), PeerId::random(), PeerId::random()];
        let confirm =
            |who: u8, epoch| all.confirm(TEAM, peers[usize::from(who)], AuthorId([who; 32]), Epoch([epoch; 32]));
        for peer in peers {
            all.connected(peer);
        }
        all.set_policies(policy(1, &[0, 1, 2], &[]));
        assert!(!confirm(0, 9), "another epoch");
        assert!(confirm(0, 1) && confirm(1, 1) && confirm(2, 1) && all.is_settled(None));

        all.set_policies(policy(2, &[0, 1], &[2]));
        assert!(!confirm(0, 2) && !confirm(2, 2));
        let (expelled, mut so_far) = watch::channel(BTreeSet::new());
        tokio::select! {
            () = all.settle(Some(TEAM), |peer| expelled.send_if_modified(|all| all.insert(peer))) => panic!("they are still connected"),
            all = so_far.wait_for(|all| all.len() > 1) => assert_eq!(*all.unwrap(), [peers[1], peers[2]].into()),
        }
        all.retain(|peer| *peer == peers[0]);
        assert!(all.is_settled(None) && !all.is_inside(TEAM, peers[1]));
    }
}
