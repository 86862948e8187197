//! Traces: how the messages of a room have reached this node.

use std::sync::Arc;

use distchat_crdt::{AuthorId, Key};
use serde::{Deserialize, Serialize};

/// A step in the replication of a room. A peer's author is `None` if the peer has not proven it yet.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Trace {
    /// New lines have come.
    Arrived {
        /// Their keys.
        lines: Vec<Key>,
        /// How they came.
        by: Transfer,
        /// The author of the peer that passed them on, who need not have written them.
        from: Option<AuthorId>,
    },
    /// A round of anti-entropy has found a difference. Its counts include the messages that are no lines, such as names.
    Repaired {
        /// The author of the other peer.
        with: Option<AuthorId>,
        /// How many messages this node lacked.
        received: u64,
        /// How many messages the peer lacked. It is 0 if the peer began the round, and fetched them itself.
        sent: u64,
    },
}

/// A way in which messages reach a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Transfer {
    /// A peer has pushed them as soon as it had them.
    Gossip,
    /// A comparison with a peer has shown that they were missing.
    AntiEntropy,
    /// They are from a relay's mailbox, an envelope or a bundle.
    Import,
}

/// Keeps tracing on: see [`crate::Node::trace`].
#[derive(Debug)]
#[must_use = "tracing ends when this is dropped"]
pub struct Tracing {
    _counted: Arc<()>,
}

/// Counts the [`Tracing`]s of a node.
#[derive(Debug, Default)]
pub(crate) struct Tracers(Arc<()>);

impl Tracers {
    pub(crate) fn add(&self) -> Tracing {
        Tracing { _counted: self.0.clone() }
    }

    pub(crate) fn exist(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }
}
