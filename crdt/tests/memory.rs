//! What a room keeps in memory. The test measures its process, so it must be the only one in this program.

#![cfg(target_os = "linux")]
#![allow(missing_docs, clippy::print_stdout, clippy::unwrap_used)]

use std::sync::Arc;

use distchat_crdt::{
    AuthorId, Draft, Key, Message, MessageId, Room, RoomId, RoomName, Signature, Signer, Timestamp, Verifier, kind,
};

const AUTHOR: AuthorId = AuthorId([1; 32]);
const START_MS: u64 = 1_700_000_000_000;

/// Signs for free, and accepts every signature.
struct NoCryptography;

impl Signer for NoCryptography {
    fn author(&self) -> AuthorId {
        AUTHOR
    }

    fn sign(&self, _: &[u8]) -> Signature {
        Signature([1; 64])
    }
}

impl Verifier for NoCryptography {
    fn verify(&self, _: &AuthorId, _: &[u8], _: &Signature) -> bool {
        true
    }
}

fn resident_bytes() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    let kib: u64 = line.trim().trim_end_matches(" kB").parse().unwrap();
    1024 * kib
}

/// Returns a message whose predecessor was never written.
fn ref_to_nothing(room: RoomId, number: u64) -> Message {
    let start = Timestamp::from_millis(START_MS);
    let scattered = number.wrapping_mul(0x9e37_79b9_7f4a_7c15);
    let mut made_up = [0; 32];
    made_up[..8].copy_from_slice(&scattered.to_be_bytes());
    let draft = Draft {
        room,
        seq: 2 * number + 1,
        time: Timestamp(start.0 + 1 + number),
        prev: Some(Key { time: start, id: MessageId(made_up) }),
        seen: Vec::new(),
        kind: kind::TEXT,
        body: Vec::new(),
    };
    draft.sign(&NoCryptography).unwrap()
}

/// An author must sign a message for each reference to a message that does not exist. Everything remembered about the
/// two (a key, a head, a claim and a range) takes little more memory than the signed message itself.
#[test]
#[ignore = "slow"]
fn a_million_refs_to_nothing_take_about_the_memory_of_their_messages() {
    const COUNT: u64 = 1_000_000;
    const BATCH: u64 = 1000;
    let id = RoomId::of(&RoomName::parse("general").unwrap());
    let mut room = Room::new(id, AUTHOR, Arc::new(NoCryptography));
    let before = resident_bytes();
    let mut bytes = 0;
    for first in (0..COUNT).step_by(BATCH as usize) {
        let messages: Vec<Message> = (first..first + BATCH).map(|number| ref_to_nothing(id, number)).collect();
        bytes += messages.iter().map(|message| message.bytes().len() as u64).sum::<u64>();
        room.merge(messages);
    }
    let taken = resident_bytes() - before;
    println!("{} bytes each, of messages of {}", taken / COUNT, bytes / COUNT);
    assert_eq!(room.missing(), COUNT);
    assert_eq!(room.missing_by(&AUTHOR), COUNT);
    assert!(taken < 3 * bytes / 2, "{taken} bytes for {bytes}");
}
