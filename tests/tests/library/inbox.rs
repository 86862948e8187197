//! The inbox, notifications and threads. Messages are carried by hand, so that their order of arrival is known.

use distchat_node::{
    Builder, Concern, Key, Node, NotifyLevel, Page, Post, Query, Room, StateChange, Subscription, Update,
};
use distchat_tests::PATIENCE;

pub(super) struct User {
    pub(super) node: Node,
    pub(super) room: Room,
}

impl User {
    pub(super) async fn new(nick: &str) -> Self {
        Self::with(Node::builder().memory(true).nick(nick)).await
    }

    pub(super) async fn with(builder: Builder) -> Self {
        let node = builder.offline(true).start().await.unwrap();
        node.inbox().start_notifications();
        Self { room: node.open_room(&"general".parse().unwrap()).await.unwrap(), node }
    }

    pub(super) async fn say(&self, text: &str) -> Key {
        self.room.post(&Post::text(text)).await.unwrap().key
    }

    pub(super) async fn reply(&self, to: Key, text: &str) -> Key {
        self.room.post(&Post::Reply { to, text: text.into() }).await.unwrap().key
    }

    pub(super) async fn hear(&self, other: &Self) {
        let exported = other.room.export(None, 1 << 20).await.unwrap();
        self.room.import(exported.messages).await.unwrap();
    }

    /// Reads the room up to a line, with all that concerns the user there.
    pub(super) fn read(&self, up_to: Key) {
        self.node.change_state(StateChange::Seen { room: self.room.name().clone(), up_to }).unwrap();
        self.node.change_state(StateChange::Read { room: self.room.name().clone(), up_to }).unwrap();
    }

    /// The sorted texts, the unread ones with a star.
    pub(super) async fn inbox(&self) -> Vec<String> {
        let items = self.node.inbox().list(50).await.unwrap();
        let mut texts = Vec::new();
        for item in items.iter() {
            let star = if item.unread { "*" } else { "" };
            texts.push(format!("{star}{}", item.line.body));
        }
        texts.sort();
        texts
    }
}

async fn notified(updates: &mut Subscription<Update>) -> String {
    loop {
        let update = tokio::time::timeout(PATIENCE, updates.next()).await.unwrap().unwrap();
        if let Update::Notification { line, .. } = update {
            return line.body.to_string();
        }
    }
}

#[tokio::test]
async fn each_reason_concerns_the_user_and_the_sender_sees_it() {
    let user = User::new("First Last").await;
    let other = User::new("other").await;
    let root = other.say("root").await;
    other.reply(root, "before").await;
    user.hear(&other).await;
    let own = user.reply(root, "own").await;
    other.hear(&user).await;
    other.reply(own, "answer").await;
    other.reply(root, "after").await;
    other.room.post_texts(&["@all", "@here", "the very first of all", "@first"], None).await.unwrap();
    assert_eq!(other.room.lines(Page::Newest(1)).await.unwrap()[0].mentions[0].authors, [user.node.author()]);
    user.hear(&other).await;
    let lines = user.room.lines(Page::Newest(9)).await.unwrap();
    let reasons = [Concern::Reply, Concern::Thread, Concern::All, Concern::Here, Concern::Mention];
    assert!(lines.iter().filter_map(|line| line.concern).eq(reasons), "{lines:?}");
    assert_eq!(user.inbox().await, ["*@all", "*@first", "*@here", "*after", "*answer"]);
    assert_eq!(user.node.unread(user.room.name()).await.unwrap().mentions, 5);
    other.room.post(&Post::Nick { nick: "First Too".into() }).await.unwrap();
    user.hear(&other).await;
    assert_eq!(user.inbox().await.len(), 5, "a namesake takes nothing away");

    other.room.post(&Post::Retraction { to: lines[8].key }).await.unwrap();
    other.room.post(&Post::Edit { to: root, text: "root @last".into() }).await.unwrap();
    user.read(lines[8].key);
    user.hear(&other).await;
    assert_eq!(user.inbox().await, ["*root @last", "@all", "@here", "after", "answer"]);
    let room = user.room.name().clone();
    let author = other.node.author();
    user.node.change_state(StateChange::Muted { room, author, muted: true }).unwrap();
    assert_eq!(user.inbox().await, [""; 0]);
}

#[tokio::test]
async fn inbox_and_badge_leave_out_quotes_and_names_in_passing() {
    let user = User::new("Will").await;
    let other = User::new("other").await;
    let texts = ["hi Will", "it will rain", "> @all", "say \"@all\"", "`@will`", "[bot] ci: will, look"];
    other.room.post_texts(&texts, None).await.unwrap();
    user.hear(&other).await;
    assert_eq!(user.inbox().await, ["*[bot] ci: will, look", "*hi Will"]);
    assert_eq!(user.node.unread(user.room.name()).await.unwrap().mentions, 2);
}

