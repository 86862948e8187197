//! One person with several devices, which all hold the same key.
//!
//! A new device gets the key from an [`offer`], by [`linking`]. The [`book`] lists the devices, and [`meeting`] tells them
//! from clones. In the [`rounds`], they agree on the user's decisions. After a loss, the user [`retire`]s the key.

mod book;
mod linking;
mod meeting;
mod offer;
mod retire;
mod rounds;
#[cfg(test)]
mod tests;

use std::sync::{Mutex, Weak};

use distchat_crdt::DeviceId;
use tokio::sync::mpsc;

pub(super) use self::book::DeviceBook;
pub use self::{linking::Linked, offer::LinkOffer};
use self::{offer::Offer, rounds::Rounds};
use super::Node;
use crate::{
    model::devices::{Device, DeviceError, DeviceKind},
    net::devices::Asked,
};

/// A node's part for the user's devices.
pub(super) struct Devices {
    book: DeviceBook,
    /// The newest offer, while its holder keeps it.
    offer: Mutex<Weak<Mutex<Offer>>>,
    requests: tokio::sync::Mutex<mpsc::Receiver<Asked>>,
    rounds: tokio::sync::Mutex<Rounds>,
}

impl Devices {
    pub(super) fn new(book: DeviceBook, requests: mpsc::Receiver<Asked>) -> Self {
        Self { book, offer: Mutex::default(), requests: requests.into(), rounds: tokio::sync::Mutex::default() }
    }
}

impl Node {
    /// The machines that are known to have the user's key: this one, the other devices, and the clones of the last week.
    pub fn devices(&self) -> Vec<Device> {
        let mut devices = self.0.devices.book.list();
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
        self.0.devices.book.change(move |book| book.accept(id)).await?.ok_or(DeviceError::NoSuchClone)?;
        let own_peers = &self.0.shared.own_peers;
        // They are greeted again.
        own_peers.all().iter().filter(|(_, own)| !own.is_device).for_each(|(peer, _)| own_peers.gone(peer));
        self.note_devices();
        Ok(())
    }

    /// Whether the user has another device, connected or not.
    pub(super) fn has_devices(&self) -> bool {
        self.0.devices.book.read().has_others()
    }

    pub(super) async fn start_devices(&self) {
        if !self.0.private.has_conversations() {
            return self.0.devices.requests.lock().await.close();
        }
        self.note_devices();
        // The user's first action must already be one that knows of the decisions on disk.
        self.agree_now().await;
        self.supervise("greeting of other devices", meeting::greet);
        self.supervise("reception of other devices", meeting::answer);
        self.supervise("exchange of decisions with other devices", rounds::run);
    }

    fn note_devices(&self) {
        let own_peers = &self.0.shared.own_peers;
        own_peers.set_several(self.0.devices.book.read().has_others());
        own_peers.decided.notify_one();
    }
}
