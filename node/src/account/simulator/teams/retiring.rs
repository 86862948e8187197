//! An owner or an admin loses their computer, restores a backup of any age, and retires the key.
//!
//! The invariant: the old key is out, an owner's new key takes its place, and everybody else stays as the lost computer
//! left them. It does not hold if a member who lacks an admin's changes copies the retirement, so here none does.

use std::{collections::BTreeMap, sync::Arc};

use distchat_crdt::{AuthorId, team::Role};
use rand::{RngExt, SeedableRng, rngs::StdRng};

use super::super::{RunReport, Stop, require};
use super::{
    cases::{founder, invite, join, retirement_of},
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
/// The seed of the user's key, if they are an admin.
const ADMIN: u8 = 50;
/// The seed of the new key. Those of the members are lower.
const HEIR: u8 = 100;

/// The members, without the old key.
type Roles = BTreeMap<AuthorId, Role>;

/// The team at the time of the loss.
struct Loss {
    backup: TeamDevice,
    /// A member who has all changes.
    colleague: TeamDevice,
    /// The owner, unless that is the user. They have none of the user's changes.
    absent_owner: Option<TeamDevice>,
    /// Only some of these know that they were removed.
    removed: Vec<TeamDevice>,
    roles: Roles,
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
    let mut user = founder(0);
    // Unless a later backup replaces it, this one knows no other member.
    let mut backup = user.clone();
    let mut colleague = join(1, invite(&mut user), &mut user);
    let mut roles = BTreeMap::from([(colleague.me(), Role::Member)]);
    let mut absent_owner = None;
    if rng.random_bool(0.5) {
        trace.push("the user is an admin".to_owned());
        let mut owner = user;
        user = appoint_admin(&mut owner)?;
        backup = user.clone();
        roles.insert(owner.me(), Role::Owner);
        absent_owner = Some(owner);
    }

    let mut others: Vec<TeamDevice> = Vec::new();
    let mut removed = Vec::new();
    for step in 0..CHANGES {
        if rng.random_bool(0.2) {
            trace.push("backup".to_owned());
            backup = user.clone();
        }
        if others.is_empty() || rng.random_bool(0.4) {
            // The persons 0 and 1 are the owner and the colleague.
            let newcomer = join(step + 2, invite(&mut user), &mut user);
            trace.push(format!("{} joins", newcomer.me().short()));
            roles.insert(newcomer.me(), Role::Member);
            others.push(newcomer);
            continue;
        }
        let index = rng.random_range(0..others.len());
        let who = others[index].me();
        if absent_owner.is_none() && rng.random_bool(0.3) {
            trace.push(format!("{} becomes an admin", who.short()));
            user.take(change(TeamChange::Role(who, Role::Admin)))?;
            roles.insert(who, Role::Admin);
        } else {
            trace.push(format!("{} is removed", who.short()));
            user.take(change(TeamChange::Remove(who)))?;
            roles.remove(&who);
            let mut device = others.remove(index);
            if rng.random_bool(0.5) {
                trace.push("and hears of it".to_owned());
                device.greet(&mut user, None)?;
            }
            removed.push(device);
        }
    }
    colleague.greet(&mut user, None)?;
    Ok(Loss { backup, colleague, absent_owner, removed, roles })
}

fn appoint_admin(owner: &mut TeamDevice) -> Result<TeamDevice, Stop> {
    let mut admin = join(ADMIN, invite(owner), owner);
    owner.take(change(TeamChange::Role(admin.me(), Role::Admin)))?;
    admin.greet(owner, None)?;
    // The secrets of invitations come from the clock, and must differ from the owner's.
    admin.now_ms = owner.now_ms;
    Ok(admin)
}

fn recover(loss: Loss, rng: &mut StdRng, trace: &mut Vec<String>) -> Result<(), Stop> {
    let Loss { backup: mut old, mut colleague, absent_owner, mut removed, mut roles } = loss;
    old.commit(AccountInput::Copied)?;
    let mut heir = TeamDevice::new(HEIR, old.team);
    heir.commit(AccountInput::Inherit(Arc::new(old.account.clone())))?;

    // A restored profile stops waiting for its original after 30 days.
    let days: u64 = [0, 2, 40][rng.random_range(0..3)];
    trace.push(format!("{days} days pass"));
    old.now_ms += days * DAY_MS;
    old.commit(AccountInput::Review(Arc::default()))?;
    old.restart();
    // The user tries alone, and then with only a removed person online. The key must leave in neither case.
    retire(&mut old, &mut heir, None, &roles)?;
    for device in &mut removed {
        retire(&mut old, &mut heir, Some(device), &roles)?;
    }

    if let Some(mut owner) = absent_owner {
        retire(&mut old, &mut heir, Some(&mut owner), &roles)?;
        if rng.random_bool(0.5) {
            trace.push("the colleague copies the retirement, and the admin never tries again".to_owned());
            colleague.take(retirement_of(ADMIN))?;
            return check_roles(&colleague, &roles);
        }
    } else {
        roles.insert(heir.me(), Role::Owner);
    }

    for device in [&mut old, &mut heir] {
        device.writes_until_crash = Some(rng.random_range(0..4));
    }
    let attempt = retire(&mut old, &mut heir, Some(&mut colleague), &roles);
    trace.push(format!("with a member online: {attempt:?}"));
    old.restart();
    heir.restart();
    match attempt {
        Err(Stop::Crash) => retire(&mut old, &mut heir, Some(&mut colleague), &roles)?,
        ended => ended?,
    }

    heir.greet(&mut colleague, None)?;
    check_roles(&colleague, &roles)?;
    check_roles(&heir, &roles)
}

fn check_roles(device: &TeamDevice, roles: &Roles) -> Result<(), Stop> {
    let members = &device.record().unwrap().team().members;
    let found: Roles = members.iter().map(|(author, member)| (*author, member.role)).collect();
    require(found == *roles, || format!("changes are undone: the members are {found:?}, not {roles:?}"))
}

fn hear(device: &mut TeamDevice, peer: &mut TeamDevice) -> Result<Evidence, Stop> {
    device.greet(peer, None)?;
    let greeting = greetings::compose(peer.record().unwrap(), peer.me(), device.me(), None, peer.now_ms);
    let mut evidence = Evidence::default();
    if retiring::is_witness(device.record().unwrap(), peer.me(), &greeting) {
        evidence.witnesses.insert(peer.me());
    }
    Ok(evidence)
}

/// One run of the command, while at most one peer is online. If asked, the user vouches for any member but the absent owner.
fn retire(
    old: &mut TeamDevice,
    heir: &mut TeamDevice,
    online: Option<&mut TeamDevice>,
    roles: &Roles,
) -> Result<(), Stop> {
    let evidence = match online {
        Some(peer) => hear(old, peer)?,
        None => Evidence::default(),
    };
    let goes_on = match retiring::judge(&old.account, old.record().unwrap(), &evidence) {
        Verdict::Outdated => false,
        Verdict::OneWitness(witness) => roles.get(&witness).is_some_and(|role| *role != Role::Owner),
        Verdict::Current => true,
    };
    if goes_on {
        // This is refused if the key has left before a crash.
        let command = TeamCommand::Retire { heir: heir.me(), nick: String::new(), tips: Vec::new() };
        old.take(TeamInput::Command(command))?;
    }
    let entries = old.record().unwrap().roster.entries().cloned().collect();
    heir.take(TeamInput::Recover(entries))?;
    Ok(())
}
