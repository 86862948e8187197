//! Splits frames that name thousands of topics into portions.
//!
//! A node in thousands of rooms names all of them to a new peer in one frame. When gossipsub meets a peer in n topics at
//! once, it compares each with each, and the network task would stand still meanwhile. So gossipsub gets such a frame in
//! portions, between which everything else has its turn.

use std::{collections::VecDeque, hash::Hash};

use libp2p::{PeerId, swarm::ConnectionId};

use super::behaviour::FromHandler;

/// How many topics a portion names.
const PORTION: usize = 256;

/// The portions that gossipsub has not received yet, in order.
#[derive(Debug, Default)]
pub(super) struct Chunks(VecDeque<(PeerId, ConnectionId, FromHandler)>);

impl Chunks {
    /// Handles an event from a connection. Returns it if gossipsub can have it at once.
    pub(super) fn take(&mut self, peer: PeerId, id: ConnectionId, event: FromHandler) -> Option<FromHandler> {
        let FromHandler::Message { mut rpc, invalid_messages } = event else { return Some(event) };
        // Events of one connection must stay in order.
        let behind = self.0.iter().any(|(_, before, _)| *before == id);
        if !behind && rpc.subscriptions.len() <= PORTION {
            return Some(FromHandler::Message { rpc, invalid_messages });
        }
        let mut subscriptions = std::mem::take(&mut rpc.subscriptions).into_iter().peekable();
        // The frame's other contents come last, because they may concern any of its topics.
        let mut nothing = rpc.clone();
        nothing.messages.clear();
        nothing.control_msgs.clear();
        loop {
            let portion: Vec<_> = subscriptions.by_ref().take(PORTION).collect();
            if subscriptions.peek().is_none() {
                rpc.subscriptions = portion;
                self.0.push_back((peer, id, FromHandler::Message { rpc, invalid_messages }));
                return None;
            }
            let mut rpc = nothing.clone();
            rpc.subscriptions = portion;
            self.0.push_back((peer, id, FromHandler::Message { rpc, invalid_messages: Vec::new() }));
        }
    }

    /// Returns the next portion.
    pub(super) fn next(&mut self) -> Option<(PeerId, ConnectionId, FromHandler)> {
        self.0.pop_front()
    }

    /// Drops the portions of a closed connection.
    pub(super) fn closed(&mut self, id: ConnectionId) {
        self.0.retain(|(_, of, _)| *of != id);
    }
}

/// Returns the approximate length of a frame in bytes.
pub(super) fn size(rpc: &impl Hash) -> u64 {
    /// Counts the bytes that are hashed.
    struct Count(u64);

    impl std::hash::Hasher for Count {
        fn write(&mut self, bytes: &[u8]) {
            self.0 += bytes.len() as u64;
        }

        fn finish(&self) -> u64 {
            self.0
        }
    }

    let mut count = Count(0);
    rpc.hash(&mut count);
    count.0
}
