//! A simulated user who types at a terminal, and measures how soon each key is visible.

use std::{
    io::{Read, Write},
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    thread,
    time::{Duration, Instant},
};

use anyhow::{Context, Result};
use distchat_tests::{Key, Terminal};
use rand::RngExt;

/// How many characters are typed before the line is cleared, so that it does not become two.
const LINE: usize = 80;
/// The length of a pause, in milliseconds. It is random, so that keys do not keep step with the redraws. There are two
/// pauses between two keys, which is still faster than people type.
const PAUSES: std::ops::Range<u64> = 3..20;

/// What was measured.
#[derive(Clone, Default)]
pub(crate) struct EchoTimes {
    /// From the key to the last byte of the redraw that shows it: see [`Terminal::echo_time`].
    pub(crate) keys: Vec<Duration>,
    /// The round trip of a byte through `cat`: what two otherwise idle processes cost on this machine while it is that
    /// busy.
    pub(crate) cat: Vec<Duration>,
}

impl EchoTimes {
    /// Adds other measurements.
    pub(crate) fn extend(&mut self, other: Self) {
        self.keys.extend(other.keys);
        self.cat.extend(other.cat);
    }
}

/// A simulated user at a terminal.
pub(crate) struct Typist {
    terminal: Terminal,
    cat: Cat,
    /// How many characters are in the line.
    column: usize,
    /// How many characters were typed so far. It determines the next one, so that no two neighbours are the same.
    typed: usize,
}

impl Typist {
    /// Creates a typist for a program that shows what is typed. The line must be empty when the typing begins.
    pub(crate) fn new(terminal: Terminal) -> Result<Self> {
        Ok(Self { terminal, cat: Cat::start()?, column: 0, typed: 0 })
    }

    pub(crate) fn terminal(&self) -> &Terminal {
        &self.terminal
    }

    /// Empties the line.
    pub(crate) fn clear(&mut self) {
        self.terminal.key(Key::Ctrl('u'));
        self.terminal.wait("an empty line", |screen| screen.before_cursor() == " ");
        self.column = 0;
    }

    /// Presses one key after another, as long as `wanted` returns true for the terminal and the number of keys so far.
    pub(crate) fn type_while(&mut self, mut wanted: impl FnMut(&Terminal, usize) -> bool) -> Result<EchoTimes> {
        let mut typed = EchoTimes::default();
        let mut random = rand::rng();
        let mut pause = move || thread::sleep(Duration::from_millis(random.random_range(PAUSES)));
        while wanted(&self.terminal, typed.keys.len()) {
            if self.column == LINE {
                self.clear();
            }
            pause();
            let letter = char::from(b'a' + (self.typed % 26) as u8);
            typed.keys.push(self.terminal.echo_time(letter));
            self.typed += 1;
            self.column += 1;
            pause();
            typed.cat.push(self.cat.round_trip()?);
        }
        Ok(typed)
    }
}

/// A running `cat`, which sends back what it gets.
struct Cat {
    child: Child,
    to: ChildStdin,
    from: ChildStdout,
}

impl Cat {
    fn start() -> Result<Self> {
        let mut child = Command::new("cat").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let to = child.stdin.take().context("a pipe")?;
        let from = child.stdout.take().context("a pipe")?;
        Ok(Self { child, to, from })
    }

    fn round_trip(&mut self) -> Result<Duration> {
        let start = Instant::now();
        self.to.write_all(b"x")?;
        self.from.read_exact(&mut [0])?;
        Ok(start.elapsed())
    }
}

impl Drop for Cat {
    fn drop(&mut self) {
        // This fails only if the process has ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
