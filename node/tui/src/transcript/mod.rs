//! The part of a room's transcript that is in memory.
//!
//! It is a window over the history: `entries` holds all messages in the covered range, in the transcript's order,
//! except for those of muted authors, those dated in the future, folded replies, and files that a reply shows.
//! When the reader comes near an end of the window, more is loaded, and what is far away is dropped. So the window stays small
//! however long the history is.
//!
//! A message may arrive anywhere in the transcript. While the user reads older messages, nothing is inserted between
//! the lines on the screen: it waits in `held` until the reader moves.
//!
//! A *place* is a key, with or without a message. The reader *follows* while the screen stays at the newest messages. A
//! *late* message has landed among those that were read, perhaps above the screen. A line's *delivery* says which peers have it.

pub(super) mod files;
pub(super) mod folds;
pub(super) mod names;
pub(super) mod notes;
pub(super) mod page;
pub(super) mod rows;
pub(super) mod styled;
pub(super) mod traces;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use distchat_node::{AuthorId, Body, Delivery, Key, Line, MessageId, Timestamp};

use self::folds::{Folds, may_fold};
use crate::Direction;

/// How many messages the window holds before those that are far away are dropped.
const WINDOW_SIZE: usize = 2_000;
/// How many messages are loaded at once.
const LOAD_SIZE: usize = 200;
/// How many messages are left between the reader and an end of the window when more is loaded.
const PREFETCH_DISTANCE: usize = 100;
/// How many messages may arrive during a load, or wait for the reader to move. If there are more, the window is loaded
/// again.
const MAX_PENDING: usize = 1_024;
/// How many unsettled lines are read again at once. Their delivery or file may still change without an event.
const MAX_UNSETTLED: usize = 64;
/// How many late messages are pointed out.
const MAX_LATE: usize = 1_000;
/// How many rows are shown above a message that the reader jumps to.
const CONTEXT_ROWS: isize = 3;
/// A smaller delay is not mentioned: messages overtake each other on the way.
pub(super) const MIN_SHOWN_DELAY: Duration = Duration::from_secs(2);

/// How many of the user's own lines the reading position stays behind, at most. The node reads them for each count.
const MAX_OWN_AFTER_POSITION: usize = 20;

/// The place after every message.
const END: Key = Key { time: Timestamp(u64::MAX), id: MessageId([0xff; 32]) };

/// The reader's position.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ScrollPosition {
    /// At the newest messages, whatever arrives.
    #[default]
    Following,
    /// With a fixed row at the top of the screen: `row_offset` rows below the first row of the message `top`, or above it if negative.
    At { top: Key, row_offset: isize },
}

/// What was on the screen in the last frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct VisibleRange {
    pub(super) first: Key,
    pub(super) last: Key,
    /// Whether `last` goes on below the screen.
    is_last_cut: bool,
    /// Which row of `first` is at the top, as in [`ScrollPosition::At`].
    pub(super) row_offset: isize,
}

/// A request for messages from the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Load {
    /// The newest ones that are not dated in the future.
    Newest(usize),
    /// This many before that place.
    Before(Key, usize),
    /// This many after that place.
    After(Key, usize),
    /// This many up to that place, and this many after it.
    Around(Key, usize),
}

/// The result of a [`Load`].
#[derive(Clone, Debug, Default)]
pub(super) struct Loaded {
    /// In the transcript's order.
    pub(super) lines: Vec<Line>,
    /// The first lines of the threads that may be folded among them.
    pub(super) roots: Vec<Line>,
    /// Whether the room has nothing before these messages, and nothing after them.
    pub(super) from_start: bool,
    pub(super) to_end: bool,
}

