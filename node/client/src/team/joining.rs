//! The time between accepting an invitation to a team and a member's answer.

use std::time::Duration;

use distchat_node::{RoomName, TeamError, TeamStanding};
use tokio::time::{sleep, timeout};

use crate::private::via::mailbox;
use crate::rpc::{Client, Problem};

const POLL: Duration = Duration::from_millis(50);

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

/// Somebody who returns to a team still has its rooms. But these use the relay only once the answer is fetched from there.
pub(crate) async fn await_return(node: &Client, room: &RoomName, patience: Duration) {
    let waiting = async {
        while is_relay_expected(node, room).await {
            sleep(POLL).await;
        }
    };
    // Without an answer, the room fails to catch up, which the caller reports.
    let _ = timeout(patience, waiting).await;
}

async fn is_relay_expected(node: &Client, room: &RoomName) -> bool {
    let Some(name) = room.team() else { return false };
    if node.is_attached() || !mailbox::of(node, room).await.is_empty() {
        return false;
    }
    let Ok(team) = node.team(name.to_owned()).await else { return false };
    let may_be_member = matches!(team.standing, TeamStanding::Joining | TeamStanding::Member);
    may_be_member && team.relay.is_some() && team.rooms.contains(room)
}
