//! `distchat team`, and what other commands do for the rooms of a team.

use std::{io::IsTerminal, time::Duration};

use clap::Args;
use distchat_client::catch_up;
use distchat_client::exit::Failure;
use distchat_client::private::report::Private;
use distchat_client::private::{after_joining, via};
use distchat_client::report::Report;
use distchat_client::rpc::Problem;
use distchat_client::team::{self, Action, Done, confirm, sync};
use distchat_node::{RoomName, TeamError, TeamStanding};

use super::{
    Context,
    private::{pasted, tell},
};
use crate::cli::terminal::prompt::Prompt;

/// How long members who are connected may take, whatever --linger says. A silent one is disconnected before that.
const PATIENCE: Duration = Duration::from_secs(3);

/// Create a team, and manage its rooms and members.
///
/// Every member has all rooms of the team, so you invite or remove a person only once. Without a command, lists your
/// teams.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Team {
    #[command(subcommand)]
    action: Option<Action>,
}

impl Team {
    pub(super) fn is_about_relay(&self) -> bool {
        matches!(self.action, Some(Action::Create { .. } | Action::Via { .. }))
    }

    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        let (mut action, node) = (self.action.clone().unwrap_or(Action::List), context.client.clone());
        if let Action::Create { via: Some(address), .. } | Action::Via { address: Some(address), .. } = &mut action
            && address.expose() == "-"
        {
            *address = pasted::address(context, "-").await?.expose().into();
        }
        prepare(context, &action).await?;
        if let Some(asked) = confirm::of(&node, &action).await? {
            context.notice(asked.text).await?;
            if !asked.is_given && (std::io::stdin().is_terminal() || matches!(action, Action::Remove { .. })) {
                let prompt = Prompt { question: &format!("{}?", asked.label), fallback: "nothing is changed" };
                context.confirm_in_time(prompt, "nothing was changed").await?;
            }
            action = asked.action;
        }

        if matches!(action, Action::Create { .. } | Action::Invite { .. }) {
            context.take_login_name().await?;
        }
        match team::run(&node, action.clone()).await? {
            Done::Created(room) => {
                let mut reports = vec![Private::Joined(room)];
                reports.extend(via::try_new(&node, &reports, Duration::MAX).await);
                let notices = after_joining(&node, &reports, "distchat ").await;
                tell(context, reports).await?;
                for notice in notices {
                    context.notice(notice).await?;
                }
            }
            Done::Reported(reports) => {
                for report in reports {
                    context.mention(&Report::Team(report.into())).await?;
                }
            }
        }
        if let Action::Via { team, .. } = &action {
            let relays = node.exchange_mail(Vec::new()).await?;
            if let Some(relay) = relays.iter().find(|relay| relay.room.team() == Some(team)) {
                context.notice(via::report::state(relay)).await?;
            }
        }
        if let Some(report) = sync::spread(&node, &action, PATIENCE.max(context.args.linger)).await? {
            context.mention(&Report::Team(report.into())).await?;
        }
        if action.is_change() {
            context.linger().await;
        }
        Ok(())
    }
}

/// Lets a node that has just started learn what the action depends on.
async fn prepare(context: &mut Context, action: &Action) -> Result<(), Failure> {
    let (node, linger) = (context.client.clone(), context.args.linger);
    if *action == Action::List {
        let teams = node.teams().await?;
        futures::future::try_join_all(teams.iter().map(|team| sync::catch_up(&node, &team.name, linger))).await?;
    }
    if let Some(team) = action.team()
        && sync::catch_up(&node, team, linger).await?
        && node.attached_to().is_none()
        && matches!(action, Action::Remove { .. } | Action::Leave { .. })
    {
        // Messages that are not here by then are marked as written afterwards.
        context.fetch_mail().await;
        sync::rooms(&node, team, PATIENCE).await?;
    }
    match action {
        Action::Create { from: Some(from), .. } | Action::Room { from: Some(from), .. } if from.is_private() => {
            node.visit_room(&node.resolve(from, Vec::new()).await?).await?;
            if let Err(why) = catch_up::wait(&node, from, linger).await {
                context.notice(format!("{why}: the new room may lack its newest messages")).await?;
            }
        }
        Action::Invite { who, .. } if !who.is_empty() => context.await_peers().await,
        _ => {}
    }
    Ok(())
}

/// A node that has just started may hear only after a post that its user was removed.
pub(super) async fn check_posted(context: &Context, room: &RoomName) -> Result<(), Failure> {
    let Some(team) = room.team().filter(|_| context.client.attached_to().is_none()) else { return Ok(()) };
    match context.client.team(team.to_owned()).await?.standing {
        TeamStanding::Removed | TeamStanding::Left => {
            let problem = Problem::from(TeamError::Outside(team.to_owned()));
            Err(Problem { message: format!("this was not delivered: {problem}"), ..problem }.into())
        }
        _ => Ok(()),
    }
}
