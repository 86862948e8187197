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
        roster.merge([entry]).ok()?;
        Some(roster)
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
        let Some(ancestor) = self.graph.get(ancestor) else { return false };
        self.graph.get(entry).is_some_and(|entry| ancestor.precedes(entry))
    }

    /// Returns what a roster with these heads lacks, parents first. `None` if one of them is not here.
    pub fn since(&self, heads: &BTreeSet<EntryId>) -> Option<Vec<&Entry>> {
        let heads = heads.iter().map(|head| self.graph.get(head)).collect::<Option<Vec<_>>>()?;
        let is_held = |vertex: &Vertex| heads.iter().any(|head| vertex.precedes_or_is(head));
        let lacking = self.graph.iter().filter(|vertex| !is_held(vertex));
        Some(lacking.map(|vertex| &vertex.entry).collect())
    }

    /// Signs and adds an entry whose parents are the heads, as many as fit. It may not count: see [`Team::log`].
    ///
    /// # Errors
    /// If no roster would take it. Nothing has changed then.
    pub fn append(&mut self, signer: &dyn Signer, time_ms: u64, action: &Action) -> Result<Entry, Rejection> {
        let parents: Vec<_> = self.heads().iter().copied().take(MAX_PARENTS).collect();
        let entry = Entry::sign(Some(self.id), signer, time_ms, &parents, action).ok_or(Rejection::Invalid)?;
        self.merge([entry.clone()])?;
        Ok(entry)
    }

    /// Adds entries, which come parents first. Known ones change nothing.
    ///
    /// # Errors
    /// The reason for the first that was not taken. The others are taken all the same.
    pub fn merge(&mut self, entries: impl IntoIterator<Item = Entry>) -> Result<(), Rejection> {
        let before = self.entries().len();
        let mut result = Ok(());
        for entry in entries {
            if self.get(&entry.id()).is_some() {
                continue;
            }
            match self.check(entry) {
                Ok(vertex) => Arc::make_mut(&mut self.graph).insert(vertex),
                Err(rejection) if result.is_ok() => result = Err(rejection),
                Err(_) => {}
            }
        }
        if self.entries().len() > before {
            self.team = Team::of(&self.graph).into();
        }
        result
    }

    fn check(&self, entry: Entry) -> Result<Vertex, Rejection> {
        let needed = Role::needed_for(entry.action());
        let vertex = self.graph.place(entry).ok_or(Rejection::Orphan)?;
        // Revocations play no part here. They decide later whether the entry counts.
        let grants_needed_role = |earlier: &Vertex| {
            earlier.precedes(&vertex)
                && rights::grant(earlier).is_some_and(|(to, role)| to == vertex.author() && role >= needed)
        };
        let is_first = vertex.parents().is_empty();
        if self.entries().len() >= MAX_ENTRIES {
            Err(Rejection::Full)
        } else if !is_first && !self.graph.iter().any(grants_needed_role) {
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
        let entries: Vec<&Entry> = self.entries().collect();
        (self.id, entries).serialize(s)
    }
}

/// Use this only for a roster from the node's own disk: the signature of an entry that a child names by its hash is not
/// checked again. A damaged entry is left out.
impl<'de> Deserialize<'de> for Roster {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        let (id, stored) = <(TeamId, Vec<Blob<MAX_ENTRY>>)>::deserialize(d)?;
        let entries: Vec<_> = stored.iter().filter_map(|bytes| Entry::decode(bytes)).collect();
        let named: BTreeSet<_> = entries.iter().flat_map(Entry::parents).copied().collect();
        let mut graph = Graph::default();
        for entry in entries.into_iter().filter(|entry| named.contains(&entry.id()) || entry.is_authentic(id)) {
            if let Some(vertex) = graph.place(entry)
                && graph.get(&vertex.id()).is_none()
            {
                graph.insert(vertex);
            }
        }
        Ok(Self::of(id, graph))
    }
}
