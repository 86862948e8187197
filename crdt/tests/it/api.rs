//! Edge cases of small public functions that no larger test reaches.

use std::{io::ErrorKind, sync::Arc, time::Duration};

use ciborium::Value;
use distchat_crdt::{
    AuthorId, AuthorLog, CborError, DecodeError, Fingerprint, Key, Keypair, MAX_BODY, MAX_MESSAGE, Message, MessageId,
    Room, RoomId, RoomName, RoomNameError, Signer, Snapshot, Timestamp, Zip215,
    bundle::{Tally, Writer},
    clock::{Clocks, Now},
    index::{Index, Prefix},
    kind,
    sync::{
        Blob, Enter, Fetch, Hello, Input, List, MAX_HELLO_ROOMS, MAX_PAGE, Output, Peer, Proof, Replica, ReplicaConfig,
        Request, RoomHello, SyncState, Verdict, Wanted, proof, sign_peer,
    },
};

const ROOM: RoomId = RoomId([7; 32]);

fn ana() -> Keypair {
    Keypair::from_seed([1; 32])
}

fn bob() -> Keypair {
    Keypair::from_seed([2; 32])
}

fn key(time: u64) -> Key {
    Key { time: Timestamp(time), id: MessageId([0; 32]) }
}

fn room() -> Room {
    Room::new(ROOM, ana().author(), Arc::new(Zip215::new([9; 32])))
}

fn text(text: &str) -> (u32, Vec<u8>) {
    (kind::TEXT, text.into())
}

/// Ana's replica. She wrote `said` before it was started.
fn replica(said: Vec<Key>) -> Replica {
    let config = ReplicaConfig { me: Peer::new(b"ana"), handle: 1, signer: Arc::new(ana()), seed: [3; 32], said };
    Replica::new(room(), config, Now::default())
}

#[test]
fn author_log_refuses_touching_ranges() {
    let log = AuthorLog::from_parts(vec![(0, 4), (6, 9)], false, 9).unwrap();
    assert_eq!((log.range_count(), log.count()), (2, 9));
    assert_eq!(AuthorLog::from_parts(vec![(0, 4), (5, 9)], false, 10), None);
    assert_eq!(AuthorLog::from_parts(vec![(0, 1)], true, 3).map(|forked| forked.count()), Some(3));
}

#[test]
fn bundle_writer_refuses_oversized_message() {
    let mut writer = Writer::new(Vec::new(), RoomName::parse("general").unwrap());
    writer.push(&[0; MAX_MESSAGE]).unwrap();
    assert_eq!(writer.push(&[0; MAX_MESSAGE + 1]).unwrap_err().kind(), ErrorKind::InvalidInput);
    assert_eq!(writer.messages(), 1);
}

#[test]
fn bundle_without_end_or_with_damage_is_not_whole() {
    let whole = Tally { intact: 2, messages: 7, stated: Some(7), ..Tally::default() };
    assert!(whole.is_whole());
    assert!(!Tally { stated: None, ..whole }.is_whole());
    assert!(!Tally { damaged: 1, ..whole }.is_whole());
}

#[test]
fn decode_errors_name_their_cause() {
    assert_eq!(Message::decode(&[0x8a, 0x18, 0x01]), Err(DecodeError::Cbor(CborError::NotCanonical)));
    assert_eq!(Message::decode(b""), Err(DecodeError::Cbor(CborError::Truncated)));
    assert_eq!(Message::decode(b"hello"), Err(DecodeError::Cbor(CborError::UnexpectedType)));
    let message = room().sign(&ana(), &Clocks::default().read(Now::default()), kind::TEXT, vec![]).unwrap();
    assert_eq!(Message::decode(&[message.bytes(), &[0]].concat()), Err(DecodeError::Trailing(1)));
    let each = Message::decode_each(&[b"damaged", message.bytes()]);
    assert!(each[0].is_err() && each[1] == Ok(message));
}

#[test]
fn say_keeps_messages_before_an_oversized_one() {
    let said = vec![text("hello"), (kind::TEXT, vec![0; MAX_BODY + 1])];
    let (commit, result) = room().say(&ana(), &Clocks::default().read(Now::default()), said);
    assert_eq!((commit.messages[0].body(), result), (&b"hello"[..], Err(DecodeError::Limit("body"))));
}

#[test]
fn missing_predecessor_is_a_hole_of_its_author() {
    let (commit, _) = room().say(&ana(), &Clocks::default().read(Now::default()), vec![text("one"), text("two")]);
    let [one, two] = [0, 1].map(|at| commit.messages[at].clone());
    let mut other = room();
    other.merge(vec![two.clone()]);
    assert_eq!((other.missing(), other.missing_by(&ana().author()), other.missing_by(&bob().author())), (1, 1, 0));
    assert!(other.is_missing(&one.key()) && !other.is_missing(&two.key()));
    assert!(other.holes().map(|claim| (claim.key, claim.author)).eq([(one.key(), ana().author())]));
    other.merge(vec![one]);
    assert_eq!(other.missing(), 0);
}

