//! Turns reports into text or JSON, and prints them.

pub mod json;
pub mod printer;
pub mod text;
