//! Public rooms that are named like other rooms.

use distchat_node::RoomName;

/// Returns the private room or the conversation that a public room is named like. For example, `acme`, `dev` and
/// `acme-dev` are all named like `acme/dev`.
pub fn namesake<'a>(room: &RoomName, among: impl IntoIterator<Item = &'a RoomName>) -> Option<&'a RoomName> {
    let letters = |name: &str| name.chars().filter(|c| !c.is_ascii_punctuation()).collect::<String>();
    let is_meant = |alias: &&RoomName| {
        let (prefix, label) = alias.as_str().split_once('/').unwrap_or_default();
        [prefix, label, alias.as_str()].map(letters).contains(&letters(room.as_str()))
    };
    among.into_iter().filter(|alias| alias.is_alias() && !room.is_alias()).find(is_meant)
}

pub(crate) fn namesake_warning(room: &RoomName, alias: &RoomName) -> String {
    format!("{room} is a public room, which is open to this network; it is not {alias}")
}
