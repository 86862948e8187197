//! The guests of a room, and their limits.

pub(super) mod code;
pub(super) mod entrance;
mod moderation;
pub(super) mod roster;
mod search;

use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use distchat_client::rpc::{Operation, Problem, operations};
use distchat_node::{AuthorId, GUEST_MARK, GuestId, Post, RoomName, check_nick};
use serde::Serialize;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio_util::sync::CancellationToken;

use self::roster::Identity;
use super::calls::Caller;
use super::lines::escaped;
use super::public_url::PublicUrl;
use super::saved::{Credential, Saved, SavedGuest};
use super::{Web, lock, qr_code};

pub(super) const MODERATION: &[Operation<Caller>] = moderation::OPERATIONS;
pub(super) const SEARCH: &[Operation<Caller>] = search::OPERATIONS;

const MAX_GUESTS: usize = 200;
/// How many pages a guest may have open.
const MAX_PAGES: usize = 4;
/// With the mark, a nick of 32 characters.
const MAX_NAME: usize = 24;
/// The size of the files that a guest may share or have fetched.
pub(super) const MAX_UPLOAD: u64 = 25_000_000;
/// For posts and uploads, and for all calls: one in this time, and so many at once.
const POSTS: (Duration, u32) = (Duration::from_secs(1), 20);
const CALLS: (Duration, u32) = (Duration::from_millis(20), 200);

pub(super) struct Guest {
    pub(super) saved: Identity,
    cookie: Credential,
    name: Mutex<String>,
    pub(super) removed: CancellationToken,
    pages: Arc<Semaphore>,
    /// When the guest's posts, and calls, are paid off.
    posts: Mutex<Instant>,
    calls: Mutex<Instant>,
}

impl Guest {
    fn new(saved: SavedGuest) -> Arc<Self> {
        let (pages, now) = (Semaphore::new(MAX_PAGES).into(), Instant::now());
        let (saved, cookie, name) = (Identity::of(&saved), saved.cookie, saved.name.into());
        Arc::new(Self {
            saved,
            cookie,
            name,
            removed: CancellationToken::new(),
            pages,
            posts: now.into(),
            calls: now.into(),
        })
    }

    /// The name without the mark.
    pub(super) fn name(&self) -> String {
        lock(&self.name).clone()
    }

    /// Returns the new nick, with the mark.
    pub(super) async fn rename(&self, web: &Web, name: &str) -> Result<String, Problem> {
        let (name, guests) = (check_name(name)?, served(web)?);
        let _changing = guests.changing.lock().await;
        let nick = GuestId::nick(name);
        web.room(&self.saved.room).post_as(self.saved.id, Post::Nick { nick: nick.clone() }, None).await?;
        let is_this = |guest: &&mut SavedGuest| guest.author == self.saved.author;
        web.saved
            .change(|saved| saved.guests.iter_mut().filter(is_this).for_each(|guest| guest.name = name.into()))
            .await?;
        *lock(&self.name) = name.into();
        Ok(nick)
    }

    pub(super) fn open_page(&self) -> Result<OwnedSemaphorePermit, Problem> {
        let why = format!("you have {MAX_PAGES} pages of this chat open, which is the limit: close one");
        self.pages.clone().try_acquire_owned().map_err(|_| Problem::new("too-many-pages", why))
    }

    pub(super) fn is_online(&self) -> bool {
        self.pages.available_permits() < MAX_PAGES
    }

    pub(super) fn admit_post(&self) -> Result<(), Problem> {
        admit(&self.posts, POSTS, "guests can send one message a second: wait a moment")
    }

    pub(super) fn admit_call(&self) -> Result<(), Problem> {
        admit(&self.calls, CALLS, "too much at once: wait a moment")
    }
}

/// Returns a name without the mark, which a guest may have typed as they see it.
fn check_name(name: &str) -> Result<&str, Problem> {
    let name =
        check_nick(name.trim().trim_end_matches(GUEST_MARK)).ok().filter(|name| name.chars().count() <= MAX_NAME);
    name.ok_or_else(|| Problem::new("bad-nick", format!("a name has 1 to {MAX_NAME} characters")))
}

