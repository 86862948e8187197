//! The input line: editing, completion, and what was typed before.

pub(super) mod completion;
pub(super) mod editor;
pub(super) mod history;
pub(super) mod modifiers;

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};

use self::completion::Completion;
use self::editor::Editor;
use self::history::InputHistory;
use self::modifiers::Modifiers;

#[derive(Default)]
pub(super) struct Input {
    pub(super) editor: Editor,
    pub(super) history: InputHistory,
    /// The completion that the next Tab continues.
    pub(super) completion: Option<Completion>,
    /// Whether the last key was Ctrl-X, which stands in for an Alt key that does not work.
    is_alt_next: bool,
}

impl Input {
    /// Returns the key that the user means, or `None` for Ctrl-X, which gives the next key the modifier Alt.
    pub(super) fn resolve_prefix(&mut self, mut key: KeyEvent) -> Option<KeyEvent> {
        let follows_prefix = std::mem::take(&mut self.is_alt_next);
        match (key.code, Modifiers::of(key)) {
            (KeyCode::Char('x'), Modifiers::Ctrl) => {
                self.is_alt_next = true;
                return None;
            }
            (_, Modifiers::Plain) if follows_prefix => key.modifiers |= KeyModifiers::ALT,
            _ => {}
        }
        Some(key)
    }

    /// Handles a key that edits the text or moves the cursor.
    pub(super) fn edit(&mut self, key: KeyEvent) {
        let before = self.editor.text();
        self.editor.key(key);
        if before != self.editor.text() {
            self.history.stop_browsing();
        }
    }

    pub(super) fn recall_older(&mut self) {
        if let Some(line) = self.history.older(&self.editor.text()) {
            self.editor.replace(line);
        }
    }

    pub(super) fn recall_newer(&mut self) {
        if let Some(line) = self.history.newer() {
            self.editor.replace(&line);
        }
    }

    /// Removes the matching lines from the history, and the text if it matches.
    pub(super) fn erase(&mut self, should_erase: impl Fn(&str) -> bool) {
        self.history.erase(&should_erase);
        if should_erase(&self.editor.text()) {
            self.editor.take();
        }
    }
}
