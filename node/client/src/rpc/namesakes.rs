//! Words the refusal of a name that fits several people. A [`Problem`] carries only text, so for the node's own
//! refusals this happens on its side of the socket.

use distchat_node::{Acquaintance, Code, Node, PrivateError};

use super::Problem;
use crate::base::clock::Clock;
use crate::base::escape::visible;

/// How many people a refusal describes.
pub(crate) const MAX_DESCRIBED: usize = 8;

/// Passes on the result of a lookup. If the name was ambiguous, the problem describes the people.
pub(super) async fn described<T>(node: &Node, found: Result<T, PrivateError>) -> Result<T, Problem> {
    match found {
        Err(PrivateError::Ambiguous { who, mut authors }) => {
            let total = authors.len();
            authors.truncate(MAX_DESCRIBED);
            let known = node.acquaintances(&authors).await?;
            Err(refusal(&who, &known, total))
        }
        other => other.map_err(Problem::from),
    }
}

/// Returns the refusal of a name that fits `total` people, of whom these are the first.
pub(crate) fn refusal(who: &str, first: &[Acquaintance], total: usize) -> Problem {
    let mut clauses: Vec<String> = first.iter().map(describe).collect();
    if total > first.len() {
        clauses.push(format!("and {} more", total - first.len()));
    }
    let list = clauses.join("; ");
    let is_in_doubt = first.iter().any(|known| known.person.nick.is_none() && is_member_or_invited(known));
    let verb = if is_in_doubt { "may be" } else { "is" };
    let message = format!("there {verb} more than one {who}: {list}. Use the key in brackets instead of the name");
    Problem::new(Code::AmbiguousPerson, message)
}

fn is_member_or_invited(known: &Acquaintance) -> bool {
    !known.teams.is_empty() || !known.invited_to.is_empty()
}

fn describe(known: &Acquaintance) -> String {
    let mut facts = Vec::new();
    if !known.former_teams.is_empty() {
        facts.push(departure(known));
    }
    if !known.invited_to.is_empty() {
        facts.push(format!("is invited to {}", known.invited_to.join(", ")));
    }
    if !known.teams.is_empty() {
        facts.push(format!("is a member of {}", known.teams.join(", ")));
        facts.extend(known.joined_ms.map(|time| format!("joined on {}", Clock::local().date_time(time))));
    } else if let Some(room) = known.rooms.first() {
        facts.push(format!("is in the room {room}"));
    }
    if let Some(conversation) = &known.conversation {
        facts.push(format!("is {conversation} in your direct messages"));
    }
    if facts.is_empty() {
        facts.push("is in none of your teams".to_owned());
    }
    let name = known.person.nick.as_deref().unwrap_or("somebody whose name is not known yet");
    format!("{} ({}) {}", visible(name), known.person.author.short(), facts.join(" and "))
}

/// Returns words such as "has left the team acme".
pub(crate) fn departure(known: &Acquaintance) -> String {
    let noun = if known.former_teams.len() == 1 { "team" } else { "teams" };
    format!("has left the {noun} {}", known.former_teams.join(", "))
}
