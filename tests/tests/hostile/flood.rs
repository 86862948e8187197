//! Strangers that send and open as much as they can. The others go on talking, and the node does not grow.

use std::{
    future::pending,
    io,
    net::{IpAddr, SocketAddr},
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use distchat_crdt::{Draft, Keypair, MAX_BODY, RoomId, RoomName, Timestamp, sync::SYNC_PROTOCOL};
use distchat_hostile::{Connection, Rpc, Stream};
use distchat_tests::{
    Chat, PATIENCE, gauge,
    helpers::{
        chats::{heavy, tcp_address},
        hostile::{meanwhile, meanwhile_on},
    },
    is, skip,
};
use futures::{AsyncWriteExt, future::join_all};
use tokio::{
    net::TcpSocket,
    time::{sleep, timeout},
};

use super::{GOAL, GROWTH, Memory, Scene, Waits, talk, wait_counted, wait_counter};

fn wait_error(chat: &Chat, word: &str) {
    chat.wait_for("what it says of the flood", PATIENCE, |event| {
        is(event, "error") && event["message"].as_str().is_some_and(|message| message.contains(word))
    });
}

fn general() -> RoomId {
    RoomId::of(&RoomName::parse("general").unwrap())
}

/// Returns the room's gossip topic.
fn topic() -> String {
    general().topic().to_string()
}

#[test]
#[ignore = "slow"]
fn messages_in_topics_that_nobody_has_are_not_remembered() {
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let flood = async move {
        let connection = Connection::to(node).await.unwrap();
        let mut gossip = connection.speaking("/meshsub/1.1.0").await.unwrap();
        for n in 0_u64.. {
            let mut rpc = Rpc::default();
            for m in 0..16_u64 {
                rpc = rpc.publish("x", &(16 * n + m).to_be_bytes());
            }
            if gossip.write_all(&rpc.bytes()).await.is_err() {
                return;
            }
        }
    };
    meanwhile(flood, || {
        talk(&bob, &ann, "during the flood", 1000);
        wait_error(&ann, "it floods this computer without having entered a room");
    });
    memory.peak_is_within(GROWTH);
}

/// The sender knows the room's name, so the node can decrypt its frames. That their messages are unsigned is no
/// offence.
#[test]
#[ignore = "slow"]
fn messages_in_a_room_that_one_has_not_entered_are_read_slowly() {
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let room = general();
    let topic = topic();
    let time = Timestamp::from_millis(1_790_000_000_000);
    let draft = Draft { room, seq: 0, time, prev: None, seen: Vec::new(), kind: 0, body: vec![b'x'; MAX_BODY] };
    let signed = draft.sign(&Keypair::from_seed([7; 32])).unwrap();
    let flood = async move {
        let connection = Connection::to(node).await.unwrap();
        let mut gossip = connection.speaking("/meshsub/1.1.0").await.unwrap();
        gossip.write_all(&Rpc::default().subscribe(&topic).graft(&topic).bytes()).await.unwrap();
        for n in 0_u64.. {
            let mut unsigned = signed.bytes().to_vec();
            let end = unsigned.len();
            unsigned[end - 8..].copy_from_slice(&n.to_be_bytes());
            if gossip.write_all(&Rpc::default().say(&room, &unsigned.repeat(3)).bytes()).await.is_err() {
                return;
            }
        }
    };
    meanwhile(flood, || {
        talk(&bob, &ann, "during the flood", 1000);
        wait_error(&ann, "it floods this computer without having entered a room");
    });
    memory.peak_is_within(2 * GROWTH);
    assert_eq!(ann.fingerprint(), bob.fingerprint());
}

#[test]
fn gossip_without_the_room_key_is_dropped_and_charged() {
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let topic = topic();
    let flood = async move {
        let connection = Connection::to(node).await.unwrap();
        let mut gossip = connection.speaking("/meshsub/1.1.0").await.unwrap();
        for n in 0_u64.. {
            let mut data = vec![0x8a; 60_000];
            data[..8].copy_from_slice(&n.to_be_bytes());
            if gossip.write_all(&Rpc::default().publish(&topic, &data).bytes()).await.is_err() {
                return;
            }
        }
    };
    meanwhile(flood, || {
        wait_error(&ann, "it keeps sending malformed gossip frames");
        talk(&bob, &ann, "afterwards", 100);
    });
    memory.peak_is_within(GROWTH);
}

/// How many subscriptions, streams or connections a test opens.
const MANY: usize = 10_000;
/// How many subscriptions a connection has.
const OF_EACH: usize = 1000;
/// How many streams a connection may have.
const MAX_STREAMS: usize = 128;

fn message_id(number: u64) -> [u8; 20] {
    let mut id = [0; 20];
    id[..8].copy_from_slice(&number.to_be_bytes());
    id
}

#[test]
#[ignore = "slow"]
fn ids_of_messages_are_neither_remembered_nor_answered() {
    const CONNECTIONS: u64 = 10;
    const FRAMES: u64 = 30;
    /// gossipsub takes no more than this at a time.
    const IDS_PER_FRAME: u64 = 3000;
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let flood = async {
        let _open = join_all((0..CONNECTIONS).map(|connection| async move {
            let open = Connection::to(node).await.unwrap();
            let mut gossip = open.speaking("/meshsub/1.2.0").await.unwrap();
            for frame in 0..FRAMES {
                let first = IDS_PER_FRAME * (frame + FRAMES * connection);
                let ids: Vec<[u8; 20]> = (first..first + IDS_PER_FRAME).map(message_id).collect();
                let rpc = Rpc::default().have(&topic(), &ids).want(&ids[..100]).decline(&ids[..100]);
                gossip.write_all(&rpc.bytes()).await.unwrap();
            }
            gossip.flush().await.unwrap();
            (open, gossip)
        }))
        .await;
        std::future::pending().await
    };
    meanwhile(flood, || {
        talk(&bob, &ann, "meanwhile", 100);
        wait_counter(&ann, "gossip_controls_dropped", (3 * FRAMES * CONNECTIONS) as usize);
    });
    // Ten connections with what is unread on them, and frames that are being decoded. Remembered ids would take 500 MiB.
    memory.peak_is_within(3 * GROWTH);
}

#[test]
#[ignore = "slow"]
fn ten_thousand_subscriptions_are_bounded() {
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    meanwhile(subscribe_to_many(node, &AtomicUsize::new(0)), || {
        talk(&bob, &ann, "meanwhile", 1000);
        // The node reads the frames of a connection in order, and the last one does not decrypt.
        wait_counter(&ann, "gossip_unreadable", MANY / OF_EACH);
        wait_error(&ann, "it floods this computer without having entered a room");
        talk(&bob, &ann, "afterwards", 100);
    });
    memory.peak_is_within(GROWTH);
}

async fn subscribe_to_many(node: SocketAddr, sent: &AtomicUsize) {
    let all = (0..MANY / OF_EACH).map(|connection| subscribe(node, connection * OF_EACH, sent));
    let mut all = join_all(all).await;
    // One of them never stops.
    let Some((_, gossip)) = all.first_mut() else { return };
    for n in MANY.. {
        if gossip.write_all(&subscription(n)).await.is_err() {
            return;
        }
    }
}

/// Subscribes to topics on a connection of its own, and ends with something that does not decrypt.
async fn subscribe(node: SocketAddr, first: usize, sent: &AtomicUsize) -> (Connection, Stream) {
    let connection = Connection::to(node).await.unwrap();
    let mut gossip = connection.speaking("/meshsub/1.1.0").await.unwrap();
    for n in first..first + OF_EACH {
        gossip.write_all(&subscription(n)).await.unwrap();
    }
    gossip.write_all(&Rpc::default().publish(&topic(), &first.to_be_bytes()).bytes()).await.unwrap();
    gossip.flush().await.unwrap();
    sent.fetch_add(OF_EACH, Ordering::Relaxed);
    (connection, gossip)
}

fn subscription(n: usize) -> Vec<u8> {
    let topic = format!("{n:064x}");
    Rpc::default().subscribe(&topic).graft(&topic).bytes()
}

/// How many connections open the streams. They come from two addresses, so that each has a few less than the limit.
const CONNECTIONS: usize = 90;

#[test]
#[ignore = "slow"]
fn ten_thousand_streams_are_bounded() {
    /// How much memory an open stream may take: some 3 KiB, or some 5 KiB with an offer that has begun, and its share
    /// of the connection.
    const A_STREAM: u64 = 8 * 1024;
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let opened = AtomicUsize::new(0);
    let ended = AtomicUsize::new(0);
    meanwhile(open_many_streams(node, &opened, &ended), || {
        talk(&bob, &ann, "meanwhile", 1000);
        wait_counted("streams were opened", &opened, MANY);
        wait_counted("connections were ended for too many streams", &ended, CONNECTIONS);
        talk(&bob, &ann, "afterwards", 100);
    });
    memory.peak_is_within(GROWTH + (CONNECTIONS * MAX_STREAMS) as u64 * A_STREAM);
}

async fn open_many_streams(node: SocketAddr, opened: &AtomicUsize, ended: &AtomicUsize) {
    join_all((0..CONNECTIONS).map(|n| async move {
        let own = IpAddr::from([127, 0, 0, if n % 2 == 0 { 1 } else { 2 }]);
        // A connection that is refused is tried again.
        while !too_many_streams(own, node, opened).await {
            sleep(Duration::from_millis(100)).await;
        }
        ended.fetch_add(1, Ordering::Relaxed);
    }))
    .await;
}

/// Opens as many streams as the node accepts on a connection of its own, and then too many. Returns whether the node
/// has closed the connection for that.
async fn too_many_streams(own: IpAddr, node: SocketAddr, opened: &AtomicUsize) -> bool {
    /// How many requests are begun at once on a connection, a few less than the node accepts.
    const BEGUN: usize = 56;
    /// How many streams do not say what they are for. With the requests and the node's own streams, they are a few less
    /// than the limit.
    const GREETED: usize = 60;
    let Ok(mut connection) = Connection::from(own, node).await else { return false };
    let mut open = Vec::new();
    for n in 0..BEGUN + GREETED {
        let stream = if n < BEGUN { begun(&connection).await } else { connection.greeting().await };
        // The node may have closed the connection because of earlier streams.
        let Ok(stream) = stream else { break };
        open.push(stream);
        opened.fetch_add(1, Ordering::Relaxed);
    }
    let answered = open.len();
    for _ in 0..MAX_STREAMS {
        match connection.unheard().await {
            Ok(stream) => open.push(stream),
            Err(_) => break,
        }
    }
    // This is sooner than for requests that do not arrive, so they are not the reason.
    let ended = timeout(Duration::from_secs(5), connection.ended()).await.is_ok();
    ended && answered == BEGUN + GREETED
}

/// Begins an offer, of which only the length and the kind are sent.
async fn begun(connection: &Connection) -> io::Result<Stream> {
    let mut stream = connection.speaking(SYNC_PROTOCOL).await?;
    stream.write_all(b"\x00\x10\x00\x00\xa1\x65offer\x82\x01\x5a\x00\x0f\xff\xf0").await?;
    stream.flush().await?;
    Ok(stream)
}

/// How many connections are begun at a time.
const AT_ONCE: usize = 32;

#[test]
#[ignore = "slow"]
fn ten_thousand_connections_of_a_stranger_keep_nobody_out() {
    let _alone = heavy();
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let ann = lan.host(0).chat("ann").room("general").start();
    let node = tcp_address(&ann);
    let pid = ann.pid();
    let memory = Memory::of(&ann);
    let tried = AtomicUsize::new(0);
    let let_in = AtomicUsize::new(0);
    meanwhile_on(&lan, 2, connect_many(node, &tried, &let_in), || {
        wait_counted("connections were let in", &let_in, AT_ONCE);
        // Bob comes while strangers take every free place.
        let bob = lan.host(1).chat("bob").room("general").start();
        bob.wait_peers(1);
        talk(&bob, &ann, "during the siege", 1000);
        wait_counted("connections were tried", &tried, MANY);
        talk(&bob, &ann, "and after that", 100);
        eprintln!("{let_in:?} of {tried:?} were let in");
        assert!(gauge::fds(pid) < 400, "{} files", gauge::fds(pid));
    });
    memory.peak_is_within(2 * GROWTH);
}

async fn connect_many(node: SocketAddr, tried: &AtomicUsize, let_in: &AtomicUsize) {
    join_all((0..AT_ONCE).map(|_| async {
        let mut open = Vec::new();
        while tried.load(Ordering::Relaxed) < MANY {
            match timeout(Duration::from_secs(5), Connection::to(node)).await {
                Ok(Ok(connection)) => {
                    let_in.fetch_add(1, Ordering::Relaxed);
                    open.push(connection);
                }
                _ => sleep(Duration::from_millis(5)).await,
            }
            tried.fetch_add(1, Ordering::Relaxed);
        }
        pending::<()>().await;
    }))
    .await;
}

/// Needs an optimised program, which `DISTCHAT_BIN` names, and a machine that does nothing else.
#[cfg(feature = "full")]
#[test]
#[ignore = "a measurement: how long others wait for each other's messages while strangers open as much as they can"]
fn measure_latency_during_a_connection_flood() {
    let Scene { _alone, _machine, ann, bob, node, memory: _ } = Scene::begin();
    let begun = AtomicUsize::new(0);
    let done = AtomicUsize::new(0);
    let mut longest = Duration::ZERO;
    let mut during = |what: &str, least: usize, flood: &mut (dyn Future<Output = ()> + Send + Unpin)| {
        begun.store(0, Ordering::Relaxed);
        let p99 = meanwhile(flood, || {
            wait_counted(what, &begun, least);
            Waits::between(&bob, &ann, what, 2000).p99(what)
        });
        longest = longest.max(p99);
        eprintln!("by then there were {begun:?} of them");
    };
    during("connections", 1, &mut Box::pin(connect_many(node, &begun, &done)));
    during("streams", 1, &mut Box::pin(open_many_streams(node, &begun, &done)));
    during("subscriptions", 1000, &mut Box::pin(subscribe_to_many(node, &begun)));
    assert!(longest < GOAL);
}

/// A stranger with many addresses connects to both nodes that want to meet.
#[test]
#[ignore = "slow"]
fn silent_connections_do_not_block_peers() {
    const ADDRESSES: usize = 16;
    const AT_ONCE: usize = 16;
    const PORT: u16 = 4001;
    let Some(lan) = skip::lan_or_skip(3) else { return };
    let _alone = heavy();
    let start = |host: usize, name| {
        lan.host(host).chat(name).room("general").listen(&format!("/ip4/0.0.0.0/tcp/{PORT}")).start()
    };
    let own = |n: usize| format!("10.77.0.{}", 100 + n);
    let add: Vec<_> = (0..ADDRESSES).map(|n| format!("address add {}/24 dev eth0", own(n))).collect();
    lan.ip(2, &add.join("\n"));
    let nodes = [0, 1].map(|host| SocketAddr::new(lan.address(host).parse().unwrap(), PORT));
    let ann = start(0, "ann");
    let opened = AtomicUsize::new(0);
    let memory = Memory::of(&ann);
    let flood = async {
        let opened = &opened;
        let from = (0..ADDRESSES).flat_map(|n| nodes.map(|node| (own(n).parse().unwrap(), node)));
        let all = from.flat_map(|way| [way; AT_ONCE]).map(|(own, node)| async move {
            loop {
                // However the connection ends, another one follows.
                let _ = be_silent(own, node, opened).await;
                sleep(Duration::from_millis(20)).await;
            }
        });
        join_all(all).await;
    };
    meanwhile_on(&lan, 2, flood, || {
        wait_counted("connections were opened", &opened, 1000);
        let bob = start(1, "bob");
        bob.wait_peers(1);
        talk(&bob, &ann, "during the siege", 200);
        wait_counted("connections were opened", &opened, MANY);
        talk(&ann, &bob, "and after that", 100);
        assert!(gauge::fds(ann.pid()) < 400, "{} files", gauge::fds(ann.pid()));
    });
    memory.peak_is_within(2 * GROWTH);
}

/// Connects, and stays silent until the node closes the connection.
async fn be_silent(own: IpAddr, node: SocketAddr, opened: &AtomicUsize) -> io::Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(SocketAddr::new(own, 0))?;
    let mut stream = socket.connect(node).await?;
    opened.fetch_add(1, Ordering::Relaxed);
    // The node says which protocols it speaks.
    while tokio::io::AsyncReadExt::read(&mut stream, &mut [0; 64]).await? > 0 {}
    Ok(())
}
