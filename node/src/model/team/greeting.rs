//! What two nodes tell each other about a team, directly or in a mailbox. PROTOCOL.md specifies the bytes.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId,
    sync::Blob,
    team::{Claim, Entry, EntryId, Epoch, MAX_ENTRIES},
};
use serde::{Deserialize, Serialize};

use super::JoinRefusal;

/// How many bytes of an id stand for an entry in [`Greeting::have`].
pub(crate) const PREFIX: usize = 8;

/// The removals that a node has, and who is not known to have heard of them.
pub(crate) type Unaware = (Epoch, BTreeSet<AuthorId>);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Greeting {
    pub(crate) heads: BTreeSet<EntryId>,
    /// The sender has stored this, and enforces it.
    pub(crate) epoch: Option<Epoch>,
    /// All entries of the sender, if it lacks a head of the receiver, or gives the receiver no entries.
    pub(crate) have: Option<Blob<{ PREFIX * MAX_ENTRIES }>>,
    pub(crate) entries: Vec<Entry>,
    pub(crate) claim: Option<Claim>,
    /// Sent only to a receiver who is a member.
    pub(crate) unaware: Option<Unaware>,
    /// For a receiver who is not a member: the entry that says why.
    pub(crate) removal: Option<Entry>,
    pub(crate) refusal: Option<JoinRefusal>,
    /// In a mailbox: when it was deposited.
    pub(crate) time_ms: Option<u64>,
}

/// Who may be in a team's rooms.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct AdmissionPolicy {
    /// What a peer must confirm.
    pub(crate) epoch: Epoch,
    pub(crate) admitted: BTreeSet<AuthorId>,
    pub(crate) excluded: BTreeSet<AuthorId>,
}

impl AdmissionPolicy {
    pub(crate) fn admits(&self, author: AuthorId, epoch: Epoch) -> bool {
        epoch == self.epoch && self.admitted.contains(&author)
    }
}
