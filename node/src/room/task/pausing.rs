//! Decides whether a room is paused, and why: see [`crate::room::pausing`].

use distchat_crdt::sync::Input;

use super::Task;
use crate::{
    model::{error::RoomError, event::Event, private::Standing},
    room::{RoomFailure, access::REQUEST_LIMIT},
};

impl Task {
    /// Checks whether the room must pause or can go on. If that has changed, tells the replica and the users.
    pub(super) async fn update_pause(&mut self) -> Result<(), RoomFailure> {
        let paused = self.is_full() || self.disk.borrow().is_some();
        if paused != self.paused {
            self.paused = paused;
            let outputs = self.replica.handle(self.shared.now(), Input::Pause(paused));
            self.perform(outputs, Vec::new()).await?;
            if self.is_full()
                && let Some(why) = self.why_paused()
            {
                // Users are warned about the disk only once, not for each room.
                self.shared.events.emit(Event::Warning { code: "room-limit".into(), message: why.to_string() });
            }
        }
        if self.slot.set_paused(paused) {
            self.show_status();
            self.shared.events.emit(self.slot.event());
        }
        Ok(())
    }

    /// Whether the room is paused only until the disk works again.
    pub(super) fn awaits_disk(&self) -> bool {
        self.paused && !self.is_full()
    }

    fn is_full(&self) -> bool {
        self.size >= self.shared.room_limit || self.is_full_request()
    }

    fn is_full_request(&self) -> bool {
        self.size >= REQUEST_LIMIT && self.slot.access.standing() == Standing::Request
    }

    /// Why the room is paused, if it is.
    pub(super) fn why_paused(&self) -> Option<RoomError> {
        if !self.paused {
            return None;
        }
        if self.is_full_request() {
            return Some(
                self.slot.paused("it is a request, and has reached the limit for one; `accept` lets it go on".into()),
            );
        }
        if self.is_full() {
            let limit = in_units(self.shared.room_limit);
            let why = format!(
                "it has reached this node's limit for a room, {limit}; its messages stay, and a larger --room-limit \
                 lets it accept new ones"
            );
            return Some(self.slot.paused(why));
        }
        let failing = self.disk.borrow().clone();
        failing.map(|error| self.slot.refused(error))
    }
}

/// A number of bytes in the largest unit in which it is whole.
fn in_units(bytes: u64) -> String {
    let units = ["bytes", "KiB", "MiB", "GiB"];
    let whole = |step: &u32| {
        let counted = bytes >> (10 * step);
        counted > 0 && counted.is_multiple_of(1 << 10)
    };
    let steps = (0..3).take_while(whole).count();
    format!("{} {}", bytes >> (10 * steps), units.get(steps).unwrap_or(&"bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_shown_in_round_numbers() {
        for (bytes, told) in [
            (0, "0 bytes"),
            (1000, "1000 bytes"),
            (1 << 10, "1 KiB"),
            (1500 << 10, "1500 KiB"),
            (500 << 20, "500 MiB"),
            (1 << 30, "1 GiB"),
            (2 << 40, "2048 GiB"),
        ] {
            assert_eq!(in_units(bytes), told);
        }
    }
}
