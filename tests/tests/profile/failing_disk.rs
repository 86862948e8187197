//! Disks that are full or fail while the program runs. Nothing is acknowledged that is not on disk. What is on disk can
//! be read, and is served to peers. Once the disk works again, the program goes on by itself.

use std::{
    collections::BTreeSet,
    fs,
    path::Path,
    sync::{
        Mutex,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use distchat_tests::{
    Chat, Finished, Machine, PATIENCE,
    converge::converged,
    faults::{
        DiskError, FaultyDisk, Operations,
        power::{Cache, Cut},
        trace::Step,
    },
    helpers::chats::texts,
    is, is_room, skip,
};

/// The size of a small disk, in bytes. It is larger than the free space that a disk needs to count as working.
const SMALL: u64 = 48 << 20;

/// Says things until one is refused. Returns the refusal's text.
fn say_until_refused(chat: &Chat, what: &str) -> String {
    let refused = |event: &serde_json::Value| is(event, "error") && event["code"] == "room-paused";
    for number in 0..1000 {
        let mark = chat.mark();
        let text = format!("{what} {number} {}", "x".repeat(4000));
        chat.say(&text);
        let told = chat.wait_from(mark, "it said or refused", PATIENCE, |event| {
            refused(event) || (is(event, "message") && event["text"] == text.as_str())
        });
        if refused(&told) {
            return told["message"].as_str().unwrap().to_owned();
        }
    }
    chat.fail("the disk does not get full")
}

fn wait_state(chat: &Chat, since: distchat_tests::Mark, state: &str) {
    chat.wait_from(since, &format!("the room to be {state}"), PATIENCE, |event| is_room(event, "general", state));
}

/// Checks that the history has everything that the chat has ever acknowledged, and nothing else of its own.
fn check_nothing_lost(chat: &Chat) {
    let acknowledged: BTreeSet<String> = chat.reported().into_iter().map(|message| message.id).collect();
    let history = chat.history();
    let author = chat.author();
    let own = history.iter().filter(|message| message.author == author).map(|message| message.id.clone());
    let own: BTreeSet<String> = own.collect();
    assert_eq!(own, acknowledged, "{}", chat.report());
}

fn failed_operations(disk: &FaultyDisk) -> u64 {
    let (_, failed) = disk.counted();
    failed
}

fn errors(chat: &Chat, code: &str) -> usize {
    chat.events().iter().filter(|event| is(event, "error") && event["code"] == code).count()
}

#[test]
fn full_disk_is_reported_serves_reads_and_resumes() {
    let Some(disk) = skip::small_disk_or_skip(SMALL) else { return };
    let machine = Machine::loopback();
    let mut ann = machine.chat("ann").data_dir(disk.path()).room("general").start();
    ann.say_and_wait("before");
    let mark = ann.mark();
    disk.fill();
    let told = say_until_refused(&ann, "too much");
    let history = disk.path().join("ann").join("history.sqlite3");
    for part in [history.to_str().unwrap(), "no space is left", "free some", "`general`"] {
        assert!(told.contains(part), "{told:?} lacks {part:?}");
    }
    wait_state(&ann, mark, "paused");
    // Reading goes on, and so does serving: a peer that comes now gets what is there.
    check_nothing_lost(&ann);
    let bob = machine.chat("bob").room("general").start();
    bob.wait_text("before");
    bob.say_and_wait("ann's disk is full");
    let asked = ann.mark();
    ann.say("is it still?");
    ann.wait_from(asked, "it to be refused again", PATIENCE, |event| {
        is(event, "error") && event["code"] == "room-paused"
    });
    check_nothing_lost(&ann);
    assert_eq!(errors(&ann, "disk"), 1, "it is told once\n{}", ann.report());

    let mark = ann.mark();
    disk.free();
    wait_state(&ann, mark, "open");
    ann.wait_text("ann's disk is full");
    let said = ann.say_and_wait("it is not any more");
    bob.wait_for("what ann says after that", PATIENCE, |event| event["id"] == said.id.as_str());
    // Older messages, such as a name, may still be on their way.
    converged(&[&ann, &bob], &BTreeSet::new(), PATIENCE);
    assert_eq!(ann.fingerprint(), bob.fingerprint());
    assert_eq!(errors(&ann, "disk"), 1, "{}", ann.report());
    ann.restart();
    check_nothing_lost(&ann);
    assert!(texts(&ann.history()).contains(&"before"));
    assert_eq!(errors(&ann, "profile"), 0, "nothing looks damaged\n{}", ann.report());
}

#[test]
fn start_without_space_names_the_cause() {
    let Some(disk) = skip::small_disk_or_skip(SMALL) else { return };
    let machine = Machine::loopback();
    let chat = |name| machine.chat(name).data_dir(disk.path()).room("general");
    let mut ann = chat("ann").start();
    ann.say_and_wait("before");
    ann.stop();
    disk.fill();
    let told = |finished: &Finished, name: &str| {
        let told = finished.stderr.join("\n");
        assert!(told.contains("space"), "{name}: {told}");
        assert!(told.contains(disk.path().join(name).to_str().unwrap()), "{name}: {told}");
    };
    let refused = chat("new").refused();
    assert_ne!(refused.code, Some(0));
    told(&refused, "new");
    // What is there can be read, unless SQLite has to write something for that.
    let read = machine.chat("ann").data_dir(disk.path()).options(["history", "general"]).run(b"");
    match read.code {
        Some(0) => assert!(read.stdout.concat().contains("before"), "{read:?}"),
        _ => told(&read, "ann"),
    }
    disk.free();
    let ann = chat("ann").start();
    assert_eq!(texts(&ann.history()), ["before"]);
}

/// The new history needs space beside the damaged one.
#[test]
#[ignore = "slow"]
fn salvage_without_space_does_not_fill_the_disk() {
    let Some(disk) = skip::small_disk_or_skip(SMALL) else { return };
    let machine = Machine::loopback();
    let chat = || machine.chat("ann").data_dir(disk.path()).room("general");
    let mut ann = chat().start();
    for n in 0..300 {
        ann.say(&format!("{n} {}", "x".repeat(15_000)));
    }
    ann.say_and_wait("the last");
    ann.stop();
    let profile = ann.launch().profile_dir();
    let mut bytes = fs::read(profile.join("history.sqlite3")).unwrap();
    bytes[20] ^= 1;
    fs::write(profile.join("history.sqlite3"), bytes).unwrap();
    disk.fill();
    let ballast = fs::File::options().write(true).open(disk.path().join("ballast")).unwrap();
    ballast.set_len(ballast.metadata().unwrap().len() - (2 << 20)).unwrap();
    drop(ballast);
    let refused = chat().refused();
    assert!(refused.stderr.concat().contains("no space is left"), "{refused:?}");
    let left = fs::read_dir(&profile).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let left: Vec<String> = left.filter(|name| name.starts_with("history.part")).collect();
    assert_eq!(left, [""; 0]);
    disk.free();
    let ann = chat().start();
    ann.wait_told("was damaged", PATIENCE);
    assert_eq!(ann.history().len(), 301);
}

/// Makes the disk fail, says something, reads, repairs the disk, and checks that everything works again.
fn fail_and_mend(operations: Operations, error: DiskError) {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let mut ann = disk.under(machine.chat("ann").room("general")).start();
    ann.say_and_wait("it works");
    let mark = ann.mark();
    disk.fail_all(operations, error);
    let told = say_until_refused(&ann, "lost");
    assert!(told.contains("history.sqlite3"), "{told}");
    wait_state(&ann, mark, "paused");
    if operations == Operations::Changes {
        check_nothing_lost(&ann);
    }
    let mark = ann.mark();
    disk.mend();
    wait_state(&ann, mark, "open");
    ann.say_and_wait("it works again");
    check_nothing_lost(&ann);
    ann.restart();
    check_nothing_lost(&ann);
}

#[test]
#[ignore = "slow"]
fn a_disk_that_fails_is_waited_for() {
    thread::scope(|scope| {
        for error in [DiskError::Io, DiskError::Full, DiskError::ReadOnly] {
            scope.spawn(move || fail_and_mend(Operations::Changes, error));
        }
        // Here even reading fails.
        scope.spawn(|| fail_and_mend(Operations::All, DiskError::Io));
    });
}

/// Starts a chat on this disk, which has said four megabytes in three hundred messages.
fn start_with_long_history(machine: &Machine, disk: &FaultyDisk) -> Chat {
    let ann = disk.under(machine.chat("ann").room("general")).start();
    for n in 0..300 {
        ann.say(&format!("{n} {}", "x".repeat(15_000)));
    }
    ann.wait_for("all of it", PATIENCE, |event| event["text"].as_str().is_some_and(|text| text.starts_with("299 ")));
    ann
}

/// The program checks the history for damage while it uses it.
#[test]
#[ignore = "slow"]
fn one_read_that_fails_while_the_history_is_looked_through_stops_nothing() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let mut ann = start_with_long_history(&machine, &disk);
    ann.restart();
    wait_state(&ann, distchat_tests::Mark::START, "open");
    let mark = ann.mark();
    disk.fail(Operations::Reads, DiskError::Io, 1, 2);
    let deadline = Instant::now() + PATIENCE;
    while failed_operations(&disk) == 0 {
        assert!(Instant::now() < deadline, "nothing is read: {}", ann.report());
        ann.pause(ann.mark(), Duration::from_millis(20));
    }
    ann.say_and_wait("all is well");
    let not_well = |event: &serde_json::Value| is(event, "error") || is(event, "room") && event["state"] != "open";
    assert!(!ann.events_from(mark).iter().any(|event| not_well(event)), "{}", ann.report());
    // Nor does the next start find any damage.
    ann.restart();
    assert_eq!(ann.history().len(), 301);
    assert_eq!(errors(&ann, "profile"), 0, "{}", ann.report());
}

/// A part of a disk may be unreadable for good. Only what was stored there is lost.
#[test]
#[ignore = "slow"]
fn only_unreadable_sectors_are_lost() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let mut ann = start_with_long_history(&machine, &disk);
    ann.stop();
    // All messages are read only if the history is damaged.
    let history = ann.launch().profile_dir().join("history.sqlite3");
    let mut bytes = fs::read(&history).unwrap();
    bytes[20] ^= 1;
    fs::write(history, bytes).unwrap();
    // These reads fetch parts of messages. Some others only find that a page has no rows, and lose nothing.
    disk.fail(Operations::Reads, DiskError::Io, 209, 212);
    ann.restart();
    let told = ann.wait_told("were recovered", PATIENCE);
    assert!(told.contains("was damaged (its header") && told.contains("could not be recovered"), "{told}");
    assert_eq!(failed_operations(&disk), 3);
    // Three pages cannot be read, and at most four messages begin on each.
    let held = ann.history().len();
    assert!((288..300).contains(&held), "{held} of 300 are left: {told}");
}

