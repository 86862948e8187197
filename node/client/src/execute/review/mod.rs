//! Reviews what a user has entered, before it is carried out. Every front end calls [`review`], and none has checks of its own.
//!
//! A *slip* is an input that its user probably does not mean, and that could reach the wrong readers. A person is asked
//! about it, and anybody else is refused.

pub mod attempt;
mod lookalike;
mod rooms;
mod secrets;
mod stray;
pub mod target;

use distchat_node::{Code, RoomName};

use super::slash::room_name;
use crate::features::team::rooms::TeamRooms;
use crate::model::command::Command;
use crate::model::policy::{Asking, Policy};
use crate::model::question::alert::Alert;
use crate::model::question::{Consent, Question};
use crate::rpc::Problem;

/// What a user has entered.
#[derive(Clone, Copy)]
pub enum Entry<'a> {
    /// A line of a chat, or a field of the page. `command` is what it would do, unless it is invalid.
    Line { line: &'a str, command: Option<&'a Command> },
    /// A message that is sent as it is, to a room that the user has named with it.
    Text(&'a str),
    /// What [`target::doubt`] has found about the room on a command line.
    Target(&'a str),
}

/// What the front end knows. A review does not wait for the node, so that it keeps the order of typed lines.
#[derive(Clone, Copy)]
pub struct Facts<'a> {
    /// The room that the entry goes to.
    pub room: Option<&'a RoomName>,
    pub teams: &'a TeamRooms,
    /// Needed only for a [`Command::Join`].
    pub open_rooms: &'a [RoomName],
    /// The alert that [precedes posts](Alert::precedes_posts_in) in `room`.
    pub alert: Option<&'a Alert>,
    /// Whether the user has tried to go to another room, and may not have noticed that it did not open.
    pub expects_other_room: bool,
    /// Whether the user repeats a `/join` that was refused, and so confirms it.
    pub repeats_join: bool,
    /// The room of the message that the command seems to mean. Needed only where the screen mixes rooms.
    pub room_of_meant_message: Option<&'a RoomName>,
}

impl<'a> Facts<'a> {
    pub fn new(room: Option<&'a RoomName>, teams: &'a TeamRooms) -> Self {
        Self {
            room,
            teams,
            open_rooms: &[],
            alert: None,
            expects_other_room: false,
            repeats_join: false,
            room_of_meant_message: None,
        }
    }

    /// Names the room, and says who can read it.
    fn audience(&self) -> Option<String> {
        self.room.map(|room| self.teams.kind(room).audience(room))
    }
}

/// What becomes of an entry.
#[derive(Debug)]
pub enum Verdict {
    GoOn,
    /// Do nothing until the user has answered.
    Ask(Box<Question>),
    /// Do nothing. This takes the place of a question where the next line cannot be an answer: it may be typed already.
    Refuse(Problem),
}

/// One slip.
struct Slip {
    question: Question,
    /// What is said in place of the question, where none can be asked.
    refusal: Problem,
}

impl Slip {
    fn new(question: Question) -> Self {
        let refusal = Problem::new(Code::HeldBack, question.text.replace('\n', " "));
        Self { question, refusal }
    }

    /// Returns a slip of `send`, `share` or `edit`.
    fn in_shell(doubt: &str) -> Self {
        let consent = Consent::Withheld { fallback: "nothing is sent" };
        let question = Question::yes_or_no("send it anyway?", consent).unchanged("nothing was sent");
        let refusal = format!("{doubt}; `distchat send --yes` sends it anyway");
        Self::new(Question { text: doubt.to_owned(), ..question }).held_back(refusal)
    }

    fn held_back(self, reason: String) -> Self {
        Self { refusal: Problem::new(Code::HeldBack, reason), ..self }
    }
}

pub fn review(entry: Entry<'_>, facts: &Facts<'_>, policy: Policy) -> Verdict {
    let slips = match entry {
        Entry::Line { line, command } => slips_in_line(line, command, facts, policy),
        Entry::Text(text) => slips_in_text(text, facts),
        Entry::Target(doubt) => vec![Slip::in_shell(doubt)],
    };
    let Some(slip) = slips.into_iter().next() else { return Verdict::GoOn };
    match policy.asking {
        Asking::InDialog | Asking::InShell(_) => Verdict::Ask(slip.question.into()),
        Asking::InLines | Asking::Never => Verdict::Refuse(slip.refusal),
    }
}

/// Returns the slips, the most urgent first.
fn slips_in_line(line: &str, command: Option<&Command>, facts: &Facts<'_>, policy: Policy) -> Vec<Slip> {
    let is_script = !policy.asks_in_doubt();
    let mut slips =
        if is_script { secrets::in_scripts_line(line, command, facts) } else { secrets::in_line(line, command) };
    if let Some(command) = command {
        slips.extend(stray::in_line(line, command).map(Slip::new));
    }
    let mut slips: Vec<Slip> = slips.into_iter().map(|slip| offer_to_send(slip, command, facts)).collect();
    if let Some(command) = command {
        // A script's `/join` checks its room itself, with what only the node knows.
        if policy.is_person_in_chat() {
            slips.extend(rooms::doubtful_join(line, command, facts));
        }
        slips.extend(rooms::failed_switch(command, facts));
        // The node refuses a script's post there, except in a team.
        if !is_script {
            slips.extend(rooms::outdated_room(command, facts));
        }
        slips.extend(rooms::message_of_another_room(facts));
    }
    for slip in &mut slips {
        line.clone_into(&mut slip.question.line);
    }
    slips
}

fn slips_in_text(text: &str, facts: &Facts<'_>) -> Vec<Slip> {
    let mut doubts = secrets::in_text(text, facts);
    doubts.extend(stray::in_text(text, facts));
    // A shell asks only once, so one question has all doubts.
    if doubts.is_empty() { Vec::new() } else { vec![Slip::in_shell(&doubts.join("; "))] }
}

/// Adds the answer that publishes a doubtful text all the same.
fn offer_to_send(mut slip: Slip, command: Option<&Command>, facts: &Facts<'_>) -> Slip {
    if let Some(command) = command.filter(|command| is_published(command))
        && let Some(audience) = facts.audience()
    {
        slip.question = slip.question.answer(format!("send it anyway, to {audience}"), command.clone());
    }
    slip
}

/// Whether all readers of the room get the text of a command.
fn is_published(command: &Command) -> bool {
    matches!(command, Command::Post(_) | Command::File(_) | Command::Nick(_))
}

/// Corrects the slips in a person's line that need no question. `known` are the rooms that they can see.
///
/// - A room's name as other chats write it: `/join #general`.
/// - A space before a private command such as `/msg`, which would make the line a text.
pub fn as_meant(line: &str, known: &[RoomName]) -> String {
    let is_command = !line.contains('\n') && stray::is_private_command(line);
    let line = if is_command { line.trim_start() } else { line };
    room_name::meant(line, known).unwrap_or_else(|| line.to_owned())
}
