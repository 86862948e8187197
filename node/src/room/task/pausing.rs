//! Decides whether a room is paused, and why: see [`crate::room::pausing`].

use distchat_crdt::{AuthorId, Message, sync::Input};

use super::Task;
use crate::{
    model::{error::RoomError, event::Event, private::Standing},
    room::{RoomFailure, access::REQUEST_LIMIT, posting::OVERHEAD},
};

/// How many bytes of messages a room holds, including those on their way to the disk.
#[derive(Default)]
pub(super) struct Size {
    pub(super) all: u64,
    /// Those of this node's author. They are read once the room is nearly full.
    own: Option<u64>,
}

impl Size {
    pub(super) fn add(&mut self, messages: &[Message], own: AuthorId) {
        for message in messages {
            let bytes = message.bytes().len() as u64;
            self.all += bytes;
            self.own.iter_mut().filter(|_| message.author() == own).for_each(|own| *own += bytes);
        }
    }
}

impl Task {
    /// Checks whether the room must pause or can go on. If that has changed, tells the replica and the users.
    pub(super) async fn update_pause(&mut self) -> Result<(), RoomFailure> {
        let paused = self.is_full() || self.disk.borrow().is_some();
        if paused != self.paused {
            self.paused = paused;
            let outputs = self.replica.handle(self.shared.now(), Input::Pause(paused));
            self.perform(outputs, Vec::new()).await?;
            if self.is_full()
                && !self.slot.access.is_thinned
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
        self.size.all >= self.shared.room_limit || self.is_full_request() || self.slot.access.is_thinned
    }

    fn is_full_request(&self) -> bool {
        self.size.all >= REQUEST_LIMIT && self.slot.access.standing() == Standing::Request
    }

    /// Returns why the user must not add these bodies, if they would take the last tenth of a room from its other authors.
    pub(super) async fn why_crowding(&mut self, bodies: &[Vec<u8>]) -> Result<Option<RoomError>, RoomFailure> {
        let weight = |body: &Vec<u8>| (body.len() + OVERHEAD) as u64;
        let (limit, own) = (self.shared.room_limit, self.shared.signer.author());
        let waiting: u64 = self.to_post.iter().map(|((_, body), _)| weight(body)).sum();
        let (before, new) = (self.size.all + waiting, bodies.iter().map(weight).sum::<u64>());
        if (before < limit - limit / 10 && before + new < limit)
            || self.replica.room().authors().keys().all(|it| *it == own)
        {
            return Ok(None);
        }
        if self.size.own.is_none() {
            self.slot.store.settle().await?;
            let shares = self.slot.store.shares(self.slot.number).await?;
            self.size.own = Some(shares.iter().filter(|(author, ..)| *author == own).map(|(.., bytes)| bytes).sum());
        }
        let why = format!(
            "you have written more than half of it, and the last tenth of its {} is left to the others; `move` \
             continues in a new room, and a room made with `private --keep` does not fill up",
            in_units(limit)
        );
        Ok((2 * (self.size.own.unwrap_or(0) + waiting + new) > before + new).then(|| self.slot.paused(why)))
    }

    /// Why the room is paused, if it is.
    pub(super) fn why_paused(&self) -> Option<RoomError> {
        if !self.paused {
            return None;
        }
        if self.slot.access.is_thinned {
            let why = "you deleted somebody's messages from it, so it stays offline; write in the new room, or `forget` all \
                 of it first";
            return Some(self.slot.paused(why.into()));
        }
        if self.is_full_request() {
            return Some(
                self.slot.paused(
                    "it is waiting for your approval, and has reached the limit for a request; `accept` lets more in"
                        .into(),
                ),
            );
        }
        if self.is_full() {
            let limit = in_units(self.shared.room_limit);
            let why = format!(
                "it has reached this computer's limit for a room, {limit}; its messages stay, and a larger \
                 --room-limit lets it accept new ones; `usage` shows who has filled it, and `move` continues in a new \
                 room"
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
