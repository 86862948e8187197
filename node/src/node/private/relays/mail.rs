//! One room's exchange with a relay's mailbox.
//!
//! The invariant: progress is noted only after the other side has the messages on disk. A kill in between repeats them, and a
//! set takes each once. What is fetched is an import, and is checked as one.

use std::{
    sync::{Arc, OnceLock},
    time::{Duration, Instant},
};

use distchat_crdt::{
    Key, Message, Timestamp,
    relay::{RelayAddress, Tag, mailbox_key},
    sync::MAX_GOSSIP,
    team::Roster,
};
use libp2p::PeerId;
use thiserror::Error;

use super::rosters;
use crate::{
    account::{DAY_MS, Input},
    model::error::RoomError,
    net::relay::{
        LinkStatus, peer_id,
        wire::{Item, Refusal, Request, Response},
    },
    node::Node,
    room::Slot,
    store::{Stage, StoreError},
    util::time::now_ms,
};

/// How many messages of the outbox are deposited in one round.
const BATCH: usize = 256;
/// The pause after a failure.
pub(super) const RETRY: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub(super) enum Failure {
    #[error("it does not answer")]
    Silent,
    #[error(transparent)]
    Refused(Refusal),
    #[error(transparent)]
    Room(#[from] RoomError),
}

impl Failure {
    /// The link and the room report their own trouble.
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

impl From<StoreError> for Failure {
    fn from(error: StoreError) -> Self {
        Self::Room(error.into())
    }
}

/// What the last exchange with a mailbox came to.
#[derive(Clone, Default)]
pub(super) struct Progress {
    /// The tag's [number](LinkStatus::mail), if it was fetched to the end.
    pub(super) fetched: Option<u64>,
    pub(super) has_more: bool,
    pub(super) failure: Option<Failure>,
    /// When and why a deposit was refused. It is not sent again for each message that comes.
    refused: Option<(Instant, Refusal)>,
    skipped: Option<Skipped>,
}

/// A team's room has fetched past an item that a later roster may open. The stored cursor stays before that.
#[derive(Clone, Copy)]
struct Skipped {
    /// How many entries the roster had.
    entries: usize,
    position: u64,
}

pub(super) struct Mailbox {
    node: Node,
    pub(super) slot: Arc<Slot>,
    pub(super) tag: Tag,
    pub(super) place: String,
    relay: PeerId,
    pub(super) id: u64,
    number: Option<u64>,
}

impl Mailbox {
    /// Returns `None` unless the relay serves this node.
    pub(super) fn new(node: &Node, slot: Arc<Slot>, address: &RelayAddress, link: &LinkStatus) -> Option<Self> {
        let ((_, id), relay) = (link.welcome?, peer_id(address)?);
        let (tag, place) = (Tag::of(&slot.id), address.place());
        Some(Self { node: node.clone(), tag, slot, place, relay, id, number: link.mail.get(&tag).copied() })
    }

    /// Fetches a page and deposits an item. `always` fetches also if the relay has told of nothing new.
    pub(super) async fn exchange(&self, before: &Progress, always: bool) -> Progress {
        let (store, room) = (&self.slot.store, self.slot.number);
        let mut skipped = before.skipped.filter(|it| Some(it.entries) == self.roster().map(|it| it.entries().len()));
        let always = always || skipped.is_some() != before.skipped.is_some();
        let after = match store.cursor(room, self.id).await {
            Ok(None) => store.begin_mailbox(room, self.id).await.and(self.renew_move().await).map(|()| Some(0)),
            known => known.map(|after| after.filter(|_| always || self.number != before.fetched)),
        };
        let mut refused = before.refused.filter(|(at, _)| at.elapsed() < RETRY);
        let fetching = async {
            let Some(after) = after? else { return Ok(false) };
            self.fetch(after, after > 0 && !before.has_more, &mut skipped).await
        };
        let depositing = async {
            let Some((_, refusal)) = refused else { return self.deposit_outbox().await };
            Err(Failure::Refused(refusal))
        };
        let (fetching, depositing) = tokio::join!(fetching, depositing);
        if let Err(Failure::Refused(refusal @ (Refusal::Stored | Refusal::StoredPerTag))) = depositing {
            refused.get_or_insert((Instant::now(), refusal));
        }
        Progress {
            fetched: self.number.filter(|_| fetching == Ok(false)),
            has_more: fetching == Ok(true) || depositing == Ok(true),
            failure: depositing.and(fetching).err(),
            refused,
            skipped,
        }
    }

    async fn ask(&self, request: Request) -> Option<Response> {
        self.node.0.shared.network.ask_relay(self.relay, request).await
    }

    fn roster(&self) -> Option<Roster> {
        Some(self.node.0.account.read().teams.get(self.slot.access.team()?)?.roster.clone())
    }

    /// The removed still have the older keys of a team, so what they deposit is left out.
    fn open(&self, item: &[u8], roster: Option<&Roster>) -> Option<Vec<Message>> {
        let room = &self.slot.id;
        let Some(team) = roster.map(Roster::team) else {
            return Message::decode_all(&mailbox_key(room).open(item)?).ok();
        };
        let mut messages =
            Message::decode_all(&team.keys.iter().rev().find_map(|key| key.of_room(room).open(item))?).ok()?;
        let are_known = messages.iter().all(|it| team.nicks.contains_key(&it.author()));
        messages.retain(|it| team.vouches_for(room.topic(), it.author(), it.time(), it.seq()));
        are_known.then_some(messages)
    }

    async fn fetch(&self, cursor: u64, is_new_mail: bool, skipped: &mut Option<Skipped>) -> Result<bool, Failure> {
        let (after, roster) = (skipped.map_or(cursor, |it| it.position), self.roster());
        let (items, last, more) = match self.ask(Request::Fetch { tag: self.tag, after }).await {
            Some(Response::Page { items, last, more }) => (items, last, more),
            other => return Err(Failure::of(other)),
        };
        let opened: Vec<_> = items.iter().filter_map(|item| self.open(item, roster.as_ref())).collect();
        if opened.len() < items.len() && roster.is_none() {
            let (room, count) = (&self.slot.name, items.len() - opened.len());
            tracing::warn!(%room, relay = self.place, count, "items that no member has sealed are ignored");
        }
        if !opened.is_empty() {
            let messages = opened.iter().flatten().map(|message| message.bytes().to_vec()).collect();
            self.node.0.handle(self.slot.clone()).import_as(messages, is_new_mail).await?;
        }
        if let Some(roster) = roster.filter(|_| skipped.is_some() || opened.len() < items.len()) {
            skipped.get_or_insert(Skipped { entries: roster.entries().len(), position: last }).position = last;
        } else if last != after {
            self.slot.store.advance_cursor(self.slot.number, last).await?;
        }
        Ok(more && last != after)
    }

    async fn deposit_outbox(&self) -> Result<bool, Failure> {
        let (store, room) = (&self.slot.store, self.slot.number);
        if store.renew_nick(room).await? {
            self.renew_move().await?;
        }
        let (topic, account) = (self.slot.id.topic(), self.node.0.account.read());
        let waiting = store.outbox(room, Stage::Waiting..=Stage::Waiting, BATCH).await?;
        let mut keys: Vec<Key> = waiting.iter().rev().map(|letter| letter.key).collect();
        if keys.is_empty() {
            let is_awaited = self.node.0.shared.plan().earlier.get(&topic).is_some_and(|it| it.is_undeposited);
            if is_awaited && account.intents.iter().all(|intent| intent.room().topic != topic) {
                self.node.0.account.note(Input::Deposited(topic)).await?;
            }
            return Ok(false);
        }
        if self.slot.access.team().is_some_and(|team| !rosters::is_fetched(&self.node, team)) {
            return Ok(false);
        }
        let messages = store.read(room, keys.clone(), MAX_GOSSIP).await?;
        if let Some(((newest, _), (oldest, _))) = messages.first().zip(messages.last()) {
            // Those that were skipped are not in the history any more.
            keys.retain(|key| key >= oldest);
            let bytes: Vec<u8> = messages.iter().rev().flat_map(|(_, bytes)| bytes).copied().collect();
            self.deposit(&bytes, *newest).await?;
        }
        store.mark_deposited(room, &keys).await?;
        // An envelope may have been among them.
        self.node.0.shared.mail.notify_one();
        Ok(keys.len() < waiting.len() || waiting.len() == BATCH || self.slot.access.is_replaced)
    }

    /// Puts an earlier room's moves into the outbox again, and the envelopes for those who have not followed. The relay deletes
    /// what is old.
    async fn renew_move(&self) -> Result<(), StoreError> {
        let (inner, topic) = (&self.node.0, self.slot.id.topic());
        let (plan, account) = (inner.shared.plan(), inner.account.read());
        let Some((earlier, entry)) = plan.earlier.get(&topic).zip(account.rooms.get(topic)) else { return Ok(()) };
        // Another device's clock may be behind.
        let since = Timestamp::from_millis(entry.departure().map_or(0, |it| it.at_ms).saturating_sub(DAY_MS));
        let (key, awaited, keys) = (inner.account.key.clone(), earlier.awaited.clone(), OnceLock::new());
        let is_awaited = move |envelope: &[u8]| {
            let keys = keys.get_or_init(|| Vec::from_iter(awaited.iter().filter_map(|it| key.conversation(*it))));
            keys.iter().any(|conversation| conversation.open(envelope).is_some())
        };
        self.slot.store.renew_move(self.slot.number, since, is_awaited).await
    }

    /// Deposits concatenated messages. Those of a period are kept until the `newest` one expires.
    pub(super) async fn deposit(&self, messages: &[u8], newest: Key) -> Result<(), Failure> {
        let lifetime = self.slot.access.period.and(self.slot.access.lineage.lifetime);
        let age_ms = now_ms().saturating_sub(newest.time.millis());
        let keep = lifetime.map(|it| (it.millis().saturating_sub(age_ms) / 1000).try_into().unwrap_or(u32::MAX));
        if keep == Some(0) {
            return Ok(());
        }
        let key = match self.slot.access.team() {
            Some(team) => rosters::deposit_key(&self.node, team).await?.of_room(&self.slot.id),
            None => mailbox_key(&self.slot.id),
        };
        let item = key.seal(messages).and_then(Item::new);
        let item = item.ok_or(RoomError::TooLong { len: messages.len(), max: MAX_GOSSIP })?;
        match self.ask(Request::Deposit { tag: self.tag, keep, item }).await {
            Some(Response::Deposited) => Ok(()),
            other => Err(Failure::of(other)),
        }
    }
}
