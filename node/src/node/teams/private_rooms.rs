//! Creates a team's private rooms, and finds or creates group messages.

use std::{collections::BTreeSet, sync::Arc};

use distchat_crdt::{AuthorId, RoomName, Topic, private::Lifetime, sync::SyncState, team::TeamId};
use tokio::sync::Mutex;

use super::{commander::Commander, reach::Reach, unlisted};
use crate::{
    account::{
        Account,
        observed::Observed,
        teams::{TeamRecord, commands::TeamCommand, has_admin_rights, report::Report},
    },
    model::{
        error::RoomError,
        private::PrivateError,
        state::StateChange,
        team::{GROUP_LABEL, PrivateTeamRoom, TeamError},
    },
    node::{
        account::AccountDriver, account_file::AccountFile, observer::Observer, opening::Periods, registry::OpenRooms,
        state::UserState, wiring::Wiring,
    },
    room::{Room, RoomContext},
    util::time::now_ms,
};

/// How many people a group message has at least, with the user.
const MIN_GROUP: usize = 3;

/// The part of [`super::Teams`] for unlisted rooms. The methods are documented there.
pub(super) struct PrivateTeamRooms {
    /// Held while a group message is created or its invitations are repeated, so that two calls do that once.
    grouping: Mutex<()>,
    commander: Commander,
    reach: Reach,
    rooms: OpenRooms,
    account: Arc<AccountFile>,
    driver: Arc<AccountDriver>,
    observer: Arc<Observer>,
    periods: Arc<Periods>,
    shared: Arc<RoomContext>,
    state: Arc<UserState>,
}

impl PrivateTeamRooms {
    pub(super) fn new(wiring: &Wiring, driver: &Arc<AccountDriver>, periods: &Arc<Periods>) -> Self {
        Self {
            grouping: Mutex::default(),
            commander: Commander::new(wiring, driver),
            reach: Reach::new(wiring),
            rooms: wiring.rooms.clone(),
            account: wiring.account.clone(),
            driver: driver.clone(),
            observer: wiring.observer.clone(),
            periods: periods.clone(),
            shared: wiring.shared.clone(),
            state: wiring.state.clone(),
        }
    }

    pub(super) async fn create(
        &self,
        room: &RoomName,
        lifetime: Option<Lifetime>,
        with: &[AuthorId],
    ) -> Result<Room, PrivateError> {
        let team = room.team().ok_or_else(|| TeamError::NotTeamRoom(room.clone()))?;
        let record = self.account.read().teams.find(team).cloned()?;
        if room.label() == GROUP_LABEL {
            return Err(TeamError::ReservedLabel.into());
        }
        if lifetime.is_some() {
            self.periods.check_limit()?;
        }
        Box::pin(self.create_unlisted(&record, room.label(), lifetime, with)).await
    }

    pub(super) async fn create_fresh(
        &self,
        old: &RoomName,
        with: &[AuthorId],
        left_out: &[AuthorId],
    ) -> Result<Room, PrivateError> {
        let (record, topic) = self.find(old)?;
        if self.account.read().rooms.full_name(old).lifetime().is_some() {
            self.periods.check_limit()?;
        }
        let observed = self.observe_before_creating(&record).await?;
        let command = TeamCommand::Fresh { old: topic, with: with.to_vec(), left_out: left_out.to_vec(), observed };
        let entry = self.commander.command(&record, command).await?;
        self.commander.open(entry).await
    }

    pub(super) async fn describe(&self, room: &RoomName) -> Result<PrivateTeamRoom, PrivateError> {
        let (record, topic) = self.find(room)?;
        let observed = self.observer.recent().await?;
        let account = self.account.read();
        let report = Report { account: &account, record: &record, people: &observed.people, now_ms: now_ms() };
        let entries = account.rooms.get(topic).into_iter().collect();
        let mut rooms = unlisted::describe(&self.shared.store, &report, entries).await.map_err(RoomError::from)?;
        let found = rooms.pop().ok_or_else(|| TeamError::UnknownRoom(room.clone()))?;
        Ok(found.described)
    }

