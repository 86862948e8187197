//! Tries a relay's address before it is proposed in a room. The address may be new because somebody was removed from the
//! room. Then it must not be posted there, and this node may learn of the removal only from the mail at that address.

use std::sync::Arc;

use distchat_crdt::{RoomName, relay::RelayAddress};

use super::{
    Relays, link_status,
    rounds::{MailRounds, PAUSE},
};
use crate::{
    model::private::{PrivateError, relay::RelayState},
    room::Room,
};

pub(super) const REPLACED: &str = "this address was replaced by a newer one";

/// While this exists, a room uses a relay that is not saved.
pub(in crate::node) struct Trial<'a> {
    rounds: &'a MailRounds,
    full_name: RoomName,
}

impl<'a> Trial<'a> {
    /// Passes if all mail was fetched, or the relay is out of reach.
    pub(in crate::node) async fn run(
        relays: &'a Arc<Relays>,
        room: &Room,
        relay: &RelayAddress,
    ) -> Result<Self, PrivateError> {
        // The invitation to a successor may wait at this very relay.
        room.check_writable_but_for_moves()?;
        let trial = Self { rounds: &relays.rounds, full_name: room.full_name().clone() };
        relays.rounds.begin_trial(room.full_name(), relay);
        loop {
            let statuses = relays.exchange_with(vec![relay.clone()]).await;
            let Some(status) = statuses.into_iter().find(|status| status.room == *room.name()) else {
                return Ok(trial);
            };
            // All rooms at a relay share one link. If that works only by another room's token, this token is not valid.
            let link = link_status(&relays.network, relay);
            let has_other_token = link.welcome.is_some_and(|(token, _)| token != relay.token());
            if has_other_token {
                return Err(PrivateError::RelayRefuses(REPLACED.to_owned()));
            }
            let is_out_of_reach =
                matches!(status.state, RelayState::Offline | RelayState::Connecting | RelayState::Unreachable);
            if is_out_of_reach || status.is_fetched {
                return Ok(trial);
            }
            if let Some(problem) = status.problem {
                return Err(PrivateError::RelayRefuses(problem));
            }
            tokio::time::sleep(PAUSE).await;
            // This fails once the node has shut down.
            room.await_commands().await?;
        }
    }
}

impl Drop for Trial<'_> {
    fn drop(&mut self) {
        self.rounds.end_trial(&self.full_name);
    }
}
