//! One exchange with the mailbox of the user's devices.
//!
//! An item holds the key of a conversation's other author, and then that conversation's messages of one day. When
//! either author erases a message, what is left of its day is deposited again, and the earlier items of that day are withdrawn.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{
    AuthorId, Key, Message, kind,
    relay::Tag,
    sync::{GossipKey, MAX_GOSSIP},
};
use libp2p::PeerId;
use tokio::time::Instant;

use super::cursors::Cursor;
use crate::{
    account::DAY_MS,
    model::{day::Day, error::RoomError, private::PrivateError},
    net::{
        Network,
        relay::wire::{Item, Request, Response},
    },
    node::author_key::AuthorKey,
    node::private::{
        Conversations,
        relays::mail::{MailError, RETRY, is_stand_in},
    },
    room::Slot,
    store::arrivals::{Logged, Position},
    util::time::now_ms,
};

/// How many messages of one conversation are deposited in a round.
const BATCH: usize = 256;
/// Older messages are not deposited. A device that was linked since has copied them.
const RECENT_MS: u64 = 30 * DAY_MS;
const AUTHOR_LEN: usize = 32;

/// How far this run of the node has come with one mailbox.
#[derive(Default)]
pub(super) struct Progress {
    cursor: Cursor,
    /// The position after which to fetch. The cursor stays behind it once an item could not be imported, so that the
    /// next run tries again.
    read_to: u64,
    /// Whether the mailbox was fetched to its end while the tag had `fetched_version`.
    is_fetched: bool,
    fetched_version: Option<u64>,
    /// What this device has deposited, and not fetched back yet.
    just_deposited: BTreeSet<Key>,
    /// When the relay last refused a deposit, and why.
    refused: Option<(Instant, MailError)>,
    /// The messages that have come from the mailbox, until the cursor has passed them in their logs.
    from_mailbox: BTreeSet<Key>,
    /// The state of the conversations when the cursor last reached the ends of all logs.
    caught_up_with: Option<LogsState>,
}

/// Changes whenever a log may have grown.
#[derive(PartialEq)]
struct LogsState {
    commits: u64,
    colleagues: Vec<AuthorId>,
}

impl From<Cursor> for Progress {
    fn from(cursor: Cursor) -> Self {
        Self { read_to: cursor.fetched, cursor, ..Self::default() }
    }
}

impl Progress {
    /// Returns the cursor if it can be saved. Until it has passed what was fetched, the next run would deposit that again.
    pub(super) fn settled_cursor(&self) -> Option<&Cursor> {
        self.caught_up_with.is_some().then_some(&self.cursor)
    }
}

pub(super) struct DeviceMailbox<'a> {
    pub(super) network: &'a Network,
    pub(super) conversations: &'a Conversations,
    pub(super) me: AuthorId,
    pub(super) author_key: &'a AuthorKey,
    /// The cursor passes over earlier messages.
    pub(super) deposits_since_ms: u64,
    /// A node that is shutting down imports nothing.
    pub(super) is_stopping: bool,
    pub(super) relay: PeerId,
    pub(super) id: u64,
    /// Changes whenever the mailbox may have new items.
    pub(super) version: Option<u64>,
    pub(super) tag: Tag,
    pub(super) key: GossipKey,
}

