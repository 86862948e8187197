//! Secrets that a user hardly means to post: an invitation, a relay's address, and a link code.

use distchat_node::LinkCode;

use super::{Facts, Slip, is_published};
use crate::features::private::via::invitation;
use crate::features::private::{PrivateAction, secret};
use crate::model::command::Command;
use crate::model::question::Question;

/// Returns the questions about a person's line.
pub(super) fn in_line(line: &str, command: Option<&Command>) -> Vec<Slip> {
    let would_publish = command.is_some_and(is_published);
    let mut slips = Vec::new();
    if let Some(question) = about_invitation(line, command) {
        slips.push(Slip::new(question));
    } else if would_publish && secret::has_relay_address(line) {
        let text = "This is a relay's secret address. Whoever has it can use that relay, and fill its storage.\n/via ADDRESS \
             gives it to a private room, and /msg WHO TEXT to one person.";
        slips.push(Slip::new(Question::new("relay's address", text)));
    }
    if (would_publish || command.is_some_and(is_direct_message)) && LinkCode::find(line).is_some() {
        let text = "This is the code that links a device. Whoever has it can ask to be linked as you.\nGive it to `distchat \
             link` on the new device.";
        slips.push(Slip::new(Question::new("link code", text)));
    }
    slips
}

/// A script's line has the doubts of a text that a script sends by a command.
pub(super) fn in_scripts_line(line: &str, command: Option<&Command>, facts: &Facts<'_>) -> Vec<Slip> {
    let doubts = match command {
        Some(command) if is_published(command) => in_text(line, facts),
        Some(command) if is_direct_message(command) => Vec::from_iter(about_link_code(line)),
        _ => Vec::new(),
    };
    doubts.iter().map(|doubt| Slip::in_shell(doubt)).collect()
}

fn is_direct_message(command: &Command) -> bool {
    matches!(command, Command::Private(PrivateAction::Message { .. }))
}

fn about_link_code(text: &str) -> Option<String> {
    let doubt = "this text has the code that links a device, with which its readers can ask to be linked as you; it is for \
        `distchat link`";
    LinkCode::find(text).map(|_| doubt.to_owned())
}

/// Returns the doubts about a text for the room that the user has named.
pub(super) fn in_text(text: &str, facts: &Facts<'_>) -> Vec<String> {
    let mut doubts = Vec::new();
    // As with `/msg`, whoever names one person has said where an invitation or an address is to go.
    if let Some(room) = facts.room.filter(|room| !room.is_conversation()) {
        if secret::has_invitation(text) {
            let hint = match invitation::to_team(text) {
                Ok(Some(_)) => "`team invite TEAM WHO` sends one to one person",
                _ => "`invite ROOM WHO` sends one to one person",
            };
            doubts.push(format!("this text has an invitation, which everybody who reads {room} can use; {hint}"));
        } else if secret::has_relay_address(text) {
            doubts.push(format!("this text has a relay's address, which everybody who reads {room} can use"));
        }
    }
    doubts.extend(about_link_code(text));
    doubts
}

fn about_invitation(line: &str, command: Option<&Command>) -> Option<Question> {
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
    // The whole line, since a relay may follow the secret.
    let accept = || Command::Private(PrivateAction::Accept(Some(line.to_owned().into())));
    if let Ok(Some(invitation)) = invitation::to_team(line) {
        let team = invitation.label;
        let text =
            format!("This is an invitation to the team {team}. The first person who uses it can read its open rooms.");
        return Some(Question::new("invitation", text).answer(format!("accept it, and join {team}"), accept()));
    }
    let found = secret::find(line);
    let looks_like_invitation = found.is_some();
    let Some(room) = found.and_then(|found| found.room) else {
        // A command that publishes nothing has its own error for a damaged invitation.
        let would_leak = command.is_some_and(is_published) && (looks_like_invitation || secret::has_digits(line));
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
    Some(Question::new("invitation", text).answer(format!("accept it, and join {room}"), accept()))
}
