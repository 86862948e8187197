//! Which entries precede which.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Deref,
    sync::Arc,
};

use super::{Entry, EntryId};

/// An entry, and its place among the others.
#[derive(Debug)]
pub(super) struct Vertex {
    pub(super) entry: Entry,
    /// How many entries were added before this one. This differs between replicas.
    number: usize,
    /// The length of the longest path from the first entry.
    depth: usize,
    /// A bit set: bit n is set if the entry with the number n is an ancestor.
    ancestors: Vec<u64>,
}

impl Vertex {
    /// Whether this is an ancestor of another entry.
    pub(super) fn precedes(&self, other: &Self) -> bool {
        other.ancestors.get(self.number / 64).is_some_and(|bits| bits >> (self.number % 64) & 1 == 1)
    }

    pub(super) fn precedes_or_is(&self, other: &Self) -> bool {
        self.number == other.number || self.precedes(other)
    }
}

impl Deref for Vertex {
    type Target = Entry;

    fn deref(&self) -> &Entry {
        &self.entry
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Graph {
    by_id: BTreeMap<EntryId, Arc<Vertex>>,
    /// By depth, then by id.
    in_order: BTreeMap<(usize, EntryId), Arc<Vertex>>,
    /// The entries without children.
    pub(super) heads: BTreeSet<EntryId>,
}

impl Graph {
    pub(super) fn get(&self, id: &EntryId) -> Option<&Vertex> {
        self.by_id.get(id).map(Arc::as_ref)
    }

    /// Parents come first, and the order is the same on all replicas.
    pub(super) fn iter(&self) -> impl ExactSizeIterator<Item = &Vertex> + Clone {
        self.in_order.values().map(Arc::as_ref)
    }

    /// Prepares the next entry. Returns `None` if a parent is missing.
    pub(super) fn place(&self, entry: Entry) -> Option<Vertex> {
        let number = self.by_id.len();
        let mut ancestors = vec![0_u64; number.div_ceil(64)];
        let mut depth = 0;
        for parent in entry.parents() {
            let parent = self.get(parent)?;
            for (bits, more) in ancestors.iter_mut().zip(&parent.ancestors) {
                *bits |= more;
            }
            ancestors[parent.number / 64] |= 1 << (parent.number % 64);
            depth = depth.max(parent.depth + 1);
        }
        Some(Vertex { entry, number, depth, ancestors })
    }

    pub(super) fn insert(&mut self, vertex: Vertex) {
        let vertex = Arc::new(vertex);
        for parent in vertex.parents() {
            self.heads.remove(parent);
        }
        self.heads.insert(vertex.id());
        self.by_id.insert(vertex.id(), vertex.clone());
        self.in_order.insert((vertex.depth, vertex.id()), vertex);
    }
}
