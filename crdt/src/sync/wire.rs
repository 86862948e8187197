//! The frames of the sync protocol as Rust values. PROTOCOL.md specifies their bytes.
//!
//! A struct travels as an array of its fields in order, an enum as a map with one entry from the variant's name to its
//! content. Besides the limit on the whole frame, every list and byte string has its own limit, so that no frame makes
//! its reader allocate much more than the frame's length.
//!
//! A *handle* is a number by which a node wants a room to be named in requests. A *short hash* stands for a key or a
//! subtree. It depends on the session's random *nonce*, so that nobody can prepare collisions.

use std::{fmt, marker::PhantomData, ops::Deref};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use crate::{AuthorId, Fingerprint, Key, Signature, Timestamp, Topic, id::deserialize_array, index::Prefix};

/// The protocol name that peers negotiate.
pub const SYNC_PROTOCOL: &str = "/distchat/sync/3";
/// The longest page of messages in a frame, in bytes.
pub const MAX_PAGE: usize = 1024 * 1024;
/// The longest frame, in bytes: one page and its surrounding fields.
pub const MAX_FRAME: usize = MAX_PAGE + 256 * 1024;
/// The longest tail for one room in a greeting, in bytes. Chosen so that the tails of all its rooms fit into one frame.
pub const MAX_TAIL: usize = MAX_PAGE / MAX_HELLO_ROOMS;
/// The longest run of messages in one gossip frame, in bytes.
pub const MAX_GOSSIP: usize = 64 * 1024;
/// How many rooms one hello can contain.
pub const MAX_HELLO_ROOMS: usize = 16;
/// How many regions one nodes request can ask about.
pub const MAX_NODE_ITEMS: usize = 256;
/// How many summaries one nodes answer can hold: every child of every region asked about.
pub const MAX_SUMMARIES: usize = MAX_NODE_ITEMS * 16;
/// How many ranges or keys one fetch can ask for.
pub const MAX_FETCH_ITEMS: usize = 1024;
/// How many keys one have request can ask about.
pub const MAX_HAVE_KEYS: usize = 1024;
/// How many cuts can divide the rest of a range.
pub const MAX_CUTS: usize = 64;
/// Length of a short hash on the wire, in bytes.
pub const SHORT_LEN: usize = 6;
/// The longest list of short hashes, in bytes.
pub const MAX_SHORTS: usize = 64 * 1024;

/// Declares structs that travel as arrays of their fields.
macro_rules! frames {
    ($($(#[$doc:meta])* $name:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty),+ $(,)? })+) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub struct $name { $($(#[$field_doc])* pub $field: $type),+ }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                ($(&self.$field,)+).serialize(s)
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
                let ($($field,)+) = <($($type,)+)>::deserialize(d)?;
                Ok(Self { $($field),+ })
            }
        }
    )+};
}

/// A request to a peer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Request {
    /// Proves that the asker belongs to the room, so that it may send the other requests.
    Enter(Enter),
    /// States briefly what the asker holds, and asks how that differs from the answerer's set.
    Hello(Hello),
    /// Asks where the two sets differ, by the hashes of their trees.
    Nodes(Nodes),
    /// Asks for messages.
    Fetch(Fetch),
    /// Delivers messages that the answerer lacks.
    Offer(Offer),
    /// Asks which messages the answerer has on disk.
    Have(Have),
}

/// A peer's answer to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Response {
    /// The answer to [`Request::Enter`].
    Entered(Entered),
    /// The answer to [`Request::Hello`].
    Hello(Greeting),
    /// The answer to [`Request::Nodes`].
    Nodes(Summaries),
    /// The answer to [`Request::Fetch`].
    Page(Page),
    /// The answer to [`Request::Offer`]: how many of the messages were new to the answerer. Sent once they are on disk.
    Offered(u32),
    /// The answer to [`Request::Have`]: one bit per key, the first key in the lowest bit of the first byte.
    Have(Blob<{ MAX_HAVE_KEYS / 8 }>),
    /// A refusal of any request.
    Refused(Refusal),
}

/// Why a request is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Refusal {
    /// The room is not open here, or the asker has not entered it.
    Unknown,
    /// The proof or the signature of an enter is not valid.
    Denied,
    /// The asker has used up its share, or the room is busy. The asker should try again later.
    Busy,
    /// The request breaks the protocol.
    Malformed,
}

