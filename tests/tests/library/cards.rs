//! The inbox and the unread counts of a front end that folds threads.

use distchat_node::{Key, Node, NotifyLevel, Post, ProfileState, StateChange, ThreadLevel};

use super::inbox::User;

/// Each card's number of unread lines and its text, sorted.
async fn cards(user: &User, mentions_only: bool) -> Vec<String> {
    let inbox = user.node.inbox().cards(50, mentions_only).await.unwrap();
    let mut cards: Vec<String> = inbox.cards.iter().map(|card| format!("{} {}", card.unread, card.line.body)).collect();
    cards.sort();
    cards
}

async fn room_badge(user: &User) -> u64 {
    user.node.folded_unread(user.room.name()).await.unwrap().lines
}

/// Begins a thread of the user, and returns its root.
async fn ask(user: &User, other: &User) -> Key {
    let root = user.say("question").await;
    user.read(root);
    other.hear(user).await;
    root
}

#[tokio::test]
async fn folded_replies_stay_on_one_card_until_their_thread_is_read() {
    let disk = tempfile::tempdir().unwrap();
    let builder = Node::builder().data_dir(disk.path()).nick("user");
    let user = User::with(builder.clone()).await;
    let other = User::new("other").await;
    let name = other.room.name();
    let root = ask(&user, &other).await;
    let shown = other.reply(root, "shown").await;
    user.hear(&other).await;
    user.read(shown);
    assert_eq!(cards(&user, false).await, ["1 shown"], "the room's position reads no item");
    user.node.inbox().mark_seen(name, &[shown]).await.unwrap();
    assert_eq!(cards(&user, false).await, ["0 shown"]);

    let first = other.reply(root, "first").await;
    let second = other.reply(first, "second").await;
    other.reply(root, "@user third").await;
    let aside = other.say("aside").await;
    other.reply(aside, "chatter").await;
    let last = other.reply(aside, "more chatter").await;
    user.hear(&other).await;
    assert_eq!(cards(&user, false).await, ["3 first"]);
    let listed = user.node.inbox().cards(1, false).await.unwrap();
    assert_eq!(listed.cards[0].shown_line().body.to_string(), "@user third");
    assert_eq!(cards(&user, true).await, ["1 @user third"]);
    assert_eq!(room_badge(&user).await, 4);
    user.node.inbox().read_thread(name, root, Some(first)).await.unwrap();
    assert_eq!(room_badge(&user).await, 3);
    assert_eq!(user.node.unread(name).await.unwrap().lines, 6, "the plain count has all lines");
    user.read(last);
    user.node.shutdown().await;

    let user = User::with(builder).await;
    let inbox = user.node.inbox();
    assert_eq!(user.inbox().await, ["@user third", "first", "second", "shown"], "items follow the room's position");
    assert_eq!(cards(&user, false).await, ["2 second"]);
    assert_eq!(inbox.thread_status(name, root).await.unwrap().first_unread, Some(second));
    inbox.mark_reply_unread(name, last).await.unwrap();
    assert_eq!(cards(&user, false).await, ["1 more chatter", "2 second"]);
    inbox.read_thread_keeping_mark(name, last, None).await.unwrap();
    assert_eq!(inbox.thread_status(name, last).await.unwrap().first_unread, Some(last));
    assert_eq!(room_badge(&user).await, 0);

    let state = user.node.state();
    let json = serde_json::to_string(&state).unwrap();
    assert_eq!(serde_json::from_str::<ProfileState>(&json).unwrap(), state);
    inbox.mark_all_read().await.unwrap();
    assert_eq!(cards(&user, false).await, ["0 @user third"]);
    user.node.shutdown().await;
}

#[tokio::test]
async fn followed_thread_concerns_the_user_and_only_a_mention_passes_a_mute() {
    let user = User::new("user").await;
    let other = User::new("other").await;
    let name = user.room.name();
    let inbox = user.node.inbox();
    let root = other.say("root").await;
    other.reply(root, "old").await;
    user.hear(&other).await;
    user.read(root);
    assert!(!inbox.thread_status(name, root).await.unwrap().following);

    inbox.set_thread_level(name, root, ThreadLevel::Followed).await.unwrap();
    other.reply(root, "new").await;
    user.hear(&other).await;
    assert_eq!(cards(&user, false).await, ["1 new"]);
    assert_eq!(room_badge(&user).await, 1);
    other.reply(root, "@all look").await;
    user.hear(&other).await;
    assert_eq!(cards(&user, true).await, ["1 @all look"]);

    inbox.set_thread_level(name, root, ThreadLevel::Muted).await.unwrap();
    user.node.change_state(StateChange::Notify { room: name.clone(), level: NotifyLevel::All }).unwrap();
    other.reply(root, "@all").await;
    other.reply(root, "@user").await;
    user.hear(&other).await;
    assert_eq!(cards(&user, false).await, ["1 @user"]);
    let replies = user.room.thread(root, None, 2).await.unwrap().replies;
    assert!(replies.iter().map(|reply| reply.notifies).eq([false, true]));
    assert!(inbox.set_thread_level(name, Key::MIN, ThreadLevel::Muted).await.is_err());
}

#[tokio::test]
#[ignore = "slow"]
async fn long_thread_does_not_push_a_mention_out_of_the_inbox() {
    let user = User::new("user").await;
    let other = User::new("other").await;
    let root = ask(&user, &other).await;
    other.say("@user").await;
    let posts: Vec<Post> = (0..2000).map(|_| Post::Reply { to: root, text: "reply".into() }).collect();
    for batch in posts.chunks(50) {
        futures::future::try_join_all(batch.iter().map(|post| other.room.post(post))).await.unwrap();
    }
    user.hear(&other).await;
    assert_eq!(cards(&user, false).await, ["1 @user", "2000 reply"]);
    let mentions = user.node.inbox().cards(1, true).await.unwrap();
    assert_eq!(mentions.unread, 2);
    assert!(!mentions.more);
}

#[tokio::test]
async fn later_mention_does_not_read_the_replies_before_it() {
    let user = User::new("user").await;
    let other = User::new("other").await;
    let root = ask(&user, &other).await;
    let first = other.reply(root, "first").await;
    let second = other.reply(root, "second").await;
    let mention = other.say("@user look").await;
    user.hear(&other).await;
    let inbox = user.node.inbox();
    inbox.mark_seen(user.room.name(), &[mention]).await.unwrap();
    assert!(inbox.is_unread(user.room.name(), first).await.unwrap());

    inbox.mark_seen(user.room.name(), &[second]).await.unwrap();
    assert!(cards(&user, false).await.contains(&"1 first".to_owned()));
}
