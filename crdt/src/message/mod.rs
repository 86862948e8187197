//! The message, and the one encoding it has for ever.
//!
//! The author encodes a message once. From then on it is sent, stored, hashed and compared as those bytes. PROTOCOL.md
//! specifies the encoding byte by byte.

mod erasure;
mod ids;

use std::{fmt, sync::Arc};

use thiserror::Error;

use crate::{
    AuthorId, CborError, Key, MessageId, RoomId, Signature, Timestamp,
    cbor::{CborReader, CborWriter},
    sign::Signer,
};

/// The longest body, in bytes.
pub const MAX_BODY: usize = 16 * 1024;
/// How many heads a message can refer to in `seen`, besides its author's previous message.
pub const MAX_SEEN: usize = 8;
/// The longest possible message, in bytes: every field at its longest. The terms are the array's head, version, room,
/// author, `seq`, time, `prev`, `seen`, kind, body and signature.
pub const MAX_MESSAGE: usize =
    1 + 1 + 34 + 34 + 9 + 9 + MAX_REF_LEN + (1 + MAX_SEEN * MAX_REF_LEN) + 5 + (3 + MAX_BODY) + SIGNATURE_ITEM;
/// The shortest possible message, in bytes: every field at its shortest.
pub const MIN_MESSAGE: usize = 1 + 1 + 34 + 34 + 1 + 1 + 1 + 1 + 1 + 1 + SIGNATURE_ITEM;

/// Sequence numbers stay below this limit, so that one more always fits in a signed 64-bit integer.
pub const SEQ_LIMIT: u64 = (1 << 63) - 1;
/// The version of the format in which messages are written.
pub const VERSION: u64 = 2;
/// This format has the same bytes, and other ids. Its messages cannot be erased.
const FIRST_VERSION: u64 = 1;

/// The longest encoded reference, and the signature with its CBOR head, in bytes.
const MAX_REF_LEN: usize = 1 + 9 + 34;
const SIGNATURE_ITEM: usize = 2 + size_of::<Signature>();
/// The offsets of the room and the author, which are the same in every message. The array's head and the version take
/// one byte each, and the head of an id takes two.
const ROOM_AT: usize = 1 + 1 + 2;
const AUTHOR_AT: usize = ROOM_AT + 32 + 2;

const FIELDS: u64 = 10;
/// How many messages are hashed together at most.
const HASH_BATCH: usize = 128;
/// A guess at the length of a message, for reserving memory.
const TYPICAL_MESSAGE: usize = 256;
const SIGN_TAG: &[u8] = b"distchat/1/message\0";

/// Why bytes are not a well-formed message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub enum DecodeError {
    /// Not the canonical CBOR of a message.
    #[error("not a canonical message: {0}")]
    Cbor(#[from] CborError),
    /// Not an array of ten fields.
    #[error("a message has {FIELDS} fields, not {0}")]
    Fields(u64),
    /// Another version of the format.
    #[error("message version {0}, but this program supports only {FIRST_VERSION} and {VERSION}")]
    Version(u64),
    /// A field beyond its limit.
    #[error("{0} exceeds its limit")]
    Limit(&'static str),
    /// `prev` is present although `seq` is 0, or missing although `seq` is not 0.
    #[error("prev must be null exactly when seq is 0")]
    PrevAndSeq,
    /// `seen` is not strictly ascending, or repeats `prev`.
    #[error("seen must be strictly ascending and not contain prev")]
    SeenOrder,
    /// A reference to a message that is not older than this one.
    #[error("a message must be later than those it refers to")]
    TimeOfRef,
    /// Extra bytes after the message.
    #[error("{0} extra bytes after the message")]
    Trailing(usize),
}

/// A well-formed message. Whether it is authentic is a separate question, which [`crate::Room`] decides.
///
/// Cloning is cheap: the content is shared.
#[derive(Clone)]
pub struct Message(Arc<DecodedMessage>);

struct DecodedMessage {
    bytes: Box<[u8]>,
    key: Key,
    seq: u64,
    prev: Option<Key>,
    seen: SeenKeys,
    kind: u32,
    body_at: usize,
    is_stand_in: bool,
}

/// The references in `seen`. In a chat nearly every message has one or none, which needs no heap allocation of
/// its own.
enum SeenKeys {
    One([Key; 1]),
    Many(Box<[Key]>),
}

impl SeenKeys {
    fn as_slice(&self) -> &[Key] {
        match self {
            Self::One(one) => one,
            Self::Many(many) => many,
        }
    }
}

/// The fields of a message that come before its body.
struct Head<'a> {
    bytes: &'a [u8],
    version: u64,
    time: Timestamp,
    seq: u64,
    prev: Option<Key>,
    seen: SeenKeys,
    kind: u32,
}

