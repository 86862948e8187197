//! Scenes of the chat: events, keys and a history go in, a screen comes out.

mod folds;
mod habits;
mod questions;
mod scene;
mod scenes;
mod window;
