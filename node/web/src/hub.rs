//! Forwards the node's updates to the pages. A push is encoded once for all owner's pages, and once for all guests.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard};
use std::time::Duration;

use axum::extract::ws::Utf8Bytes;
use distchat_client::base::notice::Notice;
use distchat_client::features::private::report::{destination, person};
use distchat_client::features::team::mentions::MentionChecks;
use distchat_client::features::team::report::news as team_news;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::model::report::{self, Report};
use distchat_client::rpc::{Events, Notification};
use distchat_node::{
    AuthorId, Change, Fingerprint, Key, PeerId, ProfileState, RoomName, RoomState, StateChange, Update,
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
const MAX_QUEUED_PUSHES: usize = 256;
/// How many posts may wait to have their mentions checked.
const MAX_QUEUED_POSTS: usize = 256;
/// How long updates gather after a batch.
const GATHER: Duration = Duration::from_millis(15);
/// How many updates a batch has at most.
const MAX_BATCH_UPDATES: usize = 16_384;
/// With more new or changed lines of a room in one batch, pages load it again instead.
const MAX_PUSHED_LINES: usize = 200;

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
    /// Lines that the user has missed are about to arrive.
    Missed {
        room: RoomName,
        first: HexKey,
    },
    /// The page must load this room again, or all rooms.
    Reload {
        room: Option<RoomName>,
    },
    /// The profile's state of a room has changed, and so perhaps its reading position.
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
        text_parts: Notice,
    },
    /// Unlike a notice, this is no warning.
    News {
        text_parts: Notice,
    },
    /// The invitations or contact requests have changed.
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
    /// A team has changed. `news_parts` says what somebody else has done.
    Teams {
        news_parts: Option<Notice>,
    },
    /// Who is typing in a room. This is repeated while anybody is.
    Typing {
        room: RoomName,
        authors: Vec<AuthorId>,
    },
}

impl Push {
    pub(super) fn encode(&self) -> Utf8Bytes {
        json!(self).to_string().into()
    }
}

pub(super) struct Hub {
    pushes: broadcast::Sender<(Audience, Utf8Bytes)>,
    /// The lines that pages have posted, on their way to [`push_missed_mentions`].
    posts: broadcast::Sender<(RoomName, Key)>,
    /// The fingerprint at which each peer was last found equal, in each room.
    synced: Mutex<BTreeMap<(PeerId, RoomName), Fingerprint>>,
    /// A copy of the node's, which the updates keep current.
    profile_state: Mutex<ProfileState>,
}

impl Default for Hub {
    fn default() -> Self {
        Self {
            pushes: broadcast::Sender::new(MAX_QUEUED_PUSHES),
            posts: broadcast::Sender::new(MAX_QUEUED_POSTS),
            synced: Mutex::default(),
            profile_state: Mutex::default(),
        }
    }
}

impl Hub {
    pub(super) fn subscribe(&self) -> broadcast::Receiver<(Audience, Utf8Bytes)> {
        self.pushes.subscribe()
    }

    pub(super) fn synced_at(&self, peer: PeerId, room: &RoomName) -> Option<Fingerprint> {
        lock(&self.synced).get(&(peer, room.clone())).copied()
    }

    pub(super) fn profile_state(&self) -> MutexGuard<'_, ProfileState> {
        lock(&self.profile_state)
    }

    /// Tells the owner later if a mention in this line has not reached a colleague.
    pub(super) fn check_mentions(&self, room: RoomName, posted: Key) {
        // This fails only when the server ends.
        let _ = self.posts.send((room, posted));
    }

    fn push(&self, audience: Audience, push: &Push) {
        // It is no error if no page is open.
        let _ = self.pushes.send((audience, push.encode()));
    }

    fn notice(&self, text: &str) {
        self.notice_with_titles(text, &TeamRooms::default());
    }

    /// For a notice that may call a private room by its title.
    fn notice_with_titles(&self, text: &str, teams: &TeamRooms) {
        let text = escaped(text);
        self.push(Audience::Owner, &Push::Notice { text_parts: teams.read_notice(&text) });
    }
}

