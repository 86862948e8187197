//! Who belongs to a room, and who is invited to its successor.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Topic};

use super::{Account, invitations, moves, names::Mark, observed::Observed, planted::Bug, rooms::RoomEntry};
use crate::model::{
    guest::GuestId,
    private::{Exclusion, Move, Standing},
};

/// Who was invited to a room by the user, or together with them.
pub(crate) fn invited(account: &Account, seen: &Observed, room: Topic) -> BTreeSet<AuthorId> {
    let mut all: BTreeSet<AuthorId> =
        account.intents.iter().flat_map(|intent| intent.invitees(room)).copied().collect();
    for invitation in seen.invitations.iter().filter(|invitation| invitation.content.room.topic == room) {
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
pub(super) fn all(account: &Account, seen: &Observed, room: Topic) -> BTreeSet<AuthorId> {
    let mut all = invited(account, seen, room);
    all.extend(seen.people.in_room(room).into_iter().filter(|author| *author != account.me));
    all
}

/// The authors of an earlier room whom the mover has neither invited nor left out, having not heard of them yet.
/// Returns `None` without the mover's invitation, which tells who was invited.
pub(super) fn overlooked(account: &Account, seen: &Observed, earlier: &RoomEntry) -> Option<BTreeSet<AuthorId>> {
    let successor = earlier.successor()?;
    let invitation = seen.invitations.iter().find(|invitation| invitation.content.room == *successor)?;
    let mut moves = seen.moves_in(earlier.topic());
    let is_from_mover =
        moves.any(|moved| moved.content.successor == successor.mark && moved.author == invitation.author);
    if !is_from_mover {
        return None;
    }
    let mut rest = &seen.people.in_room(earlier.topic()) - &all(account, seen, successor.topic);
    rest.retain(|author| is_reachable(account, seen, *author) && !is_removed(account, seen, earlier, *author));
    Some(rest)
}

/// Whether a move that has led to this room, or on from it, has left an author out, and they were not let in again.
pub(super) fn is_removed(account: &Account, seen: &Observed, room: &RoomEntry, author: AuthorId) -> bool {
    // Without the current room, nobody is known to be a member.
    let Some(current) = account.rooms.current_after(room) else { return true };
    let earlier = account.rooms.earlier(current);
    let mut moves = earlier.iter().flat_map(|room| seen.moves_in(room.full_name.topic));
    let was_left_out = moves.any(|moved| moved.content.left_out.contains(&author));
    was_left_out && !all(account, seen, current.topic()).contains(&author)
}

/// Infers the members of a successor that this device knows only from another device. No invitation lists them yet, so
/// they are taken to be those of the earlier rooms, without those whom the moves have left out.
///
/// Returns `None` if one of these moves has not arrived. For any other room, the set is empty.
pub(super) fn presumed(account: &Account, seen: &Observed, room: Topic) -> Option<BTreeSet<AuthorId>> {
    let mut members = BTreeSet::new();
    let mut left_out = BTreeSet::new();
    for earlier in account.rooms.get(room).map(|room| account.rooms.earlier(room)).unwrap_or_default() {
        let is_from_other_device =
            account.rooms.get(earlier.full_name.topic).is_some_and(|entry| entry.followed_ms.is_some());
        let has_invitation = || seen.invitations.iter().any(|invitation| invitation.content.room == earlier.successor);
        if !is_from_other_device || has_invitation() {
            break;
        }
        let moved =
            seen.moves_in(earlier.full_name.topic).find(|moved| moved.content.successor == earlier.successor.mark)?;
        left_out.extend(&moved.content.left_out);
        members.extend(all(account, seen, earlier.full_name.topic));
    }
    Some(&members - &left_out)
}

/// Whether an invitation may be sent to an author.
pub(crate) fn is_reachable(account: &Account, seen: &Observed, author: AuthorId) -> bool {
    account.rooms.standing_of(author) != Some(Standing::Blocked) && !seen.is_retired(author)
}

/// Whom these moves have left out. A move does not count if it leaves out the user, or if its author is removed: now,
/// as one of `removed`, or by the move that the user has followed.
pub(super) fn removed_by(moves: &[(Mark, Move)], me: AuthorId, removed: &[AuthorId]) -> BTreeSet<AuthorId> {
    let mut all = BTreeSet::new();
    for (_, moved) in moves {
        let is_by_removed = removed.contains(&moved.by.author) || moved.kept.contains(&moved.by);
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
    seen: &Observed,
    room: Topic,
    removed: &[AuthorId],
    others: &[AuthorId],
) -> BTreeMap<AuthorId, Option<Exclusion>> {
    let moves = match account.rooms.get(room) {
        Some(entry) => moves::of(account, seen, &invitations::pending(account, seen), entry),
        None => Vec::new(),
    };
    let removed_before = removed_by(&moves, account.me, removed);
    // Until a move has arrived, nobody is presumed: it may have left out any of the earlier members.
    let presumed = presumed(account, seen, room).unwrap_or_default();
    let members = all(account, seen, room).into_iter().chain(presumed).chain(others.iter().copied());
    let remaining = members.filter(|author| *author != account.me && !removed.contains(author));
    remaining.map(|author| (author, exclusion(account, seen, &removed_before, author))).collect()
}

/// Why an author is not invited to a successor, if there is a reason.
fn exclusion(
    account: &Account,
    seen: &Observed,
    removed_before: &BTreeSet<AuthorId>,
    author: AuthorId,
) -> Option<Exclusion> {
    let standing = account.rooms.standing_of(author);
    let is_new_key_of_retired = seen.retirements.iter().any(|retirement| retirement.offered.contains(&author));
    let is_guest = seen.people.nick_in_rooms(author).is_some_and(|nick| GuestId::is_nick(nick.as_bytes()));
    if seen.is_retired(author) {
        Some(Exclusion::Retired)
    } else if standing == Some(Standing::Blocked) {
        Some(Exclusion::Blocked)
    } else if is_new_key_of_retired && matches!(standing, None | Some(Standing::Request)) {
        Some(Exclusion::Unconfirmed)
    } else if is_guest {
        Some(Exclusion::Guest)
    } else if removed_before.contains(&author) && !Bug::InvitesRemoved.is_planted() {
        Some(Exclusion::Removed)
    } else {
        None
    }
}
