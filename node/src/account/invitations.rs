//! The invitations that wait for the user, and what the room of each is to those that they have.

use distchat_crdt::{AuthorId, Key, Topic, private, relay::RelayAddress};

use super::{
    Account, Step,
    names::{Mark, SecretName},
    observed::{Invite, Observed, Seen},
    rooms::{Entry, Membership, Rooms},
    teams,
};
use crate::model::private::{Invitation, PrivateError, Standing};

/// How many declined invitations are remembered for a conversation. This is more than are observed.
const DECLINED: usize = 128;
/// How many moves in a row a member may miss, and still have the last one take over the alias.
const MAX_SKIPPED: usize = 8;

/// What a private room is to a current one of the account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    Successor(Topic),
    /// Another successor of the same predecessor.
    Rival(Topic),
    Predecessor(Topic),
}

impl Relation {
    /// Relates a room by its name. Older releases choose unrelated names, and send the mark of what it `replaces`.
    pub(super) fn of(rooms: &Rooms, room: &SecretName, replaces: Option<Mark>) -> Option<Self> {
        let name = room.expose();
        // No room takes over the alias of one with another lifetime: what is written out of habit would stay.
        let replaced =
            replaces.and_then(|mark| rooms.marked(&mark)).filter(|old| old.name.expose().lifetime() == name.lifetime());
        let by_mark = replaced.filter(|old| old.is_current()).map(|old| Self::Successor(old.topic()));
        let by_name = |entry: &Entry| {
            let old = entry.name.expose();
            Some(match private::moves_between(old, name).or_else(|| private::may_follow(old, name).then_some(1))? {
                ..0 => Self::Predecessor(entry.topic()),
                0 => Self::Rival(entry.topic()),
                1.. => Self::Successor(entry.topic()),
            })
        };
        let rival = || rooms.get(replaced?.successor()?.topic).filter(|it| it.is_current()).map(Entry::topic);
        // Two devices of the user may each have made a successor, and then both are current.
        let exact = by_mark.filter(|_| rooms.get(room.topic).is_none());
        exact.or_else(|| rooms.current().find_map(by_name)).or(by_mark).or_else(|| rival().map(Self::Rival))
    }

    /// The room whose alias the new one takes over.
    pub(super) fn replaced(self) -> Option<Topic> {
        match self {
            Self::Successor(room) | Self::Rival(room) => Some(room),
            Self::Predecessor(_) => None,
        }
    }
}

/// Returns when the user has abandoned this successor for a rival.
pub(super) fn abandoned_ms(rooms: &Rooms, room: &SecretName) -> Option<u64> {
    let at_ms = rooms.get(room.topic)?.departure()?.at_ms;
    matches!(Relation::of(rooms, room, None), Some(Relation::Rival(_))).then_some(at_ms)
}

/// An invitation that is neither accepted nor declined.
pub(crate) struct Pending<'a> {
    pub(crate) key: Key,
    pub(crate) from: AuthorId,
    conversation: &'a Entry,
    pub(crate) content: &'a Invite,
    /// The room that it replaces, or the one before those that the user has skipped.
    pub(super) replaces: Option<Mark>,
    pub(super) relation: Option<Relation>,
    pub(crate) relay: Option<RelayAddress>,
}

/// The oldest comes first. Those to rooms that their members have moved on from are left out.
pub(crate) fn pending<'a>(account: &'a Account, seen: &'a Observed) -> Vec<Pending<'a>> {
    let received = seen.invitations.iter().filter(|it| it.author != account.me && !seen.is_retired(it.author));
    let mut all = Vec::from_iter(received.filter_map(|invitation| Pending::of(&account.rooms, seen, invitation)));
    all.sort_by_key(|pending| pending.key);
    all
}

