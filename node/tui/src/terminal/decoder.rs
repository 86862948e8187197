//! Turns the bytes from a Unix terminal into input.
//!
//! `terminput` parses keys and the mouse. This adds the keys of rxvt and PuTTY, the terminal's answer about its background, a
//! report of text that is not UTF-8, and the time limits for a sequence that is split or never ends.

use std::time::Duration;

use crossterm::event::{Event, KeyCode, KeyModifiers};
use distchat_client::base::encoding;

use super::keyboard::TerminalInput;
use crate::theme::ThemeChoice;

const ESCAPE: u8 = 0x1b;
const BELL: u8 = 0x07;
const ENTER: u8 = b'\r';
const CTRL_C: u8 = 0x03;
const PASTE_START: &[u8] = b"\x1b[200~";
const PASTE_END: &[u8] = b"\x1b[201~";
/// What the answer about the background begins with.
const BACKGROUND: &[u8] = b"\x1b]11;";
/// A longer answer has lost its end, and must not swallow what is typed.
const MAX_ANSWER_BYTES: usize = 40;
/// An escape with nothing after it for this long is the key Esc.
const ESCAPE_TIMEOUT: Duration = Duration::from_millis(100);
/// A sequence or a paste that pauses for this long has lost its end.
const SEQUENCE_TIMEOUT: Duration = Duration::from_secs(1);
/// For how long the rest of such a paste may still come.
const RESUMPTION_TIMEOUT: Duration = Duration::from_secs(30);

/// Decodes bytes that arrive in pieces.
#[derive(Debug, Default)]
pub(super) struct Decoder {
    /// The start of a sequence or a character.
    pending: Vec<u8>,
    decoded: Vec<TerminalInput>,
    /// Whether an answer has just ended with an escape. Most terminals send a backslash after it.
    expects_backslash: bool,
    /// Whether another escape came before the pending one. That is Alt if the sequence of a key follows, and else Esc.
    has_escape_before: bool,
    /// Whether the last input was a paste that had paused for too long.
    may_resume_paste: bool,
}

impl Decoder {
    /// Returns the input that these bytes complete.
    pub(super) fn feed(&mut self, bytes: &[u8]) -> Vec<TerminalInput> {
        let is_pasting = self.pending.starts_with(PASTE_START);
        if is_pasting && bytes == [CTRL_C] {
            self.end_paste();
        }
        // The line breaks in the rest of a slow paste must not send anything.
        let has_several_characters = String::from_utf8_lossy(bytes).chars().count() > 1;
        let is_burst = has_several_characters && !bytes.starts_with(&[ESCAPE]);
        let may_resume_paste = std::mem::take(&mut self.may_resume_paste);
        if may_resume_paste && is_burst {
            self.pending = PASTE_START.to_vec();
        }
        self.push_all(bytes);
        std::mem::take(&mut self.decoded)
    }

    /// Returns how long to wait for more bytes before [`Self::give_up`] is due. `None` is without a limit.
    pub(super) fn patience(&self) -> Option<Duration> {
        match &self.pending[..] {
            [ESCAPE] => Some(ESCAPE_TIMEOUT),
            [ESCAPE, b'[' | b'O', ..] => Some(SEQUENCE_TIMEOUT),
            _ => self.may_resume_paste.then_some(RESUMPTION_TIMEOUT),
        }
    }

    /// Returns what the pending bytes mean if nothing follows them.
    pub(super) fn give_up(&mut self) -> Vec<TerminalInput> {
        if self.may_resume_paste {
            self.may_resume_paste = false;
        } else if self.pending.starts_with(PASTE_START) {
            self.end_paste();
            self.may_resume_paste = true;
        } else if self.pending == [ESCAPE] {
            self.decode_key();
        } else {
            tracing::debug!("the terminal has sent an incomplete sequence");
            self.release_escape();
            self.pending.clear();
        }
        std::mem::take(&mut self.decoded)
    }

