//! The routes of a listener.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Extension, Router, middleware};
use distchat_client::rpc::Problem;
use serde::Deserialize;

use super::access::{self, Audience, Ingress, Site, User};
use super::desktop::tickets;
use super::guests::entrance;
use super::{Web, assets, files, network, socket};
use distchat_node::Code;

pub(super) fn router(web: Arc<Web>, audience: Audience) -> Router {
    let audience_routes = match audience {
        Audience::Owner => Router::new()
            .route("/login", post(login))
            .route("/ticket", post(tickets::serve))
            .route("/metrics", get(network::metrics)),
        Audience::Guests => {
            Router::new().route("/join", get(entrance::preview).post(join)).route("/sign-out", post(entrance::sign_out))
        }
    };
    let site = Site { web, audience };
    audience_routes
        .route("/session", get(session))
        .route("/socket", get(socket::upgrade))
        .route("/file", get(files::download).post(files::upload))
        .fallback(get(assets::serve))
        .layer(middleware::from_fn_with_state(site.clone(), access::guard))
        .with_state(site)
}

/// Tells a page why its WebSocket would be refused. A browser hides the reason from the page's script.
async fn session(user: User) -> Result<StatusCode, Problem> {
    if let Some(guest) = user.guest() {
        // This only checks the limit of pages.
        let _permit = guest.open_page()?;
    }
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
struct Login {
    token: String,
}

async fn login(
    State(site): State<Site>,
    Extension(ingress): Extension<Ingress>,
    Query(Login { token }): Query<Login>,
) -> Result<Response, Problem> {
    if ingress == Ingress::Proxy {
        let secret = site.web.phones.sign_in(&site.web.saved, &token).await?;
        return Ok(site.logged_in(&secret));
    }
    let owner_token = site.web.saved.read(|saved| saved.token.clone());
    if owner_token.is(&token) {
        return Ok(site.logged_in(&owner_token));
    }
    let was_valid_ticket = site.web.tickets.redeem(&token);
    if was_valid_ticket {
        return Ok(site.logged_in(&owner_token));
    }
    Err(Problem::new(
        Code::Unauthorized,
        "this link is no longer valid: click the DistributedChat icon, or run `distchat open`",
    ))
}

#[derive(Deserialize)]
struct Join {
    code: String,
    name: String,
}

async fn join(State(site): State<Site>, Query(Join { code, name }): Query<Join>) -> Result<Response, Problem> {
    let guests = site.web.guests().ok_or_else(access::forbidden)?;
    // A task of its own finishes writing `web.json` even if the browser goes away.
    let joining = tokio::spawn(async move {
        let cookie = Box::pin(guests.join(&site.web, &code, &name)).await?;
        Ok(site.logged_in(&cookie))
    });
    joining.await.map_err(|error| Problem::new(Code::Crashed, error.to_string()))?
}
