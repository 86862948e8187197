//! Usage errors for which the parser's own advice would mislead.

use std::ffi::OsString;

use clap::error::{ContextKind, ErrorKind};

/// Words that other programs have as commands, and what does that here.
const COMMANDS: &[(&[&str], &str)] = &[
    (&["stop", "quit", "exit", "close", "kill", "shutdown"], "`distchat service stop` ends it in the background"),
    (&["start", "run", "launch"], "`distchat open` opens the chat, and `distchat service start` only goes online"),
    (&["restart"], "run `distchat service stop`, and then `distchat service start`"),
    (&["status"], "`distchat service status` shows whether it runs, and `distchat peers` who is online"),
    (&["inbox", "mentions"], "type /inbox in the chat, or run `distchat open` and click Inbox"),
    (&["install", "enable", "autostart"], "`distchat service install` starts it at every login"),
    (&["uninstall", "disable"], "`distchat service remove` stops it, and it no longer starts at login"),
];

/// Returns what is wrong with a command line, if there is more to say than the parser's `error`.
pub(super) fn explain(parser: clap::Command, line: &[OsString], error: &clap::Error) -> Option<String> {
    let parsed = parser.ignore_errors(true).try_get_matches_from(line).ok()?;
    match (error.kind(), parsed.subcommand()) {
        (ErrorKind::InvalidSubcommand, None | Some(("service", _))) => {
            let word = error.get(ContextKind::InvalidSubcommand)?.to_string();
            let (_, hint) = COMMANDS.iter().find(|(words, _)| words.contains(&&*word.to_lowercase()))?;
            Some(format!("there is no command '{word}': {hint}"))
        }
        // A single word may be the room or the file.
        (ErrorKind::MissingRequiredArgument, Some(("share", _))) => {
            Some("share needs a room and then a file, such as: distchat share general plan.pdf".to_owned())
        }
        (ErrorKind::ValueValidation, Some(("share", _))) => {
            let argument = error.get(ContextKind::InvalidArg)?.to_string();
            if argument != "<ROOM>" {
                return None;
            }
            Some(format!("the room comes before the file: {}", super::args::in_one_line(error)))
        }
        _ => None,
    }
}