frames! {
    /// Proves that the asker knows the room and owns an author key. The answer proves the same in return.
    Enter {
        /// The topic of the room.
        topic: Topic,
        /// The asker's handle for the room, which the answerer uses in its own requests to the asker.
        handle: u32,
        /// See [`crate::sync::proof()`].
        proof: Proof,
        /// The asker's author.
        author: AuthorId,
        /// The author's signature over the asker's peer id.
        signature: Signature,
    }
    /// The answer to an [`Enter`].
    Entered {
        /// The answerer's handle for the room, which the asker uses in its further requests.
        handle: u32,
        /// See [`crate::sync::proof()`].
        proof: Proof,
        /// The answerer's author.
        author: AuthorId,
        /// The author's signature over the answerer's peer id.
        signature: Signature,
    }
    /// A summary of what the asker holds in one or more rooms.
    Hello {
        /// The asker's raw clock, in milliseconds since 1970.
        clock: u64,
        /// The rooms.
        rooms: List<RoomHello, MAX_HELLO_ROOMS>,
    }
    /// A summary of one room, counting only messages up to a given time.
    RoomHello {
        /// The answerer's handle for the room.
        handle: u32,
        /// The session's upper end: later messages do not count.
        upper: Timestamp,
        /// How many messages the asker holds up to the upper end.
        count: u64,
        /// The fingerprint of these messages.
        root: Fingerprint,
    }
    /// The answer to a [`Hello`].
    Greeting {
        /// The answerer's raw clock, in milliseconds since 1970.
        clock: u64,
        /// One answer per room, in the order of the request.
        rooms: List<RoomGreeting, MAX_HELLO_ROOMS>,
    }
    /// How the answerer's set differs from the asker's.
    Difference {
        /// How many messages the answerer holds up to the upper end.
        count: u64,
        /// The fingerprint of these messages.
        root: Fingerprint,
        /// How many later messages the answerer holds.
        later: u64,
        /// If the asker's set is a prefix of the answerer's, the newest of the messages that the asker lacks.
        tail: Option<Tail>,
    }
    /// The newest messages of a range.
    Tail {
        /// Concatenated messages in ascending order.
        messages: Blob<MAX_TAIL>,
        /// See [`Page::cuts`].
        cuts: List<Key, MAX_CUTS>,
    }
    /// Asks where two sets differ.
    Nodes {
        /// The answerer's handle for the room.
        handle: u32,
        /// The session's upper end.
        upper: Timestamp,
        /// The session's nonce.
        nonce: u64,
        /// Regions in which the sets are known to differ, with the asker's hashes in them.
        items: List<Region, MAX_NODE_ITEMS>,
    }
    /// A region in which the asker has an inner node.
    Region {
        /// The prefix shared by all keys of the region.
        region: Prefix,
        /// The asker's node in the region.
        branch: Branch,
    }
    /// An inner node on the wire.
    Branch {
        /// The node's prefix.
        prefix: Prefix,
        /// Bit n is set if the node has a child for digit n.
        children: u16,
        /// The children's short hashes, concatenated by ascending digit.
        hashes: Blob<{ 16 * SHORT_LEN }>,
    }
    /// The answer to [`Nodes`].
    Summaries {
        /// How many of the regions are answered, counted from the first.
        done: u32,
        /// What the answerer holds in the regions that differ.
        summaries: List<Summary, MAX_SUMMARIES>,
    }
    /// Asks for messages.
    Fetch {
        /// The answerer's handle for the room.
        handle: u32,
        /// The session's upper end.
        upper: Timestamp,
        /// The session's nonce.
        nonce: u64,
        /// The requested messages, the most wanted first.
        items: List<Wanted, MAX_FETCH_ITEMS>,
    }
    /// A range of keys, and a filter that selects messages in it. All conditions must hold.
    Range {
        /// The prefix shared by all keys of the range.
        region: Prefix,
        /// The least key of the range.
        from: Option<Key>,
        /// The end of the range, exclusive.
        below: Option<Key>,
        /// Which messages of the range are meant.
        filter: Filter,
    }
    /// The answer to a [`Fetch`].
    Page {
        /// How many items are answered in full, counted from the first. The next one may be answered in part.
        done: u32,
        /// Concatenated messages, ascending within each item.
        messages: Blob<MAX_PAGE>,
        /// Divides the rest of the item that is answered in part. The rest lies below the first cut. The other cuts, in
        /// descending order, divide it into ranges of similar size that can be fetched in parallel.
        cuts: List<Key, MAX_CUTS>,
        /// Which exceptions the answerer lacks. One bit for each short hash in the [`Filter::Except`] lists of the
        /// items answered in full, list after list, the first in the lowest bit of the first byte. A bit is set if the
        /// answerer holds no such message.
        lacks: Blob<{ MAX_FRAME / 64 }>,
    }
    /// Delivers messages that the answerer lacks.
    Offer {
        /// The answerer's handle for the room.
        handle: u32,
        /// Concatenated messages.
        messages: Blob<MAX_PAGE>,
    }
    /// Asks for receipts: which messages the answerer has on disk.
    Have {
        /// The answerer's handle for the room.
        handle: u32,
        /// The keys asked about.
        keys: List<Key, MAX_HAVE_KEYS>,
    }
}

