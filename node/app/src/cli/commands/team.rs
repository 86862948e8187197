//! `distchat team`.

use clap::Args;
use distchat_client::features::team::TeamAction;
use distchat_client::model::command::Command;

use super::Context;
use super::private::pasted;
use distchat_client::rpc::Problem;

/// Create a team, and manage its rooms and members.
///
/// Every member has all open rooms of the team, and a removal also covers its private rooms. Without a command, lists
/// your teams.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Team {
    #[command(subcommand)]
    pub(super) action: Option<TeamAction>,
}

impl Team {
    pub(super) fn is_list(&self) -> bool {
        matches!(self.action, None | Some(TeamAction::List))
    }

    pub(super) fn is_about_relay(&self) -> bool {
        matches!(self.action, Some(TeamAction::Create { .. } | TeamAction::Via { .. }))
    }

    pub(in crate::cli) fn may_end_invitations(&self) -> bool {
        self.action.as_ref().is_some_and(TeamAction::may_end_invitations)
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Problem> {
        let mut action = self.action.clone().unwrap_or(TeamAction::List);
        if let TeamAction::Create { via: Some(address), .. } | TeamAction::Via { address: Some(address), .. } =
            &mut action
            && address.expose() == "-"
        {
            *address = pasted::address(context).await?.expose().into();
        }
        context.run(None, Command::Team(action.into())).await
    }
}
