use std::time::Duration;

use distchat_crdt::{AuthorId, Keypair, RoomId, Signer, Zip215, sync::List};
use libp2p::{PeerId, identity};
use tokio::time::Instant;

use super::board::{Board, Report};
use crate::net::{
    encode_frame,
    presence::wire::{Activity, Frame, Guest, MAX_FRAME, MAX_SIGNS},
};

const ROOM: RoomId = RoomId([7; 32]);
const ANN: AuthorId = AuthorId([1; 32]);

fn peer(seed: u8) -> PeerId {
    identity::Keypair::ed25519_from_bytes([seed; 32]).unwrap().public().to_peer_id()
}

fn guest() -> Guest {
    Guest::sign(&Keypair::from_seed([1; 32]), &ROOM, &peer(2))
}

fn after(start: Instant, seconds: u64) -> Instant {
    start + Duration::from_secs(seconds)
}

/// Returns what is sent in one round with these peers, and to which.
fn sent(board: &mut Board, now: Instant, peers: &[u8]) -> Vec<(u8, Activity)> {
    let mut sent = Vec::new();
    for (to, signs) in board.step(now, peers.iter().map(|seed| peer(*seed)).collect()) {
        for seed in peers.iter().filter(|seed| to.contains(&peer(**seed))) {
            sent.extend(signs.iter().map(|(activity, _)| (*seed, *activity)));
        }
    }
    sent
}

#[test]
fn frame_is_encoded_as_the_protocol_says() {
    let frame: Frame = (ROOM.topic(), List::cut(vec![(Activity::Typing, None), (Activity::Online, Some(guest()))]));
    let hex: String = encode_frame(&frame).unwrap().iter().map(|byte| format!("{byte:02x}")).collect();
    let protocol = std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../PROTOCOL.md")).unwrap();
    assert!(protocol.split_whitespace().collect::<String>().contains(&hex), "{hex}");
    let longest: Frame = (ROOM.topic(), List::cut(vec![(Activity::Typing, Some(guest())); MAX_SIGNS]));
    assert!(encode_frame(&longest).unwrap().len() <= MAX_FRAME);
}

#[test]
fn guest_is_valid_only_from_its_host_in_its_room() {
    let verifier = Zip215::new([0; 32]);
    assert_eq!(guest().author(), Keypair::from_seed([1; 32]).author());
    assert!(guest().is_of(&verifier, &ROOM, &peer(2)));
    assert!(!guest().is_of(&verifier, &ROOM, &peer(3)) && !guest().is_of(&verifier, &RoomId([8; 32]), &peer(2)));
    let forged = guest().with_author(ANN);
    assert!(!forged.is_of(&verifier, &ROOM, &peer(2)));
}

#[test]
fn typing_is_sent_once_for_each_report_and_ends_by_itself() {
    let mut board = Board::default();
    let start = Instant::now();
    board.report(start, ANN, Report::Typing(false), || None);
    assert!(sent(&mut board, start, &[1]).is_empty() && board.is_empty());
    for second in [0, 3] {
        board.report(after(start, second), ANN, Report::Typing(true), || None);
        assert_eq!(sent(&mut board, after(start, second), &[1]), [(1, Activity::Typing)]);
        assert_eq!(sent(&mut board, after(start, second + 1), &[1]), []);
    }
    assert_eq!(sent(&mut board, after(start, 9), &[1]), [(1, Activity::Away)]);
    assert!(board.is_empty());
}

#[test]
fn guest_is_told_to_new_peers_and_repeated_until_its_front_end_is_silent() {
    let mut board = Board::default();
    let start = Instant::now();
    board.report(start, ANN, Report::Online(true), || Some(guest()));
    assert_eq!(sent(&mut board, start, &[1]), [(1, Activity::Online)]);
    assert_eq!(sent(&mut board, after(start, 1), &[1, 2]), [(2, Activity::Online)]);
    assert_eq!(sent(&mut board, after(start, 14), &[1, 2]), []);
    assert_eq!(sent(&mut board, after(start, 15), &[1, 2]), [(1, Activity::Online), (2, Activity::Online)]);
    assert_eq!(sent(&mut board, after(start, 30), &[1]), [(1, Activity::Away)]);
    assert!(board.is_empty());
}

#[test]
fn heard_signs_end_with_a_line_with_their_peer_and_by_themselves() {
    let mut board = Board::default();
    let start = Instant::now();
    let sign = (Activity::Typing, Some(guest()));
    let counts = |board: &Board, second| [Board::typing, Board::guests].map(|of| of(board, after(start, second)).len());
    board.hear(start, peer(1), ANN, &sign);
    assert_eq!([7, 8, 45].map(|second| counts(&board, second)), [[1, 1], [0, 1], [0, 0]]);
    board.end_typing(&ANN);
    assert_eq!(counts(&board, 0), [0, 1]);
    assert!(sent(&mut board, start, &[2]).is_empty() && board.is_empty());
}

#[test]
fn board_is_bounded() {
    let mut board = Board::default();
    let now = Instant::now();
    let host = peer(1);
    for number in 0..=MAX_SIGNS {
        let mut author = ANN;
        author.0[..8].copy_from_slice(&(number as u64).to_be_bytes());
        assert_eq!(board.hear(now, host, author, &(Activity::Typing, None)), number < MAX_SIGNS);
        assert_eq!(board.report(now, author, Report::Online(true), || None), number < MAX_SIGNS);
    }
    assert_eq!(board.heard(), MAX_SIGNS);
}
