//! What users are told on a LAN with so many computers that the node is connected to only a few.

use distchat_node::RoomName;

use crate::rpc::{Client, OrLog};

/// In a hall, a node with fewer peers in a room is connected to all members who are there.
const MIN_PEERS_OF_LARGE_ROOM: usize = 6;

pub(crate) const SOME_PEERS: &str =
    "this network has very many computers, and only the few that this one is connected to are counted";
pub(crate) const SOME_MEMBERS: &str =
    "this network has very many computers, so more people may be online than are shown";
pub(crate) const NEEDS_SHARED_ROOM: &str = "this network has very many computers, so they may be online all the same: \
                                            a first message reaches them only through a room that you are both in";

pub(crate) async fn is_inside(node: &Client) -> bool {
    node.is_in_hall().await.or_log()
}

/// Whether members of a room may be online without this node's knowing.
pub async fn may_miss_members(node: &Client, room: &RoomName) -> bool {
    let is_large = node.room_info(room).is_some_and(|info| info.peers >= MIN_PEERS_OF_LARGE_ROOM);
    is_large && is_inside(node).await
}
