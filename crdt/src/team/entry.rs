//! The entries of a roster, and their only valid encoding.

use std::{fmt, sync::Arc};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::{Claim, EntryId, MailboxKey, TeamId, is_label};
use crate::{
    AuthorId, Message, RoomName, Signature, Signer, Timestamp, Topic, Verifier, Zip215,
    cbor::{Reader, Writer},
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
const SIGNATURE_ITEM: usize = 2 + 64;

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
    /// Stands for the messages of an author in a room.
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
    /// The room that has come next: the team's, or one before this in the list.
    pub successor: Topic,
    /// When, in milliseconds since 1970.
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

    fn write(&self, to: &mut Writer) {
        let mut begin = |kind, strings: &[&[u8]], further: usize| {
            to.array(1 + strings.len() + further);
            to.uint(kind);
            strings.iter().for_each(|bytes| to.bytes(bytes));
        };
        match self {
            Self::Found { label, nick, nonce } => begin(0, &[label.as_bytes(), nick.as_bytes(), nonce], 0),
            Self::Invite { key, to } => begin(1, &[&key.0, to.as_ref().map_or(&[], |to| &to.0)], 0),
            Self::Cancel(key) => begin(2, &[&key.0], 0),
            Self::Join(it) => begin(3, &[&it.invitation.0, &it.member.0, it.nick.as_bytes(), &it.signature.0], 0),
            Self::Remove(member, _) => begin(4, &[&member.0], 1),
            Self::Leave(_) => begin(5, &[], 1),
            Self::Retire(message, _) => begin(6, &[message.bytes()], 1),
            Self::Appoint(member) => begin(7, &[&member.0], 0),
            Self::Dismiss(member) => begin(8, &[&member.0], 0),
            Self::HandOver(member) => begin(9, &[&member.0], 0),
            Self::Room(name, _) => begin(10, &[name.as_str().as_bytes()], 1),
            Self::Archive(room, _) => begin(11, &[&room.0], 1),
            Self::Relay(relay) => {
                begin(12, &[relay.as_ref().map(RelayAddress::expose).unwrap_or_default().as_bytes()], 0)
            }
            Self::Key(key) => begin(13, &[&key.0], 0),
        }
        match self {
            Self::Remove(_, tips) | Self::Leave(tips) | Self::Retire(_, tips) => {
                to.array(tips.len());
                for tip in tips {
                    to.array(3);
                    [tip.chain, tip.time.0, tip.seq].into_iter().for_each(|number| to.uint(number));
                }
            }
            Self::Room(_, earlier) => {
                to.array(earlier.len());
                for room in earlier {
                    to.array(3);
                    to.bytes(room.name.as_str().as_bytes());
                    to.bytes(&room.successor.0);
                    to.uint(room.moved_ms);
                }
            }
            Self::Archive(_, is_archived) => to.uint((*is_archived).into()),
            _ => {}
        }
    }
}

/// Reads leniently. What it has read is encoded again, and must give the same bytes.
struct Fields<'a>(Reader<'a>);

