//! Single cases that random runs do not reach: limits, long rosters, and retirements.

use std::sync::Arc;

use distchat_crdt::{
    Draft, Keypair, RoomId, Timestamp, kind,
    team::{Invitation, TeamId},
};

use super::device::{TeamDevice, TeamMailbox};
use crate::{
    account::{
        AccountInput, DAY_MS,
        teams::{Founding, TeamInput, commands::TeamCommand, invitations},
    },
    model::team::{MAX_MEMBERS, MAX_ROOMS, MAX_TEAMS, TeamChange, TeamStanding},
};

fn found(device: &mut TeamDevice, name: String) -> bool {
    device.commit(AccountInput::Found(Founding { name, nick: "0".into(), relay: super::relay(), from: None })).unwrap()
}

pub(super) fn founder(now_ms: u64) -> TeamDevice {
    let mut founder = TeamDevice::new(0, TeamId([0; 32]));
    founder.now_ms = now_ms;
    assert!(found(&mut founder, "acme".into()));
    founder.team = founder.account.teams.find("acme").unwrap().id();
    founder
}

pub(super) fn invite(admin: &mut TeamDevice) -> Option<Invitation> {
    // Each commit advances the clock, so each invitation gets another secret.
    let secret = *u128::from(admin.now_ms).to_le_bytes().first_chunk()?;
    let invitation = invitations::new(admin.record()?, secret);
    let command = TeamCommand::Invite { invitation: invitation.clone(), to: None, observed: Arc::default() };
    let is_taken = admin.take(TeamInput::Command(command)).unwrap();
    is_taken.then_some(invitation)
}

pub(super) fn join(person: u8, invitation: Option<Invitation>, at: &mut TeamDevice) -> TeamDevice {
    let mut newcomer = TeamDevice::new(person, at.team);
    newcomer.commit(AccountInput::JoinTeam(invitation.unwrap(), String::new())).unwrap();
    newcomer.greet(at, None).unwrap();
    newcomer
}

pub(super) fn retirement_of(person: u8) -> TeamInput {
    let draft = Draft {
        room: RoomId([1; 32]),
        seq: 0,
        time: Timestamp(1),
        prev: None,
        seen: Vec::new(),
        kind: kind::RETIRED,
        body: Vec::new(),
    };
    let message = draft.sign(&Keypair::from_seed([person; 32])).unwrap();
    TeamInput::Retired(message, Vec::new())
}

pub(super) fn standing(device: &TeamDevice) -> TeamStanding {
    device.record().unwrap().standing(device.me())
}

/// Makes numbered attempts until one fails, and returns how many have succeeded.
fn count_successes(at_most: usize, mut attempt: impl FnMut(usize) -> bool) -> usize {
    let mut count = 0;
    while count < at_most {
        let has_succeeded = attempt(count);
        if !has_succeeded {
            break;
        }
        count += 1;
    }
    count
}

#[test]
fn limits_are_enforced_and_a_long_roster_travels() {
    let mut owner = founder(0);
    let mut away = join(1, invite(&mut owner), &mut owner);
    let last = invite(&mut owner);
    let invited = count_successes(MAX_MEMBERS, |_| invite(&mut owner).is_some());
    assert_eq!(invited, MAX_MEMBERS - 3, "two members and one invitation have their places already");
    let room = |number| TeamCommand::Room { label: format!("r{number}").parse().unwrap(), lifetime: None, from: None };
    let created = count_successes(MAX_ROOMS, |number| owner.take(TeamInput::Command(room(number))).unwrap());
    assert_eq!(created, MAX_ROOMS - 1);
    let founded = count_successes(MAX_TEAMS, |number| found(&mut owner, format!("t{number}")));
    assert_eq!(founded, MAX_TEAMS - 1);

    let newcomer = join(2, last, &mut owner);
    assert_eq!(standing(&newcomer), TeamStanding::Member);
    assert_eq!(newcomer.account.rooms.iter().count(), MAX_ROOMS);

    let mut mailbox = TeamMailbox::default();
    mailbox.exchange(&mut owner).unwrap();
    mailbox.exchange(&mut away).unwrap();
    assert_eq!(away.record().unwrap().roster, owner.record().unwrap().roster);
    owner.now_ms += 8 * DAY_MS;
    assert!(invite(&mut owner).is_some(), "expired invitations take no place");
}

#[test]
fn newcomer_stays_if_the_member_who_let_them_in_was_removed() {
    let mut owner = founder(0);
    let invitation = invite(&mut owner);
    let mut removed = join(1, invite(&mut owner), &mut owner);
    owner.take(TeamInput::Command(TeamCommand::Change(TeamChange::Remove(removed.me()), Vec::new()))).unwrap();
    let mut newcomer = join(2, invitation, &mut removed);
    owner.now_ms += 8 * DAY_MS;
    newcomer.greet(&mut owner, None).unwrap();
    removed.greet(&mut newcomer, None).unwrap();
    assert_eq!(newcomer.record().unwrap().roster, owner.record().unwrap().roster);
    assert_eq!([&newcomer, &removed].map(standing), [TeamStanding::Member, TeamStanding::Removed]);
}

#[test]
fn copied_retirement_counts_as_a_leave_except_for_the_owner() {
    let mut owner = founder(0);
    let mut retired = join(1, invite(&mut owner), &mut owner);
    let mut copier = join(2, invite(&mut owner), &mut owner);
    assert!(!copier.take(retirement_of(0)).unwrap());
    assert!(copier.take(retirement_of(1)).unwrap());
    copier.greet(&mut owner, None).unwrap();
    retired.greet(&mut owner, None).unwrap();
    assert_eq!([&owner, &retired].map(standing), [TeamStanding::Member, TeamStanding::Left]);
}

#[test]
fn refusal_of_an_old_invitation_does_not_hit_a_new_one() {
    use crate::model::team::{JoinRefusal, greeting::Greeting};

    let owner = founder(0);
    let mut newcomer = TeamDevice::new(1, owner.team);
    let mut sent = Vec::new();
    for seed in [1, 2] {
        let invitation = invitations::new(owner.record().unwrap(), std::array::from_fn(|_| seed));
        newcomer.commit(AccountInput::JoinTeam(invitation, String::new())).unwrap();
        sent.push(Greeting { claim: newcomer.record().unwrap().claim.clone(), ..Greeting::default() });
    }
    let answer = Greeting { refusal: Some(JoinRefusal::Used), ..Greeting::default() };
    for (sent, refusal) in sent.iter().zip([None, answer.refusal]) {
        newcomer.take(TeamInput::of(owner.me(), &answer, Some(sent))).unwrap();
        assert_eq!(newcomer.record().unwrap().refusal, refusal);
    }
}