impl DeviceMailbox<'_> {
    /// Begins anew if the progress is that of another mailbox: the relay has lost its data, or the team has another.
    pub(super) fn adopt(&self, progress: &mut Progress) {
        if progress.cursor.mailbox != self.id {
            *progress = Cursor::at_start_of(self.id).into();
        }
    }

    /// Imports one page, if there may be one. Returns whether there is more.
    pub(super) async fn fetch(&self, progress: &mut Progress, always: bool) -> Result<bool, MailError> {
        let has_news = !progress.is_fetched || progress.fetched_version != self.version;
        let has_own_items = !progress.just_deposited.is_empty();
        let is_wanted = if self.is_stopping { has_own_items } else { always || has_news };
        if !is_wanted {
            return Ok(false);
        }
        progress.is_fetched = false;
        let after = progress.read_to;
        let response = self.network.ask_relay(self.relay, Request::Fetch { tag: self.tag, after }).await;
        let Some(Response::Page { items, last, more }) = response else { return Err(MailError::of(response)) };
        let has_earlier_page_failed = progress.cursor.fetched != after;
        let mut has_page_failed = false;
        for item in items.iter() {
            let Some((colleague, messages)) = self.open(item) else {
                tracing::warn!("an item that no device of the user has sealed is ignored");
                continue;
            };
            // The cursor passes the device's own items at once, or they would bring back what the user forgets.
            if messages.iter().all(|message| progress.just_deposited.contains(&message.key())) {
                continue;
            }
            if self.is_stopping {
                progress.just_deposited.clear();
                return Ok(false);
            }
            progress.caught_up_with = None;
            progress.from_mailbox.extend(messages.iter().map(Message::key));
            if let Err(error) = self.import(colleague, &messages).await {
                tracing::warn!(%error, "direct messages from another device wait for the next start");
                has_page_failed = true;
            }
        }
        progress.read_to = last;
        if !has_earlier_page_failed && !has_page_failed {
            progress.cursor.fetched = last;
        }
        let has_more = more && last != after;
        if !has_more {
            progress.is_fetched = true;
            progress.fetched_version = self.version;
            progress.just_deposited.clear();
        }
        Ok(has_more)
    }

    fn open(&self, item: &[u8]) -> Option<(AuthorId, Vec<Message>)> {
        let content = self.key.open(item)?;
        let (author, messages) = content.split_first_chunk::<AUTHOR_LEN>()?;
        let colleague = AuthorId(*author);
        let is_own_room = colleague == self.me;
        if is_own_room {
            return None;
        }
        Some((colleague, Message::decode_all(messages).ok()?))
    }

    /// As with an envelope, a new conversation begins, and a block holds.
    async fn import(&self, colleague: AuthorId, messages: &[Message]) -> Result<(), PrivateError> {
        let room = match self.conversations.admit(colleague).await {
            Err(PrivateError::Blocked(_)) => return Ok(()),
            admitted => admitted?,
        };
        room.import(messages.iter().map(|message| message.bytes().to_vec()).collect()).await?;
        Ok(())
    }

    /// Deposits a part of what these conversations have gained. Returns whether there is more.
    pub(super) async fn deposit(
        &self,
        progress: &mut Progress,
        conversations: Vec<Arc<Slot>>,
        commits: u64,
    ) -> Result<bool, MailError> {
        if let Some((at, refusal)) = &progress.refused
            && at.elapsed() < RETRY
        {
            return Err(refusal.clone());
        }
        let colleagues = conversations.iter().filter_map(|slot| slot.access.partner()).collect();
        let logs = LogsState { commits, colleagues };
        if progress.caught_up_with.as_ref() == Some(&logs) {
            return Ok(false);
        }
        let mut has_more = false;
        for slot in &conversations {
            let Some(colleague) = slot.access.partner() else { continue };
            let after = progress.cursor.deposited(colleague);
            let since_ms = now_ms().saturating_sub(RECENT_MS).max(self.deposits_since_ms);
            let is_recent = move |key: &Key| key.time.millis() >= since_ms;
            let recent =
                move |message: &Logged<'_>| is_recent(&message.key).then(|| (message.key, erased_day(message)));
            let Some(stretch) = slot.store.arrivals(slot.number, after, BATCH, recent).await? else {
                // The conversation was forgotten or repaired, and has a new log.
                progress.cursor.set_deposited(colleague, Position::default());
                return Ok(true);
            };
            let mut keys = BTreeSet::new();
            let mut erased_days = BTreeSet::new();
            for (_, (key, erased_day)) in stretch.chosen {
                if !progress.from_mailbox.contains(&key) {
                    keys.insert(key);
                }
                erased_days.extend(erased_day);
            }
            for day in &erased_days {
                keys.extend(slot.store.keys_of_day(slot.number, *day).await?.into_iter().filter(is_recent));
            }
            let deposited = self.deposit_messages(slot, colleague, &keys).await;
            if let Err(refusal @ MailError::Refused(_)) = &deposited {
                progress.refused = Some((Instant::now(), refusal.clone()));
            }
            // After a refusal, withdrawing makes space for the next attempt.
            if matches!(deposited, Ok(()) | Err(MailError::Refused(_))) {
                for day in erased_days {
                    self.withdraw(colleague, day, progress.cursor.fetched).await?;
                }
            }
            deposited?;
            if !keys.is_empty() {
                progress.is_fetched = false;
            }
            progress.just_deposited.extend(keys);
            progress.cursor.set_deposited(colleague, stretch.end);
            has_more |= stretch.has_more;
        }
        if !has_more {
            progress.from_mailbox.clear();
            progress.caught_up_with = Some(logs);
        }
        let must_fetch_own_items = !progress.just_deposited.is_empty();
        Ok(has_more || must_fetch_own_items)
    }

    /// Withdraws a conversation's items of a day, as far as this device has imported them, and so can deposit the rest again.
    async fn withdraw(&self, colleague: AuthorId, day: Day, through: u64) -> Result<(), MailError> {
        let key = self.author_key.withdrawal_key(self.tag, day, Some(colleague));
        match self.network.ask_relay(self.relay, Request::Withdraw { tag: self.tag, key, through }).await {
            Some(Response::Withdrawn) => Ok(()),
            other => Err(MailError::of(other)),
        }
    }

    async fn deposit_messages(&self, slot: &Slot, colleague: AuthorId, keys: &BTreeSet<Key>) -> Result<(), MailError> {
        // The store takes keys, and returns messages, in descending order.
        let mut keys: Vec<Key> = keys.iter().rev().copied().collect();
        while let Some(day) = keys.first().copied().map(Day::of) {
            let of_day: Vec<Key> = keys.iter().copied().take_while(|key| Day::of(*key) == day).collect();
            let mut messages = slot.store.read(slot.number, of_day, MAX_GOSSIP - AUTHOR_LEN).await?;
            match messages.last() {
                Some((oldest, _)) => keys.retain(|key| key < oldest),
                None => keys.retain(|key| Day::of(*key) < day),
            }
            messages.retain(|message| !is_stand_in(message));
            if !messages.is_empty() {
                self.deposit_item(colleague, day, &messages).await?;
            }
        }
        Ok(())
    }

    async fn deposit_item(&self, colleague: AuthorId, day: Day, messages: &[(Key, Vec<u8>)]) -> Result<(), MailError> {
        let mut content = colleague.0.to_vec();
        content.extend(messages.iter().rev().flat_map(|(_, bytes)| bytes));
        let item = self.key.seal(&content).and_then(Item::new);
        let item = item.ok_or(RoomError::TooLong { len: content.len(), max: MAX_GOSSIP })?;
        let lock = Some(self.author_key.withdrawal_key(self.tag, day, Some(colleague)).lock());
        match self.network.ask_relay(self.relay, Request::Deposit { tag: self.tag, keep: None, lock, item }).await {
            Some(Response::Deposited) => Ok(()),
            other => Err(MailError::of(other)),
        }
    }
}

/// Returns the day of the target, if the message is an erasure.
fn erased_day(message: &Logged<'_>) -> Option<Day> {
    let target = message.body.first_chunk().filter(|_| message.kind == kind::ERASURE)?;
    Some(Day::of(Key::from_bytes(target)))
}
