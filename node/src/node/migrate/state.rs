//! The earlier form of the state: the joined rooms, reading positions and mutes were in `chat.cbor`, and the user's name only
//! in the history.
//!
//! `chat.cbor` is only read. It belongs to the full-screen chat, which keeps its drafts there.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::ErrorKind,
    path::Path,
};

use distchat_crdt::{AuthorId, Key, RoomName};
use serde::{Deserialize, de::DeserializeOwned};

use super::{FIRST_SHARED_VERSION, VERSION};
use crate::{
    model::{
        post::check_nick,
        state::{StateChange, StoredState},
    },
    node::{profile::ProfileError, state},
    store::{Store, StoreError},
    util::saved::{self, Saved},
};

const CHAT_FILE: &str = "chat.cbor";

#[derive(Default, Deserialize)]
#[serde(default)]
struct ChatFile {
    rooms: BTreeMap<String, ChatRoom>,
}

/// What `chat.cbor` has of a room, apart from the draft.
#[derive(Clone, Default, PartialEq, Deserialize)]
#[serde(default)]
struct ChatRoom {
    read: Option<Key>,
    /// `None` marks an entry that has only a draft.
    muted: Option<BTreeSet<AuthorId>>,
    /// Its position in the list of joined rooms, or `None` if it is not joined.
    place: Option<usize>,
    /// How many messages it had when it was left.
    hidden_at: u64,
}

/// What only a `state.cbor` without a version has.
#[derive(Default, Deserialize)]
#[serde(default)]
struct EarlierState {
    /// Whether the history was searched for the user's name.
    is_nick_taken_over: bool,
    /// What `chat.cbor` said when it was last taken over. The user may have undone that since.
    taken_over: BTreeMap<String, ChatRoom>,
}

/// What a state lacks to have the current version.
#[derive(Default)]
pub(in crate::node) struct StateMigration {
    changes: Vec<StateChange>,
    needs_nick: bool,
}

impl StateMigration {
    /// Reads what a state of this version has to take over. Returns `None` if the version is current. Blocks.
    pub(in crate::node) fn read(directory: &Path, version: u32) -> Result<Option<Self>, ProfileError> {
        if version > VERSION {
            return Err(ProfileError::Newer(directory.join(state::FILE)));
        }
        if version == VERSION {
            return Ok(None);
        }
        // Only the terminal chat and the web page write these files. Scripts and the library have left nothing to take over.
        let was_used_by_person = [CHAT_FILE, "web.json"].iter().any(|file| directory.join(file).exists());
        if version >= FIRST_SHARED_VERSION || !was_used_by_person {
            return Ok(Some(Self::default()));
        }
        let earlier: EarlierState = read_unless_damaged(&directory.join(state::FILE))?;
        let chat = match read_unless_damaged::<ChatFile>(&directory.join(CHAT_FILE)) {
            // An earlier start has taken the file over. The chat reports what is wrong with it.
            Err(_) if earlier.is_nick_taken_over => ChatFile::default(),
            chat => chat?,
        };
        let changes = changes_since(&earlier.taken_over, chat);
        Ok(Some(Self { changes, needs_nick: !earlier.is_nick_taken_over }))
    }

    /// Changes the state and its version in one edit. Returns a warning if the user's name cannot be looked up.
    pub(in crate::node) async fn apply(
        self,
        state: &Saved<StoredState>,
        store: &Store,
        me: AuthorId,
        default_nick: Option<&str>,
    ) -> Option<String> {
        let mut migrated = state.read().state.clone();
        for change in &self.changes {
            migrated.apply(change);
        }
        let mut warning = None;
        if self.needs_nick && migrated.nick.is_none() {
            match only_public_nick(store, &migrated.joined, me, default_nick).await {
                Ok(nick) => migrated.nick = nick,
                Err(error) => warning = Some(format!("choose your name for new rooms again: {error}")),
            }
        }
        state.edit(|stored| {
            stored.state = migrated;
            stored.version = VERSION;
            true
        });
        warning
    }
}

/// Damage is reported by the file's owner. Any other error may pass, so it ends the start: no later one reads the file again.
fn read_unless_damaged<T: DeserializeOwned + Default>(path: &Path) -> Result<T, ProfileError> {
    match saved::read(path) {
        Ok(content) => Ok(content),
        Err(error) if error.kind() == ErrorKind::InvalidData => Ok(T::default()),
        Err(error) => Err(ProfileError::Io { path: path.to_owned(), error }),
    }
}

fn changes_since(taken_over: &BTreeMap<String, ChatRoom>, chat: ChatFile) -> Vec<StateChange> {
    let with_state = chat.rooms.into_iter().filter(|(_, room)| room.muted.is_some());
    let by_alias: BTreeMap<String, ChatRoom> = with_state.map(|(name, room)| (alias(name), room)).collect();
    let mut changed: Vec<_> = by_alias.iter().filter(|(name, room)| taken_over.get(*name) != Some(room)).collect();
    // The rooms are joined in the order of the chat's list.
    changed.sort_by_key(|(_, room)| room.place);
    let mut changes = Vec::new();
    for (name, current) in changed {
        let Ok(room) = RoomName::parse_local(name) else { continue };
        let before = taken_over.get(name).cloned().unwrap_or_default();
        changes.extend(changes_of_room(&room, before, current));
    }
    changes
}

/// The file may name a private room by its full name. Without the secret, that is its alias.
fn alias(name: String) -> String {
    match RoomName::parse(&name) {
        Ok(room) if room.is_secret() => room.to_string(),
        _ => name,
    }
}

fn changes_of_room(room: &RoomName, before: ChatRoom, current: &ChatRoom) -> Vec<StateChange> {
    let mut changes = Vec::new();
    if let Some(up_to) = current.read {
        changes.push(StateChange::Read { room: room.clone(), up_to });
        changes.push(StateChange::Seen { room: room.clone(), up_to });
    }
    let muted_before = before.muted.unwrap_or_default();
    let muted_now = current.muted.clone().unwrap_or_default();
    for author in muted_before.symmetric_difference(&muted_now) {
        changes.push(StateChange::Muted { room: room.clone(), author: *author, muted: muted_now.contains(author) });
    }
    let was_joined = before.place.is_some();
    let is_joined = current.place.is_some();
    if is_joined && !was_joined {
        changes.push(StateChange::Joined(room.clone()));
    } else if !is_joined && (was_joined || current.hidden_at != before.hidden_at) {
        changes.push(StateChange::Left { room: room.clone(), messages: current.hidden_at });
    }
    changes
}

/// Returns the name that the user has chosen in their public rooms.
///
/// There is none if the rooms have different ones, because one may be a script's. Private rooms are ignored, because
/// a name there is not meant for everybody.
async fn only_public_nick(
    store: &Store,
    joined: &[RoomName],
    me: AuthorId,
    default_nick: Option<&str>,
) -> Result<Option<String>, StoreError> {
    let mut names = BTreeSet::new();
    for row in store.authors(Some(me)).await? {
        let nick = String::from_utf8_lossy_owned(row.nick);
        let is_used = joined.is_empty() || joined.contains(&row.room);
        let is_chosen = default_nick != Some(nick.as_str());
        if is_used && row.room.is_public() && check_nick(&nick).is_ok() && is_chosen {
            names.insert(nick);
        }
    }
    Ok(if names.len() == 1 { names.pop_first() } else { None })
}
