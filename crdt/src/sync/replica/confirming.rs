//! Asking peers for receipts.

use std::time::Duration;

use super::{Replica, requests::InFlight};
use crate::{
    Key,
    sync::{
        Have, List, MAX_LOOKED_UP, Peer, Request,
        receipts::{AskedReceipts, Confirmation},
    },
};

impl Replica {
    pub(super) fn receipts_deadline(&self) -> Option<Duration> {
        self.receipts.deadline(self.now.mono, self.peers(), |peer| self.crowd.earliest_receipt_request(peer))
    }

    pub(super) fn watch_receipts(&mut self, of: &[Key]) {
        // Messages written here since the start are asked about anyway.
        let needs_lookup = |key: &&Key| self.room.index().contains(key) && !self.receipts.is_said(**key);
        let others: Vec<Key> = of.iter().filter(needs_lookup).take(MAX_LOOKED_UP).copied().collect();
        self.receipts.watch(self.now.mono, others);
        self.ask_receipts();
    }

    /// If it is time, asks the peers in the room about the messages that they have not confirmed yet.
    pub(super) fn ask_receipts(&mut self) {
        if self.receipts_deadline().is_none_or(|next| next > self.now.mono) {
            return;
        }
        self.receipts.start_round(self.now.mono);
        let mut questions = Vec::new();
        for (peer, state) in &self.peers {
            if let Some(entered) = &state.entered
                && self.crowd.earliest_receipt_request(peer) <= self.now.mono
            {
                let Some((asked, keys)) = self.receipts.start_request(peer, entered.author, state.last_confirmed)
                else {
                    continue;
                };
                let have = Have { handle: entered.handle, keys: List::cut(keys) };
                questions.push((peer.clone(), asked, have));
            }
        }
        for (peer, asked, have) in questions {
            self.ask(&peer, InFlight::Have(asked), Request::Have(have));
        }
    }

    /// Handles the answer to a have request: one bit per key, or `None` if the peer will not answer.
    pub(super) fn on_have_response(&mut self, peer: &Peer, asked: AskedReceipts, bits: Option<&[u8]>) {
        let answer = self.receipts.on_answer(self.now.mono, peer, asked, bits, &mut self.out);
        let Some(Confirmation { held, lacking }) = answer else { return };
        let Some(state) = self.peers.get_mut(peer) else { return };
        state.last_confirmed = held;
        if lacking == 0 && held > 0 {
            // The peer had all that it was asked about, so go on with the next messages.
            self.ask_receipts();
        } else if lacking > 0 && state.agreed != Some(self.room.fingerprint()) {
            // Gossip did not deliver the messages there, so do not wait for the next round. (If both sides agreed, the
            // peer only waits for its disk.)
            self.greet(peer);
        }
    }
}
