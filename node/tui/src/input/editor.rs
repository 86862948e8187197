//! The text that is being typed.
//!
//! `ratatui-textarea` does the editing and undoing. It moves by code points, so this module moves and erases by what
//! people see as one character, and finds the cursor's column.

use crossterm::event::{KeyCode, KeyEvent};
use distchat_client::base::escape::visible;
use ratatui_textarea::{CursorMove, TextArea};
use unicode_segmentation::UnicodeSegmentation;

use crate::input::modifiers::Modifiers::{self, Alt, Ctrl, CtrlAlt, Plain};
use crate::wrap::{cells, columns};

/// How many changes can be undone.
const UNDO_STEPS: usize = 1_000;

/// The text that is being typed, with a cursor in it.
#[derive(Debug)]
pub(crate) struct Editor {
    area: TextArea<'static>,
}

/// The text in rows, and where the cursor is.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct WrappedInput {
    pub(crate) rows: Vec<String>,
    /// Row and column.
    pub(crate) cursor: (usize, usize),
}

impl Default for Editor {
    fn default() -> Self {
        let mut area = TextArea::default();
        area.set_max_histories(UNDO_STEPS);
        Self { area }
    }
}

impl Editor {
    pub(crate) fn text(&self) -> String {
        self.area.lines().join("\n")
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.area.is_empty()
    }

    /// Returns the text and clears the editor. This cannot be undone.
    pub(crate) fn take(&mut self) -> String {
        // What Ctrl-U or Ctrl-K has cut can still be pasted with Ctrl-Y.
        let yank = self.area.yank_text();
        let text = self.text();
        *self = Self::default();
        self.area.set_yank_text(yank);
        text
    }

    /// Replaces the text. This can be undone.
    pub(crate) fn replace(&mut self, text: &str) {
        self.area.clear();
        self.insert(text);
    }

    /// Inserts text at the cursor.
    pub(crate) fn insert(&mut self, text: &str) {
        if !text.is_empty() {
            self.area.insert_str(text);
        }
    }

    pub(crate) fn is_in_first_line(&self) -> bool {
        let (row, _) = self.row_and_column();
        row == 0
    }

    pub(crate) fn is_in_last_line(&self) -> bool {
        let (row, _) = self.row_and_column();
        row + 1 == self.area.lines().len()
    }

    /// Whether no text comes after the cursor.
    pub(crate) fn is_at_end(&self) -> bool {
        self.is_in_last_line() && self.after_cursor().is_empty()
    }

    /// Whether a block of code has begun and not ended.
    pub(crate) fn has_open_fence(&self) -> bool {
        self.text().matches("```").count() % 2 == 1
    }

    /// Returns the part of the current line before the cursor.
    pub(crate) fn before_cursor(&self) -> &str {
        let (before, _) = self.around_cursor();
        before
    }

    fn after_cursor(&self) -> &str {
        let (_, after) = self.around_cursor();
        after
    }

    fn around_cursor(&self) -> (&str, &str) {
        let (row, column) = self.row_and_column();
        let line = self.area.lines().get(row).map_or("", String::as_str);
        line.split_at(line.char_indices().nth(column).map_or(line.len(), |(at, _)| at))
    }

    /// Replaces the last `bytes` bytes before the cursor.
    pub(crate) fn replace_before(&mut self, bytes: usize, text: &str) {
        let before = self.before_cursor();
        let erased = before.get(before.len().saturating_sub(bytes)..).unwrap_or_default().chars().count();
        self.back(erased);
        self.area.delete_str(erased);
        self.insert(text);
    }

    fn row_and_column(&self) -> (usize, usize) {
        let cursor = self.area.cursor();
        (cursor.0, cursor.1)
    }

    fn back(&mut self, chars: usize) {
        for _ in 0..chars {
            self.area.move_cursor(CursorMove::Back);
        }
    }

    fn forward(&mut self, chars: usize) {
        for _ in 0..chars {
            self.area.move_cursor(CursorMove::Forward);
        }
    }

