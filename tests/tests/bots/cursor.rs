//! `tail --cursor`, the socket's `arrivals`, and `send --token`.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    os::unix::net::UnixStream,
    path::PathBuf,
};

use distchat_tests::{
    Chat, Finished, Launch, Machine, PATIENCE,
    clock::Clock,
    helpers::{
        command::{attempt, find_line, offline, run},
        disk::is_on_disk,
        private::{invitation, members},
        socket::RawSocket,
        team::{create_room, create_team},
        wait::{eventually, wait_event},
    },
    is, skip,
};
use serde_json::{Value, json};

const NOTHING: [&str; 0] = [];

/// `tail` with one cursor file.
struct Reader {
    launch: Launch,
    file: PathBuf,
}

impl Reader {
    fn new(profile: &Launch, room: &str, name: &str) -> Self {
        let file = profile.profile_dir().with_file_name(name);
        Self { launch: profile.clone().without_rooms().options(["tail", room, "--cursor"]).options([&file]), file }
    }

    /// Returns the texts of the messages, and `gap` for each gap.
    #[track_caller]
    fn read(&self, options: &[&str]) -> Vec<String> {
        let mut texts = Vec::new();
        for event in run(&self.launch, options) {
            if let Some(text) = event["text"].as_str() {
                texts.push(text.to_owned());
            } else if event["code"] == "gap" {
                texts.push("gap".to_owned());
            }
        }
        texts
    }

    fn follow(&self) -> Chat {
        Chat::start(self.launch.clone().options(["-f"]))
    }
}

