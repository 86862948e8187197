//! Runs the real account of four people on up to three devices each, through months of virtual time.
//!
//! A [`device`] drives the core as a node does, and can crash before any write. The [`network`] carries messages between devices,
//! and through a mailbox with retention. The [`world`] plays the users, and the [`oracle`] judges from what they did.
//! [`teams`] has a world of its own.
//! `DISTCHAT_SEED` replays one seed and prints its steps. `DISTCHAT_SEEDS` sets how many run.

mod device;
mod network;
mod oracle;
mod teams;
mod world;

use std::{thread, time::Instant};

use self::world::World;
use super::planted::{Bug, PLANTED};

const DEFAULT_SEEDS: u64 = 300;

/// Why a step has ended early.
#[derive(Debug, PartialEq)]
enum Stop {
    Crash,
    Violation(String),
}

fn require(holds: bool, violation: impl FnOnce() -> String) -> Result<(), Stop> {
    if holds { Ok(()) } else { Err(Stop::Violation(violation())) }
}

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|value| value.parse().unwrap())
}

/// Returns each pair of device numbers once.
fn pairs(devices: usize) -> impl Iterator<Item = (usize, usize)> {
    (0..devices).flat_map(|at| (0..at).map(move |with| (at, with)))
}

#[derive(Debug, PartialEq)]
struct RunReport {
    result: Result<(), Stop>,
    /// One line for each step.
    trace: Vec<String>,
}

/// Runs a seed.
type Run = fn(u64) -> RunReport;

#[test]
#[ignore = "slow"]
fn invariants_hold() {
    run_seeds(World::run, DEFAULT_SEEDS);
}

#[test]
#[ignore = "slow"]
fn invariants_of_teams_hold() {
    run_seeds(teams::run, DEFAULT_SEEDS);
}

#[test]
fn invariants_of_unlisted_rooms_hold() {
    run_seeds(teams::unlisted::run, teams::unlisted::SEEDS);
}

#[test]
#[ignore = "slow"]
fn retiring_from_an_old_backup_undoes_nothing() {
    run_seeds(teams::retiring::run, DEFAULT_SEEDS);
    catch(teams::retiring::run, &[(Bug::RetiresUnheard, "changes are undone")]);
}

/// An admin who is out meets others who are out, and somebody whose join is void has a second device.
#[test]
fn all_devices_of_the_removed_know_it() {
    for seed in [1282, 1413] {
        assert_eq!(teams::run(seed).result, Ok(()), "DISTCHAT_SEED={seed}");
    }
}

fn run_seeds(run: Run, default_seeds: u64) {
    if let Some(seed) = variable("DISTCHAT_SEED") {
        let RunReport { result, trace } = run(seed);
        eprintln!("{}", trace.join("\n"));
        return result.unwrap();
    }
    let seeds = variable("DISTCHAT_SEEDS").unwrap_or(default_seeds);
    let started = Instant::now();
    let threads = thread::available_parallelism().map_or(1, usize::from);
    let failure = |seed| run(seed).result.err().map(|stop| format!("DISTCHAT_SEED={seed}: {stop:?}"));
    let failures: Vec<String> = thread::scope(|scope| {
        let mut workers = Vec::new();
        for first in 0..threads as u64 {
            let share = (first..seeds).step_by(threads);
            workers.push(scope.spawn(move || share.filter_map(failure).collect::<Vec<String>>()));
        }
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    eprintln!("{seeds} seeds in {:.1?}", started.elapsed());
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// These reach rare states: a block on a restored copy, a move before the last one's invitations are here, and removals in rival rooms.
#[test]
fn rare_seeds_hold() {
    for seed in [239, 3972, 4156, 3231, 6046, 7736, 9986] {
        assert_eq!(World::run(seed).result, Ok(()), "DISTCHAT_SEED={seed}");
    }
}

#[test]
fn seeds_replay_exactly() {
    assert_eq!(World::run(1), World::run(1));
    assert_eq!(teams::run(1), teams::run(1));
    assert_eq!(teams::unlisted::run(1), teams::unlisted::run(1));
    assert_ne!(World::run(1), World::run(2));
}

#[test]
#[ignore = "slow"]
fn planted_bugs_are_caught() {
    catch(
        World::run,
        &[
            (Bug::DropsIntents, "is not invited"),
            (Bug::InvitesRemoved, "gives a secret"),
            (Bug::StopsWaiting, "is not invited"),
            (Bug::AdmitsRemoved, "admits the removed"),
            (Bug::IgnoresMove, "disagree"),
            (Bug::RevivesBackup, "block has returned"),
        ],
    );
}

#[test]
#[ignore = "slow"]
fn planted_bugs_of_teams_are_caught() {
    let bugs = [Bug::TrustsAbsent, Bug::GivesRoster, Bug::KeepsKey, Bug::ServesImport];
    catch(teams::run, &bugs.map(|bug| (bug, "after their removal")));
}

#[test]
#[ignore = "slow"]
fn planted_bugs_of_unlisted_rooms_are_caught() {
    catch(
        teams::unlisted::run,
        &[
            (Bug::InvitesTeam, "learns a room from a message"),
            (Bug::CopiesAnyRetirement, "learns a room from a roster"),
            (Bug::KeepsKey, "in an unlisted room after their removal"),
            (Bug::AddsRemoved, "outside an unlisted room after their removal"),
            (Bug::WithholdsRoom, "lacks the room"),
        ],
    );
}

fn catch(run: Run, bugs: &[(Bug, &str)]) {
    for &(bug, expected) in bugs {
        PLANTED.set(Some(bug));
        let is_caught =
            |seed: &u64| matches!(run(*seed).result, Err(Stop::Violation(violation)) if violation.contains(expected));
        let seed = (0..DEFAULT_SEEDS).find(is_caught).unwrap_or_else(|| panic!("{bug:?} was not caught"));
        PLANTED.set(None);
        eprintln!("{bug:?} is caught by DISTCHAT_SEED={seed}");
        assert_eq!(run(seed).result, Ok(()), "DISTCHAT_SEED={seed} fails without {bug:?}, too");
    }
}
