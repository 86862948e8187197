//! Text on its way to a user's screen.

use distchat_client::base::escape;
use distchat_tui::terminal::gate;
use ratatui::{buffer::Buffer, layout::Rect, text::Line, widgets::Widget};

/// Nothing may act on the terminal, reorder the text or be invisible, neither in a line nor in a frame of the chat.
pub(super) fn run(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let shown = escape::visible(&text);
    assert!(!acts_in(&shown), "{shown:?}");
    assert_eq!(escape::visible(&shown), shown, "what is visible stays as it is");
    assert!(!acts_in(&escape::visible_start(&text, 20)));

    let mut buffer = Buffer::empty(Rect::new(0, 0, 40, 2));
    Line::raw(&*text).render(Rect::new(0, 0, 40, 1), &mut buffer);
    for (cell, symbol) in buffer.content.iter_mut().skip(40).zip(text.split('.')) {
        cell.set_symbol(symbol);
    }
    gate::sanitize(&mut buffer);
    assert!(!buffer.content.iter().any(|cell| acts_in(cell.symbol())));
}

/// Tags may only complete a black flag, and a variation selector may only follow a letter.
fn acts_in(text: &str) -> bool {
    let mut before = ' ';
    for c in text.chars() {
        let is_forbidden = match (before, c) {
            ('🏴' | '\u{e0030}'..='\u{e007a}', '\u{e0030}'..='\u{e007f}') => false,
            (letter, '\u{e0100}'..='\u{e01ef}') => !letter.is_alphabetic(),
            _ => acts(c),
        };
        if is_forbidden {
            return true;
        }
        before = c;
    }
    false
}

/// Returns whether a terminal must never get this character from others: control characters of both kinds, invisible
/// ones, those that change the direction, and tags.
fn acts(c: char) -> bool {
    c.is_control()
        || matches!(u32::from(c),
            0x61c | 0x200b | 0x200e..=0x200f | 0x2028..=0x202e | 0x2060..=0x206f | 0xfeff | 0xe0000..=0xe0fff)
}
