//! Moves a cursor along the arrival logs of a room's parts.
//!
//! The invariant: a cursor passes a line only if that is returned, pending, or left out for good.

use std::collections::{BTreeMap, VecDeque};

use distchat_crdt::{AuthorId, Key, clock::FUTURE_LIMIT_MS};

use crate::{
    model::{
        cursor::{Arrival, ArrivalPage, Cursor, MAX_PENDING, Position, short},
        error::RoomError,
        kinds::Role,
        line::Line,
    },
    node::Node,
    room::{Part, Room},
    store::arrivals::Logged,
    util::time::now_ms,
};

/// How many entries of a log are read at once, after a stretch without any line.
const SKIPPED: usize = 4096;
/// By then, the members who are online have handed a newcomer their newest lines.
const JOINING_MS: u64 = 10_000;
/// How often in a room's lifetime an idle cursor moves, so that a quiet room is not taken for an absence.
const MOVES_PER_LIFETIME: u64 = 32;

#[derive(Clone, Copy)]
struct Entry {
    key: Key,
    author: AuthorId,
    arrived_ms: u64,
}

/// What a part's log has after the cursor.
struct Log<'a> {
    part: &'a Part,
    joined_ms: u64,
    pending: Vec<(Position, Entry)>,
    new: VecDeque<(Position, Entry)>,
    end: Position,
    has_more: bool,
}

impl Log<'_> {
    /// A line that is dated shortly before the join may be a new one from a slow clock.
    fn is_history(&self, line: &Line, arrived_ms: u64) -> bool {
        let came_with_join = arrived_ms < self.joined_ms.saturating_add(JOINING_MS) && line.delay.is_none();
        line.key.time.millis().saturating_add(if came_with_join { 0 } else { FUTURE_LIMIT_MS }) < self.joined_ms
    }
}

pub(super) async fn end(node: &Node, room: &Room) -> Result<Cursor, RoomError> {
    let id = short(room.slot().access.lineage.topic);
    let mut cursor =
        Cursor { room: id, joined_ms: room.joined_ms().await?, read_ms: now_ms(), stale_ms: 0, parts: BTreeMap::new() };
    if room.is_accepted().await? {
        for part in room.slot().parts(&node.0.shared).await? {
            cursor.parts.entry(short(part.topic)).or_default().position = part.store.last_arrival(part.number).await?;
        }
    }
    Ok(cursor)
}

pub(super) async fn page(
    node: &Node,
    room: &Room,
    after: &Cursor,
    at_most: usize,
    with_history: bool,
) -> Result<ArrivalPage, RoomError> {
    let mut page = ArrivalPage { lines: Vec::new(), cursor: after.clone(), has_more: false, gap: false };
    if !room.is_accepted().await? {
        return Ok(page);
    }
    let (lineage, now_ms) = (&room.slot().access.lineage, now_ms());
    let topics = Vec::from_iter(lineage.topics(now_ms).into_iter().map(short));
    page.cursor.parts.retain(|part, _| topics.contains(part));
    page.cursor.room = short(lineage.topic);
    let mut reading = Reading { node, room, at_most, with_history, page };
    reading.fill().await?;
    let mut page = reading.page;
    if let Some(lifetime_ms) = lineage.lifetime.map(|it| it.millis()) {
        page.gap |= after.read_ms.saturating_add(lifetime_ms) < now_ms;
        if !page.has_more && page.cursor.read_ms.saturating_add(lifetime_ms / MOVES_PER_LIFETIME) < now_ms {
            page.cursor.read_ms = now_ms;
        }
    }
    Ok(page)
}

struct Reading<'a> {
    node: &'a Node,
    room: &'a Room,
    at_most: usize,
    with_history: bool,
    page: ArrivalPage,
}

