//! The outbox of conversations: noting what was delivered, and sealing what cannot be.

use std::{collections::BTreeMap, time::Duration};

use distchat_crdt::{
    AuthorId, Key, RoomId, RoomName, kind,
    private::ENVELOPE_CONTENT,
    sync::{MAX_LOOKED_UP, MAX_PAGE},
};
use tokio::time::Instant;

use crate::{
    account::{plan::Carriers, rooms::Entry},
    model::{
        error::RoomError,
        event::RoomState,
        private::{Contact, PrivateError, Standing},
        update::Update,
    },
    node::{Node, account::observe},
    room::Room,
    store::{Place, RoomNo, Stage},
};

/// For how long the other author must be out of reach before messages are sealed. While they are connected, however
/// slowly, an envelope would be no faster.
const OVERDUE: Duration = Duration::from_secs(2);

/// Since when messages have been waiting for each author who is out of reach.
#[derive(Default)]
pub(in crate::node::private) struct Unreachable(BTreeMap<AuthorId, Instant>);

/// Which undelivered messages are sealed.
pub(in crate::node::private) enum Urgency<'a> {
    Overdue(&'a mut Unreachable),
    /// All, into a common room that is open.
    Now,
    /// All, and a common room is opened for that if none is.
    OpeningRooms,
}

/// A conversation with messages in the outbox.
struct Outbox<'a> {
    node: &'a Node,
    number: RoomNo,
    /// The full name: the alias may come to mean another conversation meanwhile.
    name: RoomName,
    contact: Contact,
}

/// Works through the outbox. Returns whether anything is left in it.
pub(in crate::node::private) async fn send_envelopes(
    node: &Node,
    mut urgency: Urgency<'_>,
) -> Result<bool, PrivateError> {
    let private = &node.0.private;
    if !node.0.account.has_conversations {
        return Ok(false);
    }
    let _turn = private.outbox.lock().await;
    let rooms = node.0.shared.store.outbox_rooms().await.map_err(RoomError::from)?;
    let mut result = Ok(!rooms.is_empty());
    for (number, name) in rooms {
        let contact = node.0.account.read().rooms.find(&name).and_then(Entry::contact);
        let Some(contact) = contact.filter(|contact| contact.standing != Standing::Blocked) else { continue };
        if node.0.shared.retirements.has(&contact.author) {
            continue;
        }
        // One conversation's failure does not hold up the others.
        if let Err(error) = (Outbox { node, number, name, contact }).work(&mut urgency).await {
            result = Err(error);
        }
    }
    result
}

