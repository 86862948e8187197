//! What a profile remembers about its public rooms: their homes, who has entered them, and which were left.

use std::{collections::BTreeMap, path::Path};

use distchat_crdt::{AuthorId, Topic};
use libp2p::Multiaddr;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::{
    model::home::NetworkId,
    util::saver::{self, Saver},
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
            None => remember(&mut self.homes, network.clone(), MAX_NETWORKS),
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

fn remember<T: PartialEq>(list: &mut Vec<T>, item: T, at_most: usize) {
    if !list.contains(&item) {
        list.drain(..(list.len() + 1).saturating_sub(at_most));
        list.push(item);
    }
}

/// A handle to the file's content. Changes reach the disk through a [`Saver`].
#[derive(Debug)]
pub(in crate::node) struct HomeBook(watch::Sender<Content>);

impl HomeBook {
    /// Reads the book of a profile, which has no directory if it is in memory. Returns it with its saver, and a warning
    /// if it is damaged. This blocks.
    pub(in crate::node) fn load(
        directory: Option<&Path>,
        is_new: bool,
    ) -> (Self, Option<Saver<Content>>, Option<String>) {
        let path = directory.map(|directory| directory.join(FILE));
        let fresh = Content { holds: Some(true), ..Content::default() };
        let (content, must_save, warning) = match path.as_deref().map(|path| (path, saver::load(path))) {
            Some((_, Ok(Some(content)))) => (content, false, None),
            Some((_, Ok(None))) if !is_new => (Content::default(), false, None),
            Some((_, Ok(None))) | None => (fresh, true, None),
            Some((path, Err(why))) => {
                let lost = "each public room takes the network of the next known member as its home";
                (fresh, true, Some(format!("{} cannot be read ({why}): {lost}", path.display())))
            }
        };
        let (sender, mut changes) = watch::channel(content);
        if must_save {
            changes.mark_changed();
        }
        (Self(sender), path.map(|path| Saver { path, changes }), warning)
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&Content) -> T) -> T {
        read(&self.0.borrow())
    }

    pub(super) fn room(&self, topic: &Topic) -> RoomEntry {
        self.read(|content| content.rooms.get(topic).cloned().unwrap_or_default())
    }

    pub(super) fn edit_room(&self, topic: Topic, edit: impl FnOnce(&mut RoomEntry)) {
        self.0.send_if_modified(|Content { rooms, .. }| {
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
        self.0.send_if_modified(|content| content.holds.replace(holds) != Some(holds));
    }

    /// Notes that an author has answered at an address that the user gave. Returns whether nobody else did so first.
    pub(super) fn is_first_at(&self, address: &Multiaddr, author: AuthorId) -> bool {
        let first = self.read(|content| content.answered.iter().find(|(at, _)| at == address).map(|(_, first)| *first));
        if first.is_none() {
            self.0.send_modify(|content| remember(&mut content.answered, (address.clone(), author), MAX_ADDRESSES));
        }
        first.is_none_or(|first| first == author)
    }

    /// Forgets who has answered at an address, which may end in a peer id.
    pub(in crate::node) fn forget_address(&self, address: &Multiaddr) {
        self.0
            .send_if_modified(|content| content.answered.extract_if(.., |(at, _)| address.starts_with(at)).count() > 0);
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
