//! Whether multicasts get through, in which direction they fail, and who drops them.
//!
//! Alone, a machine can notice two things: the system refuses to send a packet, or the packet's echo does not come back
//! through the machine's own firewall. A peer reports the same two things of its side, and on which interface it heard
//! this machine.
//!
//! Of an interface, `mute` is the system's error for sending, and `deaf` its error for listening. `here` is this machine's
//! interface towards a peer, and `there` the peer's report.

use std::collections::BTreeSet;
use std::net::IpAddr;

use super::remedies::HERE;
use crate::doctor::{
    finding::{Direction, Finding, Severity},
    observed::{InterfaceKind, MulticastCheck, MulticastTest, Observed, ObservedPeer},
};

pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let mut findings = Vec::new();
    if !observed.mdns {
        findings.push(
            Finding::warning("mdns-off", "this node neither searches for other nodes nor is found")
                .cause("--no-mdns is set")
                .fix("remove that option, or use --connect; `distchat config` shows where it is set"),
        );
    }
    for multicast in &observed.multicast_checks {
        // Containers and tunnels that drop multicasts keep nobody apart.
        let lan = observed.interface(&multicast.interface).filter(|interface| interface.kind == InterfaceKind::Lan);
        // An interface that is unplugged, or has multicast off, is left to `interfaces`.
        if lan.is_some_and(|interface| !interface.has_multicast_off() && !interface.is_unplugged()) {
            findings.extend(judge_alone(multicast, heard_on(observed, &multicast.interface)));
        }
    }
    for peer in &observed.peers {
        if let Some(test) = &peer.multicast_test {
            // Nobody expects multicast of a VPN.
            let is_vpn = observed.vpn_to(peer).is_some();
            let with_peer = judge_with_peer(peer, test, observed);
            findings.extend(with_peer.into_iter().filter(|finding| !is_vpn || finding.severity == Severity::Ok));
        }
    }
    without_duplicates(findings)
}

/// Several peers may lead to the same finding.
fn without_duplicates(findings: Vec<Finding>) -> Vec<Finding> {
    let mut known = BTreeSet::new();
    let mut distinct = Vec::new();
    for finding in findings {
        let whose = if CODES_ABOUT_THIS_MACHINE.contains(&finding.code) { None } else { finding.peer.clone() };
        let is_new = known.insert((finding.code, finding.interface.clone(), finding.direction, whose));
        if is_new {
            distinct.push(finding);
        }
    }
    distinct
}

/// Findings about this machine, which are the same whichever peer shows them.
const CODES_ABOUT_THIS_MACHINE: [&str; 3] = ["multicast-in-blocked", "multicast-out-blocked", "multicast-deaf"];
/// Marks remedies that concern the other machine.
const THERE: &str = "on that machine";

/// Whether any other host's multicasts came in through this interface.
fn heard_on(observed: &Observed, interface: &str) -> bool {
    observed.multicast(interface).is_some_and(|multicast| multicast.others)
        || observed
            .peers
            .iter()
            .filter_map(|peer| peer.multicast_test.as_ref())
            .any(|test| test.heard_here.iter().any(|on| on == interface))
}

/// Returns what can be said about an interface without a peer.
fn judge_alone(multicast: &MulticastCheck, hears_others: bool) -> Vec<Finding> {
    let mut findings = Vec::new();
    let name = &multicast.interface;
    if let Some(why) = &multicast.mute {
        findings.push(cannot_send(name, why));
    }
    if let Some(why) = &multicast.deaf {
        findings.push(
            Finding::error("multicast-deaf", format!("cannot listen for mDNS on {name}"))
                .cause(format!("the system says \"{why}\"; another program may be using UDP port 5353 exclusively"))
                .fix(format!(
                    "find that program with {} and stop it, or have it share the port",
                    HERE.show_mdns_users()
                ))
                .on_interface(name)
                .in_direction(Direction::In),
        );
    } else if !multicast.echo && !hears_others && multicast.mute.is_none() {
        findings.push(cannot_hear(name));
    }
    findings
}

fn cannot_send(name: &str, why: &str) -> Finding {
    Finding::error("multicast-out-blocked", format!("outgoing mDNS is blocked on {name}"))
        .cause(format!(
            "this machine's own firewall drops outgoing UDP to port 5353, or {name} leads nowhere: the system says \"{why}\""
        ))
        .fix(format!(
            "allow outgoing UDP to 224.0.0.251 port 5353 on {name} ({}), then run doctor again", HERE.allow_mdns_out()
        ))
        .on_interface(name)
        .in_direction(Direction::Out)
}

