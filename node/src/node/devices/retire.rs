//! Giving up the user's key for that of a new profile.

use distchat_crdt::{AuthorId, Key, RoomId, RoomName, Timestamp, device::Retired, kind};

use crate::{
    account::{Input, marks},
    model::{
        devices::DeviceError,
        error::RoomError,
        private::{PrivateError, Standing},
    },
    node::{
        Node,
        account::{commit, observe},
    },
    room::{MAX_CARRY_PAGE, Room},
};

pub(super) async fn retire(node: &Node, new: &Node, until: Timestamp) -> Result<Vec<RoomName>, DeviceError> {
    if !(node.0.account.has_conversations && new.0.account.has_conversations) {
        return Err(PrivateError::Off.into());
    }
    if new.author() == node.author() {
        return Err(PrivateError::Key(new.author()).into());
    }
    commit(new, Input::Inherit(node.0.account.read())).await?;
    let nick = observe::people(node, Some(node.author())).await?.person(node.author()).nick;
    let (state, homes) = (marks::inherited(node.state(), nick), node.0.homes.rooms.read().clone());
    new.0.shared.state.edit(|stored| std::mem::replace(&mut stored.state, state) != stored.state);
    new.0.homes.rooms.edit(|own| own.inherit(homes));

    let contacts = node.contacts();
    let is_wanted = |name: &RoomName| contacts.iter().all(|it| it.room != *name || it.standing == Standing::Accepted);
    let stored = node.stored_rooms().await?.into_iter().filter(|room| room.messages > 0 && is_wanted(&room.name));
    let mut rooms = Vec::new();
    for stored in stored {
        let room = node.open_room(&stored.name).await?;
        match post_retirement(node, &room, new, until).await {
            // A full room takes nothing, and must not keep the others from hearing of it.
            Err(error @ RoomError::Paused { .. }) => node.warn("retirement-unsent", error.to_string()),
            posted => posted?,
        }
        rooms.extend((!room.name().is_conversation()).then_some(room));
    }
    // The new profile then carries the envelopes, too.
    node.hand_over().await?;
    for room in rooms {
        let heir = new.open_room(room.full_name()).await?;
        copy(&room, &heir).await?;
        for from in room.slot().periods() {
            if let Some(to) = heir.slot().periods().into_iter().find(|to| to.id == from.id) {
                copy(&room.part(from), &heir.part(to)).await?;
            }
        }
    }
    Ok(new.0.account.read().rooms.current().filter(|room| room.is_joined()).map(|room| room.alias.name()).collect())
}

async fn post_retirement(node: &Node, room: &Room, new: &Node, until: Timestamp) -> Result<(), RoomError> {
    let (shared, number, id) = (&node.0.shared, room.slot().number, RoomId::of(room.full_name()));
    let offered = |message: &distchat_crdt::Message| -> Option<AuthorId> {
        Retired::read(&id, node.author(), message.body(), &*shared.verifier).map(|claim| claim.successor)
    };
    if shared.store.retirements(Some(number)).await?.iter().any(|it| offered(it) == Some(new.author())) {
        return Ok(());
    }
    let mut tips = shared.store.own_tips(number, Key::last_of(until)).await?;
    // Older releases show only this.
    let text =
        format!("I no longer use this key. My new one is {}: check that with me in person.", new.author().short());
    let text = room.post_body(kind::TEXT, text.into_bytes(), None).await?;
    // As a tip, it vouches for all own messages before it.
    if until >= text.time() {
        tips.insert(0, text.key());
    }
    room.post_body(kind::RETIRED, Retired::body(&id, node.author(), &*new.0.shared.signer, &tips), None).await?;
    room.catch_up().await
}

async fn copy(from: &Room, to: &Room) -> Result<(), RoomError> {
    let mut before = None;
    loop {
        let page = from.export_slot(before, MAX_CARRY_PAGE).await?;
        match to.import(page.messages).await {
            Err(RoomError::Paused { .. }) if from.info().state == to.info().state => return Ok(()),
            imported => _ = imported?,
        }
        let Some(next) = page.next else { return Ok(()) };
        before = Some(next);
    }
}
