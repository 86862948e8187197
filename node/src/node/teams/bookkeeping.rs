//! The work on teams that can wait a moment: copying rosters to the history, and giving the account what members have said and
//! which keys were retired.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{
    AuthorId, Message, RoomId, Verifier,
    device::Retired,
    team::{Entry, EntryId, Role, TeamId},
};
use tokio::sync::Mutex;

use super::{links::Links, tips::TipReader};
use crate::{
    account::{
        Account, AccountInput,
        teams::{TeamInput, TeamRecord, retiring},
    },
    model::error::RoomError,
    node::{account_file::AccountFile, wiring::Wiring},
    room::Retirements,
    store::Store,
    util::sorted_map::SortedMap,
};

pub(super) struct Bookkeeper {
    /// The entries that the history has.
    copied: Mutex<SortedMap<TeamId, BTreeSet<EntryId>>>,
    links: Arc<Links>,
    tips: Arc<TipReader>,
    account: Arc<AccountFile>,
    store: Store,
    retirements: Arc<Retirements>,
    verifier: Arc<dyn Verifier>,
}

impl Bookkeeper {
    pub(super) fn new(wiring: &Wiring, links: &Arc<Links>, tips: &Arc<TipReader>) -> Self {
        Self {
            copied: Mutex::default(),
            links: links.clone(),
            tips: tips.clone(),
            account: wiring.account.clone(),
            store: wiring.shared.store.clone(),
            retirements: wiring.shared.retirements.clone(),
            verifier: wiring.shared.verifier.clone(),
        }
    }

    /// Returns the rosters in the history, or none if it cannot be read. That error is reported when a room is opened.
    pub(super) async fn stored_rosters(&self) -> Vec<(TeamId, Vec<Entry>)> {
        let rosters = self.store.rosters().await.unwrap_or_default();
        rosters.into_iter().collect()
    }

    /// Gives the account the history's copy of a roster.
    pub(super) async fn recover(&self, team: TeamId, entries: Vec<Entry>) -> Result<(), RoomError> {
        let ids = entries.iter().map(Entry::id).collect();
        self.copied.lock().await.insert(team, ids);
        self.account.note(AccountInput::Team(team, TeamInput::Recover(entries))).await
    }

    pub(super) async fn copy_rosters(&self) -> Result<(), RoomError> {
        let mut copied = self.copied.lock().await;
        let account = self.account.read();
        for team in account.teams.iter() {
            let known = copied.entry(team.id()).or_default();
            let new: Vec<Entry> = team.roster.entries().filter(|entry| !known.contains(&entry.id())).cloned().collect();
            if !new.is_empty() {
                self.store.extend_roster(team.id(), new.clone()).await?;
                known.extend(new.iter().map(Entry::id));
            }
        }
        Ok(())
    }

    /// Deletes the copies of the teams that the account had before, and lacks now.
    pub(super) async fn forget_rosters(&self, before: &Account) -> Result<(), RoomError> {
        for record in before.teams.iter() {
            let team = record.id();
            let is_forgotten = self.account.read().teams.get(team).is_none();
            if is_forgotten {
                self.copied.lock().await.remove(&team);
                self.store.forget_roster(team).await?;
            }
        }
        Ok(())
    }

    /// Gives the account the members' reports of who has not heard of the last removal.
    pub(super) async fn note_heard(&self) -> Result<(), RoomError> {
        for (team, heard) in self.links.take_reports() {
            let has_unaware = self.account.read().teams.get(team).is_some_and(|record| !record.unaware.is_empty());
            if has_unaware {
                self.account.note(AccountInput::Team(team, TeamInput::Heard(heard))).await?;
            }
        }
        Ok(())
    }

    /// Copies members' retirements into the roster, where they count as leaving. The owner's key stays until the owner
    /// has handed over the team.
    ///
    /// A copy voids the key's entries that this node lacks. It does not wait for them, since a thief reads until it is made.
    pub(super) async fn copy_retirements(&self, team: &TeamRecord) -> Result<(), RoomError> {
        let me = self.account.me();
        for retirement in self.retirements.all() {
            let author = retirement.author;
            let is_below_owner = team.team().role(author).is_some_and(|role| role < Role::Owner);
            let is_due = author != me && is_below_owner && team.check_member(me).is_ok();
            if !is_due {
                continue;
            }
            let Some(message) = self.harmless_retirement(team, author).await? else { continue };
            let tips = self.tips.read(team, &[author], message.time()).await?;
            self.account.note(AccountInput::Team(team.id(), TeamInput::Retired(message, tips))).await?;
        }
        Ok(())
    }

    /// Finds a valid retirement that gives no room away.
    async fn harmless_retirement(&self, team: &TeamRecord, author: AuthorId) -> Result<Option<Message>, RoomError> {
        let mut harmless_rooms = Vec::new();
        for (name, _) in self.store.rooms().await? {
            if retiring::may_be_copied_from(team, &name) {
                harmless_rooms.push(RoomId::of(&name));
            }
        }
        let retirements = self.store.retirements(None).await?;
        let is_usable = |message: &Message| {
            message.author() == author
                && harmless_rooms.contains(&message.room())
                && self.verifier.verify_one(message)
                && Retired::read(&message.room(), author, message.body(), &*self.verifier).is_some()
        };
        Ok(retirements.into_iter().find(is_usable))
    }
}
