//! A run as text, which is also what the URL of a run holds: `LESSON DESIGN SEED`, and then one `MILLISECOND ACTION` a line.

use super::lessons::{LESSONS, Lesson, SANDBOX};

/// The nodes, by their numbers.
pub const NAMES: [&str; 8] = ["Ana", "Ben", "Cleo", "Dev", "Eve", "Finn", "Gus", "Hana"];
/// How many nodes a run begins with.
pub(crate) const FIRST_NODES: usize = 5;
pub const MAX_BYTES: usize = 8000;
const MAX_ACTIONS: usize = 100;
const MAX_TEXT: usize = 80;
const MAX_MINUTES: u64 = 60;
const MAX_CLOCK_SECONDS: u64 = 86_400;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Design {
    Crdt,
    Original,
}

impl Design {
    pub const ALL: [Self; 2] = [Self::Crdt, Self::Original];

    pub fn name(self) -> &'static str {
        match self {
            Self::Crdt => "crdt",
            Self::Original => "original",
        }
    }
}

/// What a learner does. Nodes are indices into [`NAMES`], and `true` switches something on.
#[derive(Clone, Debug)]
pub enum LabAction {
    Post(usize, String),
    Forge {
        by: usize,
        victim: usize,
        text: String,
    },
    /// Heals (`up`) or cuts a node's link to `other`, or else its links to all others.
    Link {
        node: usize,
        other: Option<usize>,
        up: bool,
    },
    /// Drops one of the packets that are under way in one direction, counted from the oldest.
    Drop {
        from: usize,
        to: usize,
        nth: usize,
    },
    Crash(usize),
    Power(usize, bool),
    /// Sets how many seconds a clock is ahead.
    Clock(usize, i64),
    Add,
    Gossip(bool),
    AntiEntropy(bool),
}

pub struct Script {
    pub lesson: &'static Lesson,
    pub design: Design,
    pub seed: u32,
    /// With their times in milliseconds, in order.
    pub actions: Vec<(u64, LabAction)>,
}

impl Script {
    pub fn parse(text: &str) -> Result<Self, String> {
        if text.len() > MAX_BYTES || text.lines().count() > 1 + MAX_ACTIONS {
            return Err(too_long());
        }
        let mut lines = text.lines();
        let [lesson, design, seed] = lines.next().unwrap_or_default().split(' ').collect::<Vec<_>>()[..] else {
            return Err("a run begins with a lesson, a design and a seed".to_owned());
        };
        let lesson =
            LESSONS.iter().chain([&SANDBOX]).find(|known| known.id == lesson).ok_or("there is no such lesson")?;
        let design = Design::ALL.into_iter().find(|known| known.name() == design).ok_or("there is no such design")?;
        let seed = seed.parse().map_err(|_| format!("a seed is a number up to {}", u32::MAX))?;

        let mut actions = Vec::new();
        for (index, line) in lines.enumerate() {
            let action = parse_timed_action(line).map_err(|why| format!("action {}: {why}", index + 1))?;
            actions.push(action);
        }
        if !actions.is_sorted_by_key(|(at, _)| *at) {
            return Err("the actions are not in the order of their times".to_owned());
        }
        let added = actions.iter().filter(|(_, action)| matches!(action, LabAction::Add)).count();
        if FIRST_NODES + added > NAMES.len() {
            return Err(format!("a run has at most {} nodes", NAMES.len()));
        }
        Ok(Self { lesson, design, seed, actions })
    }
}

pub fn too_long() -> String {
    format!("the run is too long: it may have {MAX_ACTIONS} actions and {MAX_BYTES} bytes")
}

fn parse_timed_action(line: &str) -> Result<(u64, LabAction), String> {
    let (at, action) = line.split_once(' ').unwrap_or_default();
    match at.parse::<u64>() {
        Ok(at) if at <= MAX_MINUTES * 60_000 => Ok((at, LabAction::parse(action)?)),
        _ => Err(format!("its time must be within {MAX_MINUTES} minutes")),
    }
}

fn node(word: &str) -> Result<usize, &'static str> {
    NAMES.iter().position(|name| *name == word).ok_or("there is no such node")
}

fn clock_offset(word: &str) -> Result<i64, &'static str> {
    match word.parse::<i64>() {
        Ok(seconds) if seconds.unsigned_abs() <= MAX_CLOCK_SECONDS => Ok(seconds),
        _ => Err("a clock is wrong by whole seconds, and by a day at most"),
    }
}

fn text(words: &[&str]) -> Result<String, String> {
    // A URL loses the blanks at its end. Trimming makes the message the same with or without them.
    let text = words.join(" ").trim().to_owned();
    let fits = !text.is_empty() && text.chars().count() <= MAX_TEXT && !text.contains(char::is_control);
    if !fits {
        return Err(format!("a message has 1 to {MAX_TEXT} printable characters"));
    }
    Ok(text)
}

impl LabAction {
    fn parse(line: &str) -> Result<Self, String> {
        Ok(match line.split(' ').collect::<Vec<_>>()[..] {
            ["post", by, ref words @ ..] => Self::Post(node(by)?, text(words)?),
            ["forge", by, victim, ref words @ ..] if by != victim => {
                Self::Forge { by: node(by)?, victim: node(victim)?, text: text(words)? }
            }
            [verb @ ("cut" | "heal"), a] => Self::Link { node: node(a)?, other: None, up: verb == "heal" },
            [verb @ ("cut" | "heal"), a, b] if a != b => {
                Self::Link { node: node(a)?, other: Some(node(b)?), up: verb == "heal" }
            }
            ["drop", from, to, nth] => Self::Drop {
                from: node(from)?,
                to: node(to)?,
                nth: nth.parse().map_err(|_| "there is no such packet")?,
            },
            ["crash", at] => Self::Crash(node(at)?),
            ["power", at, state @ ("on" | "off")] => Self::Power(node(at)?, state == "on"),
            ["clock", at, seconds] => Self::Clock(node(at)?, clock_offset(seconds)?),
            ["add"] => Self::Add,
            ["gossip", state @ ("on" | "off")] => Self::Gossip(state == "on"),
            ["anti-entropy", state @ ("on" | "off")] => Self::AntiEntropy(state == "on"),
            _ => return Err("the lab does not know this action".to_owned()),
        })
    }

    /// Returns a sentence for the learner.
    pub fn describe(&self) -> String {
        let state = |on| if on { "on" } else { "off" };
        match *self {
            Self::Post(by, ref text) => format!("{} posts “{text}”", NAMES[by]),
            Self::Forge { by, victim, ref text } => format!("{} forges “{text}” as {}", NAMES[by], NAMES[victim]),
            Self::Link { node, other, up } => {
                let other = other.map_or("everybody", |other| NAMES[other]);
                format!("{} is {} {other}", NAMES[node], if up { "reconnected to" } else { "cut off from" })
            }
            Self::Drop { from, to, .. } => format!("A packet from {} to {} is dropped", NAMES[from], NAMES[to]),
            Self::Crash(node) => format!("{}'s task crashes", NAMES[node]),
            Self::Power(node, on) => format!("{}'s power goes {}", NAMES[node], state(on)),
            Self::Clock(node, seconds) => format!("{}'s clock is set to {seconds:+} s", NAMES[node]),
            Self::Add => "A node is added".to_owned(),
            Self::Gossip(on) => format!("Gossip is switched {}", state(on)),
            Self::AntiEntropy(on) => format!("Anti-entropy is switched {}", state(on)),
        }
    }
}
