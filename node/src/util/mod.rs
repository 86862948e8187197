//! Small tools that know nothing of chat.

pub(crate) mod backoff;
pub mod durable;
pub(crate) mod poller;
pub(crate) mod private;
pub mod restart;
pub(crate) mod saved;
pub(crate) mod sorted_map;
pub(crate) mod time;
pub(crate) mod token_bucket;
