//! The relays of private rooms and teams. A task exchanges [`mail`] and [`rosters`] with them in [`rounds`]. Users give
//! [`commands`], which may put an address on [`trial`]. Mail that a relay no longer has leaves [`gaps`]. One
//! person's [`devices`] pass their direct messages through a mailbox of their own.
//!
//! A relay's address has three parts: its *key* identifies the relay, its *place* is the host and port, and its *token*
//! permits the use. A relay *welcomes* a link whose token it accepts.

mod commands;
mod devices;
mod gaps;
mod mail;
mod parcels;
mod rosters;
mod rounds;
mod trial;

use std::{collections::BTreeSet, slice::from_ref, sync::Arc, time::Duration};

use distchat_crdt::{
    RoomName,
    relay::{RelayAddress, RelayAddressError, Tag},
};
use tokio::time::timeout;

use self::{
    devices::DeviceMail,
    gaps::Gaps,
    rounds::{FormerRelay, MailRounds, Relayed},
};
pub(in crate::node) use self::{rosters::RosterMail, trial::Trial};
use super::{Conversations, courier::Courier};
use crate::{
    account::{relays::Offer, teams},
    model::private::{
        PrivateError,
        relay::{MAX_RELAYS, RelayState, RoomRelay},
    },
    net::{
        Network,
        relay::{LinkStatus, Links, peer_id},
    },
    node::{account::Upkeep, account_file::AccountFile, observer::Observer, services::Services, wiring::Wiring},
};

/// How long a caller waits for DNS, which gives each of up to three name servers 5 s.
const RESOLVE_WAIT: Duration = Duration::from_secs(20);
/// How long the caller then waits for the links to connect, and for the whole exchange.
const CONNECT_WAIT: Duration = Duration::from_secs(6);
const EXCHANGE_WAIT: Duration = Duration::from_secs(10);

/// Tells how the relays are doing, and waits for them.
pub(in crate::node) struct Relays {
    rounds: Arc<MailRounds>,
    rosters: Arc<RosterMail>,
    devices: Arc<DeviceMail>,
    gaps: Arc<Gaps>,
    courier: Arc<Courier>,
    observer: Arc<Observer>,
    upkeep: Arc<Upkeep>,
    account: Arc<AccountFile>,
    network: Network,
    services: Services,
}

impl Relays {
    pub(super) fn new(
        wiring: &Wiring,
        courier: &Arc<Courier>,
        upkeep: &Arc<Upkeep>,
        conversations: &Arc<Conversations>,
        sends_envelopes: bool,
    ) -> Self {
        let rosters = Arc::new(RosterMail::new(wiring));
        let devices = Arc::new(DeviceMail::new(wiring, &rosters, conversations, sends_envelopes));
        let gaps = Arc::new(Gaps::new(wiring));
        Self {
            rounds: Arc::new(MailRounds::new(wiring, &rosters, &devices, &gaps)),
            devices,
            gaps,
            rosters,
            courier: courier.clone(),
            observer: wiring.observer.clone(),
            upkeep: upkeep.clone(),
            account: wiring.account.clone(),
            network: wiring.shared.network.clone(),
            services: wiring.services.clone(),
        }
    }

    pub(in crate::node) fn start(&self) {
        self.services.supervise("exchange with relays", &self.rounds, MailRounds::run);
        self.services.supervise("search for missing days", &self.gaps, Gaps::follow_syncs);
        self.services.supervise("report of missing days", &self.gaps, Gaps::answer_peers);
    }

    pub(in crate::node) fn rosters(&self) -> &Arc<RosterMail> {
        &self.rosters
    }

    /// See [`crate::Node::relays`].
    pub(in crate::node) async fn statuses(&self) -> Vec<RoomRelay> {
        let relayed = self.rounds.relayed();
        let mut all = Vec::new();
        for room in &relayed {
            if room.slot.access.period.is_none() {
                let status = self.status(room, &relayed).await;
                all.push(status);
            }
        }
        all
    }

    /// See [`crate::Node::settle_gaps`].
    async fn settle_gaps(self: &Arc<Self>, room: RoomName) {
        if self.rounds.relayed().is_empty() {
            return;
        }
        let relays = self.clone();
        let settling = Box::pin(async move {
            relays.gaps.settle(&room).await;
            if room.is_conversation() {
                relays.courier.run_once().await;
            }
        });
        // The courier holds a lock, and the caller might stop polling. After a timeout, the gaps simply stay.
        if let Err(error) = self.services.spawn(timeout(EXCHANGE_WAIT, settling)).await {
            tracing::error!(%error, "the comparison of gaps crashed");
        }
    }

