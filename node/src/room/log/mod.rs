//! An application's own data in a room: as [records](Record) of bytes, and as a [`Log`] of its own type.

mod catch_up;
mod follower;
#[cfg(test)]
mod tests;

use std::{
    fmt,
    marker::PhantomData,
    sync::{Arc, Mutex, PoisonError},
};

use distchat_crdt::{AuthorId, Key, RoomName};
use futures::{StreamExt, stream};
use serde::{Serialize, de::DeserializeOwned};

use self::follower::Follower;
use super::{Room, RoomPart, Slot, lines::team::RosterView};
use crate::{
    account::successors::HAS_SUCCESSOR,
    model::{
        error::RoomError,
        kinds,
        post::{Post, Record},
        private::Move,
        update::Subscription,
    },
    store::StoredMessage,
    util::time::now_ms,
};

/// A replicated log of values of type `T`, in the same order on every node. [`Room::log`] makes one. Cloning is cheap.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// use distchat_node::LogItem;
///
/// # let node = distchat_node::Node::builder().memory(true).offline(true).start().await?;
/// # let room = node.open_room(&"till".parse()?).await?;
/// let payments = room.log::<u32>(1);
/// payments.append(&20).await?;
/// payments.append(&22).await?;
///
/// let mut items = payments.follow();
/// let mut total = 0;
/// while let Some(item) = items.next().await {
///     match item? {
///         LogItem::Record { value, .. } => total += value,
///         LogItem::Reset => total = 0,
///         LogItem::Current => break,
///         _ => {}
///     }
/// }
/// assert_eq!(total, 42);
/// # node.shutdown().await;
/// # Ok(())
/// # }
/// ```
pub struct Log<T> {
    room: Room,
    kind: u16,
    value: PhantomData<fn(T) -> T>,
}

/// What [`Log::follow`] reports. The last three come only after [`Current`](Self::Current).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum LogItem<T> {
    /// The next record in the room's order.
    #[non_exhaustive]
    Record {
        /// Its place in that order.
        key: Key,
        /// Who has appended it.
        author: AuthorId,
        /// What they have appended.
        value: T,
    },
    /// The next record is no `T`. It may be from another version of the program, or from another program.
    Unreadable(Record),
    /// Forget all records so far: they follow again, from the first. That is needed when one has arrived late or expired, or
    /// members have changed. It also comes in doubt, as after the reader has fallen far behind.
    Reset,
    /// The stored records have all been reported, for now. This is the time to show or use the state.
    Current,
    /// A member has gone on in a new room. Any member can say so, even one who is being removed: check [who](Move::by), before you
    /// accept [the invitation](Move::invitation). That needs [`crate::Builder::conversations`], and this item comes again with it.
    /// In a team there is no invitation, and the mover is told, too: open the [fresh room](Move::fresh_room).
    Moved(Box<Move>),
    /// This node has gone on in a new room. The records stay behind, so open that room, and append the state there.
    #[non_exhaustive]
    Replaced {
        /// The new room's name, which is usually the one that this room had.
        successor: RoomName,
    },
    /// This room has replaced one whose records are still on this node. If the state is missing after [`Room::catch_up`], follow
    /// the log there.
    #[non_exhaustive]
    Continued {
        /// That room's name.
        earlier: RoomName,
    },
}

impl<T> Clone for Log<T> {
    fn clone(&self) -> Self {
        self.room.log(self.kind)
    }
}

impl<T> fmt::Debug for Log<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Log").field("room", self.room.name()).field("kind", &self.kind).finish()
    }
}

impl<T: Serialize + DeserializeOwned> Log<T> {
    /// Appends a value, and returns its place once it is on this node's disk. No other node need be online.
    ///
    /// # Errors
    /// As for [`Room::post`], and [`RoomError::Store`] if the value cannot be encoded as CBOR and read back.
    pub async fn append(&self, value: &T) -> Result<Key, RoomError> {
        let body = encode(value).map_err(RoomError::Store)?;
        match self.room.post(&Post::Record { kind: self.kind, body }).await {
            Ok(posted) => Ok(posted.key),
            // The room's name may be the successor's by now, which is open.
            Err(RoomError::Left(room)) if self.room.successor().is_some() => {
                Err(RoomError::Paused { room, why: HAS_SUCCESSOR.to_owned() })
            }
            Err(error) => Err(error),
        }
    }
}

/// Some types write what they cannot read, such as an address inside an internally tagged enum.
fn encode<T: Serialize + DeserializeOwned>(value: &T) -> Result<Vec<u8>, String> {
    let mut body = Vec::new();
    ciborium::into_writer(value, &mut body).map_err(|error| format!("the value cannot be encoded: {error}"))?;
    let read_back = ciborium::from_reader::<T, _>(body.as_slice());
    read_back.map_err(|error| format!("the value's type cannot read it back from CBOR: {error}"))?;
    Ok(body)
}

