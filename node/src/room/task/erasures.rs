//! Signing the erasures that are due. They are queued behind the posts, and so share a commit with the edit or retraction that
//! has caused them.

use std::collections::BTreeMap;

use distchat_crdt::{Message, kind};

use super::RoomTask;
use crate::{model::kinds::KindRole, room::RoomFailure};

impl RoomTask {
    /// Queues an erasure for each own message that a queued post supersedes, or that the store lists as unerased.
    pub(super) async fn queue_erasures(&mut self) -> Result<(), RoomFailure> {
        let store = &self.slot.store;
        let room = self.slot.number;
        let mut due = Vec::new();
        let revisions = self.posts.revisions();
        if !revisions.is_empty() {
            due = store.superseded_by(room, self.shared.signer.author(), revisions).await?;
        }
        // A commit that is under way may have the erasures already.
        let is_store_current = self.commits.written().through >= self.commits.last();
        if self.may_have_unerased && is_store_current && self.why_paused().is_none() {
            self.may_have_unerased = false;
            due.extend(store.unerased(room).await?);
        }
        if due.is_empty() {
            return Ok(());
        }

        // An erasure must be later than its target. A message that is dated in the future stays listed until its time has come.
        let followed = self.replica.clock(self.shared.now()).follow_own;
        let erasable = due.iter().filter(|message| message.time() <= followed);
        let bodies: BTreeMap<_, _> =
            erasable.filter_map(|message| Some((message.key(), message.erasure_body()?))).collect();
        for body in bodies.into_values() {
            self.posts.push_for_node(kind::ERASURE, body);
        }
        Ok(())
    }

    /// Notes that the store may list further messages as unerased, now that these are on disk.
    pub(super) fn note_stored_revisions(&mut self, messages: &[Message]) {
        let own = self.shared.signer.author();
        let may_add = |message: &Message| {
            // After erasures, the store may list more than was read at once.
            let is_revision_or_erasure = message.kind() == kind::ERASURE || KindRole::of(message.kind()).is_revision();
            is_revision_or_erasure && message.author() == own
        };
        self.may_have_unerased |= messages.iter().any(may_add);
    }
}
