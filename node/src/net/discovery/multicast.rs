//! Sends and receives packets that look like mDNS to the network, on one interface at a time.
//!
//! Discovery uses the sockets. Network tests also send a *call*: a few packets with a random number, the *nonce*.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Duration,
};

use socket2::{Domain, InterfaceIndexOrAddress, Protocol, SockRef, Socket, Type};
use tokio::net::UdpSocket;

/// The multicast group and port of mDNS.
const GROUP: Ipv4Addr = Ipv4Addr::new(224, 0, 0, 251);
const PORT: u16 = 5353;
/// The value from RFC 6762. Routers never forward packets to this group, whatever their time to live.
const TIME_TO_LIVE: u32 = 255;
/// How many packets [`call`] sends, since some may be lost.
pub const CALLS: usize = 4;
/// How long a call takes, including the way of its last packet.
pub const PERIOD: Duration = Duration::from_secs(2);
/// The bytes before the name in every packet: id 0, one question, and nothing else.
const HEADER: [u8; 12] = [0, 0, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
/// The length of the nonce in hexadecimal digits. The nonce is the first label of the name.
const NONCE_LEN: u8 = 16;
/// The bytes after the nonce in every packet: the rest of the name, type TXT, class IN.
const TAIL: &[u8] = b"\x0f_distchat-probe\x04_udp\x05local\0\0\x10\0\x01";

/// An IPv4 address of this machine, and its interface.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Link {
    /// The interface's name, such as `eth0`.
    pub name: String,
    /// The interface's number, if the system has such numbers.
    pub index: Option<u32>,
    /// The address.
    pub address: Ipv4Addr,
    /// How many bits of the address identify the network.
    pub prefix: u8,
}

impl Link {
    /// Whether this address is on the link's network.
    pub fn holds(&self, other: IpAddr) -> bool {
        let IpAddr::V4(other) = other else { return false };
        let mask = u32::MAX.checked_shl(32 - u32::from(self.prefix.min(32))).unwrap_or(0);
        u32::from(self.address) & mask == u32::from(other) & mask
    }
}

/// Returns the IPv4 addresses of this machine's interfaces. Blocks for a moment.
///
/// # Errors
/// If the system does not report its interfaces.
pub fn links() -> io::Result<Vec<Link>> {
    // Windows gives even unplugged adapters a link-local address.
    let unused =
        |interface: &if_addrs::Interface| cfg!(windows) && interface.is_link_local() && !interface.is_oper_up();
    Ok(if_addrs::get_if_addrs()?.into_iter().filter(|interface| !unused(interface)).filter_map(link).collect())
}

fn link(interface: if_addrs::Interface) -> Option<Link> {
    match interface.addr {
        if_addrs::IfAddr::V4(v4) => {
            Some(Link { name: interface.name, index: interface.index, address: v4.ip, prefix: v4.prefixlen })
        }
        if_addrs::IfAddr::V6(_) => None,
    }
}

/// Returns this machine's address from which packets to that address leave. Sends nothing.
///
/// # Errors
/// If there is no route.
pub fn route(to: IpAddr) -> io::Result<IpAddr> {
    let own: IpAddr = if to.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { std::net::Ipv6Addr::UNSPECIFIED.into() };
    let socket = std::net::UdpSocket::bind((own, 0))?;
    socket.connect((to, PORT))?;
    Ok(socket.local_addr()?.ip())
}

/// Listens for multicasts that arrive on this link: everything sent to mDNS, not only [`packet`]s. Call it within a tokio
/// runtime.
///
/// # Errors
/// If another program has the port for itself, or if the interface has no multicast.
pub fn listen(link: &Link) -> io::Result<UdpSocket> {
    let socket = open(PORT)?;
    match link.index {
        Some(index) if cfg!(target_os = "linux") => {
            socket.join_multicast_v4_n(&GROUP, &InterfaceIndexOrAddress::Index(index))?;
        }
        _ => socket.join_multicast_v4(&GROUP, &link.address)?,
    }
    UdpSocket::from_std(socket.into())
}

/// Opens the kind of socket that discovery and its diagnosis both use. Other programs may use the port as well.
fn open(port: u16) -> io::Result<Socket> {
    // If sockets share a port by SO_REUSEPORT, Linux (seen on 6.18) delivers a packet for one of them to any, whichever
    // interface it has joined. So this option is used only if another program insists on it, and on systems that have
    // nothing else.
    let socket = if cfg!(target_os = "linux") {
        bind(port, Reuse::Address).or_else(|_| bind(port, Reuse::AddressAndPort))?
    } else {
        bind(port, Reuse::AddressAndPort)?
    };
    // Without this, the socket also receives packets from interfaces that other sockets have joined.
    #[cfg(target_os = "linux")]
    socket.set_multicast_all_v4(false)?;
    socket.set_multicast_loop_v4(true)?;
    socket.set_multicast_ttl_v4(TIME_TO_LIVE)?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}

