//! Limits what a peer may cost: the bytes of the answers that it gets, and its offences.

use std::{
    fmt,
    time::{Duration, Instant},
};

use distchat_crdt::{
    MAX_MESSAGE,
    sync::{Response, RoomGreeting, Summary},
};
use libp2p::PeerId;

use crate::util::sorted_map::SortedMap;
use crate::util::token_bucket::Rate;

/// How many bytes of answers a peer may get at once, and how many a second after that.
pub(crate) const ANSWERS: Rate = Rate { burst: 64 * 1024 * 1024, per_second: 64 * 1024 * 1024 };
/// The minimum cost of an answer in bytes: looking it up is work even if it is short.
const MIN_COST: u64 = 1024;
/// An *offer* is a request that carries messages. Its bytes are charged this many times if they brought nothing new, because
/// bad signatures must be checked one by one. [`ANSWERS`] then allows two mebibytes of such offers a second.
const USELESS_OFFER_FACTOR: u64 = 32;
/// How many offences are tolerated.
const MAX_OFFENCES: u32 = 8;
/// How long it takes until one offence is forgiven.
const FORGIVE_AFTER: Duration = Duration::from_secs(60);
/// How long a peer is refused after too many offences.
pub(crate) const REFUSED_FOR: Duration = Duration::from_secs(10 * 60);
/// How many offenders are remembered.
const MAX_OFFENDERS: usize = 1024;

/// Returns what an answer costs: about its length on the wire, but at least [`MIN_COST`].
pub(crate) fn cost(response: &Response) -> u64 {
    let bytes = match response {
        Response::Entered(_) | Response::Offered(_) | Response::Refused(_) => 0,
        Response::Hello(greeting) => greeting.rooms.iter().map(greeting_len).sum(),
        Response::Nodes(nodes) => nodes.summaries.iter().map(summary_len).sum(),
        Response::Page(page) => page.messages.len() + page.cuts.len() * KEY_LEN + page.lacks.len(),
        Response::Have(bits) => bits.len(),
    };
    MIN_COST.max(bytes as u64)
}

/// Returns the additional cost of an offer with this many bytes. Bytes that brought new messages are free.
pub(crate) fn cost_of_offer(bytes: u64, response: &Response) -> u64 {
    // A refused offer was only read, and not checked.
    let Response::Offered(new_messages) = response else { return bytes };
    // The response has only their number, so each new message is taken to be of the greatest length.
    let useful_bytes = u64::from(*new_messages) * MAX_MESSAGE as u64;
    USELESS_OFFER_FACTOR * bytes.saturating_sub(useful_bytes)
}

/// The length of an encoded key in bytes, including what surrounds it.
const KEY_LEN: usize = 48;

fn greeting_len(greeting: &RoomGreeting) -> usize {
    match greeting {
        RoomGreeting::Differs(difference) => {
            let tail_len = match &difference.tail {
                Some(tail) => tail.messages.len() + tail.cuts.len() * KEY_LEN,
                None => 0,
            };
            MIN_COST as usize + tail_len
        }
        RoomGreeting::Equal(_) | RoomGreeting::Refused(_) => 0,
    }
}

fn summary_len(summary: &Summary) -> usize {
    match summary {
        Summary::Keys(_, short_hashes) => short_hashes.len() + KEY_LEN,
        Summary::Branch(_, branch) => branch.hashes.len() + 2 * KEY_LEN,
    }
}

/// What a peer is charged for: only what no correct program does, since anything else may be an accident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Offence {
    /// A request or response that does not decode, or a response that does not fit its request.
    Frame,
    /// A gossip frame that does not decrypt or decode.
    Gossip,
    /// A message that is not well-formed.
    Message,
}

impl fmt::Display for Offence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Frame => "malformed frames",
            Self::Gossip => "malformed gossip frames",
            Self::Message => "malformed messages",
        })
    }
}

/// Counts the offences of each peer, and remembers which peers are refused.
#[derive(Debug, Default)]
pub(crate) struct Offences {
    charged: SortedMap<PeerId, OffenceCount>,
    /// Until when each peer is refused.
    refused: SortedMap<PeerId, Instant>,
}

#[derive(Debug)]
struct OffenceCount {
    count: u32,
    /// When the count began, or an offence was last forgiven.
    since: Instant,
}

impl Offences {
    /// Charges a peer with one offence. Returns true if that was one too many.
    pub(crate) fn charge(&mut self, now: Instant, peer: PeerId) -> bool {
        if !self.charged.contains_key(&peer) && self.charged.len() >= MAX_OFFENDERS {
            let oldest = self.charged.iter().min_by_key(|(_, offences)| offences.since).map(|(peer, _)| *peer);
            if let Some(oldest) = oldest {
                self.charged.remove(&oldest);
            }
        }
        let OffenceCount { count, since } = self.charged.entry(peer).or_insert(OffenceCount { count: 0, since: now });
        let forgiven = now.saturating_duration_since(*since).as_secs() / FORGIVE_AFTER.as_secs();
        if forgiven > 0 {
            *count = count.saturating_sub(u32::try_from(forgiven).unwrap_or(u32::MAX));
            *since = now;
        }
        *count += 1;
        let too_many = *count > MAX_OFFENCES;
        if too_many {
            self.charged.remove(&peer);
        }
        too_many
    }

