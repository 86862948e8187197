//! How guests come and go: what the join page shows, and signing out.

use axum::extract::{Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use distchat_client::rpc::Problem;
use serde::Deserialize;
use serde_json::json;

use super::served;
use crate::access::{Site, User, forbidden};
use crate::lines::escaped;
use distchat_node::Code;

#[derive(Deserialize)]
pub(crate) struct GivenCode {
    code: String,
}

/// Names the room and the host to somebody who could join now.
pub(crate) async fn preview(
    State(Site { web, .. }): State<Site>,
    Query(GivenCode { code }): Query<GivenCode>,
) -> Result<Response, Problem> {
    let guests = served(&web)?;
    guests.check_entry(&web, &code)?;
    let host = web.node.room_info(&guests.room).and_then(|info| info.nick);
    let shown = json!({"room": escaped(guests.room.as_str()), "host": host.as_deref().map(escaped)});
    Ok(([(header::CONTENT_TYPE, "application/json")], shown.to_string()).into_response())
}

/// This is a route and not a call, because signing out closes the WebSocket that would bring a call's answer.
pub(crate) async fn sign_out(State(Site { web, .. }): State<Site>, user: User) -> Result<StatusCode, Problem> {
    let author = user.guest().ok_or_else(forbidden)?.identity.author;
    // A task of its own completes this even if the browser goes away.
    let leaving = tokio::spawn(async move { served(&web)?.remove(&web, author).await });
    leaving.await.map_err(|error| Problem::new(Code::Crashed, error.to_string()))??;
    Ok(StatusCode::NO_CONTENT)
}
