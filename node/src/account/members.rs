//! Who belongs to a room, and who is invited to its successor.
//!
//! The *mover* is the author of a move. A [`Mark`] is the hash by which a move names its successor.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Topic};

use super::{
    Account, invitations, moves,
    names::Mark,
    objections,
    observed::Observed,
    planted::Bug,
    rooms::{Earlier, RoomEntry},
};
use crate::model::{
    guest::GuestId,
    private::{Exclusion, Move, Objection, Standing},
};

/// Who was invited to a room by the user, or together with them.
pub(crate) fn invited(account: &Account, observed: &Observed, room: Topic) -> BTreeSet<AuthorId> {
    let mut all: BTreeSet<AuthorId> =
        account.intents.iter().flat_map(|intent| intent.invitees(room)).copied().collect();
    for invitation in observed.invitations.iter().filter(|invitation| invitation.content.room.topic == room) {
        if let Some(conversation) = account.rooms.get(invitation.room)
            && let Some(partner) = &conversation.partner
        {
            all.insert(partner.author);
        }
        all.extend(&invitation.content.invited);
    }
    all.remove(&account.me);
    all
}

/// The others who have joined a room, have written or are online there, or are invited.
pub(super) fn all(account: &Account, observed: &Observed, room: Topic) -> BTreeSet<AuthorId> {
    let mut all = invited(account, observed, room);
    all.extend(observed.people.in_room(room).into_iter().filter(|author| *author != account.me));
    all
}

/// The authors of an earlier room whom the mover has neither invited nor left out, having not heard of them yet.
/// Only the mover's invitation tells who was invited, so without it nobody is returned.
pub(super) fn overlooked(account: &Account, observed: &Observed, earlier: &RoomEntry) -> BTreeSet<AuthorId> {
    let Some(successor) = earlier.successor() else { return BTreeSet::new() };
    let invitation = observed.invitations.iter().find(|invitation| invitation.content.room == *successor);
    let Some(invitation) = invitation else { return BTreeSet::new() };
    let mut moves = observed.moves_in(earlier.topic());
    let is_from_mover =
        moves.any(|moved| moved.content.successor == successor.mark && moved.author == invitation.author);
    if !is_from_mover {
        return BTreeSet::new();
    }
    let mut rest = &observed.people.in_room(earlier.topic()) - &all(account, observed, successor.topic);
    rest.retain(|author| {
        may_be_invited(account, observed, *author) && !is_removed(account, observed, earlier, *author)
    });
    rest
}

/// Whether a move that has led to this room, or on from it, has left an author out, and they were not let in again.
pub(super) fn is_removed(account: &Account, observed: &Observed, room: &RoomEntry, author: AuthorId) -> bool {
    // Without the current room, nobody is known to be a member.
    let Some(current) = account.rooms.current_after(room) else { return true };
    let earlier = account.rooms.earlier(current);
    let mut moves = earlier.iter().flat_map(|room| observed.moves_in(room.full_name.topic));
    let was_left_out = moves.any(|moved| moved.content.left_out.contains(&author));
    was_left_out && author != account.me && !all(account, observed, current.topic()).contains(&author)
}

/// The members that a room has beyond those whom its own messages and invitations show.
pub(super) enum Presumed {
    Members(BTreeSet<AuthorId>),
    /// A move has not arrived, so any of the earlier members may have been left out.
    MoveMissing,
}

/// Infers the members of a successor that this device knows only from another device. No invitation lists them yet, so
/// they are taken to be those of the earlier rooms, without those whom the moves have left out.
///
/// If the room is no such successor, nobody is presumed.
pub(super) fn presumed(account: &Account, observed: &Observed, room: Topic) -> Presumed {
    let Some(entry) = account.rooms.get(room) else { return Presumed::Members(BTreeSet::new()) };
    let mut members = BTreeSet::new();
    let mut left_out = BTreeSet::new();
    let earlier_newest_first = account.rooms.earlier(entry);
    for Earlier { full_name: old, successor, .. } in earlier_newest_first {
        let is_from_other_device = account.rooms.get(old.topic).is_some_and(|entry| entry.followed_ms.is_some());
        let has_invitation = || observed.invitations.iter().any(|invitation| invitation.content.room == successor);
        if !is_from_other_device || has_invitation() {
            // The members of `successor` are known, so the rooms before it add nothing.
            break;
        }
        let moved = observed.moves_in(old.topic).find(|moved| moved.content.successor == successor.mark);
        let Some(moved) = moved else { return Presumed::MoveMissing };
        left_out.extend(&moved.content.left_out);
        members.extend(all(account, observed, old.topic));
    }
    Presumed::Members(&members - &left_out)
}

