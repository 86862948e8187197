//! Measures what a node costs. Where there is a baseline, it is measured in the same run.
//!
//! `cargo run --release --example figures -- ROW... [--messages N] [--keep DIR] [--times N]` measures the named rows,
//! or all of them. Everything is signed, verified and on disk. The nodes use loopback TCP or a virtual LAN, and
//! nothing else. The program ends by itself.
//!
//! A *row* is one measurement of the table below. Each gets an empty temporary directory, `scratch`. With `--keep`, the
//! histories that rows start from are kept in `DIR` for the next run.
//!
//! | row | what |
//! | --- | --- |
//! | `latency` | the latency of one message on an idle network of five nodes |
//! | `broadcasts` | broadcasts a second while five nodes talk at once, on disk everywhere |
//! | `joiner` | a node with an empty history joins one with `--messages` (default 100,000) |
//! | `joiner-three` | the same from three peers at once |
//! | `joiner-death` | the same, and the first of the three shuts down when half of the messages have arrived |
//! | `fetch` | the program, with an empty profile, fetches `--messages` from a daemon |
//! | `link` | a new device is linked to a daemon with `--messages`; a plain catch-up for comparison |
//! | `opening` | a node starts on a room of `--messages`: first screen, fingerprint, memory |
//! | `search` | queries of every kind over `--messages` lines, and the size of the index |
//! | `inbox` | a daemon with `--messages` answers for the inbox and for a thread |
//! | `resume` | reading from a cursor after `--messages` lines, and after ten times as many |
//! | `log` | following a typed log of a tenth of `--messages` and of all; resets during a catch-up |
//! | `hooks` | a post through a webhook, against one through the socket |
//! | `private` | a private room and a conversation against a public room; trying `--messages` envelopes for others |
//! | `forgetting` | a room that forgets: latency, two years on a fast clock, and erasing beside another room; needs libfaketime |
//! | `team-export` | time and peak memory of `team export`, for a tenth of `--lines` and for all |
//! | `echo` | the program on a terminal, from a key to its echo: joining `--messages`, idle, and at 5,000 a second |
//! | `page` | the web page in Chromium, on `--messages`: first screen, typing in a busy room, scrolling |
//! | `guests` | 100 guests of the web page send 50 messages a second |
//! | `delivery` | the time from one program's input to another one's output, on a LAN |
//! | `writer` | one of five programs on a LAN writes `--lines`: in line mode and with `send --lines`, beside Elixir and the floor |
//! | `slow-link` | `--joiners` nodes fetch `--messages` over one link of `--kbit` and `--round-trip` ms; so does raw TCP |
//! | `crowd` | `--hosts` programs start on a LAN, `--interval` ms apart, with pairs and a team: connections, idle traffic, a line, a newcomer |
//! | `file` | a host fetches `--megabytes` from another, over a link of `--kbit` (0: no limit); so does `scp` or raw TCP |
//! | `file-class` | `--joiners` hosts fetch `--megabytes` at once, each on a link of `--kbit` |
//! | `get` | `distchat get` saves `--megabytes`, through a daemon and on its own; so does plain TCP |
//! | `idle` | wake-ups of each front end, alone on a LAN |
//! | `teams` | a team of `--hosts` (default 20) with 40 rooms, against private rooms; removals; newcomers to `--messages` |
//! | `unlisted-idle` | wake-ups and traffic of an idle node with 100 private rooms of a team, against 100 open ones |
//! | `office` | the next four rows, each for private rooms and for a team |
//! | `office-start` | a daemon starts with 20 rooms that forget, and with 20 others: time, threads, descriptors |
//! | `office-history` | `history -n 1` without a running node, with 1 and with 20 rooms that forget |
//! | `office-idle` | wake-ups of an idle node among `--hosts` (default 20) in 40 rooms |
//! | `office-disk` | what such a node writes to disk for a short line, as its sender and as a receiver |
//! | `relay-accept` | from accepting an invitation to the first screen, at 50 ms to the relay |
//! | `relay-message` | a message over a circuit, against plain TCP through the relay's host |
//! | `relay-file` | 100 MB at 100 Mbit/s and 50 ms, punched and relayed, against raw TCP |
//! | `relay-files` | 25 MB left at the relay and fetched, against raw TCP; the relay's memory; a message meanwhile |
//! | `relay-idle` | the relay's memory and CPU with 200 idle nodes, and with none |
//! | `relay-team` | how soon a team of 100 is connected by circuits alone, and what that costs the relay |
//! | `relay-roam` | how soon a laptop is back after it has changed networks |
//!
//! `headlines` stands for the rows and sizes of the README, and `relay` for the last seven rows. Those from `delivery` on
//! need root, for network namespaces. `--round-trip` and `relay` need the programs of Debian's package `vde2`.

