//! The last check of a frame before it is written. Whatever other parts of the chat have put into the frame, nothing in
//! it may control the terminal or be invisible.

use distchat_client::base::escape::visible;
use ratatui::buffer::Buffer;

/// Replaces everything that would control the terminal or be invisible.
pub fn sanitize(buffer: &mut Buffer) {
    for cell in &mut buffer.content {
        let symbol = cell.symbol();
        // Nearly all cells pass this quick test.
        let is_printable_ascii = symbol.bytes().all(|byte| byte.is_ascii() && !byte.is_ascii_control());
        let is_safe = is_printable_ascii || visible(symbol) == symbol;
        if !is_safe {
            cell.set_symbol("\u{fffd}");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ratatui::layout::Rect;

    #[test]
    fn no_control_sequence_reaches_the_terminal() {
        let mut buffer = Buffer::empty(Rect::new(0, 0, 5, 1));
        for (cell, symbol) in buffer.content.iter_mut().zip(["a", "\u{1b}", "é", "b\u{202e}", "👩‍💻"]) {
            cell.set_symbol(symbol);
        }
        sanitize(&mut buffer);
        let shown: Vec<&str> = buffer.content.iter().map(|cell| cell.symbol()).collect();
        assert_eq!(shown, ["a", "\u{fffd}", "é", "\u{fffd}", "👩‍💻"]);
    }
}
