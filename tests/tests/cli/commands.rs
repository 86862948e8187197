//! The commands for scripts, as scripts run them.

use std::{
    collections::BTreeSet,
    fs,
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use distchat_tests::{
    Chat, Finished, Key, Launch, Machine, PATIENCE, Screen, Terminal,
    binary::workspace,
    helpers::{
        screen::{SIZE, enter, sit, stop},
        wait::ask_until,
    },
    is, is_room,
    skip::{lan_or_skip, program_or_skip},
};
use rustix::process::{Pid, Signal, kill_process_group};
use serde_json::{Value, json};

/// Exit codes; see `distchat --help`.
const USAGE: i32 = 2;
const UNCONFIRMED: i32 = 7;
const NOTHING: i32 = 8;
const DAMAGED: i32 = 9;

fn run(launch: Launch, command: &[&str]) -> Finished {
    launch.options(command).run(b"")
}

/// Returns what a successful command prints for people, without colours.
#[track_caller]
fn lines(launch: Launch, command: &[&str]) -> Vec<String> {
    let finished = run(launch.plain(), command);
    assert_eq!(finished.code, Some(0), "{command:?}: {finished:?}");
    finished.stdout
}

/// Returns what a successful command prints for programs.
#[track_caller]
fn events(launch: Launch, command: &[&str]) -> Vec<Value> {
    let finished = run(launch, command);
    assert_eq!(finished.code, Some(0), "{command:?}: {finished:?}");
    finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Returns the texts of lines such as `[2026-11-23 18:00] <ann> hello`.
fn texts(lines: &[String]) -> Vec<&str> {
    lines.iter().map(|line| line.split_once("> ").unwrap_or_else(|| panic!("{line:?}")).1).collect()
}

/// A profile whose commands do not wait for peers before they end.
fn alone(machine: &Machine) -> Launch {
    machine.chat("ann").options(["--linger", "0"])
}

#[test]
#[ignore = "slow"]
fn history_prints_a_message_sent_by_an_earlier_command() {
    let machine = Machine::loopback();
    assert!(
        lines(alone(&machine), &["send", "general", "hello", "world"]).is_empty(),
        "it says nothing if all is well"
    );
    let finished = alone(&machine).plain().options(["send", "general"]).run(b"two\nlines\n");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    let finished = alone(&machine).plain().options(["send", "general", "--lines"]).run(b"one\n\ntwo\nthree");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    let said = events(alone(&machine), &["send", "general", "--", "--bye"]);
    assert!(said.len() == 1 && is(&said[0], "said") && said[0]["text"] == "--bye", "{said:?}");

    let all = ["hello world", "two\u{240a}lines", "one", "two", "three", "--bye"];
    assert_eq!(texts(&lines(alone(&machine), &["history", "general"])), all);
    assert_eq!(texts(&lines(alone(&machine), &["history", "general", "-n", "2"])), all[4..]);
    assert_eq!(texts(&lines(alone(&machine), &["history", "general", "--since", "1h"])), all);
    assert!(lines(alone(&machine), &["history", "general", "--until", "1h"]).is_empty());
    assert_eq!(texts(&lines(alone(&machine), &["tail", "general", "-n", "3"])), all[3..]);
    let told = events(alone(&machine), &["tail", "general", "--since", "2000-01-01"]);
    assert_eq!(told.iter().map(|event| event["text"].as_str().unwrap()).collect::<Vec<_>>()[1], "two\nlines");
    assert!(told.iter().all(|event| is(event, "message") && event["room"] == "general"));
}

#[test]
fn search_prints_hits_and_exits_nonzero_without_any() {
    let machine = Machine::loopback();
    lines(alone(&machine), &["send", "general", "a whale in the kitchen"]);
    lines(alone(&machine), &["send", "rust", "no such animal"]);
    let found = lines(alone(&machine), &["search", "KITCHEN", "whal"]);
    assert!(found.len() == 1 && found[0].starts_with("general [") && found[0].ends_with("a whale in the kitchen"));
    let found = events(alone(&machine), &["search", "animal"]);
    assert_eq!(found[0]["messages"][0]["room"], "rust");
    let nothing = run(alone(&machine), &["search", "elephant"]);
    assert_eq!(nothing.code, Some(NOTHING), "{nothing:?}");
}

#[test]
#[ignore = "slow"]
fn tail_prints_messages_as_they_arrive() {
    let machine = Machine::loopback();
    lines(alone(&machine), &["send", "general", "before"]);
    let mut tail = Chat::start(machine.chat("ann").options(["tail", "general", "-n", "1", "-f"]));
    tail.wait_text("before");
    for text in ["one", "two"] {
        // The command uses the node that `tail` runs.
        lines(machine.chat("ann"), &["send", "general", text]);
        tail.wait_text(text);
    }
    lines(machine.chat("ann"), &["send", "other", "elsewhere"]);
    lines(machine.chat("ann"), &["send", "general", "three"]);
    tail.wait_text("three");
    let told: Vec<_> = tail.events().iter().map(|event| event["text"].as_str().unwrap().to_owned()).collect();
    assert_eq!(told, ["before", "one", "two", "three"]);
    tail.sigterm();
    assert_eq!(tail.wait_exit(PATIENCE).code(), Some(0));
}

#[test]
fn peers_and_rooms_are_listed() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let ann = machine.chat("ann").room("general").start();
    ann.wait_peers(1);
    // A peer's author and rooms are known only some time after the connection.
    ann.say("hello");
    ann.wait_for("Bob's receipt", PATIENCE, |event| is(event, "receipt"));
    let id = &events(machine.chat("ann"), &["id"])[0];
    assert_eq!(id["author"], ann.author().as_str());
    assert!(id["process"].is_u64() && id["directory"].as_str().unwrap().ends_with("ann"), "{id}");
    let peers = events(machine.chat("ann"), &["peers"]);
    assert_eq!(peers[0]["peers"][0]["author"], bob.author().as_str(), "{peers:?}");
    let room = |name: &str| {
        let rooms = events(machine.chat("ann"), &["rooms"]).remove(0);
        rooms["rooms"].as_array().unwrap().iter().find(|room| room["room"] == name).cloned()
    };
    assert_eq!(room("general").unwrap()["peers"], 1);
    // The list also has a room that is not open, and one that only peers are in. They do not tell its name.
    lines(machine.chat("ann"), &["send", "rust", "hello"]);
    ann.send("/join rust");
    ann.send("/leave");
    ann.wait_for("its leaving", PATIENCE, |event| is_room(event, "rust", "left"));
    assert_eq!(room("rust").unwrap()["state"], "closed");
    bob.send("/join secret");
    bob.wait_for("a room of his own", PATIENCE, |event| is_room(event, "secret", "open"));
    let until = Instant::now() + PATIENCE;
    while Instant::now() < until {
        let rooms = events(machine.chat("ann"), &["rooms"]).remove(0);
        if rooms["rooms"].as_array().unwrap().iter().any(|room| room["room"].is_null() && room["peers"] == 1) {
            assert!(!rooms.to_string().contains("secret"));
            return;
        }
    }
    panic!("bob's other room is not seen");
}

#[test]
#[ignore = "slow"]
fn peers_are_listed_with_name_and_rooms_without_a_running_node() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    bob.say("hello");
    let mut ann = machine.chat("ann").room("general").start();
    ann.wait_text("hello");
    ann.stop();
    let wait_for_bob = |launch: &dyn Fn() -> Launch| {
        let until = Instant::now() + PATIENCE;
        loop {
            let peers = lines(launch(), &["peers"]).join("\n");
            if peers.starts_with("bob (") && peers.contains(", in general") {
                break;
            }
            // On a busy computer, they may not meet while the command waits.
            assert!(Instant::now() < until, "{peers}");
        }
    };
    wait_for_bob(&|| machine.chat("ann").room("general"));
    // The command enters no room that the user is not in.
    let assert_peers_are_anonymous = || {
        let peers = events(machine.chat("ann"), &["peers"]);
        assert!(peers[0]["peers"].as_array().unwrap().iter().all(|peer| peer["author"].is_null()), "{peers:?}");
    };
    assert_peers_are_anonymous();
    let mut chat = sit(machine.chat("ann").room("general"), SIZE);
    stop(&mut chat);
    wait_for_bob(&|| machine.chat("ann"));
    let mut chat = sit(machine.chat("ann"), SIZE);
    enter(&chat, "/leave");
    chat.wait_text("no room is open");
    stop(&mut chat);
    assert_peers_are_anonymous();
    let rooms = lines(alone(&machine), &["rooms"]);
    assert!(rooms.len() == 1 && rooms[0].starts_with("general: "), "it has opened others for good: {rooms:?}");
}

