//! What people and their scripts do without reading the manual.

use std::{fs, process::Stdio};

use distchat_tests::{
    Chat, Finished, Launch, Machine, PATIENCE,
    helpers::{command, screen},
    is,
};

const USAGE: Option<i32> = Some(2);
const NOTHING: Option<i32> = Some(8);

fn alone(machine: &Machine) -> Launch {
    machine.chat("ann").plain().options(["--linger", "0"])
}

fn run(machine: &Machine, command: &[&str], input: &[u8]) -> Finished {
    alone(machine).options(command).run(input)
}

fn says(finished: &Finished, text: &str) -> bool {
    finished.stderr.iter().any(|line| line.contains(text))
}

/// Returns the texts that a command prints.
fn texts(machine: &Machine, command: &[&str]) -> Vec<String> {
    run(machine, command, b"").stdout.iter().map(|line| line.split_once("> ").unwrap().1.to_owned()).collect()
}

/// Runs a shell's command line in the machine's home, and returns its exit code and stderr.
fn shell(machine: &Machine, line: &str) -> (Option<i32>, String) {
    let mut shell = alone(machine).shell("sh");
    let output =
        shell.args(["-c", &format!("mkdir -p ~/work; cd ~/work; {line}")]).stdin(Stdio::null()).output().unwrap();
    (output.status.code(), String::from_utf8(output.stderr).unwrap())
}

#[test]
fn utf16_and_byte_order_marks_are_stored_as_clean_text() {
    let machine = Machine::loopback();
    let utf16: Vec<u8> = "\u{feff}東京\r\nb\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
    run(&machine, &["send", "r", "--lines"], &utf16);
    run(&machine, &["--room", "r"], "\u{feff}c\rd\r".as_bytes());
    run(&machine, &["send", "r"], "\u{feff}e\r\n".as_bytes());
    let printed = machine.chat("ann").options(["history", "r"]).run(b"").stdout;
    let stored = printed.iter().map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap()["text"].clone());
    assert_eq!(stored.collect::<Vec<_>>(), ["東京", "b", "c", "d", "e"]);
}

#[test]
fn undecodable_line_is_named_and_the_rest_is_sent() {
    let machine = Machine::loopback();
    for (room, command) in [("a", &["send", "a", "--lines"][..]), ("b", &["--room", "b"])] {
        let finished = run(&machine, command, b"one\nGr\xfc\xdfe\nthree\n");
        assert_eq!(finished.code, USAGE, "{finished:?}");
        assert!(says(&finished, "line 2 was not sent: it is not valid UTF-8"), "{finished:?}");
        assert_eq!(texts(&machine, &["history", room]), ["one", "three"]);
    }
}

#[test]
fn undecodable_stdin_is_refused_whole() {
    let machine = Machine::loopback();
    run(&machine, &["send", "r"], b"before\n");
    for command in [["send", "r"], ["accept", "-"]] {
        let finished = run(&machine, &command, b"one\nGr\xfc\xdfe\n");
        assert_eq!(finished.code, USAGE, "{finished:?}");
        assert!(says(&finished, "it is not valid UTF-8"), "{finished:?}");
    }
    assert_eq!(texts(&machine, &["history", "r"]), ["before"]);
}

#[test]
fn long_line_is_named_and_the_rest_is_sent() {
    let machine = Machine::loopback();
    let input = format!("one\n{}\nthree\n", "x".repeat(70_000));
    for (room, command) in [("a", &["send", "a", "--lines"][..]), ("b", &["--room", "b"])] {
        let finished = run(&machine, command, input.as_bytes());
        assert!(finished.code == USAGE && says(&finished, "line 2 was not sent"), "{finished:?}");
        assert!(!says(&finished, "--lines"), "{finished:?}");
        assert_eq!(texts(&machine, &["history", room]), ["one", "three"]);
    }
}

