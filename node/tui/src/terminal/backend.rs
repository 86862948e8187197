//! Writes frames through crossterm's backend, so that terminals which count columns differently show them correctly,
//! too.
//!
//! Terminals disagree about the width of characters with several code points, such as accents, Indian vowels and joined
//! emoji. If a terminal gives one more or fewer columns than we do, everything after it is shifted, and stays so,
//! because a frame contains only what has changed. Moving the cursor back would overwrite letters instead. So a row that
//! has such a character, or had one in the last frame, is written completely: the text between two borders in one piece,
//! and each border at its place. The layout leaves room for the larger count. Such characters and rows are called *doubtful*.

use std::collections::BTreeSet;
use std::io;

use crossterm::queue;
use crossterm::terminal::{DisableLineWrap, EnableLineWrap};
use ratatui::backend::{Backend, ClearType, CrosstermBackend, WindowSize};
use ratatui::buffer::{Buffer, Cell, CellDiffOption, CellWidth};
use ratatui::layout::{Position, Size};
use ratatui::style::Color;
use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

/// Whether terminals may disagree with us about the width of a cell's content.
fn is_doubtful(symbol: &str) -> bool {
    if symbol.is_ascii() {
        return false;
    }
    let is_mark = |character: char| character.general_category_group() == GeneralCategoryGroup::Mark;
    let has_several_code_points = symbol.chars().nth(1).is_some();
    symbol.starts_with(is_mark) || has_several_code_points
}

/// Whether a cell is part of a border: a box-drawing character with a style. One in a user's plain text has no style.
fn is_border(cell: &Cell) -> bool {
    cell.symbol().starts_with(|c| ('─'..='╿').contains(&c)) && (cell.fg != Color::Reset || !cell.modifier.is_empty())
}

/// Forces a full rewrite of each row that has text of doubtful width, or had in the last frame. `before` holds the
/// numbers of the last frame's doubtful rows, and gets those of this frame.
pub(super) fn mark_doubtful_rows(buffer: &mut Buffer, before: &mut BTreeSet<usize>) {
    let width = usize::from(buffer.area.width).max(1);
    let rows = || buffer.content.chunks(width).enumerate();
    let doubtful_rows: BTreeSet<usize> = rows()
        .filter(|(_, cells)| cells.iter().any(|cell| is_doubtful(cell.symbol())))
        .map(|(number, _)| number)
        .collect();
    for (number, cells) in buffer.content.chunks_mut(width).enumerate() {
        if doubtful_rows.contains(&number) || before.contains(&number) {
            for cell in cells {
                cell.set_diff_option(CellDiffOption::AlwaysUpdate);
            }
        }
    }
    *before = doubtful_rows;
}

/// Crossterm's backend, which writes doubtful text in one piece. It never asks the terminal for the
/// cursor's position: the answer would arrive among the keys.
pub(super) struct WidthSafeBackend<W: io::Write> {
    inner: CrosstermBackend<W>,
    cursor: Position,
    /// The texts of the last frame that were written in one piece, with the place of each cell.
    pieces: Vec<Vec<(Position, Cell)>>,
}

impl<W: io::Write> WidthSafeBackend<W> {
    pub(super) fn new(writer: W) -> Self {
        Self { inner: CrosstermBackend::new(writer), cursor: Position::ORIGIN, pieces: Vec::new() }
    }

    /// Clears the cells, and writes their text in one piece.
    fn draw_piece(&mut self, cells: &[(u16, u16, &Cell)]) -> io::Result<()> {
        let mut piece = Vec::new();
        let mut blanks = Vec::new();
        let mut first_free_column = 0;
        for &(column, row, cell) in cells {
            // A wide character covers the next cell.
            if column >= first_free_column {
                first_free_column = column + cell.symbol().cell_width().max(1);
                let mut blank = cell.clone();
                blank.set_symbol(" ");
                blanks.extend((column..first_free_column).map(|column| (column, row, blank.clone())));
                piece.push((Position::new(column, row), cell.clone()));
            }
        }
        self.inner.draw(blanks.iter().map(|(column, row, blank)| (*column, *row, blank)))?;
        let end = piece.iter().rposition(|(_, cell)| cell.symbol() != " ").map_or(0, |last| last + 1);
        write_in_one(&mut self.inner, piece.get(..end).unwrap_or_default())?;
        self.pieces.push(piece);
        Ok(())
    }
}

