//! Gossipsub frames, encoded with Protocol Buffers.

use distchat_crdt::{RoomId, sync::GossipKey};

use crate::varint::{field, fields, number, take_with_length, with_length};

// The field numbers of gossipsub's `rpc.proto`, each named after its message and its field.
const RPC_SUBSCRIPTIONS: u64 = 1;
const RPC_PUBLISH: u64 = 2;
const RPC_CONTROL: u64 = 3;
const SUBSCRIPTION_SUBSCRIBE: u64 = 1;
const SUBSCRIPTION_TOPIC: u64 = 2;
const MESSAGE_DATA: u64 = 2;
const MESSAGE_TOPIC: u64 = 4;
const CONTROL_IHAVE: u64 = 1;
const CONTROL_IWANT: u64 = 2;
const CONTROL_GRAFT: u64 = 3;
const CONTROL_IDONTWANT: u64 = 5;
const GRAFT_TOPIC: u64 = 1;
const IHAVE_TOPIC: u64 = 1;
const IHAVE_IDS: u64 = 2;
const IWANT_IDS: u64 = 1;
const IDONTWANT_IDS: u64 = 1;

/// A frame, which a test can fill with anything.
#[derive(Clone, Debug, Default)]
pub struct Rpc(Vec<u8>);

impl Rpc {
    /// Subscribes to a topic.
    #[must_use]
    pub fn subscribe(mut self, topic: &str) -> Self {
        let mut subscription = Vec::new();
        number(&mut subscription, SUBSCRIPTION_SUBSCRIBE, 1);
        field(&mut subscription, SUBSCRIPTION_TOPIC, topic.as_bytes());
        field(&mut self.0, RPC_SUBSCRIPTIONS, &subscription);
        self
    }

    /// Publishes something in a topic.
    #[must_use]
    pub fn publish(mut self, topic: &str, data: &[u8]) -> Self {
        let mut message = Vec::new();
        field(&mut message, MESSAGE_DATA, data);
        field(&mut message, MESSAGE_TOPIC, topic.as_bytes());
        field(&mut self.0, RPC_PUBLISH, &message);
        self
    }

    /// Publishes a frame in a room, encrypted with the room's key.
    #[must_use]
    pub fn say(self, room: &RoomId, frame: &[u8]) -> Self {
        let sealed = GossipKey::of(room).seal(frame).expect("it is not too long");
        self.publish(&room.topic().to_string(), &sealed)
    }

    /// Joins the mesh of a topic.
    #[must_use]
    pub fn graft(self, topic: &str) -> Self {
        let mut graft = Vec::new();
        field(&mut graft, GRAFT_TOPIC, topic.as_bytes());
        self.control(CONTROL_GRAFT, &graft)
    }

    /// Claims to have messages with these ids in a topic.
    #[must_use]
    pub fn have(self, topic: &str, ids: &[[u8; 20]]) -> Self {
        let mut have = Vec::new();
        field(&mut have, IHAVE_TOPIC, topic.as_bytes());
        have.extend(id_fields(IHAVE_IDS, ids));
        self.control(CONTROL_IHAVE, &have)
    }

    /// Requests the messages with these ids.
    #[must_use]
    pub fn want(self, ids: &[[u8; 20]]) -> Self {
        self.control(CONTROL_IWANT, &id_fields(IWANT_IDS, ids))
    }

    /// Declines the messages with these ids.
    #[must_use]
    pub fn decline(self, ids: &[[u8; 20]]) -> Self {
        self.control(CONTROL_IDONTWANT, &id_fields(IDONTWANT_IDS, ids))
    }

    fn control(mut self, kind: u64, message: &[u8]) -> Self {
        let mut control = Vec::new();
        field(&mut control, kind, message);
        field(&mut self.0, RPC_CONTROL, &control);
        self
    }

    /// Returns the frame with its length in front, as it is sent on a stream of `/meshsub/1.1.0`.
    pub fn bytes(&self) -> Vec<u8> {
        with_length(&self.0)
    }
}

/// Encodes message ids as a repeated field.
fn id_fields(number: u64, ids: &[[u8; 20]]) -> Vec<u8> {
    let mut encoded = Vec::new();
    for id in ids {
        field(&mut encoded, number, id);
    }
    encoded
}

/// What has arrived on a gossip stream.
#[derive(Clone, Debug, Default)]
pub struct Heard {
    /// The topics that the sender takes part in.
    pub topics: Vec<String>,
    /// What was published, with its topic.
    pub published: Vec<(String, Vec<u8>)>,
}

impl Heard {
    /// Reads frames, each with its length in front, up to the first that is incomplete.
    pub(crate) fn read(mut bytes: &[u8]) -> Self {
        let mut heard = Self::default();
        while let Some(rpc) = take_with_length(&mut bytes) {
            for (number, field) in fields(rpc) {
                if number == RPC_SUBSCRIPTIONS
                    && let Some(topic) = find_field(field, SUBSCRIPTION_TOPIC)
                {
                    heard.topics.push(String::from_utf8_lossy(topic).into_owned());
                }
                if number == RPC_PUBLISH
                    && let Some(topic) = find_field(field, MESSAGE_TOPIC)
                    && let Some(data) = find_field(field, MESSAGE_DATA)
                {
                    heard.published.push((String::from_utf8_lossy(topic).into_owned(), data.to_vec()));
                }
            }
        }
        heard
    }
}

fn find_field(message: &[u8], wanted: u64) -> Option<&[u8]> {
    let (_, bytes) = fields(message).into_iter().find(|(number, _)| *number == wanted)?;
    Some(bytes)
}
