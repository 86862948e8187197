//! Paused rooms, which accept no new messages because the disk cannot be written to, or because they have reached their
//! size limit.
//!
//! Nothing is lost, and nothing has to be done twice. What users write is refused with the reason. What peers have
//! stays with them until the room goes on and asks for it. Reading goes on from what is on disk, and so does serving
//! peers.

use std::time::Duration;

use distchat_crdt::sync::Input;
use tokio::time::sleep;

use super::{
    slot::{Command, Reply, Slot},
    task::{RoomFailure, Shared, Task},
};
use crate::{
    model::{
        error::RoomError,
        event::{Event, EventHub, RoomState},
    },
    net::NetInput,
    store::StoreError,
};

impl Slot {
    /// Pauses the room or lets it go on. Returns whether that changed its state.
    pub(crate) fn set_paused(&self, paused: bool) -> bool {
        self.state.send_if_modified(|state| {
            let news = paused != (*state == RoomState::Paused);
            if news {
                *state = if paused { RoomState::Paused } else { RoomState::Open };
            }
            news
        })
    }

    /// Lets the room go on if it sleeps and was paused until the disk works again. Waking it for this would cost more
    /// than it is worth: thousands may have paused.
    pub(crate) fn disk_works(&self, events: &EventHub) {
        if self.parking().disk_works() && self.set_paused(false) {
            events.emit(self.event());
        }
    }

    /// Turns the store's error about a change of this room into what the caller is told. A disk error means that the
    /// room is paused.
    pub(super) fn refused(&self, error: StoreError) -> RoomError {
        if error.is_of_disk() { self.paused(format!("{error}; the room then resumes by itself")) } else { error.into() }
    }

    fn paused(&self, why: String) -> RoomError {
        RoomError::Paused { room: self.name.clone(), why }
    }
}

impl Task {
    /// Checks whether the room must pause or can go on. If that has changed, tells the replica and the users.
    pub(super) async fn look_at_pause(&mut self) -> Result<(), RoomFailure> {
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
        self.size >= self.shared.room_limit
    }

    /// Why the room is paused, if it is.
    pub(super) fn why_paused(&self) -> Option<RoomError> {
        if !self.paused {
            return None;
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

impl Command {
    /// Whether the command adds messages to the room.
    pub(super) fn adds(&self) -> bool {
        matches!(self, Self::Say { .. } | Self::Nick { .. } | Self::Import { .. })
    }

    /// Tells the caller why the command is refused.
    pub(super) fn refuse(self, why: RoomError) {
        match self {
            Self::Say { reply, .. } | Self::Nick { reply, .. } => tell(reply, why),
            Self::Lines { reply, .. } => tell(reply, why),
            Self::Reactions { reply, .. } => tell(reply, why),
            Self::Topic { reply } => tell(reply, why),
            Self::Members { reply, .. } => tell(reply, why),
            Self::Fingerprint { reply } => tell(reply, why),
            Self::Delivered { reply } => tell(reply, why),
            Self::Receipts { reply, .. } => tell(reply, why),
            Self::Export { reply, .. } => tell(reply, why),
            Self::Import { reply, .. } => tell(reply, why),
            Self::CatchUp { reply } => tell(reply, why),
            // There is nothing to crash.
            Self::Crash => {}
        }
    }
}

fn tell<T>(reply: Reply<T>, why: RoomError) {
    // The caller may have stopped waiting.
    reply.send(Err(why)).ok();
}

/// Stands in for the task of a room that could not be loaded, for the length of `pause`. Answers all commands with the
/// error.
pub(crate) async fn stand_in(slot: &Slot, shared: &Shared, error: &StoreError, pause: Duration) {
    let mut mailbox = slot.mailbox.lock().await;
    let mailbox = &mut *mailbox;
    let end = sleep(pause);
    tokio::pin!(end);
    loop {
        tokio::select! {
            () = &mut end => return,
            () = slot.stop.cancelled() => return,
            Some(command) = mailbox.commands.recv() => command.refuse(slot.refused(error.clone())),
            Some(input) = mailbox.inputs.recv() => {
                // Peers that connect or disconnect can be ignored, because the next task looks at the list of peers.
                // Requests are dropped, which answers them with "busy".
                if let NetInput::Gossip { ticket, .. } = input {
                    shared.network.drop_unread(ticket);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_told_in_round_numbers() {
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
