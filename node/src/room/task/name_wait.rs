//! History that has overtaken its authors' names.
//!
//! A catch-up brings the newest messages first, and the names, which are the oldest, last. A screen corrects its lines then,
//! but a pipe cannot. So a node that has just met its peers reports such commits only once it has the names. The commits
//! are stored without delay, and later ones are reported after them. For gossip, see [`super::early_frames`].

use std::time::Duration;

use distchat_crdt::{Message, sync::SyncState};
use tokio::time::Instant;

/// How long commits wait in all, until the room is next in sync with a peer, or loses one.
const MAX_WAIT: Duration = Duration::from_secs(2);
/// How many bytes of messages wait at most.
const MAX_BYTES: usize = 8 << 20;
/// If more messages are still to come, the names would not arrive in time, and nothing waits.
const MAX_OUTSTANDING: u64 = 20_000;

/// Counts the commits that are on disk, and have not been reported yet. The room's slot holds their messages.
#[derive(Default)]
pub(super) struct NameWait {
    commits: usize,
    /// The size of their messages, counted since no commit last waited.
    bytes: usize,
    /// Set when the first commit waits.
    until: Option<Instant>,
}

impl NameWait {
    pub(super) fn add(&mut self, messages: &[Message]) {
        self.commits += 1;
        self.bytes += messages.iter().map(|message| message.bytes().len()).sum::<usize>();
    }

    pub(super) fn remove_oldest(&mut self) {
        self.commits -= 1;
        if self.is_empty() {
            self.bytes = 0;
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.commits == 0
    }

    /// Whether the commits may wait longer. The first call starts the time.
    pub(super) fn may_go_on(&mut self, sync: SyncState) -> bool {
        let outstanding = match sync {
            SyncState::CatchingUp { held, of } => of.saturating_sub(held),
            _ => 0,
        };
        let now = Instant::now();
        let until = *self.until.get_or_insert(now + MAX_WAIT);
        now < until && self.bytes <= MAX_BYTES && outstanding <= MAX_OUTSTANDING
    }

    /// Gives the next catch-up the whole time again.
    pub(super) fn renew(&mut self) {
        self.until = None;
    }

    /// When the commits have waited long enough. `None` if there are none.
    pub(super) fn deadline(&self) -> Option<Instant> {
        self.until.filter(|_| !self.is_empty())
    }
}
