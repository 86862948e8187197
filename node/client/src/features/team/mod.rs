//! What users do with teams, in a chat, on the page or with a command.

mod action;
pub(crate) mod departures;
pub mod files;
pub mod groups;
pub(crate) mod hiding;
pub(crate) mod joining;
pub mod lookup;
pub mod mentions;
mod name;
pub(crate) mod newcomers;
pub(crate) mod private;
pub(crate) mod replacing;
pub mod report;
pub mod rooms;
pub mod sync;
pub mod titles;

use distchat_crdt::team::Invitation;
use distchat_node::{
    AuthorId, Code, Lifetime, OpenInvitation, Person, RelayAddress, Role, RoomName, Secret, TeamChange, TeamError,
};

pub use self::action::TeamAction;
pub use self::report::TeamReport;
use crate::features::private::{MIN_KEY_DIGITS, people, via};
use crate::rpc::{Client, Problem};

/// What an action has led to.
pub enum TeamOutcome {
    Created(RoomName),
    Reported(Vec<TeamReport>),
    /// The caller creates the room, and gets it to these colleagues.
    ToCreatePrivate {
        short_name: RoomName,
        lifetime: Option<Lifetime>,
        with: Vec<String>,
    },
    /// The caller exports the team, and shows the progress.
    ToExport {
        team: String,
        includes_private: bool,
        folder: Option<std::path::PathBuf>,
    },
}

pub(crate) fn team_of(room: &RoomName) -> Result<String, TeamError> {
    room.team().map(str::to_owned).ok_or_else(|| TeamError::NotTeamRoom(room.clone()))
}

/// `typed` is a relay's address, or the name of a team that uses it.
async fn address(node: &Client, typed: &Secret<String>) -> Result<RelayAddress, Problem> {
    let source = via::RelaySource::parse(typed.expose()).map_err(|why| Problem::new(Code::BadRelay, why))?;
    Box::pin(source.resolve(node, Code::BadRelay)).await
}

fn is_off(typed: &Secret<String>) -> bool {
    matches!(typed.expose().to_lowercase().as_str(), "off" | "none")
}

/// Says who has got access to another team's relay by an action that has succeeded.
pub(crate) async fn relay_access_notice(node: &Client, action: &TeamAction) -> Option<String> {
    let (name, typed) = match action {
        TeamAction::Create { team, via: Some(typed), .. } => (team, typed),
        TeamAction::Via { team, address: Some(typed) } if !is_off(typed) => (team, typed),
        _ => return None,
    };
    let source = via::RelaySource::parse(typed.expose()).ok()?;
    let team = node.team(name.clone()).await.ok()?;
    let is_set_for_all = team.role.is_some_and(|role| role >= Role::Admin);
    if is_set_for_all { source.access_notice(&team.name) } else { None }
}

