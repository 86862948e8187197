//! The Merkle radix index: all keys of a room, and the hash of any part of them.
//!
//! # Shape
//! A key is read as a string of *digits*, usually of four bits. All keys that begin with the same digits are a *region*.
//!
//! A subtree holds the keys of a region. With at most `LEAF` keys it is a *leaf*. With more it is
//! an *inner node*: it stands at the longest prefix that all its keys share, and has one child for each digit that
//! occurs next. So the shape depends on the set of keys alone, not on the order of insertion, and two replicas with the
//! same set have the same tree.
//!
//! # Hashes
//! A leaf's hash is SHA-256 over a tag and its keys in order; an inner node's is SHA-256 over another tag, the bitmap
//! of its digits and its children's hashes. So a hash commits to the exact set of keys below it: the hashed bytes
//! determine the keys, and two sets with the same hash would be a collision of SHA-256. Sums or exclusive-ors of hashes
//! would be cheaper to maintain, but an attacker who chooses the messages can make those collide (Wagner's generalized
//! birthday attack, 2002) and so hide a message for ever.
//!
//! Hashes are computed on demand, and cached until a key is inserted below them.
//!
//! # Cutting off later keys
//! Every query can be limited to the keys at or below an upper key. The answer is the same as that of a tree with only
//! those keys. Only the nodes along the cut are computed anew.
//!
//! ```
//! use distchat_crdt::{Key, MessageId, Timestamp, index::{Index, Part, Prefix}};
//!
//! let key = |time| Key { time: Timestamp(time), id: MessageId([0; 32]) };
//! let here: Index = (0..64).map(key).collect();
//! let there: Index = (0..64).filter(|time| *time != 42).map(key).collect();
//! assert_ne!(here.root(), there.root());
//!
//! // Down to where they differ: all children are alike but one.
//! let end = Key::last_of(Timestamp::MAX);
//! let [Part::Inner { prefix, children }, Part::Inner { children: others, .. }] =
//!     [&here, &there].map(|index| index.part(&Prefix::EMPTY, &end)) else { unreachable!() };
//! let differing: Vec<u8> =
//!     children.iter().filter(|child| !others.contains(child)).map(|(digit, _)| *digit).collect();
//! assert_eq!(differing, [2]);
//! let region = prefix.child::<4>(2);
//! let [Part::Leaf(here), Part::Leaf(there)] = [&here, &there].map(|index| index.part(&region, &end))
//!     else { unreachable!() };
//! let lacking: Vec<Key> = here.into_iter().filter(|key| !there.contains(key)).collect();
//! assert_eq!(lacking, [key(42)]);
//! ```

mod cut;
mod digits;
mod hashing;
mod node;
mod prefix;

use crate::{Fingerprint, Key};
use hashing::hash_leaf;
use node::TreeNode;
pub use prefix::Prefix;

/// The root node of a subtree that is limited to the keys at or below an upper key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Part {
    /// At most `LEAF` keys, perhaps none, in ascending order.
    Leaf(Vec<Key>),
    /// More than `LEAF` keys.
    Inner {
        /// The longest prefix of all the keys.
        prefix: Prefix,
        /// Digit and hash of each child, ascending.
        children: Vec<(u8, [u8; 32])>,
    },
}

/// The maximum number of keys in a leaf, as the protocol defines it.
pub const LEAF_KEYS: usize = 16;

/// The keys of a room, as a Merkle radix tree.
///
/// `BITS` is the width of a digit: 1, 2, 4 or 8. An inner node has up to 2^`BITS` children. `LEAF` is the maximum
/// number of keys in a leaf. The defaults are the protocol's, because the fingerprint depends on them. The
/// `index_shape` bench compares them with other values.
///
/// Rust does not infer these defaults. Where nothing else determines the type, name it: `let index: Index = ..`.
#[derive(Clone, Debug)]
pub struct Index<const BITS: usize = 4, const LEAF: usize = LEAF_KEYS> {
    root: TreeNode<BITS, LEAF>,
}

impl<const BITS: usize, const LEAF: usize> Default for Index<BITS, LEAF> {
    fn default() -> Self {
        Self { root: TreeNode::default() }
    }
}

