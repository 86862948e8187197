//! The task that sends and opens envelopes.
//!
//! Its work is listed in the store, so it goes on where it was after a crash. It sleeps until a room has something for it.

mod incoming;
mod outgoing;

use std::{sync::Arc, time::Duration};

use tokio::sync::{MutexGuard, Notify};

pub(super) use self::outgoing::Urgency;
use self::outgoing::{Outbox, Unreachable};
use super::Conversations;
use crate::{
    model::private::PrivateError,
    node::{account::AccountDriver, account_file::AccountFile, services::Services, wiring::Wiring},
    store::Store,
};

/// The pause between two rounds. While work waits and nothing happens, it doubles up to the longest.
const PAUSE: Duration = Duration::from_millis(200);
const LONGEST_PAUSE: Duration = Duration::from_secs(5);

pub(super) struct Courier {
    outbox: Outbox,
    account: Arc<AccountFile>,
    conversations: Arc<Conversations>,
    store: Store,
    courier_work: Arc<Notify>,
}

impl Courier {
    pub(super) fn new(
        wiring: &Wiring,
        driver: &AccountDriver,
        conversations: &Arc<Conversations>,
        sends_envelopes: bool,
    ) -> Self {
        Self {
            outbox: Outbox::new(wiring, driver, sends_envelopes),
            account: wiring.account.clone(),
            conversations: conversations.clone(),
            store: wiring.shared.store.clone(),
            courier_work: wiring.shared.mail.clone(),
        }
    }

    pub(super) fn start(self: &Arc<Self>, services: &Services) {
        if self.account.has_conversations() {
            services.supervise("courier of direct messages", self, Self::run);
        }
    }

    async fn run(self: Arc<Self>) {
        let mut unreachable = Unreachable::default();
        let mut pause = PAUSE;
        let mut last_error = None;
        loop {
            let opened = self.open_envelopes().await;
            let sent = self.send_envelopes(Urgency::Overdue(&mut unreachable)).await;
            let incoming_waits = opened != Ok(false);
            let outgoing_waits = sent != Ok(false);
            let work_waits = incoming_waits || outgoing_waits;
            let error = opened.and(sent).err();
            if error != last_error
                && let Some(error) = &error
            {
                tracing::warn!(%error, "direct messages wait, and are tried again");
            }
            last_error = error;
            tokio::time::sleep(PAUSE).await;
            tokio::select! {
                () = self.courier_work.notified() => pause = PAUSE,
                () = tokio::time::sleep(pause), if work_waits => pause = (2 * pause).min(LONGEST_PAUSE),
            }
        }
    }

    /// Does one round now. Its failures are left to the task, which tries again and reports them.
    pub(super) async fn run_once(&self) {
        if self.account.has_conversations() {
            self.open_envelopes().await.ok();
            // A new `Unreachable` knows of nobody who has been out of reach for long. So this seals nothing, and only notes
            // what has got through.
            self.send_envelopes(Urgency::Overdue(&mut Unreachable::default())).await.ok();
        }
    }

    /// Returns whether any envelope has to wait.
    async fn open_envelopes(&self) -> Result<bool, PrivateError> {
        incoming::open_envelopes(&self.store, self.account.key(), &self.conversations).await
    }

    /// Works through the outbox. Returns whether it had anything, and so needs another round.
    pub(super) async fn send_envelopes(&self, urgency: Urgency<'_>) -> Result<bool, PrivateError> {
        self.outbox.send(urgency).await
    }

    /// Waits until the work on the outbox has ended, and prevents further work until the guard is dropped.
    pub(super) async fn lock_outbox(&self) -> MutexGuard<'_, ()> {
        self.outbox.lock().await
    }
}