#[test]
fn room_restores_from_pages_of_keys() {
    let keys: Vec<Key> = (1..=30).map(key).collect();
    let verifier = Arc::new(Zip215::new([9; 32]));
    let first = Snapshot { keys: keys[..10].to_vec(), ..Snapshot::default() };
    let mut paged = Room::restore(ROOM, ana().author(), verifier.clone(), first);
    for page in keys[10..].chunks(10) {
        paged.restore_keys(page);
    }
    let index = keys.into_iter().collect();
    let indexed = Room::restore_indexed(ROOM, ana().author(), verifier, index, Snapshot::default());
    assert_eq!((paged.index().len(), paged.fingerprint()), (30, indexed.fingerprint()));
}

#[test]
fn index_descends_until_told_to_stop() {
    let index: Index = (0..100).map(key).collect();
    let mut seen = Vec::new();
    index.descend(&key(50), &key(60), &mut |key| {
        seen.push(key.time.0);
        key.time.0 > 57
    });
    assert_eq!(seen, [59, 58, 57]);
}

#[test]
fn prefix_bounds_its_region() {
    let region = Prefix::EMPTY.child::<4>(0x1);
    assert_eq!((region.first().time.0, region.end().unwrap().time.0), (0x1000 << 48, 0x2000 << 48));
    assert!(region.contains(&region.child::<4>(0x2)) && !region.child::<4>(0x2).contains(&region));
    assert_eq!(Prefix::EMPTY.child::<4>(0xf).end(), None);
    assert_eq!(Prefix::of::<4>(&Key::MIN, 6).digits::<8>(), 3);
}

#[test]
fn clocks_forget_peers_and_follow_a_clock_jump() {
    let now = Now { wall_ms: 10_000, ..Now::default() };
    let bob = Peer::new(b"bob");
    let cat = Peer::new(b"cat");
    let mut clocks = Clocks::default();
    clocks.heard(now, &bob, 2_000);
    clocks.heard(now, &cat, 9_000);
    clocks.keep(|peer| *peer == cat);
    assert_eq!(clocks.read(now).stamp_ms, 9_000);
    // Five seconds later, the system's clock has been set back by two.
    assert_eq!(clocks.offset_ms(Now { mono: Duration::from_secs(5), wall_ms: 13_000 }, &cat), Some(1_000));
    clocks.forget(&cat);
    assert_eq!((clocks.read(now).stamp_ms, clocks.offset_ms(now, &cat)), (10_000, None));
}

#[test]
fn identifiers_format_without_secrets() {
    assert_eq!(format!("{:?}", ana()), format!("Keypair({})", ana().author().short()));
    assert_eq!(format!("{:?}", Proof([7; 32])), "Proof(..)");
    assert_eq!(format!("{:?}", Peer::new(&[1, 2, 3, 4, 5])), "Peer(05040302)");
    assert_eq!(format!("{:?}", Prefix::of::<4>(&key(0x1234 << 48), 3)), "Prefix(123)");
    assert_eq!(Fingerprint([0xab; 32]).grouped(), "abab abab abab abab");
    assert_eq!((RoomId::from_hex(&ROOM.to_string()), RoomId::from_hex("77")), (Some(ROOM), None));
}

#[test]
fn keypair_matches_rfc_8032() {
    let seed = AuthorId::from_hex("9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60").unwrap();
    let author = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
    assert_eq!(Keypair::from_seed(seed.0).author().to_string(), author);
}

#[test]
fn room_name_errors_name_their_cause() {
    assert_eq!(RoomName::parse(" "), Err(RoomNameError::Empty));
    assert_eq!(RoomName::parse(&"x".repeat(65)), Err(RoomNameError::TooLong(65)));
    assert_eq!(RoomName::parse("two words"), Err(RoomNameError::Forbidden { code: 0x20, what: "a space" }));
    let slash = RoomName::parse("a/b").unwrap_err().to_string();
    assert!(slash.starts_with("a room name cannot contain a slash (U+002F)"), "{slash}");
}

#[test]
fn blobs_and_lists_keep_their_limits() {
    assert_eq!(
        (Blob::<4>::new(b"fives".to_vec()), Blob::<4>::cut(b"fives".to_vec()).into_inner()),
        (None, b"five".into())
    );
    assert!(Value::Bytes(b"fives".to_vec()).deserialized::<Blob<4>>().is_err());
    assert!(Value::Bytes(vec![7; 31]).deserialized::<Proof>().is_err());
    assert_eq!(List::<u64, 2>::cut(vec![1, 2, 3]).into_inner(), [1, 2]);
    let hello = RoomHello { handle: 7, upper: Timestamp::MAX, count: 0, root: room().fingerprint() };
    let too_many = Value::serialized(&(1_u64, vec![hello; MAX_HELLO_ROOMS + 1])).unwrap();
    assert!(too_many.deserialized::<Hello>().is_err());
}

