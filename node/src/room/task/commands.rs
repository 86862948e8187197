//! Carrying out the commands of a room's users.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId, Key, Message,
    sync::{Imported, Input},
};

use super::{Task, tickets::Waiter};
use crate::{
    model::{
        error::RoomError,
        event::{FingerprintInfo, Receipt},
        kinds::{self, Role},
        post::{MAX_TOKENS, Post, PostToken},
    },
    room::{
        RoomFailure,
        slot::{Command, Poster, Reply},
    },
};

impl Task {
    pub(super) async fn command(&mut self, command: Command) -> Result<(), RoomFailure> {
        self.activity.heard();
        self.update_pause().await?;
        if let Command::Post { poster, .. } | Command::PostAs { poster, .. } = &command
            && let Some(token) = poster.token
            && let Some(messages) = self.posted_with(token, poster.count).await?
        {
            if let Command::Post { poster, .. } | Command::PostAs { poster, .. } = command {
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
        if let Command::Post { kind, bodies, is_users, poster } = command {
            if is_users && let Some(why) = self.why_crowding(&bodies).await? {
                poster.reply.send(Err(why)).ok();
                return Ok(());
            }
            let named_ms = Some(self.shared.state.read().named_ms);
            if std::mem::replace(&mut self.introduced, named_ms) != named_ms && !matches!(Role::of(kind), Role::Name) {
                self.introduce();
            }
            self.to_post.extend(bodies.into_iter().map(|body| ((kind, body), None)));
            if let Some((_, waiting)) = self.to_post.last_mut() {
                *waiting = Some(poster);
            }
            return Ok(());
        }
        // A caller that has written something before must see it in the answer.
        self.post_waiting().await?;
        match command {
            Command::Post { .. } => {}
            Command::PostAs { signer, prev, kind, body, poster } => {
                let clock = self.replica.clock(self.shared.now());
                match self.replica.room().sign_after(prev, &*signer, &clock, kind, body) {
                    Ok(message) => self.take_from_guest(&message, poster).await?,
                    Err(_) => drop(poster.reply.send(Err(RoomError::Clock))),
                }
            }
            Command::Lines { page, detail, reply } => {
                self.catch_up().await?;
                let reader = self.reader();
                let lines = Box::pin(reader.page(&self.feed.view, page, detail)).await;
                reply.send(lines.map_err(RoomError::from)).ok();
            }
            Command::Changed(key) => self.report_change(key).await,
            Command::Greet { asked, reply } => {
                self.greet(asked).await?;
                reply.send(Ok(())).ok();
            }
            Command::Members { at_most, reply } => {
                self.catch_up().await?;
                reply.send(Ok(self.members(at_most))).ok();
            }
            Command::Fingerprint { reply } => {
                let room = self.replica.room();
                let info = FingerprintInfo {
                    messages: room.index().len(),
                    fingerprint: room.fingerprint(),
                    missing: room.missing(),
                };
                // Every caller that knows a fingerprint must be able to read the transcript that it stands for.
                self.commits.defer(reply, info);
                self.catch_up().await?;
            }
            // Answered once the status includes everything written before.
            Command::CatchUp { reply } => {
                self.catch_up().await?;
                self.show_status();
                reply.send(Ok(())).ok();
            }
            Command::Delivered { reply } => {
                self.activity.watched();
                self.handle(Input::WatchReceipts { of: Vec::new() }).await?;
                reply.send(Ok(self.is_delivered())).ok();
            }
            Command::Receipts { of, reply } => {
                self.handle(Input::WatchReceipts { of: of.clone() }).await?;
                reply.send(Ok(of.into_iter().map(|key| self.receipt_of(key)).collect())).ok();
            }
            Command::Import { messages, is_new_mail, reply } => self.import(&messages, is_new_mail, reply).await?,
            #[expect(clippy::panic, reason = "this is what was asked for")]
            Command::Crash => panic!("room `{}` was asked to crash", self.slot.name),
        }
        Ok(())
    }

    /// Notes a token. Returns the messages that were posted with it before, if there are any.
    async fn posted_with(&mut self, token: PostToken, count: usize) -> Result<Option<Vec<Message>>, RoomFailure> {
        if self.tokens.as_ref().is_none_or(|tokens| tokens.len() > 2 * MAX_TOKENS) {
            self.post_waiting().await?;
            self.tokens = Some(self.slot.store.tokens(self.slot.number).await?);
        }
        if self.tokens.get_or_insert_default().insert(token) {
            return Ok(None);
        }
        // The first attempt may still be on its way to the disk, or was refused.
        self.post_waiting().await?;
        let messages = self.slot.store.posted_with(self.slot.number, token, count).await?;
        Ok(Some(messages).filter(|messages| !messages.is_empty()))
    }

    /// Handles everything that the store has written so far.
    ///
    /// The store itself answers the callers, and may do so before this task hears of the commit. Their next command
    /// must already see the message, and the name it was written under.
    async fn catch_up(&mut self) -> Result<(), RoomFailure> {
        let written = self.commits.written();
        self.written(&written).await
    }

    /// The receipt of a message: who has it on disk, of all who could. `None` if it is not here.
    fn receipt_of(&self, key: Key) -> Option<Receipt> {
        let counts = |author: &AuthorId| *author != self.shared.signer.author() || self.slot.access.is_own_room();
        let holders = self.replica.holders(key)?;
        let on: Vec<AuthorId> = holders.filter(counts).collect();
        let here = self.replica.peers().map(|(_, author)| author).filter(counts);
        let of = here.chain(on.iter().copied()).collect::<BTreeSet<_>>().len();
        Some(Receipt { on, of, said_before: !self.replica.is_said(key) })
    }

    /// The display name of this node's author, or the one that it will use once it writes something.
    pub(super) fn own_nick(&self) -> Option<String> {
        self.shared.own_nick(&self.slot, &self.feed.view)
    }

    /// Writes the display name of this node's author, unless the room knows it already.
    fn introduce(&mut self) {
        let posted = self.feed.view.own_nick().map(|(_, nick)| nick);
        let wanted = self.own_nick().filter(|wanted| posted != Some(wanted));
        self.to_post.extend(wanted.and_then(|nick| kinds::encode(&Post::Nick { nick }).ok()).map(|nick| (nick, None)));
    }

    /// Writes all waiting messages at once. They make one commit, and cost each peer one signature check.
    pub(super) async fn post_waiting(&mut self) -> Result<(), RoomFailure> {
        if self.to_post.is_empty() {
            return Ok(());
        }
        self.shared.await_clearance(&self.slot).await;
        let (said, waiting) = std::mem::take(&mut self.to_post).into_iter().unzip();
        let ticket = self.tickets.next();
        let outputs = self.replica.handle(self.shared.now(), Input::Say { ticket, said });
        self.perform(outputs, waiting).await?;
        self.greet(false).await
    }

    async fn import(
        &mut self,
        messages: &[Vec<u8>],
        is_new_mail: bool,
        reply: Reply<Imported>,
    ) -> Result<(), RoomFailure> {
        // What its caller has posted before counts as shown.
        self.catch_up().await?;
        // Among members who are never online together, no comparison ends the last catch-up.
        if is_new_mail && self.slot.status.borrow().peers.is_empty() {
            self.caught_up();
        }
        // An import counts as catching up, like an offer from a peer. This ends when the room is found equal to a
        // peer's.
        let (frontier, last_commit) = (self.frontier, self.commits.last());
        self.frontier.unfinished = true;
        let ticket = self.tickets.issue(Waiter::Import(reply));
        self.handle(Input::Import { ticket, messages: messages.to_vec() }).await?;
        if self.commits.last() == last_commit {
            // Nothing was new.
            self.frontier = frontier;
        }
        Ok(())
    }

    /// Merges a guest's message like an import. It is published once it is on disk.
    async fn take_from_guest(&mut self, message: &Message, poster: Poster) -> Result<(), RoomFailure> {
        self.of_guests.insert(message.key());
        let import = Input::Import { ticket: self.tickets.next(), messages: vec![message.bytes().to_vec()] };
        let outputs = self.replica.handle(self.shared.now(), import);
        self.perform(outputs, vec![Some(poster)]).await
    }
}
