//! Whether the relays serve this node, and why peers are not reached directly.

use std::collections::BTreeMap;

use distchat_client::base::clock;
use distchat_client::base::hints::Hints;
use distchat_client::features::private::report::{after_move, moved_on};
use distchat_client::features::private::via::mailbox::is_connected;
use distchat_node::{FarPeer, Nat, PunchFailure, RelayState, RoomRelay};

use crate::doctor::finding::{Finding, Severity};
use crate::doctor::observed::Observed;

/// Rooms that share a finding, because they have the same relay and the same problem with it, or none.
struct RoomGroup<'a> {
    /// The first room's status, which stands for all.
    status: &'a RoomRelay,
    rooms: Vec<&'a str>,
}

pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let mut findings = Vec::new();
    for group in group_by_relay_and_problem(&observed.relays.rooms) {
        findings.push(of_relay(group.status, &group.rooms.join(", ")));
    }
    findings.extend(observed.relays.rooms.iter().find_map(of_clock));
    for moved in &observed.relays.moves {
        findings.push(Finding::warning("moved-on", moved_on(moved)).fix(after_move(moved, Hints::Shell)));
    }
    findings.extend(observed.relays.far.iter().filter_map(|(name, peer)| of_peer(name, peer)));
    findings
}

/// Rooms at one relay can have different problems: their tokens may differ, or one's mailbox may be full.
fn group_by_relay_and_problem(statuses: &[RoomRelay]) -> Vec<RoomGroup<'_>> {
    let mut groups = BTreeMap::new();
    for status in statuses {
        let relay_and_problem = (&status.relay, &status.problem);
        let group = groups.entry(relay_and_problem).or_insert(RoomGroup { status, rooms: Vec::new() });
        group.rooms.push(status.room.as_str());
    }
    groups.into_values().collect()
}

/// Marks an empty LAN as harmless if a relay is connected: somebody who works from home expects nobody nearby.
pub(super) fn excuse_empty_lan(observed: &Observed, findings: &mut [Finding]) {
    let is_served = observed.relays.rooms.iter().any(is_connected);
    if !is_served {
        return;
    }
    for finding in findings.iter_mut().filter(|finding| matches!(finding.code, "nobody-found" | "no-network")) {
        finding.severity = Severity::Ok;
        finding.title += "; rooms with a relay work all the same";
    }
}

fn of_relay(status: &RoomRelay, rooms: &str) -> Finding {
    let name = format!("the relay {} of {rooms}", status.relay);
    let finding = match status.state {
        RelayState::Connected if status.problem.is_some() => {
            Finding::warning("relay-refused", format!("{name} answers, but its mailbox has a problem"))
                .fix("tell whoever runs the relay; members who are online together are not affected")
        }
        RelayState::Connected => {
            let time = status.round_trip_ms.map(|ms| format!(" in {ms} ms")).unwrap_or_default();
            let nat = match status.nat {
                Some(Nat::KeepsPort) => "; UDP arrives there with its port unchanged",
                Some(Nat::ChangesPort) => "; the router here changes UDP ports",
                Some(Nat::NoUdp) => ", but only by TCP, through which fewer routers let a hole be punched",
                _ => "",
            };
            Finding::ok("relay-ok", format!("{name} answers{time}{nat}"))
        }
        RelayState::WrongKey | RelayState::WrongToken => {
            Finding::error("relay-refused", format!("{name} has another address now"))
                .fix("get the room's invitation again from a member, and give it to `distchat accept`")
        }
        RelayState::OtherVersion => {
            Finding::error("other-version", format!("{name} speaks another version of the protocol"))
                .fix("install the latest release at the relay and here")
        }
        RelayState::Full => Finding::error("relay-refused", format!("{name} is at a limit"))
            .fix("ask whoever runs the relay to raise it: `distchat relay --help` lists the limits"),
        _ => {
            let is_ipv6 = status.relay.starts_with('[');
            let online = if is_ipv6 { "has IPv6" } else { "is online" };
            Finding::error("relay-unreachable", format!("{name} does not answer")).fix(format!(
                "check that this machine {online}, that the relay runs, and that its port is open for TCP and UDP"
            ))
        }
    };
    finding.cause(status.problem.clone().unwrap_or_default()).with_peer(&status.relay)
}

fn of_clock(status: &RoomRelay) -> Option<Finding> {
    // The node reports these two only if the clocks differ by more than it tolerates.
    let offset_ms = status.clock_offset_ms?;
    let cause = status.clock_warning()?;

    let about = clock::about(offset_ms.unsigned_abs());
    let finding =
        Finding::warning("relay-clock", format!("this machine's clock and a relay's differ by about {about}"));
    Some(finding.cause(cause).fix("turn on time synchronisation on both").with_peer(&status.relay))
}

/// Reports a peer for which *punching* has failed: the attempt to replace the circuit with a direct connection.
fn of_peer(name: &str, peer: &FarPeer) -> Option<Finding> {
    if !peer.is_relayed {
        return None;
    }
    let why = peer.punch_failure?;
    let remedy = match why {
        PunchFailure::OwnUdp => "let UDP out here, and in at the relay",
        PunchFailure::PeerUdp => "have the peer run `distchat doctor`",
        PunchFailure::SameRouter => "give --connect the peer's local address",
        PunchFailure::Firewall => "let UDP pass both firewalls",
        _ => "have the router keep UDP ports (\"static port\"), or use another network",
    };
    let finding = Finding::warning("punch-failed", format!("{name} is reached only through the relay"));
    let fix = format!("everything works, but files are slower; for a direct connection, {remedy}");
    Some(finding.cause(why.to_string()).fix(fix).with_peer(peer.peer_id))
}