/// The answer to a hello, for one room.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum RoomGreeting {
    /// Both sides hold the same messages up to the upper end. The number counts the answerer's later messages.
    Equal(u64),
    /// The sets differ up to the upper end.
    Differs(Difference),
    /// The answerer refuses to answer for this room.
    Refused(Refusal),
}

/// What the answerer holds in a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Summary {
    /// A leaf, which may be empty: the short hashes of its keys.
    Keys(Prefix, Blob<MAX_SHORTS>),
    /// An inner node, since there are more keys than a leaf holds.
    Branch(Prefix, Branch),
}

/// An item of a [`Fetch`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Wanted {
    /// One message, by its key.
    Key(Key),
    /// Messages in a range.
    Range(Range),
}

/// Selects messages of a range by their short hashes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Filter {
    /// All messages except those listed.
    Except(Blob<MAX_SHORTS>),
    /// Only the listed messages.
    Only(Blob<MAX_SHORTS>),
}

/// A keyed hash that proves knowledge of a room id.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Proof(pub [u8; 32]);

impl fmt::Debug for Proof {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Proof(..)")
    }
}

impl Serialize for Proof {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Proof {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        deserialize_array(d).map(Self)
    }
}

/// A byte string of at most `MAX` bytes.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Blob<const MAX: usize>(Vec<u8>);

impl<const MAX: usize> Blob<MAX> {
    /// Returns the blob, or `None` if there are more than `MAX` bytes.
    pub fn new(bytes: Vec<u8>) -> Option<Self> {
        (bytes.len() <= MAX).then_some(Self(bytes))
    }

    /// Cuts the bytes off at the limit.
    pub fn cut(mut bytes: Vec<u8>) -> Self {
        bytes.truncate(MAX);
        Self(bytes)
    }

    /// Returns the bytes.
    pub fn into_inner(self) -> Vec<u8> {
        self.0
    }
}

impl<const MAX: usize> Deref for Blob<MAX> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl<const MAX: usize> fmt::Debug for Blob<MAX> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes", self.0.len())
    }
}

impl<const MAX: usize> Serialize for Blob<MAX> {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_bytes(&self.0)
    }
}

impl<'de, const MAX: usize> Deserialize<'de> for Blob<MAX> {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Visitor<const MAX: usize>;

        impl<const MAX: usize> de::Visitor<'_> for Visitor<MAX> {
            type Value = Vec<u8>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "a byte string of at most {MAX} bytes")
            }

            fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
                self.visit_byte_buf(bytes.to_vec())
            }

            fn visit_byte_buf<E: de::Error>(self, bytes: Vec<u8>) -> Result<Vec<u8>, E> {
                if bytes.len() > MAX { Err(E::invalid_length(bytes.len(), &self)) } else { Ok(bytes) }
            }
        }
        d.deserialize_byte_buf(Visitor::<MAX>).map(Self)
    }
}

/// A list of at most `MAX` items.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct List<T, const MAX: usize>(Vec<T>);

impl<T, const MAX: usize> List<T, MAX> {
    /// Cuts the items off at the limit.
    pub fn cut(mut items: Vec<T>) -> Self {
        items.truncate(MAX);
        Self(items)
    }

    /// Returns the items.
    pub fn into_inner(self) -> Vec<T> {
        self.0
    }
}

impl<T, const MAX: usize> Default for List<T, MAX> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T, const MAX: usize> Deref for List<T, MAX> {
    type Target = [T];

    fn deref(&self) -> &[T] {
        &self.0
    }
}

impl<T: Serialize, const MAX: usize> Serialize for List<T, MAX> {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(s)
    }
}

impl<'de, T: Deserialize<'de>, const MAX: usize> Deserialize<'de> for List<T, MAX> {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        struct Visitor<T, const MAX: usize>(PhantomData<T>);

        impl<'de, T: Deserialize<'de>, const MAX: usize> de::Visitor<'de> for Visitor<T, MAX> {
            type Value = Vec<T>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                write!(f, "a list of at most {MAX} items")
            }

            fn visit_seq<A: de::SeqAccess<'de>>(self, mut seq: A) -> Result<Vec<T>, A::Error> {
                // The sender may announce any length, so memory is allocated only as items arrive.
                let mut items = Vec::new();
                while let Some(item) = seq.next_element()? {
                    if items.len() == MAX {
                        return Err(de::Error::invalid_length(MAX + 1, &self));
                    }
                    items.push(item);
                }
                Ok(items)
            }
        }
        d.deserialize_seq(Visitor::<T, MAX>(PhantomData)).map(Self)
    }
}
