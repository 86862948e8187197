//! The guests of a room, and their limits.

pub(super) mod code;
pub(super) mod entrance;
mod moderation;
pub(super) mod roster;
mod search;

use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use distchat_client::rpc::{Operation, Problem, operations};
use distchat_node::{AuthorId, Code, GUEST_MARK, GuestId, Post, RoomName, check_nick};
use serde::Serialize;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;

use self::roster::Identity;
use super::calls::Caller;
use super::lines::escaped;
use super::public_url::PublicUrl;
use super::saved::{Credential, SavedGuest, WebStore};
use super::{Web, lock, qr_code};

pub(super) const MODERATION: &[Operation<Caller>] = moderation::OPERATIONS;
pub(super) const SEARCH: &[Operation<Caller>] = search::OPERATIONS;

const MAX_GUESTS: usize = 200;
/// How many pages a guest may have open.
const MAX_PAGES: usize = 4;
/// The most characters in a guest's name. With [`GUEST_MARK`] after it, that makes a nick of 32.
const MAX_NAME: usize = 24;
/// The largest file, in bytes, that a guest may share or make the node fetch.
pub(super) const MAX_UPLOAD: u64 = 25_000_000;
/// For posts and uploads.
const POSTS: RateLimit = RateLimit { interval: Duration::from_secs(1), burst: 20 };
const CALLS: RateLimit = RateLimit { interval: Duration::from_millis(20), burst: 200 };

/// Allows one action per `interval` on average, and `burst` actions at once.
#[derive(Clone, Copy)]
struct RateLimit {
    interval: Duration,
    burst: u32,
}

pub(super) struct Guest {
    pub(super) identity: Identity,
    cookie: Credential,
    name: Mutex<String>,
    /// Cancelled when the guest is removed or signs out, or guest access ends.
    pub(super) removed: CancellationToken,
    /// Each open page holds a permit.
    pages: Arc<Semaphore>,
    /// When the guest's whole burst of posts, and of calls, is available again.
    posts_refilled_at: Mutex<Instant>,
    calls_refilled_at: Mutex<Instant>,
}

impl Guest {
    fn new(saved: SavedGuest) -> Arc<Self> {
        let now = Instant::now();
        Arc::new(Self {
            identity: Identity::of(&saved),
            cookie: saved.cookie,
            name: Mutex::new(saved.name),
            removed: CancellationToken::new(),
            pages: Arc::new(Semaphore::new(MAX_PAGES)),
            posts_refilled_at: now.into(),
            calls_refilled_at: now.into(),
        })
    }

    /// The name without the [`GUEST_MARK`], which ends every guest's nick.
    pub(super) fn name(&self) -> String {
        lock(&self.name).clone()
    }

    /// Returns the new nick, with the mark.
    pub(super) async fn rename(&self, web: &Web, name: &str) -> Result<String, Problem> {
        let name = check_name(name)?;
        let guests = served(web)?;
        let _changing = guests.changing.lock().await;
        let nick = GuestId::nick(name);
        web.room(&self.identity.room).post_as(self.identity.id, Post::Nick { nick: nick.clone() }, None).await?;
        let saving = web.saved.change(|saved| {
            for guest in &mut saved.guests {
                if guest.author == self.identity.author {
                    guest.name = name.into();
                }
            }
        });
        saving.await?;
        *lock(&self.name) = name.into();
        Ok(nick)
    }

    /// The guest counts as online while the permit is kept.
    pub(super) fn open_page(&self) -> Result<OwnedSemaphorePermit, Problem> {
        let why = format!("you have {MAX_PAGES} pages of this chat open, which is the limit: close one");
        self.pages.clone().try_acquire_owned().map_err(|_| Problem::new(Code::TooManyPages, why))
    }

    pub(super) fn is_online(&self) -> bool {
        self.pages.available_permits() < MAX_PAGES
    }

    /// Counts a post against the guest's rate limit, and fails if that is reached.
    pub(super) fn charge_post(&self) -> Result<(), Problem> {
        take_token(&self.posts_refilled_at, POSTS, "guests can send one message a second: wait a moment")
    }

