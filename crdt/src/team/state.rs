//! What a roster amounts to.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    Action, EarlierRoom, Entry, EntryId, Epoch, MailboxKey, Tip,
    graph::{Graph, Vertex},
    rights::{self, Rights},
};
use crate::{AuthorId, RoomId, RoomName, Timestamp, Topic, id::sha256, relay::RelayAddress};

/// For how long members accept an invitation.
pub const INVITATION_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What a member of a team may do. Each role includes those before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Role {
    /// Reads, writes, and creates rooms.
    Member,
    /// Invites, removes members, sets the relay and archives rooms.
    Admin,
    /// Appoints, dismisses and removes admins.
    Owner,
}

impl Role {
    /// The least role for an action. Only the owner removes an admin.
    pub fn needed_for(action: &Action) -> Self {
        match action {
            Action::Found { .. } | Action::Appoint(_) | Action::Dismiss(_) | Action::HandOver(_) => Self::Owner,
            Action::Invite { .. } | Action::Cancel(_) | Action::Remove(..) | Action::Archive(..) | Action::Relay(_) => {
                Self::Admin
            }
            Action::Join(_) | Action::Leave(_) | Action::Retire(..) | Action::Room(..) | Action::Key(_) => Self::Member,
        }
    }
}

/// A current member.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Member {
    /// What they may do.
    pub role: Role,
    /// The key of the invitation by which they have come.
    pub invitation: Option<AuthorId>,
}

/// Somebody who is no longer a member.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Former {
    /// Why. It is empty if their join does not count.
    pub revocations: Vec<Entry>,
}

/// An invitation, as the roster knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Invite {
    /// The entry that has made it valid.
    pub entry: Entry,
    /// The only author who can use it.
    pub to: Option<AuthorId>,
    /// Whether it was cancelled, or its author has ceased to be an admin.
    pub is_cancelled: bool,
    /// Who has joined by it. These are several if they did so at the same time.
    pub used_by: BTreeSet<AuthorId>,
}

/// A room of a team.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TeamRoom {
    /// Its full name.
    pub name: RoomName,
    /// Its topic.
    pub topic: Topic,
    /// Who has created it.
    pub by: AuthorId,
    /// The rooms whose history it shows, each after its successor.
    pub earlier: Vec<EarlierRoom>,
    /// Whether it is read-only.
    pub is_archived: bool,
}

/// The state of a team. Equal sets of entries give equal states.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Team {
    /// What the founder has called it.
    pub label: String,
    /// The current members.
    pub members: BTreeMap<AuthorId, Member>,
    /// All others who have ever joined.
    pub former: BTreeMap<AuthorId, Former>,
    /// The names under which both have joined. They are raw.
    pub nicks: BTreeMap<AuthorId, String>,
    /// All invitations, by their keys.
    pub invitations: BTreeMap<AuthorId, Invite>,
    /// The rooms, the oldest first.
    pub rooms: Vec<TeamRoom>,
    /// The relay.
    pub relay: Option<RelayAddress>,
    /// All keys of the mailbox, the oldest first.
    pub keys: Vec<MailboxKey>,
    /// The key for deposits: one that descends from all revocations.
    pub current_key: Option<MailboxKey>,
    /// The entries that count, parents first.
    pub log: Vec<Entry>,
    /// Those that do not.
    pub void: Vec<Entry>,
    /// The revocations, void or not, that precede no other one.
    pub last_revocations: BTreeSet<EntryId>,
    /// Two nodes exchange messages while they agree on this.
    pub epoch: Epoch,
    /// The same hash of only the entries that exclude somebody.
    pub removals: Epoch,
}

/// Those of the entries that precede no other one. They come parents first.
fn latest<'a>(entries: impl Iterator<Item = &'a Vertex>) -> Vec<&'a Vertex> {
    let mut latest = Vec::<&Vertex>::new();
    for entry in entries {
        latest.retain(|it| !it.precedes(entry));
        latest.push(entry);
    }
    latest
}

/// A setting follows ancestry, and then the least id.
fn setting<'a>(entries: &[&'a Vertex], is_it: impl Fn(&Action) -> bool) -> Option<&'a Action> {
    latest(entries.iter().copied().filter(|it| is_it(it.action())))
        .into_iter()
        .min_by_key(|it| it.id())
        .map(|it| it.action())
}

fn epoch(graph: &Graph, is_change: fn(&Entry) -> bool) -> Epoch {
    let changes = graph.iter().filter(|it| is_change(it));
    let ids = BTreeSet::from_iter(latest(changes).iter().map(|it| it.id().0));
    Epoch(sha256(&[b"distchat/1/epoch\0", Vec::from_iter(ids).as_flattened()]))
}

