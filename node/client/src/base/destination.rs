//! Where a result is written.

use std::io::IsTerminal;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Destination {
    /// A terminal, the chat or the page.
    Screen,
    /// A pipe or a file. It gets the names and addresses that a script passes on, and lines that a bot cannot forge.
    Pipe,
}

impl Destination {
    pub fn of_stdout() -> Self {
        if std::io::stdout().is_terminal() { Self::Screen } else { Self::Pipe }
    }
}