/// The others who are known or [presumed] to be in a room.
pub(super) fn readers(account: &Account, observed: &Observed, room: Topic) -> BTreeSet<AuthorId> {
    let mut readers = all(account, observed, room);
    // If a move is missing, nobody is presumed. A member can be invited later, but a secret cannot be taken back.
    if let Presumed::Members(members) = presumed(account, observed, room) {
        readers.extend(members);
    }
    readers.remove(&account.me);
    readers
}

/// Whether an invitation may be sent to an author.
pub(crate) fn may_be_invited(account: &Account, observed: &Observed, author: AuthorId) -> bool {
    account.rooms.standing_of(author) != Some(Standing::Blocked) && !observed.is_retired(author)
}

/// Whether the author of a move was left out of the user's room, and has made another successor of the room before it.
/// `kept` lists those who are out of the user's room, but in that other one.
pub(super) fn is_by_former_member(moved: &Move) -> bool {
    moved.kept.contains(&moved.by)
}

/// Whom these moves have left out. A move does not count if it leaves out the user, or if its author was removed before,
/// or is among those who are `removed` now.
pub(super) fn removed_by(moves: &[(Mark, Move)], me: AuthorId, removed: &[AuthorId]) -> BTreeSet<AuthorId> {
    let mut all = BTreeSet::new();
    for (_, moved) in moves {
        let is_by_removed = removed.contains(&moved.by.author) || is_by_former_member(moved);
        let removes_user = moved.left_out.iter().any(|person| person.author == me);
        if !is_by_removed && !removes_user {
            all.extend(moved.left_out.iter().map(|person| person.author));
        }
    }
    all
}

/// Returns the members of a room, and these `others`, without those whom the user removes. Each is invited to a successor, or has
/// a reason why not.
pub(crate) fn candidates(
    account: &Account,
    observed: &Observed,
    room: Topic,
    removed: &[AuthorId],
    others: &[AuthorId],
) -> BTreeMap<AuthorId, Option<Exclusion>> {
    let moves = match account.rooms.get(room) {
        Some(entry) => moves::of(account, observed, &invitations::pending(account, observed), entry),
        None => Vec::new(),
    };
    let removed_before = removed_by(&moves, account.me, removed);
    let members = readers(account, observed, room).into_iter().chain(others.iter().copied());
    let remaining = members.filter(|author| *author != account.me && !removed.contains(author));
    remaining.map(|author| (author, exclusion(account, observed, room, &removed_before, author))).collect()
}

/// Why an author is not invited to a successor, if there is a reason.
fn exclusion(
    account: &Account,
    observed: &Observed,
    room: Topic,
    removed_before: &BTreeSet<AuthorId>,
    author: AuthorId,
) -> Option<Exclusion> {
    let standing = account.rooms.standing_of(author);
    let is_new_key_of_retired = observed.retirements.iter().any(|retirement| retirement.offered.contains(&author));
    let is_guest = observed.people.nick_in_rooms(author).is_some_and(|nick| GuestId::is_nick(nick.as_bytes()));
    let is_retired = observed.is_retired(author);
    let objection = objections::open(account, account.rooms.get(room), author, is_retired);
    if is_retired {
        Some(Exclusion::Retired)
    } else if standing == Some(Standing::Blocked) {
        Some(Exclusion::Blocked)
    } else if is_new_key_of_retired && matches!(standing, None | Some(Standing::Request)) {
        Some(Exclusion::Unconfirmed)
    } else if is_guest {
        Some(Exclusion::Guest)
    } else if matches!(objection, Some(Objection::LeftTeam(_))) {
        Some(Exclusion::LeftTeam)
    } else if objection == Some(Objection::FailedVerification) {
        Some(Exclusion::FailedVerification)
    } else if removed_before.contains(&author) && !Bug::InvitesRemoved.is_planted() {
        Some(Exclusion::Removed)
    } else {
        None
    }
}
