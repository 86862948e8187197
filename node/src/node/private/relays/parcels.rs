//! Seals and opens the items under a team's tag: parcels, and the claims of newcomers.

use std::collections::BTreeSet;

use distchat_crdt::{
    AuthorId, Signer,
    team::{Action, Claim, Roster, TeamId, open_claim, open_parcel, seal_claim, seal_parcel},
};

use crate::{
    account::teams::mail::Parcel, model::team::greeting::Greeting, net::relay::wire::Item, node::author_key::AuthorKey,
};

/// Returns the senders and contents of the items that the user can open. The others are for other readers. Blocks.
pub(super) fn open_page(roster: &Roster, key: &AuthorKey, items: &[Item]) -> Vec<(AuthorId, Greeting)> {
    let team = roster.id();
    let mut invitations: BTreeSet<AuthorId> = roster.team().invitations.keys().copied().collect();
    let mut greetings = Vec::new();
    for item in items {
        let parcel = open_parcel(team, key.seed().expose(), key.author(), item);
        let Some((from, content)) = parcel.or_else(|| open_claim(team, &invitations, item)) else { continue };
        let Ok(greeting) = ciborium::from_reader::<Greeting, _>(&content[..]) else { continue };
        // A claim may follow its invitation on the same page.
        for entry in &greeting.entries {
            if let Action::Invite { key: invitation, .. } = entry.action() {
                invitations.insert(*invitation);
            }
        }
        greetings.push((from, greeting));
    }
    greetings
}

/// Encrypts a parcel for its readers. Blocks.
pub(super) fn parcel_items(team: TeamId, key: &AuthorKey, (readers, greeting): &Parcel) -> Option<Vec<Item>> {
    let sealed = seal_parcel(team, key, readers, &encode(greeting)?, rand::random())?;
    sealed.into_iter().map(Item::new).collect()
}

pub(super) fn claim_item(team: TeamId, key: &AuthorKey, claim: &Claim) -> Option<Item> {
    let greeting = Greeting { claim: Some(claim.clone()), ..Greeting::default() };
    let sealed = seal_claim(team, key, claim.invitation, &encode(&greeting)?)?;
    Item::new(sealed)
}

fn encode(greeting: &Greeting) -> Option<Vec<u8>> {
    let mut content = Vec::new();
    ciborium::into_writer(greeting, &mut content).ok()?;
    Some(content)
}