/// Runs until the node has ended for good.
pub(super) async fn run(web: &Web, events: Events) {
    tokio::select! {
        () = push_updates(web, events) => {}
        () = push_missed_mentions(web) => {}
    }
}

async fn push_missed_mentions(web: &Web) {
    let mut posts = web.hub.posts.subscribe();
    let mut checks = MentionChecks::new(web.node.clone());
    loop {
        tokio::select! {
            post = posts.recv() => match post {
                Ok((room, key)) => checks.add(&room, key),
                Err(error) => tracing::warn!(%error, "the mentions in some messages are not checked"),
            },
            Some(notices) = checks.next() => {
                if !notices.is_empty() {
                    let teams = TeamRooms::read(&web.node).await.unwrap_or_default();
                    web.hub.notice_with_titles(&notices.join("; "), &teams);
                }
            }
        }
    }
}

async fn push_updates(web: &Web, mut events: Events) {
    let mut batch = UpdateBatch::default();
    load_profile_state(web).await;
    while let Some(first) = events.next().await {
        // The updates that are ready now. Tokio's cooperative budget would end the batch much too early.
        let waiting = std::iter::from_fn(|| tokio::task::unconstrained(events.next()).now_or_never().flatten());
        for notification in std::iter::once(first).chain(waiting.take(MAX_BATCH_UPDATES)) {
            match notification {
                Notification::Update(update) => batch.handle(web, update).await,
                Notification::Back => batch.reload_everything(web),
                Notification::Gone => web.hub.notice("DistributedChat has stopped in the background; reconnecting"),
            }
        }
        batch.flush(web).await;
        tokio::time::sleep(GATHER).await;
    }
}

/// Gathers the changes of lines, so that pages get one push for each room. Other updates are pushed at once.
#[derive(Default)]
struct UpdateBatch {
    changes: BTreeMap<RoomName, Vec<Change>>,
    has_missed_updates: bool,
    /// The rooms in which the owner has just muted or unmuted somebody. The node's reload that follows is dropped, so that guests
    /// notice nothing. That reload may be in a later batch.
    muting: BTreeSet<RoomName>,
}

impl UpdateBatch {
    async fn handle(&mut self, web: &Web, update: Update) {
        if let Update::State(change) = &update {
            web.hub.profile_state().apply(change);
        }
        match update {
            Update::State(StateChange::Muted { room, .. }) => {
                web.hub.push(Audience::Owner, &Push::Reload { room: Some(room.clone()) });
                self.muting.insert(room);
            }
            Update::State(StateChange::Lifetime { .. } | StateChange::Forgotten(_)) => load_profile_state(web).await,
            Update::Team { team, event } => {
                let event = event.filter(|event| event.by.author != web.node.author());
                let news = event.map(|event| escaped(&team_news(&team, *event, web.node.author())));
                web.hub.push(Audience::Owner, &Push::Teams { news_parts: news.as_deref().map(Notice::read) });
            }
            Update::Presence { room, typing } => {
                for audience in audiences(web, &room) {
                    web.hub.push(audience, &presence::typing(&room, &typing, audience));
                }
            }
            Update::Missed { room, first } => {
                web.hub.push(Audience::Owner, &Push::Missed { room, first: HexKey(first) });
            }
            Update::Line { room, change: Change::Reload } => {
                let follows_from_mute = self.muting.remove(&room);
                if !follows_from_mute {
                    self.add(room, Change::Reload);
                }
            }
            Update::Line { room, change } => self.add(room, change),
            Update::Replaced { room, .. } => {
                web.hub.push(Audience::Owner, &Push::Inbox);
                self.add(room, Change::Reload);
            }
            Update::Lagged { .. } => self.reload_everything(web),
            Update::Room { room, state: RoomState::Left, .. } => {
                if has_guests(web, &room) {
                    web.hosting.end().await;
                    web.hub.notice(&format!("guests can no longer enter {room}, because you have left it"));
                }
                web.hub.push(Audience::Owner, &Push::Left { room });
            }
            update => handle_for_owner(&web.hub, update),
        }
    }

