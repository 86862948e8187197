//! What speaks against writing to somebody outside of a team, where no roster keeps them out.
//!
//! An objection holds in a room until the user dismisses it there. The room then lists the objection's [`Mark`]. A
//! departure from a team has the mark of its entry, so a second departure is a new objection.

use distchat_crdt::{AuthorId, Topic};

use super::{Account, Step, names::Mark, observed::Observed, rooms::RoomEntry, teams::colleagues};
use crate::model::private::{Objection, Trust};

/// Returns the weightiest objection to an author that the user has not dismissed in `room`.
pub(crate) fn open(
    account: &Account,
    room: Option<&RoomEntry>,
    author: AuthorId,
    is_retired: bool,
) -> Option<Objection> {
    let is_dismissed = |mark: Mark| room.is_some_and(|room| room.has_spent(mark));
    let mut objections = all(account, author, is_retired).into_iter();
    let (_, objection) = objections.find(|(mark, _)| !is_dismissed(*mark))?;
    Some(objection)
}

/// Dismisses the present objections to these authors in a room.
pub(super) fn dismiss(step: &mut Step<'_>, room: Topic, authors: &[AuthorId], observed: &Observed) {
    for author in authors {
        for (mark, _) in all(&step.account, *author, observed.is_retired(*author)) {
            step.edit(room, |entry| entry.spend(mark));
        }
    }
}

fn all(account: &Account, author: AuthorId, is_retired: bool) -> Vec<(Mark, Objection)> {
    let mut objections = Vec::new();
    if is_retired {
        // The inverse keeps this mark apart from that of a failed verification.
        let mark = author.0.map(|byte| !byte);
        objections.push((mark, Objection::Retired));
    }
    for (team, entry) in colleagues::departures(account, author) {
        objections.push((entry.0, Objection::LeftTeam(team)));
    }
    let partner = account.rooms.conversation_with(author).and_then(|entry| entry.partner.as_ref());
    if partner.is_some_and(|partner| partner.trust == Trust::Mismatch) {
        objections.push((author.0, Objection::FailedVerification));
    }
    objections
}
