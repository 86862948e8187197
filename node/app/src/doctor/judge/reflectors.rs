//! Routers that pass mDNS on between networks, in their own name.

use std::net::IpAddr;

use crate::doctor::{finding::Finding, observed::Observed};

/// Reports announced hosts that no node dials, because their addresses are public.
pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let undialled = observed.reflected.iter().filter(|(ip, _)| {
        matches!(ip, IpAddr::V4(ip) if !ip.is_private())
            && !observed.connected.contains(ip)
            && !observed.peers.iter().any(|peer| peer.ip == **ip)
    });
    let finding = |(ip, reflector): (&IpAddr, &IpAddr)| {
        Finding::warning("reflected-public", format!("a node at {ip} is announced, but not dialled"))
            .cause(format!(
                "{reflector} passes on mDNS from another network. Anybody can send such packets, so only private \
                 addresses in them are dialled"
            ))
            .fix(format!("if you know that machine, type `/connect {ip}` in the chat, once"))
            .with_peer(ip)
    };
    undialled.map(finding).collect()
}

/// Reports a router whose queries arrive while no answer does. It is probably passing on the queries of others.
pub(super) fn unanswered(router: IpAddr, interface: &str) -> Finding {
    Finding::warning("reflector-silent", format!("{router} passes on queries from another network, but no answers"))
        .cause(
            "it is this network's router, and seems to be an mDNS reflector that works in one direction or filters \
             services; or it runs a node itself, behind a firewall",
        )
        .fix(
            "have it reflect `_p2p._udp` in both directions; or take an address that `distchat peers` shows on the other \
             machine, and type `/connect ADDRESS` in the chat",
        )
        .on_interface(interface)
        .with_peer(router)
}

/// Explains why a peer that a reflector has announced cannot be reached.
pub(super) fn unrouted(finding: Finding, reflector: IpAddr, ports: &str) -> Finding {
    finding
        .cause(format!(
            "it is on another network, whose mDNS {reflector} passes on, but nothing gets through to {ports}: the router \
             does not forward between the two networks, or that machine's firewall drops it"
        ))
        .fix("allow that port between the networks, in at least one direction, and on that machine")
}
