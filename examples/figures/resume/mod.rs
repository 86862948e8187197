//! Resuming at a cursor, in a history and in one that is ten times as long.

pub(crate) mod log;

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use distchat_node::{Cursor, Node, Room};

use crate::{machine::percentile, talk::say};

/// How many lines have arrived since the cursor.
const MISSED: usize = 100;
const ROUNDS: usize = 101;

async fn open(dir: &Path) -> Result<(Node, Room)> {
    let node = Node::builder().data_dir(dir).nick("ana").offline(true).start().await?;
    let room = node.open_room(&"general".parse()?).await?;
    Ok((node, room))
}

async fn fill(dir: &Path, count: usize) -> Result<Cursor> {
    let (node, room) = open(dir).await?;
    say(&room, count).await?;
    let cursor = node.arrivals(room.name()).end().await?;
    say(&room, MISSED).await?;
    // Wait for the search indexer, which would take a core from the measurement. Any search tells whether it still runs.
    while node.search("x", 0).await?.indexing.is_some() {
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    node.shutdown().await;
    Ok(cursor)
}

async fn resume(node: &Node, room: &Room, cursor: &Cursor) -> Result<Duration> {
    let start = Instant::now();
    let page = node.arrivals(room.name()).read(cursor, usize::MAX).await?;
    ensure!(page.lines.len() == MISSED && !page.gap, "{} of {MISSED} lines, or a gap", page.lines.len());
    Ok(start.elapsed())
}

pub(crate) async fn run(scratch: &Path, count: usize) -> Result<()> {
    let mut readers = Vec::new();
    for count in [count, 10 * count] {
        let dir = scratch.join(count.to_string());
        let cursor = fill(&dir, count).await?;
        let start = Instant::now();
        let (node, room) = open(&dir).await?;
        let opening = start.elapsed();
        let first = resume(&node, &room, &cursor).await?;
        println!("  {count} lines: the node and its room open in {opening:.1?}, and the first read takes {first:.2?}");
        readers.push((node, room, cursor));
    }
    let mut times = [Vec::new(), Vec::new()];
    // They take turns, so that noise hits both alike.
    for _ in 0..ROUNDS {
        for ((node, room, cursor), times) in readers.iter().zip(&mut times) {
            times.push(resume(node, room, cursor).await?);
        }
    }
    let [short, long] = times.map(|mut times| percentile(&mut times, 50));
    let ratio = long.div_duration_f64(short);
    println!("  reading {MISSED} missed lines: medians of {short:.2?} and {long:.2?}, a ratio of {ratio:.2}");
    for (node, ..) in readers {
        node.shutdown().await;
    }
    Ok(())
}
