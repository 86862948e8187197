//! What the members of a team's private room should know of those who have left the team, or have returned to it.

use distchat_node::{AUTO_FETCH, AuthorId, ByteSize, FileState, Person, RoomName};

use super::report::name;
use crate::base::enumeration::join_first;
use crate::base::room_kind::RoomKind;
use crate::rpc::Client;

/// How many files a sentence names.
const MAX_NAMED: usize = 10;

pub(crate) enum Consequence {
    /// The user has returned, and is not in the room.
    Withheld,
    /// A colleague has returned, and is not in the room.
    Returned(Person),
    /// This computer lacks large files of a former member. They are named with their sizes.
    LacksFiles(Person, String),
}

impl Consequence {
    /// Not yet escaped.
    pub(crate) fn summary(&self) -> String {
        match self {
            Self::Withheld => {
                "you get nothing new here, because you have left the team since you were added".to_owned()
            }
            Self::Returned(person) => format!("{} is back in the team, but not in this room", name(person)),
            Self::LacksFiles(person, _) => {
                format!("this room may have lost files of {}, who has left it", name(person))
            }
        }
    }

    /// Not yet escaped.
    pub(crate) fn details(&self) -> String {
        match self {
            Self::Withheld => "one of its members can add you again".to_owned(),
            Self::Returned(_) => "if their computer has release 0.7, they read it all the same".to_owned(),
            Self::LacksFiles(_, files) => {
                format!("download them while the relay or another member may have them, or ask their sender: {files}")
            }
        }
    }
}

/// Returns what the user has not dismissed. A node of an older release knows of nothing.
pub(crate) async fn consequences(node: &Client, room: &RoomName) -> Vec<Consequence> {
    if !RoomKind::of(room).is_unlisted() {
        return Vec::new();
    }
    let Ok(private) = node.private_team_room(room.clone()).await else { return Vec::new() };
    if private.is_withheld {
        return vec![Consequence::Withheld];
    }
    let mut consequences = Vec::new();
    for former in private.undismissed {
        if let Some(files) = lacking_files(node, room, former.person.author).await {
            consequences.push(Consequence::LacksFiles(former.person.clone(), files));
        }
        // Nobody writes to an old group message by name any more.
        if former.has_returned && !private.is_group {
            consequences.push(Consequence::Returned(former.person));
        }
    }
    consequences
}

/// Whether the user has returned to the team, and needs a new invitation to this room.
pub(super) async fn is_withheld(node: &Client, room: &RoomName) -> bool {
    RoomKind::of(room).is_unlisted()
        && node.private_team_room(room.clone()).await.is_ok_and(|private| private.is_withheld)
}

/// Members fetch the smaller files unasked.
async fn lacking_files(node: &Client, room: &RoomName, sender: AuthorId) -> Option<String> {
    let mut files = node.room(room)?.files(usize::MAX).await.ok()?;
    files.retain(|status| status.file.author == sender && status.file.size > AUTO_FETCH);
    files.retain(|status| status.state != FileState::Held);
    if files.is_empty() {
        return None;
    }
    let names = files.iter().map(|status| format!("{} ({})", status.file.name, ByteSize(status.file.size)));
    Some(join_first(names.collect(), MAX_NAMED))
}