    pub(super) fn charge_call(&self) -> Result<(), Problem> {
        take_token(&self.calls_refilled_at, CALLS, "too much at once: wait a moment")
    }
}

/// Checks a name, and returns it without the [`GUEST_MARK`]. Guests see the mark after their name, and may type it, too.
fn check_name(name: &str) -> Result<&str, Problem> {
    let unmarked = name.trim().trim_end_matches(GUEST_MARK);
    match check_nick(unmarked) {
        Ok(name) if name.chars().count() <= MAX_NAME => Ok(name),
        _ => Err(Problem::new(Code::BadNick, format!("a name has 1 to {MAX_NAME} characters"))),
    }
}

/// Takes one token from a token bucket, which is kept as the time at which it is full again.
fn take_token(full_at: &Mutex<Instant>, limit: RateLimit, why: &str) -> Result<(), Problem> {
    let mut full_at = lock(full_at);
    let now = Instant::now();
    let next = now.max(*full_at) + limit.interval;
    if next > now + limit.interval * limit.burst {
        return Err(Problem::new(Code::RateLimit, why));
    }
    *full_at = next;
    Ok(())
}

pub(super) struct Guests {
    pub(super) room: RoomName,
    address: SocketAddr,
    public_url: Option<PublicUrl>,
    all: Mutex<Vec<Arc<Guest>>>,
    /// Held while a guest joins or is renamed, so that the limit holds, and the saved name is the one posted last.
    changing: tokio::sync::Mutex<()>,
}

impl Guests {
    pub(super) fn new(room: RoomName, address: SocketAddr, public_url: Option<PublicUrl>, saved: &WebStore) -> Self {
        let returning = saved.read(|saved| saved.guests.clone()).into_iter().filter(|guest| guest.room == room);
        Self {
            all: Mutex::new(returning.map(Guest::new).collect()),
            room,
            address,
            public_url,
            changing: Default::default(),
        }
    }

    pub(super) fn all(&self) -> Vec<Arc<Guest>> {
        lock(&self.all).clone()
    }

    pub(super) fn with_cookie(&self, cookie: &str) -> Option<Arc<Guest>> {
        lock(&self.all).iter().find(|guest| guest.cookie.is(cookie)).cloned()
    }

    /// Returns the URL at which guests join. The machine's address may have changed since the last call.
    pub(super) async fn url(&self, saved: &WebStore) -> String {
        let mut address = self.address;
        if address.ip().is_unspecified() {
            let lan_ip = tokio::task::spawn_blocking(lan_address).await.unwrap_or_default();
            address.set_ip(lan_ip.unwrap_or(Ipv4Addr::LOCALHOST.into()));
        }
        let origin = match &self.public_url {
            Some(url) => url.to_string(),
            None => format!("http://{address}"),
        };
        let code = saved.read(|saved| saved.code.clone());
        format!("{origin}/?code={}", code.expose())
    }

    /// Checks that somebody with this code can join.
    fn check_entry(&self, web: &Web, code: &str) -> Result<(), Problem> {
        if !web.saved.read(|saved| saved.code.is(code)) {
            return Err(Problem::new(
                Code::Unauthorized,
                "this code is no longer valid: ask the host for the current one",
            ));
        }
        if lock(&self.all).len() >= MAX_GUESTS {
            let why = format!("this room has {MAX_GUESTS} guests, which is the limit: ask the host to remove some");
            return Err(Problem::new(Code::TooManyGuests, why));
        }
        Ok(())
    }

    /// Lets a guest in, and returns their cookie.
    pub(super) async fn join(&self, web: &Web, code: &str, name: &str) -> Result<Credential, Problem> {
        let _changing = self.changing.lock().await;
        self.check_entry(web, code)?;
        let name = check_name(name)?;

        let id = GuestId(rand::random());
        let author = web.node.guest_author(id).await?;
        let guest =
            SavedGuest { id, author, room: self.room.clone(), name: name.to_owned(), cookie: Credential::random() };
        web.roster.add(vec![Identity::of(&guest)]).await?;
        web.room(&self.room).post_as(id, Post::Nick { nick: GuestId::nick(name) }, None).await?;
        web.saved.change(|saved| saved.guests.push(guest.clone())).await?;
        lock(&self.all).push(Guest::new(guest.clone()));
        Ok(guest.cookie)
    }

