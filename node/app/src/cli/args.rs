//! The options, checked while they are parsed: whatever passes can be used.
//!
//! A new option needs only a field in [`Args`]. `settings` then reads it from the environment and the file as well, and
//! `distchat config` shows it with its help text.

use std::ffi::OsString;
use std::path::PathBuf;
use std::time::Duration;

use clap::builder::BoolishValueParser;
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{ArgAction, ArgMatches, CommandFactory, FromArgMatches, Parser};
use distchat_client::base::address;
use distchat_client::base::start_options::StartOptions;
use distchat_client::base::units::{seconds, size};
use distchat_client::execute::session;
use distchat_client::execute::slash::room_name;
use distchat_client::features::notify;
use distchat_client::features::notify::desktop::Notify;
use distchat_client::features::private::secret;
use distchat_client::features::private::via::mailbox;
use distchat_client::features::team::lookup::{self, IfNoGroup, Purpose};
use distchat_client::rpc::{Client, Problem};
use distchat_node::{Multiaddr, RoomName};
use distchat_tui::theme::ThemeChoice;
use tracing_subscriber::EnvFilter;

use super::Mode;
use super::commands::Verb;
use super::terminal::answers::Answers;
use super::{help, hints};

/// The default log filter: warnings of this project's own crates, except those of the supervisor, which are shown as
/// notices.
const DEFAULT_LOG_FILTER: &str =
    "off,distchat=warn,distchat_node=warn,distchat_node::supervisor=off,distchat_crdt=warn";

/// The id of the argument by which a command names its room. clap takes it from the field's name.
const ROOM_ARGUMENT: &str = "target";

/// The longest name of a profile, in characters.
pub(super) const MAX_PROFILE_NAME: usize = 64;

/// A group chat for your local network that needs no server.
///
/// Computers find each other, connect directly, and keep the whole history of their rooms. Without a command, distchat
/// opens the chat in this terminal.
#[derive(Clone, Debug, Parser)]
#[command(name = "distchat", version, args_conflicts_with_subcommands = false)]
pub(crate) struct Args {
    /// What to do instead of chatting.
    #[command(subcommand)]
    pub(crate) verb: Option<Verb>,

    /// Read options from this file instead of the default one; it must exist
    #[arg(long, value_name = "FILE")]
    pub(crate) config: Option<PathBuf>,

    /// Room to open; may be repeated, and what you type goes to the first; without it, the full-screen chat opens the
    /// rooms that you were in; with a team or only private rooms, a chat begins there, and a pipe posts nothing
    #[arg(long = "room", value_name = "NAME", default_value = session::DEFAULT_ROOM, value_parser = room_name::parse)]
    pub(crate) rooms: Vec<RoomName>,

    /// Whether a flag, the environment or the file has given the rooms.
    #[arg(skip)]
    pub(crate) rooms_are_given: bool,

    /// Whether the rooms were given on the command line.
    #[arg(skip)]
    pub(crate) rooms_are_typed: bool,

    /// Profile to use; each has its own identity and history. Its name has up to 64 letters a-z, digits, `.`, `_` and
    /// `-`, and no dot in front
    #[arg(long, value_name = "PROFILE", default_value = "default", value_parser = profile)]
    pub(crate) name: String,

    /// The name shown beside your messages, up to 32 characters
    #[arg(long, value_name = "NICK", value_parser = nick)]
    pub(crate) nick: Option<String>,

    /// Whether a flag or the environment has given the nick. One in the file is only the name that a node starts with.
    #[arg(skip)]
    pub(crate) nick_is_for_this_run: bool,

    /// Keep the profiles in this folder instead of your data folder
    #[arg(long, value_name = "DIR")]
    pub(crate) data_dir: Option<PathBuf>,

    /// Find other profiles on this computer through this folder instead of the default one
    #[arg(long, value_name = "DIR")]
    pub(crate) run_dir: Option<PathBuf>,

