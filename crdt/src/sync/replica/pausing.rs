//! Pausing: a replica accepts no messages for a while, because its store cannot write.
//!
//! While it is paused, no message enters the room, so there is nothing to commit. It still serves what it holds. Gossip
//! frames are neither accepted nor forwarded, because a node that forwards a message must be able to serve a copy of it.
//! Offers are refused as busy. The replica requests no messages either, since it would have to discard them. When it
//! resumes, it says hello to every peer, which finds whatever it missed.

use super::requests::InFlight;
use crate::sync::{Peer, Replica};

impl Replica {
    pub(super) fn pause(&mut self, paused: bool) {
        if self.paused == paused {
            return;
        }
        self.paused = paused;
        let entered = self.peers.iter().filter(|(_, state)| state.entered.is_some());
        let peers: Vec<Peer> = entered.map(|(peer, _)| peer.clone()).collect();
        if paused {
            for peer in &peers {
                self.end_session(peer);
            }
            self.asking.hole_asks.clear();
            self.asking.in_flight.cancel(|_, what| matches!(what, InFlight::Holes(_)));
        } else {
            for peer in &peers {
                self.greet_anew(peer);
            }
        }
    }
}
