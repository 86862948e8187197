//! Edge cases of the library's calls that no larger test reaches.

use std::time::Duration;

use distchat_node::{
    Builder, Code, ConnectError, Counters, Fault, Key, MAX_BODY, MAX_CARRY_PAGE, Multiaddr, NickError, Node, Page,
    PeerId, Post, Problem, Room, RoomError, RoomId, RoomState, SearchError, Update, Verified, VerifyError, inspect,
    probe::{self, Answer, AskError, Link, Outcome, Prober, Refusal, Request, Unmet, Via},
};

use super::start;

async fn offline() -> (Node, Room) {
    let node = Node::builder().memory(true).offline(true).start().await.unwrap();
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    (node, room)
}

fn on_disk(directory: &tempfile::TempDir) -> Builder {
    Node::builder().data_dir(directory.path()).offline(true)
}

fn closed_port() -> u16 {
    std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port()
}

#[tokio::test]
async fn start_errors_name_cause_and_exit_code() {
    let directory = tempfile::tempdir().unwrap();
    let error = on_disk(&directory).profile("../alice").start().await.unwrap_err();
    assert!(error.to_string().contains("is not a valid profile name"), "{error}");
    let node = on_disk(&directory).start().await.unwrap();
    assert_eq!(on_disk(&directory).start().await.unwrap_err().code(), Code::InUse);
    node.shutdown().await;
}

#[tokio::test]
async fn profile_directory_is_known_before_and_after_start() {
    let directory = tempfile::tempdir().unwrap();
    let config = on_disk(&directory);
    assert_eq!(config.directory().unwrap(), Some(directory.path().join("default")));
    assert_eq!(config.clone().memory(true).directory().unwrap(), None);
    assert_eq!(config.private_directory().await.unwrap(), None);
    let node = config.clone().start().await.unwrap();
    assert_eq!(node.directory().map(Into::into), config.directory().unwrap());
    assert_eq!(config.private_directory().await.unwrap(), config.directory().unwrap());
    node.shutdown().await;
}

#[test]
fn inspect_reports_a_foreign_file_and_an_empty_run_directory() {
    let directory = tempfile::tempdir().unwrap();
    let config = Node::builder().run_dir(directory.path());
    assert_eq!(inspect::neighbours(&config).unwrap(), []);
    let file = directory.path().join("history.sqlite3");
    std::fs::write(&file, "This is not a database.").unwrap();
    assert!(matches!(inspect::history(&file, Duration::from_secs(5)), inspect::History::Damaged(_)));
}

#[tokio::test]
async fn bad_input_gets_its_error() {
    let (node, room) = offline().await;
    assert_eq!(room.post(&Post::Nick { nick: "  ".into() }).await, Err(RoomError::Nick(NickError)));
    assert_eq!(room.post(&Post::Nick { nick: "tab\tstop".into() }).await.unwrap_err().code(), Code::BadNick);
    let too_long = RoomError::TooLong { len: MAX_BODY + 1, max: MAX_BODY };
    assert_eq!(room.post(&Post::text("x".repeat(MAX_BODY + 1))).await, Err(too_long));
    assert_eq!(room.receipt(Key::MIN).await, Err(RoomError::NoReceipt));
    assert_eq!(node.search("?!", 10).await.unwrap_err().code(), Code::NoWords);
    assert_eq!(node.search(&"many ".repeat(33), 10).await, Err(SearchError::TooMany { max: 32 }));
    assert_eq!(node.connect("/ip4/127.0.0.1/tcp/1".parse().unwrap()).await.unwrap_err().code(), Code::Offline);
    assert_eq!(node.counters(), Counters::default());
    node.shutdown().await;
}

#[tokio::test]
async fn left_room_refuses_calls_and_keeps_its_history() {
    let (node, room) = offline().await;
    room.crash().await.unwrap();
    room.post(&Post::text("the blue whale")).await.unwrap();
    assert_eq!(room.info().state, RoomState::Restarted);
    node.leave_room(room.name()).await.unwrap();
    assert_eq!(room.info().state, RoomState::Left);
    assert_eq!(room.lines(Page::Newest(10)).await, Err(RoomError::Left(room.name().clone())));
    let hit = node.search("whale", 10).await.unwrap().hits.remove(0);
    let again = node.open_room(&hit.room).await.unwrap();
    assert_eq!(again.lines(Page::Before(hit.message.key.next(), 10)).await.unwrap(), [hit.message]);
    node.shutdown().await;
}

