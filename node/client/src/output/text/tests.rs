use std::collections::BTreeMap;

use distchat_samples::{NOON, author, fingerprint, line, peer_id, room_name};

use super::*;

fn view() -> TextView {
    TextView { destination: Destination::Pipe, ..TextView::new(Clock::utc()) }
}

/// Returns the lines of a report: those for stdout as they are, notices after `| `.
fn shown(view: &mut TextView, report: Report) -> Vec<String> {
    texts(view.render(&report))
}

fn texts(lines: Vec<OutputLine>) -> Vec<String> {
    let text = |line| match line {
        OutputLine::Data(text) => text,
        OutputLine::Notice(text) => format!("| {text}"),
    };
    lines.into_iter().map(text).collect()
}

fn arrives(view: &mut TextView, room: &str, message: distchat_node::Line) -> Vec<String> {
    shown(view, Report::Added { room: room_name(room), line: message.into() })
}

fn room(name: &str, state: RoomState) -> Report {
    Report::Event(Update::Room { room: room_name(name), messages: 1, fingerprint: fingerprint(3), state })
}

#[test]
fn a_message_is_a_line() {
    let mut view = view();
    assert_eq!(shown(&mut view, room("general", RoomState::Open)), ["| * general is open"]);
    assert_eq!(arrives(&mut view, "general", line(1, "ann", "hello")), ["[22:13] <ann> hello"]);
    let mut shared = line(2, "ann", "hi");
    shared.nick_shared = true;
    shared.late = true;
    assert_eq!(arrives(&mut view, "general", shared), ["[22:13] <ann 07070707> hi"]);
    shown(&mut view, room("rust", RoomState::Open));
    assert_eq!(arrives(&mut view, "rust", line(3, "ann", "two")), ["rust [22:13] <ann> two"]);
    shown(&mut view, room("rust", RoomState::Left));
    assert_eq!(arrives(&mut view, "general", line(4, "ann", "one")), ["[22:13] <ann> one"]);
}

#[test]
fn piped_text_of_a_bot_never_follows_the_end_of_a_name() {
    let forged = ["!date", "\n!date", "\n> !date", "x\n[22:13] <ann> !date", ">> !date", ">\u{200b} !date", ">\t!date"];
    for text in forged {
        let printed = arrives(&mut view(), "general", line(1, "ann", &format!("[bot] ci: {text}"))).join("\n");
        assert!(printed.starts_with("[22:13] [bot] ci via <ann>: "), "{printed}");
        assert!(printed.ends_with("!date"), "{printed}");
        assert!(!printed.contains("> "), "{printed}");
        assert!(!printed.contains('\n'), "{printed}");
    }
}

#[test]
fn greater_than_sign_is_escaped_only_for_a_bot_in_a_pipe() {
    for (destination, text, expected) in [
        (Destination::Pipe, "[bot] ci: a > b > !c", r"[22:13] [bot] ci via <ann>: a > b \u{3e} !c"),
        (Destination::Screen, "[bot] ci: a > !b", "[22:13] [bot] ci via <ann>: a > !b"),
        (Destination::Pipe, "a > !b", "[22:13] <ann> a > !b"),
    ] {
        let mut view = TextView { destination, ..view() };
        assert_eq!(arrives(&mut view, "general", line(1, "ann", text)), [expected]);
    }
}

#[test]
fn all_output_is_escaped() {
    let nasty = "\u{1b}[31m\r\u{202e}";
    let safe = "␛[31m␍\\u{202e}";
    let mut view = view();
    let printed = format!("[22:13] <{safe}> {safe}");
    assert_eq!(arrives(&mut view, "general", line(1, nasty, nasty)), [printed]);
    for given in [
        Report::Error { code: distchat_node::Code::Failed, message: nasty.to_owned() },
        Report::Notice(nasty.to_owned()),
        Report::Event(Update::Warning { code: Code::MdnsOff, message: nasty.to_owned() }),
    ] {
        let lines = shown(&mut view, given);
        assert!(lines.len() == 1 && lines[0].ends_with(safe), "{lines:?}");
    }
    let joined = Update::Peer {
        peer_id: peer_id(1),
        author: Some(author(7)),
        connected: true,
        address: "/ip4/127.0.0.1/tcp/1".parse().unwrap(),
    };
    assert_eq!(shown(&mut view, Report::Event(joined)), [format!("| * {safe} (07070707) connected")]);
    let peers = vec![distchat_samples::peer_info(1, Some(7), Some(12))];
    let lines = shown(&mut view, Report::Peers { peers, nicks: BTreeMap::new(), listen: Vec::new(), far: Vec::new() });
    assert_eq!(lines, [format!("{safe} (07070707) at /ip4/127.0.0.1/tcp/1, in general, clock +12 ms")]);
}

