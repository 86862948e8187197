//! Examines this machine's interfaces and routes.
//!
//! A [`Link`] is an IPv4 address of an interface, with its subnet.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, Ipv4Addr},
};

use distchat_node::probe::{Link, links, route};

use super::observed::{Interface, InterfaceKind, Routes};

/// An address outside all LANs, reserved for documentation. Nothing is sent there: it only serves to look up the
/// default route.
const OUTSIDE_ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(203, 0, 113, 1));
/// The group of mDNS.
const MDNS_GROUP: IpAddr = IpAddr::V4(Ipv4Addr::new(224, 0, 0, 251));

/// How the names of virtual interfaces begin on common systems.
const NAME_PREFIXES: [(InterfaceKind, &[&str]); 4] = [
    (
        InterfaceKind::Vpn,
        &[
            "tun",
            "tap",
            "wg",
            "utun",
            "ppp",
            "ipsec",
            "tailscale",
            "zt",
            "nordlynx",
            "proton",
            "cscotun",
            "gpd",
            "outline",
            "vpn",
            "WireGuard",
            "OpenVPN",
        ],
    ),
    (InterfaceKind::Container, &["docker", "br-", "veth", "cni", "flannel", "cali", "podman", "lxc", "lxd", "cilium"]),
    (InterfaceKind::Machines, &["virbr", "vmnet", "vboxnet", "vnet", "vEthernet", "VirtualBox", "VMware", "bridge100"]),
    (InterfaceKind::Dummy, &["dummy"]),
];

/// Returns all interfaces, with those without an address where the system lists them, and the routes. Blocks briefly.
pub(crate) fn observe() -> io::Result<(Vec<Interface>, Routes)> {
    let mut found: BTreeMap<String, Vec<Link>> = system::names().into_iter().map(|name| (name, Vec::new())).collect();
    let links = links()?;
    for link in &links {
        found.entry(link.name.clone()).or_default().push(link.clone());
    }
    let with_ip6: Vec<String> = if_addrs::get_if_addrs()?
        .into_iter()
        .filter(|interface| matches!(&interface.addr, if_addrs::IfAddr::V6(v6) if !v6.ip.is_loopback() && !v6.is_link_local()))
        .map(|interface| interface.name)
        .collect();
    let interface = |(name, links): (String, Vec<Link>)| {
        let kind = kind_of(&name, &links);
        let ip6 = with_ip6.contains(&name);
        Interface { kind, links, ip6, carrier: system::carrier(&name), multicast: system::multicast(&name), name }
    };
    let interfaces: Vec<Interface> = found.into_iter().map(interface).collect();
    let routes = Routes {
        default: leaves_by(&links, OUTSIDE_ADDRESS),
        multicast: leaves_by(&links, MDNS_GROUP),
        networks: routes_to_own_networks(&interfaces, &links),
        gateways: gateways(),
    };
    Ok((interfaces, routes))
}

/// Returns each plugged-in LAN interface, with the interface through which packets to its own network really leave.
fn routes_to_own_networks(interfaces: &[Interface], links: &[Link]) -> Vec<(String, Option<String>)> {
    let lans = interfaces.iter().filter(|interface| interface.kind == InterfaceKind::Lan && !interface.is_unplugged());
    let mut routes = Vec::new();
    for link in lans.flat_map(|interface| &interface.links) {
        if let Some(host) = other_host(link) {
            routes.push((link.name.clone(), leaves_by(links, host)));
        }
    }
    routes
}

fn kind_of(name: &str, links: &[Link]) -> InterfaceKind {
    let is_loopback = !links.is_empty() && links.iter().all(|link| link.address.is_loopback());
    // Internet providers use the VPNs' range, too, but only a VPN gives out single addresses without a subnet.
    let has_vpn_address = links.iter().any(|link| link.prefix == 32 && is_in_vpn_range(link.address.into()));
    if is_loopback || name == "lo" {
        InterfaceKind::Loopback
    } else if has_vpn_address {
        InterfaceKind::Vpn
    } else {
        system::kind(name).unwrap_or(kind_by_name(name))
    }
}

