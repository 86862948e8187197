//! The two forms of a result on stdout. Notices and errors have only the plain one.

use std::io::IsTerminal;

use super::plural::count;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wording {
    /// For a terminal, the chat and the page.
    Plain,
    /// For a pipe or a file. Scripts may parse it, so it never changes.
    Released,
}

impl Wording {
    pub fn of_stdout() -> Self {
        if std::io::stdout().is_terminal() { Self::Plain } else { Self::Released }
    }

    pub fn pick<T>(self, plain: T, released: T) -> T {
        if self == Self::Plain { plain } else { released }
    }

    /// Formats a number of messages. The released form counts all kinds, and calls them entries. For the plain form,
    /// `counts::recount` has reduced the number to lines.
    pub fn messages(self, n: u64) -> String {
        self.pick(count(n, "message"), if n == 1 { "1 entry".to_owned() } else { format!("{n} entries") })
    }
}
