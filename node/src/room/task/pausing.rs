//! Decides whether a room is paused, and why: see [`crate::room::pausing`].

use distchat_crdt::{AuthorId, Message, sync::Input};
use tokio::sync::watch;

use super::RoomTask;
use crate::{
    model::error::Code,
    model::{error::RoomError, private::Standing, update::Update},
    room::{RoomFailure, access::REQUEST_LIMIT, posting::MESSAGE_OVERHEAD, slot::KindAndBody},
    store::StoreError,
};

/// Whether a room accepts new messages, and what that depends on: the disk, and the room's size.
pub(super) struct Pause {
    is_paused: bool,
    /// Why the disk cannot be written to, if it cannot.
    disk_error: watch::Receiver<Option<StoreError>>,
    /// How many bytes of messages the room holds, including those on their way to the disk.
    bytes: u64,
    /// How many of these this node's author wrote. That is read once the room is nearly full.
    own_bytes: Option<u64>,
}

impl Pause {
    pub(super) fn new(disk_error: watch::Receiver<Option<StoreError>>) -> Self {
        Self { is_paused: false, disk_error, bytes: 0, own_bytes: None }
    }

    pub(super) fn is_paused(&self) -> bool {
        self.is_paused
    }

    pub(super) fn disk_works(&self) -> bool {
        self.disk_error.borrow().is_none()
    }

    /// Waits until the disk fails or recovers. Cancel safe.
    pub(super) async fn disk_changed(&mut self) {
        self.disk_error.changed().await.ok();
    }

    pub(super) fn set_size(&mut self, bytes: u64) {
        self.bytes = bytes;
    }

    pub(super) fn add_size(&mut self, messages: &[Message], own: AuthorId) {
        for message in messages {
            let bytes = message.bytes().len() as u64;
            self.bytes += bytes;
            if let Some(own_bytes) = &mut self.own_bytes
                && message.author() == own
            {
                *own_bytes += bytes;
            }
        }
    }
}

impl RoomTask {
    /// Checks whether the room must pause or can go on. If that has changed, tells the replica and the users.
    pub(super) async fn update_pause(&mut self) -> Result<(), RoomFailure> {
        let paused = self.is_full() || !self.pause.disk_works();
        if paused != self.pause.is_paused {
            self.pause.is_paused = paused;
            let outputs = self.replica.handle(self.shared.now(), Input::Pause(paused));
            self.perform(outputs, None).await?;
            // Only a size limit needs a warning here. The node warns of a failing disk once for all rooms, and a user who
            // has thinned a room knows that.
            let has_reached_limit = self.is_full() && !self.slot.access.is_thinned;
            if has_reached_limit && let Some(why) = self.why_paused() {
                self.shared.events.emit(Update::Warning { code: Code::RoomLimit, message: why.to_string() });
            }
        }
        let state_has_changed = self.slot.set_paused(paused);
        if state_has_changed {
            self.show_status();
            self.shared.events.emit(self.slot.event());
        }
        Ok(())
    }

    /// Whether the room is paused only until the disk works again.
    pub(super) fn awaits_disk(&self) -> bool {
        self.pause.is_paused && !self.is_full()
    }

    /// Whether the room takes nothing in, even on a working disk.
    fn is_full(&self) -> bool {
        self.pause.bytes >= self.shared.room_limit || self.is_full_contact_request() || self.slot.access.is_thinned
    }

    /// Whether this is a conversation that has taken in all that it may before the user accepts it.
    fn is_full_contact_request(&self) -> bool {
        self.pause.bytes >= REQUEST_LIMIT && self.slot.access.standing() == Standing::Request
    }

    /// Returns an error if these bodies would crowd out other authors: the last tenth of a room is closed to a user who
    /// has written more than half of it.
    pub(super) async fn why_crowding(&mut self, posts: &[KindAndBody]) -> Result<Option<RoomError>, RoomFailure> {
        let weight = |body: &Vec<u8>| (body.len() + MESSAGE_OVERHEAD) as u64;
        let queued: u64 = self.posts.bodies().map(weight).sum();
        let new: u64 = posts.iter().map(|(_, body)| weight(body)).sum();
        let size_before = self.pause.bytes + queued;
        let size_after = size_before + new;
        let limit = self.shared.room_limit;
        let last_tenth = limit / 10;
        let has_space = size_before < limit - last_tenth && size_after < limit;
        if has_space {
            return Ok(None);
        }
        let own = self.shared.signer.author();
        let is_only_author = self.replica.room().authors().keys().all(|author| *author == own);
        if is_only_author {
            return Ok(None);
        }

        if self.pause.own_bytes.is_none() {
            // Waits for the commits under way, so that the store counts them, too.
            self.slot.store.settle().await?;
            let shares = self.slot.store.shares(self.slot.number).await?;
            let own_shares = shares.iter().filter(|share| share.author == own);
            self.pause.own_bytes = Some(own_shares.map(|share| share.bytes).sum());
        }
        let own_after = self.pause.own_bytes.unwrap_or(0) + queued + new;
        let wrote_at_most_half = 2 * own_after <= size_after;
        if wrote_at_most_half {
            return Ok(None);
        }
        let why = format!(
            "you have written more than half of it, and the last tenth of its {} is left to the others; `move` \
             continues in a new room, and a room made with `private --keep` does not fill up",
            in_units(limit)
        );
        Ok(Some(self.slot.refusal_error(why)))
    }

    /// Why the room is paused, if it is.
    pub(super) fn why_paused(&self) -> Option<RoomError> {
        if !self.pause.is_paused {
            return None;
        }
        if self.slot.access.is_thinned {
            let why = "you deleted somebody's messages from it, so it stays offline; write in the new room, or `forget` all \
                 of it first";
            return Some(self.slot.refusal_error(why.into()));
        }
        if self.is_full_contact_request() {
            let why = "it is waiting for your approval, and has reached the limit for a request; `accept` lets more in";
            return Some(self.slot.refusal_error(why.into()));
        }
        if self.is_full() {
            let limit = in_units(self.shared.room_limit);
            let why = format!(
                "it has reached this computer's limit for a room, {limit}; its messages stay, and a larger \
                 --room-limit lets it accept new ones; `usage` shows who has filled it, and `move` continues in a new \
                 room"
            );
            return Some(self.slot.refusal_error(why));
        }
        let failing = self.pause.disk_error.borrow().clone();
        failing.map(|error| self.slot.refused(error))
    }
}

/// A number of bytes in the largest unit in which it is whole.
fn in_units(bytes: u64) -> String {
    let mut count = bytes;
    for unit in ["bytes", "KiB", "MiB"] {
        let is_whole_in_next_unit = count > 0 && count.is_multiple_of(1024);
        if !is_whole_in_next_unit {
            return format!("{count} {unit}");
        }
        count /= 1024;
    }
    format!("{count} GiB")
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