#[test]
#[ignore = "slow"]
fn endless_input_is_refused_at_its_limit() {
    let machine = Machine::loopback();
    for (line, limit) in [
        ("distchat send r </dev/zero", "16384"),
        ("distchat send r --lines --linger 0 </dev/zero", "268435456"),
        ("distchat import /dev/zero", "64 MiB"),
    ] {
        let (code, stderr) = shell(&machine, line);
        assert!(code == USAGE && stderr.contains(limit), "{line}: {code:?} {stderr}");
    }
}

#[test]
fn tilde_is_the_home_directory_unless_the_profile_is_in_a_folder_of_that_name() {
    let machine = Machine::loopback();
    let (code, stderr) = shell(&machine, "distchat id --data-dir '~/chat' && test -f ~/chat/ann/key -a ! -e ./~");
    assert_eq!((code, &*stderr), (Some(0), ""));
    shell(&machine, "distchat send r before --linger 0 --data-dir ./~/old");
    let (code, stderr) = shell(&machine, "distchat history r --data-dir '~/old' | grep before");
    assert!(code == Some(0) && stderr.contains("a folder named `~`"), "{stderr}");
}

#[test]
fn config_errors_name_file_line_and_cause() {
    let machine = Machine::loopback();
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("config.toml");
    for (line, cause) in
        [("nick = \"\"", "32"), ("nick\u{a0}= \"a\"", "no-break space"), ("nick = “a”", "quotation mark")]
    {
        fs::write(&file, format!("linger = 0\n{line}\n")).unwrap();
        let finished = run(&machine, &["id", "--config", file.to_str().unwrap()], b"");
        assert!(
            finished.code == USAGE && says(&finished, "config.toml, line 2") && says(&finished, cause),
            "{finished:?}"
        );
    }
}

#[test]
fn tail_ends_when_its_reader_does() {
    let machine = Machine::loopback();
    run(&machine, &["send", "r", "hello"], b"");
    // macOS has no `timeout`.
    let line = "(perl -e 'alarm 60; exec @ARGV or die' distchat tail r -f; echo \"tail: $?\" >&2) | head -1";
    let (code, stderr) = shell(&machine, line);
    assert!(code == Some(0) && stderr.contains("tail: 0"), "{stderr}");
}

#[test]
#[ignore = "slow"]
fn surprises_are_pointed_out() {
    let machine = Machine::loopback();
    assert!(says(&run(&machine, &["send", "r", "first"], b""), "r is a new room, which anybody on the network"));
    assert_eq!(run(&machine, &["send", "r", "second"], b"").stderr, [""; 0]);
    run(&machine, &["send", "r", "-"], b"piped\n");
    assert!(says(&run(&machine, &["send", "r", "--nick", "CI", "a"], b""), "you still appear as"));
    run(&machine, &["send", "r", "-", "--lines"], b"b\n");
    assert_eq!(texts(&machine, &["history", "r", "--since", "1d"]), ["first", "second", "piped", "a", "b"]);
    run(&machine, &["send", "r", "--lines"], "x\n".repeat(45).as_bytes());
    assert!(!says(&run(&machine, &["history", "r"], b""), "only the newest"));
    run(&machine, &["send", "r", "51st"], b"");
    let cut = run(&machine, &["history", "r"], b"");
    assert!(cut.stdout.len() == 50 && says(&cut, "only the newest 50"), "{cut:?}");
}

#[test]
fn user_who_is_alone_learns_where_the_others_are() {
    let machine = Machine::loopback();
    let _bob = machine.chat("bob").room("whales").room("secret-plan").start();
    let ann = machine.chat("ann").room("#whales").plain().start();
    ann.wait_told("others are in whales (1):", PATIENCE);
    let typo = machine.chat("ann").plain().options(["send", "whlaes", "hi"]).run(b"");
    assert!(says(&typo, "nobody else is in it; others are in whales (1)"), "{typo:?}");
}

