//! Hosts with the real program catch up over a slow link, and raw TCP carries the same bytes over it.

use std::{
    fs,
    io::{self, BufRead, BufReader, Read, Write},
    net::{TcpListener, TcpStream},
    path::Path,
    process::{Child, Stdio},
    sync::mpsc,
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Error, Result, anyhow, ensure};
use distchat_tests::{Lan, binary, is, skip};
use serde_json::Value;

/// How often the joiners are asked how much they hold.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// When the first *live* message is posted: one that is written while the joiners catch up.
const FIRST_LIVE_AFTER: Duration = Duration::from_secs(4);
/// The shortest pause between live messages.
const MIN_PAUSE: Duration = Duration::from_secs(2);
/// The pause grows with the number of joiners, since each copy of a message takes a share of the link.
const PAUSE_PER_JOINER: Duration = Duration::from_millis(500);
/// What every live message says.
const LIVE: &str = "a live message";
/// The events that answer the commands used here.
const ANSWERS: [&str; 3] = ["rooms", "fingerprint", "counters"];
const PATIENCE: Duration = Duration::from_secs(900);

/// The link of the node that holds the history. All joiners share it.
#[derive(Clone, Copy)]
pub(crate) struct LinkOptions {
    pub(crate) kilobits: u64,
    pub(crate) round_trip_ms: u64,
    pub(crate) joiners: usize,
}

/// The program on a host, in line mode with JSON.
struct Host {
    child: Child,
    /// The answers to commands.
    answers: mpsc::Receiver<Value>,
    /// When it showed each live message.
    shown: mpsc::Receiver<Instant>,
}

impl Host {
    fn start(lan: &Lan, host: usize, data: &Path) -> Result<Self> {
        let launch = lan.host(host).chat(&format!("node{host}")).data_dir(data).room("general").options(["--no-mdns"]);
        let mut child = launch.command().stderr(Stdio::null()).spawn()?;
        let output = BufReader::with_capacity(1 << 16, child.stdout.take().context("no output")?);
        let (answer, answers) = mpsc::sync_channel(1);
        let (show, shown) = mpsc::sync_channel(1);
        thread::spawn(move || {
            // Parsing every line of a long history would take the CPU from the nodes.
            let wanted = |line: &String| line.contains(LIVE) || ANSWERS.iter().any(|kind| line.contains(kind));
            for line in output.lines().map_while(Result::ok).filter(wanted) {
                let event: Value = serde_json::from_str(&line)?;
                if ANSWERS.iter().any(|kind| is(&event, kind)) {
                    answer.send(event)?;
                } else if event["text"] == LIVE && event["own"] == false {
                    show.send(Instant::now())?;
                }
            }
            anyhow::Ok(())
        });
        Ok(Self { child, answers, shown })
    }

    fn send(&self, line: &str) -> Result<()> {
        let mut input = self.child.stdin.as_ref().context("no input")?;
        input.write_all(format!("{line}\n").as_bytes())?;
        Ok(())
    }

    /// Types a command, and returns the number at this JSON pointer in its answer.
    fn ask(&self, command: &str, pointer: &str) -> Result<u64> {
        self.send(command)?;
        let answer = self.answers.recv_timeout(PATIENCE)?;
        answer.pointer(pointer).and_then(Value::as_u64).with_context(|| format!("no {pointer} in {answer}"))
    }

