//! Decides which topics matter to this node. A topic is *foreign* if it belongs to no room that is open here.
//!
//! gossipsub remembers every message for two minutes, whatever its topic, and checks only afterwards whether it has
//! subscribed to that topic. So a stranger could fill its memory with messages of eight bytes in invented topics. To prevent
//! that, messages in foreign topics are dropped before anything else sees them, and subscriptions are noted only for topics
//! that may belong to rooms.
//!
//! Subscriptions to the topics of this node's rooms are always noted, since there are only as many topics as rooms. Other
//! subscriptions must be noted as well: the node may join such a room later, and peers do not repeat their subscriptions.
//! But their number is limited, to some for each peer and more from a common pool. If a subscription was not noted, gossip
//! in a room that is joined later reaches that peer through others.

use std::{
    collections::BTreeSet,
    io,
    sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock},
};

use distchat_crdt::Topic;
use libp2p::{
    PeerId,
    gossipsub::{DataTransform, Message, RawMessage, TopicHash, TopicSubscriptionFilter},
};

use super::{MAX_TOPICS, room_topic};
use crate::net::counters::LiveCounters;
use crate::util::sorted_map::SortedMap;

/// The topics of this node's rooms. As gossipsub's "transform", it sees each received message first, counts it, and drops it
/// if its topic is foreign.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnTopics {
    topics: Arc<RwLock<BTreeSet<Topic>>>,
    counting: Arc<LiveCounters>,
}

impl OwnTopics {
    pub(super) fn new(counting: Arc<LiveCounters>) -> Self {
        Self { topics: Arc::default(), counting }
    }

    pub(super) fn add(&self, topic: Topic) {
        self.topics.write().unwrap_or_else(PoisonError::into_inner).insert(topic);
    }

    pub(super) fn remove(&self, topic: &Topic) {
        self.topics.write().unwrap_or_else(PoisonError::into_inner).remove(topic);
    }

    fn has(&self, hash: &TopicHash) -> bool {
        let Some(topic) = room_topic(hash) else { return false };
        self.topics.read().unwrap_or_else(PoisonError::into_inner).contains(&topic)
    }
}

impl DataTransform for OwnTopics {
    fn inbound_transform(&self, raw: RawMessage) -> io::Result<Message> {
        if !self.has(&raw.topic) {
            self.counting.gossip_foreign.add();
            return Err(io::Error::other("a topic that is no room's here"));
        }
        // gossipsub detects duplicates only after this.
        self.counting.gossip_received.add();
        let RawMessage { source, data, sequence_number, topic, .. } = raw;
        Ok(Message { source, data, sequence_number, topic })
    }

    fn outbound_transform(&self, _: &TopicHash, data: Vec<u8>) -> io::Result<Vec<u8>> {
        Ok(data)
    }
}

/// How many foreign topics are always noted for each peer, and how many more for all peers together. Each takes about 120
/// bytes.
const FOREIGN_PER_PEER: usize = 1024;
const FOREIGN_POOL: usize = 128 * 1024;
/// The most for one peer. It is more than a node can have at once, because unsubscribing does not lower the count.
const MAX_FOREIGN_PER_PEER: usize = 2 * MAX_TOPICS;

/// Decides which subscriptions of peers gossipsub notes.
#[derive(Clone, Debug)]
pub(crate) struct SubscriptionFilter {
    own: OwnTopics,
    foreign: Arc<Mutex<ForeignSubscriptions>>,
}

/// How many subscriptions to foreign topics were noted for the connected peers. gossipsub may keep fewer, because
/// unsubscribing is not counted.
#[derive(Debug, Default)]
struct ForeignSubscriptions {
    by_peer: SortedMap<PeerId, usize>,
    from_pool: usize,
    /// The peer whose subscriptions are being processed.
    current_peer: Option<PeerId>,
}

