//! The commits of a room's task on their way to the disk, and the callers that wait for them.
//!
//! The invariant: no answer that depends on a commit is given before that commit is on disk.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::{Arc, atomic::Ordering},
};

use distchat_crdt::{
    AuthorId, Commit, Message, Room,
    sync::{Imported, Ticket},
};
use tokio::sync::watch;

use super::{RoomTask, posters::Posters, tickets::Waiter};
use crate::{
    model::{error::RoomError, kinds::KindRole, update::trace::Transfer},
    room::{RoomFailure, slot::Reply},
    store::{CommitJob, StoreError},
};

/// How many frames of gossip may wait for the disk in any case. Each is one commit, of at most 64 KiB.
const MAX_UNWRITTEN_FRAMES: u64 = 16;

impl RoomTask {
    /// Hands a commit to the store, which answers the waiting callers itself. So a message on disk is acknowledged even
    /// if this task crashes meanwhile. If a caller gets no answer, its message was never handed over.
    ///
    /// `posters` is given if the messages were posted here. The commit takes out those who wait for it.
    pub(super) async fn commit(
        &mut self,
        number: u64,
        commit: Commit,
        posters: Option<&mut Posters>,
    ) -> Result<(), RoomFailure> {
        let own = self.shared.signer.author();
        let is_posted_here = posters.is_some();
        // Both must hold: a guest posts here under another key, and another device posts elsewhere under this key.
        let is_own = is_posted_here && commit.messages.first().is_some_and(|first| first.author() == own);
        let arrived_ms = self.shared.now().wall_ms;
        self.activity.note_commit();
        self.stay_hidden_if_silent(&commit.messages);
        if !is_posted_here {
            self.note_names(&commit.messages);
        }
        let commit = Arc::new(commit);
        self.pause.add_size(&commit.messages, own);

        let posters = match posters {
            Some(posters) => posters.take_first(commit.messages.len()),
            None => Posters::default(),
        };
        let tokens = posters.tokens(&commit.messages);
        let callers = Callers { posters, importer: self.commits.importer.take() };

        let frontier = self.frontier;
        let forked = self.commits.note_forks(&commit);
        let unannounced = self.slot.add_unannounced(commit.clone(), arrived_ms, frontier, forked);
        let tell_task = self.commits.submit(number);
        let slot = self.slot.clone();
        // The store's thread calls this when the transaction has ended.
        let done = move |result: Result<(), StoreError>| {
            let durable = result.is_ok();
            unannounced.durable.store(durable, Ordering::Release);
            tell_task(&result);
            let messages = &unannounced.commit.messages;
            if durable && is_own {
                slot.add_own_posts(messages);
            }
            let result = result.map_err(|error| slot.refused(error));
            callers.answer(&result, messages);
        };

        let room = self.slot.number;
        // Own messages of a conversation go into the outbox. A new name alone is not worth an envelope.
        let is_outgoing = is_own
            && self.slot.access.partner().is_some_and(|partner| partner != own)
            && commit.messages.iter().any(|message| !matches!(KindRole::of(message.kind()), KindRole::Name));
        let is_gossip = !is_posted_here && self.commits.last_arrival_is_gossip;
        let done = Box::new(done);
        let job = CommitJob { room, own, commit, arrived_ms, frontier, is_outgoing, is_gossip, tokens, done };
        self.slot.store.submit(job).await.map_err(|closed| RoomFailure::WhileRunning(closed.into()))
    }

    /// Arranges that the caller of an import is answered once its messages are on disk.
    pub(super) fn answer_import(&mut self, ticket: Ticket, imported: Imported) {
        let Some(Waiter::Import(reply)) = self.tickets.redeem(ticket) else { return };
        if imported.new > 0 {
            if let Some(gate) = self.shared.network.home_gate() {
                gate.imported(self.slot.id.topic());
            }
            // The store itself answers, so that messages on disk are reported as new even if this task crashes.
            self.commits.importer = Some(Importer { imported, reply });
        } else {
            // The known messages may still be on their way to the disk.
            self.commits.defer(reply, imported);
            self.commits.release(self.commits.written().through);
        }
    }
}

