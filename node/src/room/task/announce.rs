//! Reporting to users what is on disk.

use distchat_crdt::{Key, Timestamp};

use super::RoomTask;
use crate::{
    model::{event::Event, update::Update},
    room::{RoomFailure, lines::reader::LineReader, slot::Unannounced},
};

impl RoomTask {
    /// Reports the messages of the oldest commit, which is on disk, to users.
    pub(super) async fn announce(&mut self) -> Result<(), RoomFailure> {
        let Some(unannounced) = self.slot.oldest_unannounced() else { return Ok(()) };
        self.report(&unannounced).await?;
        for message in &unannounced.commit.messages {
            // The replica gossips only what it has signed itself, so a guest's message is published here.
            let is_by_guest = self.posts.remove_guest_message(message.key());
            if is_by_guest {
                self.publish(message.bytes());
            }
        }
        // A catch-up brings the newest messages first. The frontier waits for its end, or the older ones would count as
        // late.
        if !self.frontier.is_catching_up {
            self.frontier.key = self.feed.view.newest_shown;
        }
        Ok(())
    }

    /// Reports to users and peers what the previous task had stored but not reported.
    pub(super) async fn announce_left_over(&mut self) -> Result<(), RoomFailure> {
        self.slot.forget_failed();
        self.feed.view.newest_shown = self.slot.newest_shown_or_init(self.feed.view.newest_shown);
        let own = self.shared.signer.author();
        while let Some(unannounced) = self.slot.oldest_unannounced() {
            self.report(&unannounced).await?;
            // Anti-entropy would bring these messages to peers, but gossip is faster.
            for message in unannounced.commit.messages.iter().filter(|message| message.author() == own) {
                self.publish(message.bytes());
            }
        }
        Ok(())
    }

    async fn report(&mut self, commit: &Unannounced) -> Result<(), RoomFailure> {
        let reader = LineReader::new(&self.slot, &self.shared, self.horizon());
        Box::pin(self.feed.announce(&reader, commit)).await?;
        for &author in &commit.forked {
            // A user with several devices knows that their key is used in several places.
            let is_expected = author == self.shared.signer.author() && self.shared.own_peers.are_several();
            if !is_expected {
                self.shared.events.emit(Event::Forked { room: self.slot.name.clone(), author });
            }
        }
        self.slot.note_announced(self.feed.view.newest_shown);
        Ok(())
    }

    pub(super) async fn report_change(&mut self, key: Key) {
        let reader = self.reader();
        // An error is ignored here, because the next read of the line reports it.
        for change in Box::pin(self.feed.changes(&reader, [key].into())).await.unwrap_or_default() {
            self.shared.events.emit(Update::Line { room: self.slot.name.clone(), change });
        }
    }

    pub(super) fn reader(&self) -> LineReader<'_> {
        LineReader::new(&self.slot, &self.shared, self.horizon())
    }

    fn horizon(&self) -> Timestamp {
        self.replica.clock(self.shared.now()).horizon
    }
}