fn gateways() -> Vec<IpAddr> {
    let gateways = netdev::interfaces().filter_map(|interface| interface.gateway);
    gateways.flat_map(|gateway| gateway.ipv4).map(IpAddr::V4).collect()
}

/// Whether a host that was just dialled has answered ARP. `None` if the ARP table, which only Linux shows, lacks it. Blocks briefly.
pub(crate) fn answers_arp(host: IpAddr) -> Option<bool> {
    arp_answer(&std::fs::read_to_string("/proc/net/arp").ok()?, host, &gateways())
}

/// Looks a host up in the ARP table. Some access points answer for all their clients, with the router's hardware
/// address, which does not count as the host's answer.
fn arp_answer(table: &str, host: IpAddr, gateways: &[IpAddr]) -> Option<bool> {
    // The flags, and the hardware address.
    let entry = |ip: IpAddr| {
        table.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
            [at, _, flags, hardware, ..] if at.parse() == Ok(ip) => Some((flags, hardware)),
            _ => None,
        })
    };
    let host_entry = entry(host)?;
    let is_proxied = gateways.iter().any(|gateway| *gateway != host && entry(*gateway) == Some(host_entry));
    let (flags, _) = host_entry;
    let is_resolved = flags != "0x0";
    Some(is_resolved && !is_proxied)
}

/// Whether an address is in 100.64.0.0/10, from which Tailscale and other VPNs take theirs.
pub(crate) fn is_in_vpn_range(ip: IpAddr) -> bool {
    matches!(ip, IpAddr::V4(ip) if matches!(ip.octets(), [100, 64..128, ..]))
}

/// Returns the interface through which packets to `to` leave.
pub(crate) fn leaves_by(links: &[Link], to: IpAddr) -> Option<String> {
    let source_address = route(to).ok()?;
    // Two interfaces may have the same address. Then the one whose network contains `to` is right.
    let mut with_address = links.iter().filter(|link| IpAddr::V4(link.address) == source_address);
    let first = with_address.clone().next();
    with_address.find(|link| link.holds(to)).or(first).map(|link| link.name.clone())
}

/// Returns the address of some other host on the link's network, or `None` if there can be none.
fn other_host(link: &Link) -> Option<IpAddr> {
    // A longer prefix leaves fewer than two addresses besides those of the network and of broadcast.
    if link.prefix > 30 {
        return None;
    }
    let mask = u32::MAX.checked_shl(32 - u32::from(link.prefix)).unwrap_or(0);
    let first = (u32::from(link.address) & mask) + 1;
    let other = if first == u32::from(link.address) { first + 1 } else { first };
    Some(IpAddr::V4(other.into()))
}

fn kind_by_name(name: &str) -> InterfaceKind {
    for (kind, starts) in NAME_PREFIXES {
        if starts.iter().any(|start| name.starts_with(start)) {
            return kind;
        }
    }
    InterfaceKind::Lan
}

#[cfg(target_os = "linux")]
mod system {
    //! What Linux tells in `/sys/class/net`.

    use std::{fs, path::PathBuf};

    use super::InterfaceKind;

    const IFF_MULTICAST: u32 = 0x1000;

    fn file(name: &str, what: &str) -> PathBuf {
        PathBuf::from("/sys/class/net").join(name).join(what)
    }

    pub(super) fn names() -> Vec<String> {
        let Ok(entries) = fs::read_dir("/sys/class/net") else { return Vec::new() };
        // Not every entry is an interface: there may be a file `bonding_masters`.
        let interfaces = entries.flatten().filter(|entry| entry.path().join("ifindex").exists());
        interfaces.filter_map(|entry| entry.file_name().into_string().ok()).collect()
    }

