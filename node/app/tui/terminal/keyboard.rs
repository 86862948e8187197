//! Input from the terminal: keys, mouse events, pastes, changes of focus and size.
//!
//! A thread of its own waits for it, and nothing else reads from the terminal. crossterm's `EventStream` also has such
//! a thread, but each poll of the stream tries to take the lock that the thread holds, and yields the processor up to
//! seven times. The chat polls for keys whenever anything happens. While a long history arrived on a busy machine, this
//! delayed the chat by tens of milliseconds.

use std::io;
use std::time::Duration;

use crossterm::event::Event;
use tokio::sync::mpsc;

use super::paste;

/// How many events may wait to be handled. Further ones wait in the terminal.
const QUEUE: usize = 64;

/// The events from the terminal.
pub(crate) struct Keyboard(mpsc::Receiver<io::Result<Event>>);

impl Keyboard {
    /// Starts the thread. It ends when the terminal is gone, or with the first event that nobody receives. If no event
    /// comes, the thread does not keep the program from ending.
    pub(crate) fn open() -> io::Result<Self> {
        let (events, queue) = mpsc::channel(QUEUE);
        std::thread::Builder::new().name("keyboard".to_owned()).spawn(move || {
            let error = loop {
                match read() {
                    Ok(read) => {
                        if read.into_iter().any(|event| events.blocking_send(Ok(event)).is_err()) {
                            return;
                        }
                    }
                    Err(error) => break error,
                }
            };
            // This fails only if the chat has ended.
            let _ = events.blocking_send(Err(error));
        })?;
        Ok(Self(queue))
    }

    /// Returns the next event, or `None` when the terminal is gone. Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<io::Result<Event>> {
        self.0.recv().await
    }
}

/// Blocks until there is input.
fn read() -> io::Result<Vec<Event>> {
    let first = crossterm::event::read()?;
    if cfg!(windows) { paste::detect(first, read_within) } else { Ok(vec![first]) }
}

fn read_within(timeout: Duration) -> io::Result<Option<Event>> {
    crossterm::event::poll(timeout)?.then(crossterm::event::read).transpose()
}
