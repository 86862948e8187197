//! Anybody signs anything, on three replicas that merge now and then.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId,
    team::{Action, Entry, MailboxKey, Role, Roster},
};
use proptest::prelude::*;
use rand::{SeedableRng, rngs::StdRng, seq::SliceRandom};

use super::{acme, id, invitation, invite, join, key, merged};

/// A random change of one replica. People and invitations are given by their numbers.
#[derive(Clone, Copy, Debug)]
struct RosterStep {
    replica: usize,
    signer: u8,
    /// Selects the action in [`play`].
    kind: u8,
    /// The person whom the action concerns.
    who: u8,
    invitation: u8,
}

fn steps(signers: impl Strategy<Value = u8>) -> impl Strategy<Value = Vec<RosterStep>> {
    let fields = (0..3usize, signers, 0..16u8, 0..7u8, 4..7u8);
    let step = fields.prop_map(|(replica, signer, kind, who, invitation)| RosterStep {
        replica,
        signer,
        kind,
        who,
        invitation,
    });
    prop::collection::vec(step, 0..50)
}

fn anybody() -> impl Strategy<Value = u8> {
    prop_oneof![0..1u8, 0..3u8, 0..7u8]
}

fn play(mut replicas: [Roster; 3], steps: &[RosterStep]) -> Roster {
    for &RosterStep { replica, signer, kind, who, invitation: number } in steps {
        let roster = &replicas[replica];
        let action = match kind {
            0 | 1 => invite(roster, number),
            2..=4 => join(roster, number, who),
            5 => Action::Cancel(invitation(roster, number).key()),
            6 | 7 => Action::Remove(id(who), Vec::new()),
            8 => Action::Leave(Vec::new()),
            9 => Action::Appoint(id(who)),
            10 => Action::Dismiss(id(who)),
            11 => Action::HandOver(id(who)),
            12 => Action::Room(roster.id().room(&"dev".parse().unwrap(), None, &[who; 17]).unwrap(), Vec::new()),
            13 => Action::Key(MailboxKey([who; 32])),
            _ => {
                replicas[replica] = merged(roster.clone(), &replicas[usize::from(who) % 3]);
                continue;
            }
        };
        replicas[replica].append(&key(signer), 0, &action).ok();
    }
    replicas.iter().fold(Roster::empty(replicas[0].id()), merged)
}

fn play_acme(steps: &[RosterStep]) -> Roster {
    let start = acme();
    play([start.clone(), start.clone(), start], steps)
}

/// Whether an entry that counts gives somebody a role, before `at`.
fn is_granted(roster: &Roster, who: AuthorId, role: Role, at: Option<&Entry>) -> bool {
    let mut before =
        roster.team().log.iter().filter(|entry| at.is_none_or(|at| roster.precedes(&entry.id(), &at.id())));
    before.any(|entry| match entry.action() {
        Action::Found { .. } => entry.author() == who,
        Action::HandOver(to) => *to == who,
        Action::Appoint(to) => *to == who && role <= Role::Admin,
        Action::Join(claim) => claim.member == who && role == Role::Member,
        _ => false,
    })
}

proptest! {
    #![proptest_config(crate::laws::cases(150))]

    #[test]
    fn any_order_and_repetition_give_the_same_team(steps in steps(anybody()), seed: u64) {
        let whole = play_acme(&steps);
        let mut other = Roster::empty(whole.id());
        let mut rng = StdRng::seed_from_u64(seed);
        let mut entries: Vec<Entry> = whole.entries().chain(whole.entries()).cloned().collect();
        for _ in 0..whole.entries().len() {
            entries.shuffle(&mut rng);
            other.merge(entries.clone()).ok();
        }
        prop_assert_eq!(other.team(), whole.team());

        let mut stored = Vec::new();
        ciborium::into_writer(&other, &mut stored).unwrap();
        let loaded: Roster = ciborium::from_reader(&stored[..]).unwrap();
        prop_assert_eq!(loaded.team(), whole.team());
    }

    #[test]
    fn every_right_goes_back_to_the_founder(steps in steps(anybody())) {
        let roster = play_acme(&steps);
        let team = roster.team();
        prop_assert_eq!(team.members.values().filter(|member| member.role == Role::Owner).count(), 1);
        for (author, member) in &team.members {
            prop_assert!(is_granted(&roster, *author, member.role, None));
        }
        for entry in team.log.iter().skip(1).filter(|entry| !matches!(entry.action(), Action::Leave(_))) {
            prop_assert!(is_granted(&roster, entry.author(), Role::needed_for(entry.action()), Some(entry)));
            if let Action::Join(claim) = entry.action() {
                let invites = |other: &&Entry| matches!(other.action(), Action::Invite { key, .. } if *key == claim.invitation);
                prop_assert!(team.log.iter().filter(invites).any(|invite| roster.precedes(&invite.id(), &entry.id())));
            }
        }
    }

    #[test]
    fn coming_back_takes_a_grant_after_the_exclusion(steps in steps(anybody())) {
        let roster = play_acme(&steps);
        let team = roster.team();
        for exclusion in team.log.iter() {
            let Some(who) = exclusion.excludes() else { continue };
            let Some(member) = team.members.get(&who) else { continue };
            let readmits = |entry: &&Entry| match entry.action() {
                Action::Invite { key, .. } => member.invitation == Some(*key),
                Action::Appoint(to) | Action::HandOver(to) => *to == who,
                _ => false,
            };
            prop_assert!(team.log.iter().filter(readmits).any(|grant| roster.precedes(&exclusion.id(), &grant.id())));
        }
    }

    #[test]
    fn removed_people_change_nothing_whatever_parents_they_name(steps in steps(prop::sample::select(vec![2, 4, 5, 6])), cut in 1..11usize) {
        let before = acme();
        let mut after = acme();
        for person in [2, 4] {
            super::act(&mut after, 0, Action::Remove(id(person), Vec::new()));
        }
        let mut early = Roster::empty(before.id());
        early.merge(before.entries().take(cut).cloned()).unwrap();
        let attacked = play([early, before, after.clone()], &steps);
        prop_assert_eq!(&attacked.team().members, &after.team().members);
        prop_assert_eq!((attacked.team().rooms.len(), attacked.team().current_key), (0, None));
    }

    #[test]
    fn only_the_owner_makes_admins(steps in steps(1..7u8)) {
        let roster = play_acme(&steps);
        let admins = roster.team().members.iter().filter(|(_, member)| member.role >= Role::Admin);
        let admins: BTreeSet<AuthorId> = admins.map(|(author, _)| *author).collect();
        prop_assert!(admins.is_subset(&[id(0), id(1), id(2)].into()));
        prop_assert_eq!(roster.team().role(id(0)), Some(Role::Owner));
    }

    #[test]
    fn changed_entry_is_rejected(which: prop::sample::Index, at: prop::sample::Index, bit in 0..8u8) {
        let mut roster = acme();
        let entries: Vec<_> = roster.entries().collect();
        let mut bytes = which.get(&entries).bytes().to_vec();
        *at.get_mut(&mut bytes) ^= 1u8 << bit;
        if let Some(entry) = Entry::decode(&bytes) {
            prop_assert!(roster.merge([entry]).is_err());
        }
    }
}
