//! Rooms whose tasks and disks fail at the worst moment, and callers that stop waiting.

mod own_posts;
mod sleep;

use std::{sync::mpsc::sync_channel, time::Duration};

use distchat_crdt::{Draft, Keypair, RoomId, Timestamp};

use distchat_crdt::Signer;

use super::*;
use crate::model::error::Code;
use crate::util::restart::MAX_RESTARTS;
use crate::{Page, Post, SearchError, Update};

pub(super) fn config(name: &str) -> Builder {
    Node::builder()
        .profile(name)
        .memory(true)
        .mdns(false)
        .same_machine(false)
        .listen(["/ip4/127.0.0.1/tcp/0".parse().unwrap()])
}

async fn start(name: &str) -> (Node, Room) {
    let node = config(name).start().await.unwrap();
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    (node, room)
}

pub(super) async fn texts(room: &Room) -> Vec<(String, String)> {
    room.lines(Page::Newest(100))
        .await
        .unwrap()
        .into_iter()
        .map(|message| (message.nick.clone(), message.text().to_owned()))
        .collect()
}

/// Waits until a condition holds. It polls, because nothing signals the change.
pub(super) async fn until(condition: impl Fn() -> bool) {
    while !condition() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

/// The runtime has one thread, so this test runs only when the room's task lets it.
#[tokio::test]
async fn room_lets_other_tasks_run_during_a_burst() {
    const BATCHES: usize = 16;
    let (node, room) = start("alice").await;
    room.post(&Post::text("first")).await.unwrap();
    room.fingerprint().await.unwrap();
    let before = room.info().messages;
    let texts = ["a line"; 256];
    let burst = futures::future::try_join_all((0..BATCHES).map(|_| room.post_texts(&texts, None)));
    let first_look = async {
        while room.info().messages == before {
            tokio::task::yield_now().await;
        }
        room.info().messages - before
    };
    let (posted, merged_at_first_look) = tokio::join!(burst, first_look);
    posted.unwrap();
    assert!(merged_at_first_look <= 4 * texts.len() as u64, "{merged_at_first_look}");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn post_at_the_final_crash_reports_its_true_result() {
    let (node, room) = start("alice").await;
    let mut events = node.subscribe();
    for _ in 0..MAX_RESTARTS {
        room.crash().await.unwrap();
        wait_state(&mut events, RoomState::Restarted).await;
        room.fingerprint().await.unwrap();
    }
    let store = node.inner.shared.store.clone();
    let (release, held) = sync_channel(0);
    store.hold(held).await;
    let said = {
        let room = room.clone();
        tokio::spawn(async move { room.post(&Post::text("famous last words")).await })
    };
    until(|| store.queued() > 0).await;
    room.crash().await.unwrap();
    // Either the supervisor waits for the store, or it gives the room up without waiting, which would be wrong.
    until(|| store.queued() > 1 || room.info().state == RoomState::Failed).await;
    if room.info().state != RoomState::Failed {
        drop(release);
    }
    assert_eq!(
        said.await.unwrap().map(|posted| posted.line.unwrap().text().to_owned()),
        Ok("famous last words".to_owned())
    );
    wait_state(&mut events, RoomState::Failed).await;
    room.restart().await.unwrap();
    until(|| room.info().state == RoomState::Restarted).await;
    assert_eq!(texts(&room).await, [("alice".into(), "famous last words".into())]);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nick_that_missed_the_disk_is_posted_again() {
    let (node, room) = start("alice").await;
    let store = node.inner.shared.store.clone();
    let mut events = node.subscribe();
    store.sql("CREATE TEMP TRIGGER full BEFORE INSERT ON message BEGIN SELECT RAISE(ABORT, 'no space'); END").await;
    room.post(&Post::text("lost")).await.unwrap_err();
    store.sql("DROP TRIGGER full").await;
    // Until the room is loaded again it refuses messages, and the caller gets an error.
    wait_state(&mut events, RoomState::Restarted).await;
    room.post(&Post::text("found")).await.unwrap();
    assert_eq!(texts(&room).await, [("alice".into(), "found".into())]);
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_posts_keep_their_order() {
    let (node, room) = start("alice").await;
    // Many more than the room's mailbox holds, so that most callers have to wait for a place.
    for round in 0..5 {
        let saying = (0..2000).map(|n| {
            let room = room.clone();
            async move { room.post(&Post::text(format!("line {n}"))).await.unwrap() }
        });
        while round > 0 && tokio::task::coop::has_budget_remaining() {
            tokio::task::consume_budget().await;
        }
        let said = futures::future::join_all(saying).await;
        let said: Vec<_> = said.into_iter().map(|posted| posted.line.unwrap()).collect();
        let moved = said.array_windows().position(|[first, second]| first.seq >= second.seq);
        assert_eq!(moved.map(|at| (said[at].text(), said[at + 1].text())), None, "in round {round}");
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_shutdown_still_completes() {
    let disk = tempfile::tempdir().unwrap();
    let config = config("alice").memory(false).data_dir(disk.path());
    let node = config.clone().start().await.unwrap();
    let store = node.inner.shared.store.clone();
    let (release, held) = sync_channel(0);
    store.hold(held).await;
    tokio::time::timeout(Duration::from_millis(100), node.shutdown()).await.unwrap_err();
    drop(release);
    node.shutdown().await;
    // The profile is free.
    let next = config.start().await.unwrap();
    next.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_requested_after_shutdown_are_ended() {
    let (node, _) = start("alice").await;
    let mut events = node.subscribe();
    node.shutdown().await;
    while events.next().await.is_some() {}
    assert_eq!(events.next().now_or_never(), Some(None), "once more");
    assert_eq!(node.subscribe().next().now_or_never(), Some(None), "a new reader");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn cancelled_leave_still_leaves_the_room() {
    let (node, mut room) = start("alice").await;
    let name = room.name().clone();
    room.post(&Post::text("hello")).await.unwrap();
    let store = node.inner.shared.store.clone();
    let mut events = node.subscribe();
    for so_far in ["as soon as it began", "while the disk was waited for"] {
        let (release, held) = sync_channel(0);
        store.hold(held).await;
        let mut leaving = Box::pin(node.leave_room(&name));
        assert!((&mut leaving).now_or_never().is_none(), "the store stands still");
        if so_far != "as soon as it began" {
            tokio::select! {
                _ = &mut leaving => panic!("the store stands still"),
                () = until(|| store.queued() > 0) => {}
            }
        }
        drop(leaving);
        assert!(node.room(&name).is_none(), "{so_far}");
        drop(release);
        let left = tokio::time::timeout(Duration::from_secs(60), wait_state(&mut events, RoomState::Left));
        left.await.unwrap_or_else(|_| panic!("it stays: {so_far}"));
        assert_eq!(room.post(&Post::text("still here?")).await, Err(RoomError::Left(name.clone())), "{so_far}");
        // The room can be opened again at once, and still has its history.
        room = node.open_room(&name).await.unwrap();
        assert_eq!(texts(&room).await, [("alice".into(), "hello".into())]);
    }
    node.shutdown().await;
}

/// A caller keeps its futures without polling them, as `select!` does with those of its other branches while one of them
/// is handled.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unpolled_room_future_blocks_nobody() {
    let (node, room) = start("alice").await;
    let name = "other".parse().unwrap();
    let (release, held) = sync_channel(0);
    node.inner.shared.store.hold(held).await;
    let mut opening = Box::pin(node.open_room(&name));
    assert!((&mut opening).now_or_never().is_none(), "it needs the store");
    let mut leaving = Box::pin(node.leave_room(room.name()));
    assert!((&mut leaving).now_or_never().is_none(), "it waits for its turn");
    let mut ending = Box::pin(node.shutdown());
    assert!((&mut ending).now_or_never().is_none(), "it waits for its turn, too");
    drop(release);
    tokio::time::timeout(Duration::from_secs(60), node.shutdown()).await.expect("the node shuts down");
    // What was asked for before was done.
    assert_eq!(opening.await.map(|room| room.name().clone()), Ok(name));
    assert_eq!(leaving.await, Ok(()));
    ending.await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rooms_are_opened_though_the_network_has_given_up() {
    let (node, room) = start("alice").await;
    let mut events = node.subscribe();
    let mut warning = None;
    while warning != Some(Code::NetworkStopped) {
        node.inner.shared.network.crash().await;
        warning = loop {
            if let Update::Warning { code, .. } = events.next().await.unwrap() {
                break Some(code);
            }
        };
    }
    let other = node.open_room(&"other".parse().unwrap()).await.unwrap();
    for room in [&room, &other] {
        room.post(&Post::text("to whom it may concern")).await.unwrap();
        node.leave_room(room.name()).await.unwrap();
        assert_eq!(texts(&node.open_room(room.name()).await.unwrap()).await.len(), 1);
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leave_cancelled_before_its_turn_keeps_the_room() {
    let (node, room) = start("alice").await;
    let turn = node.inner.turns.lock().await;
    assert!(node.leave_room(room.name()).now_or_never().is_none());
    drop(turn);
    // This call waits for the same lock. If the room were still being left, it would be gone afterwards.
    node.open_room(&"other".parse().unwrap()).await.unwrap();
    assert!(node.room(room.name()).is_some());
    room.post(&Post::text("still here")).await.unwrap();
    node.shutdown().await;
}

/// Single-threaded, so that the network answers only while this test awaits.
#[tokio::test]
async fn cancelled_open_leaves_no_orphan_room() {
    let node = config("alice").start().await.unwrap();
    let store = node.inner.shared.store.clone();
    let name = "general".parse().unwrap();
    let mut opening = Box::pin(node.open_room(&name));
    for _ in 0..10 {
        assert!((&mut opening).now_or_never().is_none(), "the network stands still");
        // Lets the call get as far as it can without the network.
        futures::executor::block_on(store.settle()).unwrap();
    }
    drop(opening);
    let entered = tokio::time::timeout(Duration::from_secs(60), until(|| node.room(&name).is_some()));
    entered.await.expect("the room that was entered is known");
    let room = node.open_room(&name).await.unwrap();
    room.post(&Post::text("hello")).await.unwrap();
    assert_eq!((node.rooms().len(), texts(&room).await.len()), (1, 1));
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_newest_messages_are_read_while_the_history_is_loaded() {
    let disk = tempfile::tempdir().unwrap();
    let config = config("alice").memory(false).data_dir(disk.path());
    let node = config.start().await.unwrap();
    let name = "general".parse().unwrap();
    let room = node.open_room(&name).await.unwrap();
    let saying = (0..300).map(|n| {
        let room = room.clone();
        async move { room.post(&Post::text(format!("line {n}"))).await.unwrap() }
    });
    futures::future::join_all(saying).await;
    let before = room.fingerprint().await.unwrap();
    node.leave_room(&name).await.unwrap();

    let mut events = node.subscribe();
    let loading = node.inner.shared.store.hold_loading().await;
    let room = node.open_room(&name).await.unwrap();
    let newest = texts(&room).await;
    assert_eq!(newest.len(), 100);
    assert_eq!(newest.last(), Some(&("alice".into(), "line 299".into())));
    let earlier = room.lines(Page::Before(distchat_crdt::Key::MIN, 5)).await.unwrap();
    assert_eq!(earlier, []);
    // Commands that need the whole room wait until it is loaded.
    let said = {
        let room = room.clone();
        tokio::spawn(async move { room.post(&Post::text("line 300")).await })
    };
    assert_eq!(room.info().messages, 0);
    drop(loading);
    said.await.unwrap().unwrap();
    let opened = events.next().await.unwrap();
    let Update::Room { messages, fingerprint, state, .. } = opened else { panic!("{opened:?}") };
    assert_eq!((messages, fingerprint, state), (before.messages, before.fingerprint, RoomState::Open));
    assert_eq!(texts(&room).await.last(), Some(&("alice".into(), "line 300".into())));
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rooms_that_are_not_open_are_searched_too() {
    let temp = tempfile::tempdir().unwrap();
    let config = || config("alice").memory(false).data_dir(temp.path());
    let node = config().start().await.unwrap();
    let names: [RoomName; 2] = ["general", "rust"].map(|name| name.parse().unwrap());
    let mut said = Vec::new();
    for name in &names {
        let room = node.open_room(name).await.unwrap();
        let first = room.post(&Post::text("hello world")).await.unwrap();
        room.post(&Post::Action { text: "waves hello".into() }).await.unwrap();
        said.push(room.post(&Post::Reply { to: first.key, text: "hello again".into() }).await.unwrap());
    }
    node.shutdown().await;
    assert_eq!(node.search("hello", 9).await, Err(SearchError::Closed));
    assert_eq!(node.search(" ", 9).await, Err(SearchError::Empty));

    let node = config().start().await.unwrap();
    let found = node.search("HELLO aga", 9).await.unwrap();
    assert_eq!(found.indexing, None);
    let expect: Vec<_> = names
        .iter()
        .cloned()
        .zip(said)
        .map(|(room, posted)| crate::Hit { room, message: posted.line.unwrap() })
        .rev()
        .collect();
    assert_eq!(found.hits, expect);
    let found = node.search("hello", 9).await.unwrap();
    assert_eq!(found.hits.len(), 6);
    assert!(found.hits.iter().all(|hit| hit.message.nick == "alice" && hit.message.own && !hit.message.future));
    let forms: Vec<_> =
        found.hits.iter().map(|hit| (hit.message.quote.is_some(), hit.message.body.is_action())).collect();
    assert_eq!(forms[..3], [(true, false), (false, true), (false, false)], "{forms:?}");
    node.shutdown().await;
}

/// The room crashes when the message arrives, and again whenever the message is shown or the room is loaded.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_that_crashes_its_room_each_time_is_set_aside_and_the_room_lives() {
    for as_name in [false, true] {
        let disk = tempfile::tempdir().unwrap();
        let config = || config("alice").memory(false).data_dir(disk.path());
        let node = config().start().await.unwrap();
        let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
        let other = node.open_room(&"other".parse().unwrap()).await.unwrap();
        room.post(&Post::text("before")).await.unwrap();
        let mut events = node.subscribe();
        // The message is on disk before it is processed for display, so the call succeeds.
        if as_name {
            room.post(&Post::Nick { nick: crate::room::CRASHES.into() }).await.unwrap();
        } else {
            // The room crashes meanwhile, so the result of this call does not matter here.
            let room = room.clone();
            tokio::spawn(async move { room.post(&Post::text(crate::room::CRASHES)).await });
        }
        let line_count = if as_name { 1 } else { 2 };
        let shown = loop {
            let reading = tokio::time::timeout(Duration::from_secs(30), texts(&room));
            let shown = reading.await.expect("the room does not live");
            if shown.len() == line_count && room.info().state == RoomState::Restarted {
                break shown;
            }
        };
        let mut restarts = 0;
        let named = loop {
            match events.next().await.unwrap() {
                Update::Room { room: crashed, state, .. } => {
                    assert_eq!((crashed.as_str(), state), ("general", RoomState::Restarted));
                    restarts += 1;
                }
                Update::Warning { code, message } => {
                    assert_eq!(code, Code::MessageWithheld);
                    break message;
                }
                _ => {}
            }
        };
        assert!(restarts <= 2, "the second crash is enough to look closely: {restarts}");
        assert!(named.contains(" of room `general` crashes the program"), "{named}");
        let expect = if as_name {
            &["before"][..]
        } else {
            &["before", "[a message that is hidden because it crashed the program]"]
        };
        assert_eq!(shown.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>(), expect);

        room.post(&Post::text("found")).await.unwrap();
        assert_eq!(node.search("found", 10).await.unwrap().hits.len(), 1);
        assert_eq!(node.search("crashes", 10).await.unwrap().hits, [], "what is not shown is not found");

        // The room still has the message, and the crashes do not count.
        let held = room.fingerprint().await.unwrap();
        for _ in 0..MAX_RESTARTS {
            room.crash().await.unwrap();
            assert_eq!(room.fingerprint().await.unwrap(), held);
        }
        assert_eq!(other.info().state, RoomState::Open, "the other room has not noticed");
        node.shutdown().await;
        let node = config().start().await.unwrap();
        let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
        assert_eq!(room.fingerprint().await.unwrap(), held);
        assert_eq!(texts(&room).await.len(), expect.len() + 1);
        assert_eq!(room.info().state, RoomState::Open, "it does not crash any more");
        node.shutdown().await;
    }
}

/// A message of another author that crashes every node except the author's own.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_message_of_another_node_that_crashes_its_room_is_set_aside_and_nobody_else_notices() {
    let disk = tempfile::tempdir().unwrap();
    let config_of_alice = || config("alice").memory(false).data_dir(disk.path());
    let alice = config_of_alice().start().await.unwrap();
    let bob = config("bob").start().await.unwrap();
    let mut bobs_events = bob.subscribe();
    bob.connect(alice.listeners().remove(0)).await.unwrap();
    let [general, other] = ["general", "other"].map(|name| name.parse::<crate::RoomName>().unwrap());
    let at_alice = alice.open_room(&general).await.unwrap();
    let other_at_alice = alice.open_room(&other).await.unwrap();
    let at_bob = bob.open_room(&general).await.unwrap();
    let other_at_bob = bob.open_room(&other).await.unwrap();
    let mut events = alice.subscribe();
    let said = at_bob.post(&Post::text(crate::room::CRASHES_OTHERS)).await.unwrap();
    let named = loop {
        if let Update::Warning { code: Code::MessageWithheld, message } = events.next().await.unwrap() {
            break message;
        }
    };
    assert!(
        named.contains(" of room `general` crashes the program") && named.contains(&said.key.id.short()),
        "{named}"
    );

    // Both nodes go on, in both directions and in both rooms.
    for (from, to, text) in [
        (&at_bob, &at_alice, "said after it"),
        (&at_alice, &at_bob, "and answered"),
        (&other_at_bob, &other_at_alice, "elsewhere"),
        (&other_at_alice, &other_at_bob, "elsewhere, too"),
    ] {
        from.post(&Post::text(text)).await.unwrap();
        let heard = async {
            while texts(to).await.last().map(|(_, text)| text.clone()) != Some(text.to_owned()) {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        tokio::time::timeout(Duration::from_secs(60), heard).await.unwrap_or_else(|_| panic!("{text} is not heard"));
    }
    assert_eq!(other_at_alice.info().state, RoomState::Open);
    let held = at_bob.fingerprint().await.unwrap();
    assert_eq!(at_alice.fingerprint().await.unwrap(), held, "it is held all the same");
    assert_eq!(texts(&at_bob).await[0].1, crate::room::CRASHES_OTHERS, "and shown where it does no harm");
    bob.shutdown().await;
    while let Some(event) = bobs_events.next().await {
        let alarming = matches!(event, Update::Warning { .. } | Update::Room { state: RoomState::Restarted, .. });
        assert!(!alarming, "he has noticed: {event:?}");
    }

    alice.shutdown().await;
    let alice = config_of_alice().start().await.unwrap();
    let at_alice = alice.open_room(&general).await.unwrap();
    assert_eq!(at_alice.fingerprint().await.unwrap(), held);
    assert_eq!(texts(&at_alice).await.len(), 3);
    assert_eq!(at_alice.info().state, RoomState::Open, "it does not crash any more");
    alice.shutdown().await;
}

/// The message arrives in one commit with others, and another commit follows before the room crashes.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_committed_with_a_crashing_one_are_reported_once() {
    let offline = |name| config(name).offline(true);
    let alice = offline("alice").start().await.unwrap();
    let bob = offline("bob").start().await.unwrap();
    let name = "general".parse().unwrap();
    let room = alice.open_room(&name).await.unwrap();
    let at_bob = bob.open_room(&name).await.unwrap();
    for text in ["one", crate::room::CRASHES_OTHERS, "two"] {
        at_bob.post(&Post::text(text)).await.unwrap();
    }
    let mut messages = at_bob.export(None, usize::MAX).await.unwrap().messages;
    bob.shutdown().await;
    // An author who has used one key in two places.
    let forked = Keypair::from_seed([7; 32]);
    for body in [vec![1], vec![2]] {
        let room = RoomId::of(&name);
        let time = Timestamp(1);
        let draft = Draft { room, seq: 0, time, prev: None, seen: Vec::new(), kind: u32::MAX - 1, body };
        messages.push(draft.sign(&forked).unwrap().bytes().to_vec());
    }

    let mut events = alice.subscribe();
    let store = alice.inner.shared.store.clone();
    let (release, held) = sync_channel(0);
    store.hold(held).await;
    let importing = tokio::spawn({
        let room = room.clone();
        async move { room.import(messages).await }
    });
    until(|| store.queued() > 0).await;
    let saying = tokio::spawn({
        let room = room.clone();
        async move { room.post(&Post::text("three")).await }
    });
    until(|| store.queued() > 1).await;
    drop(release);
    importing.await.unwrap().unwrap();
    saying.await.unwrap().unwrap();
    room.post(&Post::text("four")).await.unwrap();

    let mut told = Vec::new();
    let mut forks = Vec::new();
    while told.last().is_none_or(|(text, _)| text != "four") {
        match events.next().await.unwrap() {
            Update::Line { change: crate::Change::Added(line), .. } => told.push((line.text().to_owned(), line.late)),
            Update::Forked { author, .. } => forks.push(author),
            _ => {}
        }
    }
    assert_eq!(told, ["one", "two", "three", "four"].map(|text| (text.to_owned(), false)));
    assert_eq!(forks, [forked.author()]);
    alice.shutdown().await;
}

/// Messages disappear from a table for an unknown reason.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn damage_found_at_runtime_is_reported_and_repaired_at_next_start() {
    let disk = tempfile::tempdir().unwrap();
    let config = || config("alice").memory(false).data_dir(disk.path());
    let node = config().start().await.unwrap();
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    let other = node.open_room(&"other".parse().unwrap()).await.unwrap();
    for text in ["one", "two", "three"] {
        room.post(&Post::text(text)).await.unwrap();
    }
    let mut events = node.subscribe();
    let store = node.inner.shared.store.clone();
    store.sql("DROP TRIGGER message_removed; DELETE FROM message WHERE room = 1 AND seq = 1").await;
    room.crash().await.unwrap();
    let mut states = Vec::new();
    let mut told = None;
    while states.last() != Some(&RoomState::Failed) {
        match events.next().await.unwrap() {
            Update::Room { state, .. } => states.push(state),
            Update::Warning { code, message } => told = Some((code, message)),
            _ => {}
        }
    }
    assert_eq!(states, [RoomState::Restarted, RoomState::Failed], "nothing is tried that cannot help");
    let (code, message) = told.unwrap();
    assert!(
        code == Code::HistoryDamaged && message.contains("general") && message.contains("the next start"),
        "{message}"
    );
    other.post(&Post::text("still here")).await.unwrap();
    node.shutdown().await;

    let node = config().start().await.unwrap();
    assert!(node.warnings()[0].contains("was damaged"), "{:?}", node.warnings());
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    room.post(&Post::text("four")).await.unwrap();
    let texts: Vec<String> = texts(&room).await.into_iter().map(|(_, text)| text).collect();
    assert!(texts.ends_with(&["three".into(), "four".into()]), "{texts:?}");
    node.shutdown().await;
}

async fn wait_state(events: &mut crate::Subscription<Update>, wanted: RoomState) {
    while !matches!(events.next().await.unwrap(), Update::Room { state, .. } if state == wanted) {}
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_room_whose_disk_is_full_pauses_and_goes_on() {
    let (node, room) = start("alice").await;
    let other = node.open_room(&"other".parse().unwrap()).await.unwrap();
    let said = room.post(&Post::text("before")).await.unwrap();
    let mut events = node.subscribe();
    let store = node.inner.shared.store.clone();
    store.sql("PRAGMA max_page_count = 1").await;
    let long = "x".repeat(16_000);
    for room in [&room, &room, &other] {
        let error = room.post(&Post::text(&long)).await.unwrap_err();
        assert_eq!(error.code(), Code::RoomPaused, "{error}");
        assert!(error.to_string().contains("free some"), "{error}");
    }
    wait_state(&mut events, RoomState::Paused).await;
    assert_eq!([room.info().state, other.info().state], [RoomState::Paused; 2]);
    assert_eq!(room.lines(Page::Newest(10)).await.unwrap(), [said.line.unwrap()]);
    assert_eq!(room.import(Vec::new()).await.unwrap_err().code(), Code::RoomPaused);
    assert_eq!(room.export(None, 1000).await.unwrap().messages.len(), 2);
    room.crash().await.unwrap();
    assert_eq!(room.post(&Post::text("hello")).await.unwrap_err().code(), Code::RoomPaused, "a crash changes nothing");
    store.sql("PRAGMA max_page_count = 4294967294").await;
    until(|| room.info().state == RoomState::Open && other.info().state == RoomState::Open).await;
    room.post(&Post::text("after")).await.unwrap();
    let told = texts(&room).await.into_iter().map(|(_, text)| text).collect::<Vec<_>>();
    assert_eq!(told, ["before", "after"]);
    node.shutdown().await;
}

#[tokio::test]
async fn dropped_node_keeps_its_profile_locked() {
    let directory = tempfile::tempdir().unwrap();
    let config = config("alice").memory(false).offline(true).data_dir(directory.path());
    let node = config.clone().start().await.unwrap();
    let running = Arc::downgrade(&node.inner);
    drop(node);

    let in_use = config.start().await.unwrap_err();
    assert_eq!(in_use.code(), Code::InUse, "{in_use}");
    let node = Node { inner: running.upgrade().unwrap() };
    node.shutdown().await;
}

#[tokio::test]
async fn parts_are_freed_after_the_shutdown() {
    let node = Node::builder().memory(true).offline(true).conversations(true).start().await.unwrap();
    node.teams().create("acme", None, None).await.unwrap();
    node.inbox().start_notifications();
    // Nearly every part holds the account.
    let account = Arc::downgrade(&node.inner.account);
    node.shutdown().await;
    drop(node);

    let freed = async {
        while account.strong_count() > 0 {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), freed).await.unwrap();
}

#[tokio::test]
async fn failed_erasure_is_reported_when_a_later_one_succeeds() {
    let (node, room) = start("alice").await;
    room.post(&Post::text("stays")).await.unwrap();
    let store = node.inner.shared.store.clone();
    store.sql("CREATE TEMP TRIGGER stuck BEFORE DELETE ON message BEGIN SELECT RAISE(ABORT, 'stuck'); END").await;
    node.inner.account.note(AccountInput::Erase(room.name().clone(), None)).await.unwrap();

    let mut events = node.subscribe();
    let was_stored = node.forget_room(&"other".parse().unwrap()).await.unwrap();
    assert!(!was_stored);
    node.shutdown().await;
    loop {
        let event = events.next().await.expect("a warning");
        if matches!(event, Update::Warning { message, .. } if message.contains("`forget` in general")) {
            break;
        }
    }
}

#[tokio::test]
async fn records_of_a_third_author_do_not_count_towards_the_limit() {
    let node = Node::builder().memory(true).offline(true).conversations(true).start().await.unwrap();
    let partner = Keypair::from_seed([1; 32]).author();
    let contact = node.allow(partner).await.unwrap();
    let room = node.open_room(&contact.room).await.unwrap();
    let kind = crate::model::kinds::record(0);
    let draft =
        Draft { room: room.slot().id, seq: 0, time: Timestamp(1), prev: None, seen: Vec::new(), kind, body: vec![1] };
    let foreign = draft.sign(&Keypair::from_seed([2; 32])).unwrap();
    room.import(vec![foreign.bytes().to_vec()]).await.unwrap();
    let own = room.post(&crate::Post::Record { kind: 0, body: vec![2] }).await.unwrap();

    let records = room.records(0, crate::Key::MIN, 1).await.unwrap();
    assert_eq!(records.iter().map(|record| record.key).collect::<Vec<_>>(), [own.key]);
    node.shutdown().await;
}
