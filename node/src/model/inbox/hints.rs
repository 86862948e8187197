//! Recognises the texts that follow some invitations in stored conversations. No node posts them any more.

use super::Concern;
use crate::model::line::Line;

const START: &str = "I invite you to ";
const TEAM_END: &str = ". If you see no invitation, update the program.";
const ROOM_END: &str = ". Without an invitation beside this, update the program.";

/// Whether a line is such a text. It gets no card and no badge, because the invitation has both.
pub(crate) fn is_invitation_hint(line: &Line) -> bool {
    let text = line.text();
    let has_end = text.ends_with(TEAM_END) || text.ends_with(ROOM_END);
    line.concern == Some(Concern::Direct) && text.starts_with(START) && has_end
}
