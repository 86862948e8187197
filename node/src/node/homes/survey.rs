//! Finds out which networks this host is on, and over which of them a peer is connected.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV6, UdpSocket},
    path::Path,
    time::{Duration, Instant},
};

use netdev::{MacAddr, ipnet::IpNet};

use super::next_hops::{self, Destination, NextHop};
use crate::{model::home::NetworkId, net::Route};

/// After this time, a gateway whose hardware address is still unknown counts as hidden.
const GATEWAY_WAIT: Duration = Duration::from_secs(3);
/// How long an interface that has got its address may take to get a route to its gateway.
const ROUTE_WAIT: Duration = Duration::from_secs(1);
/// How long an interface with only a link-local address may take to get a proper one.
const ADDRESS_WAIT: Duration = Duration::from_secs(10);
/// How many routers of an interface are looked at.
const MAX_ROUTERS: usize = 16;
/// The port of the discard service.
const DISCARD_PORT: u16 = 9;
/// The prefix length of an ordinary IPv6 subnet.
const IPV6_PREFIX: u8 = 64;

/// Where a peer is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum PeerLocation {
    /// On this host, or in one of its containers or virtual machines.
    ThisHost,
    /// On this network, or it has dialled in over it.
    On(NetworkId),
    /// This node has dialled it through this network's router.
    Beyond(NetworkId),
    /// Its network cannot be identified yet.
    Unresolved,
    /// Its interface is gone.
    Unknown,
}

impl PeerLocation {
    /// The network of the connection's interface.
    pub(super) fn network(&self) -> Option<&NetworkId> {
        match self {
            Self::On(network) | Self::Beyond(network) => Some(network),
            Self::ThisHost | Self::Unresolved | Self::Unknown => None,
        }
    }
}

/// An interface that is up, as the system reports it.
#[derive(Clone, Debug)]
pub(super) struct Interface {
    name: String,
    addresses: Vec<IpNet>,
    gateway: Gateway,
    /// A bridge that leads only to containers or virtual machines.
    is_own_bridge: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Gateway {
    None,
    /// The gateway's hardware address is not known. The value is that of another router of the interface, which stands
    /// in if the gateway stays silent.
    Unresolved(Option<String>),
    /// The gateway has this hardware address.
    At(String),
}

impl Gateway {
    /// Chooses among the hardware addresses of an interface's routers, the likeliest gateway first. A home's gateway wins,
    /// so that a network stays the same when its routes change.
    fn among(routers: &[Option<String>], home_gateways: &BTreeSet<String>) -> Self {
        let resolved = || routers.iter().flatten();
        if let Some(of_home) = resolved().find(|router| home_gateways.contains(*router)) {
            return Self::At(of_home.clone());
        }
        let Some(likeliest) = routers.first() else { return Self::None };
        match likeliest {
            Some(hardware) => Self::At(hardware.clone()),
            None => Self::Unresolved(resolved().next().cloned()),
        }
    }
}

/// Lists the interfaces, and has the system resolve their routers for the next call. `home_gateways` has the gateways of all
/// homes. This blocks.
pub(super) fn interfaces(home_gateways: &BTreeSet<String>) -> Vec<Interface> {
    let mut up: Vec<_> = netdev::interfaces().collect();
    up.retain(|system| system.is_up() && system.is_running() && !system.is_loopback());
    let hops = next_hops::all().unwrap_or_else(|error| {
        tracing::warn!(%error, "the routes cannot be read, so only default gateways tell networks apart");
        Vec::new()
    });
    let mut interfaces = Vec::new();
    for system in up {
        let interface = Interface::of(system, &hops, home_gateways);
        if !interface.addresses.is_empty() {
            interfaces.push(interface);
        }
    }
    interfaces
}

/// Returns the routers of an interface, beginning with the default gateway.
fn routers(system: &netdev::Interface, hops: &[NextHop]) -> Vec<NextHop> {
    // Tunnels have no hardware addresses.
    if system.mac_addr.is_none_or(|own| own == MacAddr::zero()) || system.is_point_to_point() {
        return Vec::new();
    }
    let interface = system.index;
    let mut routers = Vec::new();
    if let Some(gateway) = &system.gateway {
        let hardware = if gateway.mac_addr == MacAddr::zero() { None } else { Some(gateway.mac_addr.to_string()) };
        let ipv4 = gateway.ipv4.iter().copied().map(IpAddr::V4);
        let ipv6 = gateway.ipv6.iter().copied().map(IpAddr::V6);
        for address in ipv4.chain(ipv6) {
            routers.push(NextHop { interface, destination: Destination::Default, address, hardware: hardware.clone() });
        }
    }
    routers.extend(hops.iter().filter(|hop| hop.interface == interface).cloned());
    routers.truncate(MAX_ROUTERS);
    routers
}

/// An empty datagram makes the system ask for a hardware address. If it cannot be sent, the router counts as silent.
fn resolve(router: &NextHop) {
    let to = match router.address {
        IpAddr::V4(ip) => SocketAddr::from((ip, DISCARD_PORT)),
        IpAddr::V6(ip) => SocketAddrV6::new(ip, DISCARD_PORT, 0, router.interface).into(),
    };
    if let Some(socket) = socket_to(to) {
        socket.send(&[]).ok();
    }
}

impl Interface {
    fn of(system: netdev::Interface, hops: &[NextHop], home_gateways: &BTreeSet<String>) -> Self {
        let mut routers = routers(&system, hops);
        // A bridge to containers has no gateway. It may have routes to subnets, as a container may lead to further ones.
        let is_own_bridge =
            routers.iter().all(|router| router.destination == Destination::Subnet) && is_virtual_bridge(&system);
        if is_own_bridge {
            routers.clear();
        }
        for router in &routers {
            if router.hardware.is_none() {
                resolve(router);
            }
        }
        let hardware: Vec<Option<String>> = routers.into_iter().map(|router| router.hardware).collect();
        let gateway = Gateway::among(&hardware, home_gateways);
        let addresses = system.ipv4.iter().copied().map(IpNet::V4).chain(system.ipv6.iter().copied().map(IpNet::V6));
        Self { addresses: addresses.collect(), name: system.name, gateway, is_own_bridge }
    }

