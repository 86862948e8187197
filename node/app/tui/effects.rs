//! Carries out the effects that the chat wants, with the library.

use std::time::{Duration, Instant};

use distchat_node::{Key, Page, RoomError, RoomName, StateChange};

use super::app::done::Done;
use super::transcript::{Load, Loaded};
use crate::client::execute::Outcome;
use crate::client::files::paths;
use crate::client::question::alert;
use crate::client::rpc::{Client, Problem, Room};
use crate::client::{nearby, search, session};

/// A count of unread lines that takes longer than this is followed by a pause, of at most the second value.
const SLOW_COUNT: (Duration, Duration) = (Duration::from_millis(5), Duration::from_secs(1));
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

/// Moves a room's reading position, and has the node count what is unread. The count is only a convenience, so a
/// failure is not reported.
pub(super) async fn count(node: Client, room: RoomName, read: Key) -> Done {
    let begun = Instant::now();
    let moved = node.change_state(StateChange::Read { room: room.clone(), up_to: read }).await;
    let unread = moved.and(node.unread(room.clone()).await).ok();
    // While many lines arrive, one count follows the other, and must leave the room most of its time.
    tokio::time::sleep((9 * begun.elapsed().saturating_sub(SLOW_COUNT.0)).min(SLOW_COUNT.1)).await;
    Done::Counted { room, unread }
}

pub(super) async fn state(node: Client) -> Done {
    node.profile_state().await.map_or_else(|problem| Done::Failed(problem.message), Done::State)
}

pub(super) async fn change_state(node: Client, change: StateChange) -> Option<Done> {
    node.change_state(change).await.err().map(|problem| Done::Failed(problem.message))
}

pub(super) async fn open(node: Client, room: RoomName) -> Done {
    Done::Opened(listed(session::open(node, vec![room], None).await))
}

/// Keeps a room that cannot be opened in the list: the next time, it may be possible.
pub(super) fn listed(outcome: Outcome) -> Outcome {
    Outcome { current: None, failure: None, ..outcome }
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
