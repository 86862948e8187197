//! The sync state of a replica, as shown to users.

use serde::{Deserialize, Serialize};

use super::{Replica, asking::PeerState};
use crate::{AuthorId, Key, clock::Clocks};

/// How far a replica is in sync with its peers.
///
/// ```
/// use distchat_crdt::sync::SyncState;
///
/// let shown = |state| match state {
///     SyncState::Alone => "nobody else is here".into(),
///     SyncState::Comparing => "comparing".into(),
///     SyncState::CatchingUp { held, of } => format!("{held} of {of}"),
///     SyncState::InSync => "in sync".into(),
/// };
/// assert_eq!(shown(SyncState::CatchingUp { held: 50, of: 200 }), "50 of 200");
/// assert_eq!(shown(SyncState::InSync), "in sync");
/// ```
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
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::Now, kind, sync::*};
    /// # let (keys, me, now) = (Keypair::from_seed([1; 32]), Peer::new(b"ana"), Now::default());
    /// # let room = Room::new(RoomId([7; 32]), keys.author(), Arc::new(Zip215::new([9; 32])));
    /// # let config = ReplicaConfig { me, handle: 1, signer: Arc::new(keys), seed: [3; 32], said: Vec::new() };
    /// # let mut replica = Replica::new(room, config, now);
    /// assert_eq!(replica.sync_state(), SyncState::Alone);
    /// # use distchat_crdt::{Key, Timestamp};
    /// # let (bob, id) = (Keypair::from_seed([2; 32]), RoomId([7; 32]));
    /// # let (peer, me) = (Peer::new(b"bob"), Peer::new(b"ana"));
    /// # let (proof, signature) = (proof(&id, &peer, &me), sign_peer(&bob, &peer));
    /// # let enter = Request::Enter(Enter { topic: id.topic(), handle: 2, proof, author: bob.author(), signature });
    /// # replica.handle(now, Input::Asked { peer, ticket: 1, request: enter });
    /// // Bob's node has entered the room.
    /// assert_eq!(replica.sync_state(), SyncState::Comparing);
    /// ```
    pub fn sync_state(&self) -> SyncState {
        let mut entered = self.peers.values().filter(|state| state.entered.is_some()).peekable();
        if entered.peek().is_none() {
            return SyncState::Alone;
        }
        // A paused replica drops gossip and fetches nothing, so an earlier agreement says nothing about the present.
        if self.paused {
            return SyncState::Comparing;
        }
        let (mut agreed, mut of) = (false, self.room.index().len());
        let held = of;
        for state in entered {
            agreed |= state.agreed.is_some();
            of = of.max(state.count);
        }
        match &self.asking.transfer {
            Some(_) => SyncState::CatchingUp { held, of },
            None if agreed => SyncState::InSync,
            None => SyncState::Comparing,
        }
    }

    /// Whether there is nothing left to do until the next input.
    ///
    /// That is so if every commit is on disk, no request, read or timer is pending, and every peer in the room was
    /// found to hold the same messages. A settled replica can be dropped and recreated later without loss: a peer whose
    /// messages come to differ will say hello.
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::Now, kind, sync::*};
    /// # let (keys, me, now) = (Keypair::from_seed([1; 32]), Peer::new(b"ana"), Now::default());
    /// # let room = Room::new(RoomId([7; 32]), keys.author(), Arc::new(Zip215::new([9; 32])));
    /// # let config = ReplicaConfig { me, handle: 1, signer: Arc::new(keys), seed: [3; 32], said: Vec::new() };
    /// # let mut replica = Replica::new(room, config, now);
    /// assert!(replica.is_settled());
    /// let outputs = replica.handle(now, Input::Say { ticket: 1, said: vec![(kind::TEXT, b"hello".to_vec())] });
    /// let [Output::Commit { number, .. }] = outputs[..] else { unreachable!() };
    /// assert!(!replica.is_settled(), "it is not on disk yet");
    /// replica.handle(now, Input::Committed { through: number });
    /// assert!(replica.is_settled());
    /// replica.handle(now, Input::PeerUp(Peer::new(b"bob")));
    /// assert!(!replica.is_settled(), "bob is asked whether he is in the room");
    /// ```
    pub fn is_settled(&self) -> bool {
        let root = self.room.fingerprint();
        let settled = |state: &PeerState| {
            let agrees = state.entered.is_none() || state.agreed == Some(root);
            agrees && state.session.is_none() && state.meets_at().is_none()
        };
        self.last_commit() == 0
            && self.reading.is_empty()
            && self.asking.is_idle()
            && self.receipts_deadline().is_none()
            && self.peers.values().all(|state| settled(state))
    }

    /// The peers' clock readings, to hand over to a later replica of this room with [`Replica::remember_clocks`].
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::Now, sync::*};
    /// # let (keys, me, now) = (Keypair::from_seed([1; 32]), Peer::new(b"ana"), Now::default());
    /// # let room = Room::new(RoomId([7; 32]), keys.author(), Arc::new(Zip215::new([9; 32])));
    /// # let config = ReplicaConfig { me, handle: 1, signer: Arc::new(keys), seed: [3; 32], said: Vec::new() };
    /// let replica = Replica::new(room, config, now);
    /// assert_eq!(replica.clocks().read(now), replica.clock(now));
    /// ```
    pub fn clocks(&self) -> &Clocks {
        &self.clocks
    }

    /// Takes over the peers' clock readings from an earlier replica of this room.
    ///
    /// The caller must first remove the peers that have disconnected since ([`Clocks::keep`]).
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use distchat_crdt::{Keypair, Room, RoomId, Signer, Zip215, clock::{Clocks, Now}, sync::*};
    /// # let (keys, me, now) = (Keypair::from_seed([1; 32]), Peer::new(b"ana"), Now::default());
    /// # let room = Room::new(RoomId([7; 32]), keys.author(), Arc::new(Zip215::new([9; 32])));
    /// # let config = ReplicaConfig { me, handle: 1, signer: Arc::new(keys), seed: [3; 32], said: Vec::new() };
    /// let mut replica = Replica::new(room, config, now);
    /// let mut clocks = Clocks::default();
    /// clocks.heard(now, &Peer::new(b"bob"), now.wall_ms + 1500);
    /// replica.remember_clocks(clocks);
    /// assert_eq!(replica.clock_offset_ms(now, &Peer::new(b"bob")), Some(1500));
    /// ```
    pub fn remember_clocks(&mut self, clocks: Clocks) {
        self.clocks = clocks;
    }

    /// Takes over the receipts that an earlier replica of this room got for [`super::ReplicaConfig::said`]: each
    /// author, and the message in its last [`super::Output::Receipt`].
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use distchat_crdt::{Key, Keypair, Room, RoomId, Signer, Timestamp, Zip215, clock::Now, sync::*};
    /// # let (keys, me, now) = (Keypair::from_seed([1; 32]), Peer::new(b"ana"), Now::default());
    /// # let room = Room::new(RoomId([7; 32]), keys.author(), Arc::new(Zip215::new([9; 32])));
    /// # let bob = Keypair::from_seed([2; 32]).author();
    /// let said = vec![Key::last_of(Timestamp(5)), Key::last_of(Timestamp(6))];
    /// let config = ReplicaConfig { me, handle: 1, signer: Arc::new(keys), seed: [3; 32], said: said.clone() };
    /// let mut replica = Replica::new(room, config, now);
    /// assert!(!replica.delivered());
    /// replica.remember_receipts([(bob, said[1])]);
    /// assert!(replica.delivered(), "bob's node has the last one, and so both");
    /// ```
    pub fn remember_receipts(&mut self, receipts: impl IntoIterator<Item = (AuthorId, Key)>) {
        self.receipts.remember(receipts);
    }
}
