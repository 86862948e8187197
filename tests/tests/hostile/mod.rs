//! What the tests of hostile peers have in common.

mod amplifier;
mod discovery;
mod flood;
mod frames;
mod liars;
mod listeners;
mod members;
mod on_the_wire;
mod strangers;
mod streams;
mod sybils;
mod text;

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        MutexGuard,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{
    Chat, Machine, PATIENCE, gauge,
    helpers::{
        budget,
        chats::{heavy, pair, tcp_address},
    },
    is, is_room,
};

/// How long others may wait for each other's messages, as the 99th percentile.
const GOAL: Duration = Duration::from_millis(100);
/// How much a node's memory may grow, in bytes, whatever others send.
const GROWTH: u64 = 10 * 1024 * 1024;

/// A node's memory, to be compared with its peak from then on. So memory that is taken for a moment and given back
/// counts, too. There can be only one of these for a node at a time.
pub(crate) struct Memory {
    pid: u32,
    before: u64,
    file_pages: u64,
}

impl Memory {
    pub(crate) fn of(chat: &Chat) -> Self {
        // A chat is ready before it has opened its room. Without this wait, a varying part of the start would count.
        chat.wait_for("its room to be open", PATIENCE, |event| is_room(event, "general", "open"));
        gauge::forget_peak(chat.pid());
        Self { pid: chat.pid(), before: gauge::rss(chat.pid()), file_pages: gauge::file_pages(chat.pid()) }
    }

    /// Checks that since then the memory has at no time grown beyond this [budget].
    #[track_caller]
    pub(crate) fn peak_is_within(&self, bytes: u64) {
        let limit = budget::memory(bytes);
        let grown = gauge::peak(self.pid).saturating_sub(self.before);
        eprintln!("from {} KiB it grew by up to {} of {} KiB", self.before / 1024, grown / 1024, limit / 1024);
        assert!(grown < limit, "from {} KiB it grew by up to {} KiB", self.before / 1024, grown / 1024);
    }

    /// Checks that the memory has not grown beyond this [budget] now, whatever it was in between.
    #[track_caller]
    pub(crate) fn kept_is_within(&self, bytes: u64) {
        let limit = budget::memory(bytes);
        // The kernel drops and reloads pages of code as it likes, so the node does not keep those.
        let paged_in = gauge::file_pages(self.pid).saturating_sub(self.file_pages);
        let grown = gauge::rss(self.pid).saturating_sub(self.before + paged_in);
        eprintln!("from {} KiB it has grown by {} of {} KiB", self.before / 1024, grown / 1024, limit / 1024);
        assert!(grown < limit, "from {} KiB it has grown by {} KiB", self.before / 1024, grown / 1024);
    }
}

/// Waits until the hostile peers have counted `wanted` of something.
#[track_caller]
fn wait_counted(what: &str, counted: &AtomicUsize, wanted: usize) {
    let deadline = Instant::now() + PATIENCE;
    while counted.load(Ordering::Relaxed) < wanted {
        assert!(Instant::now() < deadline, "{counted:?} {what}, not {wanted}");
        thread::sleep(Duration::from_millis(10));
    }
}

/// Waits until the hostile peers have made `wanted` connections. That takes as long as the machine needs, so only a
/// standstill fails.
#[track_caller]
fn wait_connections(what: &str, counted: &AtomicUsize, wanted: usize) {
    for count in 1..=wanted {
        wait_counted(what, counted, count);
    }
}

/// Waits until one of the node's own counters has reached `enough`. Returns its value.
#[track_caller]
fn wait_counter(chat: &Chat, name: &str, enough: usize) -> u64 {
    let deadline = Instant::now() + PATIENCE;
    loop {
        let counters = chat.ask("/counters", "counters");
        match counters[name].as_u64() {
            Some(count) if count >= enough as u64 => return count,
            _ => assert!(Instant::now() < deadline, "{name} is not {enough}: {counters}"),
        }
        chat.pause(chat.mark(), Duration::from_millis(100));
    }
}

/// Two chats that talk in a room on one machine, while no other heavy test runs, and Ann's memory before anything
/// hostile begins.
pub(crate) struct Scene {
    pub(crate) _alone: MutexGuard<'static, ()>,
    pub(crate) _machine: Machine,
    pub(crate) ann: Chat,
    pub(crate) bob: Chat,
    /// Where Ann listens.
    pub(crate) node: SocketAddr,
    /// Ann's memory.
    pub(crate) memory: Memory,
}

impl Scene {
    pub(crate) fn begin() -> Self {
        let alone = heavy();
        let machine = Machine::loopback();
        let (ann, bob) = pair(&machine, &["general"]);
        warm_up(&bob, &ann);
        let node = tcp_address(&ann);
        let memory = Memory::of(&ann);
        Self { _alone: alone, _machine: machine, ann, bob, node, memory }
    }
}

/// Lets one chat say something to the other, so that memory that is needed only once has been taken.
fn warm_up(one: &Chat, other: &Chat) {
    for n in 0..50 {
        one.say_and_wait(&format!("{n} to warm up"));
    }
    other.wait_text("49 to warm up");
}

/// Lets one chat say `count` things, 200 a second, and waits until the other has received them all.
fn talk(from: &Chat, to: &Chat, topic: &str, count: usize) {
    let mark = to.mark();
    thread::scope(|scope| {
        scope.spawn(|| {
            for n in 0..count {
                thread::sleep(Duration::from_millis(5));
                from.say(&format!("{topic} {n}"));
            }
        });
        let mut heard = 0;
        to.wait_from(mark, "all that is said", PATIENCE, |event| {
            if event["text"].as_str().is_some_and(|text| text.starts_with(topic)) {
                heard += 1;
            }
            heard == count
        });
    });
}

/// How long each message takes from when it is due, 200 a second, until the other chat shows it.
pub(crate) struct Waits(Vec<Duration>);

impl Waits {
    pub(crate) fn between(from: &Chat, to: &Chat, topic: &str, count: usize) -> Self {
        let mark = to.mark();
        let start = Instant::now();
        let due = |n: usize| start + Duration::from_millis(5) * u32::try_from(n).unwrap();
        let mut heard = BTreeMap::new();
        thread::scope(|scope| {
            scope.spawn(|| {
                for n in 0..count {
                    thread::sleep(due(n).saturating_duration_since(Instant::now()));
                    from.say(&format!("{topic} {n}"));
                }
            });
            to.wait_from(mark, "all that is said", 2 * PATIENCE, |event| {
                let number = event["text"].as_str().and_then(|text| text.strip_prefix(topic)?.trim().parse().ok());
                if is(event, "message")
                    && let Some(number) = number
                {
                    heard.entry(number).or_insert_with(|| due(number).elapsed());
                }
                heard.len() == count
            });
        });
        let mut all: Vec<Duration> = heard.into_values().collect();
        all.sort_unstable();
        Self(all)
    }

    /// Returns the given percentile.
    fn at(&self, percent: usize) -> Duration {
        self.0[(self.0.len() * percent / 100).min(self.0.len() - 1)]
    }

    /// Returns the 99th percentile, and prints it with others.
    pub(crate) fn p99(&self, what: &str) -> Duration {
        let [p50, p99, longest] = [50, 99, 100].map(|percent| self.at(percent));
        eprintln!("{what}: p50 {p50:.1?}, p99 {p99:.1?}, longest {longest:.1?}");
        p99
    }
}