    pub(super) async fn dismiss(&self, room: &RoomName) -> Result<(), PrivateError> {
        let (record, topic) = self.find(room)?;
        let described = self.describe(room).await?;
        let former = described.former.iter().map(|person| person.author).collect();
        let observed = self.observer.relevant().await?;
        self.commander.command(&record, TeamCommand::Dismiss { room: topic, former, observed }).await?;
        Ok(())
    }

    /// Returns the team and the topic of an unlisted room.
    fn find(&self, room: &RoomName) -> Result<(TeamRecord, Topic), TeamError> {
        let account = self.account.read();
        let entry = account.rooms.find(room).filter(|entry| account.is_unlisted(entry.topic()));
        let found = entry.and_then(|entry| Some((account.teams.get(entry.team?)?.clone(), entry.topic())));
        found.ok_or_else(|| TeamError::UnknownRoom(account.rooms.shown(room)))
    }

    pub(super) async fn group(&self, with: &[AuthorId]) -> Result<Room, PrivateError> {
        let me = self.account.me();
        let mut everybody: BTreeSet<AuthorId> = with.iter().copied().collect();
        everybody.insert(me);
        if everybody.len() < MIN_GROUP {
            return Err(TeamError::SmallGroup.into());
        }

        let turn = self.grouping.lock().await;
        // An invitation that has just come may be to this group.
        self.driver.upkeep.refresh().await?;
        let observed = self.observer.all().await?;
        let account = self.account.read();
        let common = common_teams(&account, &everybody);
        for record in &common {
            let report = Report { account: &account, record, people: &observed.people, now_ms: now_ms() };
            let Some(group) = self.find_group(&report, &everybody).await? else { continue };
            let room = Box::pin(self.driver.join(&group.room)).await?;
            self.state.change_for_user(StateChange::Closed { room: group.room.clone(), closed: false })?;
            drop(turn);
            let absent = Box::pin(self.absent_members(record.id(), &room, &observed)).await?;
            Box::pin(self.repeat_invitations(record, &room, everybody, absent)).await?;
            return Ok(room);
        }
        let record = common.first().ok_or(TeamError::NoCommonTeam)?;
        Box::pin(self.create_unlisted(record, GROUP_LABEL, None, with)).await
    }

    /// Returns those who have lost a group message, as by a restore, and opens the conversations that will invite them.
    async fn absent_members(
        &self,
        team: TeamId,
        group: &Room,
        observed: &Observed,
    ) -> Result<BTreeSet<AuthorId>, PrivateError> {
        let uninvited = self.account.read().entered_without_invitation(group.slot().id.topic(), observed);
        let online = self.reach.online(team);
        let absent_at_first = self.reach.absent(team, group, &uninvited & &online).await?;
        let mut absent = self.reach.still_absent(team, group, absent_at_first).await?;

        // An invitation would fork the user's log in a conversation that is incomplete here. One that was open during such a
        // wait has begun to sync, if the other holds anything of it.
        let left = self.left_conversations(&absent);
        for conversation in &left {
            Box::pin(self.driver.join(conversation)).await?;
        }
        if !left.is_empty() {
            absent = self.reach.still_absent(team, group, absent).await?;
        }
        absent.retain(|member| !self.is_conversation_syncing(*member));
        Ok(absent)
    }

    fn left_conversations(&self, with: &BTreeSet<AuthorId>) -> Vec<RoomName> {
        let account = self.account.read();
        let conversations = with.iter().filter_map(|author| account.rooms.conversation_with(*author));
        let left = conversations.filter(|entry| !entry.is_joined());
        left.map(|entry| entry.alias.name()).collect()
    }