    /// Connect to the computer at HOST, HOST:PORT or a libp2p address, and reconnect when needed; may be repeated
    #[arg(long, value_name = "ADDR", value_parser = address::remote)]
    pub(crate) connect: Vec<Multiaddr>,

    /// Listen on PORT, HOST:PORT or a libp2p address, instead of port 7650 of all interfaces; may be repeated
    #[arg(long, value_name = "ADDR", value_parser = address::local)]
    pub(crate) listen: Vec<Multiaddr>,

    /// Do not look for other computers on the local network: turns off mDNS and broadcasts
    #[arg(long)]
    pub(crate) no_mdns: bool,

    /// Let anybody into public rooms on any network; by default, strangers outside a room's trusted networks wait for
    /// your approval
    #[arg(long)]
    pub(crate) any_network: bool,

    /// Has no effect: trusted networks are on by default
    #[arg(long, hide = true)]
    pub(crate) home_networks: bool,

    /// Print one JSON object per line on stdout
    #[arg(long)]
    pub(crate) json: bool,

    /// With --json, also print reactions, topics, changes of name, and whether the relay has your files
    #[arg(long)]
    pub(crate) all_events: bool,

    /// Let a script read direct messages from people you have not accepted yet; anybody can send those
    #[arg(long)]
    pub(crate) requests: bool,

    /// Keep running after the end of piped input, until Ctrl-C or SIGTERM
    #[arg(long)]
    pub(crate) stay: bool,

    /// Before exiting, wait this long for another computer or the relay to receive your messages; at most a day. With 0,
    /// this computer is enough: a command waits for nobody
    #[arg(long, value_name = "SECS", default_value = "3", value_parser = seconds, allow_negative_numbers = true)]
    pub(crate) linger: Duration,

    /// Whether the user has set `--linger`.
    #[arg(skip)]
    pub(crate) linger_is_given: bool,

    /// Maximum size of the messages kept per room, such as 500M or 2G; a full room accepts no more
    #[arg(long, value_name = "SIZE", default_value = "1G", value_parser = size)]
    pub(crate) room_limit: u64,

    /// Disk space for files downloaded from others; the oldest are removed when it is full
    #[arg(long, value_name = "SIZE", default_value = "10G", value_parser = size)]
    pub(crate) file_quota: u64,

    /// Download all files of the open rooms automatically, not only the newest ones of up to 5 MB
    #[arg(long)]
    pub(crate) keep_files: bool,

    /// Where /get and `team export` save files, instead of your Downloads folder
    #[arg(long, value_name = "DIR")]
    pub(crate) download_dir: Option<PathBuf>,

    /// Deliver direct messages only while both of you are online; by default, members of a shared room pass them on,
    /// encrypted
    #[arg(long)]
    pub(crate) no_envelopes: bool,

    /// Keep nothing on disk: use a new identity and an empty history for this run
    #[arg(long)]
    pub(crate) memory: bool,

    /// Colours for a dark or a light terminal; `auto` asks the terminal
    #[arg(long, value_name = "THEME", default_value = "auto")]
    pub(crate) theme: ThemeChoice,

    /// How to notify you of new messages; if this is not set, `daemon` and `web` show desktop notifications
    #[arg(long, value_name = "HOW", default_value = "bell")]
    pub(crate) notify: Notify,

    /// Whether a flag, the environment or the file has given `--notify`.
    #[arg(skip)]
    pub(crate) notify_is_given: bool,

    /// Run this command for each notification, with the event as JSON on stdin
    #[arg(long, value_name = "COMMAND", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub(crate) notify_command: Option<String>,

    /// Give the text of the message to --notify-command, too
    #[arg(long)]
    pub(crate) notify_text: bool,

    /// Do not use the mouse, so that text can be selected without Shift
    #[arg(long)]
    pub(crate) no_mouse: bool,

