//! Private rooms and conversations on the network. The [account](super::account) decides about them.
//!
//! [`rooms`] and [`contacts`] are what users do with them. Two tasks run [`conversations`]: the [`reception`] learns who the peers
//! are, and the [`courier`] sends and opens envelopes. [`relays`] carry private rooms across the internet.

mod contacts;
mod conversations;
mod courier;
mod people;
mod reception;
pub(super) mod relays;
mod rooms;

use std::sync::Arc;

use tokio::time::timeout;

pub(super) use self::conversations::Conversations;
use self::{
    courier::{Courier, Urgency},
    reception::Reception,
    relays::Relays,
};
use super::{
    account::{AccountDriver, SHUTDOWN_STEP_WAIT},
    services::Services,
    wiring::Wiring,
};

/// A node's parts for private rooms and conversations.
pub(super) struct Private {
    pub(super) conversations: Arc<Conversations>,
    pub(super) relays: Arc<Relays>,
    reception: Arc<Reception>,
    courier: Arc<Courier>,
}

impl Private {
    pub(super) fn new(wiring: &Wiring, driver: &AccountDriver, sends_envelopes: bool) -> Self {
        let conversations = Arc::new(Conversations::new(wiring, driver));
        let reception = Arc::new(Reception::new(wiring, &conversations));
        let courier = Arc::new(Courier::new(wiring, driver, &conversations, sends_envelopes));
        let relays = Arc::new(Relays::new(wiring, &courier, &driver.upkeep, &conversations, sends_envelopes));
        Self { conversations, relays, reception, courier }
    }

    pub(super) fn start_conversations(&self, services: &Services) {
        self.reception.start(services);
        self.courier.start(services);
    }

    /// Ends the tasks of all parts.
    pub(super) async fn stop_services(&self, services: &Services) {
        // The courier is not interrupted between posting an envelope and noting that.
        let outbox_lock = timeout(SHUTDOWN_STEP_WAIT, self.courier.lock_outbox()).await;
        services.stop().await;
        drop(outbox_lock);
    }

    /// Seals and deposits what is not delivered.
    pub(super) async fn flush(&self) {
        match timeout(SHUTDOWN_STEP_WAIT, self.courier.send_envelopes(Urgency::Now)).await {
            Ok(Ok(_)) => {}
            failed => tracing::warn!(?failed, "direct messages stay in the outbox until the next start"),
        }
        let exchanged = timeout(SHUTDOWN_STEP_WAIT, Box::pin(self.relays.last_flush())).await;
        if exchanged.is_err() {
            tracing::warn!("the exchange with a relay is not finished, and goes on at the next start");
        }
    }
}