    fn add(&mut self, room: RoomName, change: Change) {
        self.changes.entry(room).or_default().push(change);
    }

    fn reload_everything(&mut self, web: &Web) {
        self.muting.clear();
        self.has_missed_updates = true;
        for info in web.node.rooms() {
            self.changes.insert(info.name, vec![Change::Reload]);
        }
    }

    async fn flush(&mut self, web: &Web) {
        for (room, changes) in &self.changes {
            let is_any_page_open = web.hub.pushes.receiver_count() > 0;
            if is_any_page_open {
                for audience in audiences(web, room) {
                    web.hub.push(audience, &changed_lines(room, changes, audience));
                }
            }
        }
        self.changes.clear();

        if self.has_missed_updates {
            self.has_missed_updates = false;
            load_profile_state(web).await;
        }
    }
}

async fn load_profile_state(web: &Web) {
    match web.node.profile_state().await {
        Ok(state) => *web.hub.profile_state() = state,
        Err(problem) => web.hub.notice(&problem.message),
    }
}

fn audiences(web: &Web, room: &RoomName) -> impl Iterator<Item = Audience> + use<> {
    let audiences: &'static [Audience] =
        if has_guests(web, room) { &[Audience::Owner, Audience::Guests] } else { &[Audience::Owner] };
    audiences.iter().copied()
}

fn has_guests(web: &Web, room: &RoomName) -> bool {
    web.guests().is_some_and(|guests| guests.room == *room)
}

fn changed_lines(room: &RoomName, changes: &[Change], audience: Audience) -> Push {
    if changes.len() > MAX_PUSHED_LINES {
        return Push::Reload { room: Some(room.clone()) };
    }
    let mut added = Vec::new();
    let mut changed = Vec::new();
    for change in changes {
        match change {
            Change::Added(line) | Change::Changed(line) if line.future => {}
            Change::Added(line) => added.push(Line::new(line, audience)),
            Change::Changed(line) => changed.push(Line::new(line, audience)),
            _ => return Push::Reload { room: Some(room.clone()) },
        }
    }
    Push::Lines { room: room.clone(), kind: RoomKind::of(room), added, changed }
}

/// Returns the push for an update that calls for the owner's attention.
fn attention_push(update: &Update) -> Option<Push> {
    Some(match update {
        Update::Inbox { .. } => Push::InboxItems,
        Update::Notification { room, line } => {
            Push::Notification { room: room.clone(), line: Line::new(line, Audience::Owner).into() }
        }
        Update::Invited(invitation) => {
            let text = escaped(&format!("{} invites you to {}", person(&invitation.from), destination(invitation)));
            Push::Invited { key: HexKey(invitation.key), author: invitation.from.author, text }
        }
        _ => return None,
    })
}

/// Handles the updates that concern only the owner's pages, and need no batch.
fn handle_for_owner(hub: &Hub, update: Update) {
    if let Update::State(change) = &update
        && let Some(room) = change.room().cloned()
    {
        return hub.push(Audience::Owner, &Push::Position { room });
    }
    if let Some(push) = attention_push(&update) {
        hub.push(Audience::Owner, &push);
    }
    match Report::of(update) {
        Some(Report::Private(_) | Report::Home(_)) => hub.push(Audience::Owner, &Push::Inbox),
        Some(Report::Event(Update::Synced { room, peer_id, fingerprint, .. })) => {
            lock(&hub.synced).insert((peer_id, room), fingerprint);
        }
        Some(Report::Event(Update::Peer { peer_id, connected: false, .. })) => {
            lock(&hub.synced).retain(|(peer, _), _| *peer != peer_id);
        }
        Some(Report::Event(Update::Warning { message, .. })) => hub.notice(&message),
        Some(Report::Notice(text)) => hub.push(Audience::Owner, &Push::News { text_parts: Notice::read(&text) }),
        Some(Report::Event(Update::ClockOff { offset_ms })) => hub.notice(&report::clock_off(offset_ms)),
        Some(Report::Event(Update::Forked { room, author })) => hub.notice(&report::forked(&room, &author.short())),
        _ => {}
    }
}
