//! Which nodes are there, whether connections work in both directions, and whether both sides speak the same version.
//!
//! A dial ends in [`Met`] or [`Unmet`]. A peer is *found* if it was discovered, and not only given by address. It is *on link*
//! if it is in a subnet of this machine. A *reflector* is a router that passes mDNS on between networks.

use distchat_node::probe::{Met, Outcome, Refusal, Unmet, Via};

use super::{reflectors, remedies::HERE, vpn};
use crate::doctor::{
    finding::{Direction, Finding},
    observed::{DialBack, NoHelp, Observed, ObservedPeer},
};

/// How the names of all versions of the protocol begin.
const FAMILY: &str = "/distchat/";

const AVOID_ISOLATION: &str = "turn off client isolation (\"AP isolation\") in the access point, or use another network \
                               such as a phone's hotspot, a VPN, or a daemon that both can reach with --connect";

pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let mut findings = Vec::new();
    for address in &observed.undialable {
        findings.push(
            Finding::warning("address-unusable", format!("{address} cannot be dialled"))
                .cause("an address consists of a host and a TCP port, or a UDP port and quic-v1")
                .fix("give one such as 192.168.1.20:7650; `distchat peers` on the other machine shows them"),
        );
    }
    for (address, why) in &observed.unresolved {
        findings.push(
            Finding::error("name-unknown", format!("the name in {address} cannot be resolved"))
                .cause(format!("the system says \"{why}\""))
                .fix("check its spelling, or give the machine's IP address"),
        );
    }
    findings.extend(observed.peers.iter().flat_map(|peer| of_peer(peer, observed)));
    for via in [Via::Tcp, Via::Udp] {
        findings.extend(way_in(observed, via));
    }
    findings.extend(nobody(observed));
    findings
}

/// Whether the peer is a DistributedChat node, of any version.
fn is_distchat(met: &Met) -> bool {
    let speaks_own_version = met.speaks;
    speaks_own_version || met.family.starts_with(FAMILY) || !met.versions.is_empty()
}

fn of_peer(peer: &ObservedPeer, observed: &Observed) -> Vec<Finding> {
    let with_context = |finding: Finding| {
        let finding = if finding.peer.is_none() { finding.with_peer(peer.ip) } else { finding };
        match (&finding.interface, &peer.local_interface) {
            (None, Some(here)) => finding.on_interface(here),
            _ => finding,
        }
    };
    let Some(met) = peer.met() else { return unreachable(peer, observed).into_iter().map(with_context).collect() };
    if !is_distchat(met) {
        // Other programs on the network do not matter, unless the user gave their address.
        let other = Finding::warning("other-program", format!("another program answers at {}", peer.ip))
            .cause(format!("it calls itself \"{}\" and does not speak {FAMILY}", met.agent))
            .fix("check the address and its port");
        return if peer.is_found() { Vec::new() } else { vec![with_context(other)] };
    }
    if !met.speaks {
        return vec![with_context(other_version(peer, met))];
    }
    let mut findings = Vec::new();
    findings.push(Finding::ok("peer", format!("{} is reachable and speaks the same version ({})", peer.ip, met.agent)));
    findings.extend(closed_ports(peer));
    findings.extend(no_help(peer, observed));
    findings.extend(not_found(peer, observed));
    findings.into_iter().map(with_context).collect()
}

fn other_version(peer: &ObservedPeer, met: &Met) -> Finding {
    let versions = if met.versions.is_empty() { met.family.clone() } else { met.versions.join(", ") };
    Finding::error("other-version", format!("{} speaks another version of the protocol", peer.ip))
        .cause(format!(
            "it runs \"{}\", which speaks version {versions}; this one, distchat/{}, speaks version {}",
            met.agent,
            env!("CARGO_PKG_VERSION"),
            own_version(),
        ))
        .fix("install the newer version on both machines")
}

/// Returns the version at the end of the sync protocol's name.
fn own_version() -> &'static str {
    distchat_node::probe::SYNC_PROTOCOL.rsplit('/').next().unwrap_or_default()
}

/// Returns the port of an address, with its protocol.
fn port(address: &distchat_node::Multiaddr) -> String {
    use libp2p::multiaddr::Protocol;
    let port = address.iter().find_map(|part| match part {
        Protocol::Tcp(port) => Some(format!("TCP port {port}")),
        Protocol::Udp(port) => Some(format!("UDP port {port} (QUIC)")),
        _ => None,
    });
    port.unwrap_or_else(|| address.to_string())
}

