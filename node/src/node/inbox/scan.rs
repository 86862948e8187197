//! Searches what has arrived in a room for the inbox, and notifies.
//!
//! The store's thread picks candidates by a cheap test of their bytes. Only those are read as lines, and a line says
//! whether it concerns the user. A candidate is *pending* if that cannot be decided yet.
//!
//! A line is *history* if it was written before this device joined the room. The *log* lists a part's messages in the
//! order of their arrival.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use distchat_crdt::{AuthorId, KEY_LEN, Key, Topic, clock::FUTURE_LIMIT_MS, kind};
use tokio::sync::Mutex;

use crate::{
    model::{
        error::RoomError,
        inbox::{Concern, NewsStart, NotifyLevel, names::Names},
        kinds::KindRole,
        line::Line,
        state::{StateChange, preceding},
        team::is_direct,
        text::{
            address::{addressed, first_name},
            bot::BotName,
        },
        update::{EventHub, Update},
    },
    node::{account_file::AccountFile, state::UserState, wiring::Wiring},
    room::{Room, RoomPart},
    store::arrivals::{
        Logged, Position,
        inbox::{InboxEntry, MAX_PENDING, Mark},
    },
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How many entries of the log are read at once.
const BATCH: usize = 4096;
/// A scan that finds nothing saves its position after this many entries. Until then, each start reads them again.
const MAX_UNSAVED_ENTRIES: i64 = 256;
/// How many of the newest messages a first scan also reads, because the room may be older than its arrival log.
const BACKFILL: u32 = 2_000;
/// How many notifications one scan causes at most.
const MAX_NOTIFICATIONS: usize = 5;
/// In a room where all lines notify: how many of a batch's newest lines are read, whether or not they may concern the
/// user.
const MAX_ORDINARY: usize = 32;
/// For this long, a pending line is judged again at intervals.
const AWAITED_MS: u64 = 10 * 60 * 1000;
/// For this long, a pending line is judged again whenever something arrives.
const PENDING_MS: u64 = 7 * 24 * 60 * 60 * 1000;

/// What the scans since the node's start know.
pub(super) struct Scanner {
    notifies: AtomicBool,
    started_ms: u64,
    /// How far the scans have come, by room and part. The lock is held during a scan, so that nothing notifies twice.
    progress: Mutex<SortedMap<Topic, SortedMap<Topic, ScanProgress>>>,
    user: AuthorId,
    account: Arc<AccountFile>,
    state: Arc<UserState>,
    events: Arc<EventHub>,
}

#[derive(Default)]
struct ScanProgress {
    /// `None` before the first scan.
    position: Option<Position>,
    /// The number of the last position that was written to the store.
    saved: i64,
    pending: BTreeMap<Key, InboxEntry>,
}

impl Scanner {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self {
            notifies: AtomicBool::new(false),
            started_ms: now_ms(),
            progress: Mutex::default(),
            user: wiring.account.me(),
            account: wiring.account.clone(),
            state: wiring.state.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    /// Lets scans notify. Returns whether this is the first call.
    pub(super) fn begin_notifying(&self) -> bool {
        let notified_before = self.notifies.swap(true, Ordering::Relaxed);
        !notified_before
    }

    /// Brings a room's inbox up to date. Returns false if a pending line calls for another scan soon.
    pub(super) async fn scan(&self, room: &Room) -> Result<bool, RoomError> {
        let mut parts = room.parts().await?;
        // A public room goes on after a move, so it is scanned as itself.
        parts.retain(|part| part.earlier.as_ref().is_none_or(|earlier| earlier.name.is_private()));
        room.await_names().await?;
        let mut all_rooms = self.progress.lock().await;
        let known = all_rooms.entry(room.slot().access.lineage.topic).or_default();
        known.retain(|topic, _| parts.iter().any(|part| part.topic == *topic));
        let mut scan = Scan { scanner: self, room, to_notify: Vec::new(), has_news: false };
        for part in &parts {
            let progress = known.entry(part.topic).or_default();
            scan.scan_part(part, progress).await?;
        }
        let mut pending = known.values().flat_map(|progress| progress.pending.values());
        Ok(pending.all(|entry| age_ms(entry) > AWAITED_MS))
    }
}

#[derive(Clone, Copy)]
struct InboxCandidate {
    key: Key,
    arrived_ms: u64,
    /// Whether an edit has arrived, and not the line itself.
    is_edited: bool,
    /// False for a line that matters only in a room where all lines notify.
    may_concern: bool,
}

/// Returns the test for candidates. It must pass every line that concerns the user, and may pass others.
fn candidate_filter(room: &Room, user: AuthorId) -> impl Fn(&Logged<'_>) -> Option<InboxCandidate> + use<> {
    let nick = room.info().nick.unwrap_or_default();
    let is_all_for_user = is_direct(room.name());
    let names = Names::of([(user, &*nick)]);
    let first_name = first_name(&nick).map(str::to_owned);
    let lowercase_start = first_name.as_ref().unwrap_or(&nick).to_lowercase();
    move |&Logged { key, kind, own, arrived_ms, body, .. }| {
        let names_user = |text: &[u8]| {
            let text = str::from_utf8(text).unwrap_or_default();
            let text = match BotName::split(text) {
                Some((_, said)) if kind != kind::ACTION => said,
                _ => text,
            };
            let may_have_nick = !text.is_ascii() || text.to_ascii_lowercase().contains(&lowercase_start);
            let mut own_names = first_name.iter().chain([&nick]);
            let is_addressed = may_have_nick && own_names.any(|name| !addressed(text, name).is_empty());
            is_addressed || !names.mentions(text).is_empty()
        };
        let is_by_user = own && !BotName::is_in(kind, body);
        if is_by_user {
            return None;
        }
        let candidate = InboxCandidate { key, arrived_ms, is_edited: false, may_concern: true };
        match kind {
            kind::TEXT | kind::ACTION => {
                Some(InboxCandidate { may_concern: is_all_for_user || names_user(body), ..candidate })
            }
            kind::EDIT => {
                let (edited_key, text) = body.split_first_chunk::<KEY_LEN>()?;
                if !names_user(text) {
                    return None;
                }
                Some(InboxCandidate { key: Key::from_bytes(edited_key), is_edited: true, ..candidate })
            }
            _ if KindRole::of(kind).is_line() => Some(candidate),
            _ => None,
        }
    }
}

/// The time since a line has arrived, or since its date if that is later.
fn age_ms(entry: &InboxEntry) -> u64 {
    now_ms().saturating_sub(entry.at_ms.max(entry.key.time.millis()))
}

struct Scan<'a> {
    scanner: &'a Scanner,
    room: &'a Room,
    /// The lines to notify of.
    to_notify: Vec<Line>,
    has_news: bool,
}

/// What was stored is reported even if the scan fails or is cancelled: no later one finds it again.
impl Drop for Scan<'_> {
    fn drop(&mut self) {
        let events = &self.scanner.events;
        let room = self.room.name();
        if self.has_news {
            events.emit(Update::Inbox { room: room.clone() });
        }
        if self.scanner.notifies.load(Ordering::Relaxed) {
            for line in self.to_notify.drain(..) {
                events.emit(Update::Notification { room: room.clone(), line: line.into() });
            }
        }
    }
}

