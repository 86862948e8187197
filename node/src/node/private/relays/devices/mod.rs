//! Passes direct messages between the user's devices, which may never be online together. They share one mailbox at each
//! team's relay, and each deposits there what its conversations with colleagues gain, whoever wrote it.
//!
//! A conversation's arrival log is the queue, and a [cursor](cursors) says how far it is deposited. The history's outbox
//! cannot serve, because a receipt takes a message out of it.
//!
//! The own room is never deposited: a thief with the key could read every secret there, and post decisions.

mod cursors;
mod exchange;

use std::sync::Arc;

use distchat_crdt::{
    AuthorId,
    relay::{RelayAddress, Tag},
    team::TeamId,
};
use tokio::sync::{Mutex, watch};

use self::{
    cursors::CursorFile,
    exchange::{DeviceMailbox, Progress},
};
use super::{RosterMail, link_status, mail::MailError};
use crate::{
    account::teams::mail,
    model::error::Code,
    model::team::TeamStanding,
    net::relay::peer_id,
    node::{
        account_file::AccountFile, private::Conversations, registry::OpenRooms, services::Services, wiring::Wiring,
    },
    room::{RoomContext, Slot},
    util::{sorted_map::SortedMap, time::now_ms},
};

/// What the last round came to for one team.
#[derive(Clone, Default)]
pub(super) struct DeviceMailStatus {
    pub(super) is_fetched: bool,
    pub(super) fetch_failure: Option<MailError>,
    deposit_failure: Option<MailError>,
}

struct State {
    file: CursorFile,
    progress: SortedMap<TeamId, Progress>,
}

pub(super) struct DeviceMail {
    /// Held during a round.
    state: Mutex<State>,
    statuses: watch::Sender<SortedMap<TeamId, DeviceMailStatus>>,
    /// False with `--no-envelopes`, which keeps direct messages off other computers.
    deposits: bool,
    started_ms: u64,
    conversations: Arc<Conversations>,
    rosters: Arc<RosterMail>,
    account: Arc<AccountFile>,
    rooms: OpenRooms,
    shared: Arc<RoomContext>,
    services: Services,
}

impl DeviceMail {
    pub(super) fn new(
        wiring: &Wiring,
        rosters: &Arc<RosterMail>,
        conversations: &Arc<Conversations>,
        deposits: bool,
    ) -> Self {
        let file = CursorFile::in_profile(wiring.directory.as_ref());
        Self {
            state: Mutex::new(State { file, progress: SortedMap::new() }),
            statuses: watch::Sender::default(),
            deposits,
            started_ms: now_ms(),
            conversations: conversations.clone(),
            rosters: rosters.clone(),
            account: wiring.account.clone(),
            rooms: wiring.rooms.clone(),
            shared: wiring.shared.clone(),
            services: wiring.services.clone(),
        }
    }

    /// The teams at whose relays the devices have a mailbox now.
    pub(super) fn teams(&self) -> Vec<(TeamId, RelayAddress)> {
        let account = self.account.read();
        let is_retired = self.shared.retirements.has(&account.me);
        if !account.devices.has_others() || is_retired || !self.account.has_conversations() {
            return Vec::new();
        }
        let mut teams = Vec::new();
        for record in account.teams.iter().filter(|record| record.standing(account.me) == TeamStanding::Member) {
            teams.extend(mail::relay(record, account.me).map(|relay| (record.id(), relay.clone())));
        }
        teams
    }

    pub(super) fn tag(&self, team: TeamId) -> Tag {
        let (tag, _key) = self.account.key().device_mailbox(team);
        tag
    }

    /// Returns `None` if the devices have no mailbox for this team at this relay, as while the team only tries it.
    pub(super) fn status(&self, team: TeamId, relay: &RelayAddress) -> Option<DeviceMailStatus> {
        let is_in_use = self.teams().iter().any(|(id, address)| *id == team && address == relay);
        is_in_use.then(|| self.statuses.borrow().get(&team).cloned().unwrap_or_default())
    }

    pub(super) fn has_failed(&self) -> bool {
        let statuses = self.statuses.borrow();
        statuses.values().any(|status| status.fetch_failure.is_some() || status.deposit_failure.is_some())
    }

    /// Returns a receiver that learns of each new message in a conversation.
    pub(super) fn new_messages(&self) -> watch::Receiver<u64> {
        self.shared.conversation_commits.subscribe()
    }

