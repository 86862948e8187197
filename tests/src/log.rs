//! Records everything a program writes, for code that waits for it and for the report of a failed test.

use std::{
    collections::BTreeMap,
    convert::Infallible,
    fmt::Write as _,
    io::{BufRead, BufReader, Read},
    sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError},
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

use serde_json::Value;

use crate::slow_motion::Turnstile;

/// More than any test makes a program write. A program that writes more is broken.
const MOST_EVENTS: usize = 2_000_000;
const MOST_LINES: usize = 100_000;
/// How much of the log a failure shows.
const SHOWN_EVENTS: usize = 40;
const SHOWN_LINES: usize = 60;
const SHOWN_WIDTH: usize = 400;

/// A position in the log. Methods that take one look at what comes after it.
#[derive(Clone, Copy, Debug)]
pub struct Mark(usize);

impl Mark {
    /// The beginning of the first run.
    pub const START: Self = Self(0);
}

/// A position in each of a program's two output streams.
#[derive(Clone, Copy)]
pub(crate) struct StreamMarks {
    pub(crate) events: Mark,
    pub(crate) stderr: Mark,
}

#[derive(Default)]
struct Captured {
    events: Vec<Arc<Value>>,
    stderr: Vec<String>,
    /// The line on standard output that is not an event, although `--json` was given.
    broken: Option<String>,
    /// How many readers have not reached the end of their stream.
    reading: usize,
}

/// The log of one chat, over all its runs.
pub(crate) struct Log {
    name: String,
    captured: Mutex<Captured>,
    changed: Condvar,
    turnstile: Turnstile,
}

/// Why a wait has failed.
pub(crate) enum WaitError {
    TooLate,
    Ended,
    Broken(String),
}

impl Log {
    pub(crate) fn new(name: &str) -> Arc<Self> {
        Arc::new(Self {
            name: name.to_owned(),
            captured: Mutex::default(),
            changed: Condvar::new(),
            turnstile: Turnstile::default(),
        })
    }

    fn captured(&self) -> MutexGuard<'_, Captured> {
        // A test that panicked while it held the lock has not damaged the log.
        self.captured.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Reads a stream to its end. With `json`, each line must be an event. Otherwise, each line becomes an event that
    /// is a string.
    pub(crate) fn read_stdout(self: &Arc<Self>, stream: impl Read + Send + 'static, json: bool) -> JoinHandle<()> {
        self.read(stream, move |captured, line| {
            let event = if json {
                serde_json::from_str(&line).ok().filter(Value::is_object)
            } else {
                Some(line.clone().into())
            };
            match event {
                Some(event) if captured.events.len() < MOST_EVENTS => captured.events.push(Arc::new(event)),
                Some(_) => captured.broken = Some("far too many events".to_owned()),
                None => captured.broken = Some(format!("standard output has a line that is not an event: {line:?}")),
            }
        })
    }

    pub(crate) fn read_stderr(self: &Arc<Self>, stream: impl Read + Send + 'static) -> JoinHandle<()> {
        self.read(stream, |captured, line| {
            if captured.stderr.len() < MOST_LINES {
                captured.stderr.push(line);
            }
        })
    }

    fn read(
        self: &Arc<Self>,
        stream: impl Read + Send + 'static,
        keep: impl Fn(&mut Captured, String) + Send + 'static,
    ) -> JoinHandle<()> {
        self.captured().reading += 1;
        let log = Arc::clone(self);
        thread::spawn(move || {
            let mut stream = BufReader::with_capacity(1 << 16, stream);
            let mut line = Vec::new();
            let mut buffer_read_at = None;
            while let Ok(1..) = stream.read_until(b'\n', &mut line) {
                // The last line of a killed program may be incomplete. It is dropped, because it proves nothing.
                let last_byte = line.pop();
                if last_byte != Some(b'\n') {
                    break;
                }
                let read_at = *buffer_read_at.get_or_insert_with(Instant::now);
                log.turnstile.pass(read_at);
                if stream.buffer().is_empty() {
                    buffer_read_at = None;
                }
                keep(&mut log.captured(), String::from_utf8_lossy(&line).into_owned());
                log.changed.notify_all();
                line.clear();
            }
            log.captured().reading -= 1;
            log.changed.notify_all();
        })
    }

    pub(crate) fn mark(&self) -> Mark {
        Mark(self.captured().events.len())
    }

    pub(crate) fn mark_streams(&self) -> StreamMarks {
        let events = self.mark();
        let stderr = Mark(self.captured().stderr.len());
        StreamMarks { events, stderr }
    }

    /// Waits for the first event after the mark that `wanted` accepts.
    pub(crate) fn wait(
        &self,
        from: Mark,
        within: Duration,
        mut wanted: impl FnMut(&Value) -> bool,
    ) -> Result<Arc<Value>, WaitError> {
        let mut next = from.0;
        self.wait_until(within, |captured| {
            let found = captured.events[next..].iter().find(|event| wanted(event)).cloned();
            next = captured.events.len();
            found
        })
    }

