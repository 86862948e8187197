//! The invitations that wait for the user, and how their rooms relate to the user's rooms.
//!
//! Two successors of the same room are *rivals*. A *mark* is a hash that names a room without giving away its secret. A
//! room is *current* if it is private, has no successor, and belongs to no team.

use distchat_crdt::{AuthorId, Key, Topic, private, relay::RelayAddress};

use super::{
    Account, Step,
    names::{Mark, SecretName},
    observed::{Invite, Observed, ObservedMessage},
    rooms::{Membership, RoomEntry, Rooms},
    teams::{
        self,
        adding::{self, Verdict},
    },
};
use crate::model::{
    private::{Invitation, Move, PrivateError, Standing},
    team::TeamError,
};

/// How many declined invitations are remembered for a conversation. This is more than are read from its history.
const MAX_DECLINED: usize = 512;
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
    /// Relates a room by its name, or by the mark of the room that it `replaces`. The mark is needed for the successors
    /// of older releases, whose names show no relation.
    pub(super) fn of(rooms: &Rooms, room: &SecretName, replaces: Option<Mark>) -> Option<Self> {
        let name = room.expose();
        // No room takes over the alias of one with another lifetime: lines written out of habit might not expire.
        let has_same_lifetime = |old: &&RoomEntry| old.name.expose().lifetime() == name.lifetime();
        let replaced = replaces.and_then(|mark| rooms.marked(&mark)).filter(has_same_lifetime);
        let by_mark = replaced.filter(|old| old.is_current()).map(|old| Self::Successor(old.topic()));
        // The mark comes first for a new room: if two devices have each made a successor, the name fits both.
        if by_mark.is_some() && rooms.get(room.topic).is_none() {
            return by_mark;
        }
        if let Some(by_name) = rooms.current().find_map(|current| Self::by_name(current, room)) {
            return Some(by_name);
        }
        if by_mark.is_some() {
            return by_mark;
        }
        // The user has already left the replaced room, for another successor.
        let replaced = replaced?;
        let chosen_successor = replaced.successor()?;
        let rival = rooms.get(chosen_successor.topic)?;
        if rival.is_current() { Some(Self::Rival(rival.topic())) } else { None }
    }

    fn by_name(current: &RoomEntry, room: &SecretName) -> Option<Self> {
        let old = current.name.expose();
        let new = room.expose();
        match private::moves_between(old, new) {
            Some(..0) => Some(Self::Predecessor(current.topic())),
            Some(0) => Some(Self::Rival(current.topic())),
            Some(1..) => Some(Self::Successor(current.topic())),
            // A successor with a new label.
            None if private::may_follow(old, new) => Some(Self::Successor(current.topic())),
            None => None,
        }
    }

    /// The room whose alias the new one takes over.
    pub(super) fn replaced(self) -> Option<Topic> {
        match self {
            Self::Successor(room) | Self::Rival(room) => Some(room),
            Self::Predecessor(_) => None,
        }
    }
}

/// Returns the time at which the user has abandoned this successor for a rival, if they have.
pub(super) fn abandoned_ms(rooms: &Rooms, room: &SecretName) -> Option<u64> {
    let at_ms = rooms.get(room.topic)?.departure()?.at_ms;
    matches!(Relation::of(rooms, room, None), Some(Relation::Rival(_))).then_some(at_ms)
}

/// An invitation that is neither accepted nor declined.
pub(crate) struct Pending<'a> {
    pub(crate) key: Key,
    pub(crate) from: AuthorId,
    conversation: &'a RoomEntry,
    pub(crate) content: &'a Invite,
    /// The room that it replaces. If the user has missed several moves in a row, this is the last room that they have.
    pub(super) replaces: Option<Mark>,
    pub(super) relation: Option<Relation>,
    pub(crate) relay: Option<RelayAddress>,
    /// Why the node has not accepted it, if it is to an unlisted room.
    obstacle: Option<TeamError>,
}

/// Returns the pending invitations, the oldest first, except those to rooms whose members have moved on.
pub(crate) fn pending<'a>(account: &'a Account, observed: &'a Observed) -> Vec<Pending<'a>> {
    let received = observed.invitations.iter().filter(|invitation| invitation.author != account.me);
    let mut all: Vec<_> = received.filter_map(|invitation| Pending::of(account, observed, invitation)).collect();
    all.sort_by_key(|pending| pending.key);
    all
}

/// Returns the conversation in which an invitation has come, unless it is declined or its sender is blocked.
pub(super) fn conversation_of<'a>(rooms: &'a Rooms, invitation: &ObservedMessage<Invite>) -> Option<&'a RoomEntry> {
    let conversation = rooms.get(invitation.room).filter(|entry| !entry.declined.contains(&invitation.key))?;
    let partner = conversation.partner.as_ref()?;
    let is_from_partner = partner.author == invitation.author;
    (is_from_partner && partner.standing != Standing::Blocked).then_some(conversation)
}

