//! A device with a history, and what its node does for the account.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
    sync::Arc,
};

use distchat_crdt::{AuthorId, DeviceId, Draft, Key, Message, RoomId, Timestamp, Topic, kind, team::EntryId};

use super::super::device::TeamDevice;
use crate::{
    account::{
        Account, AccountInput,
        contacts::ContactInput,
        devices::{DeviceInput, Devices},
        names::SecretName,
        observed::Observed,
        rooms::RoomEntry,
        sharing,
        simulator::Stop,
        teams::{TeamInput, commands::TeamCommand, retiring},
    },
    model::{
        devices::{Retirement, decision::Decision, ledger::Ledger},
        kinds::ADDED,
    },
};

pub(super) struct SimPost {
    pub(super) room: SecretName,
    pub(super) message: Message,
    /// Who had left or was removed as far as its writer knew, and by which entry.
    pub(super) known_removals: Vec<(AuthorId, EntryId)>,
}

#[derive(Clone)]
pub(super) struct SimProfile {
    pub(super) device: TeamDevice,
    pub(super) observed: Arc<Observed>,
    /// The posts that wait for the relay.
    pub(super) outbox: Vec<Rc<SimPost>>,
    /// The posts that have come since the oracle last looked.
    pub(super) unchecked: Vec<Rc<SimPost>>,
    history: BTreeMap<Topic, BTreeMap<Key, Rc<SimPost>>>,
    decisions: BTreeMap<Key, Decision>,
    /// The tokens of the intents that have posted, so that none posts twice.
    tokens: BTreeSet<(Topic, [u8; 16])>,
    /// The account and the number of posts before the last upkeep, which is skipped until either changes.
    before_upkeep: Option<(Account, usize)>,
}

impl SimProfile {
    pub(super) fn new(mut device: TeamDevice) -> Self {
        device.commit(AccountInput::Device(DeviceInput::Identify)).unwrap();
        device.commit(AccountInput::Contact(ContactInput::Notes)).unwrap();
        Self {
            device,
            observed: Arc::default(),
            outbox: Vec::new(),
            unchecked: Vec::new(),
            history: BTreeMap::new(),
            decisions: BTreeMap::new(),
            tokens: BTreeSet::new(),
            before_upkeep: None,
        }
    }

    pub(super) fn me(&self) -> AuthorId {
        self.device.me()
    }

    pub(super) fn account(&self) -> &Account {
        &self.device.account
    }

    pub(super) fn is_in(&self, room: Topic) -> bool {
        self.account().rooms.get(room).is_some_and(RoomEntry::is_joined)
    }

    pub(super) fn joined_unlisted(&self) -> Vec<SecretName> {
        let joined = self.account().unlisted_rooms(self.device.team).filter(|entry| entry.is_joined());
        joined.map(|entry| entry.name.clone()).collect()
    }

    pub(super) fn posts(&self, room: Topic) -> impl Iterator<Item = &Rc<SimPost>> {
        self.history.get(&room).into_iter().flat_map(BTreeMap::values)
    }

    pub(super) fn post_count(&self) -> usize {
        self.history.values().map(BTreeMap::len).sum()
    }

    /// The input that creates an unlisted room.
    pub(super) fn creating(&self, label: &str, lifetime: Option<&str>, with: &[AuthorId]) -> AccountInput {
        let command = TeamCommand::Unlisted {
            label: label.parse().unwrap(),
            lifetime: lifetime.map(|lifetime| lifetime.parse().unwrap()),
            with: with.to_vec(),
            observed: self.observed.clone(),
        };
        AccountInput::Team(self.device.team, TeamInput::Command(command))
    }

    /// The input that adds a colleague to a room.
    pub(super) fn adding(&self, room: Topic, to: AuthorId) -> AccountInput {
        AccountInput::Invite { room, to, observed: self.observed.clone() }
    }

    pub(super) fn leave(&mut self, room: Topic) -> Result<(), Stop> {
        self.device.commit(AccountInput::Leave(room, self.observed.clone())).map(drop)
    }

    /// Returns a new device, which has nothing but the key.
    pub(super) fn link(&mut self, id: DeviceId) -> Result<Self, Stop> {
        self.device.commit(AccountInput::Device(DeviceInput::Grant))?;
        let identity = self.account().devices.identity().unwrap();
        let mut linked = TeamDevice::with_key(self.device.key.clone(), self.device.team);
        linked.now_ms = self.device.now_ms;
        linked.account.devices = Devices::linked(id, &identity, None, linked.now_ms);
        Ok(Self::new(linked))
    }

    /// Posts a retirement in each of the team's rooms, and returns the profile of the new key, which is not in the team yet.
    pub(super) fn retire(&mut self, key_seed: u8) -> Result<Self, Stop> {
        let mut heir = Self::new(TeamDevice::new(key_seed, self.device.team));
        heir.device.now_ms = self.device.now_ms;
        let account = Arc::new(self.account().clone());
        heir.device.commit(AccountInput::Inherit(account.clone()))?;
        for entry in account.rooms.iter().filter(|entry| entry.team.is_some() && entry.is_joined()) {
            self.post(&entry.name, kind::RETIRED, Vec::new());
            for post in self.posts(entry.topic()) {
                heir.store(post);
            }
        }
        Ok(heir)
    }