/// Says something until it is accepted. It may be refused only because the room is paused, and the room must go on by
/// itself.
fn say_until_accepted(chat: &Chat, text: &str) {
    loop {
        let mark = chat.mark();
        chat.say(text);
        let told = chat.wait_from(mark, "it said or refused", PATIENCE, |event| {
            (is(event, "error") && event["code"] != "disk") || (is(event, "message") && event["text"] == text)
        });
        if is(&told, "message") {
            return;
        }
        assert_eq!(told["code"], "room-paused", "{}", chat.report());
        if chat.ask("/rooms", "rooms")["rooms"][0]["state"] == "paused" {
            wait_state(chat, mark, "open");
        }
    }
}

/// When a single operation fails.
#[derive(Clone, Copy, Debug)]
enum FaultPhase {
    /// During the very first run, from creating the profile to the end.
    FirstStart,
    /// During a later run, from its start to its end.
    Start,
    /// While something is said.
    Running,
}

/// Makes one operation fail while something is said. The room may pause or not notice, but it never fails. Returns
/// whether an operation did fail.
fn fail_while_it_runs(machine: &Machine, disk: &FaultyDisk, error: DiskError, nth: u64) -> bool {
    let mut ann = disk.under(machine.chat("ann").room("general")).start();
    ann.say_and_wait("a start");
    disk.fail(Operations::All, error, nth, nth + 1);
    for number in 0..3 {
        say_until_accepted(&ann, &format!("{error:?} at {nth}, {number}"));
    }
    let (_, failed) = disk.counted();
    // Otherwise the fault might hit the request for the history, which would be answered with an error.
    disk.mend();
    check_nothing_lost(&ann);
    ann.restart();
    check_nothing_lost(&ann);
    assert_eq!(errors(&ann, "profile"), 0, "{error:?} at {nth} looks like damage\n{}", ann.report());
    failed > 0
}

