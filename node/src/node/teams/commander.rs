//! Hands the user's commands for teams to the account.

use std::sync::Arc;

use distchat_crdt::team::TeamId;

use crate::{
    account::{
        AccountInput,
        rooms::RoomEntry,
        teams::{TeamInput, TeamRecord, commands::TeamCommand},
    },
    model::{error::RoomError, private::PrivateError},
    node::{account::AccountDriver, account_file::AccountFile, wiring::Wiring},
    room::{Retirements, Room},
};

/// Carries out commands, unless the user's key is retired.
#[derive(Clone)]
pub(super) struct Commander {
    account: Arc<AccountFile>,
    driver: Arc<AccountDriver>,
    retirements: Arc<Retirements>,
}

impl Commander {
    pub(super) fn new(wiring: &Wiring, driver: &Arc<AccountDriver>) -> Self {
        Self { account: wiring.account.clone(), driver: driver.clone(), retirements: wiring.shared.retirements.clone() }
    }

    pub(super) async fn command(
        &self,
        team: &TeamRecord,
        command: TeamCommand,
    ) -> Result<Option<RoomEntry>, PrivateError> {
        self.carry_out(AccountInput::Team(team.id(), TeamInput::Command(command))).await
    }

    pub(super) async fn carry_out(&self, input: AccountInput) -> Result<Option<RoomEntry>, PrivateError> {
        let me = self.account.me();
        if self.retirements.has(&me) {
            return Err(PrivateError::Retired(me));
        }
        self.driver.upkeep.carry_out(input).await
    }

    /// Unlike [`Commander::carry_out`], this posts nothing, and works with a retired key.
    pub(super) async fn commit(&self, team: TeamId, input: TeamInput) -> Result<(), PrivateError> {
        self.driver.committer.commit(AccountInput::Team(team, input)).await?;
        Ok(())
    }

    /// Opens the room that a command has created.
    pub(super) async fn open(&self, entry: Option<RoomEntry>) -> Result<Room, PrivateError> {
        let entry = entry.ok_or(RoomError::Closed)?;
        Ok(self.driver.resolver.open_room(entry.name.expose()).await?)
    }
}
