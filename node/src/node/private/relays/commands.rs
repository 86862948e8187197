//! What users do with the relays of private rooms.

use distchat_crdt::{Key, RoomName, private::Lifetime, relay::RelayAddress};

use super::trial::{REPLACED, Trial};
use crate::{
    account::{
        AccountInput,
        relays::{self, RelayInput},
    },
    model::{
        error::RoomError,
        private::{
            PrivateError,
            gap::Gap,
            relay::{FarPeer, RelayProposal, RoomRelay},
        },
        secret::Secret,
    },
    node::Node,
    room::Room,
};

impl Node {
    /// The relays of the open private rooms.
    pub async fn relays(&self) -> Vec<RoomRelay> {
        self.inner.private.relays.statuses().await
    }

    /// The times of which rooms may lack messages, because this node was away for longer than their relay keeps mail.
    /// [`crate::Update::Gaps`] reports changes.
    pub fn gaps(&self) -> Vec<Gap> {
        self.inner.private.relays.gaps.list()
    }

    /// Ends those of a room's [gaps](Node::gaps) that a sync has just filled. For a conversation, also opens the direct
    /// messages that the sync has brought. That takes 10 s at most. A running node does the same by itself. Cancel safe.
    pub async fn settle_gaps(&self, room: &RoomName) {
        self.inner.private.relays.settle_gaps(room.clone()).await;
    }

    /// Those of the [peers](Node::peers) that were met through a relay.
    pub fn far_peers(&self) -> Vec<FarPeer> {
        self.inner.shared.network.links().map(|links| links.far_peers()).unwrap_or_default()
    }

    /// Waits until the relays have what was posted here, and this node has what they keep for it, or until they have failed.
    /// That takes 10 s at most, after up to 20 s for slow name servers. It is for a program that is about to exit: a running
    /// node does the same by itself. Cancel safe.
    pub async fn exchange_mail(&self) -> Vec<RoomRelay> {
        self.inner.private.relays.exchange_all().await
    }

    /// Like [`Node::exchange_mail`], but waits only for the present relays of these rooms to connect.
    pub async fn exchange_mail_of(&self, rooms: &[RoomName]) -> Vec<RoomRelay> {
        self.inner.private.relays.exchange_of(rooms).await
    }

    /// Like [`Node::create_private`] and [`Node::create_forgetting`], for a room whose invitation names a [relay](crate::relay).
    ///
    /// # Errors
    /// As for those, and if the open rooms use too many relays. It is no error if the relay does not answer: see [`Node::relays`].
    pub async fn create_via(
        &self,
        label: &RoomName,
        lifetime: Option<Lifetime>,
        relay: RelayAddress,
    ) -> Result<Room, PrivateError> {
        self.inner.private.relays.check(None, Some(&relay))?;
        self.create(label, lifetime, Some(relay)).await
    }

    /// Gives a private room a relay, another one, or none. Its members get a [proposal](Node::relay_proposals).
    /// If only the host changes, the other rooms at that host follow, and their members get one, too.
    ///
    /// # Errors
    /// If the room is not private or cannot be written, the open rooms use too many relays, or the relay refuses.
    ///
    /// [`PrivateError::MovedOn`] means that the room has got the relay on this device, but nothing was proposed:
    /// somebody has moved on from the room, and those whom they removed would read the address.
    pub async fn set_relay(&self, room: &RoomName, relay: Option<RelayAddress>) -> Result<(), PrivateError> {
        let relays = &self.inner.private.relays;
        self.await_devices().await;
        // This only checks that the room is private.
        self.inner.account.read().private_room(room)?;
        relays.check(Some(room), relay.as_ref())?;
        let open_room = self.join(room).await?;
        // The room uses the address on trial until it is saved. Its mail may show that somebody was removed.
        let trial = match &relay {
            Some(relay) => Some(Box::pin(Trial::run(relays, &open_room, relay)).await?),
            None => None,
        };
        let observed = self.inner.observer.relevant().await?;
        let account = self.inner.account.read();
        let entry = account.private_room(room)?;
        let would_leak = relays::would_leak(&account, entry, &relay, &observed);
        let input = AccountInput::Relay(entry.topic(), RelayInput::Set(relay, observed));
        self.inner.driver.upkeep.carry_out(input).await?;
        drop(trial);
        relays.await_former_host().await;
        if would_leak { Err(PrivateError::MovedOn(room.clone())) } else { Ok(()) }
    }

    /// The newest proposal in each private room, unless it names the relay that the room has here.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn relay_proposals(&self) -> Result<Vec<RelayProposal>, RoomError> {
        let observed = self.inner.observer.relevant().await?;
        Ok(relays::proposals(&self.inner.account.read(), &observed))
    }

    /// Follows or declines a [`RelayProposal`]. Nobody is told.
    ///
    /// # Errors
    /// If it is not the room's newest one, its token was replaced, the open rooms use too many relays, or the answer cannot be
    /// saved.
    pub async fn answer_relay(&self, room: &RoomName, proposal: Key, yes: bool) -> Result<(), PrivateError> {
        let relays = &self.inner.private.relays;
        let observed = self.inner.observer.relevant().await?;
        let account = self.inner.account.read();
        let entry = account.private_room(room)?;
        let proposed = relays::proposed(entry, proposal, &observed)?;
        let followed = if yes { proposed } else { None };
        let offer = relays.try_offer(Some(room), followed).await?;
        // The proposal has another token for the present relay, which still takes the present token.
        if let Some(offer) = offer
            && let Some(present) = &entry.via.relay
            && offer.is_outdated
            && offer.relay.key() == present.key()
        {
            return Err(PrivateError::RelayRefuses(REPLACED.to_owned()));
        }
        let input = AccountInput::Relay(entry.topic(), RelayInput::Answer { proposal, yes, observed });
        self.inner.driver.upkeep.carry_out(input).await?;
        relays.await_former_host().await;
        Ok(())
    }

    /// Returns what [`Node::accept`] takes: a private room's full name, and after an `@` the address of its relay, if it has one.
    ///
    /// # Errors
    /// If the room is not private.
    pub async fn invitation(&self, room: &RoomName) -> Result<Secret<String>, PrivateError> {
        self.await_devices().await;
        let room = self.resolve(room, &[]).await?;
        let account = self.inner.account.read();
        let entry = account.private_room(&room)?;
        let full_name = entry.name.expose().as_str();
        let invitation = match &entry.via.relay {
            Some(relay) => format!("{full_name}@{}", relay.expose()),
            None => full_name.to_owned(),
        };
        Ok(invitation.into())
    }
}
