//! What users are told about teams, as text and as JSON.

use distchat_node::{
    AuthorId, OpenInvitation, Person, PrivateTeamRoom, Role, RoomName, Secret, Team, TeamEvent, TeamEventKind,
    TeamMember, TeamStanding,
};
use serde_json::{Value, json};

use super::lookup;
use crate::base::clock::{self, Clock};
use crate::base::destination::Destination;
use crate::base::escape::visible;
use crate::base::hints::{Hints, Step};

#[derive(Clone, Debug)]
pub enum TeamReport {
    List(Vec<Team>),
    Members(Team),
    Invitations(Team),
    Log(Team),
    Relay(Team),
    Invitation {
        team: String,
        /// An invitation has a key pair of its own, whose public key identifies it.
        id: Option<AuthorId>,
        text: Secret<String>,
    },
    Renamed {
        team: String,
        text: String,
    },
    InvitationSent {
        team: String,
        to: Person,
        /// The invitation, if a direct message has no way to them.
        to_pass_on: Option<Secret<String>>,
    },
    PrivateRoomCreated {
        room: RoomName,
        text: String,
    },
    /// The user has added a colleague to a private room.
    Added {
        room: RoomName,
        to: AuthorId,
        text: String,
    },
    /// With the rooms and the teams that the user still shares with them.
    Removed {
        team: String,
        person: Person,
        rooms: Vec<RoomName>,
        teams: Vec<String>,
    },
    /// The user has changed something else.
    Changed {
        team: String,
        text: String,
    },
    /// No other member has the user's change yet.
    Undelivered {
        team: String,
        text: String,
    },
    /// A change in the team's log, by any member.
    Event {
        team: String,
        event: TeamEvent,
    },
}

impl TeamReport {
    /// Returns rows of data, and a notice. The rows are escaped; the caller must escape the notice.
    pub fn text(&self, hints: Hints, clock: &Clock, destination: Destination) -> (Vec<String>, Option<String>) {
        let prefix = hints.prefix();
        let notice = |text| (Vec::new(), Some(text));
        let (rows, notice): (Vec<String>, _) = match self {
            Self::List(teams) if teams.is_empty() => {
                notice(format!("you are in no team; `{prefix}team create NAME` makes one"))
            }
            Self::List(teams) => {
                let twins: Vec<String> = teams.iter().flat_map(|team| &team.twins).map(ToString::to_string).collect();
                let rows = teams.iter().flat_map(|team| overview(team, destination)).collect();
                (rows, (!twins.is_empty()).then(|| twins.join(". ")))
            }
            Self::Members(team) if team.role.is_none() => notice(format!("{}: {}", team.name, standing(team))),
            Self::Members(team) => {
                let alerts: Vec<String> = team.alerts.iter().map(TeamEvent::to_string).collect();
                (team.members.iter().map(member).collect(), (!alerts.is_empty()).then(|| alerts.join(". ")))
            }
            Self::Invitations(team) if team.invitations.is_empty() => {
                notice(format!("{} has no open invitation", team.name))
            }
            Self::Invitations(team) => (team.invitations.iter().map(|open| invitation(open, clock)).collect(), None),
            Self::Log(team) => {
                (team.log.iter().map(|event| format!("{}  {event}", clock.date_time(event.time_ms))).collect(), None)
            }
            Self::Relay(Team { name, relay: None, .. }) => {
                notice(format!("{name} has no relay; `{prefix}team via {name} ADDRESS` sets one"))
            }
            Self::Relay(Team { relay: Some(relay), .. }) => (vec![relay.clone()], None),
            Self::Invitation { team, id, text } => {
                let verb = if hints == Hints::Controls { "use" } else { "run" };
                let accept = format!("{verb} {}", hints.word(Step::Accept));
                let cancel =
                    id.map(|id| format!("; `{prefix}team cancel {team} {}` ends it", id.short())).unwrap_or_default();
                (
                    vec![text.expose().clone()],
                    Some(format!(
                        "with this, one person can join {team} within a week, and read all its history: they {accept}{cancel}"
                    )),
                )
            }
            Self::InvitationSent { team, to, to_pass_on: None } => {
                notice(format!("{} ({}) is invited to {team}", name(to), to.author.short()))
            }
            Self::InvitationSent { team, to, to_pass_on: Some(invitation) } => {
                let text = format!(
                    "{} ({}) is invited to {team}, but is not online here and shares no room with you, so pass this \
                     invitation on to them; it works only for their key",
                    name(to),
                    to.author.short()
                );
                (vec![invitation.expose().clone()], Some(text))
            }
            Self::Removed { team, person, rooms, teams } => {
                let mut shared: Vec<String> = rooms.iter().map(RoomName::to_string).collect();
                shared.extend(teams.iter().map(|other| format!("the team {other}")));
                let still = if shared.is_empty() {
                    String::new()
                } else {
                    format!("; you still share these with them: {}", shared.join(", "))
                };
                notice(format!("you removed {} from {team}{still}", name(person)))
            }
            // A script needs the local name to post there.
            Self::PrivateRoomCreated { room, text } if hints == Hints::Shell && destination == Destination::Pipe => {
                (vec![room.to_string()], Some(text.clone()))
            }
            Self::PrivateRoomCreated { text, .. }
            | Self::Added { text, .. }
            | Self::Changed { text, .. }
            | Self::Renamed { text, .. }
            | Self::Undelivered { text, .. } => notice(text.clone()),
            Self::Event { team, event } => notice(format!("{team}: {event}")),
        };
        (rows.iter().map(|row| visible(row).to_string()).collect(), notice)
    }

