//! Reads what the account needs to know of the history, and of who is online.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use distchat_crdt::{AuthorId, RoomId};
use tokio::time::Instant;

use super::{account_file::AccountFile, registry::OpenRooms};
use crate::{
    account::{
        Account,
        observed::{Observed, People},
        rooms::RoomEntry,
    },
    model::error::RoomError,
    net::Network,
    room::{Retirements, RoomContext},
    store::Store,
};

/// For how long [`Observer::recent`] reuses what it has read.
const MAX_SNAPSHOT_AGE: Duration = Duration::from_secs(30);

/// What the history said at one time, with the account of that time.
#[derive(Clone)]
struct Snapshot {
    account: Arc<Account>,
    observed: Arc<Observed>,
    taken_at: Instant,
}

pub(super) struct Observer {
    account: Arc<AccountFile>,
    rooms: OpenRooms,
    store: Store,
    network: Network,
    retirements: Arc<Retirements>,
    snapshot: Mutex<Option<Snapshot>>,
}

impl Observer {
    pub(super) fn new(shared: &RoomContext, account: Arc<AccountFile>, rooms: OpenRooms) -> Self {
        Self {
            account,
            rooms,
            store: shared.store.clone(),
            network: shared.network.clone(),
            retirements: shared.retirements.clone(),
            snapshot: Mutex::new(None),
        }
    }

    /// Collects all authors, or only one.
    pub(super) async fn people(&self, only: Option<AuthorId>) -> Result<People, RoomError> {
        let mut people = People::default();
        self.add_online(&mut people, only);
        let rows = self.store.authors(only).await?;
        for rows_of_room in rows.chunk_by(|row, next| row.room == next.room) {
            if let Some(first) = rows_of_room.first() {
                let authors = rows_of_room.iter().map(|row| (row.author, &row.nick[..]));
                people.add(&first.room.clone().into(), authors);
            }
        }
        self.add_silent_members(&mut people, only);
        Ok(people)
    }

    fn add_online(&self, people: &mut People, only: Option<AuthorId>) {
        for slot in self.rooms.slots() {
            let no_nick: &[u8] = b"";
            let present = self.network.present(slot.handle());
            let mut online: Vec<(AuthorId, &[u8])> =
                slot.status.borrow().peers.iter().map(|peer| (peer.author, no_nick)).collect();
            online.extend(present.iter().map(|member| (member.author, &member.nick[..])));
            online.retain(|(author, _)| only.is_none_or(|only| only == *author));
            if !online.is_empty() {
                let room = slot.access.lineage.full_name.expose().clone();
                people.add(&room.into(), online);
            }
        }
    }

    /// A member who has not written yet goes by the name under which they have joined.
    fn add_silent_members(&self, people: &mut People, only: Option<AuthorId>) {
        let account = self.account.read();
        for record in account.teams.iter() {
            let team = record.team();
            let Some(first_room) = team.rooms.first() else { continue };
            let mut silent = Vec::new();
            for (&author, nick) in &team.nicks {
                let is_wanted = only.is_none_or(|only| only == author);
                let is_member = team.role(author).is_some();
                if is_wanted && is_member && people.nick_in_rooms(author).is_none() {
                    silent.push((author, nick.as_bytes()));
                }
            }
            people.add(&first_room.name.clone().into(), silent);
        }
    }

    /// Returns the name that the user has in their rooms.
    pub(super) async fn own_nick(&self) -> Result<Option<String>, RoomError> {
        let me = self.account.me();
        let people = self.people(Some(me)).await?;
        Ok(people.person(me).nick)
    }

    /// Collects the people needed to make an author a contact:
    ///
    /// - nobody, if they are a contact already
    /// - everybody, if they have a name, because others may have the same one
    /// - otherwise only the author
    pub(super) async fn people_for(&self, author: AuthorId) -> Result<People, RoomError> {
        let is_contact = self.account.read().rooms.conversation_with(author).is_some();
        if is_contact {
            return Ok(People::default());
        }
        let only_author = self.people(Some(author)).await?;
        let has_name = only_author.nick_in_rooms(author).is_some();
        if has_name { self.people(None).await } else { Ok(only_author) }
    }

    /// Reads the invitations, moves, choices of relays and retirements.
    pub(super) async fn messages(&self) -> Result<Observed, RoomError> {
        let mut observed = Observed::default();
        for message in self.store.account_messages().await? {
            observed.add(message.room().topic(), message.key(), message.author(), message.kind(), message.body());
        }
        observed.retirements = self.retirements.all();
        Ok(observed)
    }

    /// Reads the [messages](Self::messages) and the [people](Self::people).
    pub(super) async fn all(&self) -> Result<Arc<Observed>, RoomError> {
        let reading = Box::pin(async {
            let observed = self.messages().await?;
            self.with_people(observed).await
        });
        reading.await
    }

    /// Like [`Self::all`], but reuses a recent result until the account changes. This is for what front ends poll, and
    /// must never decide about access.
    pub(super) async fn recent(&self) -> Result<Arc<Observed>, RoomError> {
        let account = self.account.read();
        let last = self.snapshot.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(last) = last
            && Arc::ptr_eq(&last.account, &account)
            && last.taken_at.elapsed() < MAX_SNAPSHOT_AGE
        {
            return Ok(last.observed);
        }
        let observed = self.all().await?;
        let snapshot = Snapshot { account, observed: observed.clone(), taken_at: Instant::now() };
        *self.snapshot.lock().unwrap_or_else(PoisonError::into_inner) = Some(snapshot);
        Ok(observed)
    }

    /// Like [`Self::all`], but spares reading the authors if no plan and no report depends on them.
    pub(super) async fn relevant(&self) -> Result<Arc<Observed>, RoomError> {
        let account = self.account.read();
        let has_rooms = account.rooms.iter().next().is_some();
        let observed = if has_rooms { Box::pin(self.messages()).await? } else { Observed::default() };
        let are_authors_needed = account.rooms.iter().any(plan_needs_authors);
        let has_far_peers = self.network.links().is_some_and(|links| !links.far_peers().is_empty());
        if observed.has_messages() || are_authors_needed || has_far_peers {
            Box::pin(self.with_people(observed)).await
        } else {
            Ok(observed.into())
        }
    }

    async fn with_people(&self, mut observed: Observed) -> Result<Arc<Observed>, RoomError> {
        observed.people = self.people(None).await?;
        for named in self.store.named(None).await? {
            let topic = RoomId::of(&named.room).topic();
            observed.named.insert((topic, named.author), *named.times.end());
        }
        Ok(observed.into())
    }
}

/// Whether the plan needs to know a room's authors: to admit them to an earlier room, or to check who reads a current one.
fn plan_needs_authors(room: &RoomEntry) -> bool {
    room.departure().is_some() || room.is_current()
}
