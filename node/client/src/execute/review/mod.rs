//! Reviews what a user has entered, before it is carried out. Every front end calls [`review`], and none has checks of its own.
//!
//! A *slip* is an input that its user probably does not mean, and that could reach the wrong readers. People are asked
//! about it. A script is only warned, since it must keep working as released.

pub mod attempt;
mod lookalike;
mod rooms;
mod secrets;
mod stray;
pub mod target;

use distchat_node::RoomName;

use self::target::TargetFacts;
use super::slash::room_name;
use crate::features::team::rooms::TeamRooms;
use crate::model::command::Command;
use crate::model::policy::{Asking, Policy, Stdin};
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
    /// The names of the rooms on a command line.
    Target(&'a TargetFacts),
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
    /// Go on, after these warnings.
    Warn(Vec<String>),
    /// Do nothing until the user has answered.
    Ask(Box<Question>),
    /// Do nothing. This takes the place of a question where the next line cannot be an answer: it may be typed already.
    Refuse(Problem),
}

/// One slip, in the words for each way of asking.
struct Slip {
    question: Question,
    /// For whoever is not asked. Without it, they go on untold.
    warning: Option<String>,
    /// What a refusal says, if not the text of the question.
    refusal: Option<Problem>,
    /// Whether a script is refused, too. Only the checks that were released like that may set this.
    stops_scripts: bool,
}

impl Slip {
    fn new(question: Question) -> Self {
        Self { question, warning: None, refusal: None, stops_scripts: false }
    }

    /// Returns a slip in a shell. A script can look like a person there, so silence sends the message.
    fn in_shell(warning: String) -> Self {
        Self::with_prompt(warning, "send it anyway?", Consent::Assumed { fallback: "it is sent" })
    }

    fn with_prompt(warning: String, prompt: &str, consent: Consent) -> Self {
        let question = Question::yes_or_no(prompt, consent).unchanged("nothing was sent").without_yes_flag();
        Self::new(question).warning(Some(warning))
    }

    /// Returns a slip that is too unlikely for a question.
    fn without_question(warning: String) -> Self {
        let mut slip = Self::in_shell(warning);
        slip.question.prompt = None;
        slip
    }

    fn warning(self, warning: Option<String>) -> Self {
        Self { warning, ..self }
    }

    fn held_back(self, reason: String) -> Self {
        Self { refusal: Some(Problem::new("held-back", reason)), ..self }
    }

    fn refuse(self) -> Verdict {
        let question_as_refusal = || Problem::new("held-back", self.question.text.replace('\n', " "));
        Verdict::Refuse(self.refusal.unwrap_or_else(question_as_refusal))
    }
}

pub fn review(entry: Entry<'_>, facts: &Facts<'_>, policy: Policy) -> Verdict {
    let slips = match entry {
        Entry::Line { line, command } => slips_in_line(line, command, facts, policy),
        Entry::Text(text) => slips_in_text(text, facts),
        Entry::Target(target) => target::slips(target, facts),
    };
    match policy.asking {
        Asking::InDialog => slips.into_iter().next().map_or(Verdict::GoOn, |slip| Verdict::Ask(slip.question.into())),
        Asking::InLines => slips.into_iter().next().map_or(Verdict::GoOn, Slip::refuse),
        Asking::InShell(Stdin::Person) => ask_once(slips),
        Asking::InShell(Stdin::Terminal | Stdin::Redirected) | Asking::Never => warn(slips),
    }
}

/// Returns the slips, the most urgent first.
fn slips_in_line(line: &str, command: Option<&Command>, facts: &Facts<'_>, policy: Policy) -> Vec<Slip> {
    let mut slips = secrets::in_line(line, command, facts);
    if let Some(command) = command {
        slips.extend(stray::in_line(line, command, facts));
    }
    let mut slips: Vec<Slip> = slips.into_iter().map(|slip| offer_to_send(slip, command, facts)).collect();
    if let Some(command) = command {
        // A script is warned once it has joined, with what only the node knows.
        if policy.is_person_in_chat() {
            slips.extend(rooms::doubtful_join(line, command, facts, policy));
        }
        slips.extend(rooms::failed_switch(command, facts));
        slips.extend(rooms::outdated_room(command, facts));
        slips.extend(rooms::message_of_another_room(facts));
    }
    for slip in &mut slips {
        line.clone_into(&mut slip.question.line);
    }
    slips
}

fn slips_in_text(text: &str, facts: &Facts<'_>) -> Vec<Slip> {
    let mut warnings = secrets::in_text(text, facts);
    warnings.extend(stray::in_text(text, facts));
    warnings.into_iter().map(Slip::in_shell).collect()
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

fn warn(mut slips: Vec<Slip>) -> Verdict {
    if let Some(at) = slips.iter().position(|slip| slip.stops_scripts) {
        return slips.swap_remove(at).refuse();
    }
    let warnings: Vec<String> = slips.into_iter().filter_map(|slip| slip.warning).collect();
    if warnings.is_empty() { Verdict::GoOn } else { Verdict::Warn(warnings) }
}

/// Asks the first question that a shell can ask, after the warnings of all slips.
fn ask_once(slips: Vec<Slip>) -> Verdict {
    let Some(asked) = slips.iter().find(|slip| slip.question.prompt.is_some()) else { return warn(slips) };
    let warnings: Vec<&str> = slips.iter().filter_map(|slip| slip.warning.as_deref()).collect();
    Verdict::Ask(Question { text: warnings.join("; "), ..asked.question.clone() }.into())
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
