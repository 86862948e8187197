//! The messages that a session offers, because the peer was found to lack them.

use std::{cmp::Reverse, collections::VecDeque};

use super::{MAX_PAGE, replica::Gain, session::Abort};
use crate::{Key, MAX_MESSAGE, MIN_MESSAGE, Room, plant::Bug};

/// How many keys one offer covers at most: enough to fill a page with messages of 1/64 of the greatest length.
pub(super) const MAX_OFFER_KEYS: usize = MAX_PAGE / MAX_MESSAGE * 64;
/// After how many bytes offers are judged: if the peer has taken less than half of their messages, nothing more is
/// offered. A smaller sample would prove nothing, because gossip may just have brought the peer all of it.
const SAMPLE_BYTES: usize = 64 * 1024;

/// A range of which all messages are to be offered, from its end downwards.
#[derive(Clone, Copy, Debug)]
struct OfferRange {
    from: Key,
    below: Key,
}

/// What was offered since the last judgement, and how many of these messages the peer took.
#[derive(Debug, Default)]
struct Uptake {
    offered_bytes: usize,
    offered_messages: usize,
    taken_messages: usize,
}

/// What a session still has to offer.
#[derive(Debug, Default)]
pub(super) struct Offers {
    ranges: VecDeque<OfferRange>,
    in_flight: usize,
    /// Whether an offer is being read from the store. The next one waits, because the keys that do not fit into this one
    /// must be offered first.
    is_reading: bool,
    has_sent_any: bool,
    unjudged: Uptake,
    /// How many of the offered messages were new to the peer.
    pub(super) taken: u64,
    /// Set when nothing more is to be offered: the peer already has most of what it is offered, because others deliver
    /// it, or it accepts nothing.
    pub(super) is_stopped: bool,
}

impl Offers {
    pub(super) fn add(&mut self, from: Key, below: Key) {
        if from < below && !self.is_stopped {
            self.ranges.push_back(OfferRange { from, below });
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Where the newest range begins that is still to be offered.
    pub(super) fn newest_start(&self) -> Option<Key> {
        self.ranges.iter().map(|range| range.from).max()
    }

    /// Drops the pending offers if one has been sent. The first has the newest messages found so far, which may be only here.
    ///
    /// Unlike [`Self::stop`], this lets a session that has moved messages send its closing hello, which the peer may await.
    pub(super) fn skip_all_but_first(&mut self) {
        if self.has_sent_any {
            self.ranges.clear();
        }
    }

    /// Whether the next offer may be sent. Until the peer has taken something, only one offer is in flight: it may be
    /// getting the same messages from others, and then a whole window of offers would be wasted.
    pub(super) fn may_start_next(&self) -> bool {
        let has_space = self.taken > 0 || self.in_flight == 0;
        !self.ranges.is_empty() && !self.is_reading && has_space
    }

    /// Returns the keys to offer next, newest first. Unless there are none, the outcome must be reported with
    /// [`Self::on_answer`] or [`Self::on_refusal`].
    pub(super) fn start_next(&mut self, room: &Room, max_bytes: usize) -> Vec<Key> {
        let max_keys = MAX_OFFER_KEYS.min(max_bytes / MIN_MESSAGE);
        self.ranges.make_contiguous().sort_unstable_by_key(|range| Reverse(range.from));
        let mut keys = Vec::new();
        if Bug::NeverOffers.is_planted() {
            self.ranges.clear();
        }
        while let Some(range) = self.ranges.pop_front() {
            let limit = max_keys - keys.len();
            let found = room.index().newest(&range.from, &range.below, limit);
            let reached = found.last().copied();
            keys.extend(found);
            if keys.len() >= max_keys {
                if let Some(below) = reached {
                    self.ranges.push_front(OfferRange { below, ..range });
                }
                break;
            }
        }
        if !keys.is_empty() {
            self.in_flight += 1;
            self.is_reading = true;
            self.has_sent_any = true;
        }
        keys
    }

    /// Ends the reading of an offer, and puts back the keys that did not fit into it, for the next one.
    pub(super) fn on_read(&mut self, left_over: &[Key]) {
        self.is_reading = false;
        if self.is_stopped {
            return;
        }
        for key in left_over.iter().rev() {
            self.ranges.push_front(OfferRange { from: *key, below: key.next() });
        }
    }

    /// The peer refused an offer because it is busy or cannot store messages: nothing more is offered.
    pub(super) fn on_refusal(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
        self.stop();
    }

    /// Records that `taken` of the offered messages were new to the peer, and returns how much that was.
    ///
    /// The number is not `credible` if the peer claims to have taken far more than the room holds. Then it counts as
    /// nothing, and nothing more is offered.
    pub(super) fn on_answer(&mut self, offered: Gain, taken: u32, credible: bool) -> Result<Gain, Abort> {
        self.in_flight = self.in_flight.saturating_sub(1);
        let messages = usize::try_from(taken).unwrap_or(usize::MAX);
        if messages > offered.messages {
            return Err(Abort::Offence("more was taken than offered"));
        }
        if !credible {
            self.stop();
            return Ok(Gain::default());
        }
        self.taken += u64::from(taken);
        self.unjudged.offered_bytes += offered.bytes;
        self.unjudged.offered_messages += offered.messages;
        self.unjudged.taken_messages += messages;
        if self.unjudged.offered_bytes > SAMPLE_BYTES {
            let uptake = std::mem::take(&mut self.unjudged);
            if uptake.taken_messages < uptake.offered_messages / 2 {
                self.stop();
            }
        }
        // The peer does not say which messages it took, so their size is estimated.
        let bytes = offered.bytes * messages / offered.messages.max(1);
        Ok(Gain { messages, bytes, unvouched_bytes: 0 })
    }

    fn stop(&mut self) {
        self.is_stopped = true;
        self.ranges.clear();
    }
}
