//! A room's task crashes, its supervisor starts it again, and nothing is lost.
//!
//! In the Elixir original: `Process.exit(pid, :kill)`, and the supervisor starts an empty `ChatServer`. Here the new
//! task loads the room from the store, the handle stays valid, and a task that keeps crashing stays down until a user
//! restarts it.
//!
//! Run with `cargo run --example crash_recovery`.

#![allow(clippy::print_stdout, reason = "an example shows what it does")]

use anyhow::{Result, ensure};
use distchat_examples::{start, wait};
use distchat_node::{Page, Post, RoomError, RoomState, Update};

#[tokio::main]
async fn main() -> Result<()> {
    // The crashes are intended, so print one line for each instead of a backtrace.
    std::panic::set_hook(Box::new(|panic| println!("  panic: {}", panic.payload_as_str().unwrap_or("?"))));

    let alice = start("alice").await?;
    let mut events = alice.subscribe();
    let room = alice.open_room(&"general".parse()?).await?;
    let other = alice.open_room(&"other".parse()?).await?;
    room.post(&Post::text("before the crash")).await?;
    other.post(&Post::text("in another room")).await?;

    // The supervisor restarts a room five times within a minute.
    for crash in 1..=5 {
        room.crash().await?;
        wait(&mut events, |event| is_general_in_state(event, RoomState::Restarted)).await?;
        // The handle is the same: there is no need to open the room again.
        room.post(&Post::text(format!("after crash {crash}"))).await?;
        println!("crash {crash}: restarted, {} messages there", room.lines(Page::Newest(50)).await?.len());
    }
    let texts: Vec<String> = room.lines(Page::Newest(50)).await?.iter().map(|line| line.body.to_string()).collect();
    ensure!(texts.len() == 6 && texts[0] == "before the crash", "a message was lost: {texts:?}");

    room.crash().await?;
    wait(&mut events, |event| is_general_in_state(event, RoomState::Failed)).await?;
    let refused = room.post(&Post::text("anybody?")).await;
    println!("crash 6 within a minute: {}", refused.as_ref().err().map_or_else(String::new, ToString::to_string));
    ensure!(matches!(refused, Err(RoomError::Failed(_))), "a failed room says so");
    ensure!(other.post(&Post::text("still here")).await.is_ok(), "the other room does not notice");

    room.restart().await?;
    wait(&mut events, |event| is_general_in_state(event, RoomState::Restarted)).await?;
    room.post(&Post::text("started by hand")).await?;
    let count = room.lines(Page::Newest(50)).await?.len();
    println!("restarted by hand: {count} messages there");
    ensure!(count == 7, "a message was lost");
    alice.shutdown().await;
    Ok(())
}

fn is_general_in_state(event: &Update, expected: RoomState) -> bool {
    matches!(event, Update::Room { room, state, .. } if room.as_str() == "general" && *state == expected)
}
