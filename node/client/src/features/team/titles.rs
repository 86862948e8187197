//! The titles of teams' rooms: giving one, and showing them.

use std::collections::BTreeMap;

use distchat_node::{Code, RoomName, TeamError, TwinRooms};

use super::{TeamReport, team_of};
use crate::features::private::secret;
use crate::rpc::{Client, Problem};

/// The opening and closing quotation marks of keyboards and phones.
const QUOTES: [(char, char); 4] = [('"', '"'), ('\'', '\''), ('“', '”'), ('„', '“')];

/// What people see in place of rooms' names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Titles {
    /// Each title after its team's name, so that no title can pass for a public room or a person.
    shown: BTreeMap<RoomName, String>,
}

impl Titles {
    /// Returns `None` if the node cannot tell. Rooms then go by their names.
    pub(crate) async fn read(node: &Client) -> Option<Self> {
        let titles = node.team_titles().await.ok()?;
        Some(Self::new(&titles))
    }

    pub(crate) fn new<'a>(titles: impl IntoIterator<Item = (&'a RoomName, &'a String)>) -> Self {
        let mut shown = BTreeMap::new();
        for (room, title) in titles {
            let with_team = format!("{}/{title}", room.team().unwrap_or_default());
            shown.insert(room.clone(), with_team);
        }
        Self { shown }
    }

    /// Returns the room whose title is like a name, as `Design Team` is like `design-team`.
    pub(crate) fn find(&self, name: &str) -> Option<&RoomName> {
        let fits = |shown: &str| shown.split_once('/').is_some_and(|(_, title)| is_alike(title, name));
        let (room, _) = self.shown.iter().find(|(_, shown)| fits(shown.as_str()))?;
        Some(room)
    }

    /// Returns `acme/Design Team`, or the room's name if it has no title. Not yet escaped.
    pub fn shown<'a>(&'a self, room: &'a RoomName) -> &'a str {
        self.shown.get(room).map_or(room.as_str(), String::as_str)
    }

    /// Like [`Self::shown`], followed by the name that commands take.
    pub fn with_name(&self, room: &RoomName) -> String {
        match self.shown.get(room) {
            Some(shown) => format!("{shown} ({room})"),
            None => room.to_string(),
        }
    }
}

/// Returns the title of a private room that replaces another, such as `deal without Cy`.
pub(crate) fn without(old_title: &str, left_out: &str) -> String {
    /// The node refuses a longer title.
    const MAX_CHARS: usize = 64;
    format!("{} without {left_out}", shared_part(old_title)).chars().take(MAX_CHARS).collect()
}

/// Whether [`without`] makes this title of the old one.
pub(super) fn is_without_somebody(title: &str, old_title: &str) -> bool {
    let up_to_names = without(old_title, "");
    title.starts_with(&up_to_names)
}

/// Takes off what tells a title from another on this computer only: `(private)`, `(by Ana)` or `(2)`.
pub(super) fn shared_part(title: &str) -> &str {
    let Some((shared, suffix)) = title.strip_suffix(')').and_then(|rest| rest.rsplit_once(" (")) else { return title };
    let is_local = suffix == "private" || suffix.starts_with("by ") || suffix.parse::<u8>().is_ok();
    if is_local { shared } else { title }
}

/// Whether a title and a name differ only in case, spaces and punctuation.
pub(super) fn is_alike(title: &str, name: &str) -> bool {
    let letters = |text: &str| text.to_lowercase().replace(|c: char| c == ' ' || c.is_ascii_punctuation(), "");
    letters(title) == letters(name)
}

/// Returns the team's room whose title a public room is named like.
pub(crate) async fn namesake(node: &Client, room: &RoomName) -> Option<RoomName> {
    if !room.is_public() {
        return None;
    }
    let titles = Titles::read(node).await?;
    titles.find(room.as_str()).cloned()
}

/// Returns a room and its twins, if it has any.
pub(crate) async fn twins_of(node: &Client, room: &RoomName) -> Option<TwinRooms> {
    let team = room.team()?.to_owned();
    let all = node.team_twins(team).await.ok()?;
    all.into_iter().find(|twins| twins.rooms.contains_key(room))
}

/// Takes the quotation marks off a title that was typed in a chat, where no shell does that.
pub(super) fn unquoted(text: &str) -> String {
    let inside = QUOTES.into_iter().find_map(|(open, close)| text.strip_prefix(open)?.strip_suffix(close));
    inside.unwrap_or(text).to_owned()
}

/// Gives a room a title, or takes its title away.
pub(super) async fn rename(node: &Client, room: RoomName, title: Option<String>) -> Result<TeamReport, Problem> {
    let has_secret = |text: &str| secret::find(text).is_some() || secret::has_relay_address(text);
    if title.as_deref().is_some_and(has_secret) {
        return Err(Problem::new(
            Code::BadLabel,
            "this looks like an invitation or a relay's address, not like a title",
        ));
    }
    let team = node.team(team_of(&room)?).await?;
    let is_private = team.private_rooms.iter().any(|private| private.room == room);
    if !team.rooms.contains(&room) && !is_private {
        return Err(TeamError::UnknownRoom(room).into());
    }
    node.visit_room(&room).await?;
    node.rename_team_room(room.clone(), title).await?;
    // The title is read back, because the node adds digits to one that clashes with another.
    let titles = node.team_titles().await?;
    let text = match titles.get(&room) {
        Some(title) if is_private => format!("the private room is now titled “{title}”"),
        Some(title) => format!("{room} is now titled “{title}”; in commands it stays {room}"),
        None => format!("{room} has no title"),
    };
    Ok(TeamReport::Renamed { team: team.name, text })
}
