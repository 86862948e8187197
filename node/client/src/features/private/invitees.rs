//! Whom an invitation is meant for. It cannot be taken back, so a text with two meanings invites nobody.

use distchat_node::{AuthorId, Code, Person, PrivateError, RoomName};

use super::report::{PrivateReport, person};
use super::{addressee, is_key, people, secret};
use crate::rpc::{Client, Problem};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Invitees {
    /// Each is one person.
    Listed(Vec<String>),
    /// One name or several. A name may have spaces and commas in it.
    Typed(String),
}

/// What a typed text means.
enum Interpretation {
    Certain(Vec<String>),
    /// Each word is somebody's name, but together they may be the name of somebody who is not known.
    Words(Vec<Person>),
}

/// A person who was found, with the name that the user has given.
pub(crate) struct Invitee {
    pub(crate) name: String,
    pub(crate) author: AuthorId,
}

/// Finds each person once, or fails if one of the names is wrong. This adds no contact.
pub(crate) async fn resolve(node: &Client, invitees: Invitees) -> Result<Vec<Invitee>, Problem> {
    let names = match invitees {
        Invitees::Listed(names) => names,
        Invitees::Typed(text) => match interpret(node, &text).await? {
            Interpretation::Certain(names) => names,
            Interpretation::Words(_) => {
                let unknown = PrivateError::UnknownPerson(text.clone());
                let commas = parts(&text).join(", ");
                let why = format!("{unknown}; for several people, write `/invite {commas}`");
                return Err(refusal(Problem::new(unknown.code(), why)));
            }
        },
    };
    let authors = find_all(node, &names).await.map_err(refusal)?;
    let mut found: Vec<Invitee> = Vec::new();
    for (name, author) in names.into_iter().zip(authors) {
        let is_repeated = found.iter().any(|invitee| invitee.author == author);
        if !is_repeated {
            found.push(Invitee { name, author });
        }
    }
    Ok(found)
}

pub(super) async fn invite(
    node: &Client,
    room: &RoomName,
    invitees: Vec<Invitee>,
) -> Result<Vec<PrivateReport>, Problem> {
    let mut reports = Vec::new();
    for Invitee { name, author } in invitees {
        node.invite(room.clone(), author).await?;
        // This gets the contact for the report, and warns if somebody else has the same name.
        let to = addressee(node, &name, &mut reports).await?;
        reports.push(PrivateReport::InvitationSent { room: room.clone(), to });
    }
    Ok(reports)
}

/// Returns the people whom the words of a text name, if it is in doubt whether these are meant.
pub(crate) async fn in_doubt(node: &Client, text: &str) -> Option<Vec<Person>> {
    if let Ok(Interpretation::Words(people)) = interpret(node, text).await { Some(people) } else { None }
}

/// Decides whether a text such as `bob smith` is one name or several.
///
/// | The whole text is a name | Its parts | Meaning |
/// | --- | --- | --- |
/// | no | are set apart by commas, by `@`, or as keys | several people |
/// | no | are all names | [`Interpretation::Words`] |
/// | yes | are not all names | one person |
/// | yes | are all names | an error |
async fn interpret(node: &Client, text: &str) -> Result<Interpretation, Problem> {
    let parts = parts(text);
    let whole = Interpretation::Certain(vec![text.to_owned()]);
    let is_indivisible = parts.is_empty() || parts == [text];
    if is_indivisible {
        return Ok(whole);
    }
    let mut found = Vec::new();
    for part in &parts {
        found.push(people::recipient(node, part).await);
    }
    let has_unknown_part =
        found.iter().any(|person| person.as_ref().is_err_and(|problem| problem.code == Code::UnknownPerson));
    let is_marked = |part: &String| part.starts_with('@') || is_key(part);
    match people::recipient(node, text).await {
        Err(problem) if problem.code == Code::UnknownPerson => {
            let are_set_apart = text.contains(',') || parts[1..].iter().all(is_marked);
            if are_set_apart {
                return Ok(Interpretation::Certain(parts));
            }
            let people: Result<Vec<Person>, Problem> = found.into_iter().collect();
            people.map(Interpretation::Words).map_err(refusal)
        }
        // From here on, somebody has the whole text as their name, or the lookup has failed.
        Ok(_) | Err(_) if has_unknown_part => Ok(whole),
        Err(problem) => Err(refusal(problem)),
        Ok(one) => {
            let marked: Vec<String> = parts.iter().map(|part| format!("@{}", part.replace(' ', "-"))).collect();
            let each = marked.join(" ");
            let key = one.author.short();
            let why = format!(
                "this may mean {}, or {}: write `/invite {key}`, or `/invite {each}`",
                person(&one),
                parts.join(" and ")
            );
            Err(refusal(Problem::new(Code::AmbiguousPerson, why)))
        }
    }
}

/// Divides a text at its commas, or else into words.
pub(crate) fn parts(text: &str) -> Vec<String> {
    let has_commas = text.contains(',');
    let parts = text.split(|c: char| if has_commas { c == ',' } else { c.is_whitespace() });
    parts.map(str::trim).filter(|part| !part.is_empty()).map(str::to_owned).collect()
}

async fn find_all(node: &Client, names: &[String]) -> Result<Vec<AuthorId>, Problem> {
    let mut authors = Vec::new();
    for name in names {
        authors.push(people::recipient(node, name).await?.author);
    }
    Ok(authors)
}

fn refusal(problem: Problem) -> Problem {
    Problem { message: format!("nobody was invited: {}", secret::hide(&problem.message)), ..problem }
}
