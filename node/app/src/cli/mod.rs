//! The command line: reads the options, starts a front end or runs a command, and sets the exit code.
//!
//! [`settings`] collects the options of [`args`] from all sources. [`commands`] has the subcommands, each of which is a
//! [`Verb`]. A client is *attached* if another process runs its node.

pub(crate) mod args;
mod commands;
mod help;
mod hints;
mod kept;
mod mac_app;
mod priority;
mod settings;
mod terminal;
mod tilde;

use std::convert::Infallible;
use std::io::{IsTerminal, Write};
use std::process::ExitCode;
use std::time::Duration;

use distchat_client::base::escape::visible;
use distchat_client::base::stdio::diagnostics::Diagnostics;
use distchat_client::base::stdio::input::{ENDLESS, Stdin};
use distchat_client::base::stdio::output::SessionOutput;
use distchat_client::base::system::open_files;
use distchat_client::base::system::signals::Signals;
use distchat_client::features::notify;
use distchat_client::features::private::secret;
use distchat_client::output::printer::{OutputFormat, Printer};
use distchat_client::rpc::exit;
use distchat_client::rpc::{Client, Events, FrontEnd, Notification, Problem};
use distchat_node::{AUTO_FETCH, Builder, Code, HomeGuard, Update};
use tokio::sync::mpsc;

use self::args::Args;
use self::commands::{BackupJob, Context, Verb, service};
use crate::lines::Session;
use distchat_client::output::json;
use distchat_client::rpc::exit::Exit;

/// How long the program waits for the runtime's threads before it exits. One may stay blocked, for example by a DNS lookup.
const MAX_WAIT_FOR_THREADS: Duration = Duration::from_millis(250);

/// The program's user interface.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// One JSON object a line.
    Json,
    /// One message a line.
    Lines,
    /// A full-screen chat.
    Terminal,
}

impl Mode {
    fn of(args: &Args) -> Self {
        if args.json {
            return Self::Json;
        }
        if args.verb.is_some() {
            return Self::Lines;
        }
        if std::io::stdin().is_terminal()
            && std::io::stdout().is_terminal()
            && distchat_tui::terminal::screen::is_supported()
        {
            Self::Terminal
        } else {
            Self::Lines
        }
    }
}

/// Runs the program.
pub(crate) fn main() -> ExitCode {
    let Err(failure) = try_main() else { return ExitCode::SUCCESS };
    // Without a message, the reason has already been reported.
    if !failure.message.is_empty() {
        let message = visible(&secret::hide(&failure.message)).into_owned();
        // `eprintln!` would panic if stderr were closed.
        let _ = std::io::stderr().lock().write_all(format!("distchat: {message}\n").as_bytes());
        service::alert::if_unseen(&message);
    }
    ExitCode::from(Exit::from(failure.code) as u8)
}

fn try_main() -> Result<(), Problem> {
    let settings = match settings::load(mac_app::command_line(), &|name| std::env::var_os(name), settings::read) {
        Ok(settings) => settings,
        Err(args::EarlyExit::Asked(text)) => return exit::print(&text),
        Err(args::EarlyExit::Wrong(reason)) => return Err(Problem::usage(reason)),
    };
    for warning in &settings.warnings {
        print_notice(warning);
    }
    if settings.args.verb == Some(Verb::Config) {
        return exit::print(&settings.show());
    }
    if let Some(text) = settings.args.verb.as_ref().and_then(Verb::fixed_output) {
        return exit::print(&text);
    }
    open_files::raise_limit();
    let mut args = settings.args;
    if let Some(notice) = tilde::expand_all(&mut args) {
        print_notice(&notice);
    }
    if let Some(result) = service::background::run(&args) {
        return result;
    }
    let result = execute(args.clone()).map_err(|failure| service::explain(failure, &args));
    let has_json_on_stdout = args.json && !args.verb.as_ref().is_some_and(Verb::writes_bytes_to_stdout);
    if let Err(failure) = &result
        && has_json_on_stdout
    {
        print_as_json(failure);
    }
    result
}

/// Tells a program why this one ends, unless that has been reported.
fn print_as_json(failure: &Problem) {
    if failure.message.is_empty() {
        return;
    }
    // The failure goes to stderr as well, so it is not lost if stdout is closed.
    let _ = exit::print(&json::error_line(failure));
}

