//! Tells those who [trace](crate::Node::trace) how messages come.

use distchat_crdt::{
    AuthorId, Key,
    sync::{Input, Output, Peer},
};

use super::RoomTask;
use crate::model::{
    kinds::KindRole,
    update::{
        Update,
        trace::{Trace, Transfer},
    },
};

/// What a trace needs of an input, which the replica consumes.
pub(super) struct TracedInput {
    by: Transfer,
    peer: Option<Peer>,
    /// Whether the peer has begun the round. The replica reports only the end of its own rounds.
    is_offer: bool,
}

/// Returns how the messages in an input have reached this node.
pub(super) fn transfer_of(input: &Input) -> Transfer {
    match input {
        Input::Frame { .. } => Transfer::Gossip,
        Input::Import { .. } => Transfer::Import,
        _ => Transfer::AntiEntropy,
    }
}

impl RoomTask {
    /// Returns `None` while nobody traces.
    pub(super) fn begin_trace(&self, input: &Input) -> Option<TracedInput> {
        if !self.shared.events.tracers.exist() {
            return None;
        }
        let peer = match input {
            Input::Frame { peer, .. } | Input::Asked { peer, .. } | Input::Answered { peer, .. } => Some(peer.clone()),
            _ => None,
        };
        Some(TracedInput { by: transfer_of(input), peer, is_offer: matches!(input, Input::Asked { .. }) })
    }

    /// Reports what the replica has made of an input.
    pub(super) fn trace(&self, input: &TracedInput, outputs: &[Output]) {
        let from = input.peer.as_ref().and_then(|peer| self.author_at(peer));
        for output in outputs {
            match output {
                Output::Commit { commit, .. } => {
                    let lines = commit.messages.iter().filter(|message| KindRole::of(message.kind()).is_line());
                    let lines: Vec<Key> = lines.map(|line| line.key()).collect();
                    if !lines.is_empty() {
                        self.emit_trace(Trace::Arrived { lines, by: input.by, from });
                    }
                    if input.is_offer {
                        let received = commit.messages.len() as u64;
                        self.emit_trace(Trace::Repaired { with: from, received, sent: 0 });
                    }
                }
                Output::Synced { peer, received, sent, .. } if received + sent > 0 => {
                    self.emit_trace(Trace::Repaired { with: self.author_at(peer), received: *received, sent: *sent });
                }
                _ => {}
            }
        }
    }

    fn author_at(&self, peer: &Peer) -> Option<AuthorId> {
        self.replica.peers().find(|(entered, _)| *entered == peer).map(|(_, author)| author)
    }

    fn emit_trace(&self, trace: Trace) {
        self.shared.events.emit(Update::Trace { room: self.slot.name.clone(), trace });
    }
}
