//! Selects the rows of the transcript that are on the screen.
//!
//! A message takes as many rows as it needs, and rows are made only when they are needed: the history is long, a screen
//! is short. So a place in the transcript is a message and one of its rows, never a number of rows from either end.

use distchat_node::{Key, Line};

use super::{Position, Seen, Transcript};

/// The rows of a message.
#[derive(Debug, Default)]
pub(crate) struct Block {
    pub(crate) rows: Vec<ratatui::text::Line<'static>>,
    /// How many rows stand before the message itself: the line of a new day, and the line above new messages.
    pub(super) lead: usize,
}

/// Makes the rows of messages.
pub(crate) trait Layout {
    /// Returns the rows of `entry`, which follows `before` in the transcript.
    fn block(&self, transcript: &Transcript, before: Option<&Line>, entry: &Line) -> Block;
}

/// A row of the transcript.
#[derive(Clone, Debug)]
pub(crate) struct Row {
    /// The message to which the row belongs.
    pub(crate) key: Key,
    /// The distance from the first row of the message itself. Negative for the rows before it, see [`Block::lead`].
    behind: isize,
    pub(crate) line: ratatui::text::Line<'static>,
}

/// The rows on the screen.
#[derive(Debug, Default)]
pub(crate) struct Page {
    pub(crate) rows: Vec<Row>,
    /// How many empty rows are above them.
    pub(crate) blank: usize,
}

fn rows<L: Layout>(transcript: &Transcript, layout: &L, entry: &Line) -> impl DoubleEndedIterator<Item = Row> + use<L> {
    let key = entry.key;
    let before = transcript.entries().range(..key).next_back().map(|(_, entry)| &**entry);
    let Block { rows, lead } = layout.block(transcript, before, entry);
    let row = move |(number, line)| Row { key, behind: (number as isize).saturating_sub_unsigned(lead), line };
    rows.into_iter().enumerate().map(row)
}

/// Returns the rows before `to`, from the bottom up.
fn up<'a>(
    transcript: &'a Transcript,
    layout: &'a impl Layout,
    to: Option<(Key, isize)>,
) -> impl Iterator<Item = Row> + 'a {
    let entries = transcript.entries();
    let reach = to.map_or_else(|| entries.range(..), |(key, _)| entries.range(..=key));
    reach.rev().flat_map(move |(key, entry)| {
        let past = to.filter(|(top, _)| top == key).map_or(isize::MAX, |(_, behind)| behind);
        rows(transcript, layout, entry).filter(move |row| row.behind < past).rev()
    })
}

/// Returns the row of message `top` at the distance `behind`, and the rows after it.
fn down<'a>(
    transcript: &'a Transcript,
    layout: &'a impl Layout,
    top: Key,
    behind: isize,
) -> impl Iterator<Item = Row> + 'a {
    let entries = transcript.entries();
    entries.range(top..).flat_map(move |(_, entry)| {
        rows(transcript, layout, entry).filter(move |row| row.key != top || row.behind >= behind)
    })
}

/// Scrolls just as far as it takes to show that message. If it does not fit on the screen, its start is shown.
pub(crate) fn reveal(transcript: &mut Transcript, layout: &impl Layout, key: Key, height: usize) {
    let Some(Seen { first, behind, .. }) = transcript.seen() else { return };
    let above = up(transcript, layout, Some((first, behind))).take_while(|row| row.key >= key).count();
    let before = down(transcript, layout, first, behind).take_while(|row| row.key < key).count();
    let with = down(transcript, layout, first, behind).take_while(|row| row.key <= key).count();
    let below = with.saturating_sub(height).min(before);
    if above != below {
        scroll(transcript, layout, below as isize - above as isize, height);
    }
}

/// Scrolls the transcript by `step` rows, up if negative.
pub(crate) fn scroll(transcript: &mut Transcript, layout: &impl Layout, step: isize, height: usize) {
    // Keys can come faster than frames, and each counts.
    page(transcript, layout, height);
    let Some(Seen { first, behind, .. }) = transcript.seen() else { return };
    transcript.release();
    let by = step.unsigned_abs();
    let target = if step < 0 {
        let above = up(transcript, layout, Some((first, behind))).take(by).last();
        above.map(|row| Position::At { top: row.key, behind: row.behind })
    } else {
        let rest: Vec<Row> = down(transcript, layout, first, behind).skip(by).take(height + 1).collect();
        match rest.first() {
            Some(row) if rest.len() > height || !transcript.is_to_end() => {
                Some(Position::At { top: row.key, behind: row.behind })
            }
            _ => Some(Position::Following),
        }
    };
    match target {
        Some(Position::Following) => transcript.follow(),
        Some(position) => transcript.move_to(position),
        // This is the very first row. Hold it, so that messages that arrive before it do not move it.
        None => transcript.move_to(Position::At { top: first, behind }),
    }
}

/// Returns the rows at the reader's position, for a screen of that height.
pub(crate) fn page(transcript: &mut Transcript, layout: &impl Layout, height: usize) -> Page {
    let mut position = transcript.position();
    let mut page = match position {
        Position::Following => None,
        Position::At { top, behind } => at(transcript, layout, top, behind, height),
    };
    if page.is_none() {
        // Near the end there are not enough rows below. Then the last screen is shown, and new messages are followed.
        if transcript.is_to_end() {
            position = Position::Following;
        }
        page = Some(last(transcript, layout, height));
    }
    let rows = page.unwrap_or_default();
    let ends = rows.first().zip(rows.last());
    let seen = ends.map(|(top, end)| Seen { first: top.key, last: end.key, behind: top.behind });
    if let (Position::At { top, .. }, Some(Seen { first, behind, .. })) = (position, seen)
        && transcript.covers(top)
    {
        // Hold the row that is on the screen: what arrives before it must not move it.
        position = Position::At { top: first, behind };
    }
    transcript.shown(seen, position);
    Page { blank: height.saturating_sub(rows.len()), rows }
}

fn last(transcript: &Transcript, layout: &impl Layout, height: usize) -> Vec<Row> {
    let mut rows: Vec<Row> = up(transcript, layout, None).take(height).collect();
    rows.reverse();
    rows
}

/// Returns the rows of a screen that begins with the given row, or `None` if the history ends on that screen.
fn at(transcript: &Transcript, layout: &impl Layout, top: Key, behind: isize, height: usize) -> Option<Vec<Row>> {
    let first = down(transcript, layout, top, isize::MIN).next()?;
    let missing = if first.key == top { first.behind.saturating_sub(behind) } else { 0 };
    let mut rows: Vec<Row> = match usize::try_from(missing) {
        Ok(above @ 1..) => up(transcript, layout, Some((top, isize::MIN))).take(above.min(height)).collect(),
        _ => Vec::new(),
    };
    rows.reverse();
    rows.extend(down(transcript, layout, top, behind).take(height - rows.len()));
    // The rows below may not be loaded yet. Then the rest of the screen stays empty for a moment.
    (rows.len() >= height || !transcript.is_to_end()).then_some(rows)
}