    /// Waits until `wanted` accepts a line on standard error or an `error` event, after the marks.
    pub(crate) fn wait_said(
        &self,
        from: StreamMarks,
        within: Duration,
        mut wanted: impl FnMut(&str) -> bool,
    ) -> Result<String, WaitError> {
        let Mark(first_event) = from.events;
        let Mark(first_line) = from.stderr;
        self.wait_until(within, |captured| {
            let errors = captured.events[first_event..]
                .iter()
                .filter(|event| event["event"] == "error")
                .map(|event| event.to_string());
            captured.stderr[first_line..].iter().cloned().chain(errors).find(|line| wanted(line))
        })
    }

    /// Waits until the program has closed its output, as it does when it ends. Returns what has ended the wait.
    pub(crate) fn wait_end(&self, within: Duration) -> WaitError {
        let Err(end) = self.wait_until::<Infallible>(within, |_| None);
        end
    }

    /// Waits for any event after the mark, but no longer than `within`. For callers that ask again and again.
    pub(crate) fn pause(&self, from: Mark, within: Duration) {
        let _ = self.wait_until(within, |captured| (captured.events.len() > from.0).then_some(()));
    }

    fn wait_until<T>(&self, within: Duration, mut found: impl FnMut(&Captured) -> Option<T>) -> Result<T, WaitError> {
        let deadline = Instant::now() + within;
        let mut captured = self.captured();
        loop {
            if let Some(found) = found(&captured) {
                return Ok(found);
            }
            if let Some(broken) = &captured.broken {
                return Err(WaitError::Broken(broken.clone()));
            }
            if captured.reading == 0 {
                return Err(WaitError::Ended);
            }
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                return Err(WaitError::TooLate);
            }
            self.turnstile.open();
            captured = self.changed.wait_timeout(captured, left).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    pub(crate) fn events(&self, from: Mark) -> Vec<Arc<Value>> {
        self.captured().events[from.0..].to_vec()
    }

    pub(crate) fn stderr(&self, from: Mark) -> Vec<String> {
        self.captured().stderr[from.0..].to_vec()
    }

    /// Returns the log for the message of a failed test: how many events of each kind there are, and the last lines.
    pub(crate) fn report(&self) -> String {
        let captured = self.captured();
        let mut kinds = BTreeMap::<&str, usize>::new();
        for event in &captured.events {
            *kinds.entry(event["event"].as_str().unwrap_or("(a line)")).or_default() += 1;
        }
        let mut report = format!("\n--- {}: {} events {kinds:?}, the last:\n", self.name, captured.events.len());
        for event in &captured.events[captured.events.len().saturating_sub(SHOWN_EVENTS)..] {
            let event = event.to_string();
            let shown: String = event.chars().take(SHOWN_WIDTH).collect();
            let _ = writeln!(report, "{shown}{}", if shown.len() < event.len() { " [...]" } else { "" });
        }
        let _ = writeln!(report, "--- {}: {} lines on standard error, the last:", self.name, captured.stderr.len());
        for line in &captured.stderr[captured.stderr.len().saturating_sub(SHOWN_LINES)..] {
            let _ = writeln!(report, "{line}");
        }
        report
    }
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use super::*;
    use crate::PATIENCE;

    fn log_of(output: impl Into<Vec<u8>>, json: bool) -> Arc<Log> {
        let log = Log::new("a program");
        log.read_stdout(Cursor::new(output.into()), json).join().unwrap();
        log
    }

    #[test]
    fn log_keeps_up_with_a_hundred_thousand_events() {
        let text = "x".repeat(200);
        let mut output = String::new();
        for number in 0..100_000 {
            let _ = writeln!(output, r#"{{"event":"message","seq":{number},"text":"{text}"}}"#);
        }
        let log = log_of(output, true);
        assert_eq!(log.mark().0, 100_000);
        assert!(log.wait(Mark::START, PATIENCE, |event| event["seq"] == 99_999).is_ok());
    }

    #[test]
    fn the_last_line_of_a_program_that_was_killed_is_no_event() {
        let log = log_of("{\"event\":\"one\"}\n{\"event\":\"tw", true);
        assert_eq!(log.events(Mark::START).len(), 1);
        assert!(matches!(log.wait(Mark::START, PATIENCE, |event| event["event"] == "two"), Err(WaitError::Ended)));
    }

    #[test]
    fn invalid_json_line_fails_the_waiter() {
        let log = log_of("{\"event\":\"one\"}\nthread panicked\n", true);
        assert!(log.wait(Mark::START, PATIENCE, |event| event["event"] == "one").is_ok());
        assert!(matches!(log.wait(Mark::START, PATIENCE, |_| false), Err(WaitError::Broken(_))));
        assert_eq!(log_of("thread panicked\n", false).events(Mark::START).len(), 1);
    }
}