/// The part of a room's transcript that is in memory.
#[derive(Debug, Default)]
pub(super) struct Transcript {
    entries: BTreeMap<Key, Arc<Line>>,
    folds: Folds,
    /// The covered range, with both ends. If it extends to [`END`], new messages belong into it.
    covered: Option<(Key, Key)>,
    position: ScrollPosition,
    visible: Option<VisibleRange>,
    /// Changes that would move the rows on the screen: new lines between them, and lines with new reactions of others.
    held: BTreeMap<Key, Arc<Line>>,
    /// Whether `held` has had to drop lines. The window is then loaded again when the reader moves.
    has_held_overflowed: bool,
    /// The places of late messages that the reader has not seen yet.
    unseen_late: BTreeSet<Key>,
    /// How many messages have arrived after those on the screen.
    pub(super) new_below: u64,
    /// The load in progress, with its number.
    loading: Option<(u64, Load)>,
    last_load_number: u64,
    /// Messages that arrived during a load, and may be missing in its result.
    meanwhile: Vec<Arc<Line>>,
    /// Whether the window no longer matches the history.
    stale: bool,
    /// Long messages that are shown in full.
    pub(super) expanded: BTreeSet<Key>,
    /// A message that the reader has jumped to, and the text in it that must come on the screen.
    sought: Option<(Key, String)>,
    /// The columns for names: those of the longest one that has been on the screen.
    name_width: usize,
}

/// Returns how much later than it was written a message arrived, if that is worth mentioning.
pub(super) fn notable_delay(line: &Line) -> Option<Duration> {
    line.delay.filter(|delay| *delay >= MIN_SHOWN_DELAY)
}

/// Whether a line is a reply, or has any.
pub(super) fn is_in_thread(line: &Line) -> bool {
    line.quote.is_some() || line.replies > 0
}

/// Returns the delay of a late message.
fn lateness(line: &Line) -> Option<Duration> {
    notable_delay(line).filter(|_| line.among_read)
}

fn has_same_text(line: &Line, other: &Line) -> bool {
    // A reply that shows a file is kept with that file as its body.
    let text = |line: &Line| line.with_attachment().as_ref().unwrap_or(line).body.text().to_owned();
    line.body.is_deleted() == other.body.is_deleted() && text(line) == text(other)
}

/// Returns the delivery of an earlier copy of a line, unless the line has been edited or deleted since.
fn delivery_for(line: &Line, known: &Line) -> Option<Delivery> {
    known.delivery.filter(|_| has_same_text(line, known))
}

impl Transcript {
    /// Creates a window that wants its first load.
    pub(super) fn new() -> Self {
        Self { stale: true, ..Self::default() }
    }

    pub(super) fn entries(&self) -> &BTreeMap<Key, Arc<Line>> {
        &self.entries
    }

    /// If a line stands for its folded thread, returns the first line of that thread.
    pub(super) fn root_of_row(&self, line: &Line) -> Option<&Line> {
        self.folds.root_of_row(line)
    }

    /// Returns the reply that shows a file in its thread.
    pub(super) fn reply_with_file(&self, file: Key) -> Option<Key> {
        let mut later = self.entries.range(file..).map(|(_, line)| line);
        let reply = later.find(|line| line.attachment.as_ref().is_some_and(|attached| attached.key == file))?;
        Some(reply.key)
    }

    pub(super) fn visible_range(&self) -> Option<VisibleRange> {
        self.visible
    }

    pub(super) fn is_following(&self) -> bool {
        self.position == ScrollPosition::Following
    }

    /// Whether the window begins with the first message of the room.
    pub(super) fn is_from_start(&self) -> bool {
        self.covered.is_some_and(|(from, _)| from == Key::MIN)
    }

    /// Whether the window ends with the newest message.
    pub(super) fn is_to_end(&self) -> bool {
        self.covered.is_some_and(|(_, to)| to == END)
    }

    /// Whether the reader is at the newest messages, and they are loaded.
    pub(super) fn is_up_to_date(&self) -> bool {
        self.is_following() && self.is_to_end()
    }

    /// Whether anything has been loaded yet.
    pub(super) fn is_loaded(&self) -> bool {
        self.covered.is_some()
    }

    /// Whether that place is in the covered range. There need not be a message.
    pub(super) fn covers(&self, key: Key) -> bool {
        self.covered.is_some_and(|(from, to)| from <= key && key <= to)
    }

    /// Returns how many late messages the reader has not seen yet.
    pub(super) fn unseen_late_count(&self) -> usize {
        self.unseen_late.len()
    }

