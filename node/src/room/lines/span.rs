//! Reads lines across the parts of a [lineage](crate::room::lineage), from their stores. No room's task is involved, so
//! earlier rooms need not be open, and a task can read its other parts.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Key, Timestamp, file::ContentId, kind};

use super::{
    Detail,
    hidden::HiddenLines,
    reader::{LineReader, fold_annotations, fold_quotes, fold_revisions, quoted_keys},
    view::View,
};
use crate::{
    model::{
        kinds::{Annotation, KINDS, KindRole},
        line::{Line, Page},
    },
    room::{RoomContext, Slot, lineage::RoomPart, retirements::Vouched},
    store::{RoomNo, Selection, StoreError, StoredFile, StoredMessage},
    util::time::now_ms,
};

/// The parts of a room as of one moment.
pub(crate) struct Span<'a> {
    slot: &'a Slot,
    shared: &'a RoomContext,
    horizon: Timestamp,
    now_ms: u64,
    parts: Vec<RoomPart>,
    /// The number of the successor or anchor in the profile's history, if it is stored. Whoever has written there is a member.
    number: Option<RoomNo>,
}

impl<'a> Span<'a> {
    pub(crate) async fn of(slot: &'a Slot, shared: &'a RoomContext, horizon: Timestamp) -> Result<Self, StoreError> {
        let lineage = &slot.access.lineage;
        let now_ms = now_ms();
        let parts = lineage.parts(shared, now_ms).await?;
        let number = shared.store.find_room(lineage.full_name.expose()).await?;
        Ok(Self { slot, shared, horizon, now_ms, parts, number })
    }

    pub(crate) fn without_earlier_rooms(mut self) -> Self {
        self.parts.retain(|part| part.earlier.is_none());
        self
    }

    /// Whether a part has expired since this was made, so that reading it may have failed.
    pub(super) fn is_outdated(&self) -> bool {
        self.parts.iter().filter_map(|part| part.period).any(|period| period.expiry_ms() <= now_ms())
    }

    /// Returns a page of the whole room. The caller has read that page of the slot already: `slot_lines`.
    pub(super) async fn page(
        &self,
        page: &Page,
        detail: Detail,
        slot_lines: Vec<Line>,
    ) -> Result<Vec<Line>, StoreError> {
        let mut wanted = page.clone();
        if *page == Page::Pinned {
            let mut keys = Vec::new();
            for part in &self.parts {
                keys.extend(part.store.pinned(part.number, part.horizon(self.horizon), cut_filter(part)).await?);
            }
            wanted = Page::These(keys);
        }
        let mut lines = self.bare_lines(&wanted, &slot_lines, |part| part.topic != self.slot.id.topic()).await?;
        if detail != Detail::Bare {
            self.complete(&mut lines, detail).await?;
        }
        if *page == Page::Pinned {
            // A pin may have been taken back in another part.
            lines.retain(|line| line.pinned);
        }
        lines.extend(slot_lines);
        lines.sort_by_key(|line| line.key);
        Ok(trim_to_page(page, lines))
    }

    /// Returns these lines of the other parts, with only their edits, retractions and hides.
    pub(super) async fn elsewhere(&self, keys: Vec<Key>) -> Result<Vec<Line>, StoreError> {
        self.bare_lines(&Page::These(keys), &[], |part| part.topic != self.slot.id.topic()).await
    }

    /// Returns the part that shows a line.
    pub(in crate::room) async fn part_of(&self, key: Key) -> Result<Option<&RoomPart>, StoreError> {
        for part in &self.parts {
            if !self.select(part, &Page::These(vec![key])).await?.is_empty() {
                return Ok(Some(part));
            }
        }
        Ok(None)
    }

    /// Returns the files among the lines, the newest first.
    pub(crate) async fn files(&self, selection: &Selection) -> Result<Vec<(&RoomPart, StoredFile)>, StoreError> {
        let mut files = Vec::new();
        for part in &self.parts {
            let selection = match (selection, &part.earlier) {
                // Files from after the move are not shown, and must not use up `count`.
                (Selection::Before(key, count), Some(_)) => {
                    let last = part.last_place();
                    let before = key.unwrap_or(last).min(last);
                    Selection::Before(Some(before), *count)
                }
                _ => selection.clone(),
            };
            let mut stored = part.store.files(part.number, selection, self.horizon).await?;
            let keys = stored.iter().map(|stored| stored.file.key).collect();
            let shown = self.select(part, &Page::These(keys)).await?;
            stored.retain(|stored| shown.binary_search_by_key(&stored.file.key, |line| line.key).is_ok());
            files.extend(stored.into_iter().map(|stored| (part, stored)));
        }
        files.sort_by_key(|(_, stored)| std::cmp::Reverse(stored.file.key));
        Ok(files)
    }

