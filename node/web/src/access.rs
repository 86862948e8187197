//! Who makes a request, and whether it comes from this page. *The proxy* is the user's own TLS proxy, if they have named one.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, LazyLock};

use axum::extract::{ConnectInfo, FromRequestParts, Request, State};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, StatusCode, header};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use distchat_client::base::http::listener::Local;
use distchat_client::base::system::open_files;
use distchat_client::rpc::{Problem, Room};
use distchat_node::{AuthorId, Code, GuestId, RoomName};
use sha2::{Digest, Sha256};
use tokio_util::sync::CancellationToken;

use super::Web;
use super::assets::{ASSETS, inline_script};
use super::guests::Guest;
use super::public_url::{PublicUrl, split_port};
use super::saved::Credential;

/// The content security policy. It names the page's one inline script by its hash.
static POLICY: LazyLock<String> = LazyLock::new(|| {
    let hash = data_encoding::BASE64.encode(&Sha256::digest(inline_script()));
    format!(
        "default-src 'none'; script-src 'self' 'sha256-{hash}'; style-src 'self'; img-src 'self' blob:; \
         media-src 'self' blob:; connect-src 'self'; manifest-src 'self'; base-uri 'none'; form-action 'none'; \
         frame-ancestors 'none'"
    )
});

/// Set on every response that has none of its own, like the [`POLICY`].
const HEADERS: [(&str, &str); 4] = [
    ("x-content-type-options", "nosniff"),
    ("referrer-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// Names the version of the assets, so that an open page can tell whether the program still serves that page's modules.
const ASSETS_VERSION: HeaderName = HeaderName::from_static("distchat-assets");

const COOKIE_SECONDS: u32 = 365 * 24 * 60 * 60;

/// Whom a listener is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Audience {
    Owner,
    Guests,
}

/// Returns how many connections a listener with few users takes at once. Further ones wait.
pub(super) fn max_connections() -> usize {
    eighths_of_open_files(1)
}

/// The same for the guests' listener. Both listeners together take half of the limit of open files, and the node has the rest.
pub(super) fn max_guest_connections() -> usize {
    eighths_of_open_files(3)
}

fn eighths_of_open_files(eighths: u64) -> usize {
    usize::try_from(open_files::raise_limit() * eighths / 8).unwrap_or(usize::MAX)
}

/// How a request has come, as its `Host` says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Ingress {
    Direct,
    Proxy,
}

/// The state of one listener's routes.
#[derive(Clone)]
pub(super) struct Site {
    pub(super) web: Arc<Web>,
    pub(super) audience: Audience,
}

impl Site {
    /// Each listener knows only its own URL, so a proxy that points at the wrong listener gets nothing.
    fn public_url(&self) -> Option<&PublicUrl> {
        match self.audience {
            Audience::Owner => self.web.phones.url.as_ref(),
            Audience::Guests => self.web.hosting.url.as_ref(),
        }
    }

    /// Returns `None` if the request's `Host` or `Origin` is that of another site.
    fn ingress(&self, headers: &HeaderMap, local: SocketAddr) -> Option<Ingress> {
        let host = text(headers, header::HOST)?;
        if let Some(url) = self.public_url()
            && url.is_host(host)
        {
            return has_no_other_origin(headers, &url.to_string()).then_some(Ingress::Proxy);
        }
        let is_direct =
            is_own_host(host, self.audience, local) && has_no_other_origin(headers, &format!("http://{host}"));
        is_direct.then_some(Ingress::Direct)
    }

    /// Browsers send a cookie to all ports of a host, so each profile has names of its own.
    fn cookie_name(&self) -> String {
        format!("distchat-{:?}-{}", self.audience, self.web.node.author().short())
    }

    /// Returns the response that stores this secret as a cookie.
    pub(super) fn logged_in(&self, secret: &Credential) -> Response {
        let mut name = self.cookie_name();
        // A guest keeps one cookie for each room. So cookies are looked up by the start of their name.
        if let Some(guests) = self.web.guests()
            && self.audience == Audience::Guests
        {
            let room_hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(&guests.room);
            name = format!("{name}-{room_hash:x}");
        }
        let cookie = format!("{name}={}; Max-Age={COOKIE_SECONDS}; Path=/; HttpOnly; SameSite=Strict", secret.expose());
        (StatusCode::NO_CONTENT, [(header::SET_COOKIE, cookie)]).into_response()
    }
}

#[derive(Clone)]
pub(super) enum User {
    /// The owner, on this computer.
    Owner,
    /// The owner, through the proxy. The token is cancelled when phones are signed out.
    Phone(CancellationToken),
    Guest(Arc<Guest>),
}

impl User {
    pub(super) fn guest(&self) -> Option<&Guest> {
        if let Self::Guest(guest) = self { Some(guest) } else { None }
    }

    /// Returns the token that is cancelled when this user's pages must close. The owner's never is.
    pub(super) fn dismissal(&self) -> CancellationToken {
        match self {
            Self::Owner => CancellationToken::new(),
            Self::Phone(signed_out) => signed_out.clone(),
            Self::Guest(guest) => guest.removed.clone(),
        }
    }

    pub(super) fn audience(&self) -> Audience {
        match self {
            Self::Owner | Self::Phone(_) => Audience::Owner,
            Self::Guest(_) => Audience::Guests,
        }
    }

    pub(super) fn guest_id(&self) -> Option<GuestId> {
        self.guest().map(|guest| guest.identity.id)
    }

