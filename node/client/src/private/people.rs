//! Turns a typed name into a person. Each command gives a [`Scope`]: the people whom it can mean.
//!
//! In every scope, `dm/NAME` is the person of that conversation, a key wins over a name, and a name that fits several
//! people is refused with a description of each.

use std::collections::BTreeSet;

use distchat_node::{Acquaintance, AuthorId, Contact, HeldPeer, Member, Person, PrivateError};

use super::report::person;
use super::{former, is_key};
use crate::clock::Clock;
use crate::rpc::{Client, Problem};

const AMBIGUOUS: &str = "ambiguous-person";
/// How many people a refusal describes.
const MAX_DESCRIBED: usize = 8;

#[derive(Clone, Copy)]
pub(crate) enum Scope<'a> {
    /// Whoever can be invited: see [`distchat_node::Node::people_called`].
    Known,
    /// The members of the team with this name.
    Team(&'a str),
    Room(&'a [Member]),
    /// Those who wait for the user's approval.
    Held(&'a [HeldPeer]),
}

/// Returns the person in a scope whom the user means, or `None` if nobody fits.
pub(crate) async fn resolve(node: &Client, scope: Scope<'_>, who: &str) -> Result<Option<AuthorId>, Problem> {
    let wanted = with_key_for_conversation(node, who).await;
    let fitting = match scope {
        Scope::Known => known_as(node, &wanted).await?,
        Scope::Team(team) => {
            let members = node.team(team.to_owned()).await?.members;
            matching(members.iter().map(|member| (member.person.author, member.person.nick.as_deref())), &wanted)
        }
        Scope::Room(members) => {
            matching(members.iter().map(|member| (member.author, Some(member.nick.as_str()))), &wanted)
        }
        Scope::Held(peers) => {
            matching(peers.iter().map(|peer| (peer.person.author, peer.person.nick.as_deref())), &wanted)
        }
    };
    if fitting.len() > 1 {
        return Err(ambiguous(node, who, fitting).await);
    }
    Ok(fitting.first().copied())
}

/// Fails if a name fits several people, with a description of each.
async fn refuse_ambiguous(node: &Client, scope: Scope<'_>, who: &str) -> Result<(), Problem> {
    resolve(node, scope, who).await.map(drop)
}

/// Finds somebody who is to get access to a room or a team. This adds no contact.
pub(crate) async fn invitee(node: &Client, who: &str) -> Result<Person, Problem> {
    refuse_ambiguous(node, Scope::Known, who).await?;
    // The lookup itself is the node's, because it also takes keys, and says why somebody cannot be invited.
    node.find_person(who.to_owned()).await
}

/// Finds somebody to write to, and makes a contact of them. A contact's name goes on meaning that contact, even if
/// somebody else takes the same name.
pub(crate) async fn contact(node: &Client, who: &str) -> Result<Contact, Problem> {
    let found = node.contact(who.to_owned()).await;
    with_descriptions(node, Scope::Known, who, found).await
}

/// Finds a member of a team, also by the name under which they have joined.
pub(crate) async fn team_member(node: &Client, team: &str, who: &str) -> Result<Person, Problem> {
    let wanted = with_key_for_conversation(node, who).await;
    let found = node.team_member(team.to_owned(), wanted).await;
    with_descriptions(node, Scope::Team(team), who, found).await
}

/// Replaces the node's refusal of an ambiguous name, which has only keys, by one that describes the people.
async fn with_descriptions<T>(
    node: &Client,
    scope: Scope<'_>,
    who: &str,
    found: Result<T, Problem>,
) -> Result<T, Problem> {
    let is_ambiguous = matches!(&found, Err(problem) if problem.code == AMBIGUOUS);
    if is_ambiguous {
        refuse_ambiguous(node, scope, who).await?;
    }
    found
}

/// Returns everybody whom a name may mean in an invitation.
async fn known_as(node: &Client, who: &str) -> Result<Vec<AuthorId>, Problem> {
    match node.people_called(who.to_owned()).await {
        Err(problem) if problem.code == "node-too-old" => known_on_older_node(node, who).await,
        answer => answer,
    }
}

/// Returns the person whom an older node finds, and the members of the user's teams who have the same name.
///
/// This only serves to detect an ambiguous name. Where it cannot find one, the list may be empty.
async fn known_on_older_node(node: &Client, who: &str) -> Result<Vec<AuthorId>, Problem> {
    if is_exact(who) || !node.capabilities().teams {
        return Ok(Vec::new());
    }
    // An error is left to `invitee`, which repeats this lookup.
    let Ok(found) = node.find_person(who.to_owned()).await else { return Ok(Vec::new()) };
    let mut authors = vec![found.author];
    for member in node.teams().await?.into_iter().flat_map(|team| team.members) {
        let is_namesake = !member.own && goes_by(member.person.nick.as_deref(), who);
        if is_namesake && !authors.contains(&member.person.author) {
            authors.push(member.person.author);
        }
    }
    Ok(authors)
}

/// Replaces `dm/NAME` by the key of that conversation, if there is one.
async fn with_key_for_conversation(node: &Client, who: &str) -> String {
    if names_conversation(who)
        && let Ok(contact) = node.find_contact(who.to_owned()).await
    {
        return contact.author.to_string();
    }
    who.to_owned()
}

/// Returns the people whose key begins with these digits, or else those with this name.
fn matching<'a>(people: impl Iterator<Item = (AuthorId, Option<&'a str>)>, who: &str) -> Vec<AuthorId> {
    let digits = bare(who).to_ascii_lowercase();
    let mut by_key = BTreeSet::new();
    let mut by_name = BTreeSet::new();
    for (author, nick) in people {
        if is_key(&digits) && author.to_string().starts_with(&digits) {
            by_key.insert(author);
        } else if goes_by(nick, who) {
            by_name.insert(author);
        }
    }
    let fitting = if by_key.is_empty() { by_name } else { by_key };
    fitting.into_iter().collect()
}

