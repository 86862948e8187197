//! Many hosts of one LAN start one after the other, each with the real program. All are in one room, with private pairs
//! and a team among them. They say a little, and then nothing for a while.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, bail, ensure};
use distchat_tests::{
    Chat, Lan, binary, gauge,
    helpers::{command::run as run_command, private::invitation_to, team::create_team},
    is, is_message, skip,
};

/// For how long hardly any connection may have been opened before the hosts count as idle.
const SETTLE: Duration = Duration::from_secs(20);
/// The length of a measured period: the node's ping interval. Pings cost more than the messages, so each period must have
/// equally many.
const MEASURE: Duration = Duration::from_secs(90);
/// How many messages are posted in the first period, each by another host.
const MESSAGES: u32 = 6;
const MAX_PAIRS: usize = 20;
const TEAM_SIZE: usize = 5;
const PATIENCE: Duration = Duration::from_secs(300);

/// Measures the start, single messages, the idle time, and a newcomer. A message that somebody misses ends the run.
pub(crate) fn run(hosts: usize, start_interval: Duration) -> Result<()> {
    ensure!(hosts >= 2 * TEAM_SIZE, "a crowd has at least {} hosts", 2 * TEAM_SIZE);
    skip::namespaces_available().map_err(Error::msg)?;
    let lan = Lan::new(hosts + 1);
    // This may build the program, which must not be timed.
    binary::distchat();

    let start = Instant::now();
    let mut chats = Vec::new();
    for host in 0..hosts {
        chats.push(Chat::start(lan.host(host).chat("user").room("general")));
        sleep(start_interval);
    }
    let time = spread(chats.first().context("no hosts")?, &chats, "first");
    println!("  {hosts} hosts have started after {:.0?}; the first line takes {time:.1?}", start.elapsed() - time);
    found_private_rooms(&chats);
    settle(&chats)?;
    println!("  they have settled after {:.0?}", start.elapsed().saturating_sub(SETTLE));
    measure(&chats)?;
    welcome_newcomer(&lan, &chats)
}

/// Posts a line, and returns how long it takes until all readers have shown it.
fn spread<'a>(author: &Chat, readers: impl IntoIterator<Item = &'a Chat>, text: &str) -> Duration {
    let marks: Vec<_> = readers.into_iter().map(|chat| (chat, chat.mark())).collect();
    let start = Instant::now();
    author.say(text);
    for (chat, mark) in marks {
        chat.wait_from(mark, text, PATIENCE, |event| is_message(event, text));
    }
    start.elapsed()
}

/// Creates the pairs and the team, each of hosts that have started far apart.
fn found_private_rooms(chats: &[Chat]) {
    let (early, late) = chats.split_at(chats.len() / 2);
    let pairs = early.iter().rev().zip(late.iter().rev()).take(MAX_PAIRS);
    let mut times = Vec::new();
    for (one, other) in pairs {
        one.ask("/private pair", "joined");
        let invitation = invitation_to(one.launch(), "p/pair");
        other.ask(&format!("/accept {invitation}"), "joined");
        times.push(spread(one, [other], "between us"));
    }
    let team: Vec<&Chat> = chats.iter().step_by(chats.len() / TEAM_SIZE).take(TEAM_SIZE).collect();
    create_team(&team, "");
    for chat in chats {
        chat.send("/join general");
    }
    let slowest = times.iter().max().copied().unwrap_or_default();
    println!("  the team and all {} pairs talk; the slowest pair has met after {slowest:.1?}", times.len());
}

/// Waits until fewer than one host in twenty opens a connection within [`SETTLE`].
fn settle(chats: &[Chat]) -> Result<()> {
    let start = Instant::now();
    let connects = || chats.iter().map(|chat| peer_events(chat, "connected")).sum::<usize>();
    loop {
        let before = connects();
        sleep(SETTLE);
        // Both ends report a connection.
        let opened = (connects() - before) / 2;
        if opened <= chats.len() / 20 {
            return Ok(());
        }
        ensure!(start.elapsed() < 2 * PATIENCE, "they never settle");
    }
}

/// A message costs the traffic of a period with messages, less that of the idle period after it. Both periods include one
/// ping on each connection.
fn measure(chats: &[Chat]) -> Result<()> {
    let began = Instant::now();
    let bytes_before = unicast_bytes(chats)?;
    let mut times = Vec::new();
    let authors = chats.iter().rev().step_by(chats.len() / MESSAGES as usize);
    for (number, author) in (1..=MESSAGES).zip(authors) {
        times.push(spread(
            author,
            chats,
            &format!("message {number}, which is about as long as a line of a chat usually is"),
        ));
        // Spread the messages evenly over the period.
        sleep((MEASURE * number / MESSAGES).saturating_sub(began.elapsed()));
    }

    let bytes_between = unicast_bytes(chats)?;
    let before: Vec<Tally> = chats.iter().map(Tally::of).collect::<Result<_>>()?;
    sleep((2 * MEASURE).saturating_sub(began.elapsed()));
    let bytes_after = unicast_bytes(chats)?;
    let after: Vec<Tally> = chats.iter().map(Tally::of).collect::<Result<_>>()?;
    show_idle(&before, &after);

    let line_bytes = (bytes_between - bytes_before) as f64 - (bytes_after - bytes_between) as f64;
    let bytes_each = line_bytes / f64::from(MESSAGES) / chats.len() as f64;
    println!(
        "  a line: {bytes_each:.0} B received by each; all have it after {:.0?} (of {times:.0?})",
        median(times.clone())
    );
    Ok(())
}

