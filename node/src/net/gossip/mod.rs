//! Gossip: one gossipsub topic for each room, in which encrypted frames of signed messages are published.
//!
//! To gossipsub, such a frame is a "message". It travels inside a frame of gossipsub's own, an `rpc`, which may also carry
//! subscriptions and control messages. [`intake`] deals with those outer frames.

use std::time::Duration;

use distchat_crdt::{
    AuthorId, Topic,
    sync::{MAX_GOSSIP, Verdict},
};
use libp2p::{
    PeerId,
    gossipsub::{
        Behaviour, Config, ConfigBuilder, IdentTopic, Message, MessageAcceptance, MessageAuthenticity, MessageId,
        TopicHash, ValidationMode,
    },
    swarm::THandlerOutEvent,
};
use ring::digest;

mod author_limits;
mod author_rates;
mod behaviour;
mod chunks;
mod control;
mod deferred;
mod forwarding;
mod gated;
mod handler;
mod heartbeat;
mod intake;
mod peer_limits;
pub(super) mod publish_queue;
mod read_limit;
mod topics;

pub(super) use behaviour::{Gossip, ReceivedFrame};

/// How many topics a node may subscribe to. gossipsub names all of them to a new peer in one frame, and never again. A peer
/// that rejected that frame would not hear of any room.
pub(crate) const MAX_TOPICS: usize = 12 * 1024;
/// How many bytes of that frame each topic takes.
const TOPIC_BYTES: usize = 74;
/// The greatest length of a frame's control part.
const MAX_CONTROL: usize = MAX_TOPICS * TOPIC_BYTES;
/// The greatest length of a gossipsub frame. The decoder compares it with all data that it has read, which may be one frame
/// and the beginning of the next. If this were only one frame's length, two long frames in a row would end the stream.
const MAX_TRANSMIT: usize = MAX_CONTROL + MAX_GOSSIP;
/// How many messages one gossipsub frame may contain. gossipsub itself sends one in each.
const MAX_MESSAGES_PER_FRAME: usize = 16;
/// How many frames may wait for one peer.
pub(super) const QUEUE: usize = 256;
/// The length of a message id.
const ID_LEN: usize = 20;
/// Stands in for the author of a frame that is too short to name one. It is left to the room to reject such a frame.
const NO_AUTHOR: AuthorId = AuthorId([0; 32]);

type Gossipsub = Behaviour<topics::OwnTopics, topics::SubscriptionFilter>;

/// An event from gossipsub's connection handler.
type FromHandler = THandlerOutEvent<Gossipsub>;

/// What a room returns with its verdict on a frame.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct GossipTicket {
    pub(super) id: MessageId,
    pub(super) from: PeerId,
    pub(super) topic: Topic,
    /// The author that the frame claims to have.
    author: AuthorId,
    /// Whether the sender has entered the room as this author.
    is_from_author: bool,
    /// The length of the decrypted frame.
    bytes: usize,
    /// Whether the sender is the author, and publishes faster than a correct node ever does.
    floods: bool,
}

impl GossipTicket {
    fn new(id: MessageId, from: PeerId, entered_as: Option<AuthorId>, topic: Topic, frame: &[u8]) -> Self {
        let author = author_limits::author_of(frame).unwrap_or(NO_AUTHOR);
        let is_from_author = entered_as == Some(author);
        Self { id, from, topic, author, is_from_author, bytes: frame.len(), floods: false }
    }

    /// The author that the frame claims to have.
    pub(crate) fn author(&self) -> AuthorId {
        self.author
    }
}

/// Converts a room's verdict for gossipsub.
fn acceptance(verdict: Verdict) -> MessageAcceptance {
    match verdict {
        Verdict::Accept => MessageAcceptance::Accept,
        Verdict::Ignore => MessageAcceptance::Ignore,
        Verdict::Reject => MessageAcceptance::Reject,
    }
}

