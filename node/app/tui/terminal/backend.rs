//! Writes frames through crossterm's backend, so that terminals which count columns differently show them correctly,
//! too.
//!
//! Terminals disagree about the width of characters with several code points, such as accents, Indian vowels and joined
//! emoji. If a terminal gives one more or fewer columns than we do, everything after it is shifted, and stays so,
//! because a frame contains only what has changed. Therefore the cursor is positioned again after each such character,
//! and rows that contain one, or did in the last frame, are written completely.

use std::collections::BTreeSet;
use std::io;

use ratatui::backend::{Backend, ClearType, CrosstermBackend, WindowSize};
use ratatui::buffer::{Buffer, Cell, CellDiffOption};
use ratatui::layout::{Position, Size};
use unicode_properties::{GeneralCategoryGroup, UnicodeGeneralCategory};

/// Whether terminals may disagree with us about the width of a cell's content.
fn is_doubtful(symbol: &str) -> bool {
    let mut chars = symbol.chars();
    let mark = |c: char| c.general_category_group() == GeneralCategoryGroup::Mark;
    !symbol.is_ascii() && (chars.next().is_some_and(mark) || chars.next().is_some())
}

/// Has every row written completely that contains something doubtful, or did in the last frame. `before` has to be
/// passed again for the next frame.
pub(super) fn write_doubtful_rows(buffer: &mut Buffer, before: &mut BTreeSet<usize>) {
    let width = usize::from(buffer.area.width).max(1);
    let rows = || buffer.content.chunks(width).enumerate();
    let now: BTreeSet<usize> = rows()
        .filter(|(_, cells)| cells.iter().any(|cell| is_doubtful(cell.symbol())))
        .map(|(number, _)| number)
        .collect();
    for (number, cells) in buffer.content.chunks_mut(width).enumerate() {
        if now.contains(&number) || before.contains(&number) {
            for cell in cells {
                cell.set_diff_option(CellDiffOption::AlwaysUpdate);
            }
        }
    }
    *before = now;
}

/// Crossterm's backend, which positions the cursor after everything doubtful. It never asks the terminal for the
/// cursor's position: the answer would arrive among the keys.
pub(super) struct Placing<W: io::Write> {
    inner: CrosstermBackend<W>,
    cursor: Position,
}

impl<W: io::Write> Placing<W> {
    pub(super) fn new(writer: W) -> Self {
        Self { inner: CrosstermBackend::new(writer), cursor: Position::ORIGIN }
    }
}

impl<W: io::Write> Backend for Placing<W> {
    type Error = io::Error;

    fn draw<'a, I>(&mut self, content: I) -> io::Result<()>
    where
        I: Iterator<Item = (u16, u16, &'a Cell)>,
    {
        // Each call begins by moving the cursor.
        let mut part = Vec::new();
        for (column, row, cell) in content {
            part.push((column, row, cell));
            if is_doubtful(cell.symbol()) {
                self.inner.draw(part.drain(..))?;
            }
        }
        self.inner.draw(part.into_iter())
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
        self.inner.set_cursor_position(self.cursor)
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
    fn what_stands_behind_something_doubtful_is_placed() {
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
        let mut terminal = Terminal::with_options(Placing::new(&mut written), options).unwrap();
        let mut before = BTreeSet::new();
        for text in ["e\u{301}b", "cb"] {
            let drawn = terminal.draw(|frame| {
                frame.buffer_mut().set_string(0, 0, text, ratatui::style::Style::new());
                write_doubtful_rows(frame.buffer_mut(), &mut before);
            });
            drawn.unwrap();
        }
        drop(terminal);
        let written = String::from_utf8(written).unwrap();
        // In the first frame the `b` is positioned. In the second the row is written completely, although the `b` is
        // the same.
        assert!(written.contains("\u{1b}[1;2Hb"), "{written:?}");
        assert!(written.contains("cb    "), "{written:?}");
    }
}