/// A well-formed message whose id is not computed yet.
struct Parsed<'a> {
    bytes: &'a [u8],
    head: Head<'a>,
    body: &'a [u8],
}

impl<'a> Head<'a> {
    /// Reads the head at the front of the input, where the reader must stand.
    fn read(input: &'a [u8], reader: &mut CborReader<'a>) -> Result<Self, DecodeError> {
        let fields = reader.array()?;
        if fields != FIELDS {
            return Err(DecodeError::Fields(fields));
        }
        let version = reader.uint()?;
        if !(FIRST_VERSION..=VERSION).contains(&version) {
            return Err(DecodeError::Version(version));
        }
        // Skip the room and the author, which are read on demand from their fixed offsets.
        reader.fixed::<32>()?;
        reader.fixed::<32>()?;
        let seq = reader.uint()?;
        if seq >= SEQ_LIMIT {
            return Err(DecodeError::Limit("seq"));
        }
        let time = read_time(reader)?;
        let prev = if reader.take_null() { None } else { Some(read_ref(reader)?) };
        let begins_chain = seq == 0;
        if prev.is_none() != begins_chain {
            return Err(DecodeError::PrevAndSeq);
        }
        let seen = read_seen(reader, prev)?;
        if prev.iter().chain(seen.as_slice()).any(|key| key.time >= time) {
            return Err(DecodeError::TimeOfRef);
        }
        let kind = u32::try_from(reader.uint()?).map_err(|_| DecodeError::Limit("kind"))?;
        Ok(Self { bytes: &input[..reader.position()], version, time, seq, prev, seen, kind })
    }
}

impl<'a> Parsed<'a> {
    /// Reads the message at the front of the input. Returns it and the remaining bytes.
    fn first(input: &'a [u8]) -> Result<(Self, &'a [u8]), DecodeError> {
        let mut reader = CborReader::new(input);
        let head = Head::read(input, &mut reader)?;
        let body_len = usize::try_from(reader.bytes_len()?).unwrap_or(usize::MAX);
        if body_len > MAX_BODY {
            return Err(DecodeError::Limit("body"));
        }
        let body = reader.take(body_len)?;
        // Skip the signature.
        reader.fixed::<64>()?;
        let (bytes, rest) = input.split_at(reader.position());
        Ok((Self { bytes, head, body }, rest))
    }

    /// Reads a message that must fill the whole input.
    fn whole(input: &'a [u8]) -> Result<Self, DecodeError> {
        let (message, rest) = Self::first(input)?;
        if rest.is_empty() { Ok(message) } else { Err(DecodeError::Trailing(rest.len())) }
    }

    fn with_id(self, id: MessageId) -> Message {
        let Head { time, seq, prev, seen, kind, .. } = self.head;
        let key = Key { time, id };
        let body_at = self.bytes.len() - SIGNATURE_ITEM - self.body.len();
        let bytes = self.bytes.into();
        Message(Arc::new(DecodedMessage { bytes, key, seq, prev, seen, kind, body_at, is_stand_in: false }))
    }
}

