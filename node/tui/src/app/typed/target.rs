//! Chooses and shows a command's *target*: the message that it refers to.

use distchat_client::base::escape::visible_start;
use distchat_client::execute::target::{self, DefaultTarget};
use distchat_client::model::command::Command;
use distchat_node::{Key, Post};

use super::{NO_ROOM, NOTHING_SELECTED};
use crate::app::App;
use crate::room::RoomView;
use crate::targets::Aim;

/// How many characters of the target the status bar shows.
const EXCERPT_CHARS: usize = 40;

impl App {
    pub(in crate::app) fn update_targets(&mut self) {
        // A question may hold the typed text back.
        let holds_text = self.questions.iter().any(|asked| !asked.question.line.is_empty());
        let is_typing = !self.input.editor.is_empty() || holds_text;
        if let Some(room) = self.room_mut() {
            room.update_targets(is_typing);
        }
    }

    /// Says what the command in the input is about.
    pub(in crate::app) fn describe_target(&self) -> Option<String> {
        let Aim { verb, fits, post } = Aim::of(&self.input.editor.text())?;
        let room = self.room()?;
        if room.selected.is_none() && post.is_some_and(|post| self.may_mean_unsent(room, &post)) {
            return Some(format!("{verb} what you have just sent"));
        }
        let default = || room.targets.find(fits).map(|line| line.key);
        let Some(key) = room.selected.or_else(default) else {
            return if room.targets.are_fixed() { None } else { Some("no message is selected".to_owned()) };
        };
        let Some(line) = room.line(key) else { return Some(format!("{verb} an earlier message")) };
        let excerpt = visible_start(line.display_text().lines().next().unwrap_or_default(), EXCERPT_CHARS);
        Some(format!("{verb} {}: {excerpt}", room.names.called(line)))
    }

    /// Whether a post may be about a message or a file that is still on its way, and that only the outbox knows.
    fn may_mean_unsent(&self, room: &RoomView, post: &Post) -> bool {
        let may_be_about_own = post.is_revision() || matches!(post, Post::Pin { pinned: true, .. });
        let may_cancel_share = self.may_be_sharing && matches!(post, Post::Retraction { .. });
        (room.targets.awaits_own_line() && may_be_about_own) || may_cancel_share
    }

    /// Returns the command that the outbox is to carry out for a post with a default target. `None` if the chat can post it itself.
    pub(super) fn as_command(&self, post: &Post) -> Option<Command> {
        let room = self.room().filter(|room| room.selected.is_none() && room.targets.are_fixed())?;
        let only_fills_input = matches!(post, Post::Edit { text, .. } if text.is_empty());
        if self.may_mean_unsent(room, post) && !only_fills_input {
            return Some(Command::Post(post.clone()));
        }
        let is_pin = matches!(post, Post::Pin { .. });
        if !is_pin || room.thread.is_some() {
            return None;
        }
        // Without an id, the outbox also finds a pinned message that is not loaded. Its result names the message.
        let id = room.targets.find(DefaultTarget::of(post).fits).map(|line| line.key.id.to_string());
        Some(Command::ChangeLine { post: post.clone(), id })
    }

    /// Returns the selected message, or else the post's default target. The user must see what they answer, so if the selected
    /// message is off the screen, this scrolls there and fails. Only their own message may be revised unseen.
    pub(super) fn choose_target(&mut self, post: &Post) -> Result<Key, String> {
        let room = self.room_mut().ok_or(NO_ROOM)?;
        let DefaultTarget { fits, wanted, .. } = DefaultTarget::of(post);
        // An admin must point at the message to hide.
        let has_default = !matches!(post, Post::Hide { .. }) && room.targets.are_fixed();
        match room.selected {
            Some(_) if post.is_revision() => {
                let line = room.selected_line().filter(|line| target::is_revisable(line));
                Ok(line.ok_or("you can change only your own messages, unless they are deleted")?.key)
            }
            Some(selected) if room.active_transcript().shows(selected) => Ok(selected),
            Some(selected) => {
                room.active_transcript_mut().jump(selected);
                Err("this is the selected message: Enter goes ahead, Esc deselects it".into())
            }
            None if has_default => {
                let line = room.targets.find(fits).ok_or_else(|| format!("the newest messages have no {wanted}"))?;
                Ok(line.key)
            }
            None => Err(NOTHING_SELECTED.into()),
        }
    }
}
