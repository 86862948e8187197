//! The content of message bodies, which depends on the message's kind.
//!
//! A replica reads only the bodies of erasures: the others are for people. A message whose body cannot be read is a message like any other.

use crate::{KEY_LEN, Key};

/// The kinds of messages that this crate and its callers refer to. PROTOCOL.md lists all. A replica keeps and passes on any kind.
pub mod kind {
    /// The body is UTF-8 text.
    pub const TEXT: u32 = 0;
    /// The body is the author's display name from here on, in UTF-8.
    pub const NICK: u32 = 1;
    /// The body is UTF-8 text that describes what the author does, as in `/me waves`.
    pub const ACTION: u32 = 2;
    /// The body is the key of the message that is answered, followed by UTF-8 text.
    pub const REPLY: u32 = 3;
    /// The body is the key of a message, followed by the author's reaction to it from here on: an emoji in UTF-8, or
    /// nothing.
    pub const REACTION: u32 = 4;
    /// The body is the room's topic from here on, in UTF-8.
    pub const TOPIC: u32 = 5;
    /// The body is the key of a line of the same author, followed by its new text in UTF-8.
    pub const EDIT: u32 = 6;
    /// The body is the key of a line of the same author, which is no longer shown.
    pub const RETRACTION: u32 = 7;
    /// The body is a sealed part of a conversation: see [`crate::private::Conversation::seal`].
    pub const ENVELOPE: u32 = 8;
    /// The body is a [`crate::private::Invitation`]. It counts only in a conversation.
    pub const INVITATION: u32 = 9;
    /// The body is a [`crate::file::Manifest`].
    pub const FILE: u32 = 10;
    /// The body is a [`crate::private::Moved`]. It counts only in a private room.
    pub const MOVED: u32 = 11;
    /// The body is a decision of the user, for their other devices. It counts only in the author's own room.
    pub const DECISION: u32 = 13;
    /// The body is a [`crate::device::Retired`].
    pub const RETIRED: u32 = 14;
    /// The body is a [`crate::relay::Via`]. It counts in the private room that it names, and beside an invitation to that.
    pub const VIA: u32 = 15;
    /// The body is an earlier message of the same author without its text: see [`crate::Message::stand_in`].
    pub const ERASURE: u32 = 21;
}

/// The parsed content of a message body. Texts are raw, so code that displays them must escape them.
///
/// ```
/// # use std::sync::Arc;
/// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::{Clocks, Now}, kind};
/// # let ana = Keypair::from_seed([1; 32]);
/// # let mut room = Room::new(RoomId([7; 32]), ana.author(), Arc::new(Zip215::new([9; 32])));
/// # let clock = Clocks::default().read(Now { wall_ms: 5000, ..Now::default() });
/// use distchat_crdt::Content;
///
/// let hello = room.sign(&ana, &clock, kind::TEXT, b"hello".to_vec())?;
/// let like = Content::Reaction { to: hello.key(), emoji: "👍" };
/// let message = room.sign(&ana, &clock, like.kind(), like.body())?;
/// assert_eq!(Content::read(message.kind(), message.body()), Some(like));
/// # Ok::<(), distchat_crdt::DecodeError>(())
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Content<'a> {
    /// A text for the room.
    Text(&'a str),
    /// The author's display name from here on.
    Nick(&'a str),
    /// An action of the author, told in the third person.
    Action(&'a str),
    /// An answer to a message, which this replica may not hold.
    Reply {
        /// The message that is answered.
        to: Key,
        /// The answer.
        text: &'a str,
    },
    /// The author's reaction to a message. Only the author's last reaction to that message counts, by the room's order.
    /// An empty one withdraws the earlier ones.
    Reaction {
        /// The message reacted to, which this replica may not hold.
        to: Key,
        /// Usually an emoji.
        emoji: &'a str,
    },
    /// The room's topic. Only the last one in the room's order counts.
    Topic(&'a str),
}

impl<'a> Content<'a> {
    /// Parses a body. Returns `None` if this enum has no variant for the kind, or the body does not have the kind's form.
    pub fn read(kind: u32, body: &'a [u8]) -> Option<Self> {
        let key_and_text = || {
            let (key, text) = body.split_first_chunk::<KEY_LEN>()?;
            Some((Key::from_bytes(key), std::str::from_utf8(text).ok()?))
        };
        let text = || std::str::from_utf8(body).ok();
        match kind {
            kind::TEXT => text().map(Self::Text),
            kind::NICK => text().map(Self::Nick),
            kind::ACTION => text().map(Self::Action),
            kind::REPLY => key_and_text().map(|(to, text)| Self::Reply { to, text }),
            kind::REACTION => key_and_text().map(|(to, emoji)| Self::Reaction { to, emoji }),
            kind::TOPIC => text().map(Self::Topic),
            _ => None,
        }
    }

    /// Returns the kind of a message with this content.
    pub fn kind(&self) -> u32 {
        match self {
            Self::Text(_) => kind::TEXT,
            Self::Nick(_) => kind::NICK,
            Self::Action(_) => kind::ACTION,
            Self::Reply { .. } => kind::REPLY,
            Self::Reaction { .. } => kind::REACTION,
            Self::Topic(_) => kind::TOPIC,
        }
    }

    /// Returns the body of a message with this content.
    pub fn body(&self) -> Vec<u8> {
        match self {
            Self::Text(text) | Self::Nick(text) | Self::Action(text) | Self::Topic(text) => text.as_bytes().to_vec(),
            Self::Reply { to, text } | Self::Reaction { to, emoji: text } => {
                [to.to_bytes().as_slice(), text.as_bytes()].concat()
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{MessageId, Timestamp};

    const TO: Key = Key { time: Timestamp(7 << 16), id: MessageId([9; 32]) };

    #[test]
    fn content_round_trips() {
        for content in [
            Content::Text("hello"),
            Content::Nick("ana"),
            Content::Action("waves"),
            Content::Reply { to: TO, text: "yes" },
            Content::Reaction { to: TO, emoji: "👍" },
            Content::Reaction { to: TO, emoji: "" },
            Content::Topic("whales"),
        ] {
            assert_eq!(Content::read(content.kind(), &content.body()), Some(content));
        }
    }

    #[test]
    fn malformed_content_decodes_to_none() {
        for (kind, body) in [
            (kind::TEXT, &b"\xff"[..]),
            (kind::ACTION, b"\xc0\x80"),
            (kind::REPLY, b"too short for a key"),
            (kind::REACTION, &[&TO.to_bytes()[..], b"\xff"].concat()),
            // `Content` has no variant for this kind.
            (kind::EDIT, b"from a later version"),
        ] {
            assert_eq!(Content::read(kind, body), None, "kind {kind}");
        }
    }
}
