//! The key with which this node's author signs.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use distchat_crdt::{
    AuthorId, RoomName, Signature, Signer,
    private::Conversation,
    relay::{Tag, WithdrawalKey},
    sync::GossipKey,
    team::TeamId,
};

use crate::{
    account::{Keys, names::SecretName},
    model::{day::Day, secret::Secret},
};

/// Makes the same signatures as [`distchat_crdt::Keypair`], but faster: signing limits how fast one author can write.
pub(crate) struct AuthorKey {
    seed: [u8; 32],
    pair: Ed25519KeyPair,
    author: AuthorId,
}

impl AuthorKey {
    pub(super) fn from_seed(seed: [u8; 32]) -> std::io::Result<Self> {
        let pair = Ed25519KeyPair::from_seed_unchecked(&seed).map_err(std::io::Error::other)?;
        let author = AuthorId(pair.public_key().as_ref().try_into().map_err(std::io::Error::other)?);
        Ok(Self { seed, pair, author })
    }

    pub(super) fn conversation(&self, other: AuthorId) -> Option<Conversation> {
        Conversation::between(&self.seed, self.author, other)
    }

    /// The full name of the own room.
    pub(super) fn own_room(&self) -> Option<RoomName> {
        Conversation::own_room(&self.seed)
    }

    /// The tag and the key of the mailbox that the user's devices share at a team's relay.
    pub(super) fn device_mailbox(&self, team: TeamId) -> (Tag, GossipKey) {
        team.device_mailbox(&self.seed)
    }

    /// The key to this author's items of a day in a mailbox. `partner` names a conversation in that of the user's devices.
    pub(super) fn withdrawal_key(&self, tag: Tag, day: Day, partner: Option<AuthorId>) -> WithdrawalKey {
        WithdrawalKey::derive(&self.seed, tag, day.0, partner)
    }

    /// The secret key. It may be sent only to a device that the user has agreed to link.
    pub(super) fn seed(&self) -> Secret<[u8; 32]> {
        self.seed.into()
    }
}

impl Keys for AuthorKey {
    fn conversation_with(&self, other: AuthorId) -> Option<SecretName> {
        self.conversation(other).map(|conversation| conversation.name().clone().into())
    }

    fn notes(&self) -> Option<SecretName> {
        self.own_room().map(Into::into)
    }
}

impl std::fmt::Debug for AuthorKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("AuthorKey").field(&self.author).finish()
    }
}

impl Signer for AuthorKey {
    fn author(&self) -> AuthorId {
        self.author
    }

    fn sign(&self, bytes: &[u8]) -> Signature {
        let mut signature = [0; 64];
        signature.copy_from_slice(self.pair.sign(bytes).as_ref());
        Signature(signature)
    }
}

#[cfg(test)]
mod tests {
    use distchat_crdt::Keypair;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn signs_like_the_portable_key(seed: [u8; 32], bytes: Vec<u8>) {
            let fast = AuthorKey::from_seed(seed).unwrap();
            let portable = Keypair::from_seed(seed);
            prop_assert_eq!((fast.author(), fast.sign(&bytes)), (portable.author(), portable.sign(&bytes)));
        }
    }
}
