//! The operations on the relays of private rooms. Each corresponds to a method of [`distchat_node::Node`].

use distchat_node::{Delivery, FarPeer, Key, Lifetime, Line, RelayAddress, RelayProposal, RoomName, RoomRelay, Secret};

use super::ClientSession;
use crate::client::rpc::{Problem, operations};

operations! {
    impl ClientSession, with stubs;

    #[operation("create-via", Once, answer = "room")]
    fn create_via(&self, label: RoomName, lifetime: Option<Lifetime>, relay: RelayAddress) -> RoomName {
        Ok(self.node.create_via(&label, lifetime, relay).await?.name().clone())
    }

    #[operation("invitation", Read)]
    fn invitation(&self, room: RoomName) -> Secret<String> {
        Ok(self.node.invitation(&room).await?)
    }

    #[operation("set-relay", Once)]
    fn set_relay(&self, room: RoomName, relay: Option<RelayAddress>) {
        Ok(self.node.set_relay(&room, relay).await?)
    }

    #[operation("relay-proposals", Read)]
    fn relay_proposals(&self) -> Vec<RelayProposal> {
        Ok(self.node.relay_proposals().await?)
    }

    #[operation("answer-relay", Once)]
    fn answer_relay(&self, room: RoomName, key: Key, yes: bool) {
        Ok(self.node.answer_relay(&room, key, yes).await?)
    }

    #[operation("relays", Read)]
    fn relays(&self) -> Vec<RoomRelay> {
        Ok(self.node.relays().await)
    }

    #[operation("far-peers", Read)]
    fn far_peers(&self) -> Vec<FarPeer> {
        Ok(self.node.far_peers())
    }

    /// It only waits for what the node does anyway, so it can be cancelled.
    #[operation("exchange-mail", Read, answer = "relays")]
    fn exchange_mail(&self) -> Vec<RoomRelay> {
        Ok(self.node.exchange_mail().await)
    }
}

impl ClientSession {
    /// Marks the own lines that no member has yet as carried, if the room's relay has them.
    pub(super) async fn mark_deposited(&self, room: &RoomName, lines: &mut [Line]) {
        let is_only_here = |line: &Line| matches!(line.delivery, Some(Delivery::Stored { on: 0, .. }));
        if room.is_private()
            && lines.iter().any(is_only_here)
            && self.node.relays().await.iter().any(|relay| relay.room == *room && relay.is_deposited)
        {
            lines.iter_mut().filter(|line| is_only_here(line)).for_each(|line| line.delivery = Some(Delivery::Carried));
        }
    }
}
