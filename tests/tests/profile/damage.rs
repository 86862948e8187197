//! Histories whose bytes were changed, cut off or exchanged, while a peer has everything. Whatever was done to the
//! file, its content comes back. An unusable file is moved aside, and never lost.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{
    Chat, Finished, Machine, PATIENCE,
    helpers::{chats::pair, random::Random, wait::settle},
    is, is_room,
};
use serde_json::Value;

/// The size of a page of the database, in bytes.
const PAGE: usize = 4096;

/// Two chats that have talked. Ann's history is damaged again and again, and Bob has everything.
struct Pair {
    ann: Chat,
    bob: Chat,
    /// Ann's undamaged history.
    whole: Vec<u8>,
    /// The fingerprint of the room that both hold.
    fingerprint: String,
    texts: BTreeSet<String>,
    random: Random,
}

impl Pair {
    fn new() -> Self {
        let machine = Machine::loopback();
        let (mut ann, bob) = pair(&machine, &["general", "other"]);
        for n in 0..40 {
            // Some are longer than what a page of the database can hold in one piece.
            let long = "and so on ".repeat(if n % 10 == 7 { 600 } else { 3 });
            ann.say(&format!("ann {n} {long}"));
            bob.say(&format!("bob {n}"));
        }
        for command in
            ["/topic what there is to say", "/nick annie", "/me waves", "/join other", "elsewhere", "/join general"]
        {
            ann.send(command);
        }
        ann.say_and_wait("the last of ann");
        bob.say_and_wait("the last of bob");
        ann.wait_text("the last of bob");
        bob.wait_text("the last of ann");
        let fingerprint = settle(&[&ann, &bob]).fingerprint;
        let texts = texts(&ann.ask("/history 1000", "history"));
        assert!(texts.len() > 80, "{texts:?}");
        ann.stop();
        let whole = fs::read(history(&ann)).unwrap();
        Self { ann, bob, whole, fingerprint, texts, random: Random::seeded() }
    }

    /// Gives Ann this history, starts her, and waits until she has everything again. Checks before that, without a
    /// peer, that she is told of any loss.
    fn assert_recovers(&mut self, history: &[u8], log: Option<&[u8]>, what: &str) {
        self.ann.kill9();
        replace(&self.ann, history, log);
        self.assert_loss_is_reported(what);
        replace(&self.ann, history, log);
        self.ann.restart();
        let mut has_restarted = false;
        let deadline = Instant::now() + PATIENCE;
        loop {
            let mark = self.ann.mark();
            self.ann.send("/history 1000");
            let failed = |event: &Value| is(event, "error") || is_room(event, "general", "failed");
            let told = self.ann.wait_from(mark, what, PATIENCE, |event| is(event, "history") || failed(event));
            if is(&told, "history") && texts(&told) == self.texts {
                if self.ann.fingerprint().fingerprint == self.fingerprint {
                    break;
                }
            } else if !has_restarted && self.ann.events().iter().any(|event| is_room(event, "general", "failed")) {
                // Damage that is noticed only while the program runs is repaired at the next start.
                has_restarted = true;
                self.ann.restart();
            }
            if Instant::now() > deadline {
                self.ann.fail(&format!("it does not come back: {what}"));
            }
            self.ann.pause(mark, Duration::from_millis(20));
        }
        assert_no_panic(&self.ann, what);
        assert_eq!(self.bob.fingerprint().fingerprint, self.fingerprint, "{what}");
    }

    /// Starts Ann without any peer. She must have everything that she had, or be told that her history was damaged.
    fn assert_loss_is_reported(&self, what: &str) {
        let nobody = directory(&self.ann).with_file_name("nobody");
        let alone = self.ann.launch().clone().env("DISTCHAT_RUN_DIR", nobody.to_str().unwrap()).start();
        let damaged = |event: &Value| {
            let says = |message: &str| ["damaged", "missing or empty"].iter().any(|word| message.contains(word));
            is(event, "error") && event["message"].as_str().is_some_and(says)
        };
        alone.send("/history 1000");
        let told = alone.wait_for(what, PATIENCE, |event| is(event, "history") || damaged(event));
        if is(&told, "history") && texts(&told) != self.texts {
            // She may be told a moment later.
            alone.wait_for(&format!("that it was damaged, for not all is there: {what}"), PATIENCE, damaged);
        }
        assert_no_panic(&alone, what);
    }

    /// Returns Ann's history with a random bit of this byte flipped.
    fn flipped(&mut self, at: usize) -> Vec<u8> {
        let mut bytes = self.whole.clone();
        bytes[at] ^= 1 << self.random.below(8);
        bytes
    }
}

