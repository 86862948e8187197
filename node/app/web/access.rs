//! Who makes a request, and whether it comes from this page.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::extract::{ConnectInfo, FromRequestParts, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use distchat_node::{AuthorId, GuestId, RoomName};

use super::Web;
use super::guests::Guest;
use super::listener::Local;
use super::saved::Credential;
use crate::client::rpc::{Problem, Room};

/// Set on every response that has none of its own.
const HEADERS: [(&str, &str); 5] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; \
         form-action 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// Whom a listener is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Audience {
    Owner,
    Guests,
}

/// The state of one listener's routes.
#[derive(Clone)]
pub(super) struct Site {
    pub(super) web: Arc<Web>,
    pub(super) audience: Audience,
}

impl Site {
    /// Browsers send a cookie to all ports of a host, so each profile has names of its own.
    fn cookie_name(&self) -> String {
        format!("distchat-{:?}-{}", self.audience, self.web.node.author().short())
    }

    pub(super) fn logged_in(&self, secret: &Credential) -> Response {
        let cookie =
            format!("{}={}; Max-Age=31536000; Path=/; HttpOnly; SameSite=Strict", self.cookie_name(), secret.expose());
        (StatusCode::NO_CONTENT, [(header::SET_COOKIE, cookie)]).into_response()
    }
}

#[derive(Clone)]
pub(super) enum User {
    Owner,
    Guest(Arc<Guest>),
}

impl User {
    pub(super) fn guest(&self) -> Option<&Guest> {
        if let Self::Guest(guest) = self { Some(guest) } else { None }
    }

    pub(super) fn audience(&self) -> Audience {
        self.guest().map_or(Audience::Owner, |_| Audience::Guests)
    }

    pub(super) fn guest_id(&self) -> Option<GuestId> {
        self.guest().map(|guest| guest.saved.id)
    }

    pub(super) fn author(&self, web: &Web) -> AuthorId {
        self.guest().map_or(web.node.author(), |guest| guest.saved.author)
    }

    /// Returns the room that a route names. Calls are checked by their declarations.
    pub(super) fn room(&self, web: &Web, name: &RoomName) -> Result<Room, Problem> {
        if self.guest().is_none_or(|guest| guest.saved.room == *name) { Ok(web.room(name)) } else { Err(forbidden()) }
    }
}

pub(super) fn forbidden() -> Problem {
    Problem::new("forbidden", "guests cannot do that")
}

impl FromRequestParts<Site> for User {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, site: &Site) -> Result<Self, Problem> {
        let name = site.cookie_name() + "=";
        let cookies = text(&parts.headers, header::COOKIE).unwrap_or_default().split(';');
        let bearer = text(&parts.headers, header::AUTHORIZATION).and_then(|value| value.strip_prefix("Bearer "));
        let mut secrets = cookies.filter_map(|cookie| cookie.trim().strip_prefix(&name)).chain(bearer);
        let user = secrets.find_map(|secret| match (site.audience, &site.web.guests) {
            (Audience::Owner, _) => site.web.saved.read(|saved| saved.token.is(secret)).then_some(Self::Owner),
            (Audience::Guests, guests) => guests.as_ref()?.with_cookie(secret).map(Self::Guest),
        });
        user.ok_or_else(|| Problem::new("unauthorized", "this browser is not logged in"))
    }
}

/// Refuses requests of other sites, and adds the [`HEADERS`].
pub(super) async fn guard(
    State(audience): State<Audience>,
    ConnectInfo(Local(local)): ConnectInfo<Local>,
    request: Request,
    next: Next,
) -> Response {
    let host = text(request.headers(), header::HOST).unwrap_or_default();
    let is_own_origin = |origin: &HeaderValue| origin.as_bytes() == format!("http://{host}").as_bytes();
    let mut response = if is_own_host(host, audience, local)
        && request.headers().get(header::ORIGIN).is_none_or(is_own_origin)
    {
        next.run(request).await
    } else {
        Problem::new("forbidden", "this page answers only under the address that the program prints").into_response()
    };
    for (name, value) in HEADERS {
        response.headers_mut().entry(HeaderName::from_static(name)).or_insert(HeaderValue::from_static(value));
    }
    response
}

/// A name is refused, because any site can make its own point here. The port may be that of a tunnel.
fn is_own_host(host: &str, audience: Audience, local: SocketAddr) -> bool {
    let is_port = |port: &str| port.parse::<u16>().is_ok();
    let name = host.rsplit_once(':').filter(|(_, port)| is_port(port)).map_or(host, |(name, _)| name);
    name.trim_matches(['[', ']']).parse::<IpAddr>() == Ok(local.ip().to_canonical())
        || (audience == Audience::Owner && name == "localhost")
}

fn text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

impl IntoResponse for Problem {
    fn into_response(self) -> Response {
        let status = match &*self.code {
            "unauthorized" => StatusCode::UNAUTHORIZED,
            "forbidden" => StatusCode::FORBIDDEN,
            "no-such-file" | "file-not-here" | "room-not-open" => StatusCode::NOT_FOUND,
            "file-too-large" => StatusCode::PAYLOAD_TOO_LARGE,
            "rate-limit" | "too-many-guests" | "too-many-pages" | "too-many-uploads" => StatusCode::TOO_MANY_REQUESTS,
            _ => StatusCode::BAD_REQUEST,
        };
        (status, self.message).into_response()
    }
}
