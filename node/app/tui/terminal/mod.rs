//! The terminal: keys and pastes come in, frames and notifications go out.

mod backend;
pub(super) mod gate;
pub(super) mod keyboard;
mod paste;
pub(crate) mod screen;