    /// If an escape came before the pending one, it was the key Esc.
    fn release_escape(&mut self) {
        if std::mem::take(&mut self.has_escape_before) {
            self.decoded.push(TerminalInput::Event(Event::Key(KeyCode::Esc.into())));
        }
    }

    fn push_all(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.push(*byte);
        }
    }

    fn push(&mut self, byte: u8) {
        let expected_backslash = std::mem::take(&mut self.expects_backslash);
        if expected_backslash && byte == b'\\' {
            return;
        }
        self.pending.push(byte);
        // An empty arm waits for more bytes.
        match &self.pending[..] {
            [ESCAPE] => {}
            [ESCAPE, ESCAPE] => {
                self.release_escape();
                self.has_escape_before = true;
                self.pending.pop();
            }
            [ESCAPE, b']'] => self.release_escape(),
            start if BACKGROUND.starts_with(start) => {}
            answer if answer.starts_with(BACKGROUND) => self.decode_answer(byte),
            // It began like the answer, but was the key Alt-], which has no meaning here.
            [ESCAPE, b']', rest @ ..] => {
                let rest = rest.to_vec();
                self.pending.clear();
                self.push_all(&rest);
            }
            PASTE_START => self.release_escape(),
            paste if paste.starts_with(PASTE_START) => self.decode_paste(),
            // Not ASCII.
            [0x80..=0xff, ..] => self.decode_character(),
            _ => self.decode_key(),
        }
    }

    fn decode_key(&mut self) {
        if let Some(sequence) = from_rxvt(&self.pending) {
            self.pending = sequence;
        }
        let mut event = match terminput::Event::parse_from(&self.pending) {
            // The sequence is not complete yet.
            Ok(None) => return,
            Ok(Some(event)) => terminput_crossterm::to_crossterm(event).ok(),
            Err(_) => {
                tracing::debug!("the terminal has sent an unknown sequence");
                None
            }
        };
        let is_sequence = matches!(self.pending[..], [ESCAPE, b'[' | b'O', ..]);
        if let Some(Event::Key(key)) = &mut event
            && is_sequence
            && self.has_escape_before
        {
            key.modifiers |= KeyModifiers::ALT;
            self.has_escape_before = false;
        }
        self.release_escape();
        self.decoded.extend(event.map(TerminalInput::Event));
        self.pending.clear();
    }

    fn decode_answer(&mut self, last: u8) {
        let has_ended = last == ESCAPE || last == BELL;
        if !has_ended && self.pending.len() < MAX_ANSWER_BYTES {
            return;
        }
        self.expects_backslash = last == ESCAPE;
        self.pending.pop();
        let answer = std::mem::take(&mut self.pending);
        let colour = answer.strip_prefix(BACKGROUND).and_then(|colour| str::from_utf8(colour).ok());
        self.decoded.extend(colour.and_then(theme_for_background).map(TerminalInput::Background));
    }

    fn decode_paste(&mut self) {
        if self.pending.ends_with(PASTE_END) {
            self.end_paste();
        }
    }

    fn end_paste(&mut self) {
        let paste = std::mem::take(&mut self.pending);
        let content = paste.strip_prefix(PASTE_START).unwrap_or_default();
        let content = content.strip_suffix(PASTE_END).unwrap_or(content);
        match encoding::decode(content, None) {
            Ok(text) => self.decoded.push(TerminalInput::Event(Event::Paste(text))),
            Err(_) => self.decoded.push(TerminalInput::NotUtf8),
        }
    }

    fn decode_character(&mut self) {
        let Err(error) = str::from_utf8(&self.pending) else { return self.decode_key() };
        // Without a length, the character is only incomplete.
        let Some(invalid_length) = error.error_len() else { return };
        let next_key = self.pending.split_off(invalid_length);
        self.pending.clear();
        self.decoded.push(TerminalInput::NotUtf8);
        // A wrong byte may show only with the next key. If that is Enter, it must not send a text that lacks its end.
        if next_key != [ENTER] {
            self.push_all(&next_key);
        }
    }
}

