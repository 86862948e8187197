//! The entries of a roster, and their only valid encoding.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{Claim, EntryId, MailboxKey, TeamId, is_label};
use crate::{
    AuthorId, Message, RoomName, Signature, Signer, Timestamp, Topic, Verifier, Zip215,
    cbor::{CborReader, CborWriter},
    id::sha256,
    kind,
    private::CONVERSATION,
    relay::RelayAddress,
    sync::Blob,
};

/// The longest entry, in bytes.
pub const MAX_ENTRY: usize = 40 * 1024;
/// How many tips a revocation names at most.
pub const MAX_TIPS: usize = 640;
pub(super) const MAX_PARENTS: usize = 320;
const MAX_EARLIER: usize = 64;
const MAX_NICK: usize = 128;
const VERSION: u64 = 1;
/// Version, author, time, parents, action and signature.
const FIELDS: usize = 6;
/// The signature with its CBOR head, in bytes.
const SIGNATURE_ITEM: usize = 2 + size_of::<Signature>();

/// The number that stands for each [`Action`] in its encoding.
mod code {
    pub(super) const FOUND: u64 = 0;
    pub(super) const INVITE: u64 = 1;
    pub(super) const CANCEL: u64 = 2;
    pub(super) const JOIN: u64 = 3;
    pub(super) const REMOVE: u64 = 4;
    pub(super) const LEAVE: u64 = 5;
    pub(super) const RETIRE: u64 = 6;
    pub(super) const APPOINT: u64 = 7;
    pub(super) const DISMISS: u64 = 8;
    pub(super) const HAND_OVER: u64 = 9;
    pub(super) const ROOM: u64 = 10;
    pub(super) const ARCHIVE: u64 = 11;
    pub(super) const RELAY: u64 = 12;
    pub(super) const KEY: u64 = 13;
}

/// How far an author had written in one room or period when they lost their membership.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tip {
    /// See [`Tip::chain`].
    pub chain: u64,
    /// The latest time of their messages.
    pub time: Timestamp,
    /// The greatest sequence number.
    pub seq: u64,
}

impl Tip {
    /// Returns a short hash of a room and an author, by which a tip says whose messages it is about, and where.
    pub fn chain(room: Topic, author: AuthorId) -> u64 {
        let [a, b, c, d, e, f, g, h, ..] = sha256(&[b"distchat/1/chain\0", &room.0, &author.0]);
        u64::from_be_bytes([a, b, c, d, e, f, g, h])
    }
}

/// A room whose history a team's room shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EarlierRoom {
    /// Its full name.
    pub name: RoomName,
    /// The room to which its members have moved: the team's room, or an earlier room that is listed before this one.
    pub successor: Topic,
    /// When they moved, in milliseconds since 1970.
    pub moved_ms: u64,
}

/// What an entry does.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Action {
    /// The first entry.
    Found {
        /// What the team is called.
        label: String,
        /// The founder's name.
        nick: String,
        /// Makes the team's id a secret.
        nonce: [u8; 16],
    },
    /// Makes an invitation valid.
    Invite {
        /// Its public key.
        key: AuthorId,
        /// The only author who can use it, if it was sent to one.
        to: Option<AuthorId>,
    },
    /// Ends the invitation with this key.
    Cancel(AuthorId),
    /// Lets a newcomer in.
    Join(Claim),
    /// Removes a member, and whoever has come by the same invitation.
    Remove(AuthorId, Vec<Tip>),
    /// The author leaves.
    Leave(Vec<Tip>),
    /// Copies the message by which a member has retired their key.
    Retire(Message, Vec<Tip>),
    /// Makes a member an admin.
    Appoint(AuthorId),
    /// Makes an admin a member.
    Dismiss(AuthorId),
    /// Makes a member the owner. The author stays an admin.
    HandOver(AuthorId),
    /// Adds the room with this full name.
    Room(RoomName, Vec<EarlierRoom>),
    /// Says whether a room is read-only.
    Archive(Topic, bool),
    /// Sets the relay, or none.
    Relay(Option<RelayAddress>),
    /// Adds a key for the mailbox.
    Key(MailboxKey),
}