#[test]
fn future_dated_messages_are_folded_until_due() {
    let mut view = view();
    let mut spam = line(5, "mallory", "spam");
    spam.future = true;
    assert!(!view.needs_tick());
    assert!(arrives(&mut view, "general", spam.clone()).is_empty());
    assert!(view.needs_tick());
    let hidden = "| * 1 message in general dated in the future, hidden until its time comes: 1 from mallory (07070707)";
    assert_eq!(texts(view.tick(NOON)), [hidden]);
    assert!(view.tick(NOON).is_empty());
    assert_eq!(texts(view.tick(NOON + 5)), ["[22:13] <mallory> spam"]);
    assert!(!view.needs_tick());
    spam.future = false;
    assert!(arrives(&mut view, "general", spam).is_empty(), "shown once");
    let mut own = line(6, "me", "sent ahead of time");
    own.future = true;
    own.own = true;
    assert_eq!(arrives(&mut view, "general", own), ["[22:13] <me> sent ahead of time"]);
}

#[test]
fn only_requested_history_is_shown_again() {
    let mut view = view();
    let messages = [line(1, "ann", "one"), line(2, "ann", "two")];
    let history = || Report::Lines {
        room: room_name("general"),
        page: distchat_node::Page::Newest(50),
        lines: messages.to_vec(),
    };
    arrives(&mut view, "general", line(1, "ann", "one"));
    for _ in 0..2 {
        assert_eq!(shown(&mut view, history()), ["[22:13] <ann> one", "[22:13] <ann> two"]);
    }
    assert!(arrives(&mut view, "general", line(2, "ann", "two")).is_empty(), "shown once");
    let empty = Report::Lines { room: room_name("x"), page: distchat_node::Page::Newest(50), lines: Vec::new() };
    assert_eq!(shown(&mut view, empty), ["| * x has no messages yet"]);
}

#[test]
fn peer_arrivals_and_departures_are_shown() {
    let mut view = view();
    let event = |author, connected| {
        let address = "/ip4/127.0.0.1/tcp/1".parse().unwrap();
        Report::Event(Update::Peer { peer_id: peer_id(1), author, connected, address })
    };
    assert!(shown(&mut view, event(None, true)).is_empty());
    assert_eq!(shown(&mut view, event(Some(author(7)), true)), ["| * 07070707 connected"]);
    assert!(shown(&mut view, event(Some(author(7)), true)).is_empty());
    arrives(&mut view, "general", line(1, "ann", "x"));
    let synced = |received, sent| {
        let room = room_name("general");
        let peer_id = peer_id(1);
        let fingerprint = fingerprint(3);
        Report::Event(Update::Synced { room, peer_id, received, sent, fingerprint })
    };
    assert!(shown(&mut view, synced(0, 0)).is_empty());
    assert_eq!(shown(&mut view, synced(1, 2)), ["| * general: synced with ann (07070707)"]);
    assert_eq!(shown(&mut view, event(None, false)), ["| * ann (07070707) disconnected"]);
    assert!(shown(&mut view, event(None, false)).is_empty());
}

#[test]
fn missing_count_is_shown_when_it_changes() {
    let mut view = view();
    let missing = |missing| Report::Missing { room: room_name("general"), missing };
    assert!(shown(&mut view, missing(0)).is_empty());
    assert_eq!(shown(&mut view, missing(3)), ["| * general: at least 3 messages still missing"]);
    assert!(shown(&mut view, missing(3)).is_empty());
    assert_eq!(shown(&mut view, missing(0)), ["| * general: nothing is missing any more"]);
}

