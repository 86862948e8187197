//! Bugs that can be planted on purpose, to show that the tests would find them if somebody made them by accident.
//!
//! Ordinary builds contain none of them. Only the package `distchat-crdt-planted`, which compiles these same sources to
//! test the tests, sets the `planted` switch. Everywhere else [`Bug::is_planted`] is a constant `false`.

#[cfg(planted)]
use std::sync::atomic::{AtomicU8, Ordering};

/// A bug that somebody could make by accident.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
#[cfg_attr(not(planted), allow(unreachable_pub, reason = "only the planted build shows them"))]
pub enum Bug {
    /// The order of keys ignores the id, so messages with the same time count as one.
    OrderIgnoresId = 1,
    /// A message written on this node is acknowledged and sent to peers before it is on disk.
    AcknowledgesUnsynced,
    /// Any author who names a message as `prev` vouches for it, not only the message's own author.
    AnybodyVouches,
    /// If the first signature of a batch is valid, the whole batch is accepted.
    BatchBelievesFirst,
    /// Whether a leaf of the index splits depends on the order in which its keys were inserted.
    LeafSplitsByInsertion,
    /// A missing message that others refer to is not requested.
    HoleNeverAsked,
    /// A restart forgets the holes.
    HolesNotRestored,
    /// A restart forgets where the own author's chain ended.
    OwnChainNotRestored,
    /// Messages that are not on disk yet are sent to peers that request them.
    ServesUnsynced,
    /// A receipt is given for messages that are not on disk yet.
    ReceiptForUnsynced,
    /// A peer that once held the same messages counts as equal for ever.
    AgreedForEver,
    /// Future-dated messages are followed.
    FollowsFuture,
    /// A session with a peer that sends nothing useful never ends.
    LiarNeverLeft,
    /// Messages that a peer lacks are not offered to it.
    NeverOffers,
    /// Future-dated messages are never requested, not even after a session that led nowhere.
    OnlyToTheHorizon,
}

impl Bug {
    /// Whether this build has the bug.
    #[cfg(not(planted))]
    pub(crate) const fn is_planted(self) -> bool {
        false
    }
}

#[cfg(planted)]
static PLANTED: AtomicU8 = AtomicU8::new(UNDECIDED);

#[cfg(planted)]
impl Bug {
    /// All bugs.
    pub const ALL: [Self; 15] = [
        Self::OrderIgnoresId,
        Self::AcknowledgesUnsynced,
        Self::AnybodyVouches,
        Self::BatchBelievesFirst,
        Self::LeafSplitsByInsertion,
        Self::HoleNeverAsked,
        Self::HolesNotRestored,
        Self::OwnChainNotRestored,
        Self::ServesUnsynced,
        Self::ReceiptForUnsynced,
        Self::AgreedForEver,
        Self::FollowsFuture,
        Self::LiarNeverLeft,
        Self::NeverOffers,
        Self::OnlyToTheHorizon,
    ];

    /// Plants a bug in this process, or none. The environment variable `DISTCHAT_PLANTED` does the same from outside.
    pub fn plant(bug: Option<Self>) {
        PLANTED.store(bug.map_or(NONE, |bug| bug as u8), Ordering::Relaxed);
    }

    pub(crate) fn is_planted(self) -> bool {
        let planted = match PLANTED.load(Ordering::Relaxed) {
            UNDECIDED => plant_from_environment(),
            planted => planted,
        };
        planted == self as u8
    }
}

/// The values of `PLANTED` that are no bug: the environment was not read yet, and no bug is planted.
#[cfg(planted)]
const UNDECIDED: u8 = 0;
#[cfg(planted)]
const NONE: u8 = u8::MAX;

#[cfg(planted)]
fn plant_from_environment() -> u8 {
    let named = std::env::var("DISTCHAT_PLANTED").unwrap_or_default();
    let bug = Bug::ALL.into_iter().find(|bug| format!("{bug:?}") == named);
    let planted = bug.map_or(NONE, |bug| bug as u8);
    PLANTED.store(planted, Ordering::Relaxed);
    planted
}