    /// Returns the relays that may be owed messages which have come since the node's start.
    pub(super) fn relays_with_news(&self) -> Vec<RelayAddress> {
        let has_news = self.deposits && *self.shared.conversation_commits.borrow() > 0;
        if has_news { self.teams().into_iter().map(|(_, relay)| relay).collect() } else { Vec::new() }
    }

    /// Exchanges a part of the mail. Returns whether there is more. `always_fetch` fetches also if the relay has told of
    /// nothing new.
    pub(super) async fn round(&self, always_fetch: bool) -> bool {
        let State { file, progress: by_team } = &mut *self.state.lock().await;
        let mut statuses = SortedMap::new();
        let mut has_more = false;
        // A run is noted even without a mailbox: the user may link a device, or the team get a relay, later.
        let deposits_since_ms = file.note_run(!self.deposits, self.started_ms).await;
        for (team, address) in self.teams() {
            let Some(mailbox) = self.mailbox(team, &address, deposits_since_ms) else { continue };
            if !by_team.contains_key(&team) {
                by_team.insert(team, Progress::from(file.get(team).await));
            }
            // It is changed in place, since a round can be cancelled.
            let Some(progress) = by_team.get_mut(&team) else { continue };
            let (status, team_has_more) = Box::pin(self.exchange(team, &mailbox, progress, always_fetch)).await;
            if let Some(cursor) = progress.settled_cursor() {
                file.save(team, cursor).await;
            }
            self.warn_of_refusal(team, &status, &address);
            statuses.insert(team, status);
            has_more |= team_has_more;
        }
        self.statuses.send_replace(statuses);
        has_more
    }

    /// Fetches to the end before it deposits, so that nothing is deposited which the mailbox has. Returns whether there is more.
    async fn exchange(
        &self,
        team: TeamId,
        mailbox: &DeviceMailbox<'_>,
        progress: &mut Progress,
        always_fetch: bool,
    ) -> (DeviceMailStatus, bool) {
        // The roster comes first: it may have the user's removal, or the colleague of a new conversation.
        if !self.rosters.is_fetched(team) {
            return (DeviceMailStatus::default(), false);
        }
        mailbox.adopt(progress);
        match mailbox.fetch(progress, always_fetch).await {
            Ok(false) => {}
            Ok(true) => return (DeviceMailStatus::default(), true),
            Err(error) => return (DeviceMailStatus { fetch_failure: Some(error), ..Default::default() }, false),
        }
        let commits = *self.shared.conversation_commits.borrow();
        let deposited = mailbox.deposit(progress, self.conversations_in(team), commits).await;
        let has_more = deposited == Ok(true);
        (DeviceMailStatus { is_fetched: true, fetch_failure: None, deposit_failure: deposited.err() }, has_more)
    }

    /// Returns `None` unless the relay serves this node.
    fn mailbox(&self, team: TeamId, address: &RelayAddress, deposits_since_ms: u64) -> Option<DeviceMailbox<'_>> {
        let link = link_status(&self.shared.network, address);
        let (_, id) = link.welcome?;
        let (tag, key) = self.account.key().device_mailbox(team);
        Some(DeviceMailbox {
            network: &self.shared.network,
            conversations: &self.conversations,
            me: self.account.me(),
            author_key: self.account.key(),
            deposits_since_ms,
            is_stopping: self.services.is_stopped(),
            relay: peer_id(address)?,
            id,
            version: link.mail.get(&tag).copied(),
            tag,
            key,
        })
    }

    /// The open conversations with the team's other members. Former ones count, too: the last messages may come after the news.
    fn conversations_in(&self, team: TeamId) -> Vec<Arc<Slot>> {
        let account = self.account.read();
        let Some(roster) = account.teams.state(Some(team)) else { return Vec::new() };
        let is_colleague = |other: AuthorId| {
            let was_ever_member = roster.members.contains_key(&other) || roster.former.contains_key(&other);
            was_ever_member && other != account.me
        };
        let mut slots = self.rooms.slots();
        slots.retain(|slot| slot.access.partner().is_some_and(is_colleague));
        slots
    }

    fn warn_of_refusal(&self, team: TeamId, status: &DeviceMailStatus, relay: &RelayAddress) {
        let Some(failure) = status.deposit_failure.as_ref().filter(|failure| failure.is_news()) else { return };
        let is_known =
            self.statuses.borrow().get(&team).is_some_and(|last| last.deposit_failure == status.deposit_failure);
        if !is_known {
            let place = relay.place();
            let warning = format!("direct messages for your other devices wait for the relay {place}: {failure}");
            self.shared.events.warn(Code::RelayMail, warning);
        }
    }
}
