//! The WebSocket of one page: its calls, their answers, and pushes.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Bytes;
use axum::extract::ws::{Message, Utf8Bytes, WebSocket, WebSocketUpgrade};
use axum::response::Response;
use distchat_client::features::team::rooms::TeamRooms;
use distchat_client::rpc::Problem;
use distchat_node::{AuthorId, Code, NotifyLevel, RoomInfo, RoomName, RoomRef, RoomState, SyncState};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use serde::Serialize;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, timeout_at};

use super::access::{Site, User};
use super::calls::Caller;
use super::hub::Push;
use super::lines::escaped;
use super::screen::Screen;
use super::{Web, presence};

/// The longest call in bytes: a text of the greatest length, with every character escaped.
const MAX_CALL: usize = 128 << 10;
const READ_BUFFER_BYTES: usize = 4096;
/// How many calls may be unanswered. Further ones are not read.
const MAX_OPEN_CALLS: usize = 16;
/// How often the state is looked at. It is sent if it has changed, and in any case after [`HEARTBEAT`].
const STATE_INTERVAL: Duration = Duration::from_millis(300);
const HEARTBEAT: Duration = Duration::from_secs(5);
/// How often the screen looks for changes that no update announces.
const POLL_INTERVAL: Duration = Duration::from_millis(2400);
/// After how long a page that does not read is disconnected.
const SEND_TIMEOUT: Duration = Duration::from_secs(30);
/// How often a guest's page is pinged, and after how long without an answer it has gone. The browser answers by itself, also
/// for a tab in the background, whose timers it slows down.
const PING_INTERVAL: Duration = Duration::from_secs(10);
const SILENCE_TIMEOUT: Duration = Duration::from_secs(35);

#[derive(Serialize)]
pub(super) struct State {
    me: AuthorId,
    /// The name in the owner's profile, for when no room is open.
    nick: Option<String>,
    guest: bool,
    /// Whether a room is open to guests.
    hosts: bool,
    /// Whether the owner has turned typing indicators off. A guest's browser has its own switch.
    typing_off: bool,
    /// Whether the owner has named rooms for this run.
    names_rooms: bool,
    /// Encrypts the texts that the browser stores before it knows whether they have a secret.
    storage_key: Vec<u8>,
    rooms: Vec<Room>,
}

#[derive(Serialize)]
struct Room {
    name: RoomName,
    kind: RoomKind,
    peers: usize,
    sync: SyncState,
    state: RoomState,
    nick: Option<String>,
    /// For how long it keeps a line, if it forgets.
    lifetime: Option<String>,
    notify: NotifyLevel,
    /// Whether the user has taken this room of a team off their list.
    closed: bool,
}

#[derive(Serialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum RoomKind {
    Public,
    Private,
    Direct,
}

impl RoomKind {
    pub(super) fn of(room: &RoomName) -> Self {
        match room.to_ref() {
            RoomRef::Public(_) => Self::Public,
            RoomRef::Private(_) | RoomRef::Secret => Self::Private,
            RoomRef::Direct(_) => Self::Direct,
        }
    }
}

pub(super) async fn upgrade(
    site: axum::extract::State<Site>,
    user: User,
    upgrade: WebSocketUpgrade,
) -> Result<Response, Problem> {
    let permit = match user.guest() {
        Some(guest) => Some(guest.open_page()?),
        None => None,
    };
    let upgrade = upgrade.max_message_size(MAX_CALL).max_frame_size(MAX_CALL).read_buffer_size(READ_BUFFER_BYTES);
    Ok(upgrade.on_upgrade(async move |socket| {
        presence::run_page(&site.web, &user, permit, Box::pin(serve(&site.web, &user, socket))).await;
    }))
}

