//! The transcript and the thread panel: what they show, and where a reply goes.

mod fold;
mod look;
mod panel;
mod paste;
mod react;
mod sending;
mod targets;
mod words;
