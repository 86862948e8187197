//! The task that asks the network for links to the relays of the plan, and exchanges mail with them.
//!
//! A room that changes its relay leaves a *proposal* at the *former* one: a message with the new address, for the
//! members who still look there.

use std::{
    collections::BTreeSet,
    pin::pin,
    sync::{
        Arc, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use distchat_crdt::{
    RoomName,
    relay::{RelayAddress, Tag},
};
use futures::{StreamExt, stream};
use libp2p::PeerId;
use tokio::{
    sync::{Mutex, Notify, watch},
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    RosterMail,
    devices::DeviceMail,
    gaps::Gaps,
    link_status,
    mail::{MailError, MailProgress, MailboxClient, RETRY, RemoteMailbox},
};
use crate::{
    account::{
        AccountInput,
        plan::AccessPlan,
        relays::{self, RelayInput},
        rooms::RoomEntry,
    },
    files::{FileService, MailRound},
    model::error::Code,
    model::{
        event::RoomState,
        private::{gap::Checkpoint, relay::MAX_RELAYS},
        update::EventHub,
    },
    net::{
        Network,
        relay::{WantedLink, peer_id},
    },
    node::{account_file::AccountFile, observer::Observer, registry::OpenRooms, services::Services, wiring::Wiring},
    room::{Room, Slot},
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How many rooms exchange mail at once.
const MAX_CONCURRENT_EXCHANGES: usize = 6;
/// The pause between two rounds, in which messages gather for one item.
pub(super) const PAUSE: Duration = Duration::from_millis(50);
/// While a round hangs, the wanted links are updated this often, so that a new choice of the user takes effect.
const SLOW_ROUND: Duration = Duration::from_secs(1);

/// An open room or period that uses a relay.
pub(super) struct Relayed {
    pub(super) slot: Arc<Slot>,
    pub(super) address: RelayAddress,
}

/// Which rooms a round fetches mail for.
#[derive(Clone, Copy)]
pub(super) enum FetchScope {
    /// Skips those for which the relay has announced nothing since the last fetch.
    NewMail,
    All,
}

/// A relay that an open room has left, and that is to get the proposal.
pub(super) struct FormerRelay {
    room: RoomEntry,
    address: RelayAddress,
}

impl FormerRelay {
    /// Whether it is the room's present relay on another host.
    pub(super) fn is_old_host(&self) -> bool {
        self.room.via.relay.as_ref().is_some_and(|present| present.key() == self.address.key())
    }
}

pub(super) struct MailRounds {
    /// Held during a round.
    turn: Mutex<()>,
    /// Held while the wanted links are computed and published, so that an older result cannot replace a newer one.
    links_turn: std::sync::Mutex<()>,
    /// Whether the last round has failed to tell a former relay.
    has_former_failed: AtomicBool,
    /// The result of the last round, by the id of the mailbox and the tag.
    progress: watch::Sender<SortedMap<(u64, Tag), MailProgress>>,
    /// The addresses on [trial](super::trial), by the rooms' full names.
    trials: watch::Sender<SortedMap<RoomName, RelayAddress>>,
    /// Where a relay has got a new host: the old hosts that have not answered. At most one for each change by the user.
    silent_hosts: watch::Sender<BTreeSet<RelayAddress>>,
    client: Arc<MailboxClient>,
    rosters: Arc<RosterMail>,
    devices: Arc<DeviceMail>,
    files: Arc<FileService>,
    gaps: Arc<Gaps>,
    account: Arc<AccountFile>,
    plan: watch::Receiver<Arc<AccessPlan>>,
    observer: Arc<Observer>,
    rooms: OpenRooms,
    network: Network,
    events: Arc<EventHub>,
    relay_work: Arc<Notify>,
    services: Services,
}

impl MailRounds {
    pub(super) fn new(wiring: &Wiring, rosters: &Arc<RosterMail>, devices: &Arc<DeviceMail>, gaps: &Arc<Gaps>) -> Self {
        Self {
            turn: Mutex::default(),
            links_turn: std::sync::Mutex::default(),
            has_former_failed: AtomicBool::new(false),
            progress: watch::Sender::default(),
            trials: watch::Sender::default(),
            silent_hosts: watch::Sender::default(),
            client: Arc::new(MailboxClient::new(wiring, rosters)),
            rosters: rosters.clone(),
            devices: devices.clone(),
            files: wiring.files.clone(),
            gaps: gaps.clone(),
            account: wiring.account.clone(),
            plan: wiring.shared.plan.subscribe(),
            observer: wiring.observer.clone(),
            rooms: wiring.rooms.clone(),
            network: wiring.shared.network.clone(),
            events: wiring.shared.events.clone(),
            relay_work: wiring.shared.relay_work.clone(),
            services: wiring.services.clone(),
        }
    }

    pub(super) async fn run(self: Arc<Self>) {
        let Some(links) = self.network.links() else { return };
        let mut link_changes = links.changes();
        let mut account_changes = self.account.changes();
        let mut plan_changes = self.plan.clone();
        let mut direct_messages = self.devices.new_messages();
        plan_changes.mark_changed();
        loop {
            let mut round = pin!(self.round(FetchScope::NewMail));
            let has_more = loop {
                self.want_links();
                if let Ok(has_more) = timeout(SLOW_ROUND, &mut round).await {
                    break has_more;
                }
            };
            let has_mail_failed = self.progress.borrow().values().any(|progress| progress.failure.is_some());
            let has_failed =
                has_mail_failed || self.devices.has_failed() || self.has_former_failed.load(Ordering::Relaxed);
            sleep(PAUSE).await;
            let roster_at = self.rosters.deadline();
            let has_device_mail = !self.devices.teams().is_empty();
            tokio::select! {
                () = std::future::ready(()), if has_more => {}
                () = self.relay_work.notified() => {}
                _ = link_changes.changed() => {}
                _ = account_changes.changed() => {}
                _ = direct_messages.changed(), if has_device_mail => {}
                _ = plan_changes.changed() => self.end_unused_mailboxes().await,
                () = sleep_until(roster_at.unwrap_or_else(Instant::now)), if roster_at.is_some() => {}
                () = sleep(RETRY), if has_failed => {}
            }
        }
    }

    pub(super) fn progress(&self, mailbox: u64, tag: Tag) -> MailProgress {
        self.progress.borrow().get(&(mailbox, tag)).cloned().unwrap_or_default()
    }

    pub(super) fn begin_trial(&self, full_name: &RoomName, address: &RelayAddress) {
        self.trials.send_modify(|trials| {
            trials.insert(full_name.clone(), address.clone());
        });
        self.want_links();
    }

    pub(super) fn end_trial(&self, full_name: &RoomName) {
        self.trials.send_modify(|trials| {
            trials.remove(full_name);
        });
        self.relay_work.notify_one();
    }

    pub(super) fn relayed(&self) -> Vec<Relayed> {
        let account = self.account.read();
        let plan = self.plan.borrow().clone();
        let trials = self.trials.borrow().clone();
        let mut relayed = Vec::new();
        for slot in self.rooms.slots() {
            let Some(entry) = account.rooms.get(slot.access.lineage.topic) else { continue };
            let on_trial = trials.get(entry.name.expose());
            if let Some(address) = on_trial.or_else(|| plan.relay(&account, entry)) {
                relayed.push(Relayed { slot, address: address.clone() });
            }
        }
        relayed
    }

    pub(super) fn former(&self) -> Vec<FormerRelay> {
        let account = self.account.read();
        let mut former = Vec::new();
        for (room, address) in relays::former(&account, now_ms()) {
            if self.rooms.is_open(&room.alias) {
                former.push(FormerRelay { room: room.clone(), address: address.clone() });
            }
        }
        former
    }

    /// Forgets the mailboxes of rooms that have left their relays. Otherwise their outboxes would grow with each own message.
    async fn end_unused_mailboxes(&self) {
        let _turn = self.turn.lock().await;
        self.gaps.drop_forgotten();
        let open = self.rooms.slots();
        let relayed = self.relayed();
        for slot in open {
            let uses_relay = relayed.iter().any(|room| room.slot.id == slot.id);
            let is_left = *slot.state.borrow() == RoomState::Left;
            if !slot.name.is_private() || uses_relay || is_left {
                continue;
            }
            if let Err(error) = slot.store.end_mailbox(slot.number).await {
                tracing::debug!(room = %slot.name, %error, "a former mailbox is forgotten later");
            }
        }
    }

    /// Tells the network which links are needed, and returns their addresses.
    pub(super) fn want_links(&self) -> Vec<RelayAddress> {
        let _turn = self.links_turn.lock().unwrap_or_else(PoisonError::into_inner);
        let mut former = self.former();
        former.retain(|relay| !self.silent_hosts.borrow().contains(&relay.address));
        let mut preferred: Vec<RelayAddress> = self.trials.borrow().values().cloned().collect();
        preferred.extend(former.iter().filter(|relay| relay.is_old_host()).map(|relay| relay.address.clone()));

        let mut links = WantedLinks { preferred, wanted: SortedMap::new() };
        for Relayed { slot, address } in self.relayed() {
            let Some(link) = links.add(address) else { continue };
            link.tags.insert(Tag::of(&slot.id));
            if !slot.access.is_replaced {
                link.rooms.insert(slot.name.clone());
            }
        }
        for (team, address) in self.rosters.wanted() {
            let Some(link) = links.add(address) else { continue };
            if let Some(team) = team {
                link.tags.insert(team.tag());
            }
        }
        for (team, address) in self.devices.teams() {
            if let Some(link) = links.add(address) {
                link.tags.insert(self.devices.tag(team));
            }
        }
        for relay in former {
            links.add(relay.address);
        }

        let addresses = links.wanted.values().flat_map(|link| &link.addresses).cloned().collect();
        if let Some(network_links) = self.network.links() {
            network_links.want(links.wanted);
        }
        addresses
    }

    /// Exchanges a part of each room's mail. Returns whether there is more.
    pub(super) async fn round(&self, scope: FetchScope) -> bool {
        let _turn = self.turn.lock().await;
        self.gaps.note_new_relays();
        let fetches_all = matches!(scope, FetchScope::All);
        let is_urgent = fetches_all || self.services.is_stopped();
        Box::pin(self.rosters.round(is_urgent)).await;
        let account_before = self.account.read();
        let mut exchanges = Vec::new();
        for Relayed { slot, address } in self.relayed() {
            let link = link_status(&self.network, &address);
            let Some(mailbox) = self.client.mailbox(slot, &address, &link) else { continue };
            let before = self.progress(mailbox.id, mailbox.tag);
            let checkpoint = Checkpoint { mailbox: mailbox.id, keep_ms: link.keep_ms(), at_ms: link.current_ms };
            exchanges.push(async move {
                let after = self.exchange(&mailbox, &before, checkpoint, fetches_all).await;
                (mailbox, before, after)
            });
        }
        let mut new_progress = SortedMap::new();
        let mut warnings = BTreeSet::new();
        let mut exchanges = stream::iter(exchanges).buffer_unordered(MAX_CONCURRENT_EXCHANGES);
        while let Some((mailbox, before, after)) = exchanges.next().await {
            if after.failure != before.failure
                && let Some(failure) = &after.failure
                && failure.is_news()
            {
                warnings.insert(format!("{}: {}", mailbox.slot.name, failure.problem(&mailbox.place)));
            }
            new_progress.insert((mailbox.id, mailbox.tag), after);
        }
        let have_rooms_more = new_progress.values().any(|progress| progress.has_more);
        let mut refusals = self.rosters.refusals();
        for ((_, tag), progress) in &new_progress {
            if let Some(MailError::Refused(refusal)) = progress.failure {
                refusals.insert(*tag, refusal);
            }
        }
        self.progress.send_replace(new_progress);
        self.files.note_round(MailRound { rosters: self.rosters.fetched(), refusals });
        for warning in warnings {
            self.events.warn(Code::RelayMail, warning);
        }
        let mut has_former_failed = false;
        for former in self.former() {
            if let Err(error) = Box::pin(self.tell_former(&former)).await {
                tracing::debug!(relay = former.address.place(), %error, "a former relay is told in a later round");
                has_former_failed = true;
            }
        }
        self.has_former_failed.store(has_former_failed, Ordering::Relaxed);
        // The devices come last: the rooms' mail is more urgent, and may say that the user's key is retired.
        let have_devices_more = !have_rooms_more && Box::pin(self.devices.round(fetches_all)).await;
        // A deposit may have added a mailbox key to a roster, which the next round must deposit.
        let have_teams_changed = account_before.teams != self.account.read().teams;
        have_teams_changed || have_rooms_more || have_devices_more
    }

    /// Exchanges a part of one room's mail. The room counts as fetched only once its gaps are known.
    async fn exchange(
        &self,
        mailbox: &RemoteMailbox,
        before: &MailProgress,
        checkpoint: Checkpoint,
        always_fetch: bool,
    ) -> MailProgress {
        let slot = &mailbox.slot;
        if before.fetched.is_none()
            && let Err(error) = Box::pin(self.gaps.prepare(slot, checkpoint)).await
        {
            let mut failed = before.clone();
            failed.has_more = false;
            failed.failure = Some(error.into());
            return failed;
        }
        let mut after = mailbox.exchange(before, always_fetch).await;
        let may_have_mail = always_fetch || after.fetched != before.fetched;
        if after.fetched.is_some() && (may_have_mail || self.gaps.is_news(slot, checkpoint)) {
            let noted = Box::pin(self.gaps.note_checkpoint(slot, checkpoint)).await;
            if let Err(error) = noted {
                after.fetched = None;
                after.failure = Some(error.into());
            }
        }
        after
    }

    /// Leaves the newest proposal at a former relay, and then forgets the relay. One that does not answer stays for a
    /// later round, unless it is [given up](Self::is_given_up).
    async fn tell_former(&self, former: &FormerRelay) -> Result<(), MailError> {
        let FormerRelay { room: entry, address } = former;
        let Some(room) = self.rooms.get(entry.name.expose()) else { return Ok(()) };
        let link = link_status(&self.network, address);
        if let Some(mailbox) = self.client.mailbox(room.slot().clone(), address, &link) {
            self.deposit_proposal(entry, &room, &mailbox).await?;
        } else if self.is_given_up(former) {
            let place = address.place();
            let remedy = format!("send the members elsewhere the new invitation (`invite {}`)", entry.alias);
            let message = format!("{place} does not answer, so nobody is asked through it: {remedy}");
            self.events.warn(Code::HostChanged, message);
        } else {
            // A relay has only one link, so a silent old host must make way for the new one.
            if former.is_old_host() && link.is_down {
                let is_new = self.silent_hosts.send_if_modified(|silent_hosts| silent_hosts.insert(address.clone()));
                if is_new {
                    self.relay_work.notify_one();
                }
            }
            return Ok(());
        }
        self.account.note(AccountInput::Relay(entry.topic(), RelayInput::Parted(address.clone()))).await?;
        Ok(())
    }

    async fn deposit_proposal(&self, entry: &RoomEntry, room: &Room, mailbox: &RemoteMailbox) -> Result<(), MailError> {
        let observed = self.observer.messages().await?;
        let keys = observed.proposal(&entry.name).map(|proposal| proposal.key).into_iter().collect();
        let messages = room.store()?.read(room.slot().number, keys, usize::MAX).await?;
        mailbox.deposit(&messages).await
    }

    /// Warns of each room whose old host still lacks the proposal.
    pub(super) fn warn_of_old_hosts(&self) {
        for FormerRelay { room, address } in self.former().into_iter().filter(FormerRelay::is_old_host) {
            let remedy = format!("stay online, or send the members the new invitation (`invite {}`)", room.alias);
            let message = format!("nobody has been asked through {} yet: {remedy}", address.place());
            self.events.warn(Code::HostChanged, message);
        }
    }

    /// Whether a former host has not answered, while the present one does.
    fn is_given_up(&self, former: &FormerRelay) -> bool {
        let is_silent = self.silent_hosts.borrow().contains(&former.address);
        let present = former.room.via.relay.as_ref();
        is_silent && present.is_some_and(|present| link_status(&self.network, present).welcome.is_some())
    }
}

/// The links that the network is to keep.
struct WantedLinks {
    /// A relay has one link, even if it is known at several hosts. These addresses take precedence: those on trial, and
    /// former hosts at which the members have yet to be told of the new one.
    preferred: Vec<RelayAddress>,
    wanted: SortedMap<PeerId, WantedLink>,
}

impl WantedLinks {
    /// Adds an address to its relay's link, and returns that. Returns `None` if the address is left out.
    fn add(&mut self, address: RelayAddress) -> Option<&mut WantedLink> {
        let relay = peer_id(&address)?;
        let is_within_limit = self.wanted.len() < MAX_RELAYS || self.wanted.contains_key(&relay);
        let preferred = self.preferred.iter().find(|preferred| preferred.key() == address.key());
        let prefers_other_host = preferred.is_some_and(|preferred| preferred.place() != address.place());
        if !is_within_limit || prefers_other_host {
            return None;
        }
        let link = self.wanted.entry(relay).or_default();
        link.addresses.insert(address);
        Some(link)
    }
}