fn admit(paid_off: &Mutex<Instant>, (cost, burst): (Duration, u32), why: &str) -> Result<(), Problem> {
    let (mut paid_off, now) = (lock(paid_off), Instant::now());
    let next = now.max(*paid_off) + cost;
    if next > now + cost * burst {
        return Err(Problem::new("rate-limit", why));
    }
    *paid_off = next;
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
    pub(super) fn new(room: RoomName, address: SocketAddr, public_url: Option<PublicUrl>, saved: &Saved) -> Self {
        let before = saved.read(|saved| saved.guests.clone()).into_iter().filter(|guest| guest.room == room);
        Self {
            all: Mutex::new(before.map(Guest::new).collect()),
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
    pub(super) async fn url(&self, saved: &Saved) -> String {
        let mut address = self.address;
        if address.ip().is_unspecified() {
            address
                .set_ip(tokio::task::spawn_blocking(lan_address).await.ok().flatten().unwrap_or([127, 0, 0, 1].into()));
        }
        let origin = self.public_url.as_ref().map_or_else(|| format!("http://{address}"), ToString::to_string);
        format!("{origin}/?code={}", saved.read(|saved| saved.code.clone()).expose())
    }

    /// Checks that somebody with this code can join.
    fn check_entry(&self, web: &Web, code: &str) -> Result<(), Problem> {
        if !web.saved.read(|saved| saved.code.is(code)) {
            return Err(Problem::new("unauthorized", "this code is no longer valid: ask the host for the current one"));
        }
        if lock(&self.all).len() >= MAX_GUESTS {
            let why = format!("this room has {MAX_GUESTS} guests, which is the limit: ask the host to remove some");
            return Err(Problem::new("too-many-guests", why));
        }
        Ok(())
    }

    /// Admits a guest, and returns their cookie.
    pub(super) async fn join(&self, web: &Web, code: &str, name: &str) -> Result<Credential, Problem> {
        let _changing = self.changing.lock().await;
        self.check_entry(web, code)?;
        let name = check_name(name)?;
        let (room, id) = (web.room(&self.room), GuestId(rand::random()));
        let author = web.node.guest_author(id).await?;
        let guest =
            SavedGuest { id, author, room: self.room.clone(), name: name.to_owned(), cookie: Credential::random() };
        web.roster.add(vec![Identity::of(&guest)]).await?;
        room.post_as(id, Post::Nick { nick: GuestId::nick(name) }, None).await?;
        web.saved.change(|saved| saved.guests.push(guest.clone())).await?;
        lock(&self.all).push(Guest::new(guest.clone()));
        Ok(guest.cookie)
    }

    /// Ends a guest's cookie and pages, and frees their place. They stay in the roster.
    async fn remove(&self, web: &Web, author: AuthorId) -> Result<(), Problem> {
        web.saved.change(|saved| saved.guests.retain(|guest| guest.author != author)).await?;
        lock(&self.all).extract_if(.., |guest| guest.saved.author == author).for_each(|guest| guest.removed.cancel());
        Ok(())
    }
}

/// Returns the guests who are served now.
fn served(web: &Web) -> Result<Arc<Guests>, Problem> {
    web.guests().ok_or_else(|| Problem::new("usage", "guest access is off: turn it on under Settings › Guests"))
}

/// Returns the guests who have a page open.
pub(super) fn present(web: &Web) -> Vec<AuthorId> {
    let all = served(web).map(|guests| guests.all()).unwrap_or_default();
    all.iter().filter(|guest| guest.is_online()).map(|guest| guest.saved.author).collect()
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
        let listed = |guest: Arc<Guest>| {
            ListedGuest { author: guest.saved.author, name: escaped(&guest.name()), online: guest.is_online() }
        };
        let (host, url) = (self.guests()?, self.guests()?.url(&self.web.saved).await);
        Ok(GuestList { room: host.room.clone(), qr: qr_code(&url), url, guests: host.all().into_iter().map(listed).collect() })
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
    // Connecting a UDP socket sends nothing. The address is reserved for documentation.
    let routed =
        std::net::UdpSocket::bind("0.0.0.0:0").and_then(|udp| udp.connect("192.0.2.1:9").and(udp.local_addr()));
    let interfaces = if_addrs::get_if_addrs().ok()?.into_iter().filter(|one| one.ip().is_ipv4() && !one.is_loopback());
    let is_routed = |ip| routed.as_ref().is_ok_and(|routed| routed.ip() == ip);
    interfaces
        .min_by_key(|one| (one.is_p2p(), !is_routed(one.ip()), !one.is_oper_up(), one.is_link_local()))
        .map(|one| one.ip())
}
