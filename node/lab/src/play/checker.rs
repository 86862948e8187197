//! Judges the transcripts of one moment, by the same rules for both designs.

use std::collections::BTreeSet;

use super::Model;
use super::recording::{Node, NodeState, Post, Recording};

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
pub struct CheckerVerdict {
    pub agreement: Agreement,
    /// Acknowledged messages that are on no disk, in no memory and in no packet.
    pub lost: usize,
    /// Forged messages in some transcript.
    pub forged: usize,
    /// Messages that stand somewhere before one that their author had seen.
    pub misordered: usize,
    /// How many of the simulator's invariants were broken.
    pub violations: usize,
}

/// `is_overdue` says that the time in which connected nodes must come to agree is up.
pub(super) fn judge(model: &dyn Model, nodes: &[Node], recording: &Recording, is_overdue: bool) -> CheckerVerdict {
    let posts = &recording.posts;
    let transcripts: BTreeSet<&[usize]> = nodes.iter().map(|node| &*node.transcript.posts).collect();
    let mut shown: BTreeSet<usize> = BTreeSet::new();
    let mut misordered = BTreeSet::new();
    for transcript in transcripts {
        misordered.extend(misordered_posts(transcript, posts));
        shown.extend(transcript);
    }

    let is_lost =
        |post: &usize| posts[*post].acknowledged.is_some() && !shown.contains(post) && !model.carries(*post, recording);
    let lost_posts = (0..posts.len()).filter(is_lost).count();
    CheckerVerdict {
        agreement: agreement(model, nodes, recording, is_overdue),
        lost: lost_posts + lost_history(model, nodes, recording),
        forged: shown.iter().filter(|post| posts[**post].forger.is_some()).count(),
        misordered: misordered.len(),
        violations: recording.violations,
    }
}

/// Returns the posts that a transcript shows before a post that their author had seen.
fn misordered_posts(transcript: &[usize], posts: &[Post]) -> Vec<usize> {
    // The original design can show a post twice. Its first place counts.
    let mut places: Vec<Option<usize>> = vec![None; posts.len()];
    for (place, post) in transcript.iter().enumerate() {
        places[*post].get_or_insert(place);
    }
    let comes_after = |one: usize, other: usize| matches!((places[one], places[other]), (Some(a), Some(b)) if a > b);
    let is_early = |post: &usize| posts[*post].known_posts.iter().any(|known| comes_after(*known, *post));
    transcript.iter().copied().filter(is_early).collect()
}

/// Counts the messages of a lesson's long history that no node and no packet has any more.
fn lost_history(model: &dyn Model, nodes: &[Node], recording: &Recording) -> usize {
    let first_states = recording.nodes.iter().filter_map(|changes| changes.first());
    let at_start = first_states.map(|(_, node)| node.transcript.earlier).max().unwrap_or(0);
    let on_nodes = nodes.iter().map(|node| node.transcript.earlier).max().unwrap_or(0);
    let in_packets = model.carried_history(recording);
    at_start.saturating_sub(on_nodes.max(in_packets))
}

fn agreement(model: &dyn Model, nodes: &[Node], recording: &Recording, is_overdue: bool) -> Agreement {
    let powered = || (0..nodes.len()).filter(|node| nodes[*node].state != NodeState::Off);
    let pairs = || powered().flat_map(|a| powered().map(move |b| (a, b)));
    let differing = || pairs().filter(|(a, b)| nodes[*a] != nodes[*b]);
    let is_idle = powered().all(|node| nodes[node].state == NodeState::Running);
    if powered().next().is_none() {
        Agreement::NobodyRuns
    } else if is_idle && differing().next().is_none() {
        Agreement::Agreed
    } else if model.is_beyond_repair(recording) {
        Agreement::Diverged
    } else if is_idle && differing().all(|(a, b)| !recording.is_linked(a, b)) {
        Agreement::Partitioned
    } else if is_overdue {
        Agreement::Diverged
    } else {
        Agreement::InFlight
    }
}
