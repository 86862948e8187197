//! Following a typed log: records that arrive in order, and a catch-up of old ones.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result};
use distchat_examples::connect;
use distchat_node::{Log, LogItem, RoomError, Subscription};
use futures::{StreamExt, TryStreamExt, stream};
use tokio::time::timeout;

use crate::talk::member;

const KIND: u16 = 1;
/// How many records may be on their way to the disk.
const PIPELINE: usize = 256;
const PATIENCE: Duration = Duration::from_secs(60);

type Items = Subscription<Result<LogItem<usize>, RoomError>>;

async fn append(log: &Log<usize>, count: usize) -> Result<()> {
    let appending = stream::iter(0..count).map(async |value| log.append(&value).await.map(drop));
    Ok(appending.buffered(PIPELINE).try_collect().await?)
}

/// Reads until the reader holds this many records. Returns how many resets that took.
async fn read(items: &mut Items, count: usize) -> Result<usize> {
    let mut held = 0;
    let mut resets = 0;
    while held < count {
        match timeout(PATIENCE, items.next()).await?.context("the log has ended")?? {
            LogItem::Record { .. } => held += 1,
            LogItem::Reset => {
                held = 0;
                resets += 1;
            }
            _ => {}
        }
    }
    Ok(resets)
}

/// Appends records while they are followed. Returns how long that takes.
async fn in_order(disk: &Path, count: usize) -> Result<Duration> {
    let writer = member(disk, &format!("writer{count}")).await?;
    let log = writer.room.log(KIND);
    let mut items = log.follow();
    let start = Instant::now();
    let ((), resets) = tokio::try_join!(append(&log, count), read(&mut items, count))?;
    let time = start.elapsed();

    let start = Instant::now();
    read(&mut log.follow(), count).await?;
    println!("  {count} in order: {time:.2?}, {resets} resets; read again in {:.2?}", start.elapsed());
    writer.node.shutdown().await;
    Ok(time)
}

/// A reader with a newer record of its own meets a node that has `count` older ones.
async fn catch_up(disk: &Path, count: usize) -> Result<()> {
    let writer = member(disk, &format!("writer{count}")).await?;
    let reader = member(disk, "reader").await?;
    let log = reader.room.log(KIND);
    append(&log, 1).await?;
    let mut items = log.follow();
    let start = Instant::now();
    let ((), resets) = tokio::try_join!(connect(&reader.node, &writer.node), read(&mut items, count + 1))?;
    println!("  a catch-up of {count} older ones: {:.2?}, {resets} resets", start.elapsed());
    reader.node.shutdown().await;
    writer.node.shutdown().await;
    Ok(())
}

pub(crate) async fn run(disk: &Path, count: usize) -> Result<()> {
    let short = in_order(disk, count / 10).await?;
    let long = in_order(disk, count).await?;
    println!("  ten times as many take {:.1} times as long", long.div_duration_f64(short));
    catch_up(disk, count).await
}