impl SubscriptionFilter {
    pub(super) fn new(own: OwnTopics) -> Self {
        Self { own, foreign: Arc::default() }
    }

    /// The lock is held only for moments, and nothing can panic meanwhile. So the data is intact even if the lock is
    /// poisoned.
    fn lock_foreign(&self) -> MutexGuard<'_, ForeignSubscriptions> {
        self.foreign.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Sets the peer whose subscriptions are processed next. gossipsub tells its filter only the topic.
    pub(super) fn set_peer(&self, peer: PeerId) {
        self.lock_foreign().current_peer = Some(peer);
    }

    /// Forgets a peer that has disconnected.
    pub(super) fn gone(&self, peer: &PeerId) {
        let mut foreign = self.lock_foreign();
        let count = foreign.by_peer.remove(peer).unwrap_or(0);
        foreign.from_pool -= count.saturating_sub(FOREIGN_PER_PEER);
    }
}

impl TopicSubscriptionFilter for SubscriptionFilter {
    fn can_subscribe(&mut self, topic: &TopicHash) -> bool {
        if self.own.has(topic) {
            return true;
        }
        if room_topic(topic).is_none() {
            return false;
        }
        let mut foreign = self.lock_foreign();
        let Some(peer) = foreign.current_peer else { return false };
        let ForeignSubscriptions { by_peer, from_pool, .. } = &mut *foreign;
        let count = by_peer.entry(peer).or_default();
        if *count >= FOREIGN_PER_PEER {
            if *from_pool >= FOREIGN_POOL || *count >= MAX_FOREIGN_PER_PEER {
                return false;
            }
            *from_pool += 1;
        }
        *count += 1;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::net::gossip::gossip_topic;

    fn topic(n: u64) -> Topic {
        let mut topic = [0; 32];
        topic[..8].copy_from_slice(&n.to_be_bytes());
        Topic(topic)
    }

    /// Returns for how many of these topics a peer's subscription is noted.
    fn noted(filter: &mut SubscriptionFilter, peer: PeerId, topics: std::ops::Range<u64>) -> usize {
        filter.set_peer(peer);
        topics.filter(|n| filter.can_subscribe(&gossip_topic(&topic(*n)).hash())).count()
    }

    #[test]
    fn own_topics_are_always_noted_and_foreign_ones_as_long_as_there_is_space() {
        let own = OwnTopics::default();
        for n in 0..100 {
            own.add(topic(n));
        }
        let mut filter = SubscriptionFilter::new(own);
        assert!(!filter.can_subscribe(&TopicHash::from_raw("lobby")));
        let all = MAX_TOPICS as u64;
        let mut peers = Vec::new();
        loop {
            let peer = PeerId::random();
            peers.push(peer);
            let count = noted(&mut filter, peer, 100..all + 100);
            if count < MAX_TOPICS {
                assert!(count >= FOREIGN_PER_PEER);
                break;
            }
        }
        assert!(peers.len() > FOREIGN_POOL / MAX_TOPICS);
        let late = PeerId::random();
        assert_eq!(noted(&mut filter, late, 0..all), 100 + FOREIGN_PER_PEER, "the pool is empty");
        filter.gone(&peers[0]);
        assert!(
            noted(&mut filter, PeerId::random(), 100..all + 100) > MAX_TOPICS - FOREIGN_PER_PEER,
            "what was his is free"
        );
        for peer in peers.iter().chain([&late]) {
            filter.gone(peer);
        }
        assert!(filter.lock_foreign().from_pool <= MAX_TOPICS);
    }

    #[test]
    fn foreign_subscriptions_are_bounded() {
        let mut filter = SubscriptionFilter::new(OwnTopics::default());
        let peer = PeerId::random();
        let asked = 3 * MAX_TOPICS;
        assert_eq!((0..asked).map(|_| noted(&mut filter, peer, 7..8)).sum::<usize>(), 2 * MAX_TOPICS);
    }
}
