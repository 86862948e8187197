//! Measures how soon a pressed key is visible in the real program on a terminal, whatever arrives meanwhile.
//!
//! The program that users run, built with the same profile as this one, has a terminal of its own. Everything else is
//! in this process, on the same machine: the harness that presses keys and reads the terminal, and the node that talks
//! or whose history the program fetches.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use anyhow::{Context, Result};
use distchat_examples::local;
use distchat_node::{Post, Room};
use distchat_tests::{Key, Launch, Machine, Screen, Terminal};
use futures::{StreamExt, stream::FuturesOrdered};

use crate::{
    cores::CorePinning,
    machine,
    typist::{EchoTimes, Typist},
};

const SIZE: (u16, u16) = (120, 40);
/// How many keys are measured in each situation, and for how long at most.
const KEYS: usize = 1_000;
const LONGEST: Duration = Duration::from_secs(60);
/// How long catching up may take.
const PATIENCE: Duration = Duration::from_secs(120);
/// How often the program catches up with a history at most, even if there was time for fewer keys.
const MAX_CATCH_UPS: usize = 20;
/// How many messages arrive a second, and in how many steps.
const RATE: usize = 5_000;
const STEPS: usize = 100;
/// How many pages the user scrolls back.
const PAGES: usize = 30;

/// Types while the program joins a node that holds a history, then while nothing happens, and then while that node
/// talks.
pub(crate) async fn run(history: &Path, scratch: &Path) -> Result<()> {
    // Work on a copy: the messages written below must not stay in a history that is kept.
    let holder = scratch.join("node0");
    std::fs::create_dir(&holder)?;
    for file in std::fs::read_dir(history.join("node0"))? {
        let file = file?;
        if file.file_type()?.is_file() {
            std::fs::copy(file.path(), holder.join(file.file_name()))?;
        }
    }
    let node = local("node0")?.data_dir(scratch).start().await?;
    let room = node.open_room(&"general".parse()?).await?;
    let address = node.listeners().into_iter().next().context("it does not listen")?.to_string();

    // The node may still be building its search index, which must not be measured.
    machine::at_rest(std::process::id()).await?;

    // First with a core for each side, then with shared cores. The last program stays for the other measurements.
    all_catching_up(&room, &address, CorePinning::new()?).await?;
    let typist = all_catching_up(&room, &address, None).await?;
    let typist = idle(typist).await?;
    let typist = arriving(typist, &room, Showing::Newest).await?;
    let typist = arriving(typist, &room, Showing::Older).await?;
    blocking(move || drop(typist)).await?;
    node.shutdown().await;
    Ok(())
}

/// Runs the blocking work of the harness on another thread, so that it does not hold up the node.
async fn blocking<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Result<T> {
    tokio::task::spawn_blocking(work).await.context("the program on the terminal has failed")
}

/// Whether the program says that it is in sync, and the room agrees.
fn in_sync(screen: &Screen, room: &Room) -> bool {
    screen.contains("in sync") && room.info().sync == distchat_node::SyncState::InSync
}

/// Lets the program catch up again and again, each time without any history, until enough keys have been pressed.
/// Returns the last typist.
async fn all_catching_up(room: &Room, address: &str, pinning: Option<CorePinning>) -> Result<Typist> {
    let mut all = EchoTimes::default();
    let mut times = Vec::new();
    let pinning = pinning.map(Arc::new);
    loop {
        let launch = Machine::loopback().chat("ann").room("general");
        let (typist, keys, took) = catching_up(launch, room.clone(), address.to_owned(), pinning.clone()).await?;
        all.extend(keys);
        times.push(took);
        if all.keys.len() >= KEYS || times.len() >= MAX_CATCH_UPS {
            let shortest = times.iter().min().copied().context("it has never caught up")?;
            let longest = times.iter().max().copied().context("it has never caught up")?;
            let runs = times.len();
            let messages = room.info().messages;
            let cores =
                if pinning.is_some() { "on a core of its own" } else { "on the cores that the other node is on" };
            let what = format!(
                "catching up with {messages} messages {cores}, {runs} times in {shortest:.2?} to {longest:.2?}"
            );
            print(&what, &all);
            return Ok(typist);
        }
        blocking(move || drop(typist)).await?;
    }
}

