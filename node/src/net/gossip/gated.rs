//! Keeps gossipsub from seeing the peers that the [`Gate`] holds back.
//!
//! gossipsub sends a topic's frames to whoever subscribes or asks to join the mesh, and cannot be made to forget a
//! subscription. So it gets one only once the room is open and the peer may be in it. Until then the gate keeps it.

use std::fmt::Debug;

use distchat_crdt::Topic;
use libp2p::{PeerId, gossipsub::TopicSubscriptionFilter};

use super::{behaviour::FromHandler, control::is_one_of, gossip_topic, room_topic, topics::SubscriptionFilter};
use crate::net::gate::Gate;

type Subscribe = Box<dyn Fn(&Topic) -> FromHandler + Send>;

pub(super) struct Gated {
    pub(super) gate: Gate,
    /// Makes a frame with one subscription. gossipsub does not export the types, so this copies a received frame.
    subscribe: Option<Subscribe>,
}

impl Gated {
    pub(super) fn new(gate: Gate) -> Self {
        Self { gate, subscribe: None }
    }

    /// Takes out of a peer's frame what gossipsub must not see. Returns how many messages that were.
    pub(super) fn filter(&mut self, peer: PeerId, event: &mut FromHandler, noted: &mut SubscriptionFilter) -> usize {
        let FromHandler::Message { rpc, .. } = event else { return 0 };
        if self.subscribe.is_none()
            && let Some(first) = rpc.subscriptions.iter().find(|it| is_one_of(&it.action, &["Subscribe"]))
        {
            let mut pattern = rpc.clone();
            (pattern.subscriptions, pattern.messages, pattern.control_msgs) = (vec![first.clone()], vec![], vec![]);
            self.subscribe = Some(Box::new(move |topic| {
                let mut rpc = pattern.clone();
                rpc.subscriptions.iter_mut().for_each(|it| it.topic_hash = gossip_topic(topic).hash());
                FromHandler::Message { rpc, invalid_messages: Vec::new() }
            }));
        }
        noted.read(peer);
        rpc.subscriptions.retain(|subscription| {
            let Some(topic) = room_topic(&subscription.topic_hash) else { return false };
            if is_one_of(&subscription.action, &["Subscribe"]) {
                return noted.can_subscribe(&subscription.topic_hash) && self.gate.subscribed(&peer, topic);
            }
            self.gate.unsubscribed(&peer, &topic);
            true
        });
        let passes = |topic: Option<Topic>| topic.is_none_or(|topic| !self.gate.holds(&peer, &topic));
        rpc.control_msgs.retain(|message| !is_one_of(message, &["Graft"]) || passes(topic_in(message)));
        let before = rpc.messages.len();
        rpc.messages.retain(|message| passes(room_topic(&message.topic)));
        before - rpc.messages.len()
    }

    /// Returns a frame in which a peer subscribes to a topic.
    pub(super) fn subscription(&self, topic: &Topic) -> Option<FromHandler> {
        self.subscribe.as_ref().map(|subscribe| subscribe(topic))
    }
}

/// Returns the topic of a control message, from its debug output.
fn topic_in(message: &impl Debug) -> Option<Topic> {
    format!("{message:?}").split('"').find_map(Topic::from_hex)
}
