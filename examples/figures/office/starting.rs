//! Opening a profile with many rooms that forget, beside one with as many ordinary rooms.

use std::{
    fs,
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use distchat_tests::{Chat, Launch, Machine, gauge};

use super::median;

const ROOMS: usize = 20;
const TIMES: usize = 5;
/// After this time, the temporary threads of the program's start have ended.
const SETTLE: Duration = Duration::from_secs(15);
const LINE: &str = "a short line";

#[derive(Clone, Copy, PartialEq, Eq)]
enum RoomKind {
    Private,
    Team,
}

/// A profile that is alone on its machine, and has a line in each room.
struct Profile {
    title: String,
    launch: Launch,
    first_room: String,
}

impl Profile {
    fn new(room_kind: RoomKind, rooms: usize, options: &str) -> Self {
        let is_team = room_kind == RoomKind::Team;
        let launch = Machine::loopback().chat("user");
        let mut chat = launch.clone().start();
        let kind = if is_team { "team" } else { "private" };
        let create = if is_team { "/team room acme/" } else { "/private " };
        let prefix = if is_team { "acme" } else { "p" };
        if is_team {
            chat.ask("/team create acme", "joined");
        }
        for number in 0..rooms {
            chat.ask(&format!("{create}room{number}{options}"), "joined");
            chat.send(&format!("/join {prefix}/room{number}"));
            chat.say_and_wait(LINE);
        }
        chat.stop();
        Self { title: format!("{rooms} {kind}{options}"), launch, first_room: format!("{prefix}/room0") }
    }
}

/// What one start of a daemon has cost when the daemon is ready.
struct StartCost {
    time: Duration,
    threads: usize,
    descriptors: usize,
}

pub(super) fn start() -> Result<()> {
    println!(
        "  a daemon's start, median of {TIMES}; threads and descriptors when ready, and {SETTLE:?} after the last"
    );
    // The last daemon of each profile keeps running, and is measured again at rest.
    let mut resting = Vec::new();
    for (kind, options) in [
        (RoomKind::Private, ""),
        (RoomKind::Private, " --keep 30d"),
        (RoomKind::Team, ""),
        (RoomKind::Team, " --keep 30d"),
    ] {
        let profile = Profile::new(kind, ROOMS, options);
        let mut runs = Vec::new();
        let mut last = None::<Chat>;
        for _ in 0..TIMES {
            if let Some(previous) = &mut last {
                previous.stop();
            }
            let begun = Instant::now();
            let daemon = profile.launch.clone().options(["daemon"]).start();
            runs.push(StartCost {
                time: begun.elapsed(),
                threads: threads(&daemon)?,
                descriptors: gauge::fds(daemon.pid()),
            });
            last = Some(daemon);
        }
        if let Some(daemon) = last {
            resting.push((profile.title, runs, daemon));
        }
    }
    sleep(SETTLE);
    for (title, runs, daemon) in resting {
        println!(
            "    {title}: ready in {} ms; {} and {} threads; {} and {} descriptors; {} ms of CPU in all",
            median(runs.iter().map(|run| run.time)).as_millis(),
            median(runs.iter().map(|run| run.threads)),
            threads(&daemon)?,
            median(runs.iter().map(|run| run.descriptors)),
            gauge::fds(daemon.pid()),
            gauge::cpu(daemon.pid()).as_millis(),
        );
    }
    Ok(())
}

pub(super) fn history() -> Result<()> {
    println!("  `history -n 1` without a running node, median of {TIMES}");
    for (kind, rooms) in
        [(RoomKind::Private, 1), (RoomKind::Private, ROOMS), (RoomKind::Team, 1), (RoomKind::Team, ROOMS)]
    {
        let profile = Profile::new(kind, rooms, " --keep 30d");
        let mut times = Vec::new();
        for _ in 0..TIMES {
            let begun = Instant::now();
            let output = profile
                .launch
                .clone()
                .options(["history", &profile.first_room, "-n", "1", "--linger", "0"])
                .command()
                .output()?;
            times.push(begun.elapsed());
            ensure!(String::from_utf8_lossy(&output.stdout).contains(LINE), "the line is missing: {output:?}");
        }
        println!("    {}: {} ms", profile.title, median(times).as_millis());
    }
    Ok(())
}

fn threads(chat: &Chat) -> Result<usize> {
    Ok(fs::read_dir(format!("/proc/{}/task", chat.pid()))?.count())
}
