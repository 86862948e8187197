//! What the history does for teams: it keeps a copy of each roster, finds tips and titles, and ignores what non-members add
//! to lines.
//!
//! If the account's file is lost, or older than the history, the copy still has every entry that the history has seen.

mod unlisted;

use std::sync::Arc;

use distchat_crdt::{
    AuthorId, Key, RoomName, Timestamp, Topic,
    team::{Entry, Roster, TeamId},
};
use rusqlite::{OptionalExtension, Transaction, TransactionBehavior, params};
use tokio::sync::watch;

pub(crate) use self::unlisted::UnlistedFacts;
use super::{
    RoomNo, Store, StoreError,
    layout::{AUTHOR, IN_KIND_INDEX, TRAILER_LEN},
    rows::{RoomReader, collect},
};
use crate::model::{
    kinds::TITLE,
    team::{
        tenure::Tenure,
        titles::{self, MAX_TITLE_BYTES},
    },
};
use crate::util::sorted_map::SortedMap;

/// Whether an author's message with this time and sequence number has an effect.
pub(crate) type Filter = Arc<dyn Fn(AuthorId, Timestamp, u64) -> bool + Send + Sync>;

#[derive(Clone, Default)]
pub(super) struct Filters(watch::Sender<SortedMap<RoomNo, Filter>>);

impl Filters {
    fn set(&self, room: RoomNo, filter: Option<Filter>) {
        self.0.send_modify(|filters| {
            if let Some(filter) = filter {
                filters.insert(room, filter);
            } else {
                filters.remove(&room);
            }
        });
    }

    pub(super) fn of(&self, room: RoomNo) -> Option<Filter> {
        self.0.borrow().get(&room).cloned()
    }
}

impl std::fmt::Debug for Filters {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_set().entries(self.0.borrow().keys()).finish()
    }
}

impl Store {
    /// Says which edits, retractions, reactions, pins, hides and topics count in a room. Without a filter, all do.
    pub(crate) fn set_filter(&self, room: RoomNo, filter: Option<Filter>) {
        self.shared.filters.set(room, filter);
    }

    /// Returns the latest time and the greatest sequence number of an author's messages up to a time.
    pub(crate) async fn reach(
        &self,
        room: RoomNo,
        author: AuthorId,
        until: Timestamp,
    ) -> Result<Option<(Timestamp, u64)>, StoreError> {
        if !self.has_author(room, author).await? {
            return Ok(None);
        }
        let query = format!("SELECT max(time), max(seq) FROM message WHERE room = ? AND time <= ? AND {AUTHOR} = ?");
        self.on_reader(move |conn| {
            let parameters = params![room.0, until.0.cast_signed(), author.0];
            let (time, seq): (Option<i64>, Option<i64>) = conn.query_row(&query, parameters, |row| row.try_into())?;
            match (time, seq) {
                (Some(time), Some(seq)) => Ok(Some((Timestamp(time.cast_unsigned()), seq.cast_unsigned()))),
                _ => Ok(None),
            }
        })
        .await
    }

    /// Returns the titles of a team's rooms as of `horizon`. The rooms need not be open.
    pub(crate) async fn titles(
        &self,
        roster: Roster,
        horizon: Timestamp,
    ) -> Result<SortedMap<Topic, String>, StoreError> {
        let suspects = self.shared.suspects.clone();
        self.on_reader(move |conn| {
            let mut find_room = conn.prepare_cached("SELECT no FROM room WHERE name = ?")?;
            let mut found = SortedMap::new();
            for room in &roster.team().rooms {
                let number = find_room.query_row([room.name.as_str()], |row| row.get(0)).optional()?;
                let Some(number) = number else { continue };
                let reader = RoomReader { conn, room: RoomNo(number), suspects: &suspects, filter: None };
                let title = last_title(&reader, &roster, Tenure::UpToTips(room.topic), horizon)?;
                if !title.is_empty() {
                    found.insert(room.topic, title);
                }
            }
            Ok(found)
        })
        .await
    }

    /// Whether any message of a room is stored.
    pub(crate) async fn has_history(&self, full_name: &RoomName) -> Result<bool, StoreError> {
        let Some(room) = self.find_room(full_name).await? else { return Ok(false) };
        let query = "SELECT 1 FROM author WHERE room = ?";
        self.on_reader(move |conn| Ok(conn.prepare_cached(query)?.exists([room.0])?)).await
    }

    /// Returns the entries of each team, parents first.
    pub(crate) async fn rosters(&self) -> Result<SortedMap<TeamId, Vec<Entry>>, StoreError> {
        self.on_reader(|conn| {
            let rows: Vec<_> = collect(conn, "SELECT team, bytes FROM roster ORDER BY no", [], |row| {
                let team = row.get(0).ok().map(TeamId);
                let bytes = row.get_ref(1)?.as_blob().unwrap_or_default();
                Ok(team.zip(Entry::decode(bytes)))
            })?;
            let mut rosters = SortedMap::<_, Vec<_>>::new();
            for (team, entry) in rows.into_iter().flatten() {
                rosters.entry(team).or_default().push(entry);
            }
            Ok(rosters)
        })
        .await
    }

    pub(crate) async fn extend_roster(&self, team: TeamId, entries: Vec<Entry>) -> Result<(), StoreError> {
        self.on_writer(move |conn| {
            let tx = Transaction::new_unchecked(conn, TransactionBehavior::Immediate)?;
            for entry in &entries {
                tx.execute("INSERT INTO roster (team, bytes) VALUES (?, ?)", params![team.0, entry.bytes()])?;
            }
            Ok(tx.commit()?)
        })
        .await
    }

    pub(crate) async fn forget_roster(&self, team: TeamId) -> Result<(), StoreError> {
        self.on_writer(move |conn| Ok(conn.execute("DELETE FROM roster WHERE team = ?", [team.0]).map(drop)?)).await
    }
}

/// Returns the last valid title that somebody has set while they were a member. It is empty if the room has none.
fn last_title(
    reader: &RoomReader<'_>,
    roster: &Roster,
    tenure: Tenure,
    horizon: Timestamp,
) -> Result<String, StoreError> {
    // The index sorts by body, not by time, so all of the room's titles are read to find the last.
    let query = format!(
        "SELECT time, id, bytes FROM message INDEXED BY message_kind WHERE {IN_KIND_INDEX} AND kind = {TITLE}
        AND room = ? AND time <= ? AND length(bytes) - {TRAILER_LEN} - body_at <= {MAX_TITLE_BYTES}"
    );
    let mut statement = reader.conn.prepare_cached(&query)?;
    let mut rows = statement.query(params![reader.room.0, horizon.min(Timestamp::MAX).0.cast_signed()])?;
    let mut last_key = Key::MIN;
    let mut last = String::new();
    while let Some(row) = rows.next()? {
        let Some(message) = reader.message(row, 2) else { continue };
        let is_by_member = tenure.covers(roster.team(), message.author(), message.time(), message.seq());
        if is_by_member
            && message.key() > last_key
            && let Some(title) = titles::decode(message.body())
        {
            last_key = message.key();
            last = title;
        }
    }
    Ok(last)
}