/// Orders failures by how much they tell, the most telling first: any answer tells more than silence. With `Mute`, a
/// program was reached that did not identify itself; with `Silence`, nothing came back at all.
fn rank(unmet: &Unmet) -> u8 {
    match unmet {
        Unmet::Other(_) => 0,
        Unmet::Mute => 1,
        Unmet::Refused => 2,
        Unmet::NoWay(_) => 3,
        Unmet::Failed(_) => 4,
        Unmet::Silence => 5,
    }
}

/// Explains why none of a peer's addresses works.
fn unreachable(peer: &ObservedPeer, observed: &Observed) -> Option<Finding> {
    let ports: Vec<String> = peer.dials.iter().map(|(address, _)| port(address)).collect();
    let ip = peer.ip;
    let ports = ports.join(", ");
    let failures = peer.dials.iter().filter_map(|(_, met)| met.as_ref().err());
    let most_telling = failures.min_by_key(|unmet| rank(unmet))?;
    let is_announced = peer.is_found();
    let finding = Finding::error("peer-unreachable", format!("cannot connect to {ip}")).in_direction(Direction::Out);
    if matches!(most_telling, Unmet::NoWay(_) | Unmet::Silence) {
        if let Some((cause, fix)) = vpn::unreachable(peer, observed, &ports) {
            return Some(finding.cause(cause).fix(fix));
        }
        if let Some(reflector) = observed.reflected.get(&ip) {
            return Some(reflectors::unrouted(finding, *reflector, &ports));
        }
        // Where the system does not tell about ARP, an announcement is the only sign of life.
        let shows_life = peer.answers_arp.unwrap_or(is_announced);
        if peer.on_link && !shows_life {
            return Some(isolated(finding, peer));
        }
    }
    Some(match most_telling {
        Unmet::Other(_) if is_announced => Finding::warning("peer-other", format!("the node at {ip} is not the one that was found there"))
            .cause("a node has a new peer id after every start")
            .fix("run `distchat doctor` again"),
        Unmet::Other(_) => Finding::warning("peer-other", format!("the node at {ip} is not the one in the address"))
            .cause("a node has a new peer id after every start")
            .fix("leave out the end of the address, from /p2p/ on"),
        Unmet::Mute => Finding::warning("peer-mute", format!("{ip} answers, but does not identify itself"))
            .cause("it is another program, an old version, or busy, or it refuses this machine after too many errors")
            .fix("check the address, and restart the program on that machine"),
        Unmet::Refused => {
            finding.cause(format!("nothing listens on {ports} there, or its firewall rejects connections")).fix(
                "check the port, which `distchat peers` shows there; if it is right, allow it in the firewall of that machine",
            )
        }
        Unmet::NoWay(why) => finding
            .cause(format!(
                "the system cannot reach it: \"{why}\"; that machine is off or on another network, or this one's \
                 firewall forbids it"
            ))
            .fix("check the address, and that both machines are on one network"),
        Unmet::Silence if is_announced => finding
            .cause(format!("{ip} is up, but packets to {ports} get no answer: a firewall drops them, or a route is missing"))
            .fix(
                "allow these ports, or the program, in the firewall of that machine. Until then, the two are connected \
                 only if that machine can reach this one",
            ),
        Unmet::Silence if peer.answers_arp == Some(true) => finding
            .cause(format!(
                "{ip} is up, but there is no answer from {ports}: its firewall drops the packets, or an access point that \
                 isolates its clients (\"client isolation\")"
            ))
            .fix(format!("allow the port in the firewall of that machine; otherwise {AVOID_ISOLATION}")),
        Unmet::Silence => finding
            .cause(format!("no answer from {ports}: a firewall drops packets to {ip}, or there is no such machine"))
            .fix("check the address; allow the port in the firewall of that machine; run doctor there, too"),
        Unmet::Failed(why) => {
            finding.cause(format!("the connection fails: \"{why}\"")).fix("run doctor on that machine, too")
        }
    })
}

/// Explains why a host of this machine's own subnet gives no sign of life.
fn isolated(finding: Finding, peer: &ObservedPeer) -> Finding {
    let ip = peer.ip;
    let condition = if peer.is_found() { "Its announcements arrive, so" } else { "If it is on and has that address," };
    // If the system does not tell whether ARP was answered, a firewall cannot be ruled out.
    let (symptom, other_cause) = match peer.answers_arp {
        Some(_) => ("does not even answer ARP, which firewalls let pass", ""),
        None => ("does not answer", ", or a firewall drops the packets"),
    };
    finding
        .cause(format!(
            "{ip} is on this machine's own subnet, but {symptom}. {condition} the network keeps its clients apart (\"client \
             isolation\", usual in guest, hotel and campus Wi-Fi){other_cause}"
        ))
        .fix(AVOID_ISOLATION)
}

