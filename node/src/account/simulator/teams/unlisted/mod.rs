//! Five colleagues create unlisted rooms and group messages, add each other, and leave. They link devices, restore
//! backups, retire keys, and are removed from the team.
//!
//! The invariants: a colleague who was never added learns neither a room's secret nor its text, and nothing that a node
//! writes after it knows of a removal from the team reaches the removed person. In the end, every added member has the room.

mod cases;
mod network;
mod oracle;
mod profile;

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, DeviceId, kind, team::Action};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use self::{network::SimRelay, oracle::Oracle, profile::SimProfile};
use super::super::{RunReport, Stop, pairs};
use super::{
    MAX_ROUNDS,
    cases::{founder, invite, join},
    describe,
};
use crate::{
    account::{
        AccountInput, DAY_MS,
        names::SecretName,
        teams::{TeamInput, commands::TeamCommand, rooms},
    },
    model::team::{GROUP_LABEL, TeamChange},
};

/// These runs have histories, and take longer than the others.
pub(in crate::account::simulator) const SEEDS: u64 = 40;
const PEOPLE: u8 = 5;
const MAX_PROFILES: usize = 8;
const MAX_ROOMS: usize = 4;
const STEPS: usize = 60;
/// The first profile is that of the team's owner, who keeps their key.
const OWNER: usize = 0;
/// How far the profiles' clocks are apart. Random numbers come from key and clock, and must differ between devices.
const CLOCK_OFFSET_MS: u64 = 5_000;

/// The numbers are those of profiles. An action in a room takes any unlisted one that the user is in.
#[derive(Clone, Copy, Debug)]
enum UserAction {
    Meet { with: usize, breaks_after_turns: Option<usize> },
    Mail,
    Create,
    Group(usize, usize),
    Add(usize),
    Write,
    LeaveRoom,
    Remove(usize),
    Link,
    BackUp,
    Restore,
    Retire,
}

/// What must happen in some run, or the runs prove nothing about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Situation {
    TextByMeeting,
    TextByMail,
    TextInGroup,
    TextAfterRemoval,
    RoomByMail,
    RoomFromOwnDevice,
    RoomLeft,
    RoomRestored,
    RoomInherited,
    RetirementCopied,
    AddingInterrupted,
}

struct World {
    profiles: Vec<SimProfile>,
    backups: Vec<SimProfile>,
    relay: SimRelay,
    oracle: Oracle,
    reached: BTreeSet<Situation>,
    now_ms: u64,
    rng: StdRng,
    trace: Vec<String>,
}

pub(in crate::account::simulator) fn run(seed: u64) -> RunReport {
    let mut world = World::new(seed);
    let result = world.play();
    RunReport { result, trace: world.trace }
}

#[test]
fn runs_reach_every_situation() {
    let mut missing = BTreeSet::from([
        Situation::TextByMeeting,
        Situation::TextByMail,
        Situation::TextInGroup,
        Situation::TextAfterRemoval,
        Situation::RoomByMail,
        Situation::RoomFromOwnDevice,
        Situation::RoomLeft,
        Situation::RoomRestored,
        Situation::RoomInherited,
        Situation::RetirementCopied,
        Situation::AddingInterrupted,
    ]);
    for seed in 0..SEEDS {
        let mut world = World::new(seed);
        assert_eq!(world.play(), Ok(()), "DISTCHAT_SEED={seed}");
        missing.retain(|situation| !world.reached.contains(situation));
        if missing.is_empty() {
            return;
        }
    }
    panic!("no run has reached {missing:?}");
}

/// Returns the members of a new team, the owner first. All have the whole roster.
fn colleagues(count: u8, now_ms: u64) -> Vec<SimProfile> {
    let mut owner = founder(now_ms);
    let mut devices = Vec::new();
    for person in 1..count {
        devices.push(join(person, invite(&mut owner), &mut owner));
    }
    for device in &mut devices {
        device.greet(&mut owner, None).unwrap();
    }
    devices.insert(OWNER, owner);
    devices.into_iter().map(SimProfile::new).collect()
}