    /// The invitation that the user has to pass on, if this report has one.
    pub fn invitation(&self) -> Option<&str> {
        match self {
            Self::Invitation { text, .. } | Self::InvitationSent { to_pass_on: Some(text), .. } => Some(text.expose()),
            _ => None,
        }
    }

    pub fn json(&self) -> Value {
        let events = |all: &[TeamEvent]| all.iter().map(event_json).collect::<Value>();
        match self {
            Self::List(teams) => {
                let teams: Value = teams.iter().map(team_json).collect();
                json!({"event": "teams", "teams": teams})
            }
            Self::Members(team) => {
                let members: Value = team.members.iter().map(member_json).collect();
                json!({"event": "team_members", "team": team.name, "standing": team.standing, "members": members, "alerts": events(&team.alerts)})
            }
            Self::Invitations(team) => {
                let invitations: Value = team.invitations.iter().map(invitation_json).collect();
                json!({"event": "team_invitations", "team": team.name, "invitations": invitations})
            }
            Self::Log(team) => json!({"event": "team_log", "team": team.name, "log": events(&team.log)}),
            Self::Relay(team) => json!({"event": "team_relay", "team": team.name, "relay": team.relay}),
            Self::Invitation { team, id, text } => {
                json!({"event": "team_invitation", "team": team, "id": id, "invitation": text})
            }
            Self::InvitationSent { team, to, to_pass_on } => {
                let mut object = json!({"event": "team_invitation_sent", "team": team, "to": to.author});
                if let Some(invitation) = to_pass_on {
                    object["invitation"] = json!(invitation);
                }
                object
            }
            Self::Removed { team, person, rooms, teams } => {
                json!({"event": "team_removed", "team": team, "author": person.author, "shared_rooms": rooms, "shared_teams": teams})
            }
            Self::PrivateRoomCreated { room, .. } => json!({"event": "joined", "room": room}),
            Self::Added { room, to, .. } => json!({"event": "invitation_sent", "room": room, "to": to}),
            Self::Changed { team, text } | Self::Renamed { team, text } => {
                json!({"event": "team_changed", "team": team, "message": text})
            }
            Self::Undelivered { team, text } => json!({"event": "team_undelivered", "team": team, "message": text}),
            Self::Event { team, event } => json!({"event": "team", "team": team, "change": event_json(event)}),
        }
    }
}

fn team_json(team: &Team) -> Value {
    let Team { name, standing, role, rooms, archived, relay, titles, twins, .. } = team;
    let mut object = json!({
        "team": name, "standing": standing, "role": role, "rooms": rooms, "archived": archived, "relay": relay,
        "titles": titles, "twins": twins,
    });
    if let Some(progress) = team.join_progress {
        object["join_progress"] = json!(progress);
    }
    if !team.private_rooms.is_empty() {
        object["private_rooms"] = team.private_rooms.iter().map(private_room_json).collect();
    }
    object
}

fn private_room_json(private: &PrivateTeamRoom) -> Value {
    let PrivateTeamRoom { room, label, is_group, is_left, members, former, .. } = private;
    let mut object =
        json!({"room": room, "label": label, "group": is_group, "left": is_left, "members": members, "former": former});
    if private.is_lapsed {
        object["lapsed"] = json!(true);
    }
    object
}