impl Message {
    /// Decodes bytes that hold one message and nothing else.
    ///
    /// # Errors
    /// If the bytes are not a well-formed message; the error says which rule they break. Limits are checked before
    /// anything is allocated.
    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (message, rest) = Self::decode_first(bytes)?;
        if rest.is_empty() { Ok(message) } else { Err(DecodeError::Trailing(rest.len())) }
    }

    /// Decodes any number of concatenated messages.
    ///
    /// # Errors
    /// If any of the messages is not well-formed. Then all are refused, because one peer put them together and is
    /// responsible for all of them.
    pub fn decode_all(mut bytes: &[u8]) -> Result<Vec<Self>, DecodeError> {
        // Hashing is most of the cost of decoding, and cheaper for many messages at once. But more than `HASH_BATCH` would
        // no longer fit in the processor's cache.
        let mut messages = Vec::with_capacity(bytes.len() / TYPICAL_MESSAGE);
        let mut parsed = Vec::with_capacity(HASH_BATCH);
        while !bytes.is_empty() {
            while !bytes.is_empty() && parsed.len() < HASH_BATCH {
                let (first, rest) = Parsed::first(bytes)?;
                parsed.push(first);
                bytes = rest;
            }
            let ids = ids::of_all(&parsed.iter().collect::<Vec<_>>());
            messages.extend(parsed.drain(..).zip(ids).map(|(message, id)| message.with_id(id)));
        }
        Ok(messages)
    }

    /// Decodes separate messages, each like [`Message::decode`], and returns the results in the same order.
    pub fn decode_each<B: AsRef<[u8]>>(items: &[B]) -> Vec<Result<Self, DecodeError>> {
        let mut decoded = Vec::with_capacity(items.len());
        for group in items.chunks(HASH_BATCH) {
            let parsed: Vec<_> = group.iter().map(|item| Parsed::whole(item.as_ref())).collect();
            let mut ids = ids::of_all(&parsed.iter().flatten().collect::<Vec<_>>()).into_iter();
            decoded.extend(parsed.into_iter().map(|message| {
                let message = message?;
                // There is one id for each well-formed message, so the fallback never runs.
                let id = ids.next().unwrap_or_else(|| message.id());
                Ok(message.with_id(id))
            }));
        }
        decoded
    }

    /// Decodes the message at the front of the input. Returns it and the remaining bytes.
    ///
    /// # Errors
    /// As for [`Message::decode`], except that other bytes may follow the message.
    pub fn decode_first(input: &[u8]) -> Result<(Self, &[u8]), DecodeError> {
        let (parsed, rest) = Parsed::first(input)?;
        let id = parsed.id();
        Ok((parsed.with_id(id), rest))
    }

    /// Whether these bytes begin as a message does. This finds messages in a damaged file.
    pub fn may_begin(bytes: &[u8]) -> bool {
        // An array of ten, the version, and the length of the room's id.
        matches!(bytes, [0x8a, 1 | 2, 0x58, 0x20, ..])
    }

    /// Returns the whole encoded message, including the signature.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// Returns the message's place in the room's order, by which other messages refer to it.
    pub fn key(&self) -> Key {
        self.0.key
    }

    /// Returns the key by reference, without copying it.
    pub(crate) fn key_ref(&self) -> &Key {
        &self.0.key
    }

    /// Returns the message's id, a hash that depends on all its bytes.
    pub fn id(&self) -> MessageId {
        self.0.key.id
    }

    /// Returns the time that the author gave the message.
    pub fn time(&self) -> Timestamp {
        self.0.key.time
    }

    /// Returns the room that the message belongs to.
    pub fn room(&self) -> RoomId {
        RoomId(self.field(ROOM_AT))
    }

    /// Returns the author that the message names. Decoding does not check whether this is true.
    pub fn author(&self) -> AuthorId {
        AuthorId(self.field(AUTHOR_AT))
    }

    /// Returns the message's sequence number: how many messages precede it on its branch of the author's chain in the room.
    pub fn seq(&self) -> u64 {
        self.0.seq
    }

    /// Returns the key of the author's previous message.
    pub fn prev(&self) -> Option<Key> {
        self.0.prev
    }

    /// Returns the other heads that the author held: messages of other authors, or of the author's other branches.
    pub fn seen(&self) -> &[Key] {
        self.0.seen.as_slice()
    }

    /// Returns all references: `prev`, then `seen`.
    pub fn refs(&self) -> impl Iterator<Item = Key> + '_ {
        self.0.prev.into_iter().chain(self.seen().iter().copied())
    }

    /// Returns the message's kind, which says what the body means; see [`crate::kind`].
    pub fn kind(&self) -> u32 {
        self.0.kind
    }

    /// Returns the body as raw bytes.
    pub fn body(&self) -> &[u8] {
        let end = self.0.bytes.len() - SIGNATURE_ITEM;
        self.0.bytes.get(self.0.body_at..end).unwrap_or_default()
    }

    /// Returns the offset of the body in [`Message::bytes`]. Only the encoded signature, of 66 bytes, follows the body.
    pub fn body_at(&self) -> usize {
        self.0.body_at
    }

    /// Returns the author's signature.
    pub fn signature(&self) -> Signature {
        Signature(self.field(self.0.bytes.len() - size_of::<Signature>()))
    }

    /// Returns the bytes that the signature covers: a domain tag, and all bytes before the signature.
    pub fn signed_bytes(&self) -> Vec<u8> {
        let end = self.0.bytes.len() - SIGNATURE_ITEM;
        signed_bytes(self.0.bytes.get(..end).unwrap_or_default())
    }

    fn field<const N: usize>(&self, at: usize) -> [u8; N] {
        // Decoding has checked that the message has this field.
        self.0.bytes.get(at..at + N).and_then(|field| field.try_into().ok()).unwrap_or([0; N])
    }
}