fn cannot_hear(name: &str) -> Finding {
    Finding::error("multicast-in-blocked", format!("incoming mDNS is blocked on {name}"))
        .cause("this machine's own firewall drops incoming UDP to port 5353: not even its own packets come back to it")
        .fix(format!("allow incoming UDP port 5353 on {name} ({}), then run doctor again", HERE.allow_mdns_in()))
        .on_interface(name)
        .in_direction(Direction::In)
}

/// Returns what this machine and a peer can say together.
fn judge_with_peer(peer: &ObservedPeer, test: &MulticastTest, observed: &Observed) -> Vec<Finding> {
    let here = &test.here;
    let ip = peer.ip;
    let gets_out = test.gets_out();
    let gets_in = test.gets_in();
    if gets_out && gets_in {
        let title = format!("multicast works in both directions between {here} and {ip}");
        return vec![Finding::ok("multicast-passes", title).on_interface(here).with_peer(ip)];
    }

    let mut findings = Vec::new();
    if !gets_out {
        findings.push(outgoing_loss(ip, test).with_peer(ip));
    }
    if !gets_in {
        findings.push(incoming_loss(ip, test, observed).with_peer(ip));
    }
    findings
}

/// Explains why a peer does not hear this machine.
fn outgoing_loss(ip: IpAddr, test: &MulticastTest) -> Finding {
    let MulticastTest { here, there, .. } = test;
    if let Some(why) = &test.send_error_here {
        cannot_send(here, why)
    } else if let Some(on) = there.heard.first() {
        Finding::warning("multicast-crossed", format!("{ip} hears this machine on {on}, not on {}", there.interface))
            .cause("that machine has two interfaces on this network, or two of its networks are bridged")
            .fix(format!("use only one of them {THERE}"))
            .on_interface(here)
            .in_direction(Direction::Out)
    } else if let Some(why) = &there.deaf {
        Finding::error("multicast-peer-deaf", format!("{ip} cannot listen for mDNS on {}", there.interface))
            .cause(format!("its system says \"{why}\"; another program may be using UDP port 5353 exclusively"))
            .fix(format!("{THERE}, stop that program; `distchat doctor` there says how to find it"))
            .on_interface(here)
            .in_direction(Direction::Out)
    } else if there.mute.is_none() && !there.echo {
        Finding::error("multicast-peer-in-blocked", format!("{ip} blocks incoming mDNS"))
            .cause(format!(
                "the firewall of {ip} drops incoming UDP to port 5353 on {}: not even its own packets \
                 come back to it",
                there.interface
            ))
            .fix(format!("allow incoming UDP port 5353 {THERE}; `distchat doctor` there says how"))
            .on_interface(here)
            .in_direction(Direction::Out)
    } else {
        lost_on_the_way(here, Direction::Out, format!("{ip} receives no multicast from this machine"))
    }
}

/// Explains why this machine does not hear a peer.
fn incoming_loss(ip: IpAddr, test: &MulticastTest, observed: &Observed) -> Finding {
    let MulticastTest { here, there, .. } = test;
    if let Some(why) = &there.mute {
        Finding::error("multicast-peer-out-blocked", format!("{ip} blocks outgoing mDNS"))
            .cause(format!(
                "the firewall of {ip} drops outgoing UDP to port 5353 on {}: its system says \"{why}\"",
                there.interface
            ))
            .fix(format!("allow outgoing UDP to port 5353 {THERE}"))
            .on_interface(here)
            .in_direction(Direction::In)
    } else if let Some(on) = test.heard_here.first() {
        Finding::warning("multicast-crossed", format!("{ip} is heard on {on}, not on {here}"))
            .cause("this machine has two interfaces on that network, or two of its networks are bridged")
            .fix(format!("use only one of {on} and {here}"))
            .on_interface(on)
            .in_direction(Direction::In)
    } else if test.send_error_here.is_none() && !test.echo_here && !heard_on(observed, here) {
        cannot_hear(here)
    } else {
        lost_on_the_way(here, Direction::In, format!("this machine receives no multicast from {ip}"))
    }
}

/// Reports a loss between two machines that are both well, as far as they can tell.
fn lost_on_the_way(here: &str, direction: Direction, title: String) -> Finding {
    Finding::error("multicast-lost", title)
        .cause(
            "both machines can send, and hear themselves, so the packets are lost in between: by an access point that \
             isolates its clients (\"client isolation\", a guest network), a switch that filters multicast (IGMP \
             snooping without a querier), or a firewall that admits only some addresses",
        )
        .fix("turn that off, put both on the same non-guest network, or use --connect: connections do get through")
        .on_interface(here)
        .in_direction(direction)
}

#[cfg(test)]
mod tests {
    use super::super::testing::*;
    use super::*;
    use crate::doctor::finding::{Severity, worst};

