//! Finds out from the history who is in an unlisted room of a team.
//!
//! Somebody who has returned to the team keeps their earlier rooms closed (`account/teams/returning.rs`). The members must
//! not list them there, or they would write to somebody who gets nothing. One who writes there after all is taken to
//! have release 0.7, which closes no room.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{
    AuthorId, Key, Message, RoomName, Timestamp, kind,
    private::{Invitation, MAX_INVITED},
    team::Roster,
};
use rusqlite::{Connection, OptionalExtension, params};

use super::last_title;
use crate::model::{
    kinds::ADDED,
    team::{
        GROUP_LABEL, added,
        returns::{self, Return},
        tenure::Tenure,
    },
};
use crate::store::{
    RoomNo, Store, StoreError,
    layout::{AUTHOR, IN_KIND_INDEX},
    mail::CONVERSATIONS,
    repair::suspects::SuspectRooms,
    rows::{RoomReader, collect},
};

/// Among how many messages after somebody's return theirs are looked for. Release 0.7 writes without an *added*.
const MAX_AFTER_RETURN: usize = 2048;

/// How many of a room's *added* messages are read: the oldest.
const MAX_ADDITIONS: usize = 2048;

/// How many of the invitations to a room are read: the oldest.
const MAX_INVITATIONS: usize = 64;

/// What the history says about an unlisted room. Of a room that forgets, the anchor has all this.
#[derive(Default)]
pub(crate) struct UnlistedFacts {
    /// Empty if no member has set one.
    pub(crate) title: String,
    /// The oldest first. The first one is the creator's.
    pub(crate) additions: Vec<Addition>,
    /// Who was added, or has written there. The roster here may not have them all yet.
    pub(crate) people: BTreeSet<AuthorId>,
    /// Who has returned to the team, and is not back in the room. They are not among `people`.
    pub(crate) returned: BTreeSet<AuthorId>,
    /// Whether it is a group message whose list of members has not arrived, so that `people` may lack some.
    pub(crate) lacks_members: bool,
}

impl UnlistedFacts {
    pub(crate) fn first_addition_of(&self, author: AuthorId) -> Option<&Addition> {
        self.additions.iter().find(|addition| addition.added.contains(&author))
    }

    fn last_added_at(&self, author: AuthorId) -> Option<Timestamp> {
        let last = self.additions.iter().rfind(|addition| addition.added.contains(&author));
        last.map(|addition| addition.key.time)
    }

    /// Takes a group message's members from its invitations. Until the creator's *added* arrives, nothing else names them.
    fn add_invited(&mut self, invitations: &[(Message, Invitation)]) {
        for (message, invitation) in invitations {
            self.people.insert(message.author());
            self.people.extend(&invitation.invited);
            let is_whole_list = (1..MAX_INVITED).contains(&invitation.invited.len());
            if is_whole_list {
                self.lacks_members = false;
            }
        }
    }
}

/// An *added* that somebody has written while they were in the team.
pub(crate) struct Addition {
    pub(crate) key: Key,
    pub(crate) by: AuthorId,
    /// Only those whom the roster knows.
    pub(crate) added: BTreeSet<AuthorId>,
    /// One of those whom the roster lacks. That is enough to keep a group message from passing for a smaller one.
    unknown: Option<AuthorId>,
}

impl Store {
    /// Returns the facts of each of these unlisted rooms, in the same order. The rooms need not be open.
    pub(crate) async fn unlisted_facts(
        &self,
        full_names: Vec<RoomName>,
        roster: Roster,
        horizon: Timestamp,
    ) -> Result<Vec<UnlistedFacts>, StoreError> {
        let suspects = self.shared.suspects.clone();
        self.on_reader(move |conn| {
            let mut returns = returns::all(&roster);
            returns.retain(|author, _| roster.team().members.contains_key(author));
            let reader = FactReader { conn, suspects: &suspects, roster: &roster, returns, horizon };
            full_names.iter().map(|name| reader.read(name)).collect()
        })
        .await
    }

    /// Returns the oldest sent and received invitations to one unlisted room, in order.
    pub(crate) async fn unlisted_invitations(
        &self,
        full_name: &RoomName,
    ) -> Result<Vec<(Message, Invitation)>, StoreError> {
        let suspects = self.shared.suspects.clone();
        let full_name = full_name.clone();
        self.on_reader(move |conn| invitations(conn, &suspects, &full_name)).await
    }

    /// Whether an *added* by the user is stored in an unlisted room.
    pub(crate) async fn has_own_addition(&self, full_name: &RoomName) -> Result<bool, StoreError> {
        let Some(room) = self.find_room(full_name).await? else { return Ok(false) };
        let query = format!(
            "SELECT 1 FROM message INDEXED BY message_kind WHERE room = ? AND {IN_KIND_INDEX} AND kind = ? AND own"
        );
        self.on_reader(move |conn| Ok(conn.prepare_cached(&query)?.exists(params![room.0, ADDED])?)).await
    }
}

/// Reads the facts of one team's rooms.
struct FactReader<'a> {
    conn: &'a Connection,
    suspects: &'a SuspectRooms,
    roster: &'a Roster,
    /// The last return of each current member who has one.
    returns: BTreeMap<AuthorId, Return>,
    horizon: Timestamp,
}

