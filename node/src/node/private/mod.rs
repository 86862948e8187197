//! Private rooms and conversations on the network. The [account](super::account) decides about them.
//!
//! [`rooms`] and [`contacts`] are what users do with them. Two tasks run conversations: the [`reception`] learns who the peers are,
//! and the [`courier`] sends and opens envelopes. [`relays`] carry private rooms across the internet.

mod contacts;
mod courier;
mod reception;
pub(super) mod relays;
mod rooms;

use std::{collections::BTreeSet, time::Duration};

use distchat_crdt::RoomName;
use tokio::time::timeout;

use super::{
    Node,
    account::{intents, observe, upkeep},
};
use crate::{account::plan, model::error::RoomError, room::Access, util::time::now_ms};

/// How long a shutdown waits for each of its last steps.
const LAST_STEP: Duration = Duration::from_secs(2);
/// See [`crate::Builder::defer_rooms`].
const DEFERRED: Duration = Duration::from_secs(1);

/// A node's part for private rooms and conversations.
#[derive(Default)]
pub(super) struct Private {
    envelopes: bool,
    /// Held while the outbox is worked on, so that no message is sealed twice.
    outbox: tokio::sync::Mutex<()>,
    /// Held while a stranger is let in, so that their request is reported once.
    admitting: tokio::sync::Mutex<()>,
    relays: relays::Relays,
}

impl Private {
    pub(super) fn new(envelopes: bool) -> Self {
        Self { envelopes, ..Self::default() }
    }
}

/// Finds out what a room that is being opened is, and who may enter it.
pub(super) async fn access(node: &Node, name: RoomName) -> Result<Access, RoomError> {
    let (account, me) = (node.0.account.read(), node.author());
    let mut access = Access::new(name.clone(), account.rooms.full_name(&name).into());
    access.is_thinned = account.thinned.contains(&access.lineage.topic);
    if name.is_public() {
        return Ok(access);
    }
    let entry = account.rooms.find(&name).ok_or(RoomError::Left(name))?;
    access.is_replaced = entry.departure().is_some();
    access.nick = observe::people(node, Some(me)).await?.person(me).nick;
    let Some(partner) = &entry.partner else { return Ok(access.after(account.rooms.earlier(entry))) };
    access.partner_nick = observe::people(node, Some(partner.author)).await?.nick_in_rooms(partner.author);
    Ok(access.between(me, partner.author, partner.standing))
}

/// Finishes what was interrupted, opens the rooms that are joined, and starts the tasks.
pub(super) async fn start(node: &Node, defer_rooms: bool) {
    let (own, has_conversations) = (node.clone(), node.0.account.has_conversations);
    if let Ok(Err(error)) = node.0.in_turn(Box::pin(async move { intents::finish_erasing(&own).await })).await {
        node.warn(error.code(), format!("an interrupted `forget` is not finished, so repeat it: {error}"));
    }
    // They have no alias if release 0.4 has stored them, or the account was lost. A history that cannot be read is
    // reported when a room is opened.
    for name in node.0.shared.store.secret_rooms().await.unwrap_or_default() {
        if let Err(error) = node.resolve(&name, &[]).await {
            tracing::warn!(room = %name, %error, "a private room has no alias");
        }
    }
    let seen = upkeep::refresh(node).await.unwrap_or_default();
    let account = node.0.account.read();
    let reported: BTreeSet<_> = upkeep::waiting(&account, &seen).into_iter().map(|(what, _)| what).collect();
    if let Err(error) = upkeep::resume(node).await {
        node.warn(error.code(), format!("an interrupted removal or invitation is not finished yet: {error}"));
    }
    if defer_rooms {
        node.supervise("opening of joined rooms", |node| async move {
            tokio::time::sleep(DEFERRED).await;
            open_joined(&node).await;
        });
    } else {
        open_joined(node).await;
    }
    node.supervise("upkeep of private rooms", move |node| upkeep::run(node, reported.clone()));
    if has_conversations || node.0.shared.network.home_gate().is_some() {
        node.supervise("reception of direct messages", reception::run);
    }
    if has_conversations {
        node.supervise("courier of direct messages", courier::run);
    }
}

async fn open_joined(node: &Node) {
    let (account, has_conversations) = (node.0.account.read(), node.0.account.has_conversations);
    for entry in account.rooms.sorted().into_iter().filter(|entry| has_conversations || entry.partner.is_none()) {
        let account = node.0.account.read();
        if account.rooms.get(entry.topic()).is_some_and(|entry| plan::is_open(&account, entry, now_ms()))
            && let Err(error) = node.open_room(&entry.alias).await
        {
            node.warn(error.code(), format!("{} cannot be opened: {error}", entry.alias));
        }
    }
}

/// Ends the supervised tasks, and seals what is not delivered.
pub(super) async fn stop(node: &Node) {
    if !matches!(timeout(LAST_STEP, upkeep::resume(node)).await, Ok(Ok(())))
        && !node.0.account.read().intents.is_empty()
    {
        tracing::warn!("a removal or an invitation is finished at the next start");
    }
    // The courier is not interrupted between posting an envelope and noting that.
    let idle = timeout(LAST_STEP, node.0.private.outbox.lock()).await;
    node.0.stop_services.cancel();
    node.0.services.close();
    node.0.services.wait().await;
    drop(idle);
    match timeout(LAST_STEP, courier::send_envelopes(node, courier::Urgency::Now)).await {
        Ok(Ok(_)) => {}
        failed => tracing::warn!(?failed, "direct messages stay in the outbox until the next start"),
    }
    if timeout(LAST_STEP, Box::pin(async { while relays::rounds::round(node, false).await {} })).await.is_err() {
        tracing::warn!("the exchange with a relay is not finished, and goes on at the next start");
    }
}
