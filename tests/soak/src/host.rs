//! A host: the real program on it, process after process, and what these have reported.
//!
//! Unlike [`distchat_tests::Chat`], it keeps only numbers, so that an hour takes no more memory than a minute. And
//! whatever the program does wrong is a finding, not a panic.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    io::{BufRead, BufReader, BufWriter, Read, Write},
    net::SocketAddr,
    process::{Child, ChildStdin},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        mpsc::{Receiver, SyncSender, TryRecvError, sync_channel},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use anyhow::{Context, Result};
use distchat_tests::{Launch, Machine, clock};
use rustix::process::{Pid, Signal, kill_process};

use crate::{
    ledger::Ledger,
    output::{self, OutputLine},
    proc::{self, Usage},
};

/// How many pieces of input can wait for a program that does not read them yet.
const WAITING: usize = 256;
/// How many lines may be said on a host and not acknowledged yet. Beyond that, nothing more is said there.
pub(crate) const MOST_OUTSTANDING: u64 = 512;
/// How many lines of standard error are kept.
const STDERR: usize = 40;
/// How many characters of each line are kept.
const STDERR_LINE: usize = 500;
/// How often to check whether a process has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// What a host's programs have reported.
#[derive(Debug, Default)]
pub(crate) struct HostStatus {
    /// Where the current process listens, once it is ready.
    pub(crate) address: Option<SocketAddr>,
    /// When the current process was started.
    started: Option<Instant>,
    /// The rooms that it has open.
    open: BTreeSet<usize>,
    /// How many messages it holds in each room, by its last report.
    pub(crate) held: Vec<u64>,
    /// How many of the known messages it lacked at the time of that report. The reader takes the value out, so that it
    /// is not mistaken for a new one later.
    pub(crate) lag: Option<u64>,
    /// How often the current process was asked, and how often it has answered.
    asked: u64,
    answered: u64,
    /// The rooms' fingerprints, since they were last asked for.
    pub(crate) fingerprints: BTreeMap<usize, (u64, String)>,
    /// The network counters of the current process, and the sums of those of all earlier ones.
    counters: BTreeMap<String, u64>,
    counters_before: BTreeMap<String, u64>,
    /// How many answers to `/counters` there were.
    pub(crate) counted: u64,
    /// How many lines were said to the current process, and how many of them were acknowledged or refused.
    posted: u64,
    settled: u64,
    /// How often it has reported each error, by code.
    pub(crate) errors: BTreeMap<String, u64>,
    /// Crashes of rooms, and panics.
    pub(crate) crashes: Vec<String>,
    stderr: VecDeque<String>,
}

impl HostStatus {
    /// Returns how many lines were said and neither acknowledged nor refused yet.
    fn outstanding(&self) -> u64 {
        self.posted.saturating_sub(self.settled)
    }

    /// Returns the sums of the network counters of all its processes.
    pub(crate) fn counters(&self) -> BTreeMap<String, u64> {
        let mut sum = self.counters_before.clone();
        for (name, count) in &self.counters {
            *sum.entry(name.clone()).or_default() += count;
        }
        sum
    }

    fn reset_for_new_process(&mut self) {
        self.address = None;
        self.open.clear();
        self.fingerprints.clear();
        self.posted = 0;
        self.settled = 0;
        self.asked = 0;
        self.answered = 0;
        self.lag = None;
        self.started = Some(Instant::now());
        for (name, count) in std::mem::take(&mut self.counters) {
            *self.counters_before.entry(name).or_default() += count;
        }
    }

    fn note_stderr(&mut self, line: &str) {
        let line: String = line.chars().take(STDERR_LINE).collect();
        // A panic counts even if something has caught it.
        if line.contains("panic") {
            self.crashes.push(line.clone());
        }
        if self.stderr.len() == STDERR {
            self.stderr.pop_front();
        }
        self.stderr.push_back(line);
    }
}

/// One process.
struct Process {
    child: Child,
    input: SyncSender<Vec<u8>>,
    threads: Vec<JoinHandle<()>>,
    faked: bool,
    /// The room to which lines go.
    current: usize,
}

/// A host.
pub(crate) struct Host {
    pub(crate) number: usize,
    pub(crate) launch: Launch,
    rooms: Arc<[String]>,
    ledger: Arc<Ledger>,
    status: Arc<Mutex<HostStatus>>,
    run: Mutex<Option<Process>>,
}

impl Host {
    pub(crate) fn new(number: usize, machine: &Machine, rooms: &Arc<[String]>, ledger: &Arc<Ledger>) -> Self {
        let launch = rooms.iter().fold(machine.chat(&format!("h{number}")), |launch, room| launch.room(room));
        Self {
            number,
            launch,
            rooms: Arc::clone(rooms),
            ledger: Arc::clone(ledger),
            status: Arc::new(Mutex::new(HostStatus { held: vec![0; rooms.len()], ..HostStatus::default() })),
            run: Mutex::new(None),
        }
    }

