//! Selects the rows of the transcript that are on the screen.
//!
//! A message takes as many rows as it needs, and rows are made only when they are needed: the history is long, a screen
//! is short. So a position in the transcript is a message and one of its rows, never a number of rows from either end.

use distchat_node::{Key, Line};

use super::rows::Look;
use super::{CONTEXT_ROWS, ScrollPosition, Transcript, VisibleRange};

/// Row offsets that lie outside of any message.
const BEFORE_ALL_ROWS: isize = isize::MIN;
const AFTER_ALL_ROWS: isize = isize::MAX;

/// The rows of a message.
#[derive(Debug, Default)]
pub(crate) struct Block {
    pub(crate) rows: Vec<ratatui::text::Line<'static>>,
    /// How many rows stand before the message itself: the line of a new day, and the line above new messages.
    pub(super) lead: usize,
}

/// A row of the transcript.
#[derive(Clone, Debug)]
pub(crate) struct PageRow {
    /// The message to which the row belongs.
    pub(crate) key: Key,
    /// The distance from the first row of the message itself. Negative for the rows before it, see [`Block::lead`].
    row_offset: isize,
    pub line: ratatui::text::Line<'static>,
}

impl PageRow {
    /// Returns the position with this row at the top of the screen.
    fn position(&self) -> ScrollPosition {
        ScrollPosition::At { top: self.key, row_offset: self.row_offset }
    }
}

fn rows(transcript: &Transcript, look: &Look<'_>, entry: &Line) -> impl DoubleEndedIterator<Item = PageRow> + use<> {
    let key = entry.key;
    let before = transcript.entries().range(..key).next_back().map(|(_, entry)| &**entry);
    let Block { rows, lead } = look.block(transcript, before, entry);
    let row = move |(number, line)| PageRow { key, row_offset: (number as isize).saturating_sub_unsigned(lead), line };
    rows.into_iter().enumerate().map(row)
}

/// Returns the rows before `to`, from the bottom up. Without `to`, they begin at the end of the window.
fn rows_above(transcript: &Transcript, look: &Look<'_>, to: Option<(Key, isize)>) -> impl Iterator<Item = PageRow> {
    let entries = transcript.entries();
    let candidates = match to {
        Some((key, _)) => entries.range(..=key),
        None => entries.range(..),
    };
    candidates.rev().flat_map(move |(key, entry)| {
        let end_offset = match to {
            Some((top, row_offset)) if top == *key => row_offset,
            _ => AFTER_ALL_ROWS,
        };
        rows(transcript, look, entry).filter(move |row| row.row_offset < end_offset).rev()
    })
}

/// Returns the row of message `top` at `row_offset`, and the rows after it.
fn rows_from(transcript: &Transcript, look: &Look<'_>, top: Key, row_offset: isize) -> impl Iterator<Item = PageRow> {
    transcript.entries().range(top..).flat_map(move |(_, entry)| {
        rows(transcript, look, entry).filter(move |row| row.key != top || row.row_offset >= row_offset)
    })
}

/// Scrolls just as far as it takes to show that message. If it does not fit on the screen, its start is shown.
pub(crate) fn reveal(transcript: &mut Transcript, look: &Look<'_>, key: Key, height: usize) {
    let Some(VisibleRange { first, row_offset, .. }) = transcript.visible_range() else { return };
    let rows_up = rows_above(transcript, look, Some((first, row_offset))).take_while(|row| row.key >= key).count();
    let rows_to_start = rows_from(transcript, look, first, row_offset).take_while(|row| row.key < key).count();
    let rows_to_end = rows_from(transcript, look, first, row_offset).take_while(|row| row.key <= key).count();
    let rows_down = rows_to_end.saturating_sub(height).min(rows_to_start);
    // At most one of the two is not zero.
    let step = rows_down as isize - rows_up as isize;
    if step != 0 {
        scroll(transcript, look, step, height);
    }
}

/// Scrolls the transcript by `step` rows, up if negative.
pub(crate) fn scroll(transcript: &mut Transcript, look: &Look<'_>, step: isize, height: usize) {
    // Keys can come faster than frames, so the visible range is brought up to date first.
    lay_out(transcript, look, height);
    let Some(VisibleRange { first, row_offset, .. }) = transcript.visible_range() else { return };
    transcript.release_held();
    let distance = step.unsigned_abs();
    if step < 0 {
        let above = rows_above(transcript, look, Some((first, row_offset))).take(distance).last();
        let position = match above {
            Some(row) => row.position(),
            // The very first row is at the top already. It is fixed there, whatever arrives before it.
            None => ScrollPosition::At { top: first, row_offset },
        };
        return transcript.move_to(position);
    }
    let rest: Vec<PageRow> = rows_from(transcript, look, first, row_offset).skip(distance).take(height + 1).collect();
    let has_more_below = rest.len() > height || !transcript.is_to_end();
    match rest.first() {
        Some(row) if has_more_below => transcript.move_to(row.position()),
        _ => transcript.follow_newest(),
    }
}

