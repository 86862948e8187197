//! Drives the [teams](crate::account::teams) of the account.
//!
//! [`Teams`] is what users do with them. One task runs the [`exchange`] of greetings with peers, and another reports the [`news`]
//! and does the [`bookkeeping`]. The task of relays carries the rosters by mail.

mod bookkeeping;
mod commander;
mod exchange;
mod handle;
mod joining;
mod links;
mod news;
mod private_rooms;
mod reach;
mod retiring;
mod tips;
mod titles;
mod unlisted;

use std::sync::Arc;

use tokio::sync::mpsc;

pub use self::handle::Teams;
use self::{bookkeeping::Bookkeeper, exchange::Exchange, links::Links, news::News, tips::TipReader};
use super::{account::Upkeep, private::relays::Relays, services::Services, wiring::Wiring};
use crate::{
    account::{Account, teams::TeamRecord},
    model::{error::RoomError, update::EventHub},
    net::teams::GreetingRequest,
};

/// A node's part for teams.
pub(super) struct TeamDriver {
    links: Arc<Links>,
    tips: Arc<TipReader>,
    exchange: Arc<Exchange>,
    bookkeeper: Arc<Bookkeeper>,
    news: Arc<News>,
    events: Arc<EventHub>,
}

impl TeamDriver {
    pub(super) fn new(
        wiring: &Wiring,
        requests: mpsc::Receiver<GreetingRequest>,
        upkeep: &Arc<Upkeep>,
        relays: &Relays,
    ) -> Self {
        let links = Arc::new(Links::default());
        let tips = Arc::new(TipReader::new(wiring));
        let exchange = Arc::new(Exchange::new(wiring, requests, &links, relays.rosters()));
        let bookkeeper = Arc::new(Bookkeeper::new(wiring, &links, &tips));
        let news = Arc::new(News::new(wiring, &bookkeeper, upkeep));
        Self { links, tips, exchange, bookkeeper, news, events: wiring.shared.events.clone() }
    }

    /// Gives the account what the history has of rosters. This comes before any room is opened.
    pub(super) async fn recover(&self) {
        for (team, entries) in self.bookkeeper.stored_rosters().await {
            if let Err(error) = self.bookkeeper.recover(team, entries).await {
                self.exchange.close().await;
                self.events.warn(error.code(), format!("your teams stay offline until the next start: {error}"));
            }
        }
    }

    pub(super) fn start(&self, services: &Services) {
        self.exchange.start(services);
        self.news.start(services);
    }

    /// Does the last bookkeeping. Call this after the tasks have ended.
    pub(super) async fn stop(&self) {
        let noted = self.bookkeeper.note_heard().await;
        let copied = self.bookkeeper.copy_rosters().await;
        if let Err(error) = noted.and(copied) {
            tracing::warn!(%error, "the state of teams is completed at the next start");
        }
    }

    /// Deletes the copies of the teams that the user has just forgotten.
    pub(super) async fn forget_rosters(&self, before: &Account) -> Result<(), RoomError> {
        self.bookkeeper.forget_rosters(before).await
    }

    /// Whether this node has heard, since its start, from somebody who would know of a removal.
    pub(super) fn has_heard(&self, team: &TeamRecord) -> bool {
        self.exchange.has_heard(team)
    }
}
