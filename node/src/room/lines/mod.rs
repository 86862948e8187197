//! The lines of a room.
//!
//! The [`reader`] folds stored messages into lines, with the names of the [`view`]. The [`feed`] follows the room's commits,
//! and reports how the lines change. Both take what a kind means from [`crate::model::kinds`]. A [`span`] reads a room that has
//! several parts.

mod attachments;
mod attention;
pub(super) mod cuts;
pub(super) mod feed;
mod folds;
pub(super) mod hidden;
pub(super) mod late;
mod missed;
pub(super) mod reader;
pub(super) mod span;
pub(super) mod team;
mod threads;
pub(super) mod unlisted;
pub(super) mod view;

use std::sync::Arc;

use distchat_crdt::{Key, RoomName, Topic};
use futures::{
    StreamExt,
    future::{BoxFuture, ready},
};

use self::span::Span;
use super::{Room, RoomCommand, Slot};
use crate::{
    model::{
        error::RoomError,
        event::{Receipt, RoomState, RoomTopic},
        line::{Change, Delivery, Line, Page},
        private::{Move, Standing},
        update::{Subscription, Update},
    },
    store::Stage,
};

/// A room's way back to the node, which this module must not import.
pub(crate) trait Overlay: Send + Sync {
    /// Adds to a line what no message says: whether its author is muted, and how much of its file is here.
    fn apply(&self, room: &Slot, line: &mut Line);

    /// Returns the open rooms that show lines of this one, as an earlier room.
    fn successors(&self, room: Topic) -> Vec<Arc<Slot>>;

    /// Keeps a conversation off the user's list for as long as it has this many messages.
    fn keep_hidden(&self, conversation: &Slot, messages: u64);

    /// Saves an input in the account, such as the revocations that an import names. Open rooms are not
    /// updated, so the input must not be one that changes them.
    fn note(&self, input: crate::account::AccountInput) -> BoxFuture<'_, Result<(), RoomError>>;

    /// Returns the open room with this full name, once the rooms that are being opened or closed are done.
    fn open_slot<'a>(&'a self, full_name: &'a RoomName) -> BoxFuture<'a, Option<Arc<Slot>>>;

    /// See [`crate::Node::moves`].
    fn moves(&self) -> BoxFuture<'_, Result<Vec<Move>, RoomError>>;

    /// Exchanges mail with a room's relay. Returns whether it has one, and has just read its mailbox to the end.
    fn fetch_mail<'a>(&'a self, room: &'a RoomName) -> BoxFuture<'a, bool>;
}

/// Whether a read includes the lines from before the room's last move.
#[derive(Clone, Copy, PartialEq, Eq)]
enum EarlierRooms {
    Included,
    Excluded,
}

/// How much is folded into lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Detail {
    /// Only edits, retractions and hides.
    Bare,
    /// All but the number of replies, which takes a walk through the whole thread.
    Uncounted,
    Full,
}