#[test]
fn a_room_is_left_when_nobody_follows_it_any_more() {
    let machine = Machine::loopback();
    let service = machine.chat("ann").room("general").options(["daemon"]).start();
    let mut tail = Chat::start(machine.chat("ann").options(["tail", "typo", "-f"]));
    service.wait_for("the room", PATIENCE, |event| is_room(event, "typo", "open"));
    tail.sigterm();
    assert_eq!(tail.wait_exit(PATIENCE).code(), Some(0));
    service.wait_for("its end", PATIENCE, |event| is_room(event, "typo", "left"));
}

/// Writes a room with messages of two authors to a file, and returns the file's path.
fn export_room(machine: &Machine, name: &str) -> PathBuf {
    for nick in ["ann", "bob"] {
        let input: String = (0..200).map(|number| format!("{nick} {number}\n")).collect();
        let options = ["--linger", "0", "send", "general", "--lines"];
        let finished = machine.chat(nick).plain().options(options).run(input.as_bytes());
        assert_eq!(finished.code, Some(0), "{finished:?}");
    }
    let file = machine.directory().join(name);
    lines(alone(machine), &["export", "general", "-o", file.to_str().unwrap()]);
    file
}

#[track_caller]
fn imported(launch: Launch, files: &[&Path]) -> (Option<i32>, Vec<Value>) {
    let finished = launch.options(["import"]).options(files).run(b"");
    (finished.code, finished.stdout.iter().map(|line| serde_json::from_str(line).unwrap()).collect())
}