pub async fn run(node: &Client, action: TeamAction) -> Result<TeamOutcome, Problem> {
    let change = async |team: String, change, text| {
        node.change_team(team.clone(), change).await.map(|()| TeamReport::Changed { team, text })
    };
    let report = match action {
        TeamAction::Create { team, via, from, .. } => {
            name::check(&team)?;
            let relay = match &via {
                Some(typed) => Some(address(node, typed).await?),
                None => None,
            };
            return node.create_team(team, relay, from).await.map(TeamOutcome::Created);
        }
        TeamAction::Room { target, keep, with, is_private: true, .. } => {
            return Ok(TeamOutcome::ToCreatePrivate { short_name: target, lifetime: keep, with });
        }
        TeamAction::Room { target, keep, from, .. } => {
            return node.create_team_room(target, keep, from).await.map(TeamOutcome::Created);
        }
        TeamAction::Export { team, folder, includes_private } => {
            return Ok(TeamOutcome::ToExport { team, includes_private, folder });
        }
        TeamAction::List => TeamReport::List(node.teams().await?),
        TeamAction::Members { team } => TeamReport::Members(node.team(team).await?),
        TeamAction::Invitations { team } => TeamReport::Invitations(node.team(team).await?),
        TeamAction::Log { team } => whole_log(node, team).await?,
        TeamAction::Invite { team, who } if who.is_empty() => {
            let text = node.invite_to_team(team.clone(), None).await?;
            let id = Invitation::read(text.expose()).map(|invitation| invitation.key());
            TeamReport::Invitation { team, id, text }
        }
        TeamAction::Invite { team, who } => return invite(node, team, &who).await.map(TeamOutcome::Reported),
        TeamAction::Cancel { team, which } => {
            return cancel(node, team, which.expose()).await.map(TeamOutcome::Reported);
        }
        TeamAction::Remove { team, who, .. } => return remove(node, team, who).await.map(TeamOutcome::Reported),
        TeamAction::Replace { team, who, key, .. } => Box::pin(replacing::run(node, team, &who, &key)).await?,
        TeamAction::Admin { team, who, off, .. } => {
            let person = people::team_member(node, &team, &who).await?;
            let (role, what) = if off { (Role::Member, "an ordinary member") } else { (Role::Admin, "an admin") };
            let text = format!("{} is {what} of {team}", report::name(&person));
            change(team, TeamChange::Role(person.author, role), text).await?
        }
        TeamAction::Owner { team, who, .. } => {
            let person = people::team_member(node, &team, &who).await?;
            let text = format!("{} is the owner of {team}", report::name(&person));
            change(team, TeamChange::Role(person.author, Role::Owner), text).await?
        }
        TeamAction::Leave { team, .. } => {
            change(team.clone(), TeamChange::Leave, format!("you have left {team}")).await?
        }
        TeamAction::Rename { target, title, off } => {
            let title = if off { None } else { Some(title.join(" ")) };
            titles::rename(node, target, title).await?
        }
        TeamAction::Archive { target, off } => {
            let text = format!(
                "{target} is {}",
                if off { "open again" } else { "archived: members can read it, but not write" }
            );
            change(team_of(&target)?, TeamChange::Archive(target, !off), text).await?
        }
        TeamAction::Hide { target, id, off } => Box::pin(hiding::by_id(node, &target, &id, !off)).await?,
        TeamAction::Via { team, address: None } => TeamReport::Relay(node.team(team).await?),
        TeamAction::Via { team, address: Some(text) } => set_relay(node, team, &text).await?,
    };
    Ok(TeamOutcome::Reported(vec![report]))
}

/// `typed` is a relay's address, a team's name, or `off`.
async fn set_relay(node: &Client, team: String, typed: &Secret<String>) -> Result<TeamReport, Problem> {
    let relay = if is_off(typed) { None } else { Some(address(node, typed).await?) };
    let own_role = node.team(team.clone()).await?.role;
    let may_set_for_all = own_role.is_some_and(|role| role >= Role::Admin);
    let text = match relay.as_ref().map(RelayAddress::place) {
        None => format!("{team} uses no relay"),
        Some(place) if !may_set_for_all => {
            format!("this computer reaches {team} through {place}; only an admin sets that for everybody")
        }
        Some(place) => format!(
            "{team} uses the relay {place}, and members follow by themselves; one who cannot reach the team now needs the address from you, for `team via {team} ADDRESS`"
        ),
    };
    node.change_team(team.clone(), TeamChange::Relay(relay)).await?;
    Ok(TeamReport::Changed { team, text })
}

/// If one of the names is wrong, nobody is invited.
async fn invite(node: &Client, team: String, who: &[String]) -> Result<Vec<TeamReport>, Problem> {
    let mut reports = Vec::new();
    for to in find_invitees(node, &team, who).await? {
        let is_reachable = can_get_messages(node, to.author).await?;
        let invitation = node.invite_to_team(team.clone(), Some(to.author)).await?;
        let to_pass_on = if is_reachable { None } else { Some(invitation) };
        reports.push(TeamReport::InvitationSent { team: team.clone(), to, to_pass_on });
    }
    Ok(reports)
}

