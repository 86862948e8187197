//! Splits frames that name thousands of topics into chunks.
//!
//! A node in thousands of rooms names all of them to a new peer in one frame. When gossipsub meets a peer in n topics at
//! once, it compares each topic with each other, and the network task would stand still meanwhile. So gossipsub gets
//! such a frame in chunks, between which everything else has its turn.

use std::{collections::VecDeque, hash::Hash};

use libp2p::{PeerId, swarm::ConnectionId};

use super::FromHandler;

/// How many topics a chunk names.
const CHUNK_TOPICS: usize = 256;

/// The chunks that gossipsub has not received yet, in order.
#[derive(Debug, Default)]
pub(super) struct Chunks(VecDeque<Chunk>);

#[derive(Debug)]
pub(super) struct Chunk {
    pub(super) peer: PeerId,
    pub(super) connection: ConnectionId,
    pub(super) event: FromHandler,
}

impl Chunks {
    /// Handles an event from a connection. Returns it if gossipsub can have it at once.
    pub(super) fn pass_or_queue(&mut self, peer: PeerId, id: ConnectionId, event: FromHandler) -> Option<FromHandler> {
        let FromHandler::Message { mut rpc, invalid_messages } = event else { return Some(event) };
        // Events of one connection must stay in order.
        let must_queue = self.0.iter().any(|chunk| chunk.connection == id);
        if !must_queue && rpc.subscriptions.len() <= CHUNK_TOPICS {
            return Some(FromHandler::Message { rpc, invalid_messages });
        }
        let mut subscriptions = std::mem::take(&mut rpc.subscriptions).into_iter().peekable();
        // gossipsub does not export the type of a frame, so an empty one is made from a copy.
        let mut empty_frame = rpc.clone();
        empty_frame.messages.clear();
        empty_frame.control_msgs.clear();
        loop {
            let chunk: Vec<_> = subscriptions.by_ref().take(CHUNK_TOPICS).collect();
            let is_last = subscriptions.peek().is_none();
            if is_last {
                // The frame's other contents come last, because they may concern any of its topics.
                rpc.subscriptions = chunk;
                let event = FromHandler::Message { rpc, invalid_messages };
                self.0.push_back(Chunk { peer, connection: id, event });
                return None;
            }
            let mut only_topics = empty_frame.clone();
            only_topics.subscriptions = chunk;
            let event = FromHandler::Message { rpc: only_topics, invalid_messages: Vec::new() };
            self.0.push_back(Chunk { peer, connection: id, event });
        }
    }

    /// Returns the next chunk.
    pub(super) fn next(&mut self) -> Option<Chunk> {
        self.0.pop_front()
    }

    /// Drops the chunks of a closed connection.
    pub(super) fn closed(&mut self, id: ConnectionId) {
        self.0.retain(|chunk| chunk.connection != id);
    }
}

/// Returns the approximate length of a frame in bytes. gossipsub does not tell the length, but hashing visits all contents.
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