/// Starts the program without any history, tells it the address of the node that has one, and types from that moment
/// on.
async fn catching_up(
    launch: Launch,
    room: Room,
    address: String,
    pinning: Option<Arc<CorePinning>>,
) -> Result<(Typist, EchoTimes, Duration)> {
    blocking(move || {
        let ann = Terminal::start(launch, SIZE);
        ann.wait_text("general");
        if let Some(pinning) = pinning {
            pinning.pin_other(ann.pid())?;
        }
        ann.type_text(&format!("/connect {address}"));
        ann.wait_text(&address);
        let mut typist = Typist::new(ann)?;
        typist.terminal().key(Key::Enter);
        typist.terminal().wait("an empty line", |screen| screen.before_cursor() == " ");
        let start = Instant::now();
        let mut took = None;
        let keys = typist.type_while(|ann, _| {
            took = in_sync(&ann.screen(), &room).then(|| start.elapsed());
            took.is_none() && start.elapsed() < PATIENCE
        })?;
        Ok((typist, keys, took.context("it has not caught up")?))
    })
    .await?
}

/// Waits until the program has nothing left to do, and types.
async fn idle(mut typist: Typist) -> Result<Typist> {
    machine::at_rest(typist.terminal().pid()).await?;
    blocking(move || {
        let keys = measured(&mut typist)?;
        print("idle", &keys);
        Ok(typist)
    })
    .await?
}

/// Which messages are on the screen.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Showing {
    Newest,
    Older,
}

/// Types while the other node talks.
async fn arriving(mut typist: Typist, room: &Room, showing: Showing) -> Result<Typist> {
    let scrolled = showing == Showing::Older;
    if scrolled {
        typist = blocking(move || {
            for _ in 0..PAGES {
                typist.terminal().key(Key::PageUp);
            }
            typist.terminal().wait_text("▼ newest");
            typist
        })
        .await?;
    }
    let stop = Arc::new(AtomicBool::new(false));
    let start = Instant::now();
    let talking = tokio::spawn(talk(room.clone(), Arc::clone(&stop)));
    let typed = blocking(move || {
        // The first second is not typical.
        std::thread::sleep(Duration::from_secs(1));
        let keys = measured(&mut typist);
        stop.store(true, Ordering::Relaxed);
        keys.map(|keys| (typist, keys))
    });
    let (mut typist, keys) = typed.await??;
    let said = talking.await??;
    let ended = start.elapsed();

    while !room.delivered().await? {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let room = room.clone();
    let last = line(said - 1);
    // Its start, such as "line 12,", is enough to find it on the screen.
    let last = last.split_inclusive(',').next().unwrap_or_default().to_owned();
    blocking(move || {
        let all = |screen: &Screen| in_sync(screen, &room) && (scrolled || screen.contains(&last));
        typist.terminal().wait("all that was said", all);
        let took = start.elapsed();
        if scrolled {
            typist.terminal().wait("the way to the newest", |screen| screen.contains("▼") && screen.contains(" new "));
        }
        let what = if scrolled { "scrolled up while they arrive" } else { "messages arrive" };
        let rate = said as f64 / took.as_secs_f64();
        let behind = took.saturating_sub(ended);
        print(&format!("{what}, {rate:.0}/s taken in, the last {behind:.2?} after it was said"), &keys);
        typist.clear();
        Ok(typist)
    })
    .await?
}

fn measured(typist: &mut Typist) -> Result<EchoTimes> {
    let start = Instant::now();
    typist.type_while(|_, keys| keys < KEYS && start.elapsed() < LONGEST)
}

/// Writes [`RATE`] messages a second until `stop` is set. Returns how many it has written: fewer if the machine cannot
/// keep up.
async fn talk(room: Room, stop: Arc<AtomicBool>) -> Result<usize> {
    let mut steps = tokio::time::interval(Duration::from_secs(1) / STEPS as u32);
    let mut pending = FuturesOrdered::new();
    let mut said = 0;
    while !stop.load(Ordering::Relaxed) {
        tokio::select! {
            _ = steps.tick(), if pending.len() < RATE => for _ in 0..RATE / STEPS {
                let text = line(said);
                said += 1;
                let room = &room;
                pending.push_back(async move { room.post(&Post::text(&text)).await });
            },
            Some(done) = pending.next(), if !pending.is_empty() => drop(done?),
        }
    }
    while let Some(done) = pending.next().await {
        done?;
    }
    Ok(said)
}

fn print(what: &str, typed: &EchoTimes) {
    let EchoTimes { mut keys, mut cat } = typed.clone();
    println!("  {what}:");
    for (what, times) in [("keys", &mut keys), ("bytes through `cat` in their pauses", &mut cat)] {
        let [p50, p90, p99, most] = [50, 90, 99, 100].map(|percent| machine::percentile(times, percent));
        println!("    {} {what}: p50 {p50:.1?}, p90 {p90:.1?}, p99 {p99:.1?}, max {most:.1?}", times.len());
    }
}

/// The text of the line with this number.
fn line(number: usize) -> String {
    format!("line {number}, and it goes on to be about as long as lines are in a chat")
}