#[test]
fn export_writes_through_a_link_and_into_a_pipe() {
    let machine = Machine::loopback();
    let file = export_room(&machine, "general.room");
    let bundle = fs::read(&file).unwrap();
    let [link, pipe] = ["link", "pipe"].map(|name| machine.directory().join(name));

    fs::remove_file(&file).unwrap();
    std::os::unix::fs::symlink("general.room", &link).unwrap();
    // The link first leads nowhere, and then to a stale file.
    for _ in 0..2 {
        lines(alone(&machine), &["export", "general", "-o", link.to_str().unwrap()]);
        assert!(link.is_symlink());
        assert_eq!(fs::read(&file).unwrap(), bundle);
        fs::write(&file, "stale").unwrap();
    }

    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().unwrap().success());
    let source = pipe.clone();
    let reader = std::thread::spawn(move || fs::read(source).unwrap());
    lines(alone(&machine), &["export", "general", "-o", pipe.to_str().unwrap()]);
    assert!(!pipe.is_file());
    assert_eq!(reader.join().unwrap(), bundle);
}

#[test]
fn export_and_import_carry_a_room() {
    let machine = Machine::loopback();
    let file = export_room(&machine, "general.room");
    let fingerprint = |launch: Launch| {
        let judged = events(launch, &["verify"]);
        judged.iter().find(|event| event["room"] == "general").unwrap()["fingerprint"].clone()
    };
    // Import into the profile of a user who has never been connected to anybody, while her chat is running. Then import
    // the same file again.
    let carol = machine.chat("carol").options(["--connect", "/ip4/127.0.0.1/tcp/1"]).room("other").start();
    let (code, told) = imported(machine.chat("carol"), &[&file]);
    assert_eq!((code, &told[0]["rooms"][0]["new"]), (Some(0), &json!(200 + 1)), "{told:?}");
    let (code, told) = imported(machine.chat("carol"), &[&file, &file]);
    assert_eq!((code, &told[1]["rooms"][0]["known"]), (Some(0), &json!(200 + 1)), "{told:?}");
    assert_eq!(fingerprint(alone(&machine)), fingerprint(machine.chat("carol")));
    carol.send("/join general");
    carol.wait_for("the room", PATIENCE, |event| is_room(event, "general", "open"));
    let texts: Vec<String> = carol.history().into_iter().map(|message| message.text).collect();
    assert!(texts.contains(&"ann 0".to_owned()) && texts.contains(&"ann 199".to_owned()));

    // A room that does not exist, and a file that is not a bundle.
    let finished = run(alone(&machine).plain(), &["export", "nowhere", "-o", "/dev/null"]);
    assert_eq!(finished.code, Some(NOTHING), "{finished:?}");
    let finished = run(alone(&machine).plain(), &["import", "Cargo.toml"]);
    assert_eq!(finished.code, Some(USAGE), "{finished:?}");
}

