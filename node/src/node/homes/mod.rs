//! Home networks: `general` is the same room on every LAN, so a laptop that visits two would join their histories.
//!
//! The network's gate holds every peer back from every public room, and the [`review`] admits all but strangers outside
//! of the room's homes. Its [`rules`] go by the [homes](crate::account::homes) of the profile, and by a [`survey`] of the interfaces. This guards
//! against an accident, not against an attacker. Far peers and earlier rooms have an [`admission`] of their own.

mod admission;
mod next_hops;
mod review;
mod rules;
mod survey;

use std::{path::Path, time::Duration};

use distchat_crdt::{AuthorId, RoomId, RoomName, Topic};
use libp2p::Multiaddr;

use self::{
    review::{Held, Review},
    survey::Place,
};
use super::{Node, account::observe};
use crate::model::{
    error::RoomError,
    home::{HeldPeer, HomeError, HomeGuard, Homes, NetworkId},
};
use crate::{
    account::homes::{PublicRoom, PublicRooms},
    net::{ConnectError, Remembered},
    room::Room,
    util::saved::Saved,
};

/// How often, and after which pause, the interfaces are surveyed for a user until all networks can be told.
const SURVEYS: usize = 40;
const PAUSE: Duration = Duration::from_millis(100);

/// A node's part for home networks.
pub(super) struct HomeNetworks {
    pub(super) rooms: Saved<PublicRooms>,
    review: tokio::sync::Mutex<Review>,
}

impl HomeNetworks {
    /// `guard` is what the node was started with.
    pub(super) fn new(rooms: Saved<PublicRooms>, guard: HomeGuard) -> Self {
        if guard == HomeGuard::On {
            hold_by_default(&rooms);
        }
        Self { rooms, review: tokio::sync::Mutex::default() }
    }

    fn room(&self, topic: &Topic) -> PublicRoom {
        self.rooms.read().room(topic)
    }

    fn edit_room(&self, topic: Topic, edit: impl FnOnce(&mut PublicRoom)) {
        self.rooms.edit(|rooms| rooms.edit_room(topic, edit));
    }
}

/// Reads `homes.cbor`. Returns a warning if it is lost. Blocks.
pub(super) fn load(directory: Option<&Path>, is_new: bool) -> (Saved<PublicRooms>, Option<String>) {
    let lost = "each public room will trust the network on which it next meets a member";
    let (rooms, warning) = Saved::load(directory, "homes.cbor", lost);
    if is_new || warning.is_some() {
        hold_by_default(&rooms);
    }
    (rooms, warning)
}

fn hold_by_default(rooms: &Saved<PublicRooms>) {
    rooms.edit(|rooms| rooms.holds.is_none() && *rooms.holds.insert(true));
}

fn public_topic(room: &RoomName) -> Result<Topic, HomeError> {
    if !room.is_public() {
        return Err(HomeError::NotPublic(room.clone()));
    }
    Ok(RoomId::of(room).topic())
}

impl Node {
    /// Whether public rooms hold back strangers outside of their home networks: see [`crate::Builder::home_guard`].
    pub fn home_guard(&self) -> HomeGuard {
        match self.0.shared.network.home_gate().map(|_| self.0.homes.rooms.read().holds) {
            None | Some(Some(false)) => HomeGuard::Off,
            Some(None) => HomeGuard::Undecided,
            Some(Some(true)) => HomeGuard::On,
        }
    }

    /// Turns the guard on or off for this profile, also in later runs. Peers that have entered stay.
    ///
    /// # Errors
    /// If the node was started without the guard.
    pub fn set_home_guard(&self, on: bool) -> Result<(), HomeError> {
        let gate = self.0.shared.network.home_gate().ok_or(HomeError::Off)?;
        self.0.homes.rooms.edit(|rooms| rooms.holds.replace(on) != Some(on));
        gate.notify();
        Ok(())
    }

