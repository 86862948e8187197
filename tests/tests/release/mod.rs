//! What the releases have stored opens whole, and builds for other systems work with this one.

#[cfg(unix)]
mod archive;
#[cfg(unix)]
mod files;
#[cfg(target_os = "linux")]
mod killed;
#[cfg(all(unix, feature = "full"))]
mod other_build;
#[cfg(unix)]
mod preview;
#[cfg(target_os = "linux")]
mod scripts;
#[cfg(unix)]
mod state;
#[cfg(target_os = "linux")]
mod v0_5;
#[cfg(target_os = "linux")]
mod v0_6;
#[cfg(target_os = "linux")]
mod v0_7;
#[cfg(target_os = "linux")]
mod v0_8;

#[cfg(not(unix))]
skipped!("skipped: needs the signals, terminals or sockets of Unix": files, other_build, preview, state);
