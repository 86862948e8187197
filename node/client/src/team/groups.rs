//! Who is meant by several names in the place of one: `/msg bo,cy`, or `send @bo,@cy`.

use std::collections::BTreeSet;

use distchat_node::{AuthorId, RoomName, Team};

use super::private::require_capability;
use crate::private::{people, secret};
use crate::rpc::{Client, Problem};

/// A `/msg` to several people.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct GroupMessage {
    pub(crate) names: Vec<String>,
    /// Empty if the user only wants to go there.
    pub(crate) text: String,
}

impl GroupMessage {
    /// Reads what the parser has taken for a direct message. Returns `None` if it is one.
    pub(crate) async fn read(
        node: &Client,
        to: &RoomName,
        is_marked: bool,
        text: &str,
        is_person: bool,
    ) -> Option<Self> {
        if let Some(names) = listed_in(node, to).await {
            return Some(Self { names, text: text.to_owned() });
        }
        let first = to.label();
        let is_list = first.ends_with(',') && !is_somebody(node, first).await;
        // What a script addresses to one person goes to that person, whatever the text is.
        let may_go_on = is_person || is_list;
        // A key leaves no doubt. The answer to a question about the addressee has one.
        let is_settled = to.is_notes() || (people::is_exact(first) && !is_marked);
        if !may_go_on || is_settled {
            return None;
        }
        let guess = Self::guess(first, is_marked, text);
        if is_list && find_colleagues(node, &split(first)).await.is_ok() {
            // If a later name is wrong, the error is about that name.
            return Some(guess);
        }
        let colleagues = find_colleagues(node, &guess.names).await.ok()?;
        let is_one_name = is_somebody(node, &guess.names.join(" ")).await;
        (colleagues.len() > 1 && !is_one_name).then_some(guess)
    }

    /// Takes further names from a text: those after a comma, or those with an `@` if the first name has one, or else all
    /// its words.
    fn guess(first: &str, is_marked: bool, text: &str) -> Self {
        let mut names = split(first);
        let has_commas = first.ends_with(',');
        let has_marks = is_marked && text.starts_with('@');
        if !has_commas && !has_marks {
            names.extend(split(text));
            return Self { names, text: String::new() };
        }
        let mut rest = text;
        loop {
            let (word, after) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
            names.extend(split(word));
            rest = after.trim_start();
            let has_more = if has_commas { word.ends_with(',') } else { rest.starts_with('@') };
            if !has_more {
                break;
            }
        }
        Self { names, text: rest.to_owned() }
    }
}

fn split(text: &str) -> Vec<String> {
    let words = text.split(|c: char| c == ',' || c.is_whitespace());
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Any error but "unknown" shows that somebody has the name, or leaves it open.
async fn is_somebody(node: &Client, name: &str) -> bool {
    match node.find_person(name.to_owned()).await {
        Ok(_) => true,
        Err(problem) => problem.code != "unknown-person",
    }
}

/// Returns the names in `dm/bo,cy` or `@bo,@cy`, unless that is one person or a public room.
pub(crate) async fn listed_in(node: &Client, room: &RoomName) -> Option<Vec<String>> {
    let names = split(room.label());
    if names.len() < 2 || room.label().ends_with(',') {
        return None;
    }
    if room.is_conversation() {
        let is_one_name = is_somebody(node, room.label()).await;
        return if is_one_name { None } else { Some(names) };
    }
    if !room.is_public() || !names.iter().all(|name| name.starts_with('@')) {
        return None;
    }
    let has_no_team = !node.capabilities().teams || node.teams().await.is_ok_and(|teams| teams.is_empty());
    let is_in_use = node.stored_rooms().await.is_ok_and(|all| all.iter().any(|stored| stored.name == *room));
    if has_no_team || is_in_use { None } else { Some(names) }
}

/// Returns the group message with these people, which is created if there is none.
pub(crate) async fn open(node: &Client, names: &[String]) -> Result<RoomName, Problem> {
    let colleagues = find_colleagues(node, names).await?;
    node.open_group(colleagues.into_iter().collect()).await
}

/// Like [`open`], but creates nothing.
pub(super) async fn find(node: &Client, names: &[String]) -> Result<RoomName, Problem> {
    let mut wanted = find_colleagues(node, names).await?;
    wanted.insert(node.author());
    for private in node.teams().await?.into_iter().flat_map(|team| team.private_rooms) {
        let everybody = private.members.iter().chain(&private.former);
        let authors: BTreeSet<AuthorId> = everybody.map(|person| person.author).collect();
        if private.is_group && authors == wanted {
            return Ok(private.room);
        }
    }
    Err(Problem::new("no-such-room", "you have no group message with exactly these people: `send` begins one"))
}

/// Finds people among the members of all the user's teams. The user is left out.
async fn find_colleagues(node: &Client, names: &[String]) -> Result<BTreeSet<AuthorId>, Problem> {
    require_capability(node)?;
    let mut teams = node.teams().await?;
    teams.retain(|team| team.role.is_some());
    let mut authors = BTreeSet::new();
    for name in names {
        authors.insert(find_colleague(node, &teams, name).await?);
    }
    authors.remove(&node.author());
    Ok(authors)
}

async fn find_colleague(node: &Client, teams: &[Team], name: &str) -> Result<AuthorId, Problem> {
    let mut fitting = BTreeSet::new();
    for team in teams {
        match people::team_member(node, &team.name, name).await {
            Ok(person) => {
                fitting.insert(person.author);
            }
            Err(problem) if problem.code == "unknown-person" => {}
            Err(problem) => return Err(problem),
        }
    }
    if fitting.len() > 1 {
        return Err(people::ambiguous(node, name, fitting.into_iter().collect()).await);
    }
    fitting.pop_first().ok_or_else(|| {
        let why = format!("a group message is for members of your team, and none is called {}", secret::hide(name));
        Problem::new("unknown-person", why)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commas_and_marks_tell_names_from_the_text() {
        for (first, is_marked, typed, names, text) in [
            ("bo", true, "@cy @di lunch, @ed?", "bo @cy @di", "lunch, @ed?"),
            ("bo,", false, "cy, di", "bo cy di", ""),
            ("bo,", false, "cy hello, di", "bo cy", "hello, di"),
            ("bo,", true, "@cy,@di @ed is late", "bo @cy @di", "@ed is late"),
            // These words are no colleagues, so the text goes to Bo alone.
            ("bo", false, "@cy is late", "bo @cy is late", ""),
            ("bo", true, "cy is late", "bo cy is late", ""),
        ] {
            let expected = GroupMessage { names: split(names), text: text.to_owned() };
            assert_eq!(GroupMessage::guess(first, is_marked, typed), expected);
        }
    }
}
