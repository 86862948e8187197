//! Carrying out the replica's outputs.

use std::sync::{Arc, PoisonError, atomic::Ordering};

use distchat_crdt::{
    Commit, Fingerprint,
    clock::Now,
    sync::{Imported, Input, Output, Peer, SyncState, Ticket},
};
use libp2p::PeerId;

use super::{Task, commits::Written, tickets::Waiter};
use crate::{
    model::{error::RoomError, event::Event, kinds::Role},
    net::Offence,
    room::{RoomFailure, slot::Poster},
    store::{CommitJob, Frontier},
};

/// The caller that waits for a message to be on disk, if any. One that has several waits at the last.
pub(super) type Waiting = Option<Poster>;

impl Task {
    /// Carries out the replica's outputs. `waiting` has one entry for each message that was just written here.
    pub(super) async fn perform(&mut self, outputs: Vec<Output>, mut waiting: Vec<Waiting>) -> Result<(), RoomFailure> {
        let has_callers = !waiting.is_empty();
        // This is noted before the peer gets its answer. Otherwise its next request might be taken for a stranger's.
        for output in &outputs {
            if let Output::Entered { peer, author } = output
                && let Some(peer) = peer_id(peer)
            {
                self.note_entered(peer, *author);
            }
        }
        for output in outputs {
            match output {
                Output::Commit { number, commit } => {
                    let own = self.shared.signer.author();
                    let is_own = has_callers && commit.messages.first().is_some_and(|first| first.author() == own);
                    self.commit(number, commit, &mut waiting, is_own).await?;
                }
                Output::Ask { peer, id, request } => {
                    if let Some(peer) = peer_id(&peer) {
                        self.shared.network.request(self.slot.handle(), peer, id, request);
                    }
                }
                Output::Answer { ticket, response } => {
                    // The peer that asked may be gone.
                    if let Some(Waiter::Request(reply)) = self.tickets.redeem(ticket) {
                        reply.send(response).ok();
                    }
                }
                Output::Read { id, keys, max_bytes } => self.read(id, keys, max_bytes),
                Output::Verdict { ticket, verdict } => {
                    if let Some(Waiter::Frame(ticket)) = self.tickets.redeem(ticket) {
                        self.shared.network.verdict(ticket, verdict, self.replica.new_in_frame());
                    }
                }
                // The store has answered the caller, and does so even if this task crashes: see [`Task::commit`].
                Output::Said { .. } => {}
                Output::Imported { ticket, imported, .. } => self.imported(ticket, imported),
                Output::Stored { .. } => self.announce().await?,
                Output::Publish { frame } => self.publish(&frame),
                Output::Entered { peer, author } => self.entered(&peer, author),
                Output::Receipt { author, through } => self.receipt(author, through),
                Output::Holds { .. } => self.slot.note_receipt(),
                Output::Synced { peer, received, sent, fingerprint } => {
                    self.caught_up();
                    // Sync rounds never end, so users are only told what is new.
                    let news = received + sent > 0 || self.synced.get(&peer) != Some(&fingerprint);
                    self.synced.insert(peer.clone(), fingerprint);
                    if let Some(peer_id) = peer_id(&peer).filter(|_| news) {
                        self.tell_synced(peer_id, (received, sent), fingerprint);
                    }
                }
                Output::Offence { peer, why } => {
                    tracing::debug!(room = %self.slot.name, ?peer, why, "a peer broke the protocol");
                    if let Some(peer) = peer_id(&peer) {
                        self.shared.network.charge(peer, Offence::Message);
                    }
                }
            }
        }
        // The replica could not make messages of these, and never will.
        for waiting in waiting.into_iter().flatten() {
            waiting.reply.send(Err(RoomError::Clock)).ok();
        }
        Ok(())
    }

    /// Hands a commit to the store, which answers the waiting callers itself. So a message on disk is acknowledged even
    /// if this task crashes meanwhile. If a caller gets no answer, its message was never handed over.
    async fn commit(
        &mut self,
        number: u64,
        commit: Commit,
        waiting: &mut Vec<Waiting>,
        is_own: bool,
    ) -> Result<(), RoomFailure> {
        let now = self.shared.now();
        self.activity.stored();
        let commit = Arc::new(commit);
        self.size.add(&commit.messages, self.shared.signer.author());
        let waiting: Vec<Waiting> = waiting.drain(..commit.messages.len().min(waiting.len())).collect();
        let tokens = waiting.iter().zip(&commit.messages);
        let tokens = tokens.filter_map(|(waiting, message)| Some((waiting.as_ref()?.token?, message.key()))).collect();
        let posted = commit.clone();
        let slot = self.slot.clone();
        let frontier = self.frontier;
        let forked = commit.authors.iter().filter(|(_, log)| log.is_forked()).map(|(author, _)| *author);
        let forked = forked.filter(|author| self.forked.insert(*author)).collect();
        let unannounced = self.slot.committing(commit.clone(), now.wall_ms, frontier, forked);
        let written = self.commits.submit(number);
        let imported = self.importing.take();
        let done = move |result: Result<(), crate::store::StoreError>| {
            let durable = result.is_ok();
            unannounced.durable.store(durable, Ordering::Release);
            written(&result);
            if durable && is_own {
                slot.add_own_posts(&posted.messages);
            }
            let result = result.map_err(|error| slot.refused(error));
            // The callers may have stopped waiting.
            if let Some((imported, reply)) = imported {
                reply.send(result.clone().map(|()| imported)).ok();
            }
            for (waiting, end) in waiting.into_iter().zip(1_usize..) {
                if let Some(Poster { count, reply, .. }) = waiting {
                    let messages = posted.messages.get(end.saturating_sub(count)..end).unwrap_or_default();
                    reply.send(result.clone().map(|()| messages.to_vec())).ok();
                }
            }
        };
        let own = self.shared.signer.author();
        let room = self.slot.number;
        let arrived_ms = now.wall_ms;
        // A new name alone is not worth an envelope.
        let is_outgoing = is_own
            && self.slot.access.partner().is_some_and(|partner| partner != own)
            && commit.messages.iter().any(|message| !matches!(Role::of(message.kind()), Role::Name));
        let job = CommitJob { room, own, commit, arrived_ms, frontier, is_outgoing, tokens, done: Box::new(done) };
        self.slot.store.submit(job).await.map_err(|closed| RoomFailure::Store(closed.into()))
    }