impl Reading<'_> {
    async fn fill(&mut self) -> Result<(), RoomError> {
        // These are older than the lines, so `may_count_later` errs towards keeping one.
        let (account, parts) = (self.node.0.account.read(), self.room.slot().parts(&self.node.0.shared).await?);
        let team = account.teams.state(self.room.slot().access.team());
        let may_count_later = |part: &Part, Entry { key, author, .. }, is_shown: bool| {
            let is_removed = team.and_then(|it| it.former.get(&author)).is_some_and(|it| !it.revocations.is_empty());
            !is_removed && (is_shown || part.may_show_later(author, key))
        };
        let (plan, mut logs) = (self.node.0.shared.plan(), Vec::new());
        for part in &parts {
            logs.push(self.log(part).await?);
        }
        let new = merge(&mut logs, self.at_most);
        let pending = logs.iter().enumerate().flat_map(|(nth, log)| log.pending.iter().map(move |it| (nth, *it)));
        let entries = Vec::from_iter(pending.chain(new));
        let lines = self.room.lines_at(entries.iter().map(|(_, (_, entry))| entry.key).collect()).await?;
        let mut lines = BTreeMap::from_iter(lines.into_iter().map(|line| (line.key, line)));
        let ArrivalPage { lines: taken, cursor, has_more, gap } = &mut self.page;
        for (log, (position, entry)) in entries.into_iter().filter_map(|(nth, it)| Some((logs.get(nth)?, it))) {
            if taken.len() == self.at_most {
                *has_more = true;
                return Ok(());
            }
            let progress = cursor.parts.entry(short(log.part.topic)).or_default();
            if !progress.pending.remove(&position.number) {
                progress.position = position;
            }
            cursor.read_ms = cursor.read_ms.max(entry.arrived_ms);
            match lines.remove(&entry.key) {
                Some(line) if !line.non_member => {
                    let is_late = line.delay.is_some() && entry.arrived_ms > cursor.stale_ms;
                    let was_read = entry.arrived_ms.min(line.key.time.millis()) <= cursor.stale_ms && !is_late;
                    let history = was_read || log.is_history(&line, entry.arrived_ms);
                    if !line.body.is_deleted() && (self.with_history || !history) {
                        taken.push(Arrival { line, cursor: cursor.clone(), history });
                    }
                }
                line if may_count_later(log.part, entry, line.is_some()) => {
                    let earlier = log.part.earlier.as_ref().and_then(|it| plan.earlier.get(&it.full_name.topic));
                    if progress.pending.len() < MAX_PENDING {
                        progress.pending.insert(position.number);
                    } else if earlier.is_none_or(|it| it.admitted.contains(&entry.author)) {
                        // Those who were removed displace nothing.
                        *gap |= progress.pending.pop_first().is_some();
                        progress.pending.insert(position.number);
                    }
                }
                _ => {}
            }
        }
        for log in logs {
            *has_more |= log.has_more || !log.new.is_empty();
            if log.new.is_empty() {
                cursor.parts.entry(short(log.part.topic)).or_default().position = log.end;
            }
        }
        Ok(())
    }

    /// Reads a log up to its first lines, or to its end. A stale position starts over.
    async fn log<'a>(&mut self, part: &'a Part) -> Result<Log<'a>, RoomError> {
        let mut joined_ms = self.page.cursor.joined_ms;
        if let Some(earlier) = part.earlier.as_ref().filter(|_| self.room.slot().access.team().is_some()) {
            // A team's new room may bring the history of a room in which this device was not.
            joined_ms =
                joined_ms.max(self.node.0.shared.store.added_ms(vec![earlier.full_name.expose().clone()]).await?);
        }
        let (ArrivalPage { cursor, gap, .. }, mut count) = (&mut self.page, self.at_most + 1);
        let progress = cursor.parts.entry(short(part.topic)).or_default();
        loop {
            let (from_ms, stale_ms) =
                if self.with_history { (0, 0) } else { (joined_ms.saturating_sub(FUTURE_LIMIT_MS), cursor.stale_ms) };
            let choose = move |&Logged { key, author, kind, arrived_ms, .. }: &Logged<'_>| {
                let is_wanted = Role::of(kind).is_line() && key.time.millis() >= from_ms && arrived_ms >= stale_ms;
                is_wanted.then_some(Entry { key, author, arrived_ms })
            };
            match part.store.arrivals(part.number, progress.position, count, choose).await? {
                None => (*progress, cursor.stale_ms, *gap) = (Default::default(), cursor.read_ms, true),
                Some(it) if it.chosen.is_empty() && it.has_more => (progress.position, count) = (it.end, SKIPPED),
                Some(it) => {
                    let pending = part.store.arrivals_at(part.number, progress.pending.clone(), choose).await?;
                    progress.pending = pending.iter().map(|(position, _)| position.number).collect();
                    return Ok(Log {
                        part,
                        joined_ms,
                        pending,
                        new: it.chosen.into(),
                        end: it.end,
                        has_more: it.has_more,
                    });
                }
            }
        }
    }
}

/// Takes the entries that arrived first, each with the index of its log. It stops where a log must be read further.
fn merge(logs: &mut [Log<'_>], at_most: usize) -> Vec<(usize, (Position, Entry))> {
    let next = || {
        let open = logs.iter_mut().enumerate().filter(|(_, log)| log.has_more || !log.new.is_empty());
        let (nth, log) = open.min_by_key(|(_, log)| log.new.front().map(|(_, it)| (it.arrived_ms, it.key)))?;
        Some((nth, log.new.pop_front()?))
    };
    std::iter::from_fn(next).take(at_most).collect()
}