impl<'a> Pending<'a> {
    fn of(rooms: &'a Rooms, seen: &Observed, invitation: &'a Seen<Invite>) -> Option<Self> {
        let Seen { room, key, author: from, ref content } = *invitation;
        let conversation = rooms.get(room).filter(|entry| !entry.declined.contains(&key))?;
        conversation.partner.as_ref().filter(|it| it.author == from && it.standing != Standing::Blocked)?;
        let known = rooms.get(content.room.topic);
        let has_left = known.is_some_and(|entry| {
            entry.membership == Membership::Left && entry.invited_before.as_ref().is_some_and(|it| !it.contains(&key))
        });
        let is_invited_back = || abandoned_ms(rooms, &content.room).is_some_and(|at_ms| key.time.millis() > at_ms);
        if known.is_some() && !has_left && !is_invited_back() {
            return None;
        }
        let before = |mark: &Mark| {
            let mut skipped = seen.invitations.iter().filter(|it| it.content.room.mark == *mark);
            skipped.find_map(|it| it.content.replaces).filter(|_| rooms.marked(mark).is_none())
        };
        let replaces = std::iter::successors(content.replaces, before).take(1 + MAX_SKIPPED).last();
        let relation = Relation::of(rooms, &content.room, replaces).filter(|_| !has_left);
        let is_outdated = match relation {
            Some(Relation::Predecessor(_)) => true,
            Some(Relation::Rival(room)) => seen.has_joined_since(invitation, room),
            Some(Relation::Successor(_)) | None => false,
        };
        let relay = relay_of(seen, invitation);
        (!is_outdated).then_some(Self { key, from, conversation, content, replaces, relation, relay })
    }

    pub(crate) fn describe(&self, account: &Account, seen: &Observed) -> Invitation {
        let replaced = self.relation.and_then(Relation::replaced).and_then(|room| account.rooms.get(room));
        Invitation {
            key: self.key,
            via: self.conversation.alias.name(),
            from: seen.people.person(self.from),
            label: self.content.room.expose().label().to_owned(),
            replaces: replaced.map(|entry| entry.alias.name()),
            invited: seen.people.persons(&self.content.invited),
            lifetime: self.content.room.expose().lifetime(),
            relay: self.relay.as_ref().map(RelayAddress::place),
            is_team: false,
        }
    }
}

fn relay_of(seen: &Observed, Seen { room, key, author, content }: &Seen<Invite>) -> Option<RelayAddress> {
    seen.vias(&content.room, *room).iter().find(|via| via.author == *author && via.key < *key)?.content.relay.clone()
}

pub(super) fn decline(step: &mut Step<'_>, key: Key, seen: &Observed) -> Result<(), PrivateError> {
    let pending = pending(&step.account, seen);
    let (conversation, keys) = match pending.iter().find(|it| it.key == key) {
        Some(one) => {
            let same = pending.iter().filter(|it| it.from == one.from && it.content.room == one.content.room);
            (one.conversation.topic(), same.map(|it| it.key).collect())
        }
        None => {
            let to_team = teams::invitations::pending(&step.account, seen).into_iter().find(|it| it.key == key);
            (to_team.ok_or(PrivateError::NoInvitation)?.room, vec![key])
        }
    };
    step.edit(conversation, |entry| {
        entry.declined.extend(keys);
        entry.declined.drain(..entry.declined.len().saturating_sub(DECLINED));
    });
    Ok(())
}

/// Notes which invitations to a room have come so far. Their times cannot tell, because clocks differ.
pub(super) fn note_before_leaving(entry: &mut Entry, seen: &Observed) {
    let before = seen.invitations.iter().filter(|it| it.content.room == entry.name).map(|it| it.key);
    entry.invited_before = entry.partner.is_none().then(|| before.collect());
}

/// Does the same for the rooms that were left on another device, or with an older release.
pub(super) fn note_left_rooms(rooms: &mut Rooms, seen: &Observed) {
    let is_due = |entry: &&mut Entry| entry.membership == Membership::Left && entry.invited_before.is_none();
    rooms.iter_mut().filter(is_due).for_each(|entry| note_before_leaving(entry, seen));
}
