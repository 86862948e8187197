//! The input line: editing, completion, and what was typed before.

pub(super) mod completion;
pub(super) mod editor;
pub(super) mod history;
pub(super) mod modifiers;

use crossterm::event::KeyEvent;

use self::completion::Completion;
use self::editor::Editor;
use self::history::InputHistory;

#[derive(Default)]
pub(super) struct Input {
    pub(super) editor: Editor,
    pub(super) history: InputHistory,
    /// The completion that the next Tab continues.
    pub(super) completion: Option<Completion>,
}

impl Input {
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
