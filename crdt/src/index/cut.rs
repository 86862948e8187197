//! Cut trees: a tree limited to the keys at or below an upper key.

use std::cmp::Ordering;

use super::{
    Part, Prefix,
    digits::digit,
    hashing::{hash_inner, hash_leaf},
    node::TreeNode,
};
use crate::Key;

/// A subtree, or the part of a leaf that lies in a region.
pub(super) enum Slice<'a, const BITS: usize, const LEAF: usize> {
    Node(&'a TreeNode<BITS, LEAF>),
    Keys(&'a [Key]),
}

/// The root node of a cut tree. It is built anew only if the cut removed keys from it.
pub(super) enum Cut<'a, const BITS: usize, const LEAF: usize> {
    Whole(&'a TreeNode<BITS, LEAF>),
    Keys(Vec<Key>),
    Inner { prefix: Prefix, count: u64, children: Vec<(u8, [u8; 32])> },
}

impl<'a, const BITS: usize, const LEAF: usize> Slice<'a, BITS, LEAF> {
    pub(super) fn cut(self, upper: &Key) -> Cut<'a, BITS, LEAF> {
        let (node, inner) = match self {
            Self::Keys(keys) => return Cut::Keys(up_to(keys, upper)),
            Self::Node(TreeNode::Leaf { keys, .. }) if keys.last().is_some_and(|last| last > upper) => {
                return Cut::Keys(up_to(keys, upper));
            }
            Self::Node(node @ TreeNode::Leaf { .. }) => return Cut::Whole(node),
            Self::Node(node @ TreeNode::Inner(inner)) => match inner.prefix.cmp_region(&upper.to_bytes()) {
                Ordering::Less => return Cut::Keys(Vec::new()),
                Ordering::Greater => return Cut::Whole(node),
                Ordering::Equal => (node, inner),
            },
        };
        // `upper` lies within this node. The children before its digit stay whole, and the one at its digit is cut.
        let cut_digit = digit::<BITS>(&upper.to_bytes(), inner.depth());
        let whole_children = inner.digits.rank(cut_digit);
        let partial = inner.child(cut_digit).map(|child| child.cut(upper));
        let partial_count = partial.as_ref().map_or(0, |cut| cut.key_count());
        let count = inner.children[..whole_children].iter().map(TreeNode::len).sum::<u64>() + partial_count;

        // Nothing was cut off. This is the usual case when a replica is asked what it holds up to the present.
        if count == inner.count {
            return Cut::Whole(node);
        }
        // The shape must be that of a tree with only these keys. So few keys become a leaf, and a node with one child
        // is replaced by that child.
        if count <= LEAF as u64 {
            let mut keys = Vec::new();
            for child in &inner.children[..whole_children] {
                child.collect(&mut keys);
            }
            if let Some(cut) = partial {
                cut.collect(&mut keys);
            }
            return Cut::Keys(keys);
        }
        match (&inner.children[..whole_children], partial) {
            ([], Some(cut)) => cut,
            ([only], _) if partial_count == 0 => Cut::Whole(only),
            (before, partial) => {
                let mut children: Vec<_> = inner.digits.iter().zip(before.iter().map(TreeNode::hash)).collect();
                if let Some(cut) = partial
                    && partial_count > 0
                {
                    let (_, hash) = cut.summary();
                    children.push((cut_digit, hash));
                }
                Cut::Inner { prefix: inner.prefix, count, children }
            }
        }
    }
}

fn up_to(keys: &[Key], upper: &Key) -> Vec<Key> {
    keys[..keys.partition_point(|key| key <= upper)].to_vec()
}

impl<const BITS: usize, const LEAF: usize> Cut<'_, BITS, LEAF> {
    fn key_count(&self) -> u64 {
        match self {
            Self::Whole(node) => node.len(),
            Self::Keys(keys) => keys.len() as u64,
            Self::Inner { count, .. } => *count,
        }
    }

    /// Returns how many keys there are, and their hash.
    pub(super) fn summary(&self) -> (u64, [u8; 32]) {
        let hash = match self {
            Self::Whole(node) => node.hash(),
            Self::Keys(keys) => hash_leaf(keys),
            Self::Inner { children, .. } => hash_inner::<BITS>(children),
        };
        (self.key_count(), hash)
    }

    /// Appends all keys to `into`. This is only called if there are few keys, so the cut is never an inner node.
    fn collect(self, into: &mut Vec<Key>) {
        match self {
            Self::Whole(node) => node.collect(into),
            Self::Keys(keys) => into.extend(keys),
            Self::Inner { .. } => debug_assert!(false, "an inner node has more keys than a leaf"),
        }
    }

    pub(super) fn part(self) -> Part {
        match self {
            Self::Whole(TreeNode::Leaf { keys, .. }) => Part::Leaf(keys.clone()),
            Self::Whole(TreeNode::Inner(inner)) => Part::Inner { prefix: inner.prefix, children: inner.child_hashes() },
            Self::Keys(keys) => Part::Leaf(keys),
            Self::Inner { prefix, children, .. } => Part::Inner { prefix, children },
        }
    }
}
