//! The routers that this host's routes lead over. netdev reports only those of plain default routes, which a VPN may
//! have replaced.

use std::net::IpAddr;

/// A router in one route.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct NextHop {
    pub(super) interface: u32,
    pub(super) destination: Destination,
    pub(super) address: IpAddr,
    /// Its hardware address, if the system has resolved it.
    pub(super) hardware: Option<String>,
}

/// Where a route leads. The earlier the variant, the more likely its router is the network's gateway.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(not(target_os = "linux"), allow(dead_code, reason = "only Linux reports routes"))]
pub(super) enum Destination {
    Default,
    /// A VPN keeps such a route to its server.
    Host,
    Subnet,
}

#[cfg(target_os = "linux")]
pub(super) use linux::all;

#[cfg(not(target_os = "linux"))]
pub(super) fn all() -> std::io::Result<Vec<NextHop>> {
    Ok(Vec::new())
}

#[cfg(target_os = "linux")]
mod linux {
    use std::{
        collections::{BTreeMap, BTreeSet},
        io,
        net::IpAddr,
    };

    use netdev::MacAddr;
    use netlink_packet_core::{Emitable, NLM_F_DUMP, NLM_F_REQUEST, NetlinkMessage, NetlinkPayload};
    use netlink_packet_route::{
        AddressFamily, RouteNetlinkMessage,
        neighbour::{NeighbourAddress, NeighbourAttribute, NeighbourMessage},
        route::{RouteAddress, RouteAttribute, RouteMessage, RouteNextHop, RouteNextHopAttribute, RouteVia},
    };
    use netlink_sys::Socket;

    use super::{Destination, NextHop};

    /// Each netlink message begins at a multiple of this many bytes.
    const ALIGNMENT: usize = 4;
    /// The netlink protocol for routes and neighbours.
    const NETLINK_ROUTE: i32 = 0;

    /// Returns the next hops of all routing tables, sorted. Blocks.
    pub(in super::super) fn all() -> io::Result<Vec<NextHop>> {
        let mut neighbours = BTreeMap::new();
        dump(RouteNetlinkMessage::GetNeighbour(NeighbourMessage::default()), |message| {
            if let RouteNetlinkMessage::NewNeighbour(message) = message {
                neighbours.extend(neighbour(&message));
            }
        })?;
        let mut hops = BTreeSet::new();
        dump(RouteNetlinkMessage::GetRoute(RouteMessage::default()), |message| {
            let RouteNetlinkMessage::NewRoute(route) = message else { return };
            let destination = match (route.header.address_family, route.header.destination_prefix_length) {
                (_, 0) => Destination::Default,
                // The prefix is a whole IPv4 or IPv6 address.
                (AddressFamily::Inet, 32) | (_, 128) => Destination::Host,
                _ => Destination::Subnet,
            };
            for (interface, address) in routers(&route) {
                let hardware = neighbours.get(&(interface, address)).map(MacAddr::to_string);
                hops.insert(NextHop { interface, destination, address, hardware });
            }
        })?;
        Ok(hops.into_iter().collect())
    }

    /// Returns the interface and the address of each router of a route.
    fn routers(route: &RouteMessage) -> Vec<(u32, IpAddr)> {
        let mut routers = Vec::new();
        for attribute in &route.attributes {
            match attribute {
                RouteAttribute::Oif(interface) => routers.extend(router_of_route(route).map(|ip| (*interface, ip))),
                RouteAttribute::MultiPath(paths) => {
                    for path in paths {
                        routers.extend(router_of_path(path).map(|ip| (path.interface_index, ip)));
                    }
                }
                _ => {}
            }
        }
        routers
    }

    fn router_of_route(route: &RouteMessage) -> Option<IpAddr> {
        route.attributes.iter().find_map(|attribute| match attribute {
            RouteAttribute::Gateway(gateway) => ip_of(gateway),
            RouteAttribute::Via(RouteVia::Inet6(ip)) => Some(IpAddr::V6(*ip)),
            _ => None,
        })
    }

    fn router_of_path(path: &RouteNextHop) -> Option<IpAddr> {
        path.attributes.iter().find_map(|attribute| match attribute {
            RouteNextHopAttribute::Gateway(gateway) => ip_of(gateway),
            RouteNextHopAttribute::Via(RouteVia::Inet6(ip)) => Some(IpAddr::V6(*ip)),
            _ => None,
        })
    }

    fn ip_of(gateway: &RouteAddress) -> Option<IpAddr> {
        match gateway {
            RouteAddress::Inet(ip) => Some(IpAddr::V4(*ip)),
            RouteAddress::Inet6(ip) => Some(IpAddr::V6(*ip)),
            _ => None,
        }
    }

    fn neighbour(message: &NeighbourMessage) -> Option<((u32, IpAddr), MacAddr)> {
        let mut address = None;
        let mut hardware = None;
        for attribute in &message.attributes {
            match attribute {
                NeighbourAttribute::Destination(NeighbourAddress::Inet(ip)) => address = Some(IpAddr::V4(*ip)),
                NeighbourAttribute::Destination(NeighbourAddress::Inet6(ip)) => address = Some(IpAddr::V6(*ip)),
                NeighbourAttribute::LinkLayerAddress(bytes) => hardware = <[u8; 6]>::try_from(&bytes[..]).ok(),
                _ => {}
            }
        }
        Some(((message.header.ifindex, address?), MacAddr::from_octets(hardware?)))
    }

    /// Asks the kernel for a table, and passes on each of its rows.
    fn dump(request: RouteNetlinkMessage, mut on_row: impl FnMut(RouteNetlinkMessage)) -> io::Result<()> {
        let mut request = NetlinkMessage::from(request);
        request.header.flags = NLM_F_REQUEST | NLM_F_DUMP;
        let mut bytes = Vec::new();
        request.emit(&mut bytes).map_err(io::Error::other)?;
        let socket = Socket::new(NETLINK_ROUTE)?;
        socket.send(&bytes, 0)?;
        // The kernel has the next part ready whenever the last one was read.
        socket.set_nonblocking(true)?;
        loop {
            let (datagram, _) = socket.recv_from_full()?;
            let mut rest = &datagram[..];
            // Each message begins with its length.
            while let Some(length_bytes) = rest.first_chunk::<4>() {
                let length = u32::from_ne_bytes(*length_bytes) as usize;
                if length == 0 {
                    break;
                }
                match NetlinkMessage::deserialize(rest).map(|message| message.payload) {
                    Ok(NetlinkPayload::InnerMessage(row)) => on_row(row),
                    Ok(NetlinkPayload::Done(_)) => return Ok(()),
                    Ok(NetlinkPayload::Error(error)) => return Err(error.to_io()),
                    Ok(_) => {}
                    Err(error) => tracing::debug!(%error, "a route or a neighbour is not understood"),
                }
                rest = rest.get(length.next_multiple_of(ALIGNMENT)..).unwrap_or_default();
            }
        }
    }
}
