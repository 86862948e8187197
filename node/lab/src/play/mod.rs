//! Runs a script on one of the two designs, and records what happens.

pub mod checker;
pub mod history;
mod original;
pub(crate) mod recording;
pub mod replicas;

use self::checker::Agreement;
use self::recording::{Conditions, Node, NodeState, Post, Recording, record_change};
use super::script::{Design, FIRST_NODES, LabAction, NAMES, Script};

/// A packet takes between half of this and all of it.
pub(crate) const LATENCY_MS: u64 = 100;
/// How long a run goes on at least after its last action.
const AFTERMATH_MS: u64 = 1000;
/// How long connected nodes may differ after an action. The simulator allows the same.
const HEALING_MS: u64 = 120_000;
const MAX_PACKETS: usize = 20_000;

/// A design. It reads the time and the conditions from the recording, and adds its packets and remarks.
///
/// Nodes, posts and flights are given by their indices in the recording.
trait Model {
    /// Returns when its next event is due.
    fn next_at(&self) -> Option<u64>;
    /// Does what is due. Returns whether a node may have changed.
    fn advance(&mut self, recording: &mut Recording) -> bool;
    fn node(&self, node: usize) -> Node;
    /// Sends a post, which may be forged.
    fn post(&mut self, node: usize, post: usize, recording: &mut Recording);
    /// Follows a link that the recording now shows as cut or healed, and drops what was under way on it.
    fn link_changed(&mut self, a: usize, b: usize, recording: &mut Recording);
    fn drop_packet(&mut self, flight: usize, recording: &mut Recording);
    fn crash(&mut self, node: usize, recording: &mut Recording);
    fn power_on(&mut self, node: usize, recording: &mut Recording);
    fn power_off(&mut self, node: usize, recording: &mut Recording);

    /// How many messages of a lesson's history the fullest packet under way has. Only a design without a disk needs this.
    fn carried_history(&self, _: &Recording) -> usize {
        0
    }
    /// Whether a post is still on its way somewhere. Only a design that sends what it has not stored needs this.
    fn carries(&self, _post: usize, _: &Recording) -> bool {
        false
    }

    /// Whether it is certain already that waiting will not make the nodes agree.
    fn is_beyond_repair(&self, _: &Recording) -> bool {
        false
    }
}

/// Runs a script until its outcome is certain. This blocks.
pub fn play(script: &Script) -> Result<Recording, String> {
    let mut conditions =
        Conditions { clocks: vec![0; FIRST_NODES], gossip: true, anti_entropy: true, ..Conditions::default() };
    if script.lesson.has_history {
        for node in 0..history::LACKING_NODE {
            conditions.cut_link(node, history::LACKING_NODE);
        }
    }
    let mut recording = Recording { conditions, nodes: vec![Vec::new(); FIRST_NODES], ..Recording::default() };
    let model: Box<dyn Model> = match script.design {
        Design::Crdt => Box::new(replicas::Replicas::new(script, &mut recording)),
        Design::Original => Box::new(original::Original::new(script)),
    };
    let mut player = Player { model, recording, deadline: HEALING_MS };
    player.observe();
    for (index, (at, action)) in script.actions.iter().enumerate() {
        player.run_until(*at)?;
        player.deadline = at + HEALING_MS;
        player.recording.logged_before.push(player.recording.log.len());
        if let Err(why) = player.act(index, action) {
            player.recording.tell(format!("Nothing happens: {why}"));
        }
        player.model.advance(&mut player.recording);
        player.observe();
    }
    player.run_until(player.recording.now + AFTERMATH_MS)?;
    while player.is_busy() && player.recording.now < player.deadline {
        player.step(player.deadline)?;
    }
    Ok(player.recording)
}

struct Player {
    model: Box<dyn Model>,
    recording: Recording,
    /// When connected nodes must agree.
    deadline: u64,
}

impl Player {
    /// Whether the verdict may still change, or a packet is still under way.
    fn is_busy(&self) -> bool {
        let Recording { flights, now, .. } = &self.recording;
        self.recording.verdict().agreement == Agreement::InFlight
            || flights.iter().rev().any(|flight| flight.arrives > *now)
    }

    fn run_until(&mut self, end: u64) -> Result<(), String> {
        while self.recording.now < end {
            self.step(end)?;
        }
        Ok(())
    }

    /// Moves the time to the next event, to the deadline or to `end`, whichever comes first.
    fn step(&mut self, end: u64) -> Result<(), String> {
        let mut next = end;
        if let Some(event_at) = self.model.next_at() {
            next = next.min(event_at);
        }
        if self.deadline > self.recording.now {
            next = next.min(self.deadline);
        }
        self.recording.now = next;

        let has_changed = self.model.advance(&mut self.recording);
        if has_changed || next == self.deadline {
            self.observe();
        }
        if self.recording.flights.len() > MAX_PACKETS {
            return Err(format!("the run is too long: it may have {MAX_PACKETS} packets"));
        }
        Ok(())
    }

