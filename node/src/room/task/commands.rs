//! Carrying out the commands of a room's users.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId, Key,
    sync::{Imported, Input},
};

use super::{RoomTask, tickets::Waiter};
use crate::{
    model::{
        error::RoomError,
        event::{FingerprintInfo, Receipt},
    },
    room::{
        RoomFailure,
        slot::{Reply, RoomCommand},
    },
};

impl RoomTask {
    pub(super) async fn handle_command(&mut self, command: RoomCommand) -> Result<(), RoomFailure> {
        self.activity.note_input();
        self.update_pause().await?;

        // A retry gets the messages of its first attempt, even in a paused room.
        if let RoomCommand::Post { poster, .. } | RoomCommand::PostAs { poster, .. } = &command
            && let Some(token) = poster.token
            && let Some(messages) = self.register_token(token, poster.count).await?
        {
            // Matched again, this time by value, because answering consumes the poster.
            if let RoomCommand::Post { poster, .. } | RoomCommand::PostAs { poster, .. } = command {
                poster.reply.send(Ok(messages)).ok();
            }
            return Ok(());
        }
        if command.adds()
            && let Some(why) = self.why_paused()
        {
            command.refuse(why);
            return Ok(());
        }

        // The answer to any other command must include what its caller has posted before.
        if !matches!(command, RoomCommand::Post { .. }) {
            self.post_queued().await?;
        }
        match command {
            RoomCommand::Post { posts, must_leave_space, poster } => {
                if must_leave_space && let Some(why) = self.why_crowding(&posts).await? {
                    poster.reply.send(Err(why)).ok();
                    return Ok(());
                }
                self.queue_posts(posts, poster);
            }
            RoomCommand::PostAs { signer, prev, kind, body, poster } => {
                self.post_as_guest(&signer, prev, (kind, body), poster).await?;
            }
            RoomCommand::Lines { page, detail, reply } => {
                self.handle_written().await?;
                // Otherwise the caller would get a waiting line twice: now, and when it is reported.
                self.announce_all().await?;
                let reader = self.reader();
                let lines = Box::pin(reader.page(&self.feed.view, page, detail)).await;
                reply.send(lines.map_err(RoomError::from)).ok();
            }
            RoomCommand::Changed(key) => self.report_change(key).await,
            RoomCommand::Greet { when, reply } => {
                self.greet(when).await?;
                reply.send(Ok(())).ok();
            }
            RoomCommand::Members { at_most, reply } => {
                self.handle_written().await?;
                reply.send(Ok(self.members(at_most))).ok();
            }
            RoomCommand::Fingerprint { reply } => {
                let room = self.replica.room();
                let info = FingerprintInfo {
                    messages: room.index().len(),
                    fingerprint: room.fingerprint(),
                    missing: room.missing(),
                };
                // Every caller that knows a fingerprint must be able to read the transcript that it stands for.
                self.commits.defer(reply, info);
                self.handle_written().await?;
            }
            // Answered once the status includes everything written before.
            RoomCommand::CompareAnew { reply } => {
                self.replica.compare_anew();
                self.give_to_replica(Input::Tick).await?;
                self.show_status();
                reply.send(Ok(())).ok();
            }
            RoomCommand::AwaitCommands { reply } => {
                self.handle_written().await?;
                self.show_status();
                reply.send(Ok(())).ok();
            }
            RoomCommand::SignErasures { reply } => {
                self.slot.store.settle().await?;
                self.may_have_unerased = true;
                self.post_queued().await?;
                self.commits.defer(reply, ());
                self.handle_written().await?;
            }
            RoomCommand::HasHoles { from_ms, until_ms, reply } => {
                let times = from_ms..until_ms;
                let has_holes = self.replica.room().holes().any(|claim| times.contains(&claim.key.time.millis()));
                reply.send(Ok(has_holes)).ok();
            }
            RoomCommand::Delivered { reply } => {
                self.activity.note_delivery_check();
                // Even with an empty list, the replica asks for receipts of the messages written here since the start.
                self.give_to_replica(Input::WatchReceipts { of: Vec::new() }).await?;
                reply.send(Ok(self.is_delivered())).ok();
            }
            RoomCommand::Receipts { of, reply } => {
                self.give_to_replica(Input::WatchReceipts { of: of.clone() }).await?;
                let receipts = of.into_iter().map(|key| self.receipt_of(key)).collect();
                reply.send(Ok(receipts)).ok();
            }
            RoomCommand::Import { messages, is_new_mail, reply } => self.import(&messages, is_new_mail, reply).await?,
            #[expect(clippy::panic, reason = "this is what was asked for")]
            RoomCommand::Crash => panic!("room `{}` was asked to crash", self.slot.name),
        }
        Ok(())
    }

    /// Handles everything that the store has written so far.
    ///
    /// The store itself answers the callers, and may do so before this task hears of the commit. Their next command
    /// must already see the message, and the name it was written under.
    async fn handle_written(&mut self) -> Result<(), RoomFailure> {
        let written = self.commits.written();
        self.on_written(&written).await
    }

    /// The receipt of a message: who has it on disk, of all who could. `None` if it is not here.
    fn receipt_of(&self, key: Key) -> Option<Receipt> {
        // The user's other devices count only in the own room.
        let counts_as_holder =
            |author: &AuthorId| *author != self.shared.signer.author() || self.slot.access.is_own_room();
        let holders = self.replica.holders(key)?;
        let on: Vec<AuthorId> = holders.filter(counts_as_holder).collect();
        let here = self.replica.peers().map(|(_, author)| author).filter(counts_as_holder);
        let of = here.chain(on.iter().copied()).collect::<BTreeSet<_>>().len();
        Some(Receipt { on, of, said_before: !self.replica.is_said(key) })
    }

    /// The display name of this node's author, or the one that it will use once it writes something.
    pub(super) fn own_nick(&self) -> Option<String> {
        self.shared.own_nick(&self.slot, &self.feed.view)
    }

    async fn import(
        &mut self,
        messages: &[Vec<u8>],
        is_new_mail: bool,
        reply: Reply<Imported>,
    ) -> Result<(), RoomFailure> {
        // Reports earlier commits first, so that the frontier includes them.
        self.handle_written().await?;
        // A catch-up usually ends when a peer is found equal. Members who meet only through a relay's mailbox never
        // compare, so there the next mail ends it.
        if is_new_mail && self.slot.status.borrow().peers.is_empty() {
            self.end_catch_up();
        }
        // An import counts as catching up, like an offer from a peer. This ends when the room is found equal to a
        // peer's.
        let frontier_before = self.frontier;
        let last_commit = self.commits.last();
        self.frontier.is_catching_up = true;
        let ticket = self.tickets.issue(Waiter::Import(reply));
        self.give_to_replica(Input::Import { ticket, messages: messages.to_vec() }).await?;
        if self.commits.last() == last_commit {
            // Nothing was new, so there is no catch-up after all.
            self.frontier = frontier_before;
        }
        Ok(())
    }
}