#[test]
fn imported_messages_are_searchable_at_once() {
    let machine = Machine::loopback();
    let file = export_room(&machine, "general.room");
    // No node has run for long enough to index it.
    let carol = || machine.chat("carol").options(["--linger", "0"]);
    assert_eq!(imported(carol(), &[&file]).0, Some(0));
    let found = lines(carol(), &["search", "ann", "123"]);
    assert!(found.len() == 1 && found[0].ends_with("ann 123"), "{found:?}");
}

#[test]
#[ignore = "slow"]
fn tampered_export_imports_only_valid_messages() {
    let machine = Machine::loopback();
    let file = export_room(&machine, "general.room");
    let whole = fs::read(&file).unwrap();
    // Change the text of a message.
    let at = whole.windows(7).position(|bytes| bytes == b"ann 100").unwrap();
    let mut forged = whole.clone();
    forged[at..at + 7].copy_from_slice(b"ann 666");
    let cut = &whole[..whole.len() / 2];
    for (name, bytes) in [("forged", &forged[..]), ("cut", cut)] {
        let path = machine.directory().join(name);
        fs::write(&path, bytes).unwrap();
        let (code, told) = imported(machine.chat(name), &[&path]);
        assert_eq!(code, Some(DAMAGED), "{name}: {told:?}");
        let room = &told[0]["rooms"][0];
        let count = |kind: &str| room[kind].as_u64().unwrap();
        let all = ["new", "known", "unvouched", "foreign", "malformed"].map(count).into_iter().sum::<u64>();
        assert_eq!(told[0]["messages"], all, "{name}: {told:?}");
        let history = lines(machine.chat(name).options(["--linger", "0"]), &["history", "general", "-n", "500"]);
        let said = texts(&history).join(" ");
        assert!(said.contains("ann 199") && !said.contains("666"), "{name}: {said}");
        // The whole file adds what was missing.
        let (code, told) = imported(machine.chat(name), &[&file]);
        assert_eq!(code, Some(0), "{name}: {told:?}");
        let said = texts(&lines(machine.chat(name), &["history", "general", "-n", "500"])).join(" ");
        assert!((0..200).all(|number| said.contains(&format!("ann {number}"))), "{name}");
    }
}

#[test]
fn verify_detects_a_tampered_history() {
    let machine = Machine::loopback();
    export_room(&machine, "general.room");
    let judged = events(alone(&machine), &["verify"]);
    let room = judged.iter().find(|event| event["room"] == "general").unwrap();
    assert!(room["messages"] == room["fine"] && room["problems"] == json!([]), "{room}");
    let history = alone(&machine).profile_dir().join("history.sqlite3");
    let bytes = fs::read(&history).unwrap();
    let at = bytes.windows(7).position(|bytes| bytes == b"ann 100").unwrap();
    let mut changed = bytes;
    changed[at..at + 7].copy_from_slice(b"ann 666");
    fs::write(&history, changed).unwrap();
    let finished = run(alone(&machine), &["verify"]);
    assert_eq!(finished.code, Some(DAMAGED), "{finished:?}");
    let told = finished.stdout.join("\n");
    assert!(told.contains("\"changed\""), "{told}");
    let finished = run(alone(&machine).plain(), &["verify"]);
    assert!(finished.stderr.iter().any(|line| line.contains("its bytes were changed")), "{finished:?}");
}

