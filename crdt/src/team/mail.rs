//! What a team leaves in a relay's mailbox: messages under a key of the roster, and the roster itself in *parcels*.
//! A newcomer, who knows no member, leaves a claim there under a key of the invitation.

use std::{collections::BTreeSet, fmt};

use super::{MAX_ENTRY, TeamId, entry::is_signed};
use crate::{
    AuthorId, Key, Keypair, RoomId, Signature, Signer,
    id::sha256,
    private::Conversation,
    relay::FileSecret,
    sync::{GossipKey, MAX_GOSSIP, SEAL_LEN},
};

/// How many bytes a parcel carries.
pub const MAX_PARCEL: usize = MAX_ENTRY + 12 * 1024;
/// A parcel's content is sealed once, under a one-time key. A *slot* has that key, sealed for one reader.
const SLOT_LEN: usize = 32 + SEAL_LEN;
/// For how many readers one item has space. Further readers get another item. Besides the content and the slots, an
/// item has the sender's key (32 bytes), the number of slots (1), and the author with a signature (96).
const READERS_PER_ITEM: usize = (MAX_GOSSIP - MAX_PARCEL - 32 - 1 - 96) / SLOT_LEN;
/// The longest item with a claim. A reader tries a key for each invitation, and this spares it the long parcels.
const MAX_CLAIM_ITEM: usize = 768;

/// The secret from which the keys of a team's messages in a mailbox derive.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct MailboxKey(pub [u8; 32]);

impl MailboxKey {
    /// Returns the key of one room's items.
    pub fn of_room(&self, room: &RoomId) -> GossipKey {
        GossipKey::from_secret(&sha256(&[b"distchat/1/team-mailbox\0", &self.0, &room.0]))
    }

    /// Returns the secret of the file that the message `line` shares in one of the team's rooms.
    pub fn of_file(&self, room: &RoomId, line: Key) -> FileSecret {
        FileSecret(sha256(&[b"distchat/1/team-file\0", &self.0, &room.0, &line.to_bytes()]))
    }
}

impl fmt::Debug for MailboxKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("MailboxKey(..)")
    }
}

fn signed_bytes(team: TeamId, content: &[u8]) -> Vec<u8> {
    [b"distchat/1/parcel\0".as_slice(), &team.0, content].concat()
}

fn sign(team: TeamId, signer: &dyn Signer, content: &[u8]) -> Vec<u8> {
    let signature = signer.sign(&signed_bytes(team, content));
    [&signer.author().0[..], &signature.0, content].concat()
}

/// Signs content, and returns the items in which only these readers find it. `None` if it exceeds [`MAX_PARCEL`].
pub fn seal_parcel(
    team: TeamId,
    signer: &dyn Signer,
    readers: &[AuthorId],
    content: &[u8],
    random: [u8; 32],
) -> Option<Vec<Vec<u8>>> {
    if content.len() > MAX_PARCEL {
        return None;
    }
    let key = sha256(&[b"distchat/1/parcel-key\0", &random]);
    let sealed = GossipKey::from_secret(&key).seal(&sign(team, signer, content))?;

    // The sender is not the author, but a key that is made for this parcel alone. So the nonce can be fixed.
    let sender = Keypair::from_seed(random).author();
    let slot = |reader: &AuthorId| Conversation::between(&random, sender, *reader)?.seal([0; 24], &key);
    let slots: Vec<_> = readers.iter().filter_map(slot).collect();
    let item = |slots: &[Vec<u8>]| [&sender.0[..], &[slots.len() as u8], &slots.concat(), &sealed].concat();
    Some(slots.chunks(READERS_PER_ITEM).map(item).collect())
}

/// Returns the author and the content of an item, if it is for the reader with this Ed25519 seed.
pub fn open_parcel(team: TeamId, seed: &[u8; 32], reader: AuthorId, item: &[u8]) -> Option<(AuthorId, Vec<u8>)> {
    let (sender, [count, rest @ ..]) = item.split_first_chunk::<32>()? else { return None };
    let (slots, sealed) = rest.split_at_checked(usize::from(*count) * SLOT_LEN)?;
    let conversation = Conversation::between(seed, reader, AuthorId(*sender))?;
    let key = slots.chunks(SLOT_LEN).find_map(|slot| conversation.open(slot))?;
    let key: [u8; 32] = key.try_into().ok()?;
    let opened = GossipKey::from_secret(&key).open(sealed)?;
    verify(team, &opened)
}

/// Returns the author and the content of what [`sign`] has made.
fn verify(team: TeamId, opened: &[u8]) -> Option<(AuthorId, Vec<u8>)> {
    let (author, rest) = opened.split_first_chunk::<32>()?;
    let (signature, content) = rest.split_first_chunk::<64>()?;
    let author = AuthorId(*author);
    if !is_signed(author, &signed_bytes(team, content), &Signature(*signature)) {
        return None;
    }
    Some((author, content.to_vec()))
}

fn claim_key(team: TeamId, invitation: AuthorId) -> GossipKey {
    GossipKey::from_secret(&sha256(&[b"distchat/1/claim-key\0", &team.0, &invitation.0]))
}

/// Signs a newcomer's content, and seals it for all who know the invitation's public key. `None` if it is too long.
pub fn seal_claim(team: TeamId, signer: &dyn Signer, invitation: AuthorId, content: &[u8]) -> Option<Vec<u8>> {
    let item = claim_key(team, invitation).seal(&sign(team, signer, content))?;
    (item.len() <= MAX_CLAIM_ITEM).then_some(item)
}

/// Returns the author and the content of an item, if [`seal_claim`] has made it for one of these invitations.
pub fn open_claim(team: TeamId, invitations: &BTreeSet<AuthorId>, item: &[u8]) -> Option<(AuthorId, Vec<u8>)> {
    if item.len() > MAX_CLAIM_ITEM {
        return None;
    }
    let opened = invitations.iter().find_map(|invitation| claim_key(team, *invitation).open(item))?;
    verify(team, &opened)
}