/// Whether a direct message has a way to somebody: they are connected, or share a room or a team with the user.
async fn can_get_messages(node: &Client, author: AuthorId) -> Result<bool, Problem> {
    let is_connected = node.peers().iter().any(|peer| peer.author == Some(author));
    if is_connected || !node.rooms_with(author).await?.is_empty() {
        return Ok(true);
    }
    let teams = node.teams().await?;
    Ok(teams.iter().any(|team| replacing::role_of(team, author).is_some()))
}

/// Whether an action shows the user to new people. An action that will fail for a wrong name does not.
pub(crate) async fn introduces_user(node: &Client, action: &TeamAction) -> bool {
    match action {
        TeamAction::Create { team, .. } => name::check(team).is_ok(),
        TeamAction::Invite { team, who } => find_invitees(node, team, who).await.is_ok(),
        _ => false,
    }
}

async fn find_invitees(node: &Client, team: &str, who: &[String]) -> Result<Vec<Person>, Problem> {
    let members = node.team(team.to_owned()).await?.members;
    let mut people = Vec::new();
    let refusal = |problem: Problem| Problem { message: format!("nobody was invited: {problem}"), ..problem };
    for name in who.iter().map(|name| name.trim_end_matches(',')) {
        let person = people::recipient(node, name).await.map_err(refusal)?;
        if members.iter().any(|member| member.person.author == person.author) {
            return Err(refusal(TeamError::IsMember(report::name(&person)).into()));
        }
        if !people.contains(&person) {
            people.push(person);
        }
    }
    Ok(people)
}

async fn whole_log(node: &Client, team: String) -> Result<TeamReport, Problem> {
    let mut team = node.team(team).await?;
    team.log = node.team_log(team.name.clone()).await?;
    Ok(TeamReport::Log(team))
}

async fn cancel(node: &Client, team: String, which: &str) -> Result<Vec<TeamReport>, Problem> {
    // An invitation's id is its public key.
    let pasted_id = via::invitation::to_team(which).ok().flatten().map(|invitation| invitation.key());
    let word = which.trim().trim_start_matches('@').to_lowercase();
    let is_meant = |invitation: &OpenInvitation| {
        Some(invitation.id) == pasted_id
            || (word.len() >= MIN_KEY_DIGITS && invitation.id.to_string().starts_with(&word))
            || invitation.to.as_ref().is_some_and(|to| report::name(to).to_lowercase() == word)
    };
    let mut reports = Vec::new();
    for open in node.team(team.clone()).await?.invitations.into_iter().filter(is_meant) {
        node.change_team(team.clone(), TeamChange::Cancel(open.id)).await?;
        reports.push(TeamReport::Changed {
            team: team.clone(),
            text: format!("the invitation {} is cancelled", open.id.short()),
        });
    }
    let why = format!(
        "no such invitation is open: `team invitations {team}` lists those that are. If it was used, \
         `team log {team}` shows who has joined, and `team remove {team} WHO` removes them"
    );
    if reports.is_empty() { Err(Problem::new(Code::NoInvitation, why)) } else { Ok(reports) }
}

async fn remove(node: &Client, team: String, who: Vec<String>) -> Result<Vec<TeamReport>, Problem> {
    let before = node.team(team).await?;
    for name in who {
        let author = people::team_member(node, &before.name, &name).await?.author;
        node.change_team(before.name.clone(), TeamChange::Remove(author)).await?;
    }

    // A removal may take others along. So whoever was a member before, and is none now, is reported.
    let teams_after = node.teams().await?;
    let mut reports = Vec::new();
    for person in before.members.into_iter().map(|member| member.person) {
        let shared =
            teams_after.iter().filter(|team| team.members.iter().any(|member| member.person.author == person.author));
        let teams: Vec<String> = shared.map(|team| team.name.clone()).collect();
        let was_removed = !teams.contains(&before.name);
        if was_removed {
            reports.push(TeamReport::Removed {
                team: before.name.clone(),
                rooms: node.rooms_with(person.author).await?,
                person,
                teams,
            });
        }
    }
    Ok(reports)
}
