//! The set of a team's entries.
//!
//! The invariant: whether an entry is taken depends only on itself and its ancestors. Whether it *counts* is decided by
//! [`super::rights`], and can change.

use std::{collections::BTreeSet, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use thiserror::Error;

use super::{
    Action, Entry, EntryId, MAX_ENTRY, Role, Team, TeamId,
    entry::MAX_PARENTS,
    graph::{Graph, Vertex},
    rights,
};
use crate::{Signer, sync::Blob};

/// How many entries a roster holds.
pub const MAX_ENTRIES: usize = 12_000;

/// Why a roster does not take an entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Rejection {
    /// It is too long, of another team, or not signed.
    #[error("the entry is not valid")]
    Invalid,
    /// A parent is missing.
    #[error("an earlier entry is missing")]
    Orphan,
    /// No ancestor gives its author the role that it needs.
    #[error("its author has never had the right")]
    Forbidden,
    /// The roster has [`MAX_ENTRIES`].
    #[error("the team has had too many changes")]
    Full,
}

/// The entries of one team. Cloning is cheap.
#[derive(Clone, Debug)]
pub struct Roster {
    id: TeamId,
    graph: Arc<Graph>,
    team: Arc<Team>,
}

impl Roster {
    /// A roster without entries, whose team has no members.
    pub fn empty(id: TeamId) -> Self {
        Self::of(id, Graph::default())
    }

    fn of(id: TeamId, graph: Graph) -> Self {
        Self { id, team: Team::of(&graph).into(), graph: graph.into() }
    }

    /// Founds a team. Returns `None` if the label or the nick is not valid.
    pub fn found(signer: &dyn Signer, time_ms: u64, label: String, nick: String, nonce: [u8; 16]) -> Option<Self> {
        let entry = Entry::sign(None, signer, time_ms, &[], &Action::Found { label, nick, nonce })?;
        let mut roster = Self::empty(entry.founds()?);
        roster.merge([entry]).ok().map(|()| roster)
    }

    /// The team's id.
    pub fn id(&self) -> TeamId {
        self.id
    }

    /// What the entries amount to.
    pub fn team(&self) -> &Team {
        &self.team
    }

    /// All entries, parents first.
    pub fn entries(&self) -> impl ExactSizeIterator<Item = &Entry> {
        self.graph.iter().map(|vertex| &vertex.entry)
    }

    /// The entries without children.
    pub fn heads(&self) -> &BTreeSet<EntryId> {
        &self.graph.heads
    }

    /// Finds an entry.
    pub fn get(&self, id: &EntryId) -> Option<&Entry> {
        self.graph.get(id).map(|vertex| &vertex.entry)
    }

    /// Whether one entry is an ancestor of another.
    pub fn precedes(&self, ancestor: &EntryId, entry: &EntryId) -> bool {
        self.graph.get(ancestor).zip(self.graph.get(entry)).is_some_and(|(ancestor, entry)| ancestor.precedes(entry))
    }

    /// Returns what a roster with these heads lacks, parents first. `None` if one of them is not here.
    pub fn since(&self, heads: &BTreeSet<EntryId>) -> Option<Vec<&Entry>> {
        let heads = heads.iter().map(|head| self.graph.get(head)).collect::<Option<Vec<_>>>()?;
        Some(
            self.graph
                .iter()
                .filter(|it| !heads.iter().any(|head| it.precedes_or_is(head)))
                .map(|it| &it.entry)
                .collect(),
        )
    }

    /// Signs and adds an entry that descends from all others. It may not count: see [`Team::log`].
    ///
    /// # Errors
    /// If no roster would take it. Nothing has changed then.
    pub fn append(&mut self, signer: &dyn Signer, time_ms: u64, action: &Action) -> Result<Entry, Rejection> {
        let parents = Vec::from_iter(self.heads().iter().copied().take(MAX_PARENTS));
        let entry = Entry::sign(Some(self.id), signer, time_ms, &parents, action).ok_or(Rejection::Invalid)?;
        self.merge([entry.clone()]).map(|()| entry)
    }

    /// Adds entries, which come parents first. Known ones change nothing.
    ///
    /// # Errors
    /// The reason for the first that was not taken. The others are taken all the same.
    pub fn merge(&mut self, entries: impl IntoIterator<Item = Entry>) -> Result<(), Rejection> {
        let (before, mut result) = (self.entries().len(), Ok(()));
        for entry in entries {
            if self.get(&entry.id()).is_none() {
                result = result.and(self.check(entry).map(|vertex| Arc::make_mut(&mut self.graph).insert(vertex)));
            }
        }
        if self.entries().len() > before {
            self.team = Team::of(&self.graph).into();
        }
        result
    }

    fn check(&self, entry: Entry) -> Result<Vertex, Rejection> {
        let (needed, vertex) = (Role::needed_for(entry.action()), self.graph.place(entry).ok_or(Rejection::Orphan)?);
        let allows = |it: &Vertex| {
            it.precedes(&vertex) && rights::grant(it).is_some_and(|(to, role)| to == vertex.author() && role >= needed)
        };
        if self.entries().len() >= MAX_ENTRIES {
            Err(Rejection::Full)
        } else if vertex.founds().is_none() && !self.graph.iter().any(allows) {
            Err(Rejection::Forbidden)
        } else if !vertex.is_authentic(self.id) {
            Err(Rejection::Invalid)
        } else {
            Ok(vertex)
        }
    }
}

impl PartialEq for Roster {
    fn eq(&self, other: &Self) -> bool {
        (self.id, self.heads()) == (other.id, other.heads())
    }
}

impl Serialize for Roster {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        (self.id, Vec::from_iter(self.entries())).serialize(s)
    }
}

/// Only for a roster from the own disk. An entry that a child names by its hash is not checked again. A damaged one is left out.
impl<'de> Deserialize<'de> for Roster {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        let (id, stored) = <(TeamId, Vec<Blob<MAX_ENTRY>>)>::deserialize(d)?;
        let entries = Vec::from_iter(stored.iter().filter_map(|bytes| Entry::decode(bytes)));
        let named = BTreeSet::from_iter(entries.iter().flat_map(Entry::parents).copied());
        let mut graph = Graph::default();
        for entry in entries.into_iter().filter(|entry| named.contains(&entry.id()) || entry.is_authentic(id)) {
            graph
                .place(entry)
                .filter(|it| graph.get(&it.id()).is_none())
                .into_iter()
                .for_each(|vertex| graph.insert(vertex));
        }
        Ok(Self::of(id, graph))
    }
}
