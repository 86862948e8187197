//! The connection between a program and its terminal: a pseudo-terminal, and everything that has come through it.

use std::{
    io::{self, ErrorKind, PipeReader, PipeWriter, Read, Write},
    process::{Child, Command},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use pty_process::{
    Size,
    blocking::{Pty, open},
};
use rustix::{
    event::{PollFd, PollFlags, Timespec, poll},
    fs::{OFlags, fcntl_getfl, fcntl_setfl},
    io::Errno,
    termios::{LocalModes, tcgetattr},
};

use crate::{
    log::WaitError,
    screen::emulator::Emulator,
    slow_motion::{self, Turnstile},
};

/// More than any test makes a program draw. A program that draws more is broken.
const MOST_BYTES: usize = 256 << 20;
/// How many of the last bytes a failure shows.
const SHOWN_BYTES: usize = 1_500;
/// The escape sequence that ends a synchronized update.
const END_OF_FRAME: &[u8] = b"\x1b[?2026l";

/// The terminal's end of the connection, with the thread that reads it.
pub(crate) struct PtyConnection {
    pty: Arc<Pty>,
    output: Arc<Output>,
    reader: JoinHandle<()>,
    /// Closing it ends the reader.
    stop: PipeWriter,
}

impl PtyConnection {
    /// Runs the program at the other end, as the leader of a session whose terminal this is.
    pub(crate) fn spawn(command: Command, size: (u16, u16)) -> io::Result<(Child, Self)> {
        let (pty, program_end) = open().map_err(io::Error::other)?;
        resize(&pty, size)?;
        // A program that does not read must not block the test.
        fcntl_setfl(&pty, fcntl_getfl(&pty)? | OFlags::NONBLOCK)?;
        // This closes the program's end in the test's process once the program has it. So the output ends when the
        // program does.
        let child = pty_process::blocking::Command::from(command).spawn(program_end).map_err(io::Error::other)?;
        let (stopped, stop) = io::pipe()?;
        let pty = Arc::new(pty);
        let output = Arc::new(Output::new(size));
        let reader = {
            let pty = Arc::clone(&pty);
            let output = Arc::clone(&output);
            thread::spawn(move || read(&pty, &stopped, &output))
        };
        Ok((child, Self { pty, output, reader, stop }))
    }

    pub(crate) fn output(&self) -> &Arc<Output> {
        &self.output
    }

    /// Writes bytes as a keyboard does. Fails if the program does not read them in time.
    pub(crate) fn write(&self, bytes: &[u8], within: Duration) -> Result<(), String> {
        write(&self.pty, bytes, within)
    }

    /// Resizes the window. As with a real terminal, the screen changes first, and the program is told afterwards.
    pub(crate) fn resize(&self, size: (u16, u16)) -> io::Result<()> {
        self.output.state().emulator.resize(size);
        resize(&self.pty, size)
    }

    /// Returns whether the kernel echoes and edits typed text, as it does for programs that do not do so themselves.
    pub(crate) fn cooked(&self) -> io::Result<bool> {
        Ok(tcgetattr(&self.pty)?.local_modes.contains(LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG))
    }

    /// Closes this end, as if the window were closed.
    pub(crate) fn close(self) {
        drop(self.stop);
        // The reader panics only if the parser does, and `EndOfOutputGuard` has already recorded that.
        let _ = self.reader.join();
    }
}

fn resize(pty: &Pty, (columns, rows): (u16, u16)) -> io::Result<()> {
    pty.resize(Size::new(rows, columns)).map_err(io::Error::other)
}

fn write(pty: &Pty, mut bytes: &[u8], within: Duration) -> Result<(), String> {
    let deadline = Instant::now() + within;
    let mut line = pty;
    while !bytes.is_empty() {
        match line.write(bytes) {
            Ok(written) => bytes = &bytes[written..],
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
                let left = deadline.saturating_duration_since(Instant::now());
                if left.is_zero() {
                    return Err("it does not read its input".to_owned());
                }
                wait_for(&mut [PollFd::new(&pty, PollFlags::OUT)], Some(left));
            }
            // The program has ended. The test itself will notice the consequences.
            Err(_) => return Ok(()),
        }
    }
    Ok(())
}

