//! Clients that connect and are no peers: browsers, other versions, and clients whose names are meant to do harm.

use std::{
    io::{Read, Write},
    net::{Ipv4Addr, SocketAddr, TcpStream},
    sync::atomic::{AtomicUsize, Ordering},
    time::{Duration, Instant},
};

use distchat_crdt::{RoomId, RoomName};
use distchat_hostile::{Awaiting, Connection, Forger, Member, Rpc};
use distchat_node::probe::PROBE_PROTOCOL;
use distchat_tests::{
    Chat, Machine, PATIENCE,
    helpers::{
        chats::{pair, tcp_address},
        hostile::{meanwhile_on, run_hostile},
        wait::eventually,
    },
    is, skip,
};
use futures::AsyncWriteExt;
use tokio::time::sleep;

use super::talk;

/// What a web page can make a browser send to a port of its user's machine.
const BY_A_BROWSER: [&str; 4] = [
    "GET /?room=general HTTP/1.1\r\nHost: localhost\r\n\r\n",
    "POST / HTTP/1.1\r\nHost: localhost\r\nContent-Type: text/plain\r\nContent-Length: 12\r\n\r\nhello there\n",
    "GET / HTTP/1.1\r\nHost: localhost\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Version: 13\r\n\
     Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n",
    "OPTIONS / HTTP/1.1\r\nHost: localhost\r\nAccess-Control-Request-Private-Network: true\r\n\r\n",
];

fn browse(node: SocketAddr, request: &str) -> Vec<u8> {
    let mut stream = TcpStream::connect(node).unwrap();
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    let mut answer = Vec::new();
    // A reset is a valid end, too.
    if let Err(error) = stream.read_to_end(&mut answer) {
        assert_eq!(error.kind(), std::io::ErrorKind::ConnectionReset, "it keeps the connection");
    }
    answer
}

#[test]
#[ignore = "slow"]
fn a_web_page_gets_nothing_out_of_a_node() {
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let before = ann.fingerprint();
    for request in BY_A_BROWSER {
        let answer = String::from_utf8_lossy(&browse(tcp_address(&ann), request)).into_owned();
        // The node sends only the greeting that everybody gets, and nothing that a browser would take for an answer.
        assert!(!answer.contains("HTTP/") && answer.len() < 64, "{request:?} is answered by {answer:?}");
    }
    assert_eq!(ann.fingerprint(), before);
    talk(&bob, &ann, "afterwards", 10);
}

/// Returns the protocols that a node of another version lists. Many of them may be the same as ours.
fn protocols(sync: &str) -> Vec<String> {
    ["/ipfs/id/1.0.0", "/ipfs/ping/1.0.0", "/meshsub/1.1.0", PROBE_PROTOCOL, sync].map(str::to_owned).to_vec()
}

/// Checks that a chat has told its user about each of these agents, once, with its protocol and address, and about no
/// other problem.
#[track_caller]
fn assert_told_of(chat: &Chat, others: &[(&str, &str)], place: &str) {
    for (agent, protocol) in others {
        let told = chat.wait_for("its name", PATIENCE, |event| {
            is(event, "error") && event["message"].as_str().is_some_and(|message| message.contains(agent))
        });
        let message = told["message"].as_str().unwrap();
        assert!(message.contains(protocol) && message.contains(place), "{message}");
    }
    let told: Vec<_> = chat.events().into_iter().filter(|event| is(event, "error")).collect();
    assert_eq!(told.len(), others.len(), "each once, however often they come: {told:?}");
}

#[test]
fn nodes_of_other_versions_are_named_and_left_alone() {
    const OTHERS: [(&str, &str); 2] = [("distchat/0.3.0", "/distchat/sync/1"), ("distchat/9.9.9", "/distchat/sync/4")];
    let machine = Machine::loopback();
    let (ann, bob) = pair(&machine, &["general"]);
    let node = tcp_address(&ann);
    for (agent, protocol) in OTHERS {
        for _ in 0..5 {
            run_hostile(async {
                let mut connection =
                    Connection::calling_itself(node, agent.to_owned(), protocols(protocol)).await.unwrap();
                tokio::time::timeout(PATIENCE, connection.ended()).await.expect("it is sent away");
            });
        }
    }
    assert_told_of(&ann, &OTHERS, "127.0.0.1");
    talk(&bob, &ann, "afterwards", 10);
    assert_told_of(&ann, &OTHERS, "127.0.0.1");
}

