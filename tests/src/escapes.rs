//! Finds every control function in a program's output, that is, everything that makes a terminal do more than show
//! text.
//!
//! The scanner reads bytes as a terminal does (ECMA-48, in UTF-8), but executes nothing and tolerates nothing. It is
//! independent of both the program's own output gate and the emulator that shows the screen, so it does not share their
//! oversights. [`crate::tame`] decides which functions are allowed.

use std::{collections::BTreeMap, fmt, ops::Range};

use unicode_properties::{GeneralCategory, UnicodeGeneralCategory};

const BEL: u8 = 0x07;
const ESC: u8 = 0x1b;
/// CAN and SUB, which abort a sequence.
const BREAKS: [u8; 2] = [0x18, 0x1a];
/// How many characters to keep of an operating system command's number, which may be anything.
const LONGEST: usize = 64;

/// A control function: anything in the output that is not a character to show. Most parameters are left out, so that
/// all uses of a function are equal.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Function {
    /// A C0 control character or DEL, unless it begins, separates or ends another function.
    Control(u8),
    /// A C1 control character. Some terminals treat it as an escape sequence.
    C1(char),
    /// A character that is invisible or acts on others, and is not part of an emoji.
    Format(char),
    /// A byte that is not valid UTF-8.
    NotUtf8(u8),
    /// An escape sequence, by what follows the ESC, such as `7`.
    Escape(String),
    /// A control sequence, by its last character and its markers, such as `m` or `>u`. Modes, window operations and
    /// questions include their number, such as `?1049h`.
    Csi(String),
    /// An operating system command, by its number, such as `52`.
    Osc(String),
    /// A device control, start of, privacy or application string, by the character after the ESC.
    Text(char),
    /// A sequence that was aborted, by another sequence or by something that cannot be in it.
    BrokenOff,
}

impl fmt::Display for Function {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Control(byte) => write!(f, "the control character 0x{byte:02x}"),
            Self::C1(c) => write!(f, "the C1 control character U+{:04X}", u32::from(*c)),
            Self::Format(c) => write!(f, "the invisible character U+{:04X}", u32::from(*c)),
            Self::NotUtf8(byte) => write!(f, "0x{byte:02x}, which is not UTF-8"),
            Self::Escape(rest) => write!(f, "ESC {rest}"),
            Self::Csi(rest) => write!(f, "CSI {rest}"),
            Self::Osc(number) => write!(f, "OSC {number}"),
            Self::Text(first) => write!(f, "a string begun by ESC {first}"),
            Self::BrokenOff => write!(f, "a sequence without an end"),
        }
    }
}

/// How often a function is used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Uses {
    /// The number of uses.
    pub count: usize,
    /// Where the first use is, in bytes.
    pub first: Range<usize>,
}

/// Returns all control functions in the output.
///
/// The end of the output may cut a sequence short. Such a sequence counts if it has begun a string, because a string
/// swallows whatever comes next. Otherwise it does not count, because the program may still be writing it.
pub fn scan(bytes: &[u8]) -> BTreeMap<Function, Uses> {
    let mut scanner = Scanner { bytes, at: 0, before: None, found: BTreeMap::new() };
    while scanner.step().is_some() {}
    scanner.found
}

struct Scanner<'a> {
    bytes: &'a [u8],
    at: usize,
    /// The character shown last, if nothing came after it. It tells whether a joiner is part of an emoji.
    before: Option<char>,
    found: BTreeMap<Function, Uses>,
}

