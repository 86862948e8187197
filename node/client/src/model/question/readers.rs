//! Who can read a new room. Somebody who works in a team and types `/join salaries` seldom means the whole network.

use distchat_node::RoomName;

use super::Question;
use crate::features::private::PrivateAction;
use crate::features::team::TeamAction;
use crate::features::team::rooms::TeamRooms;
use crate::model::command::Command;

/// A `/join` of a public room, by a user who may mean a room of their team.
pub struct PublicJoin {
    room: RoomName,
    /// The room of the same name in the team. `None` if a team's room cannot have this name, or the user
    /// cannot act in the team.
    team_room: Option<RoomName>,
    /// The team's room that has this name or title already.
    existing: Option<RoomName>,
}

impl PublicJoin {
    /// Returns `None` if the room is open already, or the user has no team or is in a public room.
    pub fn of(command: &Command, current: Option<&RoomName>, open: &[RoomName], teams: &TeamRooms) -> Option<Self> {
        let Command::Join(room) = command else { return None };
        if !room.is_public() || open.contains(room) || current.is_some_and(RoomName::is_public) {
            return None;
        }
        // The current room's team is preferred. If the user cannot act in it, no other team takes its place.
        let other_team = open.iter().filter_map(RoomName::team).find(|team| !teams.is_read_only(team));
        let team = current.and_then(RoomName::team).or(other_team)?;
        let name = format!("{team}/{}", room.as_str());
        let team_room = if teams.is_read_only(team) { None } else { RoomName::parse_local(&name).ok() };
        let named = team_room.as_ref().filter(|name| open.contains(name) || teams.names().contains(name));
        let existing = named.or_else(|| teams.titles.find(room.as_str())).cloned();
        Some(Self { room: room.clone(), team_room, existing })
    }

    /// Asks who can read the room. The first answer creates it in the team, if that is possible.
    pub fn question(self) -> Question {
        let has_team_room = self.team_room.is_some();
        let room = self.room;
        let mut question = Question::new("new room", format!("Who can read {room}?"));
        if let Some(target) = self.team_room {
            let label = format!("everybody in the team: create {target}");
            let create = |is_private| TeamAction::Room {
                target: target.clone(),
                is_private,
                with: Vec::new(),
                keep: None,
                from: None,
                yes: false,
            };
            question = question.answer(label, create(false).into());
            question = question.answer("only people I choose: create a private room", create(true).into());
        }
        if !has_team_room {
            let create_private = PrivateAction::Create(room.clone(), None, None);
            question = question.answer("only people I invite: create a private room", create_private.into());
        }
        question.answer("anybody on this network: open the public room", Command::Join(room))
    }

    /// The warning for somebody who cannot be asked.
    pub fn warning(&self) -> String {
        let warning = format!("{} is a public room, which anybody on this network can read", self.room);
        match (&self.existing, &self.team_room) {
            (Some(room), _) => format!("{warning}; `/join {room}` goes to your team's room"),
            (None, Some(room)) => format!("{warning}; `/team room {room}` creates one for your team"),
            (None, None) => warning,
        }
    }
}
