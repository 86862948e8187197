//! Forgets what the user has typed once its message is deleted or edited.
//!
//! Whichever program changes the message erases the text from the file. A running chat has copies, and lines that are not
//! in the file yet.

use std::collections::VecDeque;

use distchat_client::memory::MOST_TYPED;
use distchat_client::memory::erase::has_written;
use distchat_node::{Key, Revision, RoomName};

use super::{App, Effect};

/// The texts of the user's latest messages. A revision does not tell the text before it.
#[derive(Debug, Default)]
pub(super) struct Written(VecDeque<(Key, String)>);

impl Written {
    pub(super) fn add(&mut self, key: Key, text: &str) {
        self.0.truncate(MOST_TYPED);
        self.0.push_front((key, text.to_owned()));
    }
}

impl App {
    /// Must be called before the transcript takes the revision.
    pub(super) fn own_revision(&mut self, room: &RoomName, revision: &Revision) {
        let mut old: Vec<String> =
            self.written.0.iter().filter(|(key, _)| *key == revision.to).map(|(_, text)| text.clone()).collect();
        self.written.0.retain(|(key, _)| *key != revision.to);
        self.written.add(revision.to, &revision.text);
        if let Some(room) = self.room_named(room) {
            old.extend(room.transcript.entries().get(&revision.to).map(|line| line.body.text().to_owned()));
        }
        old.retain(|text| *text != revision.text);
        self.erase(|line| old.iter().any(|text| has_written(line, text)));
        // Many may come at once.
        if !self.effects.contains(&Effect::Erased) {
            self.effects.push(Effect::Erased);
        }
    }

    /// Removes such lines from the input history, the drafts and the input.
    pub(super) fn erase(&mut self, is_it: impl Fn(&str) -> bool) {
        self.history.erase(&is_it);
        let closed = self.memory.rooms.values_mut().map(|room| &mut room.draft);
        closed
            .chain(self.rooms.iter_mut().map(|room| &mut room.draft))
            .filter(|draft| is_it(draft))
            .for_each(String::clear);
        if is_it(&self.editor.text()) {
            self.editor.take();
        }
    }
}
