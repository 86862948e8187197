//! The user's private rooms and conversations, their aliases, and how they succeed each other.
//!
//! The invariant: full names stay below the node's interface, except where a caller asks for one. Everything above sees
//! aliases, and so cannot leak a secret.
//!
//! A [`Mark`] is a hash that names a room without giving away its secret.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Key, RoomId, RoomName, Topic, private, relay::RelayAddress, team::TeamId};
use serde::{Deserialize, Serialize};

use super::{
    DAY_MS,
    names::{Alias, Mark, SecretName},
};
use crate::model::{
    lookalike::look,
    private::{Contact, PrivateError, Standing, Trust},
    team::{GROUP_LABEL, TeamError},
};
use crate::util::sorted_map::SortedMap;

/// The alias of the own room.
pub(super) const NOTES: &str = "dm/me";
/// How many earlier rooms a successor shows. Each page of lines is looked up in all.
const MAX_EARLIER: usize = 64;
/// After a move on another device: how long this one may take to get the messages that the other one had.
const CATCHING_UP_MS: u64 = DAY_MS;

/// A private room or a conversation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename = "Entry", expecting = "struct Entry")]
pub(crate) struct RoomEntry {
    pub(crate) name: SecretName,
    pub(crate) alias: Alias,
    pub(crate) membership: Membership,
    /// `None` for a private room.
    pub(crate) partner: Option<Partner>,
    /// The successors and objections that the user has dismissed. An earlier room lists its own mark here once it no
    /// longer waits for its invitees. An unlisted room lists the ids of its spent invitations, and of what the user has dismissed there.
    pub(crate) dismissed: Vec<Mark>,
    /// The invitations in this conversation that the user has declined.
    pub(crate) declined: Vec<Key>,
    /// The invitations to this private room that had come when it was last left. Older releases do not note them.
    pub(crate) invited_before: Option<Vec<Key>>,
    /// The public room that it continues, and when the user moved, in milliseconds since 1970.
    pub(crate) continues: Option<(RoomName, u64)>,
    /// When this device learned from another one that the user has moved from this room, or to it from a public one.
    pub(crate) followed_ms: Option<u64>,
    pub(crate) via: Via,
    /// The team that it belongs to: as one of its rooms, or as an earlier room of one.
    #[serde(default)]
    pub(crate) team: Option<TeamId>,
    /// Whether the user has joined by an invitation. Then somebody else is in it, even if nobody is known yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_by_invitation: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Membership {
    /// The node opens the room by itself.
    Joined,
    Left,
    Moved(Box<Departure>),
}

/// How the user has moved on from a room, which is an *earlier* one since.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Departure {
    pub(crate) at_ms: u64,
    /// The room that has taken over the alias. `None` if the account had the later room before it got this one.
    pub(super) successor: Option<SecretName>,
    /// Whether the room stays in sync. It does until the user leaves it.
    pub(super) is_kept: bool,
    /// Only on the device that has made the move.
    pub(super) notice: Option<MoveNotice>,
}

/// Who has got the news of an own move.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct MoveNotice {
    pub(super) told: BTreeSet<AuthorId>,
    pub(super) is_deposited: bool,
}

/// The other author of a conversation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Partner {
    pub(crate) author: AuthorId,
    pub(crate) standing: Standing,
    pub(super) trust: Trust,
    /// A further alias: the nick by which the user has first addressed them.
    pub(super) called: Option<Alias>,
    /// The other keys that went by this contact's nick when the user bound it to this key. They do not count as
    /// namesakes.
    #[serde(default)]
    pub(super) former: Vec<AuthorId>,
    /// Whether they are accepted only as long as they share a team with the user.
    #[serde(default)]
    pub(super) is_by_team: bool,
}

impl Partner {
    pub(super) fn new(author: AuthorId, standing: Standing) -> Self {
        Self { author, standing, trust: Trust::Unverified, called: None, former: Vec::new(), is_by_team: false }
    }
}

/// The user's choice of a relay for a room.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Via {
    pub(crate) relay: Option<RelayAddress>,
    /// The last proposal that the user has answered, or overruled.
    pub(super) answered: Option<Key>,
    /// An address from an invitation, with a token that the relay no longer takes. A proposal of it counts as declined.
    #[serde(default)]
    pub(super) outdated: Option<RelayAddress>,
    /// The relays that the user has left, and when. Absent members still look there, so each is kept until it has the
    /// proposal of the new one.
    pub(super) former: Vec<(RelayAddress, u64)>,
}

