//! The names of a team's private rooms and group messages: how to recognise them, and what people read instead.

use distchat_node::{AuthorId, Invitation, RoomName, TeamEvent, TeamEventKind};

/// With how many hexadecimal digits the local name of a private room ends, at least.
const NAME_DIGITS: usize = 6;
/// The label that the node gives every group message.
const GROUP_LABEL: &str = "dm-group";

/// Words a team's event for `reader`, who is "you" among those added to a private room. Not yet escaped.
pub fn news(team: &str, mut event: TeamEvent, reader: AuthorId) -> String {
    if let TeamEventKind::Added { people, .. } = &mut event.kind
        && let Some(person) = people.iter_mut().find(|person| person.author == reader)
    {
        person.nick = Some("you".to_owned());
    }
    format!("{team}: {event}")
}

/// Whether a name has the form of a private room's. An open room may be named like that, too: only the node knows.
pub(crate) fn may_be_private(room: &RoomName) -> bool {
    let Some((_, ending)) = room.label().rsplit_once('-') else { return false };
    let ends_in_digits = ending.len() >= NAME_DIGITS && ending.bytes().all(|byte| byte.is_ascii_hexdigit());
    room.team().is_some() && ends_in_digits
}

pub(crate) fn is_group_name(room: &RoomName) -> bool {
    may_be_private(room) && room.label().rsplit_once('-').is_some_and(|(label, _)| label == GROUP_LABEL)
}

/// Only the invitation to a team's private room has an obstacle. Outside of teams, the label is not reserved.
pub(crate) fn is_to_group(invitation: &Invitation) -> bool {
    invitation.obstacle.is_some() && invitation.label == GROUP_LABEL
}
