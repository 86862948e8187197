//! The outbox of conversations: noting what was delivered, and sealing what cannot be.
//!
//! This outbox is a table of the store, which lists the user's direct messages until the addressee confirms them. A
//! message there is first *waiting*, then *sealed* in an envelope, and *carried* once a peer or a relay has the
//! envelope. A *carrier* is a room in which an envelope is posted.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use distchat_crdt::{
    AuthorId, Key, Message, RoomId, RoomName, kind,
    private::ENVELOPE_CONTENT,
    sync::{MAX_LOOKED_UP, MAX_PAGE},
};
use tokio::{
    sync::{Mutex, MutexGuard, Notify, watch},
    time::Instant,
};

use crate::{
    account::{
        contacts::ContactInput,
        plan::{AccessPlan, Carriers},
        rooms::RoomEntry,
    },
    model::{
        error::RoomError,
        event::RoomState,
        private::{Contact, PrivateError, Standing},
        update::{EventHub, Update},
    },
    net::Pins,
    node::{
        account::{AccountDriver, Contacts, Resolver},
        account_file::AccountFile,
        observer::Observer,
        registry::OpenRooms,
        wiring::Wiring,
    },
    room::{Retirements, Room},
    store::{MessageLocation, RoomNo, Stage, Store},
    util::sorted_map::SortedMap,
};

/// For how long the other author must be out of reach before messages are sealed. While they are connected, however
/// slowly, an envelope would be no faster.
const OVERDUE_AFTER: Duration = Duration::from_secs(2);

/// Since when messages have been waiting for each author who is out of reach.
#[derive(Default)]
pub(in crate::node::private) struct Unreachable {
    since: BTreeMap<AuthorId, Instant>,
}

/// Which undelivered messages are sealed.
pub(in crate::node::private) enum Urgency<'a> {
    /// Those whose recipient has been out of reach for [`OVERDUE_AFTER`].
    Overdue(&'a mut Unreachable),
    /// All, into a common room that is open.
    Now,
    /// All, and a common room is opened for that if none is.
    OpeningRooms,
}

pub(super) struct Outbox {
    /// Held while the outbox is worked on, so that no message is sealed twice.
    turn: Mutex<()>,
    sends_envelopes: bool,
    account: Arc<AccountFile>,
    plan: watch::Receiver<Arc<AccessPlan>>,
    contacts: Arc<Contacts>,
    resolver: Arc<Resolver>,
    observer: Arc<Observer>,
    rooms: OpenRooms,
    store: Store,
    pins: Arc<Pins>,
    retirements: Arc<Retirements>,
    events: Arc<EventHub>,
    courier_work: Arc<Notify>,
}

/// A conversation with messages in the outbox.
struct Undelivered {
    number: RoomNo,
    /// Used instead of the alias, which may come to mean another conversation meanwhile.
    full_name: RoomName,
    contact: Contact,
}

impl Undelivered {
    fn locations(&self, keys: &[Key]) -> Vec<MessageLocation> {
        keys.iter().map(|key| (self.number, *key)).collect()
    }
}

/// The messages for one envelope.
struct EnvelopeBatch {
    keys: Vec<Key>,
    bytes: Vec<u8>,
}

/// The messages that one room carries, and the envelope of each.
#[derive(Default)]
struct Sealed {
    keys: Vec<Key>,
    envelopes: Vec<Key>,
}

impl Outbox {
    pub(super) fn new(wiring: &Wiring, driver: &AccountDriver, sends_envelopes: bool) -> Self {
        Self {
            turn: Mutex::default(),
            sends_envelopes,
            account: wiring.account.clone(),
            plan: wiring.shared.plan.subscribe(),
            contacts: driver.contacts.clone(),
            resolver: driver.resolver.clone(),
            observer: wiring.observer.clone(),
            rooms: wiring.rooms.clone(),
            store: wiring.shared.store.clone(),
            pins: wiring.shared.pins.clone(),
            retirements: wiring.shared.retirements.clone(),
            events: wiring.shared.events.clone(),
            courier_work: wiring.shared.mail.clone(),
        }
    }

