//! The full-screen chat on a terminal. It uses the library only through [`crate::attach`]: a node, rooms and events.
//!
//! [`app`] is the chat itself, a state machine. What happens goes in ([`events`], [`keys`], [`typed`]); what is to be
//! done comes out ([`effects`]), and the results go in again ([`done`]). [`transcript`] is the window over the history,
//! [`page`] the part of it on the screen. [`lines`] formats messages, [`mod@draw`] lays out the screen. [`screen`] and
//! [`keyboard`] are the terminal, [`backend`] writes to it, and [`driver`] is the loop that connects them all.

mod app;
mod backend;
mod completion;
mod disks;
mod done;
mod draw;
mod driver;
mod editor;
mod effects;
mod events;
mod gate;
mod history;
mod keyboard;
mod keys;
mod lines;
mod log;
mod memory;
mod names;
mod notices;
pub(crate) mod notify;
mod page;
mod paste;
mod popup;
mod room;
mod rooms;
pub(crate) mod screen;
mod status;
#[cfg(test)]
mod tests;
pub(crate) mod theme;
mod transcript;
mod typed;
mod unopened;
mod wrap;

use std::path::Path;

use distchat_node::RoomName;
use tokio::sync::mpsc;

use self::app::App;
use self::driver::Chat;
use self::keyboard::Keyboard;
use self::log::LogFile;
use self::memory::Memory;
use self::screen::Screen;
use self::theme::{Ground, Theme};
use crate::attach::Client;
use crate::cli::Failure;
use crate::cli::args::Args;
use crate::cli::clock::{self, Clock};
use crate::cli::session;
use crate::cli::signals::Signals;

/// Runs the chat until its user leaves.
pub(crate) async fn run(
    node: Client,
    args: &Args,
    signals: Signals,
    logs: Option<mpsc::Receiver<String>>,
) -> Result<(), Failure> {
    let failed =
        |error| Failure::unexpected(format!("the terminal cannot be used: {error}; for plain lines, add `| cat`"));
    let plain = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    let ground = if plain { Ground::None } else { args.theme };
    let mut app = App::new(node.author(), Theme::new(ground), Clock::local(), clock::now_millis());
    if let Some(text) = session::guest(&node, args) {
        app.notice(&text, false);
    }
    let (memory, log) = remembered(&node, &mut app).await;
    let terminal = Screen::open(!args.no_mouse).and_then(|screen| Ok((screen, Keyboard::open()?)));
    let terminal = match terminal {
        Ok(terminal) => terminal,
        Err(error) => {
            node.shutdown().await;
            return Err(failed(error));
        }
    };
    let mut chat = Chat::new(node, app, terminal, signals, memory, args).await;
    chat.log(logs, log);
    chat.run(args).await.map_err(failed)
}

/// Returns the rooms that the user of the profile in `directory` was in when the last chat ended.
pub(crate) async fn open_rooms(directory: &Path) -> Vec<RoomName> {
    let directory = directory.to_owned();
    let read = tokio::task::spawn_blocking(move || Memory::read(&directory)).await;
    // If the memory cannot be read, the next chat tells the user.
    read.ok().and_then(Result::ok).unwrap_or_default().open_rooms()
}

/// Returns what the previous run remembered, and the log file. Shows a notice if there is a problem with either.
async fn remembered(node: &Client, app: &mut App) -> (Memory, Option<LogFile>) {
    let Some(directory) = node.directory().map(Path::to_owned) else { return (Memory::default(), None) };
    let opened = tokio::task::spawn_blocking(move || (Memory::read(&directory), LogFile::open(&directory))).await;
    let Ok((memory, log)) = opened else { return (Memory::default(), None) };
    let memory = memory.unwrap_or_else(|problem| {
        app.notice(&problem, true);
        Memory::default()
    });
    app.remember(memory.clone());
    let log = log.map_err(|error| app.notice(&format!("the log file cannot be written: {error}"), true));
    (memory, log.ok())
}
