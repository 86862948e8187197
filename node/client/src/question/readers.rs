//! Who can read a new room. Somebody who works in a team and types `/join salaries` seldom means the whole network.

use distchat_node::RoomName;

use super::Question;
use crate::command::Command;
use crate::private::PrivateAction;
use crate::team::TeamAction;

/// A `/join` of a public room, by a user who may mean a room of their team.
pub struct PublicJoin {
    room: RoomName,
    /// The room of the same name in the team. `None` if a team's room cannot have this name.
    team_room: Option<RoomName>,
    is_team_room_open: bool,
}

impl PublicJoin {
    /// Returns `None` if the room is open already, or the user has no team or is in a public room.
    pub fn of(command: &Command, current: Option<&RoomName>, open: &[RoomName]) -> Option<Self> {
        let Command::Join(room) = command else { return None };
        if !room.is_public() || open.contains(room) || current.is_some_and(RoomName::is_public) {
            return None;
        }
        // The current room's team is preferred to that of any other open room.
        let team = current.into_iter().chain(open).find_map(RoomName::team)?;
        let team_room = RoomName::parse_local(&format!("{team}/{}", room.as_str())).ok();
        let is_team_room_open = team_room.as_ref().is_some_and(|team_room| open.contains(team_room));
        Some(Self { room: room.clone(), team_room, is_team_room_open })
    }

    /// The room of the same name in the team. It need not exist.
    pub fn team_room(&self) -> Option<&RoomName> {
        self.team_room.as_ref()
    }

    /// Asks who can read the room. The first answer creates it in the team, if that is possible.
    pub fn question(self, line: &str) -> Question {
        let room = self.room;
        let mut question = Question::new("new room", format!("Who can read {room}?")).holding(line);
        if let Some(target) = self.team_room {
            let label = format!("everybody in the team: create {target}");
            let create = TeamAction::Room { target, keep: None, from: None, yes: false };
            question = question.answer(label, create.into());
        }
        let create_private = PrivateAction::Create(room.clone(), None, None);
        question
            .answer("only people I invite: create a private room", create_private.into())
            .answer("anybody on this network: open the public room", Command::Join(room))
    }

    /// The warning for somebody who cannot be asked.
    pub fn warning(&self) -> String {
        let warning = format!("{} is a public room, which anybody on this network can read", self.room);
        match &self.team_room {
            Some(room) if self.is_team_room_open => format!("{warning}; `/join {room}` goes to your team's room"),
            Some(room) => format!("{warning}; `/team room {room}` creates one for your team"),
            None => warning,
        }
    }
}
