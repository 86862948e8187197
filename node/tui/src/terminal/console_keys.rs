//! Turns the key records of the Windows console into key presses.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

/// Virtual key codes.
const TAB: u16 = 0x09;
const ALT: u16 = 0x12;
const NUMBER_PAD: std::ops::RangeInclusive<u16> = 0x60..=0x69;
const F1: u8 = 0x70;
const F24: u8 = 0x87;

const HIGH_SURROGATES: std::ops::Range<u16> = 0xd800..0xdc00;

#[derive(Clone, Copy)]
pub(super) struct KeyRecord {
    pub(super) is_down: bool,
    /// The virtual key code.
    pub(super) key: u16,
    /// The UTF-16 unit that the key types, or 0.
    pub(super) unit: u16,
    pub(super) modifiers: KeyModifiers,
}

#[derive(Default)]
pub(super) struct KeyDecoder {
    /// The first half of a character that takes two records, such as an emoji.
    high_surrogate: Option<u16>,
}

impl KeyDecoder {
    pub(super) fn decode(&mut self, record: KeyRecord) -> Option<KeyEvent> {
        let KeyRecord { is_down, key, unit, modifiers } = record;
        // A character that the keyboard lacks may come as an *Alt code*: digits with Alt held, whose release has the character.
        let ends_alt_code = key == ALT && !is_down && unit != 0;
        if ends_alt_code {
            return self.character(unit).map(|typed| KeyCode::Char(typed).into());
        }
        let is_in_alt_code = modifiers == KeyModifiers::ALT && NUMBER_PAD.contains(&key);
        if !is_down || is_in_alt_code {
            return None;
        }
        let is_printable = unit >= u16::from(b' ');
        let code = match named_key(key) {
            _ if key == TAB && modifiers.contains(KeyModifiers::SHIFT) => KeyCode::BackTab,
            Some(code) => code,
            None if is_printable => KeyCode::Char(self.character(unit)?),
            None => shortcut(record)?,
        };
        Some(KeyEvent::new(code, modifiers))
    }

    fn character(&mut self, unit: u16) -> Option<char> {
        if HIGH_SURROGATES.contains(&unit) {
            self.high_surrogate = Some(unit);
            return None;
        }
        let units = self.high_surrogate.take().into_iter().chain([unit]);
        char::decode_utf16(units).last()?.ok()
    }
}

fn named_key(key: u16) -> Option<KeyCode> {
    Some(match u8::try_from(key).ok()? {
        0x08 => KeyCode::Backspace,
        0x09 => KeyCode::Tab,
        0x0d => KeyCode::Enter,
        0x1b => KeyCode::Esc,
        0x21 => KeyCode::PageUp,
        0x22 => KeyCode::PageDown,
        0x23 => KeyCode::End,
        0x24 => KeyCode::Home,
        0x25 => KeyCode::Left,
        0x26 => KeyCode::Up,
        0x27 => KeyCode::Right,
        0x28 => KeyCode::Down,
        0x2e => KeyCode::Delete,
        function @ F1..=F24 => KeyCode::F(function - F1 + 1),
        _ => return None,
    })
}

/// Returns the key that has typed a control character, or nothing. A letter's virtual key code is its capital in ASCII.
fn shortcut(record: KeyRecord) -> Option<KeyCode> {
    const CTRL_UNDERSCORE: u16 = 0x1f;

    if record.unit == CTRL_UNDERSCORE {
        return Some(KeyCode::Char('_'));
    }
    let letter = u8::try_from(record.key).ok().filter(u8::is_ascii_uppercase)?;
    let is_shortcut = record.modifiers.intersects(KeyModifiers::CONTROL | KeyModifiers::ALT);
    is_shortcut.then(|| KeyCode::Char(char::from(letter.to_ascii_lowercase())))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record(is_down: bool, key: u16, unit: u16, modifiers: KeyModifiers) -> KeyRecord {
        KeyRecord { is_down, key, unit, modifiers }
    }

    fn decoded(records: impl IntoIterator<Item = KeyRecord>) -> Vec<KeyEvent> {
        let mut decoder = KeyDecoder::default();
        records.into_iter().filter_map(|record| decoder.decode(record)).collect()
    }

    #[test]
    fn emoji_arrives_however_the_console_reports_its_halves() {
        let text = "a🙂👍é";
        let expected: Vec<KeyEvent> = text.chars().map(|typed| KeyCode::Char(typed).into()).collect();
        let none = KeyModifiers::NONE;

        let pressed = text.encode_utf16().map(|unit| record(true, 0, unit, none));
        assert_eq!(decoded(pressed), expected);

        let released_too = text.encode_utf16().flat_map(|unit| [true, false].map(|down| record(down, 0, unit, none)));
        assert_eq!(decoded(released_too), expected);

        let alt_codes = text.encode_utf16().flat_map(|unit| {
            let alt = KeyModifiers::ALT;
            [
                record(true, ALT, 0, alt),
                record(true, 0x66, 0, alt),
                record(false, 0x66, 0, alt),
                record(false, ALT, unit, none),
            ]
        });
        assert_eq!(decoded(alt_codes), expected);
    }

    #[test]
    fn shortcuts_and_named_keys_keep_their_modifiers() {
        let alt_gr = KeyModifiers::CONTROL | KeyModifiers::ALT;
        for (key, unit, modifiers, code) in [
            (0x43, 0x03, KeyModifiers::CONTROL, Some(KeyCode::Char('c'))),
            (0x41, 0x61, KeyModifiers::ALT, Some(KeyCode::Char('a'))),
            (0x51, 0x40, alt_gr, Some(KeyCode::Char('@'))),
            (0x26, 0, KeyModifiers::ALT, Some(KeyCode::Up)),
            (0x0d, 0x0a, KeyModifiers::CONTROL, Some(KeyCode::Enter)),
            (TAB, 0x09, KeyModifiers::SHIFT, Some(KeyCode::BackTab)),
            (0x73, 0, KeyModifiers::NONE, Some(KeyCode::F(4))),
            // Ctrl alone, and a dead key.
            (0x11, 0, KeyModifiers::CONTROL, None),
            (0xdd, 0, KeyModifiers::NONE, None),
        ] {
            let expected: Vec<KeyEvent> = code.map(|code| KeyEvent::new(code, modifiers)).into_iter().collect();
            assert_eq!(decoded([true, false].map(|down| record(down, key, unit, modifiers))), expected, "{key:#x}");
        }
    }
}
