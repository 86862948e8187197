//! `/msg lab two hi` may be meant for `lab` or for `lab two`, and `/invite bob smith` for one person or for two.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use distchat_node::{AuthorId, Code, Person, RoomName};

use super::Question;
use crate::features::private::PrivateAction;
use crate::features::private::invitees::{self, Invitees};
use crate::features::private::report::person;
use crate::features::team::groups::{self, GroupMessage};
use crate::features::team::report::names;
use crate::model::command::Command;
use crate::rpc::{Client, Problem};

/// In how many rooms names are looked for. There may be thousands, and each has to be loaded for that.
const SEARCHED_ROOMS: usize = 32;
const PREVIEW_CHARS: usize = 40;
const SEARCHED_MEMBERS: usize = 1_000;
/// A name has at most 32 characters, and so at most this many words.
const MAX_NAME_WORDS: usize = 16;

/// Returns the question who is meant, if a name goes on into the text of a direct message.
pub async fn check(node: &Client, current: Option<&RoomName>, to: &RoomName, text: &str) -> Option<Question> {
    let people = people(node, current).await;
    let first = to.label();
    let mut question = Question::new("direct message", "");
    let mut meanings = Vec::new();
    let mut name = first.to_owned();
    let mut rest = text;
    let mut has_longer_name = false;
    // Each round offers the people called `name`, and then moves one word from the text to the name.
    for _ in 0..MAX_NAME_WORDS {
        for (author, shown) in people.get(&name).into_iter().flatten() {
            let to = RoomName::direct(&author.to_string()).ok()?;
            let who = format!("{shown} ({})", author.short());
            question = match rest {
                "" => question.answer(format!("open your direct messages with {who}"), Command::Join(to)),
                text => {
                    let start: String = text.chars().take(PREVIEW_CHARS).collect();
                    let message = PrivateAction::Message { to, is_marked: false, text: text.to_owned() };
                    question.answer(format!("to {who}: {start}"), Command::Private(message))
                }
            };
            meanings.push(who);
            has_longer_name |= name != first;
        }
        let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        if word.is_empty() {
            break;
        }
        name = format!("{name}-{}", word.trim_end_matches([':', ',']).to_lowercase());
        rest = after.trim_start();
    }
    question.text =
        format!("This may be meant for {}. A key in place of the name leaves no doubt.", meanings.join(" or "));
    // If only the first word is a name, there is no doubt.
    has_longer_name.then(|| question.holding(format!("/msg {first} {text}")))
}

/// Fails if the last name of a group goes on into the text, as in `/msg bo,ana lopez hi`.
pub(crate) async fn check_last_name(
    node: &Client,
    current: Option<&RoomName>,
    message: &GroupMessage,
) -> Result<(), Problem> {
    let Some(last) = message.names.last().and_then(|name| RoomName::direct(name).ok()) else { return Ok(()) };
    match check(node, current, &last, &message.text).await {
        Some(doubt) => Err(Problem::new(Code::AmbiguousPerson, format!("{} Nothing was sent.", doubt.text))),
        None => Ok(()),
    }
}

/// Asks whether a text is for those whom the first word names, or begins with the further names of this group.
pub(crate) async fn about_group(
    node: &Client,
    first: &str,
    text: &str,
    group: &GroupMessage,
) -> Result<Question, Problem> {
    let fewer = groups::colleagues(node, &groups::split(first)).await?;
    let ask = |doubt: String| Question::new("who gets this?", doubt).holding(format!("/msg {first} {text}"));
    let everybody = match groups::colleagues(node, &group.names).await {
        Ok(everybody) => everybody,
        Err(problem) if problem.code == Code::UnknownPerson => {
            let who = names(&fewer);
            let doubt =
                format!("What follows the comma is no list of colleagues. Leave the comma out to write to {who}.");
            return offer_message(ask(doubt), &fewer, text);
        }
        Err(problem) => return Err(problem),
    };
    let doubt = format!(
        "This may be for {} alone, or for a group.\n`/msg {}` without a text opens the group, and `/msg {}` the other.",
        names(&fewer),
        group.names.join(","),
        first.trim_end_matches(',')
    );
    let question = offer_message(ask(doubt), &fewer, text)?;
    offer_message(question, &everybody, &group.text)
}

/// Adds the answer that writes to these people. It names them by their keys.
fn offer_message(question: Question, readers: &[Person], text: &str) -> Result<Question, Problem> {
    let who = names(readers);
    let with: Vec<String> = readers.iter().map(|reader| reader.author.to_string()).collect();
    if text.is_empty() {
        return Ok(question.answer(format!("open the group message with {who}"), Command::OpenGroup(with)));
    }
    let start: String = text.chars().take(PREVIEW_CHARS).collect();
    let text = text.to_owned();
    let command = if let [only] = &with[..] {
        let to = RoomName::direct(only).map_err(|error| Problem::new(Code::BadRoom, error.to_string()))?;
        Command::Private(PrivateAction::Message { to, is_marked: false, text })
    } else {
        Command::MessageGroup { with, text }
    };
    Ok(question.answer(format!("to {who}: {start}"), command))
}

/// Returns the question whether the words after `/invite` are several people, if that is in doubt.
pub(crate) async fn check_invitees(node: &Client, room: &RoomName, text: &str) -> Option<Question> {
    let people = invitees::in_doubt(node, text).await?;
    let keys = people.iter().map(|person| person.author.to_string()).collect();
    let label = format!("invite {}", people.iter().map(person).collect::<Vec<_>>().join(" and "));
    let doubt = format!(
        "Nobody is known as {text}, but each word is a name. Whoever is invited can read all of {room}, for good.\n\
         Commas between the names leave no doubt."
    );
    let invite = Command::Private(PrivateAction::Invite(Some(Invitees::Listed(keys))));
    Some(Question::new("invite", doubt).answer(label, invite).holding(format!("/invite {text}")))
}

/// Maps each name as `/msg` takes it, such as `ana-lopez`, to the people who have it, with their names as shown.
///
/// Rooms that cannot be read now are skipped.
pub async fn people(node: &Client, current: Option<&RoomName>) -> BTreeMap<String, BTreeMap<AuthorId, String>> {
    let mut rooms = node.rooms();
    rooms.retain(|info| !info.name.is_conversation());
    // The current room comes first, and then those with the most peers.
    rooms.sort_by_key(|info| Reverse((Some(&info.name) == current, info.peers)));
    let mut people = BTreeMap::<_, BTreeMap<_, _>>::new();
    for room in rooms.iter().take(SEARCHED_ROOMS).filter_map(|info| node.room(&info.name)) {
        for member in room.members(SEARCHED_MEMBERS).await.unwrap_or_default().into_iter().filter(|member| !member.own)
        {
            let name = member.nick.split_whitespace().collect::<Vec<_>>().join("-").to_lowercase();
            people.entry(name).or_default().insert(member.author, member.nick);
        }
    }
    for contact in node.contacts().await.unwrap_or_default() {
        let name = contact.room.label();
        people.entry(name.to_owned()).or_default().entry(contact.author).or_insert_with(|| name.to_owned());
    }
    people
}
