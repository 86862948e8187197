//! Slips of an honest user: nothing reaches people that it was not meant for.

mod addressee;
mod erasing;
mod invitations;
mod page;
pub(crate) mod prompts;
mod requests;
mod sharing;
mod switching;

use std::{fs, path::PathBuf};

use distchat_tests::{Key, Launch, Machine, Terminal};

use crate::{
    private::{invitation_to, run},
    tui::{transcript, wait_gone},
};

/// Wide enough for a path or a notice in one row.
const WIDE: (u16, u16) = (200, 30);

/// Selects an answer of the open question, which must have it.
#[track_caller]
pub(crate) fn answer(terminal: &Terminal, label: &str) {
    let screen = terminal.wait("the question", |screen| screen.contains(label) && screen.contains("Esc cancels"));
    let (_, selected_row) = screen.find("› cancel").unwrap();
    let (_, wanted_row) = screen.find(label).unwrap();
    let steps = wanted_row - selected_row;
    for _ in 0..steps {
        terminal.key(Key::Down);
    }
    terminal.key(Key::Enter);
    wait_gone(terminal, "Esc cancels");
}

/// Waits for a question with this text, and presses Enter as if it were not there.
#[track_caller]
fn cancel(terminal: &Terminal, text: &str) {
    terminal.wait("the question", |screen| screen.contains(text) && screen.contains("Esc cancels"));
    terminal.key(Key::Enter);
    wait_gone(terminal, "Esc cancels");
}

/// Waits until a text is in the transcript, and not only in the input.
fn wait_posted(terminal: &Terminal, text: &str) {
    terminal.wait("the line", |screen| transcript(screen).iter().any(|row| row.contains(text)));
}

/// Starts line mode for a person who types.
fn line_mode(launch: Launch) -> Terminal {
    let terminal = Terminal::start(launch.env("TERM", "dumb"), WIDE);
    terminal.wait_text("is open");
    terminal
}

/// Returns the texts of a room's history.
#[track_caller]
fn texts(launch: &Launch, room: &str) -> Vec<String> {
    run(launch, &["history", room]).iter().map(|message| message["text"].as_str().unwrap().to_owned()).collect()
}

/// Makes `p/LABEL`, and returns its invitation.
fn private_room(launch: &Launch, label: &str) -> String {
    run(launch, &["private", label, "--linger", "0"]);
    invitation_to(launch, &format!("p/{label}"))
}

/// Writes a file of the user, and returns its path.
fn file(machine: &Machine, name: &str, content: &[u8]) -> PathBuf {
    let path = machine.directory().join("mine").join(name);
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, content).unwrap();
    path
}

fn contains(bytes: &[u8], part: &str) -> bool {
    bytes.windows(part.len()).any(|window| window == part.as_bytes())
}

/// Whether the chat's memory has a text in it.
fn is_remembered(launch: &Launch, text: &str) -> bool {
    contains(&fs::read(launch.profile_dir().join("chat.cbor")).unwrap_or_default(), text)
}