#[test]
#[ignore = "slow"]
fn flipped_bit_is_detected_and_history_recovers() {
    let mut pair = Pair::new();
    // Some places in the first page, without which nothing else can be read, and then some on a page of each kind.
    let mut places: Vec<usize> =
        vec![pair.random.below(16), 16 + pair.random.below(40), PAGE / 2 + pair.random.below(PAGE / 2)];
    let kinds: BTreeSet<u8> = pair.whole.chunks(PAGE).map(|page| page[0]).collect();
    for kind in kinds {
        let pages: Vec<usize> = (1..pair.whole.len() / PAGE).filter(|page| pair.whole[page * PAGE] == kind).collect();
        if let Some(page) = pages.get(pair.random.below(pages.len().max(1))) {
            // One in the page's header, and one anywhere in the page.
            places.push(page * PAGE + pair.random.below(8));
            places.push(page * PAGE + pair.random.below(PAGE));
        }
    }
    for at in places {
        let bytes = pair.flipped(at);
        pair.assert_recovers(&bytes, None, &format!("a bit of byte {at}"));
    }
}

/// When a process is killed, its last messages are only in the write-ahead log.
#[test]
#[ignore = "slow"]
fn flipped_bit_in_the_log_is_detected_and_history_recovers() {
    const LOG_HEADER: usize = 32;
    const FRAME_HEADER: usize = 24;
    const FRAME: usize = FRAME_HEADER + PAGE;
    let mut pair = Pair::new();
    pair.ann.restart();
    for n in 0..10 {
        pair.ann.say_and_wait(&format!("only in the log {n}"));
    }
    pair.fingerprint = settle(&[&pair.ann, &pair.bob]).fingerprint;
    pair.texts = texts(&pair.ann.ask("/history 1000", "history"));
    pair.ann.kill9();
    let whole = fs::read(history(&pair.ann)).unwrap();
    let log = fs::read(log_file(&pair.ann)).unwrap();

    let start_of = |frame: usize| LOG_HEADER + frame * FRAME;
    // The second word of a frame's header is zero unless the frame commits a transaction.
    let commits = |frame: &usize| log[start_of(*frame) + 4..][..4] != [0; 4];
    let written_frames = (log.len() - LOG_HEADER) / FRAME;
    // The kill may have interrupted a transaction, whose pages count for nothing.
    let frames = (0..written_frames).rfind(commits).unwrap() + 1;
    assert!(frames >= 10, "{frames}");
    let previous_commit = (0..frames - 1).rfind(commits).unwrap();
    let last_begins = start_of(previous_commit + 1);

    // In the log's header, and in the header and the page of three frames: the first, one in the middle, and the last.
    let mut places = vec![pair.random.below(LOG_HEADER)];
    let last = frames - 1;
    for frame in [0, pair.random.below(last), last] {
        places.push(start_of(frame) + pair.random.below(FRAME_HEADER));
        places.push(start_of(frame) + FRAME_HEADER + pair.random.below(PAGE));
    }
    for at in places {
        let mut changed = log.clone();
        changed[at] ^= 1 << pair.random.below(8);
        pair.assert_recovers(&whole, Some(&changed), &format!("a bit of byte {at} of the log"));
        // If the last transaction is damaged, nobody knows whether it was ever complete. Then a warning is enough.
        let doubt =
            |event: &Value| event["message"].as_str().is_some_and(|message| message.contains("not written completely"));
        let in_doubt = at >= last_begins && pair.ann.events().iter().any(|event| doubt(event));
        assert!(
            in_doubt || moved_aside(&pair.ann).len() == 1,
            "byte {at} of the log: it is noticed\n{}",
            pair.ann.report()
        );
    }
}

/// Damages the whole file, in steps of `DISTCHAT_DAMAGE_STEP` bytes.
#[cfg(feature = "full")]
#[test]
#[ignore = "it takes five minutes"]
fn damage_at_every_byte_is_survived() {
    /// A node that finds its history damaged waits two seconds and looks again, so several are tested at once.
    const PAIRS: usize = 12;
    let step = std::env::var("DISTCHAT_DAMAGE_STEP").ok().and_then(|step| step.parse().ok()).unwrap_or(61);
    thread::scope(|scope| {
        for nth in 0..PAIRS {
            scope.spawn(move || {
                let mut pair = Pair::new();
                let first = nth * step + pair.random.below(step);
                for at in (first..pair.whole.len()).step_by(PAIRS * step) {
                    let bytes = pair.flipped(at);
                    pair.assert_recovers(&bytes, None, &format!("a bit of byte {at}"));
                }
            });
        }
    });
}

#[test]
#[ignore = "slow"]
fn a_history_that_was_cut_off_comes_back() {
    let mut pair = Pair::new();
    let length = pair.whole.len();
    let lengths =
        [0, 1 + pair.random.below(99), PAGE, PAGE + pair.random.below(PAGE), pair.random.below(length), length - 1];
    for length in lengths {
        let bytes = pair.whole[..length].to_vec();
        pair.assert_recovers(&bytes, None, &format!("cut off after {length} bytes"));
    }
}

const NEWS: &str = "here I am";

