//! The standing request for receipts: see [`crate::Node::watch_receipts`].

use std::{sync::atomic::Ordering, time::Duration};

use distchat_crdt::sync::Input;

use super::RoomTask;
use crate::room::RoomFailure;

/// How soon the replica is told again to ask for receipts. Once told, it keeps asking for longer than this.
const RENEW_AFTER: Duration = Duration::from_secs(5);

impl RoomTask {
    pub(super) fn watches_receipts(&self) -> bool {
        self.shared.watches_receipts.load(Ordering::Relaxed)
    }

    /// Keeps the replica asking for receipts, if they are watched. This needs no timer: while a peer could confirm more, the
    /// replica's own timer wakes the task, and otherwise there is nothing to ask until the next input.
    pub(super) async fn renew_receipt_watch(&mut self) -> Result<(), RoomFailure> {
        if !self.watches_receipts() {
            return Ok(());
        }
        let now = self.shared.now().mono;
        if now < self.receipt_watch_due {
            return Ok(());
        }
        self.receipt_watch_due = now + RENEW_AFTER;
        self.give_to_replica(Input::WatchReceipts { of: Vec::new() }).await
    }
}
