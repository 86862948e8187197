//! Where front ends differ on purpose. Everything else about a command is the same in all of them.

use std::time::Duration;

use crate::base::hints::{CHAT_PREFIX, SHELL_PREFIX};
use crate::base::wording::Wording;

/// How a front end wants its commands carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    pub asking: Asking,
    pub waiting: WaitPolicy,
    pub reader: ResultReader,
}

/// How the user can answer a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Asking {
    /// Not at all: a script feeds a chat. It is told of a doubt, and confirms by repeating a command with `yes`.
    Never,
    /// A person types in line mode. A question is only printed, and its line is not carried out. The person confirms by
    /// repeating the command with `yes`.
    InLines,
    /// The full-screen chat shows a question in a popup.
    InPopup,
    /// On the page, every confirmation is a question.
    WithButtons,
    /// A command in a shell reads yes or no from stdin.
    InShell(Stdin),
}

/// What is behind the stdin of a command in a shell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stdin {
    /// A pipe or a file.
    Redirected,
    /// A terminal, perhaps inherited by a script.
    Terminal,
    /// A person, who has typed the command and reads its output.
    Person,
}

/// How long a command waits for other computers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitPolicy {
    /// For a chat. Typed lines wait behind the command, and the node can finish the rest later.
    Briefly,
    /// The program ends with the command. If it runs the node, it catches up first and hands its messages over afterwards.
    /// `linger` is the time from `--linger`, which it waits for others.
    ToTheEnd { linger: Duration },
}

/// Who reads the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultReader {
    People(Wording),
    /// A program, which gets JSON.
    Program,
}

impl Policy {
    /// For the full-screen chat.
    pub const CHAT: Self =
        Self { asking: Asking::InPopup, waiting: WaitPolicy::Briefly, reader: ResultReader::People(Wording::Plain) };
    /// For the web page.
    pub const PAGE: Self = Self { asking: Asking::WithButtons, ..Self::CHAT };

    /// Whether a doubtful command ends with a question instead of a warning.
    pub fn asks_in_doubt(self) -> bool {
        matches!(self.asking, Asking::InLines | Asking::InPopup | Asking::WithButtons)
    }

    /// Whether the user can choose among the answers to a question.
    pub(crate) fn has_dialogs(self) -> bool {
        matches!(self.asking, Asking::InPopup | Asking::WithButtons)
    }

    /// False for a script, and for any command in a shell. Only a person in a chat joins rooms for later runs, and has mutes.
    pub(crate) fn is_person_in_chat(self) -> bool {
        self.asks_in_doubt() && self.is_for_people()
    }

    /// Whether the user is told of colleagues who miss a mention. Finding that out can take seconds, so a script is not.
    pub(crate) fn checks_mentions(self) -> bool {
        self.is_person()
    }

    /// Whether a person has typed the command, in a chat or in a shell.
    pub(crate) fn is_person(self) -> bool {
        self.is_person_in_chat() || self.asking == Asking::InShell(Stdin::Person)
    }

    /// Whether the output is text, and not JSON.
    pub(crate) fn is_for_people(self) -> bool {
        self.reader != ResultReader::Program
    }

    pub(crate) fn has_buttons(self) -> bool {
        self.asking == Asking::WithButtons
    }

    /// Whether this is one command in a shell, which has no open rooms and no screen with alerts.
    pub(crate) fn is_shell(self) -> bool {
        matches!(self.asking, Asking::InShell(_))
    }

    /// Returns what stands before a command's name in a hint.
    pub(crate) fn prefix(self) -> &'static str {
        if self.is_shell() { SHELL_PREFIX } else { CHAT_PREFIX }
    }
}
