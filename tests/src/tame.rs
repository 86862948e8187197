//! Checks that a full-screen program uses no control functions but those that draw a screen.
//!
//! Text from elsewhere that reaches a terminal unescaped makes the terminal do something: set a title, fill the
//! clipboard, answer in the user's name. None of that is needed to draw a screen. So one look at everything the program
//! has written finds such text, whichever way it came.

use regex::bytes::Regex;

use crate::escapes::{Function, scan};

/// How many bytes to show on each side of a forbidden function.
const AROUND: usize = 60;
/// The control characters that lines need: backspace, tab, line feed, carriage return.
const CONTROLS: [u8; 4] = [0x08, 0x09, 0x0a, 0x0d];
/// Colours, moves of the cursor, erasing, scrolling, and the keyboard protocol switched on and off.
const SEQUENCES: [&str; 16] = ["m", "A", "B", "C", "D", "E", "F", "G", "H", "d", "J", "K", "S", "T", ">u", "<u"];
/// Line wrap, the cursor, the mouse (three), its encodings (two), focus, the alternate screen, bracketed paste, frames.
const MODES: [&str; 11] = ["7", "25", "1000", "1002", "1003", "1006", "1015", "1004", "1049", "2004", "2026"];

/// The question about the background's colour, which the chat asks once at its start.
pub const BACKGROUND_QUESTION: &[u8] = b"\x1b]11;?\x1b\\";

/// What is allowed in addition to drawing a screen.
#[derive(Clone, Debug, Default)]
pub struct Allowed {
    /// Operating system commands, by their numbers.
    pub commands: &'static [&'static str],
    /// The bell.
    pub bell: bool,
    /// Questions that the terminal answers: where its cursor is, what it is, and what its keyboard can do.
    pub questions: bool,
}

impl Allowed {
    fn allows(&self, function: &Function) -> bool {
        match function {
            Function::Control(0x07) => self.bell,
            Function::Control(byte) => CONTROLS.contains(byte),
            Function::Csi(sequence) => {
                let mode = sequence.strip_prefix('?').and_then(|mode| mode.strip_suffix(['h', 'l']));
                mode.is_some_and(|mode| MODES.contains(&mode))
                    || SEQUENCES.contains(&sequence.as_str())
                    || (self.questions && ["6n", "c", "?u"].contains(&sequence.as_str()))
            }
            Function::Osc(number) => self.commands.contains(&number.as_str()),
            _ => false,
        }
    }
}

/// Takes out the sequences by which the chat shows a count in the window's title. Any other title stays forbidden.
fn without_counts(bytes: &[u8]) -> Vec<u8> {
    let count = Regex::new(r"\x1b\[2[23];2t|\x1b\]2;(\([0-9]+\) distchat)?\x1b\\").expect("the pattern is valid");
    count.replace_all(bytes, &[][..]).into_owned()
}

/// Checks everything that a program has written to a terminal.
///
/// # Panics
/// If it contains a function that neither draws a screen nor is allowed. The message says which one, and where.
pub fn assert_tame(bytes: &[u8], allowed: &Allowed) {
    let bytes = &without_counts(bytes);
    let mut forbidden = Vec::new();
    for (function, uses) in scan(bytes) {
        let is_background_question = uses.count == 1 && bytes[uses.first.start..].starts_with(BACKGROUND_QUESTION);
        if is_background_question || allowed.allows(&function) {
            continue;
        }
        let start = uses.first.start.saturating_sub(AROUND);
        let end = bytes.len().min(uses.first.end.saturating_add(AROUND));
        let excerpt = String::from_utf8_lossy(&bytes[start..end]).escape_debug().to_string();
        forbidden.push(format!("{function}, {} times, first at byte {}: \"{excerpt}\"", uses.count, uses.first.start));
    }
    assert!(forbidden.is_empty(), "the terminal is told what it must not be told:\n{}", forbidden.join("\n"));
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    fn is_tame(bytes: &[u8], allowed: &Allowed) -> bool {
        let bytes = bytes.to_vec();
        let allowed = allowed.clone();
        catch_unwind(move || assert_tame(&bytes, &allowed)).is_ok()
    }

    #[test]
    fn drawing_sequences_are_allowed() {
        let drawn = "\x1b[?1049h\x1b[?25l\x1b[?2004h\x1b[?1000h\x1b[?1002h\x1b[?1003h\x1b[?1015h\x1b[?1006h\x1b[>1u\
            \x1b[2J\x1b[1;1H\x1b[38;5;4;1m│ 日本語 👩‍💻\x1b[0m\x1b[K\r\n\x1b[?2026h\x1b[?2026l\x1b[<1u\x1b[?1049l";
        assert_tame(drawn.as_bytes(), &Allowed::default());
    }

    #[test]
    fn other_sequences_are_refused() {
        for forbidden in [
            "\x1b]52;c;aGk=\x07",
            "\x1b]0;title\x1b\\",
            "\x1b]8;;http://x\x1b\\",
            "\x1b]0;never ended",
            "\x1b]11;red\x1b\\",
            "\x1b]11;?\x1b\\\x1b]11;?\x1b\\",
            "\x1bP+q544e\x1b\\",
            "\x1b_Ga=T\x1b\\",
            "\x1b[6n",
            "\x1b[c",
            "\x1b[21t",
            "\x1b[?5h",
            "\x1b[4h",
            "\x1bc",
            "\x1b(0",
            "\u{9b}2J",
            "\u{85}",
            "\u{202e}txt.exe",
            "ad\u{200b}min",
            "\u{e0041}",
            "\x07",
            "\x0e",
            "\0",
        ] {
            assert!(!is_tame(format!("before {forbidden} after").as_bytes(), &Allowed::default()), "{forbidden:?}");
        }
        assert!(!is_tame(b"\xff", &Allowed::default()));
    }

    #[test]
    fn more_sequences_can_be_allowed() {
        let allowed = Allowed { commands: &["52"], bell: true, questions: true };
        assert_tame(b"\x1b]52;c;aGk=\x07\x07\x1b[6n\x1b[?u\x1b[c", &allowed);
        assert!(!is_tame(b"\x1b]0;title\x07", &allowed));
    }

    #[test]
    fn excerpt_shows_the_offending_place() {
        let panic = catch_unwind(|| assert_tame(b"hello \x1b]52;c;aGk=\x07 there", &Allowed::default())).unwrap_err();
        let told = panic.downcast_ref::<String>().unwrap();
        assert!(told.contains("OSC 52, 1 times, first at byte 6: \"hello \\u{1b}]52;c;aGk=\\u{7} there\""), "{told}");
    }
}
