//! Turns reports into text or JSON, and prints them.

mod json;
pub mod printer;
pub mod text;