#[test]
fn exit_code_reflects_the_outcome() {
    let machine = Machine::loopback();
    for (command, code, word) in [
        (&["send", "a/b", "x"][..], NOTHING, "slash"),
        (&["send"], USAGE, "ROOM"),
        (&["send", "general", "x", "--lines"], USAGE, "--lines"),
        (&["send", "general", ""], USAGE, "empty"),
        (&["send", "general", "x", "--timeout", "soon"], USAGE, "seconds"),
        (&["send", "general", "x", "--wait", "1", "--timeout", "0.1"], UNCONFIRMED, "0 of 1 other members"),
        (&["send", "--room", "general", "dinner", "is", "ready"], USAGE, "distchat send general"),
        (&["tail", "general", "--since", "soon"], USAGE, "10m"),
        (&["search"], USAGE, "WORDS"),
        (&["search", "?!"], USAGE, "no word"),
        (&["search", "elephant"], NOTHING, "nothing was found"),
        (&["completions", "tcl"], USAGE, "zsh"),
        (&["man", "woman"], USAGE, "woman"),
        (&["dance"], USAGE, "dance"),
    ] {
        let finished = run(alone(&machine).plain(), command);
        assert_eq!(finished.code, Some(code), "{command:?}: {finished:?}");
        assert!(finished.stderr.iter().any(|line| line.contains(word)), "{command:?}: {finished:?}");
    }
    // A text that is too long is refused completely, and none of it is said.
    let text = "x".repeat(100_000);
    let finished = alone(&machine).plain().options(["send", "general"]).run(text.as_bytes());
    assert_eq!(finished.code, Some(USAGE), "{finished:?}");
    assert_eq!(texts(&lines(alone(&machine), &["tail", "general"])), ["x"], "the unconfirmed one is there");
}

/// How many senders are killed before the peers that have their messages are killed as well.
const BATCH: usize = 50;

/// Kills `times` senders, each once it reports that two peers have its message on disk, and deletes their profiles.
/// Then checks that the peers have every message on disk.
fn kill_senders(times: usize) {
    let machine = Machine::loopback();
    let mut keepers = ["bob", "carol"].map(|name| machine.chat(name).room("general").start());
    let mut wanted = BTreeSet::new();
    while wanted.len() < times {
        let dial: Vec<String> = keepers.iter().flat_map(|keeper| ["--connect".to_owned(), address(keeper)]).collect();
        for _ in 0..BATCH.min(times - wanted.len()) {
            let text = format!("number {}", wanted.len());
            // Each sender is a new author, whose key and history are deleted with it.
            let ann = machine.chat(&format!("ann{}", wanted.len())).options(&dial);
            let directory = ann.profile_dir();
            let mut ann = Chat::start(ann.options(["send", "general", &text, "--wait", "2", "--timeout", "60"]));
            let told = ann.wait_for("that two have it on disk", PATIENCE, |event| is(event, "on_disks"));
            ann.kill9();
            fs::remove_dir_all(directory).unwrap();
            assert!(told["on"].as_array().unwrap().len() >= 2, "{told}");
            wanted.insert(text);
        }
        // A peer that was killed and then started alone has only what is on its own disk.
        for keeper in &mut keepers {
            keeper.kill9();
        }
        for keeper in &mut keepers {
            keeper.restart();
            let history = keeper.ask(&format!("/history {times}"), "history");
            let held = history["messages"].as_array().unwrap().iter().map(|message| message["text"].as_str().unwrap());
            let held: BTreeSet<String> = held.map(str::to_owned).collect();
            assert_eq!(held, wanted);
            keeper.kill9();
        }
        for keeper in &mut keepers {
            keeper.restart();
        }
    }
}

