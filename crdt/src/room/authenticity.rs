//! Decides which messages of a batch are accepted, with as few signature checks as possible. A message is accepted
//! if its signature is valid, or if it is *vouched for*: its author's next message is accepted, and names it as `prev`.
//!
//! A run of one author's messages needs one check, for the newest: each of the others is vouched for by the next one.
//! So only messages that no candidate vouches for are checked, in groups. If a message's check fails, the message that
//! it would have vouched for is checked next. A message is checked once in a group, and once by itself if the group
//! fails.

use super::{batch::SortedBatch, holes::Holes};
use crate::{Message, Verifier, plant::Bug};

/// The accepted messages of one merge.
pub(super) enum Authentic {
    /// At most one message, which needs no [`SortedBatch`]. This is the usual case, because gossip brings messages one by one.
    Single(Vec<Message>),
    /// The messages at the positions `accepted` of a batch, in order of acceptance.
    InBatch { batch: SortedBatch, accepted: Vec<usize> },
}

/// Separates the authentic candidates from the others, which keep their order. The candidates must ascend strictly.
pub(super) fn separate(candidates: Vec<Message>, holes: &Holes, verifier: &dyn Verifier) -> (Authentic, Vec<Message>) {
    if let [message] = &candidates[..] {
        let is_authentic = holes.is_vouched_for(message) || verifier.verify_all(&[message]);
        if is_authentic {
            return (Authentic::Single(candidates), Vec::new());
        }
        return (Authentic::Single(Vec::new()), candidates);
    }

    let batch = SortedBatch::new(candidates);
    let AcceptedCandidates { accepted, is_accepted } = judge(&batch, holes, verifier);
    let verdicts = batch.messages().iter().zip(is_accepted);
    let rejected = verdicts.filter(|(_, is_accepted)| !is_accepted).map(|(message, _)| message.clone()).collect();
    (Authentic::InBatch { batch, accepted }, rejected)
}

fn judge(batch: &SortedBatch, holes: &Holes, verifier: &dyn Verifier) -> AcceptedCandidates {
    let candidates = batch.messages();
    // For each candidate, the position of the one that it vouches for.
    let vouched: Vec<Option<usize>> = (0..candidates.len()).map(|at| batch.vouched_prev_of(at)).collect();
    // For each candidate, how many others vouch for it and may still be accepted.
    let mut possible_vouchers = vec![0_usize; candidates.len()];
    for at in vouched.iter().flatten() {
        possible_vouchers[*at] += 1;
    }

    let mut judged = AcceptedCandidates {
        accepted: Vec::with_capacity(candidates.len()),
        is_accepted: vec![false; candidates.len()],
    };
    // First accept those for which a message in the room vouches.
    for (at, message) in candidates.iter().enumerate().rev() {
        if holes.is_vouched_for(message) {
            judged.accept(at, &vouched);
        }
    }
    let mut to_check: Vec<usize> =
        (0..candidates.len()).rev().filter(|at| possible_vouchers[*at] == 0 && !judged.is_accepted[*at]).collect();
    while !to_check.is_empty() {
        let mut next = Vec::new();
        check_signatures(candidates, &to_check, verifier, &mut |at, authentic| {
            if authentic {
                judged.accept(at, &vouched);
            } else if let Some(previous) = vouched[at] {
                possible_vouchers[previous] -= 1;
                if possible_vouchers[previous] == 0 {
                    next.push(previous);
                }
            }
        });
        next.retain(|at| !judged.is_accepted[*at]);
        to_check = next;
    }
    judged
}

struct AcceptedCandidates {
    /// Their positions, in order of acceptance.
    accepted: Vec<usize>,
    is_accepted: Vec<bool>,
}

impl AcceptedCandidates {
    /// Accepts a candidate, and the whole chain of earlier candidates that it vouches for.
    fn accept(&mut self, at: usize, vouched: &[Option<usize>]) {
        let mut next = Some(at);
        while let Some(at) = next
            && !self.is_accepted[at]
        {
            self.is_accepted[at] = true;
            self.accepted.push(at);
            next = vouched[at];
        }
    }
}

/// How many signatures are checked together. If one of them is bad, each message of the group is checked by itself,
/// which costs four times as much as the batch. Larger groups would make good signatures a tenth cheaper, but one bad
/// signature would spoil more.
const SIGNATURES_PER_GROUP: usize = 256;

/// Checks signatures in groups, and one by one if a group fails. So no message is checked more than twice, however many
/// signatures are bad.
fn check_signatures(
    candidates: &[Message],
    to_check: &[usize],
    verifier: &dyn Verifier,
    on_verdict: &mut dyn FnMut(usize, bool),
) {
    for group in to_check.chunks(SIGNATURES_PER_GROUP) {
        let messages: Vec<&Message> = group.iter().map(|at| &candidates[*at]).collect();
        let believed =
            Bug::BatchBelievesFirst.is_planted() && messages.first().is_some_and(|first| verifier.verify_one(first));
        let is_group_valid = believed || verifier.verify_all(&messages);
        for (at, message) in group.iter().zip(messages) {
            // The message of a group of one has been checked by itself already.
            let is_authentic = is_group_valid || (group.len() > 1 && verifier.verify_one(message));
            on_verdict(*at, is_authentic);
        }
    }
}