/// Writes to stderr, before the thread for diagnostics has started.
fn print_notice(notice: &str) {
    // `eprintln!` would panic if stderr were closed.
    let _ = writeln!(std::io::stderr(), "* {}", visible(notice));
}

/// Runs a chat or a command on a runtime of its own.
fn execute(args: Args) -> Result<(), Problem> {
    let mut builder = tokio::runtime::Builder::new_multi_thread();
    if Mode::of(&args) == Mode::Terminal {
        // The chat itself runs on this thread, the node on those of the runtime.
        priority::give_way(&mut builder);
    }
    let runtime = builder.enable_all().build().map_err(no_threads)?;
    let result = runtime.block_on(Box::pin(run(args)));
    // The workers must stop first: the TLS library aborts the process if one of them uses it during the exit.
    runtime.shutdown_timeout(MAX_WAIT_FOR_THREADS);
    // Threads may still be deleting the remains of unfinished downloads.
    distchat_client::features::files::part::wait_removed();
    result
}

fn no_threads(error: std::io::Error) -> Problem {
    Problem::unexpected(format!("the program cannot start its threads: {error}"))
}

async fn run(args: Args) -> Result<(), Problem> {
    let mode = Mode::of(&args);
    let (diagnostics, logs) =
        Diagnostics::start(&args.log, mode == Mode::Terminal, distchat_tui::terminal::screen::restore)
            .map_err(no_threads)?;
    let result = start(&args, mode, diagnostics.clone(), logs).await;
    diagnostics.finish().await;
    result
}

/// Runs a command that needs no node, or else goes on to [`start_with_node`]. `logs` receives the lines of the log if the
/// chat shows them.
async fn start(
    args: &Args,
    mode: Mode,
    diagnostics: Diagnostics,
    logs: Option<mpsc::Receiver<String>>,
) -> Result<(), Problem> {
    let mut signals = Signals::listen(mode == Mode::Terminal)
        .map_err(|error| Problem::unexpected(format!("the program cannot listen for signals: {error}")))?;
    if let Some(verb @ Verb::Doctor(doctor)) = &args.verb {
        return tokio::select! {
            result = doctor.run(builder(args), mode == Mode::Json) => result,
            () = signals.recv() => verb.interrupted(),
        };
    }
    if let Some(verb @ Verb::Lab(lab)) = &args.verb {
        return tokio::select! {
            result = Box::pin(lab.run(args.json, &diagnostics)) => result,
            () = signals.recv() => verb.interrupted(),
        };
    }
    let printer = || {
        SessionOutput::start()
            .map(|stdout| Printer::to(stdout, output_format(args), diagnostics.clone()))
            .map_err(no_threads)
    };
    let context = service::NodelessContext::new(args, &diagnostics);
    match args.verb.clone() {
        Some(Verb::Relay(relay)) => return Box::pin(relay.run(&builder(args), args.json, signals, &diagnostics)).await,
        Some(verb @ (Verb::Open(_) | Verb::Service(_))) => {
            return tokio::select! {
                result = Box::pin(context.run(printer()?)) => result,
                () = signals.recv() => verb.interrupted(),
            };
        }
        Some(Verb::Backup(backup)) => {
            let command = async |job, reports: &mut _| backup.run(job, reports).await;
            return Box::pin(BackupJob::run(builder(args), printer()?, signals, command)).await;
        }
        Some(Verb::Restore(restore)) => {
            let command = async |job, reports: &mut _| Box::pin(restore.run(job, &context, reports)).await;
            return Box::pin(BackupJob::run(builder(args), printer()?, signals, command)).await;
        }
        _ => {}
    }
    Box::pin(start_with_node(args, mode, signals, diagnostics, logs)).await
}

