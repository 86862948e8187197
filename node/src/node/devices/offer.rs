//! The side of linking that has the key.
//!
//! The invariant: the key goes only to the one peer that has proved the code first, and only after the user has agreed.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::{Duration, Instant},
};

use distchat_crdt::{
    DeviceId, RoomId, RoomName,
    device::{LinkCode, Side},
    sync::Proof,
};
use libp2p::PeerId;

use super::{linking::search_hall, list::DeviceList};
use crate::{
    account::devices::{DeviceInput, short_name},
    model::{
        devices::{DeviceError, LinkState},
        error::RoomError,
        private::PrivateError,
    },
    net::{
        Interests, Network,
        devices::{Grant, LinkOutcome, MAX_GRANTED_ROOMS, Response},
    },
    node::{
        account_file::AccountFile, registry::OpenRooms, rooms::stored::StoredRooms, state::UserState, wiring::Wiring,
    },
    room::Retirements,
    util::time::now_ms,
};

#[derive(Debug)]
struct Offer {
    code: LinkCode,
    interests: Interests,
    /// The age is measured by two clocks: the monotonic one stops while the computer sleeps, and the wall clock can be
    /// set back.
    made_at: Instant,
    made_ms: u64,
    asker: Option<PeerId>,
    state: LinkState,
}

impl Offer {
    fn is_over(&self) -> bool {
        let age_by_wall_clock = Duration::from_millis(now_ms().saturating_sub(self.made_ms));
        self.made_at.elapsed().max(age_by_wall_clock) > LinkOffer::LIFETIME
    }

    fn state(&mut self) -> LinkState {
        if self.is_over() {
            self.expire();
        }
        self.state.clone()
    }

    fn expire(&mut self) {
        if matches!(self.state, LinkState::Open | LinkState::Asking { .. }) {
            self.state = LinkState::Expired;
        }
    }
}

impl Drop for Offer {
    fn drop(&mut self) {
        search_hall(&self.interests, &self.code, Duration::ZERO);
    }
}

// Nothing can panic while an offer is locked.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An offer to give the user's key to one new device: see [`crate::Builder::link`]. Dropping it takes it back.
#[derive(Debug)]
pub struct LinkOffer(Arc<Mutex<Offer>>);

impl LinkOffer {
    /// For how long the code works.
    pub const LIFETIME: Duration = Duration::from_secs(600);

    /// The code for the new device.
    pub fn code(&self) -> LinkCode {
        lock(&self.0).code.clone()
    }

    /// How far the linking has come. No update reports a change.
    pub fn state(&self) -> LinkState {
        lock(&self.0).state()
    }

    /// Answers the device that [asks](LinkState::Asking). If it is allowed, it gets the key, for good.
    ///
    /// # Errors
    /// If no device asks.
    pub fn answer(&self, is_allowed: bool) -> Result<(), DeviceError> {
        let mut offer = lock(&self.0);
        offer.state = match offer.state() {
            LinkState::Asking { .. } if is_allowed => LinkState::Allowed(DeviceId(rand::random())),
            LinkState::Asking { .. } | LinkState::Open if !is_allowed => LinkState::Refused,
            LinkState::Expired => return Err(DeviceError::Expired),
            _ => return Err(DeviceError::NobodyAsks),
        };
        Ok(())
    }
}

/// The stored public rooms, open ones first.
pub(super) struct GrantedRooms {
    pub(super) joined: Vec<RoomName>,
    left: Vec<RoomName>,
}

/// Makes offers, and answers those who ask for the key.
pub(super) struct Offers {
    /// The newest offer, while its holder keeps it.
    newest: Mutex<Weak<Mutex<Offer>>>,
    list: Arc<DeviceList>,
    account: Arc<AccountFile>,
    retirements: Arc<Retirements>,
    state: Arc<UserState>,
    rooms: OpenRooms,
    stored: Arc<StoredRooms>,
    network: Network,
    default_nick: Option<String>,
    is_in_memory: bool,
}

impl Offers {
    pub(super) fn new(wiring: &Wiring, list: &Arc<DeviceList>) -> Self {
        Self {
            newest: Mutex::default(),
            list: list.clone(),
            account: wiring.account.clone(),
            retirements: wiring.shared.retirements.clone(),
            state: wiring.state.clone(),
            rooms: wiring.rooms.clone(),
            stored: wiring.stored.clone(),
            network: wiring.shared.network.clone(),
            default_nick: wiring.shared.default_nick.clone(),
            is_in_memory: wiring.is_in_memory,
        }
    }

