//! The released interface.

mod shorthands;

pub use shorthands::Events;
