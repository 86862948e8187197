//! What the HTTP servers of the page, the webhooks and the metrics share.

pub mod credential;
pub mod listener;