    /// Returns how many code points the character before the cursor has. At the start of a line this is a line feed,
    /// which has one.
    fn chars_before(&self) -> usize {
        self.before_cursor().graphemes(true).next_back().map_or(1, |grapheme| grapheme.chars().count())
    }

    fn chars_after(&self) -> usize {
        self.after_cursor().graphemes(true).next().map_or(1, |grapheme| grapheme.chars().count())
    }

    /// Handles a key. Returns whether it has a meaning here.
    pub(crate) fn key(&mut self, key: KeyEvent) -> bool {
        let area = &mut self.area;
        match (key.code, Modifiers::of(key)) {
            (KeyCode::Char(c), Plain | CtrlAlt) => area.insert_char(c),
            (KeyCode::Left, Plain) | (KeyCode::Char('b'), Ctrl) => self.back(self.chars_before()),
            (KeyCode::Right, Plain) | (KeyCode::Char('f'), Ctrl) => self.forward(self.chars_after()),
            (KeyCode::Left, _) | (KeyCode::Char('b'), Alt) => area.move_cursor(CursorMove::WordBack),
            (KeyCode::Right, _) | (KeyCode::Char('f'), Alt) => area.move_cursor(CursorMove::WordForward),
            (KeyCode::Up, Plain) => area.move_cursor(CursorMove::Up),
            (KeyCode::Down, Plain) => area.move_cursor(CursorMove::Down),
            (KeyCode::Home, Plain | Alt) | (KeyCode::Char('a'), Ctrl) => area.move_cursor(CursorMove::Head),
            (KeyCode::End, Plain | Alt) | (KeyCode::Char('e'), Ctrl) => area.move_cursor(CursorMove::End),
            (KeyCode::Backspace, Plain) | (KeyCode::Char('h'), Ctrl) => {
                let chars = self.chars_before();
                let is_at_start = self.row_and_column() == (0, 0);
                self.back(chars);
                if !is_at_start {
                    self.area.delete_str(chars);
                }
            }
            (KeyCode::Delete, _) | (KeyCode::Char('d'), Ctrl) => {
                self.area.delete_str(self.chars_after());
            }
            (KeyCode::Backspace, _) | (KeyCode::Char('w'), Ctrl) => {
                area.delete_word();
            }
            (KeyCode::Char('d'), Alt) => {
                area.delete_next_word();
            }
            (KeyCode::Char('k'), Ctrl) => {
                area.delete_line_by_end();
            }
            (KeyCode::Char('u'), Ctrl) => {
                area.delete_line_by_head();
            }
            (KeyCode::Char('y'), Ctrl) => {
                area.paste();
            }
            // Ctrl-_ and Ctrl-7 are the same byte on a terminal.
            (KeyCode::Char('z' | '_' | '7'), Ctrl) => {
                area.undo();
            }
            (KeyCode::Char('z'), Alt) => {
                area.redo();
            }
            _ => return false,
        }
        true
    }

    /// Clears the text. This can be undone.
    pub(crate) fn clear(&mut self) {
        self.area.clear();
    }

    /// Returns the text in rows of `width` columns.
    pub(crate) fn wrapped(&self, width: usize) -> WrappedInput {
        // A wide character must fit into a row.
        let width = width.max(2);
        let (cursor_line, cursor_char) = self.row_and_column();
        let mut rows = Vec::new();
        let mut cursor = (0, 0);
        for (number, line) in self.area.lines().iter().enumerate() {
            let mut row = String::new();
            let mut column = 0;
            let mut chars = 0;
            for grapheme in line.graphemes(true) {
                let shown = visible(grapheme);
                let shown_columns = columns(&shown);
                if column + shown_columns > width {
                    rows.push(std::mem::take(&mut row));
                    column = 0;
                }
                // `cursor` moves along until it reaches the character that the cursor is on.
                if number == cursor_line && chars <= cursor_char {
                    cursor = (rows.len(), cells(&row));
                }
                row.push_str(&shown);
                column += shown_columns;
                chars += grapheme.chars().count();
            }
            let is_cursor_at_end = number == cursor_line && chars <= cursor_char;
            if is_cursor_at_end {
                // After a full row, the cursor stands at the start of the next one.
                if column >= width {
                    rows.push(std::mem::take(&mut row));
                }
                cursor = (rows.len(), cells(&row));
            }
            rows.push(row);
        }
        WrappedInput { rows, cursor }
    }
}

