//! Rooms and addresses in plain words. Nothing here is escaped.

use std::net::{IpAddr, SocketAddr};

use distchat_node::{Multiaddr, RoomName};
use libp2p::multiaddr::Protocol;

use crate::base::destination::Destination;
use crate::base::plural::count;
use crate::model::report::Row;

const OTHER_ROOMS: &str = "others are online in rooms that you are not in";

/// Lists rooms. Those whose names the user does not know share one line.
pub(super) fn catalogue(rows: &[Row], destination: Destination) -> Vec<String> {
    let listed = rows.iter().filter(|row| row.room.is_some() && !is_empty_conversation(row));
    let mut lines: Vec<String> = listed.map(|row| room(row, destination)).collect();
    if rows.iter().any(|row| row.room.is_none()) {
        lines.push(OTHER_ROOMS.to_owned());
    }
    lines
}

/// The node opens such a conversation by itself, for example to add a colleague to a private room.
pub(super) fn is_empty_conversation(row: &Row) -> bool {
    row.messages == 0 && row.room.as_ref().is_some_and(RoomName::is_conversation)
}

/// Describes a room. People would take the states "open" and "closed" for who may enter, so these are left out,
/// and the kind of room is named.
pub(super) fn room(row: &Row, destination: Destination) -> String {
    let Some(name) = &row.room else { return OTHER_ROOMS.to_owned() };
    let readers = match name.team() {
        Some(_) if row.private_title.is_some() => "private",
        Some(_) => "team",
        None if name.is_conversation() => "direct messages",
        None if name.is_public() => "public",
        None => "private",
    };
    let trouble = if ["open", "closed"].contains(&row.state) { String::new() } else { format!(", {}", row.state) };
    let others = if row.peers == 0 { "nobody else".to_owned() } else { count(row.peers as u64, "other") };
    // A script needs the local name.
    let title = row.private_title.clone().filter(|_| destination == Destination::Screen);
    let name = title.unwrap_or_else(|| name.to_string());
    format!("{name}: {}, {others} online, {readers}{trouble}", count(row.messages, "message"))
}

/// Returns the host of an address.
pub(super) fn host(address: &Multiaddr) -> String {
    match ip(address) {
        Some(ip) => ip.to_string(),
        None if is_relayed(address) => "another network".to_owned(),
        None => address.to_string(),
    }
}

/// Says in one line what others can give to `--connect`. Loopback and QUIC are named only if there is nothing else.
pub(super) fn own_addresses(listen: &[Multiaddr]) -> Option<String> {
    let tcp = |address: &Multiaddr| match address.iter().nth(1)? {
        Protocol::Tcp(port) => Some(SocketAddr::new(ip(address)?, port)),
        _ => None,
    };
    // The smallest rank is the best, and `false` sorts before `true`.
    let rank = |address: &Multiaddr| {
        let is_loopback = ip(address).is_some_and(|ip| ip.is_loopback());
        let lacks_tcp = tcp(address).is_none();
        (is_loopback, lacks_tcp)
    };
    let best = listen.iter().map(rank).min()?;
    let short = |address: &Multiaddr| match tcp(address) {
        Some(socket) => socket.to_string(),
        None => address.to_string(),
    };
    let shown: Vec<String> = listen.iter().filter(|address| rank(address) == best).map(short).collect();
    Some(format!("your address: {}", shown.join(" or ")))
}

/// Returns the host's IP address. A relayed address has none: it begins with that of the relay.
fn ip(address: &Multiaddr) -> Option<IpAddr> {
    if is_relayed(address) {
        return None;
    }
    match address.iter().next()? {
        Protocol::Ip4(ip) => Some(ip.into()),
        Protocol::Ip6(ip) => Some(ip.into()),
        _ => None,
    }
}

fn is_relayed(address: &Multiaddr) -> bool {
    address.iter().any(|part| part == Protocol::P2pCircuit)
}