#[tokio::test]
async fn bare_first_name_counts_until_a_namesake_comes() {
    let user = User::new("Will Smith").await;
    let other = User::new("other").await;
    other.room.post_texts(&["Will, look", "hi Will", "cc Will", "it will rain"], None).await.unwrap();
    user.hear(&other).await;
    let expected = ["*Will, look", "*cc Will", "*hi Will"];
    assert_eq!(user.inbox().await, expected);
    assert_eq!(user.node.unread(user.room.name()).await.unwrap().mentions, 3);

    let namesake = User::new("Will Jones").await;
    namesake.say("thanks, Will").await;
    user.hear(&namesake).await;
    assert_eq!(user.inbox().await, expected);
}

#[tokio::test]
async fn late_mention_stays_unread_until_it_is_seen() {
    let disk = tempfile::tempdir().unwrap();
    let builder = Node::builder().data_dir(disk.path()).nick("user");
    let user = User::with(builder.clone()).await;
    let other = User::new("other").await;
    let late = other.say("@user").await;
    // The two clocks are independent, so it may take several lines until one sorts after the mention.
    while user.say("newer").await <= late {}
    user.read(user.say("read").await);
    user.hear(&other).await;
    user.read(user.say("read on").await);
    assert_eq!(user.inbox().await, ["*@user"]);
    user.node.shutdown().await;

    let user = User::with(builder).await;
    let inbox = user.node.inbox();
    let name = user.room.name();
    assert_eq!(user.inbox().await, ["*@user"]);
    inbox.mark_seen(name, &[late]).await.unwrap();
    assert_eq!(user.inbox().await, ["@user"]);
    inbox.set_unread(name, late, true).await.unwrap();
    inbox.mark_seen(name, &[late]).await.unwrap();
    assert_eq!(user.inbox().await, ["*@user"]);
    inbox.mark_all_read().await.unwrap();
    assert_eq!(user.inbox().await, ["@user"]);

    // The log begins again, and the scan must notice that.
    user.node.forget_room(name).await.unwrap();
    let user = User { room: user.node.open_room(name).await.unwrap(), node: user.node };
    other.room.post_texts(&["filler"; 99], None).await.unwrap();
    user.hear(&other).await;
    assert_eq!(user.inbox().await, ["*@user"]);
    user.node.shutdown().await;
}

#[tokio::test]
async fn marked_room_is_unread_from_that_line_on() {
    let user = User::new("user").await;
    let other = User::new("other").await;
    let keys = [other.say("one").await, other.say("two").await, other.say("three").await];
    user.hear(&other).await;
    user.read(keys[2]);
    user.node.change_state(StateChange::Unread { room: user.room.name().clone(), from: Some(keys[1]) }).unwrap();
    for (key, left) in keys.into_iter().zip([2, 1, 0]) {
        user.read(key);
        assert_eq!(user.node.unread(user.room.name()).await.unwrap().lines, left);
    }
    assert_eq!(user.node.state().unread_from(user.room.name()), None);
}

#[tokio::test]
async fn burst_notifies_once_at_each_level() {
    let user = User::new("user").await;
    let other = User::new("other").await;
    let mut updates = user.node.subscribe_to_notices();
    for (level, text) in
        [(NotifyLevel::Mentions, "@user 1"), (NotifyLevel::None, "@user 2"), (NotifyLevel::All, "line")]
    {
        user.node.change_state(StateChange::Notify { room: user.room.name().clone(), level }).unwrap();
        other.room.post_texts(&[&["line"; 200][..], &[text], &["line"; 199]].concat(), None).await.unwrap();
        user.hear(&other).await;
        match level {
            NotifyLevel::None => assert_eq!(user.inbox().await, ["*@user 1", "*@user 2"]),
            _ => assert_eq!(notified(&mut updates).await, text),
        }
    }
    other.say("last").await;
    user.hear(&other).await;
    assert_eq!(notified(&mut updates).await, "last");
}

