//! Questions that only the page asks. In a terminal, the user gets a report instead, and answers with another command.

use distchat_node::{Contact, RelayProposal, Trust};

use super::Question;
use crate::features::devices;
use crate::features::private::PrivateAction;
use crate::features::private::via::{Via, report};
use crate::model::command::Command;

/// Asks whether a contact has the same safety code.
pub(crate) fn codes(contact: &Contact, code: &str) -> Question {
    let name = contact.room.label();
    let key = contact.author;
    let text = format!("Meet or call {name} ({}), and compare this code with their screen:\n{code}", key.short());
    let verdict = |trust| Command::Private(PrivateAction::Verify(key.to_string(), Some(trust)));
    Question::new("verify", text)
        .answer("The codes match", verdict(Trust::Verified))
        .answer("The codes differ", verdict(Trust::Mismatch))
}

/// Asks whether a device gets the user's key.
pub(crate) fn link(name: &str, host: &str) -> Question {
    let refuse = Command::Device(devices::DeviceAction::Answer(false));
    let allow = Command::Device(devices::DeviceAction::Answer(true));
    Question::new("new device", devices::report::asking(name, host))
        .answer("Refuse", refuse)
        .answer(format!("Link {name}"), allow)
}

/// Asks whether to follow a member to another relay.
pub(crate) fn relay(proposal: &RelayProposal) -> Question {
    let text = format!("{}.\n{}.", report::proposed(proposal), report::consequence(proposal));
    let answer = |yes| Command::Private(PrivateAction::Via(Some(proposal.room.clone()), Via::Answer { yes, id: None }));
    // The page chooses an answer by its label. With the relay in the label, a click cannot agree to one that is proposed later.
    let follow = format!("Use {}", proposal.relay.as_deref().unwrap_or("no relay"));
    Question::new("relay", text).answer(follow, answer(true)).answer("Change nothing", answer(false))
}
