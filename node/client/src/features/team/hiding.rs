//! An admin hides anybody's message, or shows it again.

use distchat_node::{Code, Key, Line, Page, Post, PostToken, Role, RoomName, TeamError};

use super::{TeamReport, team_of};
use crate::base::hints::Hints;
use crate::rpc::{Client, Problem, Room};

/// How many lines are searched at once for an id.
const PAGE_LINES: usize = 256;

/// Hides the message whose id begins with these digits, or shows it again if `hidden` is false.
pub(super) async fn by_id(node: &Client, name: &RoomName, id: &str, hidden: bool) -> Result<TeamReport, Problem> {
    let team = administered_team(node, name).await?;
    let resolved = node.resolve(name).await?;
    let room = node.visit_room(&resolved).await?;
    let line = find(&room, id).await?;
    let text = post(&room, &line, hidden, None, Hints::Shell).await?;
    Ok(TeamReport::Changed { team, text })
}

/// Hides or shows the message that the user has pointed at. Returns what they are told.
pub(crate) async fn selected(
    room: &Room,
    key: Option<Key>,
    hidden: bool,
    token: Option<PostToken>,
    hints: Hints,
) -> Result<String, Problem> {
    let name = room.name();
    administered_team(room.client(), name).await?;
    // There is no default, because the latest message may be another one by now.
    let Some(key) = key else {
        let off = if hidden { "" } else { " --off" };
        let why = format!("no message is selected: select one, or write `/team hide {name} --id ID{off}`");
        return Err(Problem::new(Code::Usage, why));
    };
    let Some(line) = room.lines(Page::These(vec![key])).await?.pop() else {
        return Err(Problem::new(Code::NothingToChange, format!("{name} no longer has this message")));
    };
    post(room, &line, hidden, token, hints).await
}

/// Returns the name of a room's team. Fails unless the user is its admin.
async fn administered_team(node: &Client, room: &RoomName) -> Result<String, Problem> {
    let team = node.team(team_of(room)?).await?;
    match team.role {
        None => Err(TeamError::Outside(team.name).into()),
        Some(Role::Member) => Err(TeamError::NeedsAdmin.into()),
        Some(_) => Ok(team.name),
    }
}

async fn find(room: &Room, id: &str) -> Result<Line, Problem> {
    let mut page = Page::Newest(PAGE_LINES);
    loop {
        let lines = room.lines(page).await?;
        let Some(oldest) = lines.first() else { break };
        page = Page::Before(oldest.key, PAGE_LINES);
        if let Some(line) = lines.into_iter().rfind(|line| line.key.id.to_string().starts_with(id)) {
            return Ok(line);
        }
    }
    let name = room.name();
    let why = format!("{name} has no message with the id {id}: `distchat history {name} --json` has all ids");
    Err(Problem::new(Code::NothingToChange, why))
}

/// Hides or shows a line, and returns the confirmation. That does not quote the line, whose text is to leave the screen.
async fn post(
    room: &Room,
    line: &Line,
    hidden: bool,
    token: Option<PostToken>,
    hints: Hints,
) -> Result<String, Problem> {
    let mut message = format!("{}'s message", line.nick);
    // The id serves to show the line again by a command.
    if hints != Hints::Controls {
        message.push_str(&format!(" {}", line.key.id.short()));
    }
    if line.is_retracted() {
        return Err(Problem::new(Code::NothingToChange, format!("{message} is deleted already, for good")));
    }
    room.post_once(Post::Hide { to: line.key, hidden }, token).await?;
    if !hidden {
        return Ok(format!("{message} is shown again"));
    }
    let mut confirmation = format!("{message} is hidden; it stays on members' computers, so change any password in it");
    if let Some(earlier) = &line.earlier {
        confirmation.push_str(&format!("; it was written in {earlier}, where people outside the team still see it"));
    }
    Ok(confirmation)
}
