//! What the user types and sees.

use std::{io, thread};

use tokio::sync::mpsc;

use crate::history::Message;

pub(crate) const HELP: &str = "type a message, /history, /crash or /quit";
const MAX_TEXT_BYTES: usize = 4_096;

pub(crate) enum Input {
    Text(String),
    ShowHistory,
    Crash,
}

/// Returns what the user types. The channel closes when the user quits.
pub(crate) fn read_inputs() -> mpsc::Receiver<Input> {
    let (sender, receiver) = mpsc::channel(1);
    // Reading blocks until the user presses Enter, so it needs a thread of its own.
    thread::spawn(move || {
        while let Some(input) = next_input() {
            let sent = sender.blocking_send(input);
            if sent.is_err() {
                break;
            }
        }
    });
    receiver
}

/// Reads lines until one is valid. Returns `None` at `/quit` and at the end of the input.
fn next_input() -> Option<Input> {
    loop {
        let line = next_line()?;
        match line.trim_end() {
            "" => {}
            "/quit" => return None,
            "/history" => return Some(Input::ShowHistory),
            "/crash" => return Some(Input::Crash),
            unknown if unknown.starts_with('/') => show_notice(&format!("there is no {unknown}; {HELP}")),
            text if text.len() > MAX_TEXT_BYTES => show_notice(&format!("not sent: over {MAX_TEXT_BYTES} bytes")),
            text => return Some(Input::Text(text.to_owned())),
        }
    }
}

fn next_line() -> Option<String> {
    for line in io::stdin().lines() {
        match line {
            Ok(line) => return Some(line),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => show_notice("not sent: the text is not UTF-8"),
            Err(error) => {
                show_notice(&format!("cannot read the input: {error}"));
                break;
            }
        }
    }
    None
}

pub(crate) fn show_message(message: &Message) {
    print_line(&format!("<{}> {}", message.author, message.text));
}

pub(crate) fn show_history(messages: &[Message]) {
    for message in messages {
        print_line(&format!("[clock {}] <{}> {}", message.id.clock, message.author, message.text));
    }
    show_notice(&format!("messages in the history: {}", messages.len()));
}

pub(crate) fn show_notice(notice: &str) {
    print_line(&format!("* {notice}"));
}

#[expect(clippy::print_stdout, reason = "this is the chat's screen")]
fn print_line(line: &str) {
    // A terminal would obey control characters in a peer's text.
    let harmless = line.replace(char::is_control, " ");
    println!("{harmless}");
}
