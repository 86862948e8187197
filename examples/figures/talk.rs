//! Five nodes that talk: measures the latency of one message, and how many messages a second they can exchange.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_examples::{connect, local};
use distchat_node::{Change, Node, Post, Room, Subscription, Update};
use distchat_tests::transcript;
use futures::{StreamExt, stream::FuturesOrdered};

use crate::{
    least,
    machine::{self, percentile},
};

/// How many nodes there are.
const NODES: usize = 5;
/// How many broadcasts are measured together.
const BROADCASTS: usize = 40_000;
/// How many messages a node may have on their way to its disk.
const PIPELINE: usize = 512;

/// A node, its room, and its events.
pub(crate) struct Member {
    pub(crate) node: Node,
    pub(crate) room: Room,
    pub(crate) events: Subscription<Update>,
}

/// Starts a node whose history is in `disk`, and opens the room that all nodes are in.
pub(crate) async fn member(disk: &Path, name: &str) -> Result<Member> {
    let config = local(name)?.data_dir(disk);
    let node = config.start().await?;
    let room = node.open_room(&"general".parse()?).await?;
    let events = node.subscribe();
    Ok(Member { node, room, events })
}

/// Starts `count` nodes, and waits until all have met in the room.
pub(crate) async fn cluster(disk: &Path, count: usize) -> Result<Vec<Member>> {
    let mut nodes: Vec<Member> = Vec::new();
    for n in 0..count {
        let new = member(disk, &format!("node{n}")).await?;
        for other in &nodes {
            connect(&new.node, &other.node).await?;
        }
        nodes.push(new);
    }
    for Member { node, room, events } in &mut nodes {
        while room.info().peers + 1 < count {
            let event = tokio::time::timeout(Duration::from_secs(20), events.next()).await;
            event.with_context(|| format!("{} does not meet the others", node.profile()))?;
        }
    }
    Ok(nodes)
}

/// Measures the time from the call to the event on each other node, for one message at a time on an idle network.
pub(crate) async fn latency(disk: &Path) -> Result<()> {
    const WARM_UP: usize = 50;
    const COUNT: usize = 500;
    let nodes = cluster(disk, NODES).await?;
    let mut readers: Vec<Subscription<Update>> = nodes.iter().skip(1).map(|member| member.node.subscribe()).collect();
    let room = &nodes.first().context("no nodes")?.room;
    let mut to_own_disk = Vec::new();
    let mut to_each_peer = Vec::new();
    let mut to_last_peer = Vec::new();
    let mut from_disk_to_peer = Vec::new();
    for n in 0..WARM_UP + COUNT {
        let text = format!("latency {n}");
        let start = Instant::now();
        let arrivals = futures::future::join_all(readers.iter_mut().map(|events| arrival(events, &text)));
        let posting = async { room.post(&Post::text(&text)).await.map(|_| start.elapsed()) };
        let (until_stored, arrivals) = futures::join!(posting, arrivals);
        let until_stored = until_stored?;
        let arrivals = arrivals.into_iter().collect::<Option<Vec<Instant>>>().context("a node has shut down")?;
        if n >= WARM_UP {
            to_own_disk.push(until_stored);
            to_each_peer.extend(arrivals.iter().map(|at| *at - start));
            from_disk_to_peer.extend(arrivals.iter().map(|at| (*at - start).saturating_sub(until_stored)));
            to_last_peer.push(arrivals.iter().map(|at| *at - start).max().unwrap_or_default());
        }
    }
    let fsync = machine::fsync(disk, COUNT)?;
    let raw = machine::tcp_round_trip(COUNT).await?;
    for (what, mut times) in [
        ("a file's fsync, the least that being on disk costs", fsync),
        ("a TCP round trip of 300 bytes", raw),
        ("on the own disk", to_own_disk),
        ("from there to the event on another node", from_disk_to_peer),
        ("in all", to_each_peer),
        ("in all, to the last of the four", to_last_peer),
    ] {
        println!("  {what}: p50 {:.2?}, p99 {:.2?}", percentile(&mut times, 50), percentile(&mut times, 99));
    }
    close(nodes).await;
    Ok(())
}

pub(crate) async fn arrival(events: &mut Subscription<Update>, text: &str) -> Option<Instant> {
    while let Some(event) = events.next().await {
        if matches!(&event, Update::Line { change: Change::Added(line), .. } if line.text() == text) {
            return Some(Instant::now());
        }
    }
    None
}

/// Measures the time until every node has every message on disk, while all nodes talk at once.
pub(crate) async fn broadcasts(disk: &Path) -> Result<()> {
    let nodes = cluster(disk, NODES).await?;
    // A warm-up, which is not measured.
    talk(&nodes, BROADCASTS / 4).await?;
    let cpu = machine::cpu();
    let start = Instant::now();
    talk(&nodes, BROADCASTS).await?;
    let took = start.elapsed();
    let cpu = machine::cpu().saturating_sub(cpu);
    close(nodes).await;
    let least = least::of_broadcasts(&disk.join("node0/history.sqlite3"), NODES)?;
    println!(
        "  {:.0}/s; {:.1} us of CPU for each, of which signing, hashing, decoding and inserting everywhere would be {:.1} us",
        BROADCASTS as f64 / took.as_secs_f64(),
        cpu.as_secs_f64() * 1e6 / BROADCASTS as f64,
        least.as_secs_f64() * 1e6,
    );
    Ok(())
}

/// Lets all nodes together write `count` lines, and waits until every node has everything on disk.
pub(crate) async fn talk(nodes: &[Member], count: usize) -> Result<()> {
    let each = count / nodes.len();
    let before = nodes.first().context("no nodes")?.room.fingerprint().await?.messages;
    for said in futures::future::join_all(nodes.iter().map(|member| say(&member.room, each))).await {
        said?;
    }
    let expect = before + (each * nodes.len()) as u64;
    let until = Instant::now() + Duration::from_secs(300);
    for Member { node, room, .. } in nodes {
        // An author's name is a message, too, so there may be more.
        while room.info().messages < expect {
            ensure!(Instant::now() < until, "{} has {} of {expect} messages", node.profile(), room.info().messages);
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
    // The names may have made up the count while the last lines are still on their way.
    while !have_same_history(nodes).await? {
        ensure!(Instant::now() < until, "the nodes' histories differ");
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    Ok(())
}

async fn have_same_history(nodes: &[Member]) -> Result<bool> {
    let mut fingerprints = Vec::new();
    for Member { room, .. } in nodes {
        // This is answered only once the messages are on disk.
        fingerprints.push(room.fingerprint().await?);
    }
    Ok(fingerprints.windows(2).all(|pair| pair.first() == pair.last()))
}

/// Posts real chat lines.
pub(crate) async fn say(room: &Room, count: usize) -> Result<()> {
    let mut pending = FuturesOrdered::new();
    for line in transcript::texts().iter().cycle().take(count) {
        if pending.len() >= PIPELINE {
            pending.next().await.transpose()?;
        }
        pending.push_back(async move { room.post(&Post::text(*line)).await });
    }
    while let Some(said) = pending.next().await {
        said?;
    }
    Ok(())
}

/// Shuts all nodes down.
pub(crate) async fn close(nodes: Vec<Member>) {
    futures::future::join_all(nodes.iter().map(|member| member.node.shutdown())).await;
}
