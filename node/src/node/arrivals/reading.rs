//! Moves a cursor along the arrival logs of a room's parts.
//!
//! The invariant: a cursor passes a line only if the line is returned, pending, or left out for good.
//!
//! The *parts* are the room itself, its earlier rooms and their periods. A line is *pending* if it does not count yet,
//! but may later: for example, its author's join of the team has not arrived.
//!
//! A position is *stale* if its log no longer has it, as after a restore. The reader then starts over, and is told of a
//! *gap*.

use std::collections::{BTreeMap, VecDeque};

use distchat_crdt::{AuthorId, Key, clock::FUTURE_LIMIT_MS};

use super::ArrivalReader;
use crate::{
    model::{
        cursor::{Arrival, ArrivalPage, Cursor, MAX_PENDING, Position, short},
        error::RoomError,
        kinds::KindRole,
        line::Line,
    },
    room::{Room, RoomPart},
    store::arrivals::Logged,
    util::time::now_ms,
};

/// How many entries of a log are read at once, after a stretch without any line.
const SKIP_BATCH: usize = 4096;
/// How long after a join the members who are online may take to send the newcomer their newest lines.
const JOINING_MS: u64 = 10_000;
/// How often in a room's lifetime an idle cursor gets a new time. A cursor that is a lifetime old reports a gap, as
/// lines may have expired unread.
const RENEWALS_PER_LIFETIME: u64 = 32;

#[derive(Clone, Copy)]
struct LogEntry {
    key: Key,
    author: AuthorId,
    arrived_ms: u64,
}

/// An entry that was chosen for the page, and where it is.
struct ChosenEntry {
    log_index: usize,
    position: Position,
    entry: LogEntry,
}

/// What a part's log has after the cursor.
struct Log<'a> {
    part: &'a RoomPart,
    joined_ms: u64,
    /// The entries that the cursor has passed as pending. They are judged again for each page.
    pending: Vec<(Position, LogEntry)>,
    new: VecDeque<(Position, LogEntry)>,
    end: Position,
    has_more: bool,
}

impl Log<'_> {
    /// Whether a line was written before this device joined. A line that did not come right after the join may be a new
    /// one from a slow clock, so its date gets a tolerance.
    fn is_history(&self, line: &Line, arrived_ms: u64) -> bool {
        let came_with_join = arrived_ms < self.joined_ms.saturating_add(JOINING_MS) && line.delay.is_none();
        let tolerance_ms = if came_with_join { 0 } else { FUTURE_LIMIT_MS };
        line.key.time.millis().saturating_add(tolerance_ms) < self.joined_ms
    }

    fn has_unread(&self) -> bool {
        self.has_more || !self.new.is_empty()
    }
}

pub(super) async fn end(room: &Room) -> Result<Cursor, RoomError> {
    let id = short(room.slot().access.lineage.topic);
    let mut cursor =
        Cursor { room: id, joined_ms: room.joined_ms().await?, read_ms: now_ms(), stale_ms: 0, parts: BTreeMap::new() };
    if room.is_accepted().await? {
        for part in room.parts().await? {
            cursor.parts.entry(short(part.topic)).or_default().position = part.store.last_arrival(part.number).await?;
        }
    }
    Ok(cursor)
}

pub(super) async fn page(
    reader: &ArrivalReader,
    room: &Room,
    after: &Cursor,
    at_most: usize,
    with_history: bool,
) -> Result<ArrivalPage, RoomError> {
    let mut page = ArrivalPage { lines: Vec::new(), cursor: after.clone(), has_more: false, gap: false };
    if !room.is_accepted().await? {
        return Ok(page);
    }
    let lineage = &room.slot().access.lineage;
    let now_ms = now_ms();
    let topics: Vec<_> = lineage.topics(now_ms).into_iter().map(short).collect();
    page.cursor.parts.retain(|part, _| topics.contains(part));
    page.cursor.room = short(lineage.topic);
    let mut builder = PageBuilder { reader, room, at_most, with_history, page };
    builder.fill().await?;
    let mut page = builder.page;
    if let Some(lifetime_ms) = lineage.lifetime.map(|lifetime| lifetime.millis()) {
        page.gap |= after.read_ms.saturating_add(lifetime_ms) < now_ms;
        let has_been_idle = page.cursor.read_ms.saturating_add(lifetime_ms / RENEWALS_PER_LIFETIME) < now_ms;
        if !page.has_more && has_been_idle {
            page.cursor.read_ms = now_ms;
        }
    }
    Ok(page)
}

