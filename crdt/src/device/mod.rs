//! One person with several devices: the code by which a new one gets the key, and the message that retires a key.

mod link;
mod retired;

pub use link::{LinkCode, Side};
pub use retired::{MAX_TIPS, Retired};
