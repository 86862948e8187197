//! `distchat`: the chat on the command line, a client of the library like any other.
//!
//! Imports point down this list: [`cli`]; the front ends [`tui`], [`lines`] and [`web`]; [`doctor`]; [`client`];
//! [`lab`], [`markup`], [`photo`] and [`process`].

mod cli;
mod client;
mod doctor;
mod lab;
mod lines;
mod markup;
mod photo;
mod process;
mod tui;
mod web;

use std::process::ExitCode;

fn main() -> ExitCode {
    cli::main()
}
