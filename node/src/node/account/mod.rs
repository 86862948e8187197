//! Drives the [account](crate::account), and decides nothing.
//!
//! Each change is saved in the [`mod@file`], and then the open rooms follow its [`effects`]. One task does the [`upkeep`]: it
//! [`observe`]s the history, makes the plan, and carries out the [`intents`].

mod effects;
pub(super) mod file;
pub(super) mod intents;
pub(super) mod observe;
pub(super) mod upkeep;

use super::Node;
use crate::{
    account::{Input, rooms::Entry},
    model::{error::RoomError, private::PrivateError},
};

/// Saves a change, and lets the open rooms follow it. Returns the room that it has added or entered. Nobody opens a room by an
/// alias that is changing meanwhile.
pub(super) async fn commit(node: &Node, input: Input) -> Result<Option<Entry>, PrivateError> {
    let own = node.clone();
    let committing = node.0.in_turn(Box::pin(async move {
        let (room, effects) = own.0.account.apply(input).await?;
        effects::perform(&own, effects).await;
        Ok(room)
    }));
    committing.await.unwrap_or(Err(RoomError::Closed.into()))
}

/// Like [`commit`], for an input that always has a room.
pub(super) async fn commit_room(node: &Node, input: Input) -> Result<Entry, PrivateError> {
    commit(node, input).await?.ok_or(RoomError::Closed.into())
}

/// Commits a change, and carries out its intents. Once it has begun, it completes even if the caller stops waiting.
pub(super) async fn carry_out(node: &Node, input: Input) -> Result<Option<Entry>, PrivateError> {
    let node = node.clone();
    let working = tokio::spawn(async move {
        let _work = node.0.account.work.lock().await;
        let earlier = node.0.account.read();
        let room = commit(&node, input).await?;
        // The courier needs the plan before it sees an invitation.
        upkeep::replan(&node).await?;
        intents::post(&node, |intent| !earlier.intents.contains(intent)).await?;
        Ok(room)
    });
    working.await.unwrap_or(Err(RoomError::Closed.into()))
}