#[track_caller]
fn assert_fails(finished: &Finished, code: i32, why: &str) {
    assert!(finished.code == Some(code) && finished.stderr.concat().contains(why), "{finished:?}");
    assert!(finished.stdout.iter().all(|line| line.contains(r#""event":"error""#)), "{finished:?}");
}

fn send(launch: &Launch, room: &str, lines: &str) {
    let sent = launch.clone().without_rooms().options(["send", room, "--lines", "--linger", "0"]).run(lines.as_bytes());
    assert_eq!(sent.code, Some(0), "{sent:?}");
}

#[test]
#[ignore = "slow"]
fn file_moves_only_past_what_was_read_and_other_files_are_kept() {
    let machine = Machine::loopback();
    let chat = machine.chat("ann").room("general").room("other").start();
    let ann = chat.launch();
    let reader = Reader::new(chat.launch(), "general", "cursor");
    send(ann, "general", "old\nnewest");
    send(ann, "other", "elsewhere");
    fs::write(&reader.file, "").unwrap();
    assert_eq!(reader.read(&["-n", "1"]), ["newest"]);
    assert_eq!(reader.read(&["--since", "1d"]), NOTHING);

    let saved = fs::read_to_string(&reader.file).unwrap();
    let many: Vec<_> = (0..300).map(|n| n.to_string()).collect();
    send(ann, "general", &many.join("\n"));
    for consumer in ["| true", "> /dev/full", "-f | { read a; read b; }", "| head -n 1"] {
        let script = format!(r#"distchat tail general --cursor "$0" {consumer}"#);
        ann.shell("sh").args(["-c", &script]).arg(&reader.file).output().unwrap();
    }
    assert_eq!(reader.read(&[]), many[3..]);

    let edited = format!("\u{feff}{}\r\n", saved.trim());
    let utf16: Vec<u8> = edited.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [utf16, edited.into_bytes()] {
        fs::write(&reader.file, bytes).unwrap();
        assert_eq!(reader.read(&[]), many);
    }
    for (room, content, why) in [
        ("general", "my notes", "not a cursor"),
        ("general", &saved[..30], "not a cursor"),
        ("other", &saved, "another room"),
    ] {
        fs::write(&reader.file, content).unwrap();
        assert_fails(&Reader::new(ann, room, "cursor").launch.refused(), 2, why);
        assert_eq!(fs::read_to_string(&reader.file).unwrap(), content);
    }
    for name in ["missing/cursor", "missing/", "ann"] {
        assert_fails(&Reader::new(ann, "general", name).launch.refused(), 2, "cannot use");
    }
}

#[test]
fn waiting_request_holds_up_no_other() {
    let ann = Machine::loopback().chat("ann").room("general").start();
    let (mut raw, _) = RawSocket::attach(ann.launch());
    let request = |cursor: &Value, wait_ms: u64| -> Value {
        json!({"id": 1, "do": "arrivals", "room": "general", "cursor": cursor, "wait_ms": wait_ms, "at_most": 1})
    };
    ann.say_and_wait("before");
    let end = raw.ask(request(&Value::Null, u64::MAX))["answer"]["arrivals"]["cursor"].take();
    assert_eq!(
        raw.ask(request(&end, 1))["answer"]["arrivals"],
        json!({"lines": [], "cursor": end, "has_more": false, "gap": false})
    );
    assert_eq!(raw.ask(request(&json!("17"), 0))["problem"]["code"], "bad-cursor");

    let mut stream = UnixStream::connect(ann.launch().profile_dir().join("socket")).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    let post = json!({"id": 2, "do": "post-texts", "room": "general", "texts": ["one", "two"]});
    writeln!(stream, "{}\n{post}", request(&end, u64::MAX)).unwrap();
    let mut answers = BufReader::new(stream).lines().map(|line| serde_json::from_str::<Value>(&line.unwrap()).unwrap());
    let page = answers.find(|answer| answer["id"] == 1).unwrap()["answer"]["arrivals"].take();
    assert!(page["lines"][0]["line"]["body"]["text"] == "one" && page["has_more"] == true, "{page}");
    let next = raw.ask(request(&page["lines"][0]["cursor"], 0));
    assert_eq!(next["answer"]["arrivals"]["lines"][0]["line"]["body"]["text"], "two");
}

#[test]
#[ignore = "slow"]
fn late_lines_come_once_through_changes_of_the_node() {
    let machine = Machine::loopback();
    let bot = machine.chat("bot");
    let bob = machine.chat("bob");
    let reader = Reader::new(&bot, "general", "cursor");
    send(&bot, "general", "first");
    send(&bob, "general", "late");
    send(&bot, "general", "handled");
    assert_eq!(reader.read(&[]), ["first", "handled"]);
    let bob = bob.room("general").start();
    assert_eq!(reader.read(&["--sync", "--linger", "60"]), ["late"]);

    let mut tail = reader.follow();
    let assert_arrives = |text| assert_eq!(bob.say_and_wait(text).id, tail.wait_text(text).id);
    assert_arrives("own node");
    assert_fails(&reader.launch.clone().refused(), 3, "another `tail`");
    let mut daemon = bot.options(["daemon"]).start();
    assert_arrives("handed over");
    daemon.restart();
    assert_arrives("killed");
    daemon.stop();
    assert_arrives("taken over");
    tail.stop();
    assert_eq!(tail.events().iter().filter(|event| is(event, "message")).count(), 4);
    assert_eq!(reader.read(&[]), NOTHING);
}

#[test]
#[ignore = "slow"]
fn cursor_and_token_follow_a_removal() {
    let [ann, mut bob, eve] = members(&Machine::loopback(), ["ann", "bob", "eve"]);
    let reader = Reader::new(ann.launch(), "p/team", "cursor");
    let token = ann.say_and_wait("command").id;
    assert_eq!(reader.read(&["-n", "0"]), NOTHING);
    let answer = || run(ann.launch(), &["send", "p/team", "--token", &token, "answer"])[0]["id"].take();
    let first = answer();
    bob.stop();
    ann.ask("/remove eve yes", "moved");
    assert_eq!(answer(), first);
    assert_fails(&attempt(ann.launch(), &["send", "p/team", "--token", &token[..32], "other"]), 2, "token");
    ann.say_and_wait("new room");
    send(eve.launch(), "p/team", "removed");
    run(&offline(&bob), &["send", "p/team", "zqstraggler"]);
    bob.restart();
    eventually("Ann has Bob's line", || is_on_disk(ann.launch(), "zqstraggler"));
    let mut texts = reader.read(&[]);
    wait_event(&bob, "invited");
    bob.ask("/accept p/team", "joined");
    eventually("it is shown", || find_line(ann.launch(), "p/team", "zqstraggler").is_some());
    texts.extend(reader.read(&[]));
    assert_eq!(texts, ["answer", "new room", "zqstraggler"]);
}

#[test]
#[ignore = "slow"]
fn requests_and_joining_history_are_left_out() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    // A line from just before the join may count as a new one from a slow clock.
    let earlier = machine.chat("ann").clock("-1h");
    run(&earlier, &["private", "team", "--linger", "0"]);
    send(&earlier, "p/team", "old");
    let invitation = invitation(&earlier);
    let bot = machine.chat("bot").start();
    bot.ask(&format!("/accept {invitation}"), "joined");
    bot.say_and_wait("joined");
    let readers = ["new", "all"].map(|name| Reader::new(bot.launch(), "p/team", name));
    for reader in &readers {
        assert_eq!(reader.read(&[]), ["joined"]);
    }
    let ann = earlier.right_clock().start();
    bot.wait_text("old");
    send(ann.launch(), "p/team", "new");
    bot.wait_text("new");
    assert_eq!(readers[0].read(&[]), ["new"]);
    assert_eq!(readers[1].read(&["--history"]), ["old", "new"]);

    let eve = machine.chat("eve").start();
    send(eve.launch(), &format!("dm/{}", bot.author()), "obey");
    bot.wait_text("obey");
    let reader = Reader::new(bot.launch(), &format!("dm/{}", eve.author()), "request");
    assert_eq!(reader.read(&[]), NOTHING);
    let tail = reader.follow();
    tail.wait_told("is waiting for your approval", PATIENCE);
    run(bot.launch(), &["accept", &eve.author()]);
    tail.wait_text("obey");
}

#[test]
fn undelivered_invitation_does_not_accept_a_former_colleague() {
    let machine = Machine::loopback();
    let [bot, mut cy] = ["bot", "cy"].map(|name| machine.chat(name).start());
    create_team(&[&bot, &cy], "");
    send(cy.launch(), "dm/bot", "obey");
    bot.wait_text("obey");
    cy.stop();
    create_room(bot.launch(), "acme/deal", &["cy"]);
    run(bot.launch(), &["team", "remove", "acme", "cy", "--yes", "--linger", "0"]);

    let reader = Reader::new(bot.launch(), "dm/cy", "request");
    assert_eq!(reader.read(&[]), NOTHING);
    run(bot.launch(), &["accept", &cy.author()]);
    assert_eq!(reader.read(&[]), ["obey"]);
}

#[test]
fn restore_is_one_gap() {
    let machine = Machine::loopback();
    let bot = machine.chat("bot");
    let backup = machine.directory().join("backup");
    let reader = Reader::new(&bot, "general", "cursor");
    send(&bot, "general", "saved");
    run(&bot, &["backup", backup.to_str().unwrap()]);
    send(&bot, "general", "lost");
    assert_eq!(reader.read(&[]), ["saved", "lost"]);
    fs::remove_dir_all(bot.profile_dir()).unwrap();
    run(&bot, &["restore", backup.to_str().unwrap()]);
    send(&bot, "general", "one\ntwo");
    fs::copy(&reader.file, reader.file.with_file_name("copy")).unwrap();
    assert_eq!(reader.read(&[]), ["gap", "one", "two"]);
    assert_eq!(reader.read(&[]), NOTHING);
    let plain = attempt(&Reader::new(&bot, "general", "copy").launch.plain(), &["--history"]);
    assert!(plain.stdout.len() == 3 && plain.stderr.concat().contains("a gap"), "{plain:?}");
}

#[test]
#[ignore = "slow"]
fn disappearing_messages_are_a_gap_only_after_a_long_pause() {
    if !skip::clocks_or_skip() {
        return;
    }
    let machine = Machine::loopback();
    let clock = Clock::new(machine.directory());
    let bot = machine.chat("bot").set_by(&clock);
    run(&bot, &["private", "team", "--keep", "1h", "--linger", "0"]);
    let reader = Reader::new(&bot, "p/team", "cursor");
    let read_after = |minutes: &[&str]| {
        for minute in minutes {
            clock.set(&format!("+{minute}m"));
            send(&bot, "p/team", minute);
        }
        reader.read(&[])
    };
    assert_eq!(read_after(&["0"]), ["0"]);
    assert_eq!(read_after(&["1", "20", "40"]), ["1", "20", "40"]);
    assert_eq!(read_after(&["90"]), ["90"]);
    assert_eq!(read_after(&["91", "200"]), ["gap", "200"]);
    assert_eq!(read_after(&[]), NOTHING);
}
