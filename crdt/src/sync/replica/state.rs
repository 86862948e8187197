//! The sync state of a replica, as shown to users.

use serde::{Deserialize, Serialize};

use super::asking::PeerState;
use crate::{
    AuthorId, Key,
    clock::Clocks,
    sync::{Peer, Replica},
};

/// How far a replica is in sync with its peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SyncState {
    /// No peer has entered the room.
    Alone,
    /// Peers are in the room, but none has been found to hold the same messages yet, or the replica is paused.
    Comparing,
    /// Messages are being exchanged with peers.
    CatchingUp {
        /// How many messages this replica holds.
        held: u64,
        /// How many messages there will be, according to the peers. Never less than `held`.
        of: u64,
    },
    /// At least one connected peer was found to hold the same messages, and no difference from other peers is known.
    InSync,
}

impl Replica {
    /// How far this replica is in sync with its peers.
    ///
    /// The total relies on how many messages the peers claim to hold. Nothing else relies on these claims being true.
    pub fn sync_state(&self) -> SyncState {
        let mut entered = self.peers.values().filter(|state| state.entered.is_some()).peekable();
        if entered.peek().is_none() {
            return SyncState::Alone;
        }
        // A paused replica drops gossip and fetches nothing, so an earlier agreement says nothing about the present.
        if self.paused {
            return SyncState::Comparing;
        }
        let held = self.room.index().len();
        let mut of = held;
        let mut agreed = false;
        for state in entered {
            agreed |= state.agreed.is_some();
            of = of.max(state.claimed_count);
        }
        match &self.asking.transfer {
            Some(_) => SyncState::CatchingUp { held, of },
            None if agreed => SyncState::InSync,
            None => SyncState::Comparing,
        }
    }

    /// Forgets which peers were found to hold the same messages, and greets them at the next [`Input::Tick`](super::Input::Tick).
    /// So [`SyncState::InSync`] needs a new answer, which a peer that has silently gone does not give.
    pub fn compare_anew(&mut self) {
        for state in self.peers.values_mut().filter(|state| state.entered.is_some()) {
            state.agreed = None;
            state.agreed_through = None;
            state.greet_at = Some(self.now.mono);
        }
    }

    /// Whether there is nothing left to do until the next input.
    ///
    /// That is so if every commit is on disk, no request, read or timer is pending, and every peer in the room was
    /// found to hold the same messages, or is presumed to (see [`Replica::set_crowd`]). A settled replica can be dropped and
    /// recreated later without loss: a peer whose messages come to differ will say hello.
    pub fn is_settled(&self) -> bool {
        let root = self.room.fingerprint();
        let settled = |peer: &Peer, state: &PeerState| {
            let agrees = state.entered.is_none() || state.agreed == Some(root) || self.is_presumed_equal(peer, state);
            agrees && state.session.is_none() && state.next_hello_at().is_none()
        };
        self.commits.is_empty()
            && self.reading.is_empty()
            && self.asking.is_idle()
            && self.receipts_deadline().is_none()
            && (self.peers.is_empty() || !self.crowd.awaits_gossip())
            && self.peers.iter().all(|(peer, state)| settled(peer, state))
    }

    /// The peers' clock readings, to hand over to a later replica of this room with [`Replica::remember_clocks`].
    pub fn clocks(&self) -> &Clocks {
        &self.clocks
    }

    /// Takes over the peers' clock readings from an earlier replica of this room.
    ///
    /// The caller must first remove the peers that have disconnected since ([`Clocks::keep`]).
    pub fn remember_clocks(&mut self, clocks: Clocks) {
        self.clocks = clocks;
    }

    /// Takes over the receipts that an earlier replica of this room got for [`crate::sync::ReplicaConfig::said`]: each
    /// author, and the message in its last [`crate::sync::Output::Receipt`].
    pub fn remember_receipts(&mut self, receipts: impl IntoIterator<Item = (AuthorId, Key)>) {
        self.receipts.remember(receipts);
    }
}