#[test]
fn people_get_counts_of_lines_and_programs_of_all_messages() {
    let machine = Machine::loopback();
    let chat = run(&machine, &["--room", "r"], b"a\n/nick bo\nb\n/topic t\n/me c\n/rooms\n/who\n");
    assert_eq!(chat.stdout.iter().filter(|line| line.contains(" 3 messages")).count(), 2, "{chat:?}");
    assert!(run(&machine, &["rooms"], b"").stdout[0].starts_with("r: 3 messages"));
    assert!(run(&machine, &["rooms", "--json"], b"").stdout[0].contains(r#""messages":6"#));
}

#[test]
fn json_has_reactions_topics_and_names_on_request() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").options(["--all-events"]).start();
    let bob = machine.chat("bob").start();
    let tail = Chat::start(machine.chat("bob").options(["tail", "lobby", "-f", "--all-events"]));
    ann.say_and_wait("hello");
    bob.wait_text("hello");
    tail.wait_text("hello");
    for (line, kind, field, value) in [
        ("/react :+1:", "reaction", "emoji", "👍"),
        ("/topic whales", "topic", "text", "whales"),
        ("/nick rob", "nick", "nick", "rob"),
    ] {
        bob.send(line);
        for reader in [&ann, &tail] {
            reader.wait_for(kind, PATIENCE, |event| is(event, kind) && event[field] == value);
        }
        assert!(!bob.events().iter().any(|event| is(event, kind)));
    }
}

#[test]
fn search_takes_phrases_and_filters() {
    let machine = Machine::loopback();
    run(&machine, &["send", "a", "--lines"], "red apple\napple red\n我们在北京\n".as_bytes());
    run(&machine, &["send", "b", "red apple pie"], b"");
    assert_eq!(texts(&machine, &["search", "北京"]), ["我们在北京"]);
    assert_eq!(texts(&machine, &["search", "\"red apple\""]), ["red apple", "red apple pie"]);
    assert_eq!(
        texts(&machine, &["search", "apple", "--room", "b", "--from", "Ann", "--since", "1w"]),
        ["red apple pie"]
    );
    let author_line = run(&machine, &["id"], b"").stdout.remove(0);
    let author = author_line.split_whitespace().nth(1).unwrap();
    assert_eq!(texts(&machine, &["search", "--from", &author[..6]]).len(), 4);
    assert_eq!(run(&machine, &["search", "--until", "yesterday"], b"").code, NOTHING);
    let mistyped = run(&machine, &["search", "apple", "--room", "a", "--room", "bb"], b"");
    assert_eq!(mistyped.code, NOTHING);
    assert!(mistyped.stderr.concat().contains("has no room bb"), "{mistyped:?}");
}

#[test]
#[ignore = "slow"]
fn forget_asks_deletes_one_room_and_frees_its_space() {
    let machine = Machine::loopback();
    run(&machine, &["send", "kept", "a whale"], b"");
    run(&machine, &["send", "gone", "--lines"], format!("whale {}\n", "secret ".repeat(2000)).repeat(100).as_bytes());
    assert_eq!(texts(&machine, &["search", "whale", "-n", "999"]).len(), 101);
    assert_eq!(run(&machine, &["forget", "gone"], b"").code, USAGE);
    // The room is open in another program.
    let mut chat = machine.chat("ann").room("gone").start();
    chat.fingerprint();
    assert_eq!(run(&machine, &["forget", "gone"], b"y\n").code, Some(0));
    chat.wait_for("the end of the room", PATIENCE, |event| is(event, "room") && event["state"] == "left");
    let history = fs::read(alone(&machine).profile_dir().join("history.sqlite3")).unwrap();
    assert!(history.len() < 500_000 && !history.windows(6).any(|bytes| bytes == b"secret"));
    run(&machine, &["send", "next", "no whale"], b"");
    chat.stop();
    assert_eq!(texts(&machine, &["search", "whale"]), ["a whale", "no whale"]);
    assert_eq!(run(&machine, &["verify"], b"").code, Some(0));
    assert_eq!(run(&machine, &["forget", "gone", "--yes"], b"").code, NOTHING);
}

#[test]
fn help_is_a_command() {
    let machine = Machine::loopback();
    let finished = run(&machine, &["help", "send"], b"");
    assert!(finished.code == Some(0) && finished.stdout.iter().any(|line| line.contains("--wait")), "{finished:?}");
}

#[test]
fn leave_with_a_name_leaves_that_room_and_keeps_the_current_one() {
    let ann = Machine::loopback().chat("ann").room("general").room("rust").start();
    ann.send("/leave rust");
    ann.wait_for("rust to be left", PATIENCE, |event| distchat_tests::is_room(event, "rust", "left"));
    let rooms = ann.ask("/rooms", "rooms");
    assert_eq!(rooms["rooms"].as_array().unwrap().len(), 1);
    assert_eq!(rooms["rooms"][0]["room"], "general");
    ann.say_and_wait("still here");
}

#[test]
fn line_mode_notes_a_new_name_and_a_new_topic() {
    let machine = Machine::loopback();
    let ann = Chat::start(machine.chat("ann").plain().room("general"));
    let bob = machine.chat("bob").room("general").start();
    bob.wait_peers(1);
    let hello = bob.say_and_wait("hello");
    // Ann notes a new name only if she knows the old one, which may arrive after the text. Her receipt covers both.
    bob.wait_for("ann's receipt", PATIENCE, |event| is(event, "receipt") && event["through"] == hello.id.as_str());
    ann.wait_for("bob's text", PATIENCE, |line| line.as_str().is_some_and(|line| line.ends_with("hello")));
    bob.send("/nick robert");
    ann.wait_told("is now robert", PATIENCE);
    bob.send("/topic lunch");
    let told = ann.wait_told("set the topic: lunch", PATIENCE);
    assert!(told.contains("general: robert"), "{told}");
}

#[test]
fn nick_of_a_command_renames_nobody() {
    let ann = Machine::loopback().chat("default").options(["--linger", "0"]);
    let nick_of_post =
        |nick: &str| command::run(&ann, &["send", "general", "hello", "--nick", nick])[0]["nick"].clone();
    assert_eq!(nick_of_post("ann"), "ann", "a profile without a name takes it");
    assert_eq!(nick_of_post("cron"), "ann");
    let chat = ann.clone().room("general").start();
    assert_eq!(nick_of_post("cron"), "ann");
    assert_eq!(chat.say_and_wait("still me").nick, "ann");
}

#[test]
fn nick_of_a_pipe_renames_no_person() {
    let machine = Machine::loopback();
    let ann = alone(&machine).room("general");
    let mut window = screen::sit(ann.clone().nick("Ann"), screen::WIDE);
    screen::enter(&window, "by hand");
    screen::wait_posted(&window, "by hand");
    screen::stop(&mut window);

    let piped = ann.nick("cron").run(b"by a job\n");
    assert!(piped.code == Some(0) && says(&piped, "you still appear as Ann"), "{piped:?}");
    let history = command::run(&machine.chat("ann"), &["history", "general", "--linger", "0"]);
    let nicks: Vec<_> = history.iter().map(|message| &message["nick"]).collect();
    assert_eq!(nicks, ["Ann", "Ann"]);
}

#[test]
fn search_fails_if_it_prints_less_than_was_asked_for() {
    let machine = Machine::loopback();
    let many = format!("rare\n{}", "frequent\n".repeat(1_001));
    assert_eq!(run(&machine, &["send", "r", "--lines"], many.as_bytes()).code, Some(0));
    assert_eq!(run(&machine, &["search", "rare", "-n", "2000"], b"").code, Some(0));
    let cut = run(&machine, &["search", "frequent", "-n", "2000"], b"");
    assert!(cut.code == USAGE && says(&cut, "only the newest 1000"), "{:?}", cut.stderr);
}
