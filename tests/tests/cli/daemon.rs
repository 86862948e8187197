//! One node for all programs of a profile.

use std::{
    fs,
    io::{BufRead, BufReader, Write},
    os::unix::{fs::PermissionsExt, net::UnixListener},
    thread,
    time::Instant,
};

use distchat_tests::{
    Chat, Key, Launch, Machine, PATIENCE, Terminal, gauge,
    helpers::{
        screen::{SIZE, enter, wait_typed},
        socket::{LEVEL, RawSocket},
    },
    is, is_room,
};
use serde_json::{Value, json};

const IN_USE: i32 = 3;

/// Starts a service for this profile.
fn daemon(launch: Launch) -> Chat {
    let chat = launch.room("general").options(["daemon"]).start();
    chat.wait_for("its room", PATIENCE, |event| is(event, "room"));
    chat
}

/// Starts Ann's chat on a terminal.
fn sit(machine: &Machine) -> Terminal {
    sit_as(machine.chat("ann").room("general"))
}

fn sit_as(launch: Launch) -> Terminal {
    let terminal = Terminal::start(launch, SIZE);
    terminal.wait("the room", |screen| screen.row(0).contains("general") && !screen.contains("…"));
    terminal
}

#[track_caller]
fn send(machine: &Machine, text: &str) {
    let finished = machine.chat("ann").options(["send", "general", text]).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
}

/// Returns the field `text` of a line of JSON.
fn text_of(line: &str) -> Value {
    let event: Value = serde_json::from_str(line).unwrap();
    event["text"].clone()
}

/// Returns the process that runs the profile's node, or `None` if it is the asking process itself.
fn host(machine: &Machine) -> Option<u64> {
    let finished = machine.chat("ann").options(["id"]).run(b"");
    let id: Value = serde_json::from_str(&finished.stdout[0]).unwrap();
    id["process"].as_u64()
}

#[test]
fn history_says_if_the_running_node_was_not_in_the_room() {
    const BEHIND: &str = "newer messages may be missing";
    let machine = Machine::loopback();
    let command = |words: &[&str]| machine.chat("ann").options(["--linger", "0"]).options(words).run(b"");
    command(&["send", "lunch", "hello"]);
    command(&["private", "club"]);
    let _daemon = daemon(machine.chat("ann"));

    let closed = command(&["history", "lunch"]);
    assert_eq!(text_of(&closed.stdout[0]), "hello");
    assert!(closed.stderr.concat().contains(BEHIND), "{closed:?}");
    for room in ["general", "p/club"] {
        let open = command(&["history", room]);
        assert_eq!(open.code, Some(0), "{open:?}");
        assert!(!open.stderr.concat().contains(BEHIND), "{open:?}");
    }
    let leaving = machine.chat("ann").room("general").run(b"/leave p/club\n");
    assert_eq!(leaving.code, Some(0), "{leaving:?}");
    let left = command(&["history", "p/club"]);
    assert!(left.stderr.concat().contains(BEHIND), "{left:?}");
}

#[test]
#[ignore = "slow"]
fn several_chats_and_commands_use_one_node() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let mut daemon = daemon(machine.chat("ann"));
    assert!(host(&machine).is_some());
    let mut left = sit(&machine);
    let mut right = sit(&machine);
    enter(&left, "from the left");
    right.wait_text("from the left");
    enter(&right, "from the right");
    left.wait_text("from the right");
    send(&machine, "from a command");
    bob.wait_text("from a command");
    for terminal in [&left, &right] {
        terminal.wait_text("from a command");
    }
    bob.say("from outside");
    for terminal in [&left, &right] {
        terminal.wait_text("from outside");
    }
    // Rooms belong to the node. If one chat opens a room, the other can go to it. If one leaves a room, it is closed
    // for both.
    enter(&left, "/join rust");
    right.wait_text("rust");
    enter(&left, "/leave");
    right.wait("one room", |screen| !screen.contains("rust"));

    // A chat that ends does not stop the node.
    left.key(Key::Ctrl('c'));
    assert_eq!(left.wait_exit(), Some(0));
    enter(&right, "still here");
    // An earlier message may arrive by sync, after a later one has come by gossip.
    let said = ["from the left", "from the right", "from a command", "still here"];
    for text in said {
        bob.wait_text(text);
    }
    right.key(Key::Ctrl('c'));
    assert_eq!(right.wait_exit(), Some(0));
    daemon.stop();
    // Everything that was said is there exactly once.
    let mine = bob.history().into_iter().filter(|message| message.author != bob.author()).map(|message| message.text);
    assert_eq!(mine.collect::<Vec<_>>(), said);
}

