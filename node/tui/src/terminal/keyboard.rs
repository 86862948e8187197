//! Input from the terminal: keys, mouse events, pastes, changes of focus and size, and the signals of job control.
//!
//! A thread of its own waits for it, and nothing else reads from the terminal. crossterm's `EventStream` also has such
//! a thread, but each poll of the stream tries to take the lock that the thread holds, and yields the processor up to
//! seven times. The chat polls for keys whenever anything happens. While a long history arrived on a busy machine, this
//! delayed the chat by tens of milliseconds.

use std::io;

use crossterm::event::Event;
use tokio::sync::mpsc;

use crate::theme::ThemeChoice;

/// How many events may wait to be handled. Further ones wait in the terminal.
const QUEUE: usize = 64;

/// Something from the terminal.
#[derive(Debug)]
#[cfg_attr(not(unix), expect(dead_code, reason = "the console of Windows sends only events"))]
pub(crate) enum TerminalInput {
    Event(Event),
    Resized,
    /// The process is asked to stop, as by `kill -TSTP`.
    Stop,
    /// The process runs again, and a shell may have used the terminal meanwhile.
    Continued,
    /// The answer to [`Screen::ask_for_background`](super::screen::Screen::ask_for_background).
    Background(ThemeChoice),
    /// A character or a paste was not UTF-8, and is left out.
    NotUtf8,
}

/// The input from the terminal.
pub(crate) struct Keyboard {
    queue: mpsc::Receiver<io::Result<TerminalInput>>,
    #[cfg(unix)]
    signals: TerminalSignals,
}

#[cfg(unix)]
struct TerminalSignals {
    resizes: tokio::signal::unix::Signal,
    stops: tokio::signal::unix::Signal,
    continuations: tokio::signal::unix::Signal,
}

#[cfg(unix)]
impl TerminalSignals {
    fn listen() -> io::Result<Self> {
        use rustix::process::Signal;
        use tokio::signal::unix::{SignalKind, signal};

        let listen = |kind: Signal| signal(SignalKind::from_raw(kind.as_raw()));
        Ok(Self { resizes: listen(Signal::WINCH)?, stops: listen(Signal::TSTP)?, continuations: listen(Signal::CONT)? })
    }

    /// Cancel safe.
    async fn next(&mut self) -> Option<TerminalInput> {
        tokio::select! {
            biased;
            received = self.continuations.recv() => received.map(|()| TerminalInput::Continued),
            received = self.stops.recv() => received.map(|()| TerminalInput::Stop),
            received = self.resizes.recv() => received.map(|()| TerminalInput::Resized),
        }
    }
}

impl Keyboard {
    /// Starts the thread. It ends when the terminal is gone, or with the first input that nobody receives. If none
    /// comes, the thread does not keep the program from ending.
    pub(crate) fn open() -> io::Result<Self> {
        let (inputs, queue) = mpsc::channel(QUEUE);
        std::thread::Builder::new().name("keyboard".to_owned()).spawn(move || {
            if let Err(error) = forward(&inputs) {
                // This fails only if the chat has ended.
                let _ = inputs.blocking_send(Err(error));
            }
        })?;
        Ok(Self {
            queue,
            #[cfg(unix)]
            signals: TerminalSignals::listen()?,
        })
    }

    /// Returns the next input, or `None` when the terminal is gone. Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<io::Result<TerminalInput>> {
        #[cfg(unix)]
        let signal = self.signals.next();
        #[cfg(not(unix))]
        let signal = std::future::pending::<Option<TerminalInput>>();
        tokio::select! {
            Some(input) = signal => Some(Ok(input)),
            input = self.queue.recv() => input,
        }
    }
}

/// Passes on the input until the terminal or the chat is gone. Blocks.
#[cfg(unix)]
fn forward(inputs: &mpsc::Sender<io::Result<TerminalInput>>) -> io::Result<()> {
    use rustix::io::{Errno, read};

    let mut decoder = super::decoder::Decoder::default();
    let mut buffer = [0; 1024];
    loop {
        // Also without a time limit: another program may have left the terminal in the mode in which a read does not wait.
        let has_input = distchat_client::base::stdio::input::wait_for_stdin(decoder.patience());
        let decoded = if has_input {
            match read(io::stdin(), &mut buffer) {
                Ok(0) | Err(Errno::IO) => return Ok(()),
                Ok(count) => decoder.feed(buffer.get(..count).unwrap_or_default()),
                Err(Errno::INTR | Errno::AGAIN) => continue,
                Err(error) => return Err(error.into()),
            }
        } else {
            decoder.give_up()
        };
        for input in decoded {
            if inputs.blocking_send(Ok(input)).is_err() {
                return Ok(());
            }
        }
    }
}

/// Passes on the input until the console or the chat is gone. Blocks.
#[cfg(windows)]
fn forward(inputs: &mpsc::Sender<io::Result<TerminalInput>>) -> io::Result<()> {
    let mut console = super::console::ConsoleInput::open()?;
    loop {
        let first = console.read()?;
        for event in super::paste::detect(first, |timeout| console.read_within(timeout))? {
            if inputs.blocking_send(Ok(TerminalInput::Event(event))).is_err() {
                return Ok(());
            }
        }
    }
}
