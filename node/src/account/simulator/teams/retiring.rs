//! An owner loses their computer, restores a backup of any age, and retires the key.
//!
//! The invariant: the new key takes the place of the old one, and everybody else stays as the lost computer left them.

use std::{collections::BTreeMap, sync::Arc};

use distchat_crdt::{AuthorId, team::Role};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::super::{RunReport, Stop, require};
use super::{
    cases::{founder, invite, join},
    device::TeamDevice,
};
use crate::{
    account::{
        AccountInput, DAY_MS,
        teams::{
            TeamInput,
            commands::TeamCommand,
            greetings,
            retiring::{self, Evidence, Verdict},
        },
    },
    model::team::TeamChange,
};

const CHANGES: u8 = 8;
/// The seed of the new key. Those of the members are lower.
const HEIR: u8 = 100;

/// The team at the time of the loss.
struct Loss {
    backup: TeamDevice,
    /// A member who has all changes.
    colleague: TeamDevice,
    /// These know that they were removed.
    removed: Vec<TeamDevice>,
    /// The roles that the owner has given to the others.
    roles: BTreeMap<AuthorId, Role>,
}

pub(in crate::account::simulator) fn run(seed: u64) -> RunReport {
    let mut rng = StdRng::seed_from_u64(seed);
    let mut trace = Vec::new();
    let loss = manage_team(&mut rng, &mut trace);
    let result = loss.and_then(|loss| recover(loss, &mut rng, &mut trace));
    RunReport { result, trace }
}

fn change(change: TeamChange) -> TeamInput {
    TeamInput::Command(TeamCommand::Change(change, Vec::new()))
}

fn manage_team(rng: &mut StdRng, trace: &mut Vec<String>) -> Result<Loss, Stop> {
    let mut owner = founder(0);
    // Unless a later backup replaces it, this one knows no other member.
    let mut backup = owner.clone();
    let mut colleague = join(1, invite(&mut owner), &mut owner);
    let mut roles = BTreeMap::from([(colleague.me(), Role::Member)]);
    let mut others: Vec<TeamDevice> = Vec::new();
    let mut removed = Vec::new();
    for step in 0..CHANGES {
        if rng.random_bool(0.2) {
            trace.push("backup".to_owned());
            backup = owner.clone();
        }
        if others.is_empty() || rng.random_bool(0.4) {
            // The persons 0 and 1 are the owner and the colleague.
            let newcomer = join(step + 2, invite(&mut owner), &mut owner);
            trace.push(format!("{} joins", newcomer.me().short()));
            roles.insert(newcomer.me(), Role::Member);
            others.push(newcomer);
            continue;
        }
        let index = rng.random_range(0..others.len());
        let who = others[index].me();
        if rng.random_bool(0.3) {
            trace.push(format!("{} becomes an admin", who.short()));
            owner.take(change(TeamChange::Role(who, Role::Admin)))?;
            roles.insert(who, Role::Admin);
        } else {
            trace.push(format!("{} is removed", who.short()));
            owner.take(change(TeamChange::Remove(who)))?;
            roles.remove(&who);
            let mut device = others.remove(index);
            device.greet(&mut owner, None)?;
            removed.push(device);
        }
    }
    colleague.greet(&mut owner, None)?;
    Ok(Loss { backup, colleague, removed, roles })
}

fn recover(loss: Loss, rng: &mut StdRng, trace: &mut Vec<String>) -> Result<(), Stop> {
    let Loss { backup: mut old, mut colleague, mut removed, mut roles } = loss;
    old.commit(AccountInput::Copied)?;
    let mut heir = TeamDevice::new(HEIR, old.team);
    heir.commit(AccountInput::Inherit(Arc::new(old.account.clone())))?;

    // A restored profile stops waiting for its original after 30 days.
    let days: u64 = [0, 2, 40][rng.random_range(0..3)];
    trace.push(format!("{days} days pass"));
    old.now_ms += days * DAY_MS;
    old.commit(AccountInput::Review(Arc::default()))?;
    old.restart();
    // The owner tries alone, and then with only a removed person online. Neither may lead to a handover.
    retire(&mut old, &mut heir, None)?;
    for device in &mut removed {
        retire(&mut old, &mut heir, Some(device))?;
    }

    for device in [&mut old, &mut heir] {
        device.writes_until_crash = Some(rng.random_range(0..4));
    }
    let attempt = retire(&mut old, &mut heir, Some(&mut colleague));
    trace.push(format!("with a member online: {attempt:?}"));
    old.restart();
    heir.restart();
    match attempt {
        Err(Stop::Crash) => retire(&mut old, &mut heir, Some(&mut colleague))?,
        ended => ended?,
    }

    heir.greet(&mut colleague, None)?;
    roles.insert(heir.me(), Role::Owner);
    for device in [&heir, &colleague] {
        let members = &device.record().unwrap().team().members;
        let found: BTreeMap<AuthorId, Role> = members.iter().map(|(author, member)| (*author, member.role)).collect();
        require(found == roles, || format!("changes are undone: the members are {found:?}, not {roles:?}"))?;
    }
    Ok(())
}

/// One run of the command, while at most one peer is online.
fn retire(old: &mut TeamDevice, heir: &mut TeamDevice, online: Option<&mut TeamDevice>) -> Result<(), Stop> {
    let mut evidence = Evidence::default();
    if let Some(peer) = online {
        old.greet(peer, None)?;
        let greeting = greetings::compose(peer.record().unwrap(), peer.me(), old.me(), None, peer.now_ms);
        if retiring::is_witness(old.record().unwrap(), peer.me(), &greeting) {
            evidence.witnesses.insert(peer.me());
        }
    }
    if retiring::judge(&old.account, old.record().unwrap(), &evidence) != Verdict::Outdated {
        // This is refused if the key has left before a crash.
        let command = TeamCommand::Retire { heir: heir.me(), nick: String::new(), tips: Vec::new() };
        old.take(TeamInput::Command(command))?;
    }
    let entries = old.record().unwrap().roster.entries().cloned().collect();
    heir.take(TeamInput::Recover(entries))?;
    Ok(())
}
