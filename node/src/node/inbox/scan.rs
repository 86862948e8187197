//! Searches what has arrived in a room for the inbox, and notifies.
//!
//! The store's thread picks candidates by a cheap test of their bytes. Only those are read as lines, which judges them.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::RangeInclusive,
    sync::{
        Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use distchat_crdt::{AuthorId, KEY_LEN, Key, RoomName, Topic, clock::FUTURE_LIMIT_MS, kind};

use crate::{
    model::{
        error::RoomError,
        inbox::{Concern, NotifyLevel, names::Names},
        kinds::Role,
        line::Line,
        state::{StateChange, preceding},
        text::{bot::BotName, mention::mentioned},
        update::Update,
    },
    node::Node,
    room::{Part, Room},
    store::arrivals::{
        Logged, Position,
        inbox::{Entry, MAX_PENDING, Mark},
    },
    util::time::now_ms,
};

/// How many entries of the log are read at once.
const BATCH: usize = 4096;
/// A scan that finds nothing saves its position after this many entries. Until then, each start reads them again.
const UNSAVED: i64 = 256;
/// How many of the newest messages stand in for a log that is younger than its room.
const BACKFILL: u32 = 2_000;
/// How many notifications one scan causes, and how many lines of a batch are read only because all lines notify.
const MAX_NOTIFICATIONS: usize = 5;
const MAX_ORDINARY: usize = 32;
/// For how long a pending line is judged again by itself, and for how long whenever something arrives.
const AWAITED_MS: u64 = 10 * 60 * 1000;
const PENDING_MS: u64 = 7 * 24 * 60 * 60 * 1000;
/// How many moves of a reading position are remembered.
const REMEMBERED: usize = 256;

/// What the scans since the node's start know.
pub(in crate::node) struct Scanner {
    pub(super) notifies: AtomicBool,
    /// Held while items are chosen and marked, so that each such call sees those before it.
    pub(super) marking: tokio::sync::Mutex<()>,
    started_ms: u64,
    /// By room and part. The lock is held during a scan, so that nothing notifies twice.
    progress: tokio::sync::Mutex<BTreeMap<Topic, BTreeMap<Topic, Progress>>>,
    /// The places that the reading positions have passed on this device lately, and when.
    passed: Mutex<VecDeque<(RoomName, RangeInclusive<Key>, u64)>>,
}

#[derive(Default)]
struct Progress {
    position: Option<Position>,
    saved: i64,
    pending: BTreeMap<Key, Entry>,
}

impl Scanner {
    pub(in crate::node) fn new() -> Self {
        let (notifies, marking, progress, passed) = Default::default();
        Self { notifies, marking, started_ms: now_ms(), progress, passed }
    }

    /// A catch-up brings the newest lines first, so a user who watches it passes the others before they are there.
    pub(in crate::node) fn note_passed(&self, room: &RoomName, places: RangeInclusive<Key>) {
        let mut passed = self.passed.lock().unwrap_or_else(PoisonError::into_inner);
        passed.truncate(REMEMBERED - 1);
        passed.push_front((room.clone(), places, now_ms()));
    }

    fn was_passed(&self, room: &RoomName, key: Key, before_ms: u64) -> bool {
        let passed = self.passed.lock().unwrap_or_else(PoisonError::into_inner);
        passed.iter().any(|(name, places, at_ms)| name == room && places.contains(&key) && *at_ms < before_ms)
    }
}

#[derive(Clone, Copy)]
struct Candidate {
    key: Key,
    arrived_ms: u64,
    is_edited: bool,
    may_concern: bool,
}

/// Returns the test for candidates. It must pass every line that concerns the user, and may pass others.
fn sieve(room: &Room, user: AuthorId) -> impl Fn(&Logged<'_>) -> Option<Candidate> + use<> {
    let (nick, in_conversation) = (room.info().nick.unwrap_or_default(), room.name().is_conversation());
    let (names, lower) = (Names::of([(user, &*nick)]), nick.to_lowercase());
    move |&Logged { key, kind, own, arrived_ms, body, .. }| {
        let names_user = |text: &[u8]| {
            let text = str::from_utf8(text).unwrap_or_default();
            let text = BotName::split(text).filter(|_| kind != kind::ACTION).map_or(text, |(_, said)| said);
            let may_have_nick = !text.is_ascii() || text.to_ascii_lowercase().contains(&lower);
            !names.mentions(text).is_empty() || (may_have_nick && !mentioned(text, &nick).is_empty())
        };
        let (key, may_concern) = match kind {
            _ if own && !BotName::is_in(kind, body) => return None,
            kind::TEXT | kind::ACTION => (key, in_conversation || names_user(body)),
            kind::EDIT => {
                (Key::from_bytes(body.split_first_chunk::<KEY_LEN>().filter(|(_, text)| names_user(text))?.0), true)
            }
            _ => Role::of(kind).is_line().then_some((key, true))?,
        };
        Some(Candidate { key, arrived_ms, is_edited: kind == kind::EDIT, may_concern })
    }
}

/// Brings a room's inbox up to date. Returns false while a line is awaited.
pub(super) async fn run(node: &Node, room: &Room) -> Result<bool, RoomError> {
    let mut parts = room.slot().parts(&node.0.shared).await?;
    // A public room goes on after a move, so it is scanned as itself.
    parts.retain(|part| part.earlier.as_ref().is_none_or(|earlier| earlier.name.is_private()));
    room.await_names().await?;
    let mut all = node.0.scanner.progress.lock().await;
    let known = all.entry(room.slot().access.lineage.topic).or_default();
    known.retain(|topic, _| parts.iter().any(|part| part.topic == *topic));
    let mut scan = Scan { node, room, due: Vec::new(), has_news: false };
    for part in &parts {
        scan.part(part, known.entry(part.topic).or_default()).await?;
    }
    Ok(known.values().flat_map(|it| it.pending.values()).all(|entry| age_ms(entry) > AWAITED_MS))
}

fn age_ms(entry: &Entry) -> u64 {
    now_ms().saturating_sub(entry.at_ms.max(entry.key.time.millis()))
}

struct Scan<'a> {
    node: &'a Node,
    room: &'a Room,
    /// The lines to notify of.
    due: Vec<Line>,
    has_news: bool,
}

