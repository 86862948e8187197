//! Many hosts of one LAN start together, each with the real program, have nothing to say for a while, and then a little.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, bail, ensure};
use distchat_tests::{Chat, Lan, binary, gauge, is, is_message, skip};

/// For how long no connection may have been opened before the hosts count as idle.
const SETTLE: Duration = Duration::from_secs(20);
/// The length of a measured period: the node's ping interval. Pings cost more than the messages, so each period must have
/// equally many.
const MEASURE: Duration = Duration::from_secs(90);
/// How many messages are posted in the second period, each by another host.
const MESSAGES: u32 = 6;
/// Each author is this many hosts after the previous one, so that the authors are spread over the crowd.
const AUTHOR_STRIDE: usize = 7;
const PATIENCE: Duration = Duration::from_secs(300);

/// Measures the start, the idle time, single messages, and a newcomer.
pub(crate) fn run(hosts: usize) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let lan = Lan::new(hosts + 1);
    for host in 0..hosts {
        // The ports of discovery: mDNS, and broadcasts.
        lan.count(host, "udp dport { 5353, 7651 }");
    }
    let launch = |host| lan.host(host).chat("user");
    // This may build the program, which must not be timed.
    binary::distchat();
    let wait_for_first = |chat: &Chat| {
        chat.wait_for("the first message", PATIENCE, |event| is_message(event, "first"));
    };

    let start = Instant::now();
    let chats: Vec<Chat> = (0..hosts).map(|host| Chat::start(launch(host))).collect();
    chats.first().context("no hosts")?.say("first");
    for chat in &chats {
        wait_for_first(chat);
    }
    println!("  {hosts} hosts: the first message is everywhere after {:.1?}", start.elapsed());

    let mut connects = 0;
    loop {
        let earlier_connects = connects;
        connects = peer_events(&chats, "connected");
        if connects <= earlier_connects {
            break;
        }
        ensure!(start.elapsed() < 2 * PATIENCE, "they never settle");
        sleep(SETTLE);
    }
    println!("  no new connection after {:.0?}", start.elapsed().saturating_sub(SETTLE));

    let before = Tally::of(&lan, &chats);
    sleep(MEASURE);
    let after = Tally::of(&lan, &chats);
    let seconds = (after.at - before.at).as_secs_f64();
    println!(
        "  idle: {:.2} discovery packets/s on the LAN; {:.0} B/s received by each; {:.2} cores in all; {} disconnects ({} before); {} peers each",
        (after.packets - before.packets) as f64 / seconds,
        (after.bytes - before.bytes) as f64 / seconds / hosts as f64,
        (after.cpu - before.cpu).as_secs_f64() / seconds,
        after.disconnects - before.disconnects,
        before.disconnects,
        after.connects.saturating_sub(after.disconnects) / hosts,
    );
    talk(&chats)?;
    let start = Instant::now();
    wait_for_first(&Chat::start(launch(hosts)));
    println!("  a newcomer shows that message {:.2?} after its start", start.elapsed());
    Ok(())
}

/// Measures what a message costs: the traffic of a period with messages, less that of the idle period after it. Both
/// periods include one ping on each connection.
fn talk(chats: &[Chat]) -> Result<()> {
    let began = Instant::now();
    let before = unicast_bytes(chats)?;
    let mut times = Vec::new();
    for (n, author) in (1..=MESSAGES).zip(chats.iter().cycle().step_by(AUTHOR_STRIDE)) {
        let text = format!("message {n}, which is about as long as a line of a chat usually is");
        let marks: Vec<_> = chats.iter().map(Chat::mark).collect();
        let start = Instant::now();
        author.say(&text);
        for (chat, mark) in chats.iter().zip(marks) {
            chat.wait_from(mark, &text, PATIENCE, |event| is_message(event, &text));
        }
        times.push(start.elapsed());
        // Spread the messages evenly over the period.
        sleep((MEASURE * n / MESSAGES).saturating_sub(began.elapsed()));
    }
    let between = unicast_bytes(chats)?;
    sleep((2 * MEASURE).saturating_sub(began.elapsed()));
    let busy_period = between - before;
    let idle_period = unicast_bytes(chats)? - between;
    let bytes = busy_period as f64 - idle_period as f64;
    times.sort();
    println!(
        "  one message: {:.0} B received by each; everywhere after {:.0?} (median of {times:.0?})",
        bytes / f64::from(MESSAGES) / chats.len() as f64,
        times[times.len() / 2],
    );
    Ok(())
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

/// Counts the peers that have been in this state, over all hosts.
fn peer_events(chats: &[Chat], state: &str) -> usize {
    let count = |chat: &Chat| {
        let events = chat.events();
        let events = events.iter().filter(|event| is(event, "peer") && event["state"] == state);
        // A connection is reported a second time once its author is known. Only the first report counts.
        events.filter(|event| state != "connected" || event["author"].is_null()).count()
    };
    chats.iter().map(count).sum()
}

/// Sums over all hosts since their start.
struct Tally {
    at: Instant,
    packets: u64,
    bytes: u64,
    cpu: Duration,
    connects: usize,
    disconnects: usize,
}

impl Tally {
    fn of(lan: &Lan, chats: &[Chat]) -> Self {
        Self {
            at: Instant::now(),
            cpu: chats.iter().map(|chat| gauge::cpu(chat.pid())).sum(),
            bytes: (0..chats.len()).map(|host| lan.received(host)).sum(),
            packets: (0..chats.len()).map(|host| lan.counted(host)).sum(),
            connects: peer_events(chats, "connected"),
            disconnects: peer_events(chats, "disconnected"),
        }
    }
}
