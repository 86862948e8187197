//! How a chat begins: its options, and the opening of its rooms.

use std::path::PathBuf;
use std::time::Duration;

use distchat_node::{ProfileState, RoomName, StateChange, TeamStanding};

use crate::base::room_kind::RoomKind;
use crate::execute::review::target;
use crate::execute::{Outcome, commands, profile};
use crate::features::homes::new_room;
use crate::features::private;
use crate::model::report::Report;
use crate::rpc::{Client, Problem};

/// The room of a chat that names none.
pub const DEFAULT_ROOM: &str = "lobby";

/// The options that all chats have.
#[derive(Clone, Debug)]
pub struct SessionOptions {
    pub rooms: Vec<RoomName>,
    /// Whether the user has named the rooms for this run.
    pub rooms_are_given: bool,
    /// The nick that was given for this run.
    pub nick: Option<String>,
    /// How long to wait at the end until others have the messages.
    pub linger: Duration,
    /// Whether the user has set `linger`. It then also limits the wait for files.
    pub linger_is_given: bool,
    /// Where files are saved, if not in the usual folder.
    pub download_dir: Option<PathBuf>,
    /// Whether a script gets what is written in conversations that are not accepted yet.
    pub requests: bool,
    /// A notice that another process's node is used.
    pub attached: Option<String>,
    /// What a person is told in place of `attached`, if that process is a chat, too.
    pub second_window: Option<String>,
}

/// How a chat begins on a profile with a team or a private room, if the user has named no room. What they write first is
/// probably not meant for the public.
#[derive(Clone, Debug, Default)]
pub struct PrivateStart {
    /// The room to begin in. A newcomer who waits to be let into a team has none.
    pub room: Option<RoomName>,
    /// Tells such a newcomer why no room is shown.
    pub notice: Option<String>,
}

impl PrivateStart {
    /// Without a team, a user who has joined a public room before is taken to mean it.
    async fn without_team(node: &Client, state: &ProfileState) -> Result<Option<Self>, Problem> {
        if state.joined.iter().any(RoomName::is_public) {
            return Ok(None);
        }
        let successions = node.successions().await?;
        let is_earlier = |room: &RoomName| successions.iter().any(|succession| succession.earlier == *room);
        let mut open_rooms = node.rooms().into_iter().map(|info| info.name);
        let room = open_rooms.find(|room| RoomKind::of(room) == RoomKind::Private && !is_earlier(room));
        Ok(room.map(|room| Self { room: Some(room), notice: None }))
    }
}

impl SessionOptions {
    /// Returns `None` if the chat may begin in a public room.
    pub async fn private_start(&self, node: &Client) -> Result<Option<PrivateStart>, Problem> {
        if self.rooms_are_given {
            return Ok(None);
        }
        let mut teams = node.teams().await?;
        teams.retain(|team| {
            matches!(team.standing, TeamStanding::Member | TeamStanding::Joining | TeamStanding::Behind)
        });
        let state = node.profile_state().await?;
        if teams.is_empty() {
            return PrivateStart::without_team(node, &state).await;
        }
        for team in &teams {
            // A room that is not open was left, and beginning in it would enter it again.
            let is_in_use = |room: &&RoomName| {
                node.room_info(room).is_some() && !state.is_closed(room) && !team.archived.contains(room)
            };
            if let Some(room) = team.rooms.iter().find(is_in_use) {
                return Ok(Some(PrivateStart { room: Some(room.clone()), notice: None }));
            }
        }
        let awaited = teams.iter().find(|team| team.standing == TeamStanding::Joining);
        let notice =
            awaited.map(|team| format!("you are not in {} yet: its rooms come once a member is online", team.name));
        Ok(Some(PrivateStart { room: None, notice }))
    }

    /// Says why a script may not mean the readers of its first room, and how it goes on.
    pub async fn doubt_about_script(&self, node: &Client, room: &RoomName) -> Result<Option<String>, Problem> {
        if let Some(start) = self.private_start(node).await? {
            let example = start.room.as_ref().map_or("TEAM/ROOM", RoomName::as_str);
            return Ok(Some(format!(
                "this profile has a team or a private room, so name the room: `--room {example}`, or `--room {room}` for \
                 everybody on this network"
            )));
        }
        // The default room is known to be public, so whoever names it means that.
        if self.rooms_are_given && room.as_str() == DEFAULT_ROOM {
            return Ok(None);
        }
        let is_person = false;
        let doubt = target::doubt(node, room, is_person).await?;
        Ok(doubt.map(|doubt| target::refusal_in_pipe(&doubt, room)))
    }

