//! Parts that need no node: words, text, units, and the operating system.

pub mod address;
pub(crate) mod base64;
pub mod clock;
pub mod destination;
pub mod emoji;
pub mod encoding;
pub mod enumeration;
pub mod escape;
pub mod hints;
pub mod http;
pub mod markup;
pub mod memory;
pub mod names;
pub mod notice;
pub mod plural;
pub mod room_kind;
pub mod start_options;
pub mod stdio;
pub mod system;
pub mod units;
