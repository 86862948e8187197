//! The questions before a former colleague is invited or written to, and the alert while one can read a room.

use distchat_node::{AuthorId, Person, RoomName};

use super::alert::Alert;
use super::{Answer, Consent, Question};
use crate::features::private::invitees::Invitee;
use crate::features::private::report::person;
use crate::features::private::{PrivateAction, former, people};
use crate::features::team::report::name;
use crate::model::command::Command;
use crate::model::policy::{Asking, Policy, Stdin};
use crate::rpc::Client;
use crate::rpc::namesakes::departure;

const TITLE: &str = "former colleague";

/// Asks a person who invites a former colleague by name: they may mean a newcomer whom this profile does not know yet.
///
/// `invite` makes the command that invites these keys.
pub(crate) async fn before_inviting(
    node: &Client,
    policy: Policy,
    invitees: &[Invitee],
    invite: impl FnOnce(Vec<String>) -> Command,
) -> Option<Question> {
    let has_person = policy.asks_in_doubt() || policy.asking == Asking::InShell(Stdin::Person);
    if !has_person {
        return None;
    }
    let by_name: Vec<AuthorId> =
        invitees.iter().filter(|invitee| !people::is_exact(&invitee.name)).map(|invitee| invitee.author).collect();
    let departed = former::among(node, &by_name).await;
    if departed.is_empty() {
        return None;
    }
    let facts = former::notices(&departed, None);
    let text = format!(
        "{}. Whoever is invited can read the whole history.\nA key instead of the name leaves no doubt.",
        facts.join("; ")
    );
    let keys = invitees.iter().map(|invitee| invitee.author.to_string()).collect();
    let consent = Consent::Withheld { fallback: "nobody is invited" };
    let question =
        Question::yes_or_no("invite them anyway?", consent).unchanged("nobody was invited").without_yes_flag();
    let question = Question { title: TITLE, text, ..question };
    Some(question.answer("invite them anyway", invite(keys)))
}

/// Returns the question about a `/msg`, if its name leads to a former colleague and may mean somebody else.
pub(crate) async fn before_message(node: &Client, to: &RoomName, text: &str) -> Option<Question> {
    let (addressee, doubt) = doubtful_addressee(node, to).await?;
    let by_key = RoomName::direct(&addressee.author.to_string()).ok()?;
    let message = PrivateAction::Message { to: by_key, is_marked: false, text: text.to_owned() };
    let question = Question::new(TITLE, doubt).answer("send it to the one who has left", Command::Private(message));
    Some(question.holding(format!("/msg {} {text}", to.label())))
}

/// Returns the former colleague whom a name leads to, and a text about the others whom it may mean.
pub(crate) async fn doubtful_addressee(node: &Client, to: &RoomName) -> Option<(Person, String)> {
    if !to.is_conversation() || people::is_exact(to.label()) {
        return None;
    }
    let known = former::list(node, Some(to)).await.pop()?;
    // A name is in doubt whenever an invitation would refuse it.
    let refusal = node.find_person(to.label().to_owned()).await.err()?;
    if refusal.code != "ambiguous-person" {
        return None;
    }
    let text = format!("This would go to {}, but {}.", person(&known.person), refusal.message);
    Some((known.person, text))
}

/// Returns the alert of a conversation or private room that former colleagues can read.
pub(super) async fn alert(node: &Client, room: &RoomName) -> Option<Alert> {
    let readers = former::list(node, Some(room)).await;
    let summary = match &readers[..] {
        [] => return None,
        [known] => format!("{} {}, but can still read this", name(&known.person), departure(known)),
        several => format!("{} people who have left your team can still read this", several.len()),
    };
    let lines: Vec<String> = readers.iter().map(|known| format!("{}.", former::notice(known, Some(room)))).collect();
    let mut alert = Alert::notice(TITLE, room, summary, lines.join("\n"));
    if room.is_conversation() {
        alert.hint = "mind what you write";
        return Some(alert);
    }
    alert.hint = "/remove them";
    for known in &readers {
        let label = format!("move to a new room without {}", person(&known.person));
        let remove = PrivateAction::Remove { who: vec![known.person.author.to_string()], yes: false };
        alert.answers.push(Answer::to_alert(label, remove.into()));
    }
    Some(alert)
}
