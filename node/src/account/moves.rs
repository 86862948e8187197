//! The moves that the user has not followed.
//!
//! Anybody in a room can claim to have moved on. So another member's move changes no room: the user follows it, or dismisses it.
//! Until then, the room takes no posts.
//!
//! A *move* says that its author has gone on to a successor, and whom they have left out. Two successors of the same
//! room are *rivals*. A *mark* is a hash that names a room without giving away its secret. A move is *open* until
//! the user follows or dismisses it.

use distchat_crdt::{AuthorId, Key, Topic, private::Moved};

use super::{
    Account, Step,
    invitations::{self, Pending, Relation},
    members,
    names::Mark,
    objections,
    observed::{Observed, ObservedMessage},
    relays,
    rooms::RoomEntry,
    teams::fresh,
};
use crate::model::private::Move;

/// How many dismissed moves and objections are remembered for a room. This is more than a room has moves and members.
const MAX_DISMISSED: usize = 1024;

/// What an author says about a move, in a room or by an invitation.
struct MoveClaim {
    key: Key,
    author: AuthorId,
    moved: Moved,
    is_rival: bool,
}

impl MoveClaim {
    fn posted(message: &ObservedMessage<Moved>, is_rival: bool) -> Self {
        Self { key: message.key, author: message.author, moved: message.content.clone(), is_rival }
    }
}

/// Returns the moves that were neither followed nor dismissed, with the marks of their successors.
pub(crate) fn open(account: &Account, observed: &Observed) -> Vec<(Mark, Move)> {
    let pending = invitations::pending(account, observed);
    let mut all: Vec<(Mark, Move)> = Vec::new();
    let outside_teams = account.rooms.current().flat_map(|room| of(account, observed, &pending, room));
    for (mark, moved) in outside_teams.chain(fresh::open_moves(account, observed)) {
        if all.iter().all(|(other, _)| *other != mark) {
            all.push((mark, moved));
        }
    }
    all
}

