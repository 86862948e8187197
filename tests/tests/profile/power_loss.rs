//! The power fails at any moment. Everything that users had been shown by then is there, and the store opens.
//!
//! The real program runs a script on a disk that records every change. From these changes follow all states in which a
//! power cut could have left the disk (see [`distchat_tests::faults::power`]), and the real library opens them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    thread,
};

use distchat_crdt::{AuthorId, Message, Room, RoomName, Zip215};
use distchat_node::{MAX_CARRY_PAGE, Node, Post};
use distchat_tests::{
    Machine,
    faults::{
        power::{Cache, Cut, Image, Random, restore},
        trace::Step,
    },
    is, skip,
};

const ROOMS: [&str; 2] = ["general", "rust"];
/// Where the profiles are. Neither of these directories exists before.
const DATA_DIR: &str = "new/data";

/// The ids of the messages that users have been shown, by room.
type Shown = BTreeMap<String, BTreeSet<String>>;

/// A state of the disk, and what had been shown when the power failed.
struct Case {
    name: String,
    image: Image,
    shown: Arc<Shown>,
}

/// What the program did, and everything that was said, which is all that a state may contain.
struct Script {
    steps: Vec<Step>,
    author: String,
    all: Shown,
    /// The history's file as the test has damaged it. The program must keep it, and report the damage.
    damaged: Option<Vec<u8>>,
}

/// Reads what the program said, line by line, and collects the messages.
#[derive(Default)]
struct OutputParser {
    rest: Vec<u8>,
    shown: Shown,
}

impl OutputParser {
    fn feed(&mut self, bytes: &[u8]) {
        self.rest.extend_from_slice(bytes);
        while let Some(end) = self.rest.iter().position(|byte| *byte == b'\n') {
            let line: Vec<u8> = self.rest.drain(..=end).collect();
            let Ok(event) = serde_json::from_slice::<serde_json::Value>(&line) else { continue };
            if is(&event, "message") {
                let text = |field: &str| event[field].as_str().unwrap().to_owned();
                self.shown.entry(text("room")).or_default().insert(text("id"));
            }
        }
    }
}

/// Returns the messages that the program has printed during these steps.
fn shown_during(steps: &[Step]) -> Shown {
    let mut parser = OutputParser::default();
    for step in steps {
        if let Step::Printed(bytes) = step {
            parser.feed(bytes);
        }
    }
    parser.shown
}

/// Runs the script: two rooms, messages of two authors, a change of name, a clean end, and ends by SIGKILL.
fn perform(machine: &Machine, messages: usize, length: usize) -> Option<Script> {
    let disk = skip::faulty_disk_or_skip(machine)?;
    let launch = |name: &str| ROOMS.iter().fold(machine.chat(name), |launch, room| launch.room(room));
    // Bob's history is not on the recorded disk.
    let bob = launch("bob").data_dir(machine.directory().join("others")).start();
    let mut ann = disk.under(launch("ann").data_dir(machine.data_dir().join(DATA_DIR))).start();
    ann.wait_peers(1);
    for run in 0..3 {
        for room in ROOMS {
            ann.send(&format!("/join {room}"));
            bob.send(&format!("/join {room}"));
            for number in 0..messages {
                let text = format!("{run} {number} in {room} {}", "x".repeat(length));
                let [mine, theirs] = ["ann", "bob"].map(|who| format!("{who} {text}"));
                bob.say(&theirs);
                ann.say_and_wait(&mine);
                ann.wait_text(&theirs);
            }
        }
        match run {
            0 => {
                ann.send("/nick someone else");
                ann.say_and_wait("under another name");
                ann.stop();
                ann.restart();
                ann.wait_peers(1);
            }
            1 => {
                ann.restart();
                ann.wait_peers(1);
            }
            _ => {}
        }
    }
    let author = ann.author();
    ann.kill9();
    let steps = disk.trace();
    let all = shown_during(&steps);
    Some(Script { steps, author, all, damaged: None })
}

