//! The two forms of a result on stdout. Notices and errors have only the plain one.

use std::io::IsTerminal;

use super::count;
use crate::slash::Slash;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wording {
    /// For a terminal, the chat and the page.
    Plain,
    /// For a pipe or a file. Scripts may parse it, so it never changes.
    Released,
}

/// The rows of `/help` that read differently in a pipe.
const RELEASED_HELP: &[(&str, &str)] = &[
    ("/delete", "take back the selected message, or your latest"),
    ("/cancel", "stop fetching a file, or all transfers here"),
    ("/remove", "list who moves on without WHO; add `yes` to do it"),
    ("/move", "go on in a private room; add with or without WHO"),
    ("/dismiss", "stay in this private room, though others have moved on"),
    ("/here", "make this network a home of the room; list or drop"),
    ("/admit", "let a held stranger into this room, on any network"),
    ("/contacts", "list conversations, requests and invitations"),
    ("/rebind", "move a name to the new key of somebody who reinstalled"),
    ("/unblock", "take them again"),
    ("/link", "show a code that makes another device yours; answer it"),
    ("/peers", "list the connected peers"),
    ("/forget", "forget an address, and stop dialling it"),
    ("/fingerprint", "show the room's fingerprint, to compare histories"),
    ("/typing", "whether you tell and see who is typing"),
    ("/crash", "crash a room's task, to see it restart"),
];

impl Wording {
    pub fn of_stdout() -> Self {
        if std::io::stdout().is_terminal() { Self::Plain } else { Self::Released }
    }

    pub fn pick<T>(self, plain: T, released: T) -> T {
        if self == Self::Plain { plain } else { released }
    }

    /// Formats a number of messages. The released form counts all kinds, and calls them entries. For the plain form,
    /// [`recount`](crate::counts::recount) has reduced the number to lines.
    pub fn messages(self, n: u64) -> String {
        self.pick(count(n, "message"), if n == 1 { "1 entry".to_owned() } else { format!("{n} entries") })
    }

    pub(super) fn help(self, slash: &Slash) -> &'static str {
        let released = RELEASED_HELP.iter().find(|(name, _)| *name == slash.name());
        released.map_or(slash.help, |(_, help)| self.pick(slash.help, help))
    }
}
