//! Turns the bytes from a Unix terminal into input.
//!
//! `terminput` parses keys and the mouse. This adds the terminal's answer about its background, and text that is not UTF-8.

use crossterm::event::Event;

use super::keyboard::TerminalInput;
use crate::theme::ThemeChoice;

const ESCAPE: u8 = 0x1b;
const BELL: u8 = 0x07;
const PASTE_START: &[u8] = b"\x1b[200~";
const PASTE_END: &[u8] = b"\x1b[201~";
/// What the answer about the background begins with.
const BACKGROUND: &[u8] = b"\x1b]11;";
/// A longer answer has lost its end, and must not swallow what is typed.
const MAX_ANSWER_BYTES: usize = 40;

/// Decodes bytes that arrive in pieces.
#[derive(Debug, Default)]
pub(super) struct Decoder {
    /// The start of a sequence or a character.
    pending: Vec<u8>,
    decoded: Vec<TerminalInput>,
    /// Whether the terminal has sent text that is not UTF-8.
    has_sent_latin1: bool,
    /// Whether an answer has just ended with an escape. Most terminals send a backslash after it.
    expects_backslash: bool,
}

impl Decoder {
    /// Returns the input that these bytes complete. `is_cut_off` says that more bytes are waiting.
    pub(super) fn feed(&mut self, bytes: &[u8], is_cut_off: bool) -> Vec<TerminalInput> {
        self.push_all(bytes, is_cut_off);
        std::mem::take(&mut self.decoded)
    }

    fn push_all(&mut self, bytes: &[u8], is_cut_off: bool) {
        for (at, byte) in bytes.iter().enumerate() {
            let has_more = is_cut_off || at + 1 < bytes.len();
            self.push(*byte, has_more);
        }
    }

    fn push(&mut self, byte: u8, has_more: bool) {
        let expected_backslash = std::mem::take(&mut self.expects_backslash);
        if expected_backslash && byte == b'\\' {
            return;
        }
        self.pending.push(byte);
        // An empty arm waits for more bytes.
        match &self.pending[..] {
            // The key Esc is this byte with nothing after it.
            [ESCAPE] if has_more => {}
            [ESCAPE] => self.decode_key(),
            start if BACKGROUND.starts_with(start) => {}
            answer if answer.starts_with(BACKGROUND) => self.decode_answer(byte),
            // It began like the answer, but was the key Alt-], which has no meaning here.
            [ESCAPE, b']', rest @ ..] => {
                let rest = rest.to_vec();
                self.pending.clear();
                self.push_all(&rest, has_more);
            }
            paste if paste.starts_with(PASTE_START) => self.decode_paste(),
            // Not ASCII.
            [0x80..=0xff, ..] => self.decode_character(has_more),
            _ => self.decode_key(),
        }
    }

    fn decode_key(&mut self) {
        match terminput::Event::parse_from(&self.pending) {
            // The sequence is not complete yet.
            Ok(None) => return,
            Ok(Some(event)) => {
                self.decoded.extend(terminput_crossterm::to_crossterm(event).ok().map(TerminalInput::Event))
            }
            Err(_) => tracing::debug!("the terminal has sent an unknown sequence"),
        }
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
        let content = self.pending.strip_prefix(PASTE_START).and_then(|rest| rest.strip_suffix(PASTE_END));
        let Some(content) = content else { return };
        let is_utf8 = str::from_utf8(content).is_ok();
        let mut text = String::new();
        for chunk in content.utf8_chunks() {
            text.push_str(chunk.valid());
            text.extend(chunk.invalid().iter().copied().map(latin1));
        }
        // Unlike `clear`, this frees the memory of a long paste.
        self.pending = Vec::new();
        self.decoded.push(TerminalInput::Event(Event::Paste(text)));
        if !is_utf8 {
            self.note_latin1();
        }
    }

    fn decode_character(&mut self, has_more: bool) {
        let Err(error) = str::from_utf8(&self.pending) else { return self.decode_key() };
        let is_incomplete = error.error_len().is_none();
        // The first `é` in Latin-1 looks like the start of a character in UTF-8, so it appears only with the next key.
        let may_go_on = has_more || !self.has_sent_latin1;
        if is_incomplete && may_go_on {
            return;
        }
        // The first byte is a character of Latin-1, and is decoded as its UTF-8. The other bytes are read anew.
        let bytes = std::mem::take(&mut self.pending);
        let Some((first, rest)) = bytes.split_first() else { return };
        self.pending.extend(latin1(*first).to_string().bytes());
        self.decode_key();
        self.note_latin1();
        self.push_all(rest, has_more);
    }

    fn note_latin1(&mut self) {
        self.has_sent_latin1 = true;
        self.decoded.push(TerminalInput::NotUtf8);
    }
}

fn latin1(byte: u8) -> char {
    let character = char::from(byte);
    if character.is_control() { char::REPLACEMENT_CHARACTER } else { character }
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
    use crossterm::event::{KeyCode, MouseEventKind};

    use super::*;

    /// Returns what the chat gets from these reads, as a text. Whatever is no character stands in brackets.
    fn decoded(reads: &[&[u8]]) -> String {
        let mut decoder = Decoder::default();
        let inputs = reads.iter().flat_map(|bytes| decoder.feed(bytes, false));
        let shown = inputs.map(|input| match input {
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
    fn other_bytes_are_latin1_and_reported() {
        assert_eq!(decoded(&[b"Gr\xfc\xdfe\r"]), "Grü!ß!e[Enter]");
        assert_eq!(decoded(&[b"caf\xe9", b"\r", b"\xe9"]), "café![Enter]é!");
        assert_eq!(decoded(&[b"\x80"]), "\u{fffd}!");
        assert_eq!(decoded(&[b"\x1b[200~Gr\xfc\xdfe\x1b[201~"]), r#"[Event(Paste("Grüße"))]!"#);
    }

    #[test]
    fn sequences_are_no_text() {
        assert_eq!(decoded(&[b"\x1b", b"\x1b[A\x1b[Za"]), "[Esc][Up][BackTab]a");
        assert_eq!(decoded(&[b"\x1b]", b"\r"]), "[Enter]");
        // An old terminal reports the mouse's column as one byte.
        assert_eq!(decoded(&[b"\x1b[M`\xe9!a"]), "[wheel]a");
    }

    #[test]
    fn answer_about_the_background_is_taken_from_among_the_keys() {
        assert_eq!(decoded(&[b"a\x1b]11;rgb:ffff/ffff/dddd\x1b\\b"]), "a[Background(Light)]b");
        assert_eq!(decoded(&[b"\x1b]1", b"1;rgb:30/0a/24\x07\\"]), "[Background(Dark)]\\");
        assert_eq!(decoded(&[b"\x1b]11;rgba:f/f/f/0\x1b", b"b"]), "[Background(Light)]b");
        assert_eq!(decoded(&[b"\x1b]11;white\x1b", b"\\b"]), "b");
    }
}