    fn has(&self, ip: IpAddr) -> bool {
        self.addresses.iter().any(|own| own.addr() == ip)
    }

    /// The subnets, without the link-local ones, which are the same on every network.
    fn subnets(&self) -> BTreeSet<String> {
        let is_link_local = |own: &IpNet| match own {
            IpNet::V4(own) => own.addr().is_link_local(),
            IpNet::V6(own) => own.addr().is_unicast_link_local(),
        };
        // DHCPv6 gives single addresses, which differ from lease to lease. So they are widened to an ordinary subnet.
        let subnet = |own: &IpNet| match own {
            IpNet::V6(_) if own.prefix_len() > IPV6_PREFIX => {
                IpNet::new(own.addr(), IPV6_PREFIX).unwrap_or(*own).trunc()
            }
            _ => own.trunc(),
        };
        self.addresses.iter().filter(|own| !is_link_local(own)).map(|own| subnet(own).to_string()).collect()
    }
}

/// Whether an interface is a bridge without a network card.
fn is_virtual_bridge(interface: &netdev::Interface) -> bool {
    if cfg!(target_os = "linux") {
        let all = Path::new("/sys/class/net");
        let Ok(ports) = all.join(&interface.name).join("brif").read_dir() else { return false };
        let has_card = ports.flatten().any(|port| all.join(port.file_name()).join("device").exists());
        return !has_card;
    }
    // The names under which macOS and Windows set up the networks of virtual machines.
    interface.name.starts_with("bridge1")
        || interface.friendly_name.as_ref().is_some_and(|name| name.starts_with("vEthernet"))
}

/// Returns a socket that is routed to an address. Nothing is sent.
fn socket_to(to: SocketAddr) -> Option<UdpSocket> {
    let any: IpAddr = if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).ok()?;
    socket.connect(to).ok()?;
    Some(socket)
}

/// Returns the address from which this host would send to a remote one.
fn source_address(remote: IpAddr) -> Option<IpAddr> {
    let socket = socket_to(SocketAddr::new(remote, DISCARD_PORT))?;
    let local = socket.local_addr().ok()?;
    Some(local.ip())
}

