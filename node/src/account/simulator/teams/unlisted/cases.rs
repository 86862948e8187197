//! Single cases that random runs do not reach or judge: limits, aliases, refusals, and invitations that wait.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{AuthorId, DeviceId, Topic, team::Action};

use super::super::{
    cases::{invite, join},
    device::TeamDevice,
};
use super::{colleagues, network, profile::SimProfile};
use crate::{
    account::{
        AccountInput, DAY_MS,
        contacts::ContactInput,
        invitations,
        names::Label,
        teams::{TeamInput, commands::TeamCommand},
    },
    model::{
        error::RoomError,
        kinds::ADDED,
        private::PrivateError,
        team::{GROUP_LABEL, MAX_UNLISTED, TeamChange, TeamError, added, is_direct},
    },
};

/// The first is the owner.
fn three_colleagues() -> [SimProfile; 3] {
    let mut all = colleagues(3, 0).into_iter();
    std::array::from_fn(|_| all.next().unwrap())
}

fn meet(one: &mut SimProfile, other: &mut SimProfile) {
    network::meet(one, other, None).unwrap();
}

fn run(profile: &mut SimProfile, command: TeamCommand) -> Result<Option<Topic>, PrivateError> {
    let input = AccountInput::Team(profile.device.team, TeamInput::Command(command));
    profile.device.try_commit(input).unwrap()
}

fn create(profile: &mut SimProfile, label: &str, with: &[AuthorId]) -> Result<Topic, PrivateError> {
    let input = profile.creating(label, None, with);
    profile.device.try_commit(input).unwrap().map(Option::unwrap)
}

fn add(profile: &mut SimProfile, room: Topic, who: AuthorId) -> Result<(), PrivateError> {
    let input = profile.adding(room, who);
    profile.device.try_commit(input).unwrap().map(drop)
}

fn regroup(profile: &mut SimProfile, group: Topic, members: &[AuthorId], absent: &[AuthorId]) {
    let command = TeamCommand::Regroup {
        group: profile.account().rooms.get(group).unwrap().alias.name(),
        members: members.to_vec(),
        absent: absent.iter().copied().collect(),
        observed: profile.observed.clone(),
    };
    run(profile, command).unwrap();
}

fn remove(owner: &mut SimProfile, who: AuthorId) {
    run(owner, TeamCommand::Change(TeamChange::Remove(who), Vec::new())).unwrap();
}

fn alias(device: &TeamDevice, room: Topic) -> String {
    device.account.rooms.get(room).unwrap().alias.to_string()
}

/// Why each invitation waits, as the user is told.
fn obstacles(profile: &SimProfile) -> Vec<String> {
    let pending = invitations::pending(profile.account(), &profile.observed);
    pending
        .iter()
        .map(|invitation| invitation.describe(profile.account(), &profile.observed, &[]).obstacle.unwrap())
        .collect()
}

