//! The state as release 0.4 and the 0.5 preview keep it: their chat has it in `chat.cbor`, and the name is in the history.
//!
//! `chat.cbor` is only read. What was taken from it is noted in the same write as the result, so a kill loses nothing, and
//! whatever an older chat changes later is taken over at the next start.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::OpenOptions,
    path::Path,
};

use distchat_crdt::{AuthorId, RoomName};
use serde::Deserialize;

use super::FILE;
use crate::{
    account::marks,
    model::post::check_nick,
    model::{
        error::RoomError,
        state::{ProfileState, ReleasedRoom, StateChange, StoredState},
    },
    node::error::NodeError,
    store::{Store, StoreError},
    util::{
        private,
        saved::{self, Saved},
        time::now_ms,
    },
};

const CHAT_FILE: &str = "chat.cbor";

#[derive(Default, Deserialize)]
#[serde(default)]
struct ChatFile {
    rooms: BTreeMap<String, ReleasedRoom>,
}

/// Applies what has changed in `chat.cbor` since the last time. Returns whether anything has. Blocks.
pub(super) fn apply_chat_file(stored: &mut StoredState, directory: &Path) -> bool {
    // If it cannot be read, the chat tells the user.
    let Ok(ChatFile { rooms }) = saved::read(&directory.join(CHAT_FILE)) else { return false };
    // Entries without `muted` are from the chat of a later release, and have no state to take over.
    let rooms = rooms.into_iter().filter(|(_, room)| room.muted.is_some()).map(|(name, room)| (alias(name), room));
    let before = std::mem::replace(&mut stored.taken_over, rooms.collect());
    let mut changed: Vec<_> = stored.taken_over.iter().filter(|(name, room)| before.get(*name) != Some(room)).collect();
    // `place` is a room's place in the chat's list. The rooms are joined in that order.
    changed.sort_by_key(|(_, room)| room.place);
    for (name, current) in changed {
        let Ok(room) = RoomName::parse_local(name) else { continue };
        for change in changes(&room, before.get(name).cloned().unwrap_or_default(), current) {
            stored.state.apply(&change);
        }
    }
    before != stored.taken_over
}

/// Release 0.4 knows a private room by its full name. Without the secret, that is its alias.
fn alias(name: String) -> String {
    match RoomName::parse(&name) {
        Ok(room) if room.is_secret() => room.to_string(),
        _ => name,
    }
}

fn changes(room: &RoomName, before: ReleasedRoom, current: &ReleasedRoom) -> Vec<StateChange> {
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

/// Takes the user's name from their public rooms, as the name for new rooms. This happens once for each profile.
///
/// No name is taken if the rooms have different ones, because one may be a script's. Private rooms are ignored, because
/// a name there is not meant for everybody. A profile that only scripts or the library have used stays as it is.
pub(in crate::node) async fn take_over_nick(
    state: &Saved<StoredState>,
    store: &Store,
    directory: &Path,
    me: AuthorId,
    default_nick: Option<&str>,
) -> Result<(), StoreError> {
    if state.read().is_nick_taken_over {
        return Ok(());
    }
    // Only the terminal chat and the web page write these files.
    let files = [CHAT_FILE, "web.json"].map(|file| directory.join(file));
    let was_used_by_person = tokio::task::spawn_blocking(move || files.iter().any(|file| file.exists())).await;
    let mut names = BTreeSet::new();
    if was_used_by_person.unwrap_or(false) {
        let joined = state.read().state.joined.clone();
        for row in store.authors(Some(me)).await? {
            let nick = String::from_utf8_lossy(&row.nick).into_owned();
            let is_used = joined.is_empty() || joined.contains(&row.room);
            let is_chosen = default_nick != Some(nick.as_str());
            if is_used && row.room.is_public() && check_nick(&nick).is_ok() && is_chosen {
                names.insert(nick);
            }
        }
    }
    let only_name = if names.len() == 1 { names.pop_first() } else { None };
    state.edit(|stored| {
        if stored.state.nick.is_none() {
            stored.state.nick = only_name;
        }
        let was_taken_over = std::mem::replace(&mut stored.is_nick_taken_over, true);
        !was_taken_over
    });
    Ok(())
}

impl ProfileState {
    /// Reads the state from a profile's directory, after making a change there. This is only for a program beside a running
    /// node of release 0.4 or the 0.5 preview, which keeps no state. A later node would overwrite the change. Blocks.
    ///
    /// # Errors
    /// As for [`Node::change_state`](crate::Node::change_state), and if the file cannot be read or written.
    pub fn beside_released_node(directory: &Path, change: Option<&StateChange>) -> Result<Self, RoomError> {
        let path = directory.join(FILE);
        let unusable = |error| NodeError::Unusable { path: path.clone(), error };
        let lock_path = directory.join("chat.lock");
        let lock = private::open(OpenOptions::new().write(true).create(true), &lock_path).map_err(unusable)?;
        lock.lock().map_err(unusable)?;
        let mut stored = saved::read(&path).map_err(unusable)?;
        apply_chat_file(&mut stored, directory);
        if let Some(change) = change {
            let has_changed = marks::apply(&mut stored, change, now_ms())?;
            if has_changed {
                saved::write(&path, &stored).map_err(unusable)?;
            }
        }
        Ok(stored.state)
    }
}
