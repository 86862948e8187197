//! Which room a typed name means.
//!
//! A private room's local name ends in digits: `acme/deal-3fa9c1`. Its *short name* `acme/deal` leads to it for as long
//! as no other room has that name.

use std::time::Duration;

use distchat_node::{Code, PrivateTeamRoom, RoomName, Team};
use tokio::time::{Instant, timeout_at};

use super::report::{self, names};
use super::{departures, groups, joining, sync, titles};
use crate::base::room_kind::RoomKind;
use crate::features::private::people;
use crate::rpc::{Client, Problem};

/// How long an invitation may take to arrive from a colleague who is online.
const INVITATION_WAIT: Duration = Duration::from_secs(8);
/// The same for a name without digits, which is more likely a typo.
const SHORT_NAME_WAIT: Duration = Duration::from_secs(1);
/// How long a message to a list of people waits for the team's roster. It is not stored until then.
const ROSTER_WAIT: Duration = Duration::from_secs(8);

/// What a room is named for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// Anything that would do no harm in an open room of that name, such as reading, leaving or inviting.
    Harmless,
    PersonWrites,
    ScriptWrites,
}

impl Purpose {
    pub fn writing(is_person: bool) -> Self {
        if is_person { Self::PersonWrites } else { Self::ScriptWrites }
    }
}

/// What a list of people leads to if the user has no group message with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IfNoGroup {
    Create,
    Fail,
}

/// An open room whose name is also the short name of private rooms.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Clash {
    pub warning: String,
    pub(crate) private_rooms: Vec<RoomName>,
}

impl Clash {
    pub(super) fn of(team: &Team, room: &RoomName) -> Option<Self> {
        let mut fitting = fitting(team, room);
        fitting.retain(|private| !private.is_left);
        if fitting.is_empty() || !team.rooms.contains(room) {
            return None;
        }
        let described = describe(team, &fitting, Purpose::ScriptWrites);
        let warning = format!("the whole team can read {room}; your private room is {described}");
        Some(Self { warning, private_rooms: fitting.iter().map(|private| private.room.clone()).collect() })
    }
}

/// Like [`Client::resolve`], but also takes a short name.
pub(crate) async fn resolve(node: &Client, typed: &RoomName, purpose: Purpose) -> Result<RoomName, Problem> {
    if typed.is_conversation() && purpose == Purpose::ScriptWrites {
        people::refuse_ambiguous(node, typed.as_str()).await?;
    }
    let unknown = match node.resolve(typed).await {
        Ok(room) => return Ok(room),
        Err(problem) => problem,
    };
    let Some(team) = team_with(node, typed).await else { return Err(unknown) };
    let fitting = fitting(&team, typed);
    let why = match &fitting[..] {
        [] => return Err(Box::pin(joining::explain(node, unknown)).await),
        [only] if purpose != Purpose::ScriptWrites => return Ok(only.room.clone()),
        [only] => format!(
            "a script must call this private room {}, because anybody in the team can create an open room {typed}",
            only.room
        ),
        several => format!("{typed} may mean {}: give the whole name", describe(&team, several, purpose)),
    };
    Err(Problem::new(Code::BadRoom, why))
}

/// Replaces a short name by the local name. Any other name stays, also an unknown one: the caller has an error for that.
pub(crate) async fn expand(node: &Client, room: &mut RoomName, purpose: Purpose) -> Result<(), Problem> {
    if room.team().is_none() {
        return Ok(());
    }
    let found = resolve(node, room, purpose).await;
    match found {
        Ok(resolved) => *room = resolved,
        Err(problem) if problem.code == Code::BadRoom => return Err(problem),
        Err(_) => {}
    }
    Ok(())
}

