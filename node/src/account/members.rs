//! Who belongs to a room, and who is invited to its successor.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Topic};

use super::{Account, invitations, moves, names::Mark, observed::Observed, planted::Bug, rooms::Entry};
use crate::model::{
    guest::GuestId,
    private::{Exclusion, Move, Standing},
};

/// Who was invited to a room by the user, or together with them.
pub(crate) fn invited(account: &Account, seen: &Observed, room: Topic) -> BTreeSet<AuthorId> {
    let mut all: BTreeSet<AuthorId> = account.intents.iter().flat_map(|it| it.invitees(room)).copied().collect();
    for invitation in seen.invitations.iter().filter(|it| it.content.room.topic == room) {
        all.extend(account.rooms.get(invitation.room).and_then(|it| it.partner.as_ref()).map(|partner| partner.author));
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

/// The authors of an earlier room whom the mover has neither invited nor left out, because they had not heard of them yet.
pub(super) fn overlooked(account: &Account, seen: &Observed, earlier: &Entry) -> Option<BTreeSet<AuthorId>> {
    let (successor, moves) = (earlier.successor()?, Vec::from_iter(seen.moves_in(earlier.topic())));
    let invitation = seen.invitations.iter().find(|it| it.content.room == *successor)?;
    moves.iter().find(|it| it.content.successor == successor.mark && it.author == invitation.author)?;
    let mut rest = &seen.people.in_room(earlier.topic()) - &all(account, seen, successor.topic);
    rest.retain(|author| is_reachable(account, seen, *author) && !is_removed(account, seen, earlier, *author));
    Some(rest)
}

/// Whether a move that has led to this room, or on from it, has left an author out, and they were not let in again.
pub(super) fn is_removed(account: &Account, seen: &Observed, room: &Entry, author: AuthorId) -> bool {
    let Some(current) = account.rooms.current_after(room) else { return true };
    let earlier = account.rooms.earlier(current);
    let mut moves = earlier.iter().flat_map(|it| seen.moves_in(it.full_name.topic));
    moves.any(|it| it.content.left_out.contains(&author)) && !all(account, seen, current.topic()).contains(&author)
}

/// Who has come along to a room that this device knows from another one, as long as no invitation says so. `None` if the moves are
/// not here either.
pub(super) fn presumed(account: &Account, seen: &Observed, room: Topic) -> Option<BTreeSet<AuthorId>> {
    let (mut members, mut left_out) = (BTreeSet::new(), BTreeSet::new());
    for earlier in account.rooms.get(room).map(|room| account.rooms.earlier(room)).unwrap_or_default() {
        let is_hearsay = account.rooms.get(earlier.full_name.topic).is_some_and(|it| it.followed_ms.is_some());
        if !is_hearsay || seen.invitations.iter().any(|it| it.content.room == earlier.successor) {
            break;
        }
        let moved = seen.moves_in(earlier.full_name.topic).find(|it| it.content.successor == earlier.successor.mark)?;
        left_out.extend(&moved.content.left_out);
        members.extend(all(account, seen, earlier.full_name.topic));
    }
    Some(&members - &left_out)
}

/// Whether an invitation may be sent to an author.
pub(crate) fn is_reachable(account: &Account, seen: &Observed, author: AuthorId) -> bool {
    account.rooms.standing_of(author) != Some(Standing::Blocked) && !seen.is_retired(author)
}

/// Whom these moves have removed. A move does not count if it removes the user, or its own author is removed.
pub(super) fn removed_by(moves: &[(Mark, Move)], me: AuthorId, removed: &[AuthorId]) -> BTreeSet<AuthorId> {
    let counts = |it: &&Move| {
        !removed.contains(&it.by.author) && !it.kept.contains(&it.by) && it.left_out.iter().all(|it| it.author != me)
    };
    moves.iter().map(|(_, it)| it).filter(counts).flat_map(|it| &it.left_out).map(|person| person.author).collect()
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
    let moves = account.rooms.get(room).map(|it| moves::of(account, seen, &invitations::pending(account, seen), it));
    let removed_before = removed_by(&moves.unwrap_or_default(), account.me, removed);
    let exclusion = |author: AuthorId| {
        let is_offered = seen.retirements.iter().any(|it| it.offered.contains(&author));
        let is_guest = seen.people.nick_in_rooms(author).is_some_and(|nick| GuestId::is_nick(nick.as_bytes()));
        match account.rooms.standing_of(author) {
            _ if seen.is_retired(author) => Some(Exclusion::Retired),
            Some(Standing::Blocked) => Some(Exclusion::Blocked),
            None | Some(Standing::Request) if is_offered => Some(Exclusion::Unconfirmed),
            _ if is_guest => Some(Exclusion::Guest),
            _ => (removed_before.contains(&author) && !Bug::InvitesRemoved.is_planted()).then_some(Exclusion::Removed),
        }
    };
    let presumed = presumed(account, seen, room).unwrap_or_default();
    let members = all(account, seen, room).into_iter().chain(presumed).chain(others.iter().copied());
    members.filter(|author| *author != account.me && !removed.contains(author)).map(|it| (it, exclusion(it))).collect()
}