/// Whether a typed name is this nick. Case does not matter, and `-` stands for a space.
fn goes_by(nick: Option<&str>, who: &str) -> bool {
    let folded = |name: &str| name.to_lowercase().replace(' ', "-");
    nick.is_some_and(|nick| folded(nick) == folded(bare(who)))
}

/// Whether a text is a key or `dm/NAME`, which keeps its meaning if somebody else takes the same name.
pub(crate) fn is_exact(who: &str) -> bool {
    names_conversation(who) || is_key(bare(who))
}

fn names_conversation(who: &str) -> bool {
    who.trim().trim_start_matches('@').starts_with("dm/")
}

/// Returns a name without what users put before it.
fn bare(who: &str) -> &str {
    who.trim().trim_start_matches('@').trim_start_matches("dm/")
}

/// Returns the refusal of a name that fits all these authors.
pub(crate) async fn ambiguous(node: &Client, who: &str, authors: Vec<AuthorId>) -> Problem {
    let who = bare(who);
    let described: Vec<AuthorId> = authors.iter().copied().take(MAX_DESCRIBED).collect();
    let Ok(known) = node.acquaintances(described).await else {
        // A node of an older release can tell only their keys.
        return PrivateError::Ambiguous { who: who.to_owned(), authors }.into();
    };
    let mut clauses: Vec<String> = known.iter().map(describe).collect();
    if authors.len() > MAX_DESCRIBED {
        clauses.push(format!("and {} more", authors.len() - MAX_DESCRIBED));
    }
    let list = clauses.join("; ");
    Problem::new(
        AMBIGUOUS,
        format!("there is more than one {who}: {list}. Use the key in brackets instead of the name"),
    )
}

fn describe(known: &Acquaintance) -> String {
    let mut facts = Vec::new();
    if !known.former_teams.is_empty() {
        facts.push(former::departure(known));
    }
    if !known.teams.is_empty() {
        facts.push(format!("is a member of {}", known.teams.join(", ")));
        facts.extend(known.joined_ms.map(|time| format!("joined on {}", Clock::local().date_time(time))));
    } else if let Some(room) = known.rooms.first() {
        facts.push(format!("is in the room {room}"));
    }
    if let Some(conversation) = &known.conversation {
        facts.push(format!("is your contact {conversation}"));
    }
    if facts.is_empty() {
        facts.push("is in none of your teams".to_owned());
    }
    format!("{} {}", person(&known.person), facts.join(" and "))
}
