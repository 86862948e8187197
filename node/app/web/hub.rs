//! Turns the node's updates into what pages are sent. A line is rendered once for all of them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::extract::ws::Utf8Bytes;
use distchat_node::{Event, Fingerprint, Key, Message, PeerId, RoomName, Update};
use futures::FutureExt;
use serde_json::{Value, json};
use tokio::sync::broadcast;

use super::lines::{self, HexKey};
use super::{Web, lock};
use crate::client::report::{self, Report};
use crate::client::rpc::{Events, Notification, Problem, Room};
use crate::process::escape::visible;

/// How many pushes a page may fall behind before it loads everything again.
const QUEUE: usize = 256;
/// How long updates gather after a batch.
const GATHER: Duration = Duration::from_millis(15);
/// How many updates a batch has at most.
const UPDATES: usize = 16_384;
/// With more new or changed lines of a room in one batch, pages load it again instead.
const LINES: usize = 200;

/// A message to pages. Without a room, it is for the owner.
#[derive(Clone, Debug)]
pub(super) struct Push {
    pub(super) room: Option<RoomName>,
    pub(super) json: Utf8Bytes,
}

pub(super) struct Hub {
    pushes: broadcast::Sender<Push>,
    /// The fingerprint at which each peer was last found equal, in each room.
    synced: Mutex<BTreeMap<(PeerId, RoomName), Fingerprint>>,
}

impl Default for Hub {
    fn default() -> Self {
        Self { pushes: broadcast::Sender::new(QUEUE), synced: Mutex::default() }
    }
}

impl Hub {
    pub(super) fn subscribe(&self) -> broadcast::Receiver<Push> {
        self.pushes.subscribe()
    }

    pub(super) fn synced_at(&self, peer: PeerId, room: &RoomName) -> Option<Fingerprint> {
        lock(&self.synced).get(&(peer, room.clone())).copied()
    }

    fn push(&self, room: Option<&RoomName>, json: Value) {
        // It is no error if no page is open.
        let _ = self.pushes.send(Push { room: room.cloned(), json: json.to_string().into() });
    }

    fn notice(&self, text: &str) {
        self.push(None, json!({"push": "notice", "text": visible(text)}));
    }
}

/// What has changed in a room.
#[derive(Default)]
struct Changes {
    new: Vec<Arc<Message>>,
    changed: BTreeSet<Key>,
    reloads: bool,
}

/// Runs until the node has ended for good.
pub(super) async fn run(web: &Web, mut events: Events) {
    while let Some(first) = events.next().await {
        let waiting = std::iter::from_fn(|| tokio::task::unconstrained(events.next()).now_or_never().flatten());
        let mut rooms = BTreeMap::new();
        std::iter::once(first)
            .chain(waiting.take(UPDATES))
            .for_each(|notification| note(web, &mut rooms, notification));
        for (name, changes) in rooms.into_iter().filter(|_| web.hub.pushes.receiver_count() > 0) {
            let push = render(&web.room(&name), changes).await.unwrap_or_else(|problem| {
                tracing::debug!(%problem, "pages load a room again");
                None
            });
            web.hub.push(Some(&name), push.unwrap_or(json!({"push": "reload", "room": name})));
        }
        tokio::time::sleep(GATHER).await;
    }
}

fn note(web: &Web, rooms: &mut BTreeMap<RoomName, Changes>, notification: Notification) {
    let (room, key) = match notification {
        Notification::Update(Update::Line { room, change: distchat_node::Change::Added(line) }) => {
            let message = Arc::new(Message::from(&*line));
            return rooms.entry(room).or_default().new.extend(Some(message).filter(|message| !message.future));
        }
        Notification::Update(Update::Event(Event::Reacted { room, reaction })) => (room, reaction.to),
        Notification::Update(Update::Revised { room, revision }) => (room, revision.to),
        Notification::Update(Update::Transfer { room, status }) => (room, status.file.key),
        Notification::Update(Update::Replaced { room, .. }) => return rooms.entry(room).or_default().reloads = true,
        Notification::Back | Notification::Update(Update::Event(Event::Lagged { .. })) => {
            return web.node.rooms().into_iter().for_each(|info| rooms.entry(info.name).or_default().reloads = true);
        }
        Notification::Gone => return web.hub.notice("the node has stopped; waiting for another"),
        Notification::Update(update) => return note_other(&web.hub, update),
    };
    rooms.entry(room).or_default().changed.insert(key);
}

fn note_other(hub: &Hub, update: Update) {
    match Report::of(update) {
        Some(Report::Private(_) | Report::Home(_)) => hub.push(None, json!({"push": "inbox"})),
        Some(Report::Event(Event::Named { room, author, from, .. })) => {
            hub.push(Some(&room), json!({"push": "named", "room": room, "author": author, "from": HexKey(from)}));
        }
        Some(Report::Event(Event::Synced { room, peer_id, fingerprint, .. })) => {
            lock(&hub.synced).insert((peer_id, room), fingerprint);
        }
        Some(Report::Event(Event::Peer { peer_id, connected: false, .. })) => {
            lock(&hub.synced).retain(|(peer, _), _| *peer != peer_id);
        }
        Some(Report::Event(Event::Warning { message, .. })) => hub.notice(&message),
        Some(Report::Event(Event::ClockOff { offset_ms })) => hub.notice(&report::clock_off(offset_ms)),
        Some(Report::Event(Event::Forked { room, author })) => hub.notice(&report::forked(&room, &author.short())),
        _ => {}
    }
}

/// Returns `None` if pages must load the room again.
async fn render(room: &Room, Changes { new, changed, reloads }: Changes) -> Result<Option<Value>, Problem> {
    if reloads || new.len() + changed.len() > LINES {
        return Ok(None);
    }
    let mut current = Vec::new();
    for key in changed {
        current.extend(lines::one(room, key).await?);
    }
    let new: Vec<Message> = new.into_iter().map(Arc::unwrap_or_clone).collect();
    let (new, changed) = (lines::render(room, &new).await?, lines::render(room, &current).await?);
    Ok(Some(json!({"push": "lines", "room": room.name(), "added": new, "changed": changed})))
}