/// Runs the program on this disk, from its start to its end.
fn run(machine: &Machine, disk: &FaultyDisk, input: &str) -> Finished {
    disk.under(machine.chat("ann").room("general").options(["--linger", "0"])).run(input.as_bytes())
}

/// Makes one operation fail in a run. The run must report that, or do what it was told. Afterwards everything must be
/// as if nothing had happened. Returns whether an operation did fail.
fn fail_from_its_start(machine: &Machine, disk: &FaultyDisk, error: DiskError, nth: u64, first: bool) -> bool {
    let run = |input: &str| run(machine, disk, input);
    let said =
        |run: &Finished, text: &str| run.stdout.iter().any(|line| line.contains("\"message\"") && line.contains(text));
    if !first {
        let earlier = run("before\n");
        assert!(said(&earlier, "before"));
    }
    disk.fail(Operations::All, error, nth, nth + 1);
    let faulty = run("with a fault\n");
    let acknowledged = said(&faulty, "with a fault");
    let told = faulty.code != Some(0) || faulty.stdout.iter().any(|line| line.contains("\"error\""));
    assert!(acknowledged || told, "{error:?} at {nth} was swallowed: {faulty:?}");
    assert!(faulty.code.is_some(), "{error:?} at {nth}: {faulty:?}");
    let (_, failed) = disk.counted();
    disk.mend();
    let after = run("afterwards\n/history\n");
    assert_eq!(after.code, Some(0), "{error:?} at {nth}: {after:?}");
    let held = |text: &str| after.stdout.iter().any(|line| line.contains("\"history\"") && line.contains(text));
    assert!(held("afterwards"), "{error:?} at {nth}: {after:?}");
    assert!(first || held("before"), "{error:?} at {nth}: {after:?}");
    assert!(!acknowledged || held("with a fault"), "{error:?} at {nth}: {after:?}");
    // Once a run has shown its author's key, the next run must have the same one.
    let author = |run: &Finished| run.stdout.iter().find_map(|line| author_of(line));
    if let Some(before) = author(&faulty) {
        assert_eq!(author(&after), Some(before), "{error:?} at {nth}: {after:?}");
    }
    failed > 0
}

