//! Reactions, nicks, topics, and which messages came late.

use distchat_crdt::{Content, kind};

use super::*;
use crate::model::kinds::{Annotation, current_reactions};

const ANY_TIME: Timestamp = Timestamp(u64::MAX);

fn said(author: u8, seq: u64, time: u64, content: Content<'_>) -> Message {
    message(author, seq, time, content.kind(), &content.body())
}

async fn reactions(store: &Store, room: RoomNo, to: &[Key], horizon: Timestamp) -> Vec<Annotation> {
    let found = store.about(room, kind::REACTION, to.iter().copied().collect(), horizon).await.unwrap();
    to.iter().filter_map(|key| found.get(key)).flat_map(|all| current_reactions(all)).cloned().collect()
}

async fn store() -> (Store, RoomNo) {
    let store = Store::open(None).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    (store, room)
}

#[tokio::test]
async fn message_that_comes_again_in_a_large_commit_counts_once() {
    let (store, room) = store().await;
    let messages: Vec<Message> = (0..200).map(|seq| said(0, seq, 10 + seq, Content::Text("hello"))).collect();
    save(&store, room, vec![messages[100].clone()]).await.unwrap();
    save(&store, room, messages.clone()).await.unwrap();
    assert_eq!(store.holds(room, messages.iter().map(Message::key).collect()).await.unwrap(), [true; 200]);
    assert_eq!(
        store.size(room).await.unwrap(),
        messages.iter().map(|message| message.bytes().len() as u64).sum::<u64>()
    );
}

#[tokio::test]
async fn an_authors_last_reaction_holds() {
    let (store, room) = store().await;
    let target = said(0, 0, 10, Content::Text("hello"));
    let other = said(0, 1, 11, Content::Text("bye"));
    let to = target.key();
    let about = other.key();
    let react = |author, seq, time, emoji| said(author, seq, time, Content::Reaction { to, emoji });
    let first = react(1, 0, 20, "a");
    let withdrawn = react(2, 1, 30, "");
    let by_three = react(3, 0, 40, "d");
    let mut messages = vec![target, other, first, react(2, 0, 21, "b"), by_three.clone(), withdrawn];
    let elsewhere = said(1, 2, 41, Content::Reaction { to: about, emoji: "e" });
    messages.extend([elsewhere.clone(), message(4, 0, 42, kind::REACTION, &[&to.to_bytes()[..], b"\xff"].concat())]);
    // A reaction that is not valid UTF-8 does not replace a valid one.
    messages.push(message(1, 2, 50, kind::REACTION, &[&to.to_bytes()[..], b"\xff"].concat()));
    // Not in order.
    messages.push(react(1, 1, 25, "c"));
    let by_one = messages.last().unwrap().clone();
    save(&store, room, messages).await.unwrap();

    let of = |message: &Message, emoji: &str| Annotation {
        seq: message.seq(),
        key: message.key(),
        author: message.author(),
        to,
        text: emoji.to_owned(),
    };
    assert_eq!(reactions(&store, room, &[to], ANY_TIME).await, [of(&by_one, "c"), of(&by_three, "d")]);
    let both = reactions(&store, room, &[about, Key::MIN, to], ANY_TIME).await;
    assert_eq!(both.iter().map(|reaction| reaction.text.as_str()).collect::<Vec<_>>(), ["e", "c", "d"]);
    // A reaction that is dated in the future counts from that time on.
    let then = reactions(&store, room, &[to], Timestamp(24)).await;
    assert_eq!(then.iter().map(|reaction| reaction.text.as_str()).collect::<Vec<_>>(), ["a", "b"]);
}

#[tokio::test]
async fn reads_of_short_kinds_are_truncated() {
    let (store, room) = store().await;
    let target = said(0, 0, 10, Content::Text("hello"));
    let long = "👍".repeat(4000);
    let react = said(1, 0, 20, Content::Reaction { to: target.key(), emoji: &long });
    let named = said(2, 0, 21, Content::Nick(&long));
    save(&store, room, vec![target.clone(), react, named]).await.unwrap();
    let reactions = reactions(&store, room, &[target.key()], ANY_TIME).await;
    assert_eq!(reactions.iter().map(|reaction| reaction.text.as_str()).collect::<Vec<_>>(), [&long[..256]]);
    let nicks = store.nicks(room).await.unwrap();
    assert_eq!(nicks.iter().map(|nick| &nick.body[..]).collect::<Vec<_>>(), [&long.as_bytes()[..512]]);
}