impl<T: DeserializeOwned + Send + 'static> Log<T> {
    /// Returns a stream of the stored records in order, and then of new ones. It misses none, however slowly it is read.
    ///
    /// The stream ends when the room is left or the node shuts down, and after an error: the room has failed, the history
    /// cannot be read, or the user is no longer in the room's team. That last one comes after [`LogItem::Current`].
    pub fn follow(&self) -> Subscription<Result<LogItem<T>, RoomError>> {
        let follower = Follower::new(self.room.clone(), self.kind);
        let items = stream::unfold(follower, async |mut follower| {
            let item = follower.next().await?;
            Some((item, follower))
        });
        // The mutex only makes the stream `Sync`, and is never locked.
        let mut items = Mutex::new(items.boxed());
        Subscription::new(stream::poll_fn(move |context| {
            items.get_mut().unwrap_or_else(PoisonError::into_inner).poll_next_unpin(context)
        }))
    }
}

/// The oldest records of a kind after a place.
#[derive(Clone, Copy)]
struct RecordQuery {
    kind: u16,
    after: Key,
    limit: usize,
}

impl Room {
    /// Returns the log of the [records](Post::Record) of a kind, each of which is a `T` in CBOR. Choose a kind for each type.
    pub fn log<T>(&self, kind: u16) -> Log<T> {
        Log { room: self.clone(), kind, value: PhantomData }
    }

    /// Returns the oldest [records](Post::Record) of a kind after a place, at most `limit`, in the room's order.
    /// [`Key::MIN`] is the place before all.
    ///
    /// **Do not resume with the key of the last record.** One that arrives later may have an earlier place, and would be skipped
    /// for ever. [`Log::follow`] misses none.
    ///
    /// # Errors
    /// As for [`Room::lines`].
    pub async fn records(&self, kind: u16, after: Key, limit: usize) -> Result<Vec<Record>, RoomError> {
        self.read_records(RecordQuery { kind, after, limit }, &[]).await
    }

    /// Like [`Room::records`]. In a room that was replaced, records count as lines do in its successor: those of a removed member
    /// end with the move.
    async fn log_records(&self, query: RecordQuery) -> Result<Vec<Record>, RoomError> {
        let parts = match self.successor() {
            Some(successor) if self.slot.access.is_replaced => successor.parts(&self.shared).await?,
            _ => Vec::new(),
        };
        self.read_records(query, &parts).await
    }

    fn successor(&self) -> Option<Arc<Slot>> {
        let node = self.shared.overlay()?;
        node.successors(self.slot.access.lineage.topic).into_iter().next()
    }

    /// `parts` are those of the successor, if its cuts apply.
    async fn read_records(&self, query: RecordQuery, parts: &[RoomPart]) -> Result<Vec<Record>, RoomError> {
        let mut records = Vec::new();
        for slot in self.message_slots()? {
            let part = parts.iter().find(|part| part.topic == slot.id.topic());
            let read = self.read_slot(&slot, query, part).await;
            // A period may be erased during the read.
            let has_expired = slot.access.period.is_some_and(|period| period.expiry_ms() <= now_ms());
            if !has_expired {
                records.extend(read?);
            }
        }
        records.sort_by_key(|record| record.key);
        records.truncate(query.limit);
        Ok(records)
    }

    /// Returns at least as many records as are wanted, if the slot has that many.
    async fn read_slot(
        &self,
        slot: &Slot,
        query: RecordQuery,
        part: Option<&RoomPart>,
    ) -> Result<Vec<Record>, RoomError> {
        let RecordQuery { kind, after, limit } = query;
        let membership = RosterView::of(slot, &self.shared);
        let counts = |&StoredMessage { author, key, seq, .. }: &StoredMessage| {
            let is_within_cut = part.is_none_or(|part| key <= part.last_place() && part.counts(author, key, seq));
            is_within_cut && slot.access.admits(&author) && membership.is_by_member(author, key, seq)
        };
        let mut records = Vec::new();
        let mut next = Some(after.max(slot.access.expired_through()));
        // Some records are left out, so one page may not be enough.
        while let Some(after) = next
            && records.len() < limit
        {
            let page = slot.store.of_kind(slot.number, kinds::record(kind), after, limit).await?;
            let may_have_more = page.len() == limit;
            next = if may_have_more { page.last().map(|last| last.key) } else { None };
            for stored in page.into_iter().filter(counts) {
                records.push(Record { key: stored.key, author: stored.author, kind, body: stored.body });
            }
        }
        Ok(records)
    }
}
