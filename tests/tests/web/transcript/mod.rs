//! The page on a busy day.

mod fold;
mod link;
mod look;
mod panel;
mod react;
mod targets;
mod words;