impl RoomEntry {
    pub(super) fn new(name: SecretName, membership: Membership, partner: Option<Partner>) -> Self {
        let alias = Alias::redacting(name.expose());
        Self {
            name,
            alias,
            membership,
            partner,
            dismissed: Vec::new(),
            declined: Vec::new(),
            invited_before: None,
            continues: None,
            followed_ms: None,
            via: Via::default(),
            team: None,
            is_by_invitation: false,
        }
    }

    pub(crate) fn topic(&self) -> Topic {
        self.name.topic
    }

    pub(crate) fn departure(&self) -> Option<&Departure> {
        if let Membership::Moved(departure) = &self.membership { Some(departure) } else { None }
    }

    pub(super) fn departure_mut(&mut self) -> Option<&mut Departure> {
        if let Membership::Moved(departure) = &mut self.membership { Some(departure) } else { None }
    }

    pub(super) fn successor(&self) -> Option<&SecretName> {
        self.departure()?.successor.as_ref()
    }

    pub(crate) fn depart(&mut self, at_ms: u64, successor: Option<SecretName>) {
        let is_kept = self.is_joined();
        self.membership = Membership::Moved(Departure { at_ms, successor, is_kept, notice: None }.into());
    }

    /// Begins to record who has heard of the move that this device has made.
    pub(super) fn begin_notice(&mut self) {
        if let Some(departure) = self.departure_mut() {
            departure.notice = Some(MoveNotice::default());
        }
    }

    pub(super) fn note_told(&mut self, authors: Vec<AuthorId>) {
        if let Some(notice) = self.departure_mut().and_then(|departure| departure.notice.as_mut()) {
            notice.told.extend(authors);
        }
    }

    pub(super) fn note_deposited(&mut self) {
        if let Some(notice) = self.departure_mut().and_then(|departure| departure.notice.as_mut()) {
            notice.is_deposited = true;
        }
    }

    /// See [`Earlier::caught_up_ms`].
    fn caught_up_ms(&self, moved_ms: u64) -> u64 {
        match self.followed_ms {
            Some(followed_ms) => followed_ms + CATCHING_UP_MS,
            None => moved_ms,
        }
    }

    /// Whether the user has told this earlier room not to wait for its invitees any longer.
    pub(super) fn has_stopped_waiting(&self) -> bool {
        self.dismissed.contains(&self.name.mark)
    }

    /// Whether the user has not left it.
    pub(crate) fn is_joined(&self) -> bool {
        match &self.membership {
            Membership::Joined => true,
            Membership::Left => false,
            Membership::Moved(departure) => departure.is_kept,
        }
    }

    /// Whether it is a private room without a successor, and of no team.
    pub(crate) fn is_current(&self) -> bool {
        self.partner.is_none() && self.departure().is_none() && self.team.is_none()
    }

    /// Whether this room is done with the objection, invitation, move, departure or return that has this id.
    pub(crate) fn has_spent(&self, id: [u8; 32]) -> bool {
        self.dismissed.contains(&id)
    }

    pub(super) fn spend(&mut self, id: [u8; 32]) {
        if !self.has_spent(id) {
            self.dismissed.push(id);
        }
    }

    /// The error for a command that does not apply to this room, which is an unlisted one.
    pub(super) fn unlisted_refusal(&self) -> TeamError {
        let is_group = self.name.expose().label() == GROUP_LABEL;
        if is_group { TeamError::FixedGroup } else { TeamError::PrivateRoom(self.alias.name()) }
    }

    pub(crate) fn standing(&self) -> Option<Standing> {
        self.partner.as_ref().map(|partner| partner.standing)
    }

    pub(crate) fn contact(&self) -> Option<Contact> {
        let Partner { author, standing, trust, .. } = *self.partner.as_ref()?;
        Some(Contact { author, room: self.alias.name(), standing, trust, namesakes: Vec::new() })
    }
}

