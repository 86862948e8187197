//! The code with which guests join. Each room has its own, so that an old QR code opens no other room.

use distchat_node::RoomName;

use crate::saved::{Content, Credential};

/// Makes the room's code the current one. Returns whether that may have been shown for another room.
pub(crate) fn select(saved: &mut Content, room: &RoomName) -> bool {
    // The 0.5 preview had one code for all rooms. The guests who joined with it tell which it was shown for.
    let joined = saved.guests.first().map(|guest| &guest.room);
    let only = joined.filter(|first| saved.guests.iter().all(|guest| guest.room == **first));
    let before = saved.code_room.replace(room.clone()).or(only.cloned());
    if before.is_none() && joined.is_none() {
        let [_, guest_port] = saved.ports;
        return guest_port.is_some();
    }
    saved.other_codes.extend(before.map(|before| (before, saved.code.clone())));
    saved.code = saved.other_codes.remove(room).unwrap_or_else(Credential::random);
    false
}
