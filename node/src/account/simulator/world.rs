//! The users: what they do, on which device, and when.
//!
//! `at` and `with` are indexes of devices. The *outcast* is the one person who gets removed and blocked.

use distchat_crdt::{
    AuthorId, DeviceId,
    relay::{RelayAddress, Token},
};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

use super::{
    RunReport, Stop,
    device::{Disk, SimDevice},
    network::{self, RETENTION_MS, SimMailbox},
    oracle::{self, MEMBERS, OUTCAST, Oracle},
    pairs, require,
};
use crate::{
    account::{
        Account, AccountInput, DAY_MS,
        contacts::ContactInput,
        devices::{DeviceInput, Devices},
        invitations::{self, Pending, Relation},
        members, moves,
        names::Label,
        plan::AccessPlan,
        relays::Offer,
        successors::MEMBERS_UNKNOWN,
    },
    model::private::Standing,
};

const STEPS: usize = 50;
const MAX_DEVICES: usize = 3;
const MINUTE_MS: u64 = 60_000;
/// Within this many rounds, the devices must stop writing.
const MAX_ROUNDS: usize = 30;

#[derive(Clone, Copy, Debug)]
enum UserAction {
    Meet { with: usize, is_far: bool },
    Mail,
    Accept,
    Move { removes: bool },
    ToggleBlock,
    Link,
    BackUp,
    Restore,
    Wait { days: u64 },
}

pub(super) struct World {
    devices: Vec<SimDevice>,
    backups: Vec<Disk>,
    mailbox: SimMailbox,
    oracle: Oracle,
    now_ms: u64,
    rng: StdRng,
    trace: Vec<String>,
}

impl World {
    pub(super) fn run(seed: u64) -> RunReport {
        let mut world = Self {
            devices: Vec::new(),
            backups: Vec::new(),
            mailbox: SimMailbox::default(),
            oracle: Oracle::default(),
            now_ms: 20_000 * DAY_MS,
            rng: StdRng::seed_from_u64(seed),
            trace: Vec::new(),
        };
        let result = world.play();
        RunReport { result, trace: world.trace }
    }

    fn play(&mut self) -> Result<(), Stop> {
        self.create_rooms()?;
        for _ in 0..STEPS {
            self.random_step()?;
        }

        // Nobody is online together, and the relay has deleted what it had.
        let all = 0..self.devices.len();
        self.step(0, UserAction::Wait { days: RETENTION_MS / DAY_MS + 5 })?;
        self.settle(all.clone().flat_map(|at| [(at, UserAction::Mail), (at, UserAction::Accept)]).collect())?;
        let all_have_met = false;
        self.oracle.check_invited(&self.devices, all_have_met)?;

        for (at, with) in pairs(self.devices.len()) {
            self.step(at, UserAction::Meet { with, is_far: false })?;
        }
        let all_have_met = true;
        self.oracle.check_invited(&self.devices, all_have_met)?;

        // Each person's first device collects their decisions in one round, and hands them out in the next.
        for _ in 0..2 {
            for at in all.clone() {
                let person = self.devices[at].me();
                let first = self.devices.iter().position(|device| device.me() == person).unwrap();
                self.step(at, UserAction::Meet { with: first, is_far: false })?;
            }
        }
        self.oracle.check_agreement(&self.devices)
    }

    fn create_rooms(&mut self) -> Result<(), Stop> {
        for person in MEMBERS.into_iter().chain([OUTCAST]) {
            self.add(Disk::new(Account::new(person)));
        }
        let relay = RelayAddress::new("relay.example.org", 7652, [9; 32], Token([7; 15])).unwrap();
        let (founder, others) = self.devices.split_first_mut().unwrap();
        for label in &["team", "ops"][..self.rng.random_range(1..=2)] {
            let label = Label::of(&label.parse().unwrap()).unwrap();
            let room = founder.commit(AccountInput::Create(label, None, Some(relay.clone())))?.unwrap();
            for device in others.iter_mut() {
                let room = founder.disk.account.rooms.get(room).unwrap().name.clone();
                let relay = Some(Offer { relay: relay.clone(), is_outdated: false });
                device.commit(AccountInput::Accept {
                    room,
                    from: None,
                    relay,
                    observed: device.disk.observed.clone(),
                })?;
            }
        }
        for device in &mut self.devices {
            device.upkeep()?;
        }
        self.settle((0..self.devices.len()).map(|at| (at, UserAction::Mail)).collect())
    }

