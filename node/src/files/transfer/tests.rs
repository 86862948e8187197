use distchat_crdt::{Key, RoomId, Topic};
use tokio_util::sync::CancellationToken;

use super::*;
use crate::files::{
    copy::{CopyId, CopyRole, CopyState, Location},
    medium::Medium,
};

const SIZE: u64 = 3 * PART_BYTES + 5;

fn blob_of(bytes: &[u8]) -> Blob {
    let medium = Medium::Memory(Arc::new(bytes.to_vec().into()));
    Blob::hash(medium, SIZE, &CancellationToken::new()).unwrap()
}

fn sealed_part(blob: &Blob, secret: &FileSecret, number: u64) -> Part {
    let encoded = blob.encode(&part_range(SIZE, number)).unwrap();
    seal(secret, &encoded).unwrap()
}

#[test]
fn only_right_parts_are_kept_and_complete_what_a_peer_began() {
    let content: Vec<u8> = (0..SIZE).map(|at| (at % 251) as u8).collect();
    let blob = blob_of(&content);
    let secret = FileSecret::of(&RoomId([1; 32]), Key::MIN);
    let id = CopyId { topic: Topic([1; 32]), content: blob.content };
    let state = CopyState { role: CopyRole::Wanted, held: None, is_allocated: true, rank_ms: 0 };
    let copy = FileCopy::new(id, Location::Memory(Medium::Memory(Arc::default())), state);

    let other_secret = FileSecret::of(&RoomId([2; 32]), Key::MIN);
    let other_blob = blob_of(&vec![7; content.len()]);
    let wrong_parts = [
        sealed_part(&blob, &other_secret, 0),
        sealed_part(&other_blob, &secret, 0),
        sealed_part(&blob, &secret, 1),
        seal(&secret, &[]).unwrap(),
    ];
    for part in wrong_parts {
        assert_eq!(store(&copy, &part_range(SIZE, 0), &secret, &part), Err(FileError::WrongBytes));
    }
    assert_eq!(ranges::bytes(&copy.scan(&CancellationToken::new()).unwrap()), 0);

    let from_peer = BLOCK..2 * PART_BYTES;
    copy.store(&from_peer, &blob.encode(&from_peer).unwrap()).unwrap();
    let missing = missing_parts(SIZE, &copy.held());
    assert_eq!(missing, [0, 2, 3]);
    for number in missing.into_iter().rev() {
        store(&copy, &part_range(SIZE, number), &secret, &sealed_part(&blob, &secret, number)).unwrap();
    }
    assert_eq!(copy.read(&(0..SIZE), Blob::read), Ok(content));
}
