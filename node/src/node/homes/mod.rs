//! Home networks: `general` is the same room on every LAN, so a laptop that is used on two would join their histories.
//!
//! The network's gate holds every peer back from every public room, and the [`review`] admits all but strangers outside
//! of the room's homes. Its [`rules`] go by the [homes](crate::account::homes) of the profile, and by a [`survey`] of the interfaces. This guards
//! against an accident, not against an attacker. Far peers and earlier rooms have an [`admission`] of their own.
//!
//! The *guard* is the profile's switch for home networks. It is on unless the user has turned it off.

mod admission;
mod commands;
mod next_hops;
mod review;
mod rules;
mod stays;
mod survey;

use std::{
    path::Path,
    sync::{Arc, MutexGuard, PoisonError},
    time::{Duration, SystemTime},
};

use distchat_crdt::{AuthorId, RoomId, RoomName, Topic};
use libp2p::Multiaddr;
use tokio::sync::{Mutex, watch};

use self::{
    review::{Held, Review},
    stays::Stays,
    survey::{PeerLocation, Survey},
};
use super::{account_file::AccountFile, observer::Observer, registry::OpenRooms, services::Services, wiring::Wiring};
use crate::{
    account::{
        homes::{PublicRoom, PublicRooms, Stage},
        plan::AccessPlan,
    },
    model::{
        error::RoomError,
        home::{HeldPeer, HomeError, HomeGuard, Homes, NetworkId},
        update::EventHub,
    },
    net::Network,
    store::Store,
    util::saved::Saved,
};

/// While a caller waits for all networks to be identified: the most surveys of the interfaces, and the pause between two.
const MAX_SURVEYS: usize = 40;
const SURVEY_PAUSE: Duration = Duration::from_millis(100);

/// A node's part for home networks.
pub(super) struct HomeNetworks {
    rooms: Saved<PublicRooms>,
    stays: std::sync::Mutex<Stays>,
    review: Mutex<Review>,
    account: Arc<AccountFile>,
    plan: watch::Receiver<Arc<AccessPlan>>,
    open_rooms: OpenRooms,
    observer: Arc<Observer>,
    store: Store,
    network: Network,
    events: Arc<EventHub>,
}

impl HomeNetworks {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self {
            rooms: wiring.public_rooms.clone(),
            stays: std::sync::Mutex::default(),
            review: Mutex::default(),
            account: wiring.account.clone(),
            plan: wiring.shared.plan.subscribe(),
            open_rooms: wiring.rooms.clone(),
            observer: wiring.observer.clone(),
            store: wiring.shared.store.clone(),
            network: wiring.shared.network.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    pub(super) fn start(self: &Arc<Self>, services: &Services) {
        if self.network.gate().is_some() {
            services.supervise("guard of home networks", self, review::run);
        }
    }

    /// Handles at once the peers at the gate, and waits a little until their network can be identified. A short run
    /// would otherwise end before its rooms have got their first home.
    pub(super) async fn review_now(&self) {
        let Some(gate) = self.network.home_gate() else { return };
        let mut review = self.review.lock().await;
        for _ in 0..MAX_SURVEYS {
            if let Err(error) = review.run(self, gate).await {
                tracing::debug!(%error, "peers wait for the next review");
            }
            if review.unplaced.is_empty() {
                break;
            }
            tokio::time::sleep(SURVEY_PAUSE).await;
            review.refresh(self).await;
        }
        gate.notify();
    }

    /// Takes over the homes of the profile whose key this one's replaces.
    pub(super) fn inherit(&self, old: &Self) {
        let inherited = old.rooms.read().clone();
        self.rooms.edit(|own| own.inherit(inherited));
    }

    fn room(&self, topic: &Topic) -> PublicRoom {
        self.rooms.read().room(topic)
    }

    fn edit_room(&self, topic: Topic, edit: impl FnOnce(&mut PublicRoom)) {
        self.rooms.edit(|rooms| rooms.edit_room(topic, edit));
    }

    // The list is consistent at any time, so a poisoned lock can be used.
    fn stays(&self) -> MutexGuard<'_, Stays> {
        self.stays.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The stored homes of a room, and those of this stay.
    fn all_homes(&self, topic: Topic) -> Vec<NetworkId> {
        let mut homes = self.room(&topic).homes;
        homes.extend(self.stays().homes_of(topic).cloned());
        homes
    }

    fn is_home(&self, topic: Topic, network: &NetworkId) -> bool {
        self.room(&topic).is_home(network) || self.stays().has(topic, network)
    }

    /// Whether a network is known not to be a home.
    fn is_away(&self, topic: Topic, network: &NetworkId) -> bool {
        self.room(&topic).is_away(network) && !self.stays().has(topic, network)
    }

    /// Makes a network a home, or adds its subnets to the home that it is.
    fn make_home(&self, topic: Topic, network: &NetworkId, survey: &Survey) {
        if !network.is_gateway_hidden {
            self.edit_room(topic, |entry| entry.add_home(network));
        } else if !self.room(&topic).is_home(network) {
            self.edit_room(topic, |entry| entry.stage = Stage::Settled);
            self.stays().begin(topic, network, survey, SystemTime::now());
        }
    }

