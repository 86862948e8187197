//! `distchat`: the program. [`cli`] reads the arguments, and starts a front end or runs a command. [`lines`] is the front end for
//! pipes, and [`doctor`] finds out why computers do not see each other.

mod cli;
mod doctor;
mod job;
mod lines;

use std::process::ExitCode;

fn main() -> ExitCode {
    cli::main()
}