    fn is_conversation_syncing(&self, with: AuthorId) -> bool {
        let account = self.account.read();
        let Some(entry) = account.rooms.conversation_with(with) else { return false };
        let sync = self.rooms.get(entry.name.expose()).map(|room| room.info().sync);
        matches!(sync, Some(SyncState::Comparing | SyncState::CatchingUp { .. }))
    }

    async fn repeat_invitations(
        &self,
        record: &TeamRecord,
        group: &Room,
        everybody: BTreeSet<AuthorId>,
        absent: BTreeSet<AuthorId>,
    ) -> Result<(), PrivateError> {
        let _turn = self.grouping.lock().await;
        // Until the history is back after `forget`, nobody seems to have entered, and a post would fork the user's log.
        let full_name = group.slot().access.lineage.full_name.expose().clone();
        let has_own_log = self.shared.store.has_own_addition(&full_name).await.map_err(RoomError::from)?;
        if !has_own_log || !self.account.has_conversations() {
            return Ok(());
        }
        let observed = self.observer.all().await?;
        let members = everybody.into_iter().collect();
        let command = TeamCommand::Regroup { group: group.name().clone(), members, absent, observed };
        self.commander.command(record, command).await?;
        Ok(())
    }

    pub(super) async fn existing_group(&self, with: &[AuthorId]) -> Result<Option<RoomName>, PrivateError> {
        let mut everybody: BTreeSet<AuthorId> = with.iter().copied().collect();
        everybody.insert(self.account.me());
        let observed = self.observer.all().await?;
        let account = self.account.read();
        for record in common_teams(&account, &everybody) {
            let report = Report { account: &account, record, people: &observed.people, now_ms: now_ms() };
            if let Some(group) = self.find_group(&report, &everybody).await? {
                return Ok(Some(group.room));
            }
        }
        Ok(None)
    }

    async fn find_group(
        &self,
        report: &Report<'_>,
        everybody: &BTreeSet<AuthorId>,
    ) -> Result<Option<PrivateTeamRoom>, PrivateError> {
        let rooms = Box::pin(unlisted::read_groups(&self.shared.store, report)).await.map_err(RoomError::from)?;
        for room in rooms {
            if room.lacks_members || room.described.is_lapsed || !room.returned.is_empty() {
                continue;
            }
            // A former member may read along again if they return to the team. A retired key never returns.
            let has_other_reader = room.people.difference(everybody).any(|author| !self.shared.retirements.has(author));
            if room.people.is_superset(everybody) && !has_other_reader {
                return Ok(Some(room.described));
            }
        }
        Ok(None)
    }

    async fn create_unlisted(
        &self,
        record: &TeamRecord,
        label: &str,
        lifetime: Option<Lifetime>,
        with: &[AuthorId],
    ) -> Result<Room, PrivateError> {
        let label = RoomName::parse(label).map_err(|_| PrivateError::Label)?;
        let observed = self.observe_before_creating(record).await?;
        let command = TeamCommand::Unlisted { label, lifetime, with: with.to_vec(), observed };
        let entry = self.commander.command(record, command).await?;
        self.commander.open(entry).await
    }

    async fn observe_before_creating(&self, record: &TeamRecord) -> Result<Arc<Observed>, RoomError> {
        // Only a user who may remove members can have done so on another device.
        if has_admin_rights(record.role(self.account.me())) {
            self.shared.await_devices().await;
        }
        self.observer.all().await
    }
}

/// Returns the user's teams that have all these people, those with a relay first.
fn common_teams<'a>(account: &'a Account, everybody: &BTreeSet<AuthorId>) -> Vec<&'a TeamRecord> {
    let mut common: Vec<&TeamRecord> = account.teams.iter().collect();
    common.retain(|record| record.role(account.me).is_some());
    common.retain(|record| everybody.iter().all(|author| record.team().members.contains_key(author)));
    common.sort_by_key(|record| record.mail.relay.is_none());
    common
}
