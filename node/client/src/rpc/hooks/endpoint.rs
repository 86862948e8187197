//! Answers the requests to the hooks' URLs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use axum::Router;
use axum::body::Body;
use axum::extract::{Path, Request};
use axum::http::StatusCode;
use axum::http::header::{CONTENT_TYPE, RETRY_AFTER};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use distchat_node::{MAX_BODY, MAX_DIRECT_BODY, Node, Room, RoomError, RoomName};
use futures::StreamExt;

use super::error::HookError;
use super::payload;
use super::saved::SavedHook;
use crate::base::room_kind::RoomKind;

/// A long text is split into messages, each of which repeats the bot's name. Up to this size, they fit into one batch,
/// which is stored whole or not at all.
const MAX_PAYLOAD: usize = 200 << 10;
/// How much of a refused body is read. Most clients see no answer until they have sent everything.
const MAX_DRAINED: usize = 64 << 20;
const BODY_TIMEOUT: Duration = Duration::from_secs(20);
/// A hook takes `BURST` posts at once, and then one in each `INTERVAL`. A long post counts as one more for
/// every `POST_BYTES` that it has.
const BURST: u32 = 300;
const INTERVAL: Duration = Duration::from_millis(200);
const POST_BYTES: usize = 4 << 10;

/// Keeps a room open, which would otherwise be closed once no connected program uses it.
pub(crate) trait KeepOpen: std::fmt::Debug + Send + Sync {
    fn keep_open(&self, room: &RoomName);
}

#[derive(Debug)]
pub(super) struct Endpoint {
    rooms: Arc<dyn KeepOpen>,
    served: Mutex<Vec<ServedHook>>,
}

#[derive(Debug)]
struct ServedHook {
    hook: SavedHook,
    /// When the whole burst is available again. Each post moves this time one `INTERVAL` ahead.
    refilled_at: Instant,
    /// When the user was last told of each kind of refusal.
    warned: BTreeMap<StatusCode, Instant>,
}

struct HookRefusal {
    status: StatusCode,
    cause: String,
    retry_after: Option<u64>,
}

impl HookRefusal {
    fn new(status: StatusCode, cause: impl ToString) -> Self {
        Self { status, cause: cause.to_string(), retry_after: None }
    }
}

impl Endpoint {
    pub(super) fn new(rooms: Arc<dyn KeepOpen>) -> Self {
        Self { rooms, served: Mutex::default() }
    }

    /// Serves these hooks from now on.
    pub(super) fn set(&self, hooks: &[SavedHook]) {
        let served = hooks.iter().map(|hook| ServedHook {
            hook: hook.clone(),
            refilled_at: Instant::now(),
            warned: BTreeMap::new(),
        });
        *self.served() = served.collect();
    }

    pub(super) fn router(self: Arc<Self>, node: Node) -> Router {
        let answer =
            post(async move |Path(token): Path<String>, request: Request| self.answer(&node, &token, request).await);
        let answer = answer.fallback(async || (StatusCode::METHOD_NOT_ALLOWED, "a webhook takes only POST"));
        let routes = Router::new().route("/hooks/{token}", answer.clone()).route("/hooks/{token}/", answer);
        routes.fallback(async || (StatusCode::NOT_FOUND, HookError::Unknown.to_string()))
    }

    /// Opens a hook's room. It stays open, so that others can fetch what the hook posts.
    pub(super) async fn room(&self, node: &Node, hook: &SavedHook) -> Result<Room, HookError> {
        let room = Box::pin(node.open_to_post(&hook.target.current(node)?)).await.map_err(|error| match error {
            RoomError::Left(room) => HookError::Left(room),
            error => error.into(),
        })?;
        self.rooms.keep_open(room.name());
        Ok(room)
    }

    async fn answer(&self, node: &Node, token: &str, request: Request) -> Response {
        let Err(refusal) = self.post(node, token, request).await else {
            // With any other body, Alertmanager repeats the alert.
            return "ok".into_response();
        };
        if let Some(served) = self.served().iter_mut().find(|served| served.hook.token.is(token)) {
            served.warn(&refusal);
        }
        (refusal.status, refusal.retry_after.map(|seconds| [(RETRY_AFTER, seconds)]), refusal.cause).into_response()
    }

