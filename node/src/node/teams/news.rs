//! The task that tells users what has changed in their teams, and does the bookkeeping that can wait a moment.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{AuthorId, RoomName, Topic, team::Role};
use tokio::{sync::Notify, time::sleep};

use super::{bookkeeping::Bookkeeper, titles::TitleReader, unlisted};
use crate::{
    account::{
        Account,
        teams::{TeamRecord, claims, report::Report},
    },
    model::error::Code,
    model::{
        error::RoomError,
        line::Change,
        team::{TeamEventKind, TeamStanding},
        update::{EventHub, Update},
    },
    node::{account::Upkeep, account_file::AccountFile, observer::Observer, services::Services, wiring::Wiring},
    room::RoomContext,
    util::{sorted_map::SortedMap, time::now_ms},
};

/// The pause between two rounds, and after one that has failed.
const PAUSE: Duration = Duration::from_millis(100);
const RETRY: Duration = Duration::from_secs(5);

fn admins(record: &TeamRecord) -> Vec<AuthorId> {
    let members = record.team().members.iter();
    members.filter(|(_, member)| member.role >= Role::Admin).map(|(author, _)| *author).collect()
}

/// Whether the team's lines may look different than in the last round, which knew the team as `before`, or not at all. A line's look
/// depends on whether its author is still a member, and whether an admin has hidden it.
fn needs_reload(before: Option<&TeamRecord>, team: &TeamRecord) -> bool {
    let Some(before) = before.filter(|before| before.has_roster()) else {
        // A newcomer may have read lines under an earlier roster, with which this one cannot be compared.
        let has_former_members = !team.team().former.is_empty();
        let has_admins_besides_owner = admins(team).len() > 1;
        return has_former_members || has_admins_besides_owner;
    };
    let has_other_former_members = before.team().former != team.team().former;
    let has_other_admins = admins(before) != admins(team);
    has_other_former_members || has_other_admins
}

/// The aliases of a team's unlisted rooms, and whether the user is in each.
fn unlisted_rooms(account: &Account, record: &TeamRecord) -> Vec<(RoomName, bool)> {
    account.unlisted_rooms(record.id()).map(|entry| (entry.alias.name(), entry.is_joined())).collect()
}

pub(super) struct News {
    bookkeeper: Arc<Bookkeeper>,
    account: Arc<AccountFile>,
    upkeep: Arc<Upkeep>,
    observer: Arc<Observer>,
    titles: TitleReader,
    events: Arc<EventHub>,
    shared: Arc<RoomContext>,
    team_news: Arc<Notify>,
}

impl News {
    pub(super) fn new(wiring: &Wiring, bookkeeper: &Arc<Bookkeeper>, upkeep: &Arc<Upkeep>) -> Self {
        Self {
            bookkeeper: bookkeeper.clone(),
            account: wiring.account.clone(),
            upkeep: upkeep.clone(),
            observer: wiring.observer.clone(),
            titles: TitleReader::new(wiring),
            events: wiring.shared.events.clone(),
            shared: wiring.shared.clone(),
            team_news: wiring.team_news.clone(),
        }
    }

    pub(super) fn start(self: &Arc<Self>, services: &Services) {
        let at_start = self.account.read();
        services.supervise("news of teams", self, move |news| news.run(at_start.clone()));
    }

    /// `reported` is the account as users were last told of it.
    async fn run(self: Arc<Self>, mut reported: Arc<Account>) {
        let mut changes = self.account.changes();
        let mut online = SortedMap::new();
        for team in reported.teams.iter() {
            if team.standing(reported.me) == TeamStanding::Behind {
                self.warn_if_unusable(team);
            }
        }
        loop {
            let copied = self.bookkeeper.copy_rosters().await;
            let noted = self.bookkeeper.note_heard().await;
            let mut result = copied.and(noted);
            let account = self.account.read();
            let mut is_reported = true;
            for team in account.teams.iter() {
                let before = reported.teams.get(team.id());
                let inside = self.account.clearances().authors_inside(team.id());
                let has_news = before.is_none_or(|before| {
                    before.roster != team.roster || before.standing(account.me) != team.standing(account.me)
                });
                if has_news {
                    let told = Box::pin(self.report(before, team)).await;
                    is_reported &= told.is_ok();
                    result = result.and(told);
                }
                let inside_before = online.insert(team.id(), inside.clone()).unwrap_or_default();
                let has_other_rooms = unlisted_rooms(&reported, team) != unlisted_rooms(&account, team);
                // An update without an event makes front ends read the team again.
                if inside_before != inside || before != Some(team) || has_other_rooms {
                    self.events.emit(Update::Team { team: team.alias.clone(), event: None });
                }
                let retired = Box::pin(self.bookkeeper.copy_retirements(team)).await;
                result = result.and(retired);
            }
            for team in reported.teams.iter() {
                let is_gone = account.teams.get(team.id()).is_none();
                if is_gone {
                    self.events.emit(Update::Team { team: team.alias.clone(), event: None });
                }
            }
            if is_reported {
                reported = account;
            }
            if let Err(error) = &result {
                tracing::warn!(%error, "the upkeep of teams is tried again");
            }
            sleep(PAUSE).await;
            tokio::select! {
                _ = changes.changed() => {}
                () = self.team_news.notified() => {}
                rooms = self.shared.changed_people.take() => self.report_changed_people(&rooms),
                () = sleep(RETRY), if result.is_err() => {}
            }
        }
    }

