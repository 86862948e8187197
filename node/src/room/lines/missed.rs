//! Finds the lines of a commit that the user has missed: see [`crate::Update::Missed`].

use distchat_crdt::{Key, clock::FUTURE_LIMIT_MS};

use super::reader::LineReader;
use crate::{
    model::{line::Line, team::is_direct},
    room::slot::Unannounced,
    store::StoreError,
};

/// For how long after a peer has come its gossip may bring missed lines.
const MEETING_MS: u64 = 5_000;
/// A catch-up also brings live lines that gossip has dropped. They count as missed only at this age.
const STALE_MS: u64 = 60_000;
/// A line that is dated further ahead has a fast clock, which does not tell when it was written.
const AHEAD_MS: u64 = 1_000;

/// Returns the first missed one among the new lines of a commit, which are sorted. `met_ms` is when the latest peer came.
pub(super) async fn first(
    reader: &LineReader<'_>,
    commit: &Unannounced,
    lines: &[Line],
    met_ms: u64,
) -> Result<Option<Key>, StoreError> {
    let LineReader { slot, shared, .. } = *reader;
    let is_meeting = commit.arrived_ms.abs_diff(met_ms) < MEETING_MS;
    let may_be_missed = commit.frontier.is_catching_up || is_meeting;
    let recent_ms = commit.arrived_ms.saturating_sub(STALE_MS);
    let live_times = met_ms.max(recent_ms)..=commit.arrived_ms.saturating_add(AHEAD_MS);
    let is_live = |line: &Line| live_times.contains(&line.key.time.millis());
    if !may_be_missed || lines.iter().all(is_live) {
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
        is_unread && !is_live(line) && !line.is_by_user() && !line.muted && !line.future
    };
    Ok(lines.iter().find(is_missed).map(|line| line.key))
}
