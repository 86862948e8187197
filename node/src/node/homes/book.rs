//! What a profile remembers about its public rooms: their homes, who has entered them, and which were left.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use distchat_crdt::{AuthorId, Topic};
use libp2p::Multiaddr;
use serde::{Deserialize, Serialize};

use crate::{
    model::{devices::ledger::Agreed, home::NetworkId},
    util::saved::Saved,
};

const FILE: &str = "homes.cbor";
/// How many of each are remembered. Beyond that, the oldest is forgotten.
const MAX_AUTHORS: usize = 1024;
const MAX_NETWORKS: usize = 64;
const MAX_ADDRESSES: usize = 256;
/// How many subnets a home collects, as its IPv6 prefix changes.
const MAX_SUBNETS: usize = 16;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(in crate::node) struct Content {
    /// Whether the user wants strangers to be held, if that is decided.
    pub(super) holds: Option<bool>,
    pub(super) rooms: BTreeMap<Topic, RoomEntry>,
    /// Who has answered first at each address that the user gave.
    pub(super) answered: Vec<(Multiaddr, AuthorId)>,
    #[serde(skip_serializing_if = "Agreed::is_empty")]
    pub(super) agreed: Agreed,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct RoomEntry {
    pub(super) stage: Stage,
    pub(super) homes: Vec<NetworkId>,
    /// The authors who have entered, or whom the user has admitted.
    pub(super) authors: Vec<AuthorId>,
    /// The networks on which a member was met away from the room's homes. They never become a home by themselves.
    pub(super) away: Vec<NetworkId>,
    /// Strangers who have entered because the user had not chosen yet. Their network never becomes a home by itself.
    pub(super) strangers: Vec<AuthorId>,
    /// The networks on which the user was asked about held peers.
    pub(super) asked: Vec<NetworkId>,
    /// Whether the user has left the room, and not joined it since.
    pub(super) is_left: bool,
}

/// How far a room has come in finding its home. It never goes back.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Stage {
    /// Nobody from another host has entered.
    #[default]
    Alone,
    /// It is shared with others, but their network is not known. That of the next member to enter becomes its home.
    Shared,
    /// Only the user changes its homes.
    Settled,
}

impl RoomEntry {
    pub(super) fn is_home(&self, network: &NetworkId) -> bool {
        self.homes.iter().any(|home| home.matches(network))
    }

    /// Makes a network a home, or adds its subnets to the home that it is.
    pub(super) fn add_home(&mut self, network: &NetworkId) {
        self.stage = Stage::Settled;
        match self.homes.iter_mut().find(|home| home.matches(network)) {
            Some(home) if home.subnets.len() < MAX_SUBNETS => home.subnets.extend(network.subnets.iter().cloned()),
            Some(_) => {}
            None => _ = remember(&mut self.homes, network.clone(), MAX_NETWORKS),
        }
    }

    pub(super) fn add_author(&mut self, author: AuthorId) {
        remember(&mut self.authors, author, MAX_AUTHORS);
    }

    /// Whether a network is known not to be a home. While the room has none, any other may become its first.
    pub(super) fn is_away(&self, network: &NetworkId) -> bool {
        !self.is_home(network) && (!self.homes.is_empty() || self.away.iter().any(|away| away.matches(network)))
    }

    pub(super) fn add_away(&mut self, network: NetworkId) {
        if !self.is_away(&network) {
            remember(&mut self.away, network, MAX_NETWORKS);
        }
    }

    pub(super) fn add_stranger(&mut self, author: AuthorId) {
        remember(&mut self.strangers, author, MAX_AUTHORS);
    }

    pub(super) fn was_asked(&self, network: &NetworkId) -> bool {
        self.asked.iter().any(|asked| asked.matches(network))
    }

    pub(super) fn add_asked(&mut self, network: NetworkId) {
        remember(&mut self.asked, network, MAX_NETWORKS);
    }
}

/// Returns whether the item is new.
fn remember<T: PartialEq>(list: &mut Vec<T>, item: T, at_most: usize) -> bool {
    let is_new = !list.contains(&item);
    if is_new {
        list.drain(..(list.len() + 1).saturating_sub(at_most));
        list.push(item);
    }
    is_new
}

/// A handle to the file's content.
#[derive(Clone, Debug)]
pub(in crate::node) struct HomeBook(pub(in crate::node) Saved<Content>);

impl HomeBook {
    /// Reads the book of a profile. Returns a warning if it is lost. Blocks.
    pub(in crate::node) fn load(directory: Option<&Path>, is_new: bool) -> (Self, Option<String>) {
        let lost = "each public room takes the network of the next known member as its home";
        let (saved, warning) = Saved::load(directory, FILE, lost);
        let book = Self(saved);
        if (is_new || warning.is_some()) && book.read(|content| content.holds.is_none()) {
            book.set_holds(true);
        }
        (book, warning)
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&Content) -> T) -> T {
        read(&self.0.read())
    }

    pub(super) fn room(&self, topic: &Topic) -> RoomEntry {
        self.read(|content| content.rooms.get(topic).cloned().unwrap_or_default())
    }

    /// The gateways of all homes.
    pub(super) fn gateways(&self) -> BTreeSet<String> {
        self.0.read().rooms.values().flat_map(|room| &room.homes).filter_map(|home| home.gateway.clone()).collect()
    }

    pub(super) fn edit_room(&self, topic: Topic, edit: impl FnOnce(&mut RoomEntry)) {
        self.0.edit(|Content { rooms, .. }| {
            let before = rooms.remove(&topic).unwrap_or_default();
            let mut after = before.clone();
            edit(&mut after);
            let has_changed = after != before;
            if after != RoomEntry::default() {
                rooms.insert(topic, after);
            }
            has_changed
        });
    }

    pub(super) fn set_holds(&self, holds: bool) {
        self.0.edit(|content| content.holds.replace(holds) != Some(holds));
    }

    /// Notes that an author has answered at an address that the user gave. Returns whether nobody else did so first.
    pub(super) fn is_first_at(&self, address: &Multiaddr, author: AuthorId) -> bool {
        let first = self.read(|content| content.answered.iter().find(|(at, _)| at == address).map(|(_, first)| *first));
        if first.is_none() {
            self.0.edit(|content| remember(&mut content.answered, (address.clone(), author), MAX_ADDRESSES));
        }
        first.is_none_or(|first| first == author)
    }

    /// Forgets who has answered at an address, which may end in a peer id.
    pub(in crate::node) fn forget_address(&self, address: &Multiaddr) {
        self.0.edit(|content| content.answered.extract_if(.., |(at, _)| address.starts_with(at)).count() > 0);
    }

    pub(in crate::node) fn forget_room(&self, topic: Topic) {
        self.edit_room(topic, |entry| *entry = RoomEntry::default());
    }

    pub(in crate::node) fn set_left(&self, topic: Topic, is_left: bool) {
        self.edit_room(topic, |entry| entry.is_left = is_left);
    }

    pub(in crate::node) fn is_left(&self, topic: &Topic) -> bool {
        self.room(topic).is_left
    }
}