/// Opens the profile's node, and runs a chat or a command on it.
async fn start_with_node(
    args: &Args,
    mode: Mode,
    mut signals: Signals,
    diagnostics: Diagnostics,
    logs: Option<mpsc::Receiver<String>>,
) -> Result<(), Problem> {
    let interrupted = || match &args.verb {
        Some(verb) => verb.interrupted(),
        None => Ok(()),
    };
    let front_end = args.verb.as_ref().map_or(FrontEnd::Chat, Verb::front_end);
    let mut prepared = args.clone();
    if let Some(Verb::Link(link)) = &mut prepared.verb {
        let context = service::NodelessContext::new(args, &diagnostics);
        tokio::select! {
            fetched = link.fetch_key(builder(args), &context) => fetched?,
            () = signals.recv() => return interrupted(),
        }
    }

    // This runs in a task of its own, since it may wait for the disk, and a signal must end the program at once.
    let starting = tokio::spawn(open(prepared, front_end));
    let opened = tokio::select! {
        opened = starting => opened,
        () = signals.recv() => return interrupted(),
    };
    let failure = match opened {
        Ok(Ok((client, args))) if mode == Mode::Terminal => {
            let options = distchat_tui::TuiOptions {
                session: args.session(&client),
                theme: args.theme,
                mouse: !args.no_mouse,
                notify: args.notify,
            };
            let chat = Box::pin(distchat_tui::run(client.clone(), options, signals, logs));
            let result = notify::beside(client.clone(), args.notifications(), chat).await;
            return unless_node_is_lost(&client, result);
        }
        Ok(Ok((client, args))) => {
            let result = Box::pin(serve(client.clone(), &args, output_format(&args), signals, diagnostics)).await;
            return unless_node_is_lost(&client, result);
        }
        Ok(Err(failure)) => failure,
        Err(error) => Problem::unexpected(format!("starting failed: {error}; this is a bug in distchat")),
    };
    // Log lines that were meant for the chat may explain the failure.
    if let Some(mut logs) = logs {
        while let Ok(line) = logs.try_recv() {
            let _ = std::io::stderr().lock().write_all(line.as_bytes());
        }
    }
    Err(failure)
}

/// A front end sees only that its events have ended. The client knows why.
fn unless_node_is_lost(client: &Client, result: Result<(), Problem>) -> Result<(), Problem> {
    match client.loss() {
        Some(problem) => Err(problem),
        None => result,
    }
}

fn output_format(args: &Args) -> OutputFormat {
    let is_chat = args.verb.is_none();
    if args.json { OutputFormat::Json { all_events: args.all_events } } else { OutputFormat::text(is_chat) }
}

/// Uses the node that runs for this profile, or starts one. A daemon always starts its own.
/// Returns the options with the node's names for their rooms.
async fn open(mut args: Args, front_end: FrontEnd) -> Result<(Client, Args), Problem> {
    // `retire` stays offline, so that no message of a thief arrives before it has listed the last genuine ones.
    let is_retiring = matches!(args.verb, Some(Verb::Retire(_)));
    let only_reads = match &args.verb {
        Some(Verb::History(history)) => !history.needs_other_rooms(args.linger),
        _ => false,
    };
    let may_end_invitations = matches!(&args.verb, Some(Verb::Team(team)) if team.may_end_invitations());
    let config = builder(&args).offline(is_retiring).defer_rooms(only_reads).defer_joins(may_end_invitations);
    // These commands run unattended for long. If they start the node, a daemon that comes later must be able to take it over.
    let yields_node_to_daemon = match &args.verb {
        Some(Verb::Tail(tail)) => tail.follow,
        Some(Verb::Web(web)) => web.is_background,
        _ => false,
    };
    let client = if matches!(front_end, FrontEnd::Daemon) {
        Client::start(config, front_end).await?
    } else if yields_node_to_daemon {
        Client::follow(config, front_end).await?
    } else {
        Client::open(config, front_end).await?
    };
    client.check_options(&args.start_options(), &args.given_names())?;
    // Only another process's node has to be told of `--connect`. One started here has the addresses in its configuration.
    let connect = if client.attached_to().is_some() { args.connect.clone() } else { Vec::new() };
    if args.verb.is_none() || !connect.is_empty() {
        // A relay's mail, or the warning about an address, may come before the front end reads events.
        client.keep_events().await;
    }
    for address in connect {
        let remember = false;
        client.connect(address, remember).await?;
    }
    if let Err(problem) = args.resolve_rooms(&client).await {
        client.shutdown().await;
        return Err(problem);
    }
    Ok((client, args))
}

