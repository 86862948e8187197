//! The question before a person writes to somebody who has replaced their key.

use distchat_node::{AuthorId, Retirement, RoomName};

use super::{Consent, Question};
use crate::features::private::people;
use crate::features::private::report::offers;
use crate::model::command::{Agreed, Command};
use crate::model::policy::Policy;
use crate::rpc::Client;

/// Returns the question if `to` names a retired key. After a yes, the name means the new key, and `command` is carried out.
pub(crate) async fn before(node: &Client, policy: Policy, to: &RoomName, command: Command) -> Option<Question> {
    if !policy.is_person() || !policy.takes_answers() || !to.is_conversation() {
        return None;
    }
    let name = to.label();
    let Retirement { offered, .. } = retirement_of(node, name).await?;
    // A shell knows only yes and no, so it cannot choose among rivals.
    if offered.len() > 1 && !policy.has_dialogs() {
        return None;
    }
    let prompt = format!("has {name} told you that it is theirs?");
    let question = Question::yes_or_no(prompt, Consent::Withheld { fallback: "nothing is sent" });
    let question = question.unchanged("nothing was sent").without_yes_flag();
    let text = format!("{name} has replaced their key, and the old one gets no more messages. {}.", offers(&offered));
    let mut question = Question { title: TITLE, text, ..question };
    for key in offered {
        let agreed = Agreed::NewKey { name: name.to_owned(), key, then: command.clone().into() };
        question = question.answer(answer_label(name, key), Command::Agreed(agreed));
    }
    Some(question)
}

pub(super) const TITLE: &str = "replaced key";

pub(super) fn answer_label(name: &str, key: AuthorId) -> String {
    format!("use the new key: {name} has told me that {} is theirs", key.short())
}

/// Finds the retired key that a plain name is bound to. An unbound name counts if it was that of exactly one retired key.
async fn retirement_of(node: &Client, name: &str) -> Option<Retirement> {
    let mut retirements = node.retirements().await.ok()?;
    if retirements.is_empty() {
        return None;
    }
    let authors = retirements.iter().map(|retirement| retirement.author).collect();
    let mut called = node.acquaintances(authors).await.ok()?;
    called.retain(|known| people::goes_by(known.person.nick.as_deref(), name));
    if let Ok(contact) = node.find_contact(name.to_owned()).await {
        called.retain(|known| known.person.author == contact.author);
    }
    let [known] = &called[..] else { return None };
    retirements.retain(|retirement| retirement.author == known.person.author);
    retirements.pop()
}
