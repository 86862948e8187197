//! Drops control messages that gossipsub should not process.
//!
//! With control messages, peers announce the ids of messages (IHAVE), request such messages (IWANT), or decline some
//! (IDONTWANT). gossipsub (libp2p-gossipsub 0.50, `behaviour.rs`) bounds none of this well enough. It remembers for ever what
//! was announced and never came. It copies a message each time that it is requested. And it compares each declined id with
//! all messages that wait for the peer. So a single connection could take all memory, or keep a processor busy.
//!
//! With PRUNE, a peer leaves the mesh of a topic. gossipsub remembers that for up to an hour, for each peer and topic, also if
//! the peer was in no mesh and is gone. So somebody who comes back with ever new keys could take all memory.
//!
//! This node neither announces nor requests: anti-entropy delivers what gossip does not. So IHAVE and IWANT are dropped. A
//! correct node's other control messages are short, and come one in a frame. So their length and number are limited, and
//! so is the rate of PRUNEs.

use std::{
    fmt::{self, Debug, Write},
    hash::Hash,
    time::Instant,
};

use super::chunks::size;
use crate::util::token_bucket::{Rate, TokenBucket};

/// How many control messages of a frame are processed.
const MAX_PER_FRAME: usize = 4;
/// The greatest length of a control message, as [`size`] counts it. One with a topic has some 100 bytes.
const MAX_CONTROL_LEN: u64 = 128;

/// How many PRUNEs of all peers together are processed at once, and how many a second after that. Two nodes in thousands of
/// rooms may send each other as many.
const PRUNE_RATE: Rate = Rate { per_second: 8, burst: 32 * 1024 };

/// Drops what gossipsub should not process.
#[derive(Debug)]
pub(super) struct ControlFilter {
    prunes: TokenBucket,
}

impl ControlFilter {
    pub(super) fn new(now: Instant) -> Self {
        Self { prunes: TokenBucket::full(PRUNE_RATE, now) }
    }

    /// Returns how many messages were dropped.
    pub(super) fn strip(&mut self, now: Instant, messages: &mut Vec<impl Debug + Hash>) -> usize {
        let before = messages.len();
        messages.truncate(MAX_PER_FRAME);
        messages.retain(|message| size(message) <= MAX_CONTROL_LEN && !is_one_of(message, &["IHave", "IWant"]));
        messages.retain(|message| {
            let is_prune = is_one_of(message, &["Prune"]);
            if is_prune { self.prunes.take(now) } else { true }
        });
        before - messages.len()
    }
}

/// Whether this is one of the variants with these names. gossipsub does not export the type, so the variant is told by its
/// name in the debug output, which comes first.
pub(super) fn is_one_of(message: &impl Debug, names: &[&str]) -> bool {
    struct NameMatcher<'a> {
        names: &'a [&'a str],
        is_match: bool,
    }

    impl Write for NameMatcher<'_> {
        fn write_str(&mut self, name: &str) -> fmt::Result {
            self.is_match = self.names.contains(&name);
            // The rest, which may be long, does not matter.
            Err(fmt::Error)
        }
    }

    let mut matcher = NameMatcher { names, is_match: false };
    let _ = write!(matcher, "{message:?}");
    matcher.is_match
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    /// Named like gossipsub's control messages.
    #[derive(Debug, Hash)]
    enum Control {
        IHave(Vec<[u8; 20]>),
        IWant(Vec<[u8; 20]>),
        Graft(String),
        Prune(String),
        IDontWant(Vec<[u8; 20]>),
    }

    #[test]
    fn valid_control_messages_are_kept() {
        let id = [7; 20];
        let mut control = ControlFilter::new(Instant::now());
        let mut strip = |messages: &mut Vec<Control>| control.strip(Instant::now(), messages);
        let mut messages = vec![Control::Graft("a".repeat(64)), Control::IDontWant(vec![id])];
        assert_eq!((strip(&mut messages), messages.len()), (0, 2));
        for (count, other) in [Control::IHave(vec![id]), Control::IWant(vec![id]), Control::IDontWant(vec![id; 40_000])]
            .into_iter()
            .enumerate()
        {
            messages.push(other);
            assert_eq!((strip(&mut messages), messages.len()), (1, 2), "{count}");
        }
        messages.extend((0..1000).map(|_| Control::IDontWant(vec![id])));
        assert_eq!((strip(&mut messages), messages.len()), (998, MAX_PER_FRAME));
    }

    #[test]
    fn prunes_are_bounded() {
        let now = Instant::now();
        let mut control = ControlFilter::new(now);
        let mut kept = |now| {
            let mut messages = vec![Control::Prune("a".repeat(64))];
            control.strip(now, &mut messages);
            messages.len()
        };
        let at_once = (0..100_000).map(|_| kept(now)).sum::<usize>();
        assert!(at_once.abs_diff(PRUNE_RATE.burst as usize) <= 1, "{at_once}");
        assert_eq!(kept(now + Duration::from_secs(1)), 1);
    }
}