/// Returns the author that a chat reports, if this line is its `ready` event.
fn author_of(line: &str) -> Option<String> {
    let event: serde_json::Value = serde_json::from_str(line).ok()?;
    if !is(&event, "ready") {
        return None;
    }
    event["author"].as_str().map(str::to_owned)
}

/// Returns how many operations on the disk each phase takes.
fn count_operations(machine: &Machine, disk: &FaultyDisk) -> [(FaultPhase, u64); 3] {
    let count = |work: &dyn Fn()| {
        disk.count(Operations::All);
        work();
        let (operations, _) = disk.counted();
        operations
    };
    let run = || {
        run(machine, disk, "with a fault\n");
    };
    let first_start = count(&run);
    let start = count(&run);
    let ann = disk.under(machine.chat("ann").room("general")).start();
    ann.say_and_wait("a start");
    let running = count(&|| {
        for number in 0..3 {
            ann.say_and_wait(&format!("counted {number}"));
        }
    });
    drop(ann);
    assert!(
        start > 10 && first_start > start && running > 10,
        "{first_start} {start} {running} are too few operations"
    );
    [(FaultPhase::FirstStart, first_start), (FaultPhase::Start, start), (FaultPhase::Running, running)]
}

/// Makes one operation fail in each of many runs: every `step`-th one from number `first` on, of as many as a run
/// takes.
fn fail_at_each(first: u64, step: usize) {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let phases = count_operations(&machine, &disk);
    let mut cases = Vec::new();
    for error in [DiskError::Io, DiskError::Full] {
        for (phase, count) in phases {
            cases.extend((first..=count).step_by(step).map(|nth| (error, nth, phase)));
        }
    }
    let count = cases.len();
    let cases = Mutex::new(cases);
    let failed = AtomicUsize::new(0);
    thread::scope(|scope| {
        for _ in 0..8 {
            scope.spawn(|| {
                loop {
                    let Some((error, nth, phase)) = cases.lock().unwrap().pop() else { return };
                    let machine = Machine::loopback();
                    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
                    let has_failed = match phase {
                        FaultPhase::FirstStart => fail_from_its_start(&machine, &disk, error, nth, true),
                        FaultPhase::Start => fail_from_its_start(&machine, &disk, error, nth, false),
                        FaultPhase::Running => fail_while_it_runs(&machine, &disk, error, nth),
                    };
                    if has_failed {
                        failed.fetch_add(1, Ordering::Relaxed);
                    }
                }
            });
        }
    });
    eprintln!("{failed:?} of {count} faults were met; {phases:?}");
    // A run does not always take the same number of operations, so it may be over before the fault.
    assert!(5 * failed.into_inner() >= 4 * count, "few of {count} faults were met");
}

