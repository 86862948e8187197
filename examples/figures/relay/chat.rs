//! How long people wait. The slow link is the relay's, so each host has the whole round trip to it.
//!
//! A *site* is a LAN behind a NAT. To *punch* is to replace a circuit with a direct connection, which a symmetric NAT prevents.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::Result;
use distchat_tests::{
    Internet,
    Nat::{self, Changing, Preserving, Symmetric},
    Uplink,
};

use super::{KILOBITS, ROUND_TRIP_MS, pair, raw};
use crate::{files::latency, machine::percentile};

/// How many lines the room has that a newcomer joins, and how many of the newest fill a screen.
const LINES: u64 = 1_000;
const SCREEN: u64 = 50;
/// About the size of a short message on the wire.
const MESSAGE: u64 = 200;
/// So each message finds both nodes idle.
const PAUSE: Duration = Duration::from_millis(20);
/// How long the laptop stays at a site. By then, a circuit that a punch has replaced is closed.
const STAY: Duration = Duration::from_secs(5);

/// Takes each site's NAT, and its number of hosts.
fn internet(sites: &[(Nat, usize)]) -> Internet {
    Internet::with_slow_link(sites, Uplink::Server, KILOBITS, ROUND_TRIP_MS)
}

/// Measures the time from `/accept` until the newest lines are shown. No punch can shorten the path.
pub(super) fn accept() -> Result<()> {
    let net = internet(&[(Symmetric, 1), (Symmetric, 1)]);
    let relay = net.relay(&[]);
    let mut ann = net.host(0).chat("ann").start();
    let invitation = relay.team(&[&ann]);
    for number in 0..LINES {
        ann.say(&format!("line {number}"));
    }
    ann.wait_text(&format!("line {}", LINES - 1));
    for (name, source) in [("bob", "a member is online"), ("cem", "from the mailbox alone")] {
        let start = Instant::now();
        let (at_host, at_server) = raw::connect(&net, 1)?;
        raw::copy(&at_server, &at_host, LINES * MESSAGE)?;
        let raw = start.elapsed();

        let newcomer = net.host(1).chat(name).start();
        let start = Instant::now();
        newcomer.send(&format!("/accept {invitation}"));
        for number in LINES - SCREEN..LINES {
            newcomer.wait_text(&format!("line {number}"));
        }
        let took = start.elapsed();
        println!("  {source}: the newest {SCREEN} of {LINES} lines after {took:.0?}; raw TCP fetches all in {raw:.0?}");
        // The next newcomer is to find only the mailbox. So Ann leaves with a `send`, which ends once the mailbox has
        // all her lines.
        ann.kill9();
        ann.launch().clone().options(["send", "p/team", "bye"]).run(b"");
    }
    Ok(())
}

/// Measures the time from one program's input to the other's output, in turns with plain TCP through the server.
pub(super) fn message() -> Result<()> {
    let net = internet(&[(Symmetric, 1), (Symmetric, 1)]);
    let relay = net.relay(&[]);
    let [ann, bob] = pair(&net, &relay, "relayed");
    let (from, to) = raw::circuit(&net)?;
    latency(&ann, &bob, "hello");
    let mut ours = Vec::new();
    let mut plain = Vec::new();
    for number in 0..200 {
        ours.push(latency(&ann, &bob, &format!("message number {number}")));
        sleep(PAUSE);
        plain.push(raw::copy(&from, &to, MESSAGE)?);
    }
    for percent in [50, 99] {
        let ours = percentile(&mut ours, percent);
        let plain = percentile(&mut plain, percent);
        println!("  p{percent} {ours:.1?}; raw TCP {plain:.1?}: {:.1?} more", ours.saturating_sub(plain));
    }
    Ok(())
}

/// Measures the time from a laptop's new address until a message has passed each way, and until it has the best route.
pub(super) fn roam() -> Result<()> {
    let net = internet(&[(Preserving, 1), (Preserving, 1), (Symmetric, 0), (Changing, 0)]);
    let relay = net.relay(&[]);
    let [laptop, bob] = pair(&net, &relay, "direct");
    let laptop_host = 0;
    // The routes alternate, so that a dead connection cannot pass for the new one.
    for (number, (site, route)) in [(2, "relayed"), (3, "direct"), (2, "relayed"), (0, "direct")].iter().enumerate() {
        sleep(STAY);
        net.go(laptop_host, *site);
        let start = Instant::now();
        net.wait_online(laptop_host);
        let raw = start.elapsed();
        latency(&bob, &laptop, &format!("there {number}?"));
        latency(&laptop, &bob, &format!("here {number}!"));
        let talked = start.elapsed();
        laptop.wait_route(&bob, route);
        bob.wait_route(&laptop, route);
        println!("  a message each way after {talked:.1?}, {route} after {:.1?}; raw UDP {raw:.1?}", start.elapsed());
    }
    Ok(())
}
