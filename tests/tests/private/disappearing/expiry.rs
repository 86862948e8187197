//! Rooms that forget.

use std::fs;

use distchat_tests::{
    Machine,
    faults::{DiskError, Operations},
    helpers::{
        command::{assert_refused, find_line, run, texts, whole_history},
        devices::link,
        disk::{files_below, is_on_disk, size_of_folder},
        files::{get, share},
        wait::{ask_until, eventually, room_of, settle, wait_event},
    },
    is_message, skip,
};

use super::{PeriodClock, forgetting_team, say_after_jump, search_hits};

#[test]
#[ignore = "slow"]
fn no_byte_is_left_after_a_lifetime_and_a_quarter() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let time = PeriodClock::new(&machine, "time");
    let [ann, mut off, mut killed] = ["ann", "off", "killed"].map(|name| time.chat(&machine, name).start());
    let invitation = forgetting_team(&[&ann, &off, &killed]);
    ann.say("zqline");
    share(ann.launch(), "p/team", "zqname.txt", b"zqcontent");
    let launches = [&ann, &off, &killed].map(|chat| chat.launch().clone());
    let words = ["zqline", "zqname", "zqcontent"];
    eventually("all have all", || launches.iter().all(|launch| words.iter().all(|word| is_on_disk(launch, word))));
    assert_eq!(search_hits(off.launch(), "p/team", "zqline"), 1);
    assert_eq!(get(off.launch(), "p/team", "zqname.txt"), b"zqcontent");

    let backup = machine.directory().join("backup");
    let bundle = machine.directory().join("bundle");
    run(ann.launch(), &["backup", backup.to_str().unwrap()]);
    let saved = String::from_utf8_lossy(&fs::read(&backup).unwrap()).into_owned();
    assert_eq!(words.iter().find(|word| saved.contains(*word)), None);
    assert_refused(ann.launch(), &["export", "p/team", "-o", bundle.to_str().unwrap()], "cannot be exported");
    off.stop();
    killed.kill9();
    // A kill while erasing may leave any part of a period's folder. Erasing must also work without the list of rooms.
    let profile = killed.launch().profile_dir();
    for file in files_below(&profile.join("periods")) {
        if file.ends_with("period.sqlite3") {
            fs::remove_file(file).unwrap();
        }
    }
    fs::remove_file(profile.join("account.cbor")).unwrap();

    // A line is dated by the slowest clock, and those of peers do not jump with this one.
    ask_until(&ann, "/peers", "peers", |answer| answer["peers"].as_array().unwrap().is_empty());
    time.set(10);
    ann.say_and_wait("zqlater");
    time.set(40);
    ann.say_and_wait("young");
    time.set(65);
    assert_eq!(texts(ann.launch(), "p/team"), ["zqlater", "young"]);
    assert_eq!(search_hits(ann.launch(), "p/team", "zqline"), 0);
    assert_refused(ann.launch(), &["get", "p/team", "zqname.txt"], "zqname");
    let new = time.chat(&machine, "new").start();
    new.ask(&format!("/accept {invitation}"), "joined");
    for text in ["zqlater", "young"] {
        new.wait_text(text);
    }
    assert!(!new.events().iter().any(|event| is_message(event, "zqline")));
    assert_eq!(texts(new.launch(), "p/team"), ["zqlater", "young"]);

    time.set(75);
    for chat in [&off, &killed] {
        run(chat.launch(), &["id"]);
    }
    for launch in launches.iter().chain([new.launch()]) {
        eventually("nothing is left", || words.iter().chain(&["zqlater"]).all(|word| !is_on_disk(launch, word)));
    }
    assert_eq!(texts(ann.launch(), "p/team"), ["young"]);
}

#[test]
#[ignore = "slow"]
fn edits_replies_reactions_and_a_second_device_work_across_periods() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let time = PeriodClock::new(&machine, "time");
    let [ann, bob] = ["ann", "bob"].map(|name| time.chat(&machine, name).start());
    forgetting_team(&[&ann, &bob]);
    let first = ann.say_and_wait("zqfirst");
    bob.wait_text("zqfirst");
    let laptop = time.chat(&machine, "laptop");
    link(ann.launch(), &laptop);
    let laptop = laptop.start();

    time.set(35);
    say_after_jump(&bob, "/reply an answer", "an answer");
    assert_eq!(room_of(&laptop, "an answer"), "p/team");
    bob.send("/react 👍");
    run(laptop.launch(), &["edit", "p/team", "--id", &first.id, "zqedited"]);
    for chat in [&ann, &bob, &laptop] {
        eventually("the edit", || find_line(chat.launch(), "p/team", "zqedited").is_some());
        eventually("the answer", || find_line(chat.launch(), "p/team", "an answer").is_some());
        assert_eq!(find_line(chat.launch(), "p/team", "an answer").unwrap()["reply_to"], first.id.as_str());
    }
    settle(&[&ann, &bob]);
    assert!(is_on_disk(ann.launch(), "👍"));

    time.set(76);
    for chat in [&ann, &bob, &laptop] {
        eventually("they go with their line", || {
            ["zqfirst", "zqedited", "👍"].iter().all(|word| !is_on_disk(chat.launch(), word))
        });
        assert_eq!(texts(chat.launch(), "p/team"), ["an answer"]);
    }
    assert_eq!(find_line(laptop.launch(), "p/team", "an answer").unwrap()["nick"], "bob");
}

