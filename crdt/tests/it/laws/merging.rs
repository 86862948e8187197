//! Merging is set union.

use std::sync::Arc;

use distchat_crdt::{
    Claim, Draft, Key, MAX_SEEN_CLAIMS_PER_AUTHOR, Message, MessageId, Room, Signature, Signer, Timestamp,
    clock::{Clock, Clocks, Now},
    kind,
};
use proptest::{prelude::*, sample::Index};

use super::{
    cases,
    history::{CheapSigner, CheapVerifier, FixedSigner, START, Signatures, delivery, history},
    model::{Store, by_definition, check_merge, keys, visible_state},
};
use crate::world::{START_MS, room_id};

/// A room whose own author is the first one.
fn room() -> Room {
    Room::new(room_id(), CheapSigner(0).author(), Arc::new(CheapVerifier))
}

/// The clock of a node without peers, this many milliseconds after the start.
fn clock(after_ms: u64) -> Clock {
    Clocks::default().read(Now { wall_ms: START_MS + after_ms, ..Now::default() })
}

fn merge_all(room: &mut Room, batches: Vec<Vec<Message>>) {
    for batch in batches {
        let given = batch.len();
        check_merge(&room.merge(batch), given);
    }
}

/// Lets the room's author write a message.
fn say(room: &mut Room, clock: &Clock, body: Vec<u8>) -> Message {
    let (mut commit, result) = room.say(&CheapSigner(0), clock, vec![(kind::TEXT, body)]);
    assert_eq!((result, commit.messages.len()), (Ok(()), 1));
    commit.messages.remove(0)
}

/// The message that the room's author would sign next.
fn next_of(room: &Room) -> Vec<u8> {
    room.sign(&CheapSigner(0), &clock(5), kind::TEXT, b"next".to_vec()).unwrap().bytes().to_vec()
}

/// Selects messages by the bits of a number.
fn some_of(messages: &[Message], which: u64) -> Vec<Message> {
    let is_selected = |at: usize| (which >> (at % 64)) & 1 == 1;
    messages.iter().enumerate().filter(|(at, _)| is_selected(*at)).map(|(_, message)| message.clone()).collect()
}

/// Covers all small sets, in which the shape of the index could depend on the order of insertion.
#[test]
fn newest_first_makes_the_same_fingerprint() {
    let mut writer = room();
    let mut said = Vec::new();
    for n in 0..70 {
        said.push(say(&mut writer, &clock(n), b"hello".to_vec()));
        let mut newest_first = room();
        merge_all(&mut newest_first, said.iter().rev().map(|message| vec![message.clone()]).collect());
        assert_eq!(newest_first.fingerprint(), writer.fingerprint(), "{} messages", said.len());
    }
}

