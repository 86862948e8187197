//! Tries an address before it is proposed. It may be new because somebody was removed, and then only the mail behind it tells
//! that the room must not learn it.

use distchat_crdt::{RoomName, relay::RelayAddress};

use super::rounds::{PAUSE, link_status, want_links};
use crate::{
    model::private::{PrivateError, relay::RelayState},
    node::Node,
    room::Room,
};

pub(super) const REPLACED: &str = "this address was replaced by a newer one";

/// While this exists, a room uses a relay that is not saved.
pub(in crate::node) struct Trial<'a> {
    node: &'a Node,
    room: RoomName,
}

impl<'a> Trial<'a> {
    /// Passes if all mail was fetched, or the relay is out of reach.
    pub(in crate::node) async fn run(node: &'a Node, room: &Room, relay: &RelayAddress) -> Result<Self, PrivateError> {
        room.check_writable()?;
        let trial = Self { node, room: room.full_name().clone() };
        node.0.private.relays.trials.send_modify(|all| drop(all.insert(trial.room.clone(), relay.clone())));
        want_links(node);
        loop {
            let relays = node.exchange_with(vec![relay.clone()]).await;
            let Some(status) = relays.into_iter().find(|status| status.room == *room.name()) else { return Ok(trial) };
            // Another room's token may keep the link up.
            let has_other_token = link_status(node, relay).welcome.is_some_and(|(token, _)| token != relay.token());
            let why = match (status.state, status.problem) {
                _ if has_other_token => REPLACED.to_owned(),
                (RelayState::Offline | RelayState::Connecting | RelayState::Unreachable, _) => return Ok(trial),
                _ if status.is_fetched => return Ok(trial),
                (_, Some(problem)) => problem,
                (_, None) => {
                    tokio::time::sleep(PAUSE).await;
                    // This fails once the node has shut down.
                    room.catch_up().await?;
                    continue;
                }
            };
            return Err(PrivateError::RelayRefuses(why));
        }
    }
}

impl Drop for Trial<'_> {
    fn drop(&mut self) {
        self.node.0.private.relays.trials.send_modify(|all| drop(all.remove(&self.room)));
        self.node.0.shared.relay_work.notify_one();
    }
}
