//! Carries out the effects that the chat wants, with the library.

use distchat_node::{Key, Page, RoomError, RoomName};

use super::app::done::Done;
use super::transcript::{Load, Loaded};
use crate::client::files::paths;
use crate::client::question::alert;
use crate::client::rpc::{Client, Problem, Room};
use crate::client::{nearby, search};

/// How many messages are fetched at once to be counted.
const COUNTED: usize = 250;
/// How many members of a room are fetched.
const MEMBERS: usize = 1_000;
/// How many messages dated in the future are fetched.
const FUTURE: usize = 200;

fn room(node: &Client, name: &RoomName) -> Result<Room, Problem> {
    node.room(name).ok_or_else(|| RoomError::Left(name.clone()).into())
}

/// Loads a part of a room's transcript, up to the horizon.
pub(super) async fn load(node: Client, name: RoomName, number: u64, load: Load, horizon: Key) -> Done {
    let result = lines(&node, &name, load, horizon).await;
    Done::Loaded { room: name, number, result }
}

async fn lines(node: &Client, name: &RoomName, load: Load, horizon: Key) -> Result<Loaded, Problem> {
    let room = room(node, name)?;
    let mut loaded = Loaded::default();
    let before = async |key: Key, count: usize| {
        let messages = room.lines(Page::Before(key, count)).await?;
        Ok::<_, Problem>((messages.len() < count, messages))
    };
    let after = async |key: Key, count: usize| {
        let mut messages = room.lines(Page::After(key, count)).await?;
        let all = messages.len();
        messages.retain(|message| message.key < horizon);
        Ok::<_, Problem>((messages.len() < count || all < count, messages))
    };
    match load {
        Load::Newest(count) => {
            (loaded.from_start, loaded.lines) = before(horizon, count).await?;
            loaded.to_end = true;
        }
        Load::Before(key, count) => (loaded.from_start, loaded.lines) = before(key, count).await?,
        Load::After(key, count) => (loaded.to_end, loaded.lines) = after(key, count).await?,
        Load::Around(key, count) => {
            (loaded.from_start, loaded.lines) = before(key.next(), count).await?;
            let (to_end, mut behind) = after(key, count).await?;
            loaded.to_end = to_end;
            loaded.lines.append(&mut behind);
        }
    }
    Ok(loaded)
}

/// Fetches some messages before a place, to be counted. Returns none if this fails: counts are only a convenience.
pub(super) async fn count(node: Client, name: RoomName, before: Key) -> Done {
    let messages = match room(&node, &name) {
        Ok(room) => room.lines(Page::Before(before, COUNTED)).await.unwrap_or_default(),
        Err(_) => Vec::new(),
    };
    Done::Counted { room: name, messages }
}

/// Fetches the members of a room.
pub(super) async fn members(node: Client, name: RoomName) -> Option<Done> {
    let members = room(&node, &name).ok()?.members(MEMBERS).await.ok()?;
    Some(Done::Members { room: name, members })
}

pub(super) async fn alerts(node: Client, current: Option<RoomName>) -> Done {
    Done::Alerts(alert::all(&node, current.as_ref()).await)
}

pub(super) async fn keep_held(node: Client, room: RoomName) -> Option<Done> {
    node.keep_held(room).await.err().map(|problem| Done::Failed(problem.message))
}

pub(super) async fn contacts(node: Client) -> Option<Done> {
    node.contacts().await.ok().map(Done::Contacts)
}

/// Reads lines again that change without a report.
pub(super) async fn unsettled(node: Client, name: RoomName, keys: Vec<Key>) -> Option<Done> {
    let lines = room(&node, &name).ok()?.lines(Page::These(keys)).await.ok()?;
    Some(Done::Unsettled { room: name, lines })
}

pub(super) async fn complete_path(before: String, from: usize) -> Option<Done> {
    let typed = before.get(from..)?.to_owned();
    let paths = tokio::task::spawn_blocking(move || paths::complete(&typed)).await.ok()?;
    Some(Done::Paths { before, from, paths })
}

/// Fetches the topic of a room, and its messages dated in the future.
pub(super) async fn topic_and_future(node: Client, name: RoomName, horizon: Key) -> Option<Done> {
    let room = room(&node, &name).ok()?;
    let future = room.lines(Page::After(horizon, FUTURE)).await.ok()?;
    let topic = room.topic().await.ok()?;
    Some(Done::TopicAndFuture { room: name, topic, future })
}

/// Opens the chat's rooms on a new node. By itself, it has only those that this program opened on the previous one, and
/// not those that the chat found open.
pub(super) async fn open_again(node: Client, rooms: Vec<RoomName>) -> Done {
    let mut problems = Vec::new();
    for room in rooms {
        problems.extend(node.open_room(&room).await.err().map(|problem| problem.to_string()));
    }
    Done::Back(problems)
}

/// Finds out where the peers are, while the user is alone in this room.
pub(super) async fn nearby(node: Client, room: RoomName) -> Done {
    let rooms = nearby::rooms(&node, &room).await;
    Done::Nearby { room, rooms }
}

/// Searches all rooms.
pub(super) async fn search(node: Client, words: String) -> Done {
    let result = search::run(&node, &words).await.map_err(|error| error.to_string());
    Done::Found { words, result }
}