    /// Returns the newest message of the window.
    pub(super) fn newest(&self) -> Option<Key> {
        self.entries.last_key_value().map(|(key, _)| *key)
    }

    /// Returns where the reading position stands when the window is read: before the user's own last lines. Writing is no
    /// proof of having read what others have written before, and what may be still on its way.
    pub(super) fn reading_end(&self) -> Option<Key> {
        let newest_first = self.entries.values().rev().enumerate();
        for (own_after, line) in newest_first {
            if !line.is_by_user() || own_after == MAX_OWN_AFTER_POSITION {
                return Some(line.key);
            }
        }
        self.covered.map(|(from, _)| from)
    }

    /// Returns the first line of others after that place. An unread divider at that place is drawn above it.
    pub(super) fn first_unread(&self, after: Key) -> Option<Key> {
        let mut later = self.entries.range(after.next()..);
        later.find(|(_, line)| !line.is_by_user()).map(|(key, _)| *key)
    }

    /// Whether no line of others comes after that place.
    pub(super) fn is_last(&self, key: Key) -> bool {
        let has_gap = !self.covers(key) && !self.entries.is_empty();
        self.is_to_end() && !has_gap && self.first_unread(key).is_none()
    }

    /// Returns the messages that are held back.
    #[cfg(test)]
    pub(super) fn held(&self) -> BTreeSet<Key> {
        self.held.keys().copied().collect()
    }

    /// Whether the message was on the screen in the last frame.
    pub(super) fn shows(&self, key: Key) -> bool {
        self.visible.is_some_and(|visible| visible.first <= key && key <= visible.last)
    }

    /// Whether the reader's position is loaded. Until then, other lines stand in on the screen.
    pub(super) fn is_position_loaded(&self) -> bool {
        match self.position {
            ScrollPosition::Following => self.is_to_end(),
            ScrollPosition::At { top, .. } => self.covers(top),
        }
    }

    /// Returns the lines that the reader had on the screen in the last frame.
    pub(super) fn on_screen(&self) -> impl Iterator<Item = &Line> {
        let visible = if self.is_position_loaded() { self.visible } else { None };
        visible
            .into_iter()
            .flat_map(|visible| self.entries.range(visible.first..=visible.last))
            .map(|(_, line)| &**line)
    }

    /// Like [`Self::on_screen`], without a line that only begins at the bottom of the screen.
    pub(super) fn readable(&self) -> impl Iterator<Item = &Line> {
        let cut = self.visible.filter(|visible| visible.is_last_cut && visible.last != visible.first);
        self.on_screen().filter(move |line| cut.is_none_or(|visible| line.key != visible.last))
    }

    /// Whether the first line of others after that place was on the screen in the last frame, with the place for a divider above it.
    pub(super) fn shows_after(&self, key: Key) -> bool {
        if !self.covers(key) {
            return false;
        }
        let Some(next) = self.first_unread(key) else { return false };
        let shows_row_above = self.visible.is_some_and(|visible| visible.first < next || visible.row_offset < 0);
        self.shows(next) && shows_row_above
    }

    /// Returns the message beside `of`. If `of` is not on the screen, returns the last message on the screen for a step up,
    /// and the first for a step down.
    pub(super) fn neighbour(&self, of: Option<Key>, direction: Direction) -> Option<Key> {
        let visible = self.visible?;
        let down = direction == Direction::Next;
        match of.filter(|key| self.shows(*key)) {
            Some(key) if down => self.entries.range(key.next()..).next().map(|(key, _)| *key),
            Some(key) => self.entries.range(..key).next_back().map(|(key, _)| *key),
            None if !down => Some(visible.last),
            // Nothing comes after the newest messages.
            None if self.is_following() => None,
            None => Some(visible.first),
        }
    }

    /// Marks the window for reloading, because it no longer matches the history.
    pub(super) fn mark_stale(&mut self) {
        self.stale = true;
    }

    /// Whether a load is in progress.
    pub(super) fn is_loading(&self) -> bool {
        self.loading.is_some()
    }