/// The interfaces at one moment, and since when each has been as it is.
#[derive(Debug, Default)]
pub(super) struct Survey {
    /// `None` before the first survey.
    taken: Option<Instant>,
    interfaces: BTreeMap<String, (Interface, UnchangedSince)>,
}

#[derive(Clone, Copy, Debug)]
struct UnchangedSince {
    at: Instant,
    /// Whether the interface was seen to change then. Otherwise it may have been so for long.
    has_changed: bool,
}

impl Survey {
    /// Whether no survey was taken since a time.
    pub(super) fn is_older_than(&self, time: Instant) -> bool {
        self.taken.is_none_or(|taken| taken < time)
    }

    /// Takes in the interfaces as they were at `now`.
    pub(super) fn update(&mut self, now: Instant, interfaces: Vec<Interface>) {
        let before = std::mem::take(&mut self.interfaces);
        let is_first_survey = self.taken.is_none();
        self.taken = Some(now);
        for interface in interfaces {
            let is_same = |old: &Interface| old.gateway == interface.gateway && old.subnets() == interface.subnets();
            let since = match before.get(&interface.name) {
                Some((old, since)) if is_same(old) => *since,
                _ => UnchangedSince { at: now, has_changed: !is_first_survey },
            };
            self.interfaces.insert(interface.name.clone(), (interface, since));
        }
    }

    /// The networks that this host is on. `None` while one of them cannot be identified.
    pub(super) fn networks(&self) -> Option<BTreeSet<NetworkId>> {
        let outer = || self.interfaces.values().filter(|(interface, _)| !interface.is_own_bridge);
        // Unused and virtual interfaces have link-local addresses, too. So an interface with nothing else counts only
        // if none has more.
        let has_subnets = outer().any(|(interface, _)| !interface.subnets().is_empty());
        let used = outer().filter(|(interface, _)| !has_subnets || !interface.subnets().is_empty());
        used.map(|(interface, since)| self.network(interface, *since)).collect()
    }

    /// This host's addresses on the subnets of a network.
    pub(super) fn addresses_on(&self, network: &NetworkId) -> BTreeSet<IpAddr> {
        let subnets: Vec<IpNet> = network.subnets.iter().filter_map(|subnet| subnet.parse().ok()).collect();
        let all = self.interfaces.values().flat_map(|(interface, _)| &interface.addresses).map(IpNet::addr);
        all.filter(|address| subnets.iter().any(|subnet| subnet.contains(address))).collect()
    }

    pub(super) fn place(&self, route: &Route) -> PeerLocation {
        let remote = route.remote.to_canonical();
        if remote.is_loopback() || self.interfaces.values().any(|(interface, _)| interface.has(remote)) {
            return PeerLocation::ThisHost;
        }
        let local = route.local.or_else(|| source_address(remote));
        let has_local_end = |interface: &Interface| local.is_some_and(|local| interface.has(local.to_canonical()));
        let has_remote_in_subnet = |interface: &Interface| interface.addresses.iter().any(|own| own.contains(&remote));
        let all = || self.interfaces.values();
        // A container may dial any address of its host, so a peer in a bridge's subnet is on this host. If a real
        // network has the same subnet, the connection must also end at the bridge.
        let is_in_real_subnet = all().any(|(interface, _)| !interface.is_own_bridge && has_remote_in_subnet(interface));
        let leads_to_container = |interface: &Interface| {
            let is_bridge_to_remote = interface.is_own_bridge && has_remote_in_subnet(interface);
            is_bridge_to_remote && (has_local_end(interface) || !is_in_real_subnet)
        };
        if all().any(|(interface, _)| leads_to_container(interface)) {
            return PeerLocation::ThisHost;
        }
        let Some((interface, since)) = all().find(|(interface, _)| has_local_end(interface)) else {
            return PeerLocation::Unknown;
        };
        match self.network(interface, *since) {
            None => PeerLocation::Unresolved,
            Some(network) if route.is_inbound || route.is_discovered || has_remote_in_subnet(interface) => {
                PeerLocation::On(network)
            }
            Some(network) => PeerLocation::Beyond(network),
        }
    }

