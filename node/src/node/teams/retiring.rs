//! Taking a retired key out of its teams.

use std::{sync::Arc, time::Duration};

use distchat_crdt::AuthorId;
use tokio::time::{Instant, sleep};

use super::{TeamDriver, commander::Commander, links::Links, tips::TipReader};
use crate::{
    account::{
        Account,
        teams::{
            TeamInput, TeamRecord,
            commands::TeamCommand,
            report::Report,
            retiring::{self, Evidence, Verdict},
        },
    },
    model::{error::RoomError, private::PrivateError, team::OutdatedTeam},
    node::{
        account::AccountDriver, account_file::AccountFile, observer::Observer, private::relays::RosterMail,
        wiring::Wiring,
    },
    room::Retirements,
    util::time::now_ms,
};

/// How often [`Retirer::outdated`] looks whether a member has confirmed the roster. No event reports that.
const WITNESS_POLL: Duration = Duration::from_millis(40);

/// The profile with the user's new key.
pub(super) struct Heir {
    pub(super) author: AuthorId,
    pub(super) nick: String,
    pub(super) commander: Commander,
}

pub(super) struct Retirer {
    commander: Commander,
    links: Arc<Links>,
    tips: Arc<TipReader>,
    rosters: Arc<RosterMail>,
    account: Arc<AccountFile>,
    observer: Arc<Observer>,
    retirements: Arc<Retirements>,
}

impl Retirer {
    pub(super) fn new(
        wiring: &Wiring,
        teams: &TeamDriver,
        driver: &Arc<AccountDriver>,
        rosters: &Arc<RosterMail>,
    ) -> Self {
        Self {
            commander: Commander::new(wiring, driver),
            links: teams.links.clone(),
            tips: teams.tips.clone(),
            rosters: rosters.clone(),
            account: wiring.account.clone(),
            observer: wiring.observer.clone(),
            retirements: wiring.shared.retirements.clone(),
        }
    }

    /// See [`crate::Teams::outdated`].
    pub(super) async fn outdated(&self, patience: Duration) -> Result<Vec<OutdatedTeam>, RoomError> {
        let started = Instant::now();
        while !self.are_current() && started.elapsed() < patience {
            sleep(WITNESS_POLL).await;
        }

        let people = self.observer.people(None).await?;
        let account = self.account.read();
        let mut outdated = Vec::new();
        for record in account.teams.iter() {
            let report = Report { account: &account, record, people: &people, now_ms: now_ms() };
            let witness = match self.verdict(&account, record) {
                Verdict::Current => continue,
                Verdict::OneWitness(author) => Some(report.person(author)),
                Verdict::Outdated => None,
            };
            outdated.push(OutdatedTeam { name: record.alias.clone(), witness });
        }
        Ok(outdated)
    }

    fn are_current(&self) -> bool {
        let account = self.account.read();
        account.teams.iter().all(|record| self.verdict(&account, record) == Verdict::Current)
    }

    fn verdict(&self, account: &Account, record: &TeamRecord) -> Verdict {
        let evidence = Evidence {
            witnesses: self.links.witnesses(record.id()),
            is_mailbox_fetched: self.rosters.is_fetched(record.id()),
        };
        retiring::judge(account, record, &evidence)
    }

    /// See [`crate::Teams::retire_except`].
    pub(super) async fn retire(&self, heir: &Heir, waiting: &[String]) -> Result<(), PrivateError> {
        let account = self.account.read();
        if heir.author == account.me {
            return Err(PrivateError::Key(account.me));
        }
        let until = self.retirements.since(&account.me).ok_or(PrivateError::Key(account.me))?;
        let mut result = Ok(());
        for team in account.teams.iter() {
            if team.role(account.me).is_none() || waiting.contains(&team.alias) {
                continue;
            }
            let tips = self.tips.read(team, &[account.me], until).await?;
            let command = TeamCommand::Retire { heir: heir.author, nick: heir.nick.clone(), tips };
            let committed = self.commander.commit(team.id(), TeamInput::Command(command)).await;
            result = result.and(committed);
        }
        let retired = self.account.read();
        for team in retired.teams.iter() {
            let entries = team.roster.entries().cloned().collect();
            heir.commander.commit(team.id(), TeamInput::Recover(entries)).await?;
        }
        result
    }
}