impl<const BITS: usize, const LEAF: usize> Index<BITS, LEAF> {
    /// Returns how many keys there are.
    pub fn len(&self) -> u64 {
        self.root.len()
    }

    /// Returns whether there are no keys.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Adds a key. Returns whether it is new.
    pub fn insert(&mut self, key: Key) -> bool {
        self.root.insert(key, &key.to_bytes())
    }

    /// Adds keys that ascend strictly. Returns how many are new.
    ///
    /// This is several times as fast as adding them one by one, and new nodes take no more memory than they need. A
    /// store can add its keys a few thousand at a time while it reads them. Keys that do not ascend are a bug in the
    /// caller: debug builds panic, and in other builds the index is unusable afterwards.
    pub fn insert_ascending(&mut self, run: &[Key]) -> u64 {
        debug_assert!(run.is_sorted_by(|a, b| a < b), "keys that ascend strictly");
        self.root.insert_run(run)
    }

    /// Returns whether the key is in the index.
    pub fn contains(&self, key: &Key) -> bool {
        self.root.contains(key)
    }

    /// Returns the hash of all keys.
    pub fn root(&self) -> Fingerprint {
        Fingerprint(self.root.hash())
    }

    /// Returns how many keys are at or below `upper`, and their hash.
    pub fn root_to(&self, upper: &Key) -> (u64, Fingerprint) {
        let (count, hash) = self.root.cut(upper).summary();
        (count, Fingerprint(hash))
    }

    /// Returns the hash of the `count` smallest keys, or of all keys if there are fewer.
    pub fn root_of_first(&self, count: u64) -> Fingerprint {
        if count == 0 {
            return Fingerprint(hash_leaf(&[]));
        }
        let Some(last) = self.select(count - 1) else { return self.root() };
        let (_, root) = self.root_to(&last);
        root
    }

    /// Returns the key that has `rank` keys before it.
    pub fn select(&self, rank: u64) -> Option<Key> {
        self.root.select(rank)
    }

    /// Returns how many keys are below this one.
    pub fn rank(&self, key: &Key) -> u64 {
        self.root.rank(key)
    }

    /// Returns the greatest key at or below `upper`.
    pub fn last_to(&self, upper: &Key) -> Option<Key> {
        let below = self.rank(upper);
        let rank = if self.contains(upper) { below + 1 } else { below };
        self.select(rank.checked_sub(1)?)
    }

    /// Returns how many keys of a region are at or below `upper`, and their hash; `None` if there are none.
    pub fn region(&self, region: &Prefix, upper: &Key) -> Option<(u64, [u8; 32])> {
        let (count, hash) = self.root.find(region).cut(upper).summary();
        (count > 0).then_some((count, hash))
    }

    /// Returns the root node of a region's subtree, limited to the keys at or below `upper`.
    pub fn part(&self, region: &Prefix, upper: &Key) -> Part {
        self.root.find(region).cut(upper).part()
    }

    /// Returns at most `limit` keys in `from..below`, the greatest first.
    pub fn newest(&self, from: &Key, below: &Key, limit: usize) -> Vec<Key> {
        let count = self.rank(below).saturating_sub(self.rank(from));
        let mut keys = Vec::with_capacity(limit.min(usize::try_from(count).unwrap_or(usize::MAX)));
        self.root.descend(from, below, &mut |key| {
            if keys.len() < limit {
                keys.push(key);
            }
            keys.len() < limit
        });
        keys
    }

    /// Calls `visit` with the keys in `from..below`, the greatest first, until it returns false.
    pub fn descend(&self, from: &Key, below: &Key, visit: &mut dyn FnMut(Key) -> bool) {
        self.root.descend(from, below, visit);
    }
}

impl<const BITS: usize, const LEAF: usize> FromIterator<Key> for Index<BITS, LEAF> {
    fn from_iter<I: IntoIterator<Item = Key>>(keys: I) -> Self {
        let mut keys: Vec<Key> = keys.into_iter().collect();
        keys.sort_unstable();
        keys.dedup();
        let mut index = Self::default();
        index.insert_ascending(&keys);
        index
    }
}

#[cfg(test)]
mod tests;
