//! What a roster amounts to.
//!
//! An entry *counts* unless it is void. It *precedes* the entries of which it is an ancestor.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{
    Action, EarlierRoom, Entry, EntryId, Epoch, MailboxKey, Tip,
    graph::{Graph, Vertex},
    rights::{self, At, Rights},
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
    /// The entries that ended their membership. Empty if their join does not count.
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
    /// The names under which current and former members have joined. Escape them for display.
    pub nicks: BTreeMap<AuthorId, String>,
    /// All invitations, by their keys.
    pub invitations: BTreeMap<AuthorId, Invite>,
    /// The rooms, the oldest first.
    pub rooms: Vec<TeamRoom>,
    /// The relay.
    pub relay: Option<RelayAddress>,
    /// All keys of the mailbox, the oldest first.
    pub keys: Vec<MailboxKey>,
    /// The key for new items in the mailbox: one that descends from all revocations.
    pub current_key: Option<MailboxKey>,
    /// The entries that count, parents first.
    pub log: Vec<Entry>,
    /// The entries that do not count.
    pub void: Vec<Entry>,
    /// The revocations, void or not, that precede no other one.
    pub last_revocations: BTreeSet<EntryId>,
    /// Two nodes exchange messages while they agree on this.
    pub epoch: Epoch,
    /// Like `epoch`, but a hash of only the entries that exclude somebody.
    pub removals: Epoch,
}

/// Those of the entries that precede no other one. `entries` must yield parents first.
fn latest<'a>(entries: impl Iterator<Item = &'a Vertex>) -> Vec<&'a Vertex> {
    let mut latest = Vec::<&Vertex>::new();
    for entry in entries {
        latest.retain(|earlier| !earlier.precedes(entry));
        latest.push(entry);
    }
    latest
}

/// Returns the value of a setting: its latest change. Of concurrent changes, the one with the least id wins.
fn setting<'a>(entries: &[&'a Vertex], is_change: impl Fn(&Action) -> bool) -> Option<&'a Action> {
    let changes = entries.iter().copied().filter(|entry| is_change(entry.action()));
    let winner = latest(changes).into_iter().min_by_key(|entry| entry.id())?;
    Some(winner.action())
}

/// Hashes the ids of the latest changes, which stand for all earlier ones too.
fn epoch(graph: &Graph, is_change: fn(&Entry) -> bool) -> Epoch {
    let changes = graph.iter().filter(|entry| is_change(entry));
    let mut ids: Vec<[u8; 32]> = latest(changes).iter().map(|entry| entry.id().0).collect();
    ids.sort_unstable();
    Epoch(sha256(&[b"distchat/1/epoch\0", ids.as_flattened()]))
}

impl Team {
    pub(super) fn of(graph: &Graph) -> Self {
        let revocations = latest(graph.iter().filter(|entry| entry.action().is_revocation()));
        let mut team = Self {
            label: String::new(),
            members: BTreeMap::new(),
            former: BTreeMap::new(),
            nicks: BTreeMap::new(),
            invitations: BTreeMap::new(),
            rooms: Vec::new(),
            relay: None,
            keys: Vec::new(),
            current_key: None,
            log: Vec::new(),
            void: Vec::new(),
            last_revocations: revocations.iter().map(|entry| entry.id()).collect(),
            epoch: epoch(graph, |entry| entry.action().is_revocation() || rights::grant(entry).is_some()),
            removals: epoch(graph, |entry| entry.excludes().is_some()),
        };

        let rights = Rights::of(graph);
        for entry in graph.iter() {
            team.apply_entry(entry, &rights);
        }
        team.list_members(graph, &rights);
        team.apply_settings(graph, &rights, &revocations);
        team
    }

    /// Lists everybody who was ever granted a role as a current or a former member.
    fn list_members(&mut self, graph: &Graph, rights: &Rights<'_>) {
        for (author, _) in graph.iter().filter_map(|entry| rights::grant(entry)) {
            if let Some(role) = rights.role(author) {
                self.members.insert(author, Member { role, invitation: rights.invitation_of(author, At::Present) });
            } else {
                let revocations = rights.exclusions_of(author).iter().map(|vertex| vertex.entry.clone()).collect();
                self.former.insert(author, Former { revocations });
            }
        }
    }

    /// Decides the relay, the current key of the mailbox, and which rooms are archived.
    fn apply_settings(&mut self, graph: &Graph, rights: &Rights<'_>, revocations: &[&Vertex]) {
        let is_setting = |entry: &&Vertex| match entry.action() {
            // A removed member may know any key that does not descend from their removal.
            Action::Key(_) => revocations.iter().all(|revocation| revocation.precedes(entry)),
            Action::Archive(..) | Action::Relay(_) => true,
            _ => false,
        };
        let settings: Vec<&Vertex> = graph.iter().filter(is_setting).filter(|entry| rights.counts(entry)).collect();

        if let Some(Action::Relay(relay)) = setting(&settings, |action| matches!(action, Action::Relay(_))) {
            self.relay.clone_from(relay);
        }
        if let Some(Action::Key(key)) = setting(&settings, |action| matches!(action, Action::Key(_))) {
            self.current_key = Some(*key);
        }
        for room in &mut self.rooms {
            let last = setting(&settings, |action| matches!(action, Action::Archive(topic, _) if *topic == room.topic));
            room.is_archived = matches!(last, Some(Action::Archive(_, true)));
        }
    }

    fn apply_entry(&mut self, vertex: &Vertex, rights: &Rights<'_>) {
        let entry = vertex.entry.clone();
        let counts = rights.counts(vertex);
        if counts {
            self.log.push(entry.clone());
        } else {
            self.void.push(entry.clone());
        }

        match vertex.action() {
            Action::Found { label, nick, .. } => {
                self.label.clone_from(label);
                self.nicks.insert(entry.author(), nick.clone());
            }
            Action::Invite { key, to } => {
                // Void invitations are listed too. Of several with one key, the first that counts stays.
                let is_key_taken = self.invitations.get(key).is_some_and(|earlier| rights.counts(&earlier.entry));
                if is_key_taken {
                    return;
                }
                let is_cancelled = !rights.is_in_force(*key, vertex, At::Present);
                self.invitations.insert(*key, Invite { entry, to: *to, is_cancelled, used_by: BTreeSet::new() });
            }
            Action::Join(claim) if counts => {
                self.nicks.insert(claim.member, claim.nick.clone());
                if let Some(invitation) = self.invitations.get_mut(&claim.invitation) {
                    invitation.used_by.insert(claim.member);
                }
            }
            // A void join still gives a name to a former member, but replaces none.
            Action::Join(claim) => {
                self.nicks.entry(claim.member).or_insert_with(|| claim.nick.clone());
            }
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
            // A void key is listed too, because items may have been sealed with it before it became void.
            Action::Key(key) => self.keys.push(*key),
            _ => {}
        }
    }

    /// Returns `None` unless the author is a current member.
    pub fn role(&self, author: AuthorId) -> Option<Role> {
        self.members.get(&author).map(|member| member.role)
    }

    /// Whether a message in a room or period is by a member, or within the [tips](Tip) of a former one.
    /// This is about membership, and unrelated to how a message vouches for its `prev`.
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
