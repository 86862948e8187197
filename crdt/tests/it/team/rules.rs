//! What happens when two people act without knowing of each other.
//!
//! People are numbers. In the team `acme()`, 0 is the owner, 1 and 2 are admins, and 3 and 4 are members.

use distchat_crdt::{
    RoomName, RoomRef, Timestamp, Topic, private,
    sync::{MAX_GOSSIP, SEAL_LEN},
    team::{
        Action::{self, Appoint, Cancel, Dismiss, HandOver, Key, Leave},
        Invitation, MAX_PARCEL, MailboxKey, Role, Roster, Tip, open_parcel, seal_parcel,
    },
};

use super::{acme, act, id, invitation, invite, join, key, merged};

fn remove(person: u8) -> Action {
    Action::Remove(id(person), Vec::new())
}

fn after(start: &Roster, actions: &[(u8, Action)]) -> Roster {
    let mut roster = start.clone();
    for (by, action) in actions {
        act(&mut roster, *by, action.clone());
    }
    roster
}

/// Applies actions to two copies of a roster, merges them, and checks the roles of the people 0 to 6. In `roles`, `O`
/// is the owner, `A` an admin, `m` a member, and `-` somebody outside the team.
#[track_caller]
fn check(start: &Roster, here: &[(u8, Action)], there: &[(u8, Action)], roles: &str) -> Roster {
    let roster = merged(after(start, here), &after(start, there));
    let letter = |person| match roster.team().role(id(person)) {
        Some(Role::Owner) => 'O',
        Some(Role::Admin) => 'A',
        Some(_) => 'm',
        None => '-',
    };
    let actual: String = (0..7).map(letter).collect();
    assert_eq!(actual, roles);
    roster
}

#[test]
fn removals_need_the_higher_role() {
    let team = acme();
    check(&team, &[(1, remove(3))], &[(2, remove(4))], "OAA----");
    check(&team, &[(1, remove(2))], &[(2, remove(1)), (2, remove(0))], "OAAmm--");
    check(&team, &[(0, Leave(vec![])), (0, remove(0)), (0, Dismiss(id(0)))], &[], "OAAmm--");
    check(&team, &[(1, remove(2)), (0, Dismiss(id(2)))], &[], "OAmmm--");
    check(&team, &[(0, Dismiss(id(2))), (1, remove(2))], &[], "OA-mm--");
    check(&team, &[(0, Appoint(id(3)))], &[(1, remove(3))], "OAAAm--");
}

#[test]
fn revocation_voids_what_it_has_not_seen() {
    let team = acme();
    assert_eq!(check(&team, &[(0, Dismiss(id(1)))], &[(1, remove(3))], "OmAmm--").team().void.len(), 1);
    check(&team, &[(1, remove(3)), (0, Dismiss(id(1)))], &[], "OmA-m--");
    check(&team, &[(0, Dismiss(id(1)))], &[(0, Appoint(id(1)))], "OmAmm--");
    check(&team, &[(0, HandOver(id(3)))], &[(0, Appoint(id(4)))], "AAAOm--");
    check(&team, &[(0, HandOver(id(3)))], &[(0, remove(4)), (1, remove(3))], "AAAO---");
    check(&team, &[(1, remove(3)), (0, remove(1))], &[(1, Leave(vec![]))], "O-A-m--");
}

#[test]
fn least_of_concurrent_handovers_wins() {
    let team = acme();
    let head = |person| after(&team, &[(0, HandOver(id(person)))]).heads().clone();
    check(
        &team,
        &[(0, HandOver(id(3)))],
        &[(0, HandOver(id(4)))],
        if head(3) < head(4) { "AAAOm--" } else { "AAAmO--" },
    );
    check(&team, &[(0, HandOver(id(3))), (3, HandOver(id(0))), (0, HandOver(id(4)))], &[], "AAAAO--");
}

