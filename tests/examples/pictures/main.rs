//! Draws the pictures of the README. They show a short scene, played on real terminals with real nodes.
//!
//! `cargo run --example pictures` writes them to `docs/pictures/`, or to the directory that is named. Everything
//! happens on the loopback interface and in a temporary directory. Each chat has a clock of its own (Debian: faketime),
//! so that a scene of half an hour takes a few seconds. Keys are new each time, and with them some colours and digits.

#![allow(clippy::print_stdout, reason = "it says what it writes")]

#[cfg(unix)]
mod scene;

fn main() -> std::io::Result<()> {
    #[cfg(unix)]
    return scene::draw();
    #[cfg(not(unix))]
    Err(std::io::Error::other("drawing the pictures needs the pseudo-terminals of Unix"))
}
