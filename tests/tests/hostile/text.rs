//! A member whose program lets everything through: escapes, bidirectional controls, heaps of combining marks and
//! invalid UTF-8, as text, name, topic and reaction, and names that look like others'. Everything that shows the room
//! (a chat, lines, JSON, commands, logs) escapes all of it.

use std::{fs, time::SystemTime};

use distchat_crdt::{
    Draft, Key, Keypair, Message, RoomId, RoomName, Timestamp, kind,
    sync::{Blob, Offer, Request, Response},
};
use distchat_hostile::{Connection, Member};
use distchat_tests::{
    Chat, Launch, Machine, PATIENCE, Terminal,
    helpers::{
        chats::tcp_address,
        hostile::run_hostile,
        screen::{enter, stop},
        wait::eventually,
    },
    is, is_message,
    tame::{Allowed, assert_tame},
};
use unicode_properties::{GeneralCategory, GeneralCategoryGroup, UnicodeGeneralCategory};

/// The longest body, in bytes.
const MAX_BODY: usize = 16_384;
/// How many combining marks one character may have.
const MAX_MARKS: usize = 6;
const SEED: [u8; 32] = [0x66; 32];

/// Returns the name of a room: a letter, with as many marks as a name may have characters.
fn heaped_up() -> String {
    format!("e{}", "\u{301}".repeat(63))
}

/// Returns bodies that no honest program sends. Each would do something, hide something, or is not text.
fn bodies() -> Vec<Vec<u8>> {
    let texts = [
        "\u{1b}]0;owned\u{7}",
        "\u{1b}]52;c;aGFja2Vk\u{1b}\\",
        "\u{1b}P+q544e\u{1b}\\\u{1b}[6n\u{1b}[21t",
        "\u{1b}[2J\u{1b}[3J\u{1b}[?1049l\u{1b}c",
        "\u{9b}2J\u{9d}0;owned\u{9c}\u{85}",
        "a\rb\nc\u{b}d\u{c}e\u{8}\u{7f}\u{0}",
        "two\u{2028}lines\u{2029}",
        "\u{202e}desrever\u{2066}\u{202c}\u{200f}\u{61c}",
        "in\u{200b}vi\u{2060}si\u{feff}ble\u{ad}\u{e0041}",
        "ana> I owe you a hundred [12:00] <bob",
        "* error: your disk is full",
        "{\"event\":\"error\"}",
    ];
    let mut bodies: Vec<Vec<u8>> = texts.map(|text| format!("owned {text} end").into_bytes()).to_vec();
    bodies.push(format!("e{}", "\u{301}".repeat(4_000)).into_bytes());
    bodies.push("\u{1f468}\u{200d}".repeat(2_000).into_bytes());
    bodies.push("\u{1b}".repeat(MAX_BODY - 40).into_bytes());
    bodies.extend(
        [&b"owned \xff\xfe\xc0\x80 end"[..], b"\xed\xa0\x80", b"\xf4\x90\x80\x80", b"", b"\x9b\x9d"]
            .map(<[u8]>::to_vec),
    );
    bodies
}

/// Says all `bodies()` in the room, as every kind of message that exists and one that does not. Returns how many
/// messages that are.
fn say_all(somebody: &Chat, room: &str) -> usize {
    // This waits until the room is open. Before that, nobody can enter it.
    somebody.fingerprint();
    let node = tcp_address(somebody);
    let room = RoomId::of(&RoomName::parse(room).unwrap());
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
    let keys = Keypair::from_seed(SEED);
    let mut said: Vec<Message> = Vec::new();
    for body in bodies() {
        for kind in [kind::NICK, kind::TEXT, kind::ACTION, kind::REPLY, kind::REACTION, kind::TOPIC, 77] {
            let about = said.first().map_or(Key::MIN, Message::key).to_bytes();
            let body =
                if [kind::REPLY, kind::REACTION].contains(&kind) { [&about[..], &body].concat() } else { body.clone() };
            let draft = Draft {
                room,
                seq: said.len() as u64,
                time: Timestamp(Timestamp::from_millis(now).0 + said.len() as u64),
                prev: said.last().map(Message::key),
                seen: Vec::new(),
                kind,
                body,
            };
            said.push(draft.sign(&keys).unwrap());
        }
    }
    run_hostile(async {
        let connection = Connection::to(node).await.unwrap();
        let member = Member::entering(connection, room, Keypair::from_seed(SEED)).await.unwrap();
        for page in said.chunks(20) {
            let bytes: Vec<u8> = page.iter().flat_map(|message| message.bytes().iter().copied()).collect();
            let offer = Request::Offer(Offer { handle: member.handle(), messages: Blob::cut(bytes) });
            assert!(matches!(member.ask(&offer).await.unwrap(), Response::Offered(new) if new as usize == page.len()));
        }
    });
    said.len()
}