/// Calls `judge` for the states that a power cut could leave and that `wanted` accepts. They are taken at every moment
/// just before something is synced, `random_cuts` of them with random sectors. The state at the end is always judged.
fn each_case(script: &Script, random_cuts: u64, wanted: &mut dyn FnMut() -> bool, judge: &mut dyn FnMut(Case)) {
    let mut cache = Cache::default();
    let mut parser = OutputParser::default();
    let mut shown = Arc::new(Shown::new());
    for (number, step) in script.steps.iter().enumerate() {
        if let Step::Printed(bytes) = step {
            parser.feed(bytes);
            shown = Arc::new(parser.shown.clone());
        }
        if matches!(step, Step::Sync { .. }) && !cache.is_clean() {
            let drawn = (0..random_cuts).map(|draw| {
                let seed = number as u64 * 1000 + draw;
                Cut::Random(seed, [2, 4, 10][draw as usize % 3])
            });
            for cut in cache.cuts().into_iter().chain(drawn) {
                if wanted() {
                    let name = format!("before step {number}, {cut:?}");
                    judge(Case { name, image: cache.after(cut), shown: shown.clone() });
                }
            }
        }
        cache.step(step);
    }
    let name = "at the end".to_owned();
    judge(Case { name, image: cache.after(Cut::First(0)), shown });
}

/// Returns how many states there are besides the one at the end.
fn states(script: &Script, random_cuts: u64) -> u64 {
    let mut all = 0;
    let mut count = || {
        all += 1;
        false
    };
    each_case(script, random_cuts, &mut count, &mut |_| {});
    all
}

/// Returns all messages of a room.
async fn messages(room: &distchat_node::Room) -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    let mut before = None;
    loop {
        let page = room.export(before, MAX_CARRY_PAGE).await.unwrap();
        all.extend(page.messages);
        match page.next {
            Some(next) => before = Some(next),
            None => return all,
        }
    }
}

/// Opens a state, and checks that it is as it must be.
async fn judge(case: &Case, script: &Script) {
    let place = tempfile::tempdir().unwrap();
    restore(&case.image, place.path());
    // The content of the shared memory file must not matter after a power cut.
    let data_dir = place.path().join(DATA_DIR);
    let profile = data_dir.join("ann");
    if profile.is_dir() {
        std::fs::write(profile.join("history.sqlite3-shm"), [0x5a; 32 << 10]).unwrap();
    }
    let config = Node::builder().profile("ann").data_dir(data_dir).offline(true).same_machine(false);
    let node = config.start().await.unwrap_or_else(|error| panic!("{}: it does not open: {error}", case.name));
    let damaged = node.warnings().iter().any(|warning| warning.contains("was damaged ("));
    assert_eq!(damaged, script.damaged.is_some(), "{}: damage is told: {:?}", case.name, node.warnings());
    if let Some(damaged) = &script.damaged {
        let mut files = std::fs::read_dir(node.directory().unwrap()).unwrap().map(|file| file.unwrap().path());
        let is_kept = files.any(|file| std::fs::read(file).is_ok_and(|bytes| bytes == *damaged));
        assert!(is_kept, "{}: the damaged file is gone: {:?}", case.name, node.warnings());
    }
    if !case.shown.is_empty() {
        assert_eq!(node.author().to_string(), script.author, "{}: the key is lost", case.name);
    }
    for name in ROOMS {
        let room = node.open_room(&name.parse().unwrap()).await;
        let room = room.unwrap_or_else(|error| panic!("{}: {name} does not open: {error}", case.name));
        check_room(case, script, &node.author(), &room).await;
        room.post(&Post::text("after the cut")).await.unwrap_or_else(|error| panic!("{}: {error}", case.name));
    }
    node.shutdown().await;
}

