//! Opens a room and writes messages to it: the first thing the program can do, without any other node.
//!
//! In the Elixir original: `DistributedChat.broadcast_message("hello")`, `DistributedChat.get_messages()`.
//!
//! Run with `cargo run --example chat_room`.

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use anyhow::{Result, ensure};
use distchat_examples::start;
use distchat_node::{Page, Post};

#[tokio::main]
async fn main() -> Result<()> {
    let alice = start("alice").await?;
    let room = alice.open_room(&"lobby".parse()?).await?;
    println!("alice is in room `{}`, alone", room.name());

    for text in ["hello", "is anybody here?"] {
        let posted = room.post(&Post::text(text)).await?;
        println!("posted {text:?}: it is stored under {}", posted.key.id.short());
    }

    println!("what the room holds:");
    let lines = room.lines(Page::Newest(50)).await?;
    for line in &lines {
        println!("  <{}> {}", line.nick, line.body);
    }
    let texts: Vec<&str> = lines.iter().map(|line| line.body.text()).collect();
    ensure!(texts == ["hello", "is anybody here?"], "the room does not hold what was posted");
    ensure!(lines.iter().all(|line| line.nick == "alice"), "alice goes by her profile's name");
    alice.shutdown().await;
    Ok(())
}