impl Action {
    /// Whether it takes a right away.
    pub fn is_revocation(&self) -> bool {
        use Action::{Cancel, Dismiss, HandOver, Leave, Remove, Retire};
        matches!(self, Cancel(_) | Remove(..) | Leave(_) | Retire(..) | Dismiss(_) | HandOver(_))
    }

    fn write(&self, writer: &mut CborWriter) {
        // An action is an array: its code, its byte strings, and perhaps one further item, which `write_further` adds.
        let has_further_item =
            matches!(self, Self::Remove(..) | Self::Leave(_) | Self::Retire(..) | Self::Room(..) | Self::Archive(..));
        let mut begin = |kind, strings: &[&[u8]]| {
            writer.array(1 + strings.len() + usize::from(has_further_item));
            writer.uint(kind);
            for bytes in strings {
                writer.bytes(bytes);
            }
        };
        match self {
            Self::Found { label, nick, nonce } => begin(code::FOUND, &[label.as_bytes(), nick.as_bytes(), nonce]),
            Self::Invite { key, to } => begin(code::INVITE, &[&key.0, to.as_ref().map_or(&[], |to| &to.0)]),
            Self::Cancel(key) => begin(code::CANCEL, &[&key.0]),
            Self::Join(Claim { invitation, member, nick, signature }) => {
                begin(code::JOIN, &[&invitation.0, &member.0, nick.as_bytes(), &signature.0])
            }
            Self::Remove(member, _) => begin(code::REMOVE, &[&member.0]),
            Self::Leave(_) => begin(code::LEAVE, &[]),
            Self::Retire(message, _) => begin(code::RETIRE, &[message.bytes()]),
            Self::Appoint(member) => begin(code::APPOINT, &[&member.0]),
            Self::Dismiss(member) => begin(code::DISMISS, &[&member.0]),
            Self::HandOver(member) => begin(code::HAND_OVER, &[&member.0]),
            Self::Room(name, _) => begin(code::ROOM, &[name.as_str().as_bytes()]),
            Self::Archive(room, _) => begin(code::ARCHIVE, &[&room.0]),
            Self::Relay(relay) => {
                let address = relay.as_ref().map(RelayAddress::expose).unwrap_or_default();
                begin(code::RELAY, &[address.as_bytes()]);
            }
            Self::Key(key) => begin(code::KEY, &[&key.0]),
        }
        self.write_further(writer);
    }

    fn write_further(&self, writer: &mut CborWriter) {
        match self {
            Self::Remove(_, tips) | Self::Leave(tips) | Self::Retire(_, tips) => {
                writer.array(tips.len());
                for tip in tips {
                    writer.array(3);
                    writer.uint(tip.chain);
                    writer.uint(tip.time.0);
                    writer.uint(tip.seq);
                }
            }
            Self::Room(_, earlier) => {
                writer.array(earlier.len());
                for room in earlier {
                    writer.array(3);
                    writer.bytes(room.name.as_str().as_bytes());
                    writer.bytes(&room.successor.0);
                    writer.uint(room.moved_ms);
                }
            }
            Self::Archive(_, is_archived) => writer.uint((*is_archived).into()),
            _ => {}
        }
    }
}

/// Reads the fields of an entry leniently. That is safe: [`Entry::decode`] encodes them again, and demands the same bytes.
struct Fields<'a>(CborReader<'a>);

impl<'a> Fields<'a> {
    fn skip_array_head(&mut self) -> Option<()> {
        self.0.array().ok().map(drop)
    }

    fn number(&mut self) -> Option<u64> {
        self.0.uint().ok()
    }

    fn time_ms(&mut self) -> Option<u64> {
        self.number().filter(|ms| *ms <= Timestamp::MAX.millis())
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let len = self.0.bytes_len().ok()?;
        self.0.take(len.try_into().ok()?).ok()
    }