/// Whether a text in a team's room has come in this step. Only unlisted rooms have texts here.
fn has_new_text(profile: &SimProfile) -> bool {
    profile.unchecked.iter().any(|post| post.message.kind() == kind::TEXT && post.room.expose().team_id().is_some())
}

impl World {
    fn new(seed: u64) -> Self {
        let now_ms = 20_000 * DAY_MS + seed;
        let mut rng = StdRng::seed_from_u64(seed);
        let mut profiles = colleagues(PEOPLE, now_ms);
        for profile in &mut profiles {
            profile.device.ignores_own_removal = rng.random();
        }
        Self {
            profiles,
            backups: Vec::new(),
            relay: SimRelay::default(),
            oracle: Oracle::default(),
            reached: BTreeSet::new(),
            now_ms,
            rng,
            trace: Vec::new(),
        }
    }

    fn play(&mut self) -> Result<(), Stop> {
        // One room has members from the start, so that the random steps have something to work on.
        self.step(OWNER, UserAction::Create)?;
        self.step(OWNER, UserAction::Add(1))?;
        self.step(OWNER, UserAction::Add(2))?;
        self.mail_round()?;
        for _ in 0..STEPS {
            self.random_step()?;
        }
        self.mail_round()?;
        self.settle()?;

        let log = &self.profiles[OWNER].device.record().unwrap().team().log;
        let has_retirement = log.iter().any(|entry| matches!(entry.action(), Action::Retire(..)));
        self.note(Situation::RetirementCopied, has_retirement);
        self.oracle.check_agreement(&self.profiles)
    }

    fn mail_round(&mut self) -> Result<(), Stop> {
        for at in 0..self.profiles.len() {
            self.step(at, UserAction::Mail)?;
        }
        Ok(())
    }

    /// Lets everybody meet everybody, until nothing changes.
    fn settle(&mut self) -> Result<(), Stop> {
        let summary = |world: &Self| -> Vec<_> {
            world.profiles.iter().map(|profile| (profile.account().clone(), profile.post_count())).collect()
        };
        for _ in 0..MAX_ROUNDS {
            let before = summary(self);
            for (at, with) in pairs(self.profiles.len()) {
                self.step(at, UserAction::Meet { with, breaks_after_turns: None })?;
            }
            if before == summary(self) {
                return Ok(());
            }
        }
        Err(Stop::Violation("the team does not settle".to_owned()))
    }

    fn random_step(&mut self) -> Result<(), Stop> {
        let count = self.profiles.len();
        let at = self.rng.random_range(0..count);
        let other = self.rng.random_range(0..count);
        let (at, action) = match self.rng.random_range(0..100) {
            0..20 => (at, UserAction::Meet { with: other, breaks_after_turns: None }),
            20..26 => (at, UserAction::Meet { with: other, breaks_after_turns: Some(self.rng.random_range(0..3)) }),
            26..44 => (at, UserAction::Mail),
            44..48 => (at, UserAction::Create),
            48..53 => (at, UserAction::Group(other, self.rng.random_range(0..count))),
            53..65 => (at, UserAction::Add(other)),
            65..78 => (at, UserAction::Write),
            // The owner is the first to know of a removal.
            78..83 => (OWNER, UserAction::Write),
            83..86 => (OWNER, UserAction::Remove(other)),
            86..90 => (at, UserAction::LeaveRoom),
            90..92 => (at, UserAction::Link),
            92..95 => (at, UserAction::BackUp),
            95..98 => (at, UserAction::Restore),
            _ => (at, UserAction::Retire),
        };
        // Interrupted retirements have a world of their own.
        let may_crash = !matches!(action, UserAction::Retire);
        if may_crash && self.rng.random_bool(0.15) {
            self.profiles[at].device.writes_until_crash = Some(self.rng.random_range(0..4));
        }
        self.step(at, action)
    }

