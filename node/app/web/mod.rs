//! The web page: one more front end on the client layer.
//!
//! The owner's [`listener`] is on loopback; that for [`guests`] is on the LAN. Both have the same [`routes`], behind
//! [`access`]. A page makes [`calls`] over its [`socket`], and gets from the [`hub`] what has changed. The page's own source is
//! in `page/`.

mod access;
mod alerts;
mod assets;
mod calls;
mod compat;
mod files;
mod guests;
mod hub;
mod lines;
mod listener;
mod network;
mod routes;
mod saved;
mod sidebar;
mod socket;
mod submit;
#[cfg(test)]
mod tests;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, LazyLock, Mutex, MutexGuard, PoisonError};

use distchat_node::RoomName;

use self::guests::Guests;
use self::hub::Hub;
use self::listener::Listener;
use self::saved::{Credential, Saved};
use crate::client::files::blocking;
use crate::client::rpc::{Client, Events, Problem, Room};

const OWNER_PORT: u16 = 7660;
const GUEST_PORT: u16 = 7661;

#[derive(Clone, Debug)]
pub(crate) struct Options {
    pub(crate) port: Option<u16>,
    /// The room for guests, and where they connect.
    pub(crate) guests: Option<(RoomName, Option<SocketAddr>)>,
}

/// What all connections share.
struct Web {
    node: Client,
    saved: Saved,
    /// Lets the browser that the program opens log in once. Other users can see its command line.
    ticket: Mutex<Option<Credential>>,
    hub: Hub,
    guests: Option<Guests>,
}

impl Web {
    fn room(&self, name: &RoomName) -> Room {
        Room::new(self.node.clone(), name.clone())
    }
}

/// A server that listens, and does not answer yet.
pub(crate) struct Server {
    web: Arc<Web>,
    owner: Listener,
    guests: Option<Listener>,
    has_older_code: bool,
}

impl Server {
    pub(crate) async fn bind(node: Client, options: Options) -> Result<Self, Problem> {
        let saved = Saved::load(node.directory()).await?;
        blocking(|| Ok(LazyLock::force(&assets::ASSETS))).await?;
        let [owner_port, guest_port] = saved.read(|saved| saved.ports);
        let loopback = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let owner = Listener::bind(options.port.map(loopback), loopback(owner_port.unwrap_or(OWNER_PORT))).await?;
        let (mut guests, mut listener, mut has_older_code) = (None, None, false);
        if let Some((room, address)) = options.guests {
            let usual = (Ipv4Addr::UNSPECIFIED, guest_port.unwrap_or(GUEST_PORT)).into();
            let address = listener.insert(Listener::bind(address, usual).await?).address;
            has_older_code = saved.change(|saved| guests::code::select(saved, &room)).await?;
            guests = Some(Guests::new(room, address, &saved));
        }
        let ports = [Some(owner.address.port()), listener.as_ref().map(|guests| guests.address.port()).or(guest_port)];
        saved.change(move |saved| saved.ports = ports).await?;
        let web = Arc::new(Web { node, saved, ticket: Some(Credential::new()).into(), hub: Hub::default(), guests });
        Ok(Self { web, owner, guests: listener, has_older_code })
    }

    /// Whether the guests' code was made before codes belonged to rooms, for a room that is unknown.
    pub(crate) fn has_older_code(&self) -> bool {
        self.has_older_code
    }

    pub(crate) fn url(&self) -> String {
        owner_url(self.owner.address.port(), &self.web.saved.read(|saved| saved.token.clone()))
    }

    /// A URL that works once.
    pub(crate) fn ticket_url(&self) -> Option<String> {
        lock(&self.web.ticket).as_ref().map(|ticket| owner_url(self.owner.address.port(), ticket))
    }

    pub(crate) async fn guest_url(&self) -> Option<String> {
        Some(self.web.guests.as_ref()?.url(&self.web.saved).await)
    }

    /// Serves until the node has ended for good.
    pub(crate) async fn run(self, events: Events) -> Result<(), Problem> {
        let Self { web, owner, guests, .. } = self;
        let guests = async {
            match guests {
                Some(listener) => listener.serve(routes::router(web.clone(), access::Audience::Guests)).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            failed = owner.serve(routes::router(web.clone(), access::Audience::Owner)) => failed,
            failed = guests => failed,
            () = Box::pin(hub::run(&web, events)) => Err(Problem::new("closed", "the node has stopped")),
        }
    }
}

fn owner_url(port: u16, token: &Credential) -> String {
    format!("http://{}:{port}/?token={}", Ipv4Addr::LOCALHOST, token.expose())
}

/// Returns the rows of a text's QR code; `true` is dark.
pub(crate) fn qr_code(text: &str) -> Vec<Vec<bool>> {
    let Ok(code) = qrcode::QrCode::with_error_correction_level(text, qrcode::EcLevel::L) else { return Vec::new() };
    code.to_colors()
        .chunks(code.width())
        .map(|row| row.iter().map(|color| color.select(true, false)).collect())
        .collect()
}

/// Locks a mutex. The data here is consistent at any time, so a poisoned one can be used.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
