//! Public rooms that are named like other rooms.

use distchat_node::RoomName;

use super::Question;
use crate::base::room_kind::RoomKind;
use crate::features::team::rooms::TeamRooms;
use crate::model::command::Command;

/// Returns the question about a line that follows a failed attempt, if the line would change the current room.
pub fn check(line: &str, command: &Command, room: &RoomName) -> Option<Question> {
    let text = format!("The other room did not open, so you are still in {room}.");
    let question = Question::new("another room", text).holding(line);
    command
        .acts_here()
        .then(|| question.answer(format!("go ahead in {}", RoomKind::of(room).audience(room)), command.clone()))
}

/// Returns the private room or the conversation that a public room is named like. For example, `acme`, `dev` and
/// `acme-dev` are all named like `acme/dev`.
pub fn namesake<'a>(room: &RoomName, among: impl IntoIterator<Item = &'a RoomName>) -> Option<&'a RoomName> {
    let letters = |name: &str| name.chars().filter(|c| !c.is_ascii_punctuation()).collect::<String>();
    let is_meant = |alias: &&RoomName| {
        let (prefix, label) = alias.as_str().split_once('/').unwrap_or_default();
        [prefix, label, alias.as_str()].map(letters).contains(&letters(room.as_str()))
    };
    among.into_iter().filter(|alias| alias.is_alias() && !room.is_alias()).find(is_meant)
}

pub(crate) fn namesake_warning(room: &RoomName, alias: &RoomName) -> String {
    format!("{room} is a public room, which is open to this network; it is not {alias}")
}

/// Returns the question about a `/join` of a new public room that is named like an open private one, or like a team's room
/// or its title. A team's open room that is named like a private one is asked about, too.
pub fn check_join(line: &str, command: &Command, open: &[RoomName], teams: &TeamRooms) -> Option<Question> {
    let Command::Join(room) = command else { return None };
    // Whoever clicks on a room has not mixed up its name.
    let is_typed = line.starts_with('/');
    if is_typed && let Some(clash) = teams.clash(room) {
        let mut question = Question::new("open room", format!("The whole team can read {room}.")).holding(line);
        for private in &clash.private_rooms {
            question = question.answer(format!("go to {}", teams.shown(private)), Command::Join(private.clone()));
        }
        return Some(question.answer("go to the open room", command.clone()));
    }
    if open.contains(room) {
        return None;
    }
    let named = namesake(room, open.iter().chain(teams.names()));
    let titled = if room.is_public() { teams.titles.find(room.as_str()) } else { None };
    let alias = named.or(titled)?.clone();
    let question = Question::new("public room", namesake_warning(room, &alias)).holding(line);
    Some(
        question
            .answer(format!("go to {}", teams.with_name(&alias)), Command::Join(alias))
            .answer("open the public room", command.clone()),
    )
}