impl Room {
    /// Reads lines, in the transcript's order. A successor also has those of its [earlier](Line::earlier) rooms.
    /// Only [`Page::These`] sets their [delivery](Line::delivery).
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Node, Page, Post};
    ///
    /// # let node = Node::builder().memory(true).offline(true).start().await?;
    /// # let room = node.open_room(&"general".parse()?).await?;
    /// for text in ["one", "two", "three"] {
    ///     room.post(&Post::text(text)).await?;
    /// }
    /// let newest = room.lines(Page::Newest(2)).await?;
    /// let earlier = room.lines(Page::Before(newest[0].key, 2)).await?;
    /// assert_eq!((earlier[0].body.text(), newest[0].body.text()), ("one", "two"));
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the room has failed or was left, or the history cannot be read.
    pub async fn lines(&self, page: Page) -> Result<Vec<Line>, RoomError> {
        let lines = self.read_parts(&page, Detail::Full, EarlierRooms::Included).await?;
        self.with_delivery(&page, lines).await
    }

    /// Like [`Room::lines`], without those of earlier rooms.
    ///
    /// # Errors
    /// As for [`Room::lines`].
    pub async fn lines_since_move(&self, page: Page) -> Result<Vec<Line>, RoomError> {
        let lines = self.read_lines(&page, Detail::Full).await?;
        self.with_delivery(&page, lines).await
    }

    async fn with_delivery(&self, page: &Page, mut lines: Vec<Line>) -> Result<Vec<Line>, RoomError> {
        // Receipts cost requests to peers, so they are only for lines that the caller has named.
        if !matches!(page, Page::These(_)) {
            return Ok(lines);
        }
        // Whoever lacks the last change of a line does not have it as it is shown.
        let latest_message = |line: &Line| line.revision.unwrap_or(line.key);
        let own: Vec<Key> = lines.iter().filter(|line| line.own).map(latest_message).collect();
        if own.is_empty() {
            return Ok(lines);
        }

        let receipts = self.receipts(&own).await?;
        let mut carried = self.carried().await?;
        carried.extend(self.deposited(&own).await?);
        for (line, receipt) in lines.iter_mut().filter(|line| line.own).zip(receipts) {
            line.delivery = Some(match receipt {
                Some(Receipt { on, .. }) if on.is_empty() && carried.contains(&latest_message(line)) => {
                    Delivery::Carried
                }
                // It was posted before the node started, and any receipts from then are forgotten.
                Some(Receipt { on, said_before: true, .. }) if on.is_empty() => Delivery::Unknown,
                Some(Receipt { on, of, .. }) => Delivery::Stored { on: on.len(), of },
                None => Delivery::Unknown,
            });
        }
        Ok(lines)
    }

    /// Returns a stream of the changes of this room's lines from now on. It ends when the room is left.
    ///
    /// To show a room, subscribe first and then read its [lines](Room::lines), so that none is missed. A line may then come
    /// both ways: recognise it by its key.
    pub fn subscribe(&self) -> Subscription<Change> {
        let slot = self.slot.clone();
        let name = self.name().clone();
        let is_open = move || *slot.state.borrow() != RoomState::Left;
        let updates = self.shared.events.subscribe_to_lines();
        if !is_open() {
            return Subscription::new(futures::stream::empty());
        }
        let until_left = updates.take_while(move |update| {
            let may_be_left = match update {
                Update::Room { room, state: RoomState::Left, .. } => *room == name,
                // The event that the room was left may be among the missed ones.
                Update::Lagged { .. } => true,
                _ => false,
            };
            ready(!may_be_left || is_open())
        });
        let name = self.name().clone();
        Subscription::new(until_left.filter_map(move |update| {
            ready(match update {
                Update::Line { room, change } if room == name => Some(change),
                Update::Lagged { .. } => Some(Change::Reload),
                _ => None,
            })
        }))
    }

    /// Returns the room's current topic, if anybody has set one. Its text is empty if the topic was removed.
    ///
    /// # Errors
    /// As for [`Room::lines`].
    pub async fn topic(&self) -> Result<Option<RoomTopic>, RoomError> {
        let horizon = self.info().horizon;
        let mut topics = Vec::new();
        for slot in self.message_slots()? {
            let Some(topic) = slot.store.topic(slot.number, horizon).await? else { continue };
            if slot.access.admits(&topic.author) && topic.key > slot.access.expired_through() {
                topics.push(topic);
            }
        }
        Ok(topics.into_iter().max_by_key(|topic| topic.key))
    }

    pub(crate) async fn read_lines(&self, page: &Page, detail: Detail) -> Result<Vec<Line>, RoomError> {
        self.read_parts(page, detail, EarlierRooms::Excluded).await
    }

    /// Waits until [`Room::info`] has the user's name, which a room that is being opened lacks for a moment.
    pub(crate) async fn await_names(&self) -> Result<(), RoomError> {
        if self.slot.is_awake() && self.info().nick.is_none() {
            // An empty read, which the room answers only once it has read the names.
            self.call(|reply| RoomCommand::Lines { page: Page::Newest(0), detail: Detail::Bare, reply }).await?;
        }
        Ok(())
    }

    /// Like [`Page::These`], without asking peers for receipts.
    pub(crate) async fn lines_at(&self, keys: Vec<Key>) -> Result<Vec<Line>, RoomError> {
        if keys.is_empty() {
            Ok(Vec::new())
        } else {
            self.read_parts(&Page::These(keys), Detail::Full, EarlierRooms::Included).await
        }
    }

    async fn read_parts(&self, page: &Page, detail: Detail, earlier: EarlierRooms) -> Result<Vec<Line>, RoomError> {
        let with_earlier = earlier == EarlierRooms::Included;
        let lineage = &self.slot.access.lineage;
        let forgets = lineage.lifetime.is_some();
        // The slot of a room that forgets is its anchor, which has no lines.
        let slot_lines = if forgets {
            Vec::new()
        } else {
            self.call(|reply| RoomCommand::Lines { page: page.clone(), detail, reply }).await?
        };
        let needs_other_parts = forgets || (with_earlier && !lineage.earlier.is_empty());
        if !needs_other_parts {
            return Ok(slot_lines);
        }
        loop {
            let span = self.span().await?;
            let span = if with_earlier { span } else { span.without_earlier_rooms() };
            match Box::pin(span.page(page, detail, slot_lines.clone())).await {
                // A period was erased during the read, so the remaining ones are read again.
                Err(_) if span.is_outdated() => {}
                lines => return Ok(lines?),
            }
        }
    }

    pub(crate) async fn span(&self) -> Result<Span<'_>, RoomError> {
        self.check_usable()?;
        Ok(Box::pin(Span::of(&self.slot, &self.shared, self.info().horizon)).await?)
    }

    /// Returns the own messages that another node carries in an envelope.
    pub(crate) async fn carried(&self) -> Result<Vec<Key>, RoomError> {
        let letters = self.shared.store.outbox(self.slot.number, Stage::Carried..=Stage::Carried, usize::MAX).await?;
        Ok(letters.into_iter().map(|letter| letter.key).collect())
    }

    /// Whether an own message is neither confirmed, nor carried by another node.
    pub(crate) async fn has_uncarried(&self) -> Result<bool, RoomError> {
        let letters = self.shared.store.outbox(self.slot.number, Stage::Waiting..=Stage::Sealed, 1).await?;
        Ok(!letters.is_empty())
    }

    /// Returns those of these own messages that are *deposited*: the room's relay has them.
    async fn deposited(&self, own: &[Key]) -> Result<Vec<Key>, RoomError> {
        if !self.name().is_private() {
            return Ok(Vec::new());
        }
        // Each period has an outbox of its own, and reports the keys of other periods as deposited. So all must agree.
        let mut keys = own.to_vec();
        for slot in self.message_slots()? {
            let are_deposited = slot.store.are_deposited(slot.number, keys.clone()).await?;
            let answers = keys.into_iter().zip(are_deposited);
            keys = answers.filter(|(_, is_deposited)| *is_deposited).map(|(key, _)| key).collect();
        }
        Ok(keys)
    }

    /// Whether the user has accepted this conversation. Replying to a contact request accepts it, but the account learns
    /// that later. So a reply among the undelivered messages counts, too.
    pub(crate) async fn is_accepted(&self) -> Result<bool, RoomError> {
        let standing = || self.slot.access.standing();
        let is_answered =
            standing() == Standing::Request && self.shared.store.has_written_letter(self.slot.number).await?;
        // The standing is read again, because it may have changed during the query.
        Ok(is_answered || standing() == Standing::Accepted)
    }
}