    /// Makes front ends read the teams of these unlisted rooms again, each once.
    fn report_changed_people(&self, rooms: &SortedMap<Topic, ()>) {
        let account = self.account.read();
        for team in account.teams.iter() {
            if account.unlisted_rooms(team.id()).any(|entry| rooms.contains_key(&entry.topic())) {
                self.events.emit(Update::Team { team: team.alias.clone(), event: None });
            }
        }
    }

    /// Returns a warning for each former member who is back in the team, and was in unlisted rooms of the user.
    async fn return_warnings(&self, before: &TeamRecord, report: &Report<'_>) -> Result<Vec<String>, RoomError> {
        // The removal may have come together with the return, so `before` need not have them as former.
        let mut joins = report.log(Some(before));
        joins.retain(|event| event.kind == TeamEventKind::Joined);
        let mut returned: BTreeSet<AuthorId> = joins.iter().map(|event| event.by.author).collect();
        returned.extend(before.team().former.keys().copied());
        returned.retain(|author| before.team().nicks.contains_key(author));
        returned.retain(|author| *author != report.account.me && report.record.team().members.contains_key(author));
        if returned.is_empty() {
            return Ok(Vec::new());
        }
        let rooms = unlisted::read(&self.shared.store, report).await?;
        let titles = self.titles.read(report.record).await?.titles_with(&rooms);
        let mut warnings = Vec::new();
        for author in returned {
            let theirs = rooms.iter().filter(|room| room.returned.contains(&author));
            let named: Vec<String> = theirs.filter_map(|room| titles.get(&room.described.room)).cloned().collect();
            if !named.is_empty() {
                let who = report.person(author).nick_or_digits();
                let list = named.join("; ");
                warnings.push(format!(
                    "{who} is back in the team, and stays out of these private rooms and group messages: {list}"
                ));
            }
        }
        Ok(warnings)
    }

    fn warn_if_unusable(&self, team: &TeamRecord) {
        if let Err(error) = team.check_member(self.account.me()) {
            self.events.warn(error.code(), format!("{}: {error}", team.alias));
        }
    }

    fn report_standing(&self, team: &TeamRecord) {
        match team.standing(self.account.me()) {
            TeamStanding::Removed => {
                let message = format!("you are no longer in the team {}: its rooms are read-only", team.alias);
                self.events.warn(Code::TeamRemoved, message);
            }
            TeamStanding::Refused(_) => self.warn_if_unusable(team),
            // Without any roster, this is a newly linked device, which needs no warning.
            TeamStanding::Behind if team.has_roster() => self.warn_if_unusable(team),
            _ => {}
        }
    }

    /// The command that has accepted the invitation has ended by now, so nothing else would tell the user.
    async fn report_own_join(&self, record: &TeamRecord) -> Result<(), RoomError> {
        let people = self.observer.people(None).await?;
        let account = self.account.read();
        let report = Report { account: &account, record, people: &people, now_ms: now_ms() };
        let mut log = report.whole_log().into_iter();
        if let Some(join) = log.rfind(|event| event.kind == TeamEventKind::Joined && event.by.author == account.me) {
            self.events.emit(Update::Team { team: record.alias.clone(), event: Some(join.into()) });
        }
        Ok(())
    }

    async fn report(&self, before: Option<&TeamRecord>, team: &TeamRecord) -> Result<(), RoomError> {
        let me = self.account.me();
        let standing_before = before.map(|before| before.standing(me));
        if standing_before != Some(team.standing(me)) {
            self.report_standing(team);
        }
        // New rooms have their aliases after this.
        self.upkeep.refresh().await?;
        if let Some(before) = before {
            self.report_changes(before, team).await?;
        }
        if needs_reload(before, team) {
            let account = self.account.read();
            for entry in account.rooms.iter().filter(|entry| entry.team == Some(team.id())) {
                self.events.emit(Update::Line { room: entry.alias.name(), change: Change::Reload });
            }
        }
        Ok(())
    }

    /// Reports what has happened in the team since `before`. A newcomer is not told the team's whole past.
    async fn report_changes(&self, before: &TeamRecord, team: &TeamRecord) -> Result<(), RoomError> {
        let me = self.account.me();
        let had_joined = before.team().nicks.contains_key(&me);
        if !had_joined {
            let has_waited = claims::progress(before, me, now_ms()).is_some() || before.is_inherited(me);
            if has_waited {
                self.report_own_join(team).await?;
            }
            return Ok(());
        }
        let people = self.observer.people(None).await?;
        let known_twins = self.titles.twins(before).await?;
        let twins = self.titles.twins(team).await?;
        let account = self.account.read();
        let report_on = |record| Report { account: &account, record, people: &people, now_ms: now_ms() };
        let report = report_on(team);
        let returns = self.return_warnings(before, &report).await?;
        for event in report.log(Some(before)) {
            self.events.emit(Update::Team { team: team.alias.clone(), event: Some(event.into()) });
        }
        for warning in returns {
            self.events.warn(Code::TeamAlert, format!("{}: {warning}", team.alias));
        }
        for new in twins.iter().filter(|twins| !known_twins.contains(twins)) {
            self.events.warn(Code::TeamAlert, format!("{}: {new}", team.alias));
        }
        let known_alerts = report_on(before).alerts();
        for alert in report.alerts() {
            if !known_alerts.contains(&alert) {
                self.events.warn(Code::TeamAlert, format!("{}: {alert}", team.alias));
            }
        }
        Ok(())
    }
}