    /// Repeats steps until they change nothing.
    fn settle(&mut self, steps: Vec<(usize, UserAction)>) -> Result<(), Stop> {
        let writes = |world: &Self| world.devices.iter().map(|device| device.writes).sum::<u64>();
        let mut idle_rounds = 0;
        for _ in 0..MAX_ROUNDS {
            let before = writes(self);
            for &(at, action) in &steps {
                self.step(at, action)?;
            }
            // One round without a write is not enough: it may have deposited what the next one fetches.
            idle_rounds = if writes(self) == before { idle_rounds + 1 } else { 0 };
            if idle_rounds == 2 {
                break;
            }
        }
        require(idle_rounds == 2, || "the devices do not come to rest".to_owned())
    }

    fn random_step(&mut self) -> Result<(), Stop> {
        let at = self.rng.random_range(0..self.devices.len());
        let with = self.rng.random_range(0..self.devices.len());
        let action = match self.rng.random_range(0..100) {
            0..20 => UserAction::Meet { with, is_far: self.rng.random() },
            20..44 => UserAction::Mail,
            44..60 => UserAction::Accept,
            60..68 => UserAction::Move { removes: self.rng.random() },
            68..79 => UserAction::ToggleBlock,
            79..82 => UserAction::Link,
            82..89 => UserAction::BackUp,
            89..94 => UserAction::Restore,
            _ => UserAction::Wait { days: self.rng.random_range(1..60) },
        };
        let may_crash = self.rng.random_bool(0.4);
        self.devices[at].writes_until_crash = if may_crash { Some(self.rng.random_range(0..20)) } else { None };
        self.step(at, action)
    }

    fn step(&mut self, at: usize, action: UserAction) -> Result<(), Stop> {
        self.pass(MINUTE_MS);
        let before = self.devices[at].writes;
        let result = self.act(at, action).and_then(|()| self.devices[at].upkeep());
        let device = &mut self.devices[at];
        let mut line = format!("{at} {} {action:?}: {result:?}", device.name());
        for room in device.disk.account.rooms.iter().filter(|room| room.partner.is_none() && device.writes != before) {
            line += &format!(" {}={}", room.alias, room.topic().short());
        }
        self.trace.push(line);
        device.writes_until_crash = None;
        if result == Err(Stop::Crash) { device.restart() } else { result }
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        for device in &mut self.devices {
            device.now_ms = self.now_ms;
        }
    }

    fn act(&mut self, at: usize, action: UserAction) -> Result<(), Stop> {
        let me = self.devices[at].me();
        let has_space = self.count(me) < MAX_DEVICES;
        let device = &mut self.devices[at];
        match action {
            UserAction::Meet { with, is_far } => self.meet(at, with, is_far)?,
            UserAction::Mail => self.mailbox.exchange(device)?,
            UserAction::Accept => accept_all(device)?,
            UserAction::Move { removes } if me != OUTCAST => self.move_on(at, removes)?,
            UserAction::ToggleBlock if me != OUTCAST => {
                let blocks = device.disk.account.rooms.standing_of(OUTCAST) != Some(Standing::Blocked);
                let input = if blocks { ContactInput::Block } else { ContactInput::Allow };
                device.commit(AccountInput::Contact(input(OUTCAST, device.disk.observed.people.clone())))?;
                self.oracle.note_block(device, blocks);
            }
            UserAction::Link if has_space => {
                device.commit(AccountInput::Device(DeviceInput::Grant))?;
                let from = device.disk.account.devices.identity().unwrap();
                let devices = Devices::linked(DeviceId(self.rng.random()), &from, None, self.now_ms);
                let new = self.add(Disk::new(Account { devices, ..Account::new(me) }));
                self.set_up(at, new)?;
            }
            UserAction::BackUp => self.backups.push(device.disk.clone()),
            UserAction::Restore if has_space => {
                if let Some(backup) = self.backups.iter().find(|backup| backup.account.me == me).cloned() {
                    let new = self.add(backup);
                    self.devices[new].commit(AccountInput::Copied)?;
                    self.devices[new].upkeep()?;
                    self.set_up(at, new)?;
                }
            }
            UserAction::Wait { days } => {
                self.pass(days * DAY_MS);
                for device in &mut self.devices {
                    device.plan = AccessPlan::of(&device.disk.account, &device.disk.observed, device.now_ms);
                }
            }
            UserAction::Move { .. } | UserAction::ToggleBlock | UserAction::Link | UserAction::Restore => {}
        }
        Ok(())
    }

