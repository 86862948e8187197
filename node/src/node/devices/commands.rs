//! What users do with their devices.

use distchat_crdt::{DeviceId, RoomName, Timestamp};

use super::LinkOffer;
use crate::{
    model::{
        devices::{Device, DeviceError, Retirement},
        error::RoomError,
    },
    node::Node,
};

impl Node {
    /// The machines that are known to have the user's key: this one, the other devices, and the clones of the last week.
    pub fn devices(&self) -> Vec<Device> {
        self.inner.devices.list.all()
    }

    /// Accepts a clone as one of the user's devices. It shares nothing until this is done on both machines.
    ///
    /// # Errors
    /// If no clone has this id, or the decision cannot be saved.
    pub async fn accept_clone(&self, id: DeviceId) -> Result<(), DeviceError> {
        self.inner.devices.list.accept_clone(id).await
    }

    /// Takes a wiped device or clone off the list, so that no device waits for it. This revokes nothing: one that still has the key
    /// is listed again when it connects.
    ///
    /// # Errors
    /// If no other device has this id, it is connected, or the decision cannot be saved.
    pub async fn forget_device(&self, id: DeviceId) -> Result<(), DeviceError> {
        self.inner.devices.list.forget(id).await
    }

    /// Offers to link a new device. An earlier offer ends.
    ///
    /// # Errors
    /// If the node is in memory or has no conversations, or the user's key is retired.
    pub fn offer_link(&self) -> Result<LinkOffer, DeviceError> {
        self.inner.devices.offers.make()
    }

    /// Returns the stored public rooms that were not left, open ones first. A new device catches up only with open
    /// rooms.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn rooms_for_devices(&self) -> Result<Vec<RoomName>, RoomError> {
        let rooms = self.inner.devices.offers.public_rooms().await?;
        Ok(rooms.joined)
    }

    /// Posts what the user has decided here, and applies what has come from their other devices. The node does this by itself
    /// within a moment. A failure is only logged: the next round tries again.
    pub async fn agree_now(&self) {
        self.inner.devices.decisions.sync_if_several().await;
    }

    /// Waits until another device has said what the user has decided there. The wait ends 2.5 s after the start, or up
    /// to 10 s after it while the node is catching up. Later calls return at once, as do those with nobody to wait for.
    /// If no device has answered, the warning `devices-away` follows once.
    ///
    /// A post in a private room waits by itself, and is refused if the room was replaced meanwhile. Call this before opening the room
    /// to reach its successor instead.
    pub async fn await_devices(&self) {
        self.inner.shared.await_devices().await;
    }

    /// The keys that are known to be retired, in any room of this profile. The user's own may be among them.
    pub fn retirements(&self) -> Vec<Retirement> {
        self.inner.shared.retirements.all()
    }

    /// Retires the user's key for good, and offers the key of the new profile `new` instead. This is posted in every
    /// room and accepted conversation that has a message, and in the joined private and team rooms.
    /// Others hear of it while either profile runs.
    ///
    /// The user's messages that are here now, and dated up to `until`, count as genuine. Returns the private rooms,
    /// which the old key can read until [`Node::replace_private`] moves them on.
    ///
    /// `new` takes over the name, the public and private rooms, contacts, blocks, trust, mutes and homes. Conversations, notes
    /// and files stay here. Both nodes should be offline, so that nothing of a thief arrives meanwhile. If this is interrupted,
    /// call it again with the same profiles. For teams, [`crate::Teams::retire`] follows.
    ///
    /// # Errors
    /// If a history cannot be read or written, or a node has no conversations.
    pub async fn retire(&self, new: &Node, until: Timestamp) -> Result<Vec<RoomName>, DeviceError> {
        Box::pin(self.retire_key(new, until)).await
    }
}
