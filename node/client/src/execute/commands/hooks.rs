//! Making, listing and removing webhooks.

use super::run::Run;
use crate::features::hooks::{HookAction, HookReport};
use crate::model::report::Report;
use crate::rpc::Problem;
use crate::rpc::hooks::Hook;

pub(super) async fn perform(run: &mut Run, action: HookAction) -> Result<(), Problem> {
    let node = run.node();
    match action {
        HookAction::Add { target, bot } => {
            let hook = node.add_hook(target, bot.to_string()).await?;
            run.tell(Report::Hook(HookReport::Added(hook.clone()))).await;
            if hook.room.is_public() {
                run.notice(format!("{} is a public room: anybody on this network can read its posts", hook.room)).await;
            }
            explain(run, &hook).await;
        }
        HookAction::List => list(run).await?,
        HookAction::Remove { target, bot } => {
            let room = node.remove_hook(bot.clone(), target).await?;
            run.tell(Report::Hook(HookReport::Removed { room, name: bot })).await;
        }
        HookAction::Listen { address } => {
            node.serve_hooks_on(address).await?;
            run.notice("the address is saved; tools need the URLs that have it".to_owned()).await;
            list(run).await?;
        }
    }
    Ok(())
}

async fn list(run: &mut Run) -> Result<(), Problem> {
    let hooks = run.node().hooks().await?;
    for hook in &hooks {
        run.tell(Report::Hook(HookReport::Listed(hook.clone()))).await;
    }
    match hooks.first() {
        Some(hook) => explain(run, hook).await,
        None => run.notice("there are no webhooks: `distchat hook add ROOM NAME` makes one".to_owned()).await,
    }
    Ok(())
}

/// Says from where, and when, the URLs work.
async fn explain(run: &mut Run, hook: &Hook) {
    let reach = if hook.is_on_loopback() {
        "only from this computer; `distchat hook listen` changes that"
    } else {
        "also from other computers; posts and URLs cross the network unencrypted"
    };
    run.notice(format!("whoever has a webhook's URL can post with it, {reach}")).await;
    if run.policy().waiting.ends_node(&run.node()) {
        run.notice("distchat is not running: webhooks work once you start `distchat daemon` or a chat".to_owned())
            .await;
    }
}
