use std::{collections::BTreeMap, fs, path::PathBuf, time::Duration};

use ciborium::cbor;
use distchat_crdt::{AuthorId, Key, RoomName};
use tempfile::TempDir;

use crate::{
    Builder, GuestId, Node, Page, Post, ProfileState, Room, StateChange, Update, model::error::Code, util::saved,
};

const EVE: AuthorId = AuthorId([7; 32]);

struct Profile(TempDir);

impl Profile {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn builder(&self) -> Builder {
        Node::builder().data_dir(self.0.path()).offline(true)
    }

    async fn start(&self) -> Node {
        self.builder().start().await.unwrap()
    }

    fn file(&self, name: &str) -> PathBuf {
        self.0.path().join("default").join(name)
    }

    /// Writes a `chat.cbor` that has the state, with each room's place and whether Eve is muted.
    fn released_chat(&self, rooms: &[(&str, Option<usize>, bool)]) {
        let room = |(name, place, is_muted): &(&str, Option<usize>, bool)| {
            let muted: Vec<AuthorId> = is_muted.then_some(EVE).into_iter().collect();
            (name.to_string(), cbor!({"read" => Key::MIN, "muted" => muted, "place" => place}).unwrap())
        };
        let rooms: BTreeMap<_, _> = rooms.iter().map(room).collect();
        saved::write(&self.file("chat.cbor"), &BTreeMap::from([("rooms", rooms)])).unwrap();
    }
}

fn name(text: &str) -> RoomName {
    RoomName::parse_local(text).unwrap()
}

fn mute(room: &str, author: AuthorId, muted: bool) -> StateChange {
    StateChange::Muted { room: name(room), author, muted }
}

async fn open(node: &Node, room: &str) -> Room {
    node.open_room(&name(room)).await.unwrap()
}

/// Posts a line, and returns the name under which the history shows it.
async fn nick_in(node: &Node, room: &str) -> String {
    let room = open(node, room).await;
    room.post(&Post::text("hello")).await.unwrap();
    room.lines(Page::Newest(1)).await.unwrap().remove(0).nick
}

/// Names are ordered by the millisecond.
async fn next_millisecond() {
    tokio::time::sleep(Duration::from_millis(2)).await;
}

#[tokio::test]
async fn newest_choice_of_a_name_holds_in_each_room() {
    let profile = Profile::new();
    let node = profile.builder().nick("configured").start().await.unwrap();
    assert_eq!([nick_in(&node, "open").await, nick_in(&node, "closed").await], ["configured"; 2]);
    node.leave_room(&name("closed")).await.unwrap();
    next_millisecond().await;
    assert!(node.change_state(StateChange::Nick("\n".into())).is_err());
    node.change_state(StateChange::Nick(" ann ".into())).unwrap();
    assert_eq!([nick_in(&node, "open").await, nick_in(&node, "new").await], ["ann"; 2]);
    open(&node, "alerts").await.post(&Post::Nick { nick: "bot".into() }).await.unwrap();
    node.shutdown().await;

    let node = profile.start().await;
    for (room, nick) in [("closed", "ann"), ("later", "ann"), ("alerts", "bot")] {
        assert_eq!(nick_in(&node, room).await, nick, "in {room}");
    }
    node.shutdown().await;
    let node = profile.builder().nick("given").start().await.unwrap();
    assert_eq!(nick_in(&node, "open").await, "given");
    node.shutdown().await;
}