#![allow(clippy::print_stdout, reason = "it prints figures")]

#[cfg(unix)]
mod cores;
mod crowd;
mod delivery;
#[cfg(unix)]
mod echo;
mod fetch;
mod files;
mod history;
#[cfg(unix)]
mod hooks;
#[cfg(unix)]
mod idle;
#[cfg(unix)]
mod inbox;
mod joiner;
mod least;
mod link;
mod machine;
#[cfg(target_os = "linux")]
mod office;
mod opening;
mod private;
mod relay;
mod resume;
mod search;
mod slow_link;
mod talk;
#[cfg(unix)]
mod typist;
#[cfg(unix)]
mod web;
mod writer;

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use tokio::task::block_in_place;

use crate::joiner::Sources;

const ROWS: [&str; 30] = [
    "latency",
    "broadcasts",
    "joiner",
    "joiner-three",
    "joiner-death",
    "fetch",
    "link",
    "opening",
    "search",
    "inbox",
    "resume",
    "log",
    "hooks",
    "private",
    "forgetting",
    "team-export",
    "echo",
    "page",
    "guests",
    "delivery",
    "writer",
    "slow-link",
    "crowd",
    "file",
    "file-class",
    "get",
    "idle",
    "teams",
    "unlisted-idle",
    "office",
];

/// The parts of the row `office`, which can be measured alone.
const OFFICE: [&str; 4] = ["office-start", "office-history", "office-idle", "office-disk"];

/// The rows of the README's figures.
const HEADLINES: [&str; 4] = ["delivery", "writer", "fetch", "get"];

/// The command line's options.
struct Options {
    rows: Vec<String>,
    /// How many messages the histories have that rows start from.
    messages: usize,
    /// How many lines the rows `writer` and `team-export` post.
    lines: usize,
    /// How often a row is measured.
    times: usize,
    keep: Option<PathBuf>,
    link: slow_link::LinkOptions,
    hosts: Option<usize>,
    /// The time between the starts of two hosts of a crowd.
    interval: Duration,
    megabytes: u64,
}

