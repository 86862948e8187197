//! What a team's private rooms cost an idle node, against rooms that the roster lists. Both teams run at the same time.

use std::{thread::sleep, time::Duration};

use anyhow::{Context, Error, Result, ensure};
use distchat_tests::{Chat, Lan, skip};
use serde_json::Value;

use crate::idle::WakeUps;

const HOSTS: usize = 3;
const ROOMS: usize = 100;
/// After this time, the hosts have met, and gossip rests: it beats every second until 90 s after a mesh last changed.
const SETTLE: Duration = Duration::from_secs(135);
/// Twice as long as pings take to repeat themselves.
const MEASURE: Duration = Duration::from_secs(180);

#[derive(Clone, Copy)]
enum RoomKind {
    Listed,
    Unlisted,
}

/// A team on a LAN of its own, whose members are all in [`ROOMS`] rooms.
struct Team {
    chats: Vec<Chat>,
    lan: Lan,
}

/// What a host has used so far.
struct Counters {
    wake_ups: WakeUps,
    bytes: u64,
}

/// What the mean host uses in a second.
struct Rates {
    wake_ups: f64,
    bytes: f64,
}

pub(crate) fn run() -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let mut listed = Team::create(RoomKind::Listed)?;
    let mut unlisted = Team::create(RoomKind::Unlisted)?;
    // Both start anew, so that their timers have the same age.
    listed.restart_as_daemons();
    unlisted.restart_as_daemons();
    sleep(SETTLE);

    let listed_before = listed.counters()?;
    let unlisted_before = unlisted.counters()?;
    sleep(MEASURE);
    let open = listed.rates_since(&listed_before)?;
    let private = unlisted.rates_since(&unlisted_before)?;
    listed.check_connected()?;
    unlisted.check_connected()?;

    println!("  {HOSTS} hosts, {ROOMS} rooms");
    compare("wake-ups a second", private.wake_ups, open.wake_ups);
    compare("bytes received a second", private.bytes, open.bytes);
    Ok(())
}

fn compare(what: &str, private: f64, open: f64) {
    println!("  {what}: private rooms {private:.1}, open rooms {open:.1} ({:.2})", private / open);
}

/// Runs a command beside a chat, and returns the lines that it prints.
fn command(lan: &Lan, host: usize, words: &[&str]) -> Result<Vec<String>> {
    let finished = lan.host(host).chat(&format!("user{host}")).options(words).run(b"");
    ensure!(finished.code == Some(0), "{finished:?}");
    Ok(finished.stdout)
}

impl Team {
    fn create(kind: RoomKind) -> Result<Self> {
        let lan = Lan::new(HOSTS);
        let chats: Vec<Chat> = (0..HOSTS).map(|host| lan.host(host).chat(&format!("user{host}")).start()).collect();
        let (owner, colleagues) = chats.split_first().context("no hosts")?;
        owner.ask("/team create acme", "joined");
        let mut keys = Vec::new();
        for colleague in colleagues {
            let answer = owner.ask("/team invite acme", "team_invitation");
            let invitation = answer["invitation"].as_str().context("no invitation")?;
            colleague.ask(&format!("/accept {invitation}"), "joined");
            keys.push(colleague.author());
        }

        for number in 0..ROOMS {
            match kind {
                RoomKind::Listed => {
                    owner.ask(&format!("/team room acme/room{number}"), "joined");
                }
                RoomKind::Unlisted => {
                    owner.ask(&format!("/team room acme/room{number} --private"), "joined");
                    for key in &keys {
                        owner.send(&format!("/invite {key}"));
                    }
                }
            }
            owner.say(&format!("hello {number}"));
        }
        for colleague in colleagues {
            for number in 0..ROOMS {
                colleague.wait_text(&format!("hello {number}"));
            }
        }
        Ok(Self { chats, lan })
    }

    fn restart_as_daemons(&mut self) {
        for chat in &mut self.chats {
            chat.stop();
        }
        for chat in &mut self.chats {
            chat.restart_as(|launch| launch.options(["daemon"]));
        }
    }

    fn counters(&self) -> Result<Vec<Counters>> {
        let mut all = Vec::new();
        for (host, chat) in self.chats.iter().enumerate() {
            all.push(Counters { wake_ups: WakeUps::of(chat.pid())?, bytes: self.lan.received(host) });
        }
        Ok(all)
    }

    fn rates_since(&self, before: &[Counters]) -> Result<Rates> {
        let mut wake_ups = 0;
        let mut bytes = 0;
        for (now, before) in self.counters()?.iter().zip(before) {
            wake_ups += now.wake_ups.since(&before.wake_ups);
            bytes += now.bytes - before.bytes;
        }
        let host_seconds = HOSTS as f64 * MEASURE.as_secs_f64();
        Ok(Rates { wake_ups: wake_ups as f64 / host_seconds, bytes: bytes as f64 / host_seconds })
    }

    /// A room that is closed, or has no peers, would cost too little.
    fn check_connected(&self) -> Result<()> {
        for host in 0..HOSTS {
            let printed = command(&self.lan, host, &["rooms"])?;
            let list: Value = serde_json::from_str(printed.first().context("no answer")?)?;
            let rooms = list["rooms"].as_array().context("no rooms")?;
            let measured =
                rooms.iter().filter(|room| room["room"].as_str().is_some_and(|name| name.starts_with("acme/room")));
            let connected = measured.filter(|room| room["peers"] == HOSTS - 1).count();
            ensure!(connected == ROOMS, "host {host} meets the others in only {connected} rooms");
        }
        Ok(())
    }
}
