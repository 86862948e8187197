//! The WebSocket of one page: its calls, their answers, and pushes.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::ws::{Message, Utf8Bytes, WebSocket, WebSocketUpgrade};
use axum::response::Response;
use distchat_node::{AuthorId, RoomInfo, RoomName, RoomRef, RoomState, SyncState};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, timeout};

use super::Web;
use super::access::{Site, User};
use super::calls::Caller;
use super::hub::Push;
use super::lines::escaped;
use crate::client::rpc::Problem;

/// The longest call in bytes: a text of the greatest length, with every character escaped.
const MAX_CALL: usize = 128 << 10;
/// How many calls may be unanswered. Further ones are not read.
const OPEN_CALLS: usize = 16;
/// How often the state is looked at. It is sent if it has changed, and in any case after [`HEARTBEAT`].
const LOOK: Duration = Duration::from_millis(300);
const HEARTBEAT: Duration = Duration::from_secs(5);
/// After how long a page that does not read is disconnected.
const PATIENCE: Duration = Duration::from_secs(30);

#[derive(Serialize)]
pub(super) struct State {
    me: AuthorId,
    guest: bool,
    /// Whether guests are admitted.
    hosts: bool,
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
    let place = user.guest().map(|guest| guest.open_page()).transpose()?;
    let upgrade = upgrade.max_message_size(MAX_CALL).max_frame_size(MAX_CALL).read_buffer_size(4096);
    Ok(upgrade.on_upgrade(async move |socket| {
        user.dismissal().run_until_cancelled(serve(&site.web, &user, socket)).await;
        drop(place);
    }))
}

async fn serve(web: &Arc<Web>, user: &User, mut socket: WebSocket) {
    let (mut pushes, mut open) = (web.hub.subscribe(), FuturesUnordered::<JoinHandle<String>>::new());
    let (mut looks, mut known, mut sent) = (tokio::time::interval(LOOK), Utf8Bytes::default(), Instant::now());
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let text: Utf8Bytes = tokio::select! {
            biased;
            _ = looks.tick() => {
                let state = Push::State(state(web, user)).encode();
                if state == known && sent.elapsed() < HEARTBEAT {
                    continue;
                }
                (known, sent) = (state, Instant::now());
                known.clone()
            }
            Some(answer) = open.next() => match answer {
                Ok(answer) => answer.into(),
                Err(error) => return tracing::error!(%error, "a call of the page has crashed"),
            },
            call = socket.recv(), if open.len() < OPEN_CALLS => match call {
                // A task of its own completes a post even if the page goes away.
                Some(Ok(Message::Text(call))) => {
                    open.push(tokio::spawn(answer(Caller { web: web.clone(), user: user.clone() }, call)));
                    continue;
                }
                Some(Ok(_)) => continue,
                Some(Err(_)) | None => return,
            },
            push = pushes.recv() => match push {
                Ok((audience, push)) if audience == user.audience() => push,
                Ok(_) => continue,
                Err(_) => {
                    pushes = pushes.resubscribe();
                    Push::Reload { room: None }.encode()
                }
            },
        };
        if !matches!(timeout(PATIENCE, socket.send(Message::Text(text))).await, Ok(Ok(()))) {
            return;
        }
    }
}

fn state(web: &Web, user: &User) -> State {
    let rooms = match user.guest() {
        Some(guest) => web.node.room_info(&guest.saved.room).into_iter().collect(),
        None => web.node.rooms(),
    };
    let room = |RoomInfo { name, peers, sync, state, nick, .. }| {
        let nick = user.guest().map(|guest| guest.name()).or(nick).as_deref().map(escaped);
        Room { kind: RoomKind::of(&name), name, peers, sync, state, nick }
    };
    let rooms = rooms.into_iter().map(room).collect();
    State { me: user.author(web), guest: user.guest().is_some(), hosts: web.guests().is_some(), rooms }
}

async fn answer(caller: Caller, text: Utf8Bytes) -> String {
    let mut request: Value = serde_json::from_str(&text).unwrap_or_default();
    let id = request.as_object_mut().and_then(|fields| fields.remove("id")).unwrap_or_default();
    match caller.perform(request).await {
        Ok(answer) => format!(r#"{{"id":{id},"answer":{answer}}}"#),
        Err(problem) => json!({"id": id, "problem": problem}).to_string(),
    }
}