    /// Returns `None` where only the name can tell.
    pub(super) fn kind(name: &str) -> Option<InterfaceKind> {
        let about = fs::read_to_string(file(name, "uevent")).unwrap_or_default();
        if about.lines().any(|line| line == "DEVTYPE=wireguard") {
            return Some(InterfaceKind::Vpn);
        }
        // Virtual machines use TUN/TAP devices, too, but can be told by their names.
        let is_tunnel = file(name, "tun_flags").exists() && super::kind_by_name(name) == InterfaceKind::Lan;
        if is_tunnel { Some(InterfaceKind::Vpn) } else { None }
    }

    pub(super) fn carrier(name: &str) -> Option<bool> {
        // The file cannot be read while the interface is down.
        let text = fs::read_to_string(file(name, "carrier"));
        Some(text.is_ok_and(|text| text.trim() == "1"))
    }

    pub(super) fn multicast(name: &str) -> Option<bool> {
        let text = fs::read_to_string(file(name, "flags")).ok()?;
        let flags = u32::from_str_radix(text.trim().strip_prefix("0x")?, 16).ok()?;
        Some(flags & IFF_MULTICAST != 0)
    }
}

#[cfg(not(target_os = "linux"))]
mod system {
    //! On other systems, the kind of an interface has to be guessed from its name.

    use super::InterfaceKind;

    pub(super) fn names() -> Vec<String> {
        Vec::new()
    }

    pub(super) fn kind(_: &str) -> Option<InterfaceKind> {
        None
    }

    pub(super) fn carrier(_: &str) -> Option<bool> {
        None
    }

    pub(super) fn multicast(_: &str) -> Option<bool> {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arp_table_tells_who_has_answered() {
        let table = "IP address  HW type  Flags  HW address         Mask  Device
                     10.0.0.1    0x1      0x2    02:00:00:00:00:01  *     eth0
                     10.0.0.2    0x1      0x2    02:00:00:00:00:02  *     eth0
                     10.0.0.3    0x1      0x0    00:00:00:00:00:00  *     eth0
                     10.0.0.4    0x1      0x2    02:00:00:00:00:01  *     eth0";
        let ip = |host| IpAddr::from([10, 0, 0, host]);
        let answers = [1, 2, 3, 4, 5].map(|host| arp_answer(table, ip(host), &[ip(1)]));
        assert_eq!(answers, [Some(true), Some(true), Some(false), Some(false), None]);
    }

    #[test]
    fn interface_kind_follows_from_its_name() {
        for (name, expect) in [
            ("eth0", InterfaceKind::Lan),
            ("wlp3s0", InterfaceKind::Lan),
            ("en0", InterfaceKind::Lan),
            ("br0", InterfaceKind::Lan),
            ("tun0", InterfaceKind::Vpn),
            ("wg-home", InterfaceKind::Vpn),
            ("utun4", InterfaceKind::Vpn),
            ("docker0", InterfaceKind::Container),
            ("br-5f2c9d0a1b2c", InterfaceKind::Container),
            ("veth12ab", InterfaceKind::Container),
            ("virbr0", InterfaceKind::Machines),
            ("vmnet8", InterfaceKind::Machines),
            ("dummy0", InterfaceKind::Dummy),
        ] {
            assert_eq!(kind_by_name(name), expect, "{name}");
        }
    }

    #[test]
    fn other_host_is_another_address_of_the_subnet() {
        let other_host = |address: &str, prefix| {
            let address = address.parse().unwrap();
            other_host(&Link { name: "e".into(), index: None, address, prefix }).map(|ip| ip.to_string())
        };
        assert_eq!(other_host("10.0.0.7", 24).as_deref(), Some("10.0.0.1"));
        assert_eq!(other_host("10.0.0.1", 24).as_deref(), Some("10.0.0.2"));
        assert_eq!(other_host("10.0.0.1", 32), None);
    }
}