#[cfg(test)]
mod tests {
    use crossterm::event::KeyModifiers;

    use super::*;

    fn editor(text: &str) -> Editor {
        let mut editor = Editor::default();
        editor.insert(text);
        editor
    }

    fn press(editor: &mut Editor, keys: &str) {
        for key in keys.split_whitespace() {
            let (modifiers, name) = match key.split_once('-') {
                Some(("C", name)) => (KeyModifiers::CONTROL, name),
                Some(("A", name)) => (KeyModifiers::ALT, name),
                _ => (KeyModifiers::NONE, key),
            };
            let code = match name {
                "left" => KeyCode::Left,
                "right" => KeyCode::Right,
                "home" => KeyCode::Home,
                "end" => KeyCode::End,
                "back" => KeyCode::Backspace,
                "del" => KeyCode::Delete,
                _ => KeyCode::Char(name.chars().next().unwrap()),
            };
            assert!(editor.key(KeyEvent::new(code, modifiers)), "{key}");
        }
    }

    #[test]
    fn keys_edit() {
        for (text, keys, expect) in [
            ("one two", "C-w", "one "),
            ("one two", "C-u", ""),
            ("one two", "C-u C-z", "one two"),
            ("one two", "C-u C-y C-y", "one twoone two"),
            ("one two", "A-b C-k", "one "),
            ("one two", "home del del x", "xe two"),
            ("one two", "C-a A-d", " two"),
            ("a👩‍💻b", "left back", "ab"),
            ("a👩‍💻b", "left left del", "ab"),
            ("e\u{301}x", "left back", "x"),
            ("a\nb", "left back", "ab"),
            ("", "back del left right C-w C-u C-k C-z", ""),
            ("日本", "left x", "日x本"),
        ] {
            let mut editor = editor(text);
            press(&mut editor, keys);
            assert_eq!(editor.text(), expect, "{text:?} {keys}");
        }
    }

    #[test]
    fn cleared_or_replaced_text_can_be_restored() {
        let mut editor = editor("two\nlines");
        editor.clear();
        assert!(editor.is_empty());
        press(&mut editor, "C-z");
        assert_eq!(editor.text(), "two\nlines");
    }

    #[test]
    fn cursor_position_matches_the_display() {
        for (text, keys, width, rows, cursor) in [
            ("", "", 4, vec![""], (0, 0)),
            ("abc", "", 4, vec!["abc"], (0, 3)),
            ("abcd", "", 4, vec!["abcd", ""], (1, 0)),
            ("abcdef", "left left", 4, vec!["abcd", "ef"], (1, 0)),
            ("日本語", "left", 5, vec!["日本", "語"], (1, 0)),
            ("a👩‍💻b", "", 8, vec!["a👩‍💻b"], (0, 4)),
            ("a👩‍💻b", "left left", 8, vec!["a👩‍💻b"], (0, 1)),
            ("a\nb", "", 8, vec!["a", "b"], (1, 1)),
            ("a\u{202e}b", "", 20, vec!["a\\u{202e}b"], (0, 10)),
        ] {
            let mut editor = editor(text);
            press(&mut editor, keys);
            let rows: Vec<String> = rows.into_iter().map(str::to_owned).collect();
            assert_eq!(editor.wrapped(width), WrappedInput { rows, cursor }, "{text:?} {keys}");
        }
    }

    #[test]
    fn completion_replaces_text_before_the_cursor() {
        let mut editor = editor("hi an!");
        press(&mut editor, "left");
        assert_eq!(editor.before_cursor(), "hi an");
        editor.replace_before(2, "ana: ");
        assert_eq!(editor.text(), "hi ana: !");
    }
}
