//! What helps a new user, as in the terminal chat: a name to start with, and where the others are.

use std::sync::Mutex;

use distchat_client::execute::profile;
use distchat_client::features::nearby::{self, Solitude};
use distchat_client::features::private::via::mailbox;
use distchat_client::rpc::{Client, Problem, operations};
use distchat_node::RoomName;
use serde::Serialize;

use super::calls::Caller;
use super::lock;

/// How many rooms the dialog for joining lists.
const MAX_LISTED_ROOMS: usize = 12;

/// A room that peers are in, and this node is not.
#[derive(Clone, PartialEq, Serialize)]
pub(super) struct NearbyRoom {
    name: RoomName,
    peers: usize,
}

/// For an owner who is alone in a room.
#[derive(Clone, PartialEq, Serialize)]
pub(super) struct Hint {
    rooms: Vec<NearbyRoom>,
    /// The advice to run `distchat doctor`.
    doctor: Option<&'static str>,
}

impl Hint {
    pub(super) async fn of(node: &Client, room: &RoomName, solitude: &Mutex<Solitude>) -> Option<Self> {
        // This comes before any return, because `Solitude` must also see the times at which the node has peers.
        let is_alone_for_long = lock(solitude).is_long(node);
        let needs_doctor = is_alone_for_long && !mailbox::is_served(node).await;
        let doctor = needs_doctor.then_some(nearby::DOCTOR);
        if node.room_info(room)?.peers > 0 {
            return None;
        }
        let rooms = if node.peers().is_empty() { Vec::new() } else { listed(nearby::rooms(node, room).await) };
        if doctor.is_none() && rooms.is_empty() {
            return None;
        }
        Some(Self { rooms, doctor })
    }
}

fn listed(rooms: Vec<(RoomName, usize)>) -> Vec<NearbyRoom> {
    rooms.into_iter().take(MAX_LISTED_ROOMS).map(|(name, peers)| NearbyRoom { name, peers }).collect()
}

operations! {
    impl Caller, without stubs;

    /// Returns the rooms to join, the largest first. Peers tell only hashes of names, so names like `room` are tried as guesses.
    #[operation("nearby", Read, page = Owner)]
    fn nearby_rooms(&self, room: Option<RoomName>) -> Vec<NearbyRoom> {
        Ok(listed(nearby::all_rooms(&self.web.node, room.as_ref()).await))
    }

    /// Returns the login name, which a user without a name gets with their first message. It is empty if the system tells none.
    /// Returns nothing if the user has a name.
    #[operation("offered-name", Read, page = Owner)]
    fn offered_name(&self) -> Option<String> {
        let is_nameless = self.web.node.profile_state().await?.nick.is_none();
        Ok(is_nameless.then(|| profile::login_name().unwrap_or_default()))
    }
}
