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
pub(crate) fn judge(observed: &Observed) -> Vec<Finding> {
    let mut findings = interfaces::judge(observed);
    findings.extend(multicast::judge(observed));
    findings.extend(peers::judge(observed));
    findings.extend(reflectors::judge(observed));
    findings.extend(vpn::judge(observed));
    findings.extend(transfer::judge(observed));
    findings.extend(clock::judge(observed));
    findings.extend(files::judge(observed));
    findings.extend(relays::judge(observed));
    relays::excuse_empty_lan(observed, &mut findings);
    evidence::weigh(observed, &mut findings);
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    findings
}
