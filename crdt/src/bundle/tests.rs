//! Reads bundles that were cut, changed, shuffled or made up.

use proptest::prelude::*;

use super::{writer::frame, *};
use crate::{Draft, Keypair, RoomId, RoomName, Timestamp};

// Trying every position of a file would take too long, so the tests advance by these many bytes.
const CUT_STRIDE: usize = 97;
const DAMAGE_STRIDE: usize = 211;

fn room(name: &str) -> RoomName {
    RoomName::parse(name).unwrap()
}

/// Creates this many messages of a room, each with a body of this length.
fn messages(name: &str, count: u64, body: usize) -> Vec<Vec<u8>> {
    let message = |n| {
        let draft = Draft {
            room: RoomId::of(&room(name)),
            seq: 0,
            time: Timestamp(n + 1),
            prev: None,
            seen: Vec::new(),
            kind: 0,
            body: vec![n as u8; body],
        };
        draft.sign(&Keypair::from_seed([7; 32])).unwrap().bytes().to_vec()
    };
    (0..count).map(message).collect()
}

fn bundle(name: &str, messages: &[Vec<u8>]) -> Vec<u8> {
    let mut writer = Writer::new(Vec::new(), room(name));
    for message in messages {
        writer.push(message).unwrap();
    }
    writer.finish().unwrap()
}

/// Returns all messages with their rooms, in the order in which they were read, and the tally.
fn read(mut file: &[u8]) -> (Vec<(RoomName, Vec<u8>)>, Tally) {
    let mut reader = Reader::new(&mut file);
    let mut all = Vec::new();
    while let Some(part) = reader.next_part().unwrap() {
        if let Part::Messages { room, messages } = part {
            all.extend(messages.into_iter().map(|message| (room.clone(), message)));
        }
    }
    assert_eq!(reader.tally().messages, all.len() as u64);
    (all, *reader.tally())
}

fn of(name: &str, messages: &[Vec<u8>]) -> Vec<(RoomName, Vec<u8>)> {
    messages.iter().map(|message| (room(name), message.clone())).collect()
}

/// Returns the offsets of all frames, and of the end.
fn frames(file: &[u8]) -> Vec<usize> {
    let mut at = vec![0];
    while let Some(header) = file.get(at[at.len() - 1]..).and_then(Header::parse) {
        at.push(at[at.len() - 1] + header.frame_len());
    }
    at
}

#[test]
fn bundle_round_trips() {
    for count in [0, 1, 3, 40] {
        let written = messages("general", count, 9_000);
        let file = bundle("general", &written);
        let (read, tally) = read(&file);
        assert_eq!(read, of("general", &written));
        assert!(tally.is_whole(), "{tally:?}");
        assert_eq!(tally.stated, Some(count));
    }
    // Two bundles in one file, one of them with the longest possible room name.
    let long = "\u{10400}".repeat(64).to_lowercase();
    let one = messages("general", 3, 5);
    let two = messages(&long, 4, 5);
    let (read, tally) = read(&[bundle("general", &one), bundle(&long, &two)].concat());
    assert_eq!(read, [of("general", &one), of(&long, &two)].concat());
    assert!(tally.is_whole());
}

#[test]
fn writer_refuses_invalid_messages() {
    let mut writer = Writer::new(Vec::new(), room("general"));
    assert_eq!(writer.push(&vec![0; crate::MAX_MESSAGE + 1]).unwrap_err().kind(), std::io::ErrorKind::InvalidInput);
    assert_eq!(writer.messages(), 0);
}

#[test]
fn partial_bundle_yields_its_whole_frames() {
    let written = messages("general", 20, 9_000);
    let file = bundle("general", &written);
    let begins = frames(&file);
    assert!(begins.len() > 3, "several frames");
    let mut most_read = 0;
    for at in
        (0..file.len()).step_by(CUT_STRIDE).chain(begins.iter().flat_map(|at| [at.saturating_sub(1), *at, at + 1]))
    {
        let at = at.min(file.len());
        let (read, tally) = read(&file[..at]);
        assert_eq!(read, of("general", &written[..read.len()]), "cut at {at}");
        assert_eq!(tally.is_whole(), at == file.len());
        most_read = most_read.max(read.len());
    }
    assert_eq!(most_read, 20);
    // The rest of the file, from the middle of a frame.
    for at in begins[1] + 1..begins[1] + 40 {
        let (read, _) = read(&file[at..]);
        assert_eq!(read[read.len() - 6..], of("general", &written[14..]), "begun at {at}");
    }
    let shuffled: Vec<u8> = begins.windows(2).rev().flat_map(|ends| file[ends[0]..ends[1]].to_vec()).collect();
    let (mut read, tally) = read(&shuffled);
    read.sort();
    let mut expect = of("general", &written);
    expect.sort();
    assert_eq!(read, expect);
    assert!(tally.is_whole(), "the order is of no consequence");
}

