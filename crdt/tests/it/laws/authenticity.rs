//! The accepted set is the least fixpoint of signatures and vouching, in whatever order the messages arrive.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use distchat_crdt::{
    AuthorId, Draft, Key, Keypair, Message, Room, Signature, Signer, Timestamp, Verifier, Zip215, kind,
};
use proptest::prelude::*;

use super::{
    cases,
    history::{CheapSigner, CheapVerifier, FixedSigner, START, Signatures, delivery, history, nowhere, other_room},
    model::{by_definition, check_merge, fixpoint, keys, visible_state},
};
use crate::world::room_id;

fn room() -> Room {
    Room::new(room_id(), CheapSigner(0).author(), Arc::new(CheapVerifier))
}

pub fn ids(messages: &[Message]) -> BTreeSet<Key> {
    messages.iter().map(Message::key).collect()
}

proptest! {
    #![proptest_config(cases(400))]

    #[test]
    fn merge_accepts_the_least_fixpoint_of_held_and_new_messages(
        history in history(Signatures::SomeBad),
        delivery in delivery(),
    ) {
        let mut room = room();
        let mut held: Vec<Message> = Vec::new();
        for batch in delivery.batches(&history.arriving) {
            let here: Vec<Message> = batch.iter().filter(|message| message.room() == room_id()).cloned().collect();
            let expect = fixpoint(&held, &here);
            let given = batch.len();
            let merge = room.merge(batch.clone());
            check_merge(&merge, given);
            prop_assert_eq!(ids(&merge.commit.messages), &ids(&expect) - &ids(&held));
            prop_assert_eq!(merge.foreign, given - here.len());
            prop_assert_eq!(merge.unauthentic, (&ids(&here) - &ids(&expect)).len());
            held = expect;
            prop_assert_eq!(visible_state(&room), by_definition(&held));
        }
    }

    #[test]
    fn repeated_delivery_reaches_the_same_fixpoint(
        history in history(Signatures::SomeBad),
        deliveries in prop::collection::vec(delivery(), 1..4),
    ) {
        let expect = by_definition(&fixpoint(&[], &history.here()));
        for first in &deliveries {
            // Like anti-entropy, this delivers the missing messages again, each time in another order and other
            // batches.
            let mut room = room();
            let mut again = [first].into_iter().chain(&deliveries).cycle();
            loop {
                let batches = again.next().unwrap().batches(&history.arriving);
                let mut accepted = 0;
                for batch in batches {
                    accepted += room.merge(batch).commit.messages.len();
                }
                if accepted == 0 {
                    break;
                }
            }
            prop_assert_eq!(visible_state(&room), expect.clone());
        }
    }

    #[test]
    fn newest_first_delivery_needs_no_repetition(history in history(Signatures::SomeBad), batch in 1..8_usize) {
        let mut newest_first = history.here();
        newest_first.sort_by_key(|message| std::cmp::Reverse(message.key()));
        let mut room = room();
        for batch in newest_first.chunks(batch) {
            room.merge(batch.to_vec());
        }
        prop_assert_eq!(visible_state(&room), by_definition(&fixpoint(&[], &newest_first)));
    }

    #[test]
    fn of_a_batch_exactly_the_well_signed_are_accepted(
        forgeries in prop::collection::vec(prop::option::weighted(0.3, 0..512_usize), 0..12),
        one_author: bool,
    ) {
        let mut all = Vec::new();
        let mut good = Vec::new();
        for (n, flipped_bit) in forgeries.into_iter().enumerate() {
            let seed = if one_author { 1 } else { n as u8 % 7 };
            let keys = Keypair::from_seed([seed; 32]);
            let draft = alone(n as u64);
            let signed = draft.sign(&keys).unwrap();
            if let Some(bit) = flipped_bit {
                let mut signature = signed.signature();
                signature.0[bit / 8] ^= 1 << (bit % 8);
                all.push(draft.sign(&FixedSigner { author: keys.author(), signature }).unwrap());
            } else {
                good.push(signed.clone());
                all.push(signed);
            }
        }
        let mut room = Room::new(room_id(), AuthorId([0; 32]), Arc::new(Zip215::new([9; 32])));
        room.merge(all);
        prop_assert_eq!(keys(&room).into_iter().collect::<BTreeSet<_>>(), ids(&good));
    }
}

/// A message without references. Each number gives a different one.
pub fn alone(n: u64) -> Draft {
    Draft {
        room: room_id(),
        seq: 0,
        time: Timestamp(START.0 + 1000 + n),
        prev: None,
        seen: Vec::new(),
        kind: kind::TEXT,
        body: b"mixed order".to_vec(),
    }
}

/// A message with this sequence number that follows the message `prev`.
fn following(prev: Key, seq: u64) -> Draft {
    Draft { seq, time: Timestamp(prev.time.0 + 1), prev: Some(prev), ..alone(0) }
}

fn badly_signed(draft: &Draft) -> Message {
    draft.sign(&FixedSigner { author: CheapSigner(1).author(), signature: Signature([0xbd; 64]) }).unwrap()
}

/// Checks whether a message with an invalid signature and sequence number 7 is accepted in the end. It arrives in one
/// batch with the other messages, after them, and before them but repeated.
#[track_caller]
fn check_vouched(others: impl Fn(&Message) -> Vec<Message>, expect: bool) {
    let named = badly_signed(&following(nowhere(1), 7));
    let mut backwards = others(&named);
    backwards.reverse();
    for others in [others(&named), backwards] {
        let in_one = [vec![named.clone()], others.clone()].concat();
        let one_by_one: Vec<Vec<Message>> = in_one.iter().map(|message| vec![message.clone()]).collect();
        for batches in [vec![in_one], one_by_one] {
            let mut room = room();
            for batch in [&batches[..], &batches[..], &batches[..]].concat() {
                room.merge(batch);
            }
            assert_eq!(room.index().contains(&named.key()), expect);
        }
    }
}