impl FactReader<'_> {
    fn read(&self, full_name: &RoomName) -> Result<UnlistedFacts, StoreError> {
        let room = self.find_room(full_name)?;
        let mut facts = match room {
            Some(room) => self.read_messages(room)?,
            None => UnlistedFacts::default(),
        };
        let is_group = full_name.label() == GROUP_LABEL;
        let has_members = facts.additions.iter().any(|addition| addition.added.len() > 1);
        let has_anybody_returned = self.returns.keys().any(|author| facts.people.contains(author));
        let needs_invitations = is_group && (!has_members || has_anybody_returned);
        let invitations =
            if needs_invitations { invitations(self.conn, self.suspects, full_name)? } else { Vec::new() };
        if is_group && !has_members {
            facts.lacks_members = true;
            facts.add_invited(&invitations);
        }

        let first_addition = facts.additions.first().map(|addition| addition.key.time);
        let first_invitation = invitations.first().map(|(message, _)| message.time());
        let begun_at = first_addition.into_iter().chain(first_invitation).min();
        for (&author, last_return) in self.returns.iter().filter(|(author, _)| facts.people.contains(author)) {
            let returned_at = Timestamp::from_millis(last_return.invited_ms);
            // Nobody is added to a group message later. Its members only repeat the list, even if they know of no return.
            let added_at = if is_group { begun_at } else { facts.last_added_at(author) };
            let is_added_since = added_at.is_some_and(|added_at| added_at >= returned_at);
            let is_back = is_added_since || self.has_written_since(room, &facts.additions, author, returned_at)?;
            if !is_back {
                facts.returned.insert(author);
            }
        }
        facts.people.retain(|author| !facts.returned.contains(author));
        Ok(facts)
    }

    fn find_room(&self, full_name: &RoomName) -> Result<Option<RoomNo>, StoreError> {
        let mut statement = self.conn.prepare_cached("SELECT no FROM room WHERE name = ?")?;
        let number = statement.query_row([full_name.as_str()], |row| row.get(0)).optional()?;
        Ok(number.map(RoomNo))
    }

    /// Returns what the room's own messages say. Those who have returned are still among the people.
    fn read_messages(&self, room: RoomNo) -> Result<UnlistedFacts, StoreError> {
        let reader = RoomReader { conn: self.conn, room, suspects: self.suspects, filter: None };
        let title = last_title(&reader, self.roster, Tenure::UpToExclusion, self.horizon)?;
        let additions = additions(&reader, self.roster)?;
        let authors = "SELECT author FROM author WHERE room = ?";
        let mut people: BTreeSet<AuthorId> = collect(self.conn, authors, [room.0], |row| row.get(0).map(AuthorId))?;
        people.extend(additions.iter().flat_map(|addition| &addition.added));
        people.extend(additions.iter().filter_map(|addition| addition.unknown));
        Ok(UnlistedFacts { title, additions, people, ..UnlistedFacts::default() })
    }

    fn has_written_since(
        &self,
        room: Option<RoomNo>,
        additions: &[Addition],
        author: AuthorId,
        since: Timestamp,
    ) -> Result<bool, StoreError> {
        // Whoever upgrades from release 0.7 posts an *added*, which may come later than the query below looks.
        let has_posted_addition = additions.iter().any(|addition| addition.by == author && addition.key.time >= since);
        if has_posted_addition {
            return Ok(true);
        }
        let Some(room) = room else { return Ok(false) };
        let query = format!(
            "SELECT 1 FROM (SELECT bytes FROM message WHERE room = ? AND time >= ? ORDER BY time LIMIT {MAX_AFTER_RETURN})
            WHERE {AUTHOR} = ?"
        );
        let parameters = params![room.0, since.0.cast_signed(), author.0];
        Ok(self.conn.prepare_cached(&query)?.exists(parameters)?)
    }
}

fn invitations(
    conn: &Connection,
    suspects: &SuspectRooms,
    full_name: &RoomName,
) -> Result<Vec<(Message, Invitation)>, StoreError> {
    let query = format!(
        "SELECT time, id, bytes, room FROM message INDEXED BY message_kind
        WHERE room IN (SELECT no FROM room WHERE {CONVERSATIONS}) AND {IN_KIND_INDEX} AND kind = ?
        AND instr(bytes, ?) > 0 ORDER BY time, id LIMIT {MAX_INVITATIONS}"
    );
    let mut statement = conn.prepare_cached(&query)?;
    let mut rows = statement.query(params![kind::INVITATION, full_name.as_str().as_bytes()])?;
    let mut found = Vec::new();
    while let Some(row) = rows.next()? {
        let reader = RoomReader { conn, room: RoomNo(row.get(3)?), suspects, filter: None };
        if let Some(message) = reader.message(row, 2)
            && let Some(invitation) = Invitation::read_unlisted(message.body())
            && invitation.room == *full_name
        {
            found.push((message, invitation));
        }
    }
    Ok(found)
}

fn additions(reader: &RoomReader<'_>, roster: &Roster) -> Result<Vec<Addition>, StoreError> {
    let query = format!(
        "SELECT time, id, bytes FROM message INDEXED BY message_kind WHERE {IN_KIND_INDEX} AND kind = {ADDED}
        AND room = ? ORDER BY time, id LIMIT {MAX_ADDITIONS}"
    );
    let team = roster.team();
    let mut statement = reader.conn.prepare_cached(&query)?;
    let mut rows = statement.query([reader.room.0])?;
    let mut found = Vec::new();
    while let Some(row) = rows.next()? {
        let Some(message) = reader.message(row, 2) else { continue };
        let Some(named) = added::read(message.body()) else { continue };
        if Tenure::UpToExclusion.covers(team, message.author(), message.time(), message.seq()) {
            let unknown = named.iter().copied().find(|author| !team.nicks.contains_key(author));
            let added = named.into_iter().filter(|author| team.nicks.contains_key(author)).collect();
            found.push(Addition { key: message.key(), by: message.author(), added, unknown });
        }
    }
    Ok(found)
}
