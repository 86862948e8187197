//! The requests that wait for an answer.
//!
//! The invariant: each has a deadline, and only the peer that was asked can end it with an answer.

use std::{collections::BTreeMap, time::Duration};

use crate::{
    Key,
    sync::{Peer, receipts::AskedReceipts, session::Asked},
};

/// What a request is for.
#[derive(Debug)]
pub(super) enum InFlight {
    Enter,
    Session(Asked),
    /// Messages that others refer to, in descending order of their keys.
    Claims(Vec<Key>),
    Have(AskedReceipts),
}

#[derive(Default)]
pub(super) struct Requests(BTreeMap<u64, (Peer, Duration, InFlight)>);

impl Requests {
    pub(super) fn add(&mut self, id: u64, peer: Peer, deadline: Duration, what: InFlight) {
        self.0.insert(id, (peer, deadline, what));
    }

    /// Ends a request. Returns `None` if the answer is too late or from another peer.
    pub(super) fn answered(&mut self, id: u64, peer: &Peer) -> Option<InFlight> {
        self.0.extract_if(id..=id, |_, (asked, ..)| asked == peer).next().map(|(_, (.., what))| what)
    }

    /// Stops waiting for these requests, and returns them.
    pub(super) fn cancel(&mut self, mut which: impl FnMut(&Peer, &InFlight) -> bool) -> Vec<InFlight> {
        self.0.extract_if(.., |_, (peer, _, what)| which(peer, what)).map(|(_, (.., what))| what).collect()
    }

    pub(super) fn awaits_claims(&self, peer: &Peer) -> bool {
        self.0.values().any(|(asked, _, what)| asked == peer && matches!(what, InFlight::Claims(_)))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn deadline(&self) -> Option<Duration> {
        self.0.values().map(|(_, deadline, _)| *deadline).min()
    }

    pub(super) fn overdue(&self, now: Duration) -> Vec<(u64, Peer)> {
        let overdue = self.0.iter().filter(|(_, (_, deadline, _))| *deadline <= now);
        overdue.map(|(id, (peer, ..))| (*id, peer.clone())).collect()
    }
}