/// Somebody can change their name any number of times.
#[tokio::test]
async fn of_each_authors_names_the_newest_are_known_and_searches_show_no_others() {
    let store = Store::open_waiting(None);
    let room = store.room(&name("general")).await.unwrap();
    let nick = |n: u64| format!("name {n}");
    let mut messages: Vec<Message> = (0..100).map(|n| said(1, n, 100 * (n + 1), Content::Nick(&nick(n)))).collect();
    messages.extend((0..101).map(|n| said(1, 0, 100 * n + 50, Content::Text("hello"))));
    messages.push(said(2, 0, 70, Content::Nick("pat")));
    save(&store, room, messages).await.unwrap();
    super::search::complete(&store).await;

    let nicks = store.nicks(room).await.unwrap();
    let of = |author: u8| nicks.iter().filter(move |name| name.author == keypair(author).author());
    assert_eq!(of(2).count(), 1);
    assert!((12..=48).contains(&of(1).count()), "{}", of(1).count());
    assert!(of(1).any(|name| name.body == nick(99).into_bytes()));
    let found = store.find(ParsedQuery::parse("hello").unwrap(), 1000).await.unwrap();
    assert_eq!(found.hits.len(), 101);
    for hit in found.hits {
        let known = of(1).filter(|name| name.key < hit.message.key).max_by_key(|name| name.key);
        assert_eq!(hit.nick, known.map(|name| (name.key, name.body.clone())));
    }
}

#[tokio::test]
async fn the_last_topic_holds() {
    let (store, room) = store().await;
    assert_eq!(store.topic(room, ANY_TIME).await.unwrap(), None);
    let topics: Vec<Message> =
        (0..3).map(|n| said(0, n, 10 + 10 * n, Content::Topic(["birds", "whales", "bees"][n as usize]))).collect();
    save(&store, room, topics.clone()).await.unwrap();
    save(&store, room, vec![message(0, 3, 90, kind::TOPIC, b"\xff")]).await.unwrap();
    for (horizon, at) in [(ANY_TIME, 2), (Timestamp(29), 1), (Timestamp(10), 0)] {
        let topic = store.topic(room, horizon).await.unwrap().unwrap();
        assert_eq!((topic.key, topic.author), (topics[at].key(), topics[at].author()));
        assert_eq!(topic.text, ["birds", "whales", "bees"][at]);
    }
    assert_eq!(store.topic(room, Timestamp(9)).await.unwrap(), None);
}

#[tokio::test]
async fn late_flag_is_stored() {
    let temp = tempfile::tempdir().unwrap();
    let path = temp.path().join("h");
    let store = Store::open(Some(&path)).unwrap();
    let room = store.room(&name("general")).await.unwrap();
    let messages: Vec<Message> = (0..4).map(|n| said(0, n, 10 + n, Content::Text("x"))).collect();
    let own = keypair(9).author();
    for (range, frontier) in [
        (2..3, FRONTIER),
        (0..1, Frontier { key: messages[2].key(), is_catching_up: true }),
        (1..2, Frontier { key: messages[1].key(), is_catching_up: true }),
    ] {
        let (sender, done) = oneshot::channel();
        let commit = Arc::new(commit_of(messages[range].to_vec()));
        let done_fn = Box::new(move |result| drop(sender.send(result)));
        store
            .submit(CommitJob {
                is_outgoing: false,
                is_gossip: false,
                tokens: Vec::new(),
                room,
                own,
                commit,
                arrived_ms: 7,
                frontier,
                done: done_fn,
            })
            .await
            .unwrap();
        done.await.unwrap().unwrap();
    }
    store.close().await;

    let store = Store::open(Some(&path)).unwrap();
    let late: Vec<bool> = store
        .lines(room, Page::Newest(9), distchat_crdt::Timestamp::MAX)
        .await
        .unwrap()
        .iter()
        .map(|line| line.late)
        .collect();
    assert_eq!(late, [true, false, false]);
    assert_eq!(store.load(room, own).await.unwrap().interrupted_frontier, Some(messages[1].key()));
    save(&store, room, vec![messages[3].clone()]).await.unwrap();
    assert_eq!(store.load(room, own).await.unwrap().interrupted_frontier, None);
    store.close().await;
}