/// Returns the open moves of one room, the oldest first.
pub(super) fn of(
    account: &Account,
    observed: &Observed,
    pending: &[Pending<'_>],
    room: &RoomEntry,
) -> Vec<(Mark, Move)> {
    let mut moves = with_dismissed(account, observed, pending, room);
    moves.retain(|(successor, _)| !room.dismissed.contains(successor));
    moves
}

/// Returns the rivals of the rooms that `pending` would replace, with their marks. Dismissed ones are among them,
/// because their invitations can still be accepted.
pub(crate) fn rivals(account: &Account, observed: &Observed, pending: &[Pending<'_>]) -> Vec<(Mark, Move)> {
    let mut all = Vec::new();
    for room in account.rooms.current() {
        if pending.iter().any(|invitation| would_replace(invitation, room)) {
            all.extend(with_dismissed(account, observed, pending, room));
        }
    }
    all.retain(|(_, moved)| moved.is_rival);
    all
}

fn would_replace(invitation: &Pending<'_>, room: &RoomEntry) -> bool {
    invitation.relation.and_then(Relation::replaced) == Some(room.topic())
}

/// Returns the moves of one room that were not followed, the oldest first.
fn with_dismissed(
    account: &Account,
    observed: &Observed,
    pending: &[Pending<'_>],
    room: &RoomEntry,
) -> Vec<(Mark, Move)> {
    let earlier_moves: Vec<_> =
        account.rooms.predecessors(&room.name).flat_map(|predecessor| observed.moves_in(predecessor.topic())).collect();
    let pending: Vec<_> = pending.iter().filter(|invitation| would_replace(invitation, room)).collect();
    // The move by which the user has come to this room.
    let followed = earlier_moves
        .iter()
        .copied()
        .filter(|moved| moved.content.successor == room.name.mark)
        .min_by_key(|moved| moved.key);

    let mut moves = Vec::new();
    for claim in unfollowed_claims(account, observed, room, &earlier_moves, &pending) {
        let successor = claim.moved.successor;
        let invitation = pending.iter().copied().find(|invitation| invitation.content.room.mark == successor);
        let mut moved = describe(&claim, observed, room, invitation, followed);
        moved.stops_posts = stops_posts(account, observed, room, &moved);
        moves.push((successor, moved));
    }
    moves
}

/// Whether a post in `room` would reach somebody whom a member has left behind.
fn stops_posts(account: &Account, observed: &Observed, room: &RoomEntry, moved: &Move) -> bool {
    let is_by_removed =
        members::is_by_former_member(moved) || members::is_removed(account, observed, room, moved.by.author);
    let removes_user = moved.left_out.iter().any(|person| person.author == account.me);
    if is_by_removed || removes_user {
        return false;
    }
    // Nobody has left this room for a rival, so that matters only if it has removed a member.
    let members = members::all(account, observed, room.topic());
    let removes_member = moved.left_out.iter().any(|person| members.contains(&person.author));
    !moved.is_rival || removes_member
}

/// `earlier_moves` are the moves in the room's predecessors, and `pending` the invitations that would replace the room.
fn unfollowed_claims(
    account: &Account,
    observed: &Observed,
    room: &RoomEntry,
    earlier_moves: &[&ObservedMessage<Moved>],
    pending: &[&Pending<'_>],
) -> Vec<MoveClaim> {
    let mut claims = posted_claims(account, observed, room, earlier_moves);
    for removal in bypassed_removals(account, observed, room) {
        if claims.iter().all(|claim| claim.moved.successor != removal.content.successor) {
            let is_rival = true;
            claims.push(MoveClaim::posted(removal, is_rival));
        }
    }
    // An invitation is a claim itself: older releases post none, and a full room takes none.
    for invitation in pending {
        let successor = invitation.content.room.mark;
        if claims.iter().all(|claim| claim.moved.successor != successor) {
            let mut claim = implied_claim(account, observed, invitation);
            // A removed member's room can only be a rival. But after two moves, its name passes for that of a successor.
            claim.is_rival |= has_invitation_from_removed(account, observed, room, successor);
            claims.push(claim);
        }
    }
    claims.sort_by_key(|claim| claim.key);
    claims
}

/// Whether somebody who was removed from `room` has invited the user to `successor`. A declined invitation counts too.
fn has_invitation_from_removed(account: &Account, observed: &Observed, room: &RoomEntry, successor: Mark) -> bool {
    let received = observed.invitations.iter().filter(|invitation| invitation.author != account.me);
    let mut to_successor = received.filter(|invitation| invitation.content.room.mark == successor);
    to_successor.any(|invitation| members::is_removed(account, observed, room, invitation.author))
}

/// `followed` is the move by which the user has come to `room`. A rival is compared with it: which of the two came
/// first, and whom the rival keeps although `followed` has left them out.
fn describe(
    claim: &MoveClaim,
    observed: &Observed,
    room: &RoomEntry,
    invitation: Option<&Pending<'_>>,
    followed: Option<&ObservedMessage<Moved>>,
) -> Move {
    let mut is_earlier = false;
    let mut kept = Vec::new();
    if claim.is_rival
        && let Some(followed) = followed
    {
        is_earlier = claim.key < followed.key;
        let taken_back = followed.content.left_out.iter().filter(|author| !claim.moved.left_out.contains(author));
        kept = observed.people.persons(taken_back);
    }

    let present_host = room.via.relay.as_ref().map(relays::host);
    let new_relay = match invitation.and_then(|invitation| invitation.relay.as_ref()) {
        Some(offered) if Some(relays::host(offered)) != present_host => Some(offered.place()),
        _ => None,
    };
    Move {
        room: room.alias.name(),
        by: observed.people.person(claim.author),
        left_out: observed.people.persons(&claim.moved.left_out),
        invitation: invitation.map(|invitation| invitation.key),
        is_rival: claim.is_rival,
        is_earlier,
        kept,
        relay: new_relay,
        fresh_room: None,
        stops_posts: false,
    }
}

/// Returns the moves in a room, and its rivals among the moves in its predecessors.
fn posted_claims(
    account: &Account,
    observed: &Observed,
    room: &RoomEntry,
    earlier_moves: &[&ObservedMessage<Moved>],
) -> Vec<MoveClaim> {
    let mut claims = Vec::new();
    for moved in observed.moves_in(room.topic()).chain(earlier_moves.iter().copied()) {
        let is_rival = earlier_moves.iter().any(|other| other.content.successor == moved.content.successor);
        if is_open(account, observed, room, moved, is_rival) {
            claims.push(MoveClaim::posted(moved, is_rival));
        }
    }
    claims
}

/// Whether a posted move still concerns the user in this room.
fn is_open(
    account: &Account,
    observed: &Observed,
    room: &RoomEntry,
    moved: &ObservedMessage<Moved>,
    is_rival: bool,
) -> bool {
    let successor = account.rooms.marked(&moved.content.successor);
    if moved.author != account.me {
        // A move in this room is open. One in a predecessor is open unless the user has its successor. Neither is,
        // if its author has gone to a rival and has come back.
        let has_come_back = is_rival && observed.has_joined_since(moved, room.topic());
        let is_posted_here = moved.room == room.topic();
        let is_unfollowed = successor.is_none();
        return (is_posted_here || is_unfollowed) && !has_come_back;
    }
    // The user has made the move: on another device, or after the backup from which this one was restored.
    match successor {
        Some(successor) => leads_elsewhere(account, successor, room),
        // An own rival matters only if it has removed somebody who is a member here.
        None if is_rival => {
            let members = members::all(account, observed, room.topic());
            members.iter().any(|member| moved.content.left_out.contains(member))
        }
        None => true,
    }
}

/// Whether `successor` has led to a joined room other than `room`.
fn leads_elsewhere(account: &Account, successor: &RoomEntry, room: &RoomEntry) -> bool {
    account.rooms.current_after(successor).is_some_and(|current| current.is_joined() && current.name != room.name)
}

/// Returns the moves, however far back, by which one member of this room has removed another, and which do not lead here.
fn bypassed_removals<'a>(
    account: &Account,
    observed: &'a Observed,
    room: &RoomEntry,
) -> Vec<&'a ObservedMessage<Moved>> {
    let rooms = &account.rooms;
    let earlier: Vec<&RoomEntry> =
        rooms.earlier(room).iter().filter_map(|earlier| rooms.get(earlier.full_name.topic)).collect();
    let mut removals = Vec::new();
    for moved in earlier.iter().flat_map(|entry| observed.moves_in(entry.topic())) {
        let mark = &moved.content.successor;
        let is_bypassed = rooms.marked(mark).is_none_or(|successor| leads_elsewhere(account, successor, room));
        // The user has dismissed the move, or its author has given it up.
        let is_settled_in =
            |entry: &RoomEntry| entry.dismissed.contains(mark) || observed.has_joined_since(moved, entry.topic());
        if !is_bypassed || earlier.iter().copied().chain([room]).any(is_settled_in) {
            continue;
        }
        let members = members::all(account, observed, room.topic());
        let removes_member = moved.content.left_out.iter().any(|who| members.contains(who));
        if removes_member && members.contains(&moved.author) {
            removals.push(moved);
        }
    }
    removals
}

/// Derives a move from an invitation: whoever is in the replaced room and not invited is left out.
fn implied_claim(account: &Account, observed: &Observed, invitation: &Pending<'_>) -> MoveClaim {
    let Pending { key, from, content, replaces, relation, .. } = *invitation;
    let mut left_out: Vec<AuthorId> = Vec::new();
    // An invitation without a list of members says nothing about who is left out.
    if !content.invited.is_empty()
        && let Some(mark) = replaces
        && let Some(replaced) = account.rooms.marked(&mark)
    {
        left_out.extend(observed.people.in_room(replaced.topic()));
    }
    left_out.retain(|author| *author != from && !content.invited.contains(author));
    let moved = Moved { successor: content.room.mark, left_out };
    MoveClaim { key, author: from, moved, is_rival: matches!(relation, Some(Relation::Rival(_))) }
}

/// Dismisses the moves of a room. Only if it has none, dismisses the objections to its readers: a move hides those from
/// the user.
pub(super) fn dismiss(step: &mut Step<'_>, room: Topic, observed: &Observed) {
    let account = &step.account;
    let Some(entry) = account.rooms.get(room) else { return };
    let moves = match entry.departure() {
        Some(_) => Vec::new(),
        None => of(account, observed, &invitations::pending(account, observed), entry),
    };
    let mut marks: Vec<Mark> = moves.iter().map(|(mark, _)| *mark).collect();
    // An earlier room has no moves to dismiss. Listing its own mark records that it no longer waits for invitees.
    if entry.departure().is_some() && !entry.has_stopped_waiting() {
        marks.push(entry.name.mark);
    }
    if moves.is_empty() {
        let mut readers = Vec::from_iter(members::readers(account, observed, room));
        readers.extend(entry.partner.as_ref().map(|partner| partner.author));
        objections::dismiss(step, room, &readers, observed);
    }
    step.edit(room, |entry| {
        entry.dismissed.extend(marks);
        entry.dismissed.drain(..entry.dismissed.len().saturating_sub(MAX_DISMISSED));
    });
}
