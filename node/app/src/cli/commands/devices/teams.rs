//! What `distchat retire` does in the user's teams.

use distchat_client::exit::Failure;
use distchat_client::team::sync;
use distchat_node::{AuthorId, Builder, Config, DeviceError, Role};

use crate::cli::commands::Context;

/// Lets the old key's node catch up, shuts it down, and takes the key out of its teams. Returns what has failed.
pub(super) async fn retire(context: &mut Context, old: Config, new: Config) -> Result<Option<String>, Failure> {
    let teams = context.client.teams().await?;
    for team in &teams {
        let has_caught_up = sync::catch_up(&context.client, &team.name, context.args.linger).await?;
        let manages_others = team.role >= Some(Role::Admin) && team.members.len() > 1;
        if !has_caught_up && manages_others {
            let risk =
                "removals and invitations that you made on another device and that are not known here will be undone";
            context
                .notice(format!(
                    "no member of {0} is online, so {risk}: check `team members {0}` once one is",
                    team.name
                ))
                .await?;
        }
    }
    context.client.shutdown().await;
    if teams.is_empty() {
        return Ok(None);
    }
    let offline = async |config| Builder::from(config).offline(true).start().await.map_err(DeviceError::from);
    let old = offline(old).await?;
    let new = offline(new).await?;
    let result = old.teams().retire(&new).await;
    tokio::join!(old.shutdown(), new.shutdown());
    Ok(result.err().map(|error| format!("the old key may still be in a team: {error}")))
}

/// Gives the new key's node time to tell the members, and says what is left to do.
pub(super) async fn report(context: &mut Context, old: AuthorId) -> Result<(), Failure> {
    let new = context.client.author();
    for name in context.client.teams().await?.into_iter().map(|team| team.name) {
        let team = sync::wait(&context.client, &name, context.args.linger).await?;
        let advice = match team.role {
            // Only an owner's role passes to the new key.
            Some(_) => format!(
                "your new key owns {name}: leave distchat running until `team members {name}` shows that all have heard, and check who is listed"
            ),
            None => format!(
                "your new key is not in {name}: ask an admin to check that {} is gone, and to run `team invite {name} {new}`",
                old.short()
            ),
        };
        context.notice(advice).await?;
    }
    Ok(())
}
