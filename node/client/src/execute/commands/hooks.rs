//! Making, listing and removing webhooks.

use distchat_node::RoomName;

use super::run::Run;
use crate::base::room_kind::RoomKind;
use crate::features::hooks::{HookAction, HookReport, left_behind};
use crate::features::team::lookup::{self, Purpose};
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
        HookAction::Move { mut from, mut to } => {
            lookup::expand(&node, &mut from, Purpose::Harmless).await?;
            lookup::expand(&node, &mut to, Purpose::writing(run.policy().is_person())).await?;
            move_all(run, from, to).await?;
        }
        HookAction::Listen { address } => {
            node.serve_hooks_on(address).await?;
            run.notice("the address is saved; tools need the URLs that have it".to_owned()).await;
            list(run).await?;
        }
    }
    Ok(())
}

pub(super) async fn move_all(run: &mut Run, from: RoomName, to: RoomName) -> Result<(), Problem> {
    for hook in run.node().move_hooks(from, to).await? {
        let audience = RoomKind::of(&hook.room).audience(&hook.room);
        run.notice(format!("the webhook {} now posts in {audience}", hook.name)).await;
    }
    Ok(())
}

async fn list(run: &mut Run) -> Result<(), Problem> {
    let hooks = run.node().hooks().await?;
    for hook in &hooks {
        run.tell(Report::Hook(HookReport::Listed(hook.clone()))).await;
    }
    let warnings = left_behind::warnings(&run.node(), None).await;
    run.notices(warnings).await;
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
