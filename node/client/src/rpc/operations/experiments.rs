//! The operations that show replication at work: going offline, and tracing. Each lasts only as long as its client.

use std::collections::BTreeSet;
use std::sync::{MutexGuard, PoisonError};

use distchat_node::{Node, Tracing};
use tokio::sync::Mutex;

use super::ClientSession;
use crate::rpc::visits::RoomVisitor;
use crate::rpc::{Problem, operations};

/// The clients that keep the node offline. The lock is held while the node switches, so that switches keep their order.
#[derive(Debug, Default)]
pub(super) struct OfflineClients(Mutex<BTreeSet<RoomVisitor>>);

impl OfflineClients {
    /// Any client can bring the node back, whoever has taken it offline.
    async fn switch(&self, node: &Node, client: RoomVisitor, is_offline: bool) -> Result<(), Problem> {
        let mut clients = self.0.lock().await;
        node.set_offline(is_offline).await?;
        if is_offline {
            clients.insert(client);
        } else {
            clients.clear();
        }
        Ok(())
    }

    /// Brings the node back if this client, which has gone, was the last to keep it offline.
    pub(super) async fn release(&self, node: &Node, client: RoomVisitor) {
        let mut clients = self.0.lock().await;
        let was_last = clients.remove(&client) && clients.is_empty();
        if was_last && let Err(error) = node.set_offline(false).await {
            tracing::warn!(%error, "the node stays offline");
        }
    }
}

impl ClientSession {
    /// A poisoned lock can be used: nothing that may panic runs while it is held.
    fn tracing(&self) -> MutexGuard<'_, Option<Tracing>> {
        self.tracing.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(in crate::rpc) fn is_tracing(&self) -> bool {
        self.tracing().is_some()
    }
}

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    /// Stops the network until a client restores it, or this one goes.
    #[operation("set-offline", Idempotent)]
    fn set_offline(&self, offline: bool) {
        self.offline_clients.switch(&self.node, self.visitor, offline).await
    }

    /// Says whether this client gets traces among its updates.
    #[operation("set-tracing", Idempotent)]
    fn set_tracing(&self, tracing: bool) {
        *self.tracing() = tracing.then(|| self.node.trace());
        Ok(())
    }
}
