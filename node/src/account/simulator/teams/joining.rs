//! Joining by mail, in orders of events that tests with real nodes cannot force.

use distchat_crdt::{Keypair, Signer, team::Invitation};

use super::{
    cases::{founder, invite, join, standing},
    device::{TeamDevice, TeamMailbox},
};
use crate::{
    account::{
        AccountInput, DAY_MS,
        teams::{TeamInput, claims, commands::TeamCommand, mail::MailInput},
    },
    model::team::{JoinProgress, JoinRefusal, TeamChange, TeamStanding, greeting::Greeting},
};

fn take(device: &mut TeamDevice, input: MailInput) {
    assert!(device.take(TeamInput::Mail(input)).unwrap());
}

fn change(admin: &mut TeamDevice, change: TeamChange) {
    assert!(admin.take(TeamInput::Command(TeamCommand::Change(change, Vec::new()))).unwrap());
}

fn accept(newcomer: &mut TeamDevice, invitation: &Invitation) {
    assert!(newcomer.commit(AccountInput::JoinTeam(invitation.clone(), String::new())).unwrap());
}

fn deposit_claim(mailbox: &mut TeamMailbox, sender: &TeamDevice, claimant: &TeamDevice) {
    let everybody = (0..4).map(|person| Keypair::from_seed([person; 32]).author()).collect();
    let claim = claimant.record().unwrap().claim.clone();
    mailbox.deposit(sender, (everybody, Greeting { claim, ..Greeting::default() }));
}

/// Does what a node does when it connects, with a restart after fetching. Returns how many claims it has refused.
fn visit(mailbox: &mut TeamMailbox, device: &mut TeamDevice) -> usize {
    mailbox.exchange(device).unwrap();
    device.restart();
    take(device, MailInput::Admit);
    let refusals = claims::refusals(device.record().unwrap(), device.now_ms);
    for (claim, refusal) in &refusals {
        mailbox.deposit(device, refusal.clone());
        take(device, MailInput::Refused(Box::new(claim.clone())));
    }
    let due = claims::due(device.record().unwrap(), device.me(), device.now_ms).cloned();
    if let Some(claim) = due {
        deposit_claim(mailbox, device, device);
        take(device, MailInput::Claimed(Box::new(claim)));
    }
    mailbox.exchange(device).unwrap();
    refusals.len()
}

fn claimant(mailbox: &mut TeamMailbox, person: u8, invitation: &Invitation) -> TeamDevice {
    let mut newcomer = TeamDevice::new(person, invitation.team);
    accept(&mut newcomer, invitation);
    visit(mailbox, &mut newcomer);
    newcomer
}

fn is_member(at: &TeamDevice, who: &TeamDevice) -> bool {
    at.record().unwrap().team().role(who.me()).is_some()
}

#[test]
fn two_members_who_answer_at_once_choose_the_same_claimant() {
    let mut mailbox = TeamMailbox::default();
    let mut owner = founder(0);
    let invitation = invite(&mut owner).unwrap();
    let mut member = join(1, invite(&mut owner), &mut owner);
    let mut first = claimant(&mut mailbox, 2, &invitation);
    let mut second = claimant(&mut mailbox, 3, &invitation);
    for device in [&mut owner, &mut member] {
        mailbox.exchange(device).unwrap();
        take(device, MailInput::Admit);
    }
    assert_eq!(visit(&mut mailbox, &mut owner), 1);
    assert_eq!(visit(&mut mailbox, &mut member), 0, "one refusal is enough");
    visit(&mut mailbox, &mut first);
    visit(&mut mailbox, &mut second);
    assert_eq!([&first, &second].map(standing), [TeamStanding::Member, TeamStanding::Refused(JoinRefusal::Used)]);
    assert_eq!(first.record().unwrap().roster, member.record().unwrap().roster);
    assert!(!is_member(&first, &second));
    assert!(!second.record().unwrap().has_roster());
}

#[test]
fn cancellation_behind_a_claim_counts_and_its_refusal_spares_the_next_invitation() {
    let mut mailbox = TeamMailbox::default();
    let mut owner = founder(0);
    let cancelled = invite(&mut owner).unwrap();
    let mut member = join(1, invite(&mut owner), &mut owner);
    let mut newcomer = claimant(&mut mailbox, 2, &cancelled);
    change(&mut owner, TeamChange::Cancel(cancelled.key()));
    accept(&mut newcomer, &invite(&mut owner).unwrap());
    mailbox.exchange(&mut owner).unwrap();
    assert_eq!(visit(&mut mailbox, &mut member), 1);
    visit(&mut mailbox, &mut newcomer);
    assert_eq!(standing(&newcomer), TeamStanding::Joining);
    visit(&mut mailbox, &mut member);
    visit(&mut mailbox, &mut newcomer);
    assert_eq!(standing(&newcomer), TeamStanding::Member);
}