    fn fixed<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.fixed().ok()
    }

    fn text(&mut self) -> Option<&'a str> {
        str::from_utf8(self.bytes()?).ok()
    }

    fn nick(&mut self) -> Option<String> {
        self.text().filter(|nick| nick.len() <= MAX_NICK).map(str::to_owned)
    }

    fn author(&mut self) -> Option<AuthorId> {
        self.fixed().map(AuthorId)
    }

    fn room(&mut self) -> Option<RoomName> {
        RoomName::parse(self.text()?).ok().filter(|name| name.label() != CONVERSATION)
    }

    fn list<T>(&mut self, max: usize, item: impl Fn(&mut Self) -> Option<T>) -> Option<Vec<T>> {
        let len = self.0.array().ok()?;
        if len > max as u64 {
            return None;
        }
        let mut items = Vec::new();
        for _ in 0..len {
            items.push(item(self)?);
        }
        Some(items)
    }

    fn tips(&mut self) -> Option<Vec<Tip>> {
        self.list(MAX_TIPS, Self::tip)
    }

    fn tip(&mut self) -> Option<Tip> {
        self.skip_array_head()?;
        Some(Tip { chain: self.number()?, time: Timestamp(self.number()?), seq: self.number()? })
    }

    fn retirement(&mut self) -> Option<Message> {
        Message::decode(self.bytes()?).ok().filter(|message| message.kind() == kind::RETIRED)
    }

    fn earlier(&mut self) -> Option<EarlierRoom> {
        self.skip_array_head()?;
        Some(EarlierRoom { name: self.room()?, successor: Topic(self.fixed()?), moved_ms: self.time_ms()? })
    }

    fn action(&mut self) -> Option<Action> {
        self.skip_array_head()?;
        Some(match self.number()? {
            code::FOUND => Action::Found {
                label: self.text().filter(|label| is_label(label))?.into(),
                nick: self.nick()?,
                nonce: self.fixed()?,
            },
            // An empty `to` stands for anybody, and an empty address below for no relay.
            code::INVITE => Action::Invite { key: self.author()?, to: self.bytes()?.try_into().ok().map(AuthorId) },
            code::CANCEL => Action::Cancel(self.author()?),
            code::JOIN => Action::Join(Claim {
                invitation: self.author()?,
                member: self.author()?,
                nick: self.nick()?,
                signature: Signature(self.fixed()?),
            }),
            code::REMOVE => Action::Remove(self.author()?, self.tips()?),
            code::LEAVE => Action::Leave(self.tips()?),
            code::RETIRE => Action::Retire(self.retirement()?, self.tips()?),
            code::APPOINT => Action::Appoint(self.author()?),
            code::DISMISS => Action::Dismiss(self.author()?),
            code::HAND_OVER => Action::HandOver(self.author()?),
            code::ROOM => Action::Room(self.room()?, self.list(MAX_EARLIER, Self::earlier)?),
            code::ARCHIVE => Action::Archive(Topic(self.fixed()?), self.number()? == 1),
            code::RELAY => Action::Relay(RelayAddress::exact(self.text()?)),
            code::KEY => Action::Key(MailboxKey(self.fixed()?)),
            _ => return None,
        })
    }
}

/// A well-formed entry. Cloning is cheap.
#[derive(Clone)]
pub struct Entry(Arc<Decoded>);

struct Decoded {
    id: EntryId,
    author: AuthorId,
    time_ms: u64,
    parents: Vec<EntryId>,
    action: Action,
    signature: Signature,
    bytes: Vec<u8>,
}

fn unsigned(author: AuthorId, time_ms: u64, parents: &[EntryId], action: &Action) -> CborWriter {
    let mut writer = CborWriter::default();
    writer.array(FIELDS);
    writer.uint(VERSION);
    writer.bytes(&author.0);
    writer.uint(time_ms);
    writer.array(parents.len());
    for parent in parents {
        writer.bytes(&parent.0);
    }
    action.write(&mut writer);
    writer
}

/// The first entry has no team yet, and signs zeros in its place.
fn signed_bytes(team: Option<TeamId>, unsigned: &[u8]) -> Vec<u8> {
    [b"distchat/1/roster\0".as_slice(), &team.map_or([0; 32], |team| team.0), unsigned].concat()
}

pub(super) fn is_signed(author: AuthorId, bytes: &[u8], signature: &Signature) -> bool {
    // A fixed seed is safe here: only batch verification uses it.
    Zip215::new([0; 32]).verify(&author, bytes, signature)
}

impl Entry {
    /// Returns `None` if the entry would not be well-formed. The first entry has no team yet.
    pub(super) fn sign(
        team: Option<TeamId>,
        signer: &dyn Signer,
        time_ms: u64,
        parents: &[EntryId],
        action: &Action,
    ) -> Option<Self> {
        let mut writer = unsigned(signer.author(), time_ms, parents, action);
        let signature = signer.sign(&signed_bytes(team, &writer.0));
        writer.bytes(&signature.0);
        Self::decode(&writer.0)
    }