    async fn post(&self, node: &Node, token: &str, request: Request) -> Result<(), HookRefusal> {
        let (head, body) = request.into_parts();
        let body = match tokio::time::timeout(BODY_TIMEOUT, receive(body)).await {
            Ok(received) => received?,
            Err(_) => return Err(HookRefusal::new(StatusCode::REQUEST_TIMEOUT, "the body did not arrive in time")),
        };
        let hook = self.admit(token, body.len())?;
        let content_type = head.headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
        let text = payload::read(&body, content_type).map_err(|why| HookRefusal::new(StatusCode::BAD_REQUEST, why))?;
        if RoomKind::of(&hook.target.display_name(node)).has_invitation() {
            // Hear from the user's other devices first: one may have removed somebody who must not read this.
            node.await_devices().await;
        }
        let room = self.room(node, &hook).await.map_err(|error| match error {
            HookError::Forgotten(_) | HookError::Left(_) | HookError::Room(RoomError::Paused { .. }) => {
                HookRefusal::new(StatusCode::GONE, error)
            }
            _ => HookRefusal::new(StatusCode::SERVICE_UNAVAILABLE, error),
        })?;
        let max = if room.name().is_conversation() { MAX_DIRECT_BODY } else { MAX_BODY };
        match room.post_texts(&payload::split(&hook.name, &text, max), None).await {
            Ok(_) => Ok(()),
            Err(error @ RoomError::TooLong { .. }) => Err(HookRefusal::new(StatusCode::PAYLOAD_TOO_LARGE, error)),
            Err(error) => Err(HookRefusal::new(StatusCode::SERVICE_UNAVAILABLE, error)),
        }
    }

    /// Finds the hook with this token, and counts a post against its rate limit.
    fn admit(&self, token: &str, bytes: usize) -> Result<SavedHook, HookRefusal> {
        match self.served().iter_mut().find(|served| served.hook.token.is(token)) {
            Some(served) => served.admit(bytes),
            None => Err(HookRefusal::new(StatusCode::NOT_FOUND, HookError::Unknown)),
        }
    }

    /// A poisoned lock can be used: no change takes two steps.
    fn served(&self) -> MutexGuard<'_, Vec<ServedHook>> {
        self.served.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ServedHook {
    fn admit(&mut self, bytes: usize) -> Result<SavedHook, HookRefusal> {
        let now = Instant::now();
        let posts = u32::try_from(1 + bytes / POST_BYTES).unwrap_or(BURST);
        let refilled_at = self.refilled_at.max(now) + INTERVAL * posts;
        let refilled_at_if_used_up = now + INTERVAL * BURST;
        if let Some(wait) = refilled_at.checked_duration_since(refilled_at_if_used_up) {
            let refusal = HookRefusal::new(StatusCode::TOO_MANY_REQUESTS, "too many posts in a short time");
            return Err(HookRefusal { retry_after: Some(wait.as_secs() + 1), ..refusal });
        }
        self.refilled_at = refilled_at;
        Ok(self.hook.clone())
    }

    /// Many tools ignore the answer, so the user is told, too: once a minute.
    fn warn(&mut self, HookRefusal { status, cause, .. }: &HookRefusal) {
        if self.warned.get(status).is_none_or(|last| last.elapsed() > Duration::from_secs(60)) {
            self.warned.insert(*status, Instant::now());
            tracing::warn!("the webhook {} has refused a post: {cause}", self.hook.name);
        }
    }
}

async fn receive(body: Body) -> Result<Vec<u8>, HookRefusal> {
    let mut chunks = body.into_data_stream();
    let mut bytes = Vec::new();
    let mut length = 0;
    while length < MAX_DRAINED
        && let Some(chunk) = chunks.next().await
    {
        let chunk = chunk.map_err(|error| HookRefusal::new(StatusCode::BAD_REQUEST, error))?;
        length += chunk.len();
        if length <= MAX_PAYLOAD {
            bytes.extend_from_slice(&chunk);
        }
    }
    if length > MAX_PAYLOAD {
        return Err(HookRefusal::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            format!("a payload has at most {MAX_PAYLOAD} bytes"),
        ));
    }
    Ok(bytes)
}
