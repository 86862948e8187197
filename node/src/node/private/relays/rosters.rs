//! Carries the rosters of teams, and the claims of newcomers, through the mailboxes of their relays. This comes first in each round.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{
    relay::{RelayAddress, Tag},
    team::{MailboxKey, TeamId},
};
use libp2p::PeerId;
use tokio::{sync::watch, task::spawn_blocking, time::Instant};

use super::{
    link_status,
    mail::{MailError, RETRY},
    parcels::{claim_item, open_page, parcel_items},
};
use crate::{
    account::{
        Account, AccountInput,
        teams::{
            TeamInput, TeamRecord, claims,
            mail::{self, MailInput, Parcel},
        },
    },
    files::FetchedRosters,
    model::error::Code,
    model::{error::RoomError, private::relay::RelayState, team::JoinProgress, update::EventHub},
    net::{
        Network,
        relay::{
            peer_id,
            wire::{Item, Refusal, Request, Response},
        },
    },
    node::{account_file::AccountFile, wiring::Wiring},
    util::{sorted_map::SortedMap, time::now_ms},
};

/// Whoever has made a change deposits it. If they have not, another member steps in after a random time in this range.
const STEPPING_IN_MS: std::ops::Range<u64> = 1000..4000;
/// How long a newcomer tries to meet a member before leaving a claim. A member has more history than the mailbox.
const MEETING_WAIT: Duration = Duration::from_secs(5);
/// The same if nobody else is at the relay, so that only a member on the LAN can come.
const LAN_MEETING_WAIT: Duration = Duration::from_secs(2);
/// How often it is checked whether a roster must be renewed.
const RENEWAL_CHECK_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// What the last exchange came to.
#[derive(Clone, Default)]
struct RosterProgress {
    /// The mailbox and the tag's version, if it was fetched to the end.
    fetched: Option<(u64, Option<u64>)>,
    /// When this node steps in to deposit another member's change.
    deposit_at: Option<Instant>,
    /// When this node deposits the user's claim.
    claim_at: Option<Instant>,
    /// When this node steps in to answer the claims of others.
    answer_at: Option<Instant>,
    /// Whether the user has waited for an answer for too long.
    is_overdue: bool,
    failure: Option<MailError>,
}

impl RosterProgress {
    fn next_round(&self) -> Instant {
        if self.failure.is_some() {
            return Instant::now() + RETRY;
        }
        let earliest = [self.deposit_at, self.claim_at, self.answer_at].into_iter().flatten().min();
        earliest.unwrap_or_else(|| Instant::now() + RENEWAL_CHECK_INTERVAL)
    }
}

pub(in crate::node) struct RosterMail {
    progress: watch::Sender<SortedMap<TeamId, RosterProgress>>,
    /// The teams whose mailboxes this node has asked since its start.
    asked: watch::Sender<BTreeSet<TeamId>>,
    account: Arc<AccountFile>,
    network: Network,
    events: Arc<EventHub>,
    defer_joins: bool,
}