    pub(crate) fn status(&self) -> MutexGuard<'_, HostStatus> {
        // The numbers are consistent even if a thread has panicked.
        self.status.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn run(&self) -> MutexGuard<'_, Option<Process>> {
        self.run.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Starts the program. If `clock` is given, its clock is wrong by that offset.
    pub(crate) fn start(&self, clock: Option<&str>) -> Result<()> {
        let mut run = self.run();
        anyhow::ensure!(run.is_none(), "it runs already");
        let launch = match clock {
            Some(offset) => self.launch.clone().clock(offset),
            None => self.launch.clone(),
        };
        let mut child = launch.command().spawn().context("the program does not start")?;
        self.status().reset_for_new_process();

        let (input, lines) = sync_channel(WAITING);
        let mut threads = Vec::new();
        if let Some(stdin) = child.stdin.take() {
            threads.push(thread::spawn(move || write(stdin, &lines)));
        }
        if let Some(stdout) = child.stdout.take() {
            let status = self.status.clone();
            let ledger = self.ledger.clone();
            let rooms = self.rooms.clone();
            let host = self.number;
            threads.push(thread::spawn(move || read(stdout, |line| note(line, host, &rooms, &ledger, &status))));
        }
        if let Some(stderr) = child.stderr.take() {
            let status = self.status.clone();
            let keep = move |line: &[u8]| {
                let line = String::from_utf8_lossy(line);
                status.lock().unwrap_or_else(PoisonError::into_inner).note_stderr(&line);
            };
            threads.push(thread::spawn(move || read(stderr, keep)));
        }
        *run = Some(Process { child, input, threads, faked: launch.faked(), current: 0 });
        Ok(())
    }

    /// Returns the id of the current process.
    pub(crate) fn pid(&self) -> Option<u32> {
        self.run().as_ref().map(|run| run.child.id())
    }

    /// Returns whether there is a process, and it has all its rooms open.
    pub(crate) fn is_up(&self) -> bool {
        let status = self.status();
        status.address.is_some() && status.open.len() == self.rooms.len()
    }

    /// Returns how long the current process has been running without having all its rooms open.
    pub(crate) fn starting_for(&self) -> Option<Duration> {
        if self.is_up() || self.pid().is_none() {
            return None;
        }
        self.status().started.map(|started| started.elapsed())
    }

    /// Returns what the current process uses of the machine.
    pub(crate) fn usage(&self) -> Option<Usage> {
        self.pid().and_then(proc::usage)
    }

    /// Says lines in a room. Returns false if the program cannot take them now.
    pub(crate) fn post<'a>(&self, room: usize, lines: impl IntoIterator<Item = &'a str>) -> bool {
        let mut text = String::new();
        let mut count = 0;
        for line in lines {
            // A second slash keeps the line from being taken for a command.
            if line.starts_with('/') {
                text.push('/');
            }
            text.push_str(line);
            text.push('\n');
            count += 1;
        }
        let mut run = self.run();
        let Some(run) = run.as_mut() else { return false };
        if self.status().outstanding() + count > MOST_OUTSTANDING {
            return false;
        }
        if run.current != room {
            text.insert_str(0, &format!("/join {}\n", self.rooms[room]));
        }
        // Count them before anybody can answer.
        self.status().posted += count;
        let sent = run.input.try_send(text.into_bytes()).is_ok();
        if sent {
            run.current = room;
        } else {
            let mut status = self.status();
            status.posted = status.posted.saturating_sub(count);
        }
        sent
    }

    /// Types commands. Returns false if the program cannot take them now.
    fn command(&self, commands: &str) -> bool {
        let run = self.run();
        let Some(run) = run.as_ref() else { return false };
        run.input.try_send(commands.as_bytes().to_vec()).is_ok()
    }

    /// Asks how many messages the program holds and what its network has counted, unless it still owes an answer.
    pub(crate) fn ask(&self) {
        let owes = {
            let status = self.status();
            status.asked != status.answered
        };
        if !owes && self.is_up() {
            // Count this before the program can answer.
            self.status().asked += 1;
            if !self.command("/counters\n/rooms\n") {
                self.status().asked -= 1;
            }
        }
    }

    /// Asks for the fingerprint of every room.
    pub(crate) fn ask_fingerprints(&self) {
        self.status().fingerprints.clear();
        let rooms = self.rooms.iter().map(|room| format!("/join {room}\n/fingerprint\n")).collect::<String>();
        let mut run = self.run();
        let Some(run) = run.as_mut() else { return };
        let sent = run.input.try_send(rooms.into_bytes());
        if sent.is_ok() {
            run.current = self.rooms.len() - 1;
        }
    }

    /// Returns how many lines were said and neither acknowledged nor refused yet.
    pub(crate) fn outstanding(&self) -> u64 {
        self.status().outstanding()
    }

    /// Stops its process, or lets it go on.
    pub(crate) fn pause(&self, paused: bool) -> Result<()> {
        self.signal(if paused { Signal::STOP } else { Signal::CONT })
    }

    fn signal(&self, signal: Signal) -> Result<()> {
        let run = self.run();
        let run = run.as_ref().context("there is no process")?;
        // The child has not been waited for, so its id cannot belong to another process.
        kill_process(Pid::from_child(&run.child), signal).with_context(|| format!("it cannot be sent {signal:?}"))
    }

    /// Kills its process, as suddenly as a power failure.
    pub(crate) fn kill(&self) {
        let run = self.run().take();
        if let Some(mut run) = run {
            // The process may have ended by itself.
            let _ = run.child.kill();
            let _ = run.child.wait();
            self.clean_up(run);
        }
    }

    /// Asks its process to end, and waits for that. Kills it if it does not end in time.
    pub(crate) fn stop(&self, within: Duration) -> Result<()> {
        self.signal(Signal::TERM)?;
        let deadline = Instant::now() + within;
        while Instant::now() < deadline {
            if let Some(how) = self.ended() {
                anyhow::ensure!(how.starts_with("exit status: 0"), "asked to end, it ended with {how}");
                return Ok(());
            }
            thread::sleep(POLL_INTERVAL);
        }
        self.kill();
        anyhow::bail!("it does not end within {within:?}")
    }

    /// If its process has ended by itself, returns how, and what it last wrote to standard error.
    pub(crate) fn ended(&self) -> Option<String> {
        let mut place = self.run();
        let status = place.as_mut()?.child.try_wait().ok().flatten()?;
        let run = place.take()?;
        drop(place);
        self.clean_up(run);
        let host = self.status();
        let last: Vec<_> = host.stderr.iter().map(String::as_str).collect();
        Some(format!("{status}; {}", last.join(" | ")))
    }

    fn clean_up(&self, run: Process) {
        let pid = run.child.id();
        drop(run.input);
        for thread in run.threads {
            // If a thread has panicked, its part of the data is missing, which shows.
            let _ = thread.join();
        }
        if run.faked {
            clock::sweep(pid);
        }
        let mut status = self.status();
        status.address = None;
        status.open.clear();
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        self.kill();
    }
}