    /// Notes that a peer is refused from now on. If the list is full, returns the peer that is no longer refused in
    /// exchange.
    pub(crate) fn refuse(&mut self, now: Instant, peer: PeerId) -> Option<PeerId> {
        let full = !self.refused.contains_key(&peer) && self.refused.len() >= MAX_OFFENDERS;
        let oldest =
            if full { self.refused.iter().min_by_key(|(_, until)| **until).map(|(peer, _)| *peer) } else { None };
        if let Some(oldest) = oldest {
            self.refused.remove(&oldest);
        }
        self.refused.insert(peer, now + REFUSED_FOR);
        oldest
    }

    /// Removes and returns the peers whose refusal is over.
    pub(crate) fn pardon(&mut self, now: Instant) -> Vec<PeerId> {
        self.refused.extract_if(|_, until| *until <= now).map(|(peer, _)| peer).collect()
    }
}

#[cfg(test)]
mod tests {
    use distchat_crdt::sync::{Blob, Page, Refusal};

    use super::*;
    use crate::util::token_bucket::TokenBucket;

    #[test]
    fn a_bucket_empties_and_fills_again() {
        let start = Instant::now();
        let mut bucket = TokenBucket::full(ANSWERS, start);
        assert!(bucket.left(start) > 0);
        bucket.spend(start, ANSWERS.burst / 2);
        assert!(bucket.left(start) > 0);
        bucket.spend(start, ANSWERS.burst);
        assert!(bucket.left(start) <= 0, "in debt");
        assert!(bucket.left(start + Duration::from_millis(400)) <= 0);
        assert!(bucket.left(start + Duration::from_millis(600)) > 0);
        assert!(bucket.left(start + Duration::from_secs(9999)) > 0);
        bucket.spend(start + Duration::from_secs(9999), ANSWERS.burst);
        assert!(bucket.left(start + Duration::from_secs(9999)) <= 0, "never more than a burst");
    }

    #[test]
    fn long_request_costs_its_length() {
        let page = Page {
            done: 0,
            messages: Blob::cut(vec![0; 5000]),
            cuts: Default::default(),
            lacks: Blob::cut(vec![0; 100]),
        };
        assert_eq!(cost(&Response::Page(page)), 5100);
        assert_eq!(cost(&Response::Refused(Refusal::Busy)), MIN_COST);
    }

    #[test]
    fn an_offer_is_paid_for_unless_it_brought_something() {
        let page = 1024 * 1024;
        assert_eq!(cost_of_offer(page, &Response::Offered(100)), 0);
        assert_eq!(cost_of_offer(page, &Response::Refused(Refusal::Busy)), page);
        let start = Instant::now();
        let mut bucket = TokenBucket::full(ANSWERS, start);
        for _ in 0..2 {
            assert!(bucket.left(start) > 0);
            bucket.spend(start, cost_of_offer(page, &Response::Offered(0)));
        }
        assert!(bucket.left(start) <= 0, "two at once");
        assert!(bucket.left(start + Duration::from_secs(1)) > 0, "and two a second");
    }

    #[test]
    fn eight_offences_are_tolerated_and_one_a_minute_is_forgiven() {
        let start = Instant::now();
        let peer = PeerId::random();
        let mut offences = Offences::default();
        assert!((0..MAX_OFFENCES).all(|_| !offences.charge(start, peer)));
        assert!(offences.charge(start, peer), "the ninth");
        assert!((0..MAX_OFFENCES).all(|_| !offences.charge(start, peer)), "counted from the start again");
        assert!(!offences.charge(start + FORGIVE_AFTER, peer), "one was forgiven");
        assert!(offences.charge(start + FORGIVE_AFTER, peer));
    }

    #[test]
    fn ban_expires() {
        let start = Instant::now();
        let mut offences = Offences::default();
        let first = PeerId::random();
        assert_eq!(offences.refuse(start, first), None);
        for _ in 1..MAX_OFFENDERS {
            assert_eq!(offences.refuse(start + Duration::from_secs(1), PeerId::random()), None);
        }
        let released = offences.refuse(start + Duration::from_secs(2), PeerId::random());
        assert_eq!(released, Some(first), "the oldest makes room");
        assert_eq!(offences.pardon(start + REFUSED_FOR).len(), 0);
        assert_eq!(offences.pardon(start + REFUSED_FOR + Duration::from_secs(2)).len(), MAX_OFFENDERS);
    }
}