    fn healthy_except(change: impl Fn(&mut MulticastTest)) -> Observed {
        let mut observed = healthy();
        observed.multicast_checks[0].others = false;
        change(observed.peers[0].multicast_test.as_mut().unwrap());
        observed
    }

    fn check(observed: &Observed, code: &str, direction: Direction) -> Finding {
        let found = the(judge(observed), code);
        assert_eq!((found.interface.as_deref(), found.direction), (Some("eth0"), Some(direction)), "{found:?}");
        assert_eq!(found.severity, Severity::Error);
        assert!(!found.cause.is_empty() && !found.fix.is_empty());
        found
    }

    #[test]
    fn a_healthy_lan_passes_multicasts() {
        let found = only(judge(&healthy()));
        assert_eq!((found.code, found.severity), ("multicast-passes", Severity::Ok));
    }

    #[test]
    fn own_outgoing_firewall_is_diagnosed() {
        let mut observed = healthy_except(|test| {
            test.send_error_here = Some("Operation not permitted".into());
            test.echo_here = false;
            test.there.heard.clear();
        });
        observed.multicast_checks[0].mute = Some("Operation not permitted".into());
        observed.multicast_checks[0].echo = false;
        let found = check(&observed, "multicast-out-blocked", Direction::Out);
        assert!(found.cause.contains("not permitted"));
        assert_eq!(judge(&observed).len(), 1, "told once, by whoever shows it");
        observed.peers.clear();
        check(&observed, "multicast-out-blocked", Direction::Out);
    }

    #[test]
    fn own_incoming_firewall_is_diagnosed() {
        let mut observed = healthy_except(|test| {
            test.echo_here = false;
            test.heard_here.clear();
        });
        observed.multicast_checks[0].echo = false;
        check(&observed, "multicast-in-blocked", Direction::In);
        assert_eq!(judge(&observed).len(), 1);
        observed.peers.clear();
        check(&observed, "multicast-in-blocked", Direction::In);
        // A machine that hears others is not deaf, even without an echo.
        observed.multicast_checks[0].others = true;
        assert_eq!(judge(&observed), []);
    }

    #[test]
    fn peers_firewall_is_diagnosed() {
        let observed = healthy_except(|test| {
            test.there.heard.clear();
            test.there.echo = false;
        });
        let found = check(&observed, "multicast-peer-in-blocked", Direction::Out);
        assert!(found.cause.contains("wlan0") && found.cause.contains(PEER), "{}", found.cause);
        let observed = healthy_except(|test| {
            test.heard_here.clear();
            test.there.mute = Some("Operation not permitted".into());
            test.there.echo = false;
        });
        check(&observed, "multicast-peer-out-blocked", Direction::In);
        let observed = healthy_except(|test| {
            test.there.heard.clear();
            test.there.deaf = Some("Address in use".into());
        });
        check(&observed, "multicast-peer-deaf", Direction::Out);
    }

    #[test]
    fn multicast_lost_between_hosts_is_diagnosed() {
        check(&healthy_except(|test| test.there.heard.clear()), "multicast-lost", Direction::Out);
        check(&healthy_except(|test| test.heard_here.clear()), "multicast-lost", Direction::In);
        let both = healthy_except(|test| {
            test.there.heard.clear();
            test.heard_here.clear();
        });
        assert_eq!(judge(&both).len(), 2, "once for each direction");
    }

    #[test]
    fn multicast_on_another_interface_is_diagnosed() {
        let observed = healthy_except(|test| test.heard_here = vec!["wlan1".into()]);
        let found = the(judge(&observed), "multicast-crossed");
        assert_eq!((found.interface.as_deref(), found.direction), (Some("wlan1"), Some(Direction::In)));
        let observed = healthy_except(|test| test.there.heard = vec!["eth9".into()]);
        assert_eq!(the(judge(&observed), "multicast-crossed").direction, Some(Direction::Out));
    }

    #[test]
    fn taken_mdns_port_is_diagnosed() {
        let mut observed = healthy();
        observed.multicast_checks[0].deaf = Some("Address already in use".into());
        check(&observed, "multicast-deaf", Direction::In);
    }

    #[test]
    fn container_interfaces_are_ignored() {
        let mut observed = healthy();
        observed.interfaces[1].kind = InterfaceKind::Container;
        observed.multicast_checks[0] = MulticastCheck {
            mute: Some("no".into()),
            echo: false,
            others: false,
            ..observed.multicast_checks[0].clone()
        };
        observed.peers.clear();
        assert_eq!(judge(&observed), []);
    }

    #[test]
    fn disabled_mdns_is_reported() {
        let mut observed = healthy();
        observed.mdns = false;
        assert_eq!(worst(&judge(&observed)), Severity::Warning);
        the(judge(&observed), "mdns-off");
    }
}