#[test]
fn only_a_later_message_of_the_same_author_vouches() {
    let good = |draft: Draft| draft.sign(&CheapSigner(1)).unwrap();
    // Nobody vouches.
    check_vouched(|_| vec![], false);
    // The author's next message vouches.
    check_vouched(|named| vec![good(following(named.key(), 8))], true);
    // Of several vouching messages, one is validly signed.
    check_vouched(
        |named| {
            let branch = Draft { body: b"another branch".to_vec(), ..following(named.key(), 8) };
            vec![badly_signed(&following(named.key(), 8)), good(branch)]
        },
        true,
    );
    // The vouching message is itself only vouched for.
    check_vouched(
        |named| {
            let next = badly_signed(&following(named.key(), 8));
            let last = good(following(next.key(), 9));
            vec![next, last]
        },
        true,
    );
    // The vouching message has an invalid signature, and nobody vouches for it.
    check_vouched(
        |named| {
            let next = badly_signed(&following(named.key(), 8));
            let last = badly_signed(&following(next.key(), 9));
            vec![next, last]
        },
        false,
    );
    // The message that refers to it is by another author.
    check_vouched(|named| vec![following(named.key(), 8).sign(&CheapSigner(2)).unwrap()], false);
    // It has the wrong sequence number.
    for seq in [1, 7, 9, 1000] {
        check_vouched(|named| vec![good(following(named.key(), seq))], false);
    }
    // It is in another room.
    check_vouched(|named| vec![good(Draft { room: other_room(), ..following(named.key(), 8) })], false);
    // It refers by `seen`, or with another time or another id.
    check_vouched(
        |named| {
            let seen = Draft { prev: Some(nowhere(2)), seen: vec![named.key()], ..following(named.key(), 8) };
            let Key { time, id } = named.key();
            let later = following(Key { time: Timestamp(time.0 + 1), id }, 8);
            let other = following(Key { time, id: nowhere(3).id }, 8);
            vec![good(seen), good(later), good(other)]
        },
        false,
    );
}

#[test]
fn refused_message_is_accepted_on_redelivery() {
    let named = badly_signed(&following(nowhere(1), 7));
    let voucher = following(named.key(), 8).sign(&CheapSigner(1)).unwrap();
    let mut room = room();
    for _ in 0..3 {
        assert_eq!(room.merge(vec![named.clone()]).unauthentic, 1);
        assert_eq!(room.missing(), 0, "what is refused leaves nothing behind");
    }
    assert_eq!(room.merge(vec![voucher.clone()]).commit.messages, [voucher]);
    assert!(room.is_missing(&named.key()), "it is known now, and can be asked for");
    assert_eq!(room.merge(vec![named.clone()]).commit.messages, std::slice::from_ref(&named));
    assert!(!room.is_missing(&named.key()));
    assert_eq!(room.merge(vec![named]).duplicates, 1);
}

/// Counts the signatures that are verified.
#[derive(Default)]
struct CountingVerifier(AtomicUsize);

impl Verifier for CountingVerifier {
    fn verify(&self, author: &AuthorId, bytes: &[u8], signature: &Signature) -> bool {
        self.0.fetch_add(1, Ordering::Relaxed);
        CheapVerifier.verify(author, bytes, signature)
    }
}

/// In each chain, only the newest message has a valid signature.
#[test]
fn a_chain_costs_one_signature_and_comes_in_any_batches() {
    let chain = |length: u64| -> Vec<Message> {
        let mut messages = vec![badly_signed(&alone(0))];
        for seq in 1..length {
            let draft = following(messages.last().unwrap().key(), seq);
            let newest = seq + 1 == length;
            messages.push(if newest { draft.sign(&CheapSigner(1)).unwrap() } else { badly_signed(&draft) });
        }
        messages
    };
    for length in [2, 3, 100] {
        for batch in [1, 7, 1000] {
            let counting = Arc::new(CountingVerifier::default());
            let mut room = Room::new(room_id(), CheapSigner(0).author(), Arc::clone(&counting) as Arc<dyn Verifier>);
            let mut newest_first = chain(length);
            newest_first.reverse();
            for batch in newest_first.chunks(batch) {
                room.merge(batch.to_vec());
            }
            assert_eq!(room.index().len(), length);
            assert_eq!(counting.0.load(Ordering::Relaxed), 1);
        }
    }
}

#[test]
fn large_batch_accepts_valid_signatures_and_checks_each_at_most_twice() {
    for count in [1, 2, 255, 256, 257, 600] {
        let bad_ones: [&dyn Fn(u64) -> bool; 5] =
            [&|_| false, &|_| true, &|n| n == 0, &|n| n + 1 == count, &|n| n % 7 == 3];
        for is_bad in bad_ones {
            let sign = |n| if is_bad(n) { badly_signed(&alone(n)) } else { alone(n).sign(&CheapSigner(1)).unwrap() };
            let messages: Vec<Message> = (0..count).map(sign).collect();
            let good: Vec<Message> = (0..count).filter(|n| !is_bad(*n)).map(sign).collect();
            let counting = Arc::new(CountingVerifier::default());
            let mut room = Room::new(room_id(), CheapSigner(0).author(), Arc::clone(&counting) as Arc<dyn Verifier>);
            assert_eq!(ids(&room.merge(messages).commit.messages), ids(&good));
            assert!(counting.0.load(Ordering::Relaxed) as u64 <= 2 * count);
        }
    }
}
