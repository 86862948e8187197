//! What to suggest to a user who is alone: other rooms, or the doctor.
//!
//! Peers tell only the hashes of their rooms. So this guesses: common names, and names near the user's own.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use distchat_node::{Multiaddr, RoomId, RoomName, probe::Prober};

use crate::features::homes::{self, new_room};
use crate::features::private::via::mailbox;
use crate::rpc::{Client, Seen};

/// How often a user who is alone looks for other rooms.
pub const INTERVAL: Duration = Duration::from_secs(2);
const COMMON_NAMES: &str = "general lobby random chat main team office all everyone dev help support home family class school lan \
                      party games social test";
/// The characters that a typo may have left out or replaced.
const ALPHABET: &str = "abcdefghijklmnopqrstuvwxyz0123456789-_.#";
/// How many of the rooms that peers are in are looked at.
pub const MAX_SEEN_ROOMS: usize = 200;
const MAX_SUGGESTIONS: usize = 3;

/// How long a chat waits for its first peer before it says [`DOCTOR`].
const LONG_ALONE: Duration = Duration::from_secs(20);
pub const DOCTOR: &str = "nobody found yet; if others are here, run `distchat doctor`";

/// Notices that a chat has waited long for its first peer.
pub struct Solitude {
    /// `None` once the chat has had a peer, which shows that the network works.
    alone_since: Option<Instant>,
}

impl Solitude {
    pub fn begin() -> Self {
        Self { alone_since: Some(Instant::now()) }
    }

    fn has_had_peer(&self) -> bool {
        self.alone_since.is_none()
    }

    /// Whether it is time to suggest the doctor. Call it every few seconds. A node without a network expects nobody.
    pub fn is_long(&mut self, node: &Client) -> bool {
        let Some(since) = self.alone_since else { return false };
        if !node.peers().is_empty() {
            self.alone_since = None;
            return false;
        }
        let is_outward = |address: &Multiaddr| Prober::destination(address).is_some_and(|(ip, _)| !ip.is_loopback());
        since.elapsed() >= LONG_ALONE && node.listeners().iter().any(is_outward)
    }

    /// Waits until [`Self::is_long`], or returns `None` when a peer comes or a relay serves the node.
    pub async fn wait(mut self, node: Client) -> Option<&'static str> {
        while !self.is_long(&node) {
            if self.has_had_peer() {
                return None;
            }
            tokio::time::sleep(INTERVAL).await;
        }
        if mailbox::is_served(&node).await { None } else { Some(DOCTOR) }
    }
}

/// Suggests rooms to a user who is alone in `own`: those that peers are in and this node is not, with their numbers of
/// peers, the largest first. This is only a hint, so an error gives an empty list.
///
/// If peers are in `own` although the user is alone there, they have not let the user in. Then the only
/// suggestion is the [new room](new_room) that they may have opened instead.
pub async fn rooms(node: &Client, own: &RoomName) -> Vec<(RoomName, usize)> {
    if own.is_alias() {
        return Vec::new();
    }
    let seen = node.seen_rooms(MAX_SEEN_ROOMS).await.unwrap_or_default();
    let are_peers_in_own = seen.iter().any(|room| room.name.as_ref() == Some(own));
    let mut rooms = if are_peers_in_own {
        let new_rooms = new_room::names(node, own).await.unwrap_or_default();
        let mut rooms = recognised(node, seen, new_rooms.iter().cloned());
        rooms.retain(|(name, _)| new_rooms.contains(name));
        rooms
    } else {
        recognised(node, seen, guesses(own.as_str()))
    };
    rooms.truncate(MAX_SUGGESTIONS);
    rooms
}

/// Like [`rooms`], for a user who asks: all that can be named, whether or not the user is alone.
pub async fn all_rooms(node: &Client, own: Option<&RoomName>) -> Vec<(RoomName, usize)> {
    let seen = node.seen_rooms(MAX_SEEN_ROOMS).await.unwrap_or_default();
    let near = own.filter(|own| !own.is_alias()).map_or("", RoomName::as_str);
    recognised(node, seen, guesses(near))
}

