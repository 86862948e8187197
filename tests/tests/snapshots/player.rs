//! Plays a scene as the user `ann`, and writes down what happens.

use std::{fs, os::unix::fs::symlink};

use distchat_tests::{
    Chat, Launch, Machine, PATIENCE, Signal, Terminal, binary,
    helpers::{
        release::{clock_after, later, unpack},
        screen::enter,
        wait::eventually,
    },
};

use super::{masks::Masks, scene::Step};

/// So large that no line is wrapped, and none scrolls away.
const SCREEN: (u16, u16) = (700, 120);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Mode {
    Pipe,
    Json,
    Terminal,
}

impl Mode {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Pipe => "pipe",
            Self::Json => "json",
            Self::Terminal => "terminal",
        }
    }
}

/// What a command has printed, and its exit code.
struct CommandOutput {
    lines: Vec<String>,
    code: Option<i32>,
}

pub(super) struct Player<'a> {
    machine: &'a Machine,
    mode: Mode,
    /// The offset of all clocks, which show the third day after the profiles were written.
    clock: String,
    online: Vec<Chat>,
}

impl<'a> Player<'a> {
    pub(super) fn new(machine: &'a Machine, mode: Mode) -> Self {
        unpack("release-0.6", machine);
        // On its first day, an unpacked profile counts as restored, and waits for the others before it writes.
        let first_day = later(machine, "ann", 1).options(["--no-mdns", "--listen", "127.0.0.1:0", "rooms"]).run(b"");
        assert_eq!(first_day.code, Some(0), "{first_day:?}");
        // The scenes must reach neither a browser nor the real service manager.
        let programs = machine.directory().join("bin");
        fs::create_dir(&programs).unwrap();
        symlink(binary::distchat(), programs.join("distchat")).unwrap();
        for name in ["xdg-open", "notify-send"] {
            symlink("/bin/true", programs.join(name)).unwrap();
        }
        symlink("/bin/false", programs.join("systemctl")).unwrap();
        Self { machine, mode, clock: clock_after(3), online: Vec::new() }
    }

    pub(super) fn play(mut self, steps: &[Step]) -> String {
        let masks = Masks::new(self.machine.directory());
        let mut transcript = String::new();
        for step in steps {
            let Some(CommandOutput { lines, code }) = self.perform(step) else { continue };
            transcript += &format!("$ {}\n", step.recorded().unwrap());
            let mut lines: Vec<String> = lines.iter().map(|line| masks.apply(line) + "\n").collect();
            if matches!(step, Step::RunChat(_)) {
                lines.sort();
            }
            transcript.extend(lines);
            transcript += &format!("exit code {}\n\n", code.expect("no signal ends a command"));
        }
        transcript
    }

    fn perform(&mut self, step: &Step) -> Option<CommandOutput> {
        match step {
            Step::Run { line, answers } => return Some(self.run(line, answers)),
            Step::RunChat(line) => return Some(self.run(line, &[])),
            Step::Serve { line, until } => return Some(self.serve(line, until)),
            Step::Prepare(line) => eventually(line, || self.shell("-c", line).run(b"").code == Some(0)),
            Step::Online(profile) => {
                let launch = self.machine.chat(profile).clock(&self.clock);
                self.online.push(launch.options(["--no-mdns", "--listen", "127.0.0.1:0", "--linger", "0"]).start());
            }
            Step::Offline => {
                for mut chat in self.online.drain(..) {
                    chat.stop();
                }
            }
        }
        None
    }

    fn run(&self, line: &str, answers: &[String]) -> CommandOutput {
        if self.mode == Mode::Terminal { self.run_at_terminal(line, answers) } else { self.run_on_pipes(line, answers) }
    }

    fn serve(&self, line: &str, until: &str) -> CommandOutput {
        if self.mode == Mode::Terminal { self.serve_at_terminal(line, until) } else { self.serve_on_pipes(line, until) }
    }

    /// Returns a shell in the machine's folder.
    fn shell(&self, flags: &str, line: &str) -> Launch {
        let folder = self.machine.directory().display();
        let shell = self.machine.chat("ann").bare().plain().program("/bin/sh").clock(&self.clock);
        shell
            .options([flags, &format!("cd '{folder}'; {line}")])
            .env("PATH", &format!("{folder}/bin:/usr/bin:/bin"))
            .env("TZ", "UTC")
            // This turns off progress bars, whose remains on the screen depend on timing.
            .env("TERM", "dumb")
            .env("DISTCHAT_NAME", "ann")
            .env("DISTCHAT_DATA_DIR", &format!("{folder}/data"))
            .env("DISTCHAT_NO_MDNS", "true")
            .env("DISTCHAT_LISTEN", "127.0.0.1:0")
            .env("DISTCHAT_LINGER", "0")
    }

    fn piped_shell(&self, line: &str) -> Launch {
        let shell = self.shell("-c", line);
        if self.mode == Mode::Json { shell.env("DISTCHAT_JSON", "true") } else { shell }
    }

    fn run_on_pipes(&self, line: &str, answers: &[String]) -> CommandOutput {
        let input: String = answers.iter().map(|answer| format!("{answer}\n")).collect();
        let finished = self.piped_shell(line).run(input.as_bytes());
        CommandOutput { lines: both_streams(finished.stdout, finished.stderr), code: finished.code }
    }

    fn serve_on_pipes(&self, line: &str, until: &str) -> CommandOutput {
        let mut server = Chat::start(self.piped_shell(&format!("exec {line}")));
        let printed = |server: &Chat| {
            let stdout = server.events().iter().map(|line| line.as_str().unwrap().to_owned()).collect();
            both_streams(stdout, server.stderr())
        };
        eventually(&format!("{line} prints {until}"), || printed(&server).concat().contains(until));
        server.sigterm();
        let code = server.wait_exit(PATIENCE).code();
        CommandOutput { lines: printed(&server), code }
    }

    fn run_at_terminal(&self, line: &str, answers: &[String]) -> CommandOutput {
        // With job control, and a command behind it, the line is a job as if it were typed.
        let terminal = Terminal::start(self.shell("-mc", &format!("{line}; exit $?")), SCREEN);
        for (answered, answer) in answers.iter().enumerate() {
            terminal.wait("a question", |screen| screen.rows().concat().matches("[y/N]").count() > answered);
            enter(&terminal, answer);
        }
        last_screen(terminal)
    }

    fn serve_at_terminal(&self, line: &str, until: &str) -> CommandOutput {
        let terminal = Terminal::start(self.shell("-c", &format!("exec {line}")), SCREEN);
        terminal.wait_text(until);
        terminal.signal(Signal::TERM);
        last_screen(terminal)
    }
}

impl Drop for Player<'_> {
    /// The program in the background would outlive a scene that fails.
    fn drop(&mut self) {
        self.shell("-c", "distchat service stop").run(b"");
    }
}

/// Lists stdout, and then stderr behind `2>`.
fn both_streams(stdout: Vec<String>, stderr: Vec<String>) -> Vec<String> {
    let stderr = stderr.into_iter().map(|line| format!("2> {line}"));
    stdout.into_iter().chain(stderr).collect()
}

/// Separate threads write results and notices, so their order on the screen varies. This lists the notices last.
fn last_screen(mut terminal: Terminal) -> CommandOutput {
    let code = terminal.wait_exit();
    let mut lines = terminal.screen().rows();
    lines.retain(|line| !line.is_empty());
    lines.sort_by_key(|line| line.starts_with("* ") || line.starts_with("distchat: "));
    CommandOutput { lines, code }
}
