//! The page on a busy day.

mod fold;
mod panel;
mod react;
mod words;