impl Scanner<'_> {
    /// Reads one character or sequence. Returns `None` at the end.
    fn step(&mut self) -> Option<()> {
        let start = self.at;
        match self.peek()? {
            ESC => {
                self.before = None;
                self.at += 1;
                self.escape(start)?;
            }
            byte if byte.is_ascii_control() => {
                self.before = None;
                self.at += 1;
                self.record(Function::Control(byte), start);
            }
            byte => match character(&self.bytes[self.at..]) {
                Some(c) => {
                    self.at += c.len_utf8();
                    self.character(c, start);
                }
                None if self.at + sequence_length(byte) > self.bytes.len() => return None,
                None => {
                    self.before = None;
                    self.at += 1;
                    self.record(Function::NotUtf8(byte), start);
                }
            },
        }
        Some(())
    }

    fn character(&mut self, c: char, start: usize) {
        use GeneralCategory::{Format, LineSeparator, ParagraphSeparator};
        if ('\u{80}'..='\u{9f}').contains(&c) {
            self.record(Function::C1(c), start);
        } else if matches!(c.general_category(), Format | LineSeparator | ParagraphSeparator) && !self.joins(c) {
            self.record(Function::Format(c), start);
        }
        self.before = Some(c);
    }

    /// Returns whether this character joins two pictures into one emoji.
    fn joins(&self, c: char) -> bool {
        let symbol = |c: char| c.general_category() == GeneralCategory::OtherSymbol;
        let ends = |c: char| symbol(c) || matches!(u32::from(c), 0xfe0f | 0x1f3fb..=0x1f3ff);
        c == '\u{200d}' && self.before.is_some_and(ends) && character(&self.bytes[self.at..]).is_some_and(symbol)
    }

    /// Reads what follows an ESC.
    fn escape(&mut self, start: usize) -> Option<()> {
        match self.peek()? {
            b'[' => {
                self.at += 1;
                self.csi(start)?;
            }
            b']' => {
                self.at += 1;
                let text = self.string();
                let number = text.split(|&byte| byte == b';').next().unwrap_or_default();
                let number = String::from_utf8_lossy(number).chars().take(LONGEST).collect();
                self.record(Function::Osc(number), start);
            }
            first @ (b'P' | b'X' | b'^' | b'_') => {
                self.at += 1;
                self.string();
                self.record(Function::Text(char::from(first)), start);
            }
            _ => {
                let rest = self.at;
                while matches!(self.peek()?, 0x20..=0x2f) {
                    self.at += 1;
                }
                if matches!(self.peek()?, 0x30..=0x7e) {
                    self.at += 1;
                    let text = String::from_utf8_lossy(&self.bytes[rest..self.at]).into_owned();
                    self.record(Function::Escape(text), start);
                } else {
                    self.record(Function::BrokenOff, start);
                }
            }
        }
        Some(())
    }

    fn csi(&mut self, start: usize) -> Option<()> {
        let mut parameters = String::new();
        let mut intermediates = String::new();
        loop {
            let byte = self.peek()?;
            match byte {
                // A terminal executes control characters even in the middle of a sequence.
                _ if byte != ESC && !BREAKS.contains(&byte) && byte.is_ascii_control() => {
                    self.record(Function::Control(byte), self.at);
                }
                b'0'..=b'?' if intermediates.is_empty() => parameters.push(char::from(byte)),
                b' '..=b'/' => intermediates.push(char::from(byte)),
                b'@'..=b'~' => {
                    self.at += 1;
                    self.control_sequence(&parameters, &intermediates, char::from(byte), start);
                    return Some(());
                }
                _ => {
                    self.record(Function::BrokenOff, start);
                    return Some(());
                }
            }
            self.at += 1;
        }
    }

    fn control_sequence(&mut self, parameters: &str, intermediates: &str, last: char, start: usize) {
        let numbers = parameters.trim_start_matches(['<', '=', '>', '?']);
        let marks = &parameters[..parameters.len() - numbers.len()];
        let function = |number: &str| Function::Csi(format!("{marks}{number}{intermediates}{last}"));
        match last {
            // Several modes may be set by one sequence.
            'h' | 'l' => {
                for number in numbers.split(';') {
                    self.record(function(number), start);
                }
            }
            'n' | 't' => self.record(function(numbers.split(';').next().unwrap_or_default()), start),
            _ => self.record(function(""), start),
        }
    }

    /// Reads a string. It ends with ESC \ or BEL, where it is aborted, or with the output.
    fn string(&mut self) -> Vec<u8> {
        let begin = self.at;
        while let Some(byte) = self.peek() {
            let end = self.at;
            if byte == ESC {
                // Any other ESC begins a sequence of its own.
                if self.bytes.get(end + 1) == Some(&b'\\') {
                    self.at += 2;
                }
                return self.bytes[begin..end].to_vec();
            }
            self.at += 1;
            if byte == BEL || BREAKS.contains(&byte) {
                return self.bytes[begin..end].to_vec();
            }
        }
        self.bytes[begin..].to_vec()
    }

    fn peek(&self) -> Option<u8> {
        self.bytes.get(self.at).copied()
    }

    fn record(&mut self, function: Function, start: usize) {
        let range = start..self.at.max(start + 1);
        self.found.entry(function).or_insert(Uses { count: 0, first: range }).count += 1;
    }
}

/// Returns the length of a UTF-8 character that begins with this byte.
fn sequence_length(first: u8) -> usize {
    match first {
        0xc2..=0xdf => 2,
        0xe0..=0xef => 3,
        0xf0..=0xf4 => 4,
        _ => 1,
    }
}

