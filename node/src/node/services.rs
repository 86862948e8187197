//! The long-running tasks of a node's parts. At a shutdown they end while the rooms and the network still work.

use std::sync::Arc;

use tokio::task::JoinHandle;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{model::error::Code, model::update::EventHub, util::restart};

/// Starts tasks that end at the shutdown. Clones share the tasks.
#[derive(Clone)]
pub(super) struct Services {
    tasks: TaskTracker,
    stop: CancellationToken,
    events: Arc<EventHub>,
}

impl Services {
    pub(super) fn new(events: Arc<EventHub>) -> Self {
        Self { tasks: TaskTracker::new(), stop: CancellationToken::new(), events }
    }

    /// Runs a part's task until the shutdown, and restarts it like a room if it crashes.
    pub(super) fn supervise<Part, Task>(
        &self,
        name: &'static str,
        part: &Arc<Part>,
        task: impl Fn(Arc<Part>) -> Task + Send + Sync + 'static,
    ) where
        Part: Send + Sync + 'static,
        Task: Future<Output = ()> + Send + 'static,
    {
        let part = part.clone();
        let events = self.events.clone();
        self.spawn(async move {
            let has_finished = restart::supervise(name, || task(part.clone())).await;
            if !has_finished {
                let message = format!("the {name} keeps crashing: restart distchat; nothing is lost");
                events.warn(Code::ConversationsStopped, message);
            }
        });
    }

    /// Runs a task once. Its result is `None` if the shutdown has interrupted it.
    pub(super) fn spawn<T: Send + 'static>(
        &self,
        task: impl Future<Output = T> + Send + 'static,
    ) -> JoinHandle<Option<T>> {
        let task = self.stop.clone().run_until_cancelled_owned(task);
        self.tasks.spawn(task)
    }

    /// Keeps a value from being dropped until the shutdown.
    pub(super) fn hold(&self, value: impl Send + 'static) {
        self.spawn(async move {
            let _held = value;
            std::future::pending::<()>().await;
        });
    }

    /// Waits for a future, but not beyond the shutdown.
    pub(super) fn until_stopped<F: Future>(&self, future: F) -> impl Future<Output = Option<F::Output>> {
        self.stop.run_until_cancelled(future)
    }

    pub(super) fn is_stopped(&self) -> bool {
        self.stop.is_cancelled()
    }

    /// Ends all tasks, and waits for that.
    pub(super) async fn stop(&self) {
        self.stop.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }
}
