//! Reads what the account needs to know of the history, and of who is online.

use std::sync::Arc;

use distchat_crdt::{AuthorId, RoomId};

use crate::{
    account::observed::{Observed, People},
    model::error::RoomError,
    node::{Node, open_slots},
};

/// Collects all authors, or only one.
pub(in crate::node) async fn people(node: &Node, only: Option<AuthorId>) -> Result<People, RoomError> {
    let (shared, mut people) = (&node.0.shared, People::default());
    for slot in open_slots(&node.0.rooms) {
        let present = shared.network.present(slot.handle());
        let mut online = Vec::from_iter(slot.status.borrow().peers.iter().map(|peer| (peer.author, &b""[..])));
        online.extend(present.iter().map(|member| (member.author, &member.nick[..])));
        online.retain(|(author, _)| only.is_none_or(|only| only == *author));
        if !online.is_empty() {
            people.add(&slot.access.lineage.full_name.expose().clone().into(), online);
        }
    }
    for rows in shared.store.authors(only).await?.chunk_by(|one, other| one.0 == other.0) {
        if let Some((room, ..)) = rows.first() {
            people.add(&room.clone().into(), rows.iter().map(|(_, author, nick)| (*author, &nick[..])));
        }
    }
    // A member who has not written yet goes by the name under which they have joined.
    for team in node.0.account.read().teams.iter().map(|record| record.team()) {
        let is_silent = |author| {
            only.is_none_or(|only| only == author)
                && team.role(author).is_some()
                && people.nick_in_rooms(author).is_none()
        };
        let silent = Vec::from_iter(
            team.nicks.iter().map(|(author, nick)| (*author, nick.as_bytes())).filter(|it| is_silent(it.0)),
        );
        team.rooms.first().into_iter().for_each(|room| people.add(&room.name.clone().into(), silent.iter().copied()));
    }
    Ok(people)
}

/// Collects what it takes to make an author a contact. Only one with a name can have namesakes.
pub(in crate::node) async fn people_for(node: &Node, author: AuthorId) -> Result<People, RoomError> {
    if node.0.account.read().rooms.with(author).is_some() {
        return Ok(People::default());
    }
    let one = people(node, Some(author)).await?;
    if one.nick_in_rooms(author).is_some() { people(node, None).await } else { Ok(one) }
}

/// Reads the invitations, moves, vias and retirements.
pub(in crate::node) async fn messages(node: &Node) -> Result<Observed, RoomError> {
    let mut seen = Observed::default();
    for message in node.0.shared.store.account_messages().await? {
        seen.add(message.room().topic(), message.key(), message.author(), message.kind(), message.body());
    }
    seen.retirements = node.retirements();
    Ok(seen)
}

pub(in crate::node) async fn all(node: &Node) -> Result<Arc<Observed>, RoomError> {
    Box::pin(async { with_people(node, messages(node).await?).await }).await
}

/// Like [`all`], but spares reading the authors if no plan and no report depends on them.
pub(in crate::node) async fn news(node: &Node) -> Result<Arc<Observed>, RoomError> {
    let account = node.0.account.read();
    let seen =
        if account.rooms.iter().next().is_some() { Box::pin(messages(node)).await? } else { Observed::default() };
    let has_guards = account
        .rooms
        .iter()
        .any(|entry| entry.departure().is_some() || (entry.is_current() && entry.via.relay.is_some()));
    let has_far = !node.far_peers().is_empty();
    if seen.has_messages() || has_guards || has_far { Box::pin(with_people(node, seen)).await } else { Ok(seen.into()) }
}

async fn with_people(node: &Node, mut seen: Observed) -> Result<Arc<Observed>, RoomError> {
    seen.people = people(node, None).await?;
    for (room, author, times) in node.0.shared.store.named(None).await? {
        seen.named.insert((RoomId::of(&room).topic(), author), *times.end());
    }
    Ok(seen.into())
}