    /// Handles the replica's verdict on an import.
    fn imported(&mut self, ticket: Ticket, imported: Imported) {
        let Some(Waiter::Import(reply)) = self.tickets.redeem(ticket) else { return };
        if imported.new > 0 {
            self.shared.network.home_gate().inspect(|gate| gate.imported(self.slot.id.topic()));
            // The store itself answers, so that messages on disk are reported as new even if this task crashes.
            self.importing = Some((imported, reply));
        } else {
            // The known messages may still be on their way to the disk.
            self.commits.defer(reply, imported);
            self.commits.release(self.commits.written().through);
        }
    }

    /// Handles the progress of the store.
    pub(super) async fn written(&mut self, written: &Written) -> Result<(), RoomFailure> {
        // Commits before a failed one are on disk, so they are announced in any case.
        let outputs = self.replica.handle(self.shared.now(), Input::Committed { through: written.through });
        self.perform(outputs, Vec::new()).await?;
        self.commits.release(written.through);
        match &written.failed {
            None => Ok(()),
            Some(error) => Err(error.clone().into()),
        }
    }

    fn read(&mut self, id: u64, keys: Vec<distchat_crdt::Key>, max_bytes: usize) {
        let store = self.slot.store.clone();
        let (room, name) = (self.slot.number, self.slot.name.clone());
        self.reads.push(Box::pin(async move {
            let bodies = store.read(room, keys, max_bytes).await.unwrap_or_else(|error| {
                tracing::warn!(room = %name, %error, "messages for a peer could not be read");
                Vec::new()
            });
            Input::Read { id, bodies }
        }));
    }

    fn tell_synced(&mut self, peer_id: PeerId, (received, sent): (u64, u64), mut fingerprint: Fingerprint) {
        if self.slot.access.lineage.lifetime.is_some() {
            self.show_status();
            let whole = self.slot.anchor().as_ref().unwrap_or(&self.slot).info();
            if received + sent == 0 && whole.sync != SyncState::InSync {
                return;
            }
            fingerprint = whole.fingerprint;
        }
        self.shared.events.emit(Event::Synced { room: self.slot.name.clone(), peer_id, received, sent, fingerprint });
    }

    /// Marks the room as caught up. The messages on disk have been shown. Those still on their way to the disk keep the
    /// frontier that they arrived with.
    pub(super) fn caught_up(&mut self) {
        self.frontier = Frontier { key: self.feed.view.newest_shown, unfinished: false };
    }

    /// Reports that another author has on disk what was written here, up to and including one message.
    fn receipt(&self, author: distchat_crdt::AuthorId, through: distchat_crdt::Key) {
        self.slot.confirmed(author, through);
        if author == self.shared.signer.author() && !self.slot.access.is_own_room() {
            // The peer's author is this node's own, at another place or in an earlier process. That does not mean that
            // anybody else has the messages.
            return;
        }
        self.slot.note_receipt();
        self.shared.events.emit(Event::Receipt { room: self.slot.name.clone(), author, through });
    }

    fn entered(&self, peer: &Peer, author: distchat_crdt::AuthorId) {
        let Some(peer_id) = peer_id(peer) else { return };
        let address =
            self.shared.network.peers().into_iter().find(|(id, _)| *id == peer_id).map(|(_, address)| address);
        if let Some(address) = address
            && self.shared.first_proof(peer_id, author)
        {
            self.shared.events.emit(Event::Peer { peer_id, author: Some(author), connected: true, address });
        }
    }

    /// Tells users when this computer's clock turns out to be off, or a peer's.
    pub(super) fn tell_clock(&self, now: Now) {
        let off_ms = self.replica.clock(now).off_ms;
        let mut warnings = self.shared.clock_warnings.lock().unwrap_or_else(PoisonError::into_inner);
        if let (true, Some(offset_ms)) = (warnings.is_news(now, off_ms), off_ms) {
            self.shared.events.emit(Event::ClockOff { offset_ms });
        }
        for peer in self.replica.clocks().left_out(now).filter(|_| off_ms.is_none()) {
            let Some((_, author)) = self.replica.peers().find(|(other, _)| *other == peer) else { continue };
            // Those who are here come first.
            let members = || self.members(MAX_NAMED).into_iter().find(|member| member.author == author);
            let nick = || members().map_or_else(|| author.short(), |member| member.nick);
            if let Some(name) = warnings.peer_news(now, author, nick) {
                let is_behind = self.replica.clock_offset_ms(now, peer).is_some_and(i64::is_negative);
                let how = if is_behind { "behind" } else { "ahead" };
                let message =
                    format!("the clock of {name} is {how}, and is ignored; it should be set on that computer");
                self.shared.events.emit(Event::Warning { code: "peer-clock-off".into(), message });
            }
        }
    }
}

/// Among how many members the name of a peer with a wrong clock is looked for.
const MAX_NAMED: usize = 1_000;

pub(super) fn peer_id(peer: &Peer) -> Option<PeerId> {
    PeerId::from_bytes(peer.as_bytes()).ok()
}
