//! Indexes real chat lines, and some in Chinese and Thai, and times queries of every kind.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result};
use distchat_node::{Node, Post, Query};
use distchat_tests::transcript;
use futures::{StreamExt, TryStreamExt};

/// Texts without spaces between their words. They replace the first two of every forty lines.
const UNSPACED: [&str; 2] = ["我们明天在北京开会，请大家准时到", "พรุ่งนี้ไปกินข้าวกันไหม"];
const QUERIES: [&str; 12] =
    ["the", "t", "ubuntu", "sudo apt", "xylophone", "the z", "\"the to\"", "C++", "北京", "会", "京北", "ข้าว"];

pub(crate) async fn run(scratch: &Path, count: usize) -> Result<()> {
    let node = Node::builder().data_dir(scratch).nick("ana").offline(true).start().await?;
    let room = node.open_room(&"general".parse()?).await?;
    let english = transcript::texts().iter().cycle();
    let lines = english.zip(0..count).map(|(line, number)| UNSPACED.get(number % 40).unwrap_or(line));
    let posts = futures::stream::iter(lines).map(async |line| room.post(&Post::text(*line)).await);
    posts.buffered(1024).try_for_each(async |_| Ok(())).await?;
    // Any search tells whether the index is still being built.
    while node.search("x", 0).await?.indexing.is_some() {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let mut filtered = Query::new("the");
    filtered.author = Some("ana".into());
    filtered.rooms = vec![room.name().clone()];
    for query in QUERIES.map(Query::new).into_iter().chain([filtered]) {
        let mut times = Vec::new();
        let mut hits = 0;
        for _ in 0..5 {
            let start = Instant::now();
            hits = node.find(&query, 50).await?.hits.len();
            times.push(start.elapsed());
        }
        times.sort();
        let filters = if query.has_filter() { ", by room and author" } else { "" };
        println!("  {}{filters}: {hits} found in {:.1?}", query.words, times[times.len() / 2]);
    }
    let index = node.directory().context("no directory")?.join("search.sqlite3");
    node.shutdown().await;
    let metadata = tokio::task::spawn_blocking(|| std::fs::metadata(index)).await??;
    println!("  the index has {} bytes for each line", metadata.len() / count as u64);
    Ok(())
}