/// Resolves a room on the command line. A node that has just started first fetches what the name may depend on.
pub async fn resolve_argument(
    node: &Client,
    typed: &RoomName,
    purpose: Purpose,
    if_no_group: IfNoGroup,
    patience: Duration,
) -> Result<RoomName, Problem> {
    if let Some(people) = groups::listed_in(node, typed).await {
        return resolve_group(node, &people, if_no_group, patience).await;
    }
    if typed.is_conversation() && Box::pin(groups::begins_list(node, typed.label())).await {
        let why = format!("the list of people ends in a comma: write it without spaces, as in {typed}WHO");
        return Err(Problem::new(Code::UnknownPerson, why));
    }
    let mut found = resolve(node, typed, purpose).await;
    let Some(team) = typed.team() else { return found };
    let is_short_name = found.as_ref().is_ok_and(|room| room != typed && RoomKind::of(room).is_unlisted());
    if is_short_name && purpose == Purpose::PersonWrites {
        // Meanwhile, a member may have begun a room of the same name without somebody.
        Box::pin(sync::catch_up_all(node, patience)).await?;
        return resolve(node, typed, purpose).await;
    }
    if node.is_attached() {
        return found;
    }
    // Somebody who returns to a team still has its rooms, but needs the answer like any newcomer.
    if found.is_err() || Box::pin(joining::awaits_mail(node, team)).await {
        // While this node was away, another member may have created the room, or added the user to it.
        sync::catch_up(node, team, patience).await?;
        found = resolve(node, typed, purpose).await;
    }
    if let Ok(room) = &found
        && Box::pin(departures::is_lapsed(node, room)).await
    {
        Box::pin(sync::catch_up_all(node, patience)).await?;
    }
    if !is_unknown(&found) || !sync::is_reachable(&node.team(team.to_owned()).await?) {
        return found;
    }
    Box::pin(sync::catch_up_private_rooms(node, patience)).await?;
    let limit = if RoomKind::of(typed).is_unlisted() { INVITATION_WAIT } else { SHORT_NAME_WAIT };
    wait_for_room(node, typed, purpose, patience.min(limit)).await
}

/// Resolves a name as soon as its room has arrived. Nothing announces a conversation that a colleague is about to open.
async fn wait_for_room(
    node: &Client,
    typed: &RoomName,
    purpose: Purpose,
    patience: Duration,
) -> Result<RoomName, Problem> {
    let deadline = Instant::now() + patience;
    let mut notices = node.more_notices().await;
    let mut found = resolve(node, typed, purpose).await;
    while is_unknown(&found) && Instant::now() < deadline {
        let has_node_ended = matches!(timeout_at(deadline, notices.next()).await, Ok(None));
        if has_node_ended {
            break;
        }
        found = resolve(node, typed, purpose).await;
    }
    found
}

fn is_unknown(found: &Result<RoomName, Problem>) -> bool {
    found.as_ref().is_err_and(|problem| problem.code == Code::NoSuchRoom)
}

async fn resolve_group(
    node: &Client,
    people: &[String],
    if_no_group: IfNoGroup,
    patience: Duration,
) -> Result<RoomName, Problem> {
    let may_write = if_no_group == IfNoGroup::Create;
    if may_write
        && !node.is_attached()
        && let Ok(group) = groups::find(node, people).await
        && let Some(team) = group.team()
    {
        // A member who has left or returned while this node was off would get nothing there.
        sync::wait(node, team, patience.min(ROSTER_WAIT)).await?;
    }
    if groups::find(node, people).await.is_err() {
        // One of the others may have begun it.
        sync::catch_up_all(node, patience).await?;
    }
    match if_no_group {
        IfNoGroup::Fail => match groups::find(node, people).await {
            Err(problem) if problem.code != Code::AmbiguousPerson => {
                groups::find_with_former(node, people).await.ok_or(problem)
            }
            found => found,
        },
        IfNoGroup::Create => groups::open(node, people).await,
    }
}

/// Warns if an open room's name is also the short name of a private one.
pub async fn clash_warning(node: &Client, room: &RoomName) -> Option<String> {
    let team = team_with(node, room).await?;
    Clash::of(&team, room).map(|clash| clash.warning)
}

async fn team_with(node: &Client, room: &RoomName) -> Option<Team> {
    let name = room.team()?.to_owned();
    node.team(name).await.ok()
}