struct PageBuilder<'a> {
    reader: &'a ArrivalReader,
    room: &'a Room,
    at_most: usize,
    with_history: bool,
    page: ArrivalPage,
}

impl PageBuilder<'_> {
    async fn fill(&mut self) -> Result<(), RoomError> {
        // The account and the parts are read before the lines. If they change in between, `may_count_later` goes by the
        // older state, and at worst keeps a line pending for too long.
        let account = self.reader.account.read();
        let parts = self.room.parts().await?;
        let team = account.teams.state(self.room.slot().access.team());
        let may_count_later = |part: &RoomPart, LogEntry { key, author, .. }, is_shown: bool| {
            let former = team.and_then(|team| team.former.get(&author));
            let is_removed = former.is_some_and(|former| !former.revocations.is_empty());
            !is_removed && (is_shown || part.may_show_later(author, key))
        };
        let plan = self.reader.plan.borrow().clone();
        let mut logs = Vec::new();
        for part in &parts {
            logs.push(self.log(part).await?);
        }

        let entries = choose_entries(&mut logs, self.at_most);
        let keys = entries.iter().map(|chosen| chosen.entry.key).collect();
        let lines = self.room.lines_at(keys).await?;
        let mut lines: BTreeMap<Key, Line> = lines.into_iter().map(|line| (line.key, line)).collect();

        let ArrivalPage { lines: page_lines, cursor, has_more, gap } = &mut self.page;
        for ChosenEntry { log_index, position, entry } in entries {
            let Some(log) = logs.get(log_index) else { continue };
            if page_lines.len() == self.at_most {
                *has_more = true;
                return Ok(());
            }
            let progress = cursor.parts.entry(short(log.part.topic)).or_default();
            // A pending entry lies before the position, which must not go back.
            let was_pending = progress.pending.remove(&position.number);
            if !was_pending {
                progress.position = position;
            }
            cursor.read_ms = cursor.read_ms.max(entry.arrived_ms);
            match lines.remove(&entry.key) {
                Some(line) if !line.non_member => {
                    let history = was_read_before_gap(&line, entry.arrived_ms, cursor.stale_ms)
                        || log.is_history(&line, entry.arrived_ms);
                    if !line.body.is_deleted() && (self.with_history || !history) {
                        page_lines.push(Arrival { line, cursor: cursor.clone(), history });
                    }
                }
                // The room does not show the line, or shows it as that of a non-member.
                line if may_count_later(log.part, entry, line.is_some()) => {
                    let earlier =
                        log.part.earlier.as_ref().and_then(|earlier| plan.earlier.get(&earlier.full_name.topic));
                    let is_by_member = earlier.is_none_or(|earlier| earlier.admitted.contains(&entry.author));
                    if progress.pending.len() < MAX_PENDING {
                        progress.pending.insert(position.number);
                    } else if is_by_member {
                        // The list is full. Only a line whose author was not removed may displace another.
                        let displaced = progress.pending.pop_first();
                        *gap |= displaced.is_some();
                        progress.pending.insert(position.number);
                    }
                }
                _ => {}
            }
        }

        for log in logs {
            *has_more |= log.has_unread();
            // All lines of this stretch are handled, so the cursor also passes the other entries at its end.
            if log.new.is_empty() {
                cursor.parts.entry(short(log.part.topic)).or_default().position = log.end;
            }
        }
        Ok(())
    }

    /// Reads a log up to its first lines, or to its end. A stale position starts over.
    async fn log<'a>(&mut self, part: &'a RoomPart) -> Result<Log<'a>, RoomError> {
        let mut joined_ms = self.page.cursor.joined_ms;
        let is_team_room = self.room.slot().access.team().is_some();
        if is_team_room && let Some(earlier) = &part.earlier {
            // A team's new room may bring the history of a room in which this device was not.
            let added_ms = self.reader.store.added_ms(vec![earlier.full_name.expose().clone()]).await?;
            joined_ms = joined_ms.max(added_ms);
        }
        let ArrivalPage { cursor, gap, .. } = &mut self.page;
        let mut count = self.at_most + 1;
        let progress = cursor.parts.entry(short(part.topic)).or_default();
        loop {
            let with_history = self.with_history;
            let from_ms = joined_ms.saturating_sub(FUTURE_LIMIT_MS);
            let stale_ms = cursor.stale_ms;
            let choose = move |&Logged { key, author, kind, arrived_ms, .. }: &Logged<'_>| {
                let may_be_new = key.time.millis() >= from_ms && arrived_ms >= stale_ms;
                let is_wanted = KindRole::of(kind).is_line() && (with_history || may_be_new);
                is_wanted.then_some(LogEntry { key, author, arrived_ms })
            };
            match part.store.arrivals(part.number, progress.position, count, choose).await? {
                // The position is stale.
                None => {
                    *progress = Default::default();
                    cursor.stale_ms = cursor.read_ms;
                    *gap = true;
                }
                Some(stretch) if stretch.chosen.is_empty() && stretch.has_more => {
                    progress.position = stretch.end;
                    count = SKIP_BATCH;
                }
                Some(stretch) => {
                    let pending = part.store.arrivals_at(part.number, progress.pending.clone(), choose).await?;
                    progress.pending = pending.iter().map(|(position, _)| position.number).collect();
                    return Ok(Log {
                        part,
                        joined_ms,
                        pending,
                        new: stretch.chosen.into(),
                        end: stretch.end,
                        has_more: stretch.has_more,
                    });
                }
            }
        }
    }
}

