//! Verifying a profile's history.

use std::sync::Arc;

use distchat_crdt::{AuthorId, Verifier};

use crate::{
    model::verify::{Verified, VerifyError},
    store::{Audit, Store},
};

/// A verification of the history. It judges every message, step by step, by the rules for messages from peers: see
/// [`crate::Node::verify`].
///
/// It changes nothing, and needs as much memory as one more open room. A history on disk is judged as it was at the
/// beginning, whatever is written meanwhile. Until the verification is dropped, the history's `-wal` file grows with
/// everything that is written.
#[derive(Debug)]
pub struct Verification(Audit);

impl Verification {
    pub(crate) async fn start(store: &Store, own: AuthorId, verifier: Arc<dyn Verifier>) -> Result<Self, VerifyError> {
        Ok(Self(store.audit(own, verifier).await?))
    }

    /// Does the next step, usually some thousand messages. Returns `None` when everything is done.
    ///
    /// If the future is dropped before it is ready, the verification ends: the next step returns
    /// [`VerifyError::Interrupted`].
    ///
    /// # Errors
    /// If the history cannot be read at all, or the node has shut down. Problems in the history are not errors.
    pub async fn step(&mut self) -> Result<Option<Verified>, VerifyError> {
        self.0.step().await
    }
}