async fn check_room(case: &Case, script: &Script, own: &AuthorId, room: &distchat_node::Room) {
    let case_name = &case.name;
    let name = room.name().as_str();
    let held = Message::decode_each(&messages(room).await).into_iter().map(|message| message.expect("it is a message"));
    let held: Vec<Message> = held.collect();
    let shown = case.shown.get(name).into_iter().flatten();
    let ids: BTreeSet<String> = held.iter().map(|message| message.key().id.to_string()).collect();
    let lost: Vec<&String> = shown.filter(|id| !ids.contains(*id)).collect();
    assert!(lost.is_empty(), "{case_name}: {name} has lost {lost:?}");
    let mut seqs: Vec<u64> = held.iter().filter(|message| message.author() == *own).map(Message::seq).collect();
    seqs.sort_unstable();
    assert!(seqs.iter().copied().eq(0..seqs.len() as u64), "{case_name}: {name} has a gap: {seqs:?}");
    // Changes of name are not shown as messages.
    let lines = held.iter().filter(|message| message.kind() == distchat_crdt::kind::TEXT);
    let known = |message: &Message| script.all.get(name).is_some_and(|all| all.contains(&message.key().id.to_string()));
    let unknown = lines.filter(|message| !known(message)).count();
    assert!(unknown <= 2, "{case_name}: {name} has {unknown} messages that nobody was shown");

    let info = room.fingerprint().await.unwrap_or_else(|error| panic!("{case_name}: {name}: {error}"));
    let room_id = distchat_crdt::RoomId::of(&RoomName::parse(name).unwrap());
    let mut anew = Room::new(room_id, *own, Arc::new(Zip215::new([9; 32])));
    anew.merge(held);
    assert_eq!((info.messages, info.fingerprint), (anew.index().len(), anew.fingerprint()), "{case_name}: {name}");
}

/// Judges all states that are wanted. Returns how many there were.
fn judge_all(script: &Script, random_cuts: u64, mut wanted: impl FnMut() -> bool) -> u64 {
    let (sender, cases) = std::sync::mpsc::sync_channel::<Case>(4);
    // The receiver is dropped with the last thread that judges. So the sender does not wait for threads that have
    // failed.
    let cases = Arc::new(Mutex::new(cases));
    let mut count = 0;
    thread::scope(|scope| {
        // A node waits before it believes that its history is damaged, so more of those can run at once.
        let threads = if script.damaged.is_some() { 12 } else { 2 };
        for _ in 0..threads {
            let cases = cases.clone();
            scope.spawn(move || {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
                loop {
                    let case = cases.lock().unwrap().recv();
                    let Ok(case) = case else { return };
                    runtime.block_on(judge(&case, script));
                }
            });
        }
        drop(cases);
        each_case(script, random_cuts, &mut wanted, &mut |case| {
            count += 1;
            if count % 100 == 0 {
                eprintln!("{count}: {}", case.name);
            }
            sender.send(case).ok();
        });
        drop(sender);
    });
    count
}

fn seeded() -> Random {
    let seed = std::env::var("DISTCHAT_SEED").ok().and_then(|seed| seed.parse().ok());
    let seed = seed.unwrap_or_else(|| u64::from(std::process::id()) ^ 0x5eed);
    eprintln!("DISTCHAT_SEED={seed}");
    Random(seed)
}

#[test]
#[ignore = "slow"]
fn shown_messages_survive_a_power_cut() {
    let machine = Machine::loopback();
    let Some(script) = perform(&machine, 3, 10) else { return };
    let all = states(&script, 3);
    let mut random = seeded();
    eprintln!("some of {all} states");
    let judged = judge_all(&script, 3, || random.below(all) < 120);
    assert!(judged > 60, "{judged} of {all}");
}

/// The next start does not report any damage either.
#[test]
#[ignore = "slow"]
fn power_cut_during_first_start_does_not_block_the_next() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let mut ann = disk.under(machine.chat("ann").data_dir(machine.data_dir().join(DATA_DIR))).start();
    let author = ann.author();
    ann.kill9();
    let mut steps = disk.trace();
    // Up to the first tables, which are in the write-ahead log.
    let is_log = |step: &Step| matches!(step, Step::Open { path, .. } if path.ends_with("history.sqlite3-wal"));
    let log = steps.iter().position(is_log).expect("there is a log");
    // If the journal came back, the log beside it would be taken for that of another history.
    let is_undone = |step: &Step| matches!(step, Step::Unlink(path) if path.ends_with("history.sqlite3-journal"));
    let undone = steps.iter().position(is_undone).expect("it began with a journal");
    let before_log = steps.iter().take(log).skip(undone).any(|step| matches!(step, Step::Sync { .. }));
    assert!(before_log, "the journal is gone for good before there is a log: {:?}", steps.get(undone..=log));
    let synced = steps.iter().skip(log).position(|step| matches!(step, Step::Sync { .. })).expect("it is synced");
    steps.truncate(log + synced + 1);
    let script = Script { steps, author, all: Shown::new(), damaged: None };
    let judged = judge_all(&script, 3, || true);
    assert!(judged > 50, "{judged}");
}