impl<'a> Fields<'a> {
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
        (0..self.0.array().ok().filter(|len| *len <= max as u64)?).map(|_| item(self)).collect()
    }

    fn tips(&mut self) -> Option<Vec<Tip>> {
        self.list(MAX_TIPS, |it| {
            it.0.array().ok()?;
            Some(Tip { chain: it.number()?, time: Timestamp(it.number()?), seq: it.number()? })
        })
    }

    fn earlier(&mut self) -> Option<EarlierRoom> {
        self.0.array().ok()?;
        Some(EarlierRoom { name: self.room()?, successor: Topic(self.fixed()?), moved_ms: self.time_ms()? })
    }

    fn action(&mut self) -> Option<Action> {
        self.0.array().ok()?;
        Some(match self.number()? {
            0 => Action::Found {
                label: self.text().filter(|it| is_label(it))?.into(),
                nick: self.nick()?,
                nonce: self.fixed()?,
            },
            1 => Action::Invite { key: self.author()?, to: self.bytes()?.try_into().ok().map(AuthorId) },
            2 => Action::Cancel(self.author()?),
            3 => Action::Join(Claim {
                invitation: self.author()?,
                member: self.author()?,
                nick: self.nick()?,
                signature: Signature(self.fixed()?),
            }),
            4 => Action::Remove(self.author()?, self.tips()?),
            5 => Action::Leave(self.tips()?),
            6 => Action::Retire(
                Message::decode(self.bytes()?).ok().filter(|it| it.kind() == kind::RETIRED)?,
                self.tips()?,
            ),
            7 => Action::Appoint(self.author()?),
            8 => Action::Dismiss(self.author()?),
            9 => Action::HandOver(self.author()?),
            10 => Action::Room(self.room()?, self.list(MAX_EARLIER, Self::earlier)?),
            11 => Action::Archive(Topic(self.fixed()?), self.number()? == 1),
            12 => Action::Relay(RelayAddress::exact(self.text()?)),
            13 => Action::Key(MailboxKey(self.fixed()?)),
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

fn unsigned(author: AuthorId, time_ms: u64, parents: &[EntryId], action: &Action) -> Writer {
    let mut writer = Writer::default();
    writer.array(6);
    writer.uint(VERSION);
    writer.bytes(&author.0);
    writer.uint(time_ms);
    writer.array(parents.len());
    parents.iter().for_each(|parent| writer.bytes(&parent.0));
    action.write(&mut writer);
    writer
}

fn signed(team: Option<TeamId>, unsigned: &[u8]) -> Vec<u8> {
    [b"distchat/1/roster\0".as_slice(), &team.map_or([0; 32], |team| team.0), unsigned].concat()
}

pub(super) fn is_signed(author: AuthorId, bytes: &[u8], signature: &Signature) -> bool {
    // The seed only blinds batches.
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
        writer.bytes(&signer.sign(&signed(team, &writer.0)).0);
        Self::decode(&writer.0)
    }

    /// Returns `None` if the bytes are not well-formed. No signature is checked.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let mut fields = (bytes.len() <= MAX_ENTRY).then(|| Fields(Reader::new(bytes)))?;
        fields.0.array().ok().and(fields.number())?;
        let (author, time_ms) = (fields.author()?, fields.time_ms()?);
        let parents = fields.list(MAX_PARENTS, |it| it.fixed().map(EntryId))?;
        let (action, signature) = (fields.action()?, Signature(fields.fixed()?));

        let mut again = unsigned(author, time_ms, &parents, &action);
        again.bytes(&signature.0);
        let has_its_parents =
            parents.is_sorted_by(|a, b| a < b) && parents.is_empty() == matches!(action, Action::Found { .. });
        let id = EntryId(sha256(&[b"distchat/1/entry\0", bytes]));
        (has_its_parents && again.0 == bytes)
            .then(|| Self(Decoded { id, author, time_ms, parents, action, signature, bytes: again.0 }.into()))
    }

    /// The team that this entry founds, if it is a first one.
    pub(super) fn founds(&self) -> Option<TeamId> {
        self.0.parents.is_empty().then(|| TeamId(sha256(&[b"distchat/1/team\0", &self.0.author.0, &self.0.id.0])))
    }

    /// Whether it belongs to this team, and all its signatures hold.
    pub fn is_authentic(&self, team: TeamId) -> bool {
        let Decoded { author, action, signature, bytes, parents, .. } = &*self.0;
        let has_proof = match action {
            Action::Found { .. } => self.founds() == Some(team),
            Action::Join(claim) => claim.is_authentic(team),
            Action::Retire(message, _) => is_signed(message.author(), &message.signed_bytes(), &message.signature()),
            Action::Room(name, earlier) => {
                name.team_id() == Some(team) && earlier.iter().all(|it| it.name.team_id() != Some(team))
            }
            _ => true,
        };
        let bytes = signed(parents.first().map(|_| team), &bytes[..bytes.len() - SIGNATURE_ITEM]);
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

    /// The heads of its author's roster.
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

    /// Whose membership it ends, if it counts.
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
