//! Tells users of which days messages may be missing, because the relay no longer had them.

use std::collections::BTreeSet;

use distchat_node::{Gap, RoomName};
use serde_json::{Value, json};

use crate::base::clock::{self, Clock};
use crate::rpc::{Client, Problem};

pub(crate) const REMEDY: &str = "they come when a member who has them is online with you";
/// How many rooms a notice names.
const MAX_NAMED: usize = 3;
/// From which age on a day is shown with its year.
const LONG_AGO_MS: u64 = 300 * 24 * 60 * 60 * 1000;

/// Returns the gaps of a room. A conversation has those of the rooms that carry the other person's envelopes.
pub async fn of(node: &Client, room: &RoomName) -> Result<Vec<Gap>, Problem> {
    let mut gaps = if room.is_alias() { node.gaps().await? } else { Vec::new() };
    if gaps.is_empty() || !room.is_conversation() || room.is_notes() {
        gaps.retain(|gap| gap.room == *room);
        return Ok(gaps);
    }
    let contacts = node.contacts().await?;
    let Some(contact) = contacts.iter().find(|contact| contact.room == *room) else { return Ok(Vec::new()) };
    gaps.retain(|gap| gap.affects_direct && gap.authors.contains(&contact.author));
    for gap in &mut gaps {
        gap.room = room.clone();
        gap.affects_direct = false;
    }
    Ok(gaps)
}

/// Waits until the node has ended those of a room's gaps that a catch-up has just filled.
pub(crate) async fn settle(node: &Client, room: &RoomName) -> Result<(), Problem> {
    if room.is_alias() {
        node.settle_gaps(room.clone()).await?;
    }
    Ok(())
}

/// Returns one sentence about all these gaps, if there are any.
pub fn notice(gaps: &[Gap]) -> Option<String> {
    if gaps.is_empty() {
        return None;
    }
    let rooms: BTreeSet<&str> = gaps.iter().map(|gap| gap.room.as_str()).collect();
    let named: Vec<&str> = rooms.iter().copied().take(MAX_NAMED).collect();
    let mut places = named.join(", ");
    if rooms.len() > MAX_NAMED {
        places += &format!(" and {} more", rooms.len() - MAX_NAMED);
    }
    let direct = if affect_direct(gaps) { ", as may direct messages and invitations to private rooms" } else { "" };
    Some(format!(
        "messages {} may be missing in {places}{direct}; the relay no longer has them, and {REMEDY}",
        days(gaps)
    ))
}

/// Like [`notice`], for one row beside the room.
pub(crate) fn summary(gaps: &[Gap]) -> String {
    let direct = if affect_direct(gaps) { ", direct ones too" } else { "" };
    format!("messages {} may be missing{direct}", days(gaps))
}

pub(super) fn to_json(gap: &Gap) -> Value {
    json!({"from": gap.from_ms.map(clock::rfc3339), "until": clock::rfc3339(gap.until_ms)})
}

fn affect_direct(gaps: &[Gap]) -> bool {
    gaps.iter().any(|gap| gap.affects_direct)
}

/// Names the days of some gaps, as in "from 3 May to 18 May". Gaps that overlap count as one.
pub(crate) fn days(gaps: &[Gap]) -> String {
    let mut sorted = gaps.to_vec();
    sorted.sort_by_key(|gap| gap.from_ms);
    let mut merged: Vec<Gap> = Vec::new();
    for gap in sorted {
        match merged.last_mut() {
            Some(last) if gap.from_ms <= Some(last.until_ms) => last.until_ms = last.until_ms.max(gap.until_ms),
            _ => merged.push(gap),
        }
    }
    let mut phrases: Vec<String> = merged.iter().map(days_of).collect();
    phrases.dedup();
    phrases.join(" and ")
}

fn days_of(gap: &Gap) -> String {
    let last = day(gap.until_ms);
    match gap.from_ms.map(day) {
        None => format!("up to {last}"),
        Some(first) if first == last => format!("of {last}"),
        Some(first) => format!("from {first} to {last}"),
    }
}

fn day(millis: u64) -> String {
    let is_long_ago = clock::now_millis().saturating_sub(millis) > LONG_AGO_MS;
    let format = if is_long_ago { "%-d %b %Y" } else { "%-d %b" };
    Clock::local().date(millis).strftime(format).to_string()
}
