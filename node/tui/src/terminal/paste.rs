//! Recognises pastes on the Windows console, which delivers them as key presses: they come faster than anybody types.

use std::io;
use std::time::Duration;

use crossterm::event::{Event, KeyCode};

use crate::input::modifiers::Modifiers;

/// The longest pause between the first keys of a burst. The echo of a typed key waits this long.
const FIRST_GAP: Duration = Duration::from_millis(5);
/// The same once the burst has [`MIN_KEYS`]: a long paste arrives in chunks. Shorter than the fastest key repeat.
const LATER_GAP: Duration = Duration::from_millis(25);
/// A typist may hit two keys at once, but not three.
const MIN_KEYS: usize = 3;
/// A longer burst continues as another one.
const MAX_KEYS: usize = 1 << 20;

/// Reads the burst that begins with `first`. Returns it as one paste if Enter or Tab in it would otherwise act as keys.
/// `next` waits at most the given time for an event. Key releases, which only Windows reports, are left out.
pub(super) fn detect(
    first: Event,
    mut next: impl FnMut(Duration) -> io::Result<Option<Event>>,
) -> io::Result<Vec<Event>> {
    let mut events = Vec::new();
    let mut text = String::new();
    let mut pending = Some(first);
    while let Some(event) = &pending {
        if !event.is_key_release() {
            let Some(character) = character(event) else { break };
            text.push(character);
            events.push(event.clone());
        }
        pending = match events.len() {
            ..MIN_KEYS => next(FIRST_GAP)?,
            MIN_KEYS..MAX_KEYS => next(LATER_GAP)?,
            _ => None,
        };
    }
    if events.len() >= MIN_KEYS && text.contains(['\r', '\n', '\t']) {
        events = vec![Event::Paste(text)];
    }
    // If an event that is no character has ended the burst, it follows.
    events.extend(pending);
    Ok(events)
}

/// Returns the pasted character that would cause this event.
fn character(event: &Event) -> Option<char> {
    let key = event.as_key_event()?;
    match (key.code, Modifiers::of(key)) {
        (KeyCode::Enter, Modifiers::Plain) => Some('\r'),
        (KeyCode::Enter | KeyCode::Char('j'), Modifiers::Ctrl) => Some('\n'),
        (KeyCode::Tab, Modifiers::Plain) => Some('\t'),
        (KeyCode::Char(character), Modifiers::Plain | Modifiers::CtrlAlt) => Some(character),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::VecDeque;

    use crossterm::event::{KeyEvent, KeyEventKind, KeyModifiers};

    use super::*;

    fn key(character: char, kind: KeyEventKind) -> Event {
        let (code, modifiers) = match character {
            '\r' => (KeyCode::Enter, KeyModifiers::NONE),
            '\n' => (KeyCode::Enter, KeyModifiers::CONTROL),
            '\t' => (KeyCode::Tab, KeyModifiers::NONE),
            '\x03' => (KeyCode::Char('c'), KeyModifiers::CONTROL),
            '@' => (KeyCode::Char('@'), KeyModifiers::CONTROL | KeyModifiers::ALT),
            other => (KeyCode::Char(other), KeyModifiers::NONE),
        };
        Event::Key(KeyEvent::new_with_kind(code, modifiers, kind))
    }

    fn presses(text: &str) -> Vec<Event> {
        text.chars().map(|character| key(character, KeyEventKind::Press)).collect()
    }

    /// Returns what the chat gets if the console delivers these chunks, `pause` milliseconds apart.
    fn detected(chunks: &[&str], pause: u64) -> Vec<Event> {
        let mut console = VecDeque::new();
        for (at, character) in chunks.iter().flat_map(|chunk| chunk.char_indices()) {
            let delay = Duration::from_millis(if at == 0 { pause } else { 0 });
            console.push_back((delay, key(character, KeyEventKind::Press)));
            console.push_back((Duration::ZERO, key(character, KeyEventKind::Release)));
        }
        let mut events = Vec::new();
        while let Some((_, first)) = console.pop_front() {
            let next = |timeout| Ok(console.pop_front_if(|(delay, _)| *delay <= timeout).map(|(_, event)| event));
            events.extend(detect(first, next).unwrap());
        }
        events
    }

    #[test]
    fn burst_with_line_breaks_is_one_paste() {
        for chunks in [&["one\rtwo"][..], &["one\r"], &["\r\na@b\n日本"], &["a\tb"], &["one\rtw", "o", "\r"]] {
            assert_eq!(detected(chunks, 15), [Event::Paste(chunks.concat())]);
        }
    }

    #[test]
    fn fast_typing_and_input_methods_stay_keys() {
        for chunks in [&["o", "k", "\r"][..], &["o", "k\r"], &["こんにちは", "\r"], &["\r", "\r", "\r"]] {
            assert_eq!(detected(chunks, 30), presses(&chunks.concat()));
        }
    }

    #[test]
    fn shortcut_ends_a_paste_and_is_kept() {
        assert_eq!(detected(&["a\rb\x03"], 0), [vec![Event::Paste("a\rb".into())], presses("\x03")].concat());
    }
}