    pub(super) fn author(&self, web: &Web) -> AuthorId {
        match self.guest() {
            Some(guest) => guest.identity.author,
            None => web.node.author(),
        }
    }

    /// Returns the room that a route names. A guest gets only their own. For calls, `Caller::authorize` checks that.
    pub(super) fn room(&self, web: &Web, name: &RoomName) -> Result<Room, Problem> {
        let may_enter = self.guest().is_none_or(|guest| guest.identity.room == *name);
        if may_enter { Ok(web.room(name)) } else { Err(forbidden()) }
    }
}

pub(super) fn forbidden() -> Problem {
    Problem::new(Code::Forbidden, "guests cannot do that")
}

impl FromRequestParts<Site> for User {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, site: &Site) -> Result<Self, Problem> {
        let name = match site.audience {
            // Linking this computer changes the author in the cookie's name, but not the token.
            Audience::Owner => format!("distchat-{:?}-", site.audience),
            Audience::Guests => site.cookie_name(),
        };
        // Other programs on this host set cookies, too, and theirs may hold any bytes.
        let headers = parts.headers.get_all(header::COOKIE).into_iter();
        let cookies = headers.flat_map(|header| header.as_bytes().split(|byte| *byte == b';'));
        let cookie_secrets = cookies.filter_map(|cookie| cookie_value(cookie, &name));
        let bearer = text(&parts.headers, header::AUTHORIZATION).and_then(|value| value.strip_prefix("Bearer "));

        let web = &site.web;
        let is_direct = parts.extensions.get() == Some(&Ingress::Direct);
        let user = cookie_secrets.chain(bearer).find_map(|secret| match site.audience {
            Audience::Owner if is_direct => web.saved.read(|saved| saved.token.is(secret)).then_some(Self::Owner),
            Audience::Owner => web.phones.with_cookie(&web.saved, secret).map(Self::Phone),
            Audience::Guests => web.guests()?.with_cookie(secret).map(Self::Guest),
        });
        user.ok_or_else(|| Problem::new(Code::Unauthorized, "this browser is not signed in: reload the page"))
    }
}

/// Returns the value of a cookie, if its name begins with `prefix`.
fn cookie_value<'a>(cookie: &'a [u8], prefix: &str) -> Option<&'a str> {
    let cookie = str::from_utf8(cookie).ok()?.trim();
    let (_, value) = cookie.strip_prefix(prefix)?.split_once('=')?;
    Some(value)
}

/// Refuses requests of other sites. Adds the [`HEADERS`] and the assets' version, and marks a cookie `Secure` behind the proxy.
pub(super) async fn guard(
    State(site): State<Site>,
    ConnectInfo(Local(local)): ConnectInfo<Local>,
    mut request: Request,
    next: Next,
) -> Response {
    let ingress = site.ingress(request.headers(), local);
    let mut response = if let Some(ingress) = ingress {
        request.extensions_mut().insert(ingress);
        next.run(request).await
    } else {
        let why = "this page answers only under the address that the program prints; \
                   a proxy needs --public-url or --guest-public-url, and the port that belongs to it";
        Problem::new(Code::Forbidden, why).into_response()
    };

    if ingress == Some(Ingress::Proxy)
        && let Some(cookie) = response.headers_mut().get_mut(header::SET_COOKIE)
        && let Ok(secure) = HeaderValue::from_bytes(&[cookie.as_bytes(), b"; Secure"].concat())
    {
        *cookie = secure;
    }
    if let Ok(version) = HeaderValue::from_str(&ASSETS.version) {
        response.headers_mut().insert(ASSETS_VERSION, version);
    }
    with_headers(response)
}

/// The same as [`guard`], for a page on loopback that has no users and no proxy.
pub(super) async fn guard_loopback(
    ConnectInfo(Local(local)): ConnectInfo<Local>,
    request: Request,
    next: Next,
) -> Response {
    let host = text(request.headers(), header::HOST).filter(|host| is_own_host(host, Audience::Owner, local));
    let is_own = host.is_some_and(|host| has_no_other_origin(request.headers(), &format!("http://{host}")));
    with_headers(if is_own {
        next.run(request).await
    } else {
        Problem::new(Code::Forbidden, "this page answers only under the address that the program prints")
            .into_response()
    })
}

fn has_no_other_origin(headers: &HeaderMap, own: &str) -> bool {
    headers.get(header::ORIGIN).is_none_or(|origin| origin.as_bytes() == own.as_bytes())
}

fn with_headers(mut response: Response) -> Response {
    response.headers_mut().entry(header::CONTENT_SECURITY_POLICY).or_insert(HeaderValue::from_static(POLICY.as_str()));
    for (name, value) in HEADERS {
        response.headers_mut().entry(HeaderName::from_static(name)).or_insert(HeaderValue::from_static(value));
    }
    response
}

/// Whether a `Host` names this listener. A domain name is refused, because any site can point its name at this address
/// (DNS rebinding). The port is not compared, because it may be that of a tunnel.
fn is_own_host(host: &str, audience: Audience, local: SocketAddr) -> bool {
    let (name, _) = split_port(host);
    let is_local_address = name.trim_matches(['[', ']']).parse::<IpAddr>() == Ok(local.ip().to_canonical());
    let is_owner_on_localhost = audience == Audience::Owner && name == "localhost";
    is_local_address || is_owner_on_localhost
}

fn text(headers: &HeaderMap, name: HeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}
