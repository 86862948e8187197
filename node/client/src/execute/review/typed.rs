//! Lines that a user hardly means to post: an invitation, a relay's address, a link code, and a misread private command.

use distchat_node::{LinkCode, Post, RoomName};

use crate::base::room_kind::RoomKind;
use crate::execute::slash::{self, ParsedLine};
use crate::features::private::{PrivateAction, secret};
use crate::model::command::Command;
use crate::model::question::Question;

/// Returns the question about a line, if it needs one. `command` is what the line would do, unless it is invalid.
pub fn check(line: &str, command: Option<&Command>, room: Option<&RoomName>) -> Option<Question> {
    let question = invitation(line, command)
        .or_else(|| relay_address(line, command?))
        .or_else(|| link_code(line, command?))
        .or_else(|| stray_command(command?))
        .or_else(|| garbled_command(line, command?))
        .or_else(|| later_command(line, command?))
        .or_else(|| later_lines(command?))?;
    Some(match (command, room) {
        (Some(command), Some(room)) if is_published(command) => question
            .answer(format!("send it anyway, to {}", RoomKind::of(room).audience(room)), command.clone())
            .holding(line),
        _ => question.holding(line),
    })
}

/// Returns the warning for a script, whose line takes effect.
pub fn warning(line: &str, command: &Command, room: &RoomName) -> Option<String> {
    if stray_command(command).or_else(|| garbled_command(line, command)).is_some() {
        return Some(format!("this is not a command, so it goes to {}", RoomKind::of(room).audience(room)));
    }
    let has_invitation = secret::find(line).is_some();
    if relay_address(line, command).is_some() && !has_invitation {
        return Some(format!(
            "this message has a relay's address in it, and goes to {}; `/via` sets one",
            RoomKind::of(room).audience(room)
        ));
    }
    if !has_invitation || !is_published(command) {
        return None;
    }
    Some(format!(
        "this message has an invitation in it, and goes to {}; `/accept` joins with an invitation",
        RoomKind::of(room).audience(room)
    ))
}

fn is_published(command: &Command) -> bool {
    matches!(command, Command::Post(_) | Command::File(_) | Command::Nick(_))
}

fn invitation(line: &str, command: Option<&Command>) -> Option<Question> {
    // With these commands, the user has said where the secret is to go.
    if let Some(
        Command::Private(PrivateAction::Accept(_) | PrivateAction::Message { .. } | PrivateAction::Via(..))
        | Command::Team(_)
        | Command::Search(_)
        | Command::Leave(_),
    ) = command
    {
        return None;
    }
    if let Ok(Some(invitation)) = crate::features::private::via::invitation::to_team(line) {
        let team = invitation.label;
        let text =
            format!("This is an invitation to the team {team}. The first person who uses it can read its open rooms.");
        let accept = Command::Private(PrivateAction::Accept(Some(line.to_owned().into())));
        return Some(Question::new("invitation", text).answer(format!("accept it, and join {team}"), accept));
    }
    let would_publish = command.is_some_and(is_published);
    let found = secret::find(line);
    let looks_like_invitation = found.is_some();
    let Some(room) = found.and_then(|found| found.room) else {
        // A command that publishes nothing has its own error for a damaged invitation.
        let would_leak = would_publish && (looks_like_invitation || secret::has_digits(line));
        if !would_leak {
            return None;
        }
        let text = "This looks like a part of an invitation, or one with a typo. Whoever repairs it can read its room.";
        return Some(Question::new("invitation", format!("{text}\nTo join, copy it again, and give it to /accept.")));
    };
    let text = format!(
        "This is the invitation to {room}. Whoever has it can read all of that room, for good.\n/accept joins that \
         room, and /invite WHO gives it to one person."
    );
    // The whole line, since a relay may follow the secret.
    let accept = Command::Private(PrivateAction::Accept(Some(line.to_owned().into())));
    Some(Question::new("invitation", text).answer(format!("accept it, and join {room}"), accept))
}

fn relay_address(line: &str, command: &Command) -> Option<Question> {
    let text = "This is a relay's secret address. Whoever has it can use that relay, and fill its storage.\n/via ADDRESS \
         gives it to a private room, and /msg WHO TEXT to one person.";
    (is_published(command) && secret::has_relay_address(line)).then(|| Question::new("relay's address", text))
}

fn link_code(line: &str, command: &Command) -> Option<Question> {
    let is_sent = is_published(command) || matches!(command, Command::Private(PrivateAction::Message { .. }));
    let text = "This is the code that links a device. Whoever has it can ask to be linked as you.\nGive it to `distchat \
         link` on the new device.";
    (is_sent && LinkCode::find(line).is_some()).then(|| Question::new("link code", text))
}

/// Asks about a line such as `/dm/bob hi` or `/msg, bob hi`. The parser takes it for a file path, so it would be posted.
fn garbled_command(line: &str, command: &Command) -> Option<Question> {
    let (word, _) = line.strip_prefix('/')?.split_once(|c: char| !c.is_ascii_alphabetic())?;
    let is_private = ["p", "dm", "msg", "query", "join"].iter().any(|name| name.eq_ignore_ascii_case(word));
    let text = "This is not a command, and would be posted in the room.\n/msg WHO TEXT writes to one person, and /join \
         p/LABEL goes to a private room.";
    (is_private && matches!(command, Command::Post(Post::Text { .. }))).then(|| Question::new("not a command", text))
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