    /// The connected peers that are held back from open rooms.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn held_peers(&self) -> Result<Vec<HeldPeer>, RoomError> {
        let held: Vec<Held> = self.0.homes.review.lock().await.held.values().cloned().collect();
        let mut peers = Vec::new();
        for held in &held {
            peers.extend(self.describe_held(held).await?);
        }
        Ok(peers)
    }

    /// Notes that the user was asked about the peers that are held back from a room. They stay held, but none on their
    /// networks [is new](HeldPeer::is_new) again.
    ///
    /// # Errors
    /// If the room is not public.
    pub async fn keep_held(&self, room: &RoomName) -> Result<(), HomeError> {
        let (topic, review) = (public_topic(room)?, self.0.homes.review.lock().await);
        for (_, held) in review.held.iter().filter(|((of, _), _)| *of == topic) {
            self.0.homes.edit_room(topic, |entry| entry.add_asked(held.network()));
        }
        Ok(())
    }

    /// Lets an author enter a public room on any network. Their room and this one then merge, for good.
    ///
    /// # Errors
    /// If the room is not public, or the node was started offline.
    pub async fn admit_author(&self, room: &RoomName, author: AuthorId) -> Result<(), HomeError> {
        let (topic, gate) = (public_topic(room)?, self.0.shared.network.gate().ok_or(HomeError::Off)?);
        let mut review = self.0.homes.review.lock().await;
        self.0.homes.edit_room(topic, |entry| {
            entry.add_author(author);
            entry.strangers.retain(|stranger| *stranger != author);
            // The user has chosen the person, and not this network.
            for (_, held) in review.held.iter().filter(|((of, _), held)| (*of, held.author) == (topic, author)) {
                if let Place::On(network) = &held.place {
                    entry.add_away(network.clone());
                }
            }
        });
        review.held.retain(|(of, _), held| (*of, held.author) != (topic, author));
        gate.notify();
        Ok(())
    }

    /// Returns the home networks of a public room.
    ///
    /// # Errors
    /// If the room is not public, or the node was started without the guard.
    pub async fn homes(&self, room: &RoomName) -> Result<Homes, HomeError> {
        let topic = public_topic(room)?;
        self.0.shared.network.home_gate().ok_or(HomeError::Off)?;
        let here = self.networks_for(topic).await;
        Ok(Homes { room: room.clone(), homes: self.0.homes.room(&topic).homes, here })
    }

    /// Makes this network a home of a public room, so that everybody on it enters. Of several networks, it takes those
    /// of the held peers, or else all.
    ///
    /// # Errors
    /// As for [`Node::homes`], and if this host is on no network.
    pub async fn add_home(&self, room: &RoomName) -> Result<Homes, HomeError> {
        let (topic, Homes { here, .. }) = (public_topic(room)?, self.homes(room).await?);
        if here.is_empty() {
            return Err(HomeError::NoNetwork);
        }
        self.0.homes.edit_room(topic, |entry| here.iter().for_each(|network| entry.add_home(network)));
        self.review_homes().await;
        Ok(Homes { room: room.clone(), homes: self.0.homes.room(&topic).homes, here })
    }

    /// Makes a network no longer a home of a public room. Those who have entered there remain known.
    ///
    /// # Errors
    /// If the room is not public, or has no such home.
    pub fn remove_home(&self, room: &RoomName, home: &NetworkId) -> Result<(), HomeError> {
        let topic = public_topic(room)?;
        if !self.0.homes.room(&topic).is_home(home) {
            return Err(HomeError::NoSuchHome(room.clone()));
        }
        self.0.homes.edit_room(topic, |entry| entry.homes.retain(|other| !other.matches(home)));
        Ok(())
    }

    /// Like [`Node::connect`]. Once the address has worked, later runs of this profile dial it, too, until it has not
    /// worked for 30 days.
    ///
    /// # Errors
    /// As for [`Node::connect`].
    pub async fn remember(&self, address: Multiaddr) -> Result<(), ConnectError> {
        // The user means whoever is there now.
        self.0.homes.rooms.edit(|rooms| rooms.forget_address(&address));
        self.0.shared.network.remember(address).await
    }

    /// The remembered addresses: those given to [`Node::remember`], and those of members on other networks or in a VPN.
    pub fn remembered(&self) -> Vec<Remembered> {
        self.0.book.addresses()
    }

    /// Stops dialling an address, and forgets it. A connection that exists stays. Returns whether the address was known.
    ///
    /// # Errors
    /// If the node has shut down.
    pub async fn forget(&self, address: Multiaddr) -> Result<bool, ConnectError> {
        self.0.homes.rooms.edit(|rooms| rooms.forget_address(&address));
        self.0.shared.network.forget(address).await
    }

    /// Opens a stored room only for an envelope. It holds back strangers even if the user has not chosen yet.
    pub(super) async fn open_carrier(&self, room: &RoomName) -> Result<Room, RoomError> {
        self.guard_carrier(room).await;
        self.open_room(room).await
    }

    pub(super) async fn guard_carrier(&self, room: &RoomName) {
        self.0.homes.review.lock().await.rules.carriers.extend(public_topic(room).ok());
    }

    pub(super) fn start_homes(&self) {
        if self.0.shared.network.gate().is_some() {
            self.supervise("guard of home networks", review::run);
        }
    }

    /// Handles at once what is at the gate. At the end of a short run, this is where a room gets its home, so it waits a
    /// little until the network can be told.
    pub(super) async fn review_homes(&self) {
        let Some(gate) = self.0.shared.network.home_gate() else { return };
        let mut review = self.0.homes.review.lock().await;
        for _ in 0..SURVEYS {
            if let Err(error) = review.run(self, gate).await {
                tracing::debug!(%error, "peers wait for the next review");
            }
            if review.unplaced.is_empty() {
                break;
            }
            tokio::time::sleep(PAUSE).await;
            review.refresh(&self.0.homes).await;
        }
        gate.notify();
    }

    async fn networks_for(&self, topic: Topic) -> Vec<NetworkId> {
        for _ in 0..SURVEYS {
            let mut review = self.0.homes.review.lock().await;
            review.refresh(&self.0.homes).await;
            if let Some(networks) = review.survey.networks() {
                let has_held = |network: &NetworkId| {
                    let is_on_it = |held: &Held| matches!(&held.place, Place::On(on) if on.matches(network));
                    review.held.iter().any(|((of, _), held)| *of == topic && is_on_it(held))
                };
                let (with_held, others): (Vec<_>, Vec<_>) = networks.into_iter().partition(has_held);
                return if with_held.is_empty() { others } else { with_held };
            }
            drop(review);
            tokio::time::sleep(PAUSE).await;
        }
        Vec::new()
    }

    /// Returns `None` if the room was left meanwhile.
    async fn describe_held(&self, held: &Held) -> Result<Option<HeldPeer>, RoomError> {
        let Some(slot) = held.slot.upgrade() else { return Ok(None) };
        Ok(Some(HeldPeer {
            room: slot.name.clone(),
            person: observe::people(self, Some(held.author)).await?.person(held.author),
            address: held.address.clone(),
            network: held.place.network().filter(|_| matches!(held.place, Place::On(_))).cloned(),
            is_new: held.is_past_grace() && !self.0.homes.room(&slot.id.topic()).was_asked(&held.network()),
        }))
    }
}
