//! A node among many hosts in many rooms: how often it wakes, and what it writes for a line.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::Result;
use distchat_tests::{Chat, gauge};

use super::median;
use crate::{
    idle::WakeUps,
    machine,
    private::teams::{Group, ROOMS},
};

/// For this long after a room's members have changed, gossipsub's back-off timers still wake the node.
const SETTLE: Duration = Duration::from_secs(100);
/// As long as discovery and pings take to repeat themselves.
const IDLE: Duration = Duration::from_secs(90);
/// Some writes come only after several lines. To include them, a sample is the mean of a round of lines.
const ROUNDS: usize = 5;
const LINES: u64 = 6;
/// The pause between lines, which is so long that no two share a commit.
const PAUSE: Duration = Duration::from_millis(1200);

/// What a process has used since its start.
struct ProcessUsage {
    wake_ups: WakeUps,
    cpu: Duration,
}

pub(super) fn idle(groups: &[(&str, Group)], formed: Instant) -> Result<()> {
    println!("  idle in {ROOMS} rooms for {IDLE:?}, median of the hosts");
    let sample =
        || of_all(groups, |chat| Ok(ProcessUsage { wake_ups: WakeUps::of(chat.pid())?, cpu: gauge::cpu(chat.pid()) }));
    sleep(SETTLE.saturating_sub(formed.elapsed()));
    let before = sample()?;
    sleep(IDLE);
    for (((kind, _), before), after) in groups.iter().zip(before).zip(sample()?) {
        let hosts = || before.iter().zip(&after);
        println!(
            "    {kind}, {} hosts: {:.1} wake-ups a second; {} ms of CPU in all",
            after.len(),
            median(hosts().map(|(before, after)| after.wake_ups.since(&before.wake_ups))) as f64 / IDLE.as_secs_f64(),
            median(hosts().map(|(before, after)| after.cpu.saturating_sub(before.cpu))).as_millis(),
        );
    }
    Ok(())
}

pub(super) fn disk(groups: &[(&str, Group)]) -> Result<()> {
    println!("  written to disk for a short line, median of {ROUNDS} rounds of {LINES} lines, {PAUSE:?} apart");
    sleep(4 * PAUSE);
    let mut samples = vec![of_all(groups, written)?];
    for round in 0..ROUNDS {
        for line in 0..LINES {
            let text = format!("short line {line} of round {round}");
            for (_, group) in groups {
                group.chats[0].say(&text);
                for chat in &group.chats {
                    chat.wait_text(&text);
                }
            }
            sleep(PAUSE);
        }
        samples.push(of_all(groups, written)?);
    }
    for (group_index, (kind, group)) in groups.iter().enumerate() {
        for (role, hosts) in [("sender", 0..1), ("receiver", 1..group.chats.len())] {
            let mut bytes: Vec<u64> = Vec::new();
            for (before, after) in samples.iter().zip(&samples[1..]) {
                bytes.extend(hosts.clone().map(|host| (after[group_index][host] - before[group_index][host]) / LINES));
            }
            let mean = bytes.iter().sum::<u64>() as f64 / bytes.len() as f64;
            println!("    {kind}, {role}: {:.1} KB (mean {:.1} KB)", median(bytes) as f64 / 1e3, mean / 1e3);
        }
    }
    Ok(())
}

/// Returns a value for each host of each group.
fn of_all<T>(groups: &[(&str, Group)], value: impl Fn(&Chat) -> Result<T>) -> Result<Vec<Vec<T>>> {
    groups.iter().map(|(_, group)| group.chats.iter().map(&value).collect()).collect()
}

fn written(chat: &Chat) -> Result<u64> {
    machine::written_by(chat.pid())
}
