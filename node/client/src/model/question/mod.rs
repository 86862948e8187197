//! Questions to the user, before something is done that cannot be taken back.

pub mod addressee;
pub mod alert;
pub(crate) mod choices;
pub(crate) mod departure;
pub(crate) mod new_key;
mod old_key;
mod private_room;
pub mod readers;
pub(crate) mod share;
pub(crate) mod successor;
pub mod switch;
pub(crate) mod team;
mod wrong_reader;

use distchat_node::RoomName;

use crate::model::command::Command;

/// A question. It can always be cancelled, which does nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question {
    pub title: &'static str,
    /// Not yet escaped. It may have several lines.
    pub text: String,
    pub answers: Vec<Answer>,
    /// The line that was held back. The user gets it back by cancelling.
    pub line: String,
    /// The room that it is about, if it does not come as the result of a command.
    pub room: Option<RoomName>,
    /// How a command in a shell asks, after the text. Yes chooses the first answer.
    pub prompt: Option<Prompt>,
}

/// The form of a question in a shell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prompt {
    pub text: String,
    pub consent: Consent,
    /// What the user is told after a no, such as "nothing was changed".
    pub unchanged: String,
    /// Whether the command takes `--yes` in place of an answer.
    pub has_yes_flag: bool,
}

/// Who is asked in a shell. Without an answer, the command always stops.
///
/// A script can look exactly like a person, so all variants but `Required` have a time limit. `fallback` tells the user what
/// happens then, such as "nothing is changed".
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Consent {
    /// It takes a yes, from the terminal or from a script's stdin.
    Required,
    /// The same, but silence at a terminal means no.
    RequiredInTime { fallback: &'static str },
    /// Only a person is asked. A script is refused.
    Withheld { fallback: &'static str },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Not yet escaped.
    pub label: String,
    /// It runs in the room that the question was about.
    pub command: Command,
    /// Whether the user gets back the line that was held back.
    pub keeps_line: bool,
    /// What a user of a terminal can type instead of choosing this answer.
    pub typed: Option<String>,
}

impl Answer {
    /// Returns an answer that settles an alert. If the alert has held a line back, the user can then enter it again.
    pub fn to_alert(label: impl Into<String>, command: Command) -> Self {
        Self { label: label.into(), command, keeps_line: true, typed: None }
    }

    pub fn typed_as(self, line: impl Into<String>) -> Self {
        Self { typed: Some(line.into()), ..self }
    }

    /// Returns the label, followed by what can be typed instead. Not yet escaped.
    pub fn full_label(&self) -> String {
        match &self.typed {
            Some(line) => format!("{} ({line})", self.label),
            None => self.label.clone(),
        }
    }
}

impl Question {
    pub fn new(title: &'static str, text: impl Into<String>) -> Self {
        Self { title, text: text.into(), answers: Vec::new(), line: String::new(), room: None, prompt: None }
    }

    /// Returns a question that only a command in a shell asks.
    pub fn yes_or_no(text: impl Into<String>, consent: Consent) -> Self {
        let prompt =
            Prompt { text: text.into(), consent, unchanged: "nothing was done".to_owned(), has_yes_flag: true };
        Self { prompt: Some(prompt), ..Self::new("", "") }
    }

    /// Sets what the user of a shell is told after a no.
    pub fn unchanged(mut self, text: impl Into<String>) -> Self {
        if let Some(prompt) = &mut self.prompt {
            prompt.unchanged = text.into();
        }
        self
    }

    /// Marks the question of a command that has no `--yes`.
    pub fn without_yes_flag(mut self) -> Self {
        if let Some(prompt) = &mut self.prompt {
            prompt.has_yes_flag = false;
        }
        self
    }

    /// Returns the keys of the people whom an answer invites to a new room.
    pub fn invitees(&self) -> Vec<String> {
        self.answers.iter().flat_map(|answer| answer.command.invitees()).collect()
    }

    pub fn answer(mut self, label: impl Into<String>, command: Command) -> Self {
        self.answers.push(Answer { label: label.into(), command, keeps_line: false, typed: None });
        self
    }

    /// Sets the typed line that is held back while the user decides.
    pub fn holding(self, line: impl Into<String>) -> Self {
        Self { line: line.into(), ..self }
    }

    pub fn about(self, room: &RoomName) -> Self {
        Self { room: Some(room.clone()), ..self }
    }
}