    /// What to log instead of only warnings, such as `debug` or `distchat_node=debug`; the log goes to stderr, or from
    /// the full-screen chat to distchat.log in the profile's folder
    #[arg(long, value_name = "FILTER", default_value = DEFAULT_LOG_FILTER, hide_default_value = true, value_parser = filter)]
    pub(crate) log: String,

    /// The options from flags and the environment, with one pair for each value.
    #[arg(skip)]
    pub(crate) flags_and_variables: Vec<(String, OsString)>,
}

/// Why the program does not go on with the options.
#[derive(Debug)]
pub(crate) enum EarlyExit {
    /// `--help` or `--version` was given, and this is the answer.
    Asked(String),
    /// What is wrong, in one line.
    Wrong(String),
}

/// Returns the parser of the command line. Every flag can be switched off (`--json=false`), since otherwise nothing
/// could override a flag in the file. So every flag takes a value.
pub(crate) fn command() -> clap::Command {
    // Options may stand before or after a command.
    let parser = Args::command().mut_args(|arg| arg.global(true).help_heading(help::GLOBAL));
    parser.mut_args(with_optional_bool)
}

/// Lets a switch take `=true` or `=false`. Other arguments stay as they are.
fn with_optional_bool(arg: clap::Arg) -> clap::Arg {
    if !matches!(arg.get_action(), ArgAction::SetTrue) {
        return arg;
    }
    arg.action(ArgAction::Set)
        .num_args(0..=1)
        .require_equals(true)
        .value_name("BOOL")
        .value_parser(BoolishValueParser::new())
        .default_missing_value("true")
        .default_value("false")
        .hide_default_value(true)
        .hide_possible_values(true)
}

/// Parses a command line, which begins with the program's name.
pub(crate) fn parse(line: &[OsString]) -> Result<ArgMatches, EarlyExit> {
    let parsed = command().try_get_matches_from(line).or_else(|error| match error.kind() {
        // The help pages are laid out only when they are needed, so parse again with them.
        ErrorKind::DisplayHelp => help::with_pages(command()).try_get_matches_from(line),
        _ => Err(error),
    });
    parsed.map_err(|error| match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => EarlyExit::Asked(error.to_string()),
        _ => EarlyExit::Wrong(hints::explain(command(), line, &error).unwrap_or_else(|| in_one_line(&error))),
    })
}

/// Refuses `--room` with a command that does not open a room by that option: `send --room general dinner` would send to a
/// room called `dinner`. Pass only what was typed: in the environment and in the file, the option is meant for the chat.
pub(crate) fn check_room(typed: &ArgMatches) -> Result<(), EarlyExit> {
    let is_typed = typed.value_source("rooms") == Some(ValueSource::CommandLine);
    if is_typed
        && let Some(room) = typed.get_one::<RoomName>("rooms")
        && let Some((name, command)) = typed.subcommand()
        && matches!(command.try_contains_id(ROOM_ARGUMENT), Ok(true))
    {
        return Err(EarlyExit::Wrong(format!("the room comes first, without --room: distchat {name} {room} ...")));
    }
    Ok(())
}

/// Returns the options that were parsed, with each room only once.
pub(crate) fn of(matches: &ArgMatches) -> Result<Args, EarlyExit> {
    let mut args = Args::from_arg_matches(matches).map_err(|error| EarlyExit::Wrong(in_one_line(&error)))?;
    let mut seen = std::collections::HashSet::new();
    for room in std::mem::take(&mut args.rooms) {
        let is_new = seen.insert(room.clone());
        if is_new {
            args.rooms.push(room);
        }
    }
    Ok(args)
}

