//! A command line of the program under test, and how it is run.

use std::{
    ffi::{OsStr, OsString},
    path::{Path, PathBuf},
    process::{Command, ExitStatus, Stdio},
};

use crate::{
    Chat, Machine, PATIENCE, binary,
    clock::{self, Clock, FakeTime},
};

/// A command line, built step by step. [`Launch::start`] runs it.
#[derive(Clone, Debug)]
pub struct Launch {
    machine: Machine,
    program: Option<PathBuf>,
    profile: String,
    data_dir: PathBuf,
    options: Vec<OsString>,
    variables: Vec<(String, String)>,
    clock: Option<FakeTime>,
    umask: Option<u32>,
    json: bool,
    bare: bool,
    listens: bool,
    terminal: bool,
}

/// The result of a program that has ended.
#[derive(Debug)]
pub struct Finished {
    /// Its exit code, or `None` if a signal ended it.
    pub code: Option<i32>,
    /// The lines on standard error.
    pub stderr: Vec<String>,
    /// The lines, or events, on standard output.
    pub stdout: Vec<String>,
}

impl Launch {
    pub(crate) fn new(machine: Machine, profile: &str) -> Self {
        Self {
            data_dir: machine.data_dir(),
            machine,
            program: None,
            profile: profile.to_owned(),
            options: Vec::new(),
            variables: Vec::new(),
            clock: None,
            umask: None,
            json: true,
            bare: false,
            listens: false,
            terminal: false,
        }
    }

    /// Runs another build of the program.
    pub fn program(mut self, program: impl Into<PathBuf>) -> Self {
        self.program = Some(program.into());
        self
    }

    /// `--room`
    pub fn room(self, room: &str) -> Self {
        self.options(["--room", room])
    }

    /// Removes every `--room`, which commands refuse.
    pub fn without_rooms(mut self) -> Self {
        while let Some(at) = self.options.iter().position(|option| option == "--room") {
            self.options.drain(at..at + 2);
        }
        self
    }

    /// `--nick`
    pub fn nick(self, nick: &str) -> Self {
        self.options(["--nick", nick])
    }

    /// `--listen`
    ///
    /// # Panics
    /// If the machine is not in a namespace and the address is not a loopback address.
    pub fn listen(mut self, address: &str) -> Self {
        let inside = self.machine.namespace().is_some() || address.starts_with("/ip4/127.");
        assert!(inside, "{address} would be reachable from outside this computer");
        self.listens = true;
        self.options(["--listen", address])
    }

    /// Adds further options, unchanged.
    pub fn options<T: AsRef<OsStr>>(mut self, options: impl IntoIterator<Item = T>) -> Self {
        self.options.extend(options.into_iter().map(|option| option.as_ref().to_owned()));
        self
    }

