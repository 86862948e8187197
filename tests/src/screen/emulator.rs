//! The terminal's emulator: it turns the bytes that a program writes into a screen, and answers the program's
//! questions.
//!
//! vt100 0.18.1 panics if U+FE0F makes the character in the last column wide. A program that counts columns does not
//! write such a character there. After a panic, every wait for the screen fails and says so. The parser counts the
//! parts of a joined emoji one by one, as many terminals do, and keeps at most about 20 bytes of combined characters in
//! a cell.

use std::num::NonZeroU16;

use vt100::{Callbacks, Parser};

use crate::Screen;

// The numbers of two private modes of a terminal.
const FOCUS_REPORTING: u16 = 1004;
const SYNCHRONIZED_OUTPUT: u16 = 2026;

/// The modes that a program has set and that the parser does not know.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Modes {
    /// Whether to report when the window gets and loses the focus.
    pub(crate) focus: bool,
    /// Whether a frame has begun and is not finished, so that nothing may be shown yet.
    pub(crate) held: bool,
    /// The depth of the keyboard protocol's stack.
    pub(crate) keyboard: u16,
}

pub(crate) struct Emulator {
    parser: Parser<ModeTracker>,
}

/// Handles what the parser does not: it keeps the modes, and answers questions.
#[derive(Default)]
struct ModeTracker {
    modes: Modes,
    answers: Vec<u8>,
}

impl Emulator {
    /// Creates a terminal of `size` columns and rows.
    pub(crate) fn new(size: (u16, u16)) -> Self {
        let (columns, rows) = cells(size);
        Self { parser: Parser::new_with_callbacks(rows, columns, 0, ModeTracker::default()) }
    }

    /// Processes what the program has written. Returns the terminal's answers.
    pub(crate) fn feed(&mut self, bytes: &[u8]) -> Vec<u8> {
        self.parser.process(bytes);
        std::mem::take(&mut self.parser.callbacks_mut().answers)
    }

    /// Resizes the screen.
    pub(crate) fn resize(&mut self, size: (u16, u16)) {
        let (columns, rows) = cells(size);
        self.parser.set_size(rows, columns);
    }

    /// Returns whether a frame has begun and not ended. Until it ends, the screen must not be looked at.
    pub(crate) fn held(&self) -> bool {
        self.parser.callbacks().modes.held
    }

    /// Returns the parser's screen, without a copy.
    pub(crate) fn shown(&self) -> &vt100::Screen {
        self.parser.screen()
    }

    pub(crate) fn screen(&self) -> Screen {
        Screen { shown: self.parser.screen().clone(), modes: self.parser.callbacks().modes }
    }
}

fn cells((columns, rows): (u16, u16)) -> (NonZeroU16, NonZeroU16) {
    let some = |cells| NonZeroU16::new(cells).expect("a terminal has a column and a row at least");
    (some(columns), some(rows))
}

impl Callbacks for ModeTracker {
    fn unhandled_csi(
        &mut self,
        screen: &mut vt100::Screen,
        mark: Option<u8>,
        _second: Option<u8>,
        parameters: &[&[u16]],
        last: char,
    ) {
        let first = parameters.first().and_then(|parameter| parameter.first()).copied().unwrap_or(0);
        match (mark, last) {
            // The parser calls this once for each mode that it does not know, every time with all of the sequence's
            // modes.
            (Some(b'?'), 'h' | 'l') => {
                for &mode in parameters {
                    match mode {
                        [FOCUS_REPORTING] => self.modes.focus = last == 'h',
                        [SYNCHRONIZED_OUTPUT] => self.modes.held = last == 'h',
                        _ => {}
                    }
                }
            }
            (Some(b'>'), 'u') => self.modes.keyboard += 1,
            (Some(b'<'), 'u') => self.modes.keyboard = self.modes.keyboard.saturating_sub(first.max(1)),
            // The program asks where the cursor is, and waits for the answer.
            (None, 'n') if first == 6 => {
                let (row, column) = screen.cursor_position();
                self.answers.extend(format!("\x1b[{};{}R", row + 1, column + 1).into_bytes());
            }
            (None, 'n') if first == 5 => self.answers.extend(b"\x1b[0n"),
            // The terminal claims to be of the xterm kind, with colours. It has no keyboard protocol, so the question
            // about that gets no answer.
            (None, 'c') if first == 0 => self.answers.extend(b"\x1b[?62;22c"),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn questions_are_answered() {
        let mut emulator = Emulator::new((20, 5));
        assert_eq!(emulator.feed(b"ab\x1b[6n"), b"\x1b[1;3R");
        assert_eq!(emulator.feed(b"\x1b[?u\x1b[c"), b"\x1b[?62;22c");
        assert_eq!(emulator.feed(b"\x1b[5n\r\n\x1b[6n"), b"\x1b[0n\x1b[2;1R");
        assert_eq!(emulator.feed(b"plain"), b"");
    }

    #[test]
    fn a_frame_is_held_until_it_is_whole() {
        let mut emulator = Emulator::new((20, 5));
        emulator.feed(b"\x1b[?2026hhalf of");
        assert!(emulator.held());
        emulator.feed(b" it\x1b[?2026l");
        assert!(!emulator.held() && emulator.screen().contains("half of it"));
    }

    #[test]
    fn emulator_survives_arbitrary_input() {
        // Wide, joined and combined characters, at and near the edges.
        let wild = ["日", "\x1b[2P", "e\u{301}", "👩\u{200d}💻", "\x1b[1;99H", "\x1b[A", "\x08", "\x1b[2L", "\n", "x"];
        for size in [(2, 1), (2, 2), (3, 2), (20, 5)] {
            let mut emulator = Emulator::new(size);
            for number in 0..10_000_usize {
                // Every order of four, chosen by the number's digits instead of by chance.
                for place in [1, 10, 100, 1000] {
                    emulator.feed(wild[number / place % 10].as_bytes());
                }
            }
            emulator.resize((size.0 + 3, size.1 + 3));
            emulator.feed("日本語\x1b[2;2H日本".as_bytes());
            emulator.resize(size);
            emulator.feed("日本語日本\x1b[J".as_bytes());
        }
    }
}