/// What a node of another version sends, in the way of that version, must not count as a breach of the protocol.
#[test]
#[ignore = "slow"]
fn a_node_of_another_version_on_the_lan_is_met_once() {
    const OTHER: (&str, &str) = ("distchat/0.3.0", "/distchat/sync/1");
    let Some(lan) = skip::lan_or_skip(3) else {
        return;
    };
    let start = |host: usize, name| lan.host(host).chat(name).room("general").start();
    let ann = start(0, "ann");
    let bob = start(1, "bob");
    ann.wait_peers(1);
    let came = AtomicUsize::new(0);
    let own: Ipv4Addr = lan.address(2).parse().unwrap();
    let other = async {
        let awaiting = Awaiting::at((own, 4000).into()).unwrap();
        let forger = Forger::of(own, own).unwrap();
        let place = awaiting.place();
        let announce = async {
            loop {
                forger.tell(std::slice::from_ref(&place)).unwrap();
                sleep(Duration::from_millis(200)).await;
            }
        };
        let (agent, protocol) = OTHER;
        let names = protocols(protocol);
        futures::join!(announce, awaiting.take(agent, &names, &came));
    };
    meanwhile_on(&lan, 2, other, || {
        for chat in [&ann, &bob] {
            assert_told_of(chat, &[OTHER], &own.to_string());
        }
        talk(&bob, &ann, "meanwhile", 1000);
        talk(&ann, &bob, "and back", 200);
    });
    for chat in [&ann, &bob] {
        assert_told_of(chat, &[OTHER], &own.to_string());
    }
    assert_eq!(came.load(Ordering::Relaxed), 2, "each comes once");
}

/// A node of another version may have sent much before this one has read which version it is.
#[test]
#[ignore = "slow"]
fn traffic_before_identify_is_not_charged() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let node = tcp_address(&ann);
    let topic = RoomId::of(&RoomName::parse("general").unwrap()).topic().to_string();
    run_hostile(async {
        let mut connection = Connection::unnamed(node).await.unwrap();
        let mut gossip = connection.speaking("/meshsub/1.1.0").await.unwrap();
        // Until the node has the room's topic itself, it does not try to read what is sent there.
        let deadline = Instant::now() + PATIENCE;
        while !connection.understood().topics.contains(&topic) {
            assert!(Instant::now() < deadline, "it does not subscribe to the room's topic");
            sleep(Duration::from_millis(10)).await;
        }
        for n in 0..50 {
            gossip.write_all(&Rpc::default().publish(&topic, &[n; 300]).bytes()).await.unwrap();
        }
        gossip.flush().await.unwrap();
        let read = || ann.ask("/counters", "counters")["gossip_unreadable"].as_u64();
        while read() != Some(50) {
            assert!(Instant::now() < deadline, "{}", ann.ask("/counters", "counters"));
            sleep(Duration::from_millis(20)).await;
        }
        tokio::time::timeout(PATIENCE, connection.ended()).await.expect("it does not say what it is");
    });
    assert_told_of(&ann, &[], "");
}

#[test]
fn names_from_strangers_never_reach_a_terminal_raw() {
    const NASTY: &str = "distchat/\u{1b}]0;owned\u{7}\u{1b}[2J\u{202e}gnp\u{9b}31m\u{0}";
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").options(["--log", "trace"]).start();
    let node = tcp_address(&ann);
    run_hostile(async {
        let protocols = vec!["/ipfs/id/1.0.0".to_owned(), format!("/distchat/sync/{NASTY}")];
        let mut strange = Connection::calling_itself(node, NASTY.to_owned(), protocols).await.unwrap();
        tokio::time::timeout(PATIENCE, strange.ended()).await.expect("it is sent away");
        let connection = Connection::to(node).await.unwrap();
        let mut gossip = connection.speaking("/meshsub/1.1.0").await.unwrap();
        let rpc = Rpc::default().subscribe(NASTY).graft(NASTY).publish(NASTY, NASTY.as_bytes());
        gossip.write_all(&rpc.bytes()).await.unwrap();
        gossip.flush().await.unwrap();
        // Ask for a protocol with this name, which the node does not speak.
        let asked = connection.speaking(&format!("/{NASTY}")).await;
        assert!(asked.is_err());
        tokio::time::sleep(Duration::from_millis(200)).await;
    });
    ann.wait_for("its name", PATIENCE, |event| {
        is(event, "error") && event["message"].as_str().is_some_and(|message| message.contains("owned"))
    });
    // The log comes through another pipe than the events.
    let is_logged = || ann.stderr().iter().any(|line| line.contains("owned"));
    eventually("it is in the log, so that this test tests something", is_logged);
    for line in ann.stderr() {
        let is_control = |c: char| c.is_control() && c != '\t';
        let is_bidi_control = |c: char| matches!(c, '\u{202a}'..='\u{202e}');
        let raw = line.chars().find(|c| is_control(*c) || is_bidi_control(*c));
        assert_eq!(raw, None, "{line:?}");
    }
}

#[test]
#[ignore = "slow"]
fn peer_that_enters_and_disconnects_is_not_listed() {
    let machine = Machine::loopback();
    let ann = machine.chat("ann").room("general").start();
    let node = tcp_address(&ann);
    let general = RoomId::of(&RoomName::parse("general").unwrap());
    run_hostile(async {
        for n in 0..60 {
            // The node may refuse the connection, because there are too many.
            let _ = Member::passing_by(node, general, Duration::from_millis(n % 6)).await;
        }
    });
    let deadline = Instant::now() + PATIENCE;
    while ann.ask("/rooms", "rooms")["rooms"][0]["peers"] != 0 {
        assert!(Instant::now() < deadline, "{} are there\n{}", ann.ask("/rooms", "rooms"), ann.report());
        ann.pause(ann.mark(), Duration::from_millis(300));
    }
}
