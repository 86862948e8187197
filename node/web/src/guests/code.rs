//! The code with which guests join. Each room has its own, so that an old QR code opens no other room.

use distchat_node::RoomName;

use crate::saved::{Content, Credential};

/// Makes the room's code the current one. Returns true if the room inherits a code from the 0.5 preview, which may have
/// been shown for another room.
pub(crate) fn select(saved: &mut Content, room: &RoomName) -> bool {
    let previous_room = room_of_current_code(saved);
    saved.code_room = Some(room.clone());
    let is_code_unclaimed = previous_room.is_none() && saved.guests.is_empty();
    if is_code_unclaimed {
        // The room takes over the current code, which can have been shown only if guests had a port before.
        let [_, guest_port] = saved.ports;
        return guest_port.is_some();
    }
    // The current code is put aside for its room, which may be this one. A code without a room served several, and is dropped.
    if let Some(previous_room) = previous_room {
        saved.other_codes.insert(previous_room, saved.code.clone());
    }
    saved.code = saved.other_codes.remove(room).unwrap_or_else(Credential::random);
    false
}

fn room_of_current_code(saved: &Content) -> Option<RoomName> {
    if let Some(room) = &saved.code_room {
        return Some(room.clone());
    }
    // The 0.5 preview had one code for all rooms. The guests who joined with it tell which room it was shown for.
    let room = &saved.guests.first()?.room;
    let is_only_room = saved.guests.iter().all(|guest| guest.room == *room);
    if is_only_room { Some(room.clone()) } else { None }
}