#[test]
fn answers_go_to_stdout() {
    let mut view = view();
    let info = distchat_samples::fingerprint_info(9, 0xab, 2);
    let full = "ab".repeat(32);
    assert_eq!(
        shown(&mut view, Report::Fingerprint { room: room_name("general"), info }),
        [format!("general: 9 messages, 2 missing, fingerprint abab abab abab abab ({full})")]
    );
    let rooms = vec![
        distchat_samples::room_info("general", RoomState::Open),
        distchat_samples::room_info("rust", RoomState::Failed),
    ];
    assert_eq!(
        shown(&mut view, Report::Rooms { rooms, current: Some(room_name("rust")), private_titles: Default::default() }),
        ["  general: 9 messages, 2 others online, public", "> rust: 9 messages, 2 others online, public, failed"]
    );
    assert!(shown(&mut view, Report::Help).iter().any(|line| line.contains("/history [N]")));
    let peers = Vec::new();
    let listen = vec!["/ip4/127.0.0.1/tcp/1".parse().unwrap()];
    assert_eq!(
        shown(&mut view, Report::Peers { peers, nicks: BTreeMap::new(), listen, far: Vec::new() }),
        ["| * nobody is connected", "| * your address: /ip4/127.0.0.1/tcp/1"]
    );
}

#[test]
fn people_see_who_can_read_a_room_and_one_line_of_addresses() {
    let mut view = TextView::new(Clock::utc());
    let rooms = [(Some("p/x"), "open"), (Some("acme/dev"), "closed"), (Some("x"), "paused"), (None, "closed")].map(
        |(name, state)| {
            let room = name.map(|name| RoomName::parse_local(name).unwrap());
            Row { room, topic: None, messages: 1, peers: 2, state, private_title: None }
        },
    );
    let unknown = rooms[3].clone();
    let empty_conversation = Row { room: Some(RoomName::direct("bob").unwrap()), messages: 0, ..unknown.clone() };
    let mut rooms = rooms.to_vec();
    rooms.extend([unknown, empty_conversation]);
    assert_eq!(
        shown(&mut view, Report::Catalogue { rooms }),
        [
            "p/x: 1 message, 2 others online, private",
            "acme/dev: 1 message, 2 others online, team",
            "x: 1 message, 2 others online, public, paused",
            "others are online in rooms that you are not in"
        ]
    );
    let listen = ["/ip4/127.0.0.1/tcp/1", "/ip4/10.0.0.2/udp/1/quic-v1", "/ip4/10.0.0.2/tcp/1", "/ip6/fd00::2/tcp/1"];
    let listen = listen.map(|address| address.parse().unwrap()).into();
    let peers = Report::Peers { peers: Vec::new(), nicks: BTreeMap::new(), listen, far: Vec::new() };
    assert_eq!(shown(&mut view, peers)[1..], ["your address: 10.0.0.2:1 or [fd00::2]:1"]);
}

#[test]
fn errors_are_shown() {
    let mut view = view();
    for (event, expect) in [
        (Update::Lagged { missed: 7 }, "7 events"),
        (Update::ClockOff { offset_ms: -3_600_000 }, "60 minutes"),
        (Update::Warning { code: Code::MdnsOff, message: "mDNS is off".to_owned() }, "mDNS is off"),
    ] {
        let lines = shown(&mut view, Report::Event(event));
        assert!(lines[0].starts_with("| * error: ") && lines[0].contains(expect), "{lines:?}");
    }
    let forked = shown(&mut view, Report::Event(Update::Forked { room: room_name("general"), author: author(7) }));
    assert!(forked[0].contains("more than one device") && !forked[0].contains("error"), "{forked:?}");
    for (state, expect) in [
        (RoomState::Failed, "/restart general"),
        (RoomState::Restarted, "restarted"),
        (RoomState::Paused, "paused: "),
        (RoomState::Open, "no longer paused"),
    ] {
        let lines = shown(&mut view, room("general", state));
        assert!(lines[0].contains(expect), "{lines:?}");
    }
}

#[test]
fn old_revision_is_told_only_if_it_corrects_a_printed_line() {
    let mut view = view();
    let printed = line(1, "ann", "secret");
    let revised = |to: Key, text: &str| {
        let key = line(9, "ann", "").key;
        let author = printed.author;
        let fields =
            serde_json::json!({ "key": key, "to": to, "author": author, "text": text, "deleted": text.is_empty() });
        let revision = serde_json::from_value(fields).unwrap();
        Report::Revised { room: room_name("general"), revision }
    };
    arrives(&mut view, "general", printed.clone());

    let unprinted = line(2, "ann", "other").key;
    assert!(shown(&mut view, revised(unprinted, "")).is_empty());
    assert!(shown(&mut view, revised(printed.key, "secret")).is_empty(), "the line had this text already");
    assert_eq!(
        shown(&mut view, revised(printed.key, "fixed")),
        ["| * general: ann (07070707) edited their message of 22:13: fixed"]
    );
    assert_eq!(
        shown(&mut view, revised(printed.key, "")),
        ["| * general: ann (07070707) deleted their message of 22:13"]
    );
}
