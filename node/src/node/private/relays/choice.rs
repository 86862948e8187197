//! Which relay a private room uses.
//!
//! The invariant: only the user's own act makes a node dial a relay: creating a room, accepting an invitation, or `via`. What
//! another member posts is a proposal.

use std::{cmp::Reverse, collections::BTreeSet, slice::from_ref, sync::Arc};

use distchat_crdt::{
    Key, Message, RoomName, kind,
    private::{Invitation, Lifetime},
    relay::{RelayAddress, RelayAddressError, Via},
};
use serde::{Deserialize, Serialize};

use super::{
    mail::{Failure, Mailbox},
    trial::{REPLACED, Trial},
};
use crate::{
    model::{
        error::RoomError,
        private::{
            PrivateError,
            relay::{MAX_RELAYS, RelayProposal},
        },
        secret::Secret,
    },
    net::relay::peer_id,
    node::{Node, private::directory::Entries},
    room::{Room, Slot},
    util::time::now_ms,
};

/// For how long a former relay that does not answer is tried.
const FORMER_MS: u64 = 24 * 60 * 60 * 1000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(in crate::node::private) struct Choice {
    pub(in crate::node::private) relay: Option<RelayAddress>,
    /// The last proposal that the user has answered, or overruled.
    pub(in crate::node::private) answered: Option<Key>,
    /// The relays that the user has left, and when, until they have the proposal. Members who are away look there.
    former: Vec<(RelayAddress, u64)>,
}

impl Choice {
    pub(in crate::node::private) fn of(relay: Option<RelayAddress>) -> Self {
        Self { relay, ..Self::default() }
    }

    fn set(&mut self, relay: Option<RelayAddress>, answered: Option<Key>, former: Option<RelayAddress>) {
        (self.relay, self.answered) = (relay, answered);
        self.former.extend(former.map(|former| (former, now_ms())));
        let current = self.relay.as_ref().map(RelayAddress::key);
        self.former.retain(|(former, left_ms)| Some(former.key()) != current && now_ms() < left_ms + FORMER_MS);
        self.former.truncate(MAX_RELAYS);
    }
}

/// The messages that name relays, the newest first, each with the full name of its room.
pub(in crate::node::private) struct Vias(Vec<(RoomName, Message, Via)>);

impl Vias {
    /// Those about a private room that were posted in `place`.
    pub(in crate::node::private) fn about<'a>(
        &'a self,
        room: &RoomName,
        place: &'a RoomName,
    ) -> impl Iterator<Item = (&'a Message, &'a Option<RelayAddress>)> + use<'a> {
        let mark = Invitation::mark(room);
        let about = self.0.iter().filter(move |(posted, _, via)| posted == place && via.room == mark);
        about.map(|(_, message, via)| (message, &via.relay))
    }

    fn newest<'a>(&'a self, room: &'a RoomName) -> Option<(&'a Message, &'a Option<RelayAddress>)> {
        self.about(room, room).next()
    }
}

