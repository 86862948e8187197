//! What users do with home networks and remembered addresses.

use distchat_crdt::{AuthorId, RoomName};
use libp2p::Multiaddr;

use crate::{
    model::{
        error::RoomError,
        home::{HeldPeer, HomeError, HomeGuard, Homes, NetworkId},
    },
    net::{ConnectError, Remembered},
    node::Node,
};

impl Node {
    /// Whether public rooms hold back strangers outside of their home networks: see [`crate::Builder::home_guard`].
    pub fn home_guard(&self) -> HomeGuard {
        self.inner.homes.guard()
    }

    /// Turns the guard on or off for this profile, also in later runs. Peers that have entered stay.
    ///
    /// # Errors
    /// If the node was started without the guard.
    pub fn set_home_guard(&self, on: bool) -> Result<(), HomeError> {
        self.inner.homes.set_guard(on)
    }

    /// The connected peers that are held back from open rooms.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn held_peers(&self) -> Result<Vec<HeldPeer>, RoomError> {
        self.inner.homes.held_peers().await
    }

    /// Notes that the user was asked about the peers that are held back from a room. They stay held. From now on,
    /// no held peer on their networks counts as [new](HeldPeer::is_new).
    ///
    /// # Errors
    /// If the room is not public.
    pub async fn keep_held(&self, room: &RoomName) -> Result<(), HomeError> {
        self.inner.homes.keep_held(room).await
    }

    /// Lets an author enter a public room on any network. Their room and this one then merge, for good.
    ///
    /// # Errors
    /// If the room is not public, or the node was started offline.
    pub async fn admit_author(&self, room: &RoomName, author: AuthorId) -> Result<(), HomeError> {
        self.inner.homes.admit_author(room, author).await
    }

    /// Returns the home networks of a public room.
    ///
    /// # Errors
    /// If the room is not public, or the node was started without the guard.
    pub async fn homes(&self, room: &RoomName) -> Result<Homes, HomeError> {
        self.inner.homes.homes_of(room).await
    }

    /// Makes this network a home of a public room, so that everybody on it enters. Of several networks, it takes those
    /// of the held peers, or else all.
    ///
    /// # Errors
    /// As for [`Node::homes`], and if this host is on no network.
    pub async fn add_home(&self, room: &RoomName) -> Result<Homes, HomeError> {
        self.inner.homes.add_home(room).await
    }

    /// Makes a network no longer a home of a public room. Those who have entered there remain known.
    ///
    /// # Errors
    /// If the room is not public, or has no such home.
    pub fn remove_home(&self, room: &RoomName, home: &NetworkId) -> Result<(), HomeError> {
        self.inner.homes.remove_home(room, home)
    }

    /// Like [`Node::connect`]. Once the address has worked, later runs of this profile dial it, too, until it has not
    /// worked for 30 days.
    ///
    /// # Errors
    /// As for [`Node::connect`].
    pub async fn remember(&self, address: Multiaddr) -> Result<(), ConnectError> {
        // The user means whoever is there now.
        self.inner.homes.forget_address(&address);
        self.inner.shared.network.remember(address).await
    }

    /// The remembered addresses: those given to [`Node::remember`], and those of members on other networks or in a VPN.
    pub fn remembered(&self) -> Vec<Remembered> {
        self.inner.book.addresses()
    }

    /// Stops dialling an address, and forgets it. A connection that exists stays. Returns whether the address was known.
    ///
    /// # Errors
    /// If the node has shut down.
    pub async fn forget(&self, address: Multiaddr) -> Result<bool, ConnectError> {
        self.inner.homes.forget_address(&address);
        self.inner.shared.network.forget(address).await
    }
}