#[test]
fn the_history_of_another_profile_is_taken_over_and_kept() {
    let mut pair = Pair::new();
    pair.bob.stop();
    let of_ann = pair.whole.clone();
    let of_bob = fs::read(history(&pair.bob)).unwrap();
    for (chat, own, foreign) in [(&mut pair.ann, &of_ann, &of_bob), (&mut pair.bob, &of_bob, &of_ann)] {
        assert_ne!(own, foreign);
        replace(chat, foreign, None);
        chat.restart();
        chat.wait_told("with another key", PATIENCE);
        // What the other one has said since then may have arrived already.
        let mut there = texts(&chat.ask("/history 1000", "history"));
        there.remove(NEWS);
        assert_eq!(there, pair.texts);
        let kept = moved_aside(chat);
        assert_eq!(kept.len(), 1, "{kept:?}");
        assert_eq!(&fs::read(&kept[0]).unwrap(), foreign, "it is kept as it was");
        // Each author continues where they were.
        chat.say_and_wait(NEWS);
    }
    let forked = |event: &std::sync::Arc<Value>| is(event, "forked");
    let fingerprint = settle(&[&pair.ann, &pair.bob]).fingerprint;
    assert_ne!(fingerprint, pair.fingerprint);
    assert!(!pair.ann.events().iter().chain(&pair.bob.events()).any(forked));
}

#[test]
fn unreplicated_messages_are_salvaged_from_a_damaged_file() {
    let mut ann = Machine::loopback().chat("ann").room("general").start();
    for n in 0..30 {
        ann.say(&format!("nobody heard {n}"));
    }
    ann.say_and_wait("of it");
    ann.stop();
    let mut bytes = fs::read(history(&ann)).unwrap();
    // The database can no longer read anything in this file.
    bytes[..100].fill(0);
    replace(&ann, &bytes, None);
    ann.restart();
    let told = ann.wait_told("was damaged", PATIENCE);
    let kept = moved_aside(&ann);
    assert_eq!(kept.len(), 1, "{kept:?}");
    assert!(told.contains(kept[0].to_str().unwrap()), "it says where it is: {told}");
    assert_eq!(fs::read(&kept[0]).unwrap(), bytes, "it is kept as it was");
    assert_eq!(texts(&ann.ask("/history 1000", "history")).len(), 31);
    let next = ann.say_and_wait("and the next");
    assert!(!ann.events().iter().any(|event| is(event, "forked")), "it follows what was saved: {next:?}");
    ann.stop();
    let verified = ann.launch().clone().options(["verify"]).run(b"");
    assert_eq!(verified.code, Some(0), "{verified:?}");
}

#[test]
fn quarantined_message_is_reported_until_restored() {
    let mut ann = Machine::loopback().chat("ann").room("general").start();
    ann.say_and_wait("one");
    ann.say_and_wait("two");
    ann.stop();
    let mut bytes = fs::read(history(&ann)).unwrap();
    let at = bytes.windows(3).rposition(|window| window == b"one").unwrap();
    bytes[at] ^= 1;
    replace(&ann, &bytes, None);
    ann.restart();
    ann.wait_told("damaged on disk", PATIENCE);
    assert_eq!(texts(&ann.ask("/history 1000", "history")), BTreeSet::from(["two".to_owned()]));
    assert_eq!(ann.ask("/fingerprint", "fingerprint")["missing"], 1, "it is known to be missing");
    ann.stop();
    let verified = ann.launch().clone().options(["verify"]).run(b"");
    assert!(verified.code != Some(0) && said(&verified, "set-aside"), "{verified:?}");
}

/// A panic counts even if something has caught it.
#[track_caller]
fn assert_no_panic(chat: &Chat, what: &str) {
    assert!(!chat.stderr().iter().any(|line| line.contains("panic")), "{what}: {}", chat.report());
}

fn said(finished: &Finished, word: &str) -> bool {
    finished.stdout.iter().chain(&finished.stderr).any(|line| line.contains(word))
}

fn texts(history: &Value) -> BTreeSet<String> {
    let messages = history["messages"].as_array().unwrap();
    messages.iter().map(|message| message["text"].as_str().unwrap().to_owned()).collect()
}

fn directory(chat: &Chat) -> PathBuf {
    chat.launch().profile_dir()
}

fn history(chat: &Chat) -> PathBuf {
    directory(chat).join("history.sqlite3")
}

fn log_file(chat: &Chat) -> PathBuf {
    directory(chat).join("history.sqlite3-wal")
}

/// Replaces the history and its log by these bytes, and removes all files that belong to the previous history.
fn replace(chat: &Chat, bytes: &[u8], log: Option<&[u8]>) {
    for file in ["history.sqlite3-wal", "history.sqlite3-shm", "history.damaged"] {
        let _ = fs::remove_file(directory(chat).join(file));
    }
    for path in &moved_aside(chat) {
        fs::remove_file(path).unwrap();
    }
    fs::write(history(chat), bytes).unwrap();
    if let Some(log) = log {
        fs::write(log_file(chat), log).unwrap();
    }
}

/// Returns the histories that were moved aside.
fn moved_aside(chat: &Chat) -> Vec<PathBuf> {
    let name = |path: &Path| path.file_name().unwrap().to_str().unwrap().to_owned();
    let files = fs::read_dir(directory(chat)).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|path| name(path).starts_with("history-") && name(path).ends_with(".sqlite3")).collect()
}
