//! Giving up the user's key for that of a new profile.

use std::collections::BTreeSet;

use distchat_crdt::{Draft, Key, Message, RoomId, RoomName, Signer, Timestamp, device::Retired, kind};

use crate::{
    account::{AccountInput, marks, teams::TeamInput},
    model::error::Code,
    model::{
        devices::DeviceError,
        error::RoomError,
        private::{PrivateError, Standing},
    },
    node::Node,
    room::{MAX_CARRY_PAGE, Room},
    util::time::now_ms,
};

// These are methods of `Node`, and not of one of its parts, because a retirement uses nearly every part of two nodes.
impl Node {
    /// See [`Node::retire`].
    pub(super) async fn retire_key(&self, new: &Self, until: Timestamp) -> Result<Vec<RoomName>, DeviceError> {
        if !self.inner.account.has_conversations() || !new.inner.account.has_conversations() {
            return Err(PrivateError::Off.into());
        }
        if new.author() == self.author() {
            return Err(PrivateError::Key(new.author()).into());
        }
        new.inherit_from(self).await?;
        let rooms = self.announce_retirement(&*new.inner.shared.signer, until).await?;
        self.sign_for_teams(new, until).await?;
        // The retirements in conversations are sealed before the rooms are copied, so the new profile carries their
        // envelopes, too.
        self.hand_over().await?;
        for room in rooms {
            let copy = new.open_room(room.full_name()).await?;
            copy_with_periods(&room, &copy).await?;
        }
        let account = new.inner.account.read();
        let joined = account.rooms.current().filter(|room| room.is_joined());
        Ok(joined.map(|room| room.alias.name()).collect())
    }

    /// Takes over the account, the state and the homes.
    async fn inherit_from(&self, old: &Self) -> Result<(), PrivateError> {
        self.inner.driver.committer.commit(AccountInput::Inherit(old.inner.account.read())).await?;
        let nick = old.inner.observer.own_nick().await?;
        let inherited = marks::inherited(old.state(), nick);
        self.inner.shared.state.edit(|stored| {
            let before = std::mem::replace(&mut stored.state, inherited);
            before != stored.state
        });
        self.inner.homes.inherit(&old.inner.homes);
        Ok(())
    }

    /// Gives the new profile a retirement for each roster. Its room is the team's id, so it gives no room away.
    /// In a room without a retirement of its own, its date says which messages are marked.
    async fn sign_for_teams(&self, new: &Self, until: Timestamp) -> Result<(), PrivateError> {
        let old_key = self.author();
        let time = until.min(Timestamp::end_of_millis(now_ms()));
        let account = new.inner.account.read();
        for record in account.teams.iter() {
            let room = RoomId(record.id().0);
            let body = Retired::body(&room, old_key, &*new.inner.shared.signer, &[]);
            let draft = Draft { room, seq: 0, time, prev: None, seen: Vec::new(), kind: kind::RETIRED, body };
            let retirement = draft.sign(&*self.inner.shared.signer).map_err(|_| RoomError::Clock)?;
            let input = AccountInput::Team(record.id(), TeamInput::EarlierKeyRetired(retirement));
            new.inner.driver.committer.commit(input).await?;
        }
        Ok(())
    }

    /// Returns the rooms and accepted conversations that have a message, and all joined private and team rooms. The
    /// latter count even if they are empty, since this profile may be an early backup.
    async fn rooms_to_tell(&self) -> Result<BTreeSet<RoomName>, RoomError> {
        let contacts = self.contacts();
        let mut names = BTreeSet::new();
        for stored in self.stored_rooms().await? {
            let is_unaccepted =
                contacts.iter().any(|contact| contact.room == stored.name && contact.standing != Standing::Accepted);
            if stored.messages > 0 && !is_unaccepted {
                names.insert(stored.name);
            }
        }
        let account = self.inner.account.read();
        for entry in account.rooms.iter() {
            if entry.partner.is_none() && entry.is_joined() && entry.departure().is_none() {
                names.insert(entry.alias.name());
            }
        }
        // The new key does not get these.
        for entry in account.lapsed_rooms().into_iter().filter_map(|room| account.rooms.get(room)) {
            names.remove(&entry.alias.name());
        }
        Ok(names)
    }

    /// Posts the retirement. Returns the rooms, even those that have refused it, but no conversations.
    async fn announce_retirement(&self, new_key: &dyn Signer, until: Timestamp) -> Result<Vec<Room>, RoomError> {
        let mut rooms = Vec::new();
        for name in self.rooms_to_tell().await? {
            let room = self.open_room(&name).await?;
            match self.post_retirement(&room, new_key, until).await {
                // A full room takes nothing, and must not keep the others from hearing of it.
                Err(error @ RoomError::Paused { .. }) => self.hub().warn(Code::RetirementUnsent, error.to_string()),
                posted => posted?,
            }
            if !room.name().is_conversation() {
                rooms.push(room);
            }
        }
        Ok(rooms)
    }

    async fn post_retirement(&self, room: &Room, new_key: &dyn Signer, until: Timestamp) -> Result<(), RoomError> {
        let store = &self.inner.shared.store;
        let number = room.slot().number;
        let id = RoomId::of(room.full_name());
        let offers_new_key = |message: &Message| {
            let claim = Retired::read(&id, self.author(), message.body(), &*self.inner.shared.verifier);
            claim.is_some_and(|claim| claim.successor == new_key.author())
        };
        let posted = store.retirements(Some(number)).await?;
        if posted.iter().any(offers_new_key) {
            return Ok(());
        }
        let mut tips = store.own_tips(number, Key::last_of(until)).await?;
        // A retirement is no line, and a node warns of it only in a conversation. So a text comes first.
        let text = format!(
            "I no longer use this key. My new one is {}: check that with me in person.",
            new_key.author().short()
        );
        let notice = room.post_body(kind::TEXT, text.into_bytes(), None).await?;
        // Listed as a tip, the notice marks itself and all own messages before it as genuine.
        if until >= notice.time() {
            tips.insert(0, notice.key());
        }
        let body = Retired::body(&id, self.author(), new_key, &tips);
        room.post_body(kind::RETIRED, body, None).await?;
        room.await_commands().await
    }
}

async fn copy_with_periods(room: &Room, copy: &Room) -> Result<(), RoomError> {
    copy_messages(room, copy).await?;
    for from in room.slot().periods() {
        let same_period = copy.slot().periods().into_iter().find(|to| to.id == from.id);
        if let Some(to) = same_period {
            copy_messages(&room.part(from), &copy.part(to)).await?;
        }
    }
    Ok(())
}

async fn copy_messages(from: &Room, to: &Room) -> Result<(), RoomError> {
    let mut before = None;
    loop {
        let page = from.export_slot(before, MAX_CARRY_PAGE).await?;
        match to.import(page.messages).await {
            // A room that is full in the old profile fills up in the new one, too.
            Err(RoomError::Paused { .. }) if from.info().state == to.info().state => return Ok(()),
            Err(error) => return Err(error),
            Ok(_) => {}
        }
        let Some(next) = page.next else { return Ok(()) };
        before = Some(next);
    }
}
