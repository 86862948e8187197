//! Reporting to users what is on disk.

use std::collections::BTreeSet;

use distchat_crdt::{Key, Message, Timestamp, kind};

use super::Task;
use crate::{
    model::{event::Event, update::Update},
    room::{
        RoomFailure,
        lines::{
            self,
            revision::{self, Revisions},
        },
        slot::Unannounced,
    },
};

impl Task {
    /// Reports the messages of the oldest commit, which is on disk, to users.
    pub(super) async fn announce(&mut self) -> Result<(), RoomFailure> {
        let Some(commit) = self.slot.to_announce() else { return Ok(()) };
        self.tell(&commit).await?;
        for message in &commit.commit.messages {
            if self.of_guests.remove(&message.key()) {
                self.publish(message.bytes());
            }
        }
        if !self.frontier.unfinished {
            self.frontier.key = self.view.newest_shown;
        }
        Ok(())
    }

    /// Reports to users and peers what the previous task had stored but not reported.
    pub(super) async fn tell_unannounced(&mut self) -> Result<(), RoomFailure> {
        self.slot.forget_failed();
        self.view.newest_shown = self.slot.newest_shown(self.view.newest_shown);
        let own = self.shared.signer.author();
        while let Some(commit) = self.slot.to_announce() {
            self.tell(&commit).await?;
            // Anti-entropy would bring these messages to peers, but gossip is faster.
            for message in commit.commit.messages.iter().filter(|message| message.author() == own) {
                self.publish(message.bytes());
            }
        }
        Ok(())
    }

    /// Reports the messages of the oldest commit to users, all or none. If one of them crashes the task, the next task
    /// finds the commit again, and nothing is reported twice.
    async fn tell(&mut self, commit: &Unannounced) -> Result<(), RoomFailure> {
        let horizon = self.replica.clock(self.shared.now()).horizon;
        let mut ascending: Vec<&Message> =
            commit.commit.messages.iter().filter(|message| self.slot.access.admits(&message.author())).collect();
        // In the order of acceptance, a voucher comes before what it vouches for. Users read the transcript's order.
        ascending.sort_unstable_by_key(|message| message.key());
        let revisions = self.revisions_in(&ascending, horizon).await?;
        let (room, at_ms, frontier) = (&self.slot.name, commit.arrived_ms, commit.frontier);
        let arrival = lines::Arrival { room, horizon, at_ms, frontier, revisions: &revisions };
        let updates = ascending.iter().filter_map(|message| lines::arrived(&mut self.view, message, &arrival));
        let mut updates: Vec<Update> = updates.collect();
        let shown = ascending.iter().filter(|message| !self.view.is_withheld(&message.key()));
        updates.extend(shown.filter_map(|message| crate::room::changed_files::arrived(message, &arrival)));
        // From here on nothing can panic.
        updates.into_iter().for_each(|update| self.shared.events.emit(update));
        let is_new = |key: Key| ascending.binary_search_by_key(&key, |message| message.key()).is_ok();
        for revision in revisions.into_values().filter(|revision| is_new(revision.key) || is_new(revision.to)) {
            self.shared.events.emit(Update::Revised { room: room.clone(), revision });
        }
        for author in &commit.forked {
            self.shared.events.emit(Event::Forked { room: room.clone(), author: *author });
        }
        let is_mail = |message: &&Message| matches!(message.kind(), kind::ENVELOPE | kind::MOVED);
        if self.slot.access.partner().is_some() || ascending.iter().any(is_mail) {
            self.shared.mail.notify_one();
        }
        self.shared.changed_files.note(&self.slot.id, &ascending);
        self.slot.announced(self.view.newest_shown);
        Ok(())
    }

    /// Reads what holds for these messages, and for the lines that they revise. An edit may arrive before its line.
    async fn revisions_in(&mut self, messages: &[&Message], horizon: Timestamp) -> Result<Revisions, RoomFailure> {
        let mut keys: BTreeSet<Key> = messages.iter().filter_map(|message| revision::target(message)).collect();
        self.last_revised = self.last_revised.max(keys.last().copied());
        keys.extend(messages.iter().map(|message| message.key()).take_while(|key| Some(*key) <= self.last_revised));
        if keys.is_empty() {
            return Ok(Revisions::new());
        }
        Ok(self.shared.store.revisions(self.slot.number, keys, horizon).await?)
    }
}
