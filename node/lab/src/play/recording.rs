//! Everything that happened in a run. Times are milliseconds since its start.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::Message;

use super::checker::CheckerVerdict;
use crate::world::SimPacket;

#[derive(Default)]
pub struct Recording {
    pub now: u64,
    pub posts: Vec<Post>,
    pub(crate) flights: Vec<Flight>,
    /// For each flight that a `drop` action has hit, the index of that action.
    pub(crate) dropped_by: BTreeMap<usize, usize>,
    pub log: Vec<(u64, String)>,
    /// For each action, how many lines of the log came before it.
    pub(crate) logged_before: Vec<usize>,
    /// How many of the simulator's invariants were broken. The log names them.
    pub violations: usize,
    /// The conditions at `now`.
    pub(crate) conditions: Conditions,
    pub(crate) past_conditions: Changes<Conditions>,
    pub nodes: Vec<Changes<Node>>,
    pub(crate) verdicts: Changes<CheckerVerdict>,
}

/// The values of something, each with the time from which it held.
pub(crate) type Changes<T> = Vec<(u64, T)>;

/// Appends a value, unless it equals the last one.
pub(super) fn record_change<T: PartialEq>(changes: &mut Changes<T>, now: u64, value: T) {
    if changes.last().is_none_or(|(_, last)| *last != value) {
        changes.push((now, value));
    }
}

/// What the learner has set, whatever the design.
#[derive(Clone, Default, PartialEq)]
pub(crate) struct Conditions {
    /// Both directions of each link that is cut.
    pub cuts: BTreeSet<(usize, usize)>,
    /// How many seconds each node's clock is ahead.
    pub clocks: Vec<i64>,
    pub(crate) gossip: bool,
    pub(crate) anti_entropy: bool,
}

impl Conditions {
    pub(super) fn cut_link(&mut self, a: usize, b: usize) {
        self.cuts.insert((a, b));
        self.cuts.insert((b, a));
    }

    pub(super) fn heal_link(&mut self, a: usize, b: usize) {
        self.cuts.remove(&(a, b));
        self.cuts.remove(&(b, a));
    }
}

/// A message that was posted or forged. Others name it by its place in [`Recording::posts`].
pub struct Post {
    pub author: usize,
    pub text: String,
    pub(crate) forger: Option<usize>,
    /// What the sender's clock showed. The sender is the forger, if there is one, and otherwise the author.
    pub clock: i64,
    /// The posts in the sender's transcript at that time.
    pub known_posts: Vec<usize>,
    /// When its author was told that it is sent.
    pub acknowledged: Option<u64>,
    /// The signed message. The original design has none.
    pub message: Option<Message>,
}

/// One packet's trip from a node to another.
pub(crate) struct Flight {
    pub from: usize,
    pub to: usize,
    pub sent: u64,
    pub arrives: u64,
    /// When it was dropped, if it was.
    pub dropped: Option<u64>,
    pub payload: Payload,
}

impl Flight {
    pub(super) fn goes(&self, from: usize, to: usize) -> bool {
        self.from == from && self.to == to
    }
}

#[derive(Clone)]
pub(crate) enum Payload {
    /// A replica's packet, and the world's number for it.
    Real(u64, SimPacket),
    /// The original design's packet for a new post.
    Cast(usize),
    /// The original design's request for a node's whole list, and the answer.
    GetList,
    List(Transcript),
}

#[derive(Clone, Default, PartialEq, Eq, Hash)]
pub struct Transcript {
    /// How many messages of the history with which a lesson begins precede the posts.
    pub earlier: usize,
    pub posts: Vec<usize>,
}

#[derive(Clone, PartialEq)]
pub struct Node {
    pub state: NodeState,
    pub transcript: Transcript,
    /// `None` while the node's task is down, or waits for a list.
    pub fingerprint: Option<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum NodeState {
    Running,
    /// It runs, and has commits that are not on disk yet.
    Writing,
    /// It waits for the first node's list.
    Copying,
    Crashed,
    /// The supervisor has given up.
    Failed,
    Off,
}

impl Recording {
    pub(super) fn tell(&mut self, what: String) {
        self.log.push((self.now, what));
    }

    /// Whether the link between two different nodes is up.
    pub(super) fn is_linked(&self, a: usize, b: usize) -> bool {
        a != b && !self.conditions.cuts.contains(&(a, b))
    }

    /// Returns the flights that are under way in one direction, the oldest first.
    pub(super) fn under_way(&self, from: usize, to: usize) -> Vec<usize> {
        let is_meant = |flight: &Flight| flight.goes(from, to) && flight.dropped.is_none() && flight.arrives > self.now;
        (0..self.flights.len()).filter(|n| is_meant(&self.flights[*n])).collect()
    }

    pub(super) fn acknowledge(&mut self, post: usize) {
        self.posts[post].acknowledged = Some(self.now);
    }

    /// Returns the checker's latest verdict.
    pub fn verdict(&self) -> CheckerVerdict {
        self.verdicts.last().map(|(_, verdict)| *verdict).unwrap_or_default()
    }
}
