//! A team against private rooms, each on a LAN of its own with the real program. Then removals, and newcomers.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, ensure};
use distchat_tests::{Chat, Key, Lan, Launch, PATIENCE, Terminal, gauge, is_message, skip, transcript};
use serde_json::Value;

use crate::machine::percentile;

pub(crate) const ROOMS: usize = 40;
const SETTLE: Duration = Duration::from_secs(12);
/// As long as discovery and pings take to repeat themselves.
const IDLE: Duration = Duration::from_secs(60);
const MESSAGES: usize = 60;
const PAUSE: Duration = Duration::from_millis(100);
/// How many members are removed. Newcomers then take their hosts.
const CHANGES: usize = 3;
const NEWEST: &str = "the newest line";

/// Hosts that share [`ROOMS`] rooms. The first host has created them.
pub(crate) struct Group {
    pub(crate) chats: Vec<Chat>,
    lan: Lan,
}

pub(crate) fn run(hosts: usize, lines: usize) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    ensure!(hosts > CHANGES + 1, "--hosts is too small");
    // This may build the program.
    distchat_tests::binary::distchat();
    let start = Instant::now();
    let private = Group::private(hosts)?;
    let mut team = Group::team(hosts)?;
    println!("  {hosts} hosts, {ROOMS} rooms (set up in {:.0?})", start.elapsed());
    compare([&private, &team]);
    drop(private);

    let mut times = Vec::new();
    for _ in 0..CHANGES {
        times.push(team.remove_last()?);
    }
    println!("  a removal, until all report it: {times:.0?}");

    team.fill(lines)?;
    let mut times = Vec::new();
    for host in hosts - CHANGES..hosts {
        times.push(team.welcome(host)?);
    }
    println!("  from /accept to the first screen, with {lines} lines on {} hosts: {times:.2?}", team.chats.len());
    Ok(())
}

fn compare(groups: [&Group; 2]) {
    let print = |what: &str, unit: &str, [private, team]: [f64; 2]| {
        println!("  {what}: team {team:.1} {unit}, private rooms {private:.1} {unit} ({:.2})", team / private);
    };
    let received = || groups.map(|group| group.mean(|host| group.lan.received(host)));
    sleep(SETTLE);
    let before = received();
    sleep(IDLE);
    let after = received();
    print("idle traffic of a host", "B/s", [0, 1].map(|at| (after[at] - before[at]) / IDLE.as_secs_f64()));
    print("memory of a host", "MB", groups.map(|group| group.mean(|host| gauge::rss(group.chats[host].pid())) / 1e6));

    // The groups take turns, so that both meet the same noise.
    let mut times = [Vec::new(), Vec::new()];
    for number in 0..MESSAGES {
        let text = format!("message {number}");
        for (group, times) in groups.iter().zip(&mut times) {
            sleep(PAUSE);
            times.push(group.time(number % group.chats.len(), &text, |event| is_message(event, &text)));
        }
    }
    print("a message, until all show it", "ms", times.map(|mut times| percentile(&mut times, 50).as_secs_f64() * 1e3));
}

fn labels() -> impl Iterator<Item = String> {
    (1..ROOMS).map(|number| format!("room{number}")).chain(["general".to_owned()])
}

fn launch(lan: &Lan, host: usize) -> Launch {
    lan.host(host).chat(&format!("user{host}"))
}

impl Group {
    fn start(hosts: usize) -> Self {
        let lan = Lan::new(hosts);
        Self { chats: (0..hosts).map(|host| launch(&lan, host).start()).collect(), lan }
    }

    pub(crate) fn private(hosts: usize) -> Result<Self> {
        let group = Self::start(hosts);
        for label in labels() {
            group.chats[0].ask(&format!("/private {label}"), "joined");
            let accept = group.invite(&["invite", &format!("p/{label}")])?;
            for chat in &group.chats[1..] {
                chat.send(&accept);
            }
        }
        Ok(group.greeted("p"))
    }

    pub(crate) fn team(hosts: usize) -> Result<Self> {
        let group = Self::start(hosts);
        group.chats[0].ask("/team create acme", "joined");
        // A new team has the last one, `general`, already.
        for label in labels().take(ROOMS - 1) {
            group.chats[0].ask(&format!("/team room acme/{label}"), "joined");
        }
        for chat in &group.chats[1..] {
            chat.ask(&group.invite(&["team", "invite", "acme"])?, "joined");
        }
        Ok(group.greeted("acme"))
    }