    fn step(&mut self, at: usize, action: UserAction) -> Result<(), Stop> {
        self.now_ms += 60_000;
        for (index, profile) in self.profiles.iter_mut().enumerate() {
            profile.device.now_ms = self.now_ms + index as u64 * CLOCK_OFFSET_MS;
        }
        let result = self.act(at, action);
        // A crash that has not struck during the step strikes now. Intents wait for the next step, which may bring a removal.
        let device = &mut self.profiles[at].device;
        if device.writes_until_crash.is_some() {
            device.restart();
            let has_intents = !device.account.intents.is_empty();
            self.note(Situation::AddingInterrupted, has_intents);
        }

        let state = |profile: &SimProfile| format!("{}/{}", describe(&profile.device), profile.joined_unlisted().len());
        let states: Vec<String> = self.profiles.iter().map(state).collect();
        self.trace.push(format!("{at}: {action:?} {result:?} {}", states.join(" ")));
        match result {
            Ok(()) | Err(Stop::Crash) => self.oracle.check_secrecy(&mut self.profiles),
            Err(violation) => Err(violation),
        }
    }

    fn note(&mut self, situation: Situation, is_reached: bool) {
        if is_reached {
            self.reached.insert(situation);
        }
    }

    fn act(&mut self, at: usize, action: UserAction) -> Result<(), Stop> {
        let people: Vec<AuthorId> = self.profiles.iter().map(SimProfile::me).collect();
        let has_place = self.profiles.len() < MAX_PROFILES;
        match action {
            UserAction::Meet { with, breaks_after_turns } => self.meet(at, with, breaks_after_turns)?,
            UserAction::Mail => self.mail(at)?,
            UserAction::Create => {
                let lifetime = self.rng.random_bool(0.3).then_some("30d");
                self.create(at, "deal", lifetime, &[])?;
            }
            UserAction::Group(one, other) => self.create(at, GROUP_LABEL, None, &[people[one], people[other]])?,
            UserAction::Add(who) => self.add(at, people[who])?,
            UserAction::Write => self.write(at),
            UserAction::LeaveRoom => self.leave_room(at)?,
            UserAction::Remove(who) => {
                let command = TeamCommand::Change(TeamChange::Remove(people[who]), Vec::new());
                self.profiles[at].device.take(TeamInput::Command(command))?;
            }
            UserAction::Link if has_place => {
                let linked = self.profiles[at].link(DeviceId(self.rng.random()))?;
                self.profiles.push(linked);
                self.meet(self.profiles.len() - 1, at, None)?;
            }
            UserAction::BackUp => self.backups.push(self.profiles[at].clone()),
            UserAction::Restore if has_place => self.restore()?,
            UserAction::Retire if has_place => self.retire(at)?,
            UserAction::Link | UserAction::Restore | UserAction::Retire => {}
        }
        self.profiles[at].upkeep()
    }

    fn meet(&mut self, at: usize, with: usize, breaks_after_turns: Option<usize>) -> Result<(), Stop> {
        let Ok([one, other]) = self.profiles.get_disjoint_mut([at, with]) else { return Ok(()) };
        let rooms_before = one.joined_unlisted().len();
        network::meet(one, other, breaks_after_turns)?;
        let has_own_room = one.me() == other.me() && one.joined_unlisted().len() > rooms_before;
        let has_text = has_new_text(one);
        self.note(Situation::RoomFromOwnDevice, has_own_room);
        self.note(Situation::TextByMeeting, has_text);
        Ok(())
    }

    fn mail(&mut self, at: usize) -> Result<(), Stop> {
        let profile = &mut self.profiles[at];
        let rooms_before = profile.joined_unlisted().len();
        self.relay.exchange(profile)?;
        let has_room = profile.joined_unlisted().len() > rooms_before;
        let has_text = has_new_text(profile);
        self.note(Situation::RoomByMail, has_room);
        self.note(Situation::TextByMail, has_text);
        Ok(())
    }

