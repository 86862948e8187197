//! Member records, and the frames in which they travel. PROTOCOL.md specifies their bytes.

use distchat_crdt::{
    AuthorId, RoomId, Signature, Signer, Topic, Verifier,
    sync::{Blob, List},
};
use libp2p::{Multiaddr, PeerId};
use serde::{Deserialize, Serialize};

/// The name under which peers negotiate this protocol.
pub(crate) const PROTOCOL: &str = "/distchat/members/1";
/// The longest frame, in bytes.
pub(crate) const MAX_FRAME: usize = 32 * 1024;
/// How many rooms a frame may concern, and how many records or departures it may have for each.
pub(crate) const MAX_ITEMS: usize = 48;
/// How many addresses a record may have.
pub(crate) const MAX_ADDRESSES: usize = 8;
/// The longest nick, peer id or address in a record, and its longest body, in bytes.
const MAX_FIELD: usize = 128;
const MAX_BODY: usize = 512;
const SIGNATURE_TAG: &[u8] = b"distchat/1/member\0";

type Field = Blob<MAX_FIELD>;
/// Author, peer id, expiry, nick and addresses.
type RecordBody = (AuthorId, Field, u64, Field, List<Field, MAX_ADDRESSES>);

/// A record as it travels: its encoded body, and the author's signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Signed(Blob<MAX_BODY>, Signature);

/// An author's statement that a node of theirs is in a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) author: AuthorId,
    pub(crate) peer: PeerId,
    /// In milliseconds since 1970.
    pub(crate) expires_ms: u64,
    /// Empty if the author has none.
    pub(crate) nick: Vec<u8>,
    pub(crate) addresses: Vec<Multiaddr>,
    pub(crate) signed: Signed,
}

impl Record {
    pub(crate) fn sign(
        room: &RoomId,
        signer: &dyn Signer,
        peer: PeerId,
        expires_ms: u64,
        nick: &[u8],
        addresses: &[Multiaddr],
    ) -> Option<Self> {
        let addresses = List::cut(addresses.iter().map(|address| Blob::cut(address.to_vec())).collect());
        let body: RecordBody =
            (signer.author(), Blob::cut(peer.to_bytes()), expires_ms, Blob::cut(nick.to_vec()), addresses);
        let mut bytes = Vec::new();
        ciborium::into_writer(&body, &mut bytes).ok()?;
        let signature = signer.sign(&[SIGNATURE_TAG, room.as_bytes(), &bytes].concat());
        // Fields may have been cut to their limits. Decoding gives the record as peers will see it.
        Self::decode(Signed(Blob::new(bytes)?, signature))
    }

    /// Returns the record if it is well-formed, and its author has signed it for this room.
    pub(crate) fn verify(room: &RoomId, verifier: &dyn Verifier, signed: Signed) -> Option<Self> {
        let record = Self::decode(signed)?;
        let Signed(body, signature) = &record.signed;
        let is_authentic = verifier.verify(&record.author, &[SIGNATURE_TAG, room.as_bytes(), body].concat(), signature);
        if is_authentic { Some(record) } else { None }
    }

    fn decode(signed: Signed) -> Option<Self> {
        let mut rest = &*signed.0;
        let (author, peer, expires_ms, nick, addresses): RecordBody = ciborium::from_reader(&mut rest).ok()?;
        if !rest.is_empty() {
            return None;
        }
        let peer = PeerId::from_bytes(&peer).ok()?;
        // A later version may list kinds of addresses that this one does not know.
        let addresses = addresses.into_inner().into_iter().filter_map(|bytes| bytes.into_inner().try_into().ok());
        Some(Self { author, peer, expires_ms, nick: nick.into_inner(), addresses: addresses.collect(), signed })
    }
}

/// What has changed in one room since the sender's last update.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "UpdateFields", into = "UpdateFields")]
pub(crate) struct Update {
    pub(crate) topic: Topic,
    /// This update replaces all earlier ones.
    pub(crate) reset: bool,
    /// The sender has no record of the receiver, and asks it to begin anew.
    pub(crate) resend: bool,
    /// The sender wants the records of all members that the receiver is connected to.
    pub(crate) watch: bool,
    pub(crate) records: List<Signed, MAX_ITEMS>,
    /// The peer ids of members to which the sender is no longer connected.
    pub(crate) gone: List<Field, MAX_ITEMS>,
}

type UpdateFields = (Topic, bool, bool, bool, List<Signed, MAX_ITEMS>, List<Field, MAX_ITEMS>);

impl From<UpdateFields> for Update {
    fn from((topic, reset, resend, watch, records, gone): UpdateFields) -> Self {
        Self { topic, reset, resend, watch, records, gone }
    }
}

impl From<Update> for UpdateFields {
    fn from(update: Update) -> Self {
        (update.topic, update.reset, update.resend, update.watch, update.records, update.gone)
    }
}

/// A request: updates for several rooms.
pub(crate) type Updates = List<Update, MAX_ITEMS>;
/// The response: whether each update was accepted.
pub(crate) type Accepted = List<bool, MAX_ITEMS>;
