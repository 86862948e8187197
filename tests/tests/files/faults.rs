//! Damaged copies, full disks and quotas, and sources that change.

use std::{
    fs,
    io::Write,
    os::unix::fs::FileExt,
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        chats::pair,
        command::{command, run},
        files::{folder, getting, path_text},
        wait::{eventually, wait_event},
    },
    skip,
};

use super::{LARGE, assert_exit, assert_saved, content, copies, get, names, share, states, wait_file, wait_state};

#[test]
#[ignore = "slow"]
fn damaged_copy_is_noticed_at_its_range_and_repaired_from_another() {
    let machine = Machine::loopback();
    let (mut ann, bob) = pair(&machine, &["general"]);
    share(ann.launch(), "general", "image.iso", LARGE);
    wait_file(&bob, "image.iso");
    get(bob.launch(), "general", "image.iso", LARGE);
    ann.stop();
    let copy = fs::File::options().write(true).open(&copies(bob.launch())[0]).unwrap();
    copy.write_all_at(b"rot", 3_000_000).unwrap();

    let cem = machine.chat("cem").room("general").start();
    wait_file(&cem, "image.iso");
    let waiting = Chat::start(getting(cem.launch(), "general", "image.iso"));
    bob.wait_for("the warning", PATIENCE, |event| event["code"] == "copy-damaged");
    let done = || run(cem.launch(), &["files", "general"])[0]["files"][0]["done"].clone();
    eventually("all but one block arrives", || done() == LARGE - 16 * 1024);
    assert_eq!(names(&folder(cem.launch(), "in")), [""; 0]);

    ann.restart();
    assert_saved(&wait_event(&waiting, "saved"), LARGE);
    eventually("the copy is repaired", || states(bob.launch(), "general") == ["image.iso held"]);
    ann.stop();
    fs::remove_file(&copies(bob.launch())[0]).unwrap();
    get(bob.launch(), "general", "image.iso", LARGE);
}

#[test]
#[ignore = "slow"]
fn quota_evicts_fetched_copies_and_never_own_ones() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let bob = machine.chat("bob").room("general").options(["--file-quota", "1M"]).start();
    share(bob.launch(), "general", "own", 2_000_000);
    for (name, size) in [("first", 400_000), ("second", 400_001), ("third", 400_002)] {
        share(ann.launch(), "general", name, size);
        wait_state(&bob, name, "held");
    }
    let state = |name: &str| states(bob.launch(), "general").contains(&format!("{name} held"));
    assert_eq!(["own", "first", "second", "third"].map(state), [true, false, true, true]);
    get(bob.launch(), "general", "first", 400_000);
    assert_eq!(["own", "first", "second", "third"].map(state), [true, true, false, true]);

    share(ann.launch(), "general", "huge", LARGE);
    wait_file(&bob, "huge");
    assert_exit(&getting(bob.launch(), "general", "huge").run(b""), 1, "raise --file-quota");
    assert_eq!(names(&folder(bob.launch(), "in")), ["first"]);
    assert_eq!(copies(bob.launch()).len(), 3);
}

#[test]
#[ignore = "slow"]
fn full_disk_is_an_error_and_leaves_the_chat_working() {
    let Some(disk) = skip::small_disk_or_skip(44 << 20) else { return };
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let bob = machine.chat("bob").room("general").data_dir(disk.path()).start();
    share(ann.launch(), "general", "huge", 15_000_000);
    wait_file(&bob, "huge");
    assert_exit(&getting(bob.launch(), "general", "huge").run(b""), 1, "too full for this file");
    let mut endless = command(bob.launch(), &["share", "general", "--as", "zeros"]).command();
    let output = endless.stdin(fs::File::open("/dev/zero").unwrap()).output().unwrap();
    assert!(String::from_utf8_lossy(&output.stderr).contains("too full for this file"), "{output:?}");
    eventually("nothing is left", || copies(bob.launch()).is_empty());
    bob.say("still here");
    ann.wait_text("still here");

    drop(bob);
    disk.fill();
    let full =
        command(ann.launch(), &["get", "general", "huge", "-o", path_text(&disk.path().join("bob.in"))]).run(b"");
    assert_exit(&full, 1, "No space left");
    assert_eq!(names(&disk.path().join("bob.in")), [""; 0]);
}

#[test]
#[ignore = "slow"]
fn source_that_changes_while_it_is_read_is_not_shared() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let out = folder(ann.launch(), "out");
    let is_done = AtomicBool::new(false);
    let mut log = fs::File::create(out.join("growing.log")).unwrap();
    log.write_all(&content(40_000_000)).unwrap();
    let results = std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_done.load(Ordering::Relaxed) {
                log.write_all(b"line\n").unwrap();
                // Paces the writer, so that the file stays small. Nothing is waited for.
                std::thread::sleep(std::time::Duration::from_micros(100));
            }
        });
        let share = |path: &Path| command(ann.launch(), &["share", "general", path_text(path)]).command().output();
        let results = [share(&out.join("growing.log")), share(&out)];
        is_done.store(true, Ordering::Relaxed);
        results
    });
    for output in results.map(Result::unwrap) {
        let is_told = String::from_utf8_lossy(&output.stderr).contains("growing.log changed while it was read");
        assert!(output.status.code() == Some(9) && is_told, "{output:?}");
    }
    assert_eq!(states(ann.launch(), "general"), [""; 0]);
    eventually("nothing is left", || copies(ann.launch()).is_empty());
}
