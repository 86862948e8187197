//! Yamux frames that no library writes: late answers to pings, and data after the end of a stream.

use std::{
    collections::BTreeMap,
    future::pending,
    io,
    net::SocketAddr,
    sync::atomic::{AtomicUsize, Ordering},
    time::Duration,
};

use distchat_crdt::{RoomId, RoomName, sync::SYNC_PROTOCOL};
use distchat_hostile::{ByHand, Rpc, WINDOW};
use distchat_tests::helpers::hostile::meanwhile;
use futures::future::join_all;
use tokio::time::sleep;

use super::{GROWTH, Scene, talk, wait_counted};

fn general() -> RoomId {
    RoomId::of(&RoomName::parse("general").unwrap())
}

#[test]
#[ignore = "slow"]
fn late_pings_earn_no_larger_windows() {
    /// More than a node reads of a member at once, in bytes.
    const IN_ALL: usize = 96 * 1024 * 1024;
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let sent = &AtomicUsize::new(0);
    let widest = &AtomicUsize::new(0);
    let flood = async {
        // This ends when the node has enough of it.
        let _ = far_away(node, IN_ALL, sent, widest).await;
        pending().await
    };
    meanwhile(flood, || {
        wait_counted("bytes were sent", sent, IN_ALL);
        talk(&bob, &ann, "meanwhile", 100);
    });
    memory.peak_is_within(GROWTH);
    let widest = widest.load(Ordering::Relaxed);
    assert!(widest <= WINDOW, "{widest} bytes might come at once on a stream");
}

/// Poses as a member far away, and sends `in_all` bytes of gossip for a room that nobody has, as fast as the node takes
/// them.
async fn far_away(node: SocketAddr, in_all: usize, sent: &AtomicUsize, widest: &AtomicUsize) -> io::Result<()> {
    let mut member = ByHand::to(node).await?;
    member.enter(general()).await?;
    while !member.is_pinged() {
        member.next().await?;
    }
    sleep(Duration::from_secs(5)).await;
    member.pong().await?;
    let stream = member.begin("/meshsub/1.1.0", &[], false).await?;
    let rpc = Rpc::default().publish("x", &[0x8a; 60_000]).bytes();
    let mut rest = &rpc[..];
    while sent.load(Ordering::Relaxed) < in_all {
        let open = member.open(stream);
        widest.fetch_max(open, Ordering::Relaxed);
        if open == 0 {
            member.next().await?;
            continue;
        }
        let (part, behind) = rest.split_at(rest.len().min(open));
        member.say(stream, part).await?;
        sent.fetch_add(part.len(), Ordering::Relaxed);
        rest = if behind.is_empty() { &rpc } else { behind };
    }
    Ok(())
}

#[test]
#[ignore = "slow"]
fn data_after_stream_end_closes_the_connection() {
    const CONNECTIONS: usize = 20;
    let Scene { _alone, _machine, ann, bob, node, memory } = Scene::begin();
    let ended = &AtomicUsize::new(0);
    let flood = async {
        join_all((0..CONNECTIONS).map(|n| async move {
            if behind_the_end(node, n % 2 == 0).await.is_err() {
                ended.fetch_add(1, Ordering::Relaxed);
            }
        }))
        .await;
        pending().await
    };
    meanwhile(flood, || {
        wait_counted("connections were ended", ended, CONNECTIONS);
        talk(&bob, &ann, "meanwhile", 100);
    });
    let counters = ann.ask("/counters", "counters");
    assert_eq!(counters["bad_streams"], CONNECTIONS, "{counters}");
    memory.peak_is_within(GROWTH);
}

/// Sends a valid request on each of many streams and ends them. Then sends as much on each as a stream may bring, at
/// once or when all requests are answered. The node does not wait for an end that it has seen, and has ended these
/// streams itself by then.
async fn behind_the_end(node: SocketAddr, waits: bool) -> io::Result<()> {
    /// A few less than the node accepts.
    const STREAMS: usize = 60;
    let mut connection = ByHand::to(node).await?;
    let mut asked = BTreeMap::new();
    for _ in 0..STREAMS {
        let stream = connection.begin(SYNC_PROTOCOL, b"\0\0\0\x09\xa1\x64have\x82\x01\x80", true).await?;
        asked.insert(stream, Vec::new());
    }
    let refused = |answer: &Vec<u8>| answer.windows(9).any(|part| part == b"\xa1\x67refused");
    while waits && !asked.values().all(refused) {
        if let Some((stream, bytes)) = connection.next().await? {
            asked.entry(stream).or_default().extend(bytes);
        }
    }
    for stream in asked.into_keys() {
        connection.say(stream, &vec![0; connection.open(stream)]).await?;
    }
    loop {
        connection.next().await?;
    }
}