impl Scan<'_> {
    async fn scan_part(&mut self, part: &RoomPart, progress: &mut ScanProgress) -> Result<(), RoomError> {
        let store = &part.store;
        if progress.position.is_none() {
            progress.position = store.inbox_position(part.number).await?;
            progress.saved = progress.position.map_or(0, |position| position.number);
            let entries = store.inbox(part.number).await?;
            let pending = entries.into_iter().filter(|entry| entry.mark == Mark::Pending);
            progress.pending = pending.map(|entry| (entry.key, entry)).collect();
        }
        let user = self.scanner.user;
        loop {
            let after = progress.position.unwrap_or_default();
            let Some(stretch) = store.arrivals(part.number, after, BATCH, candidate_filter(self.room, user)).await?
            else {
                // The log no longer has this position, so the scan starts over.
                *progress = ScanProgress::default();
                continue;
            };
            let mut candidates = Vec::new();
            if progress.position.is_none() {
                let newest = store.newest(part.number, BACKFILL, candidate_filter(self.room, user)).await?;
                candidates.extend(newest.into_iter().rev());
            }
            candidates.extend(stretch.chosen.into_iter().map(|(_, candidate)| candidate));
            self.judge_batch(part, progress, candidates, stretch.end).await?;
            if !stretch.has_more {
                return Ok(());
            }
        }
    }

    /// Judges a batch of candidates, stores those that concern the user, and advances the scan to `end`.
    async fn judge_batch(
        &mut self,
        part: &RoomPart,
        progress: &mut ScanProgress,
        candidates: Vec<InboxCandidate>,
        end: Position,
    ) -> Result<(), RoomError> {
        let chosen = self.choose(&candidates, progress);
        let (mut lines, mut present_roots) = self.read_with_roots(&chosen).await?;
        let follows_more_threads = self.follow_mentions(&lines);
        if follows_more_threads {
            // The replies after a mention concern the user now.
            (lines, present_roots) = self.read_with_roots(&chosen).await?;
        }
        let mut undecided = Vec::new();
        let mut joined_ms = 0;
        let mut news_start = NewsStart::default();
        if !chosen.is_empty() {
            undecided = Self::undecided(part, &chosen, &lines, &present_roots);
            joined_ms = self.room.joined_ms().await?;
            news_start = self.room.news_start().await?;
        }
        let is_history = |key: Key| key.time.millis().saturating_add(FUTURE_LIMIT_MS) < joined_ms;
        undecided.retain(|entry| !is_history(entry.key) && age_ms(entry) < PENDING_MS);
        let pending: BTreeMap<Key, InboxEntry> =
            undecided.into_iter().rev().take(MAX_PENDING).map(|entry| (entry.key, entry)).collect();

        let mut entries = Vec::new();
        let mut unread = Vec::new();
        for line in lines {
            let Some(candidate) = chosen.get(&line.key) else { continue };
            if line.future {
                continue;
            }
            let predates_user = news_start.is_history(&line);
            let (mut entry, is_unread) = self.judge_line(&line, candidate, predates_user || is_history(line.key))?;
            if predates_user {
                entry.mark = Mark::Read;
            }
            let concerns_user = line.concern.is_some();
            if concerns_user {
                entries.push(entry);
            }
            // The inbox remembers which of its lines have notified. Any other line gets one chance, when it is first judged.
            let is_first_sight = self.is_fresh(candidate) && !progress.pending.contains_key(&line.key);
            if is_unread && (concerns_user || is_first_sight) {
                unread.push(line);
            }
        }

        let mut added = BTreeSet::new();
        // How much the next start would have to read again. A first scan has also read messages from before the log.
        let unsaved = (end.number - progress.saved).max(candidates.len() as i64);
        let has_pending_changed = !pending.keys().eq(progress.pending.keys());
        if unsaved >= MAX_UNSAVED_ENTRIES || !entries.is_empty() || has_pending_changed {
            entries.extend(pending.values());
            added = part.store.extend_inbox(part.number, entries, end).await?;
            progress.saved = end.number;
        }
        progress.position = Some(end);
        progress.pending = pending;
        self.has_news |= !added.is_empty();
        self.notify(unread, &added);
        Ok(())
    }

    /// Makes a person follow the threads in which these lines mention them. Returns whether any of those is new. A profile
    /// that only scripts use follows nothing by itself.
    fn follow_mentions(&self, lines: &[Line]) -> bool {
        let has_person = self.scanner.state.read().has_person;
        if !has_person || !self.scanner.notifies.load(Ordering::Relaxed) {
            return false;
        }
        let mut is_any_new = false;
        for line in lines.iter().filter(|line| line.concern == Some(Concern::Mention) && !line.future) {
            if let Some(root) = line.thread {
                is_any_new |= self.scanner.state.follow_from_mention(self.room.name(), root, line.key);
            }
        }
        is_any_new
    }

    /// Queues notifications of unread lines. `added` has the keys that the inbox did not have before.
    fn notify(&mut self, unread: Vec<Line>, added: &BTreeSet<Key>) {
        for line in unread {
            let was_in_inbox = line.concern.is_some() && !added.contains(&line.key);
            if was_in_inbox {
                continue;
            }
            let notifies = self.should_notify(&line);
            // A group message comes back like a direct one, even if it is set not to notify.
            let brings_room_back = notifies || line.concern == Some(Concern::Direct);
            if brings_room_back && self.is_closed() && !self.is_only_visited() {
                self.reopen();
            }
            if notifies {
                self.queue_notification(line);
            }
        }
    }

    /// Returns the candidates that are read as lines, together with the lines that are pending.
    fn choose(&self, candidates: &[InboxCandidate], progress: &ScanProgress) -> BTreeMap<Key, InboxCandidate> {
        let mut wanted: Vec<&InboxCandidate> = candidates.iter().filter(|candidate| candidate.may_concern).collect();
        if self.notifies_of_all() {
            let fresh = candidates.iter().rev().filter(|candidate| self.is_fresh(candidate));
            wanted.extend(fresh.take(MAX_ORDINARY));
        }
        // An edit's candidate has the key of its line. If both are new, the line must win in the map, so it comes last.
        wanted.sort_by_key(|candidate| !candidate.is_edited);
        let mut chosen: BTreeMap<Key, InboxCandidate> =
            wanted.into_iter().map(|candidate| (candidate.key, *candidate)).collect();
        for &InboxEntry { key, at_ms, .. } in progress.pending.values() {
            chosen.entry(key).or_insert(InboxCandidate { key, arrived_ms: at_ms, is_edited: false, may_concern: true });
        }
        chosen
    }

    /// Whether a candidate is a line that has arrived in this run.
    fn is_fresh(&self, candidate: &InboxCandidate) -> bool {
        candidate.arrived_ms >= self.scanner.started_ms && !candidate.is_edited
    }

    /// Whether all lines of the room notify.
    fn notifies_of_all(&self) -> bool {
        self.scanner.state.read().state.notify_level(self.room.name()) == NotifyLevel::All
    }

    /// Reads the candidates as lines. Also returns the starts of their threads that were here before that read.
    async fn read_with_roots(
        &self,
        chosen: &BTreeMap<Key, InboxCandidate>,
    ) -> Result<(Vec<Line>, BTreeSet<Key>), RoomError> {
        let keys = || chosen.keys().copied().collect();
        let mut lines = self.room.lines_at(keys()).await?;
        let roots: BTreeSet<Key> =
            lines.iter().filter(|line| line.concern.is_none()).filter_map(|line| line.thread).collect();
        let mut present_roots = BTreeSet::new();
        if !roots.is_empty() {
            let root_lines = self.room.lines_at(roots.into_iter().collect()).await?;
            present_roots.extend(root_lines.iter().map(|root| root.key));
            // A start that has arrived since the first read may make its replies concern the user.
            lines = self.room.lines_at(keys()).await?;
        }
        Ok((lines, present_roots))
    }

    /// Returns the candidates that may concern the user later. Each waits for one of these:
    ///
    /// - its time, if it is dated in the future
    /// - its author's join, in a team
    /// - the start of its thread
    /// - the cut, in an earlier room
    fn undecided(
        part: &RoomPart,
        chosen: &BTreeMap<Key, InboxCandidate>,
        lines: &[Line],
        present_roots: &BTreeSet<Key>,
    ) -> Vec<InboxEntry> {
        let expired = part.expired_through(now_ms());
        let is_missing = |root: Key| root > expired && !present_roots.contains(&root);
        let is_undecided = |key: Key| {
            let index = lines.binary_search_by_key(&key, |line| line.key).ok();
            match index.and_then(|index| lines.get(index)) {
                Some(line) if line.concern.is_some() => line.future,
                Some(line) => line.after_removal || line.thread.is_some_and(is_missing),
                // The room does not show the line. That of an earlier room may appear once the cut arrives.
                None => part.earlier.is_some(),
            }
        };
        let mut entries = Vec::new();
        for candidate in chosen.values() {
            if candidate.may_concern && is_undecided(candidate.key) {
                entries.push(InboxEntry { key: candidate.key, at_ms: candidate.arrived_ms, mark: Mark::Pending });
            }
        }
        entries
    }

    /// Returns the entry for a line, and whether it is news to the user. May give the room its first reading position.
    fn judge_line(
        &self,
        line: &Line,
        candidate: &InboxCandidate,
        is_history: bool,
    ) -> Result<(InboxEntry, bool), RoomError> {
        let InboxCandidate { key, arrived_ms, is_edited, .. } = *candidate;
        let state = &self.scanner.state;
        let room = self.room.name();
        let stored = state.read();
        let room_position = stored.state.read(room);
        let position = if line.concern.is_some() { stored.state.inbox_position(room) } else { room_position };
        let read_ms = stored.read_ms.get(room).copied();
        let thread_position = line.thread.and_then(|root| stored.state.thread_marks(room, root).read);
        drop(stored);
        if room_position.is_none() && !is_history && line.concern.is_some() {
            // A room without a reading position gets one at its end when it is first shown. It is to open at this line.
            state.change(StateChange::Read { room: room.clone(), up_to: preceding(key) })?;
        }
        // A late line from an earlier run is no longer news if the user has read the room since.
        let is_recent = arrived_ms >= self.scanner.started_ms || read_ms.is_none_or(|read_ms| arrived_ms > read_ms);
        let is_out_of_order = line.delay.is_some() || is_edited;
        let is_late = !is_history && ((is_recent && is_out_of_order) || state.was_passed(room, key));
        let is_after_position = position.max(thread_position).is_none_or(|position| key > position);
        // The reading position has passed the line's place before the line was there.
        let is_missed = is_late && !is_after_position;
        let at_ms = if is_late { arrived_ms } else { arrived_ms.min(key.time.millis()) };
        // Nobody has to see each mention from before they came. But another device may still have it as unread.
        let is_passed = room_position.is_none_or(|position| key <= position);
        let is_passed_history = is_history && is_passed && !self.room.has_other_devices();
        let mark = if is_missed {
            Mark::Missed
        } else if is_passed_history {
            Mark::Read
        } else {
            Mark::None
        };
        let is_news = !is_history && (is_missed || is_after_position);
        Ok((InboxEntry { key, at_ms, mark }, is_news))
    }

    /// Whether the user has taken the room off their list. The node still has it open.
    fn is_closed(&self) -> bool {
        self.scanner.state.read().state.is_closed(self.room.name())
    }

    /// Whether the user has left the room, so that it is open only for a visit. It is not reopened then: the user's other
    /// devices would follow, even one that has forgotten the room.
    fn is_only_visited(&self) -> bool {
        self.scanner.account.read().rooms.is_left(self.room.slot().access.lineage.topic)
    }

    /// Puts a closed room back on the user's list.
    fn reopen(&self) {
        let room = self.room.name();
        if let Err(error) = self.scanner.state.change(StateChange::Joined(room.clone())) {
            tracing::warn!(%room, %error, "the room stays closed, and only the inbox shows its message");
        }
    }

    /// In a closed room, only a line that concerns the user notifies.
    fn should_notify(&self, line: &Line) -> bool {
        let present_since_ms = self.scanner.started_ms.max(now_ms().saturating_sub(FUTURE_LIMIT_MS));
        let was_away = line.key.time.millis() < present_since_ms;
        // `@here` calls only those who are present when it is written.
        let is_stale_call = line.concern == Some(Concern::Here) && was_away;
        if !line.notifies || (is_stale_call && !self.notifies_of_all()) {
            return false;
        }
        line.concern.is_some() || !self.is_closed()
    }

    /// Queues a line, and keeps only the most pressing one of each sender. An author's bots count as one further
    /// sender.
    fn queue_notification(&mut self, line: Line) {
        let mut lines = std::mem::take(&mut self.to_notify);
        lines.push(line);
        // Lines that concern the user come first, by the kind of concern, and then the newest.
        lines.sort_by_key(|line| (line.concern.is_none(), line.concern, Reverse(line.key)));
        let mut senders = BTreeSet::new();
        for line in lines {
            let is_first_of_sender = senders.insert((line.author, line.bot.is_some()));
            if is_first_of_sender && self.to_notify.len() < MAX_NOTIFICATIONS {
                self.to_notify.push(line);
            }
        }
    }
}