proptest! {
    #![proptest_config(cases(400))]

    #[test]
    fn any_order_repetition_and_batching_make_the_same_room(
        history in history(Signatures::AllGood),
        deliveries in prop::collection::vec(delivery(), 1..4),
    ) {
        let expect = by_definition(&history.here());
        let mut next = None;
        for delivery in deliveries {
            let mut room = room();
            merge_all(&mut room, delivery.batches(&history.arriving));
            prop_assert_eq!(visible_state(&room), expect.clone(), "{:?}", delivery);
            let signed = next_of(&room);
            prop_assert_eq!(next.get_or_insert(signed.clone()), &signed, "{:?}", delivery);
        }
    }

    #[test]
    fn room_equals_its_message_set_after_every_merge(
        history in history(Signatures::AllGood),
        delivery in delivery(),
    ) {
        let mut room = room();
        let mut held: Vec<Message> = Vec::new();
        for batch in delivery.batches(&history.arriving) {
            held.extend(batch.iter().filter(|message| message.room() == room_id()).cloned());
            room.merge(batch);
            // Checked after each merge, because hashes cached in the tree could become stale.
            prop_assert_eq!(visible_state(&room), by_definition(&held));
        }
    }

    #[test]
    fn commits_restore_the_room(
        history in history(Signatures::SomeBad),
        delivery in delivery(),
        restarts: u64,
    ) {
        let own = CheapSigner(0).author();
        let mut live = room();
        let mut restarted = room();
        let mut store = Store::default();
        for (n, batch) in delivery.batches(&history.arriving).into_iter().enumerate() {
            let given = batch.len();
            let merge = live.merge(batch.clone());
            check_merge(&merge, given);
            store.write(&merge.commit);
            let restored = Room::restore(room_id(), own, Arc::new(CheapVerifier), store.snapshot(own));
            prop_assert_eq!(visible_state(&restored), visible_state(&live));
            prop_assert_eq!(next_of(&restored), next_of(&live));
            prop_assert_eq!(visible_state(&live), by_definition(&store.messages()));

            let same = restarted.merge(batch);
            prop_assert_eq!(format!("{:?}", same), format!("{:?}", merge), "a restored room goes on otherwise");
            if restarts >> (n % 64) & 1 == 1 {
                restarted = restored;
            }
        }
        prop_assert_eq!(visible_state(&restarted), visible_state(&live));
    }

    #[test]
    fn fingerprints_are_equal_exactly_when_sets_are(
        history in history(Signatures::AllGood),
        which in prop_oneof![any::<[u64; 2]>(), any::<u64>().prop_map(|which| [which; 2]), few_apart()],
        deliveries in [delivery(), delivery()],
    ) {
        let mut a = room();
        let mut b = room();
        for ((room, which), delivery) in [&mut a, &mut b].into_iter().zip(which).zip(&deliveries) {
            merge_all(room, delivery.batches(&some_of(&history.here(), which)));
        }
        prop_assert_eq!(a.fingerprint() == b.fingerprint(), keys(&a) == keys(&b));

        // The rooms are equal once each has received the other's messages, because merging is idempotent and
        // commutative.
        merge_all(&mut a, deliveries[0].batches(&some_of(&history.here(), which[1])));
        merge_all(&mut b, deliveries[1].batches(&some_of(&history.here(), which[0])));
        prop_assert_eq!(visible_state(&a), visible_state(&b));
    }

    #[test]
    fn branches_of_one_author_converge(script in prop::collection::vec(step(), 0..40), last in delivery()) {
        let mut rooms = [room(), room()];
        let mut said: [Vec<Message>; 2] = Default::default();
        for (n, step) in script.iter().enumerate() {
            match step {
                BranchStep::Say(at) => {
                    // The author writes on two machines, and the clock of the second one is a little behind.
                    let clock = clock(1000 + n as u64 - 5 * *at as u64);
                    let body = format!("{n}").into_bytes();
                    said[*at].push(say(&mut rooms[*at], &clock, body));
                }
                BranchStep::Pass(from, of) if !said[*from].is_empty() => {
                    let messages = said[*from][of.index(said[*from].len())..].to_vec();
                    rooms[1 - *from].merge(messages);
                }
                BranchStep::Pass(..) => {}
            }
        }
        for (room, other) in rooms.iter_mut().zip([&said[1], &said[0]]) {
            merge_all(room, last.batches(other));
        }
        let expect = by_definition(&said.concat());
        prop_assert!(expect.holes.is_empty());
        for room in &rooms {
            prop_assert_eq!(visible_state(room), expect.clone());
        }
        prop_assert_eq!(next_of(&rooms[0]), next_of(&rooms[1]));
    }
}

#[derive(Clone, Debug)]
enum BranchStep {
    /// The author writes on this machine.
    Say(usize),
    /// This machine sends the other one what it has written, from some message on.
    Pass(usize, Index),
}

fn step() -> impl Strategy<Value = BranchStep> {
    let pass = (0..2_usize, any::<Index>()).prop_map(|(from, of)| BranchStep::Pass(from, of));
    prop_oneof![3 => (0..2_usize).prop_map(BranchStep::Say), 1 => pass]
}

/// Two selections that differ in one bit.
fn few_apart() -> impl Strategy<Value = [u64; 2]> {
    (any::<u64>(), 0..64_u32).prop_map(|(which, at)| [which, which ^ (1 << at)])
}

