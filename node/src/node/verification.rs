//! Verifying a profile's history.

use std::sync::Arc;

use crate::{
    account::Account,
    model::verify::{RoomReport, Verified, VerifyError},
    store::Audit,
};

/// A verification of the history. It judges every message, step by step, by the rules for messages from peers: see
/// [`crate::Node::verify`].
///
/// It changes nothing, and needs as much memory as one more open room. A history on disk is judged as it was at the
/// beginning, whatever is written meanwhile. Until the verification is dropped, the history's `-wal` file grows with
/// everything that is written.
#[derive(Debug)]
pub struct Verification(Audit, Arc<Account>);

impl Verification {
    pub(super) fn new(audit: Audit, account: Arc<Account>) -> Self {
        Self(audit, account)
    }

    /// Does the next step, usually some thousand messages. Returns `None` when everything is done.
    ///
    /// If the future is dropped before it is ready, the verification ends: the next step returns
    /// [`VerifyError::Interrupted`].
    ///
    /// # Errors
    /// If the history cannot be read at all, or the node has shut down. Problems in the history are not errors.
    pub async fn step(&mut self) -> Result<Option<Verified>, VerifyError> {
        let Self(audit, account) = self;
        let mut step = audit.step().await?;
        if let Some(Verified::Progress { room, .. } | Verified::Room(RoomReport { room, .. })) = &mut step {
            *room = account.rooms.shown(room);
        }
        Ok(step)
    }
}
