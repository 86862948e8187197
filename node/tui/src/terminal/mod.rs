//! The terminal: keys and pastes come in, frames and notifications go out.

mod backend;
#[cfg(unix)]
mod decoder;
pub mod gate;
pub(super) mod keyboard;
#[cfg(any(windows, test))]
mod paste;
pub mod screen;
