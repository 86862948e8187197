//! Keeps gossipsub from seeing the peers that the [`Gate`] holds back.
//!
//! gossipsub sends a topic's frames to whoever subscribes or asks to join the mesh, and cannot be made to forget a
//! subscription. So the gate withholds each subscription until the room is open and does not hold the peer back.

use std::fmt::Debug;

use distchat_crdt::Topic;
use libp2p::{PeerId, gossipsub::TopicSubscriptionFilter};

use super::{FromHandler, control::is_one_of, gossip_topic, room_topic, topics::SubscriptionFilter};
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

    /// Takes out of a peer's frame what gossipsub must not see. Returns how many messages were removed.
    pub(super) fn filter(&mut self, peer: PeerId, event: &mut FromHandler, filter: &mut SubscriptionFilter) -> usize {
        if self.subscribe.is_none() {
            self.subscribe = subscription_maker(event);
        }
        let FromHandler::Message { rpc, .. } = event else { return 0 };

        filter.set_peer(peer);
        rpc.subscriptions.retain(|subscription| {
            let Some(topic) = room_topic(&subscription.topic_hash) else { return false };
            let is_unsubscribe = !is_one_of(&subscription.action, &["Subscribe"]);
            if is_unsubscribe {
                self.gate.remove_subscription(&peer, &topic);
                return true;
            }
            // The gate remembers the subscriptions that it withholds, so gossipsub's limit must apply here, too.
            let is_within_limit = filter.can_subscribe(&subscription.topic_hash);
            if !is_within_limit {
                return false;
            }
            self.gate.add_subscription(&peer, topic)
        });
        // A graft is a request to join the mesh.
        let is_held = |topic: Option<Topic>| topic.is_some_and(|topic| self.gate.holds(&peer, &topic));
        rpc.control_msgs.retain(|message| {
            let is_held_graft = is_one_of(message, &["Graft"]) && is_held(topic_in(message));
            !is_held_graft
        });
        let before = rpc.messages.len();
        rpc.messages.retain(|message| !is_held(room_topic(&message.topic)));
        before - rpc.messages.len()
    }

    /// Returns a frame in which a peer subscribes to a topic. `None` until some peer has sent a subscription to copy.
    pub(super) fn subscription(&self, topic: &Topic) -> Option<FromHandler> {
        self.subscribe.as_ref().map(|subscribe| subscribe(topic))
    }
}

/// Returns a function that makes subscriptions by copying one from this frame, if the frame has any.
fn subscription_maker(event: &FromHandler) -> Option<Subscribe> {
    let FromHandler::Message { rpc, .. } = event else { return None };
    let first = rpc.subscriptions.iter().find(|subscription| is_one_of(&subscription.action, &["Subscribe"]))?;
    let mut template = rpc.clone();
    template.subscriptions = vec![first.clone()];
    template.messages = Vec::new();
    template.control_msgs = Vec::new();
    Some(Box::new(move |topic: &Topic| {
        let mut rpc = template.clone();
        for subscription in &mut rpc.subscriptions {
            subscription.topic_hash = gossip_topic(topic).hash();
        }
        FromHandler::Message { rpc, invalid_messages: Vec::new() }
    }))
}

/// Returns the topic of a control message, from its debug output, where it is in quotes. The field is private.
fn topic_in(message: &impl Debug) -> Option<Topic> {
    format!("{message:?}").split('"').find_map(Topic::from_hex)
}