/// Returns how many of all messages are not held.
pub(crate) fn lacking(all: &[u64], held: &[u64]) -> u64 {
    all.iter().zip(held).map(|(all, held)| all.saturating_sub(*held)).sum()
}

/// Records what a line says.
fn note(line: &[u8], host: usize, rooms: &[String], ledger: &Ledger, status: &Mutex<HostStatus>) {
    let room_of = |name: &str| rooms.iter().position(|room| room == name);
    let locked = || status.lock().unwrap_or_else(PoisonError::into_inner);
    match output::read(line) {
        OutputLine::Message { room, id, own, text } => {
            if let Some(room) = room_of(room) {
                ledger.record(host, room, id, own, &text);
            }
            if own {
                locked().settled += 1;
            }
        }
        OutputLine::Ready { address } => locked().address = address,
        OutputLine::Room { room, state } => {
            let mut status = locked();
            match (room_of(room), state) {
                (Some(room), "open") => {
                    status.open.insert(room);
                }
                (Some(_), "restarted" | "failed") => status.crashes.push(format!("room {room}: {state}")),
                _ => {}
            }
        }
        OutputLine::Rooms(counts) => {
            let union = ledger.union();
            let mut status = locked();
            for (room, held) in counts {
                if let Some(room) = room_of(&room) {
                    status.held[room] = held;
                }
            }
            status.lag = Some(lacking(&union, &status.held));
            status.answered = status.asked;
        }
        OutputLine::Counters(counters) => {
            let mut status = locked();
            status.counters = counters;
            status.counted += 1;
        }
        OutputLine::Fingerprint { room, messages, fingerprint } => {
            if let Some(room) = room_of(&room) {
                locked().fingerprints.insert(room, (messages, fingerprint));
            }
        }
        OutputLine::Error { code, message } => {
            let mut status = locked();
            if message.contains("was not sent") {
                status.settled += 1;
            }
            *status.errors.entry(code).or_default() += 1;
        }
        OutputLine::Other => {}
        OutputLine::Broken => {
            let line = String::from_utf8_lossy(line);
            locked().crashes.push(format!("no event: {}", line.chars().take(STDERR_LINE).collect::<String>()));
        }
    }
}

/// Reads complete lines up to the end. The last line of a killed program may be incomplete, and is dropped.
fn read(stream: impl Read, mut keep: impl FnMut(&[u8])) {
    let mut stream = BufReader::with_capacity(1 << 16, stream);
    let mut line = Vec::new();
    while let Ok(1..) = stream.read_until(b'\n', &mut line) {
        let last_byte = line.pop();
        if last_byte != Some(b'\n') {
            break;
        }
        keep(&line);
        line.clear();
    }
}

/// Writes pieces of input to the program, until there are no more or the program no longer reads them.
fn write(stdin: ChildStdin, pieces: &Receiver<Vec<u8>>) {
    let mut stdin = BufWriter::new(stdin);
    while let Ok(first) = pieces.recv() {
        let mut next = Ok(first);
        while let Ok(piece) = next {
            if stdin.write_all(&piece).is_err() {
                return;
            }
            next = pieces.try_recv();
        }
        if stdin.flush().is_err() || next == Err(TryRecvError::Disconnected) {
            return;
        }
    }
}
