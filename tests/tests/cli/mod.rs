//! The program without a terminal: commands, options, lines and JSON.

#[cfg(target_os = "linux")]
mod many_rooms;
mod receipts;

pub(crate) mod export;
#[cfg(unix)]
mod refusals;
mod rooms;
#[cfg(target_os = "linux")]
mod typed;

mod configuring;
#[cfg(unix)]
mod leaving;

#[cfg(unix)]
pub(crate) mod daemon;
mod input;

#[cfg(unix)]
mod commands;
#[cfg(unix)]
mod habits;

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": commands, daemon, habits, leaving, refusals);
#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs /proc or LD_PRELOAD of Linux": many_rooms);
