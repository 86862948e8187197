//! Turns a typed name into a person. The node looks up a recipient, a contact or a team's member. Other commands give a
//! [`Scope`]: the people whom they can mean.
//!
//! Everywhere, `dm/NAME` is the person of that conversation, a key wins over a name, and a name that fits several
//! people is refused with a description of each.

use std::collections::BTreeSet;

use distchat_node::{AuthorId, Code, Contact, HeldPeer, Member, Person, TaggedName};

use super::is_key;
use crate::rpc::{Client, Problem, namesakes};

#[derive(Clone, Copy)]
pub(crate) enum Scope<'a> {
    Room(&'a [Member]),
    /// Those who wait for the user's approval.
    Held(&'a [HeldPeer]),
}

/// Returns the person in a scope whom the user means, or `None` if nobody fits.
pub(crate) async fn resolve(node: &Client, scope: Scope<'_>, who: &str) -> Result<Option<AuthorId>, Problem> {
    let wanted = with_key_for_conversation(node, who).await;
    let fitting = match scope {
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

/// Finds somebody who is to get a message or an invitation. This adds no contact.
pub(crate) async fn recipient(node: &Client, who: &str) -> Result<Person, Problem> {
    node.find_person(who.to_owned()).await
}

/// Fails if a name may mean somebody else than the conversation that has it. A script does not see whom it is about to write to.
pub(crate) async fn refuse_ambiguous(node: &Client, who: &str) -> Result<(), Problem> {
    match recipient(node, who).await {
        Err(problem) if problem.code == Code::AmbiguousPerson => Err(problem),
        // A conversation may be opened whatever else speaks against writing there: the node refuses the post.
        Ok(_) | Err(_) => Ok(()),
    }
}

/// Finds somebody, and makes a contact of them. A contact's name goes on meaning that contact, even if
/// somebody else takes the same name.
pub(crate) async fn contact(node: &Client, who: &str) -> Result<Contact, Problem> {
    node.contact(who.to_owned()).await
}

/// Finds a member of a team, also by the name under which they have joined.
pub(crate) async fn team_member(node: &Client, team: &str, who: &str) -> Result<Person, Problem> {
    let wanted = with_key_for_conversation(node, who).await;
    node.team_member(team.to_owned(), wanted).await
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

/// Returns the people whose key begins with these digits, or else those with this name, which may have a tag.
fn matching<'a>(people: impl Iterator<Item = (AuthorId, Option<&'a str>)>, who: &str) -> Vec<AuthorId> {
    let digits = bare(who).to_ascii_lowercase();
    let tagged = TaggedName::parse(bare(who));
    let mut by_key = BTreeSet::new();
    let mut by_name = BTreeSet::new();
    for (author, nick) in people {
        let has_digits = is_key(&digits) && author.to_string().starts_with(&digits);
        let has_tag = tagged.as_ref().is_some_and(|name| name.means(author, nick.unwrap_or_default()));
        if has_digits {
            by_key.insert(author);
        } else if has_tag || goes_by(nick, who) {
            by_name.insert(author);
        }
    }
    let fitting = if by_key.is_empty() { by_name } else { by_key };
    fitting.into_iter().collect()
}

/// Whether a typed name is this nick. Case does not matter, and `-` stands for a space.
pub(crate) fn goes_by(nick: Option<&str>, who: &str) -> bool {
    let folded = |name: &str| name.to_lowercase().replace(' ', "-");
    nick.is_some_and(|nick| folded(nick) == folded(bare(who)))
}

/// Whether a text is a key or `dm/NAME`, and so surely means one person.
pub(crate) fn is_exact(who: &str) -> bool {
    names_conversation(who) || gives_key(who)
}

/// Whether a text gives a key, and not a name.
pub(crate) fn gives_key(who: &str) -> bool {
    is_key(bare(who))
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
    let described: Vec<AuthorId> = authors.iter().copied().take(namesakes::MAX_DESCRIBED).collect();
    match node.acquaintances(described).await {
        Ok(known) => namesakes::refusal(who, &known, authors.len()),
        Err(problem) => problem,
    }
}
