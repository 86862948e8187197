//! What users are told about home networks, as text and as JSON.

use distchat_node::{AuthorId, HeldPeer, HomeGuard, Homes, NetworkId, RoomName};
use serde_json::{Value, json};

use crate::base::escape::visible;
use crate::base::hints::Hints;
use crate::features::private::report::person;

const FOR_THIS_STAY: &str =
    "; its router cannot be identified, so this ends when you quit, this computer sleeps, or it leaves the network";

#[derive(Clone, Debug)]
pub enum HomeReport {
    Held(Box<HeldPeer>),
    List { homes: Homes, held: Vec<HeldPeer>, guard: HomeGuard },
    Added(Homes),
    Dropped { room: RoomName, home: NetworkId },
    Admitted { room: RoomName, author: AuthorId },
    Guard(bool),
}

impl HomeReport {
    /// Returns rows of data, and a notice. The rows are escaped; the caller must escape the notice.
    pub fn text(&self, hints: Hints) -> (Vec<String>, Option<String>) {
        let notice = match self {
            Self::Held(peer) => format!("{}; {}", held(peer), remedy(peer, hints)),
            Self::List { homes: Homes { room, homes, here, .. }, held, guard } => {
                let mark = |home: &NetworkId| if here.iter().any(|here| here.matches(home)) { ", here" } else { "" };
                let homes_rows = (1..).zip(homes).map(|(number, home)| format!("{number}  {home}{}", mark(home)));
                let rows =
                    homes_rows.chain(held.iter().map(|peer| format!("waiting for your approval: {}", who(peer))));
                let notice = match guard {
                    HomeGuard::On if homes.is_empty() => Some(format!("{room} has no trusted network")),
                    HomeGuard::On => None,
                    _ => Some("the check for trusted networks is off, so anybody can join on any network".to_owned()),
                };
                return (rows.map(|row| visible(&row).into_owned()).collect(), notice);
            }
            Self::Added(Homes { room, here, .. }) => {
                let is_for_this_stay = here.iter().any(|network| network.is_gateway_hidden);
                let limit = if is_for_this_stay { FOR_THIS_STAY } else { "" };
                let networks = networks(here);
                format!(
                    "{room} now trusts the network {networks}: everybody there can read all of it, and write{limit}"
                )
            }
            Self::Dropped { room, home } => {
                format!("{room} no longer trusts the network {home}; those who have joined there are still let in")
            }
            Self::Admitted { room, author } => format!("{} may join {room} on any network", author.short()),
            Self::Guard(true) => {
                "outside of its trusted networks, new people now need approval to join a public room".to_owned()
            }
            Self::Guard(false) => {
                "anybody can now join your public rooms and read their history, on any network".to_owned()
            }
        };
        (Vec::new(), Some(notice))
    }

    pub fn json(&self) -> Value {
        let held = |HeldPeer { room, person, address, network, .. }: &HeldPeer| {
            let author = person.author;
            let nick = &person.nick;
            json!({"event": "held", "room": room, "author": author, "nick": nick, "address": address, "network": network})
        };
        match self {
            Self::Held(peer) => held(peer),
            Self::List { homes: Homes { room, homes, here, .. }, held: peers, guard } => {
                let peers: Value = peers.iter().map(held).collect();
                json!({"event": "homes", "room": room, "homes": homes, "here": here, "held": peers, "guard": guard})
            }
            Self::Added(Homes { room, here, .. }) => json!({"event": "home_added", "room": room, "networks": here}),
            Self::Dropped { room, home } => json!({"event": "home_dropped", "room": room, "network": home}),
            Self::Admitted { room, author } => json!({"event": "admitted", "room": room, "author": author}),
            Self::Guard(on) => json!({"event": "guard", "on": on}),
        }
    }
}

pub fn networks(networks: &[NetworkId]) -> String {
    networks.iter().map(ToString::to_string).collect::<Vec<_>>().join(" and ")
}

/// Names a held peer, and its host.
pub fn who(peer: &HeldPeer) -> String {
    let address = peer.address.to_string();
    // The address reads `/ip4/HOST/tcp/PORT`.
    let host = address.split('/').nth(2).unwrap_or(&address);
    format!("{} at {host}", person(&peer.person))
}

/// Says that a peer is held back, and why.
fn held(peer: &HeldPeer) -> String {
    format!(
        "{} is waiting for your approval to join {}: they are new, and not on a trusted network",
        who(peer),
        peer.room
    )
}

/// Says how a held peer is let in.
pub fn remedy(peer: &HeldPeer, hints: Hints) -> String {
    let prefix = hints.prefix();
    let room = &peer.room;
    let key = peer.person.author.short();
    let is_in_chat = hints != Hints::Shell;
    let admit =
        if is_in_chat { format!("in {room}, `/admit {key}`") } else { format!("`{prefix}here {room} --admit {key}`") };
    let here = if is_in_chat { "/here".to_owned() } else { format!("{prefix}here {room}") };
    let is_on_own_network = peer.network.is_some();
    let everybody = is_on_own_network.then(|| format!(", and `{here}` everybody on this network"));
    let can_open_room = is_in_chat && is_on_own_network;
    let new_room = if can_open_room { "; `/here new` opens an empty room to chat with them" } else { "" };
    format!(
        "{admit} lets them in{}, which merges their room of that name with yours for good{new_room}",
        everybody.unwrap_or_default()
    )
}
