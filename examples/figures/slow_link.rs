//! Nodes catch up over a slow link, and raw TCP carries the same bytes over it.

use std::{
    fs,
    io::{self, Read, Write},
    net::{TcpListener, TcpStream},
    path::Path,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, anyhow, ensure};
use distchat_node::{Config, Node, Room};
use distchat_tests::{Lan, skip};
use tokio::runtime::Runtime;

/// How often the joiners are looked at.
const GLANCE: Duration = Duration::from_millis(10);
/// The pause between live messages.
const PAUSE: Duration = Duration::from_secs(2);

/// The link of the node that holds the history. All joiners share it.
#[derive(Clone, Copy)]
pub(crate) struct Link {
    pub(crate) kilobits: u64,
    pub(crate) round_trip_ms: u64,
    pub(crate) joiners: usize,
}

/// A node on a host. Its runtime's threads are in the host's namespace.
struct Host {
    node: Node,
    room: Room,
    runtime: Runtime,
}

impl Host {
    fn start(lan: &Lan, host: usize, data: &Path) -> Result<Self> {
        let (profile, data_dir) = (format!("node{host}"), Some(data.to_owned()));
        let config = Config { profile, data_dir, mdns: false, same_machine: false, ..Config::default() };
        lan.on(host, || {
            let runtime = Runtime::new()?;
            let node = runtime.block_on(Node::start(config))?;
            let room = runtime.block_on(node.open_room(&"general".parse()?))?;
            Ok(Self { node, room, runtime })
        })
    }

    fn has(&self, text: &str) -> Result<bool> {
        Ok(self.runtime.block_on(self.room.messages(1))?.iter().any(|message| message.text == text))
    }
}

/// Lets joiners with empty histories in `empty` fetch a copy of `history`.
pub(crate) fn run(history: &Path, empty: &Path, link: Link) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let lan = Lan::new(1 + link.joiners);
    let _link = lan.slow_link(0, link.kilobits, link.round_trip_ms);
    // Otherwise they would fetch from each other, too.
    for joiner in 2..=link.joiners {
        lan.split(&[joiner], &(1..joiner).collect::<Vec<_>>());
    }
    fs::create_dir(empty.join("node0"))?;
    for file in ["key", "history.sqlite3"] {
        fs::copy(history.join("node0").join(file), empty.join("node0").join(file))?;
    }
    let hosts = (0..=link.joiners).map(|host| Host::start(&lan, host, empty)).collect::<Result<Vec<_>>>()?;
    let (took, mut live) = catch_up(&lan, &hosts)?;
    let charges: u64 = hosts.iter().map(|host| host.node.counters().charged).sum();
    hosts.iter().for_each(|host| host.runtime.block_on(host.node.shutdown()));

    let bytes = crate::least::bytes(&empty.join("node1/history.sqlite3"))?;
    let raw = raw_tcp(&lan, link.joiners, bytes)?;
    live.sort();
    println!(
        "  {} kbit/s, {} ms, {} x {:.2} MB: {took:.1?}; raw TCP {raw:.1?}: {:.0} %; a live message {:.2?}, at most {:.2?}; {charges} charges",
        link.kilobits,
        link.round_trip_ms,
        link.joiners,
        bytes as f64 / 1e6,
        100. * raw.div_duration_f64(took),
        live.get(live.len() / 2).copied().unwrap_or_default(),
        live.last().copied().unwrap_or_default(),
    );
    Ok(())
}

/// Returns how long all joiners took from dialling, and how long each message said meanwhile took to reach them all.
fn catch_up(lan: &Lan, hosts: &[Host]) -> Result<(Duration, Vec<Duration>)> {
    let (holder, joiners) = hosts.split_first().context("no hosts")?;
    let messages = holder.runtime.block_on(holder.room.fingerprint())?.messages;
    let start = Instant::now();
    for joiner in joiners {
        joiner.runtime.block_on(joiner.node.connect(format!("/ip4/{}/tcp/7650", lan.address(0)).parse()?))?;
    }
    let (mut live, mut said, mut due) = (Vec::new(), None::<Instant>, start + 2 * PAUSE);
    while joiners.iter().any(|joiner| joiner.room.info().messages < messages + live.len() as u64) {
        ensure!(start.elapsed() < Duration::from_secs(900), "the joiners are stuck");
        let text = format!("live {}", live.len());
        if let Some(at) = said {
            if joiners.iter().try_fold(true, |all, joiner| anyhow::Ok(all && joiner.has(&text)?))? {
                live.push(at.elapsed());
                (said, due) = (None, Instant::now() + PAUSE * joiners.len() as u32);
            }
        } else if Instant::now() >= due {
            said = Some(Instant::now());
            holder.runtime.block_on(holder.room.broadcast(&text))?;
        }
        thread::sleep(GLANCE);
    }
    Ok((start.elapsed(), live))
}

/// Returns how long it takes to send `bytes` to each joiner at once, from dialling.
pub(crate) fn raw_tcp(lan: &Lan, joiners: usize, bytes: u64) -> Result<Duration> {
    let listener = lan.on(0, || TcpListener::bind((lan.address(0), 0)))?;
    let (address, start) = (listener.local_addr()?, Instant::now());
    let send = || {
        let mut stream = listener.accept()?.0;
        io::copy(&mut io::repeat(0).take(bytes), &mut stream)?;
        stream.flush()
    };
    let receive = |host| io::copy(&mut lan.on(host, || TcpStream::connect(address))?, &mut io::sink()).map(drop);
    thread::scope(|scope| {
        let ends = (1..=joiners).flat_map(|host| [scope.spawn(send), scope.spawn(move || receive(host))]);
        for end in ends.collect::<Vec<_>>() {
            end.join().map_err(|_| anyhow!("a copy has panicked"))??;
        }
        Ok(start.elapsed())
    })
}
