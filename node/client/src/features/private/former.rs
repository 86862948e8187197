//! *Former colleagues*: people who have left a team of the user, or were removed from it.

use distchat_node::{Acquaintance, AuthorId, Contact};

use super::report::person;
use crate::rpc::Client;
use crate::rpc::namesakes::departure;

pub async fn list(node: &Client) -> Vec<Acquaintance> {
    node.former_colleagues(None).await.unwrap_or_else(|problem| {
        tracing::debug!(%problem, "it is not known who has left the user's teams");
        Vec::new()
    })
}

/// Returns the former colleagues among these authors.
pub(crate) async fn among(node: &Client, authors: &[AuthorId]) -> Vec<Acquaintance> {
    let mut former = list(node).await;
    former.retain(|known| authors.contains(&known.person.author));
    former
}

/// Returns the namesakes that may be a contact's new key. If the contact has left a team, a colleague is somebody else.
pub(super) async fn possible_new_keys(node: &Client, contact: &Contact) -> Vec<AuthorId> {
    let mut keys = contact.namesakes.clone();
    let has_left = !among(node, &[contact.author]).await.is_empty();
    if has_left {
        let namesakes = node.acquaintances(keys.clone()).await.unwrap_or_default();
        for colleague in namesakes.iter().filter(|known| !known.teams.is_empty()) {
            keys.retain(|key| *key != colleague.person.author);
        }
    }
    keys
}

/// Says that somebody has left. The caller must escape it.
pub(crate) fn notice(known: &Acquaintance) -> String {
    format!("{} {}", person(&known.person), departure(known))
}