/// Takes the result of starting the thread for stdin or stdout. Stops the node if that has failed.
async fn stream_or_shutdown<T>(client: &Client, stream: std::io::Result<T>) -> Result<T, Problem> {
    if stream.is_err() {
        client.shutdown().await;
    }
    stream.map_err(no_threads)
}

/// Runs a command, or else a chat in lines or JSON.
async fn serve(
    client: Client,
    args: &Args,
    format: OutputFormat,
    mut signals: Signals,
    diagnostics: Diagnostics,
) -> Result<(), Problem> {
    let printer = Printer::to(stream_or_shutdown(&client, SessionOutput::start()).await?, format, diagnostics.clone());
    let Some(verb) = args.verb.clone() else {
        let stdin = stream_or_shutdown(&client, Stdin::start(ENDLESS)).await?;
        let options = args.session(&client);
        let chat = Box::pin(Session::new(client.clone(), stdin, printer, signals, options, args.stay).await.run());
        return notify::beside(client, args.notifications(), chat).await;
    };
    let mut context = Context::new(client, args.clone(), printer);
    let mut result = Box::pin(run_verb(&verb, &mut context, &mut signals, &diagnostics)).await;
    while context.runs_again
        && let Some(verb) = context.args.verb.clone()
    {
        context.runs_again = false;
        result = Box::pin(run_verb(&verb, &mut context, &mut signals, &diagnostics)).await;
    }
    let closed = tokio::select! {
        closed = context.close() => closed,
        () = signals.recv() => Ok(()),
    };
    result.and(closed)
}

/// Runs a command until it is done, or a signal ends it.
async fn run_verb(
    verb: &Verb,
    context: &mut Context,
    signals: &mut Signals,
    diagnostics: &Diagnostics,
) -> Result<(), Problem> {
    // A daemon reports warnings itself. So does another process that runs the node, but a warning about an address of
    // `--connect` belongs to this command.
    let shows_warnings =
        *verb != Verb::Daemon && (context.client.attached_to().is_none() || !context.args.connect.is_empty());
    let warnings = if shows_warnings { Some(context.client.notices().await) } else { None };
    let work = async {
        context.warn_of_profile().await?;
        verb.run(context).await
    };
    tokio::select! {
        never = show_warnings(warnings, verb, diagnostics) => match never {},
        result = work => result,
        () = signals.recv() => verb.interrupted(),
    }
}

/// Writes the node's warnings to stderr while a command runs.
async fn show_warnings(events: Option<Events>, verb: &Verb, diagnostics: &Diagnostics) -> Infallible {
    if let Some(mut events) = events {
        while let Some(notification) = events.next().await {
            let Notification::Update(Update::Warning { code, message, .. }) = notification else {
                continue;
            };
            let is_about_relay = matches!(
                code,
                Code::InvitationRefused
                    | Code::RelayBack
                    | Code::RelayClock
                    | Code::RelayMail
                    | Code::RelayRefused
                    | Code::RelayUnreachable
            );
            let is_listed = code == Code::InvitationRefused && verb.lists_teams();
            let is_reported_by_command = is_listed || (is_about_relay && verb.reports_relay());
            if !is_reported_by_command {
                diagnostics.say(&format!("* {}", visible(&message)));
            }
        }
    }
    std::future::pending().await
}

/// Returns all settings of the node.
fn builder(args: &Args) -> Builder {
    // Such a command uses the name itself, once it has seen that the user has none.
    let is_nick_of_post = args.nick_is_for_this_run && args.verb.as_ref().is_some_and(Verb::posts);
    let mut builder = Builder::default()
        .profile(&args.name)
        .memory(args.memory)
        .room_limit(args.room_limit)
        .listen(args.listen.clone())
        .connect(args.connect.clone())
        .mdns(!args.no_mdns)
        .conversations(true)
        .envelopes(!args.no_envelopes)
        .home_guard(if args.any_network { HomeGuard::Off } else { HomeGuard::On })
        .file_quota(args.file_quota)
        .fetch_files_up_to(if args.keep_files { u64::MAX } else { AUTO_FETCH });
    builder.data_dir.clone_from(&args.data_dir);
    builder.run_dir.clone_from(&args.run_dir);
    builder.nick = if is_nick_of_post { None } else { args.nick.clone() };
    builder
}
