//! The program on a terminal, operated as by a person.

#[cfg(unix)]
mod pty;

use std::{
    process::{Child, Command, ExitStatus},
    time::{Duration, Instant},
};

use rustix::process::{Pid, kill_process};

use self::pty::PtyConnection;
use crate::{Key, Launch, Mouse, PATIENCE, Screen, clock, keys, log::WaitError, screen::before_cursor, slow_motion};

pub use rustix::process::Signal;

/// A running `distchat` that has a terminal to itself. Dropping it kills it.
///
/// ```no_run
/// use distchat_tests::{Key, Machine, Terminal};
///
/// let mut ann = Terminal::start(Machine::loopback().chat("ann"), (80, 24));
/// ann.type_text("hello");
/// ann.key(Key::Enter);
/// let screen = ann.wait("the greeting", |screen| screen.contains("hello"));
/// assert!(screen.cursor_visible());
/// ```
pub struct Terminal {
    launch: Launch,
    child: Child,
    status: Option<ExitStatus>,
    /// `None` once the window is closed. Then there is nothing left to look at.
    pty: Option<PtyConnection>,
}

impl Terminal {
    /// Starts the program on a terminal of `size` columns and rows, without waiting for anything. Until the program has
    /// drawn something, the kernel echoes what is typed.
    pub fn start(launch: Launch, size: (u16, u16)) -> Self {
        let launch = launch.on_terminal();
        let (child, pty) = PtyConnection::spawn(launch.command(), size)
            .unwrap_or_else(|error| panic!("{:?} does not start on a terminal: {error}", launch.command()));
        Self { launch, child, status: None, pty: Some(pty) }
    }

