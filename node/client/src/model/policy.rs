//! Where front ends differ on purpose. Everything else about a command is the same in all of them.

use std::time::Duration;

use crate::base::hints::Hints;

/// How a front end wants its commands carried out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    pub asking: Asking,
    pub waiting: WaitPolicy,
    pub reader: ResultReader,
    pub hints: Hints,
    /// Whether the current room is open, and stays so after the command.
    pub(crate) keeps_rooms_open: bool,
    /// Whether the user sees new lines, warnings and alerts as they come. Otherwise the command has to report them.
    pub(crate) shows_events: bool,
    /// Whether reports are shown while the command still runs.
    pub(crate) shows_progress: bool,
    pub(crate) background: Background,
    /// Whether the warning of a question is shown although the user has said yes in advance.
    pub(crate) warns_despite_yes: bool,
    /// Whether the user is asked where they would otherwise get a report, and answer it with another command.
    pub(crate) offers_choices: bool,
    /// Whether a question hides the reports before it.
    pub(crate) question_hides_reports: bool,
}

/// Whether long work can go on beside the next commands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Background {
    Never,
    /// It belongs to the current room, so there must be one.
    InRoom,
    Always,
}

/// How the user can answer a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Asking {
    /// Not at all: a script feeds a chat. A doubtful line is refused. It confirms a command by repeating it with `yes`.
    Never,
    /// A person types in line mode. A question is only printed, and its line is not carried out. The person confirms by
    /// repeating the command with `yes`.
    InLines,
    /// The user chooses among the answers, in a popup or a dialog.
    InDialog,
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
    ToTheEnd { linger: Duration, linger_is_given: bool },
}

/// Who reads the results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ResultReader {
    People,
    /// A program, which gets JSON.
    Program,
}

impl Policy {
    /// For the full-screen chat.
    pub const CHAT: Self = Self {
        asking: Asking::InDialog,
        waiting: WaitPolicy::Briefly,
        reader: ResultReader::People,
        hints: Hints::Slash,
        keeps_rooms_open: true,
        shows_events: true,
        shows_progress: false,
        background: Background::InRoom,
        warns_despite_yes: false,
        offers_choices: false,
        question_hides_reports: false,
    };

    /// For the web page.
    pub const PAGE: Self = Self {
        hints: Hints::Controls,
        background: Background::Always,
        offers_choices: true,
        question_hides_reports: true,
        ..Self::CHAT
    };

    /// For line mode. `is_typed` is whether its input is a terminal.
    pub fn lines(is_typed: bool, reader: ResultReader) -> Self {
        let asking = if is_typed { Asking::InLines } else { Asking::Never };
        Self { asking, reader, ..Self::CHAT }
    }

    /// For one command in a shell.
    pub fn shell(stdin: Stdin, waiting: WaitPolicy, reader: ResultReader) -> Self {
        Self {
            asking: Asking::InShell(stdin),
            waiting,
            reader,
            hints: Hints::Shell,
            keeps_rooms_open: false,
            shows_events: false,
            shows_progress: true,
            background: Background::Never,
            warns_despite_yes: true,
            ..Self::CHAT
        }
    }

    /// Whether a person chats, who is asked about a doubtful command.
    pub fn asks_in_doubt(self) -> bool {
        matches!(self.asking, Asking::InLines | Asking::InDialog)
    }

    /// Whether the user can choose among the answers to a question.
    pub(crate) fn has_dialogs(self) -> bool {
        self.asking == Asking::InDialog
    }

    /// Whether the user can answer a question. Otherwise they repeat the command with `yes`.
    pub(crate) fn takes_answers(self) -> bool {
        matches!(self.asking, Asking::InDialog | Asking::InShell(_))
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
}
