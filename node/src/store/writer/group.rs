//! Decides which commits share a transaction.
//!
//! Each transaction rewrites the same few pages, and syncs the disk. So a *burst*, which is a stream of gossip from one
//! author, is gathered for a moment. Anything else is written at once, because somebody may be waiting for it.

use std::time::{Duration, Instant};

use distchat_crdt::Message;

use super::{MAX_GROUP_BYTES, Queued};

/// So many messages at once are a program's output.
const MIN_BURST_MESSAGES: usize = 48;
/// A burst is written when it has this many bytes, or has waited this long.
const GATHER_BYTES: usize = 256 << 10;
const GATHER_TIME: Duration = Duration::from_millis(100);

/// The commits of the next transaction.
pub(super) struct Group {
    commits: Vec<Queued>,
    weight: usize,
    began: Instant,
}

impl Group {
    pub(super) fn new(now: Instant) -> Self {
        Self { commits: Vec::new(), weight: 0, began: now }
    }

    pub(super) fn push(&mut self, queued: Queued) {
        self.weight += queued.weight;
        self.commits.push(queued);
    }

    pub(super) fn is_full(&self) -> bool {
        self.weight >= MAX_GROUP_BYTES
    }

    /// Whether the writer should wait for further commits, although its queue is empty.
    pub(super) fn awaits_more(&self, now: Instant) -> bool {
        let has_time = now < self.began + GATHER_TIME;
        has_time && self.weight < GATHER_BYTES && self.is_burst()
    }

    fn is_burst(&self) -> bool {
        let Some(author) = self.messages().next().map(Message::author) else { return false };
        let is_gossip = self.commits.iter().all(|queued| queued.job.is_gossip);
        let is_long = self.messages().count() >= MIN_BURST_MESSAGES;
        is_gossip && is_long && self.messages().all(|message| message.author() == author)
    }

    fn messages(&self) -> impl Iterator<Item = &Message> {
        self.commits.iter().flat_map(|queued| &queued.job.commit.messages)
    }

    pub(super) fn into_commits(self) -> Vec<Queued> {
        self.commits
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use distchat_crdt::Signer;
    use tokio::sync::Semaphore;

    use super::*;
    use crate::store::{
        CommitJob, RoomNo,
        tests::{FRONTIER, commit_of, keypair, message},
        weight,
    };

    const USER: u8 = 0;
    const BOT: u8 = 1;
    const COLLEAGUE: u8 = 2;

    fn commit(author: u8, messages: usize) -> Queued {
        let job = CommitJob {
            room: RoomNo(1),
            own: keypair(USER).author(),
            commit: Arc::new(commit_of(vec![message(author, 0, 1, 0, b"a line"); messages])),
            arrived_ms: 0,
            frontier: FRONTIER,
            is_outgoing: false,
            is_gossip: author != USER,
            tokens: Vec::new(),
            done: Box::new(drop),
        };
        let space = Arc::new(Semaphore::new(1)).try_acquire_owned().unwrap();
        Queued { weight: weight(&job.commit), job, _queue_space: space }
    }

    fn waits_after(time: Duration, commits: impl IntoIterator<Item = Queued>) -> bool {
        let began = Instant::now();
        let mut group = Group::new(began);
        for queued in commits {
            group.push(queued);
        }
        group.awaits_more(began + time)
    }

    #[test]
    fn burst_waits_until_it_is_large_or_old() {
        assert!(waits_after(GATHER_TIME / 2, [commit(BOT, 250), commit(BOT, 6)]));
        assert!(!waits_after(GATHER_TIME, [commit(BOT, 250)]));
        assert!(!waits_after(Duration::ZERO, [commit(BOT, 250), commit(BOT, 5000)]));
    }

    #[test]
    fn chat_own_posts_and_catch_ups_never_wait() {
        assert!(!waits_after(Duration::ZERO, [commit(COLLEAGUE, 1)]));
        assert!(!waits_after(Duration::ZERO, [commit(USER, 250)]));
        assert!(!waits_after(Duration::ZERO, [commit(BOT, 250), commit(COLLEAGUE, 1)]));
        assert!(!waits_after(Duration::ZERO, [commit(BOT, 250), commit(USER, 1)]));
        let mut page = commit(BOT, 250);
        page.job.is_gossip = false;
        assert!(!waits_after(Duration::ZERO, [page]));
    }
}