fn address(chat: &Chat) -> String {
    chat.ready("listen")[0].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "slow"]
fn message_confirmed_by_two_peers_outlives_its_sender() {
    kill_senders(30);
}

/// The long form of [`message_confirmed_by_two_peers_outlives_its_sender`], which takes some minutes.
#[cfg(feature = "full")]
#[test]
#[ignore = "takes minutes"]
fn message_confirmed_by_two_peers_outlives_its_sender_a_thousand_times() {
    kill_senders(1000);
}

#[test]
#[ignore = "slow"]
fn commands_work_between_the_hosts_of_a_lan() {
    let Some(lan) = lan_or_skip(3) else { return };
    let service = |host| lan.host(host).chat(&format!("host{host}"));
    let mut services: Vec<Chat> =
        (0..3).map(|host| service(host).options(["daemon", "--room", "general"]).start()).collect();
    // The hosts were given no addresses. They find each other.
    let finished = service(0).plain().options(["send", "general", "over there", "--wait", "2"]).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    services[0].kill9();
    fs::remove_dir_all(service(0).profile_dir()).unwrap();
    for (host, other) in [(1, 2), (2, 1)] {
        assert_eq!(texts(&lines(service(host), &["tail", "general"])), ["over there"]);
        let author = &events(service(other), &["id"])[0]["author"];
        // Both got the message from the first host, so they may not have met yet.
        let until = Instant::now() + PATIENCE;
        let met = |peers: &[Value]| peers[0]["peers"].as_array().unwrap().iter().any(|peer| peer["author"] == *author);
        while !met(&events(service(host), &["peers"])) {
            assert!(Instant::now() < until, "{host} and {other} do not meet");
        }
    }
    // Without a service, each command runs a node of its own, and waits until a peer has taken what it says.
    services[1].stop();
    lines(service(1), &["send", "general", "from a node of a moment"]);
    assert_eq!(texts(&lines(service(2), &["tail", "general", "-n", "1"])), ["from a node of a moment"]);
}

/// Returns the code block of `docs/reference/commands.md` that begins with this line.
fn manual_block(first: &str) -> String {
    let manual = fs::read_to_string(workspace().join("docs/reference/commands.md")).unwrap();
    let blocks = manual.split("\n```").filter_map(|block| block.split_once('\n'));
    let text = blocks.map(|(_language, text)| text).find(|text| text.starts_with(first));
    text.unwrap_or_else(|| panic!("no {first:?}")).to_owned()
}

#[test]
fn the_bot_of_the_manual_answers() {
    let machine = Machine::loopback();
    let script = manual_block("#!/bin/sh");
    assert!(script.lines().filter(|line| !line.is_empty()).count() <= 5, "{script}");
    let bob = machine.chat("bob").room("general").start();
    let bot = machine.chat("bot");
    let path = machine.directory().join("bot");
    fs::write(&path, &script).unwrap();
    let mut running = ProcessGroup(bot.shell("sh").arg(&path).process_group(0).spawn().unwrap());
    bob.wait_peers(1);
    let is_answer = |event: &Value| is(event, "message") && event["own"] == false;
    let until = Instant::now() + PATIENCE;
    let answer = loop {
        // The bot does not answer messages that are older than its start, so ask again and again.
        bob.say_and_wait("!date");
        bob.pause(bob.mark(), Duration::from_secs(1));
        if let Some(answer) = bob.events().into_iter().find(|event| is_answer(event)) {
            break answer;
        }
        assert!(Instant::now() < until, "no answer");
    };
    assert!(answer["text"].as_str().unwrap().contains("20"), "{answer}");
    // The bot's name is a message of its own, which may arrive after the answer.
    ask_until(&bob, "/history 100000", "history", |history| {
        let messages = history["messages"].as_array().unwrap();
        messages.iter().any(|message| message["id"] == answer["id"] && message["nick"] == "bot")
    });

    // Now the bot is listening, so it answers a single question.
    let mark = bob.mark();
    bob.say("!date");
    bob.wait_from(mark, "another answer", PATIENCE, is_answer);
    assert!(running.0.try_wait().unwrap().is_none(), "it goes on");
}

