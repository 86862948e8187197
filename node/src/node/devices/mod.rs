//! One person with several devices, which all hold the same key.
//!
//! A new device gets the key from an [`offer`], by [`linking`]. [`meeting`] tells devices from clones, for the [`list`]. In the
//! [`rounds`], devices exchange the user's decisions. After a start, posts wait for that: see [`readiness`]. After a
//! loss, the user [`retire`]s the key.

mod commands;
mod linking;
mod list;
mod meeting;
mod offer;
mod readiness;
mod retire;
mod rounds;
#[cfg(test)]
mod tests;

use std::sync::{Arc, atomic::Ordering};

use tokio::sync::mpsc;

pub use self::{linking::Linked, offer::LinkOffer};
use self::{list::DeviceList, meeting::Meeting, offer::Offers, readiness::StartWait, rounds::Decisions};
use super::{
    account::AccountDriver, account_file::AccountFile, private::Private, services::Services, teams::TeamDriver,
    wiring::Wiring,
};
use crate::{account::sharing, net::devices::DeviceRequest, room::OwnPeers, util::time::now_ms};

/// A node's part for the user's devices.
pub(super) struct Devices {
    list: Arc<DeviceList>,
    offers: Arc<Offers>,
    decisions: Arc<Decisions>,
    meeting: Arc<Meeting>,
    start_wait: Arc<StartWait>,
    account: Arc<AccountFile>,
    own_peers: Arc<OwnPeers>,
}

impl Devices {
    pub(super) fn new(
        wiring: &Wiring,
        requests: mpsc::Receiver<DeviceRequest>,
        driver: &AccountDriver,
        private: &Private,
        teams: &Arc<TeamDriver>,
    ) -> Self {
        let list = Arc::new(DeviceList::new(wiring));
        let offers = Arc::new(Offers::new(wiring, &list));
        let decisions = Arc::new(Decisions::new(wiring, &driver.committer, &private.conversations));
        let meeting = Arc::new(Meeting::new(wiring, requests, &list, &offers, &decisions));
        let start_wait = Arc::new(StartWait::new(wiring, &decisions, &driver.upkeep, private, teams));
        Self {
            list,
            offers,
            decisions,
            meeting,
            start_wait,
            account: wiring.account.clone(),
            own_peers: wiring.shared.own_peers.clone(),
        }
    }

    /// Devices talk through the own room, which is a conversation. So a node without conversations does not serve them.
    pub(super) async fn start(&self, services: &Services) {
        if !self.account.has_conversations() {
            return self.meeting.close().await;
        }
        let account = self.account.read();
        // The decisions on disk must be applied before the user's first action. They also rebuild a lost account.
        let may_be_lost = account.devices.identity().is_none();
        if self.account.has_devices() || (may_be_lost && self.decisions.are_stored().await) {
            self.decisions.sync().await;
        }
        self.own_peers.set_several(self.account.has_devices());
        let is_fresh_copy = sharing::is_fresh_copy(&account, now_ms());
        self.own_peers.is_fresh_copy.store(is_fresh_copy, Ordering::Relaxed);
        self.start_wait.start(services);
        services.supervise("greeting of other devices", &self.meeting, Meeting::greet);
        services.supervise("reception of other devices", &self.meeting, Meeting::answer);
        services.supervise("exchange of decisions with other devices", &self.decisions, Decisions::run);
    }

    /// Posts the last decisions. Call this after the tasks have ended.
    pub(super) async fn stop(&self) {
        self.decisions.stop().await;
    }
}
