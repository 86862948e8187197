//! Homes whose gateway is hidden, as on macOS 27. A cafe may have the same subnet, so such a home is not stored: it lasts for
//! one *stay*, which ends when this host sleeps or loses its address there.

use std::{
    collections::BTreeSet,
    net::IpAddr,
    time::{Duration, SystemTime},
};

use distchat_crdt::Topic;

use super::survey::Survey;
use crate::model::home::NetworkId;

/// How often the interfaces are surveyed during a stay.
pub(super) const SURVEY_INTERVAL: Duration = Duration::from_secs(5);
/// After so long without a survey, this host has slept, and may have been carried elsewhere.
const MAX_SURVEY_GAP: Duration = Duration::from_secs(30);

#[derive(Debug, Default)]
pub(super) struct Stays(Vec<Stay>);

#[derive(Debug)]
struct Stay {
    room: Topic,
    network: NetworkId,
    /// This host's addresses on the network, at the last survey.
    addresses: BTreeSet<IpAddr>,
    /// By the calendar clock, because the monotonic one may stand still during sleep.
    surveyed: SystemTime,
}

impl Stays {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn needs_survey(&self, now: SystemTime) -> bool {
        self.0.iter().any(|stay| stay.age(now) >= SURVEY_INTERVAL)
    }

    pub(super) fn homes_of(&self, room: Topic) -> impl Iterator<Item = &NetworkId> {
        self.0.iter().filter(move |stay| stay.room == room).map(|stay| &stay.network)
    }

    pub(super) fn has(&self, room: Topic, network: &NetworkId) -> bool {
        self.homes_of(room).any(|home| home.matches(network))
    }

    pub(super) fn begin(&mut self, room: Topic, network: &NetworkId, survey: &Survey, now: SystemTime) {
        self.end(room, network);
        self.0.push(Stay { room, network: network.clone(), addresses: survey.addresses_on(network), surveyed: now });
    }

    pub(super) fn end(&mut self, room: Topic, network: &NetworkId) {
        self.0.retain(|stay| stay.room != room || !stay.network.matches(network));
    }

    /// Ends the stays that a new survey does not confirm.
    pub(super) fn renew(&mut self, survey: &Survey, now: SystemTime) {
        self.0.retain_mut(|stay| {
            let addresses = survey.addresses_on(&stay.network);
            let goes_on = stay.age(now) < MAX_SURVEY_GAP && !addresses.is_disjoint(&stay.addresses);
            stay.addresses = addresses;
            stay.surveyed = now;
            goes_on
        });
    }
}

impl Stay {
    fn age(&self, now: SystemTime) -> Duration {
        now.duration_since(self.surveyed).unwrap_or_else(|set_back| set_back.duration())
    }
}
