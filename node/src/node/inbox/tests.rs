//! Whatever arrives and whatever a window does, nothing that concerns the user is read unless it was shown or marked.

use std::collections::BTreeSet;

use distchat_crdt::Key;
use proptest::prelude::*;

use crate::{Node, Page, Post, Room, StateChange};

const ROOMS: [&str; 2] = ["general", "rust"];
/// How many lines a colleague has written in each room. Every third one mentions the user.
const WRITTEN: usize = 18;
const SCREEN_LINES: usize = 3;

#[derive(Clone, Debug)]
enum Act {
    /// Some of the colleague's lines arrive, in any order of such stretches.
    Arrive {
        room: usize,
        from: usize,
        count: usize,
    },
    /// The screen moves to this line, counted from the newest.
    Scroll(usize),
    Write,
    ChangeRoom,
    /// The user marks this item of the inbox as read.
    Mark(usize),
}

fn act() -> impl Strategy<Value = Act> {
    prop_oneof![
        4 => (0..ROOMS.len(), 0..WRITTEN, 1..WRITTEN).prop_map(|(room, from, count)| Act::Arrive { room, from, count }),
        4 => (0..WRITTEN).prop_map(Act::Scroll),
        1 => Just(Act::Write),
        2 => Just(Act::ChangeRoom),
        1 => (0..WRITTEN).prop_map(Act::Mark),
    ]
}

async fn start(nick: &str) -> (Node, Vec<Room>) {
    let node = Node::builder().memory(true).offline(true).nick(nick).start().await.unwrap();
    let mut rooms = Vec::new();
    for name in ROOMS {
        rooms.push(node.open_room(&name.parse().unwrap()).await.unwrap());
    }
    (node, rooms)
}

/// Returns the messages of a colleague in each room.
async fn written_elsewhere() -> Vec<Vec<Vec<u8>>> {
    let (node, rooms) = start("colleague").await;
    let mut written = Vec::new();
    for room in rooms {
        for number in 0..WRITTEN {
            let text = if number % 3 == 0 { "@user look" } else { "news" };
            room.post(&Post::text(text)).await.unwrap();
        }
        written.push(room.export(None, 1 << 20).await.unwrap().messages);
    }
    node.shutdown().await;
    written
}

/// A window on the user's node. It tells the node what the terminal and the page do.
struct Window {
    node: Node,
    rooms: Vec<Room>,
    current: usize,
    shown_or_marked: BTreeSet<Key>,
}

impl Window {
    async fn show(&mut self, lines_below: usize) {
        let room = &self.rooms[self.current];
        let lines = room.lines(Page::Newest(2 * WRITTEN)).await.unwrap();
        let on_screen: Vec<Key> =
            lines.iter().rev().skip(lines_below).take(SCREEN_LINES).map(|line| line.key).collect();
        let Some(&up_to) = on_screen.first() else { return };
        self.node.change_state(StateChange::Read { room: room.name().clone(), up_to }).unwrap();
        self.node.inbox().mark_seen(room.name(), &on_screen).await.unwrap();
        self.shown_or_marked.extend(on_screen);
    }

    async fn play(&mut self, act: Act, written: &[Vec<Vec<u8>>]) {
        match act {
            Act::Arrive { room, from, count } => {
                let stretch = written[room].iter().skip(from).take(count).cloned().collect();
                self.rooms[room].import(stretch).await.unwrap();
            }
            Act::Scroll(lines_below) => self.show(lines_below).await,
            Act::Write => {
                self.rooms[self.current].post(&Post::text("good morning")).await.unwrap();
                self.show(0).await;
            }
            Act::ChangeRoom => {
                self.current = (self.current + 1) % ROOMS.len();
                self.show(0).await;
            }
            Act::Mark(index) => {
                let items = self.node.inbox().list(100).await.unwrap();
                let Some(item) = items.get(index) else { return };
                self.node.inbox().set_unread(&item.room, item.line.key, false).await.unwrap();
                self.shown_or_marked.insert(item.line.key);
            }
        }
    }

    async fn check(&self) {
        let items = self.node.inbox().list(100).await.unwrap();
        let mut mentions = 0;
        for room in &self.rooms {
            let lines = room.lines(Page::Newest(1_000)).await.unwrap();
            mentions += lines.iter().filter(|line| line.concern.is_some()).count();
        }
        assert_eq!(items.len(), mentions);
        for item in items {
            assert_eq!(item.unread, !self.shown_or_marked.contains(&item.line.key), "{item:?}");
        }
    }
}

async fn play(acts: Vec<Act>) {
    let (node, rooms) = start("user").await;
    node.inbox().start_notifications();
    for room in &rooms {
        room.post(&Post::text("hello")).await.unwrap();
    }
    let written = written_elsewhere().await;
    let mut window = Window { node, rooms, current: 0, shown_or_marked: BTreeSet::new() };
    for act in acts {
        window.play(act, &written).await;
        window.check().await;
    }
    window.node.shutdown().await;
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn item_is_read_exactly_if_it_was_shown_or_marked(acts in prop::collection::vec(act(), 1..25)) {
        tokio::runtime::Runtime::new().unwrap().block_on(play(acts));
    }
}
