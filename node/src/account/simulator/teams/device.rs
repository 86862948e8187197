//! One profile in a team, and how its roster and its lines travel.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use distchat_crdt::{
    AuthorId, Keypair, Signer,
    team::{EntryId, MailboxKey, TeamId},
};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::super::{Stop, network::RETENTION_MS, require};
use crate::{
    account::{
        Account, Context, Input,
        teams::{
            Record, TeamInput, greetings,
            mail::{self, MailInput},
        },
    },
    model::team::greeting::Greeting,
};

#[derive(Clone, Debug)]
pub(super) struct Line {
    pub(super) author: AuthorId,
    /// Who was out as far as its writer knew, and by which entry.
    pub(super) after: Vec<(AuthorId, EntryId)>,
}

/// Lines by their numbers.
pub(super) type Lines = BTreeMap<usize, Line>;

#[derive(Clone)]
pub(super) struct Device {
    pub(super) team: TeamId,
    key: Keypair,
    pub(super) account: Account,
    pub(super) lines: Lines,
    pub(super) outbox: BTreeSet<usize>,
    /// Whether it takes whatever it can get, and confirms whatever it is asked to, once its user is out.
    pub(super) is_stubborn: bool,
    pub(super) now_ms: u64,
    /// How many more writes succeed before a crash.
    pub(super) fuse: Option<u32>,
}

impl Device {
    pub(super) fn new(person: u8, team: TeamId) -> Self {
        let (key, (lines, outbox, is_stubborn, now_ms, fuse)) = (Keypair::from_seed([person; 32]), Default::default());
        Self { team, account: Account::new(key.author()), key, lines, outbox, is_stubborn, now_ms, fuse }
    }

    pub(super) fn me(&self) -> AuthorId {
        self.account.me
    }

    pub(super) fn record(&self) -> Option<&Record> {
        self.account.teams.get(self.team)
    }

    /// Returns whether the input was taken.
    pub(super) fn commit(&mut self, input: Input) -> Result<bool, Stop> {
        self.now_ms += 1;
        let mut rng = StdRng::seed_from_u64(self.now_ms << 8 | u64::from(self.me().0[0]));
        let context =
            Context { now_ms: self.now_ms, entropy: &mut || rng.random(), keys: None, signer: Some(&self.key) };
        let Ok(change) = self.account.handle(input, context) else { return Ok(false) };
        if change.account != self.account {
            self.fuse = self.fuse.map(|left| left.checked_sub(1).ok_or(Stop::Crash)).transpose()?;
            self.account = change.account;
        }
        Ok(true)
    }

    pub(super) fn take(&mut self, input: TeamInput) -> Result<bool, Stop> {
        self.commit(Input::Team(self.team, input))
    }

    pub(super) fn restart(&mut self) {
        let mut bytes = Vec::new();
        ciborium::into_writer(&self.account, &mut bytes).unwrap();
        (self.account, self.fuse) = (ciborium::from_reader(&bytes[..]).unwrap(), None);
    }

    fn answer(&mut self, from: AuthorId, greeting: &Greeting, sent: Option<&Greeting>) -> Result<Greeting, Stop> {
        self.take(TeamInput::of(from, greeting, sent))?;
        Ok(greetings::compose(self.record().unwrap(), self.me(), from, Some(greeting), self.now_ms))
    }

    /// Greets a peer for at most so many turns, and sends it the lines if it has confirmed.
    pub(super) fn greet(&mut self, peer: &mut Self, turns: Option<usize>) -> Result<(), Stop> {
        let Some(mut sent) = self.record().filter(|_| peer.record().is_some()).map(greetings::opening) else {
            return Ok(());
        };
        for turn in 1.. {
            let answer = Greeting { claim: None, ..peer.answer(self.me(), &sent, None)? };
            if turns == Some(0) {
                break;
            }
            let next = self.answer(peer.me(), &answer, Some(&sent))?;
            self.take(TeamInput::Heard(Vec::from_iter(answer.unaware.clone().map(|it| (peer.me(), it)))))?;
            self.send_lines(peer, &answer);
            peer.send_lines(self, &sent);
            if greetings::is_over(&sent, &answer, &next) || turns == Some(turn) {
                break;
            }
            require(turn < 10, || "greetings do not end".to_owned())?;
            sent = next;
        }
        peer.commit(Input::Review(Arc::default())).and(self.commit(Input::Review(Arc::default()))).map(drop)
    }

    fn send_lines(&self, peer: &mut Self, theirs: &Greeting) {
        let policy = self.record().unwrap().policy(self.me());
        let lies = peer.is_stubborn && policy.excluded.contains(&peer.me());
        if theirs.epoch.is_some_and(|epoch| policy.admits(peer.me(), if lies { policy.epoch } else { epoch })) {
            peer.lines.extend(self.lines.clone());
        }
    }
}

/// Each item comes with the time of its deposit.
#[derive(Default)]
pub(super) struct Mailbox {
    parcels: Vec<(u64, AuthorId, mail::Parcel)>,
    lines: Vec<(u64, MailboxKey, usize, Line)>,
}

impl Mailbox {
    pub(super) fn exchange(&mut self, device: &mut Device) -> Result<(), Stop> {
        let (me, now_ms) = (device.me(), device.now_ms);
        let Some(record) = device.record().filter(|it| device.is_stubborn || mail::relay(it, me).is_some()) else {
            return Ok(());
        };
        let new = self.parcels.iter().skip(record.mail.position(1) as usize);
        let readable = new.filter(|(at_ms, _, (readers, _))| now_ms < at_ms + RETENTION_MS && readers.contains(&me));
        let parcels = readable.map(|(_, from, (_, greeting))| (*from, greeting.clone())).collect();
        device.take(TeamInput::Mail(MailInput::Fetched {
            mailbox: 1,
            position: self.parcels.len() as u64,
            parcels,
        }))?;
        if !device.outbox.is_empty() {
            device.take(TeamInput::Mail(MailInput::NeedKey))?;
        }

        let record = device.record().unwrap().clone();
        let opened = self
            .lines
            .iter()
            .filter(|(at_ms, key, ..)| now_ms < at_ms + RETENTION_MS && record.team().keys.contains(key));
        device.lines.extend(opened.map(|(.., number, line)| (*number, line.clone())));
        if let Some(key) = mail::key(&record, me) {
            self.lines.extend(
                std::mem::take(&mut device.outbox).into_iter().map(|it| (now_ms, key, it, device.lines[&it].clone())),
            );
        }
        if mail::is_due(&record, me, now_ms) {
            self.parcels.extend(mail::parcels(&record, me, now_ms).into_iter().map(|parcel| (now_ms, me, parcel)));
            device.take(TeamInput::Mail(MailInput::Deposited(record.roster.heads().clone())))?;
        }
        Ok(())
    }
}