impl Outbox<'_> {
    async fn work(&self, urgency: &mut Urgency<'_>) -> Result<(), PrivateError> {
        let (node, Contact { author, standing, .. }) = (self.node, &self.contact);
        if *standing == Standing::Request {
            // The user has answered.
            node.allow(*author).await?;
        }
        let is_connected = !node.0.shared.pins.peers_of(*author).is_empty();
        let room = if is_connected { Some(node.open_room(&self.name).await?) } else { node.room(&self.name) };
        let has_entered = |room: &Room| room.slot().status.borrow().peers.iter().any(|peer| peer.author == *author);
        let is_reachable = room.as_ref().is_some_and(has_entered);
        let waits = !self.keys(Stage::Waiting).await?.is_empty();
        let is_due = match urgency {
            Urgency::Overdue(Unreachable(since)) if is_reachable || !waits => {
                since.remove(author);
                false
            }
            Urgency::Overdue(Unreachable(since)) => {
                since.entry(*author).or_insert_with(Instant::now).elapsed() >= OVERDUE
            }
            Urgency::Now | Urgency::OpeningRooms => waits,
        };
        if let Some(room) = room.filter(|_| is_reachable || is_due) {
            self.note_delivered(&room).await?;
        }
        if is_due && node.0.private.envelopes {
            self.seal(matches!(urgency, Urgency::OpeningRooms)).await?;
        }
        Ok(self.note_carried().await?)
    }

    /// Returns the oldest messages up to a stage, as many as peers are asked about at once.
    async fn keys(&self, up_to: Stage) -> Result<Vec<Key>, RoomError> {
        let letters = self.node.0.shared.store.outbox(self.number, Stage::Waiting..=up_to, MAX_LOOKED_UP).await?;
        Ok(letters.into_iter().map(|letter| letter.key).collect())
    }

    fn places(&self, keys: &[Key]) -> Vec<Place> {
        keys.iter().map(|key| (self.number, *key)).collect()
    }

    async fn note_delivered(&self, room: &Room) -> Result<(), RoomError> {
        loop {
            let keys = self.keys(Stage::Carried).await?;
            let receipts = keys.iter().zip(room.receipts(&keys).await?);
            // A message without a receipt is not in the history any more.
            let done =
                receipts.filter(|(_, receipt)| receipt.as_ref().is_none_or(|it| it.on.contains(&self.contact.author)));
            let done: Vec<Key> = done.map(|(key, _)| *key).collect();
            if done.is_empty() {
                return Ok(());
            }
            self.node.0.shared.store.mark_delivered(self.places(&done)).await?;
        }
    }

    async fn seal(&self, may_open: bool) -> Result<(), PrivateError> {
        let (store, author) = (&self.node.0.shared.store, self.contact.author);
        let conversation = self.node.0.account.key.conversation(author).ok_or(PrivateError::Key(author))?;
        let mut carriers = Vec::new();
        loop {
            let keys = self.keys(Stage::Waiting).await?.into_iter().rev().collect();
            let messages = store.read(self.number, keys, MAX_PAGE).await.map_err(RoomError::from)?;
            let mut batches: Vec<(Vec<Key>, Vec<u8>)> = Vec::new();
            for (key, bytes) in messages.into_iter().rev() {
                match batches.last_mut().filter(|(_, batch)| batch.len() + bytes.len() <= ENVELOPE_CONTENT) {
                    Some((keys, batch)) => {
                        keys.push(key);
                        batch.extend(bytes);
                    }
                    None => batches.push((vec![key], bytes)),
                }
            }
            if carriers.is_empty() && !batches.is_empty() {
                carriers = self.carriers(may_open).await?;
            }
            let Some((carrier, others)) = carriers.split_first().filter(|_| !batches.is_empty()) else { return Ok(()) };
            for (keys, batch) in batches {
                let too_long = RoomError::TooLong { len: batch.len(), max: ENVELOPE_CONTENT };
                let body = conversation.seal(rand::random(), &batch).ok_or(too_long)?;
                let post = async |room: &Room| room.post_body(kind::ENVELOPE, body.clone(), None).await;
                let envelope = (carrier.slot().number, post(carrier).await?.key());
                let mut copied = Ok(());
                for other in others {
                    copied = copied.and(post(other).await.map(drop));
                }
                store.mark_sealed(self.places(&keys), envelope).await.map_err(RoomError::from)?;
                copied?;
            }
        }
    }

    /// Returns the rooms that get an envelope: those with a relay, and another if that has more peers, because a relay may be
    /// down, or unused by the addressee. The first is the one that is expected to carry it soon.
    async fn carriers(&self, may_open: bool) -> Result<Vec<Room>, RoomError> {
        let (node, to) = (self.node, self.contact.author);
        let (people, account) = (observe::people(node, Some(to)).await?, node.0.account.read());
        let Carriers { relayed, others } = node.0.shared.plan().carriers(&account, &people, to);
        let takes_messages = |room: &Room| !matches!(room.info().state, RoomState::Paused | RoomState::Failed);
        let open =
            |names: &[RoomName]| Vec::from_iter(names.iter().filter_map(|it| node.room(it)).filter(takes_messages));
        let mut carriers = open(&relayed);
        let is_busier = |room: &Room| carriers.first().is_none_or(|first| room.info().peers > first.info().peers);
        let busiest = open(&others).into_iter().filter(is_busier).max_by_key(|room| room.info().peers);
        carriers.splice(..0, busiest);
        let is_closed =
            |name: &&RoomName| node.room(name).is_none() && !account.rooms.is_left(RoomId::of(name).topic());
        if let Some(stored) = relayed.iter().chain(&others).find(is_closed).filter(|_| may_open && carriers.is_empty())
        {
            carriers.extend(Some(node.open_carrier(stored).await?).filter(takes_messages));
        }
        Ok(carriers)
    }

    async fn note_carried(&self) -> Result<(), RoomError> {
        let shared = &self.node.0.shared;
        let mut sealed = BTreeMap::<RoomName, (Vec<Key>, Vec<Key>)>::new();
        for letter in shared.store.outbox(self.number, Stage::Sealed..=Stage::Sealed, MAX_LOOKED_UP).await? {
            if let Some((carrier, envelope)) = letter.envelope {
                let (keys, envelopes) = sealed.entry(carrier).or_default();
                keys.push(letter.key);
                envelopes.push(envelope);
            }
        }
        for (carrier, (keys, envelopes)) in sealed {
            let Some(carrier) = self.node.room(&carrier) else { continue };
            let mut carried = shared.store.are_deposited(carrier.slot().number, envelopes.clone()).await?;
            if carrier.info().peers > 0 {
                for (is_carried, receipt) in carried.iter_mut().zip(carrier.receipts(&envelopes).await?) {
                    *is_carried |= receipt.is_some_and(|receipt| !receipt.on.is_empty());
                }
            }
            let keys: Vec<Key> =
                keys.into_iter().zip(carried).filter_map(|(key, is_carried)| is_carried.then_some(key)).collect();
            if !keys.is_empty() {
                shared.store.mark_carried(self.places(&keys)).await?;
                shared.events.emit(Update::Carried { room: self.contact.room.clone(), keys });
                shared.mail.notify_one();
            }
        }
        Ok(())
    }
}
