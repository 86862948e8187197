//! Invalid frames: too long, nested too deeply, with false lengths, cut off, and never ending.

use std::{
    future::pending,
    io,
    iter::repeat,
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::{Duration, Instant},
};

use distchat_crdt::sync::SYNC_PROTOCOL;
use distchat_hostile::{Connection, Stream};
use distchat_tests::{
    Chat, Mark, PATIENCE,
    helpers::{
        budget::time,
        hostile::{meanwhile, run_hostile},
    },
};
use futures::{AsyncReadExt, AsyncWrite, AsyncWriteExt, future::join_all};
use tokio::time::{sleep, timeout};

use super::{GROWTH, Scene, talk, wait_counted, wait_counter};

/// The head of an offer, and how many bytes of messages follow it.
const HEAD: &[u8] = b"\xa1\x65offer\x82\x01\x5a\x00\x0f\xff\xf0";
const BODY: usize = 0xf_fff0;

fn with_length(length: u32, body: &[u8]) -> Vec<u8> {
    [&length.to_be_bytes(), body].concat()
}

/// Sends bytes on a sync stream of a new connection, until the node refuses them.
async fn assert_refused(node: std::net::SocketAddr, bytes: &[u8]) {
    let connection = Connection::to(node).await.unwrap();
    let (mut from, mut to) = connection.speaking(SYNC_PROTOCOL).await.unwrap().split();
    let send = async {
        // The node may end the stream before it has everything, or just stop reading.
        let _ = to.write_all(bytes).await;
        let _ = to.close().await;
        pending::<()>().await;
    };
    let mut answer = Vec::new();
    let read = tokio::select! {
        () = send => unreachable!("it goes on until there is an answer"),
        read = timeout(PATIENCE, from.read_to_end(&mut answer)) => read.expect("it waits for more"),
    };
    let refusal = answer.get(4..).is_some_and(|frame| frame.starts_with(b"\xa1\x67refused"));
    assert!(read.is_err() || answer.is_empty() || refusal, "answered by {answer:02x?}");
}

/// Sends bytes as gossip on a new connection, until the node ends the stream.
async fn assert_gossip_ends(node: std::net::SocketAddr, bytes: &[u8]) {
    let connection = Connection::to(node).await.unwrap();
    let (mut from, mut to) = connection.speaking("/meshsub/1.1.0").await.unwrap().split();
    let send = async {
        // The node may end the stream before it has everything.
        let _ = to.write_all(bytes).await;
        let _ = to.close().await;
        pending::<()>().await;
    };
    let mut said = Vec::new();
    tokio::select! {
        () = send => unreachable!("it goes on until the stream ends"),
        // The stream may end with or without an error.
        end = timeout(PATIENCE, from.read_to_end(&mut said)) => drop(end.expect("it waits for more")),
    }
}

#[test]
#[ignore = "slow"]
fn bad_frames_are_refused_and_cost_nothing() {
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    run_hostile(async {
        // 64 MiB, announced and then sent, as far as the node reads them.
        assert_refused(node, &with_length(64 << 20, &vec![0; 64 << 20])).await;
        // An offer of the largest size, whose bytes are no messages.
        let offer = [HEAD, &vec![0xff; BODY]].concat();
        assert_refused(node, &with_length(offer.len() as u32, &offer)).await;
        // Nested ten thousand deep.
        for opener in [0x81_u8, 0x9f, 0xa1, 0xbf, 0xc0] {
            let deep = [b"\xa1\x64have".as_slice(), &vec![opener; 10_000]].concat();
            assert_refused(node, &with_length(deep.len() as u32, &deep)).await;
        }
        // Lists and strings that claim an enormous length.
        for bomb in [
            &b"\xa1\x65offer\x82\x00\x5b\x7f\xff\xff\xff\xff\xff\xff\xff"[..],
            b"\xa1\x64have\x82\x00\x9b\xff\xff\xff\xff\xff\xff\xff\xff",
            b"\xa1\x65hello\x82\x00\x9b\x00\x00\x00\xff\xff\xff\xff\xff",
            b"\xbb\xff\xff\xff\xff\xff\xff\xff\xff",
        ] {
            assert_refused(node, &with_length(bomb.len() as u32, bomb)).await;
        }
        // Cut off: the stream ends before the announced length.
        let connection = Connection::to(node).await.unwrap();
        for cut in 0..=6 {
            let mut stream = connection.speaking(SYNC_PROTOCOL).await.unwrap();
            stream.write_all(&with_length(1000, b"\xa1\x64")[..cut]).await.unwrap();
            stream.close().await.unwrap();
        }
        // The same as gossip, whose lengths are varints: 64 MiB announced, without and with the data; a length that
        // never ends; a frame that is cut off; one whose parts are longer than itself; and bytes that are no frame at
        // all.
        let announced = b"\x80\x80\x80\x20";
        assert_gossip_ends(node, announced).await;
        assert_gossip_ends(node, &[&announced[..], &vec![0; 64 << 20]].concat()).await;
        assert_gossip_ends(node, &[0xff; 1000]).await;
        assert_gossip_ends(node, b"\xe8\x07\x12\x64").await;
        assert_gossip_ends(node, b"\x0c\x12\xff\xff\xff\xff\x0f\x12\xff\xff\xff\xff\x0f").await;
        assert_gossip_ends(node, &vec![0x0a; 200_000]).await;
    });
    memory.peak_is_within(GROWTH);
    talk(&bob, &ann, "afterwards", 100);
}

