//! One profile, and what its node does for the account.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
};

use distchat_crdt::{AuthorId, Key, MessageId, Timestamp, Topic, kind, private};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::{Stop, oracle};
use crate::{
    account::{
        Account, AccountInput, Context, Keys, contacts::ContactInput, intents::IntentKind, names::SecretName,
        observed::Observed, plan::AccessPlan, rooms::Rooms, sharing,
    },
    model::{
        devices::{decision::Decision, ledger::Ledger},
        private::Standing,
    },
};

pub(super) struct SimMessage {
    pub(super) room: SecretName,
    pub(super) key: Key,
    pub(super) author: AuthorId,
    pub(super) body: SimBody,
}

pub(super) enum SimBody {
    Plain(u32, Vec<u8>),
    Decision(Decision),
    Envelope(AuthorId, Rc<SimMessage>),
}

/// Stands in for the key agreement.
pub(super) struct KeysOf(pub(super) AuthorId);

impl Keys for KeysOf {
    fn conversation_with(&self, other: AuthorId) -> Option<SecretName> {
        let pair = [self.0.min(other), self.0.max(other)];
        let label = private::CONVERSATION.parse().ok()?;
        // The first bytes of the two keys alternate. They tell all simulated people apart.
        let secret = std::array::from_fn(|index| pair[index % 2].0[index / 2]);
        private::name(&label, &secret).map(Into::into)
    }

    fn notes(&self) -> Option<SecretName> {
        self.conversation_with(self.0)
    }
}

/// All that survives a crash, and that a backup holds.
#[derive(Clone)]
pub(super) struct Disk {
    pub(super) account: Account,
    history: BTreeMap<Topic, BTreeMap<Key, Rc<SimMessage>>>,
    pub(super) observed: Arc<Observed>,
    /// The tokens of the intents that have posted, so that none posts twice.
    tokens: BTreeSet<(Topic, [u8; 16])>,
    /// The direct messages that wait for a carrier.
    unsealed: Vec<(AuthorId, Rc<SimMessage>)>,
    /// The messages that wait for the relay.
    pub(super) outbox: Vec<Rc<SimMessage>>,
}

impl Disk {
    pub(super) fn new(account: Account) -> Self {
        Self {
            account,
            history: BTreeMap::new(),
            observed: Arc::default(),
            tokens: BTreeSet::new(),
            unsealed: Vec::new(),
            outbox: Vec::new(),
        }
    }

    pub(super) fn messages(&self, room: Topic) -> impl Iterator<Item = &Rc<SimMessage>> {
        self.history.get(&room).into_iter().flat_map(BTreeMap::values)
    }

    fn store(&mut self, message: &Rc<SimMessage>) {
        let SimMessage { ref room, key, author, ref body } = **message;
        self.history.entry(room.topic).or_default().insert(key, message.clone());
        if let SimBody::Plain(kind, body) = body {
            let observed = Arc::make_mut(&mut self.observed);
            observed.add(room.topic, key, author, *kind, body);
            if *kind == kind::NICK {
                observed.people.add(room, [(author, &body[..])]);
                let named = observed.named.entry((room.topic, author)).or_insert(key.time);
                *named = key.time.max(*named);
            }
        }
    }
}

pub(super) struct SimDevice {
    pub(super) disk: Disk,
    pub(super) plan: AccessPlan,
    pub(super) now_ms: u64,
    /// How many more writes succeed before a crash.
    pub(super) writes_until_crash: Option<u32>,
    pub(super) writes: u64,
    /// The number of writes at the last upkeep, which is skipped until that changes.
    writes_at_upkeep: Option<u64>,
    /// The rooms and the number of decisions after the last round, which is skipped until either changes.
    agreed: Option<(Rooms, usize)>,
    notes: SecretName,
    rng: StdRng,
}

impl SimDevice {
    pub(super) fn new(disk: Disk, now_ms: u64, seed: u64) -> Self {
        let notes = KeysOf(disk.account.me).notes().unwrap();
        let rng = StdRng::seed_from_u64(seed);
        Self {
            disk,
            plan: AccessPlan::default(),
            now_ms,
            writes_until_crash: None,
            writes: 0,
            writes_at_upkeep: None,
            agreed: None,
            notes,
            rng,
        }
    }

    pub(super) fn me(&self) -> AuthorId {
        self.disk.account.me
    }

    pub(super) fn name(&self) -> &str {
        &self.disk.account.devices.name
    }

    /// Reads the account as it was saved, and resumes its work.
    pub(super) fn restart(&mut self) -> Result<(), Stop> {
        // A device's name is not saved.
        let name = self.name().to_owned();
        let mut bytes = Vec::new();
        ciborium::into_writer(&self.disk.account, &mut bytes).unwrap();
        self.disk.account = ciborium::from_reader(&bytes[..]).unwrap();
        self.disk.account.devices.name = name;
        self.writes_until_crash = None;
        self.writes_at_upkeep = None;
        self.upkeep()
    }

    /// Counts a write to the disk, or crashes before it.
    fn count_write(&mut self) -> Result<(), Stop> {
        if let Some(left) = &mut self.writes_until_crash {
            *left = left.checked_sub(1).ok_or(Stop::Crash)?;
        }
        self.writes += 1;
        Ok(())
    }