    fn guard(&self) -> HomeGuard {
        let is_on = self.network.home_gate().is_some() && self.rooms.read().is_guard_on != Some(false);
        if is_on { HomeGuard::On } else { HomeGuard::Off }
    }

    fn set_guard(&self, on: bool) -> Result<(), HomeError> {
        let gate = self.network.home_gate().ok_or(HomeError::Off)?;
        self.rooms.edit(|rooms| {
            let before = rooms.is_guard_on.replace(on);
            before != Some(on)
        });
        gate.notify();
        Ok(())
    }

    async fn held_peers(&self) -> Result<Vec<HeldPeer>, RoomError> {
        let all_held: Vec<Held> = self.review.lock().await.held.values().cloned().collect();
        let mut peers = Vec::new();
        for held in &all_held {
            let peer = self.describe_held(held).await?;
            peers.extend(peer);
        }
        Ok(peers)
    }

    /// Returns `None` if the room was left meanwhile.
    async fn describe_held(&self, held: &Held) -> Result<Option<HeldPeer>, RoomError> {
        let Some(slot) = held.slot.upgrade() else { return Ok(None) };
        let people = self.observer.people(Some(held.author)).await?;
        let network = match &held.place {
            PeerLocation::On(network) => Some(network.clone()),
            _ => None,
        };
        let was_asked = self.room(&slot.id.topic()).was_asked(&held.network());
        Ok(Some(HeldPeer {
            room: slot.name.clone(),
            person: people.person(held.author),
            address: held.address.clone(),
            network,
            is_new: held.is_past_grace() && !was_asked,
        }))
    }

    async fn keep_held(&self, room: &RoomName) -> Result<(), HomeError> {
        let topic = public_topic(room)?;
        let review = self.review.lock().await;
        for held in review.held_from(topic) {
            self.edit_room(topic, |entry| entry.add_asked(held.network()));
        }
        Ok(())
    }

    async fn admit_author(&self, room: &RoomName, author: AuthorId) -> Result<(), HomeError> {
        let topic = public_topic(room)?;
        let gate = self.network.gate().ok_or(HomeError::Off)?;
        let mut review = self.review.lock().await;
        self.edit_room(topic, |entry| {
            entry.add_author(author);
            entry.strangers.retain(|stranger| *stranger != author);
            // The user has chosen the person, and not this network.
            for held in review.held_from(topic) {
                if held.author == author
                    && let PeerLocation::On(network) = &held.place
                {
                    entry.add_away(network.clone());
                }
            }
        });
        review.held.retain(|(held_from, _), held| *held_from != topic || held.author != author);
        gate.notify();
        Ok(())
    }

    async fn homes_of(&self, room: &RoomName) -> Result<Homes, HomeError> {
        let topic = public_topic(room)?;
        self.network.home_gate().ok_or(HomeError::Off)?;
        let here = self.networks_for(topic).await;
        Ok(Homes { room: room.clone(), homes: self.all_homes(topic), here })
    }

    /// Returns the networks that this host is on: those with peers that are held back from the room, or else all.
    async fn networks_for(&self, topic: Topic) -> Vec<NetworkId> {
        for _ in 0..MAX_SURVEYS {
            let mut review = self.review.lock().await;
            review.refresh(self).await;
            if let Some(networks) = review.survey.networks() {
                let has_held = |network: &NetworkId| review.held_from(topic).any(|held| held.is_on(network));
                let (with_held, others): (Vec<_>, Vec<_>) = networks.into_iter().partition(has_held);
                return if with_held.is_empty() { others } else { with_held };
            }
            drop(review);
            tokio::time::sleep(SURVEY_PAUSE).await;
        }
        Vec::new()
    }

    async fn add_home(&self, room: &RoomName) -> Result<Homes, HomeError> {
        let topic = public_topic(room)?;
        let here = self.homes_of(room).await?.here;
        if here.is_empty() {
            return Err(HomeError::NoNetwork);
        }
        let review = self.review.lock().await;
        for network in &here {
            self.make_home(topic, network, &review.survey);
        }
        drop(review);
        self.review_now().await;
        Ok(Homes { room: room.clone(), homes: self.all_homes(topic), here })
    }

    fn remove_home(&self, room: &RoomName, home: &NetworkId) -> Result<(), HomeError> {
        let topic = public_topic(room)?;
        if !self.is_home(topic, home) {
            return Err(HomeError::NoSuchHome(room.clone()));
        }
        self.stays().end(topic, home);
        self.edit_room(topic, |entry| entry.homes.retain(|other| !other.matches(home)));
        Ok(())
    }

    /// Forgets who has first answered at an address.
    fn forget_address(&self, address: &Multiaddr) {
        self.rooms.edit(|rooms| rooms.forget_address(address));
    }
}

/// Reads `homes.cbor`. Returns a warning if it is lost. Blocks.
pub(super) fn load(directory: Option<&Path>) -> (Saved<PublicRooms>, Option<String>) {
    let lost = "each public room will trust the network on which it next meets a member";
    Saved::load(directory, "homes.cbor", lost)
}

fn public_topic(room: &RoomName) -> Result<Topic, HomeError> {
    if !room.is_public() {
        return Err(HomeError::NotPublic(room.clone()));
    }
    Ok(RoomId::of(room).topic())
}
