//! The program in the background: `distchat web` without a terminal, started by the icon or at login.
//!
//! A profile has at most one. It and the commands that control it meet in a [`folder`], in the same way on all systems.
//! The system only starts it, by an [`entry`] that [`login`] registers. The entry names nothing but the profile. The other
//! options are in the folder, so they hold however the program is started.
//!
//! Whatever is not async here blocks.

mod entry;
mod folder;
#[cfg(target_os = "macos")]
mod launchd;
mod page;
mod profiles;
mod program;
#[cfg(windows)]
mod registry;
#[cfg(all(unix, not(target_os = "macos")))]
mod systemd;
#[cfg(unix)]
mod unix;
pub mod upgrade;
mod version;

use std::fs::File;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use distchat_node::{Builder, Code};
use serde::Serialize;

use self::entry::LoginEntry;
use self::folder::{Folder, Launch, RunOutcome, RunState};
#[cfg(target_os = "macos")]
use self::launchd as login;
pub use self::page::ServedPage;
pub use self::profiles::{Holder, Profile};
#[cfg(windows)]
use self::registry as login;
#[cfg(all(unix, not(target_os = "macos")))]
use self::systemd as login;
use crate::features::files::blocking;
use crate::rpc::exit::Exit;
use crate::rpc::{OpenError, Problem};

const POLL: Duration = Duration::from_millis(40);
/// How often the program looks whether it is to end.
const QUIT_POLL: Duration = Duration::from_millis(500);
/// How long a process may take to appear, or to end.
const PROCESS_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a chat or `tail` that has used the program's node may take to start its own.
const HANDOVER_TIMEOUT: Duration = Duration::from_millis(500);
/// A start may have to migrate or repair a large history.
const LONGEST_START: Duration = Duration::from_secs(600);

/// The background program of one profile, whether it runs or not.
#[derive(Clone, Debug)]
pub struct Service {
    /// The profile's name.
    name: String,
    data_dir: String,
    folder: Folder,
    /// This process's own program and options.
    own: Launch,
    is_background: bool,
}

#[derive(Clone, Debug, Serialize)]
pub struct Status {
    pub starts_at_login: bool,
    /// The file or registry value that starts it.
    pub entry: Option<String>,
    /// The options that were given at the installation.
    pub options: Vec<String>,
    pub process: Option<u32>,
    /// Where any process serves the page. It has no token.
    pub url: Option<String>,
    pub problem: Option<String>,
}

impl Service {
    /// Each option has the form `--key=value`.
    pub fn new(config: &Builder, options: Vec<String>, is_background: bool) -> Result<Self, Problem> {
        let why = "with --memory, nothing could find the program again: use `distchat web --memory` instead";
        let profile = config.directory().map_err(OpenError::from)?.ok_or_else(|| Problem::usage(why.to_owned()))?;
        let profile = std::path::absolute(&profile).map_err(unusable(&profile))?;
        Ok(Self {
            name: config.profile.clone(),
            data_dir: unicode(profile.parent().unwrap_or(&profile))?,
            folder: Folder::beside(&profile, &config.profile)?,
            own: Launch::new(program::own()?, options),
            is_background,
        })
    }

    /// Whether this process is the one in the background.
    pub fn is_background(&self) -> bool {
        self.is_background
    }

    /// Whether the program's file has been replaced or moved since this process started.
    pub async fn is_outdated(&self) -> bool {
        let own = self.own.clone();
        tokio::task::spawn_blocking(move || own.is_replaced()).await.unwrap_or(false)
    }

    pub fn is_running(&self) -> bool {
        !matches!(self.folder.state(), RunState::Stopped)
    }

    /// Whether a command waits for the program to start, so that the user has just asked for it.
    pub fn is_awaited(&self) -> bool {
        self.folder.is_awaited()
    }

    pub fn page(&self) -> Option<ServedPage> {
        ServedPage::find(&self.profile())
    }

    pub fn profile(&self) -> PathBuf {
        Path::new(&self.data_dir).join(&self.name)
    }

    /// Returns the process that keeps the profile online.
    pub fn holder(&self) -> Option<Holder> {
        Holder::of(&self.profile())
    }

