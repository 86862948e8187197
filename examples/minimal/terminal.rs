//! What the user types and sees.

use std::{io, thread};

use tokio::sync::mpsc;

use crate::history::Message;

/// Returns the lines that the user types. The channel closes at the end of the input.
pub(crate) fn typed_lines() -> mpsc::Receiver<io::Result<String>> {
    let (sender, receiver) = mpsc::channel(1);
    // Reading blocks until the user presses Enter, so it needs a thread of its own.
    thread::spawn(move || {
        for line in io::stdin().lines() {
            let sent = sender.blocking_send(line);
            if sent.is_err() {
                break;
            }
        }
    });
    receiver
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
