//! The frames of the probe protocol as values. PROTOCOL.md specifies their encoding.
//!
//! The *asker* tests its network, and the *helper* is the node that answers. A *nonce* is a random number by which each
//! side recognises the packets of this test.

use serde::{Deserialize, Serialize};

/// The name under which peers negotiate this protocol.
pub const PROBE_PROTOCOL: &str = "/distchat/probe/1";
/// The greatest length of a frame, in bytes.
pub(super) const MAX_FRAME: usize = 1024;
/// The greatest length of a text in this node's answers, in bytes. A frame contains a few at most.
const MAX_TEXT: usize = 96;
/// How many interfaces an answer lists at most.
const MAX_INTERFACES: usize = 4;

/// A request to a helper.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Request {
    /// Asks who the helper is.
    Who,
    /// Asks the helper to listen for multicasts with the first nonce, and to send some with the second.
    Multicast(u64, u64),
    /// Asks the helper to connect to this port of the asker. A datagram contains the nonce in eight bytes, big-endian.
    Dial(Via, u16, u64),
}

/// The protocol with which the helper connects.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Via {
    /// A TCP connection.
    Tcp,
    /// UDP datagrams.
    Udp,
}

/// A helper's answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Answer {
    /// The answer to [`Request::Who`].
    Who(Who),
    /// The answer to [`Request::Multicast`].
    Multicast(Heard),
    /// The answer to [`Request::Dial`].
    Dial(Outcome),
    /// The helper refuses the request.
    Refused(Refusal),
}

/// What a helper tells about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "(u64, String, bool)", into = "(u64, String, bool)")]
pub struct Who {
    /// The helper's calendar clock, in milliseconds since 1970.
    pub clock_ms: u64,
    /// The interface that leads to the asker.
    pub interface: String,
    /// Whether the helper uses mDNS to find others.
    pub mdns: bool,
}

/// How multicast works for a helper.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "HeardFields", into = "HeardFields")]
pub struct Heard {
    /// The interface that leads to the asker, on which the helper has sent.
    pub interface: String,
    /// The interfaces on which the helper has received the asker's packets.
    pub heard: Vec<String>,
    /// Why the helper could not listen on the interface that leads to the asker.
    pub deaf: Option<String>,
    /// Why the helper could not send.
    pub mute: Option<String>,
    /// Whether the helper has received its own packets.
    pub echo: bool,
}

type HeardFields = (String, Vec<String>, Option<String>, Option<String>, bool);

/// The result of a dial.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// The connection was established, or the datagrams were sent.
    Done,
    /// Nobody listens on that port.
    Closed,
    /// Nothing came back.
    Silence,
    /// Another error, in the system's words.
    Failed(String),
}

/// Why a helper refuses a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Refusal {
    /// The asker is on none of the helper's networks.
    Foreign,
    /// There were too many requests. A minute later the helper accepts them again.
    Often,
    /// The helper never does this, for example dial a port below 1024, or multicast over the loopback interface.
    Never,
}

impl From<(u64, String, bool)> for Who {
    fn from((clock_ms, interface, mdns): (u64, String, bool)) -> Self {
        Self { clock_ms, interface, mdns }
    }
}

impl From<Who> for (u64, String, bool) {
    fn from(who: Who) -> Self {
        (who.clock_ms, short(who.interface), who.mdns)
    }
}

impl From<HeardFields> for Heard {
    fn from((interface, heard, deaf, mute, echo): HeardFields) -> Self {
        Self { interface, heard, deaf, mute, echo }
    }
}

impl From<Heard> for HeardFields {
    fn from(heard: Heard) -> Self {
        let names = heard.heard.into_iter().take(MAX_INTERFACES).map(short).collect();
        (short(heard.interface), names, heard.deaf.map(short), heard.mute.map(short), heard.echo)
    }
}

/// Shortens a text so that it fits into a frame.
pub(super) fn short(mut text: String) -> String {
    text.truncate(text.floor_char_boundary(MAX_TEXT));
    text
}
