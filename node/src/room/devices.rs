//! Which peers are the user's other devices. The node decides that.
//!
//! A conversation lets a peer with the user's key enter only if it is such a device.

use std::sync::{
    Mutex, MutexGuard, PoisonError,
    atomic::{AtomicBool, Ordering},
};

use distchat_crdt::DeviceId;
use libp2p::PeerId;
use tokio::sync::{Notify, watch};

use crate::util::sorted_map::SortedMap;

/// A connected peer with the user's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OwnPeer {
    pub(crate) id: DeviceId,
    /// Whether the peer is one of the user's devices. If not, it is a clone.
    pub(crate) is_device: bool,
}

/// Whether a node that has just started knows what the user has decided on their other devices.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Readiness {
    /// Posts in private rooms wait, because another device may have removed a member.
    Waiting,
    /// No device has answered, and the user has not been told so.
    Unanswered,
    #[default]
    Ready,
}

#[derive(Debug, Default)]
pub(crate) struct OwnPeers {
    pub(crate) readiness: watch::Sender<Readiness>,
    /// Posts take this lock while they wait for the other devices, and so keep their order.
    pub(super) posting: tokio::sync::Mutex<()>,
    peers: Mutex<SortedMap<PeerId, OwnPeer>>,
    are_several: AtomicBool,
    /// Whether the profile has just been restored or copied.
    pub(crate) is_fresh_copy: AtomicBool,
    /// Notified when a peer with the user's key has come or gone.
    pub(crate) changed: Notify,
    /// Notified when there may be decisions to post or to apply.
    pub(crate) decided: Notify,
}

impl OwnPeers {
    pub(super) fn is_waiting(&self) -> bool {
        *self.readiness.borrow() == Readiness::Waiting
    }

    /// Changes the readiness if it is `from`, and returns whether it was.
    pub(crate) fn advance(&self, from: Readiness, to: Readiness) -> bool {
        self.readiness.send_if_modified(|readiness| {
            if *readiness != from {
                return false;
            }
            *readiness = to;
            true
        })
    }

    pub(crate) fn all(&self) -> SortedMap<PeerId, OwnPeer> {
        self.lock().clone()
    }

    pub(crate) fn devices(&self) -> Vec<PeerId> {
        self.lock().iter().filter(|(_, own)| own.is_device).map(|(peer, _)| *peer).collect()
    }

    pub(super) fn is_device(&self, peer: &PeerId) -> bool {
        self.lock().get(peer).is_some_and(|own| own.is_device)
    }

    /// Remembers a peer with the user's key. Returns whether the peer is new, or has changed.
    pub(crate) fn note(&self, peer: PeerId, own: OwnPeer) -> bool {
        if own.is_device {
            self.advance(Readiness::Unanswered, Readiness::Ready);
        }
        let previous = self.lock().insert(peer, own);
        previous != Some(own)
    }

    pub(crate) fn gone(&self, peer: &PeerId) {
        if self.lock().remove(peer).is_some() {
            self.changed.notify_one();
        }
    }

    /// Whether the user has another device, connected or not.
    pub(crate) fn are_several(&self) -> bool {
        self.are_several.load(Ordering::Relaxed)
    }

    /// Whether the user may have made a move that this profile has not heard of: on another device, or after the backup.
    pub(crate) fn may_have_moved(&self) -> bool {
        self.are_several() || self.is_fresh_copy.load(Ordering::Relaxed)
    }

    pub(crate) fn set_several(&self, are_several: bool) {
        self.are_several.store(are_several, Ordering::Relaxed);
    }

    // The map is consistent at any time, so a poisoned lock can be used.
    fn lock(&self) -> MutexGuard<'_, SortedMap<PeerId, OwnPeer>> {
        self.peers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
