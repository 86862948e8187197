//! Compatibility with the releases and with other builds.

mod api;
#[cfg(unix)]
mod other_build;

#[cfg(unix)]
mod files;
#[cfg(unix)]
mod preview;
#[cfg(unix)]
mod state;

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": files, other_build, preview, state);
