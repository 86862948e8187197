//! The time between accepting an invitation to a team and a member's answer.

use distchat_node::{Code, DeviceKind, JoinProgress, Team, TeamError, TeamEventKind, TeamStanding};

use crate::rpc::{Client, Problem};

/// Rewords the problem that the user has not joined yet, to say how far their request has come. Any other problem stays.
///
/// The node cannot say that, because [`TeamError::Waiting`] has only the team's name.
pub(crate) async fn explain(node: &Client, problem: Problem) -> Problem {
    if problem.code != Code::TeamWaiting {
        return problem;
    }
    for team in node.teams().await.unwrap_or_default() {
        let is_meant = problem == Problem::from(TeamError::Waiting(team.name.clone()));
        if is_meant && let Some(progress) = team.join_progress {
            let mut message = format!("you have not joined {} yet; {progress}", team.name);
            if progress == JoinProgress::AtRelay && has_absent_device(node).await {
                message += "; to have the team on your other devices, accept the same invitation there, too";
            }
            return Problem { message, ..problem };
        }
    }
    problem
}

/// A user's devices hear of each other's teams only when they meet.
async fn has_absent_device(node: &Client) -> bool {
    let devices = node.devices().await.unwrap_or_default();
    devices.iter().any(|device| device.kind == DeviceKind::Linked && !device.online)
}

/// Says who has joined the user's teams with a relay during a catch-up, which may itself have let them in.
pub(crate) fn new_joins(before: &[Team], after: &[Team]) -> Vec<String> {
    let mut notices = Vec::new();
    for known in before.iter().filter(|team| team.role.is_some() && team.relay.is_some()) {
        let Some(team) = after.iter().find(|team| team.name == known.name) else { continue };
        for event in &team.log {
            let is_known = known.log.iter().any(|old| old.time_ms == event.time_ms && old.by.author == event.by.author);
            if event.kind == TeamEventKind::Joined && !is_known {
                notices.push(format!("{}: {event}", team.name));
            }
        }
    }
    notices
}

/// Whether the answer to the user's request, or the join of their new key, may be on its way.
pub(super) async fn awaits_mail(node: &Client, team: &str) -> bool {
    let Ok(team) = node.team(team.to_owned()).await else { return false };
    team.is_inherited || (team.standing == TeamStanding::Joining && team.relay.is_some())
}