#[test]
#[ignore = "slow"]
fn a_disk_that_fails_once_loses_nothing() {
    fail_at_each(5, 41);
}

#[cfg(feature = "full")]
#[test]
#[ignore = "several minutes"]
fn a_disk_that_fails_once_loses_nothing_wherever_it_does() {
    fail_at_each(1, 1);
}

/// The disk fails for good while a damaged history is salvaged. The start that completes the salvage must report it.
#[test]
#[ignore = "slow"]
fn salvage_is_reported_after_any_interruption() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    run(&machine, &disk, "one\ntwo\nthree\n");
    let profile = machine.chat("ann").profile_dir();
    let mut history = fs::read(profile.join("history.sqlite3")).unwrap();
    history[..100].fill(0x5a);
    let key = fs::read(profile.join("key")).unwrap();
    let mut nth = 1;
    let mut broken_off = 0;
    loop {
        fs::remove_dir_all(&profile).unwrap();
        fs::create_dir(&profile).unwrap();
        fs::write(profile.join("key"), &key).unwrap();
        fs::write(profile.join("history.sqlite3"), &history).unwrap();
        disk.fail(Operations::Changes, DiskError::Io, nth, u64::MAX);
        let first = run(&machine, &disk, "");
        let (_, failed) = disk.counted();
        disk.mend();
        let told = |run: &Finished| run.stdout.iter().filter(|line| line.contains("was damaged (")).count();
        if told(&first) == 0 {
            let second = run(&machine, &disk, "/history\n");
            assert_eq!(told(&second), 1, "broken off at {nth}: {first:?} {second:?}");
            let says = |what: &str| second.stdout.iter().any(|line| line.contains(what));
            let taken_over = says("4 messages were recovered");
            assert!(taken_over && says("\"three\""), "broken off at {nth}: {second:?}");
            broken_off += 1;
        }
        if failed == 0 {
            break;
        }
        nth += 3;
    }
    eprintln!("{broken_off} of {nth} operations");
    assert!(broken_off > 10, "{broken_off} of {nth}");
}