/// What was stored is reported even if the scan fails or is cancelled: no later one finds it again.
impl Drop for Scan<'_> {
    fn drop(&mut self) {
        let (hub, room) = (self.node.hub(), self.room.name());
        if self.has_news {
            hub.emit(Update::Inbox { room: room.clone() });
        }
        for line in self.due.drain(..).filter(|_| self.node.0.scanner.notifies.load(Ordering::Relaxed)) {
            hub.emit(Update::Notification { room: room.clone(), line: line.into() });
        }
    }
}

impl Scan<'_> {
    async fn part(
        &mut self,
        part @ Part { store, number, .. }: &Part,
        progress: &mut Progress,
    ) -> Result<(), RoomError> {
        if progress.position.is_none() {
            progress.position = store.inbox_position(*number).await?;
            progress.saved = progress.position.map_or(0, |position| position.number);
            let pending = store.inbox(*number).await?.into_iter().filter(|entry| entry.mark == Mark::Pending);
            progress.pending = pending.map(|entry| (entry.key, entry)).collect();
        }
        let (room, user) = (self.room, self.node.author());
        loop {
            let after = progress.position.unwrap_or_default();
            let Some(stretch) = store.arrivals(*number, after, BATCH, sieve(room, user)).await? else {
                *progress = Progress::default();
                continue;
            };
            let mut candidates = Vec::from_iter(stretch.chosen.into_iter().map(|(_, candidate)| candidate));
            if progress.position.is_none() {
                candidates.splice(..0, store.newest(*number, BACKFILL, sieve(room, user)).await?.into_iter().rev());
            }
            self.take(part, progress, candidates, stretch.end).await?;
            if !stretch.has_more {
                return Ok(());
            }
        }
    }

    async fn take(
        &mut self,
        part: &Part,
        progress: &mut Progress,
        candidates: Vec<Candidate>,
        end: Position,
    ) -> Result<(), RoomError> {
        let inner = &self.node.0;
        let wants_all = inner.shared.state.read().state.notify_level(self.room.name()) == NotifyLevel::All;
        let is_fresh = |it: &Candidate| it.arrived_ms >= inner.scanner.started_ms && !it.is_edited;
        let ordinary = candidates.iter().rev().filter(|it| wants_all && is_fresh(it)).take(MAX_ORDINARY);
        // An edit comes first, so that its line replaces it if both are new.
        let mut chosen = Vec::from_iter(candidates.iter().filter(|it| it.may_concern).chain(ordinary));
        chosen.sort_by_key(|it| !it.is_edited);
        let mut chosen = BTreeMap::from_iter(chosen.into_iter().map(|it| (it.key, *it)));
        for &Entry { key, at_ms, .. } in progress.pending.values() {
            chosen.entry(key).or_insert(Candidate { key, arrived_ms: at_ms, is_edited: false, may_concern: true });
        }
        let lines = self.room.lines_at(chosen.keys().copied().collect()).await?;
        let (open, joined_ms) = match chosen.is_empty() {
            true => Default::default(),
            false => (self.undecided(part, &chosen, &lines).await?, self.room.joined_ms().await?),
        };
        let is_history = |key: Key| key.time.millis().saturating_add(FUTURE_LIMIT_MS) < joined_ms;
        let pending =
            open.into_iter().filter(|it| !is_history(it.key) && age_ms(it) < PENDING_MS).rev().take(MAX_PENDING);
        let pending = BTreeMap::from_iter(pending.map(|entry| (entry.key, entry)));
        let (mut entries, mut unread) = (Vec::new(), Vec::new());
        for (candidate, line) in
            lines.into_iter().filter(|it| !it.future).filter_map(|it| Some((chosen.get(&it.key)?, it)))
        {
            let (entry, is_unread) = self.entry(&line, candidate, is_history(line.key))?;
            let is_new = is_fresh(candidate) && !progress.pending.contains_key(&line.key);
            entries.extend(line.concern.and(Some(entry)));
            unread.extend((is_unread && (line.concern.is_some() || is_new)).then_some(line));
        }
        let mut new = BTreeSet::new();
        let is_far = (end.number - progress.saved).max(candidates.len() as i64) >= UNSAVED;
        if is_far || !entries.is_empty() || !pending.keys().eq(progress.pending.keys()) {
            entries.extend(pending.values());
            new = part.store.extend_inbox(part.number, entries, end).await?;
            progress.saved = end.number;
        }
        (progress.position, progress.pending) = (Some(end), pending);
        self.has_news |= !new.is_empty();
        unread
            .into_iter()
            .filter(|it| it.concern.is_none() || new.contains(&it.key))
            .for_each(|line| self.notify(line));
        Ok(())
    }

    /// Returns the candidates that may concern the user later: once their time, their author's join, the start of their thread or the
    /// cut of their room has come.
    async fn undecided(
        &self,
        part: &Part,
        chosen: &BTreeMap<Key, Candidate>,
        lines: &[Line],
    ) -> Result<Vec<Entry>, RoomError> {
        let roots = lines.iter().filter(|line| line.concern.is_none()).filter_map(|line| line.thread);
        let mut missing = BTreeSet::from_iter(roots.filter(|root| *root > part.expired_through(now_ms())));
        self.room
            .lines_at(missing.iter().copied().collect())
            .await?
            .iter()
            .for_each(|root| _ = missing.remove(&root.key));
        let is_open =
            |key: Key| match lines.binary_search_by_key(&key, |line| line.key).ok().and_then(|at| lines.get(at)) {
                Some(line) if line.concern.is_some() => line.future,
                Some(line) => line.after_removal || line.thread.is_some_and(|root| missing.contains(&root)),
                None => part.earlier.is_some(),
            };
        let open = chosen.values().filter(|it| it.may_concern && is_open(it.key));
        Ok(open.map(|it| Entry { key: it.key, at_ms: it.arrived_ms, mark: Mark::Pending }).collect())
    }

    /// Returns the entry for a line, and whether it is news to the user.
    fn entry(&self, line: &Line, candidate: &Candidate, is_history: bool) -> Result<(Entry, bool), RoomError> {
        let (inner, room, Candidate { key, arrived_ms, is_edited, .. }) = (&self.node.0, self.room.name(), *candidate);
        let (read, read_ms) = {
            let stored = inner.shared.state.read();
            (stored.state.inbox_position(room), stored.read_ms.get(room).copied())
        };
        if read.is_none() && !is_history && line.concern.is_some() {
            // Otherwise the first window would begin behind it.
            inner.change_state(StateChange::Read { room: room.clone(), up_to: preceding(key) })?;
        }
        // What was late in an earlier run has been pointed out, if the room was read since.
        let is_recent = arrived_ms >= inner.scanner.started_ms || Some(arrived_ms) > read_ms;
        let is_late =
            (is_recent && (line.delay.is_some() || is_edited)) || inner.scanner.was_passed(room, key, arrived_ms);
        let is_missed = is_late && !is_history && Some(key) <= read;
        let at_ms = if is_late && !is_history { arrived_ms } else { arrived_ms.min(key.time.millis()) };
        let entry = Entry { key, at_ms, mark: if is_missed { Mark::Missed } else { Mark::None } };
        Ok((entry, !is_history && (is_missed || Some(key) > read)))
    }

    /// Keeps the most pressing line of each author, and of their bots.
    fn notify(&mut self, line: Line) {
        let inner = &self.node.0;
        let was_away = line.key.time.millis() < inner.scanner.started_ms.max(now_ms().saturating_sub(FUTURE_LIMIT_MS));
        let wants_all = inner.shared.state.read().state.notify_level(self.room.name()) == NotifyLevel::All;
        if line.notifies && (wants_all || !(line.concern == Some(Concern::Here) && was_away)) {
            self.due.push(line);
            self.due.sort_by_key(|line| (line.concern.is_none(), line.concern, Reverse(line.key)));
            let mut authors = BTreeSet::new();
            self.due
                .retain(|line| authors.len() < MAX_NOTIFICATIONS && authors.insert((line.author, line.bot.is_some())));
        }
    }
}