/// Reports the addresses of a peer that fail although another one works.
fn closed_ports(peer: &ObservedPeer) -> Vec<Finding> {
    let mut findings = Vec::new();
    for (address, met) in &peer.dials {
        let why = match met {
            Err(Unmet::Refused) => "nothing listens there, or its firewall rejects connections".to_owned(),
            Err(unmet @ (Unmet::Silence | Unmet::NoWay(_) | Unmet::Failed(_))) => {
                format!("a firewall, there or on the way, drops packets to that port ({unmet})")
            }
            Ok(_) | Err(Unmet::Other(_) | Unmet::Mute) => continue,
        };
        let title = format!("cannot connect to {} on {}", peer.ip, port(address));
        let finding = Finding::warning("peer-port-closed", title)
            .cause(format!("{why}; another of its ports works"))
            .fix("allow that port in the firewall of that machine")
            .in_direction(Direction::Out);
        findings.push(finding);
    }
    findings
}

fn no_help(peer: &ObservedPeer, observed: &Observed) -> Option<Finding> {
    let Some(Err(why)) = &peer.help else { return None };
    let title = format!("{} could not help to test multicast and this machine's ports", peer.ip);
    Some(match why {
        NoHelp::NotOffered => Finding::ok("peer-no-help", title).cause("it does not offer these tests"),
        NoHelp::Refused(Refusal::Often) => Finding::warning("peer-no-help", title)
            .cause("it helps only a few times a minute")
            .fix("run doctor again in a minute"),
        NoHelp::Refused(_) => explain_refusal(peer, observed, title),
        NoHelp::Lost(why) => Finding::warning("peer-no-help", title)
            .cause(format!("the test was interrupted: {why}"))
            .fix("run doctor again"),
    })
}

/// A peer helps only hosts of its own IPv4 subnets. Explains its refusal by where it is.
fn explain_refusal(peer: &ObservedPeer, observed: &Observed, title: String) -> Finding {
    let harmless_cause = if peer.ip.is_ipv6() {
        "it was reached over IPv6, and these tests use IPv4"
    } else if observed.reflected.contains_key(&peer.ip) && peer.is_found() {
        "it is on another network, and found through an mDNS reflector"
    } else if peer.on_link {
        return Finding::warning("peer-no-help", title)
            .cause("it does not see this machine on any of its own networks")
            .fix(format!("check that both machines have the same netmask (here: {})", HERE.show_addresses()));
    } else if observed.vpn_to(peer).is_some() {
        "it is reached through a VPN, and these tests are for a LAN"
    } else if peer.is_found() {
        "it is on this link, but in another subnet"
    } else {
        return other_network(peer);
    };
    Finding::ok("peer-no-help", title).cause(harmless_cause)
}

fn other_network(peer: &ObservedPeer) -> Finding {
    Finding::warning("other-network", format!("{} is on another network, so it cannot be discovered", peer.ip))
        .cause("multicast stays on one network: routers do not forward it")
        .fix("keep using --connect, or put both machines on the same network")
}

/// Reports a peer that was given by address and should have been found.
fn not_found(peer: &ObservedPeer, observed: &Observed) -> Option<Finding> {
    let test = peer.multicast_test.as_ref()?;
    let passes = test.gets_in() && test.gets_out();
    let is_discoverable = observed.mdns && peer.on_link && passes;
    if peer.is_found() || !is_discoverable {
        return None;
    }
    let has_mdns_off = matches!(&peer.help, Some(Ok(who)) if !who.mdns);
    let finding =
        Finding::warning("peer-not-found", format!("{} was not discovered, although multicast works", peer.ip));
    Some(if has_mdns_off {
        finding.cause("it runs with --no-mdns").fix("remove that option there, or keep using --connect")
    } else {
        finding.cause("it did not answer in time").fix("run doctor again; if this persists, restart the program there")
    })
}

