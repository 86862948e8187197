//! Decides when failed sends are worth a warning. A single one is not: the interface may just be going down.

use std::collections::BTreeMap;

/// How many sends in a row must fail. A node that has just started sends that many within four seconds.
const FAILURES_TO_WARN: u32 = 5;

/// The number of consecutive failures on each watched interface.
#[derive(Debug, Default)]
pub(super) struct SendFailures(BTreeMap<String, u32>);

impl SendFailures {
    /// Watches these interfaces, and forgets all others.
    pub(super) fn watch<'a>(&mut self, interfaces: impl Iterator<Item = &'a String>) {
        self.0 = interfaces.map(|name| (name.clone(), self.0.get(name).copied().unwrap_or(0))).collect();
    }

    pub(super) fn on_success(&mut self, interface: &str) {
        if let Some(count) = self.0.get_mut(interface) {
            *count = 0;
        }
    }

    /// Counts a failure. Returns whether to warn, which is once for each outage.
    pub(super) fn on_failure(&mut self, interface: &str) -> bool {
        let Some(count) = self.0.get_mut(interface) else { return false };
        *count = count.saturating_add(1);
        *count == FAILURES_TO_WARN
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lasting_failure_warns_once_per_outage() {
        let mut failures = SendFailures::default();
        for (length, expected) in
            [(FAILURES_TO_WARN - 1, 0), (FAILURES_TO_WARN - 1, 0), (10 * FAILURES_TO_WARN, 1), (FAILURES_TO_WARN, 1)]
        {
            let mut warnings = 0;
            for _ in 0..length {
                failures.watch(["eth0".to_owned()].iter());
                if failures.on_failure("eth0") {
                    warnings += 1;
                }
                assert!(!failures.on_failure("wg0"));
            }
            assert_eq!(warnings, expected);
            failures.on_success("eth0");
        }
    }
}
