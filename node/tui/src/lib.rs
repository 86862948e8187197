//! The full-screen chat on a terminal.
//!
//! [`app`] is the chat itself, a state machine that also lays out the screen. What it wants done goes to [`effects`], and
//! the results go in again. [`transcript`] is the window over the history, [`input`] the line that is typed. [`driver`] is
//! the loop that connects them with the [`terminal`] and the node.
//!
//! A *line* is a message as in the glossary, or what the user types; a *row* is a row of the screen. A room is *listed* when
//! the chat has a [`room::RoomView`] of it, and *open* when the node runs it. A *frame* is one picture of the screen,
//! and a *tick* comes once a second. A text is *escaped* once `visible` has spelled out its control and invisible characters.
#![allow(missing_docs, reason = "only the program uses this crate, and a comment must say more than a name")]
#![allow(rustdoc::private_intra_doc_links, reason = "only maintainers read this documentation, with its private items")]

mod app;
mod driver;
mod effects;
mod help;
mod input;
mod lists;
mod log;
mod marks;
mod notices;
mod parting;
mod remembered;
mod room;
mod room_list;
mod room_switch;
mod targets;
pub mod terminal;
#[cfg(test)]
mod tests;
pub mod theme;
mod thread_view;
mod transcript;
mod wrap;

use distchat_client::base::clock::{self, Clock};
use distchat_client::base::memory::Memory;
use distchat_client::base::system::signals::Signals;
use distchat_client::execute::session;
use distchat_client::features::notify::desktop::Notify;
use distchat_client::rpc::{Client, Problem};
use tokio::sync::mpsc;

use self::app::App;
use self::driver::{Chat, Logs};
use self::log::LogFile;
use self::terminal::keyboard::Keyboard;
use self::terminal::screen::Screen;
use self::theme::{Theme, ThemeChoice};

/// Which way the user steps through messages or completions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Previous,
    Next,
}

/// The options of the chat.
pub struct TuiOptions {
    pub session: session::SessionOptions,
    pub theme: ThemeChoice,
    pub mouse: bool,
    pub notify: Notify,
}

/// Runs the chat until its user leaves.
pub async fn run(
    node: Client,
    mut options: TuiOptions,
    signals: Signals,
    logs: Option<mpsc::Receiver<String>>,
) -> Result<(), Problem> {
    let failed =
        |error| Problem::unexpected(format!("the terminal cannot be used: {error}; for plain lines, add `| cat`"));
    let wants_no_colour = std::env::var_os("NO_COLOR").is_some_and(|value| !value.is_empty());
    if wants_no_colour {
        options.theme = ThemeChoice::None;
    }
    let mut app = App::new(node.author(), Theme::new(options.theme), Clock::local(), clock::now_millis());
    app.hints.login = distchat_client::execute::profile::login_name();
    app.hints.second_window = options.session.second_window.take();
    // `attached` says that another program runs the node. A second window has its own hint for that.
    let is_first_window = app.hints.second_window.is_none();
    if is_first_window && let Some(text) = &options.session.attached {
        app.notice(text);
    }
    let log_file = restore_memory_and_open_log(&node, &mut app).await;
    let terminal = Screen::open(options.mouse).and_then(|screen| Ok((screen, Keyboard::open()?)));
    let (screen, keyboard) = match terminal {
        Ok(terminal) => terminal,
        Err(error) => {
            node.shutdown().await;
            return Err(failed(error));
        }
    };
    let chat = Chat::new(node, app, screen, keyboard, signals, Logs { lines: logs, file: log_file }, options).await;
    Box::pin(chat.run()).await.map_err(failed)
}

/// Restores what the previous run remembered, and returns the log file. Shows a notice if there is a problem with either.
async fn restore_memory_and_open_log(node: &Client, app: &mut App) -> Option<LogFile> {
    let directory = node.directory()?.to_owned();
    let opening = tokio::task::spawn_blocking(move || (Memory::read(&directory), LogFile::open(&directory)));
    let (memory, log) = opening.await.ok()?;
    match memory {
        Ok(memory) => app.restore_memory(memory),
        Err(problem) => app.error_notice(&problem),
    }
    if let Err(error) = &log {
        app.error_notice(&format!("the log file cannot be written: {error}"));
    }
    log.ok()
}