    /// `all` includes the room and its periods.
    async fn status(&self, room: &Relayed, all: &[Relayed]) -> RoomRelay {
        let link = link_status(&self.network, &room.address);
        let place = room.address.place();
        let mut failure = None;
        let mut is_deposited = true;
        let mut is_fetched = true;
        if let Some(team) = room.slot.access.team() {
            // Without the roster, the members cannot open the messages.
            is_deposited = self.account.read().teams.get(team).is_some_and(teams::mail::is_deposited);
            failure = self.rosters.failure(team);
            // Whoever waits for the team's mail also waits for the direct messages from their other devices.
            if let Some(devices) = self.devices.status(team, &room.address) {
                is_fetched = devices.is_fetched;
                failure = failure.or(devices.fetch_failure);
            }
        }
        for Relayed { slot: part, .. } in all {
            if part.name != room.slot.name {
                continue;
            }
            is_deposited &= part.store.is_all_deposited(part.number).await.unwrap_or(false);
            let progress = match link.welcome {
                Some((_, mailbox)) => self.rounds.progress(mailbox, Tag::of(&part.id)),
                None => mail::MailProgress::default(),
            };
            is_fetched &= progress.fetched.is_some();
            if failure.is_none() {
                failure = progress.failure;
            }
        }
        let mut problem = link.problem.or_else(|| failure.map(|failure| failure.problem(&place)));
        let has_other_token = link.welcome.is_some_and(|(token, _)| token != room.address.token());
        if problem.is_none() && has_other_token && !room.slot.access.is_replaced {
            let why = "its address was replaced, and works only through another room of yours";
            problem = Some(format!("{why}: give the new one to `via` or `team via`"));
        }
        RoomRelay {
            room: room.slot.name.clone(),
            relay: place,
            state: link.state,
            problem,
            is_deposited,
            is_fetched,
            peers: link.peers,
            nat: link.nat,
            round_trip_ms: link.round_trip.and_then(|time| time.as_millis().try_into().ok()),
            clock_offset_ms: link.clock_offset_ms,
        }
    }

    async fn exchange_all(self: &Arc<Self>) -> Vec<RoomRelay> {
        let addresses = self.rounds.want_links();
        self.exchange_with(addresses).await
    }

    async fn exchange_of(self: &Arc<Self>, rooms: &[RoomName]) -> Vec<RoomRelay> {
        let mut addresses = self.rounds.want_links();
        addresses.retain(|address| rooms.iter().any(|room| self.relay_of(room).as_ref() == Some(address)));
        self.exchange_with(addresses).await
    }

    /// Returns whether a room has a relay, and has just read its mailbox to the end.
    pub(in crate::node) async fn fetch_now(self: &Arc<Self>, room: &RoomName) -> bool {
        if self.relay_of(room).is_none() {
            return false;
        }
        let start = tokio::time::Instant::now();
        let statuses = self.exchange_of(std::slice::from_ref(room)).await;
        // After a timeout, the statuses are those of an earlier exchange.
        let has_timed_out = start.elapsed() >= EXCHANGE_WAIT;
        !has_timed_out && statuses.iter().any(|status| status.room == *room && status.is_fetched)
    }

    /// Waits for the links to these addresses, and exchanges mail with all relays.
    async fn exchange_with(self: &Arc<Self>, addresses: Vec<RelayAddress>) -> Vec<RoomRelay> {
        if let Some(links) = self.network.links()
            && !addresses.is_empty()
        {
            let is_resolving = |link: &LinkStatus| link.state == RelayState::Connecting && !link.is_resolved;
            let resolving = wait_while_any(links, &addresses, is_resolving);
            self.services.until_stopped(timeout(RESOLVE_WAIT, resolving)).await;

            let relays = self.clone();
            let links = links.clone();
            let exchanging = Box::pin(async move {
                let connecting = wait_while_any(&links, &addresses, |link| link.state == RelayState::Connecting);
                // One relay that does not answer must not cost the others their turn.
                let _ = timeout(CONNECT_WAIT, connecting).await;
                let has_more = relays.rounds.round(rounds::FetchScope::All).await;
                if has_more {
                    relays.flush().await;
                }
                relays.courier.run_once().await;
                Box::pin(relays.fetch_new_rooms(&links)).await;
            });
            // A round holds a lock, so it gets its own task: the caller might stop polling. A timeout is no error, since
            // the statuses say how far the exchange came.
            if let Err(error) = self.services.spawn(timeout(EXCHANGE_WAIT, exchanging)).await {
                tracing::error!(%error, "the exchange with relays crashed");
            }
        }
        self.statuses().await
    }