impl Team {
    pub(super) fn of(graph: &Graph) -> Self {
        let (rights, revocations) = (Rights::of(graph), latest(graph.iter().filter(|it| it.action().is_revocation())));
        let (label, members, former, nicks, invitations, rooms, relay, keys, current_key, log, void) =
            Default::default();
        let (last_revocations, removals) =
            (revocations.iter().map(|it| it.id()).collect(), epoch(graph, |it| it.excludes().is_some()));
        let epoch = epoch(graph, |it| it.action().is_revocation() || rights::grant(it).is_some());
        let mut team = Self {
            label,
            members,
            former,
            nicks,
            invitations,
            rooms,
            relay,
            keys,
            current_key,
            log,
            void,
            last_revocations,
            epoch,
            removals,
        };
        graph.iter().for_each(|entry| team.take(entry, &rights));

        for (author, _) in graph.iter().filter_map(|entry| rights::grant(entry)) {
            if let Some(role) = rights.role(author) {
                team.members.insert(author, Member { role, invitation: rights.invitation_of(author, None) });
            } else {
                let revocations = rights.exclusions_of(author).iter().map(|it| it.entry.clone()).collect();
                team.former.insert(author, Former { revocations });
            }
        }

        let is_setting = |it: &&Vertex| match it.action() {
            Action::Key(_) => revocations.iter().all(|revocation| revocation.precedes(it)),
            action => matches!(action, Action::Archive(..) | Action::Relay(_)),
        };
        let settings = Vec::from_iter(graph.iter().filter(is_setting).filter(|it| rights.counts(it)));
        if let Some(Action::Relay(relay)) = setting(&settings, |it| matches!(it, Action::Relay(_))) {
            team.relay.clone_from(relay);
        }
        if let Some(Action::Key(key)) = setting(&settings, |it| matches!(it, Action::Key(_))) {
            team.current_key = Some(*key);
        }
        for room in &mut team.rooms {
            let last = setting(&settings, |it| matches!(it, Action::Archive(topic, _) if *topic == room.topic));
            room.is_archived = matches!(last, Some(Action::Archive(_, true)));
        }
        team
    }

    fn take(&mut self, vertex: &Vertex, rights: &Rights<'_>) {
        let (entry, counts) = (vertex.entry.clone(), rights.counts(vertex));
        if counts { &mut self.log } else { &mut self.void }.push(entry.clone());
        match vertex.action() {
            Action::Found { label, nick, .. } => {
                self.label.clone_from(label);
                self.nicks.insert(entry.author(), nick.clone());
            }
            Action::Invite { key, to } if self.invitations.get(key).is_none_or(|it| !rights.counts(&it.entry)) => {
                let is_cancelled = !rights.is_in_force(*key, vertex, None);
                self.invitations.insert(*key, Invite { entry, to: *to, is_cancelled, used_by: BTreeSet::new() });
            }
            Action::Join(claim) if counts => {
                self.nicks.insert(claim.member, claim.nick.clone());
                self.invitations.entry(claim.invitation).and_modify(|it| _ = it.used_by.insert(claim.member));
            }
            Action::Join(claim) => _ = self.nicks.entry(claim.member).or_insert_with(|| claim.nick.clone()),
            Action::Room(name, earlier) if counts && self.rooms.iter().all(|room| room.name != *name) => {
                let topic = RoomId::of(name).topic();
                self.rooms.push(TeamRoom {
                    name: name.clone(),
                    topic,
                    by: entry.author(),
                    earlier: earlier.clone(),
                    is_archived: false,
                });
            }
            // A member may have used a key before it became void.
            Action::Key(key) => self.keys.push(*key),
            _ => {}
        }
    }

    /// Returns `None` unless the author is a current member.
    pub fn role(&self, author: AuthorId) -> Option<Role> {
        self.members.get(&author).map(|member| member.role)
    }

    /// Whether a message in a room or period is by a member, or within the tips of a former one.
    pub fn vouches_for(&self, room: Topic, author: AuthorId, time: Timestamp, seq: u64) -> bool {
        let Some(former) = self.former.get(&author) else { return self.members.contains_key(&author) };
        let chain = Tip::chain(room, author);
        former.revocations.iter().any(|entry| match entry.action() {
            Action::Remove(_, tips) | Action::Leave(tips) | Action::Retire(_, tips) => {
                tips.iter().any(|tip| tip.chain == chain && time <= tip.time && seq <= tip.seq)
            }
            _ => false,
        })
    }
}
