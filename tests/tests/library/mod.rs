//! What the library promises to programs that embed it, where the command line would not show it.

mod api;
mod cards;
mod folds;
mod inbox;
mod lines;
mod presence;
mod relay;
mod unlisted;

use std::{
    path::Path,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use distchat_node::{
    Body, Key, Line, Node, Page, Post, Posted, Receipt, Room, RoomError, Subscription, SyncState, Update,
};

/// Starts a node in memory that no other node can find.
async fn start(name: &str) -> Node {
    start_at(name, None).await
}

/// Like [`start`], but with a history on disk, if `disk` is given.
async fn start_at(name: &str, disk: Option<&Path>) -> Node {
    let mut config = Node::builder()
        .profile(name)
        .memory(disk.is_none())
        .mdns(false)
        .same_machine(false)
        .listen(["/ip4/127.0.0.1/tcp/0".parse().unwrap()]);
    config.data_dir = disk.map(Path::to_owned);
    config.start().await.unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledged_message_is_read_with_its_nick() {
    let node = start("alice").await;
    for n in 0..100 {
        let room = node.open_room(&format!("room{n}").parse().unwrap()).await.unwrap();
        room.post(&Post::text("hello")).await.unwrap();
        let messages = room.lines(Page::Newest(10)).await.unwrap();
        assert_eq!(messages.iter().map(|message| &*message.nick).collect::<Vec<_>>(), ["alice"], "round {n}");
    }
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn equal_fingerprints_mean_that_equal_transcripts_are_read() {
    let alice = start("alice").await;
    let bob = start("bob").await;
    let mut events = bob.subscribe();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    for n in 0..50 {
        let name = format!("room{n}").parse().unwrap();
        let at_alice = alice.open_room(&name).await.unwrap();
        let at_bob = bob.open_room(&name).await.unwrap();
        for text in ["one", "two"] {
            at_alice.post(&Post::text(text)).await.unwrap();
        }
        while at_alice.fingerprint().await.unwrap() != at_bob.fingerprint().await.unwrap() {
            events.next().await.unwrap();
        }
        let transcript = |messages: Vec<Line>| -> Vec<(String, String)> {
            messages.into_iter().map(|message| (message.nick.clone(), message.text().to_owned())).collect()
        };
        let here = transcript(at_alice.lines(Page::Newest(10)).await.unwrap());
        assert_eq!(here.len(), 2);
        assert_eq!(transcript(at_bob.lines(Page::Newest(10)).await.unwrap()), here, "round {n}");
    }
    alice.shutdown().await;
    bob.shutdown().await;
}

/// Connects two nodes, and waits until both hold the same messages.
async fn meet((node, room): (&Node, &Room), (peer, peer_room): (&Node, &Room)) {
    let mut events = [node.subscribe(), peer.subscribe()];
    node.connect(peer.listeners().remove(0)).await.unwrap();
    for events in &mut events {
        until(events, |event| matches!(event, Update::Synced { .. })).await;
    }
    assert_eq!(room.fingerprint().await.unwrap(), peer_room.fingerprint().await.unwrap());
}

/// Waits until anything written from now on is newer than the message, even by authors who have not received it.
async fn after(posted: Posted) {
    while SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() <= posted.key.time.millis().into() {
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
}

async fn reactions_to(room: &Room, key: Key) -> Vec<(distchat_node::AuthorId, String)> {
    let line = room.lines(Page::These(vec![key])).await.unwrap().remove(0);
    let groups = line.reactions.iter();
    groups.flat_map(|group| group.authors.iter().map(|author| (*author, group.emoji.clone()))).collect()
}

async fn until(events: &mut Subscription<Update>, is_wanted: impl Fn(&Update) -> bool) {
    while !is_wanted(&events.next().await.unwrap()) {}
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_messages_stay_marked_and_caught_up_ones_are_not() {
    let disk = tempfile::tempdir().unwrap();
    let name = "general".parse().unwrap();
    let late = |messages: Vec<Line>| -> Vec<(String, bool)> {
        messages.into_iter().map(|message| (message.text().to_owned(), message.delay.is_some())).collect()
    };
    let expect = [("a1", false), ("b1", true), ("a2", false)].map(|(text, late)| (text.to_owned(), late));
    {
        let alice = start_at("alice", Some(disk.path())).await;
        let bob = start("bob").await;
        let at_alice = alice.open_room(&name).await.unwrap();
        let at_bob = bob.open_room(&name).await.unwrap();
        // They are not connected yet, so each talks to itself.
        after(at_alice.post(&Post::text("a1")).await.unwrap()).await;
        after(at_bob.post(&Post::text("b1")).await.unwrap()).await;
        at_alice.post(&Post::text("a2")).await.unwrap();
        meet((&alice, &at_alice), (&bob, &at_bob)).await;
        assert_eq!(late(at_alice.lines(Page::Newest(9)).await.unwrap()), expect);
        let at_bob = late(at_bob.lines(Page::Newest(9)).await.unwrap());
        assert_eq!(at_bob.iter().map(|(_, late)| *late).collect::<Vec<_>>(), [true, false, false]);
        alice.shutdown().await;
        bob.shutdown().await;
    }
    let alice = start_at("alice", Some(disk.path())).await;
    let at_alice = alice.open_room(&name).await.unwrap();
    assert_eq!(late(at_alice.lines(Page::Newest(9)).await.unwrap()), expect);
    let carol = start("carol").await;
    let at_carol = carol.open_room(&name).await.unwrap();
    meet((&alice, &at_alice), (&carol, &at_carol)).await;
    assert!(at_carol.lines(Page::Newest(9)).await.unwrap().iter().all(|message| message.delay.is_none()));
    alice.shutdown().await;
    carol.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn watched_receipts_come_from_a_peer_that_arrives_later() {
    let alice = start("alice").await;
    let bob = start("bob").await;
    alice.watch_receipts();
    let name = "general".parse().unwrap();
    let at_alice = alice.open_room(&name).await.unwrap();
    let at_bob = bob.open_room(&name).await.unwrap();
    let first = at_alice.post(&Post::text("first")).await.unwrap().key;

    let mut events = alice.subscribe();
    meet((&alice, &at_alice), (&bob, &at_bob)).await;
    let of_bob =
        |event: &Update| *event == Update::Receipt { room: name.clone(), author: bob.author(), through: first };
    until(&mut events, of_bob).await;
    alice.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn receipts_show_which_disks_hold_a_message() {
    let alice = start("alice").await;
    let bob = start("bob").await;
    let carol = start("carol").await;
    let name = "general".parse().unwrap();
    let at_alice = alice.open_room(&name).await.unwrap();
    let at_bob = bob.open_room(&name).await.unwrap();
    let at_carol = carol.open_room(&name).await.unwrap();
    let first = at_alice.post(&Post::text("first")).await.unwrap().key;
    assert_eq!(at_alice.receipt(first).await.unwrap(), Receipt { on: vec![], of: 0, said_before: false });

    let mut events = alice.subscribe();
    meet((&alice, &at_alice), (&bob, &at_bob)).await;
    let expect = Receipt { on: vec![bob.author()], of: 1, said_before: false };
    assert_eq!(at_alice.on_disks(first, 1).await.unwrap(), expect);
    let of_bob =
        |event: &Update| *event == Update::Receipt { room: name.clone(), author: bob.author(), through: first };
    until(&mut events, of_bob).await;

    // A call that waits for two disks returns when the second peer has come.
    let waiting = tokio::spawn({
        let at_alice = at_alice.clone();
        async move { at_alice.on_disks(first, 2).await }
    });
    meet((&alice, &at_alice), (&carol, &at_carol)).await;
    let mut both = waiting.await.unwrap().unwrap();
    both.on.sort_unstable();
    let mut expect = Receipt { on: vec![bob.author(), carol.author()], of: 2, said_before: false };
    expect.on.sort_unstable();
    assert_eq!(both, expect);

    // After a crash, the room asks its peers again. A peer that has left still has the message.
    at_alice.crash().await.unwrap();
    let second = at_alice.post(&Post::text("second")).await.unwrap().key;
    assert_eq!(at_alice.on_disks(second, 2).await.unwrap().of, 2);
    carol.shutdown().await;
    until(&mut events, |event| matches!(event, Update::Peer { connected: false, .. })).await;
    assert_eq!(at_alice.receipt(second).await.unwrap().on.len(), 2);
    let third = at_alice.post(&Post::text("third")).await.unwrap().key;
    assert_eq!(at_alice.on_disks(third, 1).await.unwrap().on, [bob.author()]);

    // Other nodes can find this out, too.
    let expect = Receipt { on: vec![alice.author()], of: 1, said_before: true };
    assert_eq!(at_bob.on_disks(first, 1).await.unwrap(), expect);
    let nowhere = Key { time: first.time, id: second.id };
    assert_eq!(at_bob.receipt(nowhere).await, Err(RoomError::NoReceipt));
    alice.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn post_after_a_nick_change_bears_the_new_nick() {
    let alice = start("alice").await;
    let room = alice.open_room(&"general".parse().unwrap()).await.unwrap();
    for n in 0..30 {
        let nick = format!("alice the {n}th");
        room.post(&Post::Nick { nick: nick.clone() }).await.unwrap();
        assert_eq!(room.post(&Post::text("hello")).await.unwrap().line.unwrap().nick, nick);
        room.post(&Post::Nick { nick: "al".into() }).await.unwrap();
        assert_eq!(room.members(1).await.unwrap()[0].nick, "al");
    }
    alice.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn actions_replies_reactions_and_topics_are_replicated() {
    let alice = start("alice").await;
    let bob = start("bob").await;
    let name = "general".parse().unwrap();
    let at_alice = alice.open_room(&name).await.unwrap();
    let at_bob = bob.open_room(&name).await.unwrap();
    let hello = at_alice.post(&Post::text("hello")).await.unwrap().key;
    at_alice.post(&Post::Action { text: "waves".into() }).await.unwrap();
    at_alice.post(&Post::Topic { text: "whales".into() }).await.unwrap();
    assert_eq!(at_alice.info().sync, SyncState::Alone);
    meet((&alice, &at_alice), (&bob, &at_bob)).await;
    assert_eq!(at_alice.info().sync, SyncState::InSync);
    let members = at_bob.members(9).await.unwrap();
    assert_eq!(members[0].author, bob.author(), "oneself comes first");
    assert_eq!(at_bob.members(1).await.unwrap(), members[..1]);
    let mut members: Vec<_> = members.iter().map(|member| (member.author, &*member.nick, member.online)).collect();
    let mut expect = [(alice.author(), "alice", true), (bob.author(), "bob", true)];
    members.sort_unstable();
    expect.sort_unstable();
    assert_eq!(members, expect);

    let mut events = alice.subscribe();
    at_bob.post(&Post::Reply { to: hello, text: "hi".into() }).await.unwrap();
    at_bob.post(&Post::Reaction { to: hello, emoji: "\u{1f44d}".into() }).await.unwrap();
    until(&mut events, |event| matches!(event, Update::Reacted { reaction, .. } if reaction.to == hello)).await;
    // The reaction may overtake the reply.
    while at_alice.fingerprint().await.unwrap() != at_bob.fingerprint().await.unwrap() {
        events.next().await.unwrap();
    }
    let lines = at_alice.lines(Page::Newest(9)).await.unwrap();
    let said: Vec<_> = lines.into_iter().map(|line| (line.body, line.quote.map(|quote| quote.key))).collect();
    let text = |text: &str| Body::Text(text.to_owned());
    assert_eq!(said, [(text("hello"), None), (Body::Action("waves".to_owned()), None), (text("hi"), Some(hello))]);
    for room in [&at_alice, &at_bob] {
        let reactions = reactions_to(room, hello).await;
        assert_eq!(reactions, [(bob.author(), "\u{1f44d}".to_owned())]);
        assert_eq!(room.topic().await.unwrap().map(|topic| topic.text).as_deref(), Some("whales"));
        assert_eq!(room.lines(Page::After(hello, 1)).await.unwrap()[0].text(), "waves");
    }
    at_bob.post(&Post::Reaction { to: hello, emoji: "".into() }).await.unwrap();
    assert_eq!(reactions_to(&at_bob, hello).await, []);
    alice.shutdown().await;
    bob.shutdown().await;
}