#[test]
fn a_command_that_only_reads_changes_nothing_in_the_chat() {
    let machine = Machine::loopback();
    let chat = machine.chat("ann").room("general").start();
    chat.say_and_wait("hello");
    chat.send("/join rust");
    chat.say_and_wait("is anybody here?");
    chat.send("/leave");
    chat.send("/nick anna");
    assert_eq!(chat.say_and_wait("back again").nick, "anna");
    let bundle = machine.directory().join("rust.room");
    let bundle = bundle.to_str().unwrap();
    for command in
        [&["history", "general"][..], &["history", "rust"], &["tail", "rust"], &["export", "rust", "-o", bundle]]
    {
        let finished = machine.chat("ann").nick("alice").options(command).run(b"");
        assert_eq!(finished.code, Some(0), "{command:?}: {finished:?}");
    }
    assert_eq!(chat.say_and_wait("still here").nick, "anna");
    // The node leaves the room once it has noticed that the last command has ended.
    let until = Instant::now() + PATIENCE;
    while chat.ask("/rooms", "rooms")["rooms"].as_array().unwrap().len() > 1 {
        assert!(Instant::now() < until, "the room stays open");
    }
}

#[test]
#[ignore = "slow"]
fn read_only_client_does_not_close_the_room_for_others() {
    let machine = Machine::loopback();
    let chat = machine.chat("ann").room("general").start();
    // Far more than the pipe to a slow reader holds.
    let long: String = (0..200).map(|number| format!("{number} {}\n", "x".repeat(10_000))).collect();
    let said = machine.chat("ann").options(["send", "rust", "--lines"]).run(long.as_bytes());
    assert_eq!(said.code, Some(0), "{said:?}");
    chat.send("/join rust");
    chat.send("/leave");
    chat.wait_for("its leaving", PATIENCE, |event| is_room(event, "rust", "left"));

    // Somebody pages through the room. Meanwhile the chat goes there, too.
    let mut history = machine.chat("ann").options(["history", "rust", "-n", "200"]).command().spawn().unwrap();
    let mut lines = BufReader::new(history.stdout.take().unwrap()).lines();
    assert!(lines.next().unwrap().unwrap().contains("0 xxx"));
    chat.send("/join rust");
    chat.ask("/rooms", "rooms");
    assert_eq!(lines.count(), 199);
    assert!(history.wait().unwrap().success());
    chat.say_and_wait("still here");
}

