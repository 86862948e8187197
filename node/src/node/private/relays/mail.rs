//! One room's exchange with a relay's mailbox.
//!
//! The invariant: progress is noted only after the other side has the messages on disk. A kill in between repeats them, and a
//! set takes each once. What is fetched is an import, and is checked as one.
//!
//! To *deposit* is to leave an item at the relay. The *cursor* here is the position in the mailbox up to which the room
//! has fetched.
//!
//! An item has either the user's messages of one day, or those of others. When the user erases a message, what is left of its day
//! is deposited again, and the earlier items of that day are *withdrawn*.

use std::{
    collections::BTreeSet,
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use distchat_crdt::{
    Key, Message, Timestamp,
    relay::{RelayAddress, Tag, WithdrawalKey, mailbox_key},
    sync::MAX_GOSSIP,
    team::Roster,
};
use libp2p::PeerId;
use thiserror::Error;
use tokio::sync::{Notify, watch};

use super::RosterMail;
use crate::{
    account::{AccountInput, DAY_MS, plan::AccessPlan},
    model::{day::Day, error::RoomError},
    net::{
        Network,
        relay::{
            LinkStatus, peer_id,
            wire::{Item, Refusal, Request, Response},
        },
    },
    node::{account_file::AccountFile, observer::Observer, registry::OpenRooms, wiring::Wiring},
    room::Slot,
    store::{Stage, StoreError},
    util::time::now_ms,
};

/// How many messages of the outbox are deposited in one round.
const BATCH: usize = 256;
const WEEK_MS: u64 = 7 * DAY_MS;
/// The pause after a failure.
pub(super) const RETRY: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(super) enum MailError {
    #[error("it does not answer")]
    Silent,
    #[error(transparent)]
    Refused(Refusal),
    #[error("a change of the team is too long")]
    ParcelTooLong,
    #[error(transparent)]
    Room(#[from] RoomError),
}

impl MailError {
    /// Whether the user needs a warning. The link and the room report their own failures.
    pub(super) fn is_news(&self) -> bool {
        matches!(self, Self::Refused(refusal) if *refusal != Refusal::Token)
    }

    pub(super) fn problem(&self, place: &str) -> String {
        format!("messages wait for the relay {place}: {self}")
    }

    pub(super) fn of(response: Option<Response>) -> Self {
        if let Some(Response::Refused(refusal)) = response { Self::Refused(refusal) } else { Self::Silent }
    }
}

impl From<StoreError> for MailError {
    fn from(error: StoreError) -> Self {
        Self::Room(error.into())
    }
}

/// What the last exchange with a mailbox came to.
#[derive(Clone, Default)]
pub(super) struct MailProgress {
    /// The tag's [version](LinkStatus::mail) at that time, which changes with new mail. `None` if the mailbox was not
    /// fetched to its end.
    pub(super) fetched: Option<u64>,
    pub(super) has_more: bool,
    pub(super) failure: Option<MailError>,
    /// When and why a deposit was refused. No other is tried until [`RETRY`] has passed.
    refused: Option<(Instant, Refusal)>,
    skipped: Option<Skipped>,
}

/// A team's room has fetched past an item that a later roster may open. The stored cursor stays before that item.
#[derive(Clone, Copy)]
struct Skipped {
    /// How many entries the roster had.
    roster_len: usize,
    /// How far the room has fetched.
    position: u64,
}

/// What the exchanges of all rooms share.
pub(super) struct MailboxClient {
    account: Arc<AccountFile>,
    observer: Arc<Observer>,
    plan: watch::Receiver<Arc<AccessPlan>>,
    rosters: Arc<RosterMail>,
    rooms: OpenRooms,
    network: Network,
    /// Wakes the courier.
    courier_work: Arc<Notify>,
}

impl MailboxClient {
    pub(super) fn new(wiring: &Wiring, rosters: &Arc<RosterMail>) -> Self {
        Self {
            account: wiring.account.clone(),
            observer: wiring.observer.clone(),
            plan: wiring.shared.plan.subscribe(),
            rosters: rosters.clone(),
            rooms: wiring.rooms.clone(),
            network: wiring.shared.network.clone(),
            courier_work: wiring.shared.mail.clone(),
        }
    }

    /// Returns `None` unless the relay serves this node.
    pub(super) fn mailbox(
        self: &Arc<Self>,
        slot: Arc<Slot>,
        address: &RelayAddress,
        link: &LinkStatus,
    ) -> Option<RemoteMailbox> {
        let (_, id) = link.welcome?;
        let relay = peer_id(address)?;
        let tag = Tag::of(&slot.id);
        let version = link.mail.get(&tag).copied();
        let keep_ms = link.keep_ms();
        Some(RemoteMailbox { client: self.clone(), slot, tag, place: address.place(), relay, id, version, keep_ms })
    }
}

pub(super) struct RemoteMailbox {
    client: Arc<MailboxClient>,
    pub(super) slot: Arc<Slot>,
    pub(super) tag: Tag,
    pub(super) place: String,
    relay: PeerId,
    /// The id that the relay gives its mailbox. Positions hold only under the same id.
    pub(super) id: u64,
    /// The tag's [version](LinkStatus::mail). If it differs from that of the last fetch, there may be new mail.
    version: Option<u64>,
    /// For how long the relay keeps items.
    keep_ms: u64,
}

impl RemoteMailbox {
    /// Fetches a page and deposits an item. `always_fetch` fetches also if the relay has told of nothing new.
    pub(super) async fn exchange(&self, before: &MailProgress, always_fetch: bool) -> MailProgress {
        let roster_len = self.roster().map(|roster| roster.entries().len());
        // Once the roster has grown, the skipped items are fetched again.
        let mut skipped = before.skipped.filter(|skipped| Some(skipped.roster_len) == roster_len);
        let may_open_skipped = before.skipped.is_some() && skipped.is_none();
        let has_news = self.version != before.fetched;
        // A failure to read these shows when the outbox is read.
        let erased = self.slot.store.withdrawals(self.slot.number).await.unwrap_or_default();
        let must_withdraw = !erased.is_empty();
        let cursor = self.prepare_fetch(always_fetch || may_open_skipped || has_news || must_withdraw).await;
        let mut refused = before.refused.filter(|(at, _)| at.elapsed() < RETRY);
        let fetching = async {
            let Some(cursor) = cursor? else { return Ok(false) };
            // Mail is new, and no backlog, if the room had reached the end of this mailbox before.
            let was_read_before = cursor > 0;
            let is_new_mail = was_read_before && !before.has_more;
            self.fetch(cursor, is_new_mail, &mut skipped).await
        };
        let depositing = async {
            match refused {
                Some((_, refusal)) => Err(MailError::Refused(refusal)),
                None => self.deposit_outbox().await,
            }
        };
        let (more_to_fetch, mut more_to_deposit) = tokio::join!(fetching, depositing);
        let is_at_end = more_to_fetch == Ok(false);
        if must_withdraw && is_at_end && !self.awaits_roster() {
            more_to_deposit = Box::pin(self.withdraw(&erased, skipped)).await.map(|()| true);
        }
        // The mailbox is full.
        if let Err(MailError::Refused(refusal @ (Refusal::Stored | Refusal::StoredPerTag))) = more_to_deposit {
            refused.get_or_insert((Instant::now(), refusal));
        }
        MailProgress {
            fetched: if is_at_end { self.version } else { None },
            has_more: more_to_fetch == Ok(true) || more_to_deposit == Ok(true),
            failure: more_to_deposit.and(more_to_fetch).err(),
            refused,
            skipped,
        }
    }

    /// Returns the position from which to fetch, or `None` if nothing is to be fetched. A mailbox that is new to the
    /// room is recorded and always fetched, and a known one only if it `is_due`.
    async fn prepare_fetch(&self, is_due: bool) -> Result<Option<u64>, StoreError> {
        if let Some(cursor) = self.slot.store.cursor(self.slot.number, self.id).await? {
            return Ok(is_due.then_some(cursor));
        }
        let begun = self.slot.store.begin_mailbox(self.slot.number, self.id).await;
        let renewed = self.renew_move().await;
        begun.and(renewed)?;
        self.renew_settings().await?;
        Ok(Some(0))
    }

    /// Withdraws the items of the days of these erased messages. It spares those that the room has not fetched: they may have
    /// messages from another device, which this one could not deposit again.
    async fn withdraw(&self, erased: &[Key], skipped: Option<Skipped>) -> Result<(), MailError> {
        let store = &self.slot.store;
        let room = self.slot.number;
        let through = match skipped {
            Some(skipped) => skipped.position,
            None => store.cursor(room, self.id).await?.unwrap_or_default(),
        };
        self.renew_move().await?;
        self.renew_settings().await?;
        for keys in erased.chunk_by(|one, other| Day::of(*one) == Day::of(*other)) {
            let Some(day) = keys.first().copied().map(Day::of) else { continue };
            let rest = store.own_mail_of_day(room, day, self.keep_ms).await?;
            match self.deposit_all(rest.clone()).await {
                // Withdrawing makes space for them.
                Err(MailError::Refused(_)) => store.deposit_again(room, rest).await?,
                deposited => deposited?,
            }
            match self.ask(Request::Withdraw { tag: self.tag, key: self.withdrawal_key(day), through }).await {
                Some(Response::Withdrawn) => store.mark_withdrawn(room, keys).await?,
                other => return Err(MailError::of(other)),
            }
        }
        Ok(())
    }

    /// Deposits own messages of one day, given newest first.
    async fn deposit_all(&self, mut keys: Vec<Key>) -> Result<(), MailError> {
        while !keys.is_empty() {
            let messages = self.slot.store.read(self.slot.number, keys.clone(), MAX_GOSSIP).await?;
            let Some((oldest, _)) = messages.last() else { break };
            keys.retain(|key| key < oldest);
            self.deposit(&messages).await?;
        }
        Ok(())
    }

    /// Whether the relay may have a removal, after which the present key must not be used.
    fn awaits_roster(&self) -> bool {
        self.slot.access.team().is_some_and(|team| !self.client.rosters.is_fetched(team))
    }

    fn withdrawal_key(&self, day: Day) -> WithdrawalKey {
        self.client.account.key().withdrawal_key(self.tag, day, None)
    }

    /// Returns the day by which a stored message can be withdrawn. `None` if it is not the user's.
    fn own_day(&self, (key, bytes): &(Key, Vec<u8>)) -> Option<Day> {
        let is_own = Message::decode(bytes).is_ok_and(|message| message.author() == self.client.account.me());
        is_own.then(|| Day::of(*key))
    }

    async fn ask(&self, request: Request) -> Option<Response> {
        self.client.network.ask_relay(self.relay, request).await
    }

    fn roster(&self) -> Option<Roster> {
        let team = self.slot.access.team()?;
        let account = self.client.account.read();
        account.teams.get(team).map(|record| record.roster.clone())
    }

    /// Decrypts an item. Returns `None` if no key fits, or if the roster does not know one of its authors yet.
    ///
    /// Removed members still have a team's older keys, so their later messages are left out.
    fn open(&self, item: &[u8], roster: Option<&Roster>) -> Option<Vec<Message>> {
        let room = &self.slot.id;
        let Some(team) = roster.map(Roster::team) else {
            let content = mailbox_key(room).open(item)?;
            return Message::decode_all(&content).ok();
        };
        let content = team.keys.iter().rev().find_map(|key| key.of_room(room).open(item))?;
        let mut messages = Message::decode_all(&content).ok()?;
        let are_authors_known = messages.iter().all(|message| team.nicks.contains_key(&message.author()));
        let tenure = self.client.account.read().tenure(self.slot.access.lineage.topic, room.topic());
        messages.retain(|message| tenure.covers(team, message.author(), message.time(), message.seq()));
        are_authors_known.then_some(messages)
    }

    /// Imports one page of the mailbox. Returns whether there is more.
    async fn fetch(&self, cursor: u64, is_new_mail: bool, skipped: &mut Option<Skipped>) -> Result<bool, MailError> {
        let after = match *skipped {
            Some(skipped) => skipped.position,
            None => cursor,
        };
        let roster = self.roster();
        let response = self.ask(Request::Fetch { tag: self.tag, after }).await;
        let Some(Response::Page { items, last, more }) = response else { return Err(MailError::of(response)) };
        let opened: Vec<_> = items.iter().filter_map(|item| self.open(item, roster.as_ref())).collect();
        let unopened = items.len() - opened.len();
        // In a team, such an item is no cause for a warning: a later roster may open it.
        if unopened > 0 && roster.is_none() {
            let room = &self.slot.name;
            tracing::warn!(%room, relay = self.place, count = unopened, "items that no member has sealed are ignored");
        }
        if !opened.is_empty() {
            let messages = opened.iter().flatten().map(|message| message.bytes().to_vec()).collect();
            let room = self.client.rooms.handle(self.slot.clone());
            room.import_as(messages, is_new_mail).await?;
        }
        let has_skipped = skipped.is_some() || unopened > 0;
        if has_skipped && let Some(roster) = roster {
            let roster_len = match *skipped {
                Some(skipped) => skipped.roster_len,
                None => roster.entries().len(),
            };
            *skipped = Some(Skipped { roster_len, position: last });
        } else if last != after {
            self.slot.store.advance_cursor(self.slot.number, last).await?;
        }
        Ok(more && last != after)
    }

    /// Deposits one item with waiting messages. Returns whether another round is needed.
    async fn deposit_outbox(&self) -> Result<bool, MailError> {
        let store = &self.slot.store;
        let room = self.slot.number;
        let last_renewal = store.last_renewal(room).await?;
        let is_nick_renewed = store.renew_nick(room).await?;
        // The relay deletes old items, so the user's nick is deposited again once a day, with moves and invitations.
        if is_nick_renewed {
            self.renew_move().await?;
            Box::pin(self.renew_invitations()).await?;
            // Every member does this, so once a week is enough.
            let is_new_week = last_renewal.is_some_and(|(_, last_ms)| last_ms / WEEK_MS != now_ms() / WEEK_MS);
            if is_new_week {
                self.renew_settings().await?;
            }
        }
        let topic = self.slot.id.topic();
        let account = self.client.account.read();
        let waiting = store.outbox(room, Stage::Waiting..=Stage::Waiting, BATCH).await?;
        // Withdrawing comes first, so that an erasure counts as deposited only once its target is gone.
        if !store.withdrawals(room).await?.is_empty() {
            return Ok(false);
        }
        // The store takes keys, and returns messages, in descending order.
        let mut keys: Vec<Key> = waiting.iter().rev().map(|letter| letter.key).collect();
        if keys.is_empty() {
            let is_move_undeposited =
                self.client.plan.borrow().earlier.get(&topic).is_some_and(|earlier| earlier.is_undeposited);
            let has_unposted = account.intents.iter().any(|intent| intent.room().topic == topic);
            if is_move_undeposited && !has_unposted {
                self.client.account.note(AccountInput::Deposited(topic)).await?;
            }
            return Ok(false);
        }
        if self.awaits_roster() {
            return Ok(false);
        }
        let messages = store.read(room, keys.clone(), MAX_GOSSIP).await?;
        if let Some(for_item) = messages.chunk_by(|one, other| self.own_day(one) == self.own_day(other)).next()
            && let Some((oldest, _)) = for_item.last()
        {
            // Older messages do not belong into this item. Newer ones that the store has not returned are gone, and count
            // as done.
            keys.retain(|key| key >= oldest);
            self.deposit(for_item).await?;
        }
        store.mark_deposited(room, &keys).await?;
        // An envelope may have been among them.
        self.client.courier_work.notify_one();
        let may_have_more = keys.len() < waiting.len() || waiting.len() == BATCH;
        // An earlier room needs a round with an empty outbox, to note that its move is deposited.
        Ok(may_have_more || self.slot.access.is_replaced)
    }

    /// Puts the title, the topic and the moves of a team's room into the outbox again, whoever has written them.
    async fn renew_settings(&self) -> Result<(), StoreError> {
        if self.slot.access.team().is_none() || self.slot.access.period.is_some() {
            return Ok(());
        }
        let now = Timestamp::end_of_millis(now_ms());
        let keys = self.slot.store.settings(self.slot.number, now).await?;
        self.slot.store.deposit_again(self.slot.number, keys).await
    }

    /// Puts an earlier room's moves into the outbox again, and the envelopes for those who have not followed. The relay deletes
    /// what is old.
    async fn renew_move(&self) -> Result<(), StoreError> {
        let topic = self.slot.id.topic();
        let plan = self.client.plan.borrow().clone();
        let account = self.client.account.read();
        let Some(earlier) = plan.earlier.get(&topic) else { return Ok(()) };
        let Some(entry) = account.rooms.get(topic) else { return Ok(()) };
        let departed_ms = entry.departure().map_or(0, |departure| departure.at_ms);
        // The envelopes since the move are wanted. A day is added, since another device may have dated them by a slow clock.
        let since = Timestamp::from_millis(departed_ms.saturating_sub(DAY_MS));
        let key = self.client.account.key().clone();
        let awaited = earlier.awaited.clone();
        let conversations = OnceLock::<Vec<_>>::new();
        let is_awaited = move |envelope: &[u8]| {
            let derive = || awaited.iter().filter_map(|author| key.conversation(*author)).collect();
            conversations.get_or_init(derive).iter().any(|conversation| conversation.open(envelope).is_some())
        };
        self.slot.store.renew_move(self.slot.number, since, is_awaited).await
    }

    /// Like [`Self::renew_move`], for the envelopes in a team's room that invite to an unlisted room.
    async fn renew_invitations(&self) -> Result<(), RoomError> {
        if self.slot.access.team().is_none() || self.slot.access.period.is_some() {
            return Ok(());
        }
        let observed = self.client.observer.recent().await?;
        let unanswered = self.client.account.read().unanswered_invitations(&observed);
        let Some(oldest_ms) = unanswered.keys().map(|key| key.time.millis()).min() else { return Ok(()) };
        let since = Timestamp::from_millis(oldest_ms.saturating_sub(DAY_MS));
        let key = self.client.account.key().clone();
        let awaited: BTreeSet<_> = unanswered.values().copied().collect();
        let conversations = OnceLock::<Vec<_>>::new();
        let is_unanswered = move |envelope: &[u8]| {
            let derive = || awaited.iter().filter_map(|author| key.conversation(*author)).collect();
            let content = conversations.get_or_init(derive).iter().find_map(|conversation| conversation.open(envelope));
            let Some(content) = content else { return false };
            let messages = Message::decode_all(&content).unwrap_or_default();
            messages.iter().any(|message| unanswered.contains_key(&message.key()))
        };
        Ok(self.slot.store.renew_move(self.slot.number, since, is_unanswered).await?)
    }

    /// Deposits stored messages, given newest first, as one item. Those of a period are kept until the newest one expires.
    pub(super) async fn deposit(&self, messages: &[(Key, Vec<u8>)]) -> Result<(), MailError> {
        let messages: Vec<_> = messages.iter().filter(|message| !is_stand_in(message)).collect();
        let Some(newest) = messages.first() else { return Ok(()) };
        let lock = self.own_day(newest).map(|day| self.withdrawal_key(day).lock());
        let keep = self.seconds_left(newest.0);
        let has_expired = keep == Some(0);
        if has_expired {
            return Ok(());
        }
        let key = match self.slot.access.team() {
            Some(team) => self.client.rosters.deposit_key(team).await?.of_room(&self.slot.id),
            None => mailbox_key(&self.slot.id),
        };
        let content: Vec<u8> = messages.iter().rev().flat_map(|(_, bytes)| bytes).copied().collect();
        let item = key.seal(&content).and_then(Item::new);
        let item = item.ok_or(RoomError::TooLong { len: content.len(), max: MAX_GOSSIP })?;
        match self.ask(Request::Deposit { tag: self.tag, keep, lock, item }).await {
            Some(Response::Deposited) => Ok(()),
            other => Err(MailError::of(other)),
        }
    }

    /// Returns the time until a message expires, if this is a period.
    fn seconds_left(&self, message: Key) -> Option<u32> {
        let is_period = self.slot.access.period.is_some();
        if !is_period {
            return None;
        }
        let lifetime = self.slot.access.lineage.lifetime?;
        let age_ms = now_ms().saturating_sub(message.time.millis());
        let left_ms = lifetime.millis().saturating_sub(age_ms);
        Some(u32::try_from(left_ms / 1000).unwrap_or(u32::MAX))
    }
}

/// Whether the row of a key has the erasure of its message. That erasure is deposited by its own key.
pub(super) fn is_stand_in((key, bytes): &(Key, Vec<u8>)) -> bool {
    Message::decode(bytes).is_ok_and(|message| message.key() != *key)
}
