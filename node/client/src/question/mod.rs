//! Questions to the user, before something is done that cannot be taken back.

pub mod addressee;
pub mod alert;
pub mod moving;
pub mod room_name;
pub mod switch;
pub mod typed;

use distchat_node::{RoomName, RoomRef};

use super::rpc::Client;
use super::slash::Command;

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
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer {
    /// Not yet escaped.
    pub label: String,
    /// It runs in the room that the question was about.
    pub command: Command,
    /// Whether the user gets back the line that was held back.
    pub keeps_line: bool,
}

impl Question {
    pub fn new(title: &'static str, text: impl Into<String>) -> Self {
        Self { title, text: text.into(), answers: Vec::new(), line: String::new(), room: None }
    }

    pub fn answer(mut self, label: impl Into<String>, command: Command) -> Self {
        self.answers.push(Answer { label: label.into(), command, keeps_line: false });
        self
    }

    /// Adds an answer that is to be done before the line, which the user can then enter again.
    pub(crate) fn answer_first(mut self, label: impl Into<String>, command: Command) -> Self {
        self.answers.push(Answer { label: label.into(), command, keeps_line: true });
        self
    }

    pub fn holding(self, line: impl Into<String>) -> Self {
        Self { line: line.into(), ..self }
    }

    pub fn about(self, room: &RoomName) -> Self {
        Self { room: Some(room.clone()), ..self }
    }
}

/// Returns a person's line as they mean it, where that needs no question: a room's name as other chats write it, or a private
/// command behind a space. `known` are the rooms that they can see.
pub fn as_meant(line: &str, known: &[RoomName]) -> String {
    let is_command = !line.contains('\n') && typed::is_private_command(line);
    let line = if is_command { line.trim_start() } else { line };
    room_name::meant(line, known).unwrap_or_else(|| line.to_owned())
}

/// Returns the question about a line, if it needs one. `command` is what the line would do, unless it is invalid.
pub async fn about_line(
    node: &Client,
    line: &str,
    command: Option<&Command>,
    room: Option<&RoomName>,
) -> Option<Question> {
    let open = || Vec::from_iter(node.rooms().into_iter().map(|info| info.name));
    if let Some(question) = typed::check(line, command, room) {
        return Some(question);
    }
    let command = command?;
    if matches!(command, Command::Join(_)) {
        return switch::check_join(line, command, &open());
    }
    let room = room.filter(|room| room.is_private())?;
    alert::of_moves(node).await.iter().find_map(|alert| alert.check(line, command, room))
}

/// Names a room, and says who can read it.
pub fn audience(room: &RoomName) -> String {
    match room.to_ref() {
        RoomRef::Public(_) => format!("{room}, which is open to this network"),
        RoomRef::Private(_) if room.team().is_some() => format!("{room}, which the whole team can read"),
        RoomRef::Private(_) | RoomRef::Secret => format!("{room}, which all who are ever invited can read"),
        // An older release may have given this alias to a contact.
        RoomRef::Direct(_) if room.is_notes() => room.to_string(),
        RoomRef::Direct(_) => format!("{room}, which the two of you can read"),
    }
}
