//! `distchat hook`: webhooks.

use clap::Args;
use distchat_client::features::hooks::HookAction;
use distchat_client::features::hooks::left_behind;
use distchat_client::model::command::Command;
use distchat_client::rpc::{Problem, hooks};
use distchat_node::RoomName;

use super::{Context, lists_people};

/// Let other tools post to a room, through webhooks.
///
/// A webhook is a URL for tools that can post to Slack or Mattermost. Without a command, lists your webhooks.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hook {
    #[command(subcommand)]
    action: Option<HookAction>,

    /// Use the room even if it is a new public one, or an open one that is named like a private one
    #[arg(short, long, global = true)]
    yes: bool,
}

impl Hook {
    /// Returns the room to resolve. The room of a hook that is removed need not exist any more, so only a list of people
    /// is resolved for that.
    pub(super) fn room_mut(&mut self) -> Option<&mut RoomName> {
        match &mut self.action {
            Some(HookAction::Add { target, .. } | HookAction::Move { to: target, .. }) => Some(target),
            Some(HookAction::Remove { target: Some(target), .. }) if lists_people(target) => Some(target),
            _ => None,
        }
    }

    /// Returns the room that a webhook is to post in, unless the user has confirmed it with `--yes`.
    pub(super) fn target_to_confirm(&self) -> Option<&RoomName> {
        match &self.action {
            Some(HookAction::Add { target, .. } | HookAction::Move { to: target, .. }) if !self.yes => Some(target),
            _ => None,
        }
    }

    pub(crate) fn is_add(&self) -> bool {
        matches!(self.action, Some(HookAction::Add { .. }))
    }

    pub(super) fn command(&self) -> Command {
        Command::Hook(self.action.clone().unwrap_or(HookAction::List))
    }
}

/// Waits until the hooks are served and their rooms are open, and warns of those that do not work.
pub(super) async fn check(context: &mut Context) -> Result<(), Problem> {
    // An error is ignored: the node reports an unreadable file itself.
    for warning in context.client.hooks().await.unwrap_or_default().iter().filter_map(hooks::Hook::warning) {
        context.notice(warning).await?;
    }
    for warning in left_behind::warnings(&context.client, None).await {
        context.notice(warning).await?;
    }
    Ok(())
}