    /// The network of an interface, unless it cannot be identified yet.
    fn network(&self, interface: &Interface, since: UnchangedSince) -> Option<NetworkId> {
        let mut subnets = interface.subnets();
        // With a dock and Wi-Fi on one subnet, only one of the two may know the gateway.
        let all = self.interfaces.values().map(|(other, _)| other);
        let on_same_subnet = all.filter(|other| !other.subnets().is_disjoint(&subnets));
        let gateway = std::iter::once(interface).chain(on_same_subnet).find_map(|candidate| match &candidate.gateway {
            Gateway::At(gateway) => Some(gateway.clone()),
            Gateway::None | Gateway::Unresolved(_) => None,
        });
        // An interface that still lacks its address or its gateway gets some time for them.
        let wait = if subnets.is_empty() && since.has_changed {
            ADDRESS_WAIT
        } else if gateway.is_some() {
            Duration::ZERO
        } else if matches!(interface.gateway, Gateway::Unresolved(_)) {
            GATEWAY_WAIT
        } else if since.has_changed {
            ROUTE_WAIT
        } else {
            Duration::ZERO
        };
        let surveyed_at = self.taken?;
        if surveyed_at < since.at + wait {
            return None;
        }

        if subnets.is_empty() {
            subnets = interface.addresses.iter().map(|own| own.trunc().to_string()).collect();
        }
        let gateway = match &interface.gateway {
            Gateway::Unresolved(other) => gateway.or_else(|| other.clone()),
            Gateway::None | Gateway::At(_) => gateway,
        };
        let is_gateway_hidden = gateway.is_none() && matches!(interface.gateway, Gateway::Unresolved(_));
        Some(NetworkId { gateway, subnets, is_gateway_hidden })
    }
}

#[cfg(test)]
mod tests {
    use libp2p::Multiaddr;

    use super::*;

    fn interface(name: &str, addresses: &str, gateway: Gateway) -> Interface {
        let addresses = addresses.split(' ').map(|address| address.parse().unwrap()).collect();
        Interface { name: name.into(), addresses, gateway, is_own_bridge: false }
    }

    fn place(survey: &Survey, local: &str, remote: &str) -> PeerLocation {
        let local = Some(local.parse().unwrap());
        let remote = remote.parse().unwrap();
        survey.place(&Route {
            address: Multiaddr::empty(),
            remote,
            local,
            is_inbound: false,
            is_discovered: false,
            is_far: false,
            since: Instant::now(),
        })
    }

    fn network(gateway: Option<&str>, subnet: &str) -> NetworkId {
        NetworkId { gateway: gateway.map(Into::into), subnets: [subnet.to_owned()].into(), is_gateway_hidden: false }
    }

    #[test]
    fn silent_gateway_counts_as_hidden_after_a_wait() {
        let mut survey = Survey::default();
        let start = Instant::now();
        let silent = || vec![interface("eth0", "10.0.0.5/24", Gateway::Unresolved(None))];
        survey.update(start, silent());
        assert_eq!((place(&survey, "10.0.0.5", "10.0.0.6"), survey.networks()), (PeerLocation::Unresolved, None));
        survey.update(start + GATEWAY_WAIT, silent());
        let hidden = NetworkId { is_gateway_hidden: true, ..network(None, "10.0.0.0/24") };
        assert_eq!(place(&survey, "10.0.0.5", "10.0.0.6"), PeerLocation::On(hidden.clone()));
        assert!(!hidden.matches(&network(Some("a"), "10.0.0.0/24")));
    }

    #[test]
    fn stay_ends_with_sleep_or_with_the_address() {
        let room = distchat_crdt::RoomId::of(&"general".parse().unwrap()).topic();
        let hidden = NetworkId { is_gateway_hidden: true, ..network(None, "10.0.0.0/24") };
        let survey_at = |address| {
            let mut survey = Survey::default();
            survey.update(Instant::now(), vec![interface("wifi", address, Gateway::Unresolved(None))]);
            survey
        };
        for (address, seconds, goes_on) in
            [("10.0.0.5/24", 5, true), ("10.0.0.5/24", 600, false), ("10.0.0.9/24", 5, false)]
        {
            let begun = std::time::SystemTime::now();
            let mut stays = super::super::stays::Stays::default();
            stays.begin(room, &hidden, &survey_at("10.0.0.5/24"), begun);
            stays.renew(&survey_at(address), begun + Duration::from_secs(seconds));
            assert_eq!(stays.has(room, &hidden), goes_on, "{address} after {seconds} s");
        }
    }