#[tokio::test]
async fn unread_count_follows_position_and_mutes() {
    let node = Node::builder().memory(true).offline(true).nick("ann").start().await.unwrap();
    let room = open(&node, "general").await;
    let mut updates = node.subscribe();
    let mut copy = node.state();
    let post = async |guest, post| room.post_as(GuestId(guest), &post, None).await.unwrap();
    let unread = async || node.unread(room.name()).await.map(|unread| (unread.lines, unread.mentions)).unwrap();
    post(1, Post::text("before the first look")).await;
    assert_eq!(unread().await, (0, 0));
    let own = room.post(&Post::text("lunch?")).await.unwrap().key;
    let first = post(1, Post::Reply { to: own, text: "yes".into() }).await;
    post(2, Post::text("Ann!")).await;
    for number in 0..120 {
        post(1, Post::text(number.to_string())).await;
    }
    assert_eq!(unread().await, (122, 2));
    for up_to in [first, own] {
        node.change_state(StateChange::Read { room: name("general"), up_to }).unwrap();
        assert_eq!(unread().await, (121, 1), "the position moves only forwards");
    }
    node.change_state(mute("general", node.guest_author(GuestId(1)), true)).unwrap();
    assert_eq!(unread().await, (1, 1));
    node.shutdown().await;
    while let Some(update) = updates.next().await {
        if let Update::State(change) = update {
            assert!(copy.apply(&change));
        }
    }
    assert_eq!(copy, node.state());
}

#[tokio::test]
async fn released_chat_is_taken_over() {
    let profile = Profile::new();
    profile.start().await.shutdown().await;
    fs::remove_file(profile.file("state.cbor")).unwrap();
    profile.released_chat(&[("a", Some(1), true), ("b", Some(0), true), ("left", None, false)]);
    let node = profile.start().await;
    assert_eq!(node.state().joined, [name("b"), name("a")]);
    assert!(node.is_muted(&name("a"), EVE) && node.state().read(&name("left")).is_some());
    node.change_state(mute("a", EVE, false)).unwrap();
    node.leave_room(&name("a")).await.unwrap_err();
    node.shutdown().await;

    let node = profile.start().await;
    assert_eq!(node.state().joined, [name("b")]);
    assert_eq!(["a", "b"].map(|room| node.is_muted(&name(room), EVE)), [false, true]);
    node.shutdown().await;
}

#[tokio::test]
async fn only_a_persons_one_public_name_is_taken_over() {
    let a = ("a", Some(0), false);
    let b = ("b", Some(1), false);
    for (chat, is_taken) in [(None, false), (Some(&[a][..]), true), (Some(&[a, b]), false), (Some(&[]), false)] {
        let profile = Profile::new();
        let node = profile.start().await;
        let private = node.create_private(&name("team")).await.unwrap();
        for (room, nick) in [(open(&node, "a").await, "ann"), (open(&node, "b").await, "bot"), (private, "secret")] {
            room.post(&Post::Nick { nick: nick.into() }).await.unwrap();
        }
        node.shutdown().await;
        fs::remove_file(profile.file("state.cbor")).unwrap();
        if let Some(rooms) = chat {
            profile.released_chat(rooms);
        }
        let node = profile.start().await;
        assert_eq!(nick_in(&node, "new").await, if is_taken { "ann".to_owned() } else { node.author().short() });
        assert_eq!(nick_in(&node, "b").await, "bot");
        node.shutdown().await;
    }
}

#[tokio::test]
async fn damaged_or_unwritable_state_is_reported_and_keeps_blocks() {
    let profile = Profile::new();
    let other = Node::builder().memory(true).offline(true).start().await.unwrap();
    let node = profile.builder().conversations(true).start().await.unwrap();
    let blocked = node.block(other.author()).await.unwrap();
    tokio::join!(node.shutdown(), other.shutdown());
    fs::write(profile.file("state.cbor"), b"\xff").unwrap();
    fs::create_dir(profile.file("state.cbor.tmp")).unwrap();

    let node = profile.start().await;
    assert!(node.warnings()[0].contains("state.cbor cannot be read") && profile.file("state.damaged").exists());
    assert_eq!(node.contacts(), [blocked]);
    node.change_state(mute("general", EVE, true)).unwrap();
    let warning = node.subscribe().next().await;
    assert!(matches!(warning, Some(Update::Warning { code: Code::StateUnsaved, .. })));
    fs::remove_dir(profile.file("state.cbor.tmp")).unwrap();
    node.shutdown().await;

    let node = profile.start().await;
    assert!(node.is_muted(&name("general"), EVE));
    node.forget_room(&name("general")).await.unwrap();
    assert_eq!(node.state(), ProfileState::default());
    node.shutdown().await;
}
