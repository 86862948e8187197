//! What `distchat retire` does in the user's teams.
//!
//! When the old key leaves a team, that undoes those of its removals and invitations which this computer does not know of.
//! So a team *waits* until an admin's linked or restored profile has heard from a member or the relay.

use std::time::Duration;

use distchat_client::features::devices::old_key;
use distchat_client::features::private::report::person;
use distchat_client::features::team::sync;
use distchat_client::model::question::{Consent, Question};
use distchat_node::{AuthorId, Builder, DeviceError, OutdatedTeam, Role};

use crate::cli::commands::{Context, service};
use distchat_client::rpc::Problem;

/// How long a linked or restored profile looks for members, unless `--linger` is longer.
const MEMBER_WAIT: Duration = Duration::from_secs(10);

/// What to do about a team that this computer may not have caught up with.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Caution {
    /// If only one member has answered, ask the user about them.
    Ask,
    /// If only one member has answered, name them and go on. A small team has no second.
    Warn,
    /// Go on even if nobody has answered.
    Force,
}

/// What is left to do in the teams.
#[derive(Default)]
pub(super) struct Unfinished {
    pub(super) waiting: Vec<String>,
    /// The waiting teams that the old key owns. The new key needs no invitation to these.
    pub(super) awaiting_handover: Vec<String>,
    pub(super) failure: Option<String>,
}

/// Tells an admin what no waiting can prevent: members shut a retired key out at once, however little they know.
pub(super) async fn warn_admin(context: &mut Context) -> Result<(), Problem> {
    let teams = context.client.teams().await?;
    for team in teams {
        if team.role != Some(Role::Admin) {
            continue;
        }
        let name = team.name;
        let warning = format!(
            "you are an admin of {name}: a member who hears of this takes your old key out at once, which undoes any \
             removal or invitation of yours that they have missed. Afterwards, ask the owner to check that \
             `team members {name}` lists the right people"
        );
        context.notice(warning).await?;
    }
    Ok(())
}

/// Shuts the old key's node down, and takes the key out of the teams that need not wait.
pub(super) async fn retire(
    context: &mut Context,
    old: Builder,
    new: Builder,
    caution: Caution,
) -> Result<Unfinished, Problem> {
    let teams = context.client.teams().await?;
    for team in &teams {
        sync::catch_up(&context.client, &team.name, context.args.linger).await?;
        let warnings = old_key::files_warnings(&context.client, team).await;
        for warning in warnings {
            context.notice(warning).await?;
        }
    }
    context.client.shutdown().await;
    if teams.is_empty() {
        return Ok(Unfinished::default());
    }

    // The next steps are methods of `Node`, which a client does not offer. So the node is started again without one.
    let online = old.clone().start().await.map_err(DeviceError::from)?;
    let outdated = online.teams().outdated(context.args.linger.max(MEMBER_WAIT)).await;
    online.shutdown().await;
    let mut waiting = Vec::new();
    for team in outdated.map_err(DeviceError::from)? {
        let goes_on = decide(context, &team, caution).await?;
        if !goes_on {
            waiting.push(team.name);
        }
    }
    let owned = teams.into_iter().filter(|team| team.role == Some(Role::Owner));
    let awaiting_handover = owned.map(|team| team.name).filter(|name| waiting.contains(name)).collect();

    // Leaving a team names the old key's last messages in each room, to mark them as genuine. But the disappearing ones
    // have moved to the new profile. Online, the old node would take its emptied rooms for complete, and name none of them.
    // Conversations play no part in this, and stay closed.
    let offline =
        async |config: Builder| config.conversations(false).offline(true).start().await.map_err(DeviceError::from);
    let old = offline(old).await?;
    let new = offline(new).await?;
    let result = old.teams().retire_except(&new, &waiting).await;
    tokio::join!(old.shutdown(), new.shutdown());
    let failure = result.err().map(|error| format!("the old key may still be in a team: {error}"));
    Ok(Unfinished { waiting, awaiting_handover, failure })
}

/// Asks or warns the user, and returns whether the old key leaves the team all the same.
async fn decide(context: &mut Context, team: &OutdatedTeam, caution: Caution) -> Result<bool, Problem> {
    let name = &team.name;
    let witness = team.witness.as_ref().map(person);
    let warning = match (witness, caution) {
        (None, Caution::Ask | Caution::Warn) => return Ok(false),
        (None, Caution::Force) => format!(
            "no member of {name} is online, so removals and invitations that you made on another device and that are \
             not known here will be undone: check `team members {name}` once one is"
        ),
        (Some(witness), Caution::Ask) => {
            let text = format!(
                "in {name}, only {witness} has answered. Going on undoes any removal or invitation of yours that they \
                 have missed, even their own removal. Are they still a member, and up to date?"
            );
            return context.agrees(&Question::yes_or_no(text, Consent::Required)).await;
        }
        (Some(witness), Caution::Warn | Caution::Force) => format!(
            "in {name}, only {witness} has answered, so any removal or invitation of yours that they have missed is \
             undone, even their own removal: check that `team members {name}` lists the right people"
        ),
    };
    context.notice(warning).await?;
    Ok(true)
}

/// Says why teams wait, and how to go on.
pub(super) fn waiting_advice(context: &Context, waiting: &[String]) -> String {
    let teams = waiting.join(", ");
    let again = service::report::command("retire", &context.args);
    format!(
        "your key is replaced, but the old one is still in {teams}: this computer may not know who has joined or was \
         removed lately, and going on could undo that. Run {again} again when another member is online. If none ever \
         will be, add --force"
    )
}

/// Gives the new key's node time to tell the members, and says what is left to do.
pub(super) async fn report(context: &mut Context, old: AuthorId, awaiting_handover: &[String]) -> Result<(), Problem> {
    let new = context.client.author();
    let known = context.client.acquaintances(vec![old]).await?;
    let nick = known.into_iter().find_map(|known| known.person.nick);
    let is_one_word = |nick: &String| nick.chars().all(char::is_alphanumeric);
    let who = nick.filter(is_one_word).unwrap_or_else(|| old.short());
    for name in context.client.teams().await?.into_iter().map(|team| team.name) {
        if awaiting_handover.contains(&name) {
            continue;
        }
        let team = sync::wait(&context.client, &name, context.args.linger).await?;
        let advice = match team.role {
            // Only an owner's role passes to the new key.
            Some(Role::Owner) => format!(
                "your new key owns {name}: leave distchat running until `team members {name}` shows that all have heard, and check who is listed"
            ),
            // The new key has joined while the team waited.
            Some(_) => continue,
            None => format!(
                "your new key is not in {name} yet: tell an admin in person that it is yours, and to run \
                 `distchat team replace {name} {who} {new}`"
            ),
        };
        context.notice(advice).await?;
    }
    Ok(())
}