/// Returns the private rooms that a name may mean. Of several rooms `deal`, `deal-with-cy` means those with Cy.
pub(crate) fn fitting<'a>(team: &'a Team, short_name: &RoomName) -> Vec<&'a PrivateTeamRoom> {
    let exact = called(team, short_name.label());
    let Some((label, who)) = short_name.label().rsplit_once("-with-") else { return exact };
    let mut namesakes = called(team, label);
    if !exact.is_empty() || namesakes.len() < 2 {
        return exact;
    }
    namesakes.retain(|private| names_in(private).iter().any(|name| titles::is_alike(name, who)));
    namesakes
}

fn names_in(private: &PrivateTeamRoom) -> Vec<String> {
    private.members.iter().chain(&private.former).map(report::name).collect()
}

/// Returns the private rooms with this label or title. One that was left counts only if no other fits.
fn called<'a>(team: &'a Team, label: &str) -> Vec<&'a PrivateTeamRoom> {
    let mut fitting = Vec::new();
    for private in &team.private_rooms {
        let has_title = team.titles.get(&private.room).is_some_and(|title| titles::is_alike(title, label));
        if !private.is_group && (private.label == label || has_title || is_titled(team, private, label)) {
            fitting.push(private);
        }
    }
    // A room gives its former name up only to one with fewer readers, so the name never leads to somebody new.
    let (titled, mut renamed): (Vec<_>, Vec<_>) =
        fitting.into_iter().partition(|private| is_titled(team, private, label));
    renamed.retain(|old| !titled.iter().any(|new| !new.is_left && has_fewer_readers(new, old)));
    let mut fitting = [titled, renamed].concat();
    // A familiar title must not lead quietly to the room that somebody left out still reads.
    for private in &team.private_rooms {
        if !fitting.contains(&private) && fitting.iter().any(|old| replaces(team, private, old)) {
            fitting.push(private);
        }
    }
    if fitting.iter().any(|private| !private.is_left) {
        fitting.retain(|private| !private.is_left);
    }
    fitting
}

/// Whether a room has this title, or would have it but for a clash.
fn is_titled(team: &Team, private: &PrivateTeamRoom, name: &str) -> bool {
    let title = team.titles.get(&private.room).unwrap_or(&private.label);
    titles::is_alike(titles::shared_part(title), name)
}

fn has_fewer_readers(room: &PrivateTeamRoom, other: &PrivateTeamRoom) -> bool {
    room.members.len() < other.members.len() && room.members.iter().all(|member| other.members.contains(member))
}

/// Whether a room's title says that it is the other one without somebody. Renaming either of them tells them apart.
fn replaces(team: &Team, new: &PrivateTeamRoom, old: &PrivateTeamRoom) -> bool {
    let Some(new_title) = team.titles.get(&new.room) else { return false };
    let Some(old_title) = team.titles.get(&old.room) else { return false };
    new.label == old.label && titles::is_without_somebody(new_title, old_title)
}

/// Returns the name that a person types for a private room. It has digits only if neither its title nor a member sets
/// it apart.
pub fn name_to_type(team: &Team, private: &PrivateTeamRoom) -> RoomName {
    let title = team.titles.get(&private.room).unwrap_or(&private.label);
    let mut candidates = vec![title.clone()];
    candidates.extend(names_in(private).iter().map(|name| format!("{title} with {name}")));
    let mut short_names = candidates.iter().filter_map(|candidate| hyphenated(team, candidate));
    let is_unambiguous = |name: &RoomName| !team.rooms.contains(name) && fitting(team, name) == [private];
    short_names.find(is_unambiguous).unwrap_or_else(|| private.room.clone())
}

fn hyphenated(team: &Team, title: &str) -> Option<RoomName> {
    let words: Vec<&str> = title.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect();
    RoomName::parse_local(&format!("{}/{}", team.name, words.join("-"))).ok()
}

/// Lists rooms with their members, under names that work for this purpose.
fn describe(team: &Team, rooms: &[&PrivateTeamRoom], purpose: Purpose) -> String {
    let mut described = Vec::new();
    for private in rooms {
        let name = if purpose == Purpose::ScriptWrites { private.room.clone() } else { name_to_type(team, private) };
        described.push(format!("`{name}` ({})", names(&private.members)));
    }
    described.join(" or ")
}
