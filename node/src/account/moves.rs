//! The moves that the user has not followed.
//!
//! Anybody in a room can claim to have moved on. So another member's move changes no room: the user follows it, or dismisses it.

use distchat_crdt::{AuthorId, Key, Topic, private::Moved};

use super::{
    Account, Step,
    invitations::{self, Pending, Relation},
    members,
    names::Mark,
    observed::{Observed, Seen},
    rooms::Entry,
};
use crate::model::private::Move;

/// How many dismissed moves are remembered for a room. This is more than are observed.
const DISMISSED: usize = 128;

/// What an author says about a move, in a room or by an invitation.
struct Claim {
    key: Key,
    author: AuthorId,
    moved: Moved,
    is_rival: bool,
}

/// Returns the moves that were neither followed nor dismissed, with the marks of their successors.
pub(crate) fn open(account: &Account, seen: &Observed) -> Vec<(Mark, Move)> {
    let (pending, mut all) = (invitations::pending(account, seen), Vec::<(Mark, Move)>::new());
    for (mark, moved) in account.rooms.current().flat_map(|room| of(account, seen, &pending, room)) {
        if all.iter().all(|(other, _)| *other != mark) {
            all.push((mark, moved));
        }
    }
    all
}

/// The same for one room, the oldest first.
pub(super) fn of(account: &Account, seen: &Observed, pending: &[Pending<'_>], room: &Entry) -> Vec<(Mark, Move)> {
    let before: Vec<_> = account.rooms.predecessors(&room.name).flat_map(|it| seen.moves_in(it.topic())).collect();
    let is_for_room = |it: &&Pending<'_>| it.relation.and_then(Relation::replaced) == Some(room.topic());
    let pending: Vec<_> = pending.iter().filter(is_for_room).collect();
    let mut claims = posted_claims(account, seen, room, &before);
    for it in bypassed_removals(account, seen, room) {
        if claims.iter().all(|claim| claim.moved.successor != it.content.successor) {
            claims.push(Claim { key: it.key, author: it.author, moved: it.content.clone(), is_rival: true });
        }
    }
    // An invitation is a claim itself: older releases post none, and a full room takes none.
    for invitation in &pending {
        if claims.iter().all(|claim| claim.moved.successor != invitation.content.room.mark) {
            let mut claim = implied_claim(account, seen, invitation);
            // By its name, the second room that a removed member makes would be a successor.
            claim.is_rival |= members::is_removed(account, seen, room, claim.author);
            claims.push(claim);
        }
    }
    claims.retain(|claim| !room.dismissed.contains(&claim.moved.successor));
    claims.sort_by_key(|claim| claim.key);

    let followed = before.iter().filter(|it| it.content.successor == room.name.mark).min_by_key(|it| it.key);
    let describe = |Claim { key, author, moved, is_rival }| {
        let followed = followed.filter(|_| is_rival);
        let kept = followed.iter().flat_map(|it| &it.content.left_out).filter(|it| !moved.left_out.contains(it));
        let invitation = pending.iter().find(|it| it.content.room.mark == moved.successor);
        let relays = [invitation.and_then(|it| it.relay.as_ref()), room.via.relay.as_ref()];
        let [relay, present] = relays.map(|it| Some((it?.place(), it?.key())));
        let described = Move {
            room: room.alias.name(),
            by: seen.people.person(author),
            left_out: seen.people.persons(&moved.left_out),
            invitation: invitation.map(|it| it.key),
            is_rival,
            is_earlier: followed.is_some_and(|followed| key < followed.key),
            kept: seen.people.persons(kept),
            relay: relay.filter(|relay| Some(relay) != present.as_ref()).map(|(place, _)| place),
        };
        (moved.successor, described)
    };
    claims.into_iter().map(describe).collect()
}

/// Returns the moves in a room, and its rivals among the moves in its predecessors.
fn posted_claims(account: &Account, seen: &Observed, room: &Entry, before: &[&Seen<Moved>]) -> Vec<Claim> {
    let is_rival = |it: &Seen<Moved>| before.iter().any(|other| other.content.successor == it.content.successor);
    let is_open = |it: &&Seen<Moved>| {
        let known = account.rooms.marked(&it.content.successor);
        if it.author == account.me {
            // Another device has made it, or this one before it was restored.
            let is_apart =
                |known| account.rooms.current_after(known).is_some_and(|it| it.is_joined() && it.name != room.name);
            let removes =
                || members::all(account, seen, room.topic()).iter().any(|who| it.content.left_out.contains(who));
            return known.map_or_else(|| !is_rival(it) || removes(), is_apart);
        }
        // Whoever has switched to a rival may have come back.
        (it.room == room.topic() || known.is_none()) && !(is_rival(it) && seen.has_joined_since(it, room.topic()))
    };
    let all = seen.moves_in(room.topic()).chain(before.iter().copied()).filter(is_open);
    all.map(|it| Claim { key: it.key, author: it.author, moved: it.content.clone(), is_rival: is_rival(it) }).collect()
}

/// Returns the moves, however far back, by which one member of this room has removed another, and which do not lead here.
fn bypassed_removals<'a>(account: &Account, seen: &'a Observed, room: &Entry) -> Vec<&'a Seen<Moved>> {
    let rooms = &account.rooms;
    let earlier = Vec::from_iter(rooms.earlier(room).iter().filter_map(|it| rooms.get(it.full_name.topic)));
    let is_apart = |known| rooms.current_after(known).is_some_and(|it| it.is_joined() && it.name != room.name);
    let is_open = |it: &&Seen<Moved>| {
        let mark = &it.content.successor;
        let is_settled = |entry: &Entry| entry.dismissed.contains(mark) || seen.has_joined_since(it, entry.topic());
        rooms.marked(mark).is_none_or(is_apart) && !earlier.iter().copied().chain([room]).any(is_settled)
    };
    let removes = |it: &&Seen<Moved>| {
        let members = members::all(account, seen, room.topic());
        members.contains(&it.author) && it.content.left_out.iter().any(|who| members.contains(who))
    };
    earlier.iter().flat_map(|it| seen.moves_in(it.topic())).filter(is_open).filter(removes).collect()
}

fn implied_claim(account: &Account, seen: &Observed, invitation: &Pending<'_>) -> Claim {
    let Pending { key, from, content, replaces, relation, .. } = *invitation;
    let replaced = replaces.and_then(|mark| account.rooms.marked(&mark)).filter(|_| !content.invited.is_empty());
    let mut left_out: Vec<AuthorId> = replaced.iter().flat_map(|entry| seen.people.in_room(entry.topic())).collect();
    left_out.retain(|author| *author != from && !content.invited.contains(author));
    let moved = Moved { successor: content.room.mark, left_out };
    Claim { key, author: from, moved, is_rival: matches!(relation, Some(Relation::Rival(_))) }
}

pub(super) fn dismiss(step: &mut Step<'_>, room: Topic, seen: &Observed) {
    let account = &step.account;
    let Some(entry) = account.rooms.get(room) else { return };
    let marks = match entry.departure() {
        Some(_) => Vec::from_iter(Some(entry.name.mark).filter(|mark| !entry.dismissed.contains(mark))),
        None => of(account, seen, &invitations::pending(account, seen), entry).iter().map(|(mark, _)| *mark).collect(),
    };
    step.edit(room, |entry| {
        entry.dismissed.extend(marks);
        entry.dismissed.drain(..entry.dismissed.len().saturating_sub(DISMISSED));
    });
}
