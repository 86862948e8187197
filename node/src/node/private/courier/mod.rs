//! The task that sends and opens envelopes, and reports invitations.
//!
//! Its work is listed in the store, so it goes on where it was after a crash. It sleeps until a room has something for it.

mod incoming;
mod outgoing;

use std::{collections::BTreeSet, time::Duration};

use distchat_crdt::Key;

use self::outgoing::Unreachable;
pub(super) use self::outgoing::Urgency;
use crate::{
    model::{private::PrivateError, update::Update},
    node::Node,
};

/// The pause between two rounds. While work waits and nothing happens, it doubles up to the longest.
const PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

pub(super) async fn run(node: Node) {
    let mut unreachable = Unreachable::default();
    let mut reported = node.0.private.invited_before.get().cloned().unwrap_or_default();
    let (mut pause, mut failure) = (PAUSE, None);
    loop {
        let results = [
            node.open_envelopes().await,
            node.send_envelopes(Urgency::Overdue(&mut unreachable)).await,
            report_invitations(&node, &mut reported).await,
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

async fn report_invitations(node: &Node, reported: &mut BTreeSet<Key>) -> Result<bool, PrivateError> {
    let pending = node.pending().await?;
    let keys = pending.iter().map(|pending| pending.key).collect();
    let new = pending.into_iter().filter(|pending| !reported.contains(&pending.key)).collect();
    for invitation in node.describe(new).await? {
        node.0.shared.events.emit(Update::Invited(invitation.into()));
    }
    *reported = keys;
    Ok(false)
}