#[test]
fn invitation_beyond_the_limit_waits_until_a_room_is_left() {
    let [mut ana, mut bo, _] = three_colleagues();
    let own: Vec<Topic> = (0..MAX_UNLISTED).map(|_| create(&mut bo, "deal", &[]).unwrap()).collect();
    assert_eq!(create(&mut bo, "deal", &[]), Err(TeamError::TooManyPrivateRooms.into()));

    let offered = create(&mut ana, "offer", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    assert!(!bo.is_in(offered));
    assert_eq!(obstacles(&bo), [TeamError::TooManyPrivateRooms.to_string()]);

    bo.leave(own[0]).unwrap();
    bo.upkeep().unwrap();
    assert!(bo.is_in(offered));
    assert!(obstacles(&bo).is_empty());
    let rejoined = bo.device.try_commit(AccountInput::Join(own[0])).unwrap();
    assert_eq!(rejoined, Err(TeamError::TooManyPrivateRooms.into()));
}

#[test]
fn rooms_that_forget_are_refused_before_they_cost_the_relay() {
    let [mut ana, ..] = three_colleagues();
    let refusal = loop {
        let input = ana.creating("deal", Some("30d"), &[]);
        if let Err(refusal) = ana.device.try_commit(input).unwrap() {
            break refusal;
        }
    };
    assert_eq!(refusal, PrivateError::Team(TeamError::TooManyForRelay));
    assert!(ana.joined_unlisted().len() * 7 < 1024, "each has seven of the relay's tags");
}

#[test]
fn alias_is_the_same_on_every_path_and_blocks_no_listed_name() {
    let [mut ana, mut bo, mut cy] = three_colleagues();
    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    let namesake = create(&mut ana, "deal", &[]).unwrap();
    let command = TeamCommand::Room { label: "deal".parse().unwrap(), lifetime: None, from: None };
    let listed = run(&mut ana, command).unwrap().unwrap();
    meet(&mut ana, &mut bo);
    assert_eq!(alias(&ana.device, listed), "acme/deal");
    assert_eq!(alias(&bo.device, listed), "acme/deal");
    assert_ne!(alias(&ana.device, room), alias(&ana.device, namesake));

    let mut linked = ana.link(DeviceId([1; 16])).unwrap();
    meet(&mut linked, &mut ana);
    let heir = bo.retire(9).unwrap();
    let name = ana.account().rooms.get(room).unwrap().name.clone();
    let import = AccountInput::Adopt(name, Arc::default());
    cy.device.commit(import.clone()).unwrap();
    // After the loss of an account, the room may come back before the team's name.
    let mut recovered = TeamDevice::new(0, ana.device.team);
    recovered.commit(import).unwrap();
    recovered.greet(&mut ana.device, None).unwrap();

    let expected = format!("acme/deal-{}", &room.to_string()[..6]);
    let devices = [&ana.device, &bo.device, &linked.device, &heir.device, &cy.device, &recovered];
    assert_eq!(devices.map(|device| alias(device, room)), [expected.as_str(); 6]);
}

#[test]
fn only_a_new_invitation_brings_a_left_room_back() {
    let [mut ana, mut bo, _] = three_colleagues();
    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    let mut linked = bo.link(DeviceId([1; 16])).unwrap();
    meet(&mut linked, &mut bo);
    meet(&mut linked, &mut ana);
    assert!(linked.is_in(room));

    bo.leave(room).unwrap();
    meet(&mut linked, &mut bo);
    meet(&mut linked, &mut ana);
    assert_eq!([bo.is_in(room), linked.is_in(room)], [false, false]);

    add(&mut ana, room, bo.me()).unwrap();
    meet(&mut linked, &mut ana);
    meet(&mut linked, &mut bo);
    assert_eq!([bo.is_in(room), linked.is_in(room)], [true, true]);
}

#[test]
fn restored_backup_does_not_repeat_a_leave() {
    let [mut ana, mut bo, _] = three_colleagues();
    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    bo.leave(room).unwrap();
    let mut restored = bo.clone();
    add(&mut ana, room, bo.me()).unwrap();
    meet(&mut ana, &mut bo);

    restored.device.commit(AccountInput::Copied).unwrap();
    meet(&mut restored, &mut bo);
    assert_eq!([bo.is_in(room), restored.is_in(room)], [true, true]);
}

#[test]
fn invitation_is_accepted_once_the_roster_has_its_sender() {
    let [mut ana, mut bo, _] = three_colleagues();
    let mut newcomer = SimProfile::new(join(3, invite(&mut ana.device), &mut ana.device));
    let room = create(&mut newcomer, "deal", &[bo.me()]).unwrap();
    network::meet(&mut newcomer, &mut bo, Some(0)).unwrap();
    assert!(!bo.is_in(room));
    meet(&mut bo, &mut ana);
    assert!(bo.is_in(room));
}

#[test]
fn removal_stops_invitations_in_both_directions() {
    let [mut ana, mut bo, _] = three_colleagues();
    let sent = create(&mut bo, "deal", &[ana.me()]).unwrap();
    bo.upkeep().unwrap();
    // Without an upkeep, this invitation is still an intent at the removal.
    create(&mut ana, "plan", &[bo.me()]).unwrap();
    remove(&mut ana, bo.me());
    meet(&mut ana, &mut bo);

    assert!(bo.unchecked.iter().all(|post| post.message.author() == bo.me()));
    assert!(!ana.is_in(sent));
    assert_eq!(obstacles(&ana), [TeamError::FormerSender("acme".to_owned()).to_string()]);
}

#[test]
fn only_members_add_and_only_colleagues_are_added() {
    let [mut ana, mut bo, cy] = three_colleagues();
    let group = create(&mut ana, GROUP_LABEL, &[bo.me(), cy.me()]).unwrap();
    assert_eq!(add(&mut ana, group, bo.me()), Err(TeamError::FixedGroup.into()));

    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    remove(&mut ana, bo.me());
    meet(&mut ana, &mut bo);
    let no_member = PrivateError::Team(TeamError::NoMember(bo.me().short()));
    assert_eq!(add(&mut ana, room, bo.me()), Err(no_member.clone()));
    assert_eq!(create(&mut ana, "plan", &[cy.me(), bo.me()]), Err(no_member));
    let outside = PrivateError::Team(TeamError::Outside("acme".to_owned()));
    assert_eq!(add(&mut bo, room, cy.me()), Err(outside.clone()));
    assert_eq!(create(&mut bo, "plan", &[]), Err(outside));

    let block = ContactInput::Block(cy.me(), ana.observed.people.clone());
    ana.device.commit(AccountInput::Contact(block)).unwrap();
    assert!(matches!(add(&mut ana, room, cy.me()), Err(PrivateError::Blocked(_))));

    ana.leave(room).unwrap();
    let name = ana.account().rooms.get(room).unwrap().alias.name();
    assert_eq!(add(&mut ana, room, cy.me()), Err(RoomError::Left(name).into()));
}

#[test]
fn unlisted_room_is_not_archived_moved_or_brought_along() {
    let [mut ana, ..] = three_colleagues();
    let room = create(&mut ana, "deal", &[]).unwrap();
    let name = ana.account().rooms.get(room).unwrap().alias.name();

    let archive = TeamCommand::Change(TeamChange::Archive(name.clone(), true), Vec::new());
    assert_eq!(run(&mut ana, archive), Err(TeamError::PrivateRoom(name.clone()).into()));

    let bring_along = TeamCommand::Room { label: "open".parse().unwrap(), lifetime: None, from: Some(name.clone()) };
    assert_eq!(run(&mut ana, bring_along), Err(TeamError::PrivateSource(name.clone()).into()));

    let label = Label("next".parse().unwrap());
    let move_on = AccountInput::Move { room: name.clone(), label, members: Vec::new(), observed: Arc::default() };
    assert_eq!(ana.device.try_commit(move_on).unwrap(), Err(TeamError::PrivateRoom(name).into()));
}

#[test]
fn invitation_of_a_retired_key_waits_and_another_member_can_repeat_it() {
    let [mut ana, mut bo, mut cy] = three_colleagues();
    let room = create(&mut bo, "deal", &[ana.me(), cy.me()]).unwrap();
    let group = create(&mut bo, GROUP_LABEL, &[ana.me(), cy.me()]).unwrap();
    meet(&mut bo, &mut ana);
    bo.retire(9).unwrap();
    meet(&mut bo, &mut cy);
    assert_eq!([cy.is_in(room), cy.is_in(group)], [false, false]);
    assert_eq!(obstacles(&cy), vec![TeamError::RetiredSender.to_string(); 2]);

    let members = [ana.me(), cy.me()];
    add(&mut ana, room, cy.me()).unwrap();
    regroup(&mut ana, group, &members, &[]);
    meet(&mut ana, &mut cy);
    assert_eq!([cy.is_in(room), cy.is_in(group)], [true, true]);
    assert!(obstacles(&cy).is_empty());

    regroup(&mut ana, group, &members, &[]);
    assert!(ana.account().intents.is_empty());
}

#[test]
fn forgotten_group_is_left_only_when_its_place_is_needed() {
    let [mut ana, bo, cy] = three_colleagues();
    let group = create(&mut ana, GROUP_LABEL, &[bo.me(), cy.me()]).unwrap();
    let name = ana.account().rooms.get(group).unwrap().name.expose().clone();
    let forget = |profile: &mut SimProfile| {
        profile.device.commit(AccountInput::Erase(name.clone(), None)).unwrap();
        profile.upkeep().unwrap();
    };
    forget(&mut ana);
    assert!(ana.is_in(group));

    for _ in 1..MAX_UNLISTED {
        create(&mut ana, "deal", &[]).unwrap();
    }
    forget(&mut ana);
    assert!(!ana.is_in(group));
}

#[test]
fn room_that_the_roster_names_is_not_private() {
    let [mut ana, mut bo, cy] = three_colleagues();
    let team = ana.device.team;
    let group = create(&mut ana, GROUP_LABEL, &[bo.me(), cy.me()]).unwrap();
    let deal = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    let command = TeamCommand::Room { label: "dm-group-abcdef".parse().unwrap(), lifetime: None, from: None };
    let lookalike = run(&mut bo, command).unwrap().unwrap();

    // No command lists such a room, so Bo signs the entry himself.
    let mut roster = bo.device.record().unwrap().roster.clone();
    for room in [group, deal] {
        let full_name = bo.account().rooms.get(room).unwrap().name.expose().clone();
        let entry = roster.append(&bo.device.key, bo.device.now_ms, &Action::Room(full_name, Vec::new())).unwrap();
        bo.device.take(TeamInput::Recover(vec![entry])).unwrap();
    }
    meet(&mut bo, &mut ana);

    assert_eq!(ana.account().unlisted_rooms(team).count(), 0);
    assert_eq!(alias(&ana.device, deal), "acme/deal");
    for room in [group, deal, lookalike] {
        let name = ana.account().rooms.get(room).unwrap().alias.name();
        assert!(!is_direct(&name), "{name}");
        assert_eq!(ana.account().private_room(&name), Err(TeamError::TeamRoom(name.clone()).into()));
    }
}

/// Whom each of an author's *added* messages in a room names.
fn additions_by(profile: &SimProfile, room: Topic, author: AuthorId) -> Vec<Vec<AuthorId>> {
    let posts = profile.posts(room).filter(|post| post.message.kind() == ADDED && post.message.author() == author);
    posts.map(|post| added::read(post.message.body()).unwrap()).collect()
}

#[test]
fn newcomer_is_listed_without_the_help_of_their_adder() {
    let [mut ana, mut bo, _] = three_colleagues();
    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    assert_eq!(additions_by(&ana, room, bo.me()), [vec![bo.me()]]);
}

#[test]
fn restored_backup_does_not_list_the_user_again() {
    let [mut ana, mut bo, _] = three_colleagues();
    let mut restored = bo.clone();
    restored.device.now_ms += DAY_MS;
    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    meet(&mut ana, &mut restored);
    assert!(restored.is_in(room));
    assert_eq!(additions_by(&restored, room, bo.me()), [vec![bo.me()]]);
}

#[test]
fn own_invitation_brings_back_a_lost_room_but_no_left_one() {
    let [mut ana, mut bo, _] = three_colleagues();
    let mut restored = ana.clone();
    restored.device.now_ms += DAY_MS;
    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    meet(&mut bo, &mut restored);
    assert!(restored.is_in(room));
    assert_eq!(additions_by(&restored, room, ana.me()), [vec![ana.me(), bo.me()]]);

    restored.leave(room).unwrap();
    meet(&mut bo, &mut restored);
    assert!(!restored.is_in(room));
}

#[test]
fn any_member_invites_somebody_who_has_lost_a_group_once() {
    let [mut ana, mut bo, mut cy] = three_colleagues();
    let members = [ana.me(), bo.me(), cy.me()];
    let mut restored = bo.clone();
    restored.device.now_ms += DAY_MS;
    let group = create(&mut ana, GROUP_LABEL, &members).unwrap();
    meet(&mut ana, &mut bo);
    meet(&mut ana, &mut cy);
    let name = cy.account().rooms.get(group).unwrap().name.clone();
    Arc::make_mut(&mut cy.observed).people.add(&name, members.map(|member| (member, b"".as_slice())));
    assert_eq!(cy.account().entered_without_invitation(group, &cy.observed), BTreeSet::from([bo.me()]));

    // Ana is gone, and with her Bo's invitation. Cy sends none until Bo is found absent.
    regroup(&mut cy, group, &members, &[]);
    meet(&mut cy, &mut restored);
    assert!(!restored.is_in(group));

    regroup(&mut cy, group, &members, &[bo.me()]);
    meet(&mut cy, &mut restored);
    assert!(restored.is_in(group));
    assert!(cy.account().entered_without_invitation(group, &cy.observed).is_empty());
}

#[test]
fn invitation_is_renewed_until_its_addressee_enters_or_is_removed() {
    for label in ["deal", GROUP_LABEL] {
        let [mut ana, bo, cy] = three_colleagues();
        let room = create(&mut ana, label, &[bo.me(), cy.me()]).unwrap();
        ana.upkeep().unwrap();
        let name = ana.account().rooms.get(room).unwrap().name.clone();
        Arc::make_mut(&mut ana.observed).people.add(&name, [(bo.me(), b"bo".as_slice())]);
        let awaited: Vec<AuthorId> = ana.account().unanswered_invitations(&ana.observed).into_values().collect();
        assert_eq!(awaited, [cy.me()]);
        remove(&mut ana, cy.me());
        assert!(ana.account().unanswered_invitations(&ana.observed).is_empty());
    }
}

#[test]
fn old_group_invitation_is_repeated_and_names_blocked_members() {
    let [mut ana, bo, cy] = three_colleagues();
    let group = create(&mut ana, GROUP_LABEL, &[bo.me(), cy.me()]).unwrap();
    ana.upkeep().unwrap();
    let block = ContactInput::Block(cy.me(), ana.observed.people.clone());
    ana.device.commit(AccountInput::Contact(block)).unwrap();

    ana.device.now_ms += 8 * DAY_MS;
    let members = vec![ana.me(), bo.me(), cy.me()];
    regroup(&mut ana, group, &members, &[]);
    assert_eq!(ana.account().intents[0].invitees(group), [bo.me()]);
    ana.upkeep().unwrap();
    assert_eq!(additions_by(&ana, group, ana.me()), vec![members; 2]);
}

#[test]
fn device_that_missed_a_leave_keeps_the_later_invitation() {
    let [mut ana, mut bo, _] = three_colleagues();
    let mut linked = bo.link(DeviceId([1; 16])).unwrap();
    meet(&mut linked, &mut bo);
    let room = create(&mut ana, "deal", &[bo.me()]).unwrap();
    meet(&mut ana, &mut bo);
    bo.leave(room).unwrap();
    bo.upkeep().unwrap();

    add(&mut ana, room, bo.me()).unwrap();
    meet(&mut ana, &mut linked);
    meet(&mut linked, &mut bo);
    assert_eq!([bo.is_in(room), linked.is_in(room)], [true, true]);
}
