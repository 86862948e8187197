//! The routes of a listener, and the page's assets. These contain no data, so they need no login.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::http::{StatusCode, Uri, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post};
use axum::{Router, middleware};
use serde::Deserialize;

use super::access::{self, Audience, Site, User};
use super::{Web, files, lock, network, socket};
use crate::client::rpc::Problem;

macro_rules! assets {
    ($($name:literal),+) => { &[$(($name, include_str!(concat!("page/", $name)))),+] };
}

const ASSETS: &[(&str, &str)] = assets![
    "index.html",
    "style.css",
    "icon.svg",
    "alerts.js",
    "chat.js",
    "composer.js",
    "connection.js",
    "dialogs.js",
    "dom.js",
    "line.js",
    "login.js",
    "main.js",
    "markup.js",
    "network.js",
    "notify.js",
    "outbox.js",
    "sidebar.js",
    "transcript.js",
    "uploads.js"
];

pub(super) fn router(web: Arc<Web>, audience: Audience) -> Router {
    let own = match audience {
        Audience::Owner => Router::new().route("/login", post(login)).route("/metrics", get(network::metrics)),
        Audience::Guests => Router::new().route("/join", post(join)),
    };
    own.route("/session", get(session))
        .route("/socket", get(socket::upgrade))
        .route("/file", get(files::download).post(files::upload))
        .fallback(get(asset))
        .layer(middleware::from_fn_with_state(audience, access::guard))
        .with_state(Site { web, audience })
}

async fn asset(uri: Uri) -> Response {
    let name = Some(uri.path().trim_start_matches('/')).filter(|name| !name.is_empty()).unwrap_or("index.html");
    let Some((_, text)) = ASSETS.iter().find(|(asset, _)| *asset == name) else {
        return StatusCode::NOT_FOUND.into_response();
    };
    let media_type = match name.rsplit('.').next() {
        Some("html") => "text/html; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };
    ([(header::CONTENT_TYPE, media_type)], *text).into_response()
}

/// Tells a page why its WebSocket would be refused, which a browser does not.
async fn session(user: User) -> Result<StatusCode, Problem> {
    user.guest().map(|guest| guest.open_page()).transpose().map(|_| StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
struct Login {
    token: String,
}

async fn login(State(site): State<Site>, Query(Login { token }): Query<Login>) -> Result<Response, Problem> {
    let own = site.web.saved.read(|saved| saved.token.clone());
    if own.is(&token) || lock(&site.web.ticket).take_if(|ticket| ticket.is(&token)).is_some() {
        return Ok(site.logged_in(&own));
    }
    Err(Problem::new("unauthorized", "this link is no longer valid"))
}

#[derive(Deserialize)]
struct Join {
    code: String,
    name: String,
}

async fn join(State(site): State<Site>, Query(Join { code, name }): Query<Join>) -> Result<Response, Problem> {
    let guests = site.web.guests.as_ref().ok_or_else(access::forbidden)?;
    Ok(site.logged_in(&Box::pin(guests.join(&site.web, &code, &name)).await?))
}
