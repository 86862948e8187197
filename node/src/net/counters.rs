//! Counters of received gossip, and of everything that was dropped, refused or wrong.

use std::sync::atomic::{AtomicU64, Ordering};

use serde::{Deserialize, Serialize};

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident),+ $(,)?) => {
        /// How much gossip arrived since the start, and how much the network task dropped, refused or found wrong.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(default)]
        #[non_exhaustive]
        pub struct Counters { $($(#[$doc])* pub $name: u64),+ }

        /// The live counters. They are updated independently, so a snapshot is not atomic.
        #[derive(Debug, Default)]
        pub(super) struct LiveCounters { $(pub(super) $name: Count),+ }

        impl LiveCounters {
            pub(super) fn snapshot(&self) -> Counters {
                Counters { $($name: self.$name.0.load(Ordering::Relaxed)),+ }
            }
        }
    };
}

/// A counter that only grows.
#[derive(Debug, Default)]
pub(super) struct Count(AtomicU64);

impl Count {
    pub(super) fn add(&self) {
        self.add_all(1);
    }

    pub(super) fn add_all(&self, count: u64) {
        self.0.fetch_add(count, Ordering::Relaxed);
    }
}

counters! {
    /// Gossip frames received for rooms that are open here. Each copy counts.
    gossip_received,
    /// Gossip frames that a room had no space for, or that came while it was paused. Anti-entropy fetches their
    /// messages later.
    gossip_dropped,
    /// Gossip frames for rooms that are not open here.
    gossip_foreign,
    /// Gossip frames that do not decrypt, so their sender does not know the room.
    gossip_unreadable,
    /// Gossip frames beyond their author's share of gossip. Anti-entropy fetches their messages later.
    gossip_left,
    /// Control messages of gossip that no node of this version sends. They were not processed.
    gossip_controls_dropped,
    /// Own gossip frames not published because other nodes would not accept so many. Anti-entropy delivers their messages
    /// later.
    publish_left,
    /// Own gossip frames that were too long, or that no peer's queue had space for. Anti-entropy delivers their messages
    /// later.
    publish_dropped,
    /// Own gossip frames that no connected peer could receive.
    publish_alone,
    /// Verdicts on gossip frames that could not be queued. This node does not forward these frames.
    verdicts_dropped,
    /// Own requests that could not be queued, and so were never sent.
    requests_dropped,
    /// Peers' requests that were answered with "busy".
    busy,
    /// Frames from peers that break the protocol.
    malformed,
    /// Connections closed because their streams broke the rules, with data after the end of a stream or with too much data.
    bad_streams,
    /// Connections closed because the peer did not read one of their streams.
    stalled,
    /// Incoming connections refused because there were too many: at once, from one address, or in total.
    not_admitted,
    /// Connections closed to make way for others.
    evicted,
    /// Peers' requests that took too long to arrive.
    too_slow,
    /// Long requests of peers that were put off because too many others were being read.
    crowded,
    /// Offences charged to peers, including malformed frames.
    charged,
    /// Offences that could not be queued.
    charges_dropped,
    /// Peers disconnected for their offences.
    refused,
    /// Peers disconnected because they speak another protocol.
    foreign,
    /// Known peers forgotten because the list was full.
    known_dropped,
    /// Member records that were invalid, or beyond a limit.
    records_dropped,
    /// Frames about typing and guests that were invalid, unwanted, or beyond a limit.
    presence_dropped,
    /// Events that no reader took in time.
    events_dropped,
    /// How often the mDNS sockets were reopened.
    mdns_renewed,
    /// mDNS packets ignored because there were too many at once, or because they did not come from the interface's network.
    mdns_ignored,
    /// Own mDNS packets that could not be sent.
    mdns_unsent,
    /// mDNS results that could not be queued. Hosts that are still there announce themselves again.
    mdns_dropped,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn snapshot_shows_the_counters() {
        let counting = LiveCounters::default();
        counting.busy.add();
        counting.busy.add();
        assert_eq!(counting.snapshot(), Counters { busy: 2, ..Counters::default() });
    }
}
