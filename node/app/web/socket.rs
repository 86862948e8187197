//! The WebSocket of one page: its calls, their answers, and pushes.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::extract::ws::{Message, Utf8Bytes, WebSocket, WebSocketUpgrade};
use axum::response::Response;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use tokio::time::{Instant, MissedTickBehavior, timeout};

use super::Web;
use super::access::{Site, User};
use super::calls;
use crate::client::rpc::Problem;
use crate::process::escape::visible;

/// The longest call in bytes: a text of the greatest length, with every character escaped.
const MAX_CALL: usize = 128 << 10;
/// How many calls may be unanswered. Further ones are not read.
const OPEN_CALLS: usize = 16;
/// How often the state is looked at. It is sent if it has changed, and in any case after [`HEARTBEAT`].
const LOOK: Duration = Duration::from_millis(300);
const HEARTBEAT: Duration = Duration::from_secs(5);
/// After how long a page that does not read is disconnected.
const PATIENCE: Duration = Duration::from_secs(30);

pub(super) async fn upgrade(
    State(site): State<Site>,
    user: User,
    upgrade: WebSocketUpgrade,
) -> Result<Response, Problem> {
    let place = user.guest().map(|guest| guest.open_page()).transpose()?;
    let upgrade = upgrade.max_message_size(MAX_CALL).max_frame_size(MAX_CALL).read_buffer_size(4096);
    Ok(upgrade.on_upgrade(async move |socket| {
        let removed = user.guest().map(|guest| guest.removed.clone()).unwrap_or_default();
        removed.run_until_cancelled(serve(&site.web, &user, socket)).await;
        drop(place);
    }))
}

async fn serve(web: &Arc<Web>, user: &User, mut socket: WebSocket) {
    let (mut pushes, mut open) = (web.hub.subscribe(), FuturesUnordered::<JoinHandle<Value>>::new());
    let (mut looks, mut known, mut sent) = (tokio::time::interval(LOOK), Value::Null, Instant::now());
    looks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        let text: Utf8Bytes = tokio::select! {
            biased;
            _ = looks.tick() => {
                let state = state(web, user);
                if state == known && sent.elapsed() < HEARTBEAT {
                    continue;
                }
                (known, sent) = (state, Instant::now());
                known.to_string().into()
            }
            Some(answer) = open.next() => match answer {
                Ok(answer) => answer.to_string().into(),
                Err(error) => return tracing::error!(%error, "a call of the page has crashed"),
            },
            call = socket.recv(), if open.len() < OPEN_CALLS => match call {
                // A task of its own completes a post even if the page goes away.
                Some(Ok(Message::Text(call))) => {
                    open.push(tokio::spawn(answer(web.clone(), user.clone(), call)));
                    continue;
                }
                Some(Ok(_)) => continue,
                Some(Err(_)) | None => return,
            },
            push = pushes.recv() => match push {
                Ok(push) if push.room.as_ref().map_or(user.guest().is_none(), |room| user.sees(room)) => push.json,
                Ok(_) => continue,
                Err(_) => {
                    pushes = pushes.resubscribe();
                    json!({"push": "reload"}).to_string().into()
                }
            },
        };
        if !matches!(timeout(PATIENCE, socket.send(Message::Text(text))).await, Ok(Ok(()))) {
            return;
        }
    }
}

fn state(web: &Web, user: &User) -> Value {
    let rooms = match user.guest() {
        Some(guest) => web.node.room_info(&guest.saved.room).into_iter().collect(),
        None => web.node.rooms(),
    };
    let room = |info: distchat_node::RoomInfo| {
        let nick = user.guest().map_or(info.nick.as_deref(), |guest| Some(&guest.saved.name)).map(visible);
        json!({"name": info.name, "peers": info.peers, "sync": info.sync, "state": info.state, "nick": nick})
    };
    json!({
        "push": "state", "me": user.author(web), "guest": user.guest().is_some(), "hosts": web.guests.is_some(),
        "rooms": rooms.into_iter().map(room).collect::<Value>(),
    })
}

async fn answer(web: Arc<Web>, user: User, text: Utf8Bytes) -> Value {
    let call: Value = serde_json::from_str(&text).unwrap_or_default();
    let result = match calls::Call::deserialize(&call) {
        Ok(call) => Box::pin(calls::perform(&web, &user, call)).await,
        Err(error) => Err(Problem::new("question", format!("invalid call: {error}"))),
    };
    match result {
        Ok(answer) => json!({"id": call.get("id"), "answer": answer}),
        Err(problem) => json!({"id": call.get("id"), "problem": problem}),
    }
}
