//! One profile in a team, and how its roster and its lines travel.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use distchat_crdt::{
    AuthorId, Keypair, Signer, Topic,
    team::{EntryId, MailboxKey, TeamId},
};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::super::{Stop, device::KeysOf, network::RETENTION_MS, require};
use crate::{
    account::{
        Account, AccountInput, Context,
        teams::{
            TeamInput, TeamRecord, greetings,
            mail::{self, MailInput},
        },
    },
    model::{private::PrivateError, team::greeting::Greeting},
};

const MAILBOX_ID: u64 = 1;

#[derive(Clone, Debug)]
pub(super) struct Line {
    pub(super) author: AuthorId,
    /// Who had left or was removed as far as its writer knew, and by which entry.
    pub(super) known_removals: Vec<(AuthorId, EntryId)>,
}

/// Lines by the number of the step that wrote them.
pub(super) type Lines = BTreeMap<usize, Line>;

#[derive(Clone)]
pub(super) struct TeamDevice {
    pub(super) team: TeamId,
    pub(super) key: Keypair,
    pub(super) account: Account,
    pub(super) lines: Lines,
    pub(super) outbox: BTreeSet<usize>,
    /// The greetings that it has got, and the parcels that it has opened.
    pub(super) received: Vec<Greeting>,
    /// Whether it cheats once its user is out: it goes on fetching mail, and confirms any epoch to get lines.
    pub(super) ignores_own_removal: bool,
    pub(super) now_ms: u64,
    /// How many more writes succeed before a crash.
    pub(super) writes_until_crash: Option<u32>,
}

impl TeamDevice {
    pub(super) fn new(person: u8, team: TeamId) -> Self {
        Self::with_key(Keypair::from_seed([person; 32]), team)
    }

    pub(super) fn with_key(key: Keypair, team: TeamId) -> Self {
        Self {
            team,
            account: Account::new(key.author()),
            key,
            lines: Lines::new(),
            outbox: BTreeSet::new(),
            received: Vec::new(),
            ignores_own_removal: false,
            now_ms: 0,
            writes_until_crash: None,
        }
    }

    pub(super) fn me(&self) -> AuthorId {
        self.account.me
    }

    pub(super) fn record(&self) -> Option<&TeamRecord> {
        self.account.teams.get(self.team)
    }

    /// Who has left or was removed as far as this device knows, and by which entry.
    pub(super) fn known_removals(&self) -> Vec<(AuthorId, EntryId)> {
        let Some(record) = self.record() else { return Vec::new() };
        record.team().log.iter().filter_map(|entry| Some((entry.excludes()?, entry.id()))).collect()
    }

    /// Returns whether the input was taken.
    pub(super) fn commit(&mut self, input: AccountInput) -> Result<bool, Stop> {
        Ok(self.try_commit(input)?.is_ok())
    }

    /// Returns the room that the input has added or entered, or the refusal.
    pub(super) fn try_commit(&mut self, input: AccountInput) -> Result<Result<Option<Topic>, PrivateError>, Stop> {
        self.now_ms += 1;
        let mut rng = StdRng::seed_from_u64(self.now_ms << 8 | u64::from(self.me().0[0]));
        let keys = KeysOf(self.me());
        let context =
            Context { now_ms: self.now_ms, entropy: &mut || rng.random(), keys: Some(&keys), signer: Some(&self.key) };
        let change = match self.account.handle(input, context) {
            Ok(change) => change,
            Err(refusal) => return Ok(Err(refusal)),
        };
        if change.account != self.account {
            self.count_write()?;
            self.account = change.account;
        }
        Ok(Ok(change.room))
    }

    /// Counts a write to the disk, or crashes before it.
    pub(super) fn count_write(&mut self) -> Result<(), Stop> {
        if let Some(left) = &mut self.writes_until_crash {
            *left = left.checked_sub(1).ok_or(Stop::Crash)?;
        }
        Ok(())
    }

    pub(super) fn take(&mut self, input: TeamInput) -> Result<bool, Stop> {
        self.commit(AccountInput::Team(self.team, input))
    }

    pub(super) fn restart(&mut self) {
        let mut bytes = Vec::new();
        ciborium::into_writer(&self.account, &mut bytes).unwrap();
        self.account = ciborium::from_reader(&bytes[..]).unwrap();
        self.writes_until_crash = None;
    }

    /// Takes in a greeting, which may answer one that was `sent`, and returns the reply.
    fn receive_greeting(
        &mut self,
        from: AuthorId,
        greeting: &Greeting,
        sent: Option<&Greeting>,
    ) -> Result<Greeting, Stop> {
        self.received.push(greeting.clone());
        self.take(TeamInput::of(from, greeting, sent))?;
        Ok(greetings::compose(self.record().unwrap(), self.me(), from, Some(greeting), self.now_ms))
    }