    pub(super) async fn lock(&self) -> MutexGuard<'_, ()> {
        self.turn.lock().await
    }

    /// Works through the outbox. Returns whether it had anything, and so needs another round.
    pub(super) async fn send(&self, mut urgency: Urgency<'_>) -> Result<bool, PrivateError> {
        if !self.account.has_conversations() {
            return Ok(false);
        }
        let _turn = self.lock().await;
        // This comes first, because the other messages of an erased envelope need a new one.
        let erased = self.erase_envelopes().await;
        let rooms = self.store.outbox_rooms().await.map_err(RoomError::from)?;
        let mut result = erased.map(|()| !rooms.is_empty()).map_err(PrivateError::from);
        for (number, full_name) in rooms {
            let contact = self.account.read().rooms.find(&full_name).and_then(RoomEntry::contact);
            let Some(contact) = contact else { continue };
            if contact.standing == Standing::Blocked || self.retirements.has(&contact.author) {
                continue;
            }
            let conversation = Undelivered { number, full_name, contact };
            // One conversation's failure does not hold up the others.
            if let Err(error) = self.work_on(&conversation, &mut urgency).await {
                result = Err(error);
            }
        }
        result
    }

    /// Erases the envelopes that hold a direct message which the user has erased.
    async fn erase_envelopes(&self) -> Result<(), RoomError> {
        for (number, full_name) in self.store.withdrawing_conversations().await? {
            let erased = self.store.withdrawals(number).await?;
            let account = self.account.read();
            let contact = account.rooms.find(&full_name).and_then(RoomEntry::contact);
            let secret = contact.and_then(|contact| self.account.key().conversation(contact.author));
            let keys_in = move |envelope: &[u8]| {
                let content = secret.as_ref().and_then(|secret| secret.open(envelope)).unwrap_or_default();
                Message::decode_all(&content).unwrap_or_default().iter().map(Message::key).collect()
            };
            let carriers = self.store.condemn_envelopes(number, erased.clone(), keys_in).await?;
            self.store.mark_withdrawn(number, &erased).await?;
            // A room that the user has left signs its erasures if they join it again.
            for name in carriers.iter().filter(|name| !account.rooms.is_left(RoomId::of(name).topic())) {
                self.resolver.open_room(name).await?.sign_erasures().await?;
            }
        }
        Ok(())
    }

    async fn work_on(&self, conversation: &Undelivered, urgency: &mut Urgency<'_>) -> Result<(), PrivateError> {
        let author = conversation.contact.author;
        let is_request = conversation.contact.standing == Standing::Request;
        // A colleague's conversation becomes a request when they are removed from the team.
        let is_withdrawn =
            is_request && !self.store.has_written_letter(conversation.number).await.map_err(RoomError::from)?;
        if is_request && !is_withdrawn {
            // The user has written in the conversation, which accepts the request.
            self.contacts.change_author(author, ContactInput::Allow).await?;
        }
        let is_connected = !self.pins.peers_of(author).is_empty();
        let room = if is_connected {
            Some(self.resolver.open_room(&conversation.full_name).await?)
        } else {
            self.rooms.get(&conversation.full_name)
        };
        let is_reachable = room.as_ref().is_some_and(|room| has_entered(room, author));
        let has_waiting = !self.keys(conversation, Stage::Waiting).await?.is_empty();
        let is_due = match urgency {
            Urgency::Overdue(unreachable) if is_reachable || !has_waiting => {
                unreachable.since.remove(&author);
                false
            }
            Urgency::Overdue(unreachable) => {
                let since = unreachable.since.entry(author).or_insert_with(Instant::now);
                since.elapsed() >= OVERDUE_AFTER
            }
            Urgency::Now | Urgency::OpeningRooms => has_waiting,
        };
        // This also precedes sealing, so that no envelope is made for what the addressee has already.
        if (is_reachable || is_due)
            && let Some(room) = room
        {
            self.note_delivered(conversation, &room).await?;
        }
        if is_due && self.sends_envelopes && !is_withdrawn {
            let may_open = matches!(urgency, Urgency::OpeningRooms);
            self.seal(conversation, may_open).await?;
        }
        Ok(self.note_carried(conversation).await?)
    }

    /// Returns the oldest messages up to a stage, as many as peers are asked about at once.
    async fn keys(&self, conversation: &Undelivered, up_to: Stage) -> Result<Vec<Key>, RoomError> {
        let letters = self.store.outbox(conversation.number, Stage::Waiting..=up_to, MAX_LOOKED_UP).await?;
        Ok(letters.into_iter().map(|letter| letter.key).collect())
    }

    async fn note_delivered(&self, conversation: &Undelivered, room: &Room) -> Result<(), RoomError> {
        loop {
            let keys = self.keys(conversation, Stage::Carried).await?;
            let receipts = room.receipts(&keys).await?;
            let mut done = Vec::new();
            for (key, receipt) in keys.into_iter().zip(receipts) {
                // A message without a receipt is not in the history any more.
                let is_done = receipt.is_none_or(|receipt| receipt.on.contains(&conversation.contact.author));
                if is_done {
                    done.push(key);
                }
            }
            if done.is_empty() {
                return Ok(());
            }
            self.store.mark_delivered(conversation.locations(&done)).await?;
        }
    }

    async fn seal(&self, conversation: &Undelivered, may_open: bool) -> Result<(), PrivateError> {
        let author = conversation.contact.author;
        let secret = self.account.key().conversation(author).ok_or(PrivateError::Key(author))?;
        let mut carriers = Vec::new();
        loop {
            let batches = self.next_batches(conversation).await?;
            if batches.is_empty() {
                return Ok(());
            }
            // The carriers are chosen once, and only if there is something to seal, because that may open a room.
            if carriers.is_empty() {
                carriers = self.carriers(author, may_open).await?;
            }
            let Some((carrier, others)) = carriers.split_first() else { return Ok(()) };
            for batch in batches {
                let too_long = RoomError::TooLong { len: batch.bytes.len(), max: ENVELOPE_CONTENT };
                let body = secret.seal(rand::random(), &batch.bytes).ok_or(too_long)?;
                let envelope = carrier.post_body(kind::ENVELOPE, body.clone(), None).await?;
                let mut copied = Ok(());
                for other in others {
                    let posted = other.post_body(kind::ENVELOPE, body.clone(), None).await;
                    copied = copied.and(posted.map(drop));
                }
                // Only the first carrier's envelope is tracked. It is noted even if a copy has failed, or it would be
                // posted again.
                let place = (carrier.slot().number, envelope.key());
                self.store.mark_sealed(conversation.locations(&batch.keys), place).await.map_err(RoomError::from)?;
                copied?;
            }
        }
    }

    /// Reads a page of the messages that wait, and divides it among envelopes.
    async fn next_batches(&self, conversation: &Undelivered) -> Result<Vec<EnvelopeBatch>, RoomError> {
        let mut keys = self.keys(conversation, Stage::Waiting).await?;
        // The store takes keys, and returns messages, in descending order.
        keys.reverse();
        let messages = self.store.read(conversation.number, keys, MAX_PAGE).await?;
        let mut batches: Vec<EnvelopeBatch> = Vec::new();
        for (key, bytes) in messages.into_iter().rev() {
            match batches.last_mut() {
                Some(batch) if batch.bytes.len() + bytes.len() <= ENVELOPE_CONTENT => {
                    batch.keys.push(key);
                    batch.bytes.extend(bytes);
                }
                _ => batches.push(EnvelopeBatch { keys: vec![key], bytes }),
            }
        }
        Ok(batches)
    }

    /// Returns the rooms that get an envelope. The first is the one that is expected to carry it soon.
    ///
    /// The rooms with a relay all get it. But a relay may be down, or unused by the addressee. So the busiest other
    /// room gets it, too, if it has more peers than the first of them.
    async fn carriers(&self, to: AuthorId, may_open: bool) -> Result<Vec<Room>, RoomError> {
        let people = self.observer.people(Some(to)).await?;
        let account = self.account.read();
        let plan = self.plan.borrow().clone();
        let Carriers { relayed, others } = plan.carriers(&account, &people, to);
        let mut carriers = self.usable(&relayed);
        let is_busier = |room: &Room| carriers.first().is_none_or(|first| room.info().peers > first.info().peers);
        let busiest = self.usable(&others).into_iter().filter(is_busier).max_by_key(|room| room.info().peers);
        if let Some(busiest) = busiest {
            carriers.insert(0, busiest);
        }
        if !carriers.is_empty() || !may_open {
            return Ok(carriers);
        }
        let may_be_opened =
            |name: &&RoomName| !self.rooms.is_open(name) && !account.rooms.is_left(RoomId::of(name).topic());
        let stored = relayed.iter().chain(&others).find(may_be_opened);
        if let Some(stored) = stored {
            let room = self.resolver.open_room(stored).await?;
            if takes_messages(&room) {
                carriers.push(room);
            }
        }
        Ok(carriers)
    }

    /// Returns those of the rooms that are open, and take messages.
    fn usable(&self, names: &[RoomName]) -> Vec<Room> {
        names.iter().filter_map(|name| self.rooms.get(name)).filter(takes_messages).collect()
    }

    /// Marks the messages whose envelope a relay or a peer has got, and tells front ends.
    async fn note_carried(&self, conversation: &Undelivered) -> Result<(), RoomError> {
        let mut by_carrier = SortedMap::<RoomName, Sealed>::new();
        for letter in self.store.outbox(conversation.number, Stage::Sealed..=Stage::Sealed, MAX_LOOKED_UP).await? {
            if let Some((carrier, envelope)) = letter.envelope {
                let sealed = by_carrier.entry(carrier).or_default();
                sealed.keys.push(letter.key);
                sealed.envelopes.push(envelope);
            }
        }
        for (carrier, Sealed { keys, envelopes }) in by_carrier {
            let Some(carrier) = self.rooms.get(&carrier) else { continue };
            let mut carried = self.store.are_deposited(carrier.slot().number, envelopes.clone()).await?;
            if carrier.info().peers > 0 {
                let receipts = carrier.receipts(&envelopes).await?;
                for (is_carried, receipt) in carried.iter_mut().zip(receipts) {
                    *is_carried |= receipt.is_some_and(|receipt| !receipt.on.is_empty());
                }
            }
            let keys: Vec<Key> =
                keys.into_iter().zip(carried).filter_map(|(key, is_carried)| is_carried.then_some(key)).collect();
            if !keys.is_empty() {
                self.store.mark_carried(conversation.locations(&keys)).await?;
                self.events.emit(Update::Carried { room: conversation.contact.room.clone(), keys });
                self.courier_work.notify_one();
            }
        }
        Ok(())
    }
}

fn has_entered(room: &Room, author: AuthorId) -> bool {
    room.slot().status.borrow().peers.iter().any(|peer| peer.author == author)
}

fn takes_messages(room: &Room) -> bool {
    !matches!(room.info().state, RoomState::Paused | RoomState::Failed)
}