    /// Drops a script's nick if it would replace the name of a person who uses the profile. Returns the notice about that.
    pub async fn keep_persons_name(&mut self, node: &Client) -> Result<Option<String>, Problem> {
        let Some(nick) = &self.nick else { return Ok(None) };
        let name = node.profile_state().await?.nick;
        let Some(name) = name.filter(|name| name != nick) else { return Ok(None) };
        self.nick = None;
        let notice = profile::kept_name_notice(&name);
        // The node may have been started with the nick.
        node.change_state(StateChange::Nick(name)).await?;
        Ok(Some(notice))
    }

    /// Returns the rooms in which a person begins: those given, or else those joined and that of `private_start`, or else the
    /// default ones.
    pub fn first_rooms(&self, state: &ProfileState, private_start: Option<&PrivateStart>) -> Vec<RoomName> {
        let Some(private_start) = private_start else {
            return if self.rooms_are_given || state.joined.is_empty() {
                self.rooms.clone()
            } else {
                state.joined.clone()
            };
        };
        let mut rooms = state.joined.clone();
        rooms.extend(private_start.room.clone().filter(|room| !state.joined.contains(room)));
        rooms
    }

    /// If a person has left the first of these rooms for a [new one](new_room) on this network, puts that first, so that they
    /// meet the others there again. Returns the notice about that.
    pub async fn resume_new_room(&mut self, node: &Client, state: &ProfileState) -> Option<String> {
        let given = self.rooms.first()?.clone();
        let new = new_room::joined_here(node, &given, &state.joined).await?;
        if self.rooms.contains(&new) {
            return None;
        }
        let notice = format!("you are in {new}, as last time on this network; /join {given} goes to your own {given}");
        self.rooms.insert(0, new);
        Some(notice)
    }
}

/// Opens rooms. The first one becomes the current room. If it cannot be opened, none does: another has other readers.
async fn open_each(node: &Client, rooms: Vec<RoomName>, is_visit: bool) -> Outcome {
    let mut outcome = Outcome::default();
    let first_room = rooms.first().cloned();
    let mut has_opened_any = false;
    for name in rooms {
        // A room that another program has already opened sends no event, so it is reported here.
        outcome.reports.extend(node.room_info(&name).map(Report::Switched));
        let opened = if is_visit { node.visit_room(&name).await } else { node.open_room(&name).await };
        match opened {
            Ok(_) => {
                has_opened_any = true;
                if first_room.as_ref() == Some(&name) {
                    outcome.current = Some(name);
                }
            }
            Err(error) => {
                outcome.failure.get_or_insert_with(|| format!("no room could be opened: {error}"));
                outcome.reports.push(error.into());
            }
        }
    }
    // It is a failure only if no room at all has opened.
    if has_opened_any {
        outcome.failure = None;
    }
    outcome
}

/// Opens rooms for a script that may only read them. The profile does not come to use them, so a retry is refused, too.
pub async fn visit(node: Client, rooms: Vec<RoomName>, nick: Option<String>) -> Outcome {
    let is_visit = true;
    let mut outcome = open_each(&node, rooms, is_visit).await;
    outcome.nick = nick;
    add_first_notices(&node, &mut outcome).await;
    outcome
}

/// Opens rooms, of which the first becomes the current room.
///
/// `nick` is posted in all open rooms. If the user `is_person`, and not a script, it is also saved in the profile.
pub async fn open(node: Client, rooms: Vec<RoomName>, nick: Option<String>, is_person: bool) -> Outcome {
    let is_visit = false;
    let mut outcome = open_each(&node, rooms, is_visit).await;
    if let Some(nick) = nick {
        let mut rooms = node.rooms();
        // A name is a message that stays in the room for good, so it should not be repeated.
        rooms.retain(|room| room.nick.as_ref() != Some(&nick));
        match profile::set_nick(&node, rooms, &nick, is_person).await {
            Ok(failed_rooms) => outcome.reports.extend(failed_rooms),
            Err(problem) => outcome.reports.push(problem.into()),
        }
        if !is_person {
            outcome.nick = Some(nick);
        }
    }
    outcome
}

/// Opens the first rooms of a chat, and reports the requests and invitations that wait.
///
/// A person's own node also receives again the rooms of their teams that were left, so that mentions there arrive.
pub async fn begin(node: Client, rooms: Vec<RoomName>, nick: Option<String>, is_person: bool) -> Outcome {
    let mut outcome = open(node.clone(), rooms, nick, is_person).await;
    if is_person {
        match commands::receive_left_rooms(&node).await {
            Ok(notice) => outcome.reports.extend(notice),
            Err(problem) => outcome.reports.push(problem.into()),
        }
    }
    add_first_notices(&node, &mut outcome).await;
    outcome
}

/// Points to a private namesake of the current room, and to the requests and invitations that wait.
async fn add_first_notices(node: &Client, outcome: &mut Outcome) {
    outcome.reports.extend(outcome.current.as_ref().and_then(|room| commands::namesake_notice(node, room)));
    outcome.reports.extend(private::waiting(node).await.into_iter().map(Report::Private));
}