#[test]
#[ignore = "slow"]
fn a_power_cut_while_a_damaged_history_is_moved_aside_loses_nothing() {
    cut_power_while_moving_aside(Some(100));
}

#[cfg(feature = "full")]
#[test]
#[ignore = "minutes; `.ci/full power` runs it"]
fn no_power_cut_while_a_damaged_history_is_moved_aside_loses_anything() {
    cut_power_while_moving_aside(None);
}

/// The content of the damaged file is taken over, the file is kept as it was, and the user is told at some start.
/// Judges about `sample` states of the move itself, or all of them.
fn cut_power_while_moving_aside(sample: Option<u64>) {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let launch = ROOMS.iter().fold(machine.chat("ann"), |launch, room| launch.room(room));
    let mut ann = disk.under(launch.data_dir(machine.data_dir().join(DATA_DIR))).start();
    for room in ROOMS {
        ann.send(&format!("/join {room}"));
        ann.say_and_wait(&format!("nobody heard this in {room}"));
    }
    let author = ann.author();
    // What was said is in the write-ahead log.
    ann.kill9();
    let before = disk.trace();
    let path = ann.launch().profile_dir().join("history.sqlite3");
    let mut damaged = std::fs::read(&path).unwrap();
    damaged[..100].fill(0x5a);
    std::fs::write(&path, &damaged).unwrap();
    ann.restart();
    ann.wait_told("was damaged", distchat_tests::PATIENCE);
    ann.kill9();
    let mut after = disk.trace().split_off(before.len());
    // Up to the moment when the user is told, or the note to tell them is removed.
    let is_told = |step: &Step| match step {
        Step::Printed(bytes) => String::from_utf8_lossy(bytes).contains("was damaged"),
        Step::Unlink(path) => path.ends_with("history.tell"),
        _ => false,
    };
    after.truncate(after.iter().position(is_told).expect("somebody is told"));
    let is_made = |step: &Step| matches!(step, Step::Open { path, .. } if path.ends_with("history.moving.tmp"));
    let made = after.iter().position(is_made).expect("where it goes is written down");

    let damage = [
        Step::Open {
            file: u64::MAX,
            path: format!("{DATA_DIR}/ann/history.sqlite3").into(),
            created: false,
            emptied: false,
        },
        Step::Write { file: u64::MAX, at: 0, bytes: damaged[..100].to_vec() },
        Step::Sync { file: u64::MAX },
    ];
    let all = shown_during(&before);
    assert_eq!(all.values().map(BTreeSet::len).sum::<usize>(), ROOMS.len());
    let script = |after: &[Step]| Script {
        steps: [&before, &damage[..], after].concat(),
        author: author.clone(),
        all: all.clone(),
        damaged: Some(damaged.clone()),
    };
    // How many states come before the damage, and before the new history is begun.
    let sound = states(&script(&[]), 3);
    let making = states(&script(&after[..made]), 3);
    let all = states(&script(&after), 3);
    let mut random = seeded();
    let mut number = 0;
    let wanted = || {
        number += 1;
        if number > making {
            sample.is_none_or(|sample| random.below(all - making) < sample)
        } else {
            number > sound && random.below(making - sound) < 30
        }
    };
    let judged = judge_all(&script(&after), 3, wanted);
    eprintln!("{judged} states, {sound} before it was damaged, {making} before the new history was finished");
    assert!(judged > 40, "{judged}");
}

#[cfg(feature = "full")]
#[test]
#[ignore = "many minutes"]
fn shown_messages_survive_any_power_cut() {
    let machine = Machine::loopback();
    let Some(script) = perform(&machine, 3, 10) else { return };
    eprintln!("all of {} states", states(&script, 20));
    judge_all(&script, 20, || true);
}

/// Enough messages that the write-ahead log is written back in between.
#[cfg(feature = "full")]
#[test]
#[ignore = "many minutes"]
fn shown_messages_survive_a_power_cut_during_checkpoint() {
    let machine = Machine::loopback();
    let Some(script) = perform(&machine, 150, 8000) else { return };
    eprintln!("one in 200 of {} states", states(&script, 5));
    let mut random = Random(7);
    judge_all(&script, 5, || random.below(200) == 0);
}
