//! A node misses messages while it is away, and their author leaves before it returns. It catches up from a third node.
//!
//! In the Elixir original, a node that starts asks the first node for everything. What was said while it was away is
//! lost to it if that node does not have it. Here any peer will do, at any time, and only the difference is
//! transferred.
//!
//! Run with `cargo run --example node_failure`.

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use anyhow::{Result, ensure};
use distchat_examples::{connect, local, start, wait_for_agreement, wait_for_lines};
use distchat_node::{Builder, Page, Post};

#[tokio::main]
async fn main() -> Result<()> {
    let disk = tempfile::tempdir()?;
    // Carol's history is on disk, so that she can come back as a new process.
    let carol_config = || -> Result<Builder> { Ok(local("carol")?.data_dir(disk.path())) };
    let name = "general".parse()?;

    let alice = start("alice").await?;
    let bob = start("bob").await?;
    let carol = carol_config()?.start().await?;
    connect(&alice, &bob).await?;
    connect(&carol, &alice).await?;
    let at_alice = alice.open_room(&name).await?;
    let at_bob = bob.open_room(&name).await?;
    let at_carol = carol.open_room(&name).await?;
    at_alice.post(&Post::text("everybody here?")).await?;
    wait_for_agreement([&alice, &bob], [&at_alice, &at_bob]).await?;
    wait_for_agreement([&alice, &carol], [&at_alice, &at_carol]).await?;
    println!("carol has {:?}", wait_for_lines(&at_carol, 1).await?);

    carol.shutdown().await;
    println!("carol is gone");
    for text in ["carol does not hear this", "nor this"] {
        at_alice.post(&Post::text(text)).await?;
    }
    wait_for_agreement([&alice, &bob], [&at_alice, &at_bob]).await?;
    alice.shutdown().await;
    println!("alice, who said it, is gone, too; bob wrote nothing and holds it all");

    let carol = carol_config()?.start().await?;
    let at_carol = carol.open_room(&name).await?;
    let before = at_carol.lines(Page::Newest(50)).await?.len();
    ensure!(before == 1, "carol's own disk has what she had, and that is {before} messages");
    connect(&carol, &bob).await?;
    wait_for_agreement([&bob, &carol], [&at_bob, &at_carol]).await?;
    let caught_up = wait_for_lines(&at_carol, 3).await?;
    println!("carol is back and has caught up from bob:");
    for line in &caught_up {
        println!("  {line}");
    }
    ensure!(caught_up.last().is_some_and(|line| line == "<alice> nor this"), "something is missing");
    ensure!(at_carol.fingerprint().await? == at_bob.fingerprint().await?, "the transcripts differ");
    carol.shutdown().await;
    bob.shutdown().await;
    Ok(())
}