    /// Ends a guest's cookie and pages, and frees their place. They stay in the [`roster`] of guests.
    async fn remove(&self, web: &Web, author: AuthorId) -> Result<(), Problem> {
        web.saved.change(|saved| saved.guests.retain(|guest| guest.author != author)).await?;
        for guest in lock(&self.all).extract_if(.., |guest| guest.identity.author == author) {
            guest.removed.cancel();
        }
        Ok(())
    }
}

/// Returns the guests who are served now.
fn served(web: &Web) -> Result<Arc<Guests>, Problem> {
    web.guests().ok_or_else(|| Problem::new(Code::Usage, "guest access is off: turn it on under Settings › Guests"))
}

/// Returns the guests who have a page open.
pub(super) fn present(web: &Web) -> Vec<AuthorId> {
    let all = served(web).map(|guests| guests.all()).unwrap_or_default();
    all.iter().filter(|guest| guest.is_online()).map(|guest| guest.identity.author).collect()
}

/// What the host sees.
#[derive(Serialize)]
pub(super) struct GuestList {
    room: RoomName,
    url: String,
    qr: Vec<Vec<bool>>,
    guests: Vec<ListedGuest>,
}

#[derive(Serialize)]
struct ListedGuest {
    author: AuthorId,
    name: String,
    online: bool,
    /// Whether another guest's name looks the same.
    ambiguous: bool,
}

fn listed(guests: &[Arc<Guest>]) -> Vec<ListedGuest> {
    let looks: Vec<String> = guests.iter().map(|guest| distchat_node::look(&guest.name())).collect();
    let mut rows = Vec::new();
    for (guest, look) in guests.iter().zip(&looks) {
        let name = escaped(&guest.name());
        let ambiguous = looks.iter().filter(|other| *other == look).count() > 1;
        rows.push(ListedGuest { author: guest.identity.author, name, online: guest.is_online(), ambiguous });
    }
    rows
}

impl Caller {
    fn guests(&self) -> Result<Arc<Guests>, Problem> {
        served(&self.web)
    }
}

operations! {
    impl Caller, without stubs;

    #[operation("guests", Read, page = Owner)]
    fn list_guests(&self) -> GuestList {
        let served = self.guests()?;
        let url = served.url(&self.web.saved).await;
        let qr = qr_code(&url);
        let guests = listed(&served.all());
        Ok(GuestList { room: served.room.clone(), url, qr, guests })
    }

    #[operation("remove-guest", Idempotent, page = Owner)]
    fn remove_guest(&self, author: AuthorId) {
        self.guests()?.remove(&self.web, author).await
    }

    #[operation("renew-code", Once, page = Owner)]
    fn renew_code(&self) {
        self.web.saved.change(|saved| saved.code = Credential::random()).await
    }
}

/// Returns the IPv4 address that guests most likely reach: that of the default route, unless it is a tunnel's. Blocks.
fn lan_address() -> Option<IpAddr> {
    let routed = default_route_address();
    let interfaces = if_addrs::get_if_addrs().ok()?;
    let candidates = interfaces.into_iter().filter(|interface| interface.ip().is_ipv4() && !interface.is_loopback());
    let best = candidates.min_by_key(|interface| {
        let is_routed = routed == Some(interface.ip());
        // The drawbacks, the worst first.
        (interface.is_p2p(), !is_routed, !interface.is_oper_up(), interface.is_link_local())
    })?;
    Some(best.ip())
}

fn default_route_address() -> Option<IpAddr> {
    let socket = UdpSocket::bind("0.0.0.0:0").ok()?;
    // Connecting a UDP socket sends nothing. The address is reserved for documentation.
    socket.connect("192.0.2.1:9").ok()?;
    Some(socket.local_addr().ok()?.ip())
}