/// Those who wait for one commit.
struct Callers {
    posters: Posters,
    importer: Option<Importer>,
}

struct Importer {
    imported: Imported,
    reply: Reply<Imported>,
}

impl Callers {
    /// Answers each caller that still waits.
    fn answer(self, result: &Result<(), RoomError>, messages: &[Message]) {
        if let Some(Importer { imported, reply }) = self.importer {
            reply.send(result.clone().map(|()| imported)).ok();
        }
        self.posters.answer(result, messages);
    }
}

/// How far the store has come.
#[derive(Clone, Debug, Default)]
pub(super) struct Written {
    /// The number of the last commit that is on disk.
    pub(super) through: u64,
    pub(super) failed: Option<StoreError>,
}

type DeferredReply = Box<dyn FnOnce() + Send + Sync>;

#[derive(Default)]
pub(super) struct Commits {
    /// The number of the last commit handed to the store.
    last: u64,
    written: watch::Sender<Written>,
    /// Whether gossip has brought the last messages that were not posted here.
    last_arrival_is_gossip: bool,
    /// Answers that are given once the commit with this number is on disk.
    deferred: VecDeque<(u64, DeferredReply)>,
    /// The caller of an import whose new messages are in the next commit.
    importer: Option<Importer>,
    /// The authors whose keys are known to be used in two places. Users hear of each only once.
    forked: BTreeSet<AuthorId>,
}

impl Commits {
    pub(super) fn new(room: &Room) -> Self {
        let forked = room.authors().iter().filter(|(_, log)| log.is_forked()).map(|(author, _)| *author).collect();
        Self { forked, ..Self::default() }
    }

    /// Remembers the forks in a commit. Returns the authors of those that are new.
    fn note_forks(&mut self, commit: &Commit) -> Vec<AuthorId> {
        let mut newly_forked = Vec::new();
        for (author, log) in &commit.authors {
            if log.is_forked() && !self.forked.contains(author) {
                self.forked.insert(*author);
                newly_forked.push(*author);
            }
        }
        newly_forked
    }

    pub(super) fn last(&self) -> u64 {
        self.last
    }

    pub(super) fn note_transfer(&mut self, transfer: Transfer) {
        self.last_arrival_is_gossip = transfer == Transfer::Gossip;
    }

    /// Whether only a few frames of gossip wait for the disk. The room then goes on taking input, so that the frames of
    /// a burst can share a transaction.
    pub(super) fn are_few_frames(&self) -> bool {
        let unwritten = self.last.saturating_sub(self.written.borrow().through);
        self.last_arrival_is_gossip && unwritten < MAX_UNWRITTEN_FRAMES
    }

    pub(super) fn written(&self) -> Written {
        self.written.borrow().clone()
    }

    pub(super) fn watch(&self) -> watch::Receiver<Written> {
        self.written.subscribe()
    }

    /// Notes that a commit is handed to the store. Returns what the store must call with the result.
    fn submit(&mut self, number: u64) -> impl FnOnce(&Result<(), StoreError>) + use<> {
        self.last = number;
        let written = self.written.clone();
        move |result| {
            written.send_modify(|written| match result {
                Ok(()) => written.through = number,
                Err(error) => written.failed = Some(error.clone()),
            });
        }
    }

    /// Answers a caller once [`Self::release`] reaches the last commit so far.
    pub(super) fn defer<T: Send + Sync + 'static>(&mut self, reply: Reply<T>, answer: T) {
        let send_answer = move || {
            // The caller may have stopped waiting.
            reply.send(Ok(answer)).ok();
        };
        self.deferred.push_back((self.last, Box::new(send_answer)));
    }

    /// Gives the answers that waited for commits up to this one.
    pub(super) fn release(&mut self, through: u64) {
        while let Some((_, answer)) = self.deferred.pop_front_if(|(commit, _)| *commit <= through) {
            answer();
        }
    }

    pub(super) fn nobody_waits(&self) -> bool {
        self.deferred.is_empty()
    }
}