/// Whether a socket has only `SO_REUSEADDR`, or also `SO_REUSEPORT`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Reuse {
    Address,
    AddressAndPort,
}

fn bind(port: u16, reuse: Reuse) -> io::Result<Socket> {
    let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
    socket.set_reuse_address(true)?;
    #[cfg(unix)]
    socket.set_reuse_port(reuse == Reuse::AddressAndPort)?;
    #[cfg(not(unix))]
    let _ = reuse;
    // A socket bound to the group takes no unicast packets away from other programs. But Windows cannot bind one, and
    // macOS refuses to send from one.
    let at = if cfg!(target_os = "linux") { GROUP } else { Ipv4Addr::UNSPECIFIED };
    socket.bind(&SocketAddr::from((at, port)).into())?;
    Ok(socket)
}

/// Sends a packet to the group through the interface with the address `from`. It does not wait: the packet has only a few
/// hundred bytes, and a lost one is repeated.
pub(crate) fn send(socket: SockRef<'_>, from: Ipv4Addr, packet: &[u8]) -> io::Result<()> {
    socket.set_multicast_if_v4(&from)?;
    socket.send_to(packet, &SocketAddr::from((GROUP, PORT)).into())?;
    Ok(())
}

/// Sends a packet on this link [`CALLS`] times, which takes less than [`PERIOD`].
///
/// # Errors
/// If the system refuses to send any of them, because a firewall of this machine blocks it or there is no route.
pub async fn call(link: &Link, packet: &[u8]) -> io::Result<()> {
    // If mDNS's port is taken, any other will do. `listen` reports that problem, while an error here would be blamed on a
    // firewall.
    let socket = open(PORT).or_else(|_| open(0))?;
    // `send` sets this, too. Here it makes an unusable interface fail at once.
    socket.set_multicast_if_v4(&link.address)?;
    let mut sent = Ok(());
    for n in 0..CALLS {
        if n > 0 {
            // The gaps between the packets take half of the period. The other half is for the last packet's way.
            let gaps = CALLS as u32 - 1;
            tokio::time::sleep(PERIOD / 2 / gaps).await;
        }
        if let Err(error) = send(SockRef::from(&socket), link.address, packet) {
            sent = Err(error);
        }
    }
    sent
}

/// Returns the packet with this nonce.
pub fn packet(nonce: u64) -> Vec<u8> {
    let mut packet = HEADER.to_vec();
    packet.push(NONCE_LEN);
    packet.extend_from_slice(format!("{nonce:016x}").as_bytes());
    packet.extend_from_slice(TAIL);
    packet
}

/// Returns the nonce of such a packet, or `None` for any other.
pub fn nonce_of(packet: &[u8]) -> Option<u64> {
    let digits = packet.strip_prefix(&HEADER)?.strip_prefix(&[NONCE_LEN])?.strip_suffix(TAIL)?;
    if digits.len() != usize::from(NONCE_LEN) || !digits.iter().all(|digit| b"0123456789abcdef".contains(digit)) {
        return None;
    }
    u64::from_str_radix(std::str::from_utf8(digits).ok()?, 16).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_packet_bears_its_nonce() {
        let bytes = packet(0x0123_4567_89ab_cdef);
        assert_eq!(bytes.len(), 61);
        assert_eq!(nonce_of(&bytes), Some(0x0123_4567_89ab_cdef));
        for n in 0..bytes.len() {
            assert_eq!(nonce_of(&bytes[..n]), None);
        }
        assert_eq!(nonce_of(&[&bytes[..], &[0]].concat()), None);
        let mut other = bytes.clone();
        other[13] = b'G';
        assert_eq!(nonce_of(&other), None);
        other[13] = b'+';
        assert_eq!(nonce_of(&other), None);
    }

    #[test]
    fn a_link_knows_its_network() {
        let link =
            |address: &str, prefix| Link { name: "e".into(), index: None, address: address.parse().unwrap(), prefix };
        let other = |address: &str| address.parse::<IpAddr>().unwrap();
        assert!(link("10.1.2.3", 24).holds(other("10.1.2.200")));
        assert!(!link("10.1.2.3", 24).holds(other("10.1.3.3")));
        assert!(link("10.1.2.3", 0).holds(other("9.9.9.9")));
        assert!(!link("10.1.2.3", 32).holds(other("10.1.2.4")));
        assert!(!link("10.1.2.3", 8).holds(other("::1")));
    }
}
