//! The rooms that a command line names. Unlike a chat, a shell has shown the user nothing about them.

use distchat_node::RoomName;

use super::lookalike::{self, Lookalike};
use super::{Facts, Slip};
use crate::base::hints::Hints;
use crate::features::team::lookup;
use crate::model::question::{Consent, former};
use crate::rpc::{Client, Problem};

/// Silence must not publish what may be meant for a team's private room.
const NOT_SENT: Consent = Consent::Withheld { fallback: "nothing is sent" };

/// What the node knows about the names on a command line.
pub struct TargetFacts {
    lookalikes: Vec<Lookalike>,
    /// The warning that the team's open room is named like a private one.
    private_namesake: Option<String>,
    /// The warning that the name leads to a former colleague, and may mean somebody else.
    other_addressee: Option<String>,
}

impl TargetFacts {
    /// `written` is the room that the command changes. `addressed` is where it sends a message, if the user can be asked.
    pub async fn gather(
        node: &Client,
        named: Vec<RoomName>,
        written: Option<&RoomName>,
        addressed: Option<&RoomName>,
    ) -> Result<Self, Problem> {
        let lookalikes = lookalike::find(node, named).await?;
        let private_namesake = match written {
            Some(room) => Box::pin(lookup::clash_warning(node, room)).await,
            None => None,
        };
        let other_addressee = match addressed {
            Some(room) => Box::pin(former::doubtful_addressee(node, room)).await.map(|(_, warning)| warning),
            None => None,
        };
        Ok(Self { lookalikes, private_namesake, other_addressee })
    }
}

/// A shell asks only the first question, so the one at which silence sends nothing comes first.
pub(super) fn slips(target: &TargetFacts, facts: &Facts<'_>) -> Vec<Slip> {
    let mut slips = Vec::new();
    if let Some(warning) = &target.private_namesake {
        slips.push(Slip::with_prompt(warning.clone(), "post for the whole team?", NOT_SENT));
    }
    let move_warning = facts.alert.and_then(|alert| alert.move_warning(Hints::Shell));
    let is_in_team = facts.room.is_some_and(|room| room.team().is_some());
    if is_in_team && let Some(warning) = &move_warning {
        slips.push(Slip::with_prompt(warning.clone(), "send it anyway?", NOT_SENT));
    }
    slips.extend(target.lookalikes.iter().map(of_lookalike));
    if let Some(warning) = &target.other_addressee {
        let consent = Consent::Assumed { fallback: "it is sent" };
        slips.push(Slip::with_prompt(warning.clone(), "send it to the one who has left?", consent));
    }
    if !is_in_team && let Some(warning) = move_warning {
        slips.push(Slip::in_shell(warning));
    }
    slips
}

fn of_lookalike(lookalike: &Lookalike) -> Slip {
    let warning = lookalike.warning.clone();
    let is_in_use = !lookalike.is_new && !lookalike.is_like_group;
    if is_in_use {
        return Slip::without_question(warning);
    }
    let consent = if lookalike.fits_unlisted { NOT_SENT } else { Consent::Assumed { fallback: "it is posted there" } };
    Slip::with_prompt(warning, "post in the public room anyway?", consent)
}
