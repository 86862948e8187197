//! Turns observations into findings. Pure functions, one subject a file.

mod clock;
mod evidence;
mod files;
mod interfaces;
mod multicast;
mod peers;
pub(super) mod permissions;
mod reflectors;
mod relays;
mod remedies;
#[cfg(test)]
mod testing;
mod transfer;
mod vpn;

use super::{finding::Finding, observed::Observed};

/// Returns all findings, worst first.
pub(crate) fn judge(seen: &Observed) -> Vec<Finding> {
    let mut findings = interfaces::judge(seen);
    findings.extend(multicast::judge(seen));
    findings.extend(peers::judge(seen));
    findings.extend(reflectors::judge(seen));
    findings.extend(vpn::judge(seen));
    findings.extend(transfer::judge(seen));
    findings.extend(clock::judge(seen));
    findings.extend(files::judge(seen));
    findings.extend(relays::judge(seen));
    relays::excuse_empty_lan(seen, &mut findings);
    evidence::weigh(seen, &mut findings);
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    findings
}
