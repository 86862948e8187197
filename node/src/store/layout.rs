//! Where the parts of a message are in the column `bytes`, for SQL and for code that does not decode the message.
//!
//! SQL counts bytes from 1. SQLite uses an index only for a query that repeats its expressions and its condition, so
//! these must stay as [`schema`](super::schema) has them. That is also why a query has a kind in its text, and not as a
//! parameter.

/// Where the author's key begins and ends, counted from 0.
pub(super) const AUTHOR_START: usize = 38;
pub(super) const AUTHOR_END: usize = AUTHOR_START + 32;
/// How many bytes follow the body: the signature and its CBOR header.
pub(super) const TRAILER_LEN: usize = 66;

/// The author's key.
pub(super) const AUTHOR: &str = "substr(bytes, 39, 32)";
/// The first 40 bytes of the body. In a message about another one, such as a reply or an edit, they are that one's key.
pub(super) const TARGET: &str = "substr(bytes, body_at + 1, 40)";
/// In the manifest of a file, the same bytes identify its content.
pub(super) const CONTENT_ID: &str = TARGET;
/// The condition of the index `message_kind`, which has all kinds from edits on. Even a query for one kind needs it.
pub(super) const IN_KIND_INDEX: &str = "kind > 5";

/// A query for the start of a body also reads a message of up to this many bytes whole, so that its hash can be checked.
pub(super) const MAX_CHECKED_BYTES: usize = 1024;

/// The body, cut to `max_bytes`: a number, or an expression of SQL.
pub(super) fn body_start(max_bytes: impl std::fmt::Display) -> String {
    format!("substr(bytes, body_at + 1, min(length(bytes) - {TRAILER_LEN} - body_at, {max_bytes}))")
}