#[test]
fn a_name_is_written_once_however_often_it_is_given() {
    let machine = Machine::loopback();
    let _daemon = daemon(machine.chat("ann").room("rust"));
    let chat = machine.chat("ann").room("general").start();
    for round in 0..3 {
        let ann = sit_as(machine.chat("ann").nick("annika").room("general").room("rust"));
        enter(&ann, &format!("round {round}"));
        assert_eq!(chat.wait_text(&format!("round {round}")).nick, "annika");
        for room in ["rust", "whales"] {
            let launch = machine.chat("ann").env("DISTCHAT_NICK", "annika");
            let finished = launch.options(["send", room, "from a script"]).run(b"");
            assert_eq!(finished.code, Some(0), "{finished:?}");
        }
        // The next script finds this room closed.
        let mark = chat.mark();
        chat.send("/join whales");
        chat.send("/leave");
        chat.wait_from(mark, "its leaving", PATIENCE, |event| is_room(event, "whales", "left"));
    }
    let listed = machine.chat("ann").options(["rooms"]).run(b"");
    let listed: Value = serde_json::from_str(&listed.stdout[0]).unwrap();
    let count = |room: &Value| (room["room"].as_str().unwrap().to_owned(), room["messages"].as_u64().unwrap());
    // Three texts, and the name.
    let expect = ["general", "rust", "whales"].map(|room| (room.to_owned(), 3 + 1));
    assert_eq!(listed["rooms"].as_array().unwrap().iter().map(count).collect::<Vec<_>>(), expect);
}

#[test]
fn a_running_node_changes_its_name_only_when_told_to() {
    let machine = Machine::loopback();
    let file = machine.config_file();
    fs::create_dir_all(file.parent().unwrap()).unwrap();
    fs::write(file, "nick = \"alice\"\n").unwrap();
    let chat = machine.chat("ann").room("general").start();
    assert_eq!(chat.say_and_wait("hello").nick, "alice");
    chat.send("/nick anna");
    assert_eq!(chat.say_and_wait("another name").nick, "anna");
    // The name in the file is the one to start with.
    send(&machine, "from a script");
    assert_eq!(chat.wait_text("from a script").nick, "anna");
    let finished = machine.chat("ann").nick("backup").options(["send", "general", "done"]).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    assert_eq!(chat.wait_text("done").nick, "anna");
    let other = machine.chat("ann").nick("annika").room("general").start();
    assert_eq!(other.say_and_wait("from another window").nick, "annika");
}

