//! Folds stored messages into lines.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{Key, Timestamp};

use super::{Detail, hidden::HiddenLines, span::Span, view::View};
use crate::{
    model::{
        kinds::{self, Annotation, KINDS, KindRole},
        line::{Line, Page},
        post::Revision,
    },
    room::{RoomContext, Slot},
    store::{StoreError, threads::Forest},
};

/// Reads a room as of one moment.
pub(in crate::room) struct LineReader<'a> {
    pub(in crate::room) slot: &'a Slot,
    pub(in crate::room) shared: &'a RoomContext,
    /// Messages dated later than this are future-dated.
    pub(in crate::room) horizon: Timestamp,
}

impl<'a> LineReader<'a> {
    pub(in crate::room) fn new(slot: &'a Slot, shared: &'a RoomContext, horizon: Timestamp) -> Self {
        Self { slot, shared, horizon }
    }

    /// Returns all parts of the room, if it has several.
    pub(super) async fn span(&self) -> Result<Option<Span<'a>>, StoreError> {
        if self.slot.access.lineage.is_plain() {
            return Ok(None);
        }
        Box::pin(Span::of(self.slot, self.shared, self.horizon)).await.map(Some)
    }

    pub(in crate::room) async fn page(&self, view: &View, page: Page, detail: Detail) -> Result<Vec<Line>, StoreError> {
        let only_pinned = page == Page::Pinned;
        let mut lines = self.bare_lines(view, page).await?;
        if detail != Detail::Bare {
            let keys = lines.iter().map(|line| line.key).collect();
            self.complete(view, &mut lines, &keys, detail).await?;
        }
        if only_pinned {
            // The store also lists pinned lines that were deleted since. These do not count as pinned.
            lines.retain(|line| line.pinned);
        }
        Ok(lines)
    }

    /// Reads lines with only their edits, retractions and hides.
    pub(super) async fn bare_lines(&self, view: &View, page: Page) -> Result<Vec<Line>, StoreError> {
        let mut stored = self.slot.store.lines(self.slot.number, page, self.horizon).await?;
        let expired = self.slot.access.expired_through();
        stored.retain(|line| self.slot.access.admits(&line.author) && line.key > expired);
        let mut lines: Vec<Line> = stored.iter().map(|line| view.stored(line, self.horizon)).collect();
        super::team::RosterView::of(self.slot, self.shared).mark_outsiders(&mut lines);
        self.revise(view, &mut lines, stored.iter().map(|line| line.key).collect()).await?;
        Ok(lines)
    }

    /// Reads the revisions and hides that hold for these keys, and applies them to the lines. Returns the revisions, except
    /// for the edits of hidden lines, which would reveal their text.
    pub(super) async fn revise(
        &self,
        view: &View,
        lines: &mut [Line],
        keys: BTreeSet<Key>,
    ) -> Result<Vec<Revision>, StoreError> {
        let hidden = HiddenLines::in_slot(self.slot, self.shared, &keys).await?;
        let mut revisions = BTreeMap::new();
        if !keys.is_empty() {
            revisions = self.slot.store.revisions(self.slot.number, keys, self.horizon).await?;
        }
        fold_revisions(self.shared, view, lines, &revisions);
        hidden.fold(view, lines);
        revisions.retain(|line, revision| revision.deleted || !hidden.contains(*line));
        Ok(revisions.into_values().collect())
    }

    /// Adds quotes, *annotations* (reactions and pins), attachments, threads, mentions and the node's [`Overlay`](super::Overlay).
    /// `targets` has the keys of the lines that may have annotations or replies. Returns the threads that were walked.
    pub(super) async fn complete(
        &self,
        view: &View,
        lines: &mut [Line],
        targets: &BTreeSet<Key>,
        detail: Detail,
    ) -> Result<Forest, StoreError> {
        for (kind, role) in KINDS {
            if let KindRole::Annotation(fold) = role {
                fold_annotations(lines, *fold, &self.about(*kind, targets).await?);
            }
        }
        let mut keys = quoted_keys(lines);
        let mut quoted =
            if keys.is_empty() { Vec::new() } else { self.bare_lines(view, Page::These(keys.clone())).await? };
        // The quoted lines that this slot lacks may be in other parts of the room.
        keys.retain(|key| quoted.binary_search_by_key(key, |line| line.key).is_err());
        if !keys.is_empty()
            && let Some(span) = self.span().await?
        {
            // A period may be erased meanwhile. The reply is shown all the same.
            quoted.extend(Box::pin(span.elsewhere(keys)).await.unwrap_or_default());
            quoted.sort_by_key(|line| line.key);
        }
        fold_quotes(self.slot, self.shared, lines, quoted);
        Box::pin(super::attachments::fold(self, view, lines)).await?;
        Box::pin(super::attention::fold(self, Some(view), lines, targets, detail)).await
    }

    /// Returns the messages of a kind whose target is one of these keys, by target.
    pub(crate) async fn about(
        &self,
        kind: u32,
        keys: &BTreeSet<Key>,
    ) -> Result<BTreeMap<Key, Vec<Annotation>>, StoreError> {
        if keys.is_empty() {
            return Ok(BTreeMap::new());
        }
        let mut found = self.slot.store.about(self.slot.number, kind, keys.clone(), self.horizon).await?;
        for annotations in found.values_mut() {
            annotations.retain(|annotation| self.slot.access.admits(&annotation.author));
        }
        Ok(found)
    }
}

/// Applies edits and retractions to the lines, and marks those that the thief of a retired key may have written.
pub(super) fn fold_revisions(
    shared: &RoomContext,
    view: &View,
    lines: &mut [Line],
    revisions: &BTreeMap<Key, Revision>,
) {
    for line in lines {
        let revision = revisions.get(&line.key);
        if let Some(revision) = revision {
            kinds::fold_revision(line, revision);
        }
        let is_doubted = |key: Key| view.vouched.doubts(&shared.retirements, &line.author, key);
        line.retired = is_doubted(line.key) || revision.is_some_and(|revision| is_doubted(revision.key));
    }
}

pub(super) fn fold_annotations(
    lines: &mut [Line],
    fold: fn(&mut Line, &[Annotation]),
    found: &BTreeMap<Key, Vec<Annotation>>,
) {
    for line in lines {
        if let Some(annotations) = found.get(&line.key) {
            fold(line, annotations);
        }
    }
}

pub(super) fn quoted_keys(lines: &[Line]) -> Vec<Key> {
    lines.iter().filter_map(|line| Some(line.quote.as_ref()?.key)).collect()
}

/// Adds the quoted lines, which must be sorted by key, and the node's [`Overlay`](super::Overlay).
pub(super) fn fold_quotes(slot: &Slot, shared: &RoomContext, lines: &mut [Line], mut quoted: Vec<Line>) {
    if let Some(overlay) = shared.overlay() {
        for line in lines.iter_mut().chain(&mut quoted) {
            overlay.apply(slot, line);
        }
    }
    for quote in lines.iter_mut().filter_map(|line| line.quote.as_mut()) {
        let at = quoted.binary_search_by_key(&quote.key, |line| line.key).ok();
        quote.line = at.and_then(|at| quoted.get(at)).cloned().map(Box::new);
    }
}
