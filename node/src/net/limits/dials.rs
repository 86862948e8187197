//! The limit that the dialler and the count of connections share.

/// How many connections a node opens to peers that discovery has found.
pub(crate) const MAX_FOUND_DIALLED: usize = 128;