fn member_json(member: &TeamMember) -> Value {
    let TeamMember { person, role, online, is_unaware, .. } = member;
    json!({"author": person.author, "nick": person.nick, "role": role, "online": online, "unaware": is_unaware})
}

fn invitation_json(open: &OpenInvitation) -> Value {
    json!({"id": open.id, "by": open.by, "to": open.to, "expires": clock::rfc3339(open.expires_ms)})
}

fn event_json(event: &TeamEvent) -> Value {
    json!({"time": clock::rfc3339(event.time_ms), "by": event.by, "kind": event.kind, "message": event.to_string()})
}

pub fn name(person: &Person) -> String {
    person.nick.clone().unwrap_or_else(|| person.author.short())
}

pub(crate) fn names<'a>(people: impl IntoIterator<Item = &'a Person>) -> String {
    people.into_iter().map(name).collect::<Vec<_>>().join(", ")
}

pub fn role(role: Role) -> &'static str {
    match role {
        Role::Owner => "owner",
        Role::Admin => "admin",
        _ => "member",
    }
}

/// Says what the user is to a team.
pub fn standing(team: &Team) -> String {
    if let Some(progress) = team.join_progress {
        return progress.to_string();
    }
    match (team.standing, team.role) {
        (TeamStanding::Refused(why), _) => return why.to_string(),
        (TeamStanding::Joining, _) => "you join once a member is online",
        (TeamStanding::Behind, _) => "offline until this computer meets a member who is up to date",
        (TeamStanding::Left, _) if team.is_inherited => "your new key is not in it yet; its rooms are read-only",
        (TeamStanding::Left, _) => "you have left; its rooms are read-only",
        (_, Some(Role::Owner)) => "you are the owner",
        (_, Some(Role::Admin)) => "you are an admin",
        (_, Some(_)) => "you are a member",
        (_, None) => "you were removed; its rooms are read-only",
    }
    .to_owned()
}

fn overview(team: &Team, destination: Destination) -> impl Iterator<Item = String> {
    let room = move |room: &RoomName| {
        let title = team.titles.get(room).map(|title| format!(" “{title}”")).unwrap_or_default();
        let mark = if team.archived.contains(room) { " (archived)" } else { "" };
        format!("  {room}{title}{mark}")
    };
    let heading = format!("{}: {}", team.name, standing(team));
    let private_rooms = team.private_rooms.iter().map(move |private| private_room(team, private, destination));
    [heading].into_iter().chain(team.rooms.iter().map(room)).chain(private_rooms)
}

/// In a pipe, the row begins with the local name: this list is where scripts get it.
fn private_room(team: &Team, private: &PrivateTeamRoom, destination: Destination) -> String {
    let title = team.titles.get(&private.room).unwrap_or(&private.label);
    let sort = if private.is_group { "group message" } else { "private" };
    let people = if private.is_left {
        "you have left".to_owned()
    } else if private.is_lapsed {
        "you get nothing new".to_owned()
    } else {
        names(&private.members)
    };
    let name = match destination {
        Destination::Pipe => format!("{} “{title}”", private.room),
        Destination::Screen if private.is_group => title.clone(),
        Destination::Screen => {
            let typed = lookup::name_to_type(team, private);
            if typed.label() == title.as_str() { typed.to_string() } else { format!("{typed} “{title}”") }
        }
    };
    format!("  {name} ({sort}: {people})")
}

fn member(member: &TeamMember) -> String {
    let mut notes = String::new();
    if member.own {
        notes += ", you";
    } else if member.online {
        notes += ", online";
    }
    if member.is_unaware {
        notes += ", has not yet heard of the last removal";
    }
    format!("{}  {}  ({}{notes})", member.person.author.short(), name(&member.person), role(member.role))
}

fn invitation(open: &OpenInvitation, clock: &Clock) -> String {
    let to = open.to.as_ref().map_or("whoever has it".to_owned(), name);
    format!("{}  for {to}, by {}, until {}", open.id.short(), name(&open.by), clock.date_time(open.expires_ms))
}

/// Words a team's event for `reader`, who is "you" among those added to a private room. Not yet escaped.
pub fn news(team: &str, mut event: TeamEvent, reader: AuthorId) -> String {
    if let TeamEventKind::Added { people, .. } = &mut event.kind
        && let Some(person) = people.iter_mut().find(|person| person.author == reader)
    {
        person.nick = Some("you".to_owned());
    }
    format!("{team}: {event}")
}
