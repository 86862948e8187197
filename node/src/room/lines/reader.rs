//! Folds stored messages into lines.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{Key, Timestamp};

use super::{Detail, view::View};
use crate::{
    model::{
        kinds::{self, Annotation, KINDS, Role},
        line::{Line, Page},
        post::Revision,
    },
    room::{Shared, Slot},
    store::StoreError,
};

/// Reads a room as of one moment.
pub(in crate::room) struct Reader<'a> {
    pub(in crate::room) slot: &'a Slot,
    pub(in crate::room) shared: &'a Shared,
    /// Messages dated later than this are future-dated.
    pub(in crate::room) horizon: Timestamp,
}

impl Reader<'_> {
    pub(in crate::room) async fn page(&self, view: &View, page: Page, detail: Detail) -> Result<Vec<Line>, StoreError> {
        let only_pinned = page == Page::Pinned;
        let mut lines = self.bare(view, page).await?;
        if detail == Detail::Full {
            let keys = lines.iter().map(|line| line.key).collect();
            self.complete(view, &mut lines, &keys).await?;
        }
        lines.retain(|line| line.pinned || !only_pinned);
        Ok(lines)
    }

    async fn bare(&self, view: &View, page: Page) -> Result<Vec<Line>, StoreError> {
        let mut stored = self.shared.store.lines(self.slot.number, page, self.horizon).await?;
        stored.retain(|line| self.slot.access.admits(&line.author));
        let mut lines: Vec<Line> = stored.iter().map(|line| view.stored(line, self.horizon)).collect();
        self.revise(view, &mut lines, stored.iter().map(|line| line.key).collect()).await?;
        Ok(lines)
    }

    /// Reads the revisions that hold for these keys, and applies them to the lines. Marks what a retired key has written.
    pub(super) async fn revise(
        &self,
        view: &View,
        lines: &mut [Line],
        keys: BTreeSet<Key>,
    ) -> Result<Vec<Revision>, StoreError> {
        let mut revisions = BTreeMap::new();
        if !keys.is_empty() {
            revisions = self.shared.store.revisions(self.slot.number, keys, self.horizon).await?;
        }
        for line in lines {
            let revision = revisions.get(&line.key);
            revision.into_iter().for_each(|revision| kinds::fold_revision(line, revision));
            let mut written = [line.key].into_iter().chain(revision.map(|revision| revision.key));
            line.retired = written.any(|key| view.vouched.doubts(&self.shared.retirements, &line.author, key));
        }
        Ok(revisions.into_values().collect())
    }

    /// Adds quotes, annotations and what the node knows. Only lines with these keys can have annotations.
    pub(super) async fn complete(
        &self,
        view: &View,
        lines: &mut [Line],
        keys: &BTreeSet<Key>,
    ) -> Result<(), StoreError> {
        for (kind, role) in KINDS {
            let Role::Annotation(fold) = role else { continue };
            let found = self.about(*kind, keys).await?;
            for line in lines.iter_mut() {
                found.get(&line.key).into_iter().for_each(|annotations| fold(line, annotations));
            }
        }
        let quoted: Vec<Key> = lines.iter().filter_map(|line| Some(line.quote.as_ref()?.key)).collect();
        let mut quoted = if quoted.is_empty() { Vec::new() } else { self.bare(view, Page::These(quoted)).await? };
        if let Some(overlay) = self.shared.overlay.get().and_then(std::sync::Weak::upgrade) {
            lines.iter_mut().chain(&mut quoted).for_each(|line| overlay.apply(self.slot, line));
        }
        for quote in lines.iter_mut().filter_map(|line| line.quote.as_mut()) {
            let at = quoted.binary_search_by_key(&quote.key, |line| line.key).ok();
            quote.line = at.and_then(|at| quoted.get(at)).cloned().map(Box::new);
        }
        Ok(())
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
        let mut found = self.shared.store.about(self.slot.number, kind, keys.clone(), self.horizon).await?;
        found.values_mut().for_each(|all| all.retain(|each| self.slot.access.admits(&each.author)));
        Ok(found)
    }
}
