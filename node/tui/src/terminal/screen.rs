//! The terminal while the chat uses it.
//!
//! A terminal may take long to accept a frame, or never accept it: the user has pressed Ctrl-S, or a connection hangs.
//! So a separate thread writes the frames, and a new one is made only when it has taken the last one. However the
//! program ends, the terminal is restored, and also while the process is stopped.

use std::collections::BTreeSet;
use std::io::Write;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use crossterm::cursor::Show;
use crossterm::event::{
    DisableBracketedPaste, DisableFocusChange, DisableMouseCapture, EnableBracketedPaste, EnableFocusChange,
    EnableMouseCapture,
};
use crossterm::style::ResetColor;
use crossterm::terminal::{
    BeginSynchronizedUpdate, Clear, ClearType, EndSynchronizedUpdate, EnterAlternateScreen, LeaveAlternateScreen,
    disable_raw_mode, enable_raw_mode,
};
use crossterm::{QueueableCommand, queue};
use ratatui::{Frame, Terminal};
use tokio::sync::mpsc;

use super::{backend, gate};

/// How long to wait, at the end, for a terminal that accepts nothing.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// OSC 11, which asks for the colour of the background.
const BACKGROUND_QUERY: &[u8] = b"\x1b]11;?\x1b\\";
const BELL: &[u8] = b"\x07";
const SAVE_TITLE: &[u8] = b"\x1b[22;2t";
/// This first empties the title, for a terminal that cannot save one.
const RESTORE_TITLE: &[u8] = b"\x1b]2;\x1b\\\x1b[23;2t";
/// These save and set, and restore, xterm's mode 1036. Without it, Alt-A types `á`.
const XTERM_ALT_ON: &[u8] = b"\x1b[?1036s\x1b[?1036h";
const XTERM_ALT_BACK: &[u8] = b"\x1b[?1036r";

/// Whether the terminal has to be restored.
static TAKEN: AtomicBool = AtomicBool::new(false);
/// The count in the window's title. With 0, the title is the one from before the chat.
static TITLE_COUNT: AtomicUsize = AtomicUsize::new(0);
/// Whether a frame is being written. Any other write to the terminal may then block for ever.
static WRITING: AtomicBool = AtomicBool::new(false);

/// Whether the terminal understands escape sequences, without which the chat cannot move the cursor.
pub fn is_supported() -> bool {
    match std::env::var_os("TERM").filter(|term| !term.is_empty()) {
        Some(term) => term != "dumb",
        // Consoles of Windows set no `TERM`.
        #[cfg(windows)]
        None => crossterm::ansi_support::supports_ansi(),
        #[cfg(not(windows))]
        None => false,
    }
}

/// Many terminals call themselves `xterm`, but only xterm itself sets this variable. A multiplexer inherits it, and changes `TERM`.
fn is_xterm() -> bool {
    let has_xterm_name = std::env::var("TERM").is_ok_and(|term| term.starts_with("xterm"));
    has_xterm_name && std::env::var_os("XTERM_VERSION").is_some()
}

/// The buffer in which a frame is composed.
#[derive(Clone, Default)]
struct FrameBuffer(Arc<Mutex<Vec<u8>>>);