impl<'a> Pending<'a> {
    /// Returns `None` if the invitation is declined, accepted or outdated, or its sender is blocked.
    fn of(account: &'a Account, observed: &Observed, invitation: &'a ObservedMessage<Invite>) -> Option<Self> {
        let ObservedMessage { key, author: from, ref content, .. } = *invitation;
        let rooms = &account.rooms;
        let conversation = conversation_of(rooms, invitation)?;
        if content.room.looks_unlisted {
            let Verdict::Wait(reason) = adding::judge(account, observed, invitation) else { return None };
            let obstacle = Some(reason);
            return Some(Self {
                key,
                from,
                conversation,
                content,
                replaces: None,
                relation: None,
                relay: None,
                obstacle,
            });
        }
        if observed.is_retired(from) {
            return None;
        }

        let known = rooms.get(content.room.topic);
        let is_invited_after_leaving = known.is_some_and(|entry| {
            entry.membership == Membership::Left
                && entry.invited_before.as_ref().is_some_and(|keys| !keys.contains(&key))
        });
        let is_invited_back = || abandoned_ms(rooms, &content.room).is_some_and(|at_ms| key.time.millis() > at_ms);
        let is_news = known.is_none() || is_invited_after_leaving || is_invited_back();
        if !is_news {
            return None;
        }

        let replaces = content.replaces.map(|mark| trace_back(rooms, observed, mark));
        // A room that the user has left still has its own alias, so it replaces no other.
        let relation = if is_invited_after_leaving { None } else { Relation::of(rooms, &content.room, replaces) };
        let is_outdated = match relation {
            Some(Relation::Predecessor(_)) => true,
            // The sender may have given up the rival, and have joined the user's room.
            Some(Relation::Rival(room)) => observed.has_joined_since(invitation, room),
            Some(Relation::Successor(_)) | None => false,
        };
        if is_outdated {
            return None;
        }
        let relay = relay_of(observed, invitation);
        Some(Self { key, from, conversation, content, replaces, relation, relay, obstacle: None })
    }

    /// `rivals` are what [`super::moves::rivals`] returns for all pending invitations.
    pub(crate) fn describe(&self, account: &Account, observed: &Observed, rivals: &[(Mark, Move)]) -> Invitation {
        let replaced = self.relation.and_then(Relation::replaced).and_then(|room| account.rooms.get(room));
        let replaces = replaced.map(|entry| entry.alias.name());
        // A room is a rival only of the room that it would replace, which the warning names.
        let mut of_replaced = rivals.iter().filter(|(_, moved)| Some(&moved.room) == replaces.as_ref());
        let rival = of_replaced.find(|(mark, _)| *mark == self.content.room.mark);
        Invitation {
            key: self.key,
            via: self.conversation.alias.name(),
            from: observed.people.person(self.from),
            label: self.content.room.expose().label().to_owned(),
            replaces,
            is_rival: rival.is_some(),
            kept: rival.map(|(_, moved)| moved.kept.clone()).unwrap_or_default(),
            invited: observed.people.persons(&self.content.invited),
            lifetime: self.content.room.expose().lifetime(),
            relay: self.relay.as_ref().map(RelayAddress::place),
            is_team: false,
            obstacle: self.obstacle.as_ref().map(ToString::to_string),
            obstacle_code: self.obstacle.as_ref().map(|obstacle| obstacle.code()),
        }
    }
}

/// Follows invitations back through the rooms that the user has skipped, towards a room that the account has.
fn trace_back(rooms: &Rooms, observed: &Observed, mut mark: Mark) -> Mark {
    for _ in 0..MAX_SKIPPED {
        if rooms.marked(&mark).is_some() {
            break;
        }
        let mut to_room = observed.invitations.iter().filter(|invitation| invitation.content.room.mark == mark);
        let Some(before) = to_room.find_map(|invitation| invitation.content.replaces) else { break };
        mark = before;
    }
    mark
}

/// The relay that the sender has last named before an invitation.
fn relay_of(
    observed: &Observed,
    ObservedMessage { room, key, author, content }: &ObservedMessage<Invite>,
) -> Option<RelayAddress> {
    let vias = observed.vias(&content.room, *room);
    let via = vias.iter().find(|via| via.author == *author && via.key < *key)?;
    via.content.relay.clone()
}

pub(super) fn decline(step: &mut Step<'_>, key: Key, observed: &Observed) -> Result<(), PrivateError> {
    let pending = pending(&step.account, observed);
    let (conversation, keys) = match pending.iter().find(|invitation| invitation.key == key) {
        Some(declined) => {
            let same = pending.iter().filter(|invitation| {
                invitation.from == declined.from && invitation.content.room == declined.content.room
            });
            (declined.conversation.topic(), same.map(|invitation| invitation.key).collect())
        }
        None => {
            let to_team = teams::invitations::pending(&step.account, observed)
                .into_iter()
                .find(|invitation| invitation.key == key);
            (to_team.ok_or(PrivateError::NoInvitation)?.room, vec![key])
        }
    };
    step.edit(conversation, |entry| {
        entry.declined.extend(keys);
        entry.declined.drain(..entry.declined.len().saturating_sub(MAX_DECLINED));
    });
    Ok(())
}

/// Notes which invitations to a room have come so far, so that a later one is recognised as new. Dates cannot tell
/// that, because clocks differ.
pub(super) fn note_before_leaving(entry: &mut RoomEntry, observed: &Observed) {
    let before = observed
        .invitations
        .iter()
        .filter(|invitation| invitation.content.room == entry.name)
        .map(|invitation| invitation.key);
    let is_private_room = entry.partner.is_none();
    entry.invited_before = is_private_room.then(|| before.collect());
}

/// Calls [`note_before_leaving`] for the rooms that were left on another device, or with an older release.
pub(super) fn note_left_rooms(rooms: &mut Rooms, observed: &Observed) {
    for entry in rooms.iter_mut() {
        if entry.membership == Membership::Left && entry.invited_before.is_none() {
            note_before_leaving(entry, observed);
        }
    }
}