    fn create(&mut self, at: usize, label: &str, lifetime: Option<&str>, with: &[AuthorId]) -> Result<(), Stop> {
        if self.oracle.room_count() == MAX_ROOMS {
            return Ok(());
        }
        let profile = &mut self.profiles[at];
        let input = profile.creating(label, lifetime, with);
        let Ok(Some(room)) = profile.device.try_commit(input)? else { return Ok(()) };
        self.oracle.note_created(&profile.account().rooms.get(room).unwrap().name, profile.me());
        for &who in with {
            self.oracle.note_added(room, who, profile.me());
        }
        Ok(())
    }

    fn any_room(&mut self, at: usize) -> Option<SecretName> {
        let joined = self.profiles[at].joined_unlisted();
        if joined.is_empty() {
            return None;
        }
        let index = self.rng.random_range(0..joined.len());
        Some(joined[index].clone())
    }

    fn add(&mut self, at: usize, who: AuthorId) -> Result<(), Stop> {
        let Some(room) = self.any_room(at) else { return Ok(()) };
        let profile = &mut self.profiles[at];
        let input = profile.adding(room.topic, who);
        let is_taken = profile.device.commit(input)?;
        if is_taken {
            self.oracle.note_added(room.topic, who, profile.me());
        }
        Ok(())
    }

    fn write(&mut self, at: usize) {
        let Some(room) = self.any_room(at) else { return };
        let profile = &mut self.profiles[at];
        if rooms::refusal(profile.account(), room.topic).is_some() {
            return;
        }
        profile.post(&room, kind::TEXT, b"between us".to_vec());
        let is_group = profile.account().is_group(room.topic);
        let removals = profile.device.known_removals();
        let has_removed_member = removals.iter().any(|(who, _)| self.oracle.was_added(room.topic, *who));
        self.note(Situation::TextInGroup, is_group);
        self.note(Situation::TextAfterRemoval, has_removed_member);
    }

    fn leave_room(&mut self, at: usize) -> Result<(), Stop> {
        let Some(room) = self.any_room(at) else { return Ok(()) };
        let profile = &mut self.profiles[at];
        profile.leave(room.topic)?;
        self.oracle.note_left(room.topic, profile.me());
        let has_left = !profile.is_in(room.topic);
        self.note(Situation::RoomLeft, has_left);
        Ok(())
    }

    fn restore(&mut self) -> Result<(), Stop> {
        let Some(mut restored) = self.backups.pop() else { return Ok(()) };
        restored.device.restart();
        restored.device.commit(AccountInput::Copied)?;
        self.note(Situation::RoomRestored, !restored.joined_unlisted().is_empty());
        self.profiles.push(restored);
        Ok(())
    }

    /// The old key's devices go on running, as they would for a thief. The owner lets the new key in.
    fn retire(&mut self, at: usize) -> Result<(), Stop> {
        let owner_key = self.profiles[OWNER].me();
        // No other key has this seed, since profiles are only ever added.
        let key_seed = self.profiles.len() as u8;
        let old = &mut self.profiles[at];
        let is_member = old.device.record().is_some_and(|record| record.check_member(old.me()).is_ok());
        if !is_member || old.me() == owner_key || self.oracle.is_retired(old.me()) {
            return Ok(());
        }
        let mut heir = old.retire(key_seed)?;
        self.oracle.note_retired(old, heir.me());
        // Otherwise the key stays in the team until a member copies its retirement.
        let leaves_team = self.rng.random_bool(0.3);
        if leaves_team {
            let command = TeamCommand::Retire { heir: heir.me(), nick: String::new(), tips: Vec::new() };
            old.device.take(TeamInput::Command(command))?;
        }

        let owner = &mut self.profiles[OWNER].device;
        heir.device.commit(AccountInput::JoinTeam(invite(owner).unwrap(), String::new()))?;
        heir.device.greet(owner, None)?;
        let has_joined = owner.record().unwrap().team().role(heir.me()).is_some();
        self.note(Situation::RoomInherited, has_joined && !heir.joined_unlisted().is_empty());
        self.profiles.push(heir);
        Ok(())
    }
}