impl Options {
    fn parse(mut args: impl Iterator<Item = String>) -> Result<Self> {
        let link = slow_link::LinkOptions { kilobits: 10_000, round_trip_ms: 0, joiners: 1 };
        let mut options = Self {
            rows: Vec::new(),
            messages: 100_000,
            lines: 100_000,
            times: 1,
            keep: None,
            link,
            hosts: None,
            interval: Duration::from_millis(300),
            megabytes: 20,
        };
        let rows = [&ROWS[..], &relay::ROWS].concat();
        while let Some(arg) = args.next() {
            let mut value = || args.next().with_context(|| format!("{arg} wants a value"));
            match &*arg {
                "--messages" => options.messages = value()?.parse().context("--messages takes a number")?,
                "--lines" => options.lines = value()?.parse().context("--lines takes a number")?,
                "--times" => options.times = value()?.parse().context("--times takes a number")?,
                "--kbit" => options.link.kilobits = value()?.parse().context("--kbit takes a number")?,
                "--round-trip" => {
                    options.link.round_trip_ms = value()?.parse().context("--round-trip takes a number")?
                }
                "--joiners" => options.link.joiners = value()?.parse().context("--joiners takes a number")?,
                "--hosts" => options.hosts = Some(value()?.parse().context("--hosts takes a number")?),
                "--interval" => {
                    options.interval = Duration::from_millis(value()?.parse().context("--interval takes a number")?)
                }
                "--megabytes" => options.megabytes = value()?.parse().context("--megabytes takes a number")?,
                "--keep" => options.keep = Some(value()?.into()),
                "headlines" => {
                    options.messages = 1_000_000;
                    options.megabytes = 500;
                    options.rows.extend(HEADLINES.map(str::to_owned));
                }
                "relay" => options.rows.extend(relay::ROWS.map(str::to_owned)),
                row if rows.contains(&row) || OFFICE.contains(&row) => options.rows.push(arg),
                other => bail!("{other} is no row: there are {}", rows.join(", ")),
            }
        }
        if options.rows.is_empty() {
            options.rows = rows.into_iter().map(str::to_owned).collect();
        }
        Ok(options)
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let mut args = std::env::args().skip(1).peekable();
    if args.next_if(|arg| arg == opening::CHILD).is_some() {
        let dir = args.next().context("no directory")?;
        return opening::child(Path::new(&dir)).await;
    }
    let options = Options::parse(args)?;
    let temporary = tempfile::tempdir()?;
    let kept = options.keep.as_deref().unwrap_or(temporary.path());
    for row in &options.rows {
        println!("{row}");
        for n in 0..options.times {
            let scratch = temporary.path().join(format!("{row}{n}"));
            std::fs::create_dir(&scratch)?;
            match &**row {
                "latency" => talk::latency(&scratch).await?,
                "broadcasts" => talk::broadcasts(&scratch).await?,
                "joiner" => joiner::run(&history::of(kept, options.messages).await?, &scratch, Sources::One).await?,
                "joiner-three" => {
                    joiner::run(&history::of(kept, options.messages).await?, &scratch, Sources::Three).await?
                }
                "joiner-death" => {
                    joiner::run(&history::of(kept, options.messages).await?, &scratch, Sources::ThreeAndOneDies).await?
                }
                "fetch" => fetch::run(&history::of(kept, options.messages).await?, &scratch).await?,
                "link" => link::run(&history::of(kept, options.messages).await?, &scratch).await?,
                "opening" => opening::run(&history::of(kept, options.messages).await?).await?,
                #[cfg(not(unix))]
                "echo" => println!("  skipped: needs the pseudo-terminals of Unix"),
                #[cfg(unix)]
                "echo" => echo::run(&history::of(kept, options.messages).await?, &scratch).await?,
                "search" => search::run(&scratch, options.messages).await?,
                "resume" => resume::run(&scratch, options.messages).await?,
                "log" => resume::log::run(&scratch, options.messages).await?,
                "private" => private::run(&scratch, options.messages).await?,
                #[cfg(not(target_os = "linux"))]
                "forgetting" => println!("  skipped: needs libfaketime and /proc of Linux"),
                #[cfg(target_os = "linux")]
                "forgetting" => private::forgetting::run(&scratch).await?,
                #[cfg(not(target_os = "linux"))]
                "team-export" => println!("  skipped: needs /proc of Linux"),
                #[cfg(target_os = "linux")]
                "team-export" => Box::pin(private::export::run(&scratch, options.lines)).await?,
                #[cfg(unix)]
                "page" => {
                    let short = history::of(kept, 1000).await?;
                    let long = history::of(kept, options.messages).await?;
                    block_in_place(|| web::page(&short, &long, &scratch))?;
                }
                #[cfg(unix)]
                "guests" => block_in_place(|| web::guests(&scratch))?,
                "delivery" => block_in_place(delivery::run)?,
                "writer" => block_in_place(|| writer::run(&scratch, options.lines))?,
                "slow-link" => {
                    let history = history::of(kept, options.messages).await?;
                    block_in_place(|| slow_link::run(&history, &scratch, options.link))?;
                }
                "file" => block_in_place(|| files::pair(&scratch, options.megabytes * 1_000_000, options.link))?,
                "file-class" => block_in_place(|| files::class(&scratch, options.megabytes * 1_000_000, options.link))?,
                "get" => block_in_place(|| files::get(&scratch, options.megabytes * 1_000_000))?,
                #[cfg(not(unix))]
                "idle" | "inbox" | "hooks" | "page" | "guests" => {
                    println!("  skipped: needs the pseudo-terminals or sockets of Unix")
                }
                #[cfg(unix)]
                "inbox" => block_in_place(|| inbox::run(options.messages))?,
                #[cfg(unix)]
                "hooks" => block_in_place(hooks::run)?,
                #[cfg(unix)]
                "idle" => block_in_place(idle::run)?,
                #[cfg(not(target_os = "linux"))]
                "teams" | "unlisted-idle" => println!("  skipped: needs the network namespaces of Linux"),
                #[cfg(target_os = "linux")]
                "teams" => block_in_place(|| private::teams::run(options.hosts.unwrap_or(20), options.messages))?,
                #[cfg(target_os = "linux")]
                "unlisted-idle" => block_in_place(private::unlisted::run)?,
                #[cfg(not(target_os = "linux"))]
                row if row.starts_with("office") => println!("  skipped: needs /proc and the namespaces of Linux"),
                #[cfg(target_os = "linux")]
                row if row.starts_with("office") => block_in_place(|| office::run(row, options.hosts.unwrap_or(20)))?,
                row if relay::ROWS.contains(&row) => block_in_place(|| relay::run(row, &scratch))?,
                "crowd" => block_in_place(|| crowd::run(options.hosts.unwrap_or(60), options.interval))?,
                other => bail!("{other} is no row"),
            }
            std::fs::remove_dir_all(&scratch)?;
        }
    }
    Ok(())
}
