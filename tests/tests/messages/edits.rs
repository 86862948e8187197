//! Edits and retractions.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{SystemTime, UNIX_EPOCH},
};

use distchat_crdt::{
    Keypair, Message, RoomId, RoomName, Signer, Zip215,
    clock::{Clocks, Now},
    kind,
};
use distchat_node::{Key, Node, Page, Post, Query, Update};
use distchat_tests::{
    Machine,
    helpers::{
        chats::pair,
        command::{latest_own_id, run, texts},
        random::Random,
        wait::{greet, wait_event},
    },
};

const HOUR_MS: u64 = 3_600_000;
/// One revision in four is a retraction.
const REVISION_KINDS: [u32; 4] = [kind::EDIT, kind::EDIT, kind::EDIT, kind::RETRACTION];

/// Writes lines of three authors, and edits and retractions of any of them by any author. Returns the messages, and the
/// text that each line must end with. The last edits are dated in the future.
fn story(room: &RoomName, random: &mut Random) -> (Vec<Message>, BTreeMap<Key, String>) {
    let keys = [1, 2, 3].map(|seed| Keypair::from_seed([seed; 32]));
    let mut rooms = keys
        .each_ref()
        .map(|key| distchat_crdt::Room::new(RoomId::of(room), key.author(), Arc::new(Zip215::new([0; 32]))));
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64;
    let mut messages = Vec::<Message>::new();
    let mut view = BTreeMap::<Key, String>::new();
    for step in 0..40 {
        let who = random.below(3);
        let text = format!("word{step}x");
        let kind = if step < 8 { kind::TEXT } else { REVISION_KINDS[random.below(REVISION_KINDS.len())] };

        let mut target = None;
        let mut body = Vec::<u8>::new();
        if kind != kind::TEXT {
            // Some revisions are about another revision, which is no line.
            let revised = messages[random.below(messages.len().min(10))].clone();
            body.extend(revised.key().to_bytes());
            target = Some(revised);
        }
        if kind != kind::RETRACTION {
            body.extend(text.bytes());
        }

        let is_future = step >= 34;
        let wall_ms = if is_future { now + HOUR_MS + step } else { now - 1000 + step };
        let clock = Clocks::default().read(Now { wall_ms, ..Now::default() });
        let (mut said, ..) = rooms[who].say(&keys[who], &clock, vec![(kind, body)]);
        let message = said.messages.remove(0);

        if let Some(target) = target {
            if target.author() == message.author()
                && let Some(line) = view.get_mut(&target.key())
            {
                let is_retracted = line.is_empty();
                if kind == kind::RETRACTION {
                    line.clear();
                } else if !is_retracted && !is_future {
                    *line = text;
                }
            }
        } else {
            view.insert(message.key(), text);
        }
        messages.push(message);
    }
    (messages, view)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn every_order_of_arrival_gives_one_view_and_only_authors_change_it() {
    let mut random = Random::seeded();
    let node = Node::builder().memory(true).offline(true).start().await.unwrap();
    for round in 0..30 {
        let name: RoomName = format!("room{round}").parse().unwrap();
        let (mut messages, expected) = story(&name, &mut random);
        let room = node.open_room(&name).await.unwrap();
        let mut updates = node.subscribe();
        random.shuffle(&mut messages);
        while !messages.is_empty() {
            let batch_size = 1 + random.below(4);
            let batch = messages.split_off(messages.len().saturating_sub(batch_size));
            room.import(batch.iter().map(|message| message.bytes().to_vec()).collect()).await.unwrap();
        }
        let read =
            room.lines(Page::Newest(100)).await.unwrap().into_iter().map(|line| (line.key, line.text().to_owned()));
        assert_eq!(read.collect::<BTreeMap<_, _>>(), expected, "the history");

        room.post(&Post::Topic { text: "the end".into() }).await.unwrap();
        let mut followed = BTreeMap::new();
        loop {
            match updates.next().await.unwrap() {
                Update::Line { change: distchat_node::Change::Added(message), .. } => {
                    followed.insert(message.key, message.text().to_owned());
                }
                Update::Revised { revision, .. } => {
                    followed.insert(revision.to, revision.text);
                }
                Update::Topic { room, .. } if room == name => break,
                _ => {}
            }
        }
        assert_eq!(followed, expected, "the updates");

        let mut query = Query::new("word");
        query.rooms.push(name);
        let found = loop {
            let found = node.find(&query, 100).await.unwrap();
            if found.indexing.is_none() {
                break found
                    .hits
                    .into_iter()
                    .map(|hit| (hit.message.key, hit.message.text().to_owned()))
                    .collect::<Vec<_>>();
            }
        };
        let current: BTreeSet<_> = expected.into_iter().filter(|(_, text)| !text.is_empty()).collect();
        assert_eq!(found.len(), current.len(), "the search");
        assert_eq!(found.into_iter().collect::<BTreeSet<_>>(), current, "the search");
    }
    node.shutdown().await;
}

#[test]
fn commands_edit_and_delete_only_own_messages() {
    let (ann, bob) = pair(&Machine::loopback(), &["general"]);
    let first = ann.say_and_wait("meet at tne");
    bob.wait_text("meet at tne");
    ann.say_and_wait("my password");
    // Only a message that bob has seen is certain to come before his.
    let second = bob.wait_text("my password");
    greet(&[&bob]);
    ann.send("/delete");
    assert_eq!(wait_event(&bob, "deleted")["id"], second.id);
    run(ann.launch(), &["edit", "general", "--id", &first.id, "meet at ten"]);
    assert_eq!(wait_event(&bob, "edited")["id"], first.id);

    let foreign = bob.launch().clone().without_rooms().options(["delete", "general", "--id", &first.id]).run(b"");
    assert_eq!(foreign.code, Some(8), "{foreign:?}");
    let printed = bob.launch().clone().without_rooms().plain().options(["history", "general"]).run(b"").stdout;
    assert!(printed[0].ends_with("meet at ten (edited)"), "{printed:?}");
    assert!(printed[1].ends_with("> (deleted)"), "{printed:?}");
    for (word, code) in [("ten", 0), ("tne", 8), ("password", 8)] {
        assert_eq!(bob.launch().clone().without_rooms().options(["search", word]).run(b"").code, Some(code), "{word}");
    }
    run(ann.launch(), &["delete", "general", "--id", &first.id[..8]]);
    assert_eq!(texts(ann.launch(), "general")[..2], ["", ""]);
}

#[test]
fn delete_and_edit_name_the_message_but_not_its_text() {
    let ann = Machine::loopback().chat("ann").options(["--linger", "0"]);
    run(&ann, &["send", "general", "hunter2"]);
    let id = latest_own_id(&ann, "general");
    for (command, done) in [(&["edit", "general", "hunter3"][..], "changed"), (&["delete", "general"], "deleted")] {
        let said = ann.clone().plain().options(command).options(["--id", &id]).run(b"").stderr.concat();
        assert!(said.contains(&format!("message {} is {done}", &id[..8])), "{said}");
        assert!(!said.contains("hunter"), "{said}");
    }
}
