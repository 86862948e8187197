//! The operations on the relays of private rooms. Each corresponds to a method of [`distchat_node::Node`].

use distchat_node::{FarPeer, Gap, Key, Lifetime, RelayAddress, RelayProposal, RoomName, RoomRelay, Secret};

use super::ClientSession;
use crate::rpc::{Problem, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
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

    #[operation("gaps", Read)]
    fn gaps(&self) -> Vec<Gap> {
        Ok(self.node.gaps())
    }

    #[operation("settle-gaps", Idempotent)]
    fn settle_gaps(&self, room: RoomName) {
        self.node.settle_gaps(&room).await;
        Ok(())
    }

    #[operation("far-peers", Read)]
    fn far_peers(&self) -> Vec<FarPeer> {
        Ok(self.node.far_peers())
    }

    /// Deposits and fetches the mail of these rooms, or of all if the list is empty.
    ///
    /// It counts as `Read`, and can be cancelled, because it only waits for what the node does anyway.
    #[operation("exchange-mail", Read, answer = "relays")]
    fn exchange_mail(&self, #[serde(default)] rooms: Vec<RoomName>) -> Vec<RoomRelay> {
        Ok(if rooms.is_empty() { self.node.exchange_mail().await } else { self.node.exchange_mail_of(&rooms).await })
    }
}
