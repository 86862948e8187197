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

/// A hash of the removals in a node's roster, and the members who may not have heard of them yet.
pub(crate) type Unaware = (Epoch, BTreeSet<AuthorId>);

/// One side's part in an exchange of rosters. It is unrelated to the greeting in a room's sync.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Greeting {
    /// The entries without children in the sender's roster. They stand for all its entries.
    pub(crate) heads: BTreeSet<EntryId>,
    /// The epoch that the sender has stored, and enforces at its gate.
    pub(crate) epoch: Option<Epoch>,
    /// The first [`PREFIX`] bytes of the id of each entry that the sender has. It is sent if the heads may not show what the
    /// sender lacks: it does not know a head of the receiver, or the receiver is no member and has other heads.
    pub(crate) have: Option<Blob<{ PREFIX * MAX_ENTRIES }>>,
    /// Entries that the receiver may lack.
    pub(crate) entries: Vec<Entry>,
    /// The sender's request to join by an invitation. In a parcel with a `refusal`, the request that is refused.
    pub(crate) claim: Option<Claim>,
    /// Sent only to a receiver who is a member.
    pub(crate) unaware: Option<Unaware>,
    /// For a receiver who is not a member: the entry that says why.
    pub(crate) removal: Option<Entry>,
    /// Why the receiver's request to join is refused.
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
    /// The former members. A stranger is in neither set.
    pub(crate) excluded: BTreeSet<AuthorId>,
}

impl AdmissionPolicy {
    pub(crate) fn admits(&self, author: AuthorId, epoch: Epoch) -> bool {
        epoch == self.epoch && self.admitted.contains(&author)
    }
}