    pub(super) fn post(&mut self, room: &SecretName, kind: u32, body: Vec<u8>) {
        self.device.now_ms += 1;
        let time = Timestamp::from_millis(self.device.now_ms);
        let draft = Draft { room: RoomId::of(room.expose()), seq: 0, time, prev: None, seen: Vec::new(), kind, body };
        let message = draft.sign(&self.device.key).unwrap();
        let post = Rc::new(SimPost { room: room.clone(), message, known_removals: self.device.known_removals() });
        self.store(&post);
        if kind != kind::DECISION {
            self.outbox.push(post);
        }
    }

    pub(super) fn store(&mut self, post: &Rc<SimPost>) {
        let message = &post.message;
        let room = self.history.entry(post.room.topic).or_default();
        let was_here = room.insert(message.key(), post.clone()).is_some();
        if was_here {
            return;
        }
        self.unchecked.push(post.clone());

        let author = message.author();
        let observed = Arc::make_mut(&mut self.observed);
        observed.add(post.room.topic, message.key(), author, message.kind(), message.body());
        if message.kind() == kind::RETIRED && !observed.is_retired(author) {
            observed.retirements.push(Retirement { author, time: message.time(), offered: Vec::new() });
        }
        if message.kind() == kind::DECISION {
            self.decisions.insert(message.key(), ciborium::from_reader(message.body()).unwrap());
        }
    }

    /// Opens the conversation with somebody who writes to the user.
    pub(super) fn admit_conversation(&mut self, from: AuthorId) -> Result<(), Stop> {
        let is_open = self.account().rooms.conversation_with(from).is_some_and(RoomEntry::is_joined);
        if !is_open {
            self.device.commit(AccountInput::Contact(ContactInput::Request(from, self.observed.people.clone())))?;
        }
        Ok(())
    }

    pub(super) fn upkeep(&mut self) -> Result<(), Stop> {
        let before = Some((self.account().clone(), self.post_count()));
        if self.before_upkeep == before {
            return Ok(());
        }
        self.carry_out_intents()?;
        self.copy_retirements()?;
        self.device.commit(AccountInput::Review(self.observed.clone()))?;
        self.share_decisions()?;
        self.before_upkeep = before;
        Ok(())
    }

    fn carry_out_intents(&mut self) -> Result<(), Stop> {
        for intent in self.account().intents.clone() {
            let room = intent.room().topic;
            if intent.is_entering() && self.posts(room).next().is_none() {
                continue;
            }
            let is_needless = intent.is_entering() && self.has_own_addition(room);
            let posts = if is_needless { Vec::new() } else { intent.posts(self.account(), &self.observed) };
            for post in posts {
                self.device.count_write()?;
                let is_new = self.tokens.insert((post.room.topic, post.token.0));
                if is_new {
                    self.post(&post.room, post.kind, post.body);
                }
            }
            self.device.commit(AccountInput::Finished(vec![intent.token]))?;
        }
        Ok(())
    }

    fn has_own_addition(&self, room: Topic) -> bool {
        self.posts(room).any(|post| post.message.kind() == ADDED && post.message.author() == self.me())
    }

    fn copy_retirements(&mut self) -> Result<(), Stop> {
        let posts = self.history.values().flat_map(BTreeMap::values);
        for post in posts.filter(|post| post.message.kind() == kind::RETIRED) {
            let Some(record) = self.device.record() else { break };
            let author = post.message.author();
            let is_due = author != self.device.me() && record.team().role(author).is_some();
            if is_due && retiring::may_be_copied_from(record, post.room.expose()) {
                self.device.take(TeamInput::Retired(post.message.clone(), Vec::new()))?;
            }
        }
        Ok(())
    }

    pub(super) fn ledger(&self) -> Arc<Ledger> {
        let mut ledger = Ledger::default();
        for (key, decision) in &self.decisions {
            ledger.add(*key, decision.clone());
        }
        Arc::new(ledger)
    }

    /// One round with the user's other devices: posts this one's decisions, and follows theirs.
    fn share_decisions(&mut self) -> Result<(), Stop> {
        let account = self.account();
        if !account.devices.has_others() || account.awaits_original() {
            return Ok(());
        }
        let notes = account.rooms.conversation_with(account.me).unwrap().name.clone();
        let (posted, news) = sharing::news(account, &self.ledger());
        for decision in news {
            let mut body = Vec::new();
            ciborium::into_writer(&decision, &mut body).unwrap();
            self.post(&notes, kind::DECISION, body);
        }
        let ledger = self.ledger();
        self.device.commit(AccountInput::Agree(posted, ledger)).map(drop)
    }
}
