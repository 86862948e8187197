//! The full-screen chat. These tests run the real program on a terminal of its own, and wait for what a user would see.

mod commands;
mod experiment;
mod hostile;
mod inbox;
mod late;
mod leaving;
mod lists;
mod long;
mod memory;
mod missed;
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

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use distchat_tests::{Chat, Screen};

/// Returns the top line of a public room, without the words that say so.
fn title(screen: &Screen) -> String {
    screen.row(0).trim_end_matches("open to this network").trim().to_owned()
}

/// Lets the messages that were just written grow old enough to count as delayed.
fn let_messages_age() {
    std::thread::sleep(Duration::from_millis(2_100));
}

/// Says something. When this returns, the message is stored, and anything said elsewhere from then on is newer.
fn say_before_others(chat: &Chat, text: &str) {
    chat.say_and_wait(text);
    let millis = || SystemTime::now().duration_since(UNIX_EPOCH).expect("it is later than 1970").as_millis();
    let said = millis();
    while millis() == said {
        // This takes less than a millisecond.
        std::thread::yield_now();
    }
}
