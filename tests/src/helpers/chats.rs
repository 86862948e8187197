//! Running chats, and talk between them.

use std::{
    net::SocketAddr,
    sync::{Mutex, MutexGuard, PoisonError},
    thread,
    time::{Duration, Instant},
};

use crate::{Chat, Machine};

/// Returns a lock for tests that keep the whole computer busy, so that only one of them runs at a time.
pub fn heavy() -> MutexGuard<'static, ()> {
    static HEAVY: Mutex<()> = Mutex::new(());
    // A heavy test that has failed is over, too, so a poisoned lock is fine.
    HEAVY.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Starts two chats on one machine, in these rooms, and waits until they are connected.
pub fn pair(machine: &Machine, rooms: &[&str]) -> (Chat, Chat) {
    let start = |name| rooms.iter().fold(machine.chat(name), |launch, room| launch.room(room)).start();
    let ann = start("ann");
    let bob = start("bob");
    ann.wait_peers(1);
    bob.wait_peers(1);
    (ann, bob)
}

/// Types the lines one by one, spread evenly over the time `over`. How fast people type is part of what is tested.
pub fn post(chat: &Chat, lines: &[&str], over: Duration) {
    let start = Instant::now();
    for (number, line) in lines.iter().enumerate() {
        let due = start + over.mul_f64(number as f64 / lines.len() as f64);
        thread::sleep(due.saturating_duration_since(Instant::now()));
        chat.say(line);
    }
}

/// Returns the texts of the messages, in order.
pub fn texts(history: &[crate::Message]) -> Vec<&str> {
    history.iter().map(|message| message.text.as_str()).collect()
}

/// Checks that what each of two chats says reaches the other.
pub fn talk(one: &Chat, other: &Chat, about: &str) {
    for (from, to, text) in [(one, other, format!("{about}?")), (other, one, format!("{about}!"))] {
        let sent = from.say_and_wait(&text);
        let received = to.wait_text(&text);
        // Only the ids are compared, because the author's nick may arrive after the message.
        assert_eq!(sent.id, received.id);
    }
}

/// Returns where a node listens for TCP: on another interface if it has one, as on a LAN, otherwise on the loopback
/// interface.
pub fn tcp_address(chat: &Chat) -> SocketAddr {
    let listen = chat.ready("listen");
    let addresses = listen.as_array().unwrap().iter().filter_map(|address| address.as_str());
    let mut found: Vec<SocketAddr> = addresses.filter_map(parse_tcp).collect();
    found.sort_by_key(|address| address.ip().is_loopback());
    *found.first().expect("it listens for TCP")
}

/// Reads a multiaddress such as `/ip4/127.0.0.1/tcp/7650`.
fn parse_tcp(address: &str) -> Option<SocketAddr> {
    let parts: Vec<&str> = address.split('/').collect();
    let [_, _, ip, "tcp", port, ..] = parts[..] else { return None };
    format!("{ip}:{port}").parse().ok()
}
