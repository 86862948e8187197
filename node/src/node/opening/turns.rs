//! Rooms are opened, left and renamed one change after the other. Code that runs as such a change runs *in turn*.

use std::sync::Arc;

use futures::FutureExt;
use tokio::sync::{Mutex, MutexGuard, oneshot};

/// The queue of changes to the set of open rooms. So two calls cannot open the same room twice, and no room is opened once the
/// node has begun to shut down. Clones share the queue.
#[derive(Clone, Default)]
pub(in crate::node) struct Turns {
    lock: Arc<Mutex<()>>,
}

impl Turns {
    /// Makes a change once all earlier calls have done so, in the order in which these futures are first polled. If the
    /// caller drops the future before it is its turn, nothing happens. After that, the change is completed in any case.
    ///
    /// The change has a task of its own. A caller may keep its future without polling it, for example while it handles
    /// another branch of a `select!`. If that future held the lock, or had a place in its queue, all later calls would
    /// wait for it, and so would the shutdown.
    pub(in crate::node) async fn run<T: Send + 'static>(
        &self,
        change: impl Future<Output = T> + Send + 'static,
    ) -> Result<T, oneshot::error::RecvError> {
        let (mut result_sender, result) = oneshot::channel();
        let turn = self.lock.clone().lock_owned();
        let mut changing = Box::pin(async move {
            let _turn = tokio::select! {
                biased;
                () = result_sender.closed() => return,
                turn = turn => turn,
            };
            let outcome = change.await;
            // The caller may have stopped waiting.
            let _ = result_sender.send(outcome);
        });
        // The first poll takes the place in the queue, so it happens here. tokio's cooperative budget could turn it
        // away, so it is exempt from that.
        let first_poll = tokio::task::unconstrained(&mut changing).now_or_never();
        if first_poll.is_none() {
            tokio::spawn(changing);
        }
        result.await
    }

    /// Waits for the changes that are in the queue.
    pub(in crate::node) async fn await_queued(&self) {
        self.run(async {}).await.ok();
    }

    /// Holds up all later changes. Only the node's own tasks may call this: see [`Self::run`].
    pub(in crate::node) async fn lock(&self) -> MutexGuard<'_, ()> {
        self.lock.lock().await
    }
}