#[test]
fn a_flipped_bit_costs_one_message_at_most() {
    let written = messages("general", 12, 9_000);
    let file = bundle("general", &written);
    let begins = frames(&file);
    let near = begins.iter().flat_map(|at| *at..at + 64);
    for at in near.chain((0..file.len()).step_by(DAMAGE_STRIDE)).filter(|at| *at < file.len()) {
        for bit in [0, 3, 7] {
            let mut damaged = file.clone();
            damaged[at] ^= 1 << bit;
            let (read, tally) = read(&damaged);
            let here: Vec<_> = of("general", &written).into_iter().filter(|message| read.contains(message)).collect();
            assert!(here.len() >= 11, "byte {at} bit {bit}: {} {tally:?}", here.len());
            assert!(!tally.is_whole(), "byte {at} bit {bit}");
            assert!(read.len() <= 12 + 1, "byte {at} bit {bit}: no more than there were");
        }
    }
}

#[test]
fn flipped_bit_costs_one_message_at_most_with_several_rooms() {
    let rooms = ["general", "whales", "bees"];
    let written = rooms.map(|room| messages(room, 3, 500));
    let file = rooms.iter().zip(&written).flat_map(|(room, written)| bundle(room, written)).collect::<Vec<u8>>();
    let expect: Vec<_> = rooms.iter().zip(&written).flat_map(|(room, written)| of(room, written)).collect();
    for at in frames(&file).iter().flat_map(|at| *at..at + 64).filter(|at| *at < file.len()) {
        for bit in 0..8 {
            let mut damaged = file.clone();
            damaged[at] ^= 1 << bit;
            let (read, tally) = read(&damaged);
            let here = expect.iter().filter(|message| read.contains(message)).count();
            assert!(here >= 8, "byte {at} bit {bit}: {here} {tally:?}");
        }
    }
}

#[test]
fn bytes_that_were_lost_do_not_cost_the_next_frame() {
    let written = messages("general", 20, 9_000);
    let file = bundle("general", &written);
    let begins = frames(&file);
    for (at, gone) in [(begins[1] + 100, 1), (begins[1] + 12_000, 5_000), (begins[1] + 9, 3)] {
        let mut damaged = file.clone();
        damaged.drain(at..at + gone);
        let (read, tally) = read(&damaged);
        assert!(read.len() >= 20 - 3, "{gone} bytes at {at}: {} read", read.len());
        assert!(!tally.is_whole());
    }
    let (read, tally) = read(&[b"something in front", &file[..], b"and behind"].concat());
    assert_eq!((read.len(), tally.lost, tally.damaged), (20, 28, 0));
}

#[test]
fn other_frames_are_passed_over() {
    let written = messages("general", 2, 5);
    let mut newer = frame(kind::MESSAGES, &room("general"), b"something else");
    newer[8] = 2;
    let end = newer.len() - CHECKSUM_LEN;
    let sum = checksum(&newer[..end]);
    newer[end..].copy_from_slice(&sum);
    let later = frame(77, &room("general"), b"a kind of later");
    let (read, tally) = read(&[later, newer, bundle("general", &written)].concat());
    assert_eq!(read, of("general", &written));
    assert_eq!((tally.newer, tally.damaged, tally.lost, tally.intact), (1, 0, 0, 3));
}

#[test]
fn crafted_bundle_costs_linear_time() {
    // Every few bytes, another frame of the maximum length begins.
    let mut header = frame(kind::MESSAGES, &room("x"), &[0; MAX_BUNDLE_CONTENT]);
    header.truncate(HEADER_LEN + 1);
    let file = header.repeat(4 << 20 >> 4);
    let mut reader = Reader::new(&file[..]);
    while reader.next_part().unwrap().is_some() {}
    assert!(reader.checksummed_bytes <= 18 * file.len() as u64, "{} bytes checked", reader.checksummed_bytes);
    assert_eq!(reader.processed_bytes, file.len() as u64);
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

    #[test]
    fn no_bytes_cause_a_panic(
        pieces in prop::collection::vec((any::<prop::sample::Index>(), 0..3000_usize, any::<Vec<u8>>()), 0..12),
    ) {
        let file = bundle("general", &messages("general", 4, 600));
        let made: Vec<u8> = pieces.iter().flat_map(|(at, len, junk)| {
            let at = at.index(file.len());
            [&file[at..(at + len).min(file.len())], junk].concat()
        }).collect();
        let (read, tally) = read(&made);
        prop_assert!(tally.lost <= made.len() as u64);
        let bytes: usize = read.iter().map(|(_, message)| message.len()).sum();
        prop_assert!(bytes <= made.len());
    }
}
