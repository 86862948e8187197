//! The commands for webhooks, and their reports. [`crate::rpc::hooks`] serves the webhooks.

mod action;
pub mod left_behind;
mod report;

pub use self::action::HookAction;
pub use self::report::HookReport;
