//! `distchat hook`: webhooks.

use std::net::{Ipv4Addr, SocketAddr};

use clap::{Args, Subcommand};
use distchat_client::exit::Failure;
use distchat_client::hooks::{self, HookReport};
use distchat_client::report::Report;
use distchat_node::{BotName, RoomName};

use super::Context;

/// Let other tools post to a room, through webhooks.
///
/// A webhook is a URL for tools that can post to Slack or Mattermost. Without a command, lists your webhooks.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hook {
    #[command(subcommand)]
    action: Option<Action>,
}

#[derive(Clone, Debug, PartialEq, Eq, Subcommand)]
enum Action {
    /// Create a webhook, and print its URL
    ///
    /// The URL works while distchat is running. If the room already has a webhook of this name, prints its URL again.
    Add {
        /// The room
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: RoomName,
        /// The name shown beside its messages
        #[arg(value_name = "NAME")]
        bot: BotName,
    },
    /// List the webhooks with their URLs, and warn of broken ones
    List,
    /// Remove a webhook; its URL stops working at once
    #[command(allow_missing_positional = true)]
    Remove {
        /// Its room, if several have a webhook of this name
        #[arg(value_name = "ROOM", value_parser = RoomName::parse_local)]
        target: Option<RoomName>,
        /// Its name
        #[arg(value_name = "NAME")]
        bot: String,
    },
    /// Move all webhooks to another address, and list their new URLs
    Listen {
        /// IP:PORT, such as 0.0.0.0:7670 for all networks, or a PORT for this computer only
        #[arg(value_name = "ADDR", value_parser = address)]
        address: SocketAddr,
    },
}

fn address(text: &str) -> Result<SocketAddr, &'static str> {
    let address = text.parse().or_else(|_| text.parse::<u16>().map(|port| (Ipv4Addr::LOCALHOST, port).into()));
    address.map_err(|_| "an address looks like 7670, 0.0.0.0:7670 or [fd00::5]:7670")
}

impl Hook {
    /// The room of a hook that is removed need not exist any more.
    pub(super) fn room_mut(&mut self) -> Option<&mut RoomName> {
        if let Some(Action::Add { target, .. }) = &mut self.action { Some(target) } else { None }
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        match self.action.clone().unwrap_or(Action::List) {
            Action::Add { target, bot } => {
                let hook = context.client.add_hook(target, bot.to_string()).await?;
                context.say(&Report::Hook(HookReport::Added(hook.clone()))).await?;
                if hook.room.is_public() {
                    let room = &hook.room;
                    context
                        .notice(format!("{room} is a public room: anybody on this network can read its posts"))
                        .await?;
                }
                explain(context, &hook).await
            }
            Action::List => list(context).await,
            Action::Remove { target, bot } => {
                let room = context.client.remove_hook(bot.clone(), target).await?;
                context.mention(&Report::Hook(HookReport::Removed { room, name: bot })).await
            }
            Action::Listen { address } => {
                context.client.serve_hooks_on(address).await?;
                context.notice("the address is saved; tools need the URLs that have it".to_owned()).await?;
                list(context).await
            }
        }
    }
}

async fn list(context: &mut Context) -> Result<(), Failure> {
    let hooks = context.client.hooks().await?;
    for hook in &hooks {
        context.say(&Report::Hook(HookReport::Listed(hook.clone()))).await?;
    }
    match hooks.first() {
        Some(hook) => explain(context, hook).await,
        None => context.notice("there are no webhooks: `distchat hook add ROOM NAME` makes one".to_owned()).await,
    }
}

/// Says from where, and when, the URLs work.
async fn explain(context: &mut Context, hook: &hooks::Hook) -> Result<(), Failure> {
    let reach = match hook.is_on_loopback() {
        true => "only from this computer; `distchat hook listen` changes that",
        false => "also from other computers; posts and URLs cross the network unencrypted",
    };
    context.notice(format!("whoever has a webhook's URL can post with it, {reach}")).await?;
    if context.client.attached_to().is_none() {
        context
            .notice("distchat is not running: webhooks work once you start `distchat daemon` or a chat".to_owned())
            .await?;
    }
    Ok(())
}

/// Waits until the hooks are served and their rooms are open, and warns of those that do not work.
pub(super) async fn check(context: &mut Context) -> Result<(), Failure> {
    // An older node has no hooks, and this one reports an unreadable file itself.
    for warning in context.client.hooks().await.unwrap_or_default().iter().filter_map(hooks::Hook::warning) {
        context.notice(warning).await?;
    }
    Ok(())
}
