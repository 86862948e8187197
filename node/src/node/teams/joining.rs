//! Accepting an invitation to a team, and waiting for a member's answer.

use std::{sync::Arc, time::Duration};

use distchat_crdt::team::{Invitation, TeamId};
use tokio::time::timeout;

use super::commander::Commander;
use crate::{
    account::{
        Account, AccountInput,
        teams::{TeamInput, invitations},
    },
    model::{error::RoomError, private::PrivateError, team::TeamError},
    node::{account::AccountDriver, account_file::AccountFile, services::Services, wiring::Wiring},
    room::Room,
    util::time::now_ms,
};

/// How long a newcomer waits for a member.
const JOIN_WAIT: Duration = Duration::from_secs(15);

pub(super) struct Joiner {
    commander: Commander,
    account: Arc<AccountFile>,
    driver: Arc<AccountDriver>,
    services: Services,
    is_online: bool,
}

impl Joiner {
    pub(super) fn new(wiring: &Wiring, driver: &Arc<AccountDriver>) -> Self {
        Self {
            commander: Commander::new(wiring, driver),
            account: wiring.account.clone(),
            driver: driver.clone(),
            services: wiring.services.clone(),
            is_online: wiring.shared.network.gate().is_some(),
        }
    }

    pub(super) async fn join(&self, invitation: Invitation, nick: String) -> Result<Room, PrivateError> {
        let id = invitation.team;
        let key = invitation.key();
        self.commander.carry_out(AccountInput::JoinTeam(invitation, nick)).await?;
        if self.is_online {
            self.await_answer(id).await;
        }
        let record = self.account.read().teams.get(id).cloned().ok_or(PrivateError::NoInvitation)?;
        if record.is_joining {
            let Some(refusal) = record.refusal else { return Err(TeamError::Waiting(record.alias).into()) };
            self.commander.commit(id, TeamInput::Abandon).await?;
            return Err(TeamError::Refused(refusal).into());
        }
        self.driver.upkeep.refresh().await?;
        // The invitation is still open if the user was a member already.
        let is_unused = invitations::open(&record, now_ms()).any(|(open, _)| *open == key);
        if is_unused {
            return Err(TeamError::Unused(record.alias).into());
        }
        // The first room that is not archived, or else the first of all.
        let first = record.team().rooms.iter().min_by_key(|room| room.is_archived).ok_or(RoomError::Closed)?;
        self.driver.join(&first.name).await
    }

    /// Waits until a member has let the user in, or has refused.
    async fn await_answer(&self, team: TeamId) {
        let is_answered = |account: &Arc<Account>| {
            account.teams.get(team).is_none_or(|record| !record.is_joining || record.refusal.is_some())
        };
        let mut changes = self.account.changes();
        let answered = timeout(JOIN_WAIT, changes.wait_for(is_answered));
        self.services.until_stopped(answered).await;
    }
}