#[tokio::test]
async fn here_does_not_notify_who_was_away() {
    let other = User::new("other").await;
    let disk = tempfile::tempdir().unwrap();
    let builder = Node::builder().data_dir(disk.path()).nick("user");
    let before_leaving = User::with(builder.clone()).await;
    before_leaving.say("back soon").await;
    before_leaving.node.shutdown().await;
    other.say("@here then").await;
    let user = User::with(builder).await;
    let mut updates = user.node.subscribe_to_notices();
    user.hear(&other).await;
    assert_eq!(user.inbox().await, ["*@here then"]);
    other.say("@here now").await;
    user.hear(&other).await;
    assert_eq!(notified(&mut updates).await, "@here now");
    user.node.shutdown().await;
}

#[tokio::test]
async fn thread_is_paged_and_goes_on_in_a_successor() {
    let node = User::new("user").await.node;
    let user = User { room: node.create_private(&"old".parse().unwrap()).await.unwrap(), node };
    let root = user.say("root").await;
    let first = user.reply(root, "1").await;
    let user = User { room: user.node.replace_private(user.room.name(), &[]).await.unwrap(), node: user.node };
    let mut updates = user.node.subscribe();
    let keys = [first, user.reply(first, "2").await, user.reply(root, "3").await];
    loop {
        let update = tokio::time::timeout(PATIENCE, updates.next()).await.unwrap();
        if matches!(update, Some(Update::Thread { root, .. }) if root.replies == 3) {
            break;
        }
    }
    for (before, earlier, shown) in [(None, 1, &keys[1..]), (Some(keys[1]), 0, &keys[..1])] {
        let thread = user.room.thread(keys[1], before, 2).await.unwrap();
        assert_eq!(thread.key, root);
        assert_eq!(thread.root.unwrap().replies, 3);
        assert_eq!(thread.earlier, earlier);
        let replies: Vec<Key> = thread.replies.iter().map(|reply| reply.key).collect();
        assert_eq!(replies, shown);
        assert!(thread.replies.iter().all(|reply| reply.thread == Some(root)));
    }
    let orphan = user.reply(root.next(), "orphan").await;
    let thread = user.room.thread(orphan, None, 9).await.unwrap();
    assert_eq!(thread.key, root.next());
    assert_eq!(thread.root, None);
    assert_eq!(thread.replies.len(), 1);
}

#[tokio::test]
async fn search_goes_on_behind_a_hit_and_marks_words() {
    let user = User::new("user").await;
    let posted = user.room.post_texts(&["tea"; 50], None).await.unwrap();
    let mut query = Query::new("tea");
    let mut found = Vec::new();
    while user.node.find(&query, 0).await.unwrap().indexing.is_some() {}
    for _ in 0..8 {
        found.extend(user.node.find(&query, 7).await.unwrap().hits.iter().map(|hit| hit.message.key));
        query.before = found.last().copied();
    }
    assert!(posted.iter().rev().map(|post| post.key).eq(found));
    let text = "CAFÉ, decaf, Straße 在北京";
    let marked = Query::new("\"cafe\" caf strass 北京").matches(text).into_iter().map(|range| &text[range]);
    assert_eq!(marked.collect::<Vec<_>>(), ["CAFÉ", "Straß", "北京"]);
}

#[tokio::test]
async fn replies_concern_the_user_once_the_start_of_their_thread_has_come() {
    let user = User::new("user").await;
    let other = User::new("other").await;
    let mut last = user.say("root").await;
    other.hear(&user).await;
    for text in ["1", "2", "3"] {
        last = other.reply(last, text).await;
    }
    let newest_first = other.room.export(None, 1 << 20).await.unwrap().messages;
    user.room.import(newest_first[..2].to_vec()).await.unwrap();
    assert_eq!(user.inbox().await, [""; 0]);
    user.hear(&other).await;
    assert_eq!(user.inbox().await, ["*1", "*2", "*3"]);
}

#[tokio::test]
#[ignore = "slow"]
async fn mention_that_a_script_has_fetched_into_a_long_room_notifies_in_the_next_run() {
    let disk = tempfile::tempdir().unwrap();
    let other = User::new("other").await;
    let builder = Node::builder().data_dir(disk.path()).nick("user").offline(true);
    let node = builder.clone().start().await.unwrap();
    let script = User { room: node.open_room(other.room.name()).await.unwrap(), node };
    other.say("@user").await;
    script.hear(&other).await;
    for _ in 0..21 {
        script.room.post_texts(&vec!["line"; 1000], None).await.unwrap();
    }
    script.node.shutdown().await;

    let node = builder.start().await.unwrap();
    let mut updates = node.subscribe_to_notices();
    node.inbox().start_notifications();
    node.open_room(other.room.name()).await.unwrap();
    assert_eq!(node.inbox().list(9).await.unwrap().len(), 1);
    assert_eq!(notified(&mut updates).await, "@user");
    node.shutdown().await;
}
