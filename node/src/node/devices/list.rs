//! The machines that have the user's key: what the account lists, and which of them are connected.

use std::sync::Arc;

use distchat_crdt::DeviceId;

use crate::{
    account::{AccountInput, devices::DeviceInput},
    model::{
        devices::{Device, DeviceError, DeviceKind, Identity},
        error::RoomError,
    },
    node::{account_file::AccountFile, wiring::Wiring},
    room::OwnPeers,
    util::time::now_ms,
};

pub(super) struct DeviceList {
    account: Arc<AccountFile>,
    own_peers: Arc<OwnPeers>,
}

impl DeviceList {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self { account: wiring.account.clone(), own_peers: wiring.shared.own_peers.clone() }
    }

    pub(super) fn all(&self) -> Vec<Device> {
        let mut devices = self.account.read().devices.list(now_ms());
        let connected = self.own_peers.all();
        for device in &mut devices {
            let is_linked = device.kind == DeviceKind::Linked;
            // A clone may have a device's id, so the kind must match, too.
            let is_connected = connected.values().any(|peer| Some(peer.id) == device.id && peer.is_device == is_linked);
            device.online |= is_connected;
        }
        devices
    }

    pub(super) fn find_clone(&self, id: DeviceId) -> Option<Device> {
        self.all().into_iter().find(|device| device.id == Some(id) && device.kind == DeviceKind::Clone)
    }

    pub(super) async fn accept_clone(&self, id: DeviceId) -> Result<(), DeviceError> {
        self.find_clone(id).ok_or(DeviceError::NoSuchClone)?;
        self.note(DeviceInput::Accept(id)).await?;
        // Marking the clones as gone makes the node greet them again.
        for (peer, own_peer) in self.own_peers.all() {
            if !own_peer.is_device {
                self.own_peers.gone(&peer);
            }
        }
        Ok(())
    }

    pub(super) async fn forget(&self, id: DeviceId) -> Result<(), DeviceError> {
        let found = self.all().into_iter().find(|device| device.id == Some(id) && device.kind != DeviceKind::This);
        let device = found.ok_or(DeviceError::NoSuchDevice)?;
        if device.online {
            return Err(DeviceError::Connected);
        }
        self.note(DeviceInput::Unlist(id)).await?;
        Ok(())
    }

    /// Returns this device's identity, which is created if there is none. `purpose` is [`DeviceInput::Identify`] or
    /// [`DeviceInput::Grant`].
    pub(super) async fn identify(&self, purpose: DeviceInput) -> Result<Identity, RoomError> {
        self.note(purpose).await?;
        self.account.read().devices.identity().ok_or(RoomError::Closed)
    }

    pub(super) async fn note(&self, input: DeviceInput) -> Result<(), RoomError> {
        self.account.note(AccountInput::Device(input)).await?;
        self.own_peers.set_several(self.account.has_devices());
        self.own_peers.decided.notify_one();
        Ok(())
    }
}
