//! Opening a room, and reading its newest messages while the history is loading.

use std::{collections::VecDeque, sync::Arc};

use distchat_crdt::{AuthorId, Key, Room, RoomName, clock::Clocks};

use super::{
    failure::RoomFailure,
    lines::reader::LineReader,
    lines::view::View,
    quarantine,
    retirements::Vouched,
    shared::RoomContext,
    sleep::{Asleep, Resumed},
    slot::{RoomCommand, RoomMailbox, Slot},
    task::RoomTask,
};
use crate::{
    model::error::Code,
    model::update::Update,
    store::{LoadedRoom, Mended, StoreError},
};

/// How many commands are put aside until the room is loaded. Further ones stay in the mailbox.
const MAX_EARLY_COMMANDS: usize = 256;

/// Reads the summary of a room that is to sleep until something happens in it.
pub(crate) async fn read_summary(slot: &Slot, shared: &RoomContext) -> Result<Asleep, StoreError> {
    let own = shared.signer.author();
    let view = read_view(slot, own).await?;
    let LoadedRoom { index, snapshot, mended, .. } = slot.store.load(slot.number, own).await?;
    warn_of_repair(&slot.name, mended.as_ref(), shared);
    let room = Room::restore_indexed(slot.id, own, shared.verifier.clone(), index, snapshot);
    slot.status.send_modify(|status| {
        status.messages = room.index().len();
        status.fingerprint = room.fingerprint();
        status.missing = room.missing();
        status.own_nick = shared.own_nick(slot, &view);
    });
    // Without a task there are no receipts, so own posts count as undelivered.
    let is_delivered = !slot.has_own_posts();
    Ok(Asleep::of(&room, is_delivered, Resumed::default()))
}

/// Loads the room. Meanwhile, requests for messages are answered from the store. All other commands are returned, in
/// their order, for the new task to handle.
pub(super) async fn open(
    slot: Arc<Slot>,
    shared: Arc<RoomContext>,
    mailbox: &mut RoomMailbox,
) -> Result<(RoomTask, VecDeque<RoomCommand>), RoomFailure> {
    // Waits for the commits of the previous task, so that the reads below see every message that was acknowledged.
    slot.store.reload(slot.number).await?;
    if slot.take_message_check_request() {
        quarantine::withhold_crashing(&slot, &shared).await?;
    }

    let own = shared.signer.author();
    let mut view = read_view(&slot, own).await?;
    if let Some(partner) = slot.access.partner().filter(|partner| *partner != own) {
        view.bind(partner, slot.name.label());
    }
    view.vouched = Box::pin(Vouched::load(&slot, &shared)).await?;
    let own_nick = shared.own_nick(&slot, &view);
    slot.status.send_modify(|status| status.own_nick = own_nick);

    let mut early_commands = VecDeque::new();
    let load = slot.store.load(slot.number, own);
    tokio::pin!(load);
    let loaded = loop {
        tokio::select! {
            loaded = &mut load => break loaded?,
            Some(command) = mailbox.commands.recv(), if early_commands.len() < MAX_EARLY_COMMANDS => match *command {
                RoomCommand::Lines { page, detail, reply } => {
                    let horizon = Clocks::default().read(shared.now()).horizon;
                    let lines = Box::pin(LineReader::new(&slot, &shared, horizon).page(&view, page, detail)).await;
                    // The caller may have stopped waiting.
                    reply.send(lines.map_err(Into::into)).ok();
                }
                command => early_commands.push_back(command),
            },
        }
    };
    warn_of_repair(&slot.name, loaded.mended.as_ref(), &shared);
    Ok((RoomTask::new(slot.clone(), shared.clone(), loaded, view), early_commands))
}

async fn read_view(slot: &Slot, own: AuthorId) -> Result<View, StoreError> {
    let withheld = slot.store.withheld(slot.number).await?;
    let nicks = slot.store.nicks(slot.number).await?;
    Ok(View::withholding(withheld, own, nicks, Key::MIN))
}

/// Warns users if damaged data was repaired while the room was loaded.
fn warn_of_repair(room: &RoomName, mended: Option<&Mended>, shared: &RoomContext) {
    if let Some(mended) = mended {
        shared.events.emit(Update::Warning { code: Code::HistoryMended, message: mended_warning(room, mended) });
    }
}

/// Describes the damage to a room's history for users.
fn mended_warning(room: &RoomName, mended: &Mended) -> String {
    match mended.aside {
        0 => format!("data derived from the messages of room `{room}` was damaged on disk, and has been rebuilt"),
        aside => {
            let messages = if aside == 1 { "a message".to_owned() } else { format!("{aside} messages") };
            let mut ids: Vec<String> = mended.named.iter().map(|id| id.short()).collect();
            if aside > ids.len() as u64 {
                ids.push("...".to_owned());
            }
            let ids = ids.join(", ");
            format!(
                "{messages} of room `{room}` had been damaged on disk and cannot be used ({ids}): intact copies are \
                 fetched from computers that have them, and the remains are kept in the history's table set_aside"
            )
        }
    }
}
