//! Interfaces that are missing, without a network, or in the way.

use super::remedies::HERE;
use crate::doctor::{
    finding::{Direction, Finding},
    observed::{Interface, InterfaceKind, Observed},
};

pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let mut findings = Vec::new();
    findings.extend(no_network(observed));
    findings.extend(observed.lans().filter_map(multicast_off));
    findings.extend(misrouted_networks(observed));
    findings.extend(multicast_route(observed));
    findings.extend(default_route(observed));
    findings
}

/// Reports that there is no network on which nodes could be found.
fn no_network(observed: &Observed) -> Option<Finding> {
    let is_usable = |interface: &Interface| (interface.ip6 || !interface.links.is_empty()) && !interface.is_unplugged();
    let has_lan =
        observed.interfaces.iter().any(|interface| interface.kind == InterfaceKind::Lan && is_usable(interface));
    // A peer that was found by broadcast or over IPv6 proves a network, even one with only link-local IPv6 addresses.
    if has_lan || observed.peers.iter().any(|peer| peer.by_fallback) {
        return None;
    }
    let is_virtual_with_address = |interface: &&Interface| {
        !matches!(interface.kind, InterfaceKind::Loopback | InterfaceKind::Lan) && !interface.links.is_empty()
    };
    let finding = Finding::error("no-network", "this machine is not on a local network");
    let unplugged =
        observed.interfaces.iter().find(|interface| interface.kind == InterfaceKind::Lan && interface.is_unplugged());
    Some(match (unplugged, observed.interfaces.iter().find(is_virtual_with_address)) {
        (Some(interface), _) => finding
            .cause(format!("{} has no cable or Wi-Fi connection, or is switched off", interface.name))
            .fix(format!("plug in the cable or join a Wi-Fi network; `ip link set {} up` turns it on", interface.name))
            .on_interface(&interface.name),
        (None, Some(other)) => finding
            .cause(format!("the only address is on {}, {}", other.name, other.kind.words()))
            .fix("connect to the network that the others are on")
            .on_interface(&other.name),
        (None, None) => finding
            .cause("only the loopback interface has an IPv4 address")
            .fix("connect to a network that assigns addresses (DHCP); nodes on this machine need no network"),
    })
}

fn multicast_off(interface: &Interface) -> Option<Finding> {
    if interface.is_unplugged() || !interface.has_multicast_off() {
        return None;
    }
    let name = &interface.name;
    Some(
        Finding::error("multicast-off", format!("{name} does not carry multicast"))
            .cause(format!("multicast is switched off on {name}"))
            .fix(format!("`ip link set {name} multicast on`"))
            .on_interface(name),
    )
}

/// Reports networks whose hosts are reached through another interface.
fn misrouted_networks(observed: &Observed) -> Vec<Finding> {
    let mut findings = Vec::new();
    // Packets to the network of the interface `own` leave through the interface `by`.
    for (own, by) in &observed.routes.networks {
        match by {
            Some(by) if by == own => {}
            Some(by) => findings.push(lan_elsewhere(observed, own, by)),
            None => findings.push(lan_unreachable(own)),
        }
    }
    findings
}

fn lan_elsewhere(observed: &Observed, own: &str, by: &str) -> Finding {
    let words = observed.interface(by).map_or("another interface", |other| other.kind.words());
    Finding::error("lan-elsewhere", format!("packets to the network of {own} leave through {by}"))
        .cause(format!(
            "{by}, {words}, has a route for the same network that takes precedence, and swallows the packets"
        ))
        .fix(format!(
            "stop the program that created {by}, or have it exclude the local network (many VPNs call that \
             \"allow LAN access\"); {} shows the routes",
            HERE.show_routes()
        ))
        .on_interface(by)
        .in_direction(Direction::Out)
}

fn lan_unreachable(own: &str) -> Finding {
    Finding::error("lan-unreachable", format!("there is no route to the network of {own}"))
        .cause(format!("the route to {own}'s own network is missing or blocked"))
        .fix(format!("switch {own} off and on again; if a VPN is running, have it allow LAN access"))
        .on_interface(own)
        .in_direction(Direction::Out)
}

/// Reports that the system's route for multicasts leads to something other than a working LAN.
fn multicast_route(observed: &Observed) -> Option<Finding> {
    let lan = observed.lans().find(|interface| !interface.is_unplugged())?;
    let Some(by) = &observed.routes.multicast else { return None };
    let other = observed.interface(by)?;
    if other.kind == InterfaceKind::Lan && !other.is_unplugged() {
        return None;
    }
    let words = other.kind.words();
    let title = format!("multicast leaves through {by}, {words}, and not through {}", lan.name);
    let cause = format!(
        "the route for multicast packets, or the default route, leads to {by}, which swallows them; this program selects \
         the interface itself and is not affected; others may be"
    );
    let fix = format!("{}, or stop the program that created {by}", HERE.route_multicast(&lan.name));
    Some(
        Finding::warning("multicast-elsewhere", title)
            .cause(cause)
            .fix(fix)
            .on_interface(by)
            .in_direction(Direction::Out),
    )
}