/// Returns the character that these bytes begin with.
fn character(bytes: &[u8]) -> Option<char> {
    let length = sequence_length(*bytes.first()?);
    std::str::from_utf8(bytes.get(..length)?).ok()?.chars().next()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the functions in the order in which they begin.
    fn functions(bytes: &[u8]) -> Vec<String> {
        let mut all: Vec<_> = scan(bytes).into_iter().collect();
        all.sort_by_key(|(_, uses)| uses.first.start);
        all.into_iter().map(|(function, _)| function.to_string()).collect()
    }

    #[test]
    fn escape_functions_in_the_output_are_named() {
        for (bytes, expect) in [
            (&b"plain \xc3\xa4 text"[..], &[][..]),
            (b"\x1b[0;31mred\x1b[m", &["CSI m"]),
            (b"\x1b[?1049h\x1b[?25l", &["CSI ?1049h", "CSI ?25l"]),
            (b"\x1b[?1000;1006h", &["CSI ?1000h", "CSI ?1006h"]),
            (b"\x1b[>1u\x1b[<1u\x1b[?u", &["CSI >u", "CSI <u", "CSI ?u"]),
            (b"\x1b[6n\x1b[22;0;0t\x1b[2 q", &["CSI 6n", "CSI 22t", "CSI  q"]),
            (b"\x1b7\x1b(0\x1bc", &["ESC 7", "ESC (0", "ESC c"]),
            (b"\x1b]52;c;aGk=\x07after\x07", &["OSC 52", "the control character 0x07"]),
            (b"\x1b]8;;http://x\x1b\\link\x1b]8;;\x1b\\", &["OSC 8"]),
            (b"\x1bPq#0\x1b\\\x1b_G\x1b\\", &["a string begun by ESC P", "a string begun by ESC _"]),
            (b"\x1b^x\x1b\\\x1bXy\x1b\\", &["a string begun by ESC ^", "a string begun by ESC X"]),
            // In UTF-8, a C1 character has two bytes. One such byte alone is not text.
            (b"\xc2\x9b31m", &["the C1 control character U+009B"]),
            (b"\x9b31m", &["0x9b, which is not UTF-8"]),
            (b"a\x00b\x7fc", &["the control character 0x00", "the control character 0x7f"]),
            // Something hidden in the middle of a sequence.
            (b"\x1b[3\x071m", &["CSI m", "the control character 0x07"]),
            (b"\x1b[3\x1b]0;t\x07", &["a sequence without an end", "OSC 0"]),
            (b"\x1b[3\xc3\xa4", &["a sequence without an end"]),
            (b"\x1b]0;t\x1b[2J", &["OSC 0", "CSI J"]),
            (b"\x1b\x1b[A", &["a sequence without an end", "CSI A"]),
        ] {
            assert_eq!(functions(bytes), expect, "{}", bytes.escape_ascii());
        }
    }

    #[test]
    fn only_a_string_counts_before_it_has_ended() {
        for cut in [&b"x\x1b"[..], b"x\x1b[", b"x\x1b[?104", b"x\x1b(", b"x\xe2\x80"] {
            assert_eq!(functions(cut), [""; 0], "{}", cut.escape_ascii());
        }
        assert_eq!(functions(b"x\x1b]52;c;aGk="), ["OSC 52"]);
        assert_eq!(functions(b"x\x1bP"), ["a string begun by ESC P"]);
    }

    #[test]
    fn every_control_and_invisible_character_is_found_but_those_in_emoji() {
        for c in (0..=0x10_ffff).filter_map(char::from_u32).filter(|&c| c != '\u{1b}') {
            let found = scan(format!("a{c}b").as_bytes()).len();
            let acts = c.is_control() || c.general_category() == GeneralCategory::Format;
            assert_eq!(found, usize::from(acts || matches!(c, '\u{2028}' | '\u{2029}')), "{c:?}");
        }
        for whole in ["👩‍💻", "👩🏽‍🚀", "❤️", "🏳️‍🌈", "🤷‍♀️", "#️⃣", "🇩🇪"]
        {
            assert_eq!(functions(whole.as_bytes()), [""; 0]);
        }
        for hidden in ["👩\u{200d}", "👩\u{200d}x", "\u{200d}👩", "👩\u{200d}\u{200d}👩", "👩\x1b[m\u{200d}👩"]
        {
            assert!(scan(hidden.as_bytes()).contains_key(&Function::Format('\u{200d}')), "{hidden:?}");
        }
    }

    #[test]
    fn uses_are_counted() {
        let uses = scan(b"ab\x1b[1mc\x1b[2m\x1b[3m");
        assert_eq!(uses[&Function::Csi("m".to_owned())], Uses { count: 3, first: 2..6 });
    }
}
