//! Successors: private rooms that continue another one.
//!
//! A successor's secret begins with two bytes of its predecessor's, and a third that counts the moves. So a member
//! recognises it by its printed invitation alone, without a network. The other 112 bits are random.

use super::{MAX_INVITED, PrivateName, SECRET_LEN, name_with};
use crate::{AuthorId, RoomName};

/// How many bytes of a successor's secret are random.
pub const SUCCESSOR_RANDOM_LEN: usize = SECRET_LEN - (MOVES_AT + 1);
/// Across how many moves two rooms are recognised. Unrelated rooms with one label then pass for related once in a million.
const MAX_MOVES: u8 = 8;
/// The position of the byte of a secret that counts the moves. The bytes before it are inherited.
const MOVES_AT: usize = 2;

/// Returns the name of a successor, or `None` if the room is not private.
pub fn successor(room: &RoomName, random: &[u8; SUCCESSOR_RANDOM_LEN]) -> Option<RoomName> {
    successor_as(room, &RoomName::parse(super::label(room)?).ok()?, random)
}

/// Like [`successor`], with a label of its own. It inherits the lifetime.
pub fn successor_as(room: &RoomName, label: &RoomName, random: &[u8; SUCCESSOR_RANDOM_LEN]) -> Option<RoomName> {
    let PrivateName { lifetime, mut secret, .. } = movable(room)?;
    let [_, _, moves, rest @ ..] = &mut secret;
    *moves = moves.wrapping_add(1);
    *rest = *random;
    name_with(label, lifetime, &secret)
}

/// Returns how many moves lead from one room to another: less than 0 if `to` is the older one, 0 for rival successors,
/// and `None` if the names show no relation.
pub fn moves_between(from: &RoomName, to: &RoomName) -> Option<i8> {
    let from = movable(from)?;
    let to = movable(to)?;
    let moves = moves_by_secret(&from, &to)?;
    let is_related = from.label == to.label && moves.unsigned_abs() <= MAX_MOVES;
    is_related.then_some(moves)
}

/// Whether a room may be the next successor of another, under any label. Unrelated rooms pass once in 16 million.
pub fn may_follow(from: &RoomName, to: &RoomName) -> bool {
    let Some(from) = movable(from) else { return false };
    let Some(to) = movable(to) else { return false };
    moves_by_secret(&from, &to) == Some(1)
}

/// Parses the name of a private room that can have a successor. The room of a team cannot.
fn movable(room: &RoomName) -> Option<PrivateName<'_>> {
    if room.team_id().is_some() { None } else { PrivateName::of(room) }
}

fn moves_by_secret(from: &PrivateName<'_>, to: &PrivateName<'_>) -> Option<i8> {
    let is_related = from.lifetime == to.lifetime && from.secret[..MOVES_AT] == to.secret[..MOVES_AT];
    if !is_related {
        return None;
    }
    Some(to.secret[MOVES_AT].wrapping_sub(from.secret[MOVES_AT]).cast_signed())
}

/// The body of a message that says that its author has moved on to a successor. It has no secret.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Moved {
    /// The successor's [mark](super::Invitation::mark).
    pub successor: [u8; 32],
    /// The members who are not invited.
    pub left_out: Vec<AuthorId>,
}

impl Moved {
    /// Encodes the body, with at most [`MAX_INVITED`] of those who are left out.
    pub fn body(&self) -> Vec<u8> {
        let left_out = self.left_out.iter().take(MAX_INVITED).flat_map(|author| author.0);
        self.successor.into_iter().chain(left_out).collect()
    }

    /// Decodes a body. Returns `None` if it is malformed.
    pub fn read(body: &[u8]) -> Option<Self> {
        let ([successor, left_out @ ..], []) = body.as_chunks::<32>() else { return None };
        Some(Self { successor: *successor, left_out: left_out.iter().copied().map(AuthorId).collect() })
    }
}

#[cfg(test)]
mod tests {
    use super::{super::name, *};

    #[test]
    fn successors_are_recognised_in_both_directions() {
        let room = |label: &str, byte| name(&label.parse().unwrap(), &[byte; SECRET_LEN]).unwrap();
        let next = |room: &RoomName, byte| successor(room, &[byte; SUCCESSOR_RANDOM_LEN]).unwrap();
        let first = room("team", 255);
        let second = next(&first, 1);
        let rival = next(&first, 2);
        let third = next(&second, 3);
        assert_eq!([&second, &third].map(|to| moves_between(&first, to)), [Some(1), Some(2)]);
        assert_eq!([&first, &rival].map(|to| moves_between(&second, to)), [Some(-1), Some(0)]);
        assert_eq!([room("team", 7), room("other", 255)].map(|to| moves_between(&first, &to)), [None, None]);
        assert_eq!(successor(&"general".parse().unwrap(), &[0; SUCCESSOR_RANDOM_LEN]), None);
    }

    #[test]
    fn moved_body_has_whole_keys() {
        let moved = Moved { successor: [1; 32], left_out: vec![AuthorId([2; 32])] };
        assert_eq!(moved.body(), [[1; 32], [2; 32]].concat());
        assert_eq!(Moved::read(&moved.body()), Some(moved));
        assert_eq!([Moved::read(&[]), Moved::read(&[1; 33])], [None, None]);
    }
}
