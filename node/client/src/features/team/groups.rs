//! Who is meant by several names in the place of one: `/msg bo,cy`, or `send dm/bo,cy`.

use std::collections::{BTreeMap, BTreeSet};

use distchat_node::{AuthorId, Code, Person, PrivateTeamRoom, RoomName, Team};

use super::private::PrivateRoom;
use crate::features::private::{people, secret};
use crate::rpc::{Client, Problem};

/// A `/msg` to several people.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct GroupMessage {
    pub(crate) names: Vec<String>,
    /// Empty if the user only wants to go there.
    pub(crate) text: String,
}

/// Whom a `/msg` is for.
pub(crate) enum Addressees {
    One,
    Group(GroupMessage),
    /// The further names may be the start of the text, as in `/msg bo, cy is late`.
    PerhapsGroup(GroupMessage),
}

impl Addressees {
    /// The parser has taken the first word for the addressee, because only the node knows which words are names.
    pub(crate) async fn read(node: &Client, to: &RoomName, is_marked: bool, text: &str, is_person: bool) -> Self {
        // `bo,cy`
        if let Some(names) = listed_in(node, to).await {
            return Self::Group(GroupMessage { names, text: text.to_owned() });
        }
        let first = to.label();
        let guess = GroupMessage::guess(first, is_marked, text);

        // `bo, cy`, or `bo, hello`
        if begins_list(node, first).await {
            let has_only_names = guess.text.is_empty() && colleagues(node, &guess.names).await.is_ok();
            let is_in_doubt = is_person && !has_only_names;
            return if is_in_doubt { Self::PerhapsGroup(guess) } else { Self::Group(guess) };
        }

        // A script means what it says, and so does a key. The answer to a question about the addressee has one.
        let is_settled = !is_person || to.is_notes() || (people::is_exact(first) && !is_marked);
        if is_settled || !are_several_colleagues(node, &guess.names).await {
            return Self::One;
        }
        // `@bo @cy` or `bo cy`
        let has_only_marked_names = is_marked && text.starts_with('@') && guess.text.is_empty();
        if has_only_marked_names { Self::Group(guess) } else { Self::PerhapsGroup(guess) }
    }
}

pub(super) async fn begins_list(node: &Client, word: &str) -> bool {
    word.ends_with(',') && !is_somebody(node, word).await && colleagues(node, &split(word)).await.is_ok()
}

async fn are_several_colleagues(node: &Client, words: &[String]) -> bool {
    let are_several = others(node, words).await.is_ok_and(|authors| authors.len() > 1);
    are_several && !is_somebody(node, &words.join(" ")).await
}