impl RosterMail {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self {
            progress: watch::Sender::default(),
            asked: watch::Sender::default(),
            account: wiring.account.clone(),
            network: wiring.shared.network.clone(),
            events: wiring.shared.events.clone(),
            defer_joins: wiring.defer_joins,
        }
    }

    /// The relays that teams need, each with its team, or with `None` if it is a team's former relay.
    pub(super) fn wanted(&self) -> Vec<(Option<TeamId>, RelayAddress)> {
        let account = self.account.read();
        let mut wanted = Vec::new();
        for team in account.teams.iter() {
            if let Some(present) = self.relay(&account, team) {
                wanted.push((Some(team.id()), present.clone()));
            }
        }
        for team in account.teams.iter() {
            if let Some(former) = team.mail.former(now_ms()) {
                wanted.push((None, former.clone()));
            }
        }
        wanted
    }

    /// A linked device of a former member asks once after its start. Whoever has left says so again now and then.
    fn relay<'a>(&self, account: &Account, team: &'a TeamRecord) -> Option<&'a RelayAddress> {
        let may_have_returned = account.devices.has_others() && !self.asked.borrow().contains(&team.id());
        let is_leave_due = mail::is_leave_due_again(team, account.me, now_ms());
        let former = mail::relay_of_former_team(team, account.me).filter(|_| may_have_returned || is_leave_due);
        mail::relay(team, account.me).or(former)
    }

    fn progress(&self, team: TeamId) -> RosterProgress {
        self.progress.borrow().get(&team).cloned().unwrap_or_default()
    }

    pub(super) fn failure(&self, team: TeamId) -> Option<MailError> {
        self.progress(team).failure
    }

    pub(in crate::node) fn is_fetched(&self, team: TeamId) -> bool {
        self.progress(team).fetched.is_some()
    }

    pub(super) fn refusals(&self) -> SortedMap<Tag, Refusal> {
        let mut refusals = SortedMap::new();
        for (team, progress) in self.progress.borrow().iter() {
            if let Some(MailError::Refused(refusal)) = progress.failure {
                refusals.insert(team.tag(), refusal);
            }
        }
        refusals
    }

    pub(super) fn fetched(&self) -> FetchedRosters {
        let mut rosters = FetchedRosters::new();
        for (team, progress) in self.progress.borrow().iter() {
            if let Some(fetched) = progress.fetched {
                rosters.insert(*team, fetched);
            }
        }
        rosters
    }

    /// Whether a team has a relay that has not failed.
    pub(in crate::node) fn is_expected(&self, team: &TeamRecord) -> bool {
        let Some(relay) = mail::relay(team, self.account.me()) else { return false };
        let link = link_status(&self.network, relay);
        let may_answer = matches!(link.state, RelayState::Connecting | RelayState::Connected);
        may_answer && self.failure(team.id()).is_none()
    }

    /// When the next round is needed at the latest.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.progress.borrow().values().map(RosterProgress::next_round).min()
    }

    /// Returns the current key, which is created if there is none. Read the messages first, so that the key is no older
    /// than they are.
    pub(super) async fn deposit_key(&self, team: TeamId) -> Result<MailboxKey, MailError> {
        if self.key(team).is_none() {
            self.account.note(AccountInput::Team(team, TeamInput::Mail(MailInput::NeedKey))).await?;
        }
        self.key(team).ok_or(MailError::Silent)
    }

    fn key(&self, team: TeamId) -> Option<MailboxKey> {
        let account = self.account.read();
        let record = account.teams.get(team)?;
        mail::key(record, self.account.me())
    }

    /// `is_urgent` fetches also if the relay has told of nothing new, and leaves no deposit to others.
    pub(super) async fn round(&self, is_urgent: bool) {
        let account = self.account.read();
        let me = self.account.me();
        let mut progress_by_team = SortedMap::new();
        for team in account.teams.iter() {
            if let Some(mailbox) = self.mailbox(team.id(), self.relay(&account, team)) {
                let mut progress = self.progress(team.id());
                let was_overdue = progress.is_overdue;
                let failure = mailbox.exchange(&mut progress, is_urgent).await.err();
                self.asked.send_if_modified(|asked| asked.insert(team.id()));
                if progress.is_overdue && !was_overdue {
                    self.events.warn(Code::TeamWaiting, format!("{}: {}", team.alias, JoinProgress::Overdue));
                }
                if failure != progress.failure
                    && let Some(failure) = &failure
                    && failure.is_news()
                {
                    let message = format!("changes of the team {} wait for its relay: {failure}", team.alias);
                    self.events.warn(Code::RelayMail, message);
                }
                progress_by_team.insert(team.id(), RosterProgress { failure, ..progress });
            }
            if let Some(former) = self.mailbox(team.id(), team.mail.former(now_ms())) {
                let parcels = mail::parcels(team, me, now_ms());
                if let Err(error) = former.deposit(parcels, MailInput::Parted).await {
                    tracing::debug!(%error, "a former relay is told in a later round");
                }
            }
        }
        self.progress.send_replace(progress_by_team);
    }

    /// Returns `None` unless there is a relay, and it serves this node.
    fn mailbox(&self, team: TeamId, address: Option<&RelayAddress>) -> Option<RosterMailbox<'_>> {
        let address = address?;
        let link = link_status(&self.network, address);
        let relay = peer_id(address)?;
        let (_, id) = link.welcome?;
        let version = link.mail.get(&team.tag()).copied();
        Some(RosterMailbox {
            account: &self.account,
            network: &self.network,
            team,
            relay,
            id,
            version,
            has_peers: link.peers > 0,
            defer_joins: self.defer_joins,
        })
    }
}

struct RosterMailbox<'a> {
    account: &'a AccountFile,
    network: &'a Network,
    team: TeamId,
    relay: PeerId,
    id: u64,
    /// Changes whenever the mailbox may have new items.
    version: Option<u64>,
    has_peers: bool,
    defer_joins: bool,
}

