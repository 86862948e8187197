//! Prints messages, and saves the cursor that follows them.
//!
//! The invariant: the saved cursor never passes a message that the reader of stdout has not taken. A pipe holds one message at a
//! time, so a reader that ends has no further ones in its buffers.

use std::time::{Duration, Instant};

use distchat_client::base::stdio::output;
use distchat_client::model::report::Report;
use distchat_node::{Code, Cursor};
use tokio::runtime::Handle;
use tokio::task::block_in_place;

use super::Context;
use super::cursor_file::CursorFile;
use distchat_client::rpc::Problem;

/// How far the file may lag behind the reader. Each save waits for the disk.
const SAVE_INTERVAL: Duration = Duration::from_millis(100);
/// How long a signal waits for a message that is being written.
const WRITE_GRACE: Duration = Duration::from_secs(1);
/// A pipe does not signal that it is empty. It is polled, at first faster than the runtime's timers allow.
const SHORT_POLL: Duration = Duration::from_micros(20);
const SHORT_POLLS: usize = 16;
const LONG_POLL: Duration = Duration::from_millis(50);
/// A reader that takes nothing at all for this long may be waiting for this program to end, so the user is warned.
const STALL_WARNING_AFTER: Duration = Duration::from_secs(5);

pub(super) struct TailDelivery {
    file: CursorFile,
    saved_at: Instant,
    /// The cursor after the last message that the reader has taken, until it is saved.
    taken: Option<Cursor>,
    /// The cursor after the message in the pipe.
    written: Option<Cursor>,
    /// True until the reader has taken a message, or the warning has been given.
    warns_of_stall: bool,
}

impl TailDelivery {
    pub(super) fn new(file: CursorFile) -> Self {
        Self { file, saved_at: Instant::now(), taken: None, written: None, warns_of_stall: true }
    }

    /// Prints a message, and waits until the reader has it.
    pub(super) async fn print(&mut self, context: &mut Context, line: &Report, after: Cursor) -> Result<(), Problem> {
        context.say(line).await?;
        // A signal can end the command at any `await`. If that came after the write and before `written` is set, the next
        // run would repeat the message. So this blocks for a while before it awaits.
        let writing = tokio::time::timeout(WRITE_GRACE, context.printer.stdout.finish());
        match block_in_place(|| Handle::current().block_on(writing)) {
            Ok(written) => written?,
            Err(_) => context.printer.stdout.finish().await?,
        }
        self.written = Some(after);
        self.wait_for_reader(context).await?;
        self.taken = self.written.take();
        self.warns_of_stall = false;
        // With a fast reader nothing above awaits, so let a pending signal end the command here, between two messages.
        tokio::task::yield_now().await;
        self.save_if_due()
    }

    /// Saves a cursor once the reader has all that was printed.
    pub(super) async fn commit(&mut self, context: &mut Context, cursor: Cursor) -> Result<(), Problem> {
        context.printer.stdout.finish().await?;
        self.written = Some(cursor);
        self.wait_for_reader(context).await?;
        self.taken = self.written.take();
        self.save()
    }

    async fn wait_for_reader(&mut self, context: &mut Context) -> Result<(), Problem> {
        if !output::is_unread() {
            return Ok(());
        }
        let was_read = block_in_place(wait_briefly_for_reader);
        if was_read {
            return Ok(());
        }
        let start = Instant::now();
        while output::is_unread() {
            self.save_if_due()?;
            if output::is_reader_gone() {
                return Err(Problem::already_told(Code::Unread));
            }
            if self.warns_of_stall && start.elapsed() > STALL_WARNING_AFTER {
                self.warns_of_stall = false;
                context.notice("waiting until stdout is read: the cursor moves only then".to_owned()).await?;
            }
            // The longer the reader takes, the less often it is polled.
            tokio::time::sleep((start.elapsed() / 4).min(LONG_POLL)).await;
        }
        Ok(())
    }

    fn save_if_due(&mut self) -> Result<(), Problem> {
        if self.saved_at.elapsed() < SAVE_INTERVAL { Ok(()) } else { self.save() }
    }

    fn save(&mut self) -> Result<(), Problem> {
        let Some(cursor) = self.taken.take() else { return Ok(()) };
        if self.file.saved() != Some(&cursor) {
            block_in_place(|| self.file.save(cursor))?;
            self.saved_at = Instant::now();
        }
        Ok(())
    }
}

/// Polls stdout for a moment, and returns whether the reader has emptied it. Blocks.
fn wait_briefly_for_reader() -> bool {
    for _ in 0..SHORT_POLLS {
        std::thread::sleep(SHORT_POLL);
        if !output::is_unread() {
            return true;
        }
    }
    false
}

/// Saves how far the reader has come, if a signal or a closed pipe ends the command in the middle of a page.
impl Drop for TailDelivery {
    fn drop(&mut self) {
        if self.written.is_some() && !output::is_unread() {
            self.taken = self.written.take();
        }
        if let Err(failure) = self.save() {
            tracing::error!("{}", failure.message);
        }
    }
}
