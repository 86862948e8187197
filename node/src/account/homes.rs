//! What a profile remembers about its public rooms: their homes, and who has entered them.
//!
//! Peers change this as they arrive, and the network must not wait for the disk. So it has a file of its own.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Topic};
use libp2p::Multiaddr;
use serde::{Deserialize, Serialize};

use crate::model::{
    devices::{
        decision::{Field, ProfilePart, Value},
        ledger::{Agreed, FieldChanges, Follower, Ledger, Values},
    },
    home::NetworkId,
};
use crate::util::sorted_map::SortedMap;

/// How many authors, networks and addresses are remembered. Beyond that, the oldest is forgotten.
const MAX_AUTHORS: usize = 1024;
const MAX_NETWORKS: usize = 64;
const MAX_ADDRESSES: usize = 256;
/// How many subnets a home collects, as its IPv6 prefix changes.
const MAX_SUBNETS: usize = 16;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PublicRooms {
    /// The user's setting `--guard`: whether strangers are held back outside of homes. `None` means that they are.
    #[serde(rename = "holds")]
    pub(crate) is_guard_on: Option<bool>,
    pub(crate) rooms: SortedMap<Topic, PublicRoom>,
    /// Who has answered first at each address that the user gave.
    answered: Vec<(Multiaddr, AuthorId)>,
    /// The homes on which this device has last agreed with the user's other devices.
    #[serde(skip_serializing_if = "Agreed::is_empty")]
    agreed: Agreed,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct PublicRoom {
    pub(crate) stage: Stage,
    pub(crate) homes: Vec<NetworkId>,
    /// The authors who have entered, or whom the user has admitted.
    pub(crate) authors: Vec<AuthorId>,
    /// The networks on which a member was met away from the room's homes. They never become a home by themselves.
    pub(crate) away: Vec<NetworkId>,
    /// Strangers whom a release up to 0.8 has let in with a warning. Their network never becomes a home by itself.
    pub(crate) strangers: Vec<AuthorId>,
    /// The networks on which the user was asked about held peers.
    pub(crate) asked: Vec<NetworkId>,
}

/// How far a room has come in finding its home. It never goes back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Stage {
    /// Nobody from another host has entered.
    #[default]
    Alone,
    /// It is shared with others, but their network is not known. That of the next member to enter becomes its home.
    Shared,
    /// Only the user changes its homes.
    Settled,
}

impl PublicRoom {
    pub(crate) fn is_home(&self, network: &NetworkId) -> bool {
        self.homes.iter().any(|home| home.matches(network))
    }

    /// Makes a network a home, or adds its subnets to the home that it is.
    pub(crate) fn add_home(&mut self, network: &NetworkId) {
        self.stage = Stage::Settled;
        match self.homes.iter_mut().find(|home| home.matches(network)) {
            Some(home) if home.subnets.len() < MAX_SUBNETS => home.subnets.extend(network.subnets.iter().cloned()),
            Some(_) => {}
            None => {
                remember(&mut self.homes, network.clone(), MAX_NETWORKS);
            }
        }
    }

    pub(crate) fn add_author(&mut self, author: AuthorId) {
        remember(&mut self.authors, author, MAX_AUTHORS);
    }

    /// Whether a network is known not to be a home. While the room has no home, that is known only of those in `away`.
    pub(crate) fn is_away(&self, network: &NetworkId) -> bool {
        if self.homes.is_empty() { self.away.iter().any(|away| away.matches(network)) } else { !self.is_home(network) }
    }

    pub(crate) fn add_away(&mut self, network: NetworkId) {
        if !self.is_away(&network) {
            remember(&mut self.away, network, MAX_NETWORKS);
        }
    }

    pub(crate) fn was_asked(&self, network: &NetworkId) -> bool {
        self.asked.iter().any(|asked| asked.matches(network))
    }

    pub(crate) fn add_asked(&mut self, network: NetworkId) {
        remember(&mut self.asked, network, MAX_NETWORKS);
    }
}

/// Appends an item if it is new, and drops the oldest beyond `at_most`. Returns whether it was new.
fn remember<T: PartialEq>(list: &mut Vec<T>, item: T, at_most: usize) -> bool {
    let is_new = !list.contains(&item);
    if is_new {
        let excess = (list.len() + 1).saturating_sub(at_most);
        list.drain(..excess);
        list.push(item);
    }
    is_new
}

/// Each method that changes something returns whether it has.
impl PublicRooms {
    pub(crate) fn room(&self, topic: &Topic) -> PublicRoom {
        self.rooms.get(topic).cloned().unwrap_or_default()
    }

    /// The gateways of all homes.
    pub(crate) fn gateways(&self) -> BTreeSet<String> {
        self.rooms.values().flat_map(|room| &room.homes).filter_map(|home| home.gateway.clone()).collect()
    }

    pub(crate) fn edit_room(&mut self, topic: Topic, edit: impl FnOnce(&mut PublicRoom)) -> bool {
        let before = self.rooms.remove(&topic).unwrap_or_default();
        let mut after = before.clone();
        edit(&mut after);
        let has_changed = after != before;
        if after != PublicRoom::default() {
            self.rooms.insert(topic, after);
        }
        has_changed
    }

    pub(crate) fn first_at(&self, address: &Multiaddr) -> Option<AuthorId> {
        self.answered.iter().find(|(at, _)| at == address).map(|(_, first)| *first)
    }

    /// Notes that an author has answered at an address that the user gave, unless somebody did so before.
    pub(crate) fn note_answer(&mut self, address: &Multiaddr, author: AuthorId) -> bool {
        if self.first_at(address).is_some() {
            return false;
        }
        remember(&mut self.answered, (address.clone(), author), MAX_ADDRESSES)
    }

    /// Forgets who has answered at an address, which may end in a peer id.
    pub(crate) fn forget_address(&mut self, address: &Multiaddr) -> bool {
        let count_before = self.answered.len();
        self.answered.retain(|(at, _)| !address.starts_with(at));
        self.answered.len() < count_before
    }

    /// Takes over from the profile whose key this one's replaces.
    pub(crate) fn inherit(&mut self, old: Self) -> bool {
        *self = Self { agreed: Agreed::default(), ..old };
        true
    }
}

impl Follower for PublicRooms {
    const PART: ProfilePart = ProfilePart::Homes;

    fn values(&self) -> Values {
        let mut values = Vec::new();
        for (topic, room) in &self.rooms {
            for home in &room.homes {
                for subnet in &home.subnets {
                    values.push((Field::Home(*topic, home.gateway.clone(), subnet.clone()), Value::Set));
                }
            }
        }
        values
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.agreed
    }

    fn follow(&mut self, wanted: &FieldChanges<'_>, _: &Ledger) {
        for (field, value) in wanted {
            let Field::Home(topic, gateway, subnet) = field else { continue };
            let entry = self.rooms.entry(*topic).or_default();
            let mut behind_gateway = entry.homes.iter_mut().filter(|home| home.gateway == *gateway);
            let is_removed = value.is_none();
            if is_removed {
                for home in behind_gateway {
                    home.subnets.remove(subnet);
                }
                entry.homes.retain(|home| !home.subnets.is_empty());
                continue;
            }
            // The subnets behind one router are one home. Given its known subnets too, `add_home` recognises that home.
            let mut subnets = match behind_gateway.next() {
                Some(home) if gateway.is_some() => home.subnets.clone(),
                _ => Default::default(),
            };
            subnets.insert(subnet.clone());
            entry.add_home(&NetworkId { gateway: gateway.clone(), subnets, is_gateway_hidden: false });
        }
    }
}
