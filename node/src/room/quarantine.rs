//! Finding the message that makes a room crash.
//!
//! If a room's task panics twice in a row, it may panic over one message, each time it processes it. So before the next
//! task opens the room, each message is processed alone as if it were shown, and a panic is caught.
//!
//! A message that panics is withheld from then on: users do not see it. It stays in the set, with all that follows from
//! it, and peers get it. A replica that left out what others hold would request it for ever.

use std::panic::{AssertUnwindSafe, catch_unwind};

use distchat_crdt::{AuthorId, Key, Message, RoomName, Timestamp, sync::MAX_PAGE};

use super::lines::feed;
use super::{lines::view::View, shared::RoomContext, slot::Slot};
use crate::{
    model::error::Code,
    model::update::Update,
    store::{StoreError, StoredMessage},
};

/// Examines each message alone, withholds those that panic, and warns users about each.
pub(super) async fn withhold_crashing(slot: &Slot, shared: &RoomContext) -> Result<(), StoreError> {
    let own = shared.signer.author();
    let mut before = None;
    loop {
        let (page, next) = slot.store.page_down(slot.number, before, MAX_PAGE).await?;
        let room = slot.name.clone();
        let crashing_keys = tokio::task::spawn_blocking(move || {
            page.iter()
                .filter_map(|bytes| key_if_crashing(&room, own, &Message::decode(bytes).ok()?))
                .collect::<Vec<_>>()
        });
        for key in crashing_keys.await.unwrap_or_default() {
            slot.store.withhold(slot.number, key).await?;
            slot.note_crash_cause_found();
            let message = format!(
                "message {} of room `{}` crashes the program whenever it is displayed: it is no longer shown, but \
                 kept and passed on",
                key.id, slot.name
            );
            tracing::error!(%message);
            shared.events.emit(Update::Warning { code: Code::MessageWithheld, message });
        }
        match next {
            Some(next) => before = Some(next),
            None => return Ok(()),
        }
    }
}

/// Returns the key of a message that panics when it is processed.
fn key_if_crashing(room: &RoomName, own: AuthorId, message: &Message) -> Option<Key> {
    let display = || {
        let mut view = View::new(own, Vec::new(), Key::MIN);
        let stored = StoredMessage {
            key: message.key(),
            author: message.author(),
            seq: message.seq(),
            kind: message.kind(),
            arrived_ms: 0,
            late: false,
            body: message.body().to_vec(),
        };
        (feed::update_of(room, &mut view, message), view.stored(&stored, Timestamp::MAX))
    };
    let has_panicked = catch_unwind(AssertUnwindSafe(display)).is_err();
    if has_panicked { Some(message.key()) } else { None }
}
