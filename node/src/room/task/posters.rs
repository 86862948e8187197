//! The callers that wait for their posts to be on disk.

use distchat_crdt::{Key, Message};

use crate::{
    model::{error::RoomError, post::PostToken},
    room::slot::Poster,
};

/// One entry for each posted message, in order. A caller is in the entry of their last message. The entries of their
/// other messages are `None`, and so is that of a name or an erasure which the task has added.
#[derive(Default)]
pub(super) struct Posters(Vec<Option<Poster>>);

impl Posters {
    /// Adds the entry of the next message.
    pub(super) fn push(&mut self, poster: Option<Poster>) {
        self.0.push(poster);
    }

    /// Takes out the entries of the first `count` messages.
    pub(super) fn take_first(&mut self, count: usize) -> Self {
        let count = count.min(self.0.len());
        Self(self.0.drain(..count).collect())
    }

    /// Returns each caller's token, with the key of their last message.
    pub(super) fn tokens(&self, messages: &[Message]) -> Vec<(PostToken, Key)> {
        let mut tokens = Vec::new();
        for (poster, message) in self.0.iter().zip(messages) {
            if let Some(Poster { token: Some(token), .. }) = poster {
                tokens.push((*token, message.key()));
            }
        }
        tokens
    }

    /// Gives each caller their messages, or the commit's error.
    pub(super) fn answer(self, result: &Result<(), RoomError>, messages: &[Message]) {
        for (index, poster) in self.0.into_iter().enumerate() {
            let Some(Poster { count, reply, .. }) = poster else { continue };
            let end = index + 1;
            let posted = messages.get(end.saturating_sub(count)..end).unwrap_or_default();
            reply.send(result.clone().map(|()| posted.to_vec())).ok();
        }
    }

    /// Fails the posts that no commit has taken, because the replica has refused them. Their length was checked before
    /// they were queued, so the remaining cause is a clock that is out of range.
    pub(super) fn fail_uncommitted(self) {
        for poster in self.0.into_iter().flatten() {
            poster.reply.send(Err(RoomError::Clock)).ok();
        }
    }
}