impl PartialEq for Message {
    fn eq(&self, other: &Self) -> bool {
        self.0.key == other.0.key
    }
}

impl Eq for Message {}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Message")
            .field("key", &self.key())
            .field("author", &self.author())
            .field("seq", &self.seq())
            .field("prev", &self.prev())
            .field("seen", &self.seen())
            .field("kind", &self.kind())
            .field("body", &String::from_utf8_lossy(self.body()))
            .finish()
    }
}

fn signed_bytes(unsigned: &[u8]) -> Vec<u8> {
    [SIGN_TAG, unsigned].concat()
}

fn read_time(reader: &mut CborReader<'_>) -> Result<Timestamp, DecodeError> {
    let time = Timestamp(reader.uint()?);
    if time.0 == 0 || time > Timestamp::MAX { Err(DecodeError::Limit("time")) } else { Ok(time) }
}

fn read_ref(reader: &mut CborReader<'_>) -> Result<Key, DecodeError> {
    if reader.array()? != 2 {
        return Err(CborError::UnexpectedType.into());
    }
    Ok(Key { time: read_time(reader)?, id: MessageId(reader.fixed()?) })
}

fn read_seen(reader: &mut CborReader<'_>, prev: Option<Key>) -> Result<SeenKeys, DecodeError> {
    let count = reader.array()?;
    if count > MAX_SEEN as u64 {
        return Err(DecodeError::Limit("seen"));
    }
    if count == 1 {
        let key = read_ref(reader)?;
        return if prev == Some(key) { Err(DecodeError::SeenOrder) } else { Ok(SeenKeys::One([key])) };
    }
    let mut seen: Vec<Key> = Vec::new();
    for _ in 0..count {
        let key = read_ref(reader)?;
        if prev == Some(key) || seen.last().is_some_and(|last| *last >= key) {
            return Err(DecodeError::SeenOrder);
        }
        seen.push(key);
    }
    Ok(SeenKeys::Many(seen.into_boxed_slice()))
}

/// A message that is not signed yet. [`crate::Room::sign`] also determines its place in the room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    /// The room that the message is for.
    pub room: RoomId,
    /// See [`Message::seq`].
    pub seq: u64,
    /// See [`Message::time`].
    pub time: Timestamp,
    /// See [`Message::prev`].
    pub prev: Option<Key>,
    /// See [`Message::seen`].
    pub seen: Vec<Key>,
    /// See [`Message::kind`].
    pub kind: u32,
    /// See [`Message::body`].
    pub body: Vec<u8>,
}

impl Draft {
    /// Encodes and signs the message.
    ///
    /// # Errors
    /// If the draft breaks a rule of the format. So nobody can sign a message that others would refuse.
    pub fn sign(&self, signer: &dyn Signer) -> Result<Message, DecodeError> {
        let references_len = (self.seen.len() + 1) * MAX_REF_LEN;
        let spare_for_long_numbers = 16;
        let capacity = MIN_MESSAGE + self.body.len() + references_len + spare_for_long_numbers;
        let mut writer = CborWriter(Vec::with_capacity(capacity));
        writer.array(FIELDS as usize);
        writer.uint(VERSION);
        writer.bytes(&self.room.0);
        writer.bytes(&signer.author().0);
        writer.uint(self.seq);
        writer.uint(self.time.0);
        match &self.prev {
            Some(key) => write_ref(&mut writer, key),
            None => writer.null(),
        }
        writer.array(self.seen.len());
        for key in &self.seen {
            write_ref(&mut writer, key);
        }
        writer.uint(self.kind.into());
        writer.bytes(&self.body);
        let signature = signer.sign(&signed_bytes(&writer.0));
        writer.bytes(&signature.0);
        Message::decode(&writer.0)
    }
}

fn write_ref(writer: &mut CborWriter, key: &Key) {
    writer.array(2);
    writer.uint(key.time.0);
    writer.bytes(&key.id.0);
}
