//! The task that keeps the plan current, repeats the intents that have failed, and reports invitations, moves and proposals.
//!
//! The *plan* says which rooms are open to whom. An *intent* is a message that the account has yet to post. A *move* says
//! that its author has gone on to a successor of a room.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{AuthorId, Key, relay::RelayAddress};
use tokio::{
    sync::{Mutex, Notify, watch},
    time::sleep,
};

use super::{Committer, intents::Poster};
use crate::{
    account::{
        Account, AccountInput, invitations, moves, names::Mark, observed::Observed, plan::AccessPlan, relays,
        rooms::RoomEntry, teams,
    },
    model::{
        error::RoomError,
        private::PrivateError,
        update::{EventHub, Update},
    },
    net::Network,
    node::{account_file::AccountFile, observer::Observer, registry::OpenRooms, wiring::Wiring},
    util::time::now_ms,
};

/// The pause between two rounds. While work waits and nothing happens, it doubles up to the longest.
const PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(10);
/// How often a plan with earlier rooms is made anew, because it changes as their moves grow old.
const REPLAN_INTERVAL: Duration = Duration::from_secs(60 * 60);

/// Something that users are told of once.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reported {
    /// An invitation is reported again if its relay arrives later, because accepting would then dial that relay.
    Invitation(Key, Option<RelayAddress>),
    Move(Mark),
    Proposal(Key),
}

/// Returns what waits for the user.
fn waiting(account: &Account, observed: &Observed) -> Vec<(Reported, Update)> {
    let mut all = Vec::new();
    for (mark, moved) in moves::open(account, observed) {
        all.push((Reported::Move(mark), Update::Moved(moved.into())));
    }
    let all_pending = invitations::pending(account, observed);
    let rivals = moves::rivals(account, observed, &all_pending);
    for pending in all_pending {
        let invitation = pending.describe(account, observed, &rivals);
        all.push((Reported::Invitation(pending.key, pending.relay.clone()), Update::Invited(invitation.into())));
    }
    for invitation in teams::invitations::describe_pending(account, observed) {
        all.push((Reported::Invitation(invitation.key, None), Update::Invited(invitation.into())));
    }
    for proposal in relays::proposals(account, observed) {
        let is_own = proposal.by.author == account.me;
        if !proposal.is_declined && !is_own {
            all.push((Reported::Proposal(proposal.key), Update::RelayProposed(proposal.into())));
        }
    }
    all
}

/// Returns what was already waiting at the start. Users list these themselves, so they count as reported.
pub(super) fn waiting_at_start(account: &Account, observed: &Observed) -> BTreeSet<Reported> {
    waiting(account, observed).into_iter().map(|(subject, _)| subject).collect()
}

pub(in crate::node) struct Upkeep {
    /// Held while intents are carried out, or a plan is made. So a plan misses no invitation: each is either still an
    /// intent, or already in the history.
    work: Mutex<()>,
    plan: watch::Sender<Arc<AccessPlan>>,
    account: Arc<AccountFile>,
    committer: Arc<Committer>,
    poster: Poster,
    observer: Arc<Observer>,
    rooms: OpenRooms,
    network: Network,
    events: Arc<EventHub>,
    /// Wakes this task when the history has something new for the account.
    history_news: Arc<Notify>,
    courier_work: Arc<Notify>,
    relay_work: Arc<Notify>,
    team_news: Arc<Notify>,
}

impl Upkeep {
    pub(super) fn new(wiring: &Wiring, committer: &Arc<Committer>, poster: Poster) -> Self {
        Self {
            work: Mutex::default(),
            plan: wiring.shared.plan.clone(),
            account: wiring.account.clone(),
            committer: committer.clone(),
            poster,
            observer: wiring.observer.clone(),
            rooms: wiring.rooms.clone(),
            network: wiring.shared.network.clone(),
            events: wiring.shared.events.clone(),
            history_news: wiring.shared.observed.clone(),
            courier_work: wiring.shared.mail.clone(),
            relay_work: wiring.shared.relay_work.clone(),
            team_news: wiring.team_news.clone(),
        }
    }

    pub(super) async fn run(self: Arc<Self>, mut reported: BTreeSet<Reported>) {
        let mut changes = self.account.changes();
        let mut pause = PAUSE;
        let mut last_error = None;
        loop {
            let posted = self.resume().await;
            let in_transit = match self.report(&mut reported).await {
                Ok(()) => self.note_told().await,
                Err(error) => Err(error),
            };
            let awaits_sync = Box::pin(self.poster.awaits_sync()).await;
            let is_sync_awaited = awaits_sync == Ok(true);
            let result = posted.and(awaits_sync).and(in_transit);
            let is_move_in_transit = result == Ok(true);
            let work_waits = result.is_err() || is_move_in_transit || is_sync_awaited;
            let error = result.err();
            if error != last_error
                && let Some(error) = &error
            {
                tracing::warn!(%error, "invitations and moves wait, and are tried again");
            }
            last_error = error;
            let has_earlier_rooms = !self.plan.borrow().earlier.is_empty();
            tokio::select! {
                () = self.history_news.notified() => pause = PAUSE,
                _ = changes.changed() => pause = PAUSE,
                () = sleep(pause), if work_waits => pause = (2 * pause).min(LONGEST_PAUSE),
                () = sleep(REPLAN_INTERVAL), if has_earlier_rooms => self.relay_work.notify_one(),
            }
            // If a peer's arrival has woken this task, the pause lets the peer appear in its room's status.
            sleep(PAUSE).await;
        }
    }