#[tokio::test]
async fn shutdown_ends_events_and_calls() {
    let (node, room) = offline().await;
    let mut events = node.subscribe();
    let mut verification = node.verify().await.unwrap();
    node.shutdown().await;
    node.shutdown().await;
    let mut last = None;
    while let Some(event) = events.next().await {
        last = Some(event);
    }
    assert!(matches!(last, Some(Update::Room { state: RoomState::Left, .. })), "{last:?}");
    assert_eq!(node.open_room(room.name()).await.err(), Some(RoomError::Closed));
    assert_eq!(verification.step().await, Err(VerifyError::Closed));
}

#[tokio::test]
async fn last_reaction_and_topic_count() {
    let (node, room) = offline().await;
    let key = room.post(&Post::text("lunch?")).await.unwrap().key;
    for text in ["🍕", "🍜"] {
        room.post(&Post::Reaction { to: key, emoji: text.into() }).await.unwrap();
        room.post(&Post::Topic { text: text.into() }).await.unwrap();
        let reactions = super::reactions_to(&room, key).await;
        assert_eq!(reactions, [(node.author(), text.to_owned())]);
        assert_eq!(room.topic().await.unwrap().unwrap().text, text);
    }
    room.post(&Post::Reaction { to: key, emoji: "".into() }).await.unwrap();
    assert_eq!(super::reactions_to(&room, key).await, []);
    node.shutdown().await;
}

#[tokio::test]
async fn export_page_has_at_least_one_message() {
    let (node, room) = offline().await;
    room.post(&Post::text("one")).await.unwrap();
    let second = room.post(&Post::text("two")).await.unwrap();
    let newest = room.export(None, 1).await.unwrap();
    assert_eq!(newest.messages.len(), 1);
    assert_eq!(newest.next, Some(second.key));
    let older = room.export(newest.next, MAX_CARRY_PAGE).await.unwrap();
    assert_eq!(older.messages.len(), 1);
    assert_eq!(older.next, None);
    node.shutdown().await;
}

#[tokio::test]
async fn verification_reports_the_store_and_then_each_room() {
    let (node, room) = offline().await;
    room.post(&Post::text("hello")).await.unwrap();
    let mut verification = node.verify().await.unwrap();
    assert_eq!(verification.step().await.unwrap(), Some(Verified::Store { problems: vec![] }));
    let Some(Verified::Room(report)) = verification.step().await.unwrap() else { panic!("no report") };
    assert_eq!(report.messages, 1);
    assert_eq!(report.fine, 1);
    assert_eq!(report.untold, 0);
    assert!(report.is_fine());
    assert_eq!(report.fingerprint, room.fingerprint().await.unwrap().fingerprint);
    assert_eq!(verification.step().await.unwrap(), None);
    let problem = Problem { at: None, fault: Fault::Unread(2) };
    assert_eq!(problem.fault.code(), "unread");
    assert_eq!(problem.to_string(), "2 messages cannot be read");
    node.shutdown().await;
}

#[tokio::test]
async fn connect_refuses_useless_addresses_and_forgets_others() {
    let node = start("alice").await;
    let portless: Multiaddr = "/ip4/127.0.0.1".parse().unwrap();
    assert_eq!(node.connect(portless.clone()).await, Err(ConnectError::Unsupported(portless)));
    let own = node.listeners().remove(0);
    assert_eq!(node.connect(own.clone()).await, Err(ConnectError::Own(own)));
    let address: Multiaddr = format!("/ip4/127.0.0.1/tcp/{}", closed_port()).parse().unwrap();
    node.remember(address.clone()).await.unwrap();
    assert_eq!(node.remembered(), [], "it has not worked yet");
    assert_eq!(node.forget(address.clone()).await, Ok(true));
    assert_eq!(node.forget(address).await, Ok(false));
    node.shutdown().await;
}