/// Returns the rows at the reader's position, for a screen of that height, and notes them as the visible range.
pub(crate) fn lay_out(transcript: &mut Transcript, look: &Look<'_>, height: usize) -> Vec<PageRow> {
    show_sought(transcript, look, height);
    let (mut rows, mut position) = current_page(transcript, look, height);
    while widen_names(transcript, look, &rows) {
        (rows, position) = current_page(transcript, look, height);
    }
    let visible = match (rows.first(), rows.last()) {
        (Some(top), Some(end)) => {
            let below = rows_from(transcript, look, end.key, end.row_offset + 1).next();
            let is_last_cut = below.is_some_and(|row| row.key == end.key);
            Some(VisibleRange { first: top.key, last: end.key, is_last_cut, row_offset: top.row_offset })
        }
        _ => None,
    };
    if let (ScrollPosition::At { top, .. }, Some(VisibleRange { first, row_offset, .. })) = (position, visible)
        && transcript.covers(top)
    {
        // The position now names the top row itself, so that a message which arrives above that row does not move it.
        position = ScrollPosition::At { top: first, row_offset };
    }
    transcript.set_visible_range(visible, position);
    rows
}

/// Returns the rows at the reader's position, and the position that results.
fn current_page(transcript: &Transcript, look: &Look<'_>, height: usize) -> (Vec<PageRow>, ScrollPosition) {
    if let ScrollPosition::At { top, row_offset } = transcript.position
        && let Some(rows) = page_at(transcript, look, top, row_offset, height)
    {
        return (rows, transcript.position);
    }
    // Near the end there are not enough rows below. Then the last screen is shown, and new messages are followed.
    let position = if transcript.is_to_end() { ScrollPosition::Following } else { transcript.position };
    (last_page(transcript, look, height), position)
}

/// Makes room for the names in these rows, and returns whether they had too little.
fn widen_names(transcript: &mut Transcript, look: &Look<'_>, rows: &[PageRow]) -> bool {
    let lines = rows.iter().filter_map(|row| transcript.entries.get(&row.key));
    let needed = lines.map(|line| look.name_width(line)).max().unwrap_or(0);
    let is_too_narrow = needed > transcript.name_width;
    transcript.name_width = transcript.name_width.max(needed);
    is_too_narrow
}

/// Once the sought message is loaded, scrolls to the row with the sought text if that is below the screen.
fn show_sought(transcript: &mut Transcript, look: &Look<'_>, height: usize) {
    let entries = &transcript.entries;
    let Some((key, text)) = transcript.sought.take_if(|(key, _)| entries.contains_key(key)) else { return };
    let own_rows = rows_from(transcript, look, key, 0).take_while(|row| row.key == key);
    let mut offsets = own_rows.filter(|row| row.line.to_string().contains(&text)).map(|row| row.row_offset);
    let found = offsets.next();
    drop(offsets);
    if let Some(row_offset) = found.filter(|offset| offset + CONTEXT_ROWS >= height.cast_signed()) {
        transcript.move_to(ScrollPosition::At { top: key, row_offset: row_offset - CONTEXT_ROWS });
    }
}

fn last_page(transcript: &Transcript, look: &Look<'_>, height: usize) -> Vec<PageRow> {
    let mut rows: Vec<PageRow> = rows_above(transcript, look, None).take(height).collect();
    rows.reverse();
    rows
}

/// Returns the rows of a screen that begins with the given row, or `None` if the history ends on that screen.
fn page_at(
    transcript: &Transcript,
    look: &Look<'_>,
    top: Key,
    row_offset: isize,
    height: usize,
) -> Option<Vec<PageRow>> {
    let first = rows_from(transcript, look, top, BEFORE_ALL_ROWS).next()?;
    // After a jump, the offset reaches back into the messages before `top`.
    let rows_wanted_above = if first.key == top { first.row_offset.saturating_sub(row_offset) } else { 0 };
    let mut rows: Vec<PageRow> = match usize::try_from(rows_wanted_above) {
        Ok(above @ 1..) => rows_above(transcript, look, Some((top, BEFORE_ALL_ROWS))).take(above.min(height)).collect(),
        _ => Vec::new(),
    };
    rows.reverse();
    rows.extend(rows_from(transcript, look, top, row_offset).take(height - rows.len()));
    // If the rows below are only not loaded yet, the rest of the screen stays empty for a moment.
    let history_ends = rows.len() < height && transcript.is_to_end();
    if history_ends { None } else { Some(rows) }
}
