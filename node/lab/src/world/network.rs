//! The network between hosts. Each direction of each pair is separate.
//!
//! The *weather* is how it loses, repeats and delays packets.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use super::{
    faults::{Fault, Hits},
    link::{Queue, SimLink},
    plan::NetworkFaults,
    random::Random,
};

/// The longest delay by the weather. Slow links add to it.
pub(crate) const MAX_DELAY: Duration = Duration::from_secs(10);

/// How long the transport waits for a packet behind slow links.
const MAX_QUEUED: Duration = Duration::from_secs(60);

/// What [`SimNetwork::send`] returns for a packet that never arrives.
pub(super) const LOST: [Option<Duration>; 2] = [None; 2];

/// The network's faults, and when its last packets arrive.
pub struct SimNetwork {
    weather: NetworkFaults,
    cuts: BTreeSet<(usize, usize)>,
    random: Random,
    /// When the last packet of each direction arrives.
    last_arrival: BTreeMap<(usize, usize), Duration>,
    /// The links of limited bandwidth, by host: from it, and to it.
    uplinks: BTreeMap<usize, Queue>,
    downlinks: BTreeMap<usize, Queue>,
    /// How many bytes have been sent.
    bytes: usize,
}

impl SimNetwork {
    /// Creates a network with this weather and these links, and with nothing cut.
    pub fn new(weather: NetworkFaults, links: &BTreeMap<usize, SimLink>, random: Random) -> Self {
        let queues = || links.iter().map(|(host, link)| (*host, Queue::new(*link))).collect();
        Self {
            weather,
            cuts: BTreeSet::new(),
            random,
            last_arrival: BTreeMap::new(),
            uplinks: queues(),
            downlinks: queues(),
            bytes: 0,
        }
    }

    /// Returns how many bytes have been sent.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// Makes packets from one host to another vanish from now on.
    pub(crate) fn cut(&mut self, from: usize, to: usize) {
        self.cuts.insert((from, to));
    }

    /// Lets packets from one host to another pass again.
    pub(crate) fn mend(&mut self, from: usize, to: usize) {
        self.cuts.remove(&(from, to));
    }

    /// Ends all faults.
    pub fn repair(&mut self) {
        self.cuts.clear();
        self.weather = NetworkFaults::FAIR;
        self.uplinks.clear();
        self.downlinks.clear();
    }

    /// Returns whether packets pass in both directions.
    pub(crate) fn is_linked(&self, a: usize, b: usize) -> bool {
        !self.cuts.contains(&(a, b)) && !self.cuts.contains(&(b, a))
    }

    /// Returns when a packet that is sent now arrives: not at all, once, or twice.
    pub fn send(
        &mut self,
        now: Duration,
        (from, to): (usize, usize),
        bytes: usize,
        hits: &mut Hits,
    ) -> [Option<Duration>; 2] {
        self.bytes += bytes;
        if self.cuts.contains(&(from, to)) {
            hits.hit(if self.cuts.contains(&(to, from)) { Fault::Partitioned } else { Fault::OneWay });
            return LOST;
        }
        if self.random.chance(self.weather.loss) {
            hits.hit(Fault::Lost);
            return LOST;
        }

        let mut leaves_queues_at = now;
        if let Some(uplink) = self.uplinks.get_mut(&from) {
            leaves_queues_at = uplink.pass(leaves_queues_at, bytes);
        }
        if let Some(downlink) = self.downlinks.get_mut(&to) {
            leaves_queues_at = downlink.pass(leaves_queues_at, bytes);
        }
        if leaves_queues_at - now > Duration::from_secs(1) {
            hits.hit(Fault::SlowLink);
        }
        if leaves_queues_at - now > MAX_QUEUED {
            return LOST;
        }
        let first = leaves_queues_at + self.draw_latency(hits);
        let last = self.last_arrival.entry((from, to)).or_default();
        if first < *last {
            hits.hit(Fault::Reordered);
        }
        *last = first.max(*last);

        if !self.random.chance(self.weather.duplication) {
            return [Some(first), None];
        }
        hits.hit(Fault::Duplicated);
        let second = leaves_queues_at + self.draw_latency(hits);
        [Some(first), Some(second)]
    }

    fn draw_latency(&mut self, hits: &mut Hits) -> Duration {
        if self.random.chance(self.weather.delay) {
            let delay = MAX_DELAY.mul_f64(self.random.fraction());
            if delay > Duration::from_secs(1) {
                hits.hit(Fault::Delayed);
            }
            return delay;
        }
        self.weather.latency.mul_f64(0.5 + self.random.fraction() / 2.)
    }
}
