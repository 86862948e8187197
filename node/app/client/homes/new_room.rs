//! A new public room for people who meet outside of a room's homes, so that they can chat without merging their histories.
//!
//! Its name is the room's with today's date. So two people who both ask for one get the same, and the chat of a person who
//! is held back can recognise it.

use distchat_node::RoomName;

use crate::client::clock::{self, Clock};
use crate::client::rpc::{Client, Problem};

/// How many such rooms there can be for one room and day: one for each network.
const PER_DAY: usize = 9;
/// How much of a room's name leaves space for the date and the number, in bytes.
const STEM: usize = 48;

/// Returns today's names, such as `general-dec31` and `general-dec31-2`.
pub(crate) fn names(room: &RoomName) -> impl Iterator<Item = RoomName> + use<> {
    let name = room.as_str();
    let stem = name.get(..name.floor_char_boundary(STEM)).unwrap_or(name);
    let today = Clock::local().date(clock::now_millis()).strftime("%b%-d").to_string().to_lowercase();
    let first = format!("{stem}-{today}");
    let numbered = move |number| if number == 1 { first.clone() } else { format!("{first}-{number}") };
    (1..=PER_DAY).map(numbered).filter_map(|name| RoomName::parse(&name).ok())
}

/// Chooses the first such room that has no messages from another network, and makes this network its home.
pub(crate) async fn choose(node: &Client, room: &RoomName) -> Result<RoomName, Problem> {
    // This fails for a room that needs no homes.
    node.homes(room.clone()).await?;
    let stored = node.stored_rooms().await?;
    for name in names(room) {
        let is_empty = !stored.iter().any(|stored| stored.name == name && stored.messages > 0);
        let homes = node.homes(name.clone()).await?;
        let is_from_here = homes.homes.iter().any(|home| homes.here.iter().any(|here| here.matches(home)));
        if is_empty || is_from_here {
            node.add_home(name.clone()).await?;
            return Ok(name);
        }
    }
    Err(Problem::new("usage", format!("{room} has had {PER_DAY} new rooms today: /join one with a name of your own")))
}
