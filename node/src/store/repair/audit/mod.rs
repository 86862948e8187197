//! Judging the history. Its messages go, newest first, into an empty room, which merges them as if they came from a
//! peer. So there is only one set of rules. The data derived from that room is then compared with the stored data.

mod compare;
mod walk;

use std::{collections::VecDeque, sync::Arc};

use distchat_crdt::{AuthorId, RoomId, RoomName, Verifier};
use rusqlite::Connection;

use crate::{
    model::verify::{Fault, MAX_PROBLEMS, Problem, Verified, VerifyError},
    store::{RoomNo, Store, error::StoreError, rows::read_key, schema},
};
pub(super) use compare::all_keys;
#[cfg(test)]
pub(in crate::store) use walk::DOWN;
pub(super) use walk::{StoredRow, Walk};

/// A verification in progress.
pub(crate) struct Audit {
    /// Taken out while a step runs. It stays `None` if that step is cancelled.
    state: Option<Box<Auditor>>,
    source: AuditConnection,
}

/// The connection that reads the history.
enum AuditConnection {
    /// A connection of its own, in one transaction, so that all steps see the same state. It is taken out while a step
    /// runs.
    Own(Option<Connection>),
    /// The writer's connection, if the history is in memory or its file was moved, so that no other can be opened.
    /// Each room is judged in one job, so that no commit comes in between.
    Shared(Store),
}

struct Auditor {
    own: AuthorId,
    verifier: Arc<dyn Verifier>,
    /// Whether the database as a whole has been checked.
    begun: bool,
    /// What has happened to the history's files, if they are out of place.
    displaced: Option<String>,
    rooms: VecDeque<(RoomNo, RoomName)>,
    walk: Option<Walk>,
}

impl std::fmt::Debug for Audit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Audit").finish_non_exhaustive()
    }
}

impl Store {
    /// Begins to judge the history, as it is on disk now.
    pub(crate) async fn audit(&self, own: AuthorId, verifier: Arc<dyn Verifier>) -> Result<Audit, StoreError> {
        let displaced = match self.check_place().await {
            Err(error) if error.is_displaced() => Some(error.to_string()),
            Err(error) => return Err(error),
            Ok(()) => None,
        };
        let source = match self.shared.path.clone() {
            Some(path) if displaced.is_none() => {
                // So that everything that was acknowledged is on disk.
                self.settle().await?;
                let opened = tokio::task::spawn_blocking(move || {
                    let open = || {
                        let conn = schema::open_reader(&path)?;
                        // A transaction fixes its snapshot only with its first read.
                        conn.execute_batch("BEGIN; SELECT count(*) FROM sqlite_schema;")?;
                        Ok(conn)
                    };
                    open().map_err(|error: StoreError| error.at(Some(&path)))
                });
                AuditConnection::Own(Some(opened.await.map_err(|_| StoreError::Closed)??))
            }
            _ => AuditConnection::Shared(self.clone()),
        };
        let state = Auditor { own, verifier, begun: false, displaced, rooms: VecDeque::new(), walk: None };
        Ok(Audit { state: Some(Box::new(state)), source })
    }
}

impl Audit {
    /// Does the next piece of work. Returns `None` once all rooms are judged.
    pub(crate) async fn step(&mut self) -> Result<Option<Verified>, VerifyError> {
        let mut state = self.state.take().ok_or(VerifyError::Interrupted)?;
        let (state, verified) = match &mut self.source {
            AuditConnection::Own(conn) => {
                let taken = conn.take().ok_or(VerifyError::Interrupted)?;
                let step = tokio::task::spawn_blocking(move || {
                    let verified = state.step(&taken);
                    (taken, state, verified)
                });
                let (taken, state, verified) = step.await.map_err(|_| VerifyError::Interrupted)?;
                *conn = Some(taken);
                (state, verified)
            }
            AuditConnection::Shared(store) => {
                let steps = store.on_writer_once(move |conn| {
                    loop {
                        match state.step(conn) {
                            Ok(Some(Verified::Progress { .. })) => {}
                            verified => return Ok((state, verified)),
                        }
                    }
                });
                steps.await?
            }
        };
        self.state = Some(state);
        Ok(verified?)
    }
}

impl Auditor {
    fn step(&mut self, conn: &Connection) -> Result<Option<Verified>, StoreError> {
        if !self.begun {
            self.begun = true;
            return self.begin(conn).map(Some);
        }
        if self.walk.is_none() {
            let Some((no, name)) = self.rooms.pop_front() else { return Ok(None) };
            self.walk = Some(Walk::begin(conn, no, name, self.own, self.verifier.clone())?);
        }
        let Some(walk) = &mut self.walk else { return Ok(None) };
        let may_have_more = walk.judge_page(conn)?;
        if may_have_more {
            return Ok(Some(walk.progress()));
        }
        let Some(walk) = self.walk.take() else { return Ok(None) };
        let report = walk.finish(conn)?;
        Ok(Some(Verified::Room(report)))
    }

