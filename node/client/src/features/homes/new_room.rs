//! A new public room for people who meet outside of a room's homes, so that they can chat without merging their histories.
//!
//! Its name is the room's with a number for the network, such as `general-4172`. So everybody there who asks for one gets the
//! same, and the chat of a person who is held back can recognise it.

use distchat_node::{HomeError, Homes, NetworkId, RoomName};

use crate::rpc::{Client, Problem};

/// How much of a room's name leaves space for the number, in bytes.
const MAX_STEM: usize = 56;

/// Returns the new room's name for each network on which somebody is held back. If nobody is, returns one for each
/// network that this computer is on.
pub async fn names(node: &Client, room: &RoomName) -> Result<Vec<RoomName>, Problem> {
    let networks = node.homes(room.clone()).await?.here;
    Ok(networks.iter().filter_map(|network| name(room, network)).collect())
}

/// Returns the new room that the user has joined in place of `room`, on a network that this computer is on again.
pub async fn joined_here(node: &Client, room: &RoomName, joined: &[RoomName]) -> Option<RoomName> {
    // Asking for the networks may take seconds, which other starts are spared.
    let prefix = format!("{}-", stem(room)?);
    if !joined.iter().any(|other| other.as_str().starts_with(&prefix)) {
        return None;
    }
    let Homes { homes, here, .. } = node.homes(room.clone()).await.ok()?;
    let is_at_home = here.iter().any(|network| homes.iter().any(|home| home.matches(network)));
    if is_at_home {
        return None;
    }
    here.iter().filter_map(|network| name(room, network)).find(|new| joined.contains(new))
}

/// Returns the new room for this network, which becomes its home.
pub async fn choose(node: &Client, room: &RoomName) -> Result<RoomName, Problem> {
    let networks = node.homes(room.clone()).await?.here;
    let name = networks.iter().find_map(|network| name(room, network)).ok_or(HomeError::NoNetwork)?;
    // Two networks may get the same number. A room with messages may be the other network's, so its homes stay as they are.
    let is_empty = !node.stored_rooms().await?.iter().any(|stored| stored.name == name && stored.messages > 0);
    if is_empty {
        set_homes(node, &name, &networks).await?;
    }
    Ok(name)
}

/// Makes `wanted` the only homes of a new room. `add_home` adds all of this computer's networks, so the rest is removed again.
async fn set_homes(node: &Client, room: &RoomName, wanted: &[NetworkId]) -> Result<(), Problem> {
    let homes = node.add_home(room.clone()).await?.homes;
    for home in homes {
        let is_wanted = wanted.iter().any(|network| network.matches(&home));
        if !is_wanted {
            node.remove_home(room.clone(), home).await?;
        }
    }
    Ok(())
}

fn name(room: &RoomName, network: &NetworkId) -> Option<RoomName> {
    RoomName::parse(&format!("{}-{}", stem(room)?, number(network))).ok()
}

fn stem(room: &RoomName) -> Option<&str> {
    let room = room.as_str();
    room.get(..room.floor_char_boundary(MAX_STEM))
}

/// Returns four digits that all computers on a network agree on. The formula must not change between releases.
fn number(network: &NetworkId) -> u32 {
    const HASH_FACTOR: u32 = 31;
    const SMALLEST: u32 = 1000;
    const LARGEST: u32 = 9999;
    // An IPv6 subnet is the last choice, because computers on one network may have different ones.
    let ipv4 = network.subnets.iter().find(|subnet| subnet.contains('.'));
    let identifier = network.gateway.as_ref().or(ipv4).or(network.subnets.first());
    let bytes = identifier.into_iter().flat_map(|identifier| identifier.bytes());
    let hash = bytes.fold(0_u32, |hash, byte| hash.wrapping_mul(HASH_FACTOR).wrapping_add(byte.into()));
    SMALLEST + hash % (LARGEST - SMALLEST + 1)
}
