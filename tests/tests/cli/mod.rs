//! The program without a terminal: commands, options, lines and JSON.

#[cfg(unix)]
mod commands;
mod configuring;
#[cfg(unix)]
mod daemon;
#[cfg(unix)]
mod finishing;
#[cfg(unix)]
mod habits;
mod input;
#[cfg(unix)]
mod leaving;
#[cfg(target_os = "linux")]
mod many_rooms;
mod receipts;
#[cfg(unix)]
mod refusals;
mod rooms;
#[cfg(target_os = "linux")]
mod typed;

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": commands, daemon, finishing, habits, leaving, refusals);

#[cfg(not(target_os = "linux"))]
skipped!("skipped: needs /proc or LD_PRELOAD of Linux": many_rooms);