#[test]
fn network_counters_are_shown_for_local_and_attached_nodes() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let _daemon = daemon(machine.chat("ann"));
    let guest = machine.chat("ann").room("general").start();
    bob.wait_peers(1);
    let deadline = Instant::now() + PATIENCE;
    for (speaker, hearer) in [(&bob, &guest), (&guest, &bob)] {
        // A message does not come by gossip if it is said before the receiver has announced its rooms. So say more.
        while hearer.ask("/counters", "counters")["gossip_received"].as_u64().unwrap() == 0 {
            assert!(Instant::now() < deadline, "nothing was counted");
            speaker.say_and_wait("hello");
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_chat_goes_on_when_the_service_is_killed_and_started_again() {
    let machine = Machine::loopback();
    let mut daemon = daemon(machine.chat("ann"));
    let ann = sit(&machine);
    for round in 0..3 {
        let text = format!("before {round}");
        enter(&ann, &text);
        ann.wait("it said", |screen| screen.find(&text).is_some_and(|(_, row)| row < SIZE.1 - 2));
        // A command is carried out only once everything said before is known to be on disk. Until then, the text would
        // be given back to the user if the node ended.
        enter(&ann, &format!("/topic round {round}"));
        ann.wait("the topic", |screen| screen.row(0).contains(&format!("round {round}")));
        ann.wait("no news of the round before", |screen| !screen.contains("has stopped"));
        daemon.kill9();
        ann.wait_text("has stopped");
        // What is typed without a node waits for the next one.
        let text = format!("between {round}");
        enter(&ann, &text);
        daemon.restart();
        ann.wait_text("reconnected");
        ann.wait("it said", |screen| screen.find(&text).is_some_and(|(_, row)| row < SIZE.1 - 2));
    }
    enter(&ann, "/topic the last");
    ann.wait("the topic", |screen| screen.row(0).contains("the last"));
    drop(ann);
    let history = machine.chat("ann").options(["history", "general"]).run(b"");
    let texts: Vec<Value> = history.stdout.iter().map(|line| text_of(line)).collect();
    let expect: Vec<Value> =
        (0..3).flat_map(|round| [json!(format!("before {round}")), json!(format!("between {round}"))]).collect();
    assert_eq!(texts, expect);
}

#[test]
fn a_chat_stays_in_all_its_rooms_when_the_service_is_started_again() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("rust").start();
    let mut daemon = daemon(machine.chat("ann"));
    // Another program opens the second room, and the chat finds it open.
    let finished = machine.chat("ann").options(["send", "rust", "hello"]).run(b"");
    assert_eq!(finished.code, Some(0), "{finished:?}");
    let ann = sit(&machine);
    ann.key(Key::Alt('2'));
    ann.wait("the second room", |screen| screen.row(0).contains("rust") && screen.contains("│ hello"));
    daemon.kill9();
    daemon.restart();
    ann.wait_text("reconnected");
    bob.say("are you still here?");
    let screen = ann.wait_text("│ are you still here?");
    assert!(!screen.contains("cannot be shown"), "{screen}");
}

#[test]
fn a_command_waits_for_others_though_its_node_is_killed() {
    let machine = Machine::loopback();
    let mut daemon = daemon(machine.chat("ann"));
    let mut waiting = Chat::start(machine.chat("ann").options(["send", "general", "whoever comes", "--wait", "1"]));
    waiting.wait_for("that it is on the own disk", PATIENCE, |event| is(event, "said"));
    daemon.kill9();
    daemon.restart();
    let bob = machine.chat("bob").room("general").start();
    let on = waiting.wait_for("that it is on a disk", PATIENCE, |event| is(event, "on_disks"));
    assert_eq!(on["on"], json!([bob.author()]));
    assert!(waiting.wait_exit(PATIENCE).success());
}

#[test]
#[ignore = "slow"]
fn a_command_waits_for_others_though_one_node_after_another_ends() {
    let machine = Machine::loopback();
    let mut chats: Vec<Terminal> = (0..4).map(|_| sit(&machine)).collect();
    let mut waiting = Chat::start(machine.chat("ann").options(["send", "general", "whoever comes", "--wait", "1"]));
    waiting.wait_for("that it is on the own disk", PATIENCE, |event| is(event, "said"));
    let deadline = Instant::now() + PATIENCE;
    loop {
        assert!(Instant::now() < deadline, "nobody runs the node");
        // If the asking command came between two nodes, it has run the node itself. Then ask again.
        let Some(host) = host(&machine) else { continue };
        let Some(at) = chats.iter().position(|chat| u64::from(chat.pid()) == host) else { break };
        let mut chat = chats.remove(at);
        chat.key(Key::Ctrl('c'));
        assert_eq!(chat.wait_exit(), Some(0));
    }
    let bob = machine.chat("bob").room("general").start();
    let on = waiting.wait_for("that it is on a disk", PATIENCE, |event| is(event, "on_disks"));
    assert_eq!(on["on"], json!([bob.author()]));
    assert!(waiting.wait_exit(PATIENCE).success());
}

#[test]
#[ignore = "slow"]
fn tail_prints_once_across_a_late_reconnect() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    let mut daemon = daemon(machine.chat("ann"));
    let tail = Chat::start(machine.chat("ann").options(["tail", "general", "-f"]));
    let mut said = vec!["the beginning".to_owned()];
    bob.say("the beginning");
    tail.wait_text("the beginning");
    for _ in 0..3 {
        // This program is stopped while the node is replaced, and misses what is said in the meantime.
        gauge::stop(tail.pid());
        daemon.kill9();
        daemon.restart();
        let awake = Chat::start(machine.chat("ann").options(["tail", "general", "-f"]));
        // More messages are arriving when the program wakes up.
        for number in 0..600 {
            let text = said.len().to_string();
            bob.say(&text);
            if number == 100 {
                awake.wait_text(&text);
                gauge::resume(tail.pid());
            }
            said.push(text);
        }
        for text in &said {
            tail.wait_text(text);
        }
    }
    let mut printed: Vec<String> = tail.events().iter().map(|event| event["text"].as_str().unwrap().into()).collect();
    printed.sort();
    said.sort();
    assert_eq!(printed, said);
}

