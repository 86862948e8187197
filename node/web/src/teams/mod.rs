//! What the page shows of teams.

mod export;

use distchat_client::base::notice::Notice;
use distchat_client::features::private::former;
use distchat_client::features::team::lookup;
use distchat_client::features::team::report::{name, role, standing};
use distchat_client::rpc::{Client, Operation, Problem, operations};
use distchat_node::{AuthorId, RoomName, TeamStanding};
use serde::Serialize;

pub(super) use self::export::TeamExporter;
use super::access::User;
use super::desktop::backup;
use super::{calls::Caller, lines::escaped};

pub(super) const EXPORT: &[Operation<Caller>] = export::OPERATIONS;

#[derive(Serialize)]
pub(super) struct Team {
    name: String,
    /// `member`, `admin` or `owner`, while the user can act in it.
    role: Option<&'static str>,
    /// What the user is to it, in words.
    standing: String,
    /// Whether they have an invitation that has not worked yet.
    joining: bool,
    /// Whether this node must catch up with a member before the user can act in the team.
    behind: bool,
    /// Whether the user owns it, and no backup would give it back to them. False on a phone, which cannot make one.
    needs_backup: bool,
    members: Vec<TeamMember>,
    /// Who has left it, or was removed.
    former: Vec<AuthorId>,
    rooms: Vec<RoomName>,
    private_rooms: Vec<PrivateTeamRoom>,
    archived: Vec<RoomName>,
    titles: Vec<(RoomName, String)>,
    invitations: Vec<TeamInvitation>,
    relay: Option<String>,
    log: Vec<TeamEvent>,
    alerts: Vec<String>,
}

/// A private room or a group message that the user has been in.
#[derive(Serialize)]
struct PrivateTeamRoom {
    name: RoomName,
    /// Its name in a command.
    typed: String,
    label: String,
    group: bool,
    left: bool,
    members: Vec<AuthorId>,
    /// The names of those who were in it, and are out of the team.
    former: Vec<String>,
}

impl PrivateTeamRoom {
    fn new(team: &distchat_node::Team, room: &distchat_node::PrivateTeamRoom) -> Self {
        // Somebody who has replaced their key is in both lists.
        let gone = room.former.iter().filter(|former| room.members.iter().all(|member| member.nick != former.nick));
        Self {
            name: room.room.clone(),
            typed: escaped(lookup::name_to_type(team, room).as_str()),
            label: escaped(&room.label),
            group: room.is_group,
            left: room.is_left,
            members: room.members.iter().map(|member| member.author).collect(),
            former: gone.map(|person| escaped(&name(person))).collect(),
        }
    }
}

#[derive(Serialize)]
struct TeamMember {
    author: AuthorId,
    nick: String,
    role: &'static str,
    online: bool,
    /// Whether they have not yet heard of the last removal.
    unaware: bool,
}

#[derive(Serialize)]
struct TeamInvitation {
    id: AuthorId,
    by: String,
    to: Option<String>,
    expires_ms: u64,
}

#[derive(Serialize)]
pub(super) struct TeamEvent {
    time_ms: u64,
    text_parts: Notice,
}

impl From<&distchat_node::TeamEvent> for TeamEvent {
    fn from(event: &distchat_node::TeamEvent) -> Self {
        let text = escaped(&event.to_string());
        Self { time_ms: event.time_ms, text_parts: Notice::read(&text) }
    }
}

impl Team {
    fn new(team: distchat_node::Team, needs_backup: bool, former: Vec<AuthorId>) -> Self {
        let nick = |person: &_| escaped(&name(person));
        let members = team.members.iter().map(|member| TeamMember {
            author: member.person.author,
            nick: nick(&member.person),
            role: role(member.role),
            online: member.online,
            unaware: member.is_unaware,
        });
        let invitations = team.invitations.iter().map(|invitation| TeamInvitation {
            id: invitation.id,
            by: nick(&invitation.by),
            to: invitation.to.as_ref().map(nick),
            expires_ms: invitation.expires_ms,
        });
        Self {
            role: if team.standing == TeamStanding::Member { team.role.map(role) } else { None },
            standing: standing(&team),
            joining: matches!(team.standing, TeamStanding::Joining | TeamStanding::Refused(_)),
            behind: team.standing == TeamStanding::Behind,
            needs_backup,
            members: members.collect(),
            former,
            invitations: invitations.collect(),
            relay: team.relay.as_deref().map(escaped),
            log: team.log.iter().map(TeamEvent::from).collect(),
            alerts: team.alerts.iter().map(|alert| escaped(&alert.to_string())).collect(),
            titles: team.titles.iter().map(|(room, title)| (room.clone(), escaped(title))).collect(),
            private_rooms: team.private_rooms.iter().map(|room| PrivateTeamRoom::new(&team, room)).collect(),
            name: team.name,
            rooms: team.rooms,
            archived: team.archived,
        }
    }
}

operations! {
    impl Caller, without stubs;

    /// Returns all changes of a team. The list of teams has only the latest.
    #[operation("team-changes", Read, page = Owner)]
    fn team_changes(&self, team: String) -> Vec<TeamEvent> {
        let log = self.web.node.team_log(team).await?;
        Ok(log.iter().map(TeamEvent::from).collect())
    }

    #[operation("team-list", Read, page = Owner)]
    fn team_list(&self) -> Vec<Team> {
        list(&self.web.node, &self.user).await
    }
}

pub(super) async fn list(node: &Client, user: &User) -> Result<Vec<Team>, Problem> {
    let of_node = node.teams().await?;
    let can_make_backup = matches!(user, User::Owner);
    let at_risk = if can_make_backup { backup::teams_at_risk(node, &of_node).await? } else { Vec::new() };
    let known_people = former::list(node).await;
    let mut teams = Vec::new();
    for team in of_node {
        let needs_backup = at_risk.contains(&team.name);
        let former_members = known_people.iter().filter(|known| known.former_teams.contains(&team.name));
        let former_authors = former_members.map(|known| known.person.author).collect();
        teams.push(Team::new(team, needs_backup, former_authors));
    }
    Ok(teams)
}