impl GroupMessage {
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

pub(crate) fn split(text: &str) -> Vec<String> {
    let words = text.split(|c: char| c == ',' || c.is_whitespace());
    words.filter(|word| !word.is_empty()).map(str::to_owned).collect()
}

/// Any error but "unknown" shows that somebody has the name, or leaves it open.
async fn is_somebody(node: &Client, name: &str) -> bool {
    match node.find_person(name.to_owned()).await {
        Ok(_) => true,
        Err(problem) => problem.code != Code::UnknownPerson,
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
    let has_no_team = node.teams().await.is_ok_and(|teams| teams.is_empty());
    let is_in_use = node.stored_rooms().await.is_ok_and(|all| all.iter().any(|stored| stored.name == *room));
    if has_no_team || is_in_use { None } else { Some(names) }
}

/// Whether a public room is named like a list of people, such as `bo,cy` or `@bo,`.
pub(crate) async fn resembles_list(node: &Client, room: &RoomName) -> bool {
    if !room.as_str().contains(',') {
        return false;
    }
    let teams = node.teams().await.unwrap_or_default();
    for name in split(room.as_str()) {
        if name.starts_with('@') || find_colleague(node, &teams, &name).await.is_ok() {
            return true;
        }
    }
    false
}

/// Returns the group message with these people, which is created if there is none.
pub(crate) async fn open(node: &Client, names: &[String]) -> Result<RoomName, Problem> {
    let mut problem = match others(node, names).await {
        Ok(with) => return node.open_group(with).await,
        Err(problem) => problem,
    };
    if problem.code == Code::UnknownPerson && Box::pin(find_with_former(node, names)).await.is_some() {
        let list = names.join(",");
        problem.message =
            format!("one of you is no longer in the team: `distchat history dm/{list}` shows your messages");
    }
    Err(problem)
}

/// If the room is a group message, lets the node invite the members who lack it. Returns whether it has tried.
pub(super) async fn invite_again(node: &Client, room: &RoomName) -> bool {
    let Ok(Some(group)) = PrivateRoom::find(node, room).await else { return false };
    let Ok(state) = node.profile_state().await else { return false };
    // Inviting opens the group, which the user may have closed since their post.
    let is_open = !group.details.is_left && !state.is_closed(room);
    if !group.details.is_group || !is_open {
        return false;
    }
    let members: Vec<AuthorId> = group.details.members.iter().map(|person| person.author).collect();
    let Ok(Some(found)) = node.existing_group(members.clone()).await else { return false };
    // Otherwise the members lead to another group, which must not be opened.
    if found != *room {
        return false;
    }
    node.open_group(members).await.is_ok()
}

/// Explains why a group message has just begun, if there is an earlier one with the same names.
pub async fn explain_new(node: &Client, room: &RoomName) -> Option<String> {
    let Ok(Some(group)) = PrivateRoom::find(node, room).await else { return None };
    if !group.details.is_group {
        return None;
    }
    let members = &group.details.members;
    let nicks: BTreeSet<_> = members.iter().map(|person| &person.nick).collect();
    let earlier = group.team.private_rooms.iter().find(|other| {
        let other_nicks: BTreeSet<_> = other.members.iter().chain(&other.former).map(|person| &person.nick).collect();
        let has_lost_somebody = !other.former.is_empty() && other.members.len() < members.len();
        other.is_group && has_lost_somebody && other_nicks == nicks
    })?;
    let counts = node.line_counts(Some(room.clone())).await.ok()?;
    let lines: u64 = counts.iter().map(|count| count.lines).sum();
    let has_just_begun = lines <= 1;
    if !has_just_begun {
        return None;
    }
    let mut missing = members.clone();
    missing.retain(|person| earlier.members.iter().all(|member| member.author != person.author));
    let who = super::report::names(&missing);
    let have_returned = missing.iter().all(|person| earlier.former.iter().any(|former| former.author == person.author));
    if have_returned {
        return Some(format!(
            "this is a new group message: the earlier one, {}, is from before {who} left",
            earlier.room
        ));
    }
    // Anybody can take a name, so this must not say that they are the same person.
    Some(format!("this is a new group message: the earlier one, {}, was with another key named {who}", earlier.room))
}

/// Returns a notice for each other group message with the same people, since their names lead only to the oldest.
pub(crate) async fn twin_notices(node: &Client, room: &RoomName) -> Vec<String> {
    let Ok(Some(group)) = PrivateRoom::find(node, room).await else { return Vec::new() };
    let everybody = everybody_in(&group.details);
    let knows_others = everybody.len() > 1;
    if !group.details.is_group || !knows_others {
        return Vec::new();
    }
    let mut notices = Vec::new();
    for other in &group.team.private_rooms {
        let name = &other.room;
        let is_twin = other.is_group && name != room && everybody_in(other) == everybody;
        if is_twin {
            notices.push(format!("another group message has the same people: `distchat history {name}` shows it"));
        }
    }
    notices
}

fn everybody_in(group: &PrivateTeamRoom) -> BTreeSet<AuthorId> {
    group.members.iter().chain(&group.former).map(|person| person.author).collect()
}

/// Like [`open`], but creates nothing.
pub(super) async fn find(node: &Client, names: &[String]) -> Result<RoomName, Problem> {
    let with = others(node, names).await?;
    let found = node.existing_group(with).await?;
    let why = "you have no group message with exactly these people: `send` begins one";
    found.ok_or_else(|| Problem::new(Code::NoSuchRoom, why))
}

/// Finds the only group message with these names, even if they or the user have left the team. It is not for writing.
pub(super) async fn find_with_former(node: &Client, names: &[String]) -> Option<RoomName> {
    let is_called = |person: &Person, name: &str| people::goes_by(person.nick.as_deref(), name);
    let teams = node.teams().await.ok()?;
    let mut fitting = Vec::new();
    for private in teams.iter().flat_map(|team| &team.private_rooms) {
        // Whoever has replaced their key is in both lists, and that may be the user.
        let gone =
            private.former.iter().filter(|former| private.members.iter().all(|member| member.nick != former.nick));
        let mut others: Vec<&Person> = private.members.iter().chain(gone).collect();
        others.retain(|person| person.author != node.author());
        let are_all_named = others.iter().all(|person| names.iter().any(|name| is_called(person, name)));
        let are_all_in_it = names.iter().all(|name| others.iter().any(|person| is_called(person, name)));
        if private.is_group && are_all_named && are_all_in_it {
            fitting.push(private.room.clone());
        }
    }
    if fitting.len() == 1 { fitting.pop() } else { None }
}

/// Returns the key of each of these colleagues once. The user is left out.
async fn others(node: &Client, names: &[String]) -> Result<Vec<AuthorId>, Problem> {
    let found = colleagues(node, names).await?;
    let mut authors: BTreeSet<AuthorId> = found.iter().map(|person| person.author).collect();
    authors.remove(&node.author());
    Ok(authors.into_iter().collect())
}

/// Finds a person for each name, among the members of all the user's teams.
pub(crate) async fn colleagues(node: &Client, names: &[String]) -> Result<Vec<Person>, Problem> {
    let teams = node.teams().await?;
    let mut found = Vec::new();
    for name in names {
        found.push(find_colleague(node, &teams, name).await?);
    }
    Ok(found)
}

async fn find_colleague(node: &Client, teams: &[Team], name: &str) -> Result<Person, Problem> {
    let mut fitting = BTreeMap::new();
    for team in teams {
        if team.role.is_none() {
            continue;
        }
        match people::team_member(node, &team.name, name).await {
            Ok(person) => {
                fitting.insert(person.author, person);
            }
            Err(problem) if problem.code == Code::UnknownPerson => {}
            Err(problem) => return Err(problem),
        }
    }
    if fitting.len() > 1 {
        return Err(people::ambiguous(node, name, fitting.into_keys().collect()).await);
    }
    fitting.into_values().next().ok_or_else(|| {
        let name = name.trim_start_matches('@');
        let why = format!("a group message is for members of your team, and none is called {}", secret::hide(name));
        Problem::new(Code::UnknownPerson, why)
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
            // Nothing sets names apart here, so every word would have to be one.
            ("bo", false, "@cy is late", "bo @cy is late", ""),
            ("bo", true, "cy is late", "bo cy is late", ""),
        ] {
            let expected = GroupMessage { names: split(names), text: text.to_owned() };
            assert_eq!(GroupMessage::guess(first, is_marked, typed), expected);
        }
    }
}
