//! The node's operations, by subject. They are the same for a client on the socket and for the program that runs the node.
//!
//! They are declared with the macro [`operations!`](macro@crate::operations), which explains the attributes.
//!
//! Operations whose order matters take effect in the order in which their futures are first polled.

mod arrivals;
mod devices;
mod experiments;
mod files;
mod homes;
mod hooks;
mod inbox;
mod node;
mod presence;
mod private;
mod relays;
mod rooms;
mod state;
mod teams;
mod watched;

use std::sync::{Arc, PoisonError};

use distchat_node::{AuthorId, LinkOffer, Node, Room, RoomError, RoomName, Tracing, Verification};
use tokio::sync::Mutex;

use self::experiments::OfflineClients;
pub use self::files::UPLOAD_PART;
use self::files::Uploads;
#[cfg(all(test, unix))]
pub(super) use self::node::CRASHES;
pub use self::node::Seen;
use self::watched::WatchedRooms;
use super::operation::Operation;
use super::problem::Problem;
use super::visits::{RoomVisitor, Visits};
use crate::rpc::hooks::Hooks;

pub const TABLES: &[&[Operation<ClientSession>]] = &[
    rooms::OPERATIONS,
    node::OPERATIONS,
    private::OPERATIONS,
    relays::OPERATIONS,
    homes::OPERATIONS,
    files::OPERATIONS,
    state::OPERATIONS,
    presence::OPERATIONS,
    devices::OPERATIONS,
    teams::OPERATIONS,
    inbox::OPERATIONS,
    arrivals::OPERATIONS,
    hooks::OPERATIONS,
    experiments::OPERATIONS,
];

/// What all clients of a node share.
#[derive(Debug)]
pub(super) struct Shared {
    visits: Arc<Visits>,
    pub(super) hooks: Arc<Hooks>,
    offline_clients: Arc<OfflineClients>,
}

impl Default for Shared {
    fn default() -> Self {
        let visits = Arc::<Visits>::default();
        Self { hooks: Arc::new(Hooks::new(visits.clone())), visits, offline_clients: Arc::default() }
    }
}

/// One client's access to the node, with what it keeps from one request to the next.
#[derive(Debug)]
pub struct ClientSession {
    pub(super) node: Node,
    visits: Arc<Visits>,
    visitor: RoomVisitor,
    pub(super) watched: WatchedRooms,
    hooks: Arc<Hooks>,
    verification: Mutex<Option<Verification>>,
    uploads: Uploads,
    offer: std::sync::Mutex<Option<LinkOffer>>,
    offline_clients: Arc<OfflineClients>,
    tracing: std::sync::Mutex<Option<Tracing>>,
    /// The key by which the client has last addressed somebody.
    addressee: std::sync::Mutex<Option<AuthorId>>,
}

impl ClientSession {
    pub(super) fn new(node: Node, shared: Arc<Shared>) -> Self {
        let visits = Arc::clone(&shared.visits);
        let hooks = Arc::clone(&shared.hooks);
        Self {
            node,
            visitor: visits.visitor(),
            visits,
            watched: WatchedRooms::default(),
            hooks,
            verification: Mutex::default(),
            uploads: Uploads::default(),
            offer: std::sync::Mutex::default(),
            offline_clients: Arc::clone(&shared.offline_clients),
            tracing: std::sync::Mutex::default(),
            addressee: std::sync::Mutex::default(),
        }
    }

    /// Ends the client's visits and its time offline, because it has gone.
    pub(super) async fn close(&self) {
        self.offline_clients.release(&self.node, self.visitor).await;
        self.visits.end(self.visitor, None, &self.node).await;
    }

    /// Returns an open room.
    pub(super) fn room(&self, name: RoomName) -> Result<Room, Problem> {
        let room = self.node.room(&name).ok_or(RoomError::Left(name))?;
        let addressee = *self.addressee.lock().unwrap_or_else(PoisonError::into_inner);
        Ok(match addressee {
            Some(key) => room.addressed_to(key),
            None => room,
        })
    }

    /// Returns an open room, which then stays open, because the client does more there than read.
    fn kept_room(&self, name: RoomName) -> Result<Room, Problem> {
        self.visits.keep(&name);
        self.room(name)
    }
}
