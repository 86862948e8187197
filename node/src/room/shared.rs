//! What all rooms of a node share.

use std::{
    sync::{Arc, Mutex, OnceLock, PoisonError, Weak, atomic::AtomicBool},
    time::Duration,
};

use distchat_crdt::{AuthorId, RoomName, Signer, Verifier, clock::Now};
use tokio::{
    sync::{Notify, watch},
    time::Instant,
};

use super::{
    ChangedRooms, Overlay, OwnPeers, Readiness, Retirements, clock::ClockWarnings, lines::view::View,
    presence::Presence, sleep::Wakes, slot::Slot,
};
use crate::{
    account::{Account, plan::AccessPlan},
    model::error::Code,
    model::{error::RoomError, state::StoredState, update::EventHub, update::Update},
    net::{Network, Pins},
    store::{PeriodStores, Store},
    util::{
        saved::Saved,
        sorted_map::SortedMap,
        time::{now_ms, since_boot},
    },
};

/// What all rooms of a node share.
pub(crate) struct RoomContext {
    pub(crate) store: Store,
    pub(crate) periods: Arc<PeriodStores>,
    pub(crate) network: Network,
    pub(crate) events: Arc<EventHub>,
    pub(crate) signer: Arc<dyn Signer>,
    pub(crate) verifier: Arc<dyn Verifier>,
    /// The rooms that must be woken.
    pub(crate) wakes: Arc<Wakes>,
    /// The start of monotonic time on systems where [`since_boot`] is not available.
    pub(crate) epoch: Instant,
    pub(crate) clock_warnings: Mutex<ClockWarnings>,
    /// The authors of the connected peers, as far as proven in any room.
    pub(crate) proven: Mutex<SortedMap<libp2p::PeerId, AuthorId>>,
    /// The user's name, joined rooms, reading positions and mutes.
    pub(crate) state: Saved<StoredState>,
    /// The display name that derives from the profile's name.
    pub(crate) default_nick: Option<String>,
    /// How many bytes of messages a room may hold.
    pub(crate) room_limit: u64,
    /// Knows which peers belong to an author. This has nothing to do with pinned lines.
    pub(crate) pins: Arc<Pins>,
    pub(crate) own_peers: Arc<OwnPeers>,
    pub(crate) retirements: Arc<Retirements>,
    pub(crate) account: watch::Receiver<Arc<Account>>,
    /// What should be open now, and to whom.
    pub(crate) plan: watch::Sender<Arc<AccessPlan>>,
    /// Wakes the task that makes the plan: a private room has a new member, or there is an invitation, a move or a
    /// choice of relay.
    pub(crate) observed: Arc<Notify>,
    /// Wakes the task of direct messages: there may be one to send, or an envelope to open.
    pub(crate) mail: Arc<Notify>,
    /// Wakes the task of relays: a private room was opened or closed, or has a new own message.
    pub(crate) relay_work: Arc<Notify>,
    /// Counts the commits in conversations, which the user's other devices may lack.
    pub(crate) conversation_commits: watch::Sender<u64>,
    /// The rooms whose gaps are to be compared with those of their peers.
    pub(crate) gap_work: ChangedRooms<()>,
    pub(crate) changed_files: ChangedRooms<super::FileChange>,
    /// The rooms in which others have written since the inbox last looked.
    pub(crate) arrived: Arc<ChangedRooms<()>>,
    /// The unlisted rooms whose members or their names have changed since front ends were last told.
    pub(crate) changed_people: Arc<ChangedRooms<()>>,
    pub(crate) presence: Presence,
    /// See [`crate::Node::watch_receipts`].
    pub(crate) watches_receipts: AtomicBool,
    /// Set once the node has started.
    pub(crate) overlay: OnceLock<Weak<dyn Overlay>>,
}

impl RoomContext {
    pub(crate) fn account(&self) -> Arc<Account> {
        self.account.borrow().clone()
    }