/// Waits until one of these is ready, but no longer than `within`.
fn wait_for(ends: &mut [PollFd<'_>], within: Option<Duration>) {
    let within = within.and_then(|within| Timespec::try_from(within).ok());
    match poll(ends, within.as_ref()) {
        // The callers check for themselves what is ready, and wait again if nothing is.
        Ok(_) | Err(Errno::INTR) => {}
        Err(error) => panic!("a pseudo-terminal cannot be waited for: {error}"),
    }
}

fn read(pty: &Pty, stopped: &PipeReader, output: &Output) {
    let _end = EndOfOutputGuard(output);
    let mut buffer = vec![0; 1 << 16];
    let mut line = pty;
    loop {
        let mut ends = [PollFd::new(pty, PollFlags::IN), PollFd::new(stopped, PollFlags::IN)];
        wait_for(&mut ends, None);
        if !ends[1].revents().is_empty() {
            return;
        }
        match line.read(&mut buffer) {
            Ok(0) => return,
            Ok(count) => {
                let came = Instant::now();
                let answers = show(&buffer[..count], came, output);
                if let Err(why) = write(pty, &answers, crate::PATIENCE) {
                    output.state().broken = Some(why);
                }
            }
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {}
            // The program's end is closed, and everything written there has been read.
            Err(_) => return,
        }
    }
}

/// Puts a program's output on the screen, and returns the terminal's answers.
fn show(mut bytes: &[u8], came: Instant, output: &Output) -> Vec<u8> {
    let mut answers = Vec::new();
    while slow_motion::is_on()
        && let Some(end) = end_of_frame_or_line(bytes)
    {
        let (first, rest) = bytes.split_at(end);
        output.turnstile.pass(came);
        answers.extend(output.feed(first, came));
        bytes = rest;
    }
    if !bytes.is_empty() {
        output.turnstile.pass(came);
        answers.extend(output.feed(bytes, came));
    }
    answers
}

fn end_of_frame_or_line(bytes: &[u8]) -> Option<usize> {
    (1..=bytes.len()).find(|&end| {
        let start = &bytes[..end];
        start.ends_with(END_OF_FRAME) || start.ends_with(b"\n")
    })
}

/// Everything that has come from the program.
pub(crate) struct Output {
    state: Mutex<TerminalState>,
    changed: Condvar,
    turnstile: Turnstile,
}

pub(crate) struct TerminalState {
    pub(crate) emulator: Emulator,
    pub(crate) raw: Vec<u8>,
    /// When the last output came. Parsing also takes time, which must not be counted as the program's.
    pub(crate) came: Instant,
    ended: bool,
    broken: Option<String>,
}

impl Output {
    fn new(size: (u16, u16)) -> Self {
        let emulator = Emulator::new(size);
        let came = Instant::now();
        let state = TerminalState { emulator, raw: Vec::new(), came, ended: false, broken: None };
        Self { state: Mutex::new(state), changed: Condvar::new(), turnstile: Turnstile::default() }
    }

    pub(crate) fn state(&self) -> MutexGuard<'_, TerminalState> {
        // A test that panicked while it held the lock has not damaged the terminal.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn feed(&self, bytes: &[u8], came: Instant) -> Vec<u8> {
        let mut state = self.state();
        state.came = came;
        if state.raw.len() + bytes.len() <= MOST_BYTES {
            state.raw.extend(bytes);
        } else {
            state.broken = Some("far too much output".to_owned());
        }
        let answers = state.emulator.feed(bytes);
        self.changed.notify_all();
        answers
    }

    /// Waits until `found` returns something. It is called again whenever the program has written something, except
    /// while the program has declared a frame unfinished.
    pub(crate) fn wait<T>(
        &self,
        within: Duration,
        mut found: impl FnMut(&TerminalState) -> Option<T>,
    ) -> Result<T, WaitError> {
        let deadline = Instant::now() + within;
        let mut state = self.state();
        loop {
            if let Some(broken) = &state.broken {
                return Err(WaitError::Broken(broken.clone()));
            }
            let is_frame_complete = state.ended || !state.emulator.held();
            if is_frame_complete && let Some(found) = found(&state) {
                return Ok(found);
            }
            if state.ended {
                return Err(WaitError::Ended);
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(WaitError::TooLate);
            }
            self.turnstile.open();
            state = self.changed.wait_timeout(state, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Returns the screen and the last bytes, for the message of a failed test.
    pub(crate) fn report(&self) -> String {
        let state = self.state();
        let last = &state.raw[state.raw.len().saturating_sub(SHOWN_BYTES)..];
        let last = String::from_utf8_lossy(last).escape_debug().to_string();
        format!("\n{}\n--- the last of {} bytes:\n{last}\n", state.emulator.screen(), state.raw.len())
    }
}

/// Marks the output as ended when it is dropped, even if the reader panics.
struct EndOfOutputGuard<'a>(&'a Output);

impl Drop for EndOfOutputGuard<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state();
        if thread::panicking() {
            state.broken = Some("the parser of the terminal panicked, see above".to_owned());
        }
        state.ended = true;
        self.0.changed.notify_all();
    }
}