/// Reports whether others can reach this machine through TCP or UDP. Each peer has tried that in a [`DialBack`].
fn way_in(observed: &Observed, via: Via) -> Option<Finding> {
    let mut tried: Vec<(&ObservedPeer, &DialBack)> = Vec::new();
    for peer in &observed.peers {
        if let Some(back) = peer.dial_backs.iter().find(|back| back.via == via) {
            tried.push((peer, back));
        }
    }
    let (name, code) = match via {
        Via::Tcp => ("TCP connections", "tcp-in-blocked"),
        Via::Udp => ("UDP packets (QUIC)", "udp-in-blocked"),
    };
    // One failure is reported if there is any, or else one success.
    let (peer, back) = tried.iter().find(|(_, back)| !has_arrived(back)).or(tried.first())?;
    let port = back.port;
    if has_arrived(back) {
        let mut finding =
            Finding::ok("port-open", format!("{name} reach port {port} of this machine")).in_direction(Direction::In);
        finding.interface = peer.local_interface.clone();
        return Some(finding);
    }
    let some_arrive = tried.iter().any(|(_, back)| has_arrived(back));
    let how = match &back.outcome {
        // The doctor could not listen, because another process had the port.
        Outcome::Closed if back.came.is_none() => "nothing listens there any more".to_owned(),
        Outcome::Closed => "they are rejected before they reach the program".to_owned(),
        Outcome::Done | Outcome::Silence => "they are silently dropped".to_owned(),
        Outcome::Failed(why) => format!("the other system says \"{why}\""),
    };
    let cause = if some_arrive {
        format!(
            "{how}, but those from others arrive: the firewall of {} drops them, or this one's admits only some",
            peer.ip
        )
    } else {
        format!("a firewall, on this machine or on the way, blocks port {port}: {how}")
    };
    let protocol = if via == Via::Tcp { "tcp" } else { "udp" };
    let mut finding = Finding::warning(code, format!("{name} from {} to port {port} do not arrive", peer.ip))
        .cause(format!(
            "{cause}. This machine can still connect to others, but two such machines cannot connect to each other"
        ))
        .fix(format!("allow incoming {protocol} for the program or its port ({})", HERE.allow_port(protocol, port)))
        .in_direction(Direction::In)
        .with_peer(peer.ip);
    finding.interface = peer.local_interface.clone();
    Some(finding)
}

/// If the doctor could not listen on the port itself, `came` is unknown, and the peer's report counts.
fn has_arrived(back: &DialBack) -> bool {
    back.came.unwrap_or(back.outcome == Outcome::Done)
}

/// Explains why no node was found. Returns nothing if one was, or if a peer that could not be reached may be one.
fn nobody(observed: &Observed) -> Vec<Finding> {
    if observed.peers.iter().any(|peer| peer.met().is_none_or(is_distchat)) {
        return Vec::new();
    }
    // Callers are hosts whose mDNS queries arrive. Reflectors are left out, since they only repeat those of others.
    let callers: Vec<_> =
        observed.callers.iter().filter(|(ip, _)| !observed.reflected.values().any(|by| by == ip)).collect();
    if !callers.is_empty() {
        return callers.into_iter().map(|(ip, interface)| deaf_caller(observed, ip, interface)).collect();
    }
    // If nodes were announced from another network, `reflectors` reports them.
    if observed.reflected.is_empty() { vec![nobody_found(observed)] } else { Vec::new() }
}

fn nobody_found(observed: &Observed) -> Finding {
    let lans: Vec<&str> = observed.lans().map(|interface| interface.name.as_str()).collect();
    let title =
        format!("no nodes were found on {}", if lans.is_empty() { "any network".into() } else { lans.join(", ") });
    let finding = Finding::warning("nobody-found", title)
        .cause(
            "no other machine here runs the program, or something blocks it that this machine alone cannot detect: \
             the other one's firewall, or an access point that isolates its clients",
        )
        .fix(
            "start the program on the other machine and run `distchat doctor` there, too; or take an address that \
             `distchat peers` shows there, and run `distchat doctor --connect ADDRESS` here",
        );
    match lans.as_slice() {
        [one] => finding.on_interface(one),
        _ => finding,
    }
}

/// Reports a host whose queries arrive, but which does not answer those of this machine.
fn deaf_caller(observed: &Observed, ip: &std::net::IpAddr, interface: &str) -> Finding {
    if observed.routes.gateways.contains(ip) {
        return reflectors::unanswered(*ip, interface);
    }
    Finding::error("peer-deaf", format!("{ip} searches for nodes, but does not hear this machine"))
        .cause(format!(
            "its queries arrive on {interface}, but it does not answer those of this machine: its firewall drops \
             incoming UDP to port 5353, this machine's drops what goes out, or something in between does"
        ))
        .fix(
            "run `distchat doctor` on that machine, too; or take an address that `distchat peers` shows there, and run \
             `distchat doctor --connect ADDRESS` here, to find out which",
        )
        .on_interface(interface)
        .in_direction(Direction::Out)
        .with_peer(ip)
}

#[cfg(test)]
#[path = "peers_tests.rs"]
mod tests;
