//! One person with several devices, which all hold the same key.
//!
//! A new device gets the key from an [`offer`], by [`linking`]. [`meeting`] tells devices from clones. In the [`rounds`], they agree
//! on the user's decisions, which posts wait for after a start: see [`readiness`]. After a loss, the user [`retire`]s the key.

mod linking;
mod meeting;
mod offer;
mod readiness;
mod retire;
mod rounds;
#[cfg(test)]
mod tests;

use std::sync::{Mutex, Weak};

use distchat_crdt::{DeviceId, RoomName, Timestamp};
use tokio::sync::mpsc;

pub(super) use self::rounds::stop;
pub use self::{linking::Linked, offer::LinkOffer};
use self::{offer::Offer, rounds::Rounds};
use super::Node;
use crate::{
    account::{Input, devices::DeviceInput},
    model::{
        devices::{Device, DeviceError, DeviceKind, Identity, Retirement},
        error::RoomError,
    },
    net::devices::Asked,
    room::Readiness,
    util::time::now_ms,
};

/// A node's part for the user's devices.
pub(super) struct Devices {
    /// The newest offer, while its holder keeps it.
    offer: Mutex<Weak<Mutex<Offer>>>,
    requests: tokio::sync::Mutex<mpsc::Receiver<Asked>>,
    rounds: tokio::sync::Mutex<Rounds>,
}

impl Devices {
    pub(super) fn new(requests: mpsc::Receiver<Asked>) -> Self {
        Self { offer: Mutex::default(), requests: requests.into(), rounds: tokio::sync::Mutex::default() }
    }
}

impl Node {
    /// The machines that are known to have the user's key: this one, the other devices, and the clones of the last week.
    pub fn devices(&self) -> Vec<Device> {
        let mut devices = self.0.account.read().devices.list(now_ms());
        let connected = self.0.shared.own_peers.all();
        for device in &mut devices {
            let is_device = device.kind == DeviceKind::Linked;
            device.online |= connected.values().any(|own| (Some(own.id), own.is_device) == (device.id, is_device));
        }
        devices
    }

    /// Takes a clone for a device of the user. It shares nothing until this is done on both machines.
    ///
    /// # Errors
    /// If no clone has this id, or the decision cannot be saved.
    pub async fn accept_clone(&self, id: DeviceId) -> Result<(), DeviceError> {
        let is_it = |device: &Device| (device.id, device.kind) == (Some(id), DeviceKind::Clone);
        self.devices().into_iter().find(is_it).ok_or(DeviceError::NoSuchClone)?;
        self.note_device(DeviceInput::Accept(id)).await?;
        let own_peers = &self.0.shared.own_peers;
        // They are greeted again.
        own_peers.all().iter().filter(|(_, own)| !own.is_device).for_each(|(peer, _)| own_peers.gone(peer));
        Ok(())
    }

    /// Takes a wiped device or clone off the list, so that no device waits for it. This revokes nothing: one that still has the key
    /// is listed again when it connects.
    ///
    /// # Errors
    /// If no other device has this id, it is connected, or the decision cannot be saved.
    pub async fn forget_device(&self, id: DeviceId) -> Result<(), DeviceError> {
        let is_it = |device: &Device| device.id == Some(id) && device.kind != DeviceKind::This;
        if self.devices().into_iter().find(is_it).ok_or(DeviceError::NoSuchDevice)?.online {
            return Err(DeviceError::Connected);
        }
        Ok(self.note_device(DeviceInput::Unlist(id)).await?)
    }

    /// Offers to link a new device. An earlier offer ends.
    ///
    /// # Errors
    /// If the node is in memory or has no conversations, or the user's key is retired.
    pub fn offer_link(&self) -> Result<LinkOffer, DeviceError> {
        offer::offer_link(self)
    }

