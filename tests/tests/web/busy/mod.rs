//! The page on a busy day.

mod panel;
mod words;
