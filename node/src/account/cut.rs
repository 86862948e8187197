//! The cut: which messages of an earlier room its successor shows. PROTOCOL.md specifies the bytes.
//!
//! The invariant: the answer depends only on messages, and not on when they arrived. So all members see the same.
//!
//! A cut lists *tips*: the last messages of each author that the mover had at the time of the move.
//! A [`Mark`] is the hash by which a cut names its room or period. A *farewell* is a text in the old room that tells
//! those who stay behind of the move.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use distchat_crdt::{AuthorId, KEY_LEN, Key, Timestamp};

use super::names::Mark;
use crate::model::kinds::AuthorTip;

/// An encoded tip is an author, a message's key and its sequence number.
const TIP_LEN: usize = size_of::<AuthorId>() + KEY_LEN + size_of::<u64>();
const TIPS_PER_MESSAGE: usize = 128;
/// How many messages a cut has at most. A room with more authors moves without one.
pub(crate) const MAX_MESSAGES: usize = 24;
/// How the text begins that tells those outside of a team where a room continues.
pub(crate) const FAREWELL: &str = "This room continues as ";
/// How the farewells begin that histories have after a move to a successor. They are only read.
const MOVED_ON: &str = "I have moved on to a new room, and no longer write here.";
const MOVED_ON_WITHOUT: &str = "I have moved on to a new room without ";

/// Returns the bodies of the cut of one room or period. There is at least one.
pub(crate) fn bodies(part: &Mark, tips: &[AuthorTip]) -> Vec<Vec<u8>> {
    if tips.is_empty() {
        return vec![part.to_vec()];
    }
    tips.chunks(TIPS_PER_MESSAGE).map(|chunk| encode(part, chunk)).collect()
}

fn encode(part: &Mark, tips: &[AuthorTip]) -> Vec<u8> {
    let mut body = part.to_vec();
    for tip in tips {
        body.extend_from_slice(&tip.author.0);
        body.extend_from_slice(&tip.key.to_bytes());
        body.extend_from_slice(&tip.seq.to_be_bytes());
    }
    body
}

/// Returns `None` if the body is about another part, or is malformed.
fn decode(body: &[u8], part: &Mark) -> Option<Vec<AuthorTip>> {
    let (tips, rest) = body.strip_prefix(part)?.as_chunks::<TIP_LEN>();
    if !rest.is_empty() {
        return None;
    }
    tips.iter().map(decode_tip).collect()
}

fn decode_tip(bytes: &[u8; TIP_LEN]) -> Option<AuthorTip> {
    let (author, rest) = bytes.split_first_chunk()?;
    let key = Key::from_bytes(rest.first_chunk()?);
    let seq = u64::from_be_bytes(*rest.last_chunk()?);
    Some(AuthorTip { author: AuthorId(*author), key, seq })
}

fn is_farewell(body: &[u8]) -> bool {
    [FAREWELL, MOVED_ON, MOVED_ON_WITHOUT].iter().any(|start| body.starts_with(start.as_bytes()))
}

/// The cut of one room or period.
#[derive(Debug)]
pub(crate) struct Cut {
    pub(crate) time: Timestamp,
    pub(crate) tips: BTreeMap<AuthorId, Vec<AuthorTip>>,
    /// For an author whose messages form several branches: all messages that precede their tips. For any other author,
    /// the sequence number tells what precedes a tip.
    pub(crate) ancestors: BTreeMap<AuthorId, Arc<BTreeSet<Key>>>,
    /// When each author has followed the move. This stays empty for a public room, which remains in use.
    pub(crate) followed: BTreeMap<AuthorId, Timestamp>,
}

impl Cut {
    /// Reads a cut from the successor's messages, which must be in order. `part` is the `room` itself, or one of its
    /// periods.
    ///
    /// Whoever has first posted a cut of `room` is the mover. The cuts of other authors are ignored.
    pub(crate) fn read(messages: &[(Key, AuthorId, &[u8])], room: &Mark, part: &Mark) -> Option<Self> {
        let (key, mover, _) = messages.iter().find(|(.., body)| decode(body, room).is_some())?;
        let mut tips = BTreeMap::<_, Vec<_>>::new();
        for (_, author, body) in messages {
            if author != mover {
                continue;
            }
            for tip in decode(body, part).unwrap_or_default() {
                tips.entry(tip.author).or_default().push(tip);
            }
        }
        Some(Self { time: key.time, tips, ancestors: BTreeMap::new(), followed: BTreeMap::new() })
    }

    /// Whether the mover had a message when they moved.
    fn has(&self, author: AuthorId, key: Key, seq: u64) -> bool {
        match self.ancestors.get(&author) {
            Some(ancestors) => ancestors.contains(&key),
            None => self.tips.get(&author).is_some_and(|tips| tips.iter().any(|tip| key <= tip.key && seq <= tip.seq)),
        }
    }

    /// Whether the mover had a message, or its author wrote it before following the move.
    pub(crate) fn counts(&self, author: AuthorId, key: Key, seq: u64) -> bool {
        self.has(author, key, seq) || self.followed.get(&author).is_some_and(|followed| key.time < *followed)
    }

    /// Like [`Self::counts`], but hides a farewell that came after the cut. Its date may lie before the move, as the old
    /// room's clock may be slow, so it is recognised by its text.
    pub(crate) fn shows(&self, author: AuthorId, key: Key, seq: u64, body: &[u8]) -> bool {
        self.has(author, key, seq) || (self.counts(author, key, seq) && !is_farewell(body))
    }

    /// Whether a message was written after the move, where those who were removed can read it.
    pub(crate) fn exposes(&self, author: AuthorId, key: Key, seq: u64) -> bool {
        key.time > self.time && !self.has(author, key, seq)
    }

    /// Returns the time after which no message counts.
    pub(crate) fn end(&self) -> Timestamp {
        let tips = self.tips.values().flatten().map(|tip| tip.key.time);
        tips.chain(self.followed.values().copied()).fold(self.time, Ord::max).min(Timestamp::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cut_bounds_who_stays_behind_and_a_follower_counts_until_they_follow() {
        let [ann, bob, eve] = [1, 2, 3].map(|byte| AuthorId([byte; 32]));
        let at = |ms| Key::last_of(Timestamp::from_millis(ms));
        let room = [7; 32];
        let body = |ms| bodies(&room, &[bob, eve].map(|author| AuthorTip { author, key: at(ms), seq: 4 })).concat();
        let first = body(10);
        let other = body(99);
        assert_eq!(first[..64], [room, bob.0].concat());
        assert!(Cut::read(&[(at(20), ann, &first[..first.len() - 1])], &room, &room).is_none());

        let mut cut = Cut::read(&[(at(20), ann, &first), (at(21), bob, &other)], &room, &room).unwrap();
        cut.followed.insert(bob, at(40).time);
        let counts = |author| [(10, 4), (9, 5), (30, 4), (50, 6)].map(|(ms, seq)| cut.counts(author, at(ms), seq));
        assert_eq!([counts(eve), counts(bob)], [[true, false, false, false], [true, true, true, false]]);
        assert_eq!([15, 30].map(|ms| cut.exposes(bob, at(ms), 5)), [false, true]);
        assert!(cut.shows(bob, at(15), 5, b"hi"));
        for farewell in [FAREWELL, MOVED_ON, MOVED_ON_WITHOUT] {
            assert!(!cut.shows(bob, at(15), 5, farewell.as_bytes()), "{farewell}");
        }
        cut.ancestors.insert(eve, Arc::new([at(10)].into()));
        assert!(!cut.counts(eve, at(9), 3), "a fork with an old date");
    }
}
