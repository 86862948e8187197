//! Messages that a liar makes. Each follows the format, but none is what an honest author would write.
//!
//! A *voucher* is a signed message that names another as `prev`. If both have one author, the other needs no valid signature.
//!
//! Messages are returned encoded. A draft that breaks the format gives no bytes.

use distchat_crdt::{AuthorId, Draft, Key, MessageId, RoomId, Signature, Signer, Timestamp, kind};

use super::{cheap::Author, random::Random};

/// How many messages with similar ids are made at once.
const SIMILAR_IDS: usize = 24;
/// How many leading bits their ids have in common.
const COMMON_BITS: u32 = 4;

/// Writes messages in a liar's name.
#[derive(Debug)]
pub(crate) struct Forge {
    author: Author,
    /// The sequence number and the `prev` of the next message.
    seq: u64,
    prev: Option<Key>,
    /// Counts the drafts, so that each has its own text.
    made: u64,
}

/// Signs in any name, with an invalid signature.
pub(crate) struct Unsigned(pub(crate) AuthorId);

impl Signer for Unsigned {
    fn author(&self) -> AuthorId {
        self.0
    }

    fn sign(&self, _: &[u8]) -> Signature {
        Signature([7; 64])
    }
}

impl Forge {
    pub(crate) fn new(author: Author) -> Self {
        Self { author, seq: 0, prev: None, made: 0 }
    }

    fn draft(&mut self, room: RoomId, time: Timestamp) -> Draft {
        self.made += 1;
        let time = Timestamp(time.0.clamp(1, Timestamp::MAX.0));
        // A message must be later than its `prev`, so an earlier one begins a new chain.
        let prev = self.prev.filter(|prev| prev.time < time);
        let seq = if prev.is_some() { self.seq } else { 0 };
        let body = format!("lie {} of {}", self.made, self.author.0).into_bytes();
        Draft { room, seq, time, prev, seen: Vec::new(), kind: kind::TEXT, body }
    }

    /// Signs a draft. The next draft continues it.
    fn sign(&mut self, draft: &Draft) -> Vec<u8> {
        let Ok(message) = draft.sign(&self.author) else { return Vec::new() };
        self.prev = Some(message.key());
        self.seq = draft.seq + 1;
        message.bytes().to_vec()
    }

    /// Returns two messages for the same place in the author's chain.
    pub(crate) fn two_under_one_number(&mut self, room: RoomId, now: Timestamp) -> [Vec<u8>; 2] {
        let one = self.draft(room, now);
        let two = Draft { body: b"the other".to_vec(), ..one.clone() };
        let two = two.sign(&self.author).map(|message| message.bytes().to_vec()).unwrap_or_default();
        [self.sign(&one), two]
    }

    /// Returns a message that refers to messages that nobody wrote.
    pub(crate) fn with_made_up_refs(&mut self, room: RoomId, now: Timestamp, random: &mut Random) -> Vec<u8> {
        let mut made_up =
            || Key { time: Timestamp(random.between(1, now.0.max(2) - 1)), id: MessageId(random.bytes()) };
        let mut draft = self.draft(room, now);
        for _ in 0..8 {
            draft.seen.push(made_up());
        }
        draft.seen.sort_unstable();
        // Every other message has a made-up `prev`, too.
        if draft.seq % 2 == 1 {
            draft.prev = Some(made_up());
        }
        self.sign(&draft)
    }

    /// Returns a message without a valid signature, in this `name` or else in the liar's own, and a voucher for it
    /// by the liar.
    pub(crate) fn unsigned_and_voucher(
        &mut self,
        room: RoomId,
        now: Timestamp,
        name: Option<AuthorId>,
    ) -> [Vec<u8>; 2] {
        let draft = self.draft(room, now);
        let author = name.unwrap_or_else(|| self.author.author());
        let Ok(unsigned) = draft.sign(&Unsigned(author)) else { return Default::default() };
        let mut voucher = self.draft(room, Timestamp(unsigned.time().0 + 1));
        voucher.prev = Some(unsigned.key());
        voucher.seq = unsigned.seq() + 1;
        [unsigned.bytes().to_vec(), self.sign(&voucher)]
    }

    /// Returns some messages without valid signatures, each of which continues the one before, and one of a later time
    /// that vouches for all of them.
    pub(crate) fn chain_and_voucher(&mut self, room: RoomId, now: Timestamp, later: Timestamp) -> [Vec<u8>; 2] {
        let mut chain = Vec::new();
        let mut last = None;
        for n in 0..4 {
            let mut draft = self.draft(room, Timestamp(now.0.saturating_add(n)));
            if let Some((key, seq)) = last {
                draft.prev = Some(key);
                draft.seq = seq;
            }
            let Ok(unsigned) = draft.sign(&Unsigned(self.author.author())) else { return Default::default() };
            last = Some((unsigned.key(), unsigned.seq() + 1));
            chain.extend_from_slice(unsigned.bytes());
        }
        let mut voucher = self.draft(room, later);
        if let Some((key, seq)) = last {
            voucher.prev = Some(key);
            voucher.seq = seq;
        }
        // The voucher does not become `self.prev`, because a message of the present cannot follow one from the future.
        let voucher = voucher.sign(&self.author).map(|message| message.bytes().to_vec()).unwrap_or_default();
        [chain, voucher]
    }

    /// Returns a message with this time.
    pub(crate) fn dated(&mut self, room: RoomId, time: Timestamp) -> Vec<u8> {
        let draft = self.draft(room, time);
        self.sign(&draft)
    }

    /// Returns messages of the same time with similar ids, so that their keys crowd one place of the tree.
    pub(crate) fn with_similar_ids(&mut self, room: RoomId, now: Timestamp, random: &mut Random) -> Vec<u8> {
        let mut frame = Vec::new();
        let nonce: u64 = random.between(0, u64::MAX - 1_000_000);
        let mut found = 0;
        // Twice as many attempts as are needed on average.
        for n in 0..SIMILAR_IDS as u64 * (1 << COMMON_BITS) * 2 {
            let body = (nonce + n).to_be_bytes().to_vec();
            let draft = Draft { room, seq: 0, time: now, prev: None, seen: Vec::new(), kind: kind::TEXT, body };
            let Ok(message) = draft.sign(&self.author) else { continue };
            if message.id().0[0] >> (8 - COMMON_BITS) == 0 {
                frame.extend_from_slice(message.bytes());
                found += 1;
                if found == SIMILAR_IDS {
                    break;
                }
            }
        }
        frame
    }
}
