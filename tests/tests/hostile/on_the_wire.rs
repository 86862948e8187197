//! What an attacker can read and change who controls the cable between two chats.

use std::net::SocketAddr;

use distchat_crdt::{RoomId, RoomName};
use distchat_tests::{
    Chat, Machine, Mark, PATIENCE, TcpProxy, UdpProxy,
    helpers::{chats::tcp_address, wait::settle},
    is,
};

const ROOM: &str = "the-back-room-of-the-tavern";

/// Starts two chats on machines of their own. They know each other only through a relay that the attacker controls.
fn apart() -> (Chat, Chat, TcpProxy) {
    let ann = Machine::loopback().chat("ann").nick("annabelle").room(ROOM).start();
    let proxy = TcpProxy::new(tcp_address(&ann), usize::MAX);
    let address = format!("/ip4/127.0.0.1/tcp/{}", proxy.address().port());
    let bob = Machine::loopback().chat("bob").nick("robert").room(ROOM).options(["--connect", &address]).start();
    ann.wait_peers(1);
    bob.wait_peers(1);
    (ann, bob, proxy)
}

fn bytes_of(hex: &str) -> Vec<u8> {
    (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hex")).collect()
}

/// Like [`apart`], but over QUIC.
fn apart_by_quic() -> (Chat, Chat, UdpProxy) {
    const ANYWHERE: &str = "/ip4/127.0.0.1/udp/0/quic-v1";
    let ann = Machine::loopback().chat("ann").nick("annabelle").room(ROOM).listen(ANYWHERE).start();
    let listen = ann.ready("listen");
    let port = listen[0].as_str().and_then(|address| address.split('/').nth(4)?.parse().ok()).expect("a port");
    let proxy = UdpProxy::new(SocketAddr::from(([127, 0, 0, 1], port)));
    let address = format!("/ip4/127.0.0.1/udp/{}/quic-v1", proxy.address().port());
    let bob = Machine::loopback().chat("bob").nick("robert").room(ROOM).listen(ANYWHERE);
    let bob = bob.options(["--connect", &address]).start();
    ann.wait_peers(1);
    bob.wait_peers(1);
    (ann, bob, proxy)
}

/// Lets the two talk to each other. Returns everything that nobody else may read of it.
fn talk(ann: &Chat, bob: &Chat) -> Vec<Vec<u8>> {
    let mut secrets: Vec<Vec<u8>> = Vec::new();
    for (from, to, name) in [(ann, bob, "annabelle"), (bob, ann, "robert")] {
        for number in 0..20 {
            let text = format!("{name} says in confidence: {number}");
            let said = from.say_and_wait(&text);
            to.wait_text(&text);
            secrets.extend([text.into_bytes(), bytes_of(&said.id)]);
        }
        secrets.extend([name.as_bytes().to_vec(), from.author().into_bytes(), bytes_of(&from.author())]);
    }
    let room = RoomId::of(&RoomName::parse(ROOM).unwrap());
    secrets.extend([ROOM.as_bytes().to_vec(), room.0.to_vec(), room.topic().to_string().into_bytes()]);
    secrets.push(room.topic().0.to_vec());
    secrets
}

fn assert_unreadable(heard: &[Vec<u8>; 2], secrets: &[Vec<u8>]) {
    for (direction, bytes) in heard.iter().enumerate() {
        // Each has received what the other said, so at least this much went each way.
        assert!(bytes.len() > 20 * 200, "{direction}: {}", bytes.len());
        for secret in secrets {
            assert!(!contains(bytes, secret), "{direction}: {:?} is in there", String::from_utf8_lossy(secret));
        }
    }
}

#[test]
fn traffic_is_encrypted_over_tcp() {
    let (ann, bob, proxy) = apart();
    let secrets = talk(&ann, &bob);
    let heard = proxy.heard();
    // This shows that the attacker does see the data: a connection begins in the clear.
    assert!(heard.iter().all(|bytes| contains(bytes, b"/multistream/1.0.0")));
    assert_unreadable(&heard, &secrets);
}

#[test]
#[ignore = "slow"]
fn traffic_is_encrypted_over_quic() {
    let (ann, bob, proxy) = apart_by_quic();
    let secrets = talk(&ann, &bob);
    let heard = proxy.heard();
    // The packets that begin a connection have a long header, which contains the version (RFC 9000, section 17.2).
    assert!(heard.iter().all(|bytes| bytes[0] & 0x80 != 0 && bytes[1..5] == [0, 0, 0, 1]));
    assert_unreadable(&heard, &secrets);
}

/// Checks that both have the same `messages` messages, and that no error was reported.
#[track_caller]
fn have_heard_all(ann: &Chat, bob: &Chat, messages: usize) {
    // Ann's name is a message of its own, which may arrive after her lines.
    settle(&[ann, bob]);
    let ids = |chat: &Chat| -> Vec<String> { chat.history().into_iter().map(|message| message.id).collect() };
    assert_eq!(ids(ann), ids(bob));
    assert_eq!(ids(bob).len(), messages);
    assert_eq!(ann.fingerprint(), bob.fingerprint());
    let errors = bob.events_from(Mark::START).into_iter().filter(|event| is(event, "error")).count();
    assert_eq!(errors, 0, "{}", bob.report());
}

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

#[test]
#[ignore = "slow"]
fn tampered_byte_only_ends_the_connection() {
    let (ann, bob, proxy) = apart();
    ann.say_and_wait("before");
    bob.wait_text("before");
    for number in 0..3 {
        let calls = proxy.calls();
        let mark = bob.mark();
        proxy.change_one();
        ann.say_and_wait(&format!("line {number}"));
        // The message may have passed in front of the changed byte, so its arrival does not show a new connection.
        let mut ended = false;
        bob.wait_from(mark, "the connection to end, and a new one", PATIENCE, |event| {
            ended |= is(event, "peer") && event["state"] == "disconnected";
            ended && is(event, "peer") && event["state"] == "connected" && !event["author"].is_null()
        });
        bob.wait_text(&format!("line {number}"));
        assert!(proxy.calls() > calls, "by the same connection");
    }
    have_heard_all(&ann, &bob, 4);
}

#[test]
fn tampered_packets_count_as_lost() {
    let (ann, bob, proxy) = apart_by_quic();
    ann.say_and_wait("before");
    bob.wait_text("before");
    for number in 0..5 {
        proxy.change(3);
        ann.say_and_wait(&format!("line {number}"));
        bob.wait_text(&format!("line {number}"));
    }
    assert!(proxy.unchanged() < 3, "some were changed");
    have_heard_all(&ann, &bob, 6);
}
