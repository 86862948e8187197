//! Paused rooms, which accept no new messages because the disk cannot be written to, or because they have reached their
//! size limit.
//!
//! Nothing is lost, and nothing has to be done twice. What users write is refused with the reason. What peers have
//! stays with them until the room goes on and asks for it. Reading goes on from what is on disk, and so does serving
//! peers.

use std::time::Duration;

use tokio::time::sleep;

use super::{
    RoomContext,
    slot::{Reply, RoomCommand, Slot},
};
use crate::{
    model::{error::RoomError, event::RoomState, update::EventHub},
    net::NetInput,
    store::StoreError,
};

impl Slot {
    /// Pauses the room or lets it go on. Returns whether that changed its state.
    pub(crate) fn set_paused(&self, paused: bool) -> bool {
        self.state.send_if_modified(|state| {
            let was_paused = *state == RoomState::Paused;
            let has_changed = paused != was_paused;
            if has_changed {
                *state = if paused { RoomState::Paused } else { RoomState::Open };
            }
            has_changed
        })
    }

    /// Ends the pause of a sleeping room that has waited for the disk. The room is not woken, because thousands may have
    /// paused.
    pub(crate) fn note_disk_recovered(&self, events: &EventHub) {
        let slept_paused = self.sleep_state().note_disk_recovered();
        if !slept_paused {
            return;
        }
        let state_has_changed = self.set_paused(false);
        if state_has_changed {
            events.emit(self.event());
        }
    }

    /// Turns the store's error about a change of this room into what the caller is told. A disk error means that the
    /// room is paused.
    pub(crate) fn refused(&self, error: StoreError) -> RoomError {
        // If the history's files were moved or replaced, waiting does not help, and the error says what to do.
        if error.is_displaced() {
            self.refusal_error(error.to_string())
        } else if error.is_of_disk() {
            self.refusal_error(format!("{error}; the room then resumes by itself"))
        } else {
            error.into()
        }
    }

    /// The error for anything that the room refuses for a reason that users can read. [`RoomError::Paused`] is the
    /// variant that carries such a reason, so it is used even if the room is not paused.
    pub(super) fn refusal_error(&self, why: String) -> RoomError {
        RoomError::Paused { room: self.name.clone(), why }
    }
}

impl RoomCommand {
    /// Whether the command adds messages to the room.
    pub(super) fn adds(&self) -> bool {
        matches!(self, Self::Post { .. } | Self::PostAs { .. } | Self::Import { .. })
    }

    /// Tells the caller why the command is refused.
    pub(super) fn refuse(self, why: RoomError) {
        match self {
            Self::Post { poster, .. } | Self::PostAs { poster, .. } => refuse(poster.reply, why),
            Self::Lines { reply, .. } => refuse(reply, why),
            Self::Members { reply, .. } => refuse(reply, why),
            Self::Fingerprint { reply } => refuse(reply, why),
            Self::HasHoles { reply, .. } | Self::Delivered { reply } => refuse(reply, why),
            Self::Receipts { reply, .. } => refuse(reply, why),
            Self::Import { reply, .. } => refuse(reply, why),
            Self::CompareAnew { reply }
            | Self::SignErasures { reply }
            | Self::AwaitCommands { reply }
            | Self::Greet { reply, .. } => refuse(reply, why),
            // Nobody waits for an answer.
            Self::Changed(_) | Self::Crash => {}
        }
    }
}

fn refuse<T>(reply: Reply<T>, why: RoomError) {
    // The caller may have stopped waiting.
    reply.send(Err(why)).ok();
}

/// Stands in for the task of a room that could not be loaded, for the length of `backoff`. Answers all commands with the
/// error.
pub(crate) async fn refuse_commands_for(slot: &Slot, shared: &RoomContext, error: &StoreError, backoff: Duration) {
    let mut mailbox = slot.mailbox.lock().await;
    let mailbox = &mut *mailbox;
    let end = sleep(backoff);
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
