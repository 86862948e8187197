//! Exhaustive tests of two replicas that meet. They cover every order in which a network and two disks can act, with a
//! limited number of deviations from chronological order, and every single fault at every moment.
//!
//! The replicas are the real ones, run from the start for each schedule (Emmi, Qadeer and Rakamaric, *Delay-bounded
//! scheduling*, 2011). The simulator draws random samples from far larger worlds. Here nothing is left to chance.

use std::time::Duration;

use distchat_crdt::{Draft, Message, Timestamp, kind};

use crate::world::{START_MS, Step, World, room_id};

/// A longer schedule is considered endless.
const MAX_STEPS: usize = 80;

/// An additional event that happens once in a schedule.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// A request or an answer is lost, and the asker learns of it.
    Lost,
    /// A replica restarts from its disk.
    Crash,
    /// Nothing arrives until the next deadline of a replica.
    Wait,
    /// A host writes a message, and gossip loses it.
    Said,
}

/// Three messages by two authors. The last one refers to the others.
fn messages(world: &World) -> Vec<Message> {
    let mut messages: Vec<Message> = Vec::new();
    for n in 0..3 {
        let draft = Draft {
            room: room_id(),
            seq: n / 2,
            time: Timestamp::from_millis(START_MS - 1000 + n),
            prev: (n == 2).then(|| messages[0].key()),
            seen: if n == 2 { vec![messages[1].key()] } else { Vec::new() },
            kind: kind::TEXT,
            body: format!("message {n}").into_bytes(),
        };
        messages.push(draft.sign(&world.hosts[n as usize % 2].keys).unwrap());
    }
    messages
}

/// Connects two hosts. Each bit of `held` stands for a message that the host already has.
fn met(held: [u8; 2]) -> World {
    let mut world = World::new(2);
    world.gossip = false;
    let all = messages(&world);
    for (host, held) in held.into_iter().enumerate() {
        let some: Vec<Message> = (0..3).filter(|n| held & (1 << n) != 0).map(|n| all[n].clone()).collect();
        world.give(host, &some);
    }
    world.connect(0, 1);
    world
}

/// The result of running one schedule.
struct ScheduleRun {
    world: World,
    /// How many options there were at each step.
    options: Vec<usize>,
    fault_happened: bool,
}

/// Runs one schedule. `path` chooses an option at each step; beyond its end, the first option is taken.
fn run(held: [u8; 2], fault: Option<Fault>, mut deviations: usize, path: &[usize]) -> ScheduleRun {
    let mut world = met(held);
    let mut options = Vec::new();
    let mut pending_fault = fault;
    loop {
        let pending = world.pending();
        if pending.is_empty() || options.len() >= MAX_STEPS {
            return ScheduleRun { world, options, fault_happened: pending_fault != fault };
        }
        let in_order = if deviations > 0 { pending.len() } else { 1 };
        let mut steps: Vec<Step> = pending.iter().take(in_order).map(|number| Step::Happen(*number)).collect();
        match pending_fault {
            None => {}
            Some(Fault::Lost) => {
                steps.extend(
                    pending.iter().filter(|number| world.may_be_lost(**number)).map(|number| Step::Lose(*number)),
                );
            }
            Some(Fault::Crash) => steps.extend([0, 1].map(Step::Crash)),
            Some(Fault::Wait) => steps.push(Step::Wait),
            Some(Fault::Said) => steps.extend([0, 1].map(Step::Say)),
        }
        let chosen = path.get(options.len()).copied().unwrap_or(0);
        options.push(steps.len());
        if chosen >= in_order {
            pending_fault = None;
        } else if chosen > 0 {
            deviations -= 1;
        }
        world.step(steps[chosen]);
    }
}

/// Runs all schedules of two hosts that hold these messages, and returns how many there were.
fn every_schedule(held: [u8; 2], fault: Option<Fault>, deviations: usize) -> usize {
    let mut path = Vec::new();
    let mut count = 0;
    loop {
        let ScheduleRun { mut world, options, fault_happened } = run(held, fault, deviations, &path);
        path.resize(options.len(), 0);
        count += 1;
        let schedule = format!("{held:?}, {fault:?}, {path:?}");
        assert!(options.len() < MAX_STEPS, "it goes on for ever: {schedule}");
        let mut waited = 0;
        while !world.all_equal() {
            assert!(waited < 60, "{:?} after a minute: {schedule}", world.message_counts());
            world.run_for(Duration::from_secs(1));
            waited += 1;
        }

        let mut all = u64::from((held[0] | held[1]).count_ones());
        if fault_happened && fault == Some(Fault::Said) {
            all += 1;
        }
        assert_eq!(world.message_counts(), [all; 2], "{schedule}");
        for host in &world.hosts {
            assert!(host.offences.is_empty(), "{:?}: {schedule}", host.offences);
        }
        // Advance to the next path, like an odometer.
        while let Some(chosen) = path.pop() {
            if chosen + 1 < options[path.len()] {
                path.push(chosen + 1);
                break;
            }
        }
        if path.is_empty() {
            return count;
        }
    }
}

fn check_all_holdings(fault: Option<Fault>, deviations: usize) {
    // Nothing, everything, overlapping and disjoint parts, and a set with a hole.
    for held in [[0, 0], [0, 7], [7, 0], [1, 2], [2, 1], [3, 5], [5, 3], [4, 7], [7, 3], [7, 7]] {
        let count = every_schedule(held, fault, deviations);
        println!("{held:?} {fault:?}: {count} schedules");
        assert!(count > 50, "{count} schedules are not all");
    }
}

#[test]
fn converges_in_every_order() {
    check_all_holdings(None, 3);
}

#[test]
#[ignore = "slow"]
fn converges_despite_any_loss() {
    check_all_holdings(Some(Fault::Lost), 1);
}

#[test]
#[ignore = "slow"]
fn converges_despite_any_crash() {
    check_all_holdings(Some(Fault::Crash), 1);
}

#[test]
#[ignore = "slow"]
fn converges_despite_any_delay() {
    check_all_holdings(Some(Fault::Wait), 1);
}

#[test]
#[ignore = "slow"]
fn converges_despite_concurrent_posts() {
    check_all_holdings(Some(Fault::Said), 1);
}
