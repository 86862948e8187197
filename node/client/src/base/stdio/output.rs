//! Writes text to stdout and stderr, with threads that do nothing else.
//!
//! The reader may be slow, and so may a disk. The queue of text is bounded, and whoever writes waits while it is full.

use std::io::{ErrorKind, Write};

use tokio::sync::{mpsc, oneshot};

/// How many pieces of text may wait for the thread that writes to stdout.
const QUEUE: usize = 16;

/// Why there is no more output.
#[derive(Debug)]
pub enum OutputClosed {
    /// The reader has gone, as `head` does. Nothing is wrong with that.
    ByReader,
    /// Writing failed: the disk is full, say.
    Failed(std::io::Error),
}

impl From<std::io::Error> for OutputClosed {
    fn from(error: std::io::Error) -> Self {
        if error.kind() == ErrorKind::BrokenPipe { Self::ByReader } else { Self::Failed(error) }
    }
}

enum OutputItem {
    Text(String),
    /// Answered once everything before it has been written.
    Flush(oneshot::Sender<()>),
}

/// A stream with a thread that writes to it.
pub struct Pipe {
    items: mpsc::Sender<OutputItem>,
    failure: Option<oneshot::Receiver<std::io::Error>>,
}

impl Pipe {
    /// Starts the thread.
    pub fn start(name: &str, size: usize, stream: impl Write + Send + 'static) -> std::io::Result<Self> {
        let (items, queue) = mpsc::channel(size);
        let (report, failure) = oneshot::channel();
        let work = move || {
            if let Err(error) = write_all(stream, queue) {
                // If this fails, nobody is interested in the error any more.
                let _ = report.send(error);
            }
        };
        std::thread::Builder::new().name(name.to_owned()).spawn(work)?;
        Ok(Self { items, failure: Some(failure) })
    }

    /// Sends a text unless the queue is full. Returns whether it was sent.
    pub fn try_send(&self, text: String) -> bool {
        self.items.try_send(OutputItem::Text(text)).is_ok()
    }

    /// Returns why the thread has ended. A failure is returned only once, and counts as a closed pipe afterwards.
    async fn close_reason(&mut self) -> OutputClosed {
        match self.failure.take() {
            Some(failure) => failure.await.map_or(OutputClosed::ByReader, OutputClosed::from),
            None => OutputClosed::ByReader,
        }
    }

    /// Waits until everything sent so far has been written. Returns whether it was.
    pub async fn drained(&self) -> bool {
        let (sender, done) = oneshot::channel();
        if self.items.send(OutputItem::Flush(sender)).await.is_err() {
            return false;
        }
        done.await.is_ok()
    }
}

/// The thread's work: flushes once for all texts that have accumulated.
fn write_all(mut stream: impl Write, mut queue: mpsc::Receiver<OutputItem>) -> std::io::Result<()> {
    let mut waiting = Vec::new();
    while let Some(first) = queue.blocking_recv() {
        let mut next = Some(first);
        while let Some(item) = next {
            match item {
                OutputItem::Text(text) => stream.write_all(text.as_bytes())?,
                OutputItem::Flush(done) => waiting.push(done),
            }
            next = queue.try_recv().ok();
        }
        stream.flush()?;
        for done in waiting.drain(..) {
            // If this fails, nobody waits any more.
            let _ = done.send(());
        }
    }
    Ok(())
}

/// Returns once stdout is a pipe without a reader. A program that has nothing to write would not notice that otherwise.
pub async fn reader_gone() {
    loop {
        tokio::time::sleep(std::time::Duration::from_millis(250)).await;
        if is_reader_gone() {
            return;
        }
    }
}

pub fn is_reader_gone() -> bool {
    #[cfg(unix)]
    {
        use rustix::event::{PollFd, PollFlags, Timespec, poll};
        let stdout = std::io::stdout();
        let mut watched = [PollFd::new(&stdout, PollFlags::OUT)];
        let polled = poll(&mut watched, Some(&Timespec::default()));
        polled.is_ok() && watched.iter().any(|fd| fd.revents().intersects(PollFlags::ERR | PollFlags::HUP))
    }
    #[cfg(not(unix))]
    false
}

/// Whether stdout is a pipe with bytes that its reader has not taken. Only Linux is known to tell the writer.
pub fn is_unread() -> bool {
    #[cfg(target_os = "linux")]
    {
        use rustix::fs::{FileType, fstat};
        let stdout = std::io::stdout();
        fstat(&stdout).is_ok_and(|stat| FileType::from_raw_mode(stat.st_mode) == FileType::Fifo)
            && rustix::io::ioctl_fionread(&stdout).is_ok_and(|bytes| bytes > 0)
    }
    #[cfg(not(target_os = "linux"))]
    false
}