    fn count(&self, person: AuthorId) -> usize {
        self.devices.iter().filter(|device| device.me() == person).count()
    }

    fn add(&mut self, mut disk: Disk) -> usize {
        let me = disk.account.me;
        disk.account.devices.name = format!("{}{}", char::from(me.0[0]), self.count(me));
        self.devices.push(SimDevice::new(disk, self.now_ms, self.rng.random()));
        self.devices.len() - 1
    }

    /// Lets a new device meet an old one. The user sits at both, and so repeats the meeting after a crash.
    fn set_up(&mut self, at: usize, new: usize) -> Result<(), Stop> {
        match self.meet(at, new, false) {
            Err(Stop::Crash) => {
                self.devices[at].restart()?;
                self.meet(at, new, false)
            }
            other => other,
        }
    }

    fn meet(&mut self, at: usize, with: usize, is_far: bool) -> Result<(), Stop> {
        let Ok([one, other]) = self.devices.get_disjoint_mut([at, with]) else { return Ok(()) };
        let result = network::meet(one, other, is_far, &self.oracle);
        // `step` does the upkeep of the device `at`. The other needs its own, also after a crash of the first.
        other.upkeep().and(result)
    }

    /// Does what `remove` and `move` do: everybody comes along who is not excluded.
    fn move_on(&mut self, at: usize, removes: bool) -> Result<(), Stop> {
        let device = &mut self.devices[at];
        let account = &device.disk.account;
        let rooms: Vec<_> = account.rooms.current().collect();
        let Some(&room) = rooms.choose(&mut self.rng) else { return Ok(()) };

        let observed = device.disk.observed.clone();
        let removed: &[AuthorId] = if removes { &[OUTCAST] } else { &[] };
        let mut candidates = members::candidates(account, &observed, room.topic(), removed, &[]);
        candidates.retain(|_, exclusion| exclusion.is_none());
        let members: Vec<AuthorId> = candidates.into_keys().collect();
        let has_outcast = members.contains(&OUTCAST);
        let label = Label(room.name.expose().label().parse().unwrap());
        match device.commit(AccountInput::Move { room: room.alias.name(), label, members, observed }) {
            Err(Stop::Violation(refusal)) if refusal.contains(MEMBERS_UNKNOWN) => {}
            successor => self.oracle.note_move(device, successor?.unwrap(), has_outcast),
        }
        Ok(())
    }
}

/// The program advises the earlier of two rival rooms, and no room that takes back a removal.
fn is_advised(device: &SimDevice, invitation: &Pending<'_>) -> bool {
    let room = &invitation.content.room;
    let takes_back = invitation.content.invited.contains(&OUTCAST) && oracle::knows_of_removal(device, room);
    if takes_back {
        return false;
    }
    if !matches!(invitation.relation, Some(Relation::Rival(_))) {
        return true;
    }
    let open = moves::open(&device.disk.account, &device.disk.observed);
    open.iter().any(|(mark, moved)| *mark == room.mark && moved.is_earlier)
}

fn accept_all(device: &mut SimDevice) -> Result<(), Stop> {
    loop {
        let observed = device.disk.observed.clone();
        let pending = invitations::pending(&device.disk.account, &observed);
        let Some(next) = pending.into_iter().find(|invitation| is_advised(device, invitation)) else { return Ok(()) };
        let room = next.content.room.clone();
        let from = Some(next.from);
        let relay = next.relay.map(|relay| Offer { relay, is_outdated: false });
        device.commit(AccountInput::Accept { room, from, relay, observed })?;
        device.upkeep()?;
    }
}