/// Returns the seen rooms that are not open, if the node knows their names or they are among `names`.
fn recognised(node: &Client, seen: Vec<Seen>, names: impl Iterator<Item = RoomName>) -> Vec<(RoomName, usize)> {
    if seen.is_empty() {
        return Vec::new();
    }
    let guesses: BTreeMap<String, RoomName> = names.map(|name| (RoomId::of(&name).topic().short(), name)).collect();
    let mut rooms = Vec::new();
    for room in seen {
        let Some(name) = room.name.or_else(|| guesses.get(&room.topic).cloned()) else { continue };
        if node.room(&name).is_none() {
            rooms.push((name, room.peers));
        }
    }
    rooms.sort_by_key(|(_, peers)| std::cmp::Reverse(*peers));
    rooms
}

/// Returns a notice if the peers in a public room hold this node back. It checks twice, because entering takes a moment.
pub async fn kept_out(node: &Client, room: &RoomName) -> Option<String> {
    if !is_kept_out(node, room).await {
        return None;
    }
    tokio::time::sleep(INTERVAL).await;
    if !is_kept_out(node, room).await {
        return None;
    }
    let key = node.author().short();
    Some(format!(
        "others here are in a room called {room}, and you need their approval to join: ask one of them to type \
         `/admit {key}`"
    ))
}

/// Whether peers keep the user out of a public room.
async fn is_kept_out(node: &Client, room: &RoomName) -> bool {
    // After `forget --from`, a room is paused and offline, so it has no peers anyway.
    let is_alone =
        node.room_info(room).is_some_and(|info| info.state != distchat_node::RoomState::Paused && info.peers == 0);
    if !is_alone || room.is_alias() || node.peers().is_empty() {
        return false;
    }
    let Ok(seen_rooms) = node.seen_rooms(MAX_SEEN_ROOMS).await else { return false };
    let Some(seen) = seen_rooms.into_iter().find(|seen| seen.name.as_ref() == Some(room)) else { return false };
    // None of the peers in this room has met the user there. Any that this node does not hold back must be holding it back.
    homes::held_in(node, room).await.is_ok_and(|held| seen.peers > held.len())
}

/// Says where the others are, unless there is no such room.
pub fn describe(rooms: &[(RoomName, usize)]) -> Option<String> {
    let listed: Vec<String> = rooms.iter().map(|(name, peers)| format!("{name} ({peers})")).collect();
    (!listed.is_empty()).then(|| format!("others are in {}", listed.join(", ")))
}

/// Returns the common names, and those that differ from `own` by one character or by a swap of two.
fn guesses(own: &str) -> impl Iterator<Item = RoomName> {
    let mut names: Vec<String> =
        COMMON_NAMES.split(' ').flat_map(|name| [name.to_owned(), format!("#{name}")]).collect();
    for at in (0..=own.len()).filter(|at| own.is_char_boundary(*at)) {
        let (before, from_here) = own.split_at(at);
        let mut rest = from_here.chars();
        let here = rest.next();
        let after = rest.as_str();
        let omitted = format!("{before}{after}");
        names.push(omitted);
        for c in ALPHABET.chars() {
            let inserted = format!("{before}{c}{from_here}");
            let replaced = format!("{before}{c}{after}");
            names.extend([inserted, replaced]);
        }
        if let (Some(here), Some(next)) = (here, rest.next()) {
            let swapped = format!("{before}{next}{here}{}", rest.as_str());
            names.push(swapped);
        }
    }
    names.into_iter().filter_map(|name| RoomName::parse(&name).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_and_near_names_are_guessed() {
        let is_guessed = |own: &str, other: &str| guesses(own).any(|name| name.as_str() == other);
        for own in ["#whales", "whale", "whlaes", "whalez", "whhales"] {
            assert!(is_guessed(own, "whales"), "{own}");
        }
        assert!(is_guessed("lobby", "general") && is_guessed("会议", "#会议"));
        assert!(!is_guessed("lobby", "whales"));
    }
}