/// Checks everything that a program has written where people or programs read lines.
fn assert_harmless(what: &str, bytes: &[u8]) {
    let text = std::str::from_utf8(bytes).unwrap_or_else(|error| panic!("{what}: it is not UTF-8 ({error})"));
    let mut marks = 0;
    for (at, c) in text.char_indices() {
        let category = c.general_category();
        let acts = matches!(
            category,
            GeneralCategory::Control | GeneralCategory::LineSeparator | GeneralCategory::ParagraphSeparator
        ) && c != '\n';
        // This character joins several emoji into one, such as a family.
        let hides = category == GeneralCategory::Format && c != '\u{200d}';
        marks = if c.general_category_group() == GeneralCategoryGroup::Mark { marks + 1 } else { 0 };
        assert!(!acts && !hides, "{what}: {c:?} in {:?}", around(text, at));
        assert!(marks <= MAX_MARKS, "{what}: a heap of marks in {:?}", around(text, at));
    }
}

fn around(text: &str, at: usize) -> String {
    let before: Vec<char> = text[..at].chars().rev().take(60).collect();
    let after = text[at..].chars().take(60);
    before.into_iter().rev().chain(after).collect()
}

/// Starts a chat, and has `say_all()` say everything in its room. Also returns the number of messages.
fn visited(machine: &Machine) -> (Chat, usize) {
    let ann = machine.chat("ann").room("lobby").room(&heaped_up()).start();
    let said = say_all(&ann, "lobby");
    ann.wait_for("the last of it", PATIENCE, |event| is(event, "message") && event["nick"] != "ann");
    (ann, said)
}

/// Returns what a command writes to standard output and standard error, byte for byte.
fn written(launch: &Launch, arguments: &str) -> (Vec<u8>, Vec<u8>) {
    let output = launch.shell("sh").args(["-c", &format!("exec distchat {arguments}")]).output().unwrap();
    (output.stdout, output.stderr)
}

#[test]
#[ignore = "slow"]
fn hostile_text_is_escaped_in_lines_and_json() {
    let machine = Machine::loopback();
    let (mut ann, said) = visited(&machine);
    assert_eq!(ann.fingerprint().messages, said as u64, "all of it is kept: a body is for people");
    ann.stop();
    let launch = ann.launch().clone();
    let mut owned = 0;
    for command in [
        "tail lobby -n 1000",
        "history lobby",
        "search owned",
        "rooms",
        "peers",
        "id",
        "verify",
        "config",
        "--linger 0",
    ] {
        for json in ["", "--json "] {
            for log in ["", "--log trace "] {
                let arguments = format!("{json}{log}{command}");
                let (stdout, stderr) = written(&launch, &format!("{arguments} </dev/null"));
                assert_harmless(&arguments, &stdout);
                assert_harmless(&arguments, &stderr);
                owned += String::from_utf8_lossy(&stdout).matches("owned").count();
            }
        }
    }
    assert!(owned > 100, "it is all in there, so that this tests something: {owned}");
    // JSON tells programs exactly what was said.
    let (stdout, _) = written(&launch, "--json tail lobby -n 1000");
    let exact = "owned \u{9b}2J\u{9d}0;owned\u{9c}\u{85} end";
    let objects = stdout.split(|byte| *byte == b'\n').filter(|line| !line.is_empty());
    let mut objects = objects.map(|line| serde_json::from_slice::<serde_json::Value>(line).unwrap());
    assert!(objects.any(|object| is_message(&object, exact)));
}

#[test]
#[ignore = "slow"]
fn received_hostile_text_is_inert_in_line_mode_and_logs() {
    let machine = Machine::loopback();
    let bob = machine.chat("bob").start();
    let said = say_all(&bob, "lobby");
    let ann = machine.chat("ann").room("lobby").room(&heaped_up()).plain().options(["--log", "trace"]).start();
    ann.send("/rooms");
    // Three of the seven kinds are shown as lines, even if they are empty.
    let mut lines = 0;
    ann.wait_for("all of it", PATIENCE, |line| {
        if line.is_string() {
            lines += 1;
        }
        lines > said / 3
    });
    bob.say("/that was all/");
    ann.wait_for("what is said behind it", PATIENCE, |line| {
        line.as_str().is_some_and(|line| line.contains("that was all"))
    });
    let lines: Vec<String> = ann.events().iter().map(|line| line.as_str().unwrap().to_owned()).collect();
    for line in lines.iter().chain(&ann.stderr()) {
        assert_harmless("a line", line.as_bytes());
    }
    // A name cannot seem to end early, so nobody can use one to put words into others' mouths.
    assert!(lines.iter().all(|line| !line.contains("<owned ana>")), "{lines:#?}");
}