    /// Sends a line through every room. Afterwards, `general` is the current room of all chats.
    fn greeted(self, prefix: &str) -> Self {
        for (label, author) in labels().zip(self.chats.iter().cycle()) {
            author.send(&format!("/join {prefix}/{label}\nhello {label}"));
        }
        for chat in &self.chats {
            for label in labels() {
                chat.wait_text(&format!("hello {label}"));
            }
            // The answer to `/fingerprint` shows that the `/join` is done.
            chat.ask(&format!("/join {prefix}/general\n/fingerprint"), "fingerprint");
        }
        self
    }

    /// Runs a command, and returns the first object that it prints.
    fn command(&self, host: usize, words: &[&str]) -> Result<Value> {
        let finished = launch(&self.lan, host).options(words).run(b"");
        Ok(serde_json::from_str(finished.stdout.first().with_context(|| format!("{finished:?}"))?)?)
    }

    /// Returns what the invited person types.
    fn invite(&self, words: &[&str]) -> Result<String> {
        Ok(format!("/accept {}", self.command(0, words)?["invitation"].as_str().context("no invitation")?))
    }

    fn mean(&self, of_host: impl Fn(usize) -> u64) -> f64 {
        (0..self.chats.len()).map(of_host).sum::<u64>() as f64 / self.chats.len() as f64
    }

    /// Measures the time from a line on one host until all others have reported an event.
    fn time(&self, host: usize, line: &str, wanted: impl Fn(&Value) -> bool) -> Duration {
        let mut others: Vec<_> = self.chats.iter().map(|chat| (chat, chat.mark())).collect();
        let start = Instant::now();
        let (sender, _) = others.remove(host);
        sender.send(line);
        for (chat, mark) in others {
            chat.wait_from(mark, line, PATIENCE, &wanted);
        }
        start.elapsed()
    }

    /// Removes a member, and measures the time until the others report that. By then they enforce it, too.
    fn remove_last(&mut self) -> Result<Duration> {
        sleep(20 * PAUSE);
        let removed = self.chats.pop().context("no hosts")?;
        let key = removed.author();
        let is_news = |event: &Value| event["change"]["kind"]["removed"]["author"] == key;
        Ok(self.time(0, &format!("/team remove acme {key} --yes"), is_news))
    }

    /// Gives all hosts a long history. They become daemons, which do not print it.
    fn fill(&mut self, lines: usize) -> Result<()> {
        for chat in &mut self.chats {
            chat.kill9();
        }
        let texts = transcript::texts();
        let history: String = texts.iter().cycle().take(lines).map(|text| format!("{text}\n")).collect();
        let input = history + NEWEST + "\n";
        let send = ["send", "acme/general", "--lines", "--linger", "0"];
        let sent = launch(&self.lan, 0).plain().options(send).run(input.as_bytes());
        ensure!(sent.code == Some(0), "{:?}", sent.stderr);

        for host in 0..self.chats.len() {
            self.chats[host].restart_as(|launch| launch.options(["daemon"]));
            let has_history = |room: &Value| room["messages"].as_u64() > Some(lines as u64);
            let start = Instant::now();
            while !self.command(host, &["rooms"])?["rooms"].as_array().context("no rooms")?.iter().any(has_history) {
                ensure!(start.elapsed() < PATIENCE, "the history does not arrive");
                sleep(PAUSE);
            }
        }
        sleep(SETTLE / 3);
        Ok(())
    }

    /// Measures the time from a newcomer's `/accept` until the newest line is on the screen.
    fn welcome(&self, host: usize) -> Result<Duration> {
        let accept = self.invite(&["team", "invite", "acme"])?;
        let newcomer = Terminal::start(self.lan.host(host).chat("new").nick("new").room("lobby"), (120, 40));
        newcomer.wait_text("lobby");
        newcomer.paste(&accept);
        sleep(10 * PAUSE);
        let start = Instant::now();
        newcomer.key(Key::Enter);
        newcomer.wait_text(NEWEST);
        Ok(start.elapsed())
    }
}