#[test]
fn invitation_is_for_one_person() {
    let team = after(&acme(), &[(1, invite(&acme(), 9))]);
    let comes = |person| (3, join(&team, 9, person));
    check(&team, &[comes(5), comes(6)], &[], "OAAmmm-");
    check(&team, &[comes(5)], &[comes(6)], "OAAmmmm");
    check(&team, &[comes(5), (2, remove(5))], &[comes(6)], "OAAmm--");
    check(&team, &[(2, Cancel(invitation(&team, 9).key()))], &[comes(5)], "OAAmm--");
    check(&team, &[(0, Dismiss(id(1)))], &[comes(5)], "OmAmm--");
    check(&team, &[comes(5), (0, remove(1)), (0, remove(3))], &[], "O-A-mm-");
    check(&team, &[(0, remove(4)), comes(4)], &[], "OAAm---");
    check(&team, &[(0, remove(4)), (0, invite(&team, 8)), (3, join(&team, 8, 4))], &[], "OAAmm--");
    let personal = Action::Invite { key: invitation(&team, 8).key(), to: Some(id(6)) };
    check(&team, &[(0, personal), (3, join(&team, 8, 5)), (3, join(&team, 8, 6))], &[], "OAAmm-m");
}

#[test]
fn mailbox_key_descends_from_all_revocations() {
    let [one, two, three] = [1, 2, 3].map(|byte| MailboxKey([byte; 32]));
    let team = check(&acme(), &[(1, remove(3)), (1, Key(one))], &[(2, remove(4)), (2, Key(two))], "OAA----");
    assert_eq!((team.team().current_key, team.team().keys.len()), (None, 2));
    assert_eq!(after(&team, &[(0, Key(three))]).team().current_key, Some(three));
}

#[test]
fn tips_bound_a_former_members_messages() {
    let room = Topic([1; 32]);
    let other = Topic([2; 32]);
    let tips = |seq| vec![Tip { chain: Tip::chain(room, id(3)), time: Timestamp(50), seq }];
    let team = check(&acme(), &[(1, Action::Remove(id(3), tips(5)))], &[(3, Leave(tips(9)))], "OAA-m--");
    let counts = |room, person, time, seq| team.team().vouches_for(room, id(person), Timestamp(time), seq);
    assert!(counts(room, 3, 50, 5) && counts(room, 4, 99, 99));
    assert!(!counts(room, 3, 51, 5) && !counts(room, 3, 50, 6) && !counts(other, 3, 0, 0) && !counts(room, 6, 0, 0));
}

#[test]
fn parcel_opens_only_for_its_readers() {
    let team = acme().id();
    let content = vec![7; MAX_PARCEL];
    let readers: Vec<_> = (1..=255).map(id).collect();
    let items = seal_parcel(team, &key(1), &readers, &content, std::array::from_fn(|at| at as u8)).unwrap();
    assert!(items.iter().all(|item| item.len() <= MAX_GOSSIP + SEAL_LEN));
    let open = |person| items.iter().find_map(|item| open_parcel(team, &[person; 32], id(person), item));
    assert_eq!([open(0), open(1), open(255)], [None, Some((id(1), content.clone())), Some((id(1), content))]);
}

#[test]
fn invitation_survives_mail_programs_but_no_typo() {
    let sent = invitation(&acme(), 1);
    let text = sent.expose();
    assert_eq!(Invitation::read(&format!(" {}\r\n {}", text[..8].to_uppercase(), &text[8..])), Some(sent));
    for at in 0..text.len() {
        let other = if &text[at..=at] == "b" { "c" } else { "b" };
        assert_eq!(Invitation::read(&[&text[..at], other, &text[at + 1..]].concat()), None);
    }
}

#[test]
fn full_name_of_a_room_is_no_invitation() {
    let team = acme().id();
    let lifetime = "30d".parse().ok();
    let name = team.room(&"dev".parse().unwrap(), lifetime, &[1; 17]).unwrap();
    assert_eq!(
        (name.to_ref(), name.label(), name.lifetime(), name.team_id()),
        (RoomRef::Secret, "dev", lifetime, Some(team))
    );
    assert_eq!(RoomName::parse_local(name.as_str()).as_ref(), Ok(&name));
    assert_eq!((private::read_name(name.as_str()), name.to_string()), (None, format!("{}/dev", team.short())));

    let alias = RoomName::parse_local("Acme/Dev").unwrap();
    assert_eq!((alias.to_ref(), alias.team(), alias.team_id()), (RoomRef::Private("dev"), Some("acme"), None));
    assert!(["./dev", "~/dev", "/dev", "acme/", "a/b/c"].iter().all(|text| RoomName::parse_local(text).is_err()));
}