/// If this is how rxvt sends a key with Shift or Ctrl, returns how xterm does.
fn from_rxvt(sequence: &[u8]) -> Option<Vec<u8>> {
    const SHIFT: u8 = b'2';
    const CTRL: u8 = b'5';
    const BOTH: u8 = b'6';

    let (number, modifiers, end) = match sequence {
        [ESCAPE, b'[', arrow @ b'a'..=b'd'] => (&b"1"[..], SHIFT, arrow.to_ascii_uppercase()),
        [ESCAPE, b'O', arrow @ b'a'..=b'd'] => (&b"1"[..], CTRL, arrow.to_ascii_uppercase()),
        [ESCAPE, b'[', number @ .., b'$'] => (number, SHIFT, b'~'),
        [ESCAPE, b'[', number @ .., b'^'] => (number, CTRL, b'~'),
        [ESCAPE, b'[', number @ .., b'@'] => (number, BOTH, b'~'),
        _ => return None,
    };
    let is_number = !number.is_empty() && number.iter().all(u8::is_ascii_digit);
    is_number.then(|| [&[ESCAPE, b'['], number, &[b';', modifiers, end]].concat())
}

/// Returns whether a colour such as `rgb:ffff/ffff/dddd` is dark or light. Each part has one to four digits.
fn theme_for_background(colour: &str) -> Option<ThemeChoice> {
    const LUMA_WEIGHTS: [f32; 3] = [0.299, 0.587, 0.114];

    let mut parts = colour.strip_prefix("rgb:").or_else(|| colour.strip_prefix("rgba:"))?.split('/');
    let mut brightness = 0.0;
    for weight in LUMA_WEIGHTS {
        let digits = parts.next()?;
        let value = u16::from_str_radix(digits, 16).ok()?;
        let full = u16::from_str_radix(&"f".repeat(digits.len()), 16).ok()?;
        brightness += weight * f32::from(value) / f32::from(full);
    }
    Some(if brightness > 0.5 { ThemeChoice::Light } else { ThemeChoice::Dark })
}

#[cfg(test)]
mod tests {
    use crossterm::event::MouseEventKind;

    use super::*;

    /// In place of a read: nothing comes for a long time.
    const PAUSE: &[u8] = b"";

    /// Returns what the chat gets from these reads, as a text. Whatever is no character stands in brackets.
    fn decoded(reads: &[&[u8]]) -> String {
        let mut decoder = Decoder::default();
        let inputs = reads.iter().flat_map(|bytes| match *bytes {
            PAUSE if decoder.patience().is_some() => decoder.give_up(),
            bytes => decoder.feed(bytes),
        });
        let shown = inputs.map(|input| match input {
            TerminalInput::Event(Event::Key(key)) if !(key.modifiers - KeyModifiers::SHIFT).is_empty() => {
                let held: Vec<&str> = key.modifiers.iter_names().map(|(name, _)| name).collect();
                format!("[{} {:?}]", held.join(" "), key.code)
            }
            TerminalInput::Event(Event::Key(key)) => match key.code {
                KeyCode::Char(character) => character.to_string(),
                code => format!("[{code:?}]"),
            },
            TerminalInput::Event(Event::Mouse(mouse)) if mouse.kind == MouseEventKind::ScrollUp => "[wheel]".to_owned(),
            TerminalInput::NotUtf8 => "!".to_owned(),
            other => format!("[{other:?}]"),
        });
        shown.collect()
    }

    #[test]
    fn utf8_is_decoded_wherever_it_is_cut() {
        let text = "Grüße 日本 🙂".as_bytes();
        for at in 0..text.len() {
            assert_eq!(decoded(&[&text[..at], &text[at..]]), "Grüße 日本 🙂");
        }
    }