/// Reports a default route through a VPN or another virtual interface. It is a warning only if nobody was found.
fn default_route(observed: &Observed) -> Option<Finding> {
    let by = observed.routes.default.as_ref()?;
    let other = observed.interface(by)?;
    // `multicast_route` reports an interface that has both routes.
    let is_left_to_multicast_route = observed.routes.multicast.as_ref() == Some(by);
    if other.kind == InterfaceKind::Lan || is_left_to_multicast_route {
        return None;
    }
    let title = format!("the default route leads through {by}, {}", other.kind.words());
    let finding = if observed.peers.is_empty() {
        Finding::warning("default-elsewhere", title)
            .cause(format!("some VPNs also block the local network, and no nodes were found while {by} is up"))
            .fix(format!("try again without {by}, or have it allow LAN access"))
    } else {
        Finding::ok("default-elsewhere", title)
    };
    Some(finding.on_interface(by).in_direction(Direction::Out))
}

#[cfg(test)]
mod tests {
    use super::super::testing::*;
    use super::*;
    use crate::doctor::finding::Severity;

    #[test]
    fn plain_lan_is_ok() {
        assert_eq!(judge(&healthy()), []);
    }

    #[test]
    fn missing_network_is_reported() {
        let mut observed = healthy();
        observed.interfaces.retain(|interface| interface.kind == InterfaceKind::Loopback);
        let found = only(judge(&observed));
        assert_eq!((found.code, found.severity), ("no-network", Severity::Error));
        assert!(found.cause.contains("only the loopback interface"));

        let mut observed = healthy();
        observed.interfaces[1].carrier = Some(false);
        let found = only(judge(&observed));
        assert_eq!((found.code, found.interface.as_deref()), ("no-network", Some("eth0")));
        assert!(found.cause.contains("no cable"));

        let mut observed = healthy();
        observed.interfaces[1] = interface("docker0", InterfaceKind::Container, "172.17.0.1");
        let found = only(judge(&observed));
        assert_eq!((found.code, found.interface.as_deref()), ("no-network", Some("docker0")));
    }

    #[test]
    fn disabled_multicast_is_reported() {
        let mut observed = healthy();
        observed.interfaces[1].multicast = Some(false);
        let found = only(judge(&observed));
        assert_eq!((found.code, found.severity), ("multicast-off", Severity::Error));
    }

    #[test]
    fn ipv6_alone_is_a_network() {
        let mut observed = healthy();
        observed.interfaces[1].links.clear();
        observed.interfaces[1].ip6 = true;
        assert!(judge(&observed).iter().all(|found| found.severity == Severity::Ok), "{:?}", judge(&observed));
    }

    #[test]
    fn tunnel_that_captures_the_lan_is_reported() {
        let mut observed = healthy();
        observed.interfaces.push(interface("tun0", InterfaceKind::Vpn, "10.8.0.2"));
        observed.routes.networks = vec![("eth0".into(), Some("tun0".into()))];
        let found = only(judge(&observed));
        assert_eq!((found.code, found.severity), ("lan-elsewhere", Severity::Error));
        assert_eq!((found.interface.as_deref(), found.direction), (Some("tun0"), Some(Direction::Out)));
        assert!(found.cause.contains("a VPN"), "{}", found.cause);
        observed.routes.networks = vec![("eth0".into(), None)];
        assert_eq!(only(judge(&observed)).code, "lan-unreachable");
    }

    #[test]
    fn multicast_route_elsewhere_is_reported() {
        let mut observed = healthy();
        observed.interfaces.push(interface("dummy0", InterfaceKind::Dummy, "10.99.0.1"));
        observed.routes.multicast = Some("dummy0".into());
        observed.routes.default = Some("dummy0".into());
        let found = only(judge(&observed));
        assert_eq!((found.code, found.interface.as_deref()), ("multicast-elsewhere", Some("dummy0")));
        assert_eq!(found.direction, Some(Direction::Out));
    }

    #[test]
    fn a_vpn_matters_if_nobody_is_found() {
        let mut observed = healthy();
        observed.interfaces.push(interface("wg0", InterfaceKind::Vpn, "10.99.0.1"));
        observed.routes.default = Some("wg0".into());
        assert_eq!(only(judge(&observed)).severity, Severity::Ok);
        observed.peers.clear();
        assert_eq!(only(judge(&observed)).severity, Severity::Warning);
    }
}
