//! The time between accepting an invitation to a team and a member's answer.

use distchat_node::{TeamError, TeamStanding};

use crate::rpc::{Client, Problem};

/// Rewords the problem that the user has not joined yet, to say how far their request has come. Any other problem stays.
///
/// The node cannot say that, because released programs expect [`TeamError::Waiting`], which has only the team's name.
pub(crate) async fn explain(node: &Client, problem: Problem) -> Problem {
    if problem.code != "team-waiting" {
        return problem;
    }
    for team in node.teams().await.unwrap_or_default() {
        let is_meant = problem == Problem::from(TeamError::Waiting(team.name.clone()));
        if is_meant && let Some(progress) = team.join_progress {
            return Problem { message: format!("you have not joined {} yet; {progress}", team.name), ..problem };
        }
    }
    problem
}

/// Whether the answer to the user's request may be at the team's relay.
pub(super) async fn awaits_mail(node: &Client, team: &str) -> bool {
    let Ok(team) = node.team(team.to_owned()).await else { return false };
    team.standing == TeamStanding::Joining && team.relay.is_some()
}