    /// Returns the stored public rooms that were not left, open ones first. A new device catches up with those that are open.
    /// From now on the others hold back strangers, even if the user has not chosen yet, so that they can be opened for it.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn rooms_for_devices(&self) -> Result<Vec<RoomName>, RoomError> {
        Ok(offer::public_rooms(self).await?.0)
    }

    /// Posts what the user has decided here, and applies what has come from their other devices. The node does this by itself
    /// within a moment. A failure is only logged: the next round tries again.
    pub async fn agree_now(&self) {
        if self.0.shared.own_peers.are_several() {
            rounds::agree(self).await;
        }
    }

    /// After the start, waits until another device has said what the user has decided there: for 2.5 s, or up to 10 s while the node
    /// is catching up. If none has answered, the warning `devices-away` follows once. Otherwise this returns at once.
    ///
    /// A post in a private room waits by itself, and is refused if the room was replaced meanwhile. Call this before opening the room
    /// to reach its successor instead.
    pub async fn await_devices(&self) {
        self.0.shared.await_devices().await;
    }

    /// The keys that are known to be retired, in any room of this profile. The user's own may be among them.
    pub fn retirements(&self) -> Vec<Retirement> {
        self.0.shared.retirements.all()
    }

    /// Retires the user's key, for good, in every room and conversation that has a message, and offers that of `new`, a new
    /// profile. The own messages that are here now count as good, up to the time `until`. Others hear of it while either
    /// profile runs. Returns the private rooms, which the old key can read until [`Node::replace_private`] moves them on.
    ///
    /// `new` takes over the name, the public and private rooms, contacts, blocks, trust, mutes and homes. Conversations, notes
    /// and files stay here. Both nodes should be offline, so that nothing of a thief arrives meanwhile. If this is interrupted,
    /// call it again with the same profiles. For teams, [`crate::Teams::retire`] follows.
    ///
    /// # Errors
    /// If a history cannot be read or written, or a node has no conversations.
    pub async fn retire(&self, new: &Node, until: Timestamp) -> Result<Vec<RoomName>, DeviceError> {
        Box::pin(retire::retire(self, new, until)).await
    }

    /// Whether the user has another device, connected or not.
    pub(super) fn has_devices(&self) -> bool {
        self.0.account.read().devices.has_others()
    }

    async fn identity(&self, purpose: DeviceInput) -> Result<Identity, RoomError> {
        self.note_device(purpose).await?;
        self.0.account.read().devices.identity().ok_or(RoomError::Closed)
    }

    async fn note_device(&self, input: DeviceInput) -> Result<(), RoomError> {
        self.0.account.note(Input::Device(input)).await?;
        self.0.shared.own_peers.set_several(self.has_devices());
        self.0.shared.own_peers.decided.notify_one();
        Ok(())
    }
}

pub(super) async fn start(node: &Node) {
    let (shared, account) = (&node.0.shared, node.0.account.read());
    if !node.0.account.has_conversations {
        return node.0.devices.requests.lock().await.close();
    }
    // The user's first action must already be one that knows of the decisions on disk. They also rebuild an account that was lost.
    if node.has_devices() || (account.devices.identity().is_none() && rounds::has_decisions(node).await) {
        rounds::agree(node).await;
    }
    shared.own_peers.set_several(node.has_devices());
    let is_fresh_copy = crate::account::sharing::is_fresh_copy(&account, crate::util::time::now_ms());
    shared.own_peers.is_fresh_copy.store(is_fresh_copy, std::sync::atomic::Ordering::Relaxed);
    if shared.own_peers.may_have_moved() && shared.network.gate().is_some() && !shared.retirements.has(&node.author()) {
        shared.own_peers.readiness.send_replace(Readiness::Waiting);
        node.supervise("wait for other devices", readiness::run);
    }
    node.supervise("greeting of other devices", meeting::greet);
    node.supervise("reception of other devices", meeting::answer);
    node.supervise("exchange of decisions with other devices", rounds::run);
}
