//! Which message a typed command is about, if the user has selected none. That *default target* is fixed when typing begins, so
//! that a message which arrives meanwhile does not get the answer.

use std::sync::Arc;

use distchat_client::execute::slash::Slash;
use distchat_client::execute::target::DefaultTarget;
use distchat_client::model::command::KEY_CHOSEN_LATER;
use distchat_node::{Line, Post};

use super::transcript::Transcript;

#[derive(Debug, Default)]
enum Candidates {
    /// The user is not typing, or has not been at the newest messages since they began.
    #[default]
    Open,
    /// The lines of the window when typing began.
    Fixed(Vec<Arc<Line>>),
    /// The text may be meant for a message that is no longer known.
    Lost,
}

#[derive(Debug, Default)]
pub(super) struct Targets {
    candidates: Candidates,
    /// How many lines the user has sent that have not come back from the node.
    awaited_lines: usize,
}

/// What a typed command does with its target.
pub(super) struct Aim {
    /// For the status bar.
    pub(super) verb: &'static str,
    pub(super) fits: fn(&Line) -> bool,
    /// Without its text. `None` for a command that posts nothing.
    pub(super) post: Option<Post>,
}

impl Aim {
    /// Reads a text that may be unfinished. `None` if it has no target.
    pub(super) fn of(typed: &str) -> Option<Self> {
        let mut words = typed.split_whitespace();
        let name = Slash::named(&words.next()?.to_ascii_lowercase())?.name();
        let to = KEY_CHOSEN_LATER;
        let (verb, post) = match name {
            "/reply" => ("replies to", Post::Reply { to, text: String::new() }),
            "/react" => ("reacts to", Post::Reaction { to, emoji: String::new() }),
            "/edit" => ("edits", Post::Edit { to, text: String::new() }),
            "/delete" => ("deletes", Post::Retraction { to }),
            "/pin" => ("pins", Post::Pin { to, pinned: true }),
            "/unpin" => ("unpins", Post::Pin { to, pinned: false }),
            "/get" if words.next().is_none() => {
                return Some(Self { verb: "saves", fits: is_file_of_others, post: None });
            }
            _ => return None,
        };
        Some(Self { verb, fits: DefaultTarget::of(&post).fits, post: Some(post) })
    }
}

pub(super) fn is_file_of_others(line: &Line) -> bool {
    !line.own && line.body.file().is_some()
}

impl Targets {
    /// Call it after every input.
    pub(super) fn update(&mut self, is_typing: bool, has_selection: bool, transcript: &Transcript) {
        if !is_typing {
            self.candidates = Candidates::Open;
        } else if has_selection {
            // If the selection ends, the text must not go to the newest message instead.
            self.candidates = Candidates::Lost;
        } else if matches!(self.candidates, Candidates::Open) && transcript.is_up_to_date() {
            self.candidates = Candidates::Fixed(transcript.entries().values().cloned().collect());
        }
    }

    /// For a draft of an earlier run.
    pub(super) fn lose(&mut self) {
        self.candidates = Candidates::Lost;
    }

    pub(super) fn are_fixed(&self) -> bool {
        matches!(self.candidates, Candidates::Fixed(_))
    }

    /// Returns the newest candidate that fits.
    pub(super) fn find(&self, fits: fn(&Line) -> bool) -> Option<&Line> {
        let Candidates::Fixed(lines) = &self.candidates else { return None };
        lines.iter().map(|line| &**line).rfind(|line| fits(line))
    }

    pub(super) fn line_sent(&mut self) {
        self.awaited_lines += 1;
    }

    pub(super) fn line_failed(&mut self) {
        self.awaited_lines = self.awaited_lines.saturating_sub(1);
    }

    /// For when events may have been missed.
    pub(super) fn stop_waiting(&mut self) {
        self.awaited_lines = 0;
    }

    /// Whether the user's latest line may be missing among the candidates.
    pub(super) fn awaits_own_line(&self) -> bool {
        self.awaited_lines > 0
    }

    /// Takes a line of the user. If they have sent it here before they began to type, it is a candidate.
    pub(super) fn own_line_arrived(&mut self, line: &Arc<Line>, may_be_sharing: bool) {
        let is_file = line.body.file().is_some() || line.attachment.is_some();
        let is_awaited = if is_file { may_be_sharing } else { self.awaits_own_line() };
        if !is_file {
            self.awaited_lines = self.awaited_lines.saturating_sub(1);
        }
        if is_awaited && let Candidates::Fixed(lines) = &mut self.candidates {
            lines.push(Arc::clone(line));
        }
    }
}
