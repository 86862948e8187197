mod laws;
mod rules;

use distchat_crdt::{
    AuthorId, Keypair, Signer,
    team::{Action, Entry, Invitation, Roster},
};

fn key(person: u8) -> Keypair {
    Keypair::from_seed([person; 32])
}

fn id(person: u8) -> AuthorId {
    key(person).author()
}

fn invitation(roster: &Roster, number: u8) -> Invitation {
    Invitation { label: "acme".into(), team: roster.id(), secret: [number; 15], relay: None }
}

fn act(roster: &mut Roster, by: u8, action: Action) -> Entry {
    roster.append(&key(by), 0, &action).unwrap()
}

fn invite(roster: &Roster, number: u8) -> Action {
    Action::Invite { key: invitation(roster, number).key(), to: None }
}

fn join(roster: &Roster, number: u8, person: u8) -> Action {
    Action::Join(invitation(roster, number).claim(id(person), person.to_string()))
}

/// 0 is the owner, 1 and 2 are admins, 3 and 4 members. Each has come by the invitation with their number.
fn acme() -> Roster {
    let mut roster = Roster::found(&key(0), 0, "acme".into(), "0".into(), [7; 16]).unwrap();
    let joins: Vec<_> = (1..=4).flat_map(|person| [invite(&roster, person), join(&roster, person, person)]).collect();
    for action in joins.into_iter().chain([Action::Appoint(id(1)), Action::Appoint(id(2))]) {
        act(&mut roster, 0, action);
    }
    roster
}

fn merged(mut one: Roster, other: &Roster) -> Roster {
    one.merge(other.entries().cloned()).unwrap();
    one
}
