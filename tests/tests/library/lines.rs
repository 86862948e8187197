//! Lines and their changes, records, and posts that are repeated.

use distchat_node::{
    Body, Change, Code, Delivery, FileState, GuestId, Key, Line, MAX_BATCH, MAX_BODY, Node, Page, Post, PostToken,
    Room, RoomError, RoomState, StateChange, Subscription, Update,
};
use distchat_tests::{PATIENCE, helpers::random::Random};

use super::{start, start_at};

async fn open(name: &str) -> (Node, Room) {
    let node = start(name).await;
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    (node, room)
}

async fn post(room: &Room, post: Post) -> Key {
    room.post(&post).await.unwrap().key
}

async fn next(changes: &mut Subscription<Change>) -> Change {
    tokio::time::timeout(PATIENCE, changes.next()).await.unwrap().unwrap()
}

async fn added(changes: &mut Subscription<Change>) -> Line {
    match next(changes).await {
        Change::Added(line) => (*line).clone(),
        other => panic!("{other:?}"),
    }
}

async fn changed(changes: &mut Subscription<Change>) -> Line {
    match next(changes).await {
        Change::Changed(line) => (*line).clone(),
        other => panic!("{other:?}"),
    }
}

fn quoted(line: &Line) -> Option<&Body> {
    line.quote.as_ref()?.line.as_ref().map(|line| &line.body)
}

#[tokio::test]
async fn subscription_follows_reactions_edits_and_quotes() {
    let (node, room) = open("alice").await;
    let mut changes = room.subscribe();
    let to = post(&room, Post::text("lunch?")).await;
    assert_eq!(added(&mut changes).await.body, Body::Text("lunch?".into()));
    let reply = post(&room, Post::Reply { to, text: "yes".into() }).await;
    assert_eq!(quoted(&added(&mut changes).await), Some(&Body::Text("lunch?".into())));

    post(&room, Post::Reaction { to, emoji: "🍕".into() }).await;
    let reactions = changed(&mut changes).await.reactions;
    assert_eq!(&*reactions[0].emoji, "🍕");
    assert_eq!(&reactions[0].authors[..], &[node.author()][..]);

    post(&room, Post::Edit { to, text: "dinner?".into() }).await;
    let line = changed(&mut changes).await;
    let answer = changed(&mut changes).await;
    assert_eq!(line.body.text(), "dinner?");
    assert!(line.edited);
    assert_eq!(line.reactions.len(), 1);
    assert_eq!(answer.key, reply);
    assert_eq!(quoted(&answer), Some(&line.body));

    post(&room, Post::Retraction { to }).await;
    let last = [changed(&mut changes).await, changed(&mut changes).await];
    assert!(last[0].body.is_deleted() && !last[0].edited && quoted(&last[1]).unwrap().is_deleted());
    assert_eq!(room.lines(Page::Newest(9)).await.unwrap(), last);

    node.leave_room(room.name()).await.unwrap();
    assert_eq!(changes.next().await, None);
    assert_eq!(room.subscribe().next().await, None);
    node.shutdown().await;
}