    /// Like [`Self::holder`], unless that may be the background program.
    pub fn other_holder(&self) -> Option<Holder> {
        let holder = self.holder()?;
        if !self.is_running() {
            return Some(holder);
        }
        // If either process id is unknown, the two may be the same.
        let background_id = self.folder.process()?;
        let holder_id = holder.process?;
        (holder_id != background_id).then_some(holder)
    }

    pub fn other_profiles(&self) -> Vec<Profile> {
        profiles::list(Path::new(&self.data_dir)).into_iter().filter(|profile| profile.name != self.name).collect()
    }

    /// Returns the arguments of a command for this profile.
    pub fn arguments(&self, command: &[&str], options: &[String]) -> Vec<String> {
        let profile = [format!("--name={}", self.name), format!("--data-dir={}", self.data_dir)];
        command.iter().map(ToString::to_string).chain(profile).chain(options.iter().cloned()).collect()
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Prepares a subcommand of this program for this profile.
    pub(crate) fn command(&self, subcommand: &str) -> std::process::Command {
        let mut command = std::process::Command::new(&self.own.program);
        command.args(self.arguments(&[subcommand], &[]));
        command
    }

    pub fn installed_options(&self) -> Result<Option<Vec<String>>, Problem> {
        Ok(self.folder.installed()?.map(|launch| launch.options))
    }

    /// Returns this process's options that have no effect, because the background program runs without them. Returns all of
    /// them if the background program does not serve the page.
    pub fn idle_options(&self) -> Vec<String> {
        let theirs = self.folder.serving().map(|launch| launch.options).unwrap_or_default();
        self.own.options.iter().filter(|option| !theirs.contains(option)).cloned().collect()
    }

    fn entry(&self, launch: &Launch) -> LoginEntry {
        let name = entry::name(&self.name, &program::resolved(Path::new(&self.data_dir)));
        LoginEntry {
            name,
            program: program::windowless(&launch.program),
            arguments: self.arguments(&["service", "login"], &[]),
        }
    }

    pub async fn status(&self) -> Result<Status, Problem> {
        let service = self.clone();
        blocking(move || service.read_status()).await
    }

    fn read_status(&self) -> Result<Status, Problem> {
        let entry = self.entry(&self.own);
        let state = self.folder.state();
        let entry_location = login::find(&entry)?;
        let is_registered = entry_location.is_some();
        let installed = self.folder.installed().unwrap_or_default();
        let login_problem = if is_registered { why_no_start(&entry, installed.as_ref()) } else { None };
        // Looking for the page takes the page's lock for a moment, which a program that is starting may need just then.
        let page = if matches!(state, RunState::Changing) { None } else { self.page() };
        let run_problem = match (&state, self.folder.outcome()) {
            (RunState::Serving(launch), _) if launch.is_replaced() => Some(
                "the program was updated or moved, and the old one still runs: quit it, and open it again".to_owned(),
            ),
            (RunState::Stopped, Some(RunOutcome::Failed { message, .. })) if page.is_none() => {
                Some(format!("its last run has failed: {message}"))
            }
            _ => None,
        };
        Ok(Status {
            starts_at_login: is_registered && login_problem.is_none(),
            entry: entry_location,
            options: installed.map(|launch| launch.options).unwrap_or_default(),
            process: if matches!(state, RunState::Stopped) { None } else { self.folder.process() },
            url: page.map(|page| page.url()),
            problem: login_problem
                .map(|why| format!("{why}; to start at login, run `distchat service install`"))
                .or(run_problem),
        })
    }

    /// Changes what happens at the next login, and neither starts nor stops anything.
    pub async fn set_at_login(&self, on: bool) -> Result<(), Problem> {
        let service = self.clone();
        blocking(move || {
            let _turn = service.folder.turn()?;
            if on { service.register().map(drop) } else { service.unregister() }
        })
        .await
    }

    /// Registers this program to start at login. Returns the previous installation, which stays if this fails.
    fn register(&self) -> Result<Option<Launch>, Problem> {
        if self.own.is_missing() {
            return Err(failed(format!(
                "the program is no longer at {}: quit it, and open it again",
                self.own.program
            )));
        }
        program::check_permanent(&self.own.program)?;
        login::check_addable(&self.entry(&self.own))?;
        // Damaged options are no error here, since installing again is how they are repaired.
        let before = self.folder.installed().unwrap_or_default();
        if let Err(problem) = self.write_registration(&self.own) {
            warn_unless_undone(self.restore_registration(before.as_ref()));
            return Err(problem);
        }
        Ok(before)
    }

    fn write_registration(&self, launch: &Launch) -> Result<(), Problem> {
        self.folder.install(launch)?;
        login::add(&self.entry(launch))
    }

    fn unregister(&self) -> Result<(), Problem> {
        login::remove(&self.entry(&self.own))?;
        self.folder.uninstall()
    }

    fn restore_registration(&self, before: Option<&Launch>) -> Result<(), Problem> {
        match before {
            Some(launch) => self.write_registration(launch),
            None => self.unregister(),
        }
    }

    /// Registers the program, and has the system start it. If it does not come up, all is put back.
    pub fn install(&self) -> Result<ServedPage, Problem> {
        let _turn = self.folder.turn()?;
        let running = self.folder.serving();
        let before = self.register()?;
        let started = self.end().and_then(|()| self.await_page(|| self.start_entry(&self.own)));
        if started.is_err() {
            self.undo_install(before, running);
        }
        started
    }

    /// Restores the previous installation, and restarts the program that was running.
    fn undo_install(&self, before: Option<Launch>, running: Option<Launch>) {
        let ended = self.end();
        let restored = self.restore_registration(before.as_ref());
        warn_unless_undone(ended.and(restored));

        if let Some(running) = running {
            // A program that ran with the installed options is started by the system again.
            let start = || match before.as_ref().filter(|before| before.options == running.options) {
                Some(before) => self.start_entry(before),
                None => self.spawn(&running.options),
            };
            warn_unless_undone(self.await_page(start).map(drop).map_err(|failure| failed(failure.message)));
        }
    }

    /// Taking the turn would create the folder, which stopping or removing must not do.
    fn turn_if_folder_exists(&self) -> Result<Option<File>, Problem> {
        if self.folder.exists() { self.folder.turn().map(Some) } else { Ok(None) }
    }

    pub fn remove(&self) -> Result<(), Problem> {
        let _turn = self.turn_if_folder_exists()?;
        let stopped = self.end_and_await_takeover();
        let removed = self.unregister();
        stopped.and(removed)
    }

    /// Returns the page, and starts the program if nothing serves it.
    pub fn start(&self) -> Result<ServedPage, Problem> {
        let _turn = self.folder.turn()?;
        self.await_page(|| self.spawn(&self.own.options))
    }

    /// Returns once the program has let go of the profile.
    pub fn stop(&self) -> Result<(), Problem> {
        let _turn = self.turn_if_folder_exists()?;
        self.end_and_await_takeover()
    }

    /// Ends the program, and waits until [`Self::other_holder`] knows whether another process goes on in its place.
    fn end_and_await_takeover(&self) -> Result<(), Problem> {
        let was_running = self.is_running();
        self.end()?;
        let ended = Instant::now();
        while was_running && ended.elapsed() < HANDOVER_TIMEOUT && self.other_holder().is_none() {
            std::thread::sleep(POLL);
        }
        Ok(())
    }

    /// Starts the program as a login would. Windows cannot be asked for that, so there the program is spawned. It
    /// finds the installed options in the folder.
    fn start_entry(&self, launch: &Launch) -> Result<(), Problem> {
        login::start(&self.entry(launch)).unwrap_or_else(|| self.spawn(&[]))
    }

    fn spawn(&self, options: &[String]) -> Result<(), Problem> {
        program::spawn(&self.own.program, &self.arguments(&["service", "run"], options), &self.folder.log())
    }

    /// Waits until any process serves the page. Calls `start` at most once, if there is no page and the program is stopped.
    fn await_page(&self, start: impl Fn() -> Result<(), Problem>) -> Result<ServedPage, Problem> {
        let began = Instant::now();
        let mut last_progress = Instant::now();
        let mut is_started = false;
        while began.elapsed() < LONGEST_START && last_progress.elapsed() < PROCESS_TIMEOUT {
            let state = self.folder.state();
            if matches!(state, RunState::Changing) {
                last_progress = Instant::now();
            } else if let Some(page) = self.page() {
                return Ok(page);
            } else if matches!(state, RunState::Serving(_)) && !self.profile().exists() {
                let remedy = "bring it back, or run `distchat service stop`";
                return Err(Problem::unexpected(format!("the folder {} is gone: {remedy}", self.profile().display())));
            } else if matches!(state, RunState::Stopped) && !is_started {
                self.folder.clear_outcome()?;
                start()?;
                last_progress = Instant::now();
                is_started = true;
            } else if let Some(RunOutcome::Failed { cause, message, .. }) = self.folder.outcome() {
                return Err(Problem::new(cause.unwrap_or(Code::Service), message));
            }
            std::thread::sleep(POLL);
        }
        let why = "the page has not come up: run `distchat service stop`, and then `distchat web` to see why";
        Err(Problem::unexpected(why.to_owned()))
    }

    /// Asks the program to end, and waits until it has.
    fn end(&self) -> Result<(), Problem> {
        let began = Instant::now();
        let process = self.folder.process();
        login::halt(&self.entry(&self.own));
        while self.is_running() {
            if began.elapsed() > PROCESS_TIMEOUT {
                let remedy = profiles::how_to_end(process, "kill -9");
                return Err(failed(format!("the program in the background does not stop: {remedy}")));
            }
            // Ask in each round, because a program that is just starting undoes an earlier request.
            self.folder.ask_to_quit()?;
            std::thread::sleep(POLL);
        }
        Ok(())
    }

    /// Asks the program to end, and does not wait for that.
    pub async fn quit(&self) -> Result<(), Problem> {
        let folder = self.folder.clone();
        blocking(move || folder.ask_to_quit()).await
    }

    /// Runs `serve` as the background program, unless there is one.
    ///
    /// If a waiting command will show a failure, the returned failure has an empty message.
    pub fn run(&self, serve: impl FnOnce() -> Result<(), Problem>) -> Result<(), Problem> {
        let Some(_running) = self.folder.occupy()? else { return Ok(()) };
        program::leave_terminal();
        let Err(Problem { mut message, code }) = serve() else { return Ok(()) };
        let failed = RunOutcome::Failed { code: Exit::from(code) as u8, cause: Some(code), message: message.clone() };
        let is_recorded = self.folder.report(&failed).is_ok();
        if is_recorded && self.folder.is_awaited() {
            message.clear();
        }
        Err(Problem { message, code })
    }

    /// Reports that this process serves the page, and returns when it is asked to end.
    pub async fn serving(&self) -> Result<(), Problem> {
        let folder = self.folder.clone();
        let outcome = RunOutcome::Serving(self.own.clone());
        blocking(move || folder.report(&outcome)).await?;
        loop {
            let folder = self.folder.clone();
            let is_asked_to_quit = blocking(move || Ok(folder.is_asked_to_quit())).await?;
            // The pause comes before the return, so that a page that has asked to quit still gets its answer.
            tokio::time::sleep(QUIT_POLL).await;
            if is_asked_to_quit {
                return Ok(());
            }
        }
    }
}

/// Returns why a registered entry will not start the program at login.
fn why_no_start(entry: &LoginEntry, installed: Option<&Launch>) -> Option<String> {
    match installed {
        None => Some("its options are lost".to_owned()),
        Some(launch) if launch.is_missing() => Some(format!("the program is no longer at {}", launch.program)),
        Some(_) => login::check_enabled(entry).err().map(|problem| problem.message),
    }
}

fn warn_unless_undone(undone: Result<(), Problem>) {
    if let Err(problem) = undone {
        tracing::warn!("not everything could be put back, so check `distchat service status`: {problem}");
    }
}

fn failed(message: impl Into<String>) -> Problem {
    Problem::new(Code::Service, message)
}

fn unusable(path: &Path) -> impl FnOnce(std::io::Error) -> Problem + '_ {
    move |error| failed(format!("{} cannot be used: {error}", path.display()))
}

/// Returns a path as it can be written into an entry or the options.
pub fn unicode(path: &Path) -> Result<String, Problem> {
    let why =
        || Problem::new(Code::Usage, format!("{} is not Unicode: rename it, or use `distchat web`", path.display()));
    path.to_str().map(str::to_owned).ok_or_else(why)
}
