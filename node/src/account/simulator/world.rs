//! The users: what they do, on which device, and when.

use distchat_crdt::{
    AuthorId, DeviceId,
    relay::{RelayAddress, Token},
};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};

use super::{
    Stop,
    device::{Device, Disk},
    network::{self, Mailbox, RETENTION_MS},
    oracle::{self, MEMBERS, OUTCAST, Oracle},
    require,
};
use crate::{
    account::{
        Account, DAY_MS, Input,
        contacts::ContactInput,
        devices::{DeviceInput, Devices},
        invitations::{self, Pending, Relation},
        members, moves,
        names::Label,
        plan::Plan,
        relays::Offer,
        successors::MEMBERS_UNKNOWN,
    },
    model::private::Standing,
};

const STEPS: usize = 50;
const MAX_DEVICES: usize = 3;
const MINUTE_MS: u64 = 60_000;

#[derive(Clone, Copy, Debug)]
enum Action {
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
    devices: Vec<Device>,
    backups: Vec<Disk>,
    mailbox: Mailbox,
    oracle: Oracle,
    now_ms: u64,
    rng: StdRng,
    trace: Vec<String>,
}

impl World {
    /// Returns the verdict, and the steps.
    pub(super) fn run(seed: u64) -> (Result<(), Stop>, Vec<String>) {
        let (devices, backups, mailbox, oracle, trace) = Default::default();
        let (now_ms, rng) = (20_000 * DAY_MS, StdRng::seed_from_u64(seed));
        let mut world = Self { devices, backups, mailbox, oracle, now_ms, rng, trace };
        (world.play(), world.trace)
    }

    fn play(&mut self) -> Result<(), Stop> {
        self.found_team()?;
        (0..STEPS).try_for_each(|_| self.random_step())?;

        // Nobody is online together, and the relay has deleted what it had.
        let all = 0..self.devices.len();
        self.step(0, Action::Wait { days: RETENTION_MS / DAY_MS + 5 })?;
        self.settle(all.clone().flat_map(|at| [(at, Action::Mail), (at, Action::Accept)]).collect())?;
        self.oracle.check_invited(&self.devices, false)?;

        for (at, with) in all.flat_map(|at| (0..at).map(move |with| (at, with))) {
            self.step(at, Action::Meet { with, is_far: false })?;
        }
        self.oracle.check_invited(&self.devices, true)?;

        let first = |at: usize| self.devices.iter().position(|it| it.me() == self.devices[at].me()).unwrap();
        for (at, with) in Vec::from_iter((0..self.devices.len()).map(|at| (at, first(at)))).repeat(2) {
            self.step(at, Action::Meet { with, is_far: false })?;
        }
        self.oracle.check_agreement(&self.devices)
    }

    fn found_team(&mut self) -> Result<(), Stop> {
        MEMBERS.into_iter().chain([OUTCAST]).for_each(|person| _ = self.add(Disk::new(Account::new(person))));
        let relay = RelayAddress::new("relay.example.org", 7652, [9; 32], Token([7; 15])).unwrap();
        let (founder, others) = self.devices.split_first_mut().unwrap();
        for label in &["team", "ops"][..self.rng.random_range(1..=2)] {
            let label = Label::of(&label.parse().unwrap()).unwrap();
            let room = founder.commit(Input::Create(label, None, Some(relay.clone())))?.unwrap();
            for device in others.iter_mut() {
                let room = founder.disk.account.rooms.get(room).unwrap().name.clone();
                let relay = Some(Offer { relay: relay.clone(), is_outdated: false });
                device.commit(Input::Accept { room, from: None, relay, seen: device.disk.seen.clone() })?;
            }
        }
        self.devices.iter_mut().try_for_each(Device::upkeep)?;
        self.settle((0..self.devices.len()).map(|at| (at, Action::Mail)).collect())
    }

    /// Repeats steps until they change nothing.
    fn settle(&mut self, steps: Vec<(usize, Action)>) -> Result<(), Stop> {
        let writes = |world: &Self| world.devices.iter().map(|device| device.writes).sum::<u64>();
        let mut idle = 0;
        for _ in 0..30 {
            let before = writes(self);
            steps.iter().try_for_each(|(at, action)| self.step(*at, *action))?;
            // A deposit is no write, and is fetched in the next round.
            idle = if writes(self) == before { idle + 1 } else { 0 };
            if idle == 2 {
                break;
            }
        }
        require(idle == 2, || "the devices do not come to rest".to_owned())
    }

    fn random_step(&mut self) -> Result<(), Stop> {
        let [at, with] = [(); 2].map(|()| self.rng.random_range(0..self.devices.len()));
        let action = match self.rng.random_range(0..100) {
            0..20 => Action::Meet { with, is_far: self.rng.random() },
            20..44 => Action::Mail,
            44..60 => Action::Accept,
            60..68 => Action::Move { removes: self.rng.random() },
            68..79 => Action::ToggleBlock,
            79..82 => Action::Link,
            82..89 => Action::BackUp,
            89..94 => Action::Restore,
            _ => Action::Wait { days: self.rng.random_range(1..60) },
        };
        self.devices[at].fuse = self.rng.random_bool(0.4).then(|| self.rng.random_range(0..20));
        self.step(at, action)
    }