async fn serve(web: &Arc<Web>, user: &User, mut socket: WebSocket) {
    let mut pushes = web.hub.subscribe();
    let mut open_calls = FuturesUnordered::<JoinHandle<String>>::new();

    let mut state_ticks = tokio::time::interval(STATE_INTERVAL);
    state_ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut last_state = Utf8Bytes::default();
    let mut state_sent_at = Instant::now();

    let is_guest = user.guest().is_some();
    let mut heard_at = Instant::now();
    let mut pinged_at = Instant::now();

    let mut screen = Screen::new(web.clone(), user.clone());
    let (to_screen, mut screen_requests) = mpsc::channel(MAX_OPEN_CALLS);
    let mut polled_at = Instant::now();
    let mut call_number = 0;
    loop {
        // Silence counts only for a guest, who is pinged, and only while the socket is being read.
        if !is_guest || open_calls.len() >= MAX_OPEN_CALLS {
            heard_at = Instant::now();
        }
        // Each arm yields the next text for the page, or continues if it has none.
        let text: Utf8Bytes = tokio::select! {
            biased;
            _ = state_ticks.tick() => {
                if is_guest && pinged_at.elapsed() >= PING_INTERVAL {
                    pinged_at = Instant::now();
                    // The payload is JSON, for clients that parse every frame.
                    if !send(&mut socket, Message::Ping(Bytes::from_static(b"{}")), heard_at).await {
                        return;
                    }
                }
                if polled_at.elapsed() >= POLL_INTERVAL {
                    polled_at = Instant::now();
                    screen.poll();
                }
                let state = Push::State(state(web, user)).encode();
                // After the server has ended, the node closes its rooms. A state without rooms would keep the user from
                // typing on, so it is not sent. The check follows the reading, since the server may end in between.
                if web.has_ended() {
                    let is_all_answered = open_calls.is_empty();
                    if is_all_answered {
                        return;
                    }
                    continue;
                }
                if state == last_state && state_sent_at.elapsed() < HEARTBEAT {
                    continue;
                }
                last_state = state.clone();
                state_sent_at = Instant::now();
                state
            }
            Some(answer) = open_calls.next() => match answer {
                Ok(answer) => answer.into(),
                Err(error) => return tracing::error!(%error, "a call of the page has crashed"),
            },
            Some(request) = screen_requests.recv() => {
                screen.handle(request).await;
                continue;
            }
            call = socket.recv(), if open_calls.len() < MAX_OPEN_CALLS => match call {
                // A task of its own completes a post even if the page goes away.
                Some(Ok(Message::Text(call))) => {
                    heard_at = Instant::now();
                    call_number += 1;
                    let caller = Caller { web: web.clone(), user: user.clone(), call_number, screen: to_screen.clone() };
                    open_calls.push(tokio::spawn(answer(caller, call)));
                    continue;
                }
                Some(Ok(_)) => {
                    heard_at = Instant::now();
                    continue;
                }
                Some(Err(_)) | None => return,
            },
            push = pushes.recv() => match push {
                Ok((audience, push)) if audience == user.audience() => push,
                Ok(_) => continue,
                Err(_) => {
                    // The page has fallen behind, and missed pushes.
                    pushes = pushes.resubscribe();
                    Push::Reload { room: None }.encode()
                }
            },
            push = screen.next_push() => push.encode(),
        };
        if !send(&mut socket, Message::Text(text), heard_at).await {
            return;
        }
    }
}

/// Sends a message. Returns false if the page has gone, does not read, or has been silent for too long since `heard_at`.
async fn send(socket: &mut WebSocket, message: Message, heard_at: Instant) -> bool {
    let until = (Instant::now() + SEND_TIMEOUT).min(heard_at + SILENCE_TIMEOUT);
    if Instant::now() >= until {
        return false;
    }
    let sent = timeout_at(until, socket.send(message)).await;
    matches!(sent, Ok(Ok(())))
}

fn state(web: &Web, user: &User) -> State {
    let rooms = match user.guest() {
        Some(guest) => web.node.room_info(&guest.identity.room).into_iter().collect(),
        None => web.node.rooms(),
    };
    let is_guest = user.guest().is_some();
    let hosts = web.guests().is_some();
    let rooms = rooms.into_iter().map(|info| listed_room(web, user, info)).collect();
    let typing_off = !is_guest && web.hub.profile_state().typing_off;
    let nick = if is_guest { None } else { web.hub.profile_state().nick.as_deref().map(escaped) };
    State {
        me: user.author(web),
        nick,
        guest: is_guest,
        hosts,
        typing_off,
        names_rooms: web.names_rooms,
        storage_key: storage_key(web, user),
        rooms,
    }
}

/// Derives a key that differs from user to user, and outlasts a restart.
fn storage_key(web: &Web, user: &User) -> Vec<u8> {
    let secret = web.saved.read(|saved| saved.storage_secret.clone());
    let material = format!("distchat browser storage {} {}", user.author(web), secret.expose());
    Sha256::digest(material).to_vec()
}

fn listed_room(web: &Web, user: &User, info: RoomInfo) -> Room {
    let is_silent = is_silent_conversation(web, &info);
    let RoomInfo { name, peers, sync, state, nick, .. } = info;
    let notify =
        if user.guest().is_none() { web.hub.profile_state().notify_level(&name) } else { NotifyLevel::default() };
    let nick = match user.guest() {
        Some(guest) => Some(escaped(&guest.name())),
        None => nick.as_deref().map(escaped),
    };
    let lifetime = web.hub.profile_state().lifetime(&name).map(|lifetime| lifetime.to_string());
    let closed = is_silent || web.hub.profile_state().is_closed(&name);
    Room { kind: RoomKind::of(&name), lifetime, name, peers, sync, state, nick, notify, closed }
}

/// Whether the node has opened a conversation that shows nothing new, as it does to receive a team's private room.
fn is_silent_conversation(web: &Web, info: &RoomInfo) -> bool {
    let state = web.hub.profile_state();
    let is_with_other = info.name.is_conversation() && !state.is_notes(&info.name);
    is_with_other && state.is_hidden(info)
}

async fn answer(caller: Caller, text: Utf8Bytes) -> String {
    // Invalid JSON becomes `null`, which is refused as an unknown operation.
    let mut request: Value = serde_json::from_str(&text).unwrap_or_default();
    let id = request.as_object_mut().and_then(|fields| fields.remove("id")).unwrap_or_default();
    let problem = match caller.perform(request).await {
        Ok(answer) => return format!(r#"{{"id":{id},"answer":{answer}}}"#),
        // The page keeps a message for the next start only if the error's code is `closed`.
        Err(_) if caller.web.has_ended() => Problem::new(Code::Closed, "DistributedChat has quit"),
        Err(problem) => problem,
    };
    // Only a name with a slash can be a private room's title.
    let teams = if problem.message.contains('/') { caller.teams().await } else { TeamRooms::default() };
    let parts = teams.read_notice(&problem.message);
    json!({"id": id, "problem": problem, "problem_parts": parts}).to_string()
}
