//! Reporting to users what is on disk.

use distchat_crdt::{Key, Message, Timestamp, sync::Peer};

use super::RoomTask;
use crate::{
    model::{kinds::KindRole, update::Update},
    room::{RoomFailure, lines::reader::LineReader, slot::Unannounced},
};

impl RoomTask {
    /// Reports a commit that has reached the disk, now or once it has its names. `from` is the peer that has sent it.
    pub(super) async fn on_stored(&mut self, messages: &[Message], from: Option<Peer>) -> Result<(), RoomFailure> {
        self.note_stored_revisions(messages);
        self.name_wait.add(messages);
        match from {
            Some(_) => self.announce_named().await,
            // What the user has posted or imported never waits, and commits are reported in their order.
            None => self.announce_all().await,
        }
    }

    /// Reports the commits on disk, up to the first that waits for a name.
    pub(super) async fn announce_named(&mut self) -> Result<(), RoomFailure> {
        while !self.name_wait.is_empty() {
            let is_name_awaited = self.has_just_met() && self.oldest_commit_lacks_name();
            if is_name_awaited && self.name_wait.may_go_on(self.replica.sync_state()) {
                break;
            }
            self.announce_oldest().await?;
        }
        Ok(())
    }

    /// Reports all commits on disk.
    pub(super) async fn announce_all(&mut self) -> Result<(), RoomFailure> {
        while !self.name_wait.is_empty() {
            self.announce_oldest().await?;
        }
        Ok(())
    }

    /// Takes in the names of a commit from a peer before it is reported, because earlier commits may wait for them.
    pub(super) fn note_names(&mut self, messages: &[Message]) {
        if !self.has_just_met() {
            return;
        }
        for message in messages {
            let is_name = matches!(KindRole::of(message.kind()), KindRole::Name);
            if is_name && self.slot.access.admits(&message.author()) {
                self.feed.view.rename(message.author(), message.key(), message.body());
            }
        }
    }

    /// Whether the room has peers, but is in sync with none of them yet.
    fn has_just_met(&self) -> bool {
        self.synced.is_empty() && self.replica.peers().next().is_some()
    }

    /// Whether the oldest commit has a line without a name, which may be among its author's missing messages.
    fn oldest_commit_lacks_name(&self) -> bool {
        let Some(oldest) = self.slot.oldest_unannounced() else { return false };
        let mut lines = oldest.commit.messages.iter().filter(|message| KindRole::of(message.kind()).is_line());
        lines.any(|line| {
            let author = line.author();
            !self.feed.view.has_name(&author, &line.key()) && self.replica.room().missing_by(&author) > 0
        })
    }

    /// Reports the messages of the oldest commit, which is on disk, to users.
    async fn announce_oldest(&mut self) -> Result<(), RoomFailure> {
        self.name_wait.remove_oldest();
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
                self.shared.events.emit(Update::Forked { room: self.slot.name.clone(), author });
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
