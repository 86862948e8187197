//! The moves of other members, as marks on a private room.
//!
//! Anybody in a room can claim to have moved on. So a move changes nothing by itself: the user follows it, or dismisses it.

use std::collections::BTreeMap;

use distchat_crdt::{
    AuthorId, Key, RoomName,
    private::{self, Moved},
};

use super::{
    directory::{Entries, Entry},
    people::People,
    rooms::Pending,
    successors::Relation,
};
use crate::{
    model::{
        error::RoomError,
        private::{Move, PrivateError},
    },
    node::Node,
};

/// How many dismissed moves are remembered for a room. This is more than the store returns.
const DISMISSED: usize = 128;

/// The mark of a successor, which identifies the move to it.
pub(super) type Mark = [u8; 32];

/// What an author says about a move, in a room or by an invitation.
struct Claim {
    key: Key,
    author: AuthorId,
    moved: Moved,
    is_rival: bool,
    invitation: Option<Key>,
}

impl Node {
    /// The successors that others have made of this profile's private rooms, and that were neither joined nor dismissed.
    /// Own ones count if the profile was restored from an earlier backup. Those of one room are sorted by age.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn moves(&self) -> Result<Vec<Move>, RoomError> {
        Ok(self.marked_moves(&self.pending().await?).await?.into_iter().map(|(_, moved)| moved).collect())
    }

    /// Dismisses the present [moves](Node::moves) of a private room. Their invitations can still be accepted.
    ///
    /// # Errors
    /// If the room is not private, or the decision cannot be saved.
    pub async fn dismiss_moves(&self, room: &RoomName) -> Result<(), PrivateError> {
        self.private_name(room)?;
        let moves = self.marked_moves(&self.pending().await?).await?;
        let dismiss = |entry: &mut Entry| {
            entry.dismissed.extend(moves.iter().filter(|(_, moved)| moved.room == *room).map(|(mark, _)| *mark));
            entry.dismissed.drain(..entry.dismissed.len().saturating_sub(DISMISSED));
        };
        Ok(self.0.private.directory.edit(room, dismiss).await?)
    }

    pub(super) async fn marked_moves(&self, pending: &[Pending]) -> Result<Vec<(Mark, Move)>, RoomError> {
        let mut posted = BTreeMap::<RoomName, Vec<(Key, AuthorId, Moved)>>::new();
        for (room, message) in self.0.shared.store.moves().await? {
            let moved = Moved::read(message.body()).map(|moved| (message.key(), message.author(), moved));
            posted.entry(room).or_default().extend(moved);
        }
        if posted.is_empty() && pending.iter().all(|pending| pending.relation.is_none()) {
            return Ok(Vec::new());
        }
        let (entries, people, mut moves) = (self.0.private.directory.read(), self.people(None).await?, Vec::new());
        for (alias, entry) in entries.current() {
            let posted_in = |entry: &Entry| posted.get(entry.full_name.expose()).into_iter().flatten();
            let earlier = || entries.predecessors(entry.full_name.expose()).flat_map(|(_, entry)| posted_in(entry));
            let claim = |(key, author, moved): &(Key, AuthorId, Moved), is_rival| Claim {
                key: *key,
                author: *author,
                moved: moved.clone(),
                is_rival,
                invitation: None,
            };
            let mut claims = Vec::new();
            for posted in posted_in(entry) {
                // Whoever has switched to a rival may have come back.
                let is_rival = earlier().any(|(.., moved)| moved.successor == posted.2.successor);
                if !is_rival || !self.has_come_over(posted.1, posted.0, entry.full_name.expose()).await? {
                    claims.push(claim(posted, is_rival));
                }
            }
            for rival in earlier().filter(|(.., moved)| entries.marked(&moved.successor).is_none()) {
                if !self.has_come_over(rival.1, rival.0, entry.full_name.expose()).await? {
                    claims.push(claim(rival, true));
                }
            }
            // A restored backup may not know of an own move.
            let is_forgotten = |claim: &Claim| !claim.is_rival && entries.marked(&claim.moved.successor).is_none();
            claims.retain(|claim| claim.author != self.author() || is_forgotten(claim));
            add_invitations(&mut claims, pending, alias, &entries, &people);
            claims.retain(|claim| !entry.dismissed.contains(&claim.moved.successor));
            claims.sort_by_key(|claim| claim.key);

            let mark = private::Invitation::mark(entry.full_name.expose());
            let followed = earlier().filter(|(.., moved)| moved.successor == mark).min_by_key(|(key, ..)| *key);
            let persons = |authors: &[AuthorId]| authors.iter().map(|author| people.person(*author)).collect();
            for Claim { key, author, moved, is_rival, invitation } in claims {
                if moves.iter().any(|(mark, _)| *mark == moved.successor) {
                    continue;
                }
                let followed = followed.filter(|_| is_rival);
                let mut kept = followed.map(|(.., followed)| followed.left_out.clone()).unwrap_or_default();
                kept.retain(|kept| !moved.left_out.contains(kept));
                let relay = pending.iter().find(|it| Some(it.key) == invitation).and_then(|it| it.relay.as_ref());
                let [relay, present] = [relay, entry.via.relay.as_ref()].map(|it| Some((it?.place(), it?.key())));
                let described = Move {
                    room: alias.clone(),
                    by: people.person(author),
                    left_out: persons(&moved.left_out),
                    invitation,
                    is_rival,
                    is_earlier: followed.is_some_and(|(followed, ..)| key < *followed),
                    kept: persons(&kept),
                    relay: relay.filter(|relay| Some(relay) != present.as_ref()).map(|(place, _)| place),
                };
                moves.push((moved.successor, described));
            }
        }
        Ok(moves)
    }

    /// Whether the author of a rival move has joined this room since, and so has given theirs up. Whoever joins writes
    /// their name.
    pub(super) async fn has_come_over(&self, author: AuthorId, moved: Key, room: &RoomName) -> Result<bool, RoomError> {
        let store = &self.0.shared.store;
        Ok(store.last_named(store.room(room).await?, author).await?.is_some_and(|named| named > moved))
    }
}

/// Pairs a room's claims with their invitations. An invitation is a claim itself: older releases post none, and a full
/// room takes none.
fn add_invitations(claims: &mut Vec<Claim>, pending: &[Pending], room: &RoomName, entries: &Entries, people: &People) {
    for Pending { key, from, content, relation, .. } in pending {
        let Some(relation) = relation.as_ref().filter(|relation| relation.replaced() == Some(room)) else { continue };
        let successor = private::Invitation::mark(&content.room);
        if !claims.iter().any(|claim| claim.moved.successor == successor) {
            let replaced = entries.marked(&content.replaces).filter(|_| !content.invited.is_empty());
            let mut left_out: Vec<AuthorId> = replaced.iter().flat_map(|(alias, _)| people.in_room(alias)).collect();
            left_out.retain(|author| *author != from.author && !content.invited.contains(author));
            let (moved, is_rival) = (Moved { successor, left_out }, matches!(relation, Relation::Rival(_)));
            claims.push(Claim { key: *key, author: from.author, moved, is_rival, invitation: None });
        }
        for claim in claims.iter_mut().filter(|claim| claim.moved.successor == successor) {
            claim.invitation.get_or_insert(*key);
        }
    }
}
