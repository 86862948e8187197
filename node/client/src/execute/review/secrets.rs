//! Secrets that a user hardly means to post: an invitation, a relay's address, and a link code.

use distchat_node::LinkCode;

use super::{Facts, Slip, is_published};
use crate::features::private::via::invitation;
use crate::features::private::{PrivateAction, secret};
use crate::model::command::Command;
use crate::model::question::Question;

const LINK_CODE_WARNING: &str = "this text has the code that links a device, with which its readers can ask to be linked as you; it is for `distchat link`";

pub(super) fn in_line(line: &str, command: Option<&Command>, facts: &Facts<'_>) -> Vec<Slip> {
    let would_publish = command.is_some_and(is_published);
    let is_direct_message = matches!(command, Some(Command::Private(PrivateAction::Message { .. })));
    // The warning of a secret that goes to the room.
    let warning = |secret: &str, advice: &str| {
        let audience = facts.audience().filter(|_| would_publish)?;
        Some(format!("this message has {secret} in it, and goes to {audience}; {advice}"))
    };

    let mut slips = Vec::new();
    if let Some(question) = about_invitation(line, command) {
        slips.push(Slip::new(question).warning(warning("an invitation", "`/accept` joins with an invitation")));
    } else if would_publish && secret::has_relay_address(line) {
        let text = "This is a relay's secret address. Whoever has it can use that relay, and fill its storage.\n/via ADDRESS \
             gives it to a private room, and /msg WHO TEXT to one person.";
        let question = Question::new("relay's address", text);
        slips.push(Slip::new(question).warning(warning("a relay's address", "`/via` sets one")));
    }
    if (would_publish || is_direct_message) && LinkCode::find(line).is_some() {
        let text = "This is the code that links a device. Whoever has it can ask to be linked as you.\nGive it to `distchat \
             link` on the new device.";
        slips.push(Slip::new(Question::new("link code", text)).warning(Some(LINK_CODE_WARNING.to_owned())));
    }
    slips
}

/// Returns the warnings about a text for the room that the user has named.
pub(super) fn in_text(text: &str, facts: &Facts<'_>) -> Vec<String> {
    let mut warnings = Vec::new();
    // As with `/msg`, whoever names one person has said where an invitation or an address is to go.
    if let Some(room) = facts.room.filter(|room| !room.is_conversation()) {
        if secret::has_invitation(text) {
            let hint = match invitation::to_team(text) {
                Ok(Some(_)) => "`team cancel TEAM INVITATION` cancels it",
                _ => "`invite ROOM WHO` sends one to one person",
            };
            warnings.push(format!("this text has an invitation, which everybody who reads {room} can use; {hint}"));
        } else if secret::has_relay_address(text) {
            warnings.push(format!("this text has a relay's address, which everybody who reads {room} can use"));
        }
    }
    if LinkCode::find(text).is_some() {
        warnings.push(LINK_CODE_WARNING.to_owned());
    }
    warnings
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
