//! Commands that may reach the readers of another room than the user means.

use distchat_node::{Code, RoomName};

use super::{Facts, Slip};
use crate::base::hints::Hints;
use crate::model::command::Command;
use crate::model::question::readers::PublicJoin;
use crate::model::question::{Question, switch};
use crate::rpc::Problem;

/// Finds a `/join` of a room with more readers than the one that the user may mean.
pub(super) fn doubtful_join(line: &str, command: &Command, facts: &Facts<'_>) -> Option<Slip> {
    let Command::Join(room) = command else { return None };
    if facts.repeats_join {
        return None;
    }
    // Whoever clicks on a room has not mixed up its name, and has been told beside the button who can read it.
    let is_typed = line.starts_with('/');
    if is_typed && let Some(slip) = open_namesake(room, facts) {
        return Some(slip);
    }
    let public_join = PublicJoin::of(command, facts.room, facts.open_rooms, facts.teams).filter(|_| is_typed);
    let warning = public_join.as_ref().map(PublicJoin::warning);
    let question = public_namesake(room, facts).or_else(|| public_join.map(PublicJoin::question))?;
    let warning = warning.unwrap_or_else(|| question.text.clone());
    Some(Slip::new(question).held_back(format!("{warning}; for the public room, enter the line again")))
}

/// Finds a team's open room that is named like a private one.
fn open_namesake(room: &RoomName, facts: &Facts<'_>) -> Option<Slip> {
    let clash = facts.teams.clash(room)?;
    let mut question = Question::new("open room", format!("The whole team can read {room}."));
    for private in &clash.private_rooms {
        question = question.answer(format!("go to {}", facts.teams.shown(private)), Command::Join(private.clone()));
    }
    question = question.answer("go to the open room", Command::Join(room.clone()));
    Some(Slip::new(question).held_back(format!("{}; for the open room, enter the line again", clash.warning)))
}

/// Asks about a new public room that is named like an open private one, or like a team's room or its title.
fn public_namesake(room: &RoomName, facts: &Facts<'_>) -> Option<Question> {
    let Facts { open_rooms, teams, .. } = *facts;
    if open_rooms.contains(room) {
        return None;
    }
    let named = switch::namesake(room, open_rooms.iter().chain(teams.names()));
    let titled = if room.is_public() { teams.titles.find(room.as_str()) } else { None };
    let alias = named.or(titled)?.clone();
    let question = Question::new("public room", switch::namesake_warning(room, &alias))
        .answer(format!("go to {}", teams.with_name(&alias)), Command::Join(alias))
        .answer("open the public room", Command::Join(room.clone()));
    Some(question)
}

/// Finds a command that would change the current room, after a failed [attempt](super::attempt) to go to another.
pub(super) fn failed_switch(command: &Command, facts: &Facts<'_>) -> Option<Slip> {
    if !facts.expects_other_room || !command.acts_here() {
        return None;
    }
    let room = facts.room?;
    let audience = facts.audience()?;
    let question = Question::new("another room", format!("The other room did not open, so you are still in {room}."))
        .answer(format!("go ahead in {audience}"), command.clone());
    let reason = format!("it is meant for a room that did not open; `/join {room}` continues in this one");
    Some(Slip { question, refusal: Problem::new(Code::RoomNotOpen, reason) })
}

/// Finds a command that seems to mean a message of another room, but would choose one of the current room.
pub(super) fn message_of_another_room(facts: &Facts<'_>) -> Option<Slip> {
    let room = facts.room?;
    let other = facts.room_of_meant_message.filter(|meant| *meant != room)?;
    let here = facts.teams.shown(room);
    let there = facts.teams.shown(other);
    let way_there = match facts.teams.typed(other) {
        Some(name) => format!("`/join {name}` first"),
        None => "open that group message with `/msg` first".to_owned(),
    };
    let reason = format!(
        "it may be meant for the latest message in {there}, but you are in {here}: {way_there}, \
         or for {here}, enter the line again"
    );
    Some(Slip::new(Question::new("another room", reason)))
}

/// Finds a command for a room that others have left for a successor, where the people whom they have removed still read.
/// Also finds one for a room with a wrong reader.
pub(super) fn outdated_room(command: &Command, facts: &Facts<'_>) -> Option<Slip> {
    let room = facts.room?;
    let alert = facts.alert.filter(|alert| alert.precedes_posts_in(room))?;
    let question = alert.before(command)?;
    let Some(warning) = alert.move_warning(Hints::Slash) else { return Some(Slip::new(question)) };
    Some(Slip::new(question).held_back(warning))
}