    /// Returns `None` if the bytes are not well-formed. No signature is checked.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        if bytes.len() > MAX_ENTRY {
            return None;
        }
        let mut fields = Fields(CborReader::new(bytes));
        // The number of fields and the version are checked below, by encoding the entry again.
        fields.skip_array_head()?;
        fields.number()?;
        let author = fields.author()?;
        let time_ms = fields.time_ms()?;
        let parents = fields.list(MAX_PARENTS, |fields| fields.fixed().map(EntryId))?;
        let action = fields.action()?;
        let signature = Signature(fields.fixed()?);

        let mut reencoded = unsigned(author, time_ms, &parents, &action);
        reencoded.bytes(&signature.0);
        let is_canonical = reencoded.0 == bytes && parents.is_sorted_by(|a, b| a < b);
        let is_first = matches!(action, Action::Found { .. });
        if !is_canonical || parents.is_empty() != is_first {
            return None;
        }

        let id = EntryId(sha256(&[b"distchat/1/entry\0", bytes]));
        let decoded = Decoded { id, author, time_ms, parents, action, signature, bytes: reencoded.0 };
        Some(Self(Arc::new(decoded)))
    }

    /// The team that this entry founds, if it is a first one.
    pub(super) fn founds(&self) -> Option<TeamId> {
        if !self.parents().is_empty() {
            return None;
        }
        Some(TeamId(sha256(&[b"distchat/1/team\0", self.author().as_bytes(), self.id().as_bytes()])))
    }

    /// Whether it belongs to this team, and all its signatures hold.
    pub fn is_authentic(&self, team: TeamId) -> bool {
        let Decoded { author, action, signature, bytes, parents, .. } = &*self.0;
        let has_proof = match action {
            Action::Found { .. } => self.founds() == Some(team),
            Action::Join(claim) => claim.is_authentic(team),
            Action::Retire(message, _) => is_signed(message.author(), &message.signed_bytes(), &message.signature()),
            Action::Room(name, earlier) => {
                name.team_id() == Some(team) && earlier.iter().all(|room| room.name.team_id() != Some(team))
            }
            _ => true,
        };
        // The team's id derives from the first entry, so that entry cannot sign it.
        let signed_team = if parents.is_empty() { None } else { Some(team) };
        let bytes = signed_bytes(signed_team, &bytes[..bytes.len() - SIGNATURE_ITEM]);
        has_proof && is_signed(*author, &bytes, signature)
    }

    /// Its id.
    pub fn id(&self) -> EntryId {
        self.0.id
    }

    /// Who has signed it.
    pub fn author(&self) -> AuthorId {
        self.0.author
    }

    /// When, as its author says, in milliseconds since 1970. No right depends on this.
    pub fn time_ms(&self) -> u64 {
        self.0.time_ms
    }

    /// The entries that had no children in the author's roster when this one was made.
    pub fn parents(&self) -> &[EntryId] {
        &self.0.parents
    }

    /// What it does.
    pub fn action(&self) -> &Action {
        &self.0.action
    }

    /// Its encoding.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// Whose membership it ends, unless it is void.
    pub fn excludes(&self) -> Option<AuthorId> {
        match self.action() {
            Action::Remove(member, _) => Some(*member),
            Action::Leave(_) => Some(self.author()),
            Action::Retire(message, _) => Some(message.author()),
            _ => None,
        }
    }
}

impl PartialEq for Entry {
    fn eq(&self, other: &Self) -> bool {
        self.id() == other.id()
    }
}

impl Eq for Entry {}

/// Omits the action, which may have a secret.
impl fmt::Debug for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Entry({})", self.id().short())
    }
}

impl Serialize for Entry {
    fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
        s.serialize_bytes(self.bytes())
    }
}

impl<'de> Deserialize<'de> for Entry {
    fn deserialize<D: Deserializer<'de>>(d: D) -> Result<Self, D::Error> {
        Self::decode(&Blob::<MAX_ENTRY>::deserialize(d)?).ok_or_else(|| de::Error::custom("no entry of a roster"))
    }
}