    /// Begins the load that is due, and returns it with a number to pass to [`Self::loaded`]. `None` if nothing is missing, or
    /// a load is in progress.
    pub(super) fn begin_load(&mut self) -> Option<(u64, Load)> {
        if self.loading.is_some() {
            return None;
        }
        let load = if std::mem::take(&mut self.stale) {
            match self.position {
                ScrollPosition::Following => Load::Newest(LOAD_SIZE),
                ScrollPosition::At { top, .. } => Load::Around(top, LOAD_SIZE),
            }
        } else {
            self.load_near_screen()?
        };
        self.last_load_number += 1;
        self.loading = Some((self.last_load_number, load));
        Some((self.last_load_number, load))
    }

    /// Returns what is missing near the lines on the screen.
    fn load_near_screen(&self) -> Option<Load> {
        let (from, to) = self.covered?;
        let visible = self.visible;
        let above = |first| self.entries.range(..first).rev().take(PREFETCH_DISTANCE).count();
        let below = |last| self.entries.range(last..).skip(1).take(PREFETCH_DISTANCE).count();
        if from != Key::MIN && visible.is_none_or(|visible| above(visible.first) < PREFETCH_DISTANCE) {
            return Some(Load::Before(from, LOAD_SIZE));
        }
        if to != END && visible.is_none_or(|visible| below(visible.last) < PREFETCH_DISTANCE) {
            return Some(Load::After(to, LOAD_SIZE));
        }
        None
    }

    /// Takes the result of a load. `None` if it failed.
    pub(super) fn loaded(&mut self, number: u64, loaded: Option<Loaded>) {
        let Some((_, load)) = self.loading.take_if(|(expected, _)| *expected == number) else { return };
        let meanwhile = std::mem::take(&mut self.meanwhile);
        if let Some(loaded) = loaded {
            self.add_loaded(load, loaded);
        }
        for line in meanwhile {
            self.insert_or_hold(line);
        }
        self.drop_far();
    }

    fn add_loaded(&mut self, load: Load, loaded: Loaded) {
        let Loaded { lines, roots, from_start, to_end } = loaded;
        let first = lines.first().map(|line| line.key);
        let last = lines.last().map(|line| line.key);
        let mut known = BTreeMap::new();
        let (from, to) = match (load, self.covered) {
            (Load::Before(edge, _), Some((from, to))) if from == edge => (first.unwrap_or(from), to),
            (Load::After(edge, _), Some((from, to))) if to == edge => (from, last.unwrap_or(to)),
            // The window has moved in the meantime.
            (Load::Before(..) | Load::After(..), _) => return,
            (Load::Newest(_) | Load::Around(..), _) => {
                known = std::mem::take(&mut self.entries);
                self.held.clear();
                self.folds.forget_roots();
                // Without lines the range is empty, unless it is extended to the start or the end below.
                (first.unwrap_or(END), last.unwrap_or(Key::MIN))
            }
        };
        let from = if from_start { Key::MIN } else { from };
        let to = if to_end { END } else { to };
        self.covered = if from <= to { Some((from, to)) } else { None };
        for root in roots {
            self.folds.note_root(&Arc::new(root), &self.entries);
        }
        for mut line in self.folds.fold(lines, &self.entries) {
            // Loaded lines come without their delivery, so the one from before the reload is kept.
            line.delivery = known.get(&line.key).and_then(|known| delivery_for(&line, known));
            self.insert(Arc::new(line));
        }
    }

    /// Keeps a line until the load in progress is done, which may have missed it.
    fn keep_meanwhile(&mut self, line: &Arc<Line>) {
        if self.loading.is_none() {
            return;
        }
        if self.meanwhile.len() >= MAX_PENDING {
            self.stale = true;
        }
        // A stale window is loaded again anyway.
        if !self.stale {
            self.meanwhile.push(Arc::clone(line));
        }
    }

    /// Takes a line that has arrived.
    pub(super) fn arrived(&mut self, line: &Arc<Line>) {
        self.keep_meanwhile(line);
        let key = line.key;
        let is_shown = !line.muted && line.attached_to.is_none();
        if is_shown && lateness(line).is_some() && !line.is_by_user() {
            // The reader will come to a line below the screen anyway.
            let is_below_screen = self.visible.is_some_and(|visible| key > visible.last);
            if !is_below_screen && self.unseen_late.len() < MAX_LATE {
                self.unseen_late.insert(key);
            }
        }
        if is_shown && !self.is_following() && self.visible.is_some_and(|visible| key > visible.last) {
            self.new_below += 1;
        }
        self.insert_or_hold(Arc::clone(line));
        self.drop_far();
    }

