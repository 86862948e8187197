//! Programs that follow a room and answer in it.

mod cursor;
mod guide;
mod handover;
mod ids;
mod impersonation;
mod latest;
mod prompts;
#[cfg(unix)]
mod records;
mod requests;
mod shown;
mod start;
mod webhooks;
