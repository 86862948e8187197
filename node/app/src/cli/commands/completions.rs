//! `distchat completions` and `distchat man`: what shells and `man` want to know of the command line.

use clap::Args;
use clap_complete::Shell;
use distchat_client::base::escape;

use crate::cli::{args, help};

/// Print the script for Tab completion in a shell.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Completions {
    /// Your shell
    shell: Shell,
}

impl Completions {
    pub(super) fn text(&self) -> String {
        let mut text = Vec::new();
        clap_complete::generate(self.shell, &mut args::command(), "distchat", &mut text);
        String::from_utf8_lossy(&text).into_owned()
    }
}

/// Print a manual page.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Man {
    /// The command to describe; without it, the whole program
    #[arg(value_parser = known)]
    command: Option<String>,
}

impl Man {
    pub(super) fn text(&self) -> String {
        help::man::text(args::command(), self.command.as_deref())
    }
}

fn known(name: &str) -> Result<String, String> {
    match args::command().find_subcommand(name) {
        Some(_) => Ok(name.to_owned()),
        None => Err(format!("there is no command {}", escape::visible(name))),
    }
}
