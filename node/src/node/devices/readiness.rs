//! A node that has just started waits for the user's other devices: one may have removed somebody meanwhile. A restored profile
//! waits for the members of its private rooms instead.

use std::{sync::Arc, time::Duration};

use distchat_crdt::sync::SyncState;
use tokio::time::{Instant, sleep};

use super::rounds::Decisions;
use crate::{
    account::rooms::RoomEntry,
    model::{
        error::RoomError,
        private::relay::{RelayState, RoomRelay},
    },
    net::Pins,
    node::{
        account::Upkeep,
        account_file::AccountFile,
        private::{Conversations, Private, relays::Relays},
        registry::OpenRooms,
        services::Services,
        teams::TeamDriver,
        wiring::Wiring,
    },
    room::{OwnPeers, Readiness, Retirements},
    store::Store,
};

/// How long a device may take to be found, and how long the node waits in all while it is catching up.
const DISCOVERY_WAIT: Duration = Duration::from_millis(2500);
const CATCH_UP_WAIT: Duration = Duration::from_secs(10);
const POLL: Duration = Duration::from_millis(20);

pub(super) struct StartWait {
    own_peers: Arc<OwnPeers>,
    decisions: Arc<Decisions>,
    account: Arc<AccountFile>,
    upkeep: Arc<Upkeep>,
    conversations: Arc<Conversations>,
    relays: Arc<Relays>,
    teams: Arc<TeamDriver>,
    rooms: OpenRooms,
    store: Store,
    pins: Arc<Pins>,
    retirements: Arc<Retirements>,
    is_online: bool,
}

impl StartWait {
    pub(super) fn new(
        wiring: &Wiring,
        decisions: &Arc<Decisions>,
        upkeep: &Arc<Upkeep>,
        private: &Private,
        teams: &Arc<TeamDriver>,
    ) -> Self {
        Self {
            own_peers: wiring.shared.own_peers.clone(),
            decisions: decisions.clone(),
            account: wiring.account.clone(),
            upkeep: upkeep.clone(),
            conversations: private.conversations.clone(),
            relays: private.relays.clone(),
            teams: teams.clone(),
            rooms: wiring.rooms.clone(),
            store: wiring.shared.store.clone(),
            pins: wiring.shared.pins.clone(),
            retirements: wiring.shared.retirements.clone(),
            is_online: wiring.shared.network.gate().is_some(),
        }
    }

    /// Makes posts wait, if there is anybody to wait for.
    pub(super) fn start(self: &Arc<Self>, services: &Services) {
        let is_retired = self.retirements.has(&self.account.me());
        let may_have_acted_elsewhere = self.own_peers.may_have_moved();
        if may_have_acted_elsewhere && self.is_online && !is_retired {
            self.own_peers.readiness.send_replace(Readiness::Waiting);
            services.supervise("wait for other devices", self, Self::run);
        }
    }

    async fn run(self: Arc<Self>) {
        let start = Instant::now();
        // Posts must not wait for ever if this is cancelled.
        let _release = ReleasePosts { own_peers: &self.own_peers };
        let readiness = loop {
            let is_ready = if self.own_peers.are_several() {
                self.sync_with_devices().await
            } else {
                self.has_heard_members().await
            };
            if is_ready {
                break Readiness::Ready;
            }
            let waited = start.elapsed();
            let gives_up = waited >= CATCH_UP_WAIT || (waited >= DISCOVERY_WAIT && !self.is_catching_up().await);
            if gives_up {
                break Readiness::Unanswered;
            }
            sleep(POLL).await;
        };
        if let Err(error) = self.look_for_moves().await {
            tracing::warn!(%error, "it is not known whether another device has moved on");
        }
        self.own_peers.readiness.send_replace(readiness);
    }

    /// A member or a relay may have brought a move, which counts only once it is on disk.
    async fn look_for_moves(&self) -> Result<(), RoomError> {
        self.store.settle().await?;
        self.upkeep.refresh().await?;
        Ok(())
    }

    /// Follows the other devices' decisions, if all have arrived. Returns whether this profile is up to date then.
    async fn sync_with_devices(&self) -> bool {
        let Ok(own_room) = self.conversations.own_room().await else { return false };
        if own_room.info().sync != SyncState::InSync {
            return false;
        }
        self.decisions.sync_if_several().await;
        // A round does nothing if further decisions have begun to arrive.
        let is_still_in_sync = own_room.info().sync == SyncState::InSync;
        is_still_in_sync && !self.account.read().awaits_original()
    }

    /// Whether each team and private room has heard from its members or its relay, who would know of a removal.
    async fn has_heard_members(&self) -> bool {
        let relays = self.relays.statuses().await;
        let account = self.account.read();
        let has_heard_teams =
            account.teams.iter().all(|team| team.role(account.me).is_none() || self.teams.has_heard(team));
        let has_heard_room = |entry: &RoomEntry| {
            let is_fetched = relays.iter().any(|relay| relay.room == *entry.alias && relay.is_fetched);
            is_fetched || self.rooms.is_in_sync(&entry.alias)
        };
        has_heard_teams && account.rooms.current().filter(|entry| entry.is_joined()).all(has_heard_room)
    }

    async fn is_catching_up(&self) -> bool {
        let has_device = !self.own_peers.devices().is_empty();
        if has_device || self.is_meeting_device() || self.is_syncing() {
            return true;
        }
        let relays = self.relays.statuses().await;
        relays.iter().any(is_fetching)
    }

    /// Whether a peer has proved the user's key, and has yet to say which device it is.
    fn is_meeting_device(&self) -> bool {
        let met = self.own_peers.all();
        let peers = self.pins.peers_of(self.account.me());
        peers.iter().any(|peer| !met.contains_key(peer))
    }

    fn is_syncing(&self) -> bool {
        self.rooms.infos().iter().any(|room| {
            room.name.is_private() && matches!(room.sync, SyncState::Comparing | SyncState::CatchingUp { .. })
        })
    }
}

fn is_fetching(relay: &RoomRelay) -> bool {
    let may_answer = matches!(relay.state, RelayState::Connecting | RelayState::Connected);
    may_answer && !relay.is_fetched && relay.problem.is_none()
}

/// Lets the waiting posts go on when it is dropped.
struct ReleasePosts<'a> {
    own_peers: &'a OwnPeers,
}

impl Drop for ReleasePosts<'_> {
    fn drop(&mut self) {
        self.own_peers.advance(Readiness::Waiting, Readiness::Unanswered);
    }
}
