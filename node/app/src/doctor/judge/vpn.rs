//! VPNs, which connect nodes but do not let them discover each other.

use crate::doctor::{
    finding::Finding,
    interfaces::is_in_vpn_range,
    observed::{InterfaceKind, Observed, ObservedPeer},
};

pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let vpns = observed
        .interfaces
        .iter()
        .filter(|interface| interface.kind == InterfaceKind::Vpn && !interface.is_unplugged());
    vpns.filter_map(|vpn| {
        let name = &vpn.name;
        let own = vpn.links.first()?.address;
        let finding = Finding::ok("vpn", format!("{name} is a VPN interface, with the address {own}"))
            .cause(
                "most VPNs carry no multicast, so nodes are not discovered there; members who have met while both were \
                 in the VPN remember each other's addresses in it (`distchat addresses`)",
            )
            .fix(format!("anybody else in the VPN types `/connect {own}` in their chat, once"));
        Some(finding.on_interface(name))
    })
    .collect()
}

/// Returns the cause and the remedy for a peer that does not answer, if a VPN is involved.
pub(super) fn unreachable(peer: &ObservedPeer, observed: &Observed, ports: &str) -> Option<(String, &'static str)> {
    match observed.vpn_to(peer) {
        Some(vpn) if !peer.is_found() => Some((
            format!(
                "no answer from {ports} through {}, a VPN interface: that machine is not in the VPN now, or the VPN's \
                 access rules or a firewall drop the packets",
                vpn.name
            ),
            "check that the VPN lists that machine as online, and allow the port in the VPN and on that machine",
        )),
        None if is_in_vpn_range(peer.ip) && !peer.on_link && !peer.is_found() => Some((
            format!("{} looks like an address in a VPN, but no VPN interface of this machine leads there", peer.ip),
            "connect this machine to the VPN",
        )),
        _ => None,
    }
}
