//! Judges the transcripts of one moment, by the same rules for both designs.

use std::collections::BTreeSet;

use super::Model;
use super::recording::{Node, Recording, State};

/// Whether the nodes that have power show the same.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Agreement {
    Agreed,
    /// They differ, and something may still repair that.
    InFlight,
    /// They differ only across links that are cut.
    Partitioned,
    /// They differ, and waiting does not help.
    Diverged,
    #[default]
    NobodyRuns,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Verdict {
    pub agreement: Agreement,
    /// Acknowledged messages that are on no disk, in no memory and in no packet.
    pub lost: usize,
    /// Forged messages in some transcript.
    pub forged: usize,
    /// Messages that stand somewhere before one that their author had seen.
    pub misordered: usize,
    pub violations: usize,
}

/// `is_overdue` says that the nodes have had all the time that they may take.
pub(super) fn judge(model: &dyn Model, nodes: &[Node], recording: &Recording, is_overdue: bool) -> Verdict {
    let posts = &recording.posts;
    let transcripts: BTreeSet<&[usize]> = nodes.iter().map(|node| &*node.transcript.posts).collect();
    let (mut shown, mut misordered) = (BTreeSet::new(), BTreeSet::new());
    for transcript in transcripts {
        let mut places = vec![None; posts.len()];
        transcript.iter().enumerate().rev().for_each(|(place, post)| places[*post] = Some(place));
        let is_early = |post: &usize| posts[*post].seen.iter().any(|seen| places[*seen] > places[*post]);
        misordered.extend(transcript.iter().copied().filter(is_early));
        shown.extend(transcript.iter().copied());
    }
    let is_lost =
        |post: &usize| posts[*post].acknowledged.is_some() && !shown.contains(post) && !model.carries(*post, recording);
    let history = recording.nodes.iter().filter_map(|changes| Some(changes.first()?.1.transcript.earlier)).max();
    let kept = nodes.iter().map(|node| node.transcript.earlier).fold(model.carried_history(recording), usize::max);
    Verdict {
        agreement: agreement(model, nodes, recording, is_overdue),
        lost: (0..posts.len()).filter(is_lost).count() + history.unwrap_or(0).saturating_sub(kept),
        forged: shown.iter().filter(|post| posts[**post].forger.is_some()).count(),
        misordered: misordered.len(),
        violations: recording.violations,
    }
}

fn agreement(model: &dyn Model, nodes: &[Node], recording: &Recording, is_overdue: bool) -> Agreement {
    let powered = || (0..nodes.len()).filter(|node| nodes[*node].state != State::Off);
    let differing = || powered().flat_map(|a| powered().map(move |b| (a, b))).filter(|(a, b)| nodes[*a] != nodes[*b]);
    let is_idle = powered().all(|node| nodes[node].state == State::Running);
    if powered().next().is_none() {
        Agreement::NobodyRuns
    } else if is_idle && differing().next().is_none() {
        Agreement::Agreed
    } else if model.is_beyond_repair(recording) {
        Agreement::Diverged
    } else if is_idle && differing().all(|(a, b)| !recording.joins(a, b)) {
        Agreement::Partitioned
    } else if is_overdue {
        Agreement::Diverged
    } else {
        Agreement::InFlight
    }
}
