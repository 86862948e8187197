//! The messages by which somebody is added to an unlisted room.

use distchat_crdt::AuthorId;

/// The text that follows the invitation to an unlisted room, because release 0.6 drops that invitation.
pub(crate) const UPDATE_HINT: &str = "I have added you to a private room of our team. To see it, update the program.";

/// Encodes an *added*.
pub(crate) fn body(authors: &[AuthorId]) -> Vec<u8> {
    authors.iter().flat_map(|author| author.0).collect()
}

/// Decodes an *added*. Returns `None` if it is malformed or names nobody.
pub(crate) fn read(body: &[u8]) -> Option<Vec<AuthorId>> {
    let (keys, rest) = body.as_chunks::<32>();
    if keys.is_empty() || !rest.is_empty() {
        return None;
    }
    Some(keys.iter().copied().map(AuthorId).collect())
}