    pub(super) fn make(&self) -> Result<LinkOffer, DeviceError> {
        if !self.account.has_conversations() {
            return Err(PrivateError::Off.into());
        }
        if self.retirements.has(&self.account.me()) {
            return Err(DeviceError::Retired);
        }
        if self.is_in_memory {
            return Err(DeviceError::InMemory);
        }
        let code = LinkCode::new(rand::random());
        search_hall(self.network.interests(), &code, LinkOffer::LIFETIME);
        let offer = Arc::new(Mutex::new(Offer {
            code,
            interests: self.network.interests().clone(),
            made_at: Instant::now(),
            made_ms: now_ms(),
            asker: None,
            state: LinkState::Open,
        }));
        let earlier = std::mem::replace(&mut *lock(&self.newest), Arc::downgrade(&offer));
        if let Some(earlier) = earlier.upgrade() {
            lock(&earlier).expire();
        }
        Ok(LinkOffer(offer))
    }

    /// Returns the rooms for a new device.
    pub(super) async fn public_rooms(&self) -> Result<GrantedRooms, RoomError> {
        let stored = self.stored.list().await?;
        let mut rooms: Vec<RoomName> = stored.into_iter().map(|room| room.name).filter(RoomName::is_public).collect();
        let account = self.account.read();
        let is_left = |room: &RoomName| account.rooms.is_left(RoomId::of(room).topic());
        rooms.sort_by_cached_key(|room| (is_left(room), !self.rooms.is_open(room)));
        rooms.truncate(MAX_GRANTED_ROOMS);
        let (left, joined) = rooms.into_iter().partition(is_left);
        Ok(GrantedRooms { joined, left })
    }

    pub(super) async fn answer(&self, peer: PeerId, proof: Proof, name: Option<String>) -> Result<Response, RoomError> {
        let Some((proof, state)) = self.take_request(peer, proof, name) else { return Ok(Response::Unknown) };
        let outcome = match state {
            LinkState::Open | LinkState::Asking { .. } => LinkOutcome::Waiting,
            LinkState::Refused => LinkOutcome::Refused,
            LinkState::Expired => LinkOutcome::Expired,
            LinkState::Allowed(id) => {
                let grant = self.grant(id).await?;
                LinkOutcome::Granted(grant.into())
            }
        };
        Ok(Response::Link { proof, outcome })
    }

    async fn grant(&self, id: DeviceId) -> Result<Grant, RoomError> {
        let from = self.list.identify(DeviceInput::Grant).await?;
        let configured_nick = self.state.read().configured_nick.clone();
        let nick = configured_nick.or_else(|| self.default_nick.clone());
        let rooms = self.public_rooms().await?;
        Ok(Grant { seed: self.account.key().seed(), id, from, nick, rooms: rooms.joined, left: rooms.left })
    }

    /// If a peer knows the code, returns this side's proof, and the state as that peer sees it. The first such peer to
    /// give a `name` becomes the one that the user is asked about.
    fn take_request(&self, peer: PeerId, proof: Proof, name: Option<String>) -> Option<(Proof, LinkState)> {
        let offer = lock(&self.newest).upgrade()?;
        let mut offer = lock(&offer);
        let new = peer.to_bytes();
        let old = self.network.peer_id().to_bytes();
        let expected = offer.code.proof(Side::New, &new, &old)?;
        aws_lc_rs::constant_time::verify_slices_are_equal(&expected.0, &proof.0).ok()?;
        let state = offer.state();
        if state == LinkState::Open
            && let Some(name) = name
        {
            offer.asker = Some(peer);
            offer.state = LinkState::Asking { name: short_name(&name), host: self.host_of(peer).unwrap_or_default() };
        }
        let has_other_asker = offer.asker.is_some_and(|asker| asker != peer);
        // `Offer::state` lets only an unanswered offer expire. For peers, an allowed one expires as well.
        let is_spent = has_other_asker || offer.is_over();
        let own_proof = offer.code.proof(Side::Old, &new, &old)?;
        let state_for_peer = if is_spent { LinkState::Expired } else { offer.state() };
        Some((own_proof, state_for_peer))
    }

    fn host_of(&self, peer: PeerId) -> Option<String> {
        let (_, address) = self.network.peers().into_iter().find(|(connected, _)| *connected == peer)?;
        // The address has the form `/ip4/HOST/...`.
        address.to_string().split('/').nth(2).map(str::to_owned)
    }
}

#[cfg(test)]
impl LinkOffer {
    pub(super) fn age(&self, by: Duration) {
        lock(&self.0).made_ms -= by.as_millis() as u64;
    }
}
