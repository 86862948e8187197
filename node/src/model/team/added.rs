//! The messages by which somebody is added to an unlisted room.

use distchat_crdt::{AuthorId, Message, kind, private::Invitation};

/// The text that may follow the invitation to an unlisted room in a stored conversation. It is only read.
pub(crate) const UPDATE_HINT: &str = "I have added you to a private room of our team. To see it, update the program.";

/// Whether a message is the [`UPDATE_HINT`]. In a conversation, that is no line.
pub(crate) fn is_update_hint(message: &Message) -> bool {
    message.kind() == kind::TEXT && message.body() == UPDATE_HINT.as_bytes()
}

/// Whether a message is one of those that are sent to add somebody to an unlisted room.
pub(crate) fn is_silent(message: &Message) -> bool {
    match message.kind() {
        kind::NICK => true,
        kind::INVITATION => Invitation::read_unlisted(message.body()).is_some(),
        _ => is_update_hint(message),
    }
}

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