impl FrameBuffer {
    fn take(&self) -> Vec<u8> {
        std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Write for FrameBuffer {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// The terminal while the chat uses it.
pub(crate) struct Screen {
    terminal: Terminal<backend::WidthSafeBackend<FrameBuffer>>,
    bytes: FrameBuffer,
    /// Whether the terminal may no longer show the last frame.
    stale: bool,
    /// See [`backend::mark_doubtful_rows`].
    doubtful: BTreeSet<usize>,
    frames: mpsc::Sender<Vec<u8>>,
    writer: Option<std::thread::JoinHandle<()>>,
    mouse: bool,
}

impl Screen {
    /// Takes over the terminal.
    pub(crate) fn open(mouse: bool) -> std::io::Result<Self> {
        enable_raw_mode()?;
        TAKEN.store(true, Ordering::SeqCst);
        let opened = Self::set_up(mouse);
        if opened.is_err() {
            restore();
        }
        opened
    }

    fn set_up(mouse: bool) -> std::io::Result<Self> {
        let mut bytes = FrameBuffer::default();
        queue_modes(&mut bytes, mouse)?;
        let terminal = Terminal::new(backend::WidthSafeBackend::new(bytes.clone()))?;
        let (frames, queue) = mpsc::channel(1);
        let writer = std::thread::Builder::new().name("screen".to_owned()).spawn(move || write(queue))?;
        Ok(Self { terminal, bytes, stale: false, doubtful: BTreeSet::new(), frames, writer: Some(writer), mouse })
    }

    /// Restores the terminal, and stops the process. Returns when it is continued.
    pub(crate) async fn stop_process(&self) -> std::io::Result<()> {
        let stop = || {
            restore();
            #[cfg(unix)]
            rustix::process::kill_process(rustix::process::getpid(), rustix::process::Signal::STOP)?;
            Ok(())
        };
        tokio::task::spawn_blocking(stop).await?
    }

    /// Takes over the terminal again after a stop. In the background, this stops the process until it is in the foreground.
    pub(crate) async fn take_again(&mut self) -> std::io::Result<()> {
        let take = || {
            // This waits for the foreground. Before that, the modes are those of the shell's prompt, and must not be saved.
            #[cfg(unix)]
            rustix::io::retry_on_intr(|| rustix::termios::tcdrain(std::io::stdin()))?;
            // After a SIGSTOP, nothing was restored, and crossterm believes that the mode is still raw.
            restore();
            enable_raw_mode()
        };
        tokio::task::spawn_blocking(take).await??;
        TAKEN.store(true, Ordering::SeqCst);
        queue_modes(&mut self.bytes, self.mouse)
    }

    /// Waits until the writer has taken the last frame, for ever if the terminal is gone. Cancel safe.
    pub(crate) async fn ready(&self) {
        if self.frames.reserve().await.is_err() {
            std::future::pending().await
        }
    }

    /// Draws a frame, or does nothing if the last one still waits. Await [`Self::ready`] first.
    pub(crate) fn draw(&mut self, draw: impl FnOnce(&mut Frame<'_>)) -> std::io::Result<()> {
        let Ok(permit) = self.frames.try_reserve() else { return Ok(()) };
        self.bytes.queue(BeginSynchronizedUpdate)?;
        if std::mem::take(&mut self.stale) {
            self.terminal.clear()?;
        }
        let doubtful = &mut self.doubtful;
        self.terminal.draw(|frame| {
            draw(frame);
            gate::sanitize(frame.buffer_mut());
            backend::mark_doubtful_rows(frame.buffer_mut(), doubtful);
        })?;
        self.bytes.queue(EndSynchronizedUpdate)?;
        permit.send(self.bytes.take());
        Ok(())
    }

    /// Makes the next frame draw everything, whatever the terminal shows now.
    pub(crate) fn redraw(&mut self) {
        self.stale = true;
    }

    /// Asks for the colour of the background with the next frame. The answer comes among the keys, if the terminal has one.
    pub(crate) fn ask_for_background(&mut self) -> std::io::Result<()> {
        // The console of Windows would deliver the answer as typed text.
        if cfg!(unix) { self.bytes.write_all(BACKGROUND_QUERY) } else { Ok(()) }
    }

    /// Rings the bell with the next frame.
    pub(crate) fn ring(&mut self) -> std::io::Result<()> {
        self.bytes.write_all(BELL)
    }

    /// Shows in the window's title, with the next frame, how many messages wait. The title names nobody.
    pub(crate) fn show_count(&mut self, count: usize) -> std::io::Result<()> {
        let shown = TITLE_COUNT.swap(count, Ordering::SeqCst);
        if count == shown {
            return Ok(());
        }
        if count == 0 {
            return self.bytes.write_all(RESTORE_TITLE);
        }
        if shown == 0 {
            self.bytes.write_all(SAVE_TITLE)?;
        }
        write!(self.bytes, "\x1b]2;({count}) distchat\x1b\\")
    }

    /// Shows lines as they are until the next frame. The terminal wraps them, so they can be copied.
    pub(crate) fn show_for_copying(&mut self, lines: &[String]) -> std::io::Result<()> {
        let mut bytes = self.bytes.clone();
        queue!(bytes, ResetColor, Clear(ClearType::All), crossterm::cursor::MoveTo(0, 0))?;
        if self.mouse {
            bytes.queue(DisableMouseCapture)?;
        }
        for line in lines {
            write!(bytes, "{line}\r\n")?;
        }
        if let Ok(permit) = self.frames.try_reserve() {
            permit.send(self.bytes.take());
        }
        Ok(())
    }

    /// Continues after [`Screen::show_for_copying`].
    pub(crate) fn resume(&mut self) -> std::io::Result<()> {
        if self.mouse {
            self.bytes.queue(EnableMouseCapture)?;
        }
        self.redraw();
        Ok(())
    }

    /// Waits until the terminal shows the last frame. Dropping `self` then restores it.
    pub(crate) async fn close(mut self) {
        // Once its sender is dropped, the writer finishes its frames and ends. `Drop` forbids moving the sender out of `self`.
        let (placeholder, _) = mpsc::channel(1);
        self.frames = placeholder;
        if let Some(writer) = self.writer.take() {
            let ended = tokio::task::spawn_blocking(move || writer.join().is_ok());
            // A terminal that accepts nothing must not keep the program from ending.
            let _ = tokio::time::timeout(CLOSE_TIMEOUT, ended).await;
        }
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        restore();
    }
}

/// Queues the modes that [`restore`] ends.
fn queue_modes(bytes: &mut FrameBuffer, mouse: bool) -> std::io::Result<()> {
    queue!(bytes, EnterAlternateScreen, EnableBracketedPaste, EnableFocusChange)?;
    if mouse {
        bytes.queue(EnableMouseCapture)?;
    }
    if is_xterm() {
        bytes.write_all(XTERM_ALT_ON)?;
    }
    Ok(())
}

/// The work of the writer's thread.
fn write(mut frames: mpsc::Receiver<Vec<u8>>) {
    while let Some(frame) = frames.blocking_recv() {
        WRITING.store(true, Ordering::SeqCst);
        // A frame from before a stop must not land on the shell's screen.
        let written = if TAKEN.load(Ordering::SeqCst) { write_to_terminal(&frame) } else { Ok(()) };
        WRITING.store(false, Ordering::SeqCst);
        if written.is_err() {
            // Without a terminal there is nobody to tell. Its loss also arrives as a signal.
            return;
        }
    }
}

fn write_to_terminal(bytes: &[u8]) -> std::io::Result<()> {
    let mut screen = std::io::stdout().lock();
    screen.write_all(bytes)?;
    screen.flush()
}

/// Restores the terminal if the chat has taken it over. Further calls do nothing. Blocks for a moment if a frame is
/// being written. If the terminal does not accept that frame, only its mode is restored.
pub fn restore() {
    if !TAKEN.swap(false, Ordering::SeqCst) {
        return;
    }
    let until = Instant::now() + CLOSE_TIMEOUT;
    while WRITING.load(Ordering::SeqCst) && Instant::now() < until {
        std::thread::sleep(Duration::from_millis(5));
    }
    let mut bytes = Vec::new();
    // On Windows this is a call to the console, which fails if the mouse was never captured. The rest must still follow.
    let _ = bytes.queue(DisableMouseCapture);
    if is_xterm() {
        bytes.extend(XTERM_ALT_BACK);
    }
    if TITLE_COUNT.swap(0, Ordering::SeqCst) > 0 {
        bytes.extend(RESTORE_TITLE);
    }
    // Writing to memory cannot fail, and nothing can be done about errors further down.
    let _ = queue!(
        bytes,
        EndSynchronizedUpdate,
        ResetColor,
        DisableFocusChange,
        DisableBracketedPaste,
        LeaveAlternateScreen,
        Show
    );
    if !WRITING.load(Ordering::SeqCst) {
        let _ = write_to_terminal(&bytes);
    }
    let _ = disable_raw_mode();
}

#[cfg(all(test, unix))]
mod tests {
    use std::io::Read;
    use std::process::Command;

    use super::*;
    use rustix::termios::{LocalModes, tcgetattr};

    /// Set for the copy of the test that runs on a terminal of its own.
    const ON_TERMINAL: &str = "DISTCHAT_TEST_ON_TERMINAL";

    #[test]
    fn a_panic_gives_the_terminal_back() {
        if std::env::var_os(ON_TERMINAL).is_some() {
            let _screen = Screen::open(true).unwrap();
            panic!("as the test wants");
        }
        let (mut pty, program_end) = pty_process::blocking::open().unwrap();
        let mut command = Command::new(std::env::current_exe().unwrap());
        command
            .args(["--exact", std::thread::current().name().unwrap()])
            .env(ON_TERMINAL, "true")
            .env("RUST_BACKTRACE", "0");
        let mut child = pty_process::blocking::Command::from(command).spawn(program_end).unwrap();
        let mut written = Vec::new();
        let mut buffer = [0; 4096];
        // The kernel reports an error when the other end is closed.
        while let Ok(count @ 1..) = pty.read(&mut buffer) {
            written.extend_from_slice(&buffer[..count]);
        }
        assert!(!child.wait().unwrap().success());
        let written = String::from_utf8_lossy(&written);
        let restored = written.find("\u{1b}[?1049l").unwrap_or_else(|| panic!("nothing is given back: {written:?}"));
        for mode in ["1049", "2004", "1004", "1000", "1002", "1003", "1006"] {
            let on = format!("\u{1b}[?{mode}h");
            let off = format!("\u{1b}[?{mode}l");
            assert!(written.rfind(&on).is_none_or(|at| at < restored), "{mode}: {written:?}");
            assert!(written.contains(&off), "{mode}: {written:?}");
        }
        let modes = tcgetattr(&pty).unwrap().local_modes;
        assert!(modes.contains(LocalModes::ECHO | LocalModes::ICANON | LocalModes::ISIG));
    }
}

// Elsewhere, this makes the results say that the tests above were skipped.
#[cfg(not(unix))]
#[test]
#[ignore = "skipped: needs Unix"]
fn tests() {}
