//! Runs the real account of six people in one team, with real signatures. Their connections break, and their devices crash.
//!
//! The invariant: what a node writes after it knows of a removal never reaches the removed person, unless they were invited again,
//! or a revocation of the remover has voided the removal. Rooms are modelled as one set of lines, and meetings are between two.

mod cases;
mod device;

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{
    AuthorId,
    relay::{RelayAddress, Token},
    team::{Action as Entry, EntryId, Invitation, Role, Roster},
};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use self::device::{Device, Line, Mailbox};
use super::{Stop, require};
use crate::{
    account::{
        DAY_MS, Input,
        teams::{TeamInput, commands::Command, invitations, rooms},
    },
    model::team::{TeamChange, TeamStanding},
};

const PEOPLE: usize = 6;
const MAX_DEVICES: usize = 9;
const STEPS: usize = 70;

/// The numbers are those of devices.
#[derive(Clone, Copy, Debug)]
enum Action {
    Meet {
        with: usize,
        turns: Option<usize>,
    },
    Mail,
    Write,
    Invite(usize),
    /// Accepts the last invitation, for whomever it was meant.
    Reuse,
    Remove(usize),
    Role(usize, Role),
    Leave,
    Room,
    Link,
    BackUp,
    Restore,
    Import {
        from: usize,
    },
    Wait {
        days: u64,
    },
}

struct World {
    devices: Vec<Device>,
    backups: Vec<Device>,
    mailbox: Mailbox,
    invitation: Option<Invitation>,
    /// All entries that anybody has ever had, and those that were ever void for anybody.
    whole: Roster,
    voided: BTreeSet<EntryId>,
    now_ms: u64,
    rng: StdRng,
    trace: Vec<String>,
}

fn relay() -> Option<RelayAddress> {
    RelayAddress::new("relay.example.org", 7652, [9; 32], Token([7; 15]))
}

pub(super) fn run(seed: u64) -> (Result<(), Stop>, Vec<String>) {
    let founder = cases::founder(20_000 * DAY_MS + seed);
    let (whole, now_ms) = (founder.record().unwrap().roster.clone(), founder.now_ms);
    let devices =
        [founder].into_iter().chain((1..PEOPLE as u8).map(|person| Device::new(person, whole.id()))).collect();
    let (backups, mailbox, invitation, voided, trace) = Default::default();
    let mut world =
        World { devices, backups, mailbox, invitation, whole, voided, now_ms, rng: StdRng::seed_from_u64(seed), trace };
    (world.play(), world.trace)
}

impl World {
    fn play(&mut self) -> Result<(), Stop> {
        for newcomer in 1..PEOPLE - 1 {
            self.step(0, Action::Invite(newcomer))?;
            self.step(newcomer, Action::Meet { with: 0, turns: None })?;
            self.devices[newcomer].is_stubborn = self.rng.random();
        }
        self.step(0, Action::Role(1, Role::Admin))?;
        (0..PEOPLE).try_for_each(|at| self.step(at, Action::Mail))?;
        (0..STEPS).try_for_each(|_| self.random_step())?;

        let all = 0..self.devices.len();
        for _ in 0..10 {
            let summary =
                |world: &Self| Vec::from_iter(world.devices.iter().map(|it| (it.account.clone(), it.lines.len())));
            let before = summary(self);
            for (at, with) in all.clone().flat_map(|at| (0..at).map(move |with| (at, with))) {
                self.step(at, Action::Meet { with, turns: None })?;
            }
            if before == summary(self) {
                return self.check_agreement();
            }
        }
        Err(Stop::Violation("the team does not settle".to_owned()))
    }

    fn random_step(&mut self) -> Result<(), Stop> {
        let [at, other] = [(); 2].map(|()| self.rng.random_range(0..self.devices.len()));
        let (at, action) = match self.rng.random_range(0..100) {
            0..28 => (
                at,
                Action::Meet { with: other, turns: self.rng.random_bool(0.3).then(|| self.rng.random_range(0..3)) },
            ),
            28..42 => (at, Action::Mail),
            42..50 => (at, Action::Write),
            50..59 => (at % 2, Action::Write),
            59..64 => (at, Action::Import { from: other % 2 }),
            64..69 => (at % 3, Action::Invite(other)),
            69..71 => (at, Action::Reuse),
            71..78 => (at % 3, Action::Remove(other)),
            78..84 => (
                at % 2,
                Action::Role(other, [Role::Member, Role::Admin, Role::Admin, Role::Owner][self.rng.random_range(0..4)]),
            ),
            84 => (at, Action::Leave),
            85..87 => (at, Action::Room),
            87..89 => (at, Action::Link),
            89..91 => (at, Action::BackUp),
            91..93 => (at, Action::Restore),
            93..98 => (at, Action::Import { from: other }),
            _ => (at, Action::Wait { days: [1, 8, 40, 365][self.rng.random_range(0..4)] }),
        };
        for device in [at, other] {
            self.devices[device].fuse = self.rng.random_bool(0.1).then(|| self.rng.random_range(0..3));
        }
        self.step(at, action)
    }

    fn step(&mut self, at: usize, action: Action) -> Result<(), Stop> {
        self.now_ms += 60_000;
        self.devices.iter_mut().for_each(|device| device.now_ms = self.now_ms);
        let result = self.act(at, action);
        self.devices.iter_mut().filter(|device| device.fuse.is_some()).for_each(Device::restart);
        let state = |it: &Device| {
            it.record().map_or("-".to_owned(), |record| {
                format!("{:?}{}", record.standing(it.me()), record.roster.entries().len())
            })
        };
        self.trace
            .push(format!("{at}: {action:?} {result:?} {}", Vec::from_iter(self.devices.iter().map(state)).join(" ")));
        result.or_else(|stop| if stop == Stop::Crash { Ok(()) } else { Err(stop) }).and_then(|()| self.check_secrecy())
    }