#[test]
#[ignore = "slow"]
fn successor_inherits_the_lifetime_and_a_silent_member() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let time = PeriodClock::new(&machine, "time");
    let [ann, mut bob, mut eve] = ["ann", "bob", "eve"].map(|name| time.chat(&machine, name).start());
    forgetting_team(&[&ann, &bob, &eve]);
    bob.stop();
    eve.stop();
    // After the jump, a post is refused while a peer with the old time still counts as connected.
    ask_until(&ann, "/peers", "peers", |answer| answer["peers"].as_array().unwrap().is_empty());
    time.set(200);
    ann.say_and_wait("zqbefore");
    assert_eq!(ann.ask("/remove eve yes", "moved")["members"][0]["nick"], "bob");
    bob.restart();
    eventually("the invitation", || bob.ask("/contacts", "contacts")["invitations"][0]["lifetime"] == "1h");
    bob.ask("/accept", "joined");
    bob.say("zqafter");
    ann.wait_text("zqafter");
    eventually("the old line", || whole_history(bob.launch(), "p/team").len() == 2);
    time.set(280);
    for launch in [ann.launch(), bob.launch()] {
        eventually("both are erased", || !is_on_disk(launch, "zqbefore") && !is_on_disk(launch, "zqafter"));
    }
}

#[test]
#[ignore = "slow"]
fn disk_use_stays_the_same_and_forget_leaves_nothing() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let time = PeriodClock::new(&machine, "time");
    let mut ann = time.chat(&machine, "ann").options(["--linger", "0"]).start();
    forgetting_team(&[&ann]);
    let profile = ann.launch().profile_dir();
    let mut sizes = Vec::new();
    for period in 1..=24 {
        time.set(15 * period + 1);
        ann.say_and_wait(&format!("zq{period:02} {}", "x".repeat(10_000)));
        if period % 12 == 0 {
            ann.stop();
            sizes.push(size_of_folder(&profile));
            ann.restart();
            ann.send("/join p/team");
            wait_event(&ann, "room");
        }
    }
    assert!(sizes[1] <= sizes[0] + 20_000, "{sizes:?}");
    assert_eq!(
        fs::read_dir(profile.join("periods")).unwrap().count(),
        5,
        "the next period is empty, and has no folder"
    );
    run(ann.launch(), &["forget", "p/team", "--yes"]);
    assert!(files_below(&profile.join("periods")).is_empty());
}

#[test]
fn forget_erases_what_was_written_while_the_clock_was_ahead() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let time = PeriodClock::new(&machine, "time");
    time.set(600);
    let mut ann = time.chat(&machine, "ann").options(["--linger", "0"]).start();
    forgetting_team(&[&ann]);
    ann.say_and_wait("zqahead");
    ann.stop();
    time.set(1);
    assert!(is_on_disk(ann.launch(), "zqahead"));
    run(ann.launch(), &["forget", "p/team", "--yes"]);
    assert!(!is_on_disk(ann.launch(), "zqahead"));
}

#[test]
#[ignore = "slow"]
fn forget_erases_a_killed_share_in_an_empty_period() {
    let machine = Machine::loopback();
    let Some(disk) = skip::faulty_disk_or_skip(&machine) else { return };
    let ann = machine.chat("ann").options(["--linger", "0"]);
    run(&ann, &["private", "team", "--keep", "30d"]);
    let periods = ann.profile_dir().join("periods");
    let copies = ann.profile_dir().join("files");
    let has_copy = || files_below(&copies).iter().any(|file| !file.starts_with(copies.join("uploads")));
    for step in (1..).take_while(|_| !has_copy()) {
        // As in a later period, in which nobody has written yet.
        fs::remove_dir_all(&periods).ok();
        disk.fail(Operations::Changes, DiskError::Kill, step, u64::MAX);
        let sharing = disk.under(ann.clone()).options(["share", "p/team", "--as", "plan"]).run(b"zqplan");
        assert_eq!(sharing.code, None, "at change {step}: {sharing:?}");
    }
    assert!(is_on_disk(&ann, "zqplan"));
    run(&ann, &["forget", "p/team", "--yes"]);
    assert!(!is_on_disk(&ann, "zqplan"));
}

#[test]
fn period_that_cannot_be_opened_stops_no_other_room() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--linger", "0"]);
    run(&ann, &["private", "team", "--keep", "30d"]);
    run(&ann, &["send", "general", "hello", "--yes"]);
    let mut periods = files_below(&ann.profile_dir().join("periods"));
    periods.retain(|file| file.ends_with("period.sqlite3"));
    fs::remove_file(&periods[0]).unwrap();
    fs::create_dir(&periods[0]).unwrap();
    assert_eq!(texts(&ann, "general"), ["hello"]);
    assert_eq!(search_hits(&ann, "general", "hello"), 1);
}