    /// In a team's room, waits until no peer is stale. The room calls this before it takes anything in: see
    /// [`crate::net::teams::clearance`].
    pub(super) async fn await_clearance(&self, slot: &Slot) {
        if let Some(team) = slot.access.team() {
            self.network.settle(Some(team)).await;
        }
    }

    pub(crate) fn plan(&self) -> Arc<AccessPlan> {
        self.plan.borrow().clone()
    }

    /// See [`crate::Node::await_devices`].
    pub(crate) async fn await_devices(&self) {
        if self.own_peers.is_waiting() {
            let mut readiness = self.own_peers.readiness.subscribe();
            // This cannot fail, because `self` holds the sender.
            let _ = readiness.wait_for(|readiness| *readiness != Readiness::Waiting).await;
        }
        let must_warn = self.own_peers.advance(Readiness::Unanswered, Readiness::Ready);
        if must_warn {
            let cause = if self.own_peers.are_several() {
                "none of your other devices has answered (`devices` lists them): if you have removed somebody there lately"
            } else {
                "this restored profile has not caught up with its private rooms: if you have removed somebody since the backup"
            };
            let message =
                format!("{cause}, they can read what you send now, and you must send it again in the new room");
            self.events.emit(Update::Warning { code: Code::DevicesAway, message });
        }
    }

    pub(crate) fn check_unretired(&self, room: &RoomName) -> Result<(), RoomError> {
        if !self.retirements.has(&self.signer.author()) {
            return Ok(());
        }
        let why =
            "your key was replaced; write from the profile with the new key, or link a new profile (--name) to that";
        Err(RoomError::Paused { room: room.clone(), why: why.to_owned() })
    }

    /// Notes that a peer has proved who its author is. Returns whether that is new.
    pub(super) fn note_proof(&self, peer: libp2p::PeerId, author: AuthorId) -> bool {
        let previous = self.proven.lock().unwrap_or_else(PoisonError::into_inner).insert(peer, author);
        previous != Some(author)
    }

    /// Forgets a disconnected peer. Returns its author, if that was proven.
    pub(crate) fn forget_proof(&self, peer: &libp2p::PeerId) -> Option<AuthorId> {
        self.proven.lock().unwrap_or_else(PoisonError::into_inner).remove(peer)
    }

    /// The display name of this node's author in a room, or the one that it will use once it writes something.
    pub(super) fn own_nick(&self, slot: &Slot, view: &View) -> Option<String> {
        // A name that the user has given a room that forgets holds in its later periods.
        let anchor = slot.anchor();
        let inherited = anchor.as_ref().and_then(|anchor| anchor.status.borrow().own_nick.clone());
        let has_own_posts = slot.has_own_posts() || anchor.is_some_and(|anchor| anchor.has_own_posts());

        let stored = self.state.read();
        let posted = view.own_nick();
        let is_chosen_since_post = posted.is_none_or(|(key, _)| key.time.millis() < stored.named_ms);
        let chosen = match &stored.configured_nick {
            // The node was started with this name. The first post writes it into the room, and from then on the last
            // posted name holds.
            Some(configured) if !has_own_posts => Some(configured.as_str()),
            // The user has chosen a name since they last posted one here.
            None if is_chosen_since_post => stored.state.nick.as_deref(),
            _ => None,
        };
        let by_priority = [
            chosen,
            posted.map(|(_, nick)| nick),
            inherited.as_deref(),
            slot.access.nick.as_deref(),
            self.default_nick.as_deref(),
        ];
        by_priority.into_iter().flatten().next().map(str::to_owned)
    }

    pub(crate) fn overlay(&self) -> Option<Arc<dyn Overlay>> {
        self.overlay.get()?.upgrade()
    }

    pub(crate) fn now(&self) -> Now {
        Now { mono: since_boot().unwrap_or_else(|| self.epoch.elapsed()), wall_ms: now_ms() }
    }

    /// Converts a time on the clock of [`Now::mono`]. The result is right until this computer sleeps, because timers
    /// stand still then.
    pub(super) fn instant(&self, mono: Duration) -> Instant {
        let left = mono.saturating_sub(self.now().mono);
        Instant::now() + left
    }
}
