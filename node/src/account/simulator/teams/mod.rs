//! Runs the real account of six people in one team, with real signatures. Their connections break, and their devices crash.
//!
//! The invariant: what a node writes after it knows of a removal never reaches the removed person, unless they were invited again,
//! or a revocation of the remover has voided the removal. Rooms are modelled as one set of lines, and meetings are between two.

mod cases;
mod device;
mod joining;
pub(super) mod retiring;
pub(super) mod unlisted;

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{
    AuthorId,
    relay::{RelayAddress, Token},
    team::{Action, EntryId, Invitation, Role, Roster},
};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use self::device::{Line, TeamDevice, TeamMailbox};
use super::{RunReport, Stop, pairs, require};
use crate::{
    account::{
        AccountInput, DAY_MS,
        teams::{TeamInput, commands::TeamCommand, invitations, rooms},
    },
    model::team::{TeamChange, TeamStanding},
};

const PEOPLE: usize = 6;
const MAX_DEVICES: usize = 9;
const STEPS: usize = 70;
/// Within this many rounds in which everybody meets everybody, nothing may change any more.
const MAX_ROUNDS: usize = 10;

/// The numbers are those of devices.
#[derive(Clone, Copy, Debug)]
enum UserAction {
    Meet {
        with: usize,
        /// After how many greetings and answers the connection breaks. With `None`, it holds.
        breaks_after_turns: Option<usize>,
    },
    Mail,
    Write,
    Invite(usize),
    /// Accepts the last invitation, for whomever it was meant.
    AcceptLastInvitation,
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
    devices: Vec<TeamDevice>,
    backups: Vec<TeamDevice>,
    mailbox: TeamMailbox,
    invitation: Option<Invitation>,
    /// All entries that anybody has ever had.
    whole: Roster,
    /// The entries that were ever void for anybody.
    voided: BTreeSet<EntryId>,
    now_ms: u64,
    rng: StdRng,
    trace: Vec<String>,
}

fn relay() -> Option<RelayAddress> {
    RelayAddress::new("relay.example.org", 7652, [9; 32], Token([7; 15]))
}

pub(super) fn run(seed: u64) -> RunReport {
    let founder = cases::founder(20_000 * DAY_MS + seed);
    let whole = founder.record().unwrap().roster.clone();
    let now_ms = founder.now_ms;
    let mut devices = vec![founder];
    devices.extend((1..PEOPLE as u8).map(|person| TeamDevice::new(person, whole.id())));
    let mut world = World {
        devices,
        backups: Vec::new(),
        mailbox: TeamMailbox::default(),
        invitation: None,
        whole,
        voided: BTreeSet::new(),
        now_ms,
        rng: StdRng::seed_from_u64(seed),
        trace: Vec::new(),
    };
    let result = world.play();
    RunReport { result, trace: world.trace }
}

/// A device's standing and the length of its roster, for the trace.
fn describe(device: &TeamDevice) -> String {
    match device.record() {
        Some(record) => format!("{:?}{}", record.standing(device.me()), record.roster.entries().len()),
        None => "-".to_owned(),
    }
}

impl World {
    fn play(&mut self) -> Result<(), Stop> {
        // Device 0 is the founder's. The last person stays outside, for a later invitation.
        for newcomer in 1..PEOPLE - 1 {
            self.step(0, UserAction::Invite(newcomer))?;
            self.step(newcomer, UserAction::Meet { with: 0, breaks_after_turns: None })?;
            self.devices[newcomer].ignores_own_removal = self.rng.random();
        }
        self.step(0, UserAction::Role(1, Role::Admin))?;
        for at in 0..PEOPLE {
            self.step(at, UserAction::Mail)?;
        }
        for _ in 0..STEPS {
            self.random_step()?;
        }

        let summary = |world: &Self| -> Vec<_> {
            world.devices.iter().map(|device| (device.account.clone(), device.lines.len())).collect()
        };
        for _ in 0..MAX_ROUNDS {
            let before = summary(self);
            for (at, with) in pairs(self.devices.len()) {
                self.step(at, UserAction::Meet { with, breaks_after_turns: None })?;
            }
            if before == summary(self) {
                return self.check_agreement();
            }
        }
        Err(Stop::Violation("the team does not settle".to_owned()))
    }

