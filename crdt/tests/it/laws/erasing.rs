//! Erasures: keys only grow, texts only go, and both depend only on the bytes received.

use std::{collections::BTreeMap, sync::Arc};

use distchat_crdt::{Commit, Draft, KEY_LEN, Key, Message, Room, Signature, Signer, Timestamp, Verifier, kind};
use proptest::{prelude::*, sample::Index};

use super::{
    cases,
    history::{CheapSigner, CheapVerifier, Delivery, FixedSigner, START, delivery},
    model::{Store, by_definition, keys, visible_state, vouches},
};
use crate::world::room_id;

const AUTHORS: u8 = 3;

#[derive(Clone, Debug)]
enum Said {
    Text,
    Nick,
    Reply(Index),
    /// An erasure of any message, whoever has written it.
    Erasure(Index),
    /// The same with one byte of the body changed.
    Garbled(Index, Index),
}

#[derive(Clone, Debug)]
struct Step {
    author: u8,
    said: Said,
    is_signed: bool,
    arrives: bool,
}

fn step() -> impl Strategy<Value = Step> {
    let said = prop_oneof![
        4 => Just(Said::Text),
        1 => Just(Said::Nick),
        2 => any::<Index>().prop_map(Said::Reply),
        8 => any::<Index>().prop_map(Said::Erasure),
        2 => any::<(Index, Index)>().prop_map(|(target, byte)| Said::Garbled(target, byte)),
    ];
    (0..AUTHORS, said, prop::bool::weighted(0.7), prop::bool::weighted(0.8))
        .prop_map(|(author, said, is_signed, arrives)| Step { author, said, is_signed, arrives })
}

/// What was written, and what the test knows of it without asking the crate.
#[derive(Debug, Default)]
struct History {
    written: Vec<Message>,
    arriving: Vec<Message>,
    /// The target of each erasure that its author has made correctly.
    targets: BTreeMap<Key, Message>,
}

impl History {
    fn of(steps: &[Step]) -> Self {
        let mut history = Self::default();
        for step in steps {
            history.write(step);
        }
        history
    }

    fn write(&mut self, step: &Step) {
        let author = CheapSigner(step.author).author();
        let text = format!("text {}", self.written.len()).into_bytes();
        let pick = |index: &Index| (!self.written.is_empty()).then(|| index.get(&self.written).clone());
        let mut target = None;
        let (kind, body) = match &step.said {
            Said::Nick => (kind::NICK, text),
            Said::Reply(to) if let Some(to) = pick(to) => (kind::REPLY, [&to.key().to_bytes(), &text[..]].concat()),
            Said::Erasure(of)
                if let Some(of) = pick(of)
                    && let Some(body) = of.erasure_body() =>
            {
                target = Some(of).filter(|of| of.author() == author);
                (kind::ERASURE, body)
            }
            Said::Garbled(of, byte) if let Some(mut body) = pick(of).and_then(|of| of.erasure_body()) => {
                *byte.get_mut(&mut body) ^= 1;
                (kind::ERASURE, body)
            }
            _ => (kind::TEXT, text),
        };

        let prev = self.written.iter().rfind(|message| message.author() == author);
        let seen = self.written.last().filter(|last| last.author() != author);
        let draft = Draft {
            room: room_id(),
            seq: prev.map_or(0, |prev| prev.seq() + 1),
            time: Timestamp(START.0 + self.written.len() as u64),
            prev: prev.map(Message::key),
            seen: seen.map(Message::key).into_iter().collect(),
            kind,
            body,
        };
        let forger = FixedSigner { author, signature: Signature([0xbd; 64]) };
        let message = if step.is_signed { draft.sign(&CheapSigner(step.author)) } else { draft.sign(&forger) }.unwrap();
        self.targets.extend(target.map(|target| (message.key(), target)));
        if step.arrives {
            self.arriving.push(message.clone());
        }
        self.written.push(message);
    }

    /// Returns the originals of the least set that has what is signed, vouched for, or the target of an erasure in it.
    fn accepted(&self) -> Vec<Message> {
        let mut set: Vec<Message> = Vec::new();
        loop {
            let is_authentic = |message: &&Message| {
                CheapVerifier.verify_one(message) || set.iter().any(|voucher| vouches(voucher, message))
            };
            let targets = set.iter().filter_map(|message| self.targets.get(&message.key()));
            let mut candidates = self.arriving.iter().filter(is_authentic).chain(targets);
            let Some(new) = candidates.find(|message| !set.contains(message)).cloned() else { return set };
            set.push(new);
        }
    }

    /// Returns the body that each accepted key must have.
    fn bodies(&self) -> Bodies {
        let accepted = self.accepted();
        let mut bodies: Bodies = accepted.iter().map(|message| (message.key(), message.body().to_vec())).collect();
        for target in accepted.iter().filter_map(|message| self.targets.get(&message.key())) {
            let kept = if target.kind() == kind::REPLY { KEY_LEN } else { 0 };
            bodies.insert(target.key(), target.body()[..kept].to_vec());
        }
        bodies
    }
}