fn show_idle(before: &[Tally], after: &[Tally]) {
    let seconds = MEASURE.as_secs_f64();
    let changes = || before.iter().zip(after);
    let connections: Vec<usize> = after.iter().map(|tally| tally.connects.saturating_sub(tally.disconnects)).collect();
    let most = connections.iter().max().copied().unwrap_or(0);
    let disconnects: usize = after.iter().map(|tally| tally.disconnects).sum();
    println!("  connections: {} (median), {most} at most; {disconnects} disconnects in all", median(connections));

    let packets = median(changes().map(|(before, after)| after.packets - before.packets).collect());
    let bytes = median(changes().map(|(before, after)| after.bytes - before.bytes).collect());
    let cpu: Duration = changes().map(|(before, after)| after.cpu - before.cpu).sum();
    println!(
        "  idle: the median host receives {:.1} packets/s and {:.0} B/s; {:.2} cores in all",
        packets as f64 / seconds,
        bytes as f64 / seconds,
        cpu.as_secs_f64() / seconds,
    );
}

/// Starts one more host, which shares a private room with the last one.
fn welcome_newcomer(lan: &Lan, chats: &[Chat]) -> Result<()> {
    let partner = chats.last().context("no hosts")?;
    partner.ask("/private welcome", "joined");
    partner.say_and_wait("welcome");
    let launch = lan.host(chats.len()).chat("user");
    let invitation = invitation_to(partner.launch(), "p/welcome");
    run_command(&launch, &["--no-mdns", "accept", &invitation, "--linger", "0"]);

    let start = Instant::now();
    let newcomer = Chat::start(launch.room("general").room("p/welcome"));
    newcomer.wait_for("the first line", PATIENCE, |event| is_message(event, "first"));
    let first_screen = start.elapsed();
    newcomer.wait_for("the private line", PATIENCE, |event| is_message(event, "welcome"));
    println!("  a newcomer has the room after {first_screen:.1?}, and its private room after {:.1?}", start.elapsed());
    Ok(())
}

fn median<T: Ord + Copy + Default>(mut values: Vec<T>) -> T {
    values.sort();
    values.get(values.len() / 2).copied().unwrap_or_default()
}

/// Sums what the hosts have received, with all headers. Discovery is left out, because it varies by more than the messages cost.
fn unicast_bytes(chats: &[Chat]) -> Result<u64> {
    const ETHERNET_HEADER: u64 = 14;
    let mut bytes = 0;
    for chat in chats {
        let read = |name: &str| std::fs::read_to_string(format!("/proc/{}/net/{name}", chat.pid()));
        let tables = read("netstat")? + &read("snmp")?;
        let count = |name: &str| network_counter(&tables, name);
        let ip_bytes = count("InOctets")?;
        let tcp_segments = count("InSegs")?;
        let discovery_bytes = count("InMcastOctets")? + count("InBcastOctets")?;
        bytes += ip_bytes + ETHERNET_HEADER * tcp_segments - discovery_bytes;
    }
    Ok(bytes)
}

/// Reads a counter from tables of `/proc/net`, in which each line of names is followed by a line of values.
fn network_counter(tables: &str, name: &str) -> Result<u64> {
    let mut lines = tables.lines();
    while let Some(names) = lines.next() {
        let Some(column) = names.split(' ').position(|heading| heading == name) else { continue };
        let values = lines.next().unwrap_or_default();
        if let Some(value) = values.split(' ').nth(column) {
            return Ok(value.parse()?);
        }
    }
    bail!("Linux counts no {name}")
}

/// Counts the peers of a host that have been in this state.
fn peer_events(chat: &Chat, state: &str) -> usize {
    let events = chat.events();
    let events = events.iter().filter(|event| is(event, "peer") && event["state"] == state);
    // A connection is reported a second time once its author is known. Only the first report counts.
    events.filter(|event| state != "connected" || event["author"].is_null()).count()
}

/// One host's counts since its start.
struct Tally {
    /// What it has received, with discovery and all headers.
    packets: u64,
    bytes: u64,
    cpu: Duration,
    connects: usize,
    disconnects: usize,
}

impl Tally {
    fn of(chat: &Chat) -> Result<Self> {
        let table = std::fs::read_to_string(format!("/proc/{}/net/dev", chat.pid()))?;
        let row = table.lines().find_map(|line| line.trim_start().strip_prefix("eth0:")).context("no cable")?;
        let mut columns = row.split_whitespace();
        Ok(Self {
            bytes: columns.next().context("no bytes")?.parse()?,
            packets: columns.next().context("no packets")?.parse()?,
            cpu: gauge::cpu(chat.pid()),
            connects: peer_events(chat, "connected"),
            disconnects: peer_events(chat, "disconnected"),
        })
    }
}