    /// Inserts a message if its place is in the window, or puts it into `held` if it would move the rows being read.
    fn insert_or_hold(&mut self, line: Arc<Line>) {
        self.folds.note_root(&line, &self.entries);
        let key = line.key;
        if !self.covers(key) {
            return;
        }
        let would_shift_screen = self.visible.is_some_and(|visible| {
            // The divider of a day or of unread messages belongs to the first message below it. If the screen begins
            // with a divider, a message inserted just above that one would take the divider away.
            let takes_divider = visible.row_offset < 0
                && key < visible.first
                && self.entries.range(key..visible.first).next().is_none();
            takes_divider || (visible.first < key && key < visible.last)
        });
        if would_shift_screen && !self.is_following() && !self.entries.contains_key(&key) {
            if self.held.len() < MAX_PENDING {
                self.held.insert(key, line);
            } else {
                self.has_held_overflowed = true;
            }
        } else {
            self.insert(line);
        }
    }

    /// Adds or replaces a line, unless it is not to be shown. A known delivery stays for as long as the text does.
    fn insert(&mut self, mut line: Arc<Line>) {
        if let Some(known) = self.entries.get(&line.key).and_then(|known| delivery_for(&line, known)) {
            Arc::make_mut(&mut line).delivery = Some(known);
        }
        self.held.remove(&line.key);
        if line.muted || line.attached_to.is_some() {
            self.entries.remove(&line.key);
            return;
        }
        if let Some(file) = &line.attachment {
            // It may have come before its reply.
            self.entries.remove(&file.key);
        }
        if let Some(with_file) = line.with_attachment() {
            line = Arc::new(with_file);
        }
        self.folds.note_in_window(&line);
        self.entries.insert(line.key, line);
    }

    /// Takes a line that has changed. `user` is the author who reads.
    pub(super) fn changed(&mut self, line: Arc<Line>, user: AuthorId) {
        self.keep_meanwhile(&line);
        let is_known = self.entries.contains_key(&line.key) || self.held.contains_key(&line.key);
        let is_folded_away = !is_known && may_fold(&line);
        if is_folded_away {
            return;
        }
        let own_reaction = |line: &Line| {
            let reaction = line.reactions.iter().find(|reaction| reaction.authors.contains(&user));
            reaction.map(|reaction| reaction.emoji.clone())
        };
        // A reaction may need a row of its own, which would move the rows below. The user's own is shown at once.
        let is_reaction_of_others = self.entries.get(&line.key).is_some_and(|shown| {
            let has_same_content = shown.body == line.body && shown.quote == line.quote;
            has_same_content && own_reaction(shown) == own_reaction(&line) && shown.reactions != line.reactions
        });
        if is_reaction_of_others && self.shows(line.key) && !self.is_following() {
            self.held.insert(line.key, line);
        } else {
            self.insert_or_hold(line);
        }
    }

    /// Has the window loaded again if it holds this line, which can no longer be read.
    pub(super) fn removed(&mut self, key: Key) {
        self.stale |= self.entries.contains_key(&key) || self.held.contains_key(&key) || self.folds.has_root(key);
    }

    /// Returns the lines on the screen whose delivery or file may change without an update, up to a limit.
    pub(super) fn unsettled(&self) -> Vec<Key> {
        let shown = self.visible.into_iter().flat_map(|visible| self.entries.range(visible.first..=visible.last));
        shown.filter(|(_, line)| !line.is_settled()).map(|(key, _)| *key).take(MAX_UNSETTLED).collect()
    }

