//! The operations on the user's devices. Most correspond to a method of [`distchat_node::Node`].

use std::sync::{MutexGuard, PoisonError};

use distchat_node::{Device, DeviceError, DeviceId, LinkOffer, LinkState, Retirement, RoomName, Secret};

use super::ClientSession;
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("devices", Read)]
    fn devices(&self) -> Vec<Device> {
        Ok(self.node.devices())
    }

    #[operation("accept-clone", Once)]
    fn accept_clone(&self, device: DeviceId) {
        Ok(self.node.accept_clone(device).await?)
    }

    #[operation("forget-device", Once)]
    fn forget_device(&self, device: DeviceId) {
        Ok(self.node.forget_device(device).await?)
    }

    /// After the node's start, waits a few seconds for the decisions of the user's other devices.
    #[operation("await-devices", Read)]
    fn await_devices(&self) {
        self.node.await_devices().await;
        Ok(())
    }

    /// Returns a code, which works only while this client is there.
    #[operation("offer-link", Once, answer = "code")]
    fn offer_link(&self) -> Secret<String> {
        let mut current = self.offer();
        let offer = current.insert(self.node.offer_link()?);
        Ok(offer.code().reveal().into())
    }

    /// Returns how far this client's offer has come, if it has made one.
    #[operation("link-state", Read)]
    fn link_state(&self) -> Option<LinkState> {
        Ok(self.offer().as_ref().map(LinkOffer::state))
    }

    /// Allows or refuses the device that has used this client's code.
    #[operation("answer-link", Once, page = Owner)]
    fn answer_link(&self, allow: bool) {
        Ok(self.offer().as_ref().ok_or(DeviceError::NobodyAsks)?.answer(allow)?)
    }

    /// Returns the public rooms that a new device should get.
    #[operation("rooms-for-devices", Idempotent, answer = "names")]
    fn rooms_for_devices(&self) -> Vec<RoomName> {
        Ok(self.node.rooms_for_devices().await?)
    }

    /// Posts this device's decisions now, and applies those that have come from the user's other devices.
    #[operation("agree-now", Idempotent)]
    fn agree_now(&self) {
        self.node.agree_now().await;
        Ok(())
    }

    #[operation("retirements", Read)]
    fn retirements(&self) -> Vec<Retirement> {
        Ok(self.node.retirements())
    }
}

impl ClientSession {
    /// A poisoned lock can be used: nothing that may panic runs while it is held.
    fn offer(&self) -> MutexGuard<'_, Option<LinkOffer>> {
        self.offer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
