//! The requests that wait for an answer.
//!
//! The invariant: each has a deadline, and only the peer that was asked can end it with an answer.

use std::{collections::BTreeMap, time::Duration};

use crate::{
    Key,
    sync::{Peer, receipts::AskedReceipts, session::SessionRequest},
};

/// What a request is for.
#[derive(Debug)]
pub(super) enum InFlight {
    Enter,
    Session(SessionRequest),
    /// Messages that others refer to, in descending order of their keys.
    Holes(Vec<Key>),
    Have(AskedReceipts),
}

struct OpenRequest {
    peer: Peer,
    deadline: Duration,
    purpose: InFlight,
}

#[derive(Default)]
pub(super) struct Requests {
    by_id: BTreeMap<u64, OpenRequest>,
}

impl Requests {
    pub(super) fn add(&mut self, id: u64, peer: Peer, deadline: Duration, purpose: InFlight) {
        self.by_id.insert(id, OpenRequest { peer, deadline, purpose });
    }

    /// Ends a request. Returns `None` if the answer is too late or from another peer.
    pub(super) fn take_answered(&mut self, id: u64, peer: &Peer) -> Option<InFlight> {
        if self.by_id.get(&id)?.peer != *peer {
            return None;
        }
        self.by_id.remove(&id).map(|request| request.purpose)
    }

    /// Stops waiting for these requests, and returns them.
    pub(super) fn cancel(&mut self, mut which: impl FnMut(&Peer, &InFlight) -> bool) -> Vec<InFlight> {
        let cancelled = self.by_id.extract_if(.., |_, request| which(&request.peer, &request.purpose));
        cancelled.map(|(_, request)| request.purpose).collect()
    }

    pub(super) fn of_sessions(&self) -> impl Iterator<Item = &SessionRequest> {
        self.by_id.values().filter_map(|request| match &request.purpose {
            InFlight::Session(asked) => Some(asked),
            _ => None,
        })
    }

    pub(super) fn awaits_holes(&self, peer: &Peer) -> bool {
        self.by_id.values().any(|request| request.peer == *peer && matches!(request.purpose, InFlight::Holes(_)))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    pub(super) fn deadline(&self) -> Option<Duration> {
        self.by_id.values().map(|request| request.deadline).min()
    }

    pub(super) fn overdue(&self, now: Duration) -> Vec<(u64, Peer)> {
        let overdue = self.by_id.iter().filter(|(_, request)| request.deadline <= now);
        overdue.map(|(id, request)| (*id, request.peer.clone())).collect()
    }
}
