//! The task that sends and opens envelopes, and reports invitations, moves and proposals of relays.
//!
//! Its work is listed in the store, so it goes on where it was after a crash. It sleeps until a room has something for it.

mod incoming;
mod outgoing;

use std::{collections::BTreeSet, time::Duration};

use distchat_crdt::{Key, relay::RelayAddress};

use self::outgoing::Unreachable;
pub(super) use self::outgoing::Urgency;
use super::{moves::Mark, rooms::Pending};
use crate::{
    model::{
        private::{Move, PrivateError, relay::RelayProposal},
        update::Update,
    },
    node::Node,
};

/// The pause between two rounds. While work waits and nothing happens, it doubles up to the longest.
const PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

/// The invitations and moves that users know of.
#[derive(Clone, Debug, Default)]
pub(super) struct Reported {
    /// With their relays. One may arrive after its invitation, and accepting would dial it.
    invitations: BTreeSet<(Key, Option<RelayAddress>)>,
    moves: BTreeSet<Mark>,
    proposals: BTreeSet<Key>,
}

impl Reported {
    pub(super) fn of(pending: &[Pending], moves: &[(Mark, Move)], proposals: &[RelayProposal]) -> Self {
        let proposals = proposals.iter().map(|proposal| proposal.key).collect();
        let invitations = pending.iter().map(|pending| (pending.key, pending.relay.clone())).collect();
        Self { invitations, moves: moves.iter().map(|(mark, _)| *mark).collect(), proposals }
    }
}

pub(super) async fn run(node: Node) {
    let mut unreachable = Unreachable::default();
    let mut reported = node.0.private.reported_before.get().cloned().unwrap_or_default();
    let (mut pause, mut failure) = (PAUSE, None);
    loop {
        let results = [
            node.open_envelopes().await,
            node.send_envelopes(Urgency::Overdue(&mut unreachable)).await,
            report(&node, &mut reported).await,
        ];
        let work_waits = results.iter().any(|result| *result != Ok(false));
        let error = results.into_iter().find_map(Result::err);
        if let Some(error) = error.as_ref().filter(|_| error != failure) {
            tracing::warn!(%error, "direct messages wait, and are tried again");
        }
        failure = error;
        tokio::time::sleep(PAUSE).await;
        tokio::select! {
            () = node.0.shared.mail.notified() => pause = PAUSE,
            () = tokio::time::sleep(pause), if work_waits => pause = (2 * pause).min(LONGEST_PAUSE),
        }
    }
}

/// Reports the invitations and moves that are new.
async fn report(node: &Node, reported: &mut Reported) -> Result<bool, PrivateError> {
    let pending = node.pending().await?;
    let moves = node.marked_moves(&pending).await?;
    let proposals = node.relay_proposals().await?;
    let present = Reported::of(&pending, &moves, &proposals);
    let new = pending.into_iter().filter(|it| !reported.invitations.contains(&(it.key, it.relay.clone()))).collect();
    let invitations = node.describe(new).await?;
    for (_, moved) in moves.into_iter().filter(|(mark, _)| !reported.moves.contains(mark)) {
        node.0.shared.events.emit(Update::Moved(moved.into()));
    }
    for invitation in invitations {
        node.0.shared.events.emit(Update::Invited(invitation.into()));
    }
    let is_new =
        |it: &RelayProposal| !it.is_declined && it.by.author != node.author() && !reported.proposals.contains(&it.key);
    for proposal in proposals.into_iter().filter(is_new) {
        node.0.shared.events.emit(Update::RelayProposed(proposal.into()));
    }
    *reported = present;
    Ok(false)
}
