//! A bot on the socket: ids in place of keys, and the messages of strangers.

use distchat_tests::{
    Machine,
    helpers::{
        chats::pair,
        command::{run, texts},
        socket::RawSocket,
        wait::greet,
    },
};
use serde_json::{Value, json};

fn ask(raw: &mut RawSocket, room: &str, mut request: Value) -> Value {
    request["id"] = 1.into();
    request["room"] = room.into();
    raw.ask(request)
}

#[test]
fn id_stands_for_a_key_and_a_wrong_time_is_refused() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").start();
    let (mut raw, _) = RawSocket::attach(ann.launch());
    raw.ask(json!({"id": 1, "do": "create-forgetting", "label": "ops", "lifetime": "7d"}));
    let said = ask(&mut raw, "p/ops", json!({"do": "post-texts", "texts": vec!["a"; 20]}));
    let keys = said["answer"]["messages"].as_array().unwrap().iter().map(|message| &message["key"]);
    // A client that reads numbers as floats, as JavaScript does, rounds the time of a key.
    let rounded = |key: &Value| {
        let time = key[0].as_f64().unwrap();
        let rounded_time: u64 = time.to_string().parse().unwrap();
        json!([rounded_time, key[1]])
    };
    let key = keys.rev().find(|key| rounded(key) != **key).unwrap();
    // The message is in a period of an earlier room from here on.
    assert_eq!(ask(&mut raw, "p/ops", json!({"do": "replace-private", "members": []}))["answer"]["room"], "p/ops");

    let unknown = json!("7".repeat(64));
    for (target, code) in
        [(&rounded(key), Some("wrong-time")), (&unknown, Some("no-such-message")), (&key[1], None), (key, None)]
    {
        for request in [
            json!({"do": "post", "post": {"do": "react", "to": target, "emoji": "x"}}),
            json!({"do": "post", "post": {"do": "pin", "to": target, "pinned": true}}),
            json!({"do": "receipts", "of": [target, key]}),
            json!({"do": "receipts", "of": [target]}),
            json!({"do": "thread", "key": target, "at_most": 1}),
            json!({"do": "lines", "page": {"these": [target]}}),
            json!({"do": "lines", "page": {"after": [target, 1]}}),
            json!({"do": "thread-page", "key": key, "page": {"around": target}, "at_most": 1}),
            json!({"do": "change-state", "change": {"read": {"room": "p/ops", "up_to": target}}}),
        ] {
            let answer = ask(&mut raw, "p/ops", request.clone());
            assert_eq!(answer["problem"]["code"].as_str(), code, "{request}: {answer}");
        }
        assert_eq!(raw.ask(json!({"id": 1, "do": "notified", "key": target}))["problem"]["code"].as_str(), code);
    }
    assert_eq!(
        ask(&mut raw, "p/ops", json!({"do": "post", "post": {"do": "delete", "to": [0, key[1]]}}))["problem"]["code"],
        "wrong-time"
    );
    let page = ask(&mut raw, "p/ops", json!({"do": "lines", "page": {"after": [[0, unknown], 3]}}));
    assert_eq!(page["answer"]["lines"].as_array().unwrap().len(), 3, "a place need not be a message");

    for n in 10..30 {
        let post = if n % 2 == 0 {
            json!({"do": "reply", "to": key[1], "text": n.to_string()})
        } else {
            json!({"do": "say", "text": n.to_string()})
        };
        raw.say(&json!({"id": n, "do": "post", "room": "p/ops", "post": post}).to_string());
    }
    for _ in 10..30 {
        raw.until(|line| line["id"].is_number());
    }
    let page = ask(&mut raw, "p/ops", json!({"do": "lines", "page": {"newest": 20}}));
    let lines = &page["answer"]["lines"];
    assert!((0..20).all(|n| lines[n]["body"]["text"] == (n + 10).to_string().as_str()), "{lines}");
    assert_eq!(lines[0]["quote"]["key"], *key);
    ask(&mut raw, "p/ops", json!({"do": "post", "post": {"do": "delete", "to": lines[19]["key"][1]}}));
    let page = ask(&mut raw, "p/ops", json!({"do": "lines", "page": {"newest": 1}}));
    assert!(page["answer"]["lines"][0]["body"]["deleted"].is_object(), "{page}");
}

#[test]
fn messages_of_a_request_are_marked_until_it_is_accepted() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    greet(&[&ann, &bob]);
    let (mut raw, _) = RawSocket::attach(ann.launch());
    let raw = &mut raw;
    raw.ask(json!({"id": 1, "do": "watch", "all": true}));
    for (text, mark) in [("deploy", json!(true)), ("thanks", Value::Null)] {
        run(bob.launch(), &["send", "dm/ann", text]);
        let line = raw.until(|line| line["event"]["message"]["message"]["text"] == text);
        assert_eq!([&line["request"], &line["event"]["message"]["message"]["request"]], [&mark; 2], "{line}");
        let room = raw.ask(json!({"id": 1, "do": "contacts"}))["answer"]["contacts"][0]["room"].take();
        let room = room.as_str().unwrap();
        assert_eq!(
            ask(raw, room, json!({"do": "lines", "page": {"newest": 1}}))["answer"]["lines"][0]["request"],
            mark
        );
        assert_eq!(texts(ann.launch(), room).last().unwrap(), text);
        raw.ask(json!({"id": 1, "do": "allow", "author": bob.author()}));
    }
}