/// Returns the gossipsub topic of a room.
fn gossip_topic(topic: &Topic) -> IdentTopic {
    IdentTopic::new(topic.to_string())
}

/// Returns the room's topic if a gossipsub topic may belong to a room.
pub(super) fn room_topic(hash: &TopicHash) -> Option<Topic> {
    Topic::from_hex(hash.as_str())
}

fn gossipsub(own: topics::OwnTopics, filter: topics::SubscriptionFilter) -> Result<Gossipsub, String> {
    let config = config().map_err(|error| error.to_string())?;
    Behaviour::new_with_subscription_filter_and_transform(MessageAuthenticity::Anonymous, config, filter, own)
        .map_err(str::to_owned)
}

fn config() -> Result<Config, libp2p::gossipsub::ConfigBuilderError> {
    ConfigBuilder::default()
        // Frames need no signature of libp2p: the room validates the signed messages in them.
        .validation_mode(ValidationMode::Anonymous)
        .validate_messages()
        .message_id_fn(message_id)
        .max_transmit_size(MAX_TRANSMIT)
        .max_control_message_size(MAX_CONTROL)
        .max_publish_messages(MAX_MESSAGES_PER_FRAME)
        .connection_handler_queue_len(QUEUE)
        // An author sends to all subscribers. The others forward to their mesh of 5 to 12 peers.
        .flood_publish(true)
        .mesh_n(6)
        .mesh_n_low(5)
        .mesh_n_high(12)
        // Message ids are not announced (see `control`).
        .gossip_lazy(0)
        .gossip_factor(0.0)
        // So the cache only keeps frames until they are validated, for three heartbeats at most.
        .history_length(3)
        .heartbeat_initial_delay(Duration::from_millis(100))
        .heartbeat_interval(Duration::from_secs(1))
        .duplicate_cache_time(Duration::from_secs(120))
        .build()
}

/// Returns a message's id: a hash of its topic and encrypted frame. So the same bytes in two topics are two messages.
///
/// The hash is computed by `ring`, which libp2p already depends on. On processors without SHA-256 instructions it takes half
/// as long as `sha2`, and every received copy of a frame is hashed.
fn message_id(message: &Message) -> MessageId {
    let mut hasher = digest::Context::new(&digest::SHA256);
    hasher.update(message.topic.as_str().as_bytes());
    hasher.update(&message.data);
    MessageId::new(hasher.finish().as_ref().get(..ID_LEN).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use distchat_crdt::sync::SEAL_LEN;
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn a_topic_has_one_name() {
        let topic = Topic([0xab; 32]);
        assert_eq!(room_topic(&gossip_topic(&topic).hash()), Some(topic));
        assert_eq!(room_topic(&TopicHash::from_raw("lobby")), None);
    }

    #[test]
    fn an_id_covers_topic_and_payload() {
        let id = |topic: u8, data: &[u8]| {
            let topic = gossip_topic(&Topic([topic; 32])).hash();
            message_id(&Message { source: None, data: data.to_vec(), sequence_number: None, topic })
        };
        assert_eq!(id(1, b"ok"), id(1, b"ok"));
        assert_ne!(id(1, b"ok"), id(2, b"ok"));
        assert_ne!(id(1, b"ok"), id(1, b"no"));
        assert_eq!(id(1, b"ok").0.len(), ID_LEN);
        let mut sha256 = Sha256::new_with_prefix("01".repeat(32));
        sha256.update(b"ok");
        assert_eq!(id(1, b"ok").0, sha256.finalize()[..ID_LEN]);
    }

    #[test]
    fn the_settings_are_accepted() {
        let own = topics::OwnTopics::default();
        assert!(gossipsub(own.clone(), topics::SubscriptionFilter::new(own)).is_ok());
        // An encrypted payload with its topic and the rest of its frame.
        const FRAME: usize = MAX_GOSSIP + SEAL_LEN + 100;
        const { assert!(2 * FRAME < MAX_TRANSMIT && MAX_TRANSMIT <= 1024 * 1024) };
    }
}
