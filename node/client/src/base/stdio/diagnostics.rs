//! Notices, logs and panics. They go to stderr, or to the chat if writing to stderr would garble its screen.

use std::io::{IsTerminal, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use tokio::sync::mpsc;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::MakeWriter;

use super::output::Pipe;
use crate::base::escape;

/// How many lines may wait to be written. More are dropped and counted: a stuck stderr must not stop the chat.
const MAX_QUEUED_LINES: usize = 1024;
/// The maximum length of a log line, in bytes.
const MAX_LINE_BYTES: usize = 16 * 1024;
/// How long the program waits for stderr when it ends.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// A channel for everything except data. Cheap to clone.
#[derive(Clone)]
pub struct Diagnostics(Arc<CountingSink>);

struct CountingSink {
    sink: Sink,
    dropped: AtomicU64,
}

enum Sink {
    /// To stderr, by a thread of its own.
    Stderr(Pipe),
    /// To the chat, which has the terminal.
    Chat(mpsc::Sender<String>),
}

impl Diagnostics {
    /// Starts the log and catches panics.
    ///
    /// If `chat_owns_terminal` and stderr is a terminal, the lines go to the returned receiver instead of stderr.
    /// `restore` resets the terminal if a panic ends the program.
    pub fn start(
        filter: &str,
        chat_owns_terminal: bool,
        restore: fn(),
    ) -> std::io::Result<(Self, Option<mpsc::Receiver<String>>)> {
        let (sink, lines) = if chat_owns_terminal && std::io::stderr().is_terminal() {
            let (sender, lines) = mpsc::channel(MAX_QUEUED_LINES);
            (Sink::Chat(sender), Some(lines))
        } else {
            (Sink::Stderr(Pipe::start("stderr", MAX_QUEUED_LINES, std::io::stderr())?), None)
        };
        let diagnostics = Self(Arc::new(CountingSink { sink, dropped: AtomicU64::new(0) }));
        let log = tracing_subscriber::fmt().with_env_filter(EnvFilter::new(filter)).with_ansi(false);
        // Fails only if there is a log already.
        let _ = log.with_writer(diagnostics.clone()).try_init();
        std::panic::set_hook(Box::new(move |info| panicked(info, restore)));
        Ok((diagnostics, lines))
    }

    /// Creates diagnostics without a log, which send their lines to the returned receiver.
    pub fn kept(size: usize) -> (Self, mpsc::Receiver<String>) {
        let (sender, lines) = mpsc::channel(size);
        (Self(Arc::new(CountingSink { sink: Sink::Chat(sender), dropped: AtomicU64::new(0) })), lines)
    }

    /// Writes a line, which must already be escaped.
    pub fn say(&self, line: &str) {
        let dropped = self.0.dropped.swap(0, Ordering::Relaxed);
        let mut text = String::with_capacity(line.len() + 1);
        if dropped > 0 {
            text = format!("* {dropped} lines were dropped here, as nobody read them\n");
        }
        text.push_str(line);
        text.push('\n');
        let sent = match &self.0.sink {
            Sink::Stderr(pipe) => pipe.try_send(text),
            Sink::Chat(sender) => sender.try_send(text).is_ok(),
        };
        if !sent {
            self.0.dropped.fetch_add(dropped + 1, Ordering::Relaxed);
        }
    }

    /// Waits a moment until everything has been written.
    pub async fn finish(&self) {
        if let Sink::Stderr(pipe) = &self.0.sink {
            // A reader that is too slow misses the rest.
            let _ = tokio::time::timeout(FLUSH_TIMEOUT, pipe.drained()).await;
        }
    }
}

/// Reports a panic in one line, since Rust's usual output would garble the screen.
fn panicked(info: &std::panic::PanicHookInfo<'_>, restore: fn()) {
    let text = info.payload_as_str().unwrap_or("of unknown kind");
    let place = info.location().map(ToString::to_string).unwrap_or_default();
    let thread = std::thread::current();
    if thread.name() == Some("main") {
        // The program ends here, and with it the thread that would write the log.
        restore();
        let line = format!("distchat: panic: {} ({place}); this is a bug in distchat\n", escape::visible(text));
        let _ = std::io::stderr().lock().write_all(line.as_bytes());
    } else {
        tracing::error!(target: "distchat", "panic: {text} ({place})");
    }
}

impl<'a> MakeWriter<'a> for Diagnostics {
    type Writer = LogLine;

    fn make_writer(&'a self) -> LogLine {
        LogLine { diagnostics: self.clone(), bytes: Vec::new() }
    }
}

/// A line of the log. It may quote text from the network, so it is escaped.
pub struct LogLine {
    diagnostics: Diagnostics,
    bytes: Vec<u8>,
}

impl Write for LogLine {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        let space_left = MAX_LINE_BYTES.saturating_sub(self.bytes.len());
        self.bytes.extend(bytes.iter().take(space_left));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

impl Drop for LogLine {
    fn drop(&mut self) {
        let text = String::from_utf8_lossy(&self.bytes);
        for line in text.lines() {
            self.diagnostics.say(&escape::visible(line));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn log_lines_are_escaped() {
        let (diagnostics, mut lines) = Diagnostics::kept(8);
        diagnostics.make_writer().write_all(b"a \x1b[31m peer\r said\nand more\n").unwrap();
        assert_eq!(lines.try_recv().unwrap(), "a ␛[31m peer␍ said\n");
        assert_eq!(lines.try_recv().unwrap(), "and more\n");
        diagnostics.make_writer().write_all(&vec![b'x'; 2 * MAX_LINE_BYTES]).unwrap();
        assert_eq!(lines.try_recv().unwrap().len(), MAX_LINE_BYTES + 1);
    }

    #[test]
    fn unread_diagnostics_are_dropped_and_counted() {
        let (diagnostics, mut lines) = Diagnostics::kept(1);
        for text in ["one", "two", "three"] {
            diagnostics.say(text);
        }
        assert_eq!(lines.try_recv().unwrap(), "one\n");
        diagnostics.say("four");
        assert_eq!(lines.try_recv().unwrap(), "* 2 lines were dropped here, as nobody read them\nfour\n");
        diagnostics.say("five");
        assert_eq!(lines.try_recv().unwrap(), "five\n");
    }
}
