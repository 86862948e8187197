//! Finds the lines of a commit that the user has missed: see [`crate::Update::Missed`].

use distchat_crdt::{Key, clock::FUTURE_LIMIT_MS};

use super::reader::LineReader;
use crate::{
    model::{line::Line, team::is_direct},
    room::slot::Unannounced,
    store::StoreError,
};

/// A catch-up also brings live lines that gossip has dropped. They count as missed only at this age.
const STALE_MS: u64 = 60_000;

/// Returns the first missed one among the new lines of a commit, which are sorted. `met_ms` is when the latest peer came.
pub(super) async fn first(
    reader: &LineReader<'_>,
    commit: &Unannounced,
    lines: &[Line],
    met_ms: u64,
) -> Result<Option<Key>, StoreError> {
    let LineReader { slot, shared, .. } = *reader;
    let stale_ms = if commit.frontier.is_catching_up { commit.arrived_ms.saturating_sub(STALE_MS) } else { 0 };
    let live_ms = met_ms.max(stale_ms);
    let lines = &lines[..lines.partition_point(|line| line.key.time.millis() < live_ms)];
    if lines.is_empty() {
        return Ok(None);
    }
    let Some(position) = shared.state.read().state.read(&slot.name) else { return Ok(None) };

    // A newcomer has not missed the room's history. The sender's clock may be slow.
    let mut joined_ms = 0;
    if position == Key::MIN && !is_direct(&slot.name) {
        let names = slot.access.lineage.rooms().map(|(name, _)| name.clone()).collect();
        joined_ms = shared.store.added_ms(names).await?.saturating_sub(FUTURE_LIMIT_MS);
    }
    let is_missed = |line: &&Line| {
        let is_unread = line.key > position && line.key.time.millis() >= joined_ms;
        is_unread && !line.is_by_user() && !line.muted && !line.future
    };
    Ok(lines.iter().find(is_missed).map(|line| line.key))
}