    /// Makes the plan anew, and tells the user what is new.
    async fn report(self: &Arc<Self>, reported: &mut BTreeSet<Reported>) -> Result<(), RoomError> {
        let observed = self.refresh().await?;
        if !observed.retirements.is_empty() {
            self.team_news.notify_one();
        }
        let before = std::mem::take(reported);
        for (subject, update) in waiting(&self.account.read(), &observed) {
            // A move concerns whoever writes in the room, even if no invitation can reach them.
            let is_wanted = self.account.has_conversations() || matches!(subject, Reported::Move(_));
            if is_wanted && !before.contains(&subject) {
                self.events.emit(update);
            }
            reported.insert(subject);
        }
        Ok(())
    }

    /// Commits a change, and carries out its intents. Once it has begun, it completes even if the caller stops waiting.
    pub(in crate::node) async fn carry_out(
        self: &Arc<Self>,
        input: AccountInput,
    ) -> Result<Option<RoomEntry>, PrivateError> {
        let upkeep = self.clone();
        let working = tokio::spawn(async move {
            let _work = upkeep.work.lock().await;
            let before = upkeep.account.read();
            let room = upkeep.committer.commit(input).await?;
            // The courier needs the plan before it sees an invitation.
            upkeep.replan().await?;
            upkeep.poster.post(|intent| !before.intents.contains(intent)).await?;
            Ok(room)
        });
        working.await.unwrap_or(Err(RoomError::Closed.into()))
    }

    /// Carries out the intents that are left to post.
    pub(super) async fn resume(&self) -> Result<(), RoomError> {
        let _work = self.work.lock().await;
        Box::pin(self.poster.post(|_| true)).await
    }

    /// Makes the plan anew, and returns the observations behind it. This runs in its own task, so that a caller that
    /// stops polling does not keep the lock.
    pub(in crate::node) async fn refresh(self: &Arc<Self>) -> Result<Arc<Observed>, RoomError> {
        let upkeep = self.clone();
        let planning = tokio::spawn(async move {
            let _work = upkeep.work.lock().await;
            upkeep.replan().await
        });
        planning.await.unwrap_or(Err(RoomError::Closed))
    }

    /// The caller holds the lock `work`.
    async fn replan(&self) -> Result<Arc<Observed>, RoomError> {
        let observed = self.observer.relevant().await?;
        // The plan is made even if the account cannot be saved. It then refuses posts in a room whose move could not be
        // followed.
        if let Err(error) = self.committer.commit(AccountInput::Review(observed.clone())).await {
            tracing::debug!(%error, "the account is reviewed again later");
        }
        let plan = Arc::new(AccessPlan::of(&self.account.read(), &observed, now_ms()));
        let old_plan = self.plan.send_replace(plan.clone());
        if old_plan != plan {
            if let Some(gate) = self.network.gate() {
                gate.notify();
            }
            self.relay_work.notify_one();
            self.courier_work.notify_one();
        }
        Ok(observed)
    }

    /// Those who stay behind may enter an earlier room until they have the message that announces the move. This notes
    /// who has it by now. Returns whether any such peer was there, so that another round is needed.
    async fn note_told(&self) -> Result<bool, RoomError> {
        let account = self.account.read();
        let plan = self.plan.borrow().clone();
        let mut is_move_in_transit = false;
        for (&topic, earlier) in &plan.earlier {
            let Some(entry) = account.rooms.get(topic) else { continue };
            let Some(room) = self.rooms.get(entry.name.expose()) else { continue };
            let mut to_tell: Vec<AuthorId> = room.slot().status.borrow().peers.iter().map(|peer| peer.author).collect();
            to_tell.retain(|author| {
                let is_member = earlier.admitted.contains(author);
                // Asked about a near peer, the plan also admits whoever has not been told yet.
                let is_far = false;
                !is_member && plan.admits(topic, *author, is_far) == Some(true)
            });
            let has_unposted = account.intents.iter().any(|intent| intent.room().topic == topic);
            if to_tell.is_empty() || has_unposted {
                continue;
            }
            is_move_in_transit = true;
            let mut told = to_tell;
            // A receipt for the user's last message covers all their earlier ones, and so the move.
            let own_tip = room.store()?.tip(room.slot().number, account.me).await?;
            if let Some((last, _)) = own_tip {
                let receipt = room.receipt(last).await?;
                told.retain(|author| receipt.on.contains(author));
            }
            self.account.note(AccountInput::Told(topic, told)).await?;
        }
        Ok(is_move_in_transit)
    }
}
