//! What the history does for teams: it keeps a copy of each roster, finds tips, and ignores what non-members add to lines.
//!
//! If the account's file is lost, or older than the history, the copy still has every entry that the history has seen.

use std::{collections::BTreeMap, sync::Arc};

use distchat_crdt::{
    AuthorId, Timestamp,
    team::{Entry, TeamId},
};
use rusqlite::{Transaction, TransactionBehavior, params};
use tokio::sync::watch;

use super::{RoomNo, Store, StoreError, layout::AUTHOR, rows::collect};

/// Whether an author's message with this time and sequence number has an effect.
pub(crate) type Filter = Arc<dyn Fn(AuthorId, Timestamp, u64) -> bool + Send + Sync>;

#[derive(Clone, Default)]
pub(super) struct Filters(watch::Sender<BTreeMap<RoomNo, Filter>>);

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
    /// Says which edits, retractions, reactions, pins and topics count in a room. Without a filter, all do.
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

    /// Returns the entries of each team, parents first.
    pub(crate) async fn rosters(&self) -> Result<BTreeMap<TeamId, Vec<Entry>>, StoreError> {
        self.on_reader(|conn| {
            let rows: Vec<_> = collect(conn, "SELECT team, bytes FROM roster ORDER BY no", [], |row| {
                let team = row.get(0).ok().map(TeamId);
                let bytes = row.get_ref(1)?.as_blob().unwrap_or_default();
                Ok(team.zip(Entry::decode(bytes)))
            })?;
            let mut rosters = BTreeMap::<_, Vec<_>>::new();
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