    /// Exchanges greetings with a peer. After each turn, a greeting and its answer, each side sends its lines if it
    /// admits the other. If the connection breaks after 0 turns, the peer gets the first greeting, but its answer is
    /// lost.
    pub(super) fn greet(&mut self, peer: &mut Self, breaks_after_turns: Option<usize>) -> Result<(), Stop> {
        let Some(record) = self.record() else { return Ok(()) };
        if peer.record().is_none() {
            return Ok(());
        }
        let mut sent = greetings::opening(record);
        for turn in 1.. {
            // As on a real node, only the side that has begun may ask to join.
            let answer = Greeting { claim: None, ..peer.receive_greeting(self.me(), &sent, None)? };
            if breaks_after_turns == Some(0) {
                break;
            }
            let next = self.receive_greeting(peer.me(), &answer, Some(&sent))?;
            let heard = match &answer.unaware {
                Some(unaware) => vec![(peer.me(), unaware.clone())],
                None => Vec::new(),
            };
            self.take(TeamInput::Heard(heard))?;
            self.send_lines(peer, &answer);
            peer.send_lines(self, &sent);
            if greetings::is_over(&sent, &answer, &next) || breaks_after_turns == Some(turn) {
                break;
            }
            require(turn < 10, || "greetings do not end".to_owned())?;
            sent = next;
        }
        // Each reviews its account, even if the other crashes.
        let peer_review = peer.commit(AccountInput::Review(Arc::default()));
        let own_review = self.commit(AccountInput::Review(Arc::default()));
        peer_review.and(own_review).map(drop)
    }

    fn send_lines(&self, peer: &mut Self, theirs: &Greeting) {
        let policy = self.record().unwrap().policy(self.me());
        let lies = peer.ignores_own_removal && policy.excluded.contains(&peer.me());
        let Some(epoch) = theirs.epoch else { return };
        let confirmed = if lies { policy.epoch } else { epoch };
        if policy.admits(peer.me(), confirmed) {
            peer.lines.extend(self.lines.clone());
        }
    }
}

struct DepositedParcel {
    at_ms: u64,
    from: AuthorId,
    readers: Vec<AuthorId>,
    greeting: Greeting,
}

struct DepositedLine {
    at_ms: u64,
    key: MailboxKey,
    number: usize,
    line: Line,
}

#[derive(Default)]
pub(super) struct TeamMailbox {
    parcels: Vec<DepositedParcel>,
    lines: Vec<DepositedLine>,
}

impl TeamMailbox {
    pub(super) fn deposit(&mut self, sender: &TeamDevice, (readers, greeting): mail::Parcel) {
        self.parcels.push(DepositedParcel { at_ms: sender.now_ms, from: sender.me(), readers, greeting });
    }

    pub(super) fn exchange(&mut self, device: &mut TeamDevice) -> Result<(), Stop> {
        let me = device.me();
        let now_ms = device.now_ms;
        let Some(record) =
            device.record().filter(|record| device.ignores_own_removal || mail::relay(record, me).is_some())
        else {
            return Ok(());
        };
        let new = self.parcels.iter().skip(record.mail.position(MAILBOX_ID) as usize);
        let readable = new.filter(|parcel| now_ms < parcel.at_ms + RETENTION_MS && parcel.readers.contains(&me));
        let parcels: Vec<_> = readable.map(|parcel| (parcel.from, parcel.greeting.clone())).collect();
        device.received.extend(parcels.iter().map(|(_, greeting)| greeting.clone()));
        device.take(TeamInput::Mail(MailInput::Fetched {
            mailbox: MAILBOX_ID,
            position: self.parcels.len() as u64,
            parcels,
        }))?;
        if !device.outbox.is_empty() {
            device.take(TeamInput::Mail(MailInput::NeedKey))?;
        }

        let record = device.record().unwrap().clone();
        for item in &self.lines {
            if now_ms < item.at_ms + RETENTION_MS && record.team().keys.contains(&item.key) {
                device.lines.insert(item.number, item.line.clone());
            }
        }
        if let Some(key) = mail::key(&record, me) {
            for number in std::mem::take(&mut device.outbox) {
                self.lines.push(DepositedLine { at_ms: now_ms, key, number, line: device.lines[&number].clone() });
            }
        }
        if mail::is_due(&record, me, now_ms) {
            for (readers, greeting) in mail::parcels(&record, me, now_ms) {
                self.parcels.push(DepositedParcel { at_ms: now_ms, from: me, readers, greeting });
            }
            device.take(TeamInput::Mail(MailInput::Deposited(record.roster.heads().clone())))?;
        }
        Ok(())
    }
}
