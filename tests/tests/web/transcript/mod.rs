//! The transcript and the thread panel: what they show, and where a reply goes.

mod fold;
mod look;
mod panel;
mod react;
mod targets;
mod words;