#[test]
fn a_chat_runs_the_node_itself_when_the_one_that_did_ends() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").room("general").start();
    // Without a service the first chat runs the node.
    let mut first = sit(&machine);
    let second = sit(&machine);
    let third = sit(&machine);
    let before = host(&machine).unwrap();
    enter(&second, "through the first");
    bob.wait_text("through the first");
    first.key(Key::Ctrl('c'));
    assert_eq!(first.wait_exit(), Some(0));
    for terminal in [&second, &third] {
        terminal.wait_text("reconnected");
    }
    enter(&third, "through another");
    second.wait_text("through another");
    bob.wait_text("through another");
    let after = host(&machine).unwrap();
    assert!(after != before && [second.pid(), third.pid()].map(u64::from).contains(&after));
}

#[test]
fn lines_typed_before_a_quick_exit_are_posted() {
    let machine = Machine::loopback();
    let daemon = daemon(machine.chat("ann"));
    let mut ann = sit(&machine);
    for number in 0..20 {
        enter(&ann, &number.to_string());
    }
    ann.key(Key::Ctrl('c'));
    assert_eq!(ann.wait_exit(), Some(0));
    let history = machine.chat("ann").options(["history", "general"]).run(b"");
    let texts: Vec<Value> = history.stdout.iter().map(|line| text_of(line)).collect();
    let typed: Vec<Value> = (0..20).map(|number| json!(number.to_string())).collect();
    assert_eq!(texts, typed);
    drop(daemon);
}

#[test]
fn lines_typed_before_the_room_opens_are_kept() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann").room("general");
    let listener = listen(&launch);
    let mut ann = Terminal::start(launch.clone(), SIZE);
    let mut node = RawSocket::serve(&listener);
    let mut asked = node.line().unwrap();
    while asked["do"] != "open" {
        node.answer(&asked, "answer", json!("done"));
        asked = node.line().unwrap();
    }
    // The node opens the room only after the user has left.
    ann.wait("the room", |screen| screen.row(0).contains("general"));
    enter(&ann, "hello?");
    ann.key(Key::Ctrl('c'));
    ann.wait_text("closing");
    let mut said = Vec::new();
    let mut next = Some(asked);
    while let Some(asked) = next {
        if asked["do"] == "post" {
            said.push(asked["post"]["text"].clone());
            node.answer(&asked, "problem", json!({"code": "room-paused", "message": "the disk is full"}));
        } else {
            node.answer(&asked, "answer", json!("done"));
        }
        next = node.line();
    }
    assert_eq!(said, ["hello?"]);
    assert_eq!(ann.wait_exit(), Some(0));
    // It could not be sent, so the next chat has it in its input.
    drop(node);
    drop(listener);
    wait_typed(&sit_as(launch), "hello?");
}

#[test]
#[ignore = "slow"]
fn burst_of_posts_and_events_passes_the_socket() {
    let machine = Machine::loopback();
    let daemon = daemon(machine.chat("ann"));
    // More data in each direction than sockets can buffer. So neither side may wait for the other to read first.
    let input: String = (0..400).map(|number| format!("{number} {}\n", "x".repeat(15_000))).collect();
    let finished = machine.chat("ann").room("general").options(["--linger", "0"]).run(input.as_bytes());
    assert_eq!(finished.code, Some(0), "{:?}", finished.stderr);
    let told = finished.stdout.iter().map(|line| serde_json::from_str::<Value>(line).unwrap());
    assert_eq!(told.filter(|event| is(event, "message")).count(), 400);
    drop(daemon);
}