    /// Returns the room that the input has added or entered. A refusal is a violation, unless the caller expects it.
    pub(super) fn commit(&mut self, input: AccountInput) -> Result<Option<Topic>, Stop> {
        let keys = KeysOf(self.me());
        let context =
            Context { now_ms: self.now_ms, entropy: &mut || self.rng.random(), keys: Some(&keys), signer: None };
        let change = self.disk.account.handle(input, context).map_err(|error| Stop::Violation(error.to_string()))?;
        if change.account != self.disk.account {
            self.count_write()?;
            self.disk.account = change.account;
        }
        Ok(change.room)
    }

    fn post(&mut self, room: &SecretName, body: SimBody) -> Rc<SimMessage> {
        self.now_ms += 1;
        let key = Key { time: Timestamp::from_millis(self.now_ms), id: MessageId(self.rng.random()) };
        let message = Rc::new(SimMessage { room: room.clone(), key, author: self.me(), body });
        self.disk.store(&message);
        message
    }

    fn post_once(&mut self, room: &SecretName, kind: u32, body: Vec<u8>, token: [u8; 16]) -> Result<(), Stop> {
        self.count_write()?;
        if self.disk.tokens.insert((room.topic, token)) {
            let message = self.post(room, SimBody::Plain(kind, body));
            match self.disk.account.rooms.get(room.topic).and_then(|entry| entry.partner.as_ref()) {
                Some(partner) => {
                    oracle::check_direct_message(self, partner.author, &message)?;
                    self.disk.unsealed.push((partner.author, message));
                }
                None => self.disk.outbox.push(message),
            }
        }
        Ok(())
    }

    /// Opens the conversation with somebody who writes to the user. Returns false if they are blocked.
    pub(super) fn admit_conversation(&mut self, from: AuthorId) -> Result<bool, Stop> {
        match self.disk.account.rooms.conversation_with(from) {
            Some(entry) if entry.standing() == Some(Standing::Blocked) => return Ok(false),
            Some(entry) if entry.is_joined() => {}
            _ => {
                self.commit(AccountInput::Contact(ContactInput::Request(from, self.disk.observed.people.clone())))?;
            }
        }
        Ok(true)
    }

    pub(super) fn receive(&mut self, message: &Rc<SimMessage>) -> Result<(), Stop> {
        if self.disk.history.get(&message.room.topic).is_some_and(|room| room.contains_key(&message.key)) {
            return Ok(());
        }
        if let SimBody::Envelope(to, content) = &message.body
            && *to == self.me()
        {
            let is_open = self.admit_conversation(message.author)?;
            if is_open {
                self.receive(content)?;
            }
        }
        self.count_write()?;
        self.disk.store(message);
        Ok(())
    }

    pub(super) fn upkeep(&mut self) -> Result<(), Stop> {
        if self.writes_at_upkeep == Some(self.writes) {
            return Ok(());
        }
        self.carry_out_intents()?;
        self.commit(AccountInput::Review(self.disk.observed.clone()))?;
        self.share_decisions()?;
        self.plan = AccessPlan::of(&self.disk.account, &self.disk.observed, self.now_ms);
        self.seal();
        self.writes_at_upkeep = Some(self.writes);
        Ok(())
    }

    fn carry_out_intents(&mut self) -> Result<(), Stop> {
        for intent in self.disk.account.intents.clone() {
            if let IntentKind::Introduce(room) = &intent.task {
                self.post_once(room, kind::NICK, vec![self.me().0[0]], intent.token.0)?;
            }
            for post in intent.posts(&self.disk.account, &self.disk.observed) {
                self.post_once(&post.room, post.kind, post.body, post.token.0)?;
            }
            self.commit(AccountInput::Finished(vec![intent.token]))?;
        }
        Ok(())
    }

    /// Puts each waiting direct message into an envelope, in every room that can carry it through the relay.
    fn seal(&mut self) {
        for (to, message) in std::mem::take(&mut self.disk.unsealed) {
            let carriers = self.plan.carriers(&self.disk.account, &self.disk.observed.people, to).relayed;
            if carriers.is_empty() {
                self.disk.unsealed.push((to, message.clone()));
            }
            for carrier in carriers {
                let envelope = self.post(&carrier.into(), SimBody::Envelope(to, message.clone()));
                self.disk.outbox.push(envelope);
            }
        }
    }

    pub(super) fn ledger(&self) -> Arc<Ledger> {
        let mut ledger = Ledger::default();
        for message in self.disk.messages(self.notes.topic) {
            if let SimBody::Decision(decision) = &message.body {
                ledger.add(message.key, decision.clone());
            }
        }
        ledger.into()
    }

    fn decisions(&self) -> usize {
        self.disk.history.get(&self.notes.topic).map_or(0, BTreeMap::len)
    }

    /// One round with the user's other devices: posts this one's decisions, and follows theirs.
    fn share_decisions(&mut self) -> Result<(), Stop> {
        let account = &self.disk.account;
        let is_idle = self
            .agreed
            .as_ref()
            .is_some_and(|(rooms, decisions)| *decisions == self.decisions() && *rooms == account.rooms);
        if is_idle || !account.devices.has_others() || account.awaits_original() {
            return Ok(());
        }
        let mut ledger = self.ledger();
        let (posted, news) = sharing::news(&self.disk.account, &ledger);
        if !news.is_empty() {
            self.count_write()?;
        }
        for decision in news {
            let key = self.post(&self.notes.clone(), SimBody::Decision(decision.clone())).key;
            Arc::make_mut(&mut ledger).add(key, decision);
        }
        self.commit(AccountInput::Agree(posted, ledger))?;
        self.agreed = Some((self.disk.account.rooms.clone(), self.decisions()));
        Ok(())
    }
}