/// A room whose lines a successor shows.
#[derive(Clone, Debug)]
pub(crate) struct Earlier {
    /// Its name for users.
    pub(crate) name: RoomName,
    pub(crate) full_name: SecretName,
    /// The room that has come next.
    pub(crate) successor: SecretName,
    /// When the user moved, in milliseconds since 1970.
    pub(crate) moved_ms: u64,
    /// Messages that have arrived by this time count as having been here at the move. It is later than `moved_ms` if
    /// the user has moved on another device.
    pub(crate) caught_up_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Rooms {
    entries: SortedMap<Topic, RoomEntry>,
    /// The public rooms that the user has left. They need no entry, since they have no secret.
    left: BTreeSet<Topic>,
}

impl Rooms {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &RoomEntry> {
        self.entries.values()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut RoomEntry> {
        self.entries.values_mut()
    }

    /// The entries in the order of their aliases.
    pub(crate) fn sorted(&self) -> Vec<&RoomEntry> {
        let mut all: Vec<&RoomEntry> = self.iter().collect();
        all.sort_by_key(|entry| &entry.alias);
        all
    }

    pub(crate) fn current(&self) -> impl Iterator<Item = &RoomEntry> {
        self.sorted().into_iter().filter(|entry| entry.is_current())
    }

    pub(crate) fn get(&self, room: Topic) -> Option<&RoomEntry> {
        self.entries.get(&room)
    }

    pub(super) fn get_mut(&mut self, room: Topic) -> Option<&mut RoomEntry> {
        self.entries.get_mut(&room)
    }

    /// Finds a room by its alias or its full name.
    pub(crate) fn find(&self, name: &RoomName) -> Option<&RoomEntry> {
        if name.is_alias() {
            self.iter().find(|entry| *entry.alias == *name)
        } else {
            self.get(RoomId::of(name).topic())
        }
    }

    /// Finds a private room by its alias.
    pub(super) fn private(&self, alias: &RoomName) -> Result<&RoomEntry, PrivateError> {
        if alias.team().is_some() {
            return Err(TeamError::TeamRoom(alias.clone()).into());
        }
        if !alias.is_private() {
            return Err(PrivateError::NotPrivate(alias.clone()));
        }
        self.find(alias).ok_or_else(|| PrivateError::UnknownRoom(alias.clone()))
    }

    /// Finds a private room by its mark.
    pub(super) fn marked(&self, mark: &Mark) -> Option<&RoomEntry> {
        self.iter().find(|entry| entry.partner.is_none() && entry.name.mark == *mark)
    }

    pub(crate) fn conversation_with(&self, author: AuthorId) -> Option<&RoomEntry> {
        self.iter().find(|entry| entry.partner.as_ref().is_some_and(|partner| partner.author == author))
    }

    pub(super) fn partner_mut(&mut self, author: AuthorId) -> Option<&mut Partner> {
        self.iter_mut().filter_map(|entry| entry.partner.as_mut()).find(|partner| partner.author == author)
    }

    pub(crate) fn standing_of(&self, author: AuthorId) -> Option<Standing> {
        self.conversation_with(author)?.standing()
    }

    /// Returns the conversation with this alias, or with whoever is called so.
    pub(super) fn called(&self, alias: &RoomName) -> Option<&RoomEntry> {
        let is_called =
            |entry: &&RoomEntry| entry.partner.as_ref().is_some_and(|partner| partner.called.as_deref() == Some(alias));
        self.find(alias).or_else(|| self.iter().find(is_called))
    }

    /// Returns what users call a room. Only a known full name changes.
    pub(crate) fn alias(&self, name: &RoomName) -> RoomName {
        if name.is_secret()
            && let Some(entry) = self.find(name)
        {
            return entry.alias.name();
        }
        name.clone()
    }

    /// Like [`Self::alias`], for a name from the store, which never comes out with its secret.
    pub(crate) fn shown(&self, stored: &RoomName) -> RoomName {
        let alias = self.alias(stored);
        if alias.is_secret() { Alias::redacting(&alias).name() } else { alias }
    }

    /// Returns what the store calls a room. Only a known alias changes.
    pub(crate) fn full_name(&self, name: &RoomName) -> RoomName {
        match self.find(name) {
            Some(entry) => entry.name.expose().clone(),
            None => name.clone(),
        }
    }