    fn random_step(&mut self) -> Result<(), Stop> {
        let at = self.rng.random_range(0..self.devices.len());
        let other = self.rng.random_range(0..self.devices.len());
        // `% 2` and `% 3` favour the first devices, which begin as owner and admin.
        let (at, action) = match self.rng.random_range(0..100) {
            0..28 => {
                let breaks_after_turns =
                    if self.rng.random_bool(0.3) { Some(self.rng.random_range(0..3)) } else { None };
                (at, UserAction::Meet { with: other, breaks_after_turns })
            }
            28..42 => (at, UserAction::Mail),
            42..50 => (at, UserAction::Write),
            50..59 => (at % 2, UserAction::Write),
            59..64 => (at, UserAction::Import { from: other % 2 }),
            64..69 => (at % 3, UserAction::Invite(other)),
            69..71 => (at, UserAction::AcceptLastInvitation),
            71..78 => (at % 3, UserAction::Remove(other)),
            78..84 => {
                let role = [Role::Member, Role::Admin, Role::Admin, Role::Owner][self.rng.random_range(0..4)];
                (at % 2, UserAction::Role(other, role))
            }
            84 => (at, UserAction::Leave),
            85..87 => (at, UserAction::Room),
            87..89 => (at, UserAction::Link),
            89..91 => (at, UserAction::BackUp),
            91..93 => (at, UserAction::Restore),
            93..98 => (at, UserAction::Import { from: other }),
            _ => (at, UserAction::Wait { days: [1, 8, 40, 365][self.rng.random_range(0..4)] }),
        };
        for device in [at, other] {
            let may_crash = self.rng.random_bool(0.1);
            self.devices[device].writes_until_crash = if may_crash { Some(self.rng.random_range(0..3)) } else { None };
        }
        self.step(at, action)
    }

    fn step(&mut self, at: usize, action: UserAction) -> Result<(), Stop> {
        self.now_ms += 60_000;
        for device in &mut self.devices {
            device.now_ms = self.now_ms;
        }
        let result = self.act(at, action);
        for device in &mut self.devices {
            // A crash that has not struck during the step strikes now. The restart clears the countdown.
            if device.writes_until_crash.is_some() {
                device.restart();
            }
        }

        let states: Vec<String> = self.devices.iter().map(describe).collect();
        self.trace.push(format!("{at}: {action:?} {result:?} {}", states.join(" ")));
        match result {
            Ok(()) | Err(Stop::Crash) => self.check_secrecy(),
            Err(violation) => Err(violation),
        }
    }