type Bodies = BTreeMap<Key, Vec<u8>>;

/// A room with its disk.
struct Node {
    room: Room,
    store: Store,
    bytes: BTreeMap<Key, Vec<u8>>,
}

impl Node {
    fn new() -> Self {
        let room = Room::new(room_id(), CheapSigner(0).author(), Arc::new(CheapVerifier));
        Self { room, store: Store::default(), bytes: BTreeMap::new() }
    }

    fn merge(&mut self, batch: Vec<Message>) {
        let keys_before = keys(&self.room);
        let bodies_before = self.bodies();
        let given = batch.len();
        let merge = self.room.merge(batch);
        let new = merge.commit.messages.iter().filter(|message| !message.is_stand_in()).count();
        assert_eq!(new + merge.duplicates + merge.unauthentic, given);
        self.write(&merge.commit);

        assert!(keys_before.iter().all(|key| self.room.index().contains(key)), "a key has gone");
        let bodies = self.bodies();
        assert!(bodies_before.iter().all(|(key, before)| before.starts_with(&bodies[key])), "a text has come back");
    }

    fn write(&mut self, commit: &Commit) {
        self.store.write_unordered(commit);
        let stand_ins: Vec<Message> = commit.messages.iter().filter_map(Message::stand_in).collect();
        for message in commit.messages.iter().chain(&stand_ins) {
            self.bytes.insert(message.key(), message.bytes().to_vec());
        }
    }

    fn restart(&mut self) {
        let own = CheapSigner(0).author();
        self.room = Room::restore(room_id(), own, Arc::new(CheapVerifier), self.store.snapshot(own));
    }

    /// A message that is forgotten as unauthentic comes again, as by anti-entropy.
    fn receive(&mut self, messages: &[Message], delivery: &Delivery, restarts: u64) {
        loop {
            let before = self.room.fingerprint();
            for (at, batch) in delivery.batches(messages).into_iter().enumerate() {
                self.merge(batch);
                if (restarts >> (at % 64)) & 1 == 1 {
                    self.restart();
                }
            }
            if self.room.fingerprint() == before {
                return;
            }
        }
    }

    fn bodies(&self) -> Bodies {
        let body = |key: &Key, bytes: &[u8]| Message::decode(bytes).unwrap().for_key(key).unwrap().body().to_vec();
        self.bytes.iter().map(|(key, bytes)| (*key, body(key, bytes))).collect()
    }

    /// What this node sends to a peer that lacks everything.
    fn served(&self) -> Vec<Message> {
        self.bytes.values().map(|bytes| Message::decode(bytes).unwrap()).collect()
    }
}

proptest! {
    #![proptest_config(cases(200))]

    #[test]
    fn only_its_author_erases_a_text_in_any_order_of_arrival(
        steps in prop::collection::vec(step(), 0..30),
        deliveries in prop::collection::vec((delivery(), any::<u64>()), 2),
    ) {
        let history = History::of(&steps);
        let expected = by_definition(&history.accepted());
        for (delivery, restarts) in &deliveries {
            let mut node = Node::new();
            node.receive(&history.arriving, delivery, *restarts);
            prop_assert_eq!(&visible_state(&node.room), &expected);
            prop_assert_eq!(node.bodies(), history.bodies());

            let mut newcomer = Node::new();
            newcomer.receive(&node.served(), delivery, *restarts);
            prop_assert_eq!(&visible_state(&newcomer.room), &expected);
            prop_assert_eq!(newcomer.bodies(), history.bodies());
        }
    }

    /// A liar withholds one message. Whoever hears only the liar ends with the same texts, or with another fingerprint.
    #[test]
    fn equal_fingerprints_mean_equal_texts(
        steps in prop::collection::vec(step(), 1..30),
        withheld in any::<Index>(),
        delivery in delivery(),
    ) {
        let mut messages = History::of(&steps).written;
        let mut honest = Node::new();
        honest.receive(&messages, &delivery, 0);
        messages.remove(withheld.index(messages.len()));
        let mut deceived = Node::new();
        deceived.receive(&messages, &delivery, 0);
        prop_assert_eq!(honest.room.fingerprint() == deceived.room.fingerprint(), honest.bodies() == deceived.bodies());
    }
}

#[test]
fn erasure_must_be_later_and_in_the_same_room() {
    let sign = |room, time, kind, body| {
        Draft { room, seq: 0, time: Timestamp(time), prev: None, seen: Vec::new(), kind, body }
            .sign(&CheapSigner(1))
            .unwrap()
    };
    let body = sign(room_id(), 5, kind::TEXT, b"secret".to_vec()).erasure_body().unwrap();
    assert!(sign(room_id(), 6, kind::ERASURE, body.clone()).stand_in().is_some());
    assert!(sign(room_id(), 5, kind::ERASURE, body.clone()).stand_in().is_none());
    assert!(sign(super::history::other_room(), 6, kind::ERASURE, body).stand_in().is_none());
}
