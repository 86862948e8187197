//! The events and invitations of a team's private rooms and group messages.

use distchat_node::{AuthorId, Invitation, TeamEvent, TeamEventKind};

use crate::base::room_kind::GROUP_LABEL;

/// Words a team's event for `reader`, who is "you" among those added to a private room. Not yet escaped.
pub fn news(team: &str, mut event: TeamEvent, reader: AuthorId) -> String {
    if let TeamEventKind::Added { people, .. } = &mut event.kind
        && let Some(person) = people.iter_mut().find(|person| person.author == reader)
    {
        person.nick = Some("you".to_owned());
    }
    format!("{team}: {event}")
}

/// Only the invitation to a team's private room has an obstacle. Outside of teams, the label is not reserved.
pub(crate) fn is_to_group(invitation: &Invitation) -> bool {
    invitation.obstacle.is_some() && invitation.label == GROUP_LABEL
}