    /// Sets an environment variable.
    pub fn env(mut self, name: &str, value: &str) -> Self {
        self.variables.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Sets the directory for the profile, in place of the machine's usual one.
    pub fn data_dir(mut self, directory: impl Into<PathBuf>) -> Self {
        self.data_dir = directory.into();
        self
    }

    /// Makes the program's calendar clock wrong by `offset`, such as `+365d`, or lets it start at a given time, such as
    /// `@2100-01-01 00:00:00`; see [`crate::skip::clocks_or_skip`].
    pub fn clock(mut self, offset: &str) -> Self {
        self.clock = Some(FakeTime::Fixed(offset.to_owned()));
        self
    }

    /// Gives the program a calendar clock that a test can set while it runs.
    pub fn set_by(mut self, clock: &Clock) -> Self {
        self.clock = Some(FakeTime::Adjustable(clock.clone()));
        self
    }

    /// Sets the umask: the permissions that files created by the program do not get.
    pub fn umask(mut self, umask: u32) -> Self {
        self.umask = Some(umask);
        self
    }

    /// Gives the program the correct clock again.
    pub fn right_clock(mut self) -> Self {
        self.clock = None;
        self
    }

    /// Selects line mode for people, without `--json`. Every line on standard output then is an event that is a string.
    pub fn plain(mut self) -> Self {
        self.json = false;
        self
    }

    /// Selects the chat for people at a terminal; see [`crate::Terminal::start`].
    pub(crate) fn on_terminal(mut self) -> Self {
        self.json = false;
        self.terminal = true;
        self
    }

    /// Leaves out `--name` and `--data-dir`, so that the program uses the default profile in the machine's own home
    /// directory.
    pub fn bare(mut self) -> Self {
        self.bare = true;
        self
    }

    /// Returns the directory of the profile's key, history and lock.
    pub fn profile_dir(&self) -> PathBuf {
        assert!(!self.bare, "only a program started with --data-dir has a known place");
        self.data_dir.join(&self.profile)
    }

    /// Starts the program and waits until it reports that it is ready.
    /// It gets the messages of requests, as a person does, unless `DISTCHAT_REQUESTS` is set.
    pub fn start(mut self) -> Chat {
        self.variables.insert(0, ("DISTCHAT_REQUESTS".to_owned(), "true".to_owned()));
        let chat = Chat::start(self);
        if chat.launch().json {
            chat.wait_ready();
        }
        chat
    }

    /// Runs the program to its end, with this input.
    pub fn run(self, input: &[u8]) -> Finished {
        let mut chat = Chat::start(self);
        chat.send_bytes(input);
        chat.close_input();
        let status = chat.wait_exit(PATIENCE);
        chat.finished(status)
    }

    /// Runs the program to its end, without input. For cases in which it should refuse to start.
    pub fn refused(self) -> Finished {
        let mut chat = Chat::start(self);
        let status = chat.wait_exit(PATIENCE);
        chat.finished(status)
    }

    pub(crate) fn label(&self) -> String {
        match self.machine.namespace() {
            Some(namespace) => format!("{} in {namespace}", self.profile),
            None => self.profile.clone(),
        }
    }

    pub(crate) fn json(&self) -> bool {
        self.json
    }

    /// Returns whether the program has a clock of its own; see [`clock::sweep`].
    pub fn faked(&self) -> bool {
        self.clock.is_some()
    }

    /// Returns a command for another program, such as a shell. In it, the program under test is found as `distchat` and
    /// uses this profile.
    pub fn shell(&self, program: &str) -> Command {
        assert!(self.machine.namespace().is_none(), "a shell outside of any namespace");
        let mut command = Command::new(program);
        self.isolate_environment(&mut command);
        let beside = binary::distchat().parent().unwrap_or(Path::new("."));
        let path = std::env::var("PATH").unwrap_or_default();
        command
            .env("PATH", format!("{}:{path}", beside.display()))
            .env("TERM", "xterm-256color")
            .env("DISTCHAT_NAME", &self.profile)
            .env("DISTCHAT_DATA_DIR", &self.data_dir)
            .env("DISTCHAT_NO_MDNS", "true")
            .env("DISTCHAT_LISTEN", "/ip4/127.0.0.1/tcp/0");
        command
    }

    /// Sets the environment that all programs get.
    fn isolate_environment(&self, command: &mut Command) {
        let machine = &self.machine;
        // A test must never touch the profile of the person who runs it, whatever options it forgets. Nor may that
        // person's options affect the test.
        for (name, _) in std::env::vars_os() {
            if name.to_str().is_some_and(|name| name.starts_with("DISTCHAT_")) {
                command.env_remove(name);
            }
        }
        command
            .env("HOME", machine.home())
            .env("XDG_DATA_HOME", machine.home().join("data"))
            .env("XDG_CONFIG_HOME", machine.config_home())
            .env("LOCALAPPDATA", machine.home().join("data"))
            .env("APPDATA", machine.config_home())
            .env("XDG_RUNTIME_DIR", machine.run_dir())
            .env("DISTCHAT_RUN_DIR", machine.run_dir())
            .env("DISTCHAT_DOWNLOAD_DIR", machine.home())
            // A daemon would notify on the desktop of whoever runs the tests.
            .env("DBUS_SESSION_BUS_ADDRESS", "disabled:")
            .env_remove("RUST_LOG");
        // A person without a name would get the login name.
        for name in ["USER", "USERNAME", "LOGNAME"] {
            command.env_remove(name);
        }
    }

    /// Returns the command that runs the program, for callers that manage the process themselves. Its three standard
    /// streams are pipes.
    pub fn command(&self) -> Command {
        let program = self.program.as_deref().unwrap_or_else(|| binary::distchat());
        let mut command = match self.machine.namespace() {
            Some(namespace) => self.command_in_namespace(program, namespace),
            None => self.command_on_loopback(program),
        };
        if self.json {
            command.arg("--json");
        }
        if !self.bare {
            command.args(["--name", &self.profile]).arg("--data-dir").arg(&self.data_dir);
        }
        command.args(&self.options);
        self.isolate_environment(&mut command);
        if self.terminal {
            // The program must not see the settings of the terminal on which the tests run.
            for name in ["COLORTERM", "NO_COLOR", "TERM_PROGRAM", "COLUMNS", "LINES"] {
                command.env_remove(name);
            }
            command.env("TERM", "xterm-256color").env("TZ", "UTC");
        }
        command.envs(self.variables.iter().map(|(name, value)| (name, value)));
        if let Some(fake_time) = &self.clock {
            command.envs(clock::environment(fake_time));
        }
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    fn command_in_namespace(&self, program: &Path, namespace: &str) -> Command {
        assert!(self.umask.is_none(), "nobody has needed that yet");
        // `ip` replaces itself with the program instead of staying as its parent, so signals reach the program.
        let mut command = Command::new("ip");
        command.args(["netns", "exec", namespace]);
        if self.machine.etc().exists() {
            // `ip` has made a mount namespace, so only this program sees the files.
            let bind = r#"for file in "$0"/*; do mount --bind "$file" "/etc/${file##*/}"; done; exec "$@""#;
            command.args(["sh", "-ec", bind]).arg(self.machine.etc());
        }
        command.arg(program);
        command
    }

    fn command_on_loopback(&self, program: &Path) -> Command {
        let mut command = match self.umask {
            // The shell replaces itself with the program, so signals reach the program.
            Some(umask) => {
                let mut command = Command::new("sh");
                command.args(["-c", &format!("umask {umask:04o}; exec \"$0\" \"$@\"")]).arg(program);
                command
            }
            None => Command::new(program),
        };
        command.arg("--no-mdns");
        if !self.listens {
            command.args(["--listen", "/ip4/127.0.0.1/tcp/0"]);
        }
        command
    }
}

impl Chat {
    fn finished(&self, status: ExitStatus) -> Finished {
        let mut stdout = Vec::new();
        for event in self.events() {
            match event.as_str() {
                Some(line) => stdout.push(line.to_owned()),
                None => stdout.push(event.to_string()),
            }
        }
        Finished { code: status.code(), stderr: self.stderr(), stdout }
    }
}
