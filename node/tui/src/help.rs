//! What `F1` shows. Its first page has what a new user needs.

use distchat_client::execute::slash::{COMMANDS, Slash};

/// The commands that come before the keys.
const FIRST_COMMANDS: [&str; 4] = ["/nick", "/join", "/msg", "/quit"];

const KEYS: &[(&str, &str)] = &[
    ("Enter", "send; Alt-Enter or Ctrl-J starts a new line"),
    ("Esc", "close this, deselect, leave a thread, go to the newest"),
    ("Tab", "complete a name, room, command, path or :emoji"),
    ("Up, Down", "go through what you typed before"),
    ("Ctrl-U, Ctrl-Z", "clear the line, undo"),
    ("PageUp, PageDown", "scroll; Ctrl-Home to the start, Ctrl-End to the newest"),
    ("Ctrl-Up, Ctrl-Down", "select a message to reply or react to"),
    ("Alt-Up, Alt-Down", "previous or next room; Alt-1 to Alt-9 by number"),
    ("Alt-A, Alt-E", "go to new messages; to those that arrived late"),
    ("Ctrl-K, Alt-I", "go to a room by its name; open the inbox"),
    ("Alt-T, Alt-U, Alt-P", "selected message: its thread, mark unread, its author"),
    ("Alt-M", "mute the open thread, or follow it"),
    ("Alt-L, Alt-O", "show plain lines to copy; show the links whole"),
    ("F2, F3", "show or hide the members; show past notices"),
    ("F4", "if you are alone, join the room that others are in"),
    ("Ctrl-D", "leave once somebody has your messages; Ctrl-C: now"),
    ("Ctrl-X, then a key", "the same as Alt and that key. If Alt types letters,"),
    ("", "set Option as Meta (Mac) or Meta Sends Escape (xterm)"),
    ("Ctrl-L", "redraw the screen"),
    ("○ ✓3/5 ✓", "who has received your message: nobody, 3 of 5, all"),
    ("→", "your direct message is delivered when they are back"),
];

fn row(what: &str, does: &str) -> String {
    format!("{what:20} {does}")
}

pub(super) fn lines() -> Vec<String> {
    let first = FIRST_COMMANDS.into_iter().filter_map(Slash::named);
    let others = COMMANDS.iter().filter(|slash| !FIRST_COMMANDS.contains(&slash.name()));
    let mut lines: Vec<String> = first.map(|slash| row(slash.usage, slash.help)).collect();
    lines.extend(KEYS.iter().map(|(key, does)| row(key, does)));
    lines.push(String::new());
    lines.extend(others.map(|slash| row(slash.usage, slash.help)));
    lines.push(String::new());
    lines.push("Anything else is a message; // at its start stands for a slash.".to_owned());
    lines.push("To select text with the mouse, hold Shift.".to_owned());
    lines
}
