//! The task that keeps the plan current, repeats the intents that have failed, and reports invitations, moves and proposals.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{Key, RoomName, relay::RelayAddress};
use tokio::time::sleep;

use super::{commit, intents, observe};
use crate::{
    account::{Account, Input, invitations, moves, names::Mark, observed::Observed, plan::Plan, relays, teams},
    model::{error::RoomError, update::Update},
    node::Node,
    util::time::now_ms,
};

/// The pause between two rounds. While work waits and nothing happens, it doubles up to the longest.
const PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// How often time alone can change a plan that has earlier rooms.
const TICK: Duration = Duration::from_secs(60 * 60);

/// Something that users are told of once.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::node) enum Reported {
    /// The relay may arrive after its invitation, and accepting would dial it.
    Invitation(Key, Option<RelayAddress>),
    Move(Mark),
    Proposal(Key),
}

/// Returns what waits for the user.
pub(in crate::node) fn waiting(account: &Account, seen: &Observed) -> Vec<(Reported, Update)> {
    let mut all = Vec::new();
    for (mark, moved) in moves::open(account, seen) {
        all.push((Reported::Move(mark), Update::Moved(moved.into())));
    }
    for it in invitations::pending(account, seen) {
        all.push((Reported::Invitation(it.key, it.relay.clone()), Update::Invited(it.describe(account, seen).into())));
    }
    for it in teams::invitations::describe_pending(account, seen) {
        all.push((Reported::Invitation(it.key, None), Update::Invited(it.into())));
    }
    for it in relays::proposals(account, seen).into_iter().filter(|it| !it.is_declined && it.by.author != account.me) {
        all.push((Reported::Proposal(it.key), Update::RelayProposed(it.into())));
    }
    all
}

/// `reported` had come before the start. Users ask for these.
pub(in crate::node) async fn run(node: Node, mut reported: BTreeSet<Reported>) {
    let (mut changes, mut pause, mut failure) = (node.0.account.changes(), PAUSE, None);
    loop {
        let posted = resume(&node).await;
        let telling = async {
            let seen = refresh(&node).await?;
            (!seen.retirements.is_empty()).then(|| node.0.teams.changed.notify_one());
            let before = std::mem::take(&mut reported);
            for (what, update) in waiting(&node.0.account.read(), &seen) {
                if !before.contains(&what) && node.0.account.has_conversations {
                    node.hub().emit(update);
                }
                reported.insert(what);
            }
            note_told(&node).await
        };
        let result = posted.and(telling.await);
        let (work_waits, error) = (result != Ok(false), result.err());
        if let Some(error) = error.as_ref().filter(|_| error != failure) {
            tracing::warn!(%error, "invitations and moves wait, and are tried again");
        }
        failure = error;
        let has_earlier = !node.0.shared.plan().earlier.is_empty();
        tokio::select! {
            () = node.0.shared.observed.notified() => pause = PAUSE,
            _ = changes.changed() => pause = PAUSE,
            () = sleep(pause), if work_waits => pause = (2 * pause).min(LONGEST_PAUSE),
            () = sleep(TICK), if has_earlier => node.0.shared.relay_work.notify_one(),
        }
        // A peer that has entered is in its room's status by then.
        sleep(PAUSE).await;
    }
}

/// Carries out the intents that are left to post.
pub(in crate::node) async fn resume(node: &Node) -> Result<(), RoomError> {
    let _work = node.0.account.work.lock().await;
    Box::pin(intents::post(node, |_| true)).await
}

/// Makes the plan anew, and returns what it follows from. No caller that stops waiting holds up the others.
pub(in crate::node) async fn refresh(node: &Node) -> Result<Arc<Observed>, RoomError> {
    let node = node.clone();
    let planning = tokio::spawn(async move {
        let _work = node.0.account.work.lock().await;
        replan(&node).await
    });
    planning.await.unwrap_or(Err(RoomError::Closed))
}

/// The caller holds the lock `work`.
pub(super) async fn replan(node: &Node) -> Result<Arc<Observed>, RoomError> {
    let (shared, seen) = (&node.0.shared, observe::news(node).await?);
    // Without a disk, the plan matters all the more: it refuses posts in a room that could not follow.
    if let Err(error) = commit(node, Input::Review(seen.clone())).await {
        tracing::debug!(%error, "the account is reviewed again later");
    }
    let plan = Arc::new(Plan::of(&node.0.account.read(), &seen, now_ms()));
    if shared.plan.send_replace(plan.clone()) != plan {
        shared.network.gate().inspect(|gate| gate.notify());
        [&shared.relay_work, &shared.mail].iter().for_each(|task| task.notify_one());
    }
    Ok(seen)
}

/// Notes who has stayed behind in an earlier room, and has got the move. Returns whether anybody is still getting it.
async fn note_told(node: &Node) -> Result<bool, RoomError> {
    let (account, plan, mut waits) = (node.0.account.read(), node.0.shared.plan(), false);
    for (topic, earlier) in &plan.earlier {
        let name: Option<&RoomName> = account.rooms.get(*topic).map(|entry| entry.name.expose());
        let Some(room) = name.and_then(|name| node.room(name)) else { continue };
        let mut outsiders = Vec::from_iter(room.slot().status.borrow().peers.iter().map(|peer| peer.author));
        outsiders
            .retain(|author| !earlier.admitted.contains(author) && plan.admits(*topic, *author, false) == Some(true));
        if outsiders.is_empty() || account.intents.iter().any(|intent| intent.room().topic == *topic) {
            continue;
        }
        waits = true;
        // A receipt covers all earlier messages of the same author.
        if let Some((last, _)) = room.store()?.tip(room.slot().number, account.me).await? {
            let receipt = room.receipt(last).await?;
            outsiders.retain(|author| receipt.on.contains(author));
        }
        node.0.account.note(Input::Told(*topic, outsiders)).await?;
    }
    Ok(waits)
}
