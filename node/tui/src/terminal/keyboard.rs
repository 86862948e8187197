//! Input from the terminal: keys, mouse events, pastes, changes of focus and size.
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
    /// The answer to [`Screen::ask_for_background`](super::screen::Screen::ask_for_background).
    Background(ThemeChoice),
    /// The last text was not UTF-8, and was read as Latin-1.
    NotUtf8,
}

/// The input from the terminal.
pub(crate) struct Keyboard {
    queue: mpsc::Receiver<io::Result<TerminalInput>>,
    #[cfg(unix)]
    resizes: tokio::signal::unix::Signal,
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
            resizes: tokio::signal::unix::signal(tokio::signal::unix::SignalKind::window_change())?,
        })
    }

    /// Returns the next input, or `None` when the terminal is gone. Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<io::Result<TerminalInput>> {
        #[cfg(unix)]
        let resized = self.resizes.recv();
        #[cfg(not(unix))]
        let resized = std::future::pending::<Option<()>>();
        tokio::select! {
            Some(()) = resized => Some(Ok(TerminalInput::Resized)),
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
        // Another program may have left the terminal in the mode in which a read does not wait.
        distchat_client::stdio::input::wait_for_stdin(None);
        let count = match read(io::stdin(), &mut buffer) {
            Ok(0) | Err(Errno::IO) => return Ok(()),
            Ok(count) => count,
            Err(Errno::INTR | Errno::AGAIN) => continue,
            Err(error) => return Err(error.into()),
        };
        let is_cut_off = count == buffer.len();
        for input in decoder.feed(buffer.get(..count).unwrap_or_default(), is_cut_off) {
            if inputs.blocking_send(Ok(input)).is_err() {
                return Ok(());
            }
        }
    }
}

/// Passes on the input until the console or the chat is gone. Blocks.
#[cfg(windows)]
fn forward(inputs: &mpsc::Sender<io::Result<TerminalInput>>) -> io::Result<()> {
    use crossterm::event::{poll, read};

    loop {
        let read_within =
            |timeout| -> io::Result<Option<Event>> { if poll(timeout)? { read().map(Some) } else { Ok(None) } };
        for event in super::paste::detect(read()?, read_within)? {
            if inputs.blocking_send(Ok(TerminalInput::Event(event))).is_err() {
                return Ok(());
            }
        }
    }
}