impl RosterMailbox<'_> {
    fn record(&self) -> Result<TeamRecord, RoomError> {
        self.account.read().teams.get(self.team).cloned().ok_or(RoomError::Closed)
    }

    async fn note(&self, input: MailInput) -> Result<(), MailError> {
        self.account.note(AccountInput::Team(self.team, TeamInput::Mail(input))).await?;
        Ok(())
    }

    async fn exchange(&self, progress: &mut RosterProgress, is_urgent: bool) -> Result<(), MailError> {
        let last_fetched = progress.fetched.take();
        let mut has_more = is_urgent || last_fetched != Some((self.id, self.version));
        while has_more {
            has_more = self.fetch().await?;
        }
        progress.fetched = Some((self.id, self.version));

        // A node that has just connected, or runs for one command, may be gone in a moment. So it waits for nobody.
        let answers_at_once = is_urgent || last_fetched.is_none() || self.defer_joins;
        Box::pin(self.answer_claims(progress, answers_at_once)).await?;

        let record = self.record()?;
        let me = self.account.me();
        let heads = record.roster.heads();
        let planned = progress.deposit_at.take();
        let uses_relay = self.is_present_relay(&record) || mail::is_leave_due_again(&record, me, now_ms());
        if uses_relay && mail::is_due(&record, me, now_ms()) {
            let is_own_change =
                heads.iter().filter_map(|head| record.roster.get(head)).any(|entry| entry.author() == me);
            let has_waited = planned.is_some_and(|at| at <= Instant::now());
            if is_urgent || is_own_change || has_waited {
                let parcels = mail::parcels(&record, me, now_ms());
                self.deposit(parcels, MailInput::Deposited(heads.clone())).await?;
            } else {
                progress.deposit_at = Some(planned.unwrap_or_else(time_to_step_in));
            }
        }
        // This follows the roster, by which the members judge it.
        Box::pin(self.deposit_claim(progress, is_urgent)).await?;
        match mail::receipt(&record, me) {
            Some(receipt) => self.deposit(vec![receipt], MailInput::Receipted(heads.clone())).await,
            None => Ok(()),
        }
    }

    /// The entries that were just fetched may have changed the relay.
    fn is_present_relay(&self, record: &TeamRecord) -> bool {
        mail::relay(record, self.account.me()).and_then(peer_id) == Some(self.relay)
    }

    /// Writes the joins, and deposits the refusals. The roster then carries the joins.
    async fn answer_claims(&self, progress: &mut RosterProgress, at_once: bool) -> Result<(), MailError> {
        let record = self.record()?;
        if !self.is_present_relay(&record) || !claims::owes_answers(&record, self.account.me()) {
            progress.answer_at = None;
            return Ok(());
        }
        let answer_at = progress.answer_at.take().unwrap_or_else(time_to_step_in);
        if !at_once && Instant::now() < answer_at {
            progress.answer_at = Some(answer_at);
            return Ok(());
        }
        if !self.defer_joins {
            self.note(MailInput::Admit).await?;
        }
        let refusals = claims::refusals(&self.record()?, now_ms());
        for (claim, refusal) in refusals {
            self.deposit(vec![refusal], MailInput::Refused(Box::new(claim))).await?;
        }
        Ok(())
    }

    async fn deposit_claim(&self, progress: &mut RosterProgress, is_urgent: bool) -> Result<(), MailError> {
        let record = self.record()?;
        let me = self.account.me();
        progress.is_overdue = claims::progress(&record, me, now_ms()) == Some(JoinProgress::Overdue);
        let Some(claim) = claims::due(&record, me, now_ms()) else {
            progress.claim_at = None;
            return Ok(());
        };
        let meeting_wait = if self.has_peers { MEETING_WAIT } else { LAN_MEETING_WAIT };
        let claim_at = progress.claim_at.take().unwrap_or_else(|| Instant::now() + meeting_wait);
        if !is_urgent && Instant::now() < claim_at {
            progress.claim_at = Some(claim_at);
            return Ok(());
        }
        let item = claim_item(self.team, self.account.key(), claim).ok_or(MailError::ParcelTooLong)?;
        self.deposit_item(item).await?;
        self.note(MailInput::Claimed(Box::new(claim.clone()))).await
    }

    /// Fetches one page of the mailbox. Returns whether there is more.
    async fn fetch(&self) -> Result<bool, MailError> {
        let team = self.team;
        let after = self.record()?.mail.position(self.id);
        let response = self.network.ask_relay(self.relay, Request::Fetch { tag: team.tag(), after }).await;
        let Some(Response::Page { items, last, more }) = response else { return Err(MailError::of(response)) };
        let key = self.account.key().clone();
        let roster = self.record()?.roster;
        let opening = spawn_blocking(move || open_page(&roster, &key, &items));
        let parcels = opening.await.map_err(|_| RoomError::Closed)?;
        self.note(MailInput::Fetched { mailbox: self.id, position: last, parcels }).await?;
        Ok(more && last > after)
    }

    /// Deposits all parcels, and then gives the account `done`.
    async fn deposit(&self, parcels: Vec<Parcel>, done: MailInput) -> Result<(), MailError> {
        let team = self.team;
        for parcel in parcels {
            let key = self.account.key().clone();
            let sealed = spawn_blocking(move || parcel_items(team, &key, &parcel)).await;
            let Ok(Some(items)) = sealed else { return Err(MailError::ParcelTooLong) };
            for item in items {
                self.deposit_item(item).await?;
            }
        }
        self.note(done).await
    }

    async fn deposit_item(&self, item: Item) -> Result<(), MailError> {
        let request = Request::Deposit { tag: self.team.tag(), keep: None, lock: None, item };
        match self.network.ask_relay(self.relay, request).await {
            Some(Response::Deposited) => Ok(()),
            other => Err(MailError::of(other)),
        }
    }
}

fn time_to_step_in() -> Instant {
    Instant::now() + Duration::from_millis(rand::random_range(STEPPING_IN_MS))
}