/// Writes cells from the place of the first, without moving the cursor in between.
fn write_in_one<W: io::Write>(backend: &mut CrosstermBackend<W>, cells: &[(Position, Cell)]) -> io::Result<()> {
    let Some((start, _)) = cells.first() else { return Ok(()) };
    // Text that is wider than expected must not scroll the screen.
    queue!(backend, DisableLineWrap)?;
    // The cells get consecutive columns, whatever their widths, because crossterm's backend moves the cursor at any gap.
    backend.draw(cells.iter().zip(start.x..).map(|((_, cell), column)| (column, start.y, cell)))?;
    queue!(backend, EnableLineWrap)
}

impl<W: io::Write> Backend for WidthSafeBackend<W> {
    type Error = io::Error;

    fn draw<'a, I>(&mut self, content: I) -> io::Result<()>
    where
        I: Iterator<Item = (u16, u16, &'a Cell)>,
    {
        self.pieces.clear();
        let cells: Vec<_> = content.collect();
        let between_borders = cells
            .chunk_by(|(_, row, cell), (_, next_row, next)| row == next_row && !is_border(cell) && !is_border(next));
        let mut plain = Vec::new();
        for part in between_borders {
            if part.iter().any(|(_, _, cell)| is_doubtful(cell.symbol())) {
                self.inner.draw(plain.drain(..))?;
                self.draw_piece(part)?;
            } else {
                plain.extend_from_slice(part);
            }
        }
        self.inner.draw(plain.into_iter())
    }

    fn hide_cursor(&mut self) -> io::Result<()> {
        self.inner.hide_cursor()
    }

    fn show_cursor(&mut self) -> io::Result<()> {
        self.inner.show_cursor()
    }

    fn get_cursor_position(&mut self) -> io::Result<Position> {
        Ok(self.cursor)
    }

    fn set_cursor_position<P: Into<Position>>(&mut self, position: P) -> io::Result<()> {
        self.cursor = position.into();
        // Only the terminal knows where doubtful text ends. Writing it again leaves the cursor there.
        let before_cursor = self.pieces.iter().find_map(|piece| {
            let cursor_index = piece.iter().position(|(at, _)| *at == self.cursor)?;
            piece.get(..cursor_index)
        });
        match before_cursor.filter(|cells| !cells.is_empty()) {
            Some(cells) => write_in_one(&mut self.inner, cells),
            None => self.inner.set_cursor_position(self.cursor),
        }
    }

    fn clear(&mut self) -> io::Result<()> {
        self.inner.clear()
    }

    fn clear_region(&mut self, clear_type: ClearType) -> io::Result<()> {
        self.inner.clear_region(clear_type)
    }

    fn size(&self) -> io::Result<Size> {
        self.inner.size()
    }

    fn window_size(&mut self) -> io::Result<WindowSize> {
        self.inner.window_size()
    }

    fn flush(&mut self) -> io::Result<()> {
        // This is the `flush` of `Backend`; `io::Write` has one, too.
        Backend::flush(&mut self.inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ratatui::layout::Rect;
    use ratatui::{Terminal, TerminalOptions, Viewport};

    #[test]
    fn doubtful_text_is_written_in_one_piece() {
        for (symbol, doubtful) in [
            ("a", false),
            ("é", false),
            ("日", false),
            ("🙂", false),
            ("e\u{301}", true),
            ("\u{93e}", true),
            ("👩‍💻", true),
        ] {
            assert_eq!(is_doubtful(symbol), doubtful, "{symbol}");
        }
        let options = TerminalOptions { viewport: Viewport::Fixed(Rect::new(0, 0, 6, 2)) };
        let mut written = Vec::new();
        let mut terminal = Terminal::with_options(WidthSafeBackend::new(&mut written), options).unwrap();
        let mut before = BTreeSet::new();
        for text in ["e\u{301}b", "cb"] {
            let drawn = terminal.draw(|frame| {
                frame.buffer_mut().set_string(0, 0, text, ratatui::style::Style::new());
                mark_doubtful_rows(frame.buffer_mut(), &mut before);
            });
            drawn.unwrap();
        }
        drop(terminal);
        let written = String::from_utf8(written).unwrap();
        // In the first frame the `b` follows at once. In the second the row is written completely, although the `b` is
        // the same.
        assert!(written.contains("e\u{301}b"), "{written:?}");
        assert!(written.contains("cb    "), "{written:?}");
    }
}
