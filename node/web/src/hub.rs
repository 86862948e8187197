//! Forwards the node's updates to the pages. A push is encoded once for all owner's pages, and once for all guests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::extract::ws::Utf8Bytes;
use distchat_client::private::report::person;
use distchat_client::report::{self, Report};
use distchat_client::rpc::{Events, Notification};
use distchat_node::{
    AuthorId, Change, Event, Fingerprint, PeerId, ProfileState, RoomName, RoomState, StateChange, Update,
};
use futures::FutureExt;
use serde::Serialize;
use serde_json::json;
use tokio::sync::broadcast;

use super::access::Audience;
use super::alerts::Alert;
use super::lines::{HexKey, Line, escaped};
use super::sidebar::About;
use super::socket::{RoomKind, State};
use super::{Web, lock, presence};

/// How many pushes a page may fall behind before it loads everything again.
const QUEUE: usize = 256;
/// How long updates gather after a batch.
const GATHER: Duration = Duration::from_millis(15);
/// How many updates a batch has at most.
const UPDATES: usize = 16_384;
/// With more new or changed lines of a room in one batch, pages load it again instead.
const LINES: usize = 200;

/// What a page gets without asking.
#[derive(Serialize)]
#[serde(tag = "push", rename_all = "snake_case")]
pub(super) enum Push {
    State(State),
    Lines {
        room: RoomName,
        /// The first line of a conversation may come before the state that lists it.
        kind: RoomKind,
        added: Vec<Line>,
        changed: Vec<Line>,
    },
    /// The page must load this room again, or all rooms.
    Reload {
        room: Option<RoomName>,
    },
    /// The reading position of a room has changed.
    Position {
        room: RoomName,
    },
    /// The topic and the members of the room that the page shows.
    About {
        room: Option<RoomName>,
        about: About,
    },
    Alerts {
        alerts: Vec<Alert>,
    },
    /// What is unread in a room whose position the page has asked for.
    Counted {
        room: RoomName,
        unread: u64,
        mentions: u64,
    },
    /// Some front end has left the room.
    Left {
        room: RoomName,
    },
    Notice {
        text: String,
    },
    /// The invitations or requests have changed.
    Inbox,
    /// The lines in the inbox have changed.
    InboxItems,
    Notification {
        room: RoomName,
        line: Box<Line>,
    },
    Invited {
        key: HexKey,
        author: AuthorId,
        text: String,
    },
    /// A team has changed. `news` says what somebody else has done.
    Teams {
        news: Option<String>,
    },
    /// Who is typing in a room. This is repeated while anybody is.
    Typing {
        room: RoomName,
        authors: Vec<AuthorId>,
    },
    /// Only a page of the 0.5 preview needs this.
    Named {
        room: RoomName,
        author: AuthorId,
        from: HexKey,
    },
}

impl Push {
    pub(super) fn encode(&self) -> Utf8Bytes {
        json!(self).to_string().into()
    }
}

pub(super) struct Hub {
    pushes: broadcast::Sender<(Audience, Utf8Bytes)>,
    /// The fingerprint at which each peer was last found equal, in each room.
    synced: Mutex<BTreeMap<(PeerId, RoomName), Fingerprint>>,
    /// Follows the profile's state.
    settings: Mutex<ProfileState>,
}

impl Default for Hub {
    fn default() -> Self {
        Self { pushes: broadcast::Sender::new(QUEUE), synced: Mutex::default(), settings: Mutex::default() }
    }
}

impl Hub {
    pub(super) fn subscribe(&self) -> broadcast::Receiver<(Audience, Utf8Bytes)> {
        self.pushes.subscribe()
    }

    pub(super) fn synced_at(&self, peer: PeerId, room: &RoomName) -> Option<Fingerprint> {
        lock(&self.synced).get(&(peer, room.clone())).copied()
    }

    pub(super) fn settings(&self) -> MutexGuard<'_, ProfileState> {
        lock(&self.settings)
    }

    fn push(&self, audience: Audience, push: &Push) {
        // It is no error if no page is open.
        let _ = self.pushes.send((audience, push.encode()));
    }

    fn notice(&self, text: &str) {
        self.push(Audience::Owner, &Push::Notice { text: escaped(text) });
    }
}

