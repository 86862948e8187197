use distchat_node::{Code, RoomState};
use distchat_samples::{author, fingerprint, peer_id, room_name};
use serde_json::{Value, json};

use super::*;

/// Checks the JSON that a report gives.
#[track_caller]
fn check(given: Report, expect: Value) {
    let lines = render(&given);
    let [OutputLine::Data(text)] = lines.as_slice() else { panic!("{lines:?}") };
    assert!(!text.contains('\n'));
    assert!(text.starts_with(&format!("{{\"event\":{}", expect["event"])), "{text}");
    assert_eq!(serde_json::from_str::<Value>(text).unwrap(), expect);
}

fn message_value() -> Value {
    json!({
        "room": "general", "id": "05".repeat(32), "author": "07".repeat(32), "nick": "ann", "seq": 5,
        "time": "2023-11-14T22:13:20.005Z", "text": "hello", "own": false, "late": false, "future": false
    })
}

#[test]
fn events_have_the_documented_fields() {
    let room = room_name("general");
    let address: distchat_node::Multiaddr = "/ip4/127.0.0.1/tcp/1".parse().unwrap();
    let hex = "03".repeat(32);
    let mut expect = message_value();
    expect["event"] = json!("message");
    let message = distchat_samples::line(5, "ann", "hello");
    check(Report::Added { room: room.clone(), line: message.into() }, expect);
    let through = distchat_samples::line(5, "ann", "hello").key;
    check(
        Report::Event(Update::Receipt { room: room.clone(), author: author(7), through }),
        json!({"event": "receipt", "room": "general", "author": author(7).to_string(),
                   "through": through.id.to_string()}),
    );
    let messages = 9;
    let fingerprint = fingerprint(3);
    for (state, word) in [
        (RoomState::Open, "open"),
        (RoomState::Restarted, "restarted"),
        (RoomState::Paused, "paused"),
        (RoomState::Failed, "failed"),
        (RoomState::Left, "left"),
    ] {
        check(
            Report::Event(Update::Room { room: room.clone(), messages, fingerprint, state }),
            json!({"event": "room", "room": "general", "messages": 9, "fingerprint": hex, "state": word}),
        );
    }
    let peer_id = peer_id(1);
    for (author, connected, word) in [(None, true, "connected"), (Some(author(7)), false, "disconnected")] {
        check(
            Report::Event(Update::Peer { peer_id, author, connected, address: address.clone() }),
            json!({"event": "peer", "peer_id": peer_id.to_string(), "author": author.map(|a| a.to_string()),
                       "state": word, "address": "/ip4/127.0.0.1/tcp/1"}),
        );
    }
    check(
        Report::Event(Update::Synced { room: room.clone(), peer_id, received: 2, sent: 1, fingerprint }),
        json!({"event": "synced", "room": "general", "peer_id": peer_id.to_string(), "received": 2, "sent": 1,
                   "fingerprint": hex}),
    );
    check(
        Report::Event(Update::Warning { code: Code::MdnsOff, message: "off".to_owned() }),
        json!({"event": "error", "code": "mdns-off", "message": "off"}),
    );
    for (event, code) in [
        (Update::ClockOff { offset_ms: -40_000 }, "clock-off"),
        (Update::Forked { room, author: author(7) }, "forked"),
        (Update::Lagged { missed: 7 }, "lagged"),
    ] {
        let Some(OutputLine::Data(text)) = render_event(&event) else { panic!("{event:?}") };
        assert!(text.starts_with(&format!("{{\"event\":\"error\",\"code\":\"{code}\",\"message\":\"")), "{text}");
    }
}

#[test]
fn answers_have_the_documented_fields() {
    let room = room_name("general");
    let address: distchat_node::Multiaddr = "/ip4/127.0.0.1/tcp/1".parse().unwrap();
    let peer_id = peer_id(1);
    check(
        Report::Ready {
            author: author(7),
            peer_id: peer_id.to_string(),
            name: "n1".to_owned(),
            listen: vec![address.clone()],
        },
        json!({"event": "ready", "author": "07".repeat(32), "peer_id": peer_id.to_string(), "name": "n1",
                   "listen": ["/ip4/127.0.0.1/tcp/1"]}),
    );
    let messages = [distchat_samples::line(5, "ann", "hello")];
    check(
        Report::Lines { room: room.clone(), page: distchat_node::Page::Newest(50), lines: messages.to_vec() },
        json!({"event": "history", "room": "general", "messages": [message_value()]}),
    );
    check(
        Report::Fingerprint { room: room.clone(), info: distchat_samples::fingerprint_info(9, 3, 2) },
        json!({"event": "fingerprint", "room": "general", "messages": 9, "fingerprint": "03".repeat(32), "missing": 2}),
    );
    check(
        Report::Peers {
            peers: vec![distchat_samples::peer_info(1, None, Some(-5)), distchat_samples::peer_info(2, Some(7), None)],
            nicks: [(distchat_samples::author(7), "ann".to_owned())].into(),
            listen: vec![address],
            far: Vec::new(),
        },
        json!({"event": "peers", "peers": [
                {"peer_id": peer_id.to_string(), "author": null, "nick": null, "address": "/ip4/127.0.0.1/tcp/1",
                 "rooms": ["general"], "clock_offset_ms": -5, "route": "direct"},
                {"peer_id": distchat_samples::peer_id(2).to_string(), "author": "07".repeat(32), "nick": "ann",
                 "address": "/ip4/127.0.0.1/tcp/2", "rooms": ["general"], "clock_offset_ms": null, "route": "direct"}]}),
    );
    check(
        Report::Rooms {
            rooms: vec![distchat_samples::room_info("general", RoomState::Failed)],
            current: None,
            private_titles: Default::default(),
        },
        json!({"event": "rooms", "rooms": [{"room": "general", "messages": 9, "peers": 2, "state": "failed"}]}),
    );
    let counters = render(&Report::Counters(Counters::default()));
    let [OutputLine::Data(text)] = counters.as_slice() else { panic!("{counters:?}") };
    let value: Value = serde_json::from_str(text).unwrap();
    assert_eq!((&value["event"], &value["gossip_received"]), (&json!("counters"), &json!(0)));
    check(
        Report::Switched(distchat_samples::room_info("general", RoomState::Open)),
        json!({"event": "room", "room": "general", "messages": 9, "fingerprint": "03".repeat(32), "state": "open"}),
    );
    check(
        Report::Error { code: Code::TooLong, message: "cut \"it\"".to_owned() },
        json!({"event": "error", "code": "too-long", "message": "cut \"it\""}),
    );
}

#[test]
fn json_is_safe_for_terminals() {
    let nasty = "\u{1b}[2J\r\n\u{9b}\u{202e}\u{200b}\u{2028}";
    let message = distchat_samples::line(1, nasty, nasty);
    let lines = render(&Report::Added { room: room_name("general"), line: message.into() });
    let [OutputLine::Data(text)] = lines.as_slice() else { panic!("{lines:?}") };
    assert_eq!(*escape::visible(text), **text);
    let value: Value = serde_json::from_str(text).unwrap();
    assert_eq!((&value["text"], &value["nick"]), (&json!(nasty), &json!(nasty)));
}

#[test]
fn notices_stay_off_stdout() {
    for given in [Report::Help, Report::Notice("\u{7}waiting".to_owned())] {
        let lines = render(&given);
        assert!(!lines.is_empty() && lines.iter().all(|line| matches!(line, OutputLine::Notice(_))), "{lines:?}");
    }
}
