//! What the tests of the full-screen chat have in common. Each module has one subject. All of them run the real program
//! on a terminal of its own, and wait for what a user would see.

mod commands;
mod experiment;
mod hostile;
mod inbox;
mod late;
mod leaving;
mod lists;
mod long;
mod memory;
mod names;
mod newcomer;
mod options;
mod rooms;
mod sizes;
mod status;
mod targets;
mod terminal;
mod threads;
mod typing;

use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use distchat_tests::{Chat, Key, Launch, PATIENCE, Screen, Signal, Terminal};

const COLUMNS: u16 = 80;
const ROWS: u16 = 24;
pub(crate) const SIZE: (u16, u16) = (COLUMNS, ROWS);

/// Starts the chat on a terminal, and waits until it shows the first room and its messages.
pub(crate) fn sit(launch: Launch, size: (u16, u16)) -> Terminal {
    let terminal = Terminal::start(launch, size);
    terminal.wait("the first room", |screen| in_a_room(screen) && !screen.contains("…"));
    terminal
}

/// Returns whether a room is shown, and the node knows its state.
fn in_a_room(screen: &Screen) -> bool {
    screen.row(0).len() > 1 && (bar(screen).contains("alone") || bar(screen).contains("in sync"))
}

/// Returns the top line of a public room, without the words that say so.
pub(crate) fn title(screen: &Screen) -> String {
    screen.row(0).trim_end_matches("open to this network").trim().to_owned()
}

/// Returns the status bar, if the input takes one row.
pub(crate) fn bar(screen: &Screen) -> String {
    let (_, rows) = screen.size();
    screen.row(rows - 2)
}

/// Returns the text in the input, if it takes one row.
pub(crate) fn typed(screen: &Screen) -> String {
    let (_, rows) = screen.size();
    screen.row(rows - 1).trim_start_matches('›').trim().to_owned()
}

/// Returns the rows between the two bars.
pub(crate) fn transcript(screen: &Screen) -> Vec<String> {
    let rows = screen.rows();
    rows[1..rows.len() - 2].to_vec()
}

/// Types a line and presses Enter.
pub(crate) fn enter(terminal: &Terminal, line: &str) {
    terminal.type_text(line);
    terminal.key(Key::Enter);
}

/// Waits until the input contains exactly this line.
pub(crate) fn wait_typed(terminal: &Terminal, line: &str) -> Screen {
    terminal.wait(&format!("{line:?} being typed"), |screen| typed(screen) == line)
}

/// Waits until this room is shown.
pub(crate) fn wait_room(terminal: &Terminal, room: &str) -> Screen {
    terminal.wait(&format!("the room {room}"), |screen| screen.row(0).split_whitespace().next() == Some(room))
}

/// Waits until all of these texts are on the screen at once.
pub(crate) fn wait_texts(terminal: &Terminal, texts: &[&str]) -> Screen {
    terminal.wait(&format!("{texts:?} on the screen"), |screen| texts.iter().all(|text| screen.contains(text)))
}

/// Waits until this text is no longer on the screen.
pub(crate) fn wait_gone(terminal: &Terminal, text: &str) -> Screen {
    terminal.wait(&format!("{text:?} gone"), |screen| !screen.contains(text))
}

/// Waits until a peer is connected and both hold the same messages.
pub(crate) fn wait_company(terminal: &Terminal) -> Screen {
    terminal.wait("somebody else", |screen| bar(screen).contains("2 online · in sync"))
}

/// Waits for a text, and clicks it.
pub(crate) fn click(terminal: &Terminal, text: &str) {
    let (column, row) = terminal.wait_text(text).find(text).expect("it is on the screen");
    terminal.click(column, row);
}

/// Returns how often the bell has rung.
pub(crate) fn rings(terminal: &Terminal) -> usize {
    const BELL: u8 = 0x07;
    terminal.raw().iter().filter(|byte| **byte == BELL).count()
}

/// Waits until the bell has rung so often, and checks that it has not rung more.
pub(crate) fn wait_rings(terminal: &Terminal, count: usize) {
    let begun = Instant::now();
    while rings(terminal) < count && begun.elapsed() < PATIENCE {
        std::thread::sleep(Duration::from_millis(5));
    }
    assert_eq!(rings(terminal), count, "{}", terminal.screen());
}

/// Ends the chat with SIGTERM, whatever is in its input.
pub(crate) fn stop(terminal: &mut Terminal) {
    terminal.signal(Signal::TERM);
    assert_eq!(terminal.wait_exit(), Some(0), "{}", terminal.screen());
    terminal.assert_restored();
}

/// Gives a profile a history. When this returns, all of it is stored, and nobody else has it.
pub(crate) fn write_down(launch: Launch, lines: impl IntoIterator<Item = String>) {
    let input: String = lines.into_iter().map(|line| line + "\n").collect();
    let finished = launch.options(["--linger", "0"]).run(input.as_bytes());
    assert_eq!(finished.code, Some(0), "{:?}", finished.stderr);
}

/// Lets the messages that were just written grow old enough to count as delayed.
pub(crate) fn let_messages_age() {
    std::thread::sleep(Duration::from_millis(2_100));
}

/// Says something. When this returns, the message is stored, and anything said elsewhere from then on is newer.
pub(crate) fn say_before_others(chat: &Chat, text: &str) {
    chat.say_and_wait(text);
    let millis = || SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later than 1970").as_millis();
    let said = millis();
    while millis() == said {
        // This takes less than a millisecond.
        std::thread::yield_now();
    }
}