/// A process and everything that it has started. Dropping it kills them all.
struct ProcessGroup(std::process::Child);

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        kill_process_group(Pid::from_child(&self.0), Signal::KILL).unwrap();
        self.0.wait().unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn progress_shows_only_on_a_terminal() {
    let machine = Machine::loopback();
    let typed: String = (0..300).map(|n| format!("line {n}\n")).collect();
    let said = alone(&machine).options(["send", "general", "--lines"]).run(typed.as_bytes());
    assert_eq!(said.code, Some(0), "{said:?}");
    let bundle = machine.directory().join("general.bundle");
    let path = bundle.to_str().unwrap();
    for command in [&["export", "general", "-o", path][..], &["import", path], &["verify"]] {
        let mut terminal = Terminal::start(alone(&machine).options(command), (100, 10));
        assert_eq!(terminal.wait_exit(), Some(0), "{command:?}: {}", terminal.screen());
        let bar = " of ";
        assert!(String::from_utf8_lossy(&terminal.raw()).contains(bar), "{command:?} shows no bar");
        assert!(!terminal.screen().contains(bar), "{command:?} leaves its bar behind: {}", terminal.screen());
        let piped = run(alone(&machine), command);
        assert!(!piped.stderr.iter().any(|line| line.contains(bar)), "{piped:?}");
    }
}

/// Starts an interactive shell with the completions that the program generates for it.
fn shell_with_completions(name: &str, prepare: &[&str]) -> Terminal {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let mut command = launch.shell(name);
    command.args(if name == "zsh" { &["-f", "-i"][..] } else { &["--norc", "--noprofile", "-i"] });
    let shell = Terminal::run(launch, command, (100, 40));
    for line in prepare {
        enter(&shell, line);
    }
    enter(&shell, "PS1='re''ady '; clear");
    shell.wait("a prompt", |screen| is_typed(screen, "ready "));
    shell
}

/// Returns whether the cursor's row contains exactly this text, and the cursor is at its end or one blank further.
fn is_typed(screen: &Screen, text: &str) -> bool {
    let (column, row) = screen.cursor();
    let length = text.trim_end().chars().count();
    screen.row(row).trim_end() == text.trim_end() && (length..=length + 1).contains(&usize::from(column))
}

/// Types `begun`, presses Tab, and waits until it has become `whole`.
#[track_caller]
fn completes(shell: &Terminal, begun: &str, whole: &str) {
    shell.type_text(begun);
    shell.key(Key::Tab);
    shell.wait(whole, |screen| is_typed(screen, &format!("ready {whole}")));
    shell.key(Key::Ctrl('u'));
    shell.wait("a prompt", |screen| is_typed(screen, "ready "));
}

#[test]
fn bash_completes_commands_and_options() {
    let shell = shell_with_completions("bash", &["eval \"$(distchat completions bash)\""]);
    completes(&shell, "distchat sen", "distchat send");
    completes(&shell, "distchat send general --wa", "distchat send general --wait");
}

#[test]
fn zsh_completes_commands_and_options() {
    if !program_or_skip("zsh", "zsh") {
        return;
    }
    let shell =
        shell_with_completions("zsh", &["autoload -U compinit; compinit -u -D", "source <(distchat completions zsh)"]);
    completes(&shell, "distchat sen", "distchat send");
    completes(&shell, "distchat send --wa", "distchat send --wait=");
}

#[test]
fn there_is_a_manual_page_of_everything() {
    let machine = Machine::loopback();
    let page = lines(alone(&machine), &["man"]).join("\n");
    assert!(page.contains(".TH distchat 1") && page.contains("Exit codes"), "{page}");
    let page = lines(alone(&machine), &["man", "send"]).join("\n");
    assert!(page.contains("\\-\\-wait") && page.contains("on this computer"), "{page}");
}
