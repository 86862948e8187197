//! A room that forgets: its latency, two years of use on a clock that runs fast, and what erasing costs another room.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result, ensure};
use distchat_examples::{connect, local};
use distchat_node::Post;
use distchat_tests::{Chat, Machine, PATIENCE, clock::Clock, gauge, is, is_message};
use tokio::task::block_in_place;

use crate::{machine::percentile, talk::arrival};

/// The rooms take turns this often, so that both meet the same noise.
const PINGS: usize = 2000;
/// A quarter of the room's lifetime of 7 days.
const PERIOD_SECONDS: u64 = 42 * 60 * 60;
/// The periods of two years. One year would not show whether memory levels off: the cache of gossip ids fills for two
/// real minutes, which is about as long as that year takes.
const PERIODS: u64 = 418;
/// After a month, and after each half year.
const REPORTED_PERIODS: [u64; 5] = [17, 104, 209, 313, PERIODS];
/// How many lines each of two members posts in a period.
const LINES: usize = 100;
/// The content of the large period, during whose erasing posts are timed.
const LARGE_LINES: usize = 100_000;
const LARGE_FILE: usize = 200_000_000;

pub(crate) async fn run(disk: &Path) -> Result<()> {
    latency(disk).await?;
    block_in_place(|| {
        two_years(disk)?;
        erasing(disk)
    })
}

async fn latency(disk: &Path) -> Result<()> {
    let start = async |name| anyhow::Ok(local(name)?.data_dir(disk).start().await?);
    let ann = start("ann").await?;
    let bob = start("bob").await?;
    let label = "team".parse()?;
    connect(&ann, &bob).await?;
    let rooms = [ann.create_private(&label).await?, ann.create_forgetting(&label, "7d".parse()?).await?];
    for room in &rooms {
        bob.accept(room.full_name().as_str()).await?;
        room.on_disks(room.post(&Post::text("hello")).await?.key, 1).await?;
    }
    let mut events = bob.subscribe();
    let mut times = [const { Vec::new() }; 2];
    for ping in 0..2 * PINGS {
        let text = format!("ping {ping}");
        let begun = Instant::now();
        rooms[ping % 2].post(&Post::text(&text)).await?;
        times[ping % 2].push(arrival(&mut events, &text).await.context("bob has shut down")? - begun);
    }
    let [keeps, forgets] = times.map(|mut times| percentile(&mut times, 50));
    println!(
        "  a message: {forgets:.2?}, in an ordinary private room {keeps:.2?}, a ratio of {:.2}",
        forgets.div_duration_f64(keeps)
    );
    tokio::join!(ann.shutdown(), bob.shutdown());
    Ok(())
}

/// Starts two programs that share `general`, and a room that keeps lines for a week.
fn pair(machine: &Machine, disk: &Path) -> Result<([Chat; 2], Clock)> {
    fs::create_dir(disk)?;
    let clock = Clock::new(disk);
    let chats = ["ann", "bob"].map(|name| machine.chat(name).data_dir(disk).room("general").set_by(&clock).start());
    chats[0].ask("/private team --keep 7d", "joined");
    let invitation = chats[0].ask("/invite", "invitation")["invitation"].as_str().context("no invitation")?.to_owned();
    chats[1].ask(&format!("/accept {invitation}"), "joined");
    Ok((chats, clock))
}

fn two_years(disk: &Path) -> Result<()> {
    let machine = Machine::loopback();
    let (chats, clock) = pair(&machine, &disk.join("year"))?;
    for period in 1..=PERIODS {
        clock.set(&format!("+{}", period * PERIOD_SECONDS));
        // This makes both nodes look at their clocks now.
        for chat in &chats {
            chat.say("a new period");
        }
        for (from, to) in [(&chats[0], &chats[1]), (&chats[1], &chats[0])] {
            let mark = to.mark();
            let name = from.pid();
            let text = |line| format!("line {line} of {period} by {name}, about as long as what people write");
            for line in 0..LINES {
                post(from, &text(line))?;
            }
            to.wait_from(mark, "the last line", PATIENCE, |event| is_message(event, &text(LINES - 1)));
        }
        if REPORTED_PERIODS.contains(&period) {
            let disk = size(&chats[0].launch().profile_dir()) as f64 / 1e6;
            let memory = gauge::rss(chats[0].pid()) as f64 / 1e6;
            println!("  day {}: {disk:.1} MB on disk, {memory:.1} MB in memory", period * 7 / 4);
        }
    }
    Ok(())
}

/// Posts a line, and tries again while that is refused. After a jump of its clock, a node first has to hear its peer's clock.
fn post(chat: &Chat, text: &str) -> Result<()> {
    let until = Instant::now() + PATIENCE;
    loop {
        let mark = chat.mark();
        chat.say(text);
        let answer =
            chat.wait_from(mark, text, PATIENCE, |event| is_message(event, text) || event["code"] == "room-paused");
        if is(&answer, "message") {
            return Ok(());
        }
        ensure!(Instant::now() < until, "posts stay refused");
        std::thread::sleep(Duration::from_millis(20));
    }
}

fn erasing(disk: &Path) -> Result<()> {
    let machine = Machine::loopback();
    let ([ann, mut bob], clock) = pair(&machine, &disk.join("erasing"))?;
    bob.stop();
    let command = |words: &[&str], input: &[u8]| ann.launch().clone().without_rooms().options(words).run(input).code;
    let lines: String =
        (0..LARGE_LINES).map(|line| format!("line {line}, about as long as what people write\n")).collect();
    ensure!(command(&["send", "p/team", "--lines"], lines.as_bytes()) == Some(0));
    ensure!(command(&["share", "p/team", "--as", "large"], &vec![7; LARGE_FILE]) == Some(0));
    ann.send("/join general");
    let slowest_post = |phase: &str| {
        let begun = Instant::now();
        let mut longest = Duration::ZERO;
        for ping in (0..).take_while(|_| begun.elapsed() < Duration::from_secs(6)) {
            let text = format!("{phase} {ping}");
            let mark = ann.mark();
            let posted = Instant::now();
            ann.say(&text);
            ann.wait_from(mark, &text, PATIENCE, |event| is_message(event, &text));
            longest = longest.max(posted.elapsed());
        }
        longest
    };
    // The lines and the file must be on disk before anything is timed.
    ensure!(std::process::Command::new("sync").status()?.success());
    // A warm-up, whose result is not used.
    slowest_post("settling");
    let before = slowest_post("before");
    let profile = ann.launch().profile_dir();
    let full = size(&profile);
    // By then the period has ended, and a lifetime of four more has passed.
    clock.set(&format!("+{}", 5 * PERIOD_SECONDS));
    let meanwhile = slowest_post("meanwhile");
    ensure!(size(&profile) + LARGE_FILE as u64 / 2 < full, "nothing was erased");
    println!("  the slowest post in another room: {meanwhile:.0?} while a large period is erased, {before:.0?} before");
    Ok(())
}

fn size(path: &Path) -> u64 {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().map(|entry| size(&entry.path())).sum(),
        Err(_) => path.metadata().map_or(0, |metadata| metadata.len()),
    }
}