#[test]
fn posts_under_way_when_the_service_is_killed_are_stored_once() {
    let machine = Machine::loopback();
    let mut service = daemon(machine.chat("ann"));
    let chat = machine.chat("ann").room("general").start();
    let texts: Vec<String> = (0..3000).map(|number| format!("line {number}")).collect();
    chat.send(&texts.join("\n"));
    chat.wait_text("line 10");
    service.kill9();
    service.begin_again();
    assert!(chat.history().iter().map(|message| &message.text).eq(&texts), "{}", chat.report());
}

#[test]
#[ignore = "slow"]
fn lines_of_all_lengths_are_posted_and_reported_in_order() {
    let machine = Machine::loopback();
    let _service = daemon(machine.chat("ann"));
    // In a request, a control character takes six bytes.
    let text = |number: usize| {
        let length = if number % 700 == 699 { 600 } else { 508 };
        format!("{number:04}{}", "\u{1}".repeat(length))
    };
    let texts: Vec<String> = (0..1500).map(text).collect();
    let sent = machine.chat("ann").options(["send", "general", "--lines"]).run(texts.join("\n").as_bytes());
    assert_eq!(sent.code, Some(0), "{:?}", sent.stderr);
    let history = machine.chat("ann").options(["history", "general", "-n", "2000"]).run(b"");
    for output in [sent.stdout, history.stdout] {
        let shown = output.iter().map(|line| text_of(line));
        assert!(shown.eq(texts.iter().map(String::as_str)));
    }
}

#[test]
fn concurrent_scripts_post_everything_in_order() {
    let machine = Machine::loopback();
    let daemon = daemon(machine.chat("ann"));
    let mut scripts = Vec::new();
    for script in 0..4 {
        let launch = machine.chat("ann").options(["send", "general", "--lines"]);
        scripts.push(thread::spawn(move || {
            let input: String = (0..100).map(|line| format!("{script} {line}\n")).collect();
            launch.run(input.as_bytes()).code
        }));
    }
    for script in scripts {
        assert_eq!(script.join().unwrap(), Some(0));
    }

    let history = machine.chat("ann").options(["history", "general", "-n", "1000"]).run(b"");
    let texts: Vec<String> = history.stdout.iter().map(|line| text_of(line).as_str().unwrap().to_owned()).collect();
    assert_eq!(texts.len(), 400);
    for script in 0..4 {
        let prefix = format!("{script} ");
        let stored: Vec<String> = texts.iter().filter(|text| text.starts_with(&prefix)).cloned().collect();
        let sent: Vec<String> = (0..100).map(|line| format!("{script} {line}")).collect();
        assert_eq!(stored, sent);
    }
    drop(daemon);
}

/// Listens in the place of this profile's node.
fn listen(launch: &Launch) -> UnixListener {
    fs::create_dir_all(launch.profile_dir()).unwrap();
    UnixListener::bind(launch.profile_dir().join("socket")).unwrap()
}

