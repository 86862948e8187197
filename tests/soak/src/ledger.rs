//! Everything that anybody has said or seen. It shows what is lost in the end.

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Instant,
};

/// How the text of a probe begins, which is a message whose delivery is timed. The probe's number follows.
pub(crate) const PROBE: &str = "soak probe ";

/// A message's id.
pub(crate) type Id = [u8; 32];

/// A message that some host has reported.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReportedMessage {
    pub(crate) room: u8,
    /// Whether its author has reported that it is on disk.
    pub(crate) acknowledged: bool,
}

/// How long it took until a host saw another host's probe.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Latency {
    /// When the probe was said, in seconds since the beginning.
    pub(crate) at: f64,
    pub(crate) seconds: f64,
    /// Whether neither of the two hosts was near a fault.
    pub(crate) undisturbed: bool,
}

#[derive(Debug)]
struct Probe {
    at: f64,
    /// Which hosts no fault concerned when it was said.
    well: Vec<bool>,
}

#[derive(Debug, Default)]
struct Observations {
    entries: HashMap<Id, ReportedMessage>,
    /// How many messages there are in each room.
    union: Vec<u64>,
    acknowledged: u64,
    probes: Vec<Probe>,
    latencies: Vec<Latency>,
}

/// The union of what all hosts hold, as far as they have reported it. It takes 40 bytes for each message, and nothing
/// else here grows with them.
#[derive(Debug)]
pub(crate) struct Ledger {
    began: Instant,
    observations: Mutex<Observations>,
}

impl Ledger {
    pub(crate) fn new(rooms: usize) -> Self {
        Self {
            began: Instant::now(),
            observations: Mutex::new(Observations { union: vec![0; rooms], ..Observations::default() }),
        }
    }

    fn observations(&self) -> MutexGuard<'_, Observations> {
        // Numbers and sets are consistent even if a thread has panicked.
        self.observations.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the seconds since the beginning.
    pub(crate) fn now(&self) -> f64 {
        self.began.elapsed().as_secs_f64()
    }

    /// Records that a host has shown a message. If it is the host's `own` one, it is on disk there.
    pub(crate) fn record(&self, host: usize, room: usize, id: Id, own: bool, text: &str) {
        let now = self.now();
        let mut observations = self.observations();
        let observations = &mut *observations;
        let entry = observations.entries.entry(id).or_insert_with(|| {
            if let Some(count) = observations.union.get_mut(room) {
                *count += 1;
            }
            ReportedMessage { room: room as u8, acknowledged: false }
        });
        if own {
            if !entry.acknowledged {
                observations.acknowledged += 1;
            }
            entry.acknowledged = true;
            return;
        }
        if let Some(number) = text.strip_prefix(PROBE)
            && let Ok(number) = number.parse::<usize>()
            && let Some(probe) = observations.probes.get(number)
        {
            let undisturbed = probe.well.get(host).copied().unwrap_or_default();
            observations.latencies.push(Latency { at: probe.at, seconds: now - probe.at, undisturbed });
        }
    }

    /// Returns the text of a new probe, which host `from` is about to say. `well` tells which hosts no fault concerns.
    pub(crate) fn probe(&self, from: usize, mut well: Vec<bool>) -> String {
        if !well.get(from).copied().unwrap_or_default() {
            well.fill(false);
        }
        let at = self.now();
        let mut observations = self.observations();
        observations.probes.push(Probe { at, well });
        format!("{PROBE}{}", observations.probes.len() - 1)
    }

    /// Returns how many messages there are in each room.
    pub(crate) fn union(&self) -> Vec<u64> {
        self.observations().union.clone()
    }

    /// Returns how many messages have been acknowledged.
    pub(crate) fn acknowledged(&self) -> u64 {
        self.observations().acknowledged
    }

    /// Returns all latencies after the first `since` ones.
    pub(crate) fn latencies(&self, since: usize) -> Vec<Latency> {
        self.observations().latencies.get(since..).unwrap_or_default().to_vec()
    }

    /// Returns the acknowledged messages, which must not be lost, with their rooms.
    pub(crate) fn acknowledged_ids(&self) -> Vec<(Id, u8)> {
        self.observations()
            .entries
            .iter()
            .filter(|(_, entry)| entry.acknowledged)
            .map(|(id, entry)| (*id, entry.room))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn message_counts_once_and_is_acknowledged_by_its_author() {
        let ledger = Ledger::new(2);
        for host in [1, 2, 1] {
            ledger.record(host, 1, [7; 32], false, "hello");
        }
        assert_eq!((ledger.union(), ledger.acknowledged()), (vec![0, 1], 0));
        for _ in 0..2 {
            ledger.record(0, 1, [7; 32], true, "hello");
        }
        assert_eq!((ledger.union(), ledger.acknowledged()), (vec![0, 1], 1));
        assert_eq!(ledger.acknowledged_ids(), [([7; 32], 1)]);
    }

    #[test]
    fn probe_latency_is_measured_at_its_receivers() {
        let ledger = Ledger::new(1);
        let text = ledger.probe(0, vec![true, true, false]);
        ledger.record(0, 0, [1; 32], true, &text);
        ledger.record(1, 0, [1; 32], false, &text);
        ledger.record(2, 0, [1; 32], false, &text);
        ledger.record(2, 0, [2; 32], false, "soak probe 77");
        let measured = ledger.latencies(0);
        assert_eq!(measured.iter().map(|one| one.undisturbed).collect::<Vec<_>>(), [true, false]);
        assert_eq!(ledger.latencies(2), []);
        let text = ledger.probe(2, vec![true, true, false]);
        ledger.record(1, 0, [3; 32], false, &text);
        assert!(!ledger.latencies(2)[0].undisturbed, "its author was not well");
    }
}