    fn act(&mut self, at: usize, action: Action) -> Result<(), Stop> {
        let (me, team, has_place) = (self.devices[at].me(), self.whole.id(), self.devices.len() < MAX_DEVICES);
        if let (Action::Reuse, Some(invitation)) = (action, self.invitation.clone()) {
            return self.devices[at].commit(Input::JoinTeam(invitation, String::new())).map(drop);
        }
        let (Some(record), room) = (self.devices[at].record().cloned(), self.whole.team().rooms[0].topic) else {
            return Ok(());
        };
        let change = |change| TeamInput::Command(Command::Change(change, Vec::new()));
        let (people, device) = (Vec::from_iter(self.devices.iter().map(Device::me)), &mut self.devices[at]);
        match action {
            Action::Meet { with, turns } => {
                if let Ok([one, other]) = self.devices.get_disjoint_mut([at, with]) {
                    one.greet(other, turns)?;
                    if turns.is_none() {
                        other.greet(one, turns)?;
                    }
                }
            }
            Action::Mail => self.mailbox.exchange(device)?,
            Action::Write
                if device.account.rooms.get(room).is_some() && rooms::refusal(&device.account, room).is_none() =>
            {
                let after =
                    record.team().log.iter().filter_map(|entry| Some((entry.excludes()?, entry.id()))).collect();
                device.lines.insert(self.trace.len(), Line { author: me, after });
                device.outbox.insert(self.trace.len());
            }
            Action::Invite(newcomer) => {
                let invitation = invitations::new(&record, self.rng.random());
                if device.take(TeamInput::Command(Command::Invite {
                    invitation: invitation.clone(),
                    to: None,
                    seen: Arc::default(),
                }))? {
                    self.invitation = Some(invitation);
                    self.act(newcomer, Action::Reuse)?;
                }
            }
            Action::Remove(who) => _ = device.take(change(TeamChange::Remove(people[who])))?,
            Action::Role(who, role) => _ = device.take(change(TeamChange::Role(people[who], role)))?,
            Action::Leave => _ = device.take(change(TeamChange::Leave))?,
            Action::Room => {
                _ = device.take(TeamInput::Command(Command::Room {
                    label: "dev".parse().unwrap(),
                    lifetime: None,
                    from: None,
                }))?
            }
            Action::Link if has_place && at < PEOPLE => {
                let mut linked = Device::new(at as u8, team);
                linked.account.teams.add(team, "acme");
                self.devices.push(linked);
            }
            Action::BackUp => self.backups.push(device.clone()),
            Action::Restore if has_place => self.devices.extend(self.backups.pop()),
            Action::Import { from } => {
                // An honest member gives an export only to another.
                if let Some(source) =
                    self.devices[from].record().filter(|it| it.policy(people[from]).admitted.contains(&me))
                {
                    let (revocations, lines) = (source.revocations(room), self.devices[from].lines.clone());
                    self.devices[at].take(TeamInput::Importing(room, revocations))?;
                    self.devices[at].lines.extend(lines);
                }
            }
            Action::Wait { days } => self.now_ms += days * DAY_MS,
            _ => {}
        }
        Ok(())
    }

    fn check_secrecy(&mut self) -> Result<(), Stop> {
        for record in self.devices.iter().filter_map(Device::record) {
            if record.roster.heads().iter().any(|head| self.whole.get(head).is_none()) {
                self.whole.merge(record.roster.entries().cloned()).unwrap();
            }
            self.voided.extend(record.team().void.iter().map(|entry| entry.id()));
        }
        for (at, device) in self.devices.iter().enumerate() {
            for (number, line) in device.lines.iter().filter(|(_, line)| line.author != device.me()) {
                let mut removals = line.after.iter().filter(|(who, _)| *who == device.me());
                let may_read =
                    removals.all(|(who, removal)| self.voided.contains(removal) || self.is_back(*who, removal));
                require(may_read, || {
                    format!("{at} has the line of step {number}, which was written after their removal")
                })?;
            }
        }
        Ok(())
    }

    /// Whether somebody has used an invitation that was made after their removal.
    fn is_back(&self, who: AuthorId, removal: &EntryId) -> bool {
        let is_later = |key| self.whole.precedes(removal, &self.whole.team().invitations[key].entry.id());
        self.whole
            .entries()
            .any(|it| matches!(it.action(), Entry::Join(claim) if claim.member == who && is_later(&claim.invitation)))
    }

    /// After everybody has met everybody, the members have the same roster, rooms and lines, and the others know that they are out.
    fn check_agreement(&self) -> Result<(), Stop> {
        let owner =
            self.devices.iter().find(|it| it.record().and_then(|record| record.role(it.me())) == Some(Role::Owner));
        let owner = owner.ok_or(Stop::Violation("there is no owner".to_owned()))?;
        let roster = &owner.record().unwrap().roster;
        for (at, device, record) in self.devices.iter().enumerate().filter_map(|(at, it)| Some((at, it, it.record()?)))
        {
            let (standing, is_member) = (record.standing(device.me()), roster.team().role(device.me()).is_some());
            require((standing == TeamStanding::Member) == is_member, || format!("{at} takes itself for {standing:?}"))?;
            if is_member {
                require(record.roster == *roster && device.lines.keys().eq(owner.lines.keys()), || {
                    format!("{at} and the owner disagree")
                })?;
                require(roster.team().rooms.iter().all(|it| device.account.rooms.get(it.topic).is_some()), || {
                    format!("{at} lacks a room")
                })?;
                require(record.unaware.is_empty(), || format!("{at} still waits for a member to hear of a removal"))?;
            }
        }
        Ok(())
    }
}