#[test]
fn the_socket_is_for_this_user_and_speaks_json() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let mut daemon = daemon(launch.clone());
    let socket = launch.profile_dir().join("socket");
    assert_eq!(fs::metadata(&socket).unwrap().permissions().mode() & 0o777, 0o600);
    assert_eq!(fs::metadata(launch.profile_dir()).unwrap().permissions().mode() & 0o777, 0o700);

    let (mut raw, hello) = RawSocket::attach(&launch);
    assert_eq!(hello["distchat"], 1);
    assert_eq!(hello["face"], "daemon");
    assert_eq!(hello["profile"], "ann");
    assert_eq!(hello["author"], daemon.author().as_str());
    let said = raw.ask(json!({"id": 7, "do": "say", "room": "general", "text": "by hand"}));
    assert_eq!(said["answer"]["message"]["text"], "by hand", "{said}");
    let problem = raw.ask(json!({"id": 8, "do": "say", "room": "rust", "text": "by hand"}));
    assert_eq!(problem["problem"]["code"], "room-not-open", "{problem}");
    let problem = raw.ask(json!({"id": 9, "do": "dance"}));
    assert_eq!(problem["problem"]["code"], "question", "{problem}");
    raw.say(&json!({"id": 9, "do": "watch", "updates": true}).to_string());
    assert_eq!(raw.line().unwrap()["event"]["warning"]["code"], "other-version");
    assert_eq!(raw.line().unwrap()["problem"]["code"], "question");
    raw.say("not json");
    assert_eq!(raw.line().unwrap()["problem"]["code"], "question");

    // A client that sends too much is told so and disconnected, and no other client notices.
    let (mut rude, _) = RawSocket::attach(&launch);
    rude.0.get_mut().write_all(&vec![b'x'; (1 << 20) + 1]).unwrap();
    assert_eq!(rude.line().unwrap()["problem"]["code"], "too-long");
    assert_eq!(rude.line(), None);
    assert_eq!(raw.ask(json!({"id": 10, "do": "watch", "rooms": ["general"]}))["answer"], "done");
    raw.say(&json!({"id": 11, "do": "say", "room": "general", "text": "seen"}).to_string());
    // The events of earlier messages may come first.
    raw.until(|line| line["event"]["message"]["message"]["text"] == "seen");

    // The node says goodbye, with the id of the last request that it took up.
    daemon.sigterm();
    let bye = raw.until(|line| !line["bye"].is_null());
    assert_eq!(bye, json!({"bye": 11}));
    assert_eq!(daemon.wait_exit(PATIENCE).code(), Some(0));
    assert!(!socket.exists());
}

#[test]
fn a_search_does_not_wait_until_a_busy_node_has_indexed_everything() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let listener = listen(&launch);
    // A node whose index grows with each new message, and is not complete for long.
    let node = thread::spawn(move || {
        let mut client = RawSocket::serve(&listener);
        let mut searches = 0;
        while let Some(asked) = client.line() {
            let mut answer = json!("done");
            if asked["do"] == "find" {
                searches += 1;
                let indexing = (searches < 20).then(|| json!({"done": searches, "of": 1000 + searches}));
                answer = json!({"found": {"hits": [], "indexing": indexing}});
            }
            client.answer(&asked, "answer", answer);
        }
        searches
    });
    let finished = launch.options(["search", "hello"]).run(b"");
    assert_eq!(node.join().unwrap(), 1);
    let found: Value = serde_json::from_str(&finished.stdout[0]).unwrap();
    assert_eq!(found["indexed"], json!([1, 1001]), "{finished:?}");
}

#[test]
fn command_beside_an_older_daemon_says_to_restart_it() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let listener = listen(&launch);
    let older = thread::spawn(move || RawSocket::serve_at_level(&listener, LEVEL - 1).line());
    let finished = launch.options(["send", "general", "hello"]).run(b"");
    assert_eq!(older.join().unwrap(), None, "it is asked nothing");
    assert_eq!(finished.code, Some(IN_USE), "{finished:?}");
    assert!(finished.stderr.concat().contains("process 4711: restart it"), "{finished:?}");
    let error: Value = serde_json::from_str(&finished.stdout[0]).unwrap();
    assert_eq!([&error["event"], &error["code"]], ["error", "attach"]);
}

#[test]
fn a_node_of_another_version_is_named() {
    let machine = Machine::loopback();
    let launch = machine.chat("ann");
    let listener = listen(&launch);
    let other = thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        stream.write_all(b"{\"distchat\":99,\"pid\":4711,\"of\":[\"another\",\"time\"]}\n").unwrap();
    });
    let finished = launch.options(["send", "general", "hello"]).run(b"");
    other.join().unwrap();
    assert_eq!(finished.code, Some(IN_USE), "{finished:?}");
    let said = finished.stderr.join(" ");
    assert!(said.contains("process 4711") && said.contains("version 99"), "{said}");
}