    #[test]
    fn other_bytes_are_left_out_and_reported() {
        assert_eq!(decoded(&[b"Gr\xfc\xdfe\r"]), "Gr!!e[Enter]");
        assert_eq!(decoded(&[b"\x80"]), "!");
        assert_eq!(decoded(&[b"\xe9\x1b[A"]), "![Up]");
        assert_eq!(decoded(&[b"\x1b[200~Gr\xfc\xdfe\x1b[201~a"]), "!a");
    }

    #[test]
    fn enter_that_reveals_a_wrong_byte_sends_nothing() {
        assert_eq!(decoded(&[b"caf\xe9", b"\r", b"e\r"]), "caf!e[Enter]");
    }

    #[test]
    fn sequences_are_no_text() {
        assert_eq!(decoded(&[b"\x1b", PAUSE, b"\x1b[A\x1b[Za"]), "[Esc][Up][BackTab]a");
        assert_eq!(decoded(&[b"\x1b]", b"\r"]), "[Enter]");
        // An old terminal reports the mouse's column as one byte.
        assert_eq!(decoded(&[b"\x1b[M`\xe9!a"]), "[wheel]a");
    }

    #[test]
    fn sequence_is_the_same_wherever_it_is_split() {
        for (bytes, expected) in [
            (&b"\x1b[D"[..], "[Left]"),
            (b"\x1ba", "[ALT Char('a')]"),
            (b"\x1b[200~a\rb\x1b[201~", r#"[Event(Paste("a\rb"))]"#),
            (b"\x1b\x1b[A", "[ALT Up]"),
            (b"\x1b\x1bOB", "[ALT Down]"),
            (b"\x1bOa\x1b[b", "[CONTROL Up][Down]"),
            (b"\x1b[8^\x1b[7$x", "[CONTROL End][Home]x"),
            (b"\x1b\x1b[<64;1;1M", "[Esc][wheel]"),
            (b"\x1b\x1b[200~a\x1b[201~", r#"[Esc][Event(Paste("a"))]"#),
        ] {
            for at in 1..bytes.len() {
                assert_eq!(decoded(&[&bytes[..at], &bytes[at..], PAUSE]), expected, "{bytes:?} at {at}");
            }
        }
    }

    #[test]
    fn keyboard_recovers_from_a_sequence_without_an_end() {
        assert_eq!(decoded(&[b"\x1b\x1b", PAUSE, b"a"]), "[Esc][Esc]a");
        assert_eq!(decoded(&[b"\x1b[1;", PAUSE, b"a"]), "a");
        assert_eq!(decoded(&[b"\x1b[200~one", PAUSE, b"\r"]), r#"[Event(Paste("one"))][Enter]"#);
        assert_eq!(decoded(&[b"\x1b[200~one", b"\x03"]), r#"[Event(Paste("one"))][CONTROL Char('c')]"#);
    }

    #[test]
    fn rest_of_a_slow_paste_is_pasted() {
        let slow = decoded(&[b"\x1b[200~one", PAUSE, b"\rtwo\r\x1b[201~", b"!"]);
        assert_eq!(slow, r#"[Event(Paste("one"))][Event(Paste("\rtwo\r"))]!"#);
        assert_eq!(decoded(&[b"\x1b[200~one", PAUSE, b"\x1b[201~a"]), r#"[Event(Paste("one"))]a"#);
        assert_eq!(decoded(&[b"\x1b[200~one", PAUSE, PAUSE, b"ok\r"]), r#"[Event(Paste("one"))]ok[Enter]"#);
    }

    #[test]
    fn answer_about_the_background_is_taken_from_among_the_keys() {
        assert_eq!(decoded(&[b"a\x1b]11;rgb:ffff/ffff/dddd\x1b\\b"]), "a[Background(Light)]b");
        assert_eq!(decoded(&[b"\x1b]1", b"1;rgb:30/0a/24\x07\\"]), "[Background(Dark)]\\");
        assert_eq!(decoded(&[b"\x1b]11;rgba:f/f/f/0\x1b", b"b"]), "[Background(Light)]b");
        assert_eq!(decoded(&[b"\x1b]11;white\x1b", b"\\b"]), "b");
    }
}