    pub(crate) fn is_left(&self, room: Topic) -> bool {
        match self.get(room) {
            Some(entry) => !entry.is_joined(),
            None => self.left.contains(&room),
        }
    }

    pub(crate) fn set_joined(&mut self, room: Topic, is_joined: bool) {
        match self.entries.get_mut(&room).map(|entry| &mut entry.membership) {
            Some(Membership::Moved(departure)) => departure.is_kept = is_joined,
            Some(membership) => *membership = if is_joined { Membership::Joined } else { Membership::Left },
            None if is_joined => {
                self.left.remove(&room);
            }
            None => {
                self.left.insert(room);
            }
        }
    }

    pub(super) fn left_public(&self) -> impl Iterator<Item = Topic> {
        self.left.iter().copied()
    }

    /// Whether an alias is in use, or one that looks like it. `dm/me` always counts as in use.
    pub(super) fn is_taken(&self, alias: &Alias) -> bool {
        let called = self.iter().filter_map(|entry| entry.partner.as_ref()?.called.as_ref());
        // `acme/deal-3fa9c1` looks like `acme/deal`, but an unlisted room must not take that name from a listed one.
        let others = self.iter().filter(|entry| !entry.name.looks_unlisted);
        let taken = others.map(|entry| &entry.alias).chain(called).map(|taken| taken.as_str());
        let taken: Vec<&str> = taken.chain([NOTES]).collect();
        if taken.contains(&alias.as_str()) || self.find(alias).is_some() {
            return true;
        }
        let is_label_of_successor =
            alias.is_private() && alias.team().is_none() && self.relabelled(alias.label()).is_some();
        if is_label_of_successor {
            return true;
        }
        let wanted = look(alias.as_str());
        taken.iter().any(|taken| look(taken) == wanted)
    }

    pub(super) fn free_alias(&self, wanted: &str) -> Option<Alias> {
        // Each entry takes at most two aliases, so these numbers are enough.
        let last_number = self.entries.len() * 2 + 2;
        let numbered = (2..=last_number).map(|number| format!("{wanted}-{number}"));
        let mut aliases = [wanted.to_owned()].into_iter().chain(numbered).filter_map(|alias| Alias::parse(&alias));
        // To `is_taken`, `dm/bob-KEY` looks like `dm/bob`. So the aliases of conversations are compared exactly.
        aliases.find(|alias| if alias.is_conversation() { self.called(alias).is_none() } else { !self.is_taken(alias) })
    }

    /// Returns the alias that the own room has, or would get. That is `dm/me`, unless an old release gave that to a contact.
    pub(crate) fn notes_alias(&self, me: AuthorId) -> Option<Alias> {
        self.conversation_with(me).map(|entry| entry.alias.clone()).or_else(|| self.free_alias(NOTES))
    }

    /// Adds an entry under the alias `wanted`, with a number after it if that is taken.
    pub(super) fn add(&mut self, wanted: &str, entry: RoomEntry) {
        // If `wanted` makes no valid alias, digits of the topic stand in.
        let prefix = if entry.partner.is_some() { "dm" } else { "p" };
        let short = format!("{prefix}/{}", entry.topic().short());
        let alias = self.free_alias(wanted).or_else(|| self.free_alias(&short)).unwrap_or(entry.alias);
        self.insert(RoomEntry { alias, ..entry });
    }

    /// Adds an entry whose alias is known to be free.
    pub(crate) fn insert(&mut self, entry: RoomEntry) {
        self.entries.insert(entry.topic(), entry);
    }

    pub(super) fn remove(&mut self, room: Topic) -> Option<RoomEntry> {
        self.left.remove(&room);
        self.entries.remove(&room)
    }

    /// Gives a successor the alias of a room, which becomes `ALIAS-old`.
    pub(super) fn succeed(&mut self, room: Topic, successor: RoomEntry, at_ms: u64) {
        let Some(mut old) = self.remove(room) else { return };
        old.depart(at_ms, Some(successor.name.clone()));
        self.insert(RoomEntry { alias: old.alias.clone(), ..successor });
        self.add(&format!("{}-old", old.alias), old);
    }

