//! Two hosts of a LAN run the real program, and one of them chats.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Error, Result};
use distchat_tests::{Lan, PATIENCE, is_message, skip};

use crate::machine::percentile;

const MESSAGES: usize = 500;
/// So each message finds both nodes idle.
const PAUSE: Duration = Duration::from_millis(10);

/// Measures the time from writing a line to one program until the other has printed it.
pub(crate) fn run() -> Result<()> {
    skip::namespaces_available().map_err(Error::msg)?;
    let lan = Lan::new(2);
    let [ann, bob] = [0, 1].map(|host| lan.host(host).chat("user").room("general").start());
    ann.wait_peers(1);
    let mut times = Vec::new();
    for number in 0..MESSAGES {
        sleep(PAUSE);
        let text = format!("message number {number}");
        let mark = bob.mark();
        let start = Instant::now();
        ann.say(&text);
        bob.wait_from(mark, &text, PATIENCE, |event| is_message(event, &text));
        times.push(start.elapsed());
    }
    println!("  p50 {:.2?}, p99 {:.2?}", percentile(&mut times, 50), percentile(&mut times, 99));
    Ok(())
}
