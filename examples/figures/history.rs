//! Long histories for measurements to start from: several authors talked at once, and each holds everything.

use std::{
    path::{Path, PathBuf},
    time::Instant,
};

use anyhow::{Result, ensure};

use crate::talk::{Member, close, cluster, member, talk};

/// How many nodes talked, and hold the history.
pub(crate) const HOLDERS: usize = 3;

/// Returns the data directory of the nodes `node0`, `node1`, ..., which hold `messages` messages or a few more. Creates
/// it if it does not exist.
pub(crate) async fn of(kept: &Path, messages: usize) -> Result<PathBuf> {
    let dir = kept.join(format!("history-{messages}"));
    if dir.exists() {
        return Ok(dir);
    }
    let unfinished = kept.join(format!("history-{messages}.part"));
    if unfinished.exists() {
        std::fs::remove_dir_all(&unfinished)?;
    }
    std::fs::create_dir_all(&unfinished)?;
    let start = Instant::now();
    let nodes = cluster(&unfinished, HOLDERS).await?;
    talk(&nodes, messages.div_ceil(HOLDERS) * HOLDERS).await?;
    close(nodes).await;
    let mut fingerprints = Vec::new();
    for n in 0..HOLDERS {
        let Member { node, room, .. } = member(&unfinished, &format!("node{n}")).await?;
        fingerprints.push(room.fingerprint().await?);
        node.shutdown().await;
    }
    ensure!(fingerprints.windows(2).all(|pair| pair.first() == pair.last()), "the holders differ");
    std::fs::rename(&unfinished, &dir)?;
    println!("  ({messages} messages said by {HOLDERS} nodes in {:.1?})", start.elapsed());
    Ok(dir)
}
