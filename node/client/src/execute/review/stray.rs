//! Commands for a private room or a direct message that would be posted as text.

use distchat_node::{Post, RoomName};

use super::{Facts, is_published};
use crate::execute::slash::{self, ParsedLine};
use crate::features::private::PrivateAction;
use crate::model::command::Command;
use crate::model::question::Question;

pub(super) fn in_line(line: &str, command: &Command) -> Option<Question> {
    stray_command(command)
        .or_else(|| garbled_command(line, command))
        .or_else(|| later_command(line, command))
        .or_else(|| later_lines(command))
}

/// Returns the doubt about a text for a room that is sent as it is, although it reads like a private command.
pub(super) fn in_text(text: &str, facts: &Facts<'_>) -> Option<String> {
    let has_command = begins_like_private_command(text.trim_start()) || text.lines().any(is_private_command);
    let is_for_one_person = facts.room.is_some_and(RoomName::is_conversation);
    if !has_command || is_for_one_person {
        return None;
    }
    let audience = facts.audience()?;
    Some(format!("this is not a command, so it would go to {audience}"))
}

/// Asks about a line such as `/dm/bob hi` or `/msg, bob hi`. The parser takes it for a file path, so it would be posted.
fn garbled_command(line: &str, command: &Command) -> Option<Question> {
    let is_text = matches!(command, Command::Post(Post::Text { .. }));
    let text = "This is not a command, and would be posted in the room.\n/msg WHO TEXT writes to one person, and /join \
         p/LABEL goes to a private room.";
    (is_text && begins_like_private_command(line)).then(|| Question::new("not a command", text))
}

fn begins_like_private_command(line: &str) -> bool {
    let split = line.strip_prefix('/').and_then(|rest| rest.split_once(|c: char| !c.is_ascii_alphabetic()));
    let Some((word, _)) = split else { return false };
    ["p", "dm", "msg", "query", "join"].iter().any(|name| name.eq_ignore_ascii_case(word))
}

/// Asks about a command that was read as text, because it follows a space, is in a reply, or lacks its slash.
fn stray_command(command: &Command) -> Option<Question> {
    let text = match command {
        Command::Post(Post::Text { text }) if text.starts_with("join ") => format!("/{text}"),
        Command::Post(Post::Text { text }) if text.starts_with(char::is_whitespace) => text.clone(),
        Command::Post(Post::Reply { text, .. }) => text.clone(),
        _ => return None,
    };
    let PrivateCommand { title, label, meant } = private_command(&text)?;
    let text = "A command has its slash at the very start of a line. This would be posted in the room.";
    Some(Question::new(title, text).answer(label, meant))
}

/// Asks about a private command after the first line of a draft, where it counts as text. Such a draft arises when
/// several lines could not be sent, and the chat puts them back into the input together.
fn later_command(line: &str, command: &Command) -> Option<Question> {
    let title = line.lines().skip(1).find_map(private_command)?.title;
    let fate = match command {
        Command::Private(PrivateAction::Message { to, .. }) => format!("go to {to}"),
        command if is_published(command) => "be posted in the room".to_owned(),
        _ => return None,
    };
    let text = "A command works only at the start of a message.";
    Some(Question::new(title, format!("{text} All these lines would {fate}.\nSend them one at a time.")))
}

/// Asks about a `/msg` of several lines. In a draft of unsent lines, the later ones may be meant for the room.
fn later_lines(command: &Command) -> Option<Question> {
    let Command::Private(PrivateAction::Message { to, text, .. }) = command else { return None };
    if !text.trim().contains('\n') {
        return None;
    }
    let question = Question::new("direct message", format!("All these lines would go to {to}, and none to this room."));
    Some(question.answer(format!("send them all to {to}"), command.clone()))
}

pub(super) fn is_private_command(line: &str) -> bool {
    private_command(line).is_some()
}

/// A command that keeps a text out of the current room, with the words for a question about it.
struct PrivateCommand {
    title: &'static str,
    /// The label of the answer that runs the command.
    label: String,
    meant: Command,
}

fn private_command(line: &str) -> Option<PrivateCommand> {
    let ParsedLine::Command(meant) = slash::read(line.trim_start().to_owned()) else { return None };
    let (title, label) = match &meant {
        Command::Private(PrivateAction::Message { .. }) => ("direct message", "send it as a direct message".to_owned()),
        Command::Join(room) if room.is_alias() => ("another room", format!("go to {room}")),
        _ => return None,
    };
    Some(PrivateCommand { title, label, meant })
}
