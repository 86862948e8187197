//! Files in the chat: the selected one, and paths in the input.

use distchat_client::base::escape::visible;
use distchat_client::execute::slash::Slash;
use distchat_client::features::files::pattern::fold;
use distchat_client::features::files::{FileAction, paths};
use distchat_client::model::command::Command;
use distchat_node::{Key, Line};

use super::{App, Effect, IoRequest};
use crate::Direction;
use crate::input::completion::Completion;
use crate::targets::is_file_of_others;

/// An argument may say only how or where to save, as in `/get --extract ~/Downloads`.
fn names_no_file(argument: &str) -> bool {
    let rest = argument.strip_prefix("--extract").unwrap_or(argument);
    rest.is_empty() || paths::is_place(rest)
}

impl App {
    /// Carries out a command, for its target if it names no file.
    pub(super) fn file_command(&mut self, mut action: FileAction) {
        let has_default = matches!(action, FileAction::Get(_));
        if let FileAction::Get(argument) | FileAction::Cancel(argument) = &mut action
            && argument.as_deref().is_none_or(names_no_file)
        {
            match (self.take_target_file(has_default), argument.as_deref()) {
                (Err(why), _) => return self.error_notice(why),
                (Ok(Some(file)), Some(options)) => *argument = Some(format!("{} {options}", file.id)),
                (Ok(Some(file)), None) => *argument = Some(file.id.to_string()),
                (Ok(None), _) => {}
            }
        }
        if matches!(action, FileAction::Share { .. } | FileAction::Send(_))
            && let Some(room) = self.room_mut()
        {
            // Show the place at which the file's line will appear.
            if let Some(open) = &mut room.thread {
                if let FileAction::Share { thread, .. } = &mut action {
                    *thread = Some(open.key);
                }
                open.user_replies();
            } else {
                room.reading_pause = None;
                room.transcript.follow_newest();
            }
            room.selected = None;
            self.may_be_sharing = true;
        }
        self.effects.push(Effect::Command(Command::File(action)));
    }

    /// Returns the selected file, and deselects it, or else the default target. `None` leaves the choice to the outbox.
    fn take_target_file(&mut self, has_default: bool) -> Result<Option<Key>, &'static str> {
        let Some(room) = self.room_mut() else { return Ok(None) };
        let file_of = |line: &Line| line.body.file().map(|status| status.file.key);
        if room.selected.is_none() {
            return Ok(room.targets.find(is_file_of_others).filter(|_| has_default).and_then(file_of));
        }
        let file = room.selected_line().and_then(file_of);
        room.selected = None;
        file.map(Some).ok_or("the selected message is not a file")
    }

    /// Offers to share a file that was dragged into the terminal, which pastes its path.
    /// It is not shared unasked, because the user may only want to mention it.
    pub(super) fn offer_to_share(&mut self) {
        if paths::is_dropped(&self.input.editor.text()) {
            self.notice("to share this file, press Tab and Enter");
        }
    }

    /// Handles Tab if the input has a path or the name of a file. Returns whether it has.
    pub(super) fn complete_file(&mut self) -> bool {
        let text = self.input.editor.text();
        let before = self.input.editor.before_cursor().to_owned();
        if paths::is_dropped(&text) {
            self.dismiss_notices();
            self.input.editor.replace(&format!("/share {text}"));
            return true;
        }
        let Some((command, typed)) = before.split_once(' ') else { return false };
        let from = before.len() - typed.trim_start().len();
        match Slash::named(command).map(Slash::name) {
            Some("/share") => self.request(IoRequest::CompletePath { before, from }),
            Some("/get" | "/cancel") => {
                let start = fold(typed.trim_start());
                let lines = self.room().into_iter().flat_map(|room| room.active_transcript().entries().values().rev());
                let names = lines.filter_map(|line| Some(line.body.file()?.file.name.clone()));
                // A name that would have to be escaped is not put into the input.
                let names = names.filter(|name| fold(name).starts_with(&start) && visible(name) == *name).collect();
                self.offer_completions(&before, from, names);
            }
            _ => return false,
        }
        true
    }

    /// Offers these candidates for the text from byte `from` on, unless the text before the cursor is no longer `before`.
    pub(super) fn offer_completions(&mut self, before: &str, from: usize, candidates: Vec<String>) {
        let is_only = candidates.len() == 1;
        if let Some(mut completion) = Completion::among(candidates, before.len() - from)
            && self.input.editor.before_cursor() == before
        {
            let (replaced_bytes, candidate) = completion.step(Direction::Next);
            self.input.editor.replace_before(replaced_bytes, &candidate);
            // A single candidate ends the completion, so that the next Tab looks into that folder.
            self.input.completion = if is_only { None } else { Some(completion) };
        }
    }
}