/// How many connections have streams on which bytes drip in, and how many such streams each has. On half of the
/// connections, not even the length of a request is ever complete.
const CONNECTIONS: usize = 10;
const OF_EACH: usize = 50;
/// How long the node waits for the next piece of a request whose length came at once, and for a length.
const LIMITS: [Duration; 2] = [Duration::from_secs(12), Duration::from_secs(3)];
/// How much later than this a busy computer may end a stream.
const LATE: Duration = Duration::from_secs(10);

/// What has become of the streams of one kind.
#[derive(Default)]
struct Drips {
    established: AtomicUsize,
    ended: AtomicUsize,
    /// How long the longest stream has lived.
    longest: Mutex<Duration>,
}

#[test]
#[ignore = "slow"]
fn five_hundred_streams_that_drip_keep_nobody_out() {
    let Scene { _alone, _machine, ann, mut bob, node, memory } = Scene::begin();
    let drips = [Drips::default(), Drips::default()];
    let again = AtomicBool::new(false);
    let dripping = async {
        let drips = &drips;
        let again = &again;
        join_all((0..CONNECTIONS).map(|n| async move {
            // A peer that is disconnected for this comes back with another identity, once the test has measured what
            // the first time has cost.
            loop {
                match Connection::to(node).await {
                    Ok(connection) => {
                        let kind = n % 2;
                        join_all((0..OF_EACH).map(|_| drip(&connection, kind, &drips[kind]))).await;
                    }
                    Err(_) => sleep(Duration::from_millis(100)).await,
                }
                while !again.load(Ordering::Relaxed) {
                    sleep(Duration::from_millis(10)).await;
                }
            }
        }))
        .await;
    };
    meanwhile(dripping, || {
        let half = CONNECTIONS / 2 * OF_EACH;
        for drips in &drips {
            wait_counted("streams were established", &drips.established, half);
        }
        // The node must end all of them, because nothing else does.
        for drips in &drips {
            wait_counted("streams were ended", &drips.ended, half);
        }
        for (drips, limit) in drips.iter().zip(LIMITS) {
            let longest = *drips.longest.lock().unwrap();
            eprintln!("{:?} of {:?} have ended after up to {longest:?}", drips.ended, drips.established);
            assert!(longest < time(limit + LATE), "it lived for {longest:?}");
        }
        memory.peak_is_within(GROWTH);
        again.store(true, Ordering::Relaxed);
        for drips in &drips {
            wait_counted("streams were established", &drips.established, 2 * half);
        }
        bring_much(&mut bob, &ann);
    });
    // What Bob sends takes as much by itself as two `GROWTH`, for a moment.
    memory.peak_is_within(4 * GROWTH);
    memory.kept_is_within(2 * GROWTH);
    let _ = bob.fingerprint();
}

/// Restarts a chat, which then has much to send: offers of a mebibyte, the kind that the drips pretend to be.
fn bring_much(from: &mut Chat, to: &Chat) {
    from.stop();
    from.restart();
    let long = "x".repeat(10_000);
    for n in 0..300 {
        from.say(&format!("{n} {long}"));
    }
    to.wait_from(Mark::START, "all of it", PATIENCE, |event| {
        event["text"].as_str().is_some_and(|text| text.starts_with("299 "))
    });
}

/// Drips on a stream until the node ends it.
async fn drip(connection: &Connection, kind: usize, drips: &Drips) {
    let Ok(stream) = connection.speaking(SYNC_PROTOCOL).await else { return };
    drips.established.fetch_add(1, Ordering::Relaxed);
    let began = Instant::now();
    drip_on(stream, kind).await;
    let mut longest = drips.longest.lock().unwrap();
    *longest = longest.max(began.elapsed());
    drips.ended.fetch_add(1, Ordering::Relaxed);
}

/// Sends a byte a second of what looks like a long offer, until the node has enough of it. For kind 0, the offer's
/// length and beginning come at once.
async fn drip_on(stream: Stream, kind: usize) {
    let begun = with_length(1 << 20, HEAD);
    let (mut from, mut to) = stream.split();
    let drip = async {
        let at_once = if kind == 0 { begun.len() } else { 0 };
        let _ = send(&mut to, &begun[..at_once]).await;
        for byte in begun[at_once..].iter().chain(repeat(&0)) {
            // Three seconds are up before a length of four bytes is complete.
            sleep(Duration::from_secs(1)).await;
            if send(&mut to, &[*byte]).await.is_err() {
                break;
            }
        }
        pending::<()>().await;
    };
    let mut answer = Vec::new();
    tokio::select! {
        () = drip => unreachable!("it goes on until there is an answer"),
        // The answer is a refusal, or nothing at all.
        _ = from.read_to_end(&mut answer) => {}
    }
}

