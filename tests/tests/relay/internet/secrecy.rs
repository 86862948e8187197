//! The relay can read nothing, and serves only those who have its token.

use std::fs;

use distchat_crdt::{AuthorId, RoomId, private};
use distchat_tests::{
    Nat::Symmetric,
    PATIENCE,
    helpers::{
        chats::talk,
        command::{run, texts},
    },
    is, skip,
};

use super::{converse, finding, items, pair, pass_file, wait_routes, wait_warning};

/// Part of every text, nick, label, topic and file. Too long to occur by chance.
const WORD: &str = "swordfish";

/// Returns the bytes themselves, and how a log would print them.
fn forms(bytes: &[u8]) -> [Vec<u8>; 4] {
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    [bytes.to_vec(), hex.to_uppercase().into(), hex.into(), format!("{bytes:?}").trim_matches(['[', ']']).into()]
}

#[test]
#[ignore = "slow"]
fn nothing_readable_is_in_the_relays_files_or_log() {
    let Some(net) = skip::internet_or_skip(&[(Symmetric, 1), (Symmetric, 1)]) else { return };
    let mut relay = net.relay(&["--log", "trace"]);
    let [ann, mut bob] = [0, 1].map(|host| net.host(host).chat(&format!("{WORD}{host}")).start());
    ann.ask(&format!("/private {WORD} --via {}", relay.address), "joined");
    let printed = run(ann.launch(), &["invite", &format!("p/{WORD}")]);
    let invitation = printed[0]["invitation"].as_str().unwrap();
    bob.ask(&format!("/accept {invitation}"), "joined");
    wait_routes(&ann, &bob, "relayed");
    ann.send(&format!("/topic about {WORD}"));
    talk(&ann, &bob, &format!("a {WORD} for all"));
    converse(&ann, &bob, &format!("a {WORD} for you"));
    pass_file(&ann, &bob, &format!("{WORD}.txt"), WORD.repeat(100).as_bytes());
    bob.stop();
    ann.ask(&format!("/msg {} a {WORD} in an envelope", bob.author()), "carried");
    // A kill leaves SQLite's journal to be searched, too.
    relay.process.kill9();

    let (name, _relay) = invitation.split_once('@').unwrap();
    let (_label, digits) = name.split_once('~').unwrap();
    let secret = data_encoding::BASE32_NOPAD.decode(digits.to_uppercase().as_bytes()).unwrap();
    let room = RoomId::of(&private::read_name(name).unwrap());
    let topic = room.topic();
    let authors = [&ann, &bob].map(|chat| AuthorId::from_hex(&chat.author()).unwrap());
    let hidden: [(&str, &[u8]); 7] = [
        ("a text or name", WORD.as_bytes()),
        ("the invitation", digits.as_bytes()),
        ("the secret", &secret),
        ("the room's id", room.as_bytes()),
        ("the room's topic", topic.as_bytes()),
        ("ann's key", authors[0].as_bytes()),
        ("bob's key", authors[1].as_bytes()),
    ];
    let log = relay.process.stderr().join("\n");
    assert!(log.contains("TRACE"), "the log is not verbose: {log}");
    let output: String = relay.process.events().iter().map(ToString::to_string).collect();
    let files = relay.files().into_iter().map(|file| (file.display().to_string(), fs::read(file).unwrap()));
    for (place, content) in files.chain([("the log".into(), log.into()), ("the output".into(), output.into())]) {
        for (what, bytes) in hidden {
            // Logs shorten ids, so their beginning is enough.
            let has = |form: &Vec<u8>| content.windows(form.len()).any(|window| window == form);
            assert!(!forms(&bytes[..8]).iter().any(has), "{what} is in {place}");
        }
    }
    assert!(items(&relay) > 0, "there was no mail to search");
}

#[test]
#[ignore = "slow"]
fn replaced_token_is_refused_and_the_new_one_serves() {
    let Some(net) = skip::internet_or_skip(&[(Symmetric, 1), (Symmetric, 1), (Symmetric, 1)]) else { return };
    let relay = net.relay(&[]);
    let (ann, bob) = pair(&net, &relay);
    wait_routes(&ann, &bob, "relayed");
    talk(&ann, &bob, "before");
    let old = run(ann.launch(), &["invite", "p/team"]).remove(0);

    let mark = ann.mark();
    let new = run(&net.host(net.server()).chat("server"), &["relay", "--new-token"]).remove(0);
    for chat in [&ann, &bob] {
        wait_warning(chat, "relay-refused");
    }
    ann.wait_from(mark, "the circuit's end", PATIENCE, |event| is(event, "peer") && event["state"] == "disconnected");
    let eve = net.host(2).chat("eve").start();
    eve.ask(&format!("/accept {}", old["invitation"].as_str().unwrap()), "joined");
    eve.say_and_wait("let me in");
    wait_warning(&eve, "relay-refused");

    for chat in [&ann, &bob] {
        run(chat.launch(), &["via", "p/team", new["address"].as_str().unwrap()]);
    }
    wait_routes(&ann, &bob, "relayed");
    talk(&ann, &bob, "after");
    assert!(finding(eve.launch(), "relay-refused").is_some());
    assert_eq!(texts(eve.launch(), "p/team"), ["let me in"]);
    assert!(!texts(ann.launch(), "p/team").contains(&"let me in".to_owned()));
    assert!(!eve.events().iter().any(|event| is(event, "peer")), "{}", eve.report());
}
