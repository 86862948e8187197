//! Keeps the requests for files from using up a link's streams, which mail and news need too.
//!
//! Callers cannot see to that, because a request keeps its stream after its caller has given up.

use std::collections::{HashSet, VecDeque};

use libp2p::request_response::OutboundRequestId;
use tokio::sync::oneshot;

use crate::net::relay::{
    MAX_FILE_REQUESTS,
    wire::{Request, Response},
};

pub(super) struct QueuedRequest {
    pub(super) request: Request,
    pub(super) reply: oneshot::Sender<Response>,
}

#[derive(Default)]
pub(super) struct FileQueue {
    open: HashSet<OutboundRequestId>,
    /// This has no more requests than callers wait for, and they limit that.
    waiting: VecDeque<QueuedRequest>,
}

impl FileQueue {
    pub(super) fn push(&mut self, queued: QueuedRequest) {
        self.waiting.push_back(queued);
    }

    /// Returns the next request, if a stream is free for it.
    pub(super) fn pop(&mut self) -> Option<QueuedRequest> {
        self.waiting.retain(|queued| !queued.reply.is_closed());
        if self.open.len() < MAX_FILE_REQUESTS { self.waiting.pop_front() } else { None }
    }

    pub(super) fn note_sent(&mut self, id: OutboundRequestId) {
        self.open.insert(id);
    }

    pub(super) fn note_ended(&mut self, id: OutboundRequestId) {
        self.open.remove(&id);
    }
}