/// Returns what is wrong, in one line. clap explains errors in several paragraphs.
pub(crate) fn in_one_line(error: &clap::Error) -> String {
    let explanation = error.to_string();
    let lines = explanation.lines().map(str::trim).take_while(|line| !line.starts_with("Usage:"));
    let lines = lines.filter(|line| !line.is_empty() && !line.starts_with("For more information"));
    let text = lines.collect::<Vec<_>>().join(" ");
    let text = text.strip_prefix("error: ").unwrap_or(&text);
    let room_hint = match error.kind() {
        // The user may have typed the name of a room, so say how to open one.
        ErrorKind::InvalidSubcommand => "; to open a room, use --room",
        // Or the user may have typed it after `--room`.
        ErrorKind::MissingRequiredArgument if text.contains("<ROOM>") => ", which is given without --room",
        _ if secret::has_relay_address(text) && secret::find(text).is_some() => {
            "; an invitation with a relay goes to `distchat accept`, and the room is then p/LABEL"
        }
        _ => "",
    };
    let is_about_space = text.contains("U+0020");
    let suggestion = match error.get(clap::error::ContextKind::InvalidValue) {
        Some(typed) if is_about_space => room_name::suggest(&typed.to_string()),
        _ => None,
    };
    let offer = match suggestion {
        // What was typed may be a title, and titles are not known before the profile is open.
        Some(name) if RoomName::parse_local(&name).is_ok_and(|room| room.team().is_some()) => {
            format!("; if this is a room's title, `distchat team` shows the name to use; otherwise try {name}")
        }
        Some(name) => format!("; try {name}"),
        None => String::new(),
    };
    format!("{text}{room_hint}{offer} (see distchat --help)")
}

/// Checks a profile's name, which becomes the name of a directory.
fn profile(text: &str) -> Result<String, String> {
    let length = text.chars().count();
    if length == 0 || length > MAX_PROFILE_NAME {
        return Err(format!("a profile name must have 1 to {MAX_PROFILE_NAME} characters, and this one has {length}"));
    }
    let allowed = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    match text.chars().find(|c| !allowed(*c)) {
        Some(c) => Err(format!("a profile name can contain only letters a-z, digits, `-`, `_` and `.`, not {c:?}")),
        // These two names already have a meaning in a path.
        None if text == "." || text == ".." => Err("a profile name cannot be `.` or `..`".to_owned()),
        None => Ok(text.to_owned()),
    }
}

fn nick(text: &str) -> Result<String, String> {
    distchat_node::check_nick(text).map(|_| text.to_owned()).map_err(|error| error.to_string())
}

fn filter(text: &str) -> Result<String, String> {
    // The filter itself cannot be cloned, so its text is kept.
    match EnvFilter::try_new(text) {
        Ok(_) => Ok(text.to_owned()),
        Err(error) => Err(format!("{error}; try `debug` or `distchat_node=debug`")),
    }
}

impl Args {
    /// Replaces the names of private rooms and conversations by those under which the node reports them.
    pub(super) async fn resolve_rooms(&mut self, node: &Client) -> Result<(), Problem> {
        // Rooms from the environment or the file are meant for the chat, the daemon and the page.
        let uses_rooms = self.rooms_are_typed || matches!(self.verb, None | Some(Verb::Daemon | Verb::Web(_)));
        let needs_lasting_name = self.verb.as_ref().is_none_or(Verb::needs_lasting_name);
        let is_full_screen = Mode::of(self) == Mode::Terminal;
        let is_person = is_full_screen || Answers::new(self.json).is_person();
        let purpose = if needs_lasting_name { Purpose::writing(is_person) } else { Purpose::Harmless };
        let may_begin_group = match &self.verb {
            None | Some(Verb::Send(_) | Verb::Share(_)) => true,
            Some(Verb::Hook(hook)) => hook.is_add(),
            Some(_) => false,
        };
        let if_no_group = if may_begin_group { IfNoGroup::Create } else { IfNoGroup::Fail };
        let mut rooms: Vec<&mut RoomName> = if uses_rooms { self.rooms.iter_mut().collect() } else { Vec::new() };
        rooms.extend(self.verb.as_mut().and_then(Verb::room_to_resolve));
        for room in rooms {
            secret::check_room(node, room).await?;
            // The other person of a conversation may be known only from mail that waits at a relay.
            mailbox::look_for(node, room).await;
            let resolved = Box::pin(lookup::resolve_argument(node, room, purpose, if_no_group, self.linger)).await?;
            *room = resolved;
        }
        Ok(())
    }