#[test]
fn two_branches_are_marked_and_one_is_not() {
    let mut a = room();
    let mut b = room();
    let say = |room: &mut Room, text: &str| say(room, &clock(7), text.into());
    let first = say(&mut a, "first");
    b.merge(vec![first]);
    assert!(!b.authors()[&CheapSigner(0).author()].is_forked());
    let here = say(&mut a, "here");
    let there = say(&mut b, "there");
    a.merge(vec![there.clone()]);
    b.merge(vec![here.clone()]);
    for room in [&mut a, &mut b] {
        let log = &room.authors()[&CheapSigner(0).author()];
        assert!(log.is_forked());
        assert_eq!((log.count(), log.ranges().collect::<Vec<_>>()), (3, vec![(0, 1)]));
        assert_eq!(room.heads().len(), 2);
    }
    // The next message joins the branches.
    let joined = say(&mut a, "joined");
    assert_eq!(joined.refs().count(), 2);
    assert_eq!(a.heads().len(), 1);
    b.merge(vec![joined]);
    assert_eq!(visible_state(&a), visible_state(&b));
}

/// The number of remembered `seen` claims is limited. Beyond the limit, heads may differ between replicas, but neither
/// the set nor anything that it depends on may.
#[test]
fn more_claims_than_are_remembered_change_neither_the_set_nor_what_is_vouched_for() {
    let vouched = Draft {
        room: room_id(),
        seq: 4,
        time: Timestamp(START.0 + 1),
        prev: Some(Key { time: START, id: MessageId([1; 32]) }),
        seen: Vec::new(),
        kind: kind::TEXT,
        body: b"badly signed".to_vec(),
    };
    let unsigned =
        vouched.sign(&FixedSigner { author: CheapSigner(0).author(), signature: Signature([0; 64]) }).unwrap();
    let mut messages: Vec<Message> = Vec::new();
    for n in 0..700_u64 {
        let mut made_up = [0; 32];
        made_up[..8].copy_from_slice(&n.to_be_bytes());
        let made_up = (0..8).map(|m| Key { time: Timestamp(START.0 + m), id: MessageId(made_up) });
        let draft = Draft {
            seq: 5,
            time: Timestamp(START.0 + 100 + n),
            prev: Some(unsigned.key()),
            seen: made_up.collect(),
            ..vouched.clone()
        };
        messages.push(draft.sign(&CheapSigner(0)).unwrap());
    }
    let mut backwards = messages.clone();
    backwards.reverse();
    let rooms = [messages, backwards].map(|messages| {
        let mut room = room();
        for batch in messages.chunks(100) {
            room.merge(batch.to_vec());
        }
        let remembered = room.holes().filter(|claim| claim.vouched_seq.is_none()).count();
        assert_eq!(remembered, MAX_SEEN_CLAIMS_PER_AUTHOR);
        assert_eq!(room.claims_forgotten(), 8 * 700 - remembered as u64);
        assert_eq!(room.merge(vec![unsigned.clone()]).commit.holes_filled, [unsigned.key()]);
        room
    });
    let by_prev = |room: &Room| room.holes().filter(|claim| claim.vouched_seq.is_some()).collect::<Vec<Claim>>();
    assert_eq!(rooms[0].fingerprint(), rooms[1].fingerprint());
    assert_eq!(rooms[0].authors(), rooms[1].authors());
    assert_eq!(by_prev(&rooms[0]), by_prev(&rooms[1]));
}

/// One large batch exercises most of the code that handles many messages at once.
#[test]
fn a_long_history_in_one_batch_is_the_same_as_message_by_message() {
    let mut writer = room();
    let messages: Vec<Message> =
        (0..2000).map(|n| say(&mut writer, &clock(n / 3), format!("{n}").into_bytes())).collect();
    let expect = by_definition(&messages);
    assert_eq!(visible_state(&writer), expect);
    let mut at_once = room();
    at_once.merge(messages.clone());
    let mut one_by_one = room();
    for message in messages.iter().rev() {
        one_by_one.merge(vec![message.clone()]);
    }
    assert_eq!(visible_state(&at_once), expect);
    assert_eq!(visible_state(&one_by_one), expect);
}