/// SQLite drops a transaction at the end of the log if a byte of it was changed, and overwrites it. Its messages were
/// acknowledged, and are kept wherever a start is broken off.
#[test]
#[ignore = "slow"]
fn a_changed_byte_of_the_last_transaction_loses_nothing_wherever_a_start_is_broken_off() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let mut ann = disk.under(machine.chat("ann").room("general")).start();
    ann.say_and_wait("one");
    ann.say_and_wait("the last");
    ann.kill9();
    let profile = ann.launch().profile_dir();
    let names = ["key", "history.sqlite3", "history.sqlite3-wal"];
    let mut files = names.map(|name| fs::read(profile.join(name)).unwrap());
    // The last page of a transaction has no messages.
    let [_, _, log] = &mut files;
    let at = log.len() - 4000;
    log[at] ^= 1;
    let mut nth = 1;
    let mut broken_off = 0;
    loop {
        fs::remove_dir_all(&profile).unwrap();
        fs::create_dir(&profile).unwrap();
        for (name, bytes) in names.iter().zip(&files) {
            fs::write(profile.join(name), bytes).unwrap();
        }
        disk.fail(Operations::Changes, DiskError::Io, nth, u64::MAX);
        let first = run(&machine, &disk, "");
        let (_, failed) = disk.counted();
        disk.mend();
        let second = run(&machine, &disk, "/history\n");
        let held = |text: &str| second.stdout.iter().any(|line| line.contains("\"history\"") && line.contains(text));
        assert!(held("\"one\"") && held("\"the last\""), "broken off at {nth}: {first:?} {second:?}");
        if failed == 0 {
            break;
        }
        broken_off += 1;
        nth += 3;
    }
    assert!(broken_off > 5, "{broken_off} of {nth}");
}

/// Each wait for the disk takes some milliseconds, and there may be thousands of rooms.
#[test]
#[ignore = "slow"]
fn salvaging_many_rooms_does_not_wait_for_the_disk_in_each_of_them() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let rooms: Vec<String> = (0..40).map(|number| format!("room-{number}")).collect();
    let mut ann = disk.under(rooms.iter().fold(machine.chat("ann"), |launch, room| launch.room(room))).start();
    ann.say_and_wait("said in the first one");
    ann.stop();
    let history = ann.launch().profile_dir().join("history.sqlite3");
    let mut bytes = fs::read(&history).unwrap();
    bytes[..100].fill(0x5a);
    fs::write(history, bytes).unwrap();
    let before = disk.trace().len();
    ann.restart();
    ann.wait_told("was damaged", PATIENCE);
    let steps = disk.trace().split_off(before);
    let is_decided = |step: &Step| matches!(step, Step::Rename { to, .. } if to.ends_with("history.salvaged"));
    let decided = steps.iter().position(is_decided).expect("there is a new history");
    let waits = steps.iter().take(decided).filter(|step| matches!(step, Step::Sync { .. })).count();
    assert!(waits < rooms.len(), "{waits} times");
    for room in rooms {
        ann.send(&format!("/join {room}"));
        ann.wait_for("the room", PATIENCE, |event| is_room(event, &room, "open"));
    }
}

/// A file that was reported as written is still there after a power cut, under its name.
#[test]
fn an_exported_file_outlasts_a_power_cut() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    run(&machine, &disk, "one\ntwo\n");
    let path = machine.data_dir().join("general.bundle");
    let exported =
        disk.under(machine.chat("ann").options(["export", "general", "-o", path.to_str().unwrap()])).run(b"");
    assert_eq!(exported.code, Some(0), "{exported:?}");
    let mut cache = Cache::default();
    for step in disk.trace() {
        if matches!(&step, Step::Printed(bytes) if String::from_utf8_lossy(bytes).contains("general.bundle")) {
            let left = cache.after(Cut::First(0)).remove(Path::new("general.bundle")).flatten();
            assert!(left == fs::read(&path).ok(), "it is gone, or not whole");
            return;
        }
        cache.step(&step);
    }
    panic!("it is not reported: {exported:?}");
}
