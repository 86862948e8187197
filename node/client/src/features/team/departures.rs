//! What the members of a team's private room should know of those who have left the team, or have returned to it.

use distchat_node::{AUTO_FETCH, AuthorId, ByteSize, FileState, FileStatus, Person, RoomName};

use super::report::name;
use crate::base::enumeration::join_first;
use crate::base::room_kind::RoomKind;
use crate::rpc::Client;

/// How many files a sentence names.
const MAX_NAMED: usize = 10;

pub(crate) enum Consequence {
    /// The user has returned, and is not in the room.
    Lapsed { can_be_added: bool },
    /// A colleague has returned, and is not in the room.
    Returned(Person),
    /// A colleague has returned, and nobody can add them to a group message.
    GroupIsOver(Person),
    /// This computer lacks large files of a former member. They are named with their sizes.
    LacksFiles(Person, String),
}

impl Consequence {
    pub(crate) fn ends_group(&self) -> bool {
        matches!(self, Self::GroupIsOver(_))
    }

    /// Not yet escaped.
    pub(crate) fn summary(&self) -> String {
        match self {
            Self::Lapsed { .. } => {
                "you get nothing new here, because you have left the team since you were added".to_owned()
            }
            Self::Returned(person) => format!("{} is back in the team, but not in this room", name(person)),
            Self::GroupIsOver(person) => {
                format!("{} is back in the team, but not in this group message", name(person))
            }
            Self::LacksFiles(person, _) => {
                format!("this room may have lost files when {} left the team", name(person))
            }
        }
    }

    /// Not yet escaped.
    pub(crate) fn details(&self) -> String {
        match self {
            Self::Lapsed { can_be_added: true } => "one of its members can add you again".to_owned(),
            Self::Lapsed { can_be_added: false } => "nobody can add you again, so begin a new one".to_owned(),
            Self::Returned(_) => "if their distchat is out of date, they read it all the same".to_owned(),
            Self::GroupIsOver(_) => {
                "they read it only if their distchat is out of date, so write to everybody by name for a new one"
                    .to_owned()
            }
            Self::LacksFiles(_, files) => {
                format!("download them while the relay or another member may have them, or ask their sender: {files}")
            }
        }
    }
}

/// Returns what the user has not dismissed.
pub(crate) async fn consequences(node: &Client, room: &RoomName) -> Vec<Consequence> {
    if !RoomKind::of(room).is_unlisted() {
        return Vec::new();
    }
    let Ok(private) = node.private_team_room(room.clone()).await else { return Vec::new() };
    if private.is_lapsed {
        let has_other_members = private.members.len() > 1;
        return vec![Consequence::Lapsed { can_be_added: has_other_members && !private.is_group }];
    }
    if private.undismissed.is_empty() {
        return Vec::new();
    }
    let lacking = lacking_files(node, room).await;
    let mut consequences = Vec::new();
    for former in private.undismissed {
        if let Some(files) = list_of(&lacking, former.person.author) {
            consequences.push(Consequence::LacksFiles(former.person.clone(), files));
        }
        if former.has_returned && private.is_group {
            consequences.push(Consequence::GroupIsOver(former.person));
        } else if former.has_returned {
            consequences.push(Consequence::Returned(former.person));
        }
    }
    consequences
}

/// Whether the user has returned to the team, and needs a new invitation to this room.
pub(super) async fn is_lapsed(node: &Client, room: &RoomName) -> bool {
    RoomKind::of(room).is_unlisted()
        && node.private_team_room(room.clone()).await.is_ok_and(|private| private.is_lapsed)
}

/// Returns the large files that this computer lacks. Members fetch the smaller ones unasked.
async fn lacking_files(node: &Client, room: &RoomName) -> Vec<FileStatus> {
    let Some(room) = node.room(room) else { return Vec::new() };
    let mut files = room.files(usize::MAX).await.unwrap_or_default();
    files.retain(|status| status.file.size > AUTO_FETCH && status.state != FileState::Held);
    files
}

/// Names the files of one sender, if there are any.
fn list_of(files: &[FileStatus], sender: AuthorId) -> Option<String> {
    let of_sender = files.iter().filter(|status| status.file.author == sender);
    let names: Vec<String> =
        of_sender.map(|status| format!("{} ({})", status.file.name, ByteSize(status.file.size))).collect();
    (!names.is_empty()).then(|| join_first(names, MAX_NAMED))
}