    /// Takes the delivery of a line that was read again, and the state of its file. The rest may be out of date already.
    pub(super) fn settle(&mut self, reloaded: Line) {
        let reloaded = reloaded.with_attachment().unwrap_or(reloaded);
        let Some(line) = self.entries.get_mut(&reloaded.key).map(Arc::make_mut) else { return };
        line.delivery = delivery_for(line, &reloaded);
        if let (Body::File(shown), Body::File(reloaded)) = (&mut line.body, reloaded.body) {
            shown.state = reloaded.state;
            shown.relay = reloaded.relay;
            shown.is_only_here = reloaded.is_only_here;
        }
    }

    /// Drops messages that are far from the reader.
    fn drop_far(&mut self) {
        self.folds.trim(&self.entries);
        let Some((from, to)) = self.covered else { return };
        // Do this only now and then, since it walks through the whole window.
        if self.entries.len() <= WINDOW_SIZE + LOAD_SIZE {
            return;
        }
        let top = match self.position {
            ScrollPosition::Following => END,
            ScrollPosition::At { top, .. } => top,
        };
        let above = self.entries.range(..top).count();
        let drops_oldest = above > WINDOW_SIZE / 2;
        if drops_oldest {
            let excess = self.entries.len() - WINDOW_SIZE;
            let first_that_fits = self.entries.keys().nth(excess).copied().unwrap_or(from);
            let first_kept = first_that_fits.min(top);
            self.entries = self.entries.split_off(&first_kept);
            self.covered = Some((first_kept, to));
        } else if let Some(last_kept) = self.entries.keys().nth(WINDOW_SIZE - 1).copied() {
            drop(self.entries.split_off(&last_kept.next()));
            self.covered = Some((from, last_kept));
        }
    }

    /// Notes what is on the screen now.
    pub(super) fn set_visible_range(&mut self, visible: Option<VisibleRange>, position: ScrollPosition) {
        self.visible = visible;
        self.position = position;
        if let Some(VisibleRange { first, last, .. }) = visible {
            if self.is_following() {
                self.new_below = 0;
                self.release_held();
            }
            // The late lines in this range are seen now, except for those that are held back.
            let held = &self.held;
            self.unseen_late.retain(|key| held.contains_key(key) || *key < first || *key > last);
        }
    }

    /// Inserts everything that was held back. For when the reader moves.
    pub(super) fn release_held(&mut self) {
        if self.has_held_overflowed {
            self.has_held_overflowed = false;
            self.stale = true;
        }
        for line in std::mem::take(&mut self.held).into_values() {
            self.insert(line);
        }
    }

    /// Moves the reader to that position.
    pub(super) fn move_to(&mut self, position: ScrollPosition) {
        self.release_held();
        self.position = position;
    }

    /// Moves the reader to the newest messages.
    pub(super) fn follow_newest(&mut self) {
        self.move_to(ScrollPosition::Following);
        self.new_below = 0;
        if !self.is_to_end() {
            self.leave_window();
        }
    }

    /// Moves the reader to that message.
    pub(super) fn jump(&mut self, to: Key) {
        self.move_to(ScrollPosition::At { top: to, row_offset: -CONTEXT_ROWS });
        if !self.covers(to) {
            self.leave_window();
        }
    }

    /// Moves the reader to the first line of others from that place on.
    pub(super) fn jump_to_unread(&mut self, from: Key) {
        if !self.covers(from) {
            return self.jump(from);
        }
        let first = self.entries.range(from..).find(|(_, line)| !line.is_by_user());
        if let Some((&first, _)) = first {
            self.jump(first);
        }
    }

    /// Moves the reader to that message, and unfolds it. If it is long, the screen shows the row that has `text`.
    pub(super) fn jump_to_text(&mut self, to: Key, text: Option<String>) {
        self.jump(to);
        self.expanded.insert(to);
        self.sought = text.map(|text| (to, text));
    }

    /// Moves the reader to the first late message that they have not seen yet, and returns it.
    pub(super) fn jump_to_late(&mut self) -> Option<Key> {
        let key = self.unseen_late.pop_first()?;
        self.jump(key);
        Some(key)
    }

    /// What the reader wants to see is outside the window. A load in progress is of no use any more.
    fn leave_window(&mut self) {
        self.stale = true;
        self.loading = None;
        self.meanwhile.clear();
    }
}
