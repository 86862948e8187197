//! The web page: one more front end on the client layer.
//!
//! The owner's listener is on loopback; that for [`guests`] is on the LAN, and [`remote`] says how other devices reach them.
//! Both have the same [`routes`], behind [`access`]. A page makes [`calls`] over its [`socket`], and gets from the [`hub`] what
//! has changed. The page's own source is in `page/`.
//!
//! The *owner* is the user whose profile this is, and the *host* of its guests. A *push* is what a page gets without asking.
//! The calls are declared with the client crate's `operations!`, which makes each `fn` in it async and wraps its
//! result in a `Result`. `without stubs` leaves out the Rust methods for sending a call, because only the page sends these.
#![allow(missing_docs, reason = "only the program uses this crate, and a comment must say more than a name")]
#![allow(rustdoc::private_intra_doc_links, reason = "only maintainers read this documentation, with its private items")]

mod access;
mod alerts;
mod assets;
mod calls;
mod completion;
mod desktop;
mod files;
mod guests;
mod hub;
pub mod lab;
mod lines;
mod lists;
pub mod metrics;
mod network;
mod presence;
mod public_url;
mod remote;
mod routes;
mod saved;
mod screen;
mod sidebar;
mod socket;
mod submit;
mod teams;
#[cfg(test)]
mod tests;
mod welcome;

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use distchat_client::base::http::listener::Listener;
use distchat_client::features::files::blocking;
use distchat_client::features::nearby::Solitude;
use distchat_client::features::service::Service;
use distchat_client::rpc::{Client, Events, Problem, Room};
use distchat_node::{Code, RoomName};
use tokio_util::sync::DropGuard;

use self::access::Audience;
pub use self::desktop::linking::{LinkOrder, LinkProgress, Linking};
use self::desktop::tickets::Tickets;
use self::guests::Guests;
use self::guests::roster::GuestRoster;
use self::hub::Hub;
pub use self::public_url::PublicUrl;
use self::remote::hosting::Hosting;
pub use self::remote::phones::CODE_MINUTES;
use self::remote::phones::Phones;
use self::remote::ports;
pub use self::saved::hand_over_page;
use self::saved::{Credential, WebStore};

#[derive(Clone, Debug)]
pub struct WebOptions {
    pub port: Option<u16>,
    /// Whether open pages wait at the last run's port, which then comes before the usual one.
    pub keeps_last_port: bool,
    pub public_url: Option<PublicUrl>,
    /// Whether the user has named rooms for this run. Otherwise a new tab prefers a team to a public room.
    pub names_rooms: bool,
    /// The room into which guests are let from the start.
    pub guests: Option<RoomName>,
    pub guest_listen: Option<SocketAddr>,
    pub guest_public_url: Option<PublicUrl>,
    /// `None` without a profile on disk.
    pub service: Option<Service>,
    /// Where a team's export goes. `None` for the usual folder for downloads.
    pub download_dir: Option<PathBuf>,
}

/// What all connections share.
struct Web {
    node: Client,
    saved: WebStore,
    service: Option<Service>,
    tickets: Tickets,
    linking: Arc<Linking>,
    hub: Hub,
    hosting: Hosting,
    phones: Phones,
    roster: GuestRoster,
    /// For how long the node has had no peer.
    solitude: Mutex<Solitude>,
    uploads: files::Uploads,
    exporter: teams::TeamExporter,
    /// See [`WebOptions::names_rooms`].
    names_rooms: bool,
}

impl Web {
    fn guests(&self) -> Option<Arc<Guests>> {
        self.hosting.guests()
    }

    /// Whether the [`Server`] has been dropped. The sockets of pages have tasks of their own, which outlive it.
    fn has_ended(&self) -> bool {
        self.hosting.ended.is_cancelled()
    }

    fn room(&self, name: &RoomName) -> Room {
        Room::new(self.node.clone(), name.clone())
    }
}

/// A server that listens, and does not answer the owner yet.
pub struct Server {
    web: Arc<Web>,
    owner: Listener,
    /// The notice that the owner's port is not the expected one.
    port_notice: Option<String>,
    _ends_hosting: DropGuard,
}

impl Server {
    pub async fn bind(node: Client, options: WebOptions) -> Result<Self, Problem> {
        let saved = WebStore::load(node.directory()).await?;
        let roster = GuestRoster::load(node.directory(), &saved).await?;
        let solitude = Mutex::new(Solitude::begin());
        // Compresses the assets now, so that no request blocks on that.
        blocking(|| Ok(LazyLock::force(&assets::ASSETS))).await?;
        let address = options.port.map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let has_proxy = options.public_url.is_some();
        let kept = if options.keeps_last_port { ports::bind_last(&saved) } else { None };
        let (owner, port_notice) = match kept {
            Some(listener) => (listener, None),
            None => ports::bind(&saved, Audience::Owner, address, has_proxy).await?,
        };

        let hosting = Hosting::new(&options);
        let ends_hosting = hosting.ended.clone().drop_guard();
        let web = Arc::new(Web {
            node,
            saved,
            service: options.service,
            tickets: Tickets::default(),
            linking: Arc::default(),
            hub: Hub::default(),
            hosting,
            phones: Phones::new(options.public_url),
            roster,
            solitude,
            uploads: files::Uploads::default(),
            names_rooms: options.names_rooms,
            exporter: teams::TeamExporter::new(options.download_dir),
        });
        if let Some(room) = options.guests {
            web.hosting.begin(&web, room).await?;
        }
        Ok(Self { web, owner, port_notice, _ends_hosting: ends_hosting })
    }

    /// Returns what is not as the user may expect.
    pub fn notices(&self) -> Vec<String> {
        self.port_notice.iter().cloned().chain(self.web.hosting.notices()).collect()
    }

    pub fn url(&self) -> String {
        owner_url(self.owner.address.port(), &self.web.saved.read(|saved| saved.token.clone()))
    }

    /// Makes a URL that works once.
    pub fn ticket_url(&self) -> String {
        owner_url(self.owner.address.port(), &self.web.tickets.issue())
    }

    pub async fn guest_url(&self) -> Option<String> {
        Some(self.web.guests()?.url(&self.web.saved).await)
    }

    /// Makes a URL with which one phone can sign in, within [`CODE_MINUTES`].
    pub fn phone_url(&self) -> Option<String> {
        self.web.phones.new_code().map(|code| code.url)
    }

    pub fn linking(&self) -> Arc<Linking> {
        self.web.linking.clone()
    }

    /// Serves until the node has ended for good.
    pub async fn run(self, events: Events) -> Result<(), Problem> {
        let serving = self.owner.serve(routes::router(self.web.clone(), Audience::Owner), access::max_connections());
        tokio::select! {
            () = serving => Ok(()),
            () = Box::pin(hub::run(&self.web, events)) => Err(Problem::new(Code::Closed, "the node has stopped")),
        }
    }
}

fn owner_url(port: u16, token: &Credential) -> String {
    format!("http://{}:{port}/?token={}", Ipv4Addr::LOCALHOST, token.expose())
}

/// Returns the rows of a text's QR code; `true` is dark.
pub fn qr_code(text: &str) -> Vec<Vec<bool>> {
    let Ok(code) = qrcode::QrCode::with_error_correction_level(text, qrcode::EcLevel::L) else { return Vec::new() };
    code.to_colors()
        .chunks(code.width())
        .map(|row| row.iter().map(|color| *color == qrcode::Color::Dark).collect())
        .collect()
}

/// Locks a mutex. The data here is consistent at any time, so a poisoned one can be used.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