    #[test]
    fn hidden_gateway_matches_no_home_that_is_stored_by_its_subnet() {
        let without_gateway = network(None, "10.0.0.0/24");
        let hidden = NetworkId { is_gateway_hidden: true, ..without_gateway.clone() };
        let mut room = crate::account::homes::PublicRoom::default();
        room.add_home(&without_gateway);
        assert!(room.is_home(&without_gateway) && !room.is_home(&hidden));
    }

    #[test]
    fn router_of_a_home_wins_and_another_stands_in_for_a_silent_one() {
        let [a, b] = ["a", "b"].map(|router| Some(router.to_owned()));
        let nothing = BTreeSet::new();
        let home = BTreeSet::from(["b".to_owned()]);
        assert_eq!(Gateway::among(&[a.clone(), b.clone()], &nothing), Gateway::At("a".into()));
        assert_eq!(Gateway::among(&[a, b.clone()], &home), Gateway::At("b".into()));

        let mut survey = Survey::default();
        let start = Instant::now();
        let half_dead = vec![interface("eth0", "10.0.0.5/24", Gateway::among(&[None, b], &nothing))];
        survey.update(start, half_dead.clone());
        assert_eq!(survey.networks(), None);
        survey.update(start + GATEWAY_WAIT, half_dead);
        assert_eq!(survey.networks(), Some([network(Some("b"), "10.0.0.0/24")].into()));
    }

    #[test]
    fn network_that_is_being_joined_is_not_taken_for_a_direct_cable() {
        let mut survey = Survey::default();
        let start = Instant::now();
        let cable = || vec![interface("eth0", "fe80::1/64", Gateway::None)];
        survey.update(start, Vec::new());
        survey.update(start, cable());
        assert_eq!(place(&survey, "fe80::1", "fe80::2"), PeerLocation::Unresolved);
        survey.update(start + ADDRESS_WAIT, cable());
        assert_eq!(place(&survey, "fe80::1", "fe80::2"), PeerLocation::On(network(None, "fe80::/64")));
    }

    #[test]
    fn network_inside_a_bridges_subnet_is_not_this_host() {
        let bridge = Interface { is_own_bridge: true, ..interface("docker0", "172.17.0.1/16", Gateway::None) };
        let mut survey = Survey::default();
        survey.update(Instant::now(), vec![bridge, interface("wifi", "172.17.5.2/24", Gateway::At("a".into()))]);
        assert_eq!(place(&survey, "172.17.5.2", "172.17.5.9"), PeerLocation::On(network(Some("a"), "172.17.5.0/24")));
        assert_eq!(
            ["172.17.0.1", "172.17.5.2"].map(|own| place(&survey, own, "172.17.0.2")),
            [const { PeerLocation::ThisHost }; 2]
        );
    }

    #[test]
    fn both_ip_versions_and_twin_interfaces_have_one_network() {
        let mut survey = Survey::default();
        let office = network(Some("a"), "10.0.0.0/24");
        let wifi = interface("wifi", "10.0.0.5/24 fe80::1/64", Gateway::At("a".into()));
        survey.update(Instant::now(), vec![wifi, interface("dock", "10.0.0.7/24", Gateway::None)]);
        assert_eq!(place(&survey, "fe80::1", "fe80::2"), PeerLocation::On(office.clone()));
        assert_eq!(place(&survey, "10.0.0.7", "10.0.0.9"), PeerLocation::On(office.clone()));
        assert_eq!(place(&survey, "10.0.0.5", "10.9.0.1"), PeerLocation::Beyond(office));
        assert_eq!(place(&survey, "10.0.0.5", "10.0.0.7"), PeerLocation::ThisHost);
    }
}
