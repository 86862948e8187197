//! Checks what a user has entered.

pub mod attempt;
pub mod typed;

use distchat_node::RoomName;

use super::slash::room_name;
use crate::base::room_kind::RoomKind;
use crate::features::team::rooms::TeamRooms;
use crate::model::command::Command;
use crate::model::question::{Question, about_moved_room, readers, switch};
use crate::rpc::Client;

/// Corrects the slips in a person's line that need no question. `known` are the rooms that they can see.
///
/// - A room's name as other chats write it: `/join #general`.
/// - A space before a private command such as `/msg`, which would make the line a text.
pub fn as_meant(line: &str, known: &[RoomName]) -> String {
    let is_command = !line.contains('\n') && typed::is_private_command(line);
    let line = if is_command { line.trim_start() } else { line };
    room_name::meant(line, known).unwrap_or_else(|| line.to_owned())
}

/// Returns the question about a line, if it needs one. `command` is what the line would do, unless it is invalid.
pub async fn about_line(
    node: &Client,
    line: &str,
    command: Option<&Command>,
    room: Option<&RoomName>,
) -> Option<Question> {
    if let Some(question) = typed::check(line, command, room) {
        return Some(question);
    }
    let command = command?;
    if matches!(command, Command::Join(_)) {
        let open: Vec<RoomName> = node.rooms().into_iter().map(|info| info.name).collect();
        let teams = TeamRooms::read(node).await.unwrap_or_default();
        if let Some(question) = switch::check_join(line, command, &open, &teams) {
            return Some(question);
        }
        // Only a typed `/join` is asked about. Beside a button, the page has already said who can read the room.
        let is_typed = line.starts_with('/');
        let public_join = readers::PublicJoin::of(command, room, &open, &teams)?;
        return is_typed.then(|| public_join.question(line));
    }
    let room = room.filter(|room| RoomKind::of(room).has_invitation())?;
    about_moved_room(node, line, command, room).await
}
