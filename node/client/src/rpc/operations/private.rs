//! The operations on private rooms and conversations. Most correspond to a method of [`distchat_node::Node`].

use std::sync::PoisonError;

use distchat_node::{
    Acquaintance, AuthorId, Contact, Exclusion, Invitation, Key, Lifetime, Member, Move, Person, RoomName, Secret,
    Succession, Trust, WrongReader,
};

use super::ClientSession;
use crate::rpc::{Problem, namesakes, operations};

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    #[operation("resolve", Idempotent, answer = "room")]
    fn resolve_alias(&self, room: RoomName, #[serde(default)] authors: Vec<AuthorId>) -> RoomName {
        Ok(self.node.resolve(&room, &authors).await?)
    }

    #[operation("full-name", Read, answer = "room")]
    fn full_name_of_alias(&self, room: RoomName) -> RoomName {
        Ok(self.room(room)?.full_name().clone())
    }

    #[operation("create-private", Once, answer = "room")]
    fn create_private(&self, label: RoomName) -> RoomName {
        Ok(self.node.create_private(&label).await?.name().clone())
    }

    #[operation("create-forgetting", Once, answer = "room")]
    fn create_forgetting(&self, label: RoomName, lifetime: Lifetime) -> RoomName {
        Ok(self.node.create_forgetting(&label, lifetime).await?.name().clone())
    }

    #[operation("invite", Once)]
    fn invite(&self, room: RoomName, author: AuthorId) {
        Ok(self.node.invite(&room, author).await?)
    }

    #[operation("accept", Idempotent, answer = "room")]
    fn accept(&self, invitation: Secret<String>) -> RoomName {
        Ok(self.node.accept(invitation.expose()).await?.name().clone())
    }

    #[operation("invitations", Idempotent)]
    fn invitations(&self) -> Vec<Invitation> {
        Ok(self.node.invitations().await?)
    }

    #[operation("accept-invitation", Once, answer = "room")]
    fn accept_invitation(&self, key: Key) -> RoomName {
        Ok(self.node.accept_invitation(key).await?.name().clone())
    }

    #[operation("decline-invitation", Once)]
    fn decline_invitation(&self, key: Key) {
        Ok(self.node.decline_invitation(key).await?)
    }

    #[operation("replace-private", Once, answer = "room")]
    fn replace_private(&self, room: RoomName, members: Vec<AuthorId>) -> RoomName {
        Ok(self.node.replace_private(&room, &members).await?.name().clone())
    }

    #[operation("check-move", Read)]
    fn check_move(&self, room: RoomName, label: RoomName) {
        Ok(self.node.check_move(&room, &label)?)
    }

    #[operation("move-room", Once, answer = "room")]
    fn move_room(&self, room: RoomName, label: RoomName, members: Vec<AuthorId>) -> RoomName {
        Ok(self.node.move_room(&room, &label, &members).await?.name().clone())
    }

    #[operation("check-thinnable", Read)]
    fn check_thinnable(&self, room: RoomName) {
        Ok(self.node.check_thinnable(&room)?)
    }

    /// Deletes an author's messages in an earlier room, and returns their number.
    #[operation("thin-room", Idempotent, answer = "deleted")]
    fn thin_room(&self, room: RoomName, author: AuthorId) -> u64 {
        Ok(self.node.thin_room(&room, author).await?)
    }

    #[operation("invited", Idempotent, answer = "persons")]
    fn invited(&self, room: RoomName) -> Vec<Person> {
        Ok(self.node.invited(&room).await?)
    }

    #[operation("candidates", Idempotent)]
    fn candidates(
        &self,
        room: RoomName,
        #[serde(default)] removed: Vec<AuthorId>,
        #[serde(default)] others: Vec<AuthorId>,
    ) -> Vec<(Member, Option<Exclusion>)> {
        Ok(self.node.candidates(&room, &removed, &others).await?)
    }

    #[operation("successions", Idempotent)]
    fn successions(&self) -> Vec<Succession> {
        Ok(self.node.successions().await?)
    }

    #[operation("aliases", Read, answer = "names")]
    fn aliases(&self) -> Vec<RoomName> {
        Ok(self.node.aliases())
    }

    #[operation("moves", Idempotent)]
    fn moves(&self) -> Vec<Move> {
        Ok(self.node.moves().await?)
    }

    #[operation("dismiss-moves", Idempotent)]
    fn dismiss_moves(&self, room: RoomName) {
        Ok(self.node.dismiss_moves(&room).await?)
    }

    /// Finds a person, and makes a contact of them. `find-contact` and `find-person` change nothing.
    #[operation("contact", Idempotent)]
    fn contact(&self, who: String) -> Contact {
        let found = self.node.contact(&who).await;
        namesakes::described(&self.node, found).await
    }

    #[operation("find-contact", Idempotent, answer = "contact")]
    fn find_contact(&self, who: String) -> Contact {
        let found = self.node.find_contact(&who).await;
        namesakes::described(&self.node, found).await
    }

    #[operation("find-person", Idempotent, answer = "person")]
    fn find_person(&self, who: String) -> Person {
        let found = self.node.find_person(&who).await;
        namesakes::described(&self.node, found).await
    }

    #[operation("acquaintances", Read)]
    fn acquaintances(&self, authors: Vec<AuthorId>) -> Vec<Acquaintance> {
        Ok(self.node.acquaintances(&authors).await?)
    }

    #[operation("wrong-readers", Read, answer = "readers")]
    fn wrong_readers(&self, room: RoomName) -> Vec<WrongReader> {
        Ok(self.node.wrong_readers(&room))
    }

    /// Lets this client's direct messages reach a key even if it is a wrong reader. Without a key, ends that.
    #[operation("address-key", Idempotent)]
    fn address_key(&self, key: Option<AuthorId>) {
        *self.addressee.lock().unwrap_or_else(PoisonError::into_inner) = key;
        Ok(())
    }

    #[operation("former-colleagues", Read, answer = "acquaintances")]
    fn former_colleagues(&self, room: Option<RoomName>) -> Vec<Acquaintance> {
        Ok(self.node.former_colleagues(room.as_ref()).await?)
    }

    #[operation("contacts", Read)]
    fn contacts(&self) -> Vec<Contact> {
        Ok(self.node.contacts())
    }

    #[operation("allow", Idempotent, answer = "contact")]
    fn allow(&self, author: AuthorId) -> Contact {
        Ok(self.node.allow(author).await?)
    }

    #[operation("block", Idempotent, answer = "contact")]
    fn block(&self, author: AuthorId) -> Contact {
        Ok(self.node.block(author).await?)
    }

    #[operation("set-trust", Idempotent, answer = "contact")]
    fn set_trust(&self, author: AuthorId, trust: Trust) -> Contact {
        Ok(self.node.set_trust(author, trust).await?)
    }

    #[operation("rebind", Idempotent, answer = "contact")]
    fn rebind(&self, nick: String, author: AuthorId) -> Contact {
        Ok(self.node.rebind(&nick, author).await?)
    }

    /// Returns the user's unconfirmed direct messages that another node has in an envelope.
    #[operation("carried", Idempotent, answer = "keys")]
    fn carried(&self, room: RoomName) -> Vec<Key> {
        Ok(self.node.carried(&room).await?)
    }

    /// Whether one of the user's unconfirmed direct messages is on this node only.
    #[operation("has-uncarried", Idempotent, answer = "uncarried")]
    fn has_uncarried(&self, room: RoomName) -> bool {
        Ok(self.node.has_uncarried(&room).await?)
    }

    #[operation("receive-invitations", Idempotent)]
    fn receive_invitations(&self) {
        Ok(self.node.receive_invitations().await?)
    }

    /// Seals all undelivered direct messages in envelopes now.
    #[operation("hand-over", Idempotent)]
    fn hand_over(&self) {
        Ok(self.node.hand_over().await?)
    }
}