/// Whatever the order in which messages arrive, a subscriber that applies the changes has the lines of the room.
#[tokio::test]
#[ignore = "slow"]
async fn changes_add_up_to_the_lines_in_any_order_of_arrival() {
    let (source, room) = open("alice").await;
    let mut keys = vec![post(&room, Post::text("first")).await];
    for n in 0..6 {
        let to = keys[n / 2];
        keys.push(post(&room, Post::Reply { to, text: format!("reply {n}") }).await);
        post(&room, Post::Reaction { to, emoji: n.to_string() }).await;
        let revision = if n == 3 { Post::Retraction { to } } else { Post::Edit { to, text: format!("edit {n}") } };
        post(&room, revision).await;
        post(&room, Post::Nick { nick: format!("name {n}") }).await;
    }
    let mut messages = room.export(None, 1 << 20).await.unwrap().messages;
    let mut random = Random::seeded();
    for _ in 0..10 {
        random.shuffle(&mut messages);
        let (node, room) = open("bob").await;
        let mut changes = room.subscribe();
        let mut shown = std::collections::BTreeMap::new();
        for message in &messages {
            room.import(vec![message.clone()]).await.unwrap();
            let lines = room.lines(Page::Newest(99)).await.unwrap();
            while let Some(change) = futures::FutureExt::now_or_never(tokio::task::unconstrained(changes.next())) {
                match change.unwrap() {
                    Change::Added(line) | Change::Changed(line) => {
                        shown.insert(line.key, (*line).clone());
                    }
                    Change::Removed(key) => {
                        shown.remove(&key);
                    }
                    _ => shown = lines.iter().map(|line| (line.key, line.clone())).collect(),
                }
            }
            for line in shown.values_mut() {
                line.late = false;
            }
            assert_eq!(shown.values().cloned().collect::<Vec<_>>(), lines);
        }
        assert_eq!(shown.len(), keys.len());
        node.shutdown().await;
    }
    source.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn file_is_told_from_a_text_that_looks_like_one() {
    let (alice, hers) = open("alice").await;
    let (bob, his) = open("bob").await;
    let mut changes = his.subscribe();
    let mut upload = alice.files(&hers).upload("notes.txt", "", 0).await.unwrap();
    upload.write(b"cake".to_vec()).await.unwrap();
    let file = upload.share().await.unwrap().key;
    let text = post(&hers, Post::text("[file] notes.txt (4 B)")).await;
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    let lines = [added(&mut changes).await, added(&mut changes).await];
    assert_eq!(lines[0].body.to_string(), lines[1].body.to_string());
    assert_eq!(
        lines.each_ref().map(|line| line.body.file().map(|status| &status.state)),
        [Some(&FileState::Remote), None]
    );

    bob.files(&his).fetch(file).await.unwrap();
    while !changed(&mut changes).await.is_settled() {}
    hers.on_disks(text, 1).await.unwrap();
    let own = hers.lines(Page::These(vec![text, file, text])).await.unwrap();
    assert_eq!(own.iter().map(|line| line.delivery).collect::<Vec<_>>(), [Some(Delivery::Stored { on: 1, of: 1 }); 2]);
    alice.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn records_are_replicated_by_kind_and_are_no_lines() {
    let (alice, hers) = open("alice").await;
    let (bob, his) = open("bob").await;
    for (kind, byte) in [(0, 1), (u16::MAX, 2), (0, 3)] {
        post(&hers, Post::Record { kind, body: vec![byte, 0xff] }).await;
    }
    let mut updates = bob.subscribe();
    let mut reported = Vec::new();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    while reported.len() < 3 {
        let update = tokio::time::timeout(PATIENCE, updates.next()).await.unwrap().unwrap();
        if let Update::Record { record, .. } = update {
            reported.push(record);
        }
    }
    assert_eq!(his.records(0, Key::MIN, 9).await.unwrap(), [reported[0].clone(), reported[2].clone()]);
    assert_eq!(his.records(0, reported[0].key, 9).await.unwrap()[0].body, [3, 0xff]);
    assert_eq!(his.records(u16::MAX, Key::MIN, 9).await.unwrap(), [reported[1].clone()]);
    assert_eq!(his.lines(Page::Newest(9)).await.unwrap(), []);
    assert_eq!(bob.line_counts(None).await.unwrap().iter().map(|count| count.lines).sum::<u64>(), 0);
    alice.shutdown().await;
    bob.shutdown().await;
}

#[tokio::test]
async fn repeated_token_posts_once_also_at_once_and_after_a_restart() {
    let directory = tempfile::tempdir().unwrap();
    let hello = Post::text("hello");
    let own = PostToken::random();
    let of_guest = PostToken::random();
    let mut keys = Vec::new();
    for run in 1..=2 {
        let node = start_at("alice", Some(directory.path())).await;
        let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
        let (first, second) = tokio::join!(room.post_once(&hello, own), room.post_once(&hello, own));
        let guest = room.post_as(GuestId(1), &hello, Some(of_guest)).await.unwrap();
        keys.push([first.unwrap().key, second.unwrap().key, guest]);
        let other = Post::text("bye");
        assert_eq!(room.post_once(&other, own).await.unwrap_err().code(), Code::TokenReused);
        assert_eq!(room.post_as(GuestId(1), &other, Some(of_guest)).await.unwrap_err().code(), Code::TokenReused);
        // The same text with another token is another post, and continues the guest's chain.
        room.post_as(GuestId(1), &hello, Some(PostToken::random())).await.unwrap();
        assert_eq!(room.lines(Page::Newest(9)).await.unwrap().len(), 2 + run);
        assert!(room.members(9).await.unwrap().iter().all(|member| !member.forked));
        node.shutdown().await;
    }
    assert!(keys[0] == keys[1] && keys[0][0] == keys[0][1], "{keys:?}");
}

#[tokio::test]
async fn texts_are_posted_all_or_none_and_once() {
    let directory = tempfile::tempdir().unwrap();
    let token = PostToken::random();
    let texts = ["one", "two", "three"];
    for run in 1..=2 {
        let node = start_at("alice", Some(directory.path())).await;
        let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
        let long = "x".repeat(MAX_BODY + 1);
        assert_eq!(room.post_texts(&["lost", ""], None).await, Err(RoomError::Empty));
        let refused = room.post_texts(&["lost", &long], None).await;
        assert_eq!(refused, Err(RoomError::TooLong { len: long.len(), max: MAX_BODY }));
        let refused = room.post_texts(&vec!["lost"; 2000], None).await;
        assert!(matches!(refused, Err(RoomError::TooLong { max: MAX_BATCH, .. })), "{refused:?}");
        assert_eq!(room.post_texts(&[""; 0], None).await, Ok(Vec::new()));

        // All three share a commit.
        let before = Post::text("before");
        let after = Post::text("after");
        let (_, posted, _) = tokio::join!(room.post(&before), room.post_texts(&texts, Some(token)), room.post(&after));
        let lines = room.lines(Page::Newest(99)).await.unwrap();
        let stored: Vec<&str> = lines.iter().map(|line| line.body.text()).collect();
        assert_eq!(stored, ["before", "one", "two", "three", "after", "before", "after"][..3 + 2 * run]);
        assert!(posted.unwrap().iter().map(|posted| posted.key).eq(lines[1..4].iter().map(|line| line.key)));
        let refused = room.post_texts(&["one", "two", "three", "four"], Some(token)).await.unwrap_err();
        assert!(refused.to_string().contains("token"), "{refused}");
        node.shutdown().await;
    }
}

#[tokio::test]
async fn notices_leave_out_what_people_write() {
    let node = start("alice").await;
    let mut notices = node.subscribe_to_notices();
    let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
    let to = post(&room, Post::text("hello")).await;
    post(&room, Post::Reaction { to, emoji: "👍".into() }).await;
    post(&room, Post::Edit { to, text: "hi".into() }).await;
    node.shutdown().await;
    let mut states = Vec::new();
    while let Some(notice) = notices.next().await {
        match notice {
            Update::Room { state, .. } => states.push(state),
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(states.first(), Some(&RoomState::Open));
}

#[tokio::test]
async fn line_is_late_behind_one_that_nobody_has_watched() {
    let (alice, at_alice) = open("alice").await;
    let (bob, at_bob) = open("bob").await;
    let old = post(&at_bob, Post::text("old")).await;
    while post(&at_alice, Post::text("new")).await < old {}
    at_alice.lines(Page::Newest(1)).await.unwrap();
    let mut changes = at_alice.subscribe();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    let line = added(&mut changes).await;
    assert_eq!(line.key, old);
    assert!(line.late);
}

#[tokio::test]
async fn last_pin_in_the_order_holds_whoever_posts_it() {
    let (alice, at_alice) = open("alice").await;
    let (bob, at_bob) = open("bob").await;
    let mut lines = Vec::new();
    for (text, ends_pinned) in [("rota", true), ("wifi", false)] {
        let to = post(&at_alice, Post::text(text)).await;
        // The two have not met, and Bob does not even have the line.
        let first = post(&at_alice, Post::Pin { to, pinned: !ends_pinned }).await;
        while post(&at_bob, Post::Pin { to, pinned: ends_pinned }).await < first {}
        lines.push((to, ends_pinned));
    }
    let mut updates = bob.subscribe();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    while at_alice.fingerprint().await.unwrap() != at_bob.fingerprint().await.unwrap() {
        tokio::time::timeout(PATIENCE, updates.next()).await.unwrap();
    }
    for room in [at_alice, at_bob] {
        let read = async |page| {
            let lines = room.lines(page).await.unwrap();
            lines.iter().map(|line| (line.key, line.pinned)).collect::<Vec<_>>()
        };
        assert_eq!(read(Page::Newest(9)).await, lines);
        assert_eq!(read(Page::Pinned).await, lines[..1]);
    }
    tokio::join!(alice.shutdown(), bob.shutdown());
}

#[tokio::test]
async fn late_line_is_unread_until_the_position_is_reported_again() {
    let (alice, at_alice) = open("alice").await;
    let (bob, at_bob) = open("bob").await;
    let early = post(&at_bob, Post::text("alice: late")).await;
    let mut up_to = early;
    while up_to <= early {
        up_to = post(&at_alice, Post::text("read")).await;
    }
    let read = || alice.change_state(StateChange::Read { room: at_alice.name().clone(), up_to }).unwrap();
    let unread = async || alice.unread(at_alice.name()).await.map(|unread| (unread.lines, unread.mentions)).unwrap();
    read();
    let mut changes = at_alice.subscribe();
    alice.connect(bob.listeners().remove(0)).await.unwrap();
    while !matches!(next(&mut changes).await, Change::Added(line) if line.key == early) {}
    assert_eq!(unread().await, (1, 1));
    while unread().await != (0, 0) {
        // The delay has whole milliseconds, so this may take two.
        read();
    }
    tokio::join!(alice.shutdown(), bob.shutdown());
}

#[tokio::test]
async fn emoji_given_at_once_all_count_and_a_repeated_one_changes_nothing() {
    let (node, room) = open("alice").await;
    let to = post(&room, Post::text("fruit?")).await;
    let set = |emoji: &str, given| Post::Emoji { to, emoji: emoji.into(), given };
    let token = PostToken::random();
    let first = room.post_once(&set("🍇", true), token).await.unwrap();
    let posts = ["🍈", "🍉", "🍊", "🍋", "🍌"].into_iter().map(|emoji| post(&room, set(emoji, true)));
    futures::future::join_all(posts).await;
    assert_eq!(room.post(&set("🍍", true)).await.unwrap_err().code(), Code::NotAllowed);

    post(&room, set("🍇", false)).await;
    assert_eq!(room.post_once(&set("🍇", true), token).await.unwrap(), first);
    for emoji in ["🍈", "🍍"] {
        room.post_as(GuestId(1), &set(emoji, true), None).await.unwrap();
    }
    let line = room.lines(Page::Newest(1)).await.unwrap().remove(0);
    assert_eq!(line.reactions[0].emoji, "🍈 🍉 🍊 🍋 🍌");
    let groups = line.split_reactions();
    let counts: Vec<_> = groups.iter().map(|group| (group.emoji.as_str(), group.authors.len())).collect();
    assert_eq!(counts, [("🍈", 2), ("🍉", 1), ("🍊", 1), ("🍋", 1), ("🍌", 1), ("🍍", 1)]);
    assert_eq!(line.toggle_reaction(node.author(), "🍉"), set("🍉", false));
    node.shutdown().await;
}

#[test]
#[ignore = "slow"]
fn catching_up_needs_a_new_answer() {
    let Some(lan) = distchat_tests::skip::lan_or_skip(2) else { return };
    let ann = lan.host(0).chat("ann").room("general").start();
    ann.say_and_wait("before the cut");
    let work = async {
        let node = Node::builder().memory(true).same_machine(false).start().await.unwrap();
        let room = node.open_room(&"general".parse().unwrap()).await.unwrap();
        assert_eq!(room.catch_up(PATIENCE).await, Ok(true));
        assert_eq!(room.lines(Page::Newest(9)).await.unwrap().len(), 1);
        lan.split(&[0], &[1]);
        assert_eq!(room.catch_up(std::time::Duration::from_secs(1)).await, Ok(false));
        node.shutdown().await;
    };
    // The runtime's threads begin in the host's namespace.
    lan.on(1, || tokio::runtime::Runtime::new().unwrap().block_on(work));
}