#[test]
fn mailed_claim_adds_nothing_to_a_live_join_and_undoes_no_removal() {
    let mut mailbox = TeamMailbox::default();
    let mut owner = founder(0);
    let invitation = invite(&mut owner).unwrap();
    let spare = invite(&mut owner).unwrap();
    let mut newcomer = claimant(&mut mailbox, 1, &invitation);
    newcomer.greet(&mut owner, None).unwrap();
    assert_eq!(visit(&mut mailbox, &mut owner), 0);
    assert_eq!(owner.record().unwrap().roster, newcomer.record().unwrap().roster);

    change(&mut owner, TeamChange::Remove(newcomer.me()));
    let mut with_spare = TeamDevice::new(1, owner.team);
    accept(&mut with_spare, &spare);
    for removed in [&newcomer, &with_spare] {
        deposit_claim(&mut mailbox, removed, removed);
    }
    assert_eq!(visit(&mut mailbox, &mut owner), 2);
    assert!(!is_member(&owner, &newcomer));
}

#[test]
fn claim_for_another_key_is_ignored() {
    let mut mailbox = TeamMailbox::default();
    let mut owner = founder(0);
    let mut other = TeamDevice::new(1, owner.team);
    accept(&mut other, &invite(&mut owner).unwrap());
    deposit_claim(&mut mailbox, &TeamDevice::new(2, owner.team), &other);
    visit(&mut mailbox, &mut owner);
    assert!(!is_member(&owner, &other));
}

#[test]
fn newcomer_whose_answer_has_expired_gets_the_whole_roster() {
    let mut mailbox = TeamMailbox::default();
    let mut owner = founder(0);
    let mut newcomer = claimant(&mut mailbox, 1, &invite(&mut owner).unwrap());
    visit(&mut mailbox, &mut owner);
    newcomer.now_ms += 40 * DAY_MS;
    owner.now_ms += 40 * DAY_MS;
    visit(&mut mailbox, &mut newcomer);
    let progress = claims::progress(newcomer.record().unwrap(), newcomer.me(), newcomer.now_ms);
    assert_eq!(progress, Some(JoinProgress::Overdue));
    let renewal = claims::due(newcomer.record().unwrap(), newcomer.me(), newcomer.now_ms + 2 * DAY_MS);
    assert_eq!(renewal, None);
    assert_eq!(visit(&mut mailbox, &mut owner), 0);
    visit(&mut mailbox, &mut newcomer);
    assert_eq!(standing(&newcomer), TeamStanding::Member);
    assert_eq!(newcomer.record().unwrap().roster, owner.record().unwrap().roster);
}

#[test]
fn refusal_undoes_a_join_only_if_that_is_void() {
    for is_cancelled in [true, false] {
        let mut mailbox = TeamMailbox::default();
        let mut owner = founder(0);
        let invitation = invite(&mut owner).unwrap();
        let mut member = join(1, invite(&mut owner), &mut owner);
        let mut newcomer = claimant(&mut mailbox, 2, &invitation);
        mailbox.exchange(&mut owner).unwrap();
        visit(&mut mailbox, &mut member);
        let expected = if is_cancelled {
            change(&mut owner, TeamChange::Cancel(invitation.key()));
            TeamStanding::Refused(JoinRefusal::Cancelled)
        } else {
            owner.now_ms += 8 * DAY_MS;
            TeamStanding::Member
        };
        let (_, refusal) = claims::refusals(owner.record().unwrap(), owner.now_ms).remove(0);
        mailbox.deposit(&owner, refusal);
        visit(&mut mailbox, &mut newcomer);
        assert!(is_member(&newcomer, &newcomer), "the join has come first");
        assert_eq!(standing(&newcomer), expected);

        visit(&mut mailbox, &mut owner);
        assert_eq!(is_member(&owner, &newcomer), !is_cancelled);
    }
}

#[test]
fn accepting_again_overcomes_a_refusal_by_a_wrong_clock() {
    let mut mailbox = TeamMailbox::default();
    let mut owner = founder(0);
    let invitation = invite(&mut owner).unwrap();
    let mut member = join(1, invite(&mut owner), &mut owner);
    let mut newcomer = claimant(&mut mailbox, 2, &invitation);
    member.now_ms += 8 * DAY_MS;
    visit(&mut mailbox, &mut member);
    visit(&mut mailbox, &mut newcomer);
    assert_eq!(standing(&newcomer), TeamStanding::Refused(JoinRefusal::Expired));

    assert!(newcomer.commit(AccountInput::JoinTeam(invitation, "bob".to_owned())).unwrap());
    visit(&mut mailbox, &mut newcomer);
    visit(&mut mailbox, &mut owner);
    visit(&mut mailbox, &mut newcomer);
    assert_eq!(standing(&newcomer), TeamStanding::Member);
    assert_eq!(owner.record().unwrap().team().nicks[&newcomer.me()], "bob");
}
