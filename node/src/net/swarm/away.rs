//! Tells a peer, before it is admitted, that this network is no home of the room.
//!
//! A peer whose room is new would otherwise take the network for its home, and let in everybody on it.

use std::collections::BTreeSet;

use distchat_crdt::{Topic, sync::List};
use libp2p::{
    PeerId, StreamProtocol,
    request_response::{Event, Message},
};

use super::NetworkTask;
use crate::net::sync::short_frames::ShortFrames;
use crate::util::sorted_map::SortedMap;

pub(super) const PROTOCOL: StreamProtocol = StreamProtocol::new("/distchat/away/1");
/// How many rooms a request names at most.
const MAX_TOPICS: usize = 256;

pub(super) type Topics = List<Topic, MAX_TOPICS>;
pub(super) type AwayCodec = ShortFrames<Topics, (), { 64 * MAX_TOPICS }>;

/// The admissions that wait for a peer's answer. Each peer has one request at a time.
#[derive(Debug, Default)]
pub(super) struct Notices {
    by_peer: SortedMap<PeerId, PendingNotice>,
}

#[derive(Debug, Default)]
struct PendingNotice {
    sent: BTreeSet<Topic>,
    unsent: BTreeSet<Topic>,
}

impl NetworkTask {
    /// Sends a peer the notice about a room, and admits the peer once it has answered.
    pub(super) fn admit_away(&mut self, peer: PeerId, topic: Topic) {
        let waiting = self.away_notices.by_peer.entry(peer).or_default();
        if !waiting.sent.contains(&topic) {
            waiting.unsent.insert(topic);
        }
        self.send_notice(peer);
    }

    pub(super) fn on_away(&mut self, event: Event<Topics, ()>) {
        match event {
            Event::Message { peer, message: Message::Request { request, channel, .. }, .. } => {
                if let Some(gate) = self.supervised.gate() {
                    gate.note_away(&peer, &request);
                }
                // This fails if the peer has gone.
                let _ = self.swarm.behaviour_mut().chat.away.send_response(channel, ());
            }
            // The peer is admitted after a failure, too: it would otherwise wait for ever.
            Event::Message { peer, message: Message::Response { .. }, .. } | Event::OutboundFailure { peer, .. } => {
                if let Some(waiting) = self.away_notices.by_peer.get_mut(&peer) {
                    let sent = std::mem::take(&mut waiting.sent);
                    for topic in sent {
                        self.admit(peer, topic);
                    }
                }
                self.send_notice(peer);
            }
            Event::InboundFailure { .. } | Event::ResponseSent { .. } => {}
        }
    }

    fn send_notice(&mut self, peer: PeerId) {
        let Some(waiting) = self.away_notices.by_peer.get_mut(&peer) else { return };
        let awaits_answer = !waiting.sent.is_empty();
        if awaits_answer {
            return;
        }
        waiting.sent = std::iter::from_fn(|| waiting.unsent.pop_first()).take(MAX_TOPICS).collect();
        // libp2p would dial a peer that has gone.
        if waiting.sent.is_empty() || !self.swarm.is_connected(&peer) {
            self.away_notices.by_peer.remove(&peer);
        } else {
            self.swarm.behaviour_mut().chat.away.send_request(&peer, List::cut(waiting.sent.iter().copied().collect()));
        }
    }
}