    /// Like [`Self::start`], as a job of a shell: as if a person had typed the command.
    pub fn start_typed(launch: Launch, size: (u16, u16)) -> Self {
        let launch = launch.on_terminal();
        let program = launch.command();
        let mut shell = Command::new("/bin/sh");
        // Without the `exit`, the shell would replace itself with the program.
        shell.args(["-mc", r#""$0" "$@"; exit $?"#]).arg(program.get_program()).args(program.get_args());
        for (name, value) in program.get_envs() {
            match value {
                Some(value) => shell.env(name, value),
                None => shell.env_remove(name),
            };
        }
        if let Some(folder) = program.get_current_dir() {
            shell.current_dir(folder);
        }
        Self::run(launch, shell, size)
    }

    /// Runs another program on a terminal, such as one that [`Launch::shell`] returns.
    pub fn run(launch: Launch, command: Command, size: (u16, u16)) -> Self {
        let (child, pty) =
            PtyConnection::spawn(command, size).unwrap_or_else(|error| panic!("it does not start: {error}"));
        Self { launch, child, status: None, pty: Some(pty) }
    }

    /// Waits until `wanted` accepts the screen, and returns it.
    ///
    /// The screen is checked whenever the program has written something, so it may show half of a change. A condition
    /// should therefore ask for something that is there only once the change is complete.
    ///
    /// # Panics
    /// If that does not happen in time, or the program ends first. The message shows the screen. All other methods that
    /// wait do the same.
    pub fn wait(&self, what: &str, mut wanted: impl FnMut(&Screen) -> bool) -> Screen {
        let found = self.pty().output().wait(PATIENCE, |state| {
            let screen = state.emulator.screen();
            if wanted(&screen) { Some(screen) } else { None }
        });
        found.unwrap_or_else(|error| self.fail_wait(what, error))
    }

    /// Waits until a row contains this text.
    pub fn wait_text(&self, text: &str) -> Screen {
        self.wait(&format!("{text:?} on the screen"), |screen| screen.contains(text))
    }

    /// Waits until the bell has rung.
    pub fn wait_bell(&self) {
        let rung = self.pty().output().wait(PATIENCE, |state| state.raw.contains(&0x07).then_some(()));
        rung.unwrap_or_else(|error| self.fail_wait("the bell", error));
    }

    /// Returns the screen as it is now.
    pub fn screen(&self) -> Screen {
        self.pty().output().state().emulator.screen()
    }

    /// Returns everything that the program has ever written to the terminal; see [`crate::tame`].
    pub fn raw(&self) -> Vec<u8> {
        self.pty().output().state().raw.clone()
    }

    /// Types characters. For Enter and other keys, use [`Terminal::key`].
    pub fn type_text(&self, text: &str) {
        assert!(!text.contains(char::is_control), "not a text to type: {text:?}");
        self.send_bytes(text.as_bytes());
        slow_motion::pause_after_typing();
    }

    /// Presses a key.
    pub fn key(&self, key: Key) {
        self.send_bytes(&key.bytes(self.screen().application_cursor()));
    }

    /// Pastes a text, in the way that the program has asked for.
    pub fn paste(&self, text: &str) {
        self.send_bytes(&keys::paste(text, &self.screen()));
    }

    /// Clicks on a cell.
    pub fn click(&self, column: u16, row: u16) {
        self.mouse(Mouse::Left, column, row);
    }

    /// Turns the mouse's wheel over a cell, by `notches` down, or up if the number is negative.
    pub fn wheel(&self, notches: i16, column: u16, row: u16) {
        for _ in 0..notches.unsigned_abs() {
            self.mouse(if notches > 0 { Mouse::WheelDown } else { Mouse::WheelUp }, column, row);
        }
    }

    /// Presses and releases a button of the mouse on a cell.
    pub fn mouse(&self, mouse: Mouse, column: u16, row: u16) {
        self.send_bytes(&keys::mouse(mouse, column, row, &self.screen()));
    }

    /// Switches to another window, or back. The program is told if it has asked for that.
    pub fn focus(&self, here: bool) {
        if self.screen().focus() {
            self.send_bytes(if here { b"\x1b[I" } else { b"\x1b[O" });
        }
    }

    /// Sends exactly these bytes.
    pub fn send_bytes(&self, bytes: &[u8]) {
        self.pty().write(bytes, PATIENCE).unwrap_or_else(|why| self.fail(&why));
    }

    /// Resizes the window to this number of columns and rows.
    pub fn resize(&self, columns: u16, rows: u16) {
        self.pty().resize((columns, rows)).expect("a terminal can be resized");
    }

    /// Closes the window. The kernel tells the program.
    pub fn hang_up(&mut self) {
        if let Some(pty) = self.pty.take() {
            pty.close();
        }
    }

    /// Returns the id of the program's process.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Sends the program a signal.
    pub fn signal(&self, signal: Signal) {
        // After the process has been waited for, its id may belong to another one.
        assert!(self.status.is_none(), "the program has ended");
        kill_process(Pid::from_child(&self.child), signal).expect("the program can be signalled");
    }

    /// Kills the program as a power failure would, and waits until it is gone.
    pub fn kill(&mut self) {
        if self.status.is_none() {
            // The program may have ended by itself. Then there is nothing to kill.
            let _ = self.child.kill();
            self.status = self.child.wait().ok();
            self.sweep();
        }
    }

    /// Waits until the program has ended and all its output has been read. Returns its exit code, or `None` if a signal
    /// ended it.
    pub fn wait_exit(&mut self) -> Option<i32> {
        if let Some(status) = self.status {
            return status.code();
        }
        let deadline = Instant::now() + PATIENCE;
        while let Ok(None) = self.child.try_wait() {
            let left = deadline.saturating_duration_since(Instant::now());
            if left.is_zero() {
                self.fail("it does not end");
            }
            // Only Linux can wait for a child with a timeout.
            std::thread::sleep(left.min(Duration::from_millis(2)));
        }
        let status = self.child.wait().expect("a child can be waited for");
        self.status = Some(status);
        self.sweep();
        if let Some(pty) = &self.pty
            && matches!(pty.output().wait::<()>(PATIENCE, |_| None), Err(WaitError::TooLate))
        {
            self.fail("it has ended, but something keeps its terminal open");
        }
        status.code()
    }

    /// Checks that the terminal is as the program found it.
    ///
    /// # Panics
    /// If it is not. The message says what has changed.
    pub fn assert_restored(&self) {
        let mut left = self.screen().altered();
        if !self.pty().cooked().expect("a terminal can be asked for its modes") {
            left.push("the kernel does not echo and edit what is typed");
        }
        if !left.is_empty() {
            self.fail(&format!("it leaves the terminal in disorder: {left:?}"));
        }
    }

    /// Types `count` characters, one after another, and measures each as [`Terminal::echo_time`] does.
    pub fn echo_times(&self, count: usize) -> Vec<Duration> {
        // Adjacent letters differ, so the screen cannot show the previous letter in place of the new one.
        let first = if before_cursor(&self.screen().shown) == "a" { 1 } else { 0 };
        let mut times = Vec::with_capacity(count);
        for letter in ('a'..='z').cycle().skip(first).take(count) {
            times.push(self.echo_time(letter));
        }
        times
    }

    /// Types a character, and measures the time until the last byte has come of a frame that shows it left of the
    /// cursor.
    ///
    /// Before that, another character must be left of the cursor. And the character must stay where it is typed: if the
    /// line has no room for it, the line must scroll.
    pub fn echo_time(&self, letter: char) -> Duration {
        let output = self.pty().output();
        let mut buffer = [0; 4];
        let letter = &*letter.encode_utf8(&mut buffer);
        let start = Instant::now();
        self.send_bytes(letter.as_bytes());
        let shown = output.wait(PATIENCE, |state| {
            (before_cursor(state.emulator.shown()) == letter).then(|| state.came.saturating_duration_since(start))
        });
        shown.unwrap_or_else(|error| self.fail_wait(&format!("{letter:?} left of the cursor"), error))
    }

    /// Fails the test. The message shows the screen.
    pub fn fail(&self, why: &str) -> ! {
        let report = match &self.pty {
            Some(pty) => pty.output().report(),
            None => String::new(),
        };
        // The reason comes last, where a log that is cut short still has it.
        panic!("{:?}{report}\n{} on a terminal: {why}", self.launch.command(), self.launch.label());
    }

    fn fail_wait<T>(&self, what: &str, error: WaitError) -> T {
        match error {
            WaitError::TooLate => self.fail(&format!("waited {PATIENCE:?} in vain for {what}")),
            WaitError::Ended => self.fail(&format!("it ended, and never came: {what}")),
            WaitError::Broken(why) => self.fail(&why),
        }
    }

    fn pty(&self) -> &PtyConnection {
        self.pty.as_ref().expect("the window has not been closed")
    }

    fn sweep(&self) {
        if self.launch.faked() {
            clock::sweep(self.child.id());
        }
    }
}

impl Drop for Terminal {
    fn drop(&mut self) {
        self.kill();
        self.hang_up();
    }
}