async fn send(stream: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> io::Result<()> {
    stream.write_all(bytes).await?;
    stream.flush().await
}

#[test]
#[ignore = "slow"]
fn hundreds_of_long_requests_at_once_are_put_off() {
    const CONNECTIONS: usize = 40;
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let flood = async {
        let connections = join_all((0..CONNECTIONS).map(|_| Connection::to(node))).await;
        let connections: Vec<_> = connections.into_iter().map(Result::unwrap).collect();
        // All of them begin before any goes on. Otherwise most would not begin in time.
        let begun = join_all(connections.iter().flat_map(|connection| (0..12).map(|_| begin_offer(connection)))).await;
        join_all(begun.into_iter().enumerate().map(|(n, stream)| without_end(stream, n % 2))).await;
    };
    meanwhile(flood, || {
        wait_counter(&ann, "crowded", 100);
        talk(&bob, &ann, "meanwhile", 100);
    });
    // All that is sent would take eight times as much.
    memory.peak_is_within(6 * GROWTH);
}

#[test]
#[ignore = "slow"]
fn offers_that_lack_only_their_end_are_held_once() {
    /// In all, the offers have a few MiB less than may be read at once. Each connection has fewer than it is closed
    /// for.
    const CONNECTIONS: usize = 3;
    const OF_EACH: usize = 4;
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let offers = async {
        join_all((0..CONNECTIONS).map(|_| async {
            let connection = Connection::to(node).await.unwrap();
            join_all((0..OF_EACH).map(async |_| without_end(begin_offer(&connection).await, 0).await)).await;
        }))
        .await;
    };
    meanwhile(offers, || {
        let too_slow = wait_counter(&ann, "too_slow", CONNECTIONS * OF_EACH);
        assert_eq!(too_slow, (CONNECTIONS * OF_EACH) as u64, "each once");
        talk(&bob, &ann, "meanwhile", 100);
    });
    memory.peak_is_within(2 * GROWTH);
}

#[test]
#[ignore = "slow"]
fn bytes_after_a_request_are_refused_and_cost_nothing() {
    const CONNECTIONS: usize = 40;
    /// A few less than the node accepts.
    const STREAMS: usize = 60;
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let disconnected = AtomicUsize::new(0);
    let all_disconnected = tokio::sync::Barrier::new(CONNECTIONS);
    let flood = async {
        join_all((0..CONNECTIONS).map(|_| async {
            // On a busy computer, a connection may end for another reason. So its peer comes back, with another identity.
            let mut first = true;
            loop {
                match Connection::to(node).await {
                    Ok(connection) => {
                        join_all((0..STREAMS).map(|_| with_more_behind(&connection))).await;
                        if first {
                            first = false;
                            disconnected.fetch_add(1, Ordering::Relaxed);
                            // All share one thread. Those that come back could slow the last one down so much that its
                            // requests time out, which is no offence.
                            all_disconnected.wait().await;
                        }
                    }
                    Err(_) => sleep(Duration::from_millis(100)).await,
                }
            }
        }))
        .await;
    };
    meanwhile(flood, || {
        talk(&bob, &ann, "meanwhile", 100);
        wait_counted("were disconnected", &disconnected, CONNECTIONS);
        let refused = wait_counter(&ann, "refused", CONNECTIONS);
        // The node tolerates eight of each peer.
        wait_counter(&ann, "malformed", 8 * refused as usize);
    });
    memory.peak_is_within(2 * GROWTH);
}

/// Sends a valid request, then as much as a stream may bring unasked, and never ends the stream. Does so again and again
/// until the node ends the connection.
async fn with_more_behind(connection: &Connection) {
    let mut bytes = with_length(9, b"\xa1\x64have\x82\x01\x80");
    bytes.resize(256 * 1024, 0);
    while connection.lives() {
        let send = async {
            let mut stream = connection.speaking(SYNC_PROTOCOL).await?;
            stream.write_all(&bytes).await?;
            stream.flush().await?;
            stream.read_to_end(&mut Vec::new()).await
        };
        // The node's answer does not matter. If the computer is so busy that a request arrives too slowly, the node forgets
        // the stream, and never makes room for the rest.
        let _ = timeout(Duration::from_secs(5), send).await;
    }
}

/// Sends the length and the head of an offer of a mebibyte.
async fn begin_offer(connection: &Connection) -> Option<Stream> {
    let mut stream = connection.speaking(SYNC_PROTOCOL).await.ok()?;
    send(&mut stream, &with_length((HEAD.len() + BODY) as u32, HEAD)).await.ok()?;
    Some(stream)
}

/// Sends the rest of an offer, except its last `lacks` bytes and the end of the stream.
async fn without_end(stream: Option<Stream>, lacks: usize) {
    // The node's reaction does not matter: it may read on, put the offer off, or end the stream.
    if let Some(mut stream) = stream
        && send(&mut stream, &vec![0; BODY - lacks]).await.is_ok()
    {
        pending().await
    }
}
