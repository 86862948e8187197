//! The full-screen chat on a pseudo-terminal.

use std::time::{Duration, Instant};

use crate::{Key, Launch, PATIENCE, Screen, Signal, Terminal};

/// Wide enough for a path or a notice in one row.
pub const WIDE: (u16, u16) = (200, 30);
pub const COLUMNS: u16 = 80;
pub const ROWS: u16 = 24;
pub const SIZE: (u16, u16) = (COLUMNS, ROWS);

/// Selects an answer of the open question, which must have it.
#[track_caller]
pub fn answer(terminal: &Terminal, label: &str) {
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
pub fn cancel(terminal: &Terminal, text: &str) {
    terminal.wait("the question", |screen| screen.contains(text) && screen.contains("Esc cancels"));
    terminal.key(Key::Enter);
    wait_gone(terminal, "Esc cancels");
}

/// Waits until a text is in the transcript, and not only in the input.
pub fn wait_posted(terminal: &Terminal, text: &str) {
    terminal.wait("the line", |screen| transcript(screen).iter().any(|row| row.contains(text)));
}

/// Starts line mode for a person who types.
pub fn line_mode(launch: Launch) -> Terminal {
    let terminal = Terminal::start(launch.env("TERM", "dumb"), WIDE);
    terminal.wait_text("is open");
    terminal
}

/// Starts the chat on a terminal, and waits until it shows the first room and its messages.
pub fn sit(launch: Launch, size: (u16, u16)) -> Terminal {
    let terminal = Terminal::start(launch, size);
    terminal.wait("the first room", |screen| in_a_room(screen) && !screen.contains("…"));
    terminal
}

/// Returns whether a room is shown, and the node knows its state.
fn in_a_room(screen: &Screen) -> bool {
    let is_state_known = ["alone", "in sync", "relay connected"].iter().any(|state| bar(screen).contains(state));
    screen.row(0).len() > 1 && is_state_known
}

/// Returns the status bar, if the input takes one row.
pub fn bar(screen: &Screen) -> String {
    let (_, rows) = screen.size();
    screen.row(rows - 2)
}

/// Returns the text in the input, if it takes one row.
pub fn typed(screen: &Screen) -> String {
    let (_, rows) = screen.size();
    screen.row(rows - 1).trim_start_matches('›').trim().to_owned()
}

/// Returns the rows between the two bars.
pub fn transcript(screen: &Screen) -> Vec<String> {
    let rows = screen.rows();
    rows[1..rows.len() - 2].to_vec()
}

/// Types a line and presses Enter.
pub fn enter(terminal: &Terminal, line: &str) {
    terminal.type_text(line);
    terminal.key(Key::Enter);
}

/// Waits until the input contains exactly this line.
pub fn wait_typed(terminal: &Terminal, line: &str) -> Screen {
    terminal.wait(&format!("{line:?} being typed"), |screen| typed(screen) == line)
}

/// Waits until this room is shown.
pub fn wait_room(terminal: &Terminal, room: &str) -> Screen {
    terminal.wait(&format!("the room {room}"), |screen| screen.row(0).split_whitespace().next() == Some(room))
}

/// Waits until all of these texts are on the screen at once.
pub fn wait_texts(terminal: &Terminal, texts: &[&str]) -> Screen {
    terminal.wait(&format!("{texts:?} on the screen"), |screen| texts.iter().all(|text| screen.contains(text)))
}

/// Waits until this text is no longer on the screen.
pub fn wait_gone(terminal: &Terminal, text: &str) -> Screen {
    terminal.wait(&format!("{text:?} gone"), |screen| !screen.contains(text))
}

/// Waits until a peer is connected and both hold the same messages.
pub fn wait_company(terminal: &Terminal) -> Screen {
    terminal.wait("somebody else", |screen| bar(screen).contains("2 online · in sync"))
}

/// Waits for a text, and clicks it.
pub fn click(terminal: &Terminal, text: &str) {
    let (column, row) = terminal.wait_text(text).find(text).expect("it is on the screen");
    terminal.click(column, row);
}

/// Returns how often the bell has rung.
pub fn rings(terminal: &Terminal) -> usize {
    const BELL: u8 = 0x07;
    terminal.raw().iter().filter(|byte| **byte == BELL).count()
}

/// Waits until the bell has rung so often, and checks that it has not rung more.
pub fn wait_rings(terminal: &Terminal, count: usize) {
    let begun = Instant::now();
    while rings(terminal) < count && begun.elapsed() < PATIENCE {
        std::thread::sleep(Duration::from_millis(5));
    }
    assert_eq!(rings(terminal), count, "{}", terminal.screen());
}

/// Ends the chat with SIGTERM, whatever is in its input.
pub fn stop(terminal: &mut Terminal) {
    terminal.signal(Signal::TERM);
    assert_eq!(terminal.wait_exit(), Some(0), "{}", terminal.screen());
    terminal.assert_restored();
}

/// Gives a profile a history. When this returns, all of it is stored, and nobody else has it.
pub fn write_down(launch: Launch, lines: impl IntoIterator<Item = String>) {
    let input: String = lines.into_iter().map(|line| line + "\n").collect();
    let finished = launch.options(["--linger", "0"]).run(input.as_bytes());
    assert_eq!(finished.code, Some(0), "{:?}", finished.stderr);
}