    fn step(&mut self, at: usize, action: Action) -> Result<(), Stop> {
        self.pass(MINUTE_MS);
        let before = self.devices[at].writes;
        let result = self.act(at, action).and_then(|()| self.devices[at].upkeep());
        let device = &mut self.devices[at];
        let mut line = format!("{at} {} {action:?}: {result:?}", device.name());
        for room in device.disk.account.rooms.iter().filter(|it| it.partner.is_none() && device.writes != before) {
            line += &format!(" {}={}", room.alias, room.topic().short());
        }
        self.trace.push(line);
        device.fuse = None;
        if result == Err(Stop::Crash) { device.restart() } else { result }
    }

    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.devices.iter_mut().for_each(|device| device.now_ms = self.now_ms);
    }

    fn act(&mut self, at: usize, action: Action) -> Result<(), Stop> {
        let me = self.devices[at].me();
        let has_space = self.count(me) < MAX_DEVICES;
        let device = &mut self.devices[at];
        match action {
            Action::Meet { with, is_far } => self.meet(at, with, is_far)?,
            Action::Mail => self.mailbox.exchange(device)?,
            Action::Accept => accept_all(device)?,
            Action::Move { removes } if me != OUTCAST => self.move_on(at, removes)?,
            Action::ToggleBlock if me != OUTCAST => {
                let blocks = device.disk.account.rooms.standing_of(OUTCAST) != Some(Standing::Blocked);
                let input = if blocks { ContactInput::Block } else { ContactInput::Allow };
                device.commit(Input::Contact(input(OUTCAST, device.disk.seen.people.clone())))?;
                self.oracle.note_block(device, blocks);
            }
            Action::Link if has_space => {
                device.commit(Input::Device(DeviceInput::Grant))?;
                let from = device.disk.account.devices.identity().unwrap();
                let devices = Devices::linked(DeviceId(self.rng.random()), &from, None, self.now_ms);
                let new = self.add(Disk::new(Account { devices, ..Account::new(me) }));
                self.set_up(at, new)?;
            }
            Action::BackUp => self.backups.push(device.disk.clone()),
            Action::Restore if has_space => {
                if let Some(backup) = self.backups.iter().find(|it| it.account.me == me).cloned() {
                    let new = self.add(backup);
                    self.devices[new].commit(Input::Copied)?;
                    self.devices[new].upkeep()?;
                    self.set_up(at, new)?;
                }
            }
            Action::Wait { days } => {
                self.pass(days * DAY_MS);
                self.devices.iter_mut().for_each(|it| it.plan = Plan::of(&it.disk.account, &it.disk.seen, it.now_ms));
            }
            Action::Move { .. } | Action::ToggleBlock | Action::Link | Action::Restore => {}
        }
        Ok(())
    }

    fn count(&self, person: AuthorId) -> usize {
        self.devices.iter().filter(|device| device.me() == person).count()
    }

    fn add(&mut self, mut disk: Disk) -> usize {
        let me = disk.account.me;
        disk.account.devices.name = format!("{}{}", char::from(me.0[0]), self.count(me));
        self.devices.push(Device::new(disk, self.now_ms, self.rng.random()));
        self.devices.len() - 1
    }

    /// The user sits at both devices, and starts one that crashes again.
    fn set_up(&mut self, at: usize, new: usize) -> Result<(), Stop> {
        match self.meet(at, new, false) {
            Err(Stop::Crash) => self.devices[at].restart().and_then(|()| self.meet(at, new, false)),
            other => other,
        }
    }

    fn meet(&mut self, at: usize, with: usize, is_far: bool) -> Result<(), Stop> {
        let Ok([one, other]) = self.devices.get_disjoint_mut([at, with]) else { return Ok(()) };
        let result = network::meet(one, other, is_far, &self.oracle);
        other.upkeep().and(result)
    }

    /// Does what `remove` and `move` do: everybody comes along who is not excluded.
    fn move_on(&mut self, at: usize, removes: bool) -> Result<(), Stop> {
        let device = &mut self.devices[at];
        let (account, seen) = (&device.disk.account, device.disk.seen.clone());
        let Some(&room) = Vec::from_iter(account.rooms.current()).choose(&mut self.rng) else { return Ok(()) };
        let candidates = members::candidates(account, &seen, room.topic(), removes.then_some(OUTCAST).as_slice(), &[]);
        let members = Vec::from_iter(candidates.into_iter().filter(|(_, why)| why.is_none()).map(|(author, _)| author));
        let (label, has_outcast) = (Label(room.name.expose().label().parse().unwrap()), members.contains(&OUTCAST));
        match device.commit(Input::Move { room: room.alias.name(), label, members, seen }) {
            Err(Stop::Violation(refusal)) if refusal.contains(MEMBERS_UNKNOWN) => {}
            successor => self.oracle.note_move(device, successor?.unwrap(), has_outcast),
        }
        Ok(())
    }
}

/// Follows the program's advice: of rivals the earlier one, and none that takes back a removal.
fn accept_all(device: &mut Device) -> Result<(), Stop> {
    loop {
        let (account, seen) = (&device.disk.account, device.disk.seen.clone());
        let is_advised = |it: &Pending<'_>| {
            let is_earlier = || {
                moves::open(account, &seen)
                    .iter()
                    .any(|(mark, moved)| *mark == it.content.room.mark && moved.is_earlier)
            };
            let takes_back =
                it.content.invited.contains(&OUTCAST) && oracle::knows_of_removal(device, &it.content.room);
            !takes_back && (!matches!(it.relation, Some(Relation::Rival(_))) || is_earlier())
        };
        let Some(next) = invitations::pending(account, &seen).into_iter().find(is_advised) else { return Ok(()) };
        let (room, from) = (next.content.room.clone(), Some(next.from));
        let relay = next.relay.map(|relay| Offer { relay, is_outdated: false });
        device.commit(Input::Accept { room, from, relay, seen })?;
        device.upkeep()?;
    }
}