/// Whether stdout and stderr lead to the same place, as on a terminal or after `2>&1`.
#[cfg(unix)]
fn is_stdout_also_stderr() -> bool {
    use rustix::fs::fstat;
    let Ok(stdout) = fstat(std::io::stdout()) else { return false };
    let Ok(stderr) = fstat(std::io::stderr()) else { return false };
    (stdout.st_dev, stdout.st_ino) == (stderr.st_dev, stderr.st_ino)
}

#[cfg(not(unix))]
fn is_stdout_also_stderr() -> bool {
    use std::io::IsTerminal;
    std::io::stdout().is_terminal() && std::io::stderr().is_terminal()
}

/// Stdout for a program that keeps printing. It collects lines, and hands them to a [`Pipe`] together.
pub struct SessionOutput {
    pending: String,
    pipe: Pipe,
    is_also_stderr: bool,
}

impl SessionOutput {
    /// Starts its thread.
    pub fn start() -> std::io::Result<Self> {
        // Without this buffer, Rust's stdout would flush at every line.
        let stream = std::io::BufWriter::with_capacity(64 * 1024, std::io::stdout());
        let output = Self::to(stream)?;
        Ok(Self { is_also_stderr: is_stdout_also_stderr(), ..output })
    }

    /// Writes to `stream` instead of stdout.
    pub fn to(stream: impl Write + Send + 'static) -> std::io::Result<Self> {
        let pipe = Pipe::start("stdout", QUEUE, stream)?;
        Ok(Self { pending: String::new(), pipe, is_also_stderr: false })
    }

    /// Whether the reader of this output reads stderr in the same place.
    pub(crate) fn is_also_stderr(&self) -> bool {
        self.is_also_stderr
    }

    /// Adds a line to what will be written.
    pub fn push(&mut self, line: &str) {
        self.pending.push_str(line);
        self.pending.push('\n');
    }

    /// Whether there is text to send.
    pub fn is_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    /// Discards the text that has not been sent, because nobody reads it.
    pub fn forget(&mut self) {
        self.pending.clear();
    }

    /// Sends the pending text. Cancel safe: nothing is lost or sent twice.
    pub async fn send(&mut self) -> Result<(), OutputClosed> {
        if self.is_pending() {
            let Ok(permit) = self.pipe.items.reserve().await else { return Err(self.pipe.close_reason().await) };
            permit.send(OutputItem::Text(std::mem::take(&mut self.pending)));
        }
        Ok(())
    }

    /// Sends the pending text, and waits until everything has been written.
    pub async fn finish(&mut self) -> Result<(), OutputClosed> {
        self.send().await?;
        if self.pipe.drained().await { Ok(()) } else { Err(self.pipe.close_reason().await) }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    /// Stores what is written, or fails.
    #[derive(Clone, Default)]
    struct Store {
        written: Arc<Mutex<Vec<u8>>>,
        error: Option<ErrorKind>,
    }

    impl Write for Store {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            match self.error {
                Some(kind) => Err(kind.into()),
                None => self.written.lock().unwrap().write(bytes),
            }
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[tokio::test]
    async fn everything_is_written_in_order() {
        let store = Store::default();
        let mut output = SessionOutput::to(store.clone()).unwrap();
        let mut expect = String::new();
        for i in 0..1000 {
            output.push(&i.to_string());
            expect += &format!("{i}\n");
            if i % 3 == 0 {
                output.send().await.unwrap();
            }
        }
        output.finish().await.unwrap();
        assert!(!output.is_pending());
        assert_eq!(String::from_utf8(store.written.lock().unwrap().clone()).unwrap(), expect);
    }

    #[tokio::test]
    async fn closed_reader_is_distinguished_from_a_failure() {
        let mut left = SessionOutput::to(Store { error: Some(ErrorKind::BrokenPipe), ..Store::default() }).unwrap();
        left.push("x");
        assert!(matches!(left.finish().await, Err(OutputClosed::ByReader)));
        assert!(matches!(left.finish().await, Err(OutputClosed::ByReader)));
        let mut full = SessionOutput::to(Store { error: Some(ErrorKind::StorageFull), ..Store::default() }).unwrap();
        full.push("x");
        assert!(matches!(full.finish().await, Err(OutputClosed::Failed(_))));
    }
}