    /// Enters the unlisted rooms to which the mail has added the user, and fetches their mail, too.
    async fn fetch_new_rooms(&self, links: &Links) {
        if self.account.read().teams.is_empty() {
            return;
        }
        let is_invited = self.observer.messages().await.is_ok_and(|observed| observed.has_unlisted_invitation());
        if is_invited && let Err(error) = self.upkeep.refresh().await {
            tracing::debug!(%error, "invitations are accepted later");
        }
        let account = self.account.read();
        let mut unlisted = self.rounds.relayed();
        unlisted.retain(|room| account.is_unlisted(room.slot.access.lineage.topic));
        if unlisted.is_empty() {
            return;
        }
        self.rounds.want_links();
        for room in unlisted {
            let tag = Tag::of(&room.slot.id);
            let lacks_tag =
                move |link: &LinkStatus| link.state == RelayState::Connected && !link.mail.contains_key(&tag);
            wait_while_any(links, from_ref(&room.address), lacks_tag).await;
        }
        self.flush().await;
    }

    /// Like [`Self::flush`], for a node that shuts down. It may have run too briefly to reach the relay that its direct
    /// messages pass through to the user's other devices.
    pub(super) async fn last_flush(&self) {
        self.flush().await;
        let relays = self.devices.relays_with_news();
        if let Some(links) = self.network.links()
            && !relays.is_empty()
        {
            wait_while_any(links, &relays, |link| link.state == RelayState::Connecting).await;
            self.flush().await;
        }
    }

    /// Runs rounds until no mail is left.
    async fn flush(&self) {
        let mut has_more = true;
        while has_more {
            has_more = self.rounds.round(rounds::FetchScope::NewMail).await;
        }
    }

    /// After a relay has moved to another host: waits until the old host has the message that proposes the new address
    /// to the members. The new host is not dialled until then.
    async fn await_former_host(&self) {
        if self.network.links().is_none() {
            return;
        }
        let mut changes = self.account.changes();
        let waiting = async {
            while self.rounds.former().iter().any(FormerRelay::is_old_host) {
                let Ok(()) = changes.changed().await else { break };
            }
        };
        // The rounds go on trying.
        if timeout(RESOLVE_WAIT, waiting).await.is_err() {
            self.rounds.warn_of_old_hosts();
        }
    }

    /// Checks an address for a new room, or in place of that of `room`.
    ///
    /// The address may conflict with the room's present one, so that only one of them can be valid. Then the present
    /// one is tried. If that still works, the offer is outdated.
    pub(super) async fn try_offer(
        self: &Arc<Self>,
        room: Option<&RoomName>,
        relay: Option<RelayAddress>,
    ) -> Result<Option<Offer>, PrivateError> {
        self.check(room, relay.as_ref())?;
        let Some(relay) = relay else { return Ok(None) };
        let mut is_outdated = false;
        if let Some(room) = room
            && let Some(present) = self.relay_of(room)
            && are_in_conflict(&present, &relay)
        {
            Box::pin(self.exchange_of(from_ref(room))).await;
            let link = link_status(&self.network, &present);
            is_outdated = link.welcome.is_some_and(|(token, _)| token == present.token());
        }
        Ok(Some(Offer { relay, is_outdated }))
    }

    fn relay_of(&self, alias: &RoomName) -> Option<RelayAddress> {
        self.account.read().rooms.find(alias)?.via.relay.clone()
    }

    /// Fails if an address is not valid, or would be one relay too many, for a new room or in place of that of `room`.
    pub(in crate::node) fn check(
        &self,
        room: Option<&RoomName>,
        relay: Option<&RelayAddress>,
    ) -> Result<(), PrivateError> {
        let Some(relay) = relay else { return Ok(()) };
        peer_id(relay).ok_or(RelayAddressError::default())?;
        let others = self.rounds.relayed().into_iter().filter(|other| Some(&other.slot.name) != room);
        let mut keys: BTreeSet<_> = others.map(|other| other.address.key()).collect();
        keys.insert(relay.key());
        if keys.len() > MAX_RELAYS { Err(PrivateError::TooManyRelays) } else { Ok(()) }
    }
}

/// Whether two addresses lead to one relay with different tokens, or to one place with different keys.
fn are_in_conflict(one: &RelayAddress, other: &RelayAddress) -> bool {
    if one.key() == other.key() { one.token() != other.token() } else { one.place() == other.place() }
}

async fn wait_while_any(links: &Links, addresses: &[RelayAddress], is_pending: impl Fn(&LinkStatus) -> bool) {
    let mut changes = links.changes();
    while addresses.iter().any(|address| is_pending(&links.status(address))) {
        let Ok(()) = changes.changed().await else { break };
    }
}

fn link_status(network: &Network, address: &RelayAddress) -> LinkStatus {
    match network.links() {
        Some(links) => links.status(address),
        None => LinkStatus { state: RelayState::Offline, ..LinkStatus::default() },
    }
}
