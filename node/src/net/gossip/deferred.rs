//! Frames that are forwarded a little later.
//!
//! In a crowd, the author has sent its frame to everybody, and forwarding is only a second path. An immediate copy would compete with
//! the first one, and two neighbours in the mesh would send the frame to each other. gossipsub does not forward a frame to a
//! peer from which it has got a copy. So after random waits only one of the two sends it.

use std::{
    collections::BTreeMap,
    pin::Pin,
    task::{Context, Poll, ready},
    time::Duration,
};

use libp2p::{PeerId, gossipsub::MessageId};
use tokio::time::{Instant, Sleep, sleep_until};

/// How many frames may wait. Further ones are forwarded at once.
const MAX_DEFERRED: usize = 256;
/// The shortest and the longest wait, for each peer of the crowd.
const MIN_WAIT: Duration = Duration::from_millis(1);
const MAX_WAIT: Duration = Duration::from_millis(4);
/// In a larger crowd the wait does not grow, because gossipsub keeps a frame for only 2 s.
const LARGEST_CROWD: usize = 200;

/// The ids of the waiting frames and their senders, by the time when they are due.
#[derive(Debug, Default)]
pub(super) struct Deferred {
    frames: BTreeMap<(Instant, MessageId), PeerId>,
    timer: Option<Pin<Box<Sleep>>>,
}

impl Deferred {
    /// Adds a frame for a crowd of this many peers. Returns false if too many are waiting.
    pub(super) fn add(&mut self, id: &MessageId, from: PeerId, crowd: usize) -> bool {
        if self.frames.len() >= MAX_DEFERRED {
            return false;
        }
        let wait = rand::random_range(MIN_WAIT..MAX_WAIT) * crowd.min(LARGEST_CROWD) as u32;
        self.frames.insert((Instant::now() + wait, id.clone()), from);
        // This frame may be due first, so the next poll sets the timer anew.
        self.timer = None;
        true
    }

    /// Returns the next frame that is due.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>) -> Poll<(MessageId, PeerId)> {
        let Some(first) = self.frames.first_entry() else { return Poll::Pending };
        let (due, _) = first.key();
        let timer = self.timer.get_or_insert_with(|| Box::pin(sleep_until(*due)));
        ready!(timer.as_mut().poll(cx));
        self.timer = None;
        let ((_, id), from) = first.remove_entry();
        Poll::Ready((id, from))
    }
}