/// Whether a reader has presumably had a line before its position went stale at `stale_ms`, which is 0 if it never has.
fn was_read_before_gap(line: &Line, arrived_ms: u64, stale_ms: u64) -> bool {
    let is_old = arrived_ms.min(line.key.time.millis()) <= stale_ms;
    let has_arrived_late_since = line.delay.is_some() && arrived_ms > stale_ms;
    is_old && !has_arrived_late_since
}

/// Returns all pending entries, and then at most `at_most` new ones in the order of their arrival.
fn choose_entries(logs: &mut [Log<'_>], at_most: usize) -> Vec<ChosenEntry> {
    let mut chosen = Vec::new();
    for (log_index, log) in logs.iter().enumerate() {
        for &(position, entry) in &log.pending {
            chosen.push(ChosenEntry { log_index, position, entry });
        }
    }
    for _ in 0..at_most {
        let Some(earliest) = take_earliest(logs) else { break };
        chosen.push(earliest);
    }
    chosen
}

/// Takes the new entry that arrived first. Returns `None` if there is none, or a log must be read further to tell.
fn take_earliest(logs: &mut [Log<'_>]) -> Option<ChosenEntry> {
    let must_read_further = logs.iter().any(|log| log.new.is_empty() && log.has_more);
    if must_read_further {
        return None;
    }
    let unread = logs.iter_mut().enumerate().filter(|(_, log)| !log.new.is_empty());
    let (log_index, log) =
        unread.min_by_key(|(_, log)| log.new.front().map(|(_, entry)| (entry.arrived_ms, entry.key)))?;
    let (position, entry) = log.new.pop_front()?;
    Some(ChosenEntry { log_index, position, entry })
}
