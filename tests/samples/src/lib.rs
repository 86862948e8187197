//! Sample values of the library's types, for tests of the code that shows them.
#![allow(missing_docs, clippy::unwrap_used, reason = "only tests use this")]

use distchat_node::{
    AuthorId, Body, Fingerprint, FingerprintInfo, Key, Line, MessageId, PeerId, PeerInfo, RoomInfo, RoomName,
    RoomState, SyncState, Timestamp,
};
use serde_json::json;

/// Milliseconds since 1970 of the test's messages: 22:13:20 on 14 November 2023.
pub const NOON: u64 = 1_700_000_000_000;

pub fn room_name(name: &str) -> RoomName {
    RoomName::parse(name).unwrap()
}

pub fn author(n: u8) -> AuthorId {
    AuthorId([n; 32])
}

pub fn fingerprint(n: u8) -> Fingerprint {
    Fingerprint([n; 32])
}

/// A peer id: the multihash of an Ed25519 key of which each byte is `n`.
pub fn peer_id(n: u8) -> PeerId {
    let mut bytes = vec![0, 36, 8, 1, 18, 32];
    bytes.extend([n; 32]);
    PeerId::from_bytes(&bytes).unwrap()
}

/// The `n`th message of author 7.
pub fn line(n: u8, nick: &str, text: &str) -> Line {
    let key = Key { time: Timestamp::from_millis(NOON + u64::from(n)), id: MessageId([n; 32]) };
    line_at(key, author(7), nick, n.into(), text)
}

/// A `Line` is non-exhaustive, so only deserializing makes one outside of the library.
pub fn line_at(key: Key, author: AuthorId, nick: &str, seq: u64, text: &str) -> Line {
    let bot = text.strip_prefix("[bot] ").and_then(|rest| rest.split_once(": ")).map(|(name, _)| name);
    let fields = json!({"key": key, "author": author, "nick": nick, "seq": seq, "body": {"text": text}, "bot": bot});
    serde_json::from_value(fields).unwrap()
}

/// Returns a line after a change.
pub fn with(mut line: Line, change: impl FnOnce(&mut Line)) -> Line {
    change(&mut line);
    line
}

pub fn as_action(line: Line) -> Line {
    with(line, |line| line.body = Body::Action(line.body.text().to_owned()))
}

pub fn as_reply(to: Key, line: Line) -> Line {
    with(line, |line| line.quote = serde_json::from_value(json!({"key": to, "line": null})).unwrap())
}

pub fn fingerprint_info(messages: u64, n: u8, missing: u64) -> FingerprintInfo {
    FingerprintInfo { messages, fingerprint: fingerprint(n), missing }
}

pub fn peer_info(n: u8, by: Option<u8>, clock_offset_ms: Option<i64>) -> PeerInfo {
    let address = format!("/ip4/127.0.0.1/tcp/{n}").parse().unwrap();
    let rooms = vec![room_name("general")];
    PeerInfo { peer_id: peer_id(n), author: by.map(author), address, rooms, clock_offset_ms }
}

pub fn room_info(name: &str, state: RoomState) -> RoomInfo {
    RoomInfo {
        name: room_name(name),
        messages: 9,
        peers: 2,
        state,
        fingerprint: fingerprint(3),
        nick: None,
        sync: SyncState::InSync,
        missing: 0,
        horizon: Timestamp::from_millis(NOON + 120_000),
    }
}
