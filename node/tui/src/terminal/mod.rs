//! The terminal: keys and pastes come in, frames and notifications go out.

mod backend;
#[cfg(windows)]
mod console;
#[cfg(any(windows, test))]
mod console_keys;
#[cfg(unix)]
mod decoder;
pub mod gate;
pub(super) mod keyboard;
#[cfg(any(windows, test))]
mod paste;
pub mod screen;
