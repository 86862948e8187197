//! `--sync`: catching up with other nodes before a room is read.

use clap::Args;
use distchat_client::model::command::{Command, Listing};

/// Whether a command that reads a room catches up first.
#[derive(Args, Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct CatchUp {
    /// Insist on new messages: if neither a member nor the relay answers within --linger seconds (longer on a very large
    /// network), or messages are missing that may yet come, print what is here and exit with 7
    #[arg(long)]
    pub(super) sync: bool,
}

impl CatchUp {
    /// Returns the command that prints `listing`, after catching up if that is wanted.
    pub(super) fn then_print(self, listing: Listing) -> Command {
        Command::Read { listing, sync: self.sync }
    }
}