    /// Returns the options that a running node must satisfy.
    pub(super) fn start_options(&self) -> StartOptions {
        StartOptions { any_network: self.any_network, ..StartOptions::of(&super::builder(self)) }
    }

    /// Returns the names of the options from flags and the environment.
    pub(super) fn given_names(&self) -> Vec<&str> {
        self.flags_and_variables.iter().map(|(key, _)| key.as_str()).collect()
    }

    /// Returns how this program notifies in the background. A chat shows desktop notifications itself.
    pub(super) fn notifications(&self) -> notify::NotifyOptions {
        let is_chat = self.verb.is_none();
        let wants_desktop = !self.notify_is_given || self.notify == Notify::Desktop;
        notify::NotifyOptions {
            desktop: wants_desktop && !is_chat,
            expects_desktop: self.notify_is_given,
            command: self.notify_command.clone(),
            with_text: self.notify_text,
        }
    }

    /// Returns the options of a chat on this node.
    pub(super) fn session(&self, node: &Client) -> session::SessionOptions {
        let nick = if self.nick_is_for_this_run { self.nick.as_deref() } else { None };
        // The suggested profile must not be the one in use.
        let example_name = if self.name == "bob" { "ana" } else { "bob" };
        let second_window =
            format!("this is a second window of the same person; `--name {example_name}` starts a second person");
        session::SessionOptions {
            rooms: self.rooms.clone(),
            rooms_are_given: self.rooms_are_given,
            nick: nick.map(|nick| nick.trim().to_owned()),
            linger: self.linger,
            linger_is_given: self.linger_is_given,
            requests: self.requests,
            download_dir: self.download_dir.clone(),
            attached: node.attached_to().map(|process| format!("using the running distchat (process {process})")),
            second_window: node.is_attached_to_chat().then_some(second_window),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parsed(line: &[&str]) -> Result<Args, EarlyExit> {
        let line: Vec<OsString> = std::iter::once(&"distchat").chain(line).map(OsString::from).collect();
        of(&parse(&line)?)
    }

    #[track_caller]
    fn refused(line: &[&str], expect: &str) {
        match parsed(line) {
            Err(EarlyExit::Wrong(reason)) => {
                assert!(reason.contains(expect), "{line:?}: {reason:?} lacks {expect:?}");
                assert!(!reason.contains('\n') && !reason.starts_with("error"), "{reason:?}");
            }
            other => panic!("{line:?} gave {other:?}"),
        }
    }

    #[test]
    fn the_defaults_are_the_documented_ones() {
        let args = parsed(&[]).unwrap();
        assert_eq!(args.rooms, [RoomName::parse("lobby").unwrap()]);
        assert_eq!((args.name.as_str(), args.linger, args.nick), ("default", Duration::from_secs(3), None));
        assert_eq!(args.room_limit, distchat_node::Node::builder().room_limit);
        assert!(!args.json && !args.stay && !args.memory && !args.no_mdns);
        assert!(args.connect.is_empty() && args.listen.is_empty() && args.data_dir.is_none());
        assert!(args.verb.is_none() && args.config.is_none() && args.run_dir.is_none());
    }

    #[test]
    fn every_option_is_understood() {
        let line = "--room General --room rust --room general --name node-1_a.b --nick Zoë --data-dir /tmp/x --json --stay \
                    --connect /ip4/10.0.0.1/tcp/1 --connect /ip4/10.0.0.2/udp/2/quic-v1 --listen /ip4/0.0.0.0/tcp/0 \
                    --no-mdns --linger 0.5 --memory --log debug --run-dir /tmp/r --config c.toml --room-limit 500M config";
        let args = parsed(&line.split_whitespace().collect::<Vec<_>>()).unwrap();
        let rooms: Vec<String> = args.rooms.iter().map(ToString::to_string).collect();
        assert_eq!(rooms, ["general", "rust"]);
        assert_eq!((args.connect.len(), args.listen.len()), (2, 1));
        assert_eq!(args.linger, Duration::from_millis(500));
        assert_eq!((args.nick.as_deref(), args.room_limit), (Some("Zoë"), 500 << 20));
        assert!(args.json && args.stay && args.no_mdns && args.memory);
        assert_eq!((args.run_dir, args.verb), (Some("/tmp/r".into()), Some(Verb::Config)));
    }

    #[test]
    fn usage_error_is_one_line() {
        refused(&["--room", ""], "empty");
        refused(&["--room", "a b"], "space");
        refused(&["--room", "a/b/c"], "slash");
        refused(&["--room", &"x".repeat(65)], "64");
        refused(&["--room", "\u{1b}[31m"], "control");
        refused(&["--name", "../up"], "letters");
        refused(&["--name", ""], "1 to 64");
        refused(&["--name", ".."], "cannot be");
        refused(&["--name", &"x".repeat(65)], "has 65");
        refused(&["--connect", "10.0.0:4000"], "/ip4/192.168.1.20/tcp/4001");
        refused(&["--connect", ""], "/ip4/");
        refused(&["--listen", "/ip4/300.0.0.1/tcp/1"], "/ip4/192");
        refused(&["--linger", "soon"], "seconds");
        refused(&["--linger", "-1"], "--linger");
        refused(&["--linger", "NaN"], "seconds");
        refused(&["--room-limit", "much"], "500M");
        refused(&["--room-limit", "1X"], "500M");
        refused(&["--room-limit", "99999999T"], "500M");
        refused(&["--log", "a=b=c"], "distchat_node=debug");
        refused(&["--jsno"], "--json");
        refused(&["general"], "'general'");
        refused(&["general"], "--room");
        refused(&["config", "general"], "'general'");
        refused(&["--no-mdns", "true"], "'true'");
        refused(&["--no-mdns=maybe"], "--no-mdns");
        refused(&["--room"], "--room");
        refused(&["--name", "x", "quit"], "`distchat service stop`");
        refused(&["inbox"], "type /inbox in the chat");
        refused(&["status"], "`distchat service status`");
        refused(&["service", "disable"], "`distchat service remove`");
        refused(&["team", "quit"], "unrecognized");
        refused(&["share", "plan.pdf"], "a room and then a file");
        refused(&["share", "/tmp/plan.pdf"], "the room comes before the file");
    }

    #[test]
    fn a_flag_can_be_taken_back() {
        for (line, expect) in [
            ("--json", true),
            ("--json=true", true),
            ("--json=yes", true),
            ("--json=false", false),
            ("--json=0", false),
        ] {
            assert_eq!(parsed(&[line]).unwrap().json, expect, "{line}");
        }
    }

    #[test]
    fn the_word_config_may_stand_anywhere() {
        for line in [&["config", "--json"][..], &["--json", "config"]] {
            let args = parsed(line).unwrap();
            assert!(args.json && args.verb == Some(Verb::Config), "{line:?}");
        }
        let args = parsed(&["--room", "config"]).unwrap();
        assert_eq!((args.rooms[0].as_str(), args.verb), ("config", None));
    }

    #[test]
    fn help_is_not_an_error() {
        for flag in ["--help", "-h", "--version", "-V"] {
            assert!(matches!(parsed(&[flag]), Err(EarlyExit::Asked(_))), "{flag}");
        }
        let Err(EarlyExit::Asked(help)) = parsed(&["--help"]) else { panic!("no help") };
        for word in [
            "--room",
            "Exit codes:",
            "Examples:",
            "NO_COLOR",
            "default: lobby",
            "config.toml",
            "DISTCHAT_ROOM",
            "distchat config",
        ] {
            assert!(help.contains(word), "{word}");
        }
    }
}