/// Runs until the node has ended for good.
pub(super) async fn run(web: &Web, mut events: Events) {
    // The rooms whose next reload only follows from a mute. Guests must not notice that.
    let mut muting = BTreeSet::new();
    load_settings(web).await;
    while let Some(first) = events.next().await {
        let waiting = std::iter::from_fn(|| tokio::task::unconstrained(events.next()).now_or_never().flatten());
        let mut has_missed = false;
        let mut rooms = BTreeMap::<RoomName, Vec<Change>>::new();
        for notification in std::iter::once(first).chain(waiting.take(UPDATES)) {
            if let Notification::Update(Update::State(change)) = &notification {
                web.hub.settings().apply(change);
            }
            match notification {
                Notification::Update(Update::State(StateChange::Muted { room, .. })) => {
                    web.hub.push(Audience::Owner, &Push::Reload { room: Some(room.clone()) });
                    muting.extend(web.node.capabilities().mutes.then_some(room));
                }
                Notification::Update(Update::State(StateChange::Lifetime { .. } | StateChange::Forgotten(_))) => {
                    load_settings(web).await;
                }
                Notification::Update(Update::Team { team, event }) => {
                    let event = event.filter(|event| event.by.author != web.node.author());
                    let news = event.map(|event| super::lines::escaped(&format!("{team}: {event}")));
                    web.hub.push(Audience::Owner, &Push::Teams { news });
                }
                Notification::Update(Update::Presence { room, typing }) => {
                    audiences(web, &room).for_each(|to| web.hub.push(to, &presence::typing(&room, &typing, to)));
                }
                Notification::Update(Update::Line { room, change: Change::Reload }) if muting.remove(&room) => {}
                Notification::Update(Update::Event(Event::Named { room, author, from, .. })) => {
                    let named = Push::Named { room: room.clone(), author, from: HexKey(from) };
                    audiences(web, &room).for_each(|audience| web.hub.push(audience, &named));
                }
                Notification::Update(Update::Line { room, change }) => rooms.entry(room).or_default().push(change),
                Notification::Update(Update::Replaced { room, .. }) => {
                    web.hub.push(Audience::Owner, &Push::Inbox);
                    rooms.entry(room).or_default().push(Change::Reload)
                }
                Notification::Back | Notification::Update(Update::Event(Event::Lagged { .. })) => {
                    muting.clear();
                    has_missed = true;
                    rooms.extend(web.node.rooms().into_iter().map(|info| (info.name, vec![Change::Reload])));
                }
                Notification::Gone => web.hub.notice("DistributedChat has stopped in the background; reconnecting"),
                Notification::Update(Update::Event(Event::Room { room, state: RoomState::Left, .. })) => {
                    if web.guests().is_some_and(|guests| guests.room == room) {
                        web.hosting.end().await;
                        web.hub.notice(&format!("guests can no longer enter {room}, because you have left it"));
                    }
                    web.hub.push(Audience::Owner, &Push::Left { room });
                }
                Notification::Update(update) => forward(&web.hub, update),
            }
        }
        for (room, changes) in rooms.iter().filter(|_| web.hub.pushes.receiver_count() > 0) {
            audiences(web, room).for_each(|audience| web.hub.push(audience, &changed_lines(room, changes, audience)));
        }
        if has_missed {
            load_settings(web).await;
        }
        tokio::time::sleep(GATHER).await;
    }
}

async fn load_settings(web: &Web) {
    match web.node.profile_state().await {
        Ok(state) => *web.hub.settings() = state,
        Err(problem) => web.hub.notice(&problem.message),
    }
}

fn audiences(web: &Web, room: &RoomName) -> impl Iterator<Item = Audience> + use<> {
    let has_guests = web.guests().is_some_and(|guests| guests.room == *room);
    std::iter::once(Audience::Owner).chain(has_guests.then_some(Audience::Guests))
}

fn changed_lines(room: &RoomName, changes: &[Change], audience: Audience) -> Push {
    let (mut added, mut changed) = (Vec::new(), Vec::new());
    let shown = |line: &Arc<distchat_node::Line>| (!line.future).then(|| Line::new(line, audience));
    for change in changes {
        match change {
            Change::Added(line) if changes.len() <= LINES => added.extend(shown(line)),
            Change::Changed(line) if changes.len() <= LINES => changed.extend(shown(line)),
            _ => return Push::Reload { room: Some(room.clone()) },
        }
    }
    Push::Lines { room: room.clone(), kind: RoomKind::of(room), added, changed }
}

fn attention(update: &Update) -> Option<Push> {
    Some(match update {
        Update::Inbox { .. } => Push::InboxItems,
        Update::Notification { room, line } => {
            Push::Notification { room: room.clone(), line: Line::new(line, Audience::Owner).into() }
        }
        Update::Invited(invitation) => {
            let text = escaped(&format!("{} invites you to {}", person(&invitation.from), invitation.label));
            Push::Invited { key: HexKey(invitation.key), author: invitation.from.author, text }
        }
        _ => return None,
    })
}

fn forward(hub: &Hub, update: Update) {
    if let Update::State(change) = &update
        && let Some(room) = change.room().cloned()
    {
        return hub.push(Audience::Owner, &Push::Position { room });
    }
    if let Some(push) = attention(&update) {
        hub.push(Audience::Owner, &push);
    }
    match Report::of(update) {
        Some(Report::Private(_) | Report::Home(_)) => hub.push(Audience::Owner, &Push::Inbox),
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
