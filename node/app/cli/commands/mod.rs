//! The program's commands, one a file.
//!
//! Each works through a [`Context`], which holds the node and the output. Its result becomes the exit code.

mod addresses;
mod catch_up;
mod completions;
mod context;
mod daemon;
mod doctor;
mod export;
mod forget;
mod history;
mod id;
mod import;
mod peers;
mod progress;
mod rooms;
mod search;
mod send;
mod tail;
mod verify;

use clap::Subcommand;

pub(crate) use self::context::Context;
use crate::{client::rpc::Face, process::exit::Failure};

/// What to do instead of chatting.
#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
pub(crate) enum Verb {
    Send(send::Send),
    Tail(tail::Tail),
    History(history::History),
    Search(search::Search),
    Export(export::Export),
    Import(import::Import),
    Forget(forget::Forget),
    /// Check every byte of the stored histories
    Verify,
    Rooms(rooms::Rooms),
    Peers(peers::Peers),
    Addresses(addresses::Addresses),
    /// Print who you are, and where that is stored
    Id,
    /// Run a node for chats and commands to use
    Daemon,
    Doctor(doctor::Doctor),
    /// Print the options in force, and where they come from, as a configuration file
    Config,
    Completions(completions::Completions),
    Man(completions::Man),
}

impl Verb {
    /// Returns the output of a command that needs no node.
    pub(super) fn answer(&self) -> Option<String> {
        match self {
            Self::Completions(completions) => Some(completions.text()),
            Self::Man(man) => Some(man.text()),
            _ => None,
        }
    }

    /// Returns what kind of program runs the node if this command starts it.
    pub(super) fn face(&self) -> Face {
        if *self == Self::Daemon { Face::Daemon } else { Face::Command }
    }

    /// Returns the command's result if a signal has ended it.
    pub(super) fn interrupted(&self) -> Result<(), Failure> {
        match self {
            // These run until a signal ends them.
            Self::Daemon | Self::Tail(_) => Ok(()),
            _ => Err(Failure::unexpected("the command was interrupted before it was done".to_owned())),
        }
    }

    /// Runs the command.
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        match self {
            Self::Send(send) => send.run(context).await,
            Self::Tail(tail) => tail.run(context).await,
            Self::History(history) => history.run(context).await,
            Self::Search(search) => search.run(context).await,
            Self::Export(export) => export.run(context).await,
            Self::Import(import) => import.run(context).await,
            Self::Forget(forget) => forget.run(context).await,
            Self::Verify => verify::run(context).await,
            Self::Rooms(rooms) => rooms.run(context).await,
            Self::Peers(peers) => peers.run(context).await,
            Self::Addresses(addresses) => addresses.run(context).await,
            Self::Id => id::run(context).await,
            Self::Daemon => daemon::run(context).await,
            Self::Config | Self::Completions(_) | Self::Doctor(_) | Self::Man(_) => Ok(()),
        }
    }
}
