//! A private room is a room whose name cannot be guessed. Its invitation travels in a direct message.
//!
//! Run with `cargo run --example private_room`.

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use anyhow::{Context, Result, ensure};
use distchat_examples::{PATIENCE, connect, local, wait_for_lines};
use distchat_node::{Invitation, Node, Page, Post, Subscription, Update};

async fn start(name: &str) -> Result<Node> {
    Ok(local(name)?.memory(true).conversations(true).start().await?)
}

async fn invited(updates: &mut Subscription<Update>) -> Option<Box<Invitation>> {
    loop {
        if let Update::Invited(invitation) = updates.next().await? {
            return Some(invitation);
        }
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let alice = start("alice").await?;
    let bob = start("bob").await?;
    let eve = start("eve").await?;
    connect(&alice, &bob).await?;
    connect(&alice, &eve).await?;
    let guessed = eve.open_room(&"team".parse()?).await?;

    let team = alice.create_private(&"team".parse()?).await?;
    team.post(&Post::text("the launch is on Friday")).await?;

    let mut updates = bob.subscribe();
    alice.invite(team.name(), bob.author()).await?;
    let invitation = tokio::time::timeout(PATIENCE, invited(&mut updates)).await?.context("bob has shut down")?;
    println!("bob is invited to {} by {}", invitation.label, invitation.from.author.short());
    let joined = bob.accept_invitation(invitation.key).await?;
    println!("bob reads in {}: {}", joined.name(), wait_for_lines(&joined, 1).await?.concat());

    ensure!(guessed.lines(Page::Newest(10)).await?.is_empty(), "eve reads along");
    println!("eve reads nothing in {}, which is another room", guessed.name());
    for node in [alice, bob, eve] {
        node.shutdown().await;
    }
    Ok(())
}