    pub(crate) async fn is_file_erased(&self, content: ContentId) -> Result<bool, StoreError> {
        for part in &self.parts {
            if part.store.is_file_erased(part.number, content).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the messages of a kind whose target is one of these keys, by target.
    pub(crate) async fn about(
        &self,
        kind: u32,
        keys: &BTreeSet<Key>,
    ) -> Result<BTreeMap<Key, Vec<Annotation>>, StoreError> {
        let mut found = BTreeMap::<Key, Vec<Annotation>>::new();
        if keys.is_empty() {
            return Ok(found);
        }
        for part in &self.parts {
            for (target, all) in part.store.about(part.number, kind, keys.clone(), part.horizon(self.horizon)).await? {
                let counted =
                    all.into_iter().filter(|annotation| part.counts(annotation.author, annotation.key, annotation.seq));
                found.entry(target).or_default().extend(counted);
            }
        }
        for annotations in found.values_mut() {
            annotations.sort_by_key(|annotation| annotation.key);
        }
        Ok(found)
    }

    /// Reads a page from the chosen parts, with only edits, retractions and hides. `others` are lines that the caller has
    /// already: they take up space on the page, but are not returned.
    async fn bare_lines(
        &self,
        page: &Page,
        others: &[Line],
        should_read: impl Fn(&RoomPart) -> bool,
    ) -> Result<Vec<Line>, StoreError> {
        let mut found = Vec::new();
        for part in self.parts.iter().filter(|part| should_read(part)) {
            found.push((part, self.select(part, page).await?));
        }
        let stored = found.iter().flat_map(|(_, stored)| stored).map(|stored| stored.key);
        let keys: BTreeSet<Key> = stored.chain(others.iter().map(|line| line.key)).collect();
        let keys_on_page: Vec<Key> = trim_to_page(page, keys.into_iter().collect());

        let mut keys_to_fold = BTreeSet::new();
        for (_, stored) in &mut found {
            stored.retain(|stored| keys_on_page.binary_search(&stored.key).is_ok());
            keys_to_fold.extend(stored.iter().map(|stored| stored.key));
        }
        let hidden = HiddenLines::in_slot(self.slot, self.shared, &keys_to_fold).await?;

        let mut lines = Vec::new();
        for (part, stored) in found {
            if !stored.is_empty() {
                lines.extend(self.fold(part, &stored, &hidden).await?);
            }
        }
        lines.sort_by_key(|line| line.key);
        Ok(lines)
    }

    /// Returns a page of the messages that one part shows as lines.
    async fn select(&self, part: &RoomPart, page: &Page) -> Result<Vec<StoredMessage>, StoreError> {
        let expired = part.expired_through(self.now_ms);
        let last = part.last_place();
        // Some stored lines may be left out, so further pages are read until `count` lines are shown.
        let (mut next, count) = match *page {
            Page::Newest(count) => (Some(Page::Before(last, count)), count),
            Page::Before(key, count) => (Some(Page::Before(key.min(last), count)), count),
            Page::After(key, count) => (Some(Page::After(key.max(expired), count)), count),
            Page::These(_) | Page::Pinned => (Some(page.clone()), usize::MAX),
        };

        let mut shown = Vec::new();
        let mut members = BTreeMap::new();
        while shown.len() < count {
            let Some(page) = next.take() else { break };
            let mut stored = part.store.lines(part.number, page.clone(), self.horizon).await?;
            stored.retain(|line| expired < line.key && line.key <= last);
            let may_have_more = stored.len() == count;
            next = match page {
                Page::Before(..) if may_have_more => stored.first().map(|oldest| Page::Before(oldest.key, count)),
                Page::After(..) if may_have_more => stored.last().map(|newest| Page::After(newest.key, count)),
                _ => None,
            };
            for line in stored {
                if self.is_shown(part, &line, &mut members).await? {
                    shown.push(line);
                }
            }
        }
        Ok(shown)
    }

    /// Whether a part shows a line. In an earlier room, the cut decides. Without a cut, a line is shown:
    ///
    /// - if it was here at the move;
    /// - or if it is dated before the move, and its author has written in the successor. The date alone is not enough,
    ///   because a removed member can forge it.
    ///
    /// `members` caches who has written in the successor.
    async fn is_shown(
        &self,
        part: &RoomPart,
        line: &StoredMessage,
        members: &mut BTreeMap<AuthorId, bool>,
    ) -> Result<bool, StoreError> {
        if let Some(cut) = &part.cut {
            return Ok(cut.shows(line.author, line.key, line.seq, &line.body));
        }
        let Some(earlier) = &part.earlier else { return Ok(true) };
        if line.arrived_ms <= earlier.moved_ms {
            return Ok(true);
        }
        if line.key.time.millis() > earlier.moved_ms {
            return Ok(false);
        }
        let Some(number) = self.number else { return Ok(false) };
        // If the user has moved on another device, lines that arrived here until `caught_up_ms` count as here at the move.
        if line.arrived_ms <= earlier.caught_up_ms {
            return Ok(true);
        }

        if let Some(is_member) = members.get(&line.author) {
            return Ok(*is_member);
        }
        let is_member = self.shared.store.has_author(number, line.author).await?;
        members.insert(line.author, is_member);
        Ok(is_member)
    }

    async fn fold(
        &self,
        part: &RoomPart,
        stored: &[StoredMessage],
        hidden: &HiddenLines,
    ) -> Result<Vec<Line>, StoreError> {
        let RoomPart { store, number, .. } = part;
        let mut nicks = store.nicks(*number).await?;
        // A name that two members use is marked, even if one of them has not written in this period. The anchor has all names.
        let is_period_of_this_room = part.period.is_some() && part.earlier.is_none();
        if is_period_of_this_room && let Some(room) = self.number {
            nicks.extend(self.shared.store.nicks(room).await?);
        }
        let withheld = store.withheld(*number).await?;
        let mut view = View::withholding(withheld, self.shared.signer.author(), nicks, Key::MIN);
        if stored.iter().any(|line| self.shared.retirements.has(&line.author)) {
            view.vouched = Vouched::read(store, *number, self.shared).await?;
        }
        let earlier = part.earlier.as_ref().map(|earlier| &earlier.name);
        let line = |stored: &StoredMessage| {
            let exposed = part.cut.as_ref().is_some_and(|cut| cut.exposes(stored.author, stored.key, stored.seq));
            Line { earlier: earlier.cloned(), exposed, ..view.stored(stored, self.horizon) }
        };
        let mut lines: Vec<Line> = stored.iter().map(line).collect();
        super::team::RosterView::of(self.slot, self.shared).in_part(part.topic).mark_outsiders(&mut lines);
        let keys: BTreeSet<Key> = stored.iter().map(|line| line.key).collect();
        // The horizon and the cut limit only edits. A retraction counts after the move, too.
        let revisions = store.revisions_within(*number, keys, part.horizon(self.horizon), cut_filter(part)).await?;
        fold_revisions(self.shared, &view, &mut lines, &revisions);
        hidden.fold(&view, &mut lines);
        Ok(lines)
    }

    async fn complete(&self, lines: &mut [Line], detail: Detail) -> Result<(), StoreError> {
        let keys = lines.iter().map(|line| line.key).collect();
        for (kind, role) in KINDS {
            if let KindRole::Annotation(fold) = role {
                fold_annotations(lines, *fold, &self.about(*kind, &keys).await?);
            }
        }
        let quoted = quoted_keys(lines);
        let quoted =
            if quoted.is_empty() { Vec::new() } else { self.bare_lines(&Page::These(quoted), &[], |_| true).await? };
        fold_quotes(self.slot, self.shared, lines, quoted);
        let reader = LineReader::new(self.slot, self.shared, self.horizon);
        Box::pin(super::attention::fold(&reader, None, lines, &keys, detail)).await?;
        Ok(())
    }

    /// Returns the replies in any part that quote these lines.
    pub(super) async fn replies(&self, lines: &BTreeSet<Key>) -> Result<Vec<Key>, StoreError> {
        Ok(self.about(kind::REPLY, lines).await?.into_values().flatten().map(|reply| reply.key).collect())
    }
}

/// Returns [`RoomPart::counts`] for the store's thread.
fn cut_filter(part: &RoomPart) -> impl Fn(&Annotation<&[u8]>) -> bool + Send + Sync + 'static {
    let cut = part.cut.clone();
    move |annotation| cut.as_ref().is_none_or(|cut| cut.counts(annotation.author, annotation.key, annotation.seq))
}

/// Keeps as many of sorted items as a page asks for.
fn trim_to_page<T>(page: &Page, mut items: Vec<T>) -> Vec<T> {
    match *page {
        Page::Newest(count) | Page::Before(_, count) => {
            let excess = items.len().saturating_sub(count);
            items.drain(..excess);
        }
        Page::After(_, count) => items.truncate(count),
        Page::These(_) | Page::Pinned => {}
    }
    items
}
