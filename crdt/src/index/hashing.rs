//! Computes the hashes of nodes, many at once.

use super::node::TreeNode;
use crate::{KEY_LEN, Key, id::sha256, lanes::sha256_all};

const LEAF_TAG: &[u8] = b"distchat/1/leaf\0";
const INNER_TAG: &[u8] = b"distchat/1/inner\0";
/// How many nodes are hashed together at most. This limits the buffer for their bytes to some hundred kilobytes.
const HASH_BATCH: usize = 256;

pub(super) fn hash_leaf(keys: &[Key]) -> [u8; 32] {
    let mut bytes = Vec::with_capacity(LEAF_TAG.len() + keys.len() * KEY_LEN);
    write_leaf(keys, &mut bytes);
    sha256(&[&bytes])
}

pub(super) fn hash_inner<const BITS: usize>(children: &[(u8, [u8; 32])]) -> [u8; 32] {
    let mut bytes = Vec::with_capacity(INNER_TAG.len() + 32 * (children.len() + 1));
    write_inner::<BITS>(children.iter().copied(), &mut bytes);
    sha256(&[&bytes])
}

fn write_leaf(keys: &[Key], bytes: &mut Vec<u8>) {
    bytes.extend_from_slice(LEAF_TAG);
    for key in keys {
        bytes.extend_from_slice(&key.to_bytes());
    }
}

/// Writes what an inner node's hash covers. The bitmap has one bit per digit: digit n is bit n % 8 of byte n / 8.
fn write_inner<const BITS: usize>(children: impl Iterator<Item = (u8, [u8; 32])>, bytes: &mut Vec<u8>) {
    bytes.extend_from_slice(INNER_TAG);
    let bitmap_at = bytes.len();
    bytes.resize(bitmap_at + (1_usize << BITS).div_ceil(8), 0);
    for (digit, hash) in children {
        bytes[bitmap_at + usize::from(digit) / 8] |= 1 << (digit % 8);
        bytes.extend_from_slice(&hash);
    }
}

/// Computes and caches the missing hashes of a node and all nodes below it. Returns the node's own hash.
///
/// It works from the leaves up, and hashes all nodes of one height together. For a tree that was just built this is
/// several times as fast as node by node.
pub(super) fn hash_all<const BITS: usize, const LEAF: usize>(node: &TreeNode<BITS, LEAF>) -> [u8; 32] {
    let mut nodes_by_height = Vec::new();
    gather(node, &mut nodes_by_height);
    let mut bytes = Vec::new();
    let mut ends = Vec::new();
    for nodes in nodes_by_height.iter().flat_map(|nodes| nodes.chunks(HASH_BATCH)) {
        bytes.clear();
        ends.clear();
        for node in nodes {
            match node {
                TreeNode::Leaf { keys, .. } => write_leaf(keys, &mut bytes),
                TreeNode::Inner(inner) => {
                    // The children are lower nodes, so their hashes are known by now.
                    let hashes = inner.children.iter().map(TreeNode::hash);
                    write_inner::<BITS>(inner.digits.iter().zip(hashes), &mut bytes);
                }
            }
            ends.push(bytes.len());
        }
        let starts = [0].into_iter().chain(ends.iter().copied());
        let inputs: Vec<&[u8]> = starts.zip(&ends).map(|(start, end)| &bytes[start..*end]).collect();
        for (node, hash) in nodes.iter().zip(sha256_all(&inputs)) {
            node.hash_cell().get_or_init(|| hash);
        }
    }
    // The node itself was hashed last, so the default is never used.
    node.hash_cell().get().copied().unwrap_or_default()
}

/// Collects the nodes that have no hash, by their height, and returns this node's height. Leaves, and nodes that have a
/// hash already, have the height 0.
fn gather<'a, const BITS: usize, const LEAF: usize>(
    node: &'a TreeNode<BITS, LEAF>,
    nodes_by_height: &mut Vec<Vec<&'a TreeNode<BITS, LEAF>>>,
) -> usize {
    if node.hash_cell().get().is_some() {
        return 0;
    }
    let height = match node {
        TreeNode::Leaf { .. } => 0,
        TreeNode::Inner(inner) => {
            1 + inner.children.iter().map(|child| gather(child, nodes_by_height)).max().unwrap_or(0)
        }
    };
    if nodes_by_height.len() <= height {
        nodes_by_height.resize_with(height + 1, Vec::new);
    }
    nodes_by_height[height].push(node);
    height
}