    fn messages(&self) -> Result<u64> {
        self.ask("/rooms", "/rooms/0/messages")
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Lets joiners with empty histories in `scratch` fetch a copy of `history`.
pub(crate) fn run(history: &Path, scratch: &Path, link: LinkOptions) -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    // This may build the program, which must not be timed.
    binary::distchat();
    let lan = Lan::new(1 + link.joiners);
    let _link = lan.slow_link(0, link.kilobits, link.round_trip_ms);
    // Cut the joiners off from each other, so that they fetch only over the slow link.
    for joiner in 2..=link.joiners {
        lan.split(&[joiner], &(1..joiner).collect::<Vec<_>>());
    }
    fs::create_dir(scratch.join("node0"))?;
    for file in ["key", "history.sqlite3"] {
        fs::copy(history.join("node0").join(file), scratch.join("node0").join(file))?;
    }
    let hosts = (0..=link.joiners).map(|host| Host::start(&lan, host, scratch)).collect::<Result<Vec<_>>>()?;
    let (took, mut live) = catch_up(&lan, &hosts)?;
    // How often a node has taken a peer for misbehaving. A slow link should not cause that.
    let charges = hosts.iter().map(|host| host.ask("/counters", "/charged")).sum::<Result<u64>>()?;
    drop(hosts);

    let bytes = crate::least::bytes(&scratch.join("node1/history.sqlite3"))?;
    let raw = raw_tcp(&lan, link.joiners, bytes)?;
    live.sort();
    println!(
        "  {} kbit/s, {} ms, {} x {:.2} MB: {took:.1?}; raw TCP {raw:.1?}: {:.0} %; a live message {:.2?}, at most {:.2?} of {}; {charges} charges",
        link.kilobits,
        link.round_trip_ms,
        link.joiners,
        bytes as f64 / 1e6,
        100. * raw.div_duration_f64(took),
        live.get(live.len() / 2).copied().unwrap_or_default(),
        live.last().copied().unwrap_or_default(),
        live.len(),
    );
    Ok(())
}

/// Returns how long all joiners took from dialling, and how long each message said meanwhile took to reach them all.
fn catch_up(lan: &Lan, hosts: &[Host]) -> Result<(Duration, Vec<Duration>)> {
    let (holder, joiners) = hosts.split_first().context("no hosts")?;
    let messages = holder.ask("/fingerprint", "/messages")?;
    // An answer shows that the program has started.
    for joiner in joiners {
        joiner.messages()?;
    }

    let start = Instant::now();
    for joiner in joiners {
        joiner.send(&format!("/connect /ip4/{}/tcp/7650", lan.address(0)))?;
    }
    let mut live = Vec::new();
    let mut due = start + FIRST_LIVE_AFTER;
    // When the message that is under way was posted, and when joiners showed it.
    let mut posted = None::<Instant>;
    let mut shown = Vec::new();
    let mut behind: Vec<&Host> = joiners.iter().collect();
    while posted.is_some() || !behind.is_empty() {
        ensure!(start.elapsed() < PATIENCE, "the joiners are stuck");
        thread::sleep(POLL_INTERVAL);

        // A joiner's count includes the live messages. Once one joiner is behind, the others need not be asked.
        let under_way = if posted.is_some() { 1 } else { 0 };
        let expected = messages + live.len() as u64 + under_way;
        while let Some(joiner) = behind.last() {
            if joiner.messages()? < expected {
                break;
            }
            behind.pop();
        }

        for joiner in joiners {
            if let Ok(at) = joiner.shown.try_recv() {
                shown.push(at);
            }
        }
        let is_shown_everywhere = shown.len() == joiners.len();
        if is_shown_everywhere
            && let Some(at) = posted
            && let Some(last) = shown.iter().max()
        {
            live.push(*last - at);
            posted = None;
            due = Instant::now() + MIN_PAUSE.max(PAUSE_PER_JOINER * joiners.len() as u32);
            shown.clear();
        } else if posted.is_none() && !behind.is_empty() && Instant::now() >= due {
            posted = Some(Instant::now());
            holder.send(LIVE)?;
        }
    }
    Ok((start.elapsed(), live))
}

/// Returns how long it takes to send `bytes` to each joiner at once, from dialling.
pub(crate) fn raw_tcp(lan: &Lan, joiners: usize, bytes: u64) -> Result<Duration> {
    let listener = lan.on(0, || TcpListener::bind((lan.address(0), 0)))?;
    let address = listener.local_addr()?;
    let start = Instant::now();
    let send = || {
        let mut stream = listener.accept()?.0;
        io::copy(&mut io::repeat(0).take(bytes), &mut stream)?;
        stream.flush()
    };
    let receive = |host| io::copy(&mut lan.on(host, || TcpStream::connect(address))?, &mut io::sink()).map(drop);
    thread::scope(|scope| {
        let mut ends = Vec::new();
        for host in 1..=joiners {
            ends.push(scope.spawn(send));
            ends.push(scope.spawn(move || receive(host)));
        }
        for end in ends {
            end.join().map_err(|_| anyhow!("a copy has panicked"))??;
        }
        Ok(start.elapsed())
    })
}
