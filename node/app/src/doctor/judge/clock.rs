//! Compares this machine's clock with those of peers.

use std::net::IpAddr;

use super::remedies::HERE;
use crate::doctor::{
    finding::Finding,
    observed::{Observed, ObservedPeer},
};

/// How far clocks may differ without a warning, in milliseconds. A node tolerates as much silently.
const TOLERATED_SKEW_MS: i64 = 30_000;

struct PeerClock {
    ip: IpAddr,
    /// How far the peer's clock is ahead. By as much, this machine is behind.
    ahead_ms: i64,
}

pub(super) fn judge(observed: &Observed) -> Vec<Finding> {
    let clocks: Vec<PeerClock> = observed.peers.iter().filter_map(clock_of).collect();
    let Some(median) = median(&clocks) else { return Vec::new() };
    let is_skewed = |ahead: i64| ahead.unsigned_abs() > TOLERATED_SKEW_MS.unsigned_abs();
    let skewed: Vec<&PeerClock> = clocks.iter().filter(|clock| is_skewed(clock.ahead_ms)).collect();
    if skewed.is_empty() {
        let largest_skew = clocks.iter().map(|clock| clock.ahead_ms.abs()).max().unwrap_or(0);
        return vec![Finding::ok(
            "clock",
            format!("the clock agrees with {} within {}", whose_clocks(&clocks), duration_in_words(largest_skew)),
        )];
    }
    let how_to_set = format!("set it (on this machine: {})", HERE.set_clock());
    let own_offset =
        |ahead: i64| format!("{} {}", duration_in_words(ahead), if ahead > 0 { "behind" } else { "ahead" });
    // This machine's clock is the wrong one if most of several peers agree on another time.
    let agreeing = clocks.iter().filter(|clock| !is_skewed(clock.ahead_ms - median)).count();
    if clocks.len() > 1 && is_skewed(median) && agreeing * 2 > clocks.len() {
        let title = format!("this machine's clock is wrong: it is {}", own_offset(median));
        return vec![
            Finding::warning("clock", title)
                .cause(format!("the clocks of {agreeing} other machines agree"))
                .fix(how_to_set),
        ];
    }

    let mut findings = Vec::new();
    for peer in skewed {
        let title = format!("this machine's clock is {} that of {}", behind_or_ahead_of(peer.ahead_ms), peer.ip);
        let finding = if clocks.len() > 1 {
            Finding::warning("clock-peer", title)
                .cause(format!("the clock of {} is wrong: it also differs from the others", peer.ip))
                .fix("on that machine, set it in the system settings")
        } else {
            Finding::warning("clock", title)
                .cause("one of the two is wrong, but two clocks alone cannot show which")
                .fix(format!("check both clocks; on the machine with the wrong one, {how_to_set}"))
        };
        findings.push(finding.with_peer(peer.ip));
    }
    findings
}

fn clock_of(peer: &ObservedPeer) -> Option<PeerClock> {
    peer.clock_ahead_ms.map(|ahead_ms| PeerClock { ip: peer.ip, ahead_ms })
}

/// Describes this machine's clock, given how far a peer's is `ahead`.
fn behind_or_ahead_of(ahead: i64) -> String {
    if ahead > 0 {
        format!("{} behind", duration_in_words(ahead))
    } else {
        format!("{} ahead of", duration_in_words(ahead))
    }
}

fn whose_clocks(clocks: &[PeerClock]) -> String {
    match clocks {
        [one] => format!("that of {}", one.ip),
        many => format!("those of {} others", many.len()),
    }
}

fn median(clocks: &[PeerClock]) -> Option<i64> {
    let mut sorted: Vec<i64> = clocks.iter().map(|clock| clock.ahead_ms).collect();
    sorted.sort_unstable();
    sorted.get(sorted.len().saturating_sub(1) / 2).copied()
}

/// Returns a duration in words, no more precise than people need.
fn duration_in_words(ms: i64) -> String {
    let seconds = ms.unsigned_abs().div_ceil(1000);
    match seconds {
        0..=1 => "a second".to_owned(),
        2..=120 => format!("{seconds} seconds"),
        121..=7200 => format!("{} minutes", seconds / 60),
        7201..=172_800 => format!("{} hours", seconds / 3600),
        _ => format!("{} days", seconds / 86400),
    }
}

#[cfg(test)]
mod tests {
    use super::super::testing::*;
    use super::*;
    use crate::doctor::finding::Severity;

    fn judge_clocks(aheads: &[i64]) -> Vec<Finding> {
        let mut observed = healthy();
        observed.peers = aheads.iter().map(|ahead| ObservedPeer { clock_ahead_ms: Some(*ahead), ..peer() }).collect();
        judge(&observed)
    }

    #[test]
    fn agreeing_clocks_are_ok() {
        assert_eq!(judge_clocks(&[]), []);
        assert_eq!(only(judge_clocks(&[-29_000])).severity, Severity::Ok);
        let agreed = only(judge_clocks(&[20, -4000, 300]));
        assert_eq!(agreed.severity, Severity::Ok);
        assert!(agreed.title.ends_with("within 4 seconds"), "{}", agreed.title);
    }

    #[test]
    fn two_differing_clocks_blame_neither() {
        let found = only(judge_clocks(&[365 * 86_400_000]));
        assert_eq!((found.code, found.severity), ("clock", Severity::Warning));
        assert_eq!(found.title, format!("this machine's clock is 365 days behind that of {PEER}"));
        assert!(found.cause.contains("two clocks alone cannot show which"));
        assert!(only(judge_clocks(&[-90_000])).title.contains("90 seconds ahead of that of"));
    }

    #[test]
    fn majority_of_clocks_is_right() {
        let found = only(judge_clocks(&[600_000, 600_100, 599_000]));
        assert!(found.title.contains("is wrong: it is 10 minutes behind"), "{}", found.title);
        let found = only(judge_clocks(&[600_000, 10, 20]));
        assert_eq!(found.code, "clock-peer");
        assert!(found.cause.contains("it also differs from the others"));
    }
}
