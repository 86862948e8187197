//! Giving up the user's key for that of a new profile.

use distchat_crdt::{AuthorId, Key, RoomId, RoomName, Timestamp, device::Retired, kind};

use crate::{
    model::{
        devices::{DeviceError, Retirement},
        error::RoomError,
        private::{PrivateError, Standing},
    },
    node::Node,
    room::{MAX_CARRY_PAGE, Room},
};

impl Node {
    /// The keys that are known to be retired, in any room of this profile. The user's own may be among them.
    pub fn retirements(&self) -> Vec<Retirement> {
        self.0.shared.retirements.all()
    }

    /// Retires the user's key, for good, in every room and conversation that has a message, and offers that of `new`, a new
    /// profile. The own messages that are here now count as good, up to the time `until`. Others hear of it while either
    /// profile runs. Returns the private rooms, which the old key can read until [`Node::replace_private`] moves them on.
    ///
    /// `new` takes over the name, the public and private rooms, contacts, blocks, trust, mutes and homes. Conversations, notes
    /// and files stay here. Both nodes should be offline, so that nothing of a thief arrives meanwhile. If this is interrupted,
    /// call it again with the same profiles.
    ///
    /// # Errors
    /// If a history cannot be read or written, or a node has no conversations.
    pub async fn retire(&self, new: &Node, until: Timestamp) -> Result<Vec<RoomName>, DeviceError> {
        if !(self.0.private.has_conversations() && new.0.private.has_conversations()) {
            return Err(PrivateError::Off.into());
        }
        if new.author() == self.author() {
            return Err(PrivateError::Key(new.author()).into());
        }
        let private_rooms = new.inherit_directory(self).await?;
        new.inherit_state(self, self.person(self.author()).await?.nick);
        new.0.homes.book.inherit(&self.0.homes.book);

        let contacts = self.contacts();
        let is_wanted =
            |name: &RoomName| contacts.iter().all(|it| it.room != *name || it.standing == Standing::Accepted);
        let stored = self.stored_rooms().await?.into_iter().filter(|room| room.messages > 0 && is_wanted(&room.name));
        let mut rooms = Vec::new();
        for stored in stored {
            let room = self.open_room(&stored.name).await?;
            match self.post_retirement(&room, new, until).await {
                // A full room takes nothing, and must not keep the others from hearing of it.
                Err(error @ RoomError::Paused { .. }) => self.warn("retirement-unsent", error.to_string()),
                posted => posted?,
            }
            rooms.extend((!room.name().is_conversation()).then_some(room));
        }
        // The new profile then carries the envelopes, too.
        self.hand_over().await?;
        for room in rooms {
            copy(&room, &new.open_room(room.name()).await?).await?;
        }
        Ok(private_rooms)
    }

    async fn post_retirement(&self, room: &Room, new: &Node, until: Timestamp) -> Result<(), RoomError> {
        let (shared, number, id) = (&self.0.shared, room.slot().number, RoomId::of(room.full_name()));
        let offered = |message: &distchat_crdt::Message| -> Option<AuthorId> {
            Retired::read(&id, self.author(), message.body(), &*shared.verifier).map(|claim| claim.successor)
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
        room.post_body(kind::RETIRED, Retired::body(&id, self.author(), &*new.0.shared.signer, &tips), None).await?;
        room.catch_up().await
    }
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
