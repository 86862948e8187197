//! The requests to peers that are open or waiting.
//!
//! The invariant: each peer has at most [`MAX_OPEN`] open requests, and requests wait only while it has that many.

use std::collections::VecDeque;

use distchat_crdt::sync::Request;
use libp2p::PeerId;

use super::routing::{Merged, RequestPart};
use crate::util::sorted_map::SortedMap;

/// How many requests to one peer may be open, and how many more may wait. A transfer with long round trips needs 24 open
/// ones.
const MAX_OPEN: usize = 28;
const MAX_WAITING: usize = 256;
/// How many of the waiting requests may carry messages, up to a mebibyte each.
const MAX_WAITING_OFFERS: usize = 8;

/// The requests by the ids under which they were sent.
#[derive(Debug)]
pub(crate) struct Outbound<Id> {
    sent: SortedMap<Id, (PeerId, Vec<RequestPart>)>,
    queues: SortedMap<PeerId, PeerQueue>,
}

#[derive(Debug, Default)]
struct PeerQueue {
    open: usize,
    waiting: VecDeque<Merged>,
}

impl PeerQueue {
    fn has_space_for(&self, next: &Merged) -> bool {
        if self.waiting.len() >= MAX_WAITING {
            return false;
        }
        let is_offer = |merged: &Merged| matches!(merged.request, Request::Offer(_));
        if !is_offer(next) {
            return true;
        }
        let offers = self.waiting.iter().filter(|waiting| is_offer(waiting)).count();
        offers < MAX_WAITING_OFFERS
    }
}

/// What to do with a new request.
pub(crate) enum Turn {
    Send(Merged),
    Waits,
    Refused(Merged),
}

/// A request that was answered, or has failed.
pub(crate) struct EndedRequest {
    pub(crate) peer: PeerId,
    /// The rooms that asked.
    pub(crate) parts: Vec<RequestPart>,
    /// The request to send in its place.
    pub(crate) next: Option<Merged>,
}

impl<Id: Ord> Outbound<Id> {
    pub(crate) fn new() -> Self {
        Self { sent: SortedMap::new(), queues: SortedMap::new() }
    }

    /// Takes a request to a connected peer.
    pub(crate) fn add(&mut self, next: Merged) -> Turn {
        let queue = self.queues.entry(next.peer).or_default();
        if queue.open < MAX_OPEN {
            queue.open += 1;
            Turn::Send(next)
        } else if queue.has_space_for(&next) {
            queue.waiting.push_back(next);
            Turn::Waits
        } else {
            Turn::Refused(next)
        }
    }

    pub(crate) fn sent(&mut self, id: Id, peer: PeerId, parts: Vec<RequestPart>) {
        self.sent.insert(id, (peer, parts));
    }

    /// The peer that has yet to answer this request.
    pub(crate) fn awaited_peer(&self, id: &Id) -> Option<PeerId> {
        self.sent.get(id).map(|(peer, _)| *peer)
    }

    /// Removes a request that has ended.
    pub(crate) fn finish(&mut self, id: &Id) -> Option<EndedRequest> {
        let (peer, parts) = self.sent.remove(id)?;
        let Some(queue) = self.queues.get_mut(&peer) else { return Some(EndedRequest { peer, parts, next: None }) };
        let next = queue.waiting.pop_front();
        // A waiting request takes over the place of this one.
        if next.is_none() {
            queue.open = queue.open.saturating_sub(1);
        }
        Some(EndedRequest { peer, parts, next })
    }

    /// Returns the requests that were not sent yet. The open ones end by themselves.
    pub(crate) fn remove_peer(&mut self, peer: &PeerId) -> VecDeque<Merged> {
        self.queues.remove(peer).unwrap_or_default().waiting
    }
}

#[cfg(test)]
mod tests {
    use distchat_crdt::sync::{Blob, Offer};

    use super::*;

    #[test]
    fn ended_request_makes_way_for_a_waiting_one() {
        let mut outbound = Outbound::new();
        let peer = PeerId::random();
        let request = Request::Offer(Offer { handle: 1, messages: Blob::default() });
        let offer = || Merged { peer, request: request.clone(), parts: Vec::new() };
        for id in 0..MAX_OPEN {
            assert!(matches!(outbound.add(offer()), Turn::Send(_)));
            outbound.sent(id, peer, Vec::new());
        }
        assert!((0..MAX_WAITING_OFFERS).all(|_| matches!(outbound.add(offer()), Turn::Waits)));
        assert!(matches!(outbound.add(offer()), Turn::Refused(_)));
        assert!(matches!(outbound.finish(&0), Some(EndedRequest { next: Some(_), .. })));
        assert_eq!((outbound.awaited_peer(&0), outbound.awaited_peer(&1)), (None, Some(peer)));
        assert_eq!(outbound.remove_peer(&peer).len(), MAX_WAITING_OFFERS - 1);
    }
}