#[tokio::test]
async fn peer_without_a_common_room_has_no_author_and_no_room_names() {
    let alice = start("alice").await;
    let bob = start("bob").await;
    let secret = bob.open_room(&"secret".parse().unwrap()).await.unwrap();
    let mut events = alice.subscribe();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    while !matches!(events.next().await.unwrap(), Update::Peer { connected: true, .. }) {}
    assert!(alice.peers().iter().map(|peer| (peer.peer_id, peer.author)).eq([(bob.peer_id(), None)]));
    // No event reports subscriptions.
    let seen = loop {
        if let Some(seen) = alice.seen_rooms(10).await.unwrap().pop() {
            break seen;
        }
        tokio::task::yield_now().await;
    };
    assert_eq!(seen.topic, RoomId::of(secret.name()).topic());
    assert_eq!(seen.name, None);
    assert_eq!(seen.peers, vec![bob.peer_id()]);
    alice.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test]
async fn prober_reports_why_it_met_nobody() {
    let node = start("alice").await;
    let meet = async |address: String| Prober::new().unwrap().meet(&address.parse().unwrap()).await.unwrap_err();
    assert_eq!(meet(format!("/ip4/127.0.0.1/tcp/{}", closed_port())).await, Unmet::Refused);
    assert!(matches!(meet("/dns4/localhost/tcp/1".into()).await, Unmet::Failed(_)), "names are not resolved");
    let other = node.listeners()[0].to_string().replace(&node.peer_id().to_string(), &PeerId::random().to_string());
    assert_eq!(meet(other).await, Unmet::Other(node.peer_id()));
    assert!(matches!(Prober::new().unwrap().ask(Request::Who).await, Err(AskError::Lost(_))));
    node.shutdown().await;
}

#[tokio::test]
async fn node_helps_a_prober() {
    let node = start("alice").await;
    let mut prober = Prober::new().unwrap();
    let met = prober.meet(&node.listeners()[0]).await.unwrap();
    assert!(met.peer == node.peer_id() && met.agent.starts_with("distchat/") && met.family == "/distchat/1");
    let Answer::Who(who) = prober.ask(Request::Who).await.unwrap() else { panic!("another answer") };
    assert!(who.clock_ms.abs_diff(Prober::now_ms()) < 60_000);
    assert!(probe::links().unwrap().iter().any(|link| link.name == who.interface && link.address.is_loopback()));

    let tcp = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let udp = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    for (request, answer) in [
        (Request::Dial(Via::Tcp, tcp.local_addr().unwrap().port(), 0), Answer::Dial(Outcome::Done)),
        (Request::Dial(Via::Tcp, closed_port(), 0), Answer::Dial(Outcome::Closed)),
        (Request::Dial(Via::Udp, udp.local_addr().unwrap().port(), 0xcafe), Answer::Dial(Outcome::Done)),
        (Request::Multicast(1, 2), Answer::Refused(Refusal::Never)),
    ] {
        assert_eq!(prober.ask(request).await.unwrap(), answer);
    }
    let mut nonce = [0; 8];
    assert_eq!(udp.recv(&mut nonce).await.unwrap(), 8);
    assert_eq!(u64::from_be_bytes(nonce), 0xcafe);
    let transfer = prober.transfer(Duration::from_millis(100)).await.unwrap();
    assert!(transfer.bytes > 0 && !transfer.stalled && !transfer.dropped);
    node.shutdown().await;
}

#[tokio::test]
async fn probe_helpers_read_addresses_and_packets() {
    let link = Link { name: "eth0".into(), index: None, address: "10.1.2.3".parse().unwrap(), prefix: 8 };
    assert_eq!(["10.200.0.1", "192.168.1.1", "::1"].map(|ip| link.holds(ip.parse().unwrap())), [true, false, false]);
    let named = "/dns4/localhost/tcp/7650".parse().unwrap();
    let resolved = Prober::resolve(&named).await.unwrap().remove(0);
    let loopback = "127.0.0.1".parse().unwrap();
    assert_eq!(Prober::destination(&named), None);
    assert_eq!(Prober::destination(&resolved), Some((loopback, None)));
    assert_eq!(probe::route(loopback).unwrap(), loopback);
    assert_eq!(probe::nonce_of(&probe::packet(7)), Some(7));
    assert_eq!(probe::nonce_of(b"about a printer"), None);
    assert_eq!(probe::browse(Duration::ZERO).await, []);
}