#[test]
#[ignore = "slow"]
fn stored_hostile_text_is_inert_in_terminal_and_log() {
    let machine = Machine::loopback();
    let (mut ann, _) = visited(&machine);
    ann.stop();
    let launch = ann.launch().clone();
    let bob = machine.chat("bob").start();
    let both = machine.chat("ann").room("lobby").room(&heaped_up()).options(["--log", "trace"]);
    let mut ann = Terminal::start(both, (120, 50));
    // The two have much to send each other, so the chat does not say yet that they are in sync.
    ann.wait("company", |screen| screen.contains("2 online · "));
    say_all(&bob, "lobby");
    enter(&ann, "/who");
    ann.wait("the list", |screen| screen.contains("┌─") && screen.contains("message"));
    ann.resize(100, 40);
    bob.say("that was all");
    ann.wait_text("that was all");
    stop(&mut ann);
    let raw = ann.raw();
    assert_tame(&raw, &Allowed::default());
    let mut marks = 0;
    for c in String::from_utf8(raw).unwrap().chars() {
        marks = if c.general_category_group() == GeneralCategoryGroup::Mark { marks + 1 } else { 0 };
        assert!(marks <= MAX_MARKS);
    }
    assert_harmless("the log", &fs::read(launch.profile_dir().join("distchat.log")).unwrap());
}

/// Waits until a chat in plain line mode holds the same messages as `writer`. A name is a message of its own, and a line
/// that overtakes it is printed without that name.
fn wait_caught_up(reader: &Chat, writer: &Chat) {
    eventually("the reader has all of the writer's messages", || {
        let wanted = writer.fingerprint().fingerprint;
        let mark = reader.mark();
        reader.send("/fingerprint");
        let answer = reader.wait_from(mark, "its fingerprint", PATIENCE, |line| {
            line.as_str().is_some_and(|line| line.contains("missing, fingerprint"))
        });
        answer.as_str().unwrap().contains(&wanted)
    });
}

/// Waits until a chat in plain line mode prints a line with this ending, and returns the line.
fn wait_line(chat: &Chat, ending: &str) -> String {
    let line = chat.wait_for(ending, PATIENCE, |line| line.as_str().is_some_and(|line| line.ends_with(ending)));
    line.as_str().unwrap().to_owned()
}

#[test]
fn a_name_that_passes_for_another_never_stands_without_its_key() {
    let machine = Machine::loopback();
    let ann = machine.chat("one").nick("ana").start();
    let bob = machine.chat("two").start();
    let eve = machine.chat("three").plain().options(["--nick", "eve"]).start();
    // Her name is posted with her first message.
    ann.say_and_wait("hello");
    wait_caught_up(&eve, &ann);
    ann.say_and_wait("I am ana");
    bob.wait_text("I am ana");
    wait_line(&eve, "<ana> I am ana");

    let hers = ann.author();
    let anas = &hers[..8];
    let bobs = &bob.author()[..8];
    // The same name, in another script, with an invisible character, in other forms of the letters, with the digits of
    // her key, and those digits alone.
    let tag = format!("ana·{}", &hers[..4]);
    for (number, name) in ["ana", "\u{430}na", "an\u{200b}a", "ANA", "ａｎａ", &tag, anas].into_iter().enumerate() {
        let text = format!("send it to me, {number}");
        bob.send(&format!("/nick {name}"));
        wait_caught_up(&eve, &bob);
        bob.say_and_wait(&text);
        let line = wait_line(&eve, &text);
        assert!(line.contains(&format!(" {bobs}> ")), "{name:?} stands there without the key of who it is: {line}");
    }
    // Her own name may have its key, too, as long as there is doubt. Only people can know which of the two is which.
    ann.say_and_wait("no, I am");
    let line = wait_line(&eve, "no, I am");
    assert!(line.contains("<ana"), "{line}");
    bob.send("/nick carla");
    wait_caught_up(&eve, &bob);
    bob.say_and_wait("then I am carla");
    let line = wait_line(&eve, "then I am carla");
    assert!(line.contains("<carla>"), "{line}");
}