#[test]
fn fetch_reads_page_limit_from_its_last_item() {
    let fetch = |key| Fetch { handle: 1, upper: Timestamp::MAX, nonce: 0, items: List::cut(vec![Wanted::Key(key)]) };
    let mut limit = Key::MIN;
    limit.id.0[..4].copy_from_slice(&8192_u32.to_be_bytes());
    assert_eq!((fetch(Key::MIN).page_limit(), fetch(limit).page_limit()), (MAX_PAGE, 8192));
    assert_eq!(fetch(limit).numbers(), None, "as the released askers send it");
    limit.id.0[4..12].copy_from_slice(&[0, 0, 0, 7, 0, 0, 1, 0]);
    let numbers = fetch(limit).numbers().unwrap();
    assert_eq!((fetch(limit).page_limit(), numbers.own, numbers.acknowledged), (8192, 7, 256));
}

#[test]
fn replica_judges_gossip_frames() {
    let mut replica = replica(Vec::new());
    let now = Now::default();
    let message = room().sign(&bob(), &replica.clock(now), kind::TEXT, b"hello".to_vec()).unwrap();
    let mut judge = |bytes: &[u8]| {
        let outputs = replica.handle(now, Input::Frame { peer: Peer::new(b"bob"), ticket: 1, bytes: bytes.to_vec() });
        let verdict = outputs.into_iter().find_map(|output| match output {
            Output::Verdict { verdict, .. } => Some(verdict),
            _ => None,
        });
        (verdict.unwrap(), replica.new_in_frame())
    };
    assert_eq!(judge(message.bytes()), (Verdict::Accept, message.bytes().len()));
    assert_eq!(judge(message.bytes()), (Verdict::Ignore, 0));
    assert_eq!(judge(b"hello").0, Verdict::Reject);
    assert!(!replica.is_said(message.key()));
}

#[test]
fn replica_is_unsettled_while_it_waits_for_disk_or_peer() {
    let mut replica = replica(Vec::new());
    let now = Now::default();
    assert!(replica.is_settled() && replica.delivered() && !replica.is_behind());
    let outputs = replica.handle(now, Input::Say { ticket: 1, said: vec![text("hello")] });
    let [Output::Commit { number, .. }] = outputs[..] else { panic!("{outputs:?}") };
    assert!(!replica.is_settled() && !replica.delivered());
    replica.handle(now, Input::Committed { through: number });
    assert!(replica.is_settled());
    replica.handle(now, Input::PeerUp(Peer::new(b"bob")));
    assert!(!replica.is_settled());
}

#[test]
fn replica_tracks_an_entered_peer() {
    let mut replica = replica(Vec::new());
    let now = Now::default();
    let peer = Peer::new(b"bob");
    assert_eq!(replica.sync_state(), SyncState::Alone);
    let proof = proof(&ROOM, &peer, &Peer::new(b"ana"));
    let signature = sign_peer(&bob(), &peer);
    let enter = Enter { topic: ROOM.topic(), handle: 2, proof, author: bob().author(), signature };
    replica.handle(now, Input::Asked { peer: peer.clone(), ticket: 1, request: Request::Enter(enter) });
    assert!(replica.peers().eq([(&peer, bob().author())]));
    assert_eq!(replica.sync_state(), SyncState::Comparing);

    let hello = RoomHello { handle: 1, upper: Timestamp::MAX, count: 0, root: room().fingerprint() };
    let request = Request::Hello(Hello { clock: now.wall_ms + 1500, rooms: List::cut(vec![hello]) });
    replica.handle(now, Input::Asked { peer: peer.clone(), ticket: 2, request });
    assert_eq!(replica.clock_offset_ms(now, &peer), Some(1500));
    replica.handle(now, Input::PeerDown(peer));
    assert_eq!(replica.peers().count(), 0);
}

#[test]
fn restarted_replica_remembers_clocks_and_receipts() {
    let said = [key(5), key(6)];
    let now = Now::default();
    let peer = Peer::new(b"bob");
    let mut replica = replica(said.to_vec());
    let mut clocks = Clocks::default();
    clocks.heard(now, &peer, now.wall_ms + 1500);
    replica.remember_clocks(clocks);
    assert_eq!(replica.clock_offset_ms(now, &peer), Some(1500));
    assert!(replica.is_said(said[0]) && !replica.delivered());
    replica.remember_receipts([(bob().author(), said[1])]);
    assert!(replica.delivered(), "the last message stands for both");
}