    pub(super) fn predecessors<'a>(&'a self, of: &'a SecretName) -> impl Iterator<Item = &'a RoomEntry> {
        self.iter().filter(|entry| entry.departure().is_some()).filter(move |entry| {
            let is_one_move_before = private::moves_between(entry.name.expose(), of.expose()) == Some(1);
            entry.successor() == Some(of) || is_one_move_before
        })
    }

    /// Returns the last successor of a room, or the room itself if it has none. If the user has forgotten a room in
    /// between, the successor is found by its name.
    pub(super) fn current_after<'a>(&'a self, earlier: &'a RoomEntry) -> Option<&'a RoomEntry> {
        let chain = std::iter::successors(Some(earlier), |entry| self.get(entry.successor()?.topic));
        // The limit ends the walk if successors form a cycle.
        let last = chain.take(self.entries.len()).last()?;
        if last.departure().is_none() {
            return Some(last);
        }
        self.current().find(|entry| {
            // A distance of 0 means another successor of the same room.
            let distance = private::moves_between(last.name.expose(), entry.name.expose());
            distance.is_some_and(|moves| moves >= 0)
        })
    }

    /// Returns the rooms that have led to this one. Each is listed after its successor, so the nearest comes first.
    pub(crate) fn earlier(&self, room: &RoomEntry) -> Vec<Earlier> {
        if room.partner.is_some() {
            return Vec::new();
        }
        let mut found: Vec<Earlier> = Vec::new();
        let mut to_visit = vec![room];
        while let Some(later) = to_visit.pop() {
            for earlier in self.directly_before(later) {
                let is_new = earlier.full_name != room.name && found.iter().all(|known| known.name != earlier.name);
                if is_new && found.len() < MAX_EARLIER {
                    to_visit.extend(self.get(earlier.full_name.topic));
                    found.push(earlier);
                }
            }
        }
        found
    }

    /// The private rooms that a room succeeds, and then the public one that it continues.
    fn directly_before<'a>(&'a self, later: &'a RoomEntry) -> impl Iterator<Item = Earlier> {
        let private = self.predecessors(&later.name).filter_map(move |entry| {
            let moved_ms = entry.departure()?.at_ms;
            Some(Earlier {
                name: entry.alias.name(),
                full_name: entry.name.clone(),
                successor: later.name.clone(),
                moved_ms,
                caught_up_ms: entry.caught_up_ms(moved_ms),
            })
        });
        let public = later.continues.clone().map(|(name, moved_ms)| Earlier {
            name: name.clone(),
            full_name: name.into(),
            successor: later.name.clone(),
            moved_ms,
            caught_up_ms: later.caught_up_ms(moved_ms),
        });
        private.chain(public)
    }

    /// Returns a room's last successor, or else the room itself. Unlike [`Self::current_after`], this also finds the
    /// successor of a public room.
    pub(crate) fn last_of(&self, room: Topic) -> Option<&RoomEntry> {
        let itself = self.get(room);
        if itself.is_some_and(|entry| entry.departure().is_none()) {
            return itself;
        }
        let follows_room =
            |entry: &&RoomEntry| self.earlier(entry).iter().any(|earlier| earlier.full_name.topic == room);
        let successor = self.iter().filter(|entry| entry.departure().is_none()).find(follows_room);
        successor.or(itself)
    }

    /// Returns the full names of the rooms that show the lines of this one.
    pub(crate) fn later(&self, room: Topic) -> Vec<RoomName> {
        let shows = |later: &&RoomEntry| self.earlier(later).iter().any(|earlier| earlier.full_name.topic == room);
        self.iter().filter(shows).map(|entry| entry.name.expose().clone()).collect()
    }

    /// Finds a successor by the new label that a move has given it. After `p/team` has moved to `crew`, the successor's
    /// alias is still `p/team`, and this finds it as `crew`. Returns `None` if several fit.
    pub(crate) fn relabelled(&self, label: &str) -> Option<&RoomEntry> {
        let had_other = |earlier: &Earlier| earlier.name.is_private() && earlier.full_name.expose().label() != label;
        let is_relabelled =
            |entry: &&RoomEntry| entry.name.expose().label() == label && self.earlier(entry).iter().any(had_other);
        let found: Vec<&RoomEntry> = self.current().filter(is_relabelled).collect();
        if let [only] = found[..] { Some(only) } else { None }
    }
}
