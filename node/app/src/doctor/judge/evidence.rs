//! Compares findings with what was seen to work: an obstacle that nodes get around is no error.

use crate::doctor::{
    finding::{Finding, Severity},
    observed::{Observed, ObservedPeer},
};

/// Turns errors into warnings if the nodes that they would keep apart do meet.
pub(super) fn weigh(observed: &Observed, findings: &mut [Finding]) {
    for finding in findings.iter_mut().filter(|finding| finding.severity == Severity::Error) {
        if let Some(evidence) = evidence(observed, finding) {
            finding.severity = Severity::Warning;
            finding.cause = format!("{}. {evidence}", finding.cause);
        }
    }
}

/// Returns a sentence about a node that is reached despite the finding.
fn evidence(observed: &Observed, finding: &Finding) -> Option<String> {
    let is_of_discovery = finding.code.starts_with("multicast-") || finding.code == "peer-deaf";
    // A finding that names no peer concerns all of them.
    let is_concerned = |ip: &std::net::IpAddr| finding.peer.as_ref().is_none_or(|peer| *peer == ip.to_string());
    let is_met_by_fallback = |peer: &&ObservedPeer| peer.by_fallback && peer.met().is_some() && is_concerned(&peer.ip);
    if is_of_discovery && let Some(peer) = observed.peers.iter().find(is_met_by_fallback) {
        return Some(format!("{} is found all the same, by broadcast or over IPv6", peer.ip));
    }
    let is_of_connecting = is_of_discovery || ["peer-unreachable", "no-network"].contains(&finding.code);
    if !is_of_connecting {
        return None;
    }
    let connected = observed.connected.iter().find(|ip| is_concerned(ip))?;
    Some(format!("The node that runs here is connected with {connected} all the same"))
}