impl Node {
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
        self.check_relay(None, Some(&relay))?;
        let room = match lifetime {
            Some(lifetime) => Box::pin(self.create_forgetting(label, lifetime)).await?,
            None => Box::pin(self.create_private(label)).await?,
        };
        Box::pin(self.propose(&room, Some(relay))).await.map(|()| room)
    }

    /// Gives a private room a relay, another one, or none. Its members get a [proposal](Node::relay_proposals).
    ///
    /// # Errors
    /// If the room is not private or cannot be written, the open rooms use too many relays, or the relay refuses. If somebody
    /// has moved on from the room, it gets the relay, but nothing is proposed.
    pub async fn set_relay(&self, room: &RoomName, relay: Option<RelayAddress>) -> Result<(), PrivateError> {
        self.private_name(room)?;
        self.check_relay(Some(room), relay.as_ref())?;
        let open = self.join(room).await?;
        let _trial = match &relay {
            Some(relay) => Some(Box::pin(Trial::run(self, &open, relay)).await?),
            None => None,
        };
        self.propose(&open, relay).await
    }

    async fn propose(&self, open: &Room, relay: Option<RelayAddress>) -> Result<(), PrivateError> {
        let (room, name, old) = (open.name(), open.full_name(), self.relay_of(open.name()));
        let vias = self.vias().await?;
        let newest = vias.newest(name);
        let mut answered = newest.map(|(message, _)| message.key());
        let is_news = relay != newest.map_or(old.clone().filter(|_| relay.is_none()), |(_, named)| named.clone());
        let would_leak = is_news && relay.is_some() && self.moves().await?.iter().any(|moved| moved.room == *room);
        // A room that takes no posts can still give up its relay.
        let is_proposed = is_news && !would_leak && open.check_writable().is_ok();
        if is_proposed {
            let posted = open.post_body(kind::VIA, Via::new(name, relay.clone()).body(), None).await?;
            answered = answered.max(Some(posted.key()));
        }
        self.choose(name, |choice| choice.set(relay, answered, old.filter(|_| is_proposed))).await?;
        if would_leak { Err(PrivateError::MovedOn(room.clone())) } else { Ok(()) }
    }

    /// Saves a choice, and forgets what was deposited at the relay that it leaves.
    async fn choose(&self, name: &RoomName, change: impl FnOnce(&mut Choice)) -> Result<(), RoomError> {
        let key = |slot: &Slot| self.relay_of(&slot.name).map(|relay| relay.key());
        let before: Vec<_> = self.relayed().into_iter().map(|(slot, _)| (key(&slot), slot)).collect();
        self.0.private.directory.change(|entries| entries.choose(name, change)).await?;
        for (old, slot) in before {
            // A relay that answers replaces the mailbox by itself.
            let answers = self.relay_of(&slot.name).is_some_and(|new| self.link_status(&new).welcome.is_some());
            if key(&slot) != old && !answers {
                slot.store.end_mailbox(slot.number).await?;
            }
        }
        self.0.shared.relay_work.notify_one();
        Ok(())
    }

    /// The newest proposal in each private room, unless it names the relay that the room has here.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn relay_proposals(&self) -> Result<Vec<RelayProposal>, RoomError> {
        let (vias, entries, mut all) = (self.vias().await?, self.0.private.directory.read(), Vec::new());
        for (room, entry) in entries.current().filter(|(_, entry)| entry.joined) {
            let (newest, current) = (vias.newest(entry.full_name.expose()), &entry.via.relay);
            let Some((message, relay)) = newest.filter(|(_, relay)| *relay != current) else { continue };
            let without_token = |relay: &Option<RelayAddress>| relay.as_ref().map(|it| (it.place(), it.key()));
            all.push(RelayProposal {
                room: room.clone(),
                key: message.key(),
                by: self.person(message.author()).await?,
                relay: relay.as_ref().map(RelayAddress::place),
                current: current.as_ref().map(RelayAddress::place),
                is_new_token: without_token(relay) == without_token(current),
                is_declined: entry.via.answered == Some(message.key()),
            });
        }
        Ok(all)
    }

    /// Follows or declines a [`RelayProposal`]. Nobody is told.
    ///
    /// # Errors
    /// If it is not the room's newest one, its token was replaced, the open rooms use too many relays, or the answer cannot be
    /// saved.
    pub async fn answer_relay(&self, room: &RoomName, proposal: Key, yes: bool) -> Result<(), PrivateError> {
        let (name, vias) = (self.private_name(room)?, self.vias().await?);
        let newest = vias.newest(&name).filter(|(message, _)| message.key() == proposal);
        let (_, proposed) = newest.ok_or_else(|| PrivateError::NoProposal(room.clone()))?;
        let relay = if yes { proposed.clone() } else { self.relay_of(room) };
        self.check_relay(Some(room), relay.as_ref().filter(|_| yes))?;
        if let Some(relay) = &relay
            && self.relay_of(room).is_some_and(|present| present.key() == relay.key())
            && self.is_outdated(room, relay).await
        {
            return Err(PrivateError::RelayRefuses(REPLACED.to_owned()));
        }
        Ok(self.choose(&name, |choice| choice.set(relay, Some(proposal), None)).await?)
    }

    /// Returns what [`Node::accept`] takes: a private room's full name, and behind an `@` the address of its relay, if it has one.
    ///
    /// # Errors
    /// If the room is not private.
    pub async fn invitation(&self, room: &RoomName) -> Result<Secret<String>, PrivateError> {
        let room = self.resolve(room, &[]).await?;
        let relay = self.relay_of(&room).map(|relay| format!("@{}", relay.expose())).unwrap_or_default();
        Ok([self.private_name(&room)?.as_str(), &relay].concat().into())
    }

    /// Gives a room the relay of its invitation, unless that is outdated, or the members are known to have changed from it to the
    /// present one.
    pub(in crate::node::private) async fn accept_relay(
        &self,
        room: &Room,
        relay: RelayAddress,
    ) -> Result<(), RoomError> {
        let (name, current) = (room.full_name(), self.relay_of(room.name()));
        let is_outdated = self.is_outdated(room.name(), &relay).await;
        let (relay, vias) = (Some(relay), self.vias().await?);
        let newest = vias.newest(name);
        if is_outdated {
            // The room may propose the same address, as if its token were the new one.
            let Some((proposal, _)) = newest.filter(|(_, named)| **named == relay) else { return Ok(()) };
            return self.choose(name, |choice| choice.answered = Some(proposal.key())).await;
        }
        let is_known = vias.about(name, name).any(|(_, named)| *named == relay);
        if relay == current || (is_known && newest.is_some_and(|(_, named)| *named == current)) {
            return Ok(());
        }
        let overruled = newest.map(|(message, _)| message.key()).filter(|_| !is_known);
        self.choose(name, |choice| choice.set(relay, overruled, None)).await
    }

    /// Whether an address leads to the room's relay with another token or key, while the relay takes the present ones.
    async fn is_outdated(&self, room: &RoomName, other: &RelayAddress) -> bool {
        let is_rival = |it: &RelayAddress| match it.key() == other.key() {
            true => it.token() != other.token(),
            false => it.place() == other.place(),
        };
        let Some(current) = self.relay_of(room).filter(is_rival) else { return false };
        Box::pin(self.exchange_mail_of(from_ref(room))).await;
        self.link_status(&current).welcome.is_some_and(|(token, _)| token == current.token())
    }

    pub(in crate::node::private) fn relay_of(&self, alias: &RoomName) -> Option<RelayAddress> {
        self.0.private.directory.read().rooms.get(alias)?.via.relay.clone()
    }

    /// Checks a relay for a new room, or in place of that of `room`.
    pub(in crate::node::private) fn check_relay(
        &self,
        room: Option<&RoomName>,
        relay: Option<&RelayAddress>,
    ) -> Result<(), PrivateError> {
        let Some(relay) = relay else { return Ok(()) };
        peer_id(relay).ok_or(RelayAddressError::default())?;
        let others = self.relayed().into_iter().filter(|(slot, _)| Some(&slot.name) != room);
        let keys: BTreeSet<_> = others.map(|(_, other)| other.key()).chain([relay.key()]).collect();
        if keys.len() > MAX_RELAYS { Err(PrivateError::TooManyRelays) } else { Ok(()) }
    }

    /// Leaves out those of retired keys, which a thief may have posted.
    pub(in crate::node::private) async fn vias(&self) -> Result<Vias, RoomError> {
        let mut all = self.0.shared.store.vias().await?;
        all.sort_by_key(|(_, message)| Reverse(message.key()));
        // What such a message has replaced does not come back.
        let mut ended = BTreeSet::new();
        all.retain(|(room, message)| {
            ended.extend(self.0.shared.retirements.has(&message.author()).then(|| room.clone()));
            !ended.contains(room)
        });
        Ok(Vias(
            all.into_iter()
                .filter_map(|(room, message)| Via::read(message.body()).map(|via| (room, message, via)))
                .collect(),
        ))
    }

    /// The former relays of the open rooms.
    pub(super) fn former_relays(&self) -> Vec<(Arc<Slot>, RelayAddress)> {
        let entries = self.0.private.directory.read();
        let all = entries.current().flat_map(|(alias, entry)| entry.via.former.iter().map(move |it| (alias, it)));
        let recent = all.filter(|(_, (_, left_ms))| now_ms() < left_ms + FORMER_MS);
        recent.filter_map(|(alias, (relay, _))| Some((self.0.rooms().get(alias)?.clone(), relay.clone()))).collect()
    }

    /// Leaves the newest proposal at each former relay that is connected, and forgets that relay.
    pub(super) async fn tell_former_relays(&self) {
        for (slot, relay) in self.former_relays() {
            let Some(mailbox) = Mailbox::new(self, slot, &relay, &self.link_status(&relay)) else { continue };
            let telling = async {
                if let Some((message, _)) = self.vias().await?.newest(mailbox.slot.access.full_name.expose()) {
                    mailbox.deposit(message.bytes(), message.key()).await?;
                }
                let directory = &self.0.private.directory;
                directory
                    .edit(&mailbox.slot.name, |entry| entry.via.former.retain(|(former, _)| *former != relay))
                    .await?;
                Ok::<_, Failure>(())
            };
            if let Err(error) = telling.await {
                tracing::debug!(relay = mailbox.place, %error, "a former relay is told in a later round");
            }
        }
    }
}

impl Entries {
    /// Changes the choice of the room with this full name. Earlier rooms with the same relay follow: they are still open, and
    /// would keep the node at a relay that the user has left.
    fn choose(&mut self, name: &RoomName, change: impl FnOnce(&mut Choice)) {
        let earlier: Vec<RoomName> = self.earlier(name).into_iter().map(|earlier| earlier.name).collect();
        let Some(entry) = self.rooms.values_mut().find(|entry| entry.full_name.expose() == name) else { return };
        let old = entry.via.relay.clone();
        change(&mut entry.via);
        let new = entry.via.relay.clone();
        for (_, entry) in self.rooms.iter_mut().filter(|(alias, it)| earlier.contains(alias) && it.via.relay == old) {
            entry.via.relay.clone_from(&new);
        }
    }
}