    /// Checks the database as a whole, and lists its rooms.
    fn begin(&mut self, conn: &Connection) -> Result<Verified, StoreError> {
        let mut problems = Vec::new();
        let mut report = |fault| problems.push(Problem { at: None, fault });
        if let Some(what) = self.displaced.take() {
            report(Fault::Replaced(what));
        }
        check_integrity(conn, &mut report)?;
        let numbers = self.list_rooms(conn, &mut report)?;
        report_orphans(conn, &numbers, &mut report)?;
        if let Err(error) = report_set_aside_and_withheld(conn, &mut problems) {
            problems.push(Problem { at: None, fault: Fault::Row(error.to_string()) });
        }
        problems.truncate(MAX_PROBLEMS);
        Ok(Verified::Store { problems })
    }

    /// Queues the rooms that have a valid name. Returns the numbers of all rooms.
    fn list_rooms(&mut self, conn: &Connection, report: &mut impl FnMut(Fault)) -> Result<Vec<i64>, StoreError> {
        let mut statement = conn.prepare("SELECT no, name, id FROM room ORDER BY name")?;
        let mut rows = statement.query([])?;
        let mut numbers = Vec::new();
        while let Some(row) = rows.next()? {
            let no: i64 = row.get(0)?;
            numbers.push(no);
            let name = row.get_ref(1)?.as_str().ok();
            let name = name.and_then(|text| RoomName::parse(text).ok().filter(|name| name.as_str() == text));
            let Some(name) = name else {
                report(Fault::RoomName(no));
                continue;
            };
            if row.get_ref(2)?.as_blob().ok() != Some(&RoomId::of(&name).0[..]) {
                report(Fault::RoomId(name.clone()));
            }
            self.rooms.push_back((RoomNo(no), name));
        }

        Ok(numbers)
    }
}

/// Reports what SQLite's own check finds.
fn check_integrity(conn: &Connection, report: &mut impl FnMut(Fault)) -> Result<(), StoreError> {
    let mut statement = conn.prepare(&format!("PRAGMA integrity_check({MAX_PROBLEMS})"))?;
    let mut rows = statement.query([])?;
    loop {
        match rows.next() {
            Ok(Some(row)) => {
                let found: String = row.get(0)?;
                if found != "ok" {
                    report(Fault::Database(found));
                }
            }
            Ok(None) => break,
            Err(error) => {
                report(Fault::Database(error.to_string()));
                break;
            }
        }
    }

    Ok(())
}

/// Reports messages whose room has none of these numbers.
fn report_orphans(conn: &Connection, numbers: &[i64], report: &mut impl FnMut(Fault)) -> Result<(), StoreError> {
    // Step from one room number to the next: there are few of them, and many messages.
    let mut statement = conn.prepare("SELECT min(room) FROM message WHERE room > ?")?;
    let mut last = i64::MIN;
    loop {
        match statement.query_row([last], |row| row.get::<_, Option<i64>>(0)) {
            Ok(Some(no)) => {
                if !numbers.contains(&no) {
                    report(Fault::NoRoom(no));
                }
                last = no;
            }
            Ok(None) => break,
            Err(error) => {
                report(Fault::Row(error.to_string()));
                break;
            }
        }
    }
    Ok(())
}

/// Reports messages that were set aside and have not come back, and messages that are not shown.
fn report_set_aside_and_withheld(conn: &Connection, problems: &mut Vec<Problem>) -> Result<(), StoreError> {
    let mut statement = conn.prepare(
        "SELECT a.time, a.id, a.why, room.name FROM set_aside AS a JOIN room ON room.no = a.room
        WHERE NOT EXISTS (SELECT 1 FROM message AS m WHERE m.room = a.room AND m.time = a.time AND m.id = a.id)
        UNION ALL
        SELECT w.time, w.id, NULL, room.name FROM withheld AS w JOIN room ON room.no = w.room LIMIT ?",
    )?;
    let mut rows = statement.query([MAX_PROBLEMS as i64])?;
    while let Some(row) = rows.next()? {
        let Ok(room) = RoomName::parse(&row.get::<_, String>(3)?) else { continue };
        // Only the rows of `set_aside` come with a reason.
        let fault = match row.get(2)? {
            Some(why) => Fault::SetAside { room, why },
            None => Fault::Withheld(room),
        };
        problems.push(Problem { at: read_key(row).ok(), fault });
    }
    Ok(())
}
