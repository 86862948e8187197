//! Forgets what the user has typed once its message is deleted or edited.
//!
//! The program that changes a message erases its text from the file with the input history and the drafts. A running chat
//! must also erase its own copy of these, which includes lines that are not in the file yet.

use std::collections::VecDeque;

use distchat_client::base::memory::MOST_TYPED;
use distchat_client::base::memory::erase::has_written;
use distchat_node::{Key, Revision, RoomName};

use super::{App, Effect};

/// The texts of the user's latest messages. They are kept because a revision does not include the text that it replaces.
#[derive(Debug, Default)]
pub(super) struct RecentTexts(VecDeque<(Key, String)>);

impl RecentTexts {
    pub(super) fn add(&mut self, key: Key, text: &str) {
        self.0.truncate(MOST_TYPED);
        self.0.push_front((key, text.to_owned()));
    }

    /// Removes and returns the texts of a message.
    fn remove(&mut self, message: Key) -> Vec<String> {
        let texts = self.0.iter().filter(|(key, _)| *key == message).map(|(_, text)| text.clone()).collect();
        self.0.retain(|(key, _)| *key != message);
        texts
    }
}

impl App {
    /// Erases the earlier texts of a message that the user has revised. Must be called before the transcript takes the revision.
    pub(super) fn erase_revised_texts(&mut self, room: &RoomName, revision: &Revision) {
        let mut old = self.recent_texts.remove(revision.to);
        self.recent_texts.add(revision.to, &revision.text);
        if let Some(room) = self.rooms.named_mut(room) {
            old.extend(room.transcript.entries().get(&revision.to).map(|line| line.body.text().to_owned()));
        }
        old.retain(|text| *text != revision.text);
        self.erase(|line| old.iter().any(|text| has_written(line, text)));
        // Many revisions may come at once, and one look at the file covers them all.
        if !self.effects.contains(&Effect::FindErased) {
            self.effects.push(Effect::FindErased);
        }
    }

    /// Removes the matching lines from the input history, the drafts and the input.
    pub(super) fn erase(&mut self, should_erase: impl Fn(&str) -> bool) {
        self.input.erase(&should_erase);
        let remembered = self.remembered.drafts_mut();
        let open = self.rooms.iter_mut().map(|room| &mut room.draft);
        for draft in remembered.chain(open) {
            if should_erase(draft.as_str()) {
                draft.clear();
            }
        }
    }
}
