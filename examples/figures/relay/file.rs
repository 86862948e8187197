//! Times a file transfer over a direct connection, made by hole punching, and through a relay.
//! The slow link is the sender's, so both routes have the same rate and round trip.

use std::{path::Path, time::Instant};

use anyhow::Result;
use distchat_tests::{Internet, Nat, Uplink};

use super::{KILOBITS, ROUND_TRIP_MS, pair, raw};
use crate::files::{share, wait};

/// Enough that the slow start of a connection matters little.
const BYTES: u64 = 100_000_000;

pub(super) fn run(scratch: &Path) -> Result<()> {
    for (nat, route) in [(Nat::Preserving, "direct"), (Nat::Symmetric, "relayed")] {
        let net = Internet::with_slow_link(&[(nat, 1), (nat, 1)], Uplink::Site(0), KILOBITS, ROUND_TRIP_MS);
        let relay = net.relay(&[]);
        let chats = pair(&net, &relay, route);
        let (from, to) = raw::connect(&net, 0)?;
        let raw_time = raw::copy(&from, &to, BYTES)?;

        share(&chats, &scratch.join(route), BYTES)?;
        let [_, fetcher] = &chats;
        let start = Instant::now();
        fetcher.send("/get");
        let fetch_time = wait(fetcher, "held", route, start);
        let is_quic = fetcher.ask("/peers", "peers").to_string().contains("/quic");
        println!(
            "  {} MB, {route} by {}: {fetch_time:.2?}; raw TCP {raw_time:.2?} ({:.0} Mbit/s): {:.0} %",
            BYTES / 1_000_000,
            if is_quic { "QUIC" } else { "TCP" },
            BYTES as f64 * 8e-6 / raw_time.as_secs_f64(),
            100. * raw_time.div_duration_f64(fetch_time),
        );
    }
    Ok(())
}
