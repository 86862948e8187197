//! A new device is linked to a daemon with a long history, against a plain catch-up from the same daemon.

use std::{
    path::Path,
    process::Stdio,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_tests::{Chat, Launch, Machine, PATIENCE};
use tokio::task::block_in_place;

use crate::machine;

pub(crate) async fn run(history: &Path, scratch: &Path) -> Result<()> {
    // Work on a copy, made by backup and restore: linking changes the profile, and other measurements use it, too.
    let host = Machine::loopback();
    let old = scratch.join("old");
    let profile = |name: &str| host.chat(name).data_dir(&old).without_rooms();
    let backup = scratch.join("backup");
    block_in_place(|| {
        timed(host.chat("node0").data_dir(history).without_rooms().options(["backup"]).options([&backup]))?;
        timed(profile("old").options(["restore"]).options([&backup]))
    })?;
    let daemon = block_in_place(|| profile("old").room("general").options(["daemon"]).start());
    // The daemon builds its search index first, which must not be measured.
    machine::at_rest(daemon.pid()).await?;
    block_in_place(|| {
        let plain = timed(profile("plain").options(["tail", "general", "--sync", "-n", "1"]))?;
        let offering = Chat::start(profile("old").options(["link", "--yes"]));
        let offer = offering.wait_for("a code", PATIENCE, |event| event["event"] == "link_code");
        let linked = timed(profile("new").options(["link", offer["code"].as_str().context("no code")?]))?;
        drop((offering, daemon));
        let list_rooms = |name| profile(name).options(["rooms", "--linger", "0"]).run(b"").stdout.concat();
        let messages = |name| -> Result<Option<u64>> {
            let listed: serde_json::Value = serde_json::from_str(&list_rooms(name))?;
            let mut rooms = listed["rooms"].as_array().into_iter().flatten();
            Ok(rooms.find(|room| room["room"] == "general").and_then(|room| room["messages"].as_u64()))
        };
        let held = messages("new")?.context("the new device lacks the room")?;
        // A name is a message, too, so the counts of the two profiles need not be equal.
        let tolerance = 2;
        let expected = messages("plain")?.unwrap_or(0);
        ensure!(held + tolerance >= expected, "the new device has only {held} messages");
        let ratio = linked.as_secs_f64() / plain.as_secs_f64();
        println!("  {held} messages: linked in {linked:.2?}, a plain catch-up {plain:.2?}, a ratio of {ratio:.2}");
        Ok(())
    })
}

fn timed(launch: Launch) -> Result<Duration> {
    let mut command = launch.command();
    let start = Instant::now();
    let output = command.stdout(Stdio::null()).stderr(Stdio::piped()).output()?;
    ensure!(output.status.success(), "{}: {}", output.status, String::from_utf8_lossy(&output.stderr));
    Ok(start.elapsed())
}
