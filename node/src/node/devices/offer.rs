//! The side of linking that has the key.
//!
//! The invariant: the key goes only to the one peer that has proved the code first, and only after the user has agreed.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use distchat_crdt::{
    DeviceId, RoomId, RoomName,
    device::{LinkCode, Side},
    sync::Proof,
};
use libp2p::PeerId;

use crate::{
    account::devices::{DeviceInput, short_name},
    model::{
        devices::{DeviceError, LinkState},
        error::RoomError,
        private::PrivateError,
    },
    net::devices::{Grant, MAX_GRANTED_ROOMS, Outcome, Response},
    node::Node,
    util::time::now_ms,
};

#[derive(Debug)]
pub(super) struct Offer {
    code: LinkCode,
    /// By both clocks: one stands still while the computer sleeps, and the other can be set back.
    made: (std::time::Instant, u64),
    asker: Option<PeerId>,
    state: LinkState,
}

impl Offer {
    fn is_over(&self) -> bool {
        let (instant, ms) = self.made;
        instant.elapsed().max(Duration::from_millis(now_ms().saturating_sub(ms))) > LinkOffer::LIFETIME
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

    /// How far it has come. No update reports a change.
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

pub(super) fn offer_link(node: &Node) -> Result<LinkOffer, DeviceError> {
    if !node.0.account.has_conversations {
        return Err(PrivateError::Off.into());
    }
    if node.0.shared.retirements.has(&node.author()) {
        return Err(DeviceError::Retired);
    }
    node.directory().ok_or(DeviceError::InMemory)?;
    let (code, made) = (LinkCode::new(rand::random()), (std::time::Instant::now(), now_ms()));
    let offer = Arc::new(Mutex::new(Offer { code, made, asker: None, state: LinkState::Open }));
    let earlier = std::mem::replace(&mut *lock(&node.0.devices.offer), Arc::downgrade(&offer));
    earlier.upgrade().inspect(|earlier| lock(earlier).expire());
    Ok(LinkOffer(offer))
}

/// Returns the stored public rooms, open ones first: those that the user is in, and those that they have left.
pub(super) async fn public_rooms(node: &Node) -> Result<(Vec<RoomName>, Vec<RoomName>), RoomError> {
    let mut rooms: Vec<RoomName> = node.stored_rooms().await?.into_iter().map(|room| room.name).collect();
    let account = node.0.account.read();
    let is_left = |room: &RoomName| account.rooms.is_left(RoomId::of(room).topic());
    rooms.retain(RoomName::is_public);
    rooms.sort_by_cached_key(|room| (is_left(room), node.room(room).is_none()));
    rooms.truncate(MAX_GRANTED_ROOMS);
    for room in rooms.iter().filter(|room| node.room(room).is_none()) {
        node.guard_carrier(room).await;
    }
    Ok(rooms.into_iter().partition(|room| !is_left(room)))
}

pub(super) async fn answer_link(
    node: &Node,
    peer: PeerId,
    proof: Proof,
    name: Option<String>,
) -> Result<Response, RoomError> {
    let Some((proof, state)) = check_link(node, peer, proof, name) else { return Ok(Response::Unknown) };
    let outcome = match state {
        LinkState::Open | LinkState::Asking { .. } => Outcome::Waiting,
        LinkState::Refused => Outcome::Refused,
        LinkState::Expired => Outcome::Expired,
        LinkState::Allowed(id) => {
            let from = node.identity(DeviceInput::Grant).await?;
            let configured = node.0.shared.state.read().configured_nick.clone();
            let nick = configured.or_else(|| node.0.shared.default_nick.clone());
            let (seed, (rooms, left)) = (node.0.account.key.seed(), public_rooms(node).await?);
            Outcome::Granted(Grant { seed, id, from, nick, rooms, left }.into())
        }
    };
    Ok(Response::Link { proof, outcome })
}

/// If a peer knows the code, returns this side's proof, and the state as that peer sees it.
fn check_link(node: &Node, peer: PeerId, proof: Proof, name: Option<String>) -> Option<(Proof, LinkState)> {
    let offer = lock(&node.0.devices.offer).upgrade()?;
    let mut offer = lock(&offer);
    let (new, old) = (peer.to_bytes(), node.peer_id().to_bytes());
    let expected = offer.code.proof(Side::New, &new, &old)?;
    aws_lc_rs::constant_time::verify_slices_are_equal(&expected.0, &proof.0).ok()?;
    if let (LinkState::Open, Some(name)) = (offer.state(), name) {
        let address = node.peers().into_iter().find(|info| info.peer_id == peer).map(|info| info.address.to_string());
        let host = address.as_ref().and_then(|address| address.split('/').nth(2)).unwrap_or_default().to_owned();
        (offer.asker, offer.state) = (Some(peer), LinkState::Asking { name: short_name(&name), host });
    }
    let is_spent = offer.asker.is_some_and(|asker| asker != peer) || offer.is_over();
    Some((offer.code.proof(Side::Old, &new, &old)?, if is_spent { LinkState::Expired } else { offer.state() }))
}

#[cfg(test)]
impl LinkOffer {
    pub(super) fn age(&self, by: Duration) {
        lock(&self.0).made.1 -= by.as_millis() as u64;
    }
}