    fn act(&mut self, at: usize, action: UserAction) -> Result<(), Stop> {
        if matches!(action, UserAction::AcceptLastInvitation)
            && let Some(invitation) = self.invitation.clone()
        {
            return self.devices[at].commit(AccountInput::JoinTeam(invitation, String::new())).map(drop);
        }
        let Some(record) = self.devices[at].record().cloned() else { return Ok(()) };

        let me = self.devices[at].me();
        let team = self.whole.id();
        let room = self.whole.team().rooms[0].topic;
        let has_place = self.devices.len() < MAX_DEVICES;
        let change = |change| TeamInput::Command(TeamCommand::Change(change, Vec::new()));
        let people: Vec<AuthorId> = self.devices.iter().map(TeamDevice::me).collect();
        let device = &mut self.devices[at];
        match action {
            UserAction::Meet { with, breaks_after_turns } => {
                if let Ok([one, other]) = self.devices.get_disjoint_mut([at, with]) {
                    one.greet(other, breaks_after_turns)?;
                    let is_still_connected = breaks_after_turns.is_none();
                    if is_still_connected {
                        other.greet(one, None)?;
                    }
                }
            }
            UserAction::Mail => self.mailbox.exchange(device)?,
            UserAction::Write
                if device.account.rooms.get(room).is_some() && rooms::refusal(&device.account, room).is_none() =>
            {
                let known_removals = device.known_removals();
                let step_number = self.trace.len();
                device.lines.insert(step_number, Line { author: me, known_removals });
                device.outbox.insert(step_number);
            }
            UserAction::Invite(newcomer) => {
                let invitation = invitations::new(&record, self.rng.random());
                let command =
                    TeamCommand::Invite { invitation: invitation.clone(), to: None, observed: Arc::default() };
                let is_taken = device.take(TeamInput::Command(command))?;
                if is_taken {
                    self.invitation = Some(invitation);
                    self.act(newcomer, UserAction::AcceptLastInvitation)?;
                }
            }
            UserAction::Remove(who) => {
                device.take(change(TeamChange::Remove(people[who])))?;
            }
            UserAction::Role(who, role) => {
                device.take(change(TeamChange::Role(people[who], role)))?;
            }
            UserAction::Leave => {
                device.take(change(TeamChange::Leave))?;
            }
            UserAction::Room => {
                let command = TeamCommand::Room { label: "dev".parse().unwrap(), lifetime: None, from: None };
                device.take(TeamInput::Command(command))?;
            }
            // The index of a person's first device is also the seed of their key.
            UserAction::Link if has_place && at < PEOPLE => {
                let mut linked = TeamDevice::new(at as u8, team);
                linked.account.teams.add(team, "acme");
                self.devices.push(linked);
            }
            UserAction::BackUp => self.backups.push(device.clone()),
            UserAction::Restore if has_place => self.devices.extend(self.backups.pop()),
            UserAction::Import { from } => {
                // An honest member gives an export only to another member.
                if let Some(source) =
                    self.devices[from].record().filter(|source| source.policy(people[from]).admitted.contains(&me))
                {
                    let revocations = source.revocations(room);
                    let lines = self.devices[from].lines.clone();
                    self.devices[at].take(TeamInput::Importing(room, revocations))?;
                    self.devices[at].lines.extend(lines);
                }
            }
            UserAction::Wait { days } => self.now_ms += days * DAY_MS,
            _ => {}
        }
        Ok(())
    }

    fn check_secrecy(&mut self) -> Result<(), Stop> {
        for record in self.devices.iter().filter_map(TeamDevice::record) {
            if record.roster.heads().iter().any(|head| self.whole.get(head).is_none()) {
                self.whole.merge(record.roster.entries().cloned()).unwrap();
            }
            self.voided.extend(record.team().void.iter().map(|entry| entry.id()));
        }
        for (at, device) in self.devices.iter().enumerate() {
            for (number, line) in device.lines.iter().filter(|(_, line)| line.author != device.me()) {
                let mut removals = line.known_removals.iter().filter(|(who, _)| *who == device.me());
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
        self.whole.entries().any(
            |entry| matches!(entry.action(), Action::Join(claim) if claim.member == who && is_later(&claim.invitation)),
        )
    }

    /// After everybody has met everybody, the members have the same roster, rooms and lines, and the others know that they are out.
    fn check_agreement(&self) -> Result<(), Stop> {
        let owner = self
            .devices
            .iter()
            .find(|device| device.record().and_then(|record| record.role(device.me())) == Some(Role::Owner));
        let owner = owner.ok_or(Stop::Violation("there is no owner".to_owned()))?;
        let roster = &owner.record().unwrap().roster;
        for (at, device) in self.devices.iter().enumerate() {
            let Some(record) = device.record() else { continue };
            let standing = record.standing(device.me());
            let is_member = roster.team().role(device.me()).is_some();
            require((standing == TeamStanding::Member) == is_member, || format!("{at} takes itself for {standing:?}"))?;
            if is_member {
                let agrees = record.roster == *roster && device.lines.keys().eq(owner.lines.keys());
                require(agrees, || format!("{at} and the owner disagree"))?;
                let has_rooms = roster.team().rooms.iter().all(|room| device.account.rooms.get(room.topic).is_some());
                require(has_rooms, || format!("{at} lacks a room"))?;
                require(record.unaware.is_empty(), || format!("{at} still waits for a member to hear of a removal"))?;
            }
        }
        Ok(())
    }
}