    /// Records the verdict, the conditions and the nodes, as far as they have changed.
    fn observe(&mut self) {
        let recording = &mut self.recording;
        let now = recording.now;
        let nodes: Vec<Node> = (0..recording.nodes.len()).map(|node| self.model.node(node)).collect();
        let verdict = checker::judge(&*self.model, &nodes, recording, now >= self.deadline);
        record_change(&mut recording.verdicts, now, verdict);
        record_change(&mut recording.past_conditions, now, recording.conditions.clone());
        for (changes, node) in recording.nodes.iter_mut().zip(nodes) {
            record_change(changes, now, node);
        }
    }

    /// Carries out an action, or says why it cannot. An action may become impossible when the learner switches the design, or
    /// changes an earlier action.
    fn act(&mut self, index: usize, action: &LabAction) -> Result<(), String> {
        match *action {
            LabAction::Post(by, ref text) => self.post(by, by, text)?,
            LabAction::Forge { by, victim, ref text } => self.post(by, victim, text)?,
            LabAction::Link { node, other: Some(other), up } => {
                // Nodes are added in the order of their numbers, so this checks both.
                self.require_added(node.max(other))?;
                self.link(node, other, up);
            }
            LabAction::Link { node, other: None, up } => {
                self.require_added(node)?;
                for other in 0..self.recording.nodes.len() {
                    if other != node {
                        self.link(node, other, up);
                    }
                }
            }
            LabAction::Drop { from, to, nth } => {
                let under_way = self.recording.under_way(from, to);
                let flight = *under_way.get(nth).ok_or("no such packet is under way in this design")?;
                self.recording.dropped_by.insert(flight, index);
                self.model.drop_packet(flight, &mut self.recording);
            }
            LabAction::Crash(node) => {
                self.require_running(node)?;
                self.model.crash(node, &mut self.recording);
            }
            LabAction::Power(node, on) => {
                let is_on = self.require_added(node)?.state != NodeState::Off;
                if is_on == on {
                    return Err(format!("{}'s power is that way already", NAMES[node]));
                }
                if on {
                    self.model.power_on(node, &mut self.recording);
                } else {
                    self.model.power_off(node, &mut self.recording);
                }
            }
            LabAction::Clock(node, seconds) => {
                self.require_added(node)?;
                self.recording.conditions.clocks[node] = seconds;
            }
            LabAction::Add => {
                self.recording.nodes.push(Vec::new());
                self.recording.conditions.clocks.push(0);
                self.model.power_on(self.recording.nodes.len() - 1, &mut self.recording);
            }
            LabAction::Gossip(on) => self.recording.conditions.gossip = on,
            LabAction::AntiEntropy(on) => self.recording.conditions.anti_entropy = on,
        }
        Ok(())
    }

    fn require_added(&self, node: usize) -> Result<Node, String> {
        if node >= self.recording.nodes.len() {
            return Err(format!("{} has not been added", NAMES[node]));
        }
        Ok(self.model.node(node))
    }

    fn require_running(&self, node: usize) -> Result<Node, String> {
        let found = self.require_added(node)?;
        match found.state {
            NodeState::Running | NodeState::Writing | NodeState::Copying => Ok(found),
            NodeState::Crashed | NodeState::Failed | NodeState::Off => {
                Err(format!("{}'s task is not running", NAMES[node]))
            }
        }
    }

    /// Lets the node `by` post in the name of `author`. If the two differ, that is a forgery.
    fn post(&mut self, by: usize, author: usize, text: &str) -> Result<(), String> {
        self.require_added(author)?;
        let known_posts = self.require_running(by)?.transcript.posts;
        let recording = &mut self.recording;
        let clock = recording.now.cast_signed() + recording.conditions.clocks[by] * 1000;
        let text = text.to_owned();
        let forger = if by == author { None } else { Some(by) };
        recording.posts.push(Post { author, text, forger, clock, known_posts, acknowledged: None, message: None });
        self.model.post(by, recording.posts.len() - 1, recording);
        Ok(())
    }

    fn link(&mut self, a: usize, b: usize, up: bool) {
        if self.recording.is_linked(a, b) != up {
            if up {
                self.recording.conditions.heal_link(a, b);
            } else {
                self.recording.conditions.cut_link(a, b);
            }
            self.model.link_changed(a, b, &mut self.recording);
        }
    }
}
