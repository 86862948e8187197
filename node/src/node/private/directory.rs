//! The aliases of a profile's private rooms and conversations, and what the user has decided about each.
//!
//! The invariant: full names stay below the node's interface, except where a caller asks for one. Everything above sees
//! aliases, and so cannot leak a secret.
//!
//! This is a file beside the history, so that it survives damage there. A change is on disk before anybody sees it. The
//! 0.5 preview reads the same file, so it refuses the same authors.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::Arc,
};

use distchat_crdt::{AuthorId, Key, RoomName, Topic};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use super::relays::Choice;
use crate::{
    model::{
        devices::ledger::Agreed,
        error::RoomError,
        lookalike::look,
        private::{Contact, Standing, Trust},
        secret::Secret,
        serial,
    },
    node::profile::ProfileError,
    util::{saved, time::now_ms},
};

const FILE: &str = "private.cbor";
/// For how long a replaced room stays open, so that it carries the invitations of members who are away.
const GRACE_MS: u64 = 30 * 24 * 60 * 60 * 1000;

/// A private room or a conversation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::node) struct Entry {
    pub(super) full_name: Secret<RoomName>,
    /// Whether the node opens it when it starts.
    pub(in crate::node) joined: bool,
    /// When it got a successor, in milliseconds since 1970.
    pub(super) replaced_ms: Option<u64>,
    pub(super) partner: Option<Partner>,
    /// The full name of the room that has taken over its alias.
    #[serde(default)]
    pub(super) successor: Option<Secret<RoomName>>,
    /// The marks of the successors that the user does not want to be told of.
    #[serde(default)]
    pub(super) dismissed: Vec<[u8; 32]>,
    /// Of a conversation: the invitations in it that the user has declined.
    #[serde(default)]
    pub(super) declined: Vec<Key>,
    /// Of a private room: the invitations to it that had come when it was last left. Older releases do not note them.
    #[serde(default)]
    pub(super) invited_before: Option<Vec<Key>>,
    /// The public room that it continues, and when the user moved, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) continues: Option<(RoomName, u64)>,
    /// When this device learned from another one that the user has moved from this room, or to it from a public one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) followed_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "serial::is_default")]
    pub(super) via: Choice,
}

impl Entry {
    pub(super) fn joined(full_name: RoomName) -> Self {
        Self {
            full_name: full_name.into(),
            joined: true,
            replaced_ms: None,
            partner: None,
            successor: None,
            dismissed: Vec::new(),
            declined: Vec::new(),
            invited_before: None,
            continues: None,
            followed_ms: None,
            via: Choice::default(),
        }
    }

    /// Whether the user has left this private room, and the invitation with this key has come since.
    pub(super) fn was_left_before(&self, invitation: Key) -> bool {
        let is_new = self.invited_before.as_ref().is_some_and(|before| !before.contains(&invitation));
        is_new && !self.joined && self.replaced_ms.is_none()
    }

    /// Whether the node may open the room by itself.
    pub(super) fn is_joined(&self) -> bool {
        self.joined && self.replaced_ms.is_none_or(|replaced| now_ms().saturating_sub(replaced) <= GRACE_MS)
    }
}

/// The other author of a conversation.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Partner {
    pub(super) author: AuthorId,
    pub(super) standing: Standing,
    pub(super) trust: Trust,
    /// A further alias: the nick by which the user has first addressed them.
    pub(super) called: Option<RoomName>,
    /// The other keys that went by the name when the user moved it to this one. They cause no warning.
    #[serde(default)]
    pub(super) former: Vec<AuthorId>,
}

impl Partner {
    pub(super) fn new(author: AuthorId, standing: Standing) -> Self {
        Self { author, standing, trust: Trust::Unverified, called: None, former: Vec::new() }
    }
}

/// The alias of the own room.
pub(super) const NOTES: &str = "dm/me";

/// The entries by alias.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(in crate::node) struct Entries {
    pub(super) rooms: BTreeMap<RoomName, Entry>,
    #[serde(default, skip_serializing_if = "Agreed::is_empty")]
    pub(super) agreed: Agreed,
    /// The rooms, also public ones, in which an author's messages were deleted.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) thinned: BTreeSet<Topic>,
}

impl Entries {
    pub(super) fn alias_of(&self, full_name: &RoomName) -> Option<&RoomName> {
        self.rooms.iter().find(|(_, entry)| entry.full_name.expose() == full_name).map(|(alias, _)| alias)
    }

    pub(super) fn contacts(&self) -> impl Iterator<Item = Contact> {
        self.rooms.iter().filter_map(|(alias, entry)| contact(alias, entry))
    }

    pub(super) fn contact_of(&self, author: AuthorId) -> Option<Contact> {
        self.contacts().find(|contact| contact.author == author)
    }

    /// Returns the contact with this alias, or who is called so.
    pub(super) fn contact_called(&self, alias: &RoomName) -> Option<Contact> {
        let is_called =
            |entry: &Entry| entry.partner.as_ref().is_some_and(|partner| partner.called.as_ref() == Some(alias));
        let found = self.rooms.get_key_value(alias).or_else(|| self.rooms.iter().find(|(_, entry)| is_called(entry)));
        found.and_then(|(alias, entry)| contact(alias, entry))
    }

    /// Whether an alias is in use, or one that looks like it. That of the own room always is.
    pub(super) fn is_taken(&self, alias: &RoomName) -> bool {
        let wanted = look(alias.as_str());
        if wanted == look(NOTES) || (alias.is_private() && self.relabelled(alias.label()).is_some()) {
            return true;
        }
        let called = self.rooms.values().filter_map(|entry| entry.partner.as_ref()?.called.as_ref());
        self.rooms.keys().chain(called).any(|taken| look(taken.as_str()) == wanted)
    }

    /// Adds an entry under the alias `wanted`, with a number behind it if that is taken. Returns the alias.
    pub(super) fn add(&mut self, wanted: &str, entry: Entry) -> RoomName {
        let alias = self.free_alias(wanted).unwrap_or_else(|| redacted(entry.full_name.expose()));
        self.rooms.insert(alias.clone(), entry);
        alias
    }

    fn free_alias(&self, wanted: &str) -> Option<RoomName> {
        let numbered = (2..=self.rooms.len() * 2 + 2).map(|number| format!("{wanted}-{number}"));
        let mut aliases =
            [wanted.to_owned()].into_iter().chain(numbered).flat_map(|alias| RoomName::parse_local(&alias));
        // The digits of a key tell two conversations apart, although `look` ignores them.
        let is_free = |alias: &RoomName| {
            if alias.is_conversation() { self.contact_called(alias).is_none() } else { !self.is_taken(alias) }
        };
        aliases.find(is_free)
    }
}

fn contact(alias: &RoomName, entry: &Entry) -> Option<Contact> {
    let Partner { author, standing, trust, .. } = *entry.partner.as_ref()?;
    Some(Contact { author, room: alias.clone(), standing, trust, namesakes: Vec::new() })
}

/// Returns a full name without its secret, as `Display` writes it.
fn redacted(full_name: &RoomName) -> RoomName {
    RoomName::parse_local(&full_name.to_string()).unwrap_or_else(|_| full_name.clone())
}

#[derive(Clone, Debug)]
pub(in crate::node) struct Directory {
    entries: watch::Sender<Arc<Entries>>,
    /// Held during a change.
    file: Arc<tokio::sync::Mutex<File>>,
}

#[derive(Debug)]
enum File {
    At(PathBuf),
    InMemory,
    /// The profile is no longer locked.
    Closed,
}

impl Directory {
    /// Reads the file in a profile's directory. If it is damaged, moves it aside and returns a warning. Blocks.
    pub(in crate::node) fn load(profile: Option<&Path>) -> Result<(Self, Option<String>), ProfileError> {
        let lost = "private rooms and conversations are restored from the history, but their aliases may differ, and who \
                    was blocked, verified or removed is forgotten";
        let path = profile.map(|profile| profile.join(FILE));
        let (entries, warning) = match path.as_ref().map(|path| (path, saved::read(path))) {
            Some((_, Ok(entries))) => (entries, None),
            Some((path, Err(error))) if error.kind() == ErrorKind::InvalidData => {
                (Entries::default(), Some(saved::set_aside(path, &error, lost)))
            }
            // It may be readable again later, and nobody must be unblocked meanwhile.
            Some((path, Err(error))) => return Err(ProfileError::Io { path: path.clone(), error }),
            None => (Entries::default(), None),
        };
        let file = Arc::new(path.map_or(File::InMemory, File::At).into());
        Ok((Self { entries: watch::Sender::new(Arc::new(entries)), file }, warning))
    }

    /// See [`crate::inspect::has_relays`].
    pub(in crate::node) fn has_relays(profile: &Path) -> bool {
        let has_relay = |entry: &Entry| entry.is_joined() && entry.via.relay.is_some();
        saved::read::<Entries>(&profile.join(FILE)).is_ok_and(|entries| entries.rooms.values().any(has_relay))
    }

    pub(super) fn read(&self) -> Arc<Entries> {
        self.entries.borrow().clone()
    }

    /// Returns a receiver that learns of each change.
    pub(in crate::node) fn changes(&self) -> watch::Receiver<Arc<Entries>> {
        self.entries.subscribe()
    }

    /// Returns the alias that the own room of this author has, or would get.
    pub(in crate::node) fn notes_alias(&self, own: AuthorId) -> Option<RoomName> {
        let entries = self.read();
        entries.contact_of(own).map(|contact| contact.room).or_else(|| entries.free_alias(NOTES))
    }

    pub(in crate::node) fn is_empty(&self) -> bool {
        self.read().rooms.is_empty()
    }

    /// Returns what users call a room. Only a full name changes.
    pub(in crate::node) fn alias(&self, name: &RoomName) -> RoomName {
        if !name.is_secret() {
            return name.clone();
        }
        self.read().alias_of(name).cloned().unwrap_or_else(|| name.clone())
    }

    /// Like [`Self::alias`], for a name from the store, which never comes out with its secret.
    pub(in crate::node) fn shown(&self, stored: &RoomName) -> RoomName {
        let alias = self.alias(stored);
        if alias.is_secret() { redacted(&alias) } else { alias }
    }

    /// Returns what the store calls a room. Only a known alias changes.
    pub(in crate::node) fn full_name(&self, name: &RoomName) -> RoomName {
        self.read().rooms.get(name).map_or(name, |entry| entry.full_name.expose()).clone()
    }

    pub(in crate::node) fn contact_in(&self, alias: &RoomName) -> Option<Contact> {
        contact(alias, self.read().rooms.get(alias)?)
    }

    /// Changes the entries, all or nothing. Once the file is being written, this completes even if the caller is gone.
    pub(super) async fn change<T>(&self, change: impl FnOnce(&mut Entries) -> T) -> Result<T, RoomError> {
        let file = self.file.clone().lock_owned().await;
        let before = self.read();
        let mut after = Entries::clone(&before);
        let result = change(&mut after);
        if after == *before {
            return Ok(result);
        }
        let entries = self.entries.clone();
        let written = tokio::task::spawn_blocking(move || {
            match &*file {
                File::At(path) => saved::write(path, &after)
                    .map_err(|error| RoomError::Store(format!("{} cannot be written: {error}", path.display())))?,
                File::InMemory => {}
                File::Closed => return Err(RoomError::Closed),
            }
            entries.send_replace(Arc::new(after));
            Ok(())
        });
        written.await.unwrap_or(Err(RoomError::Closed)).map(|()| result)
    }

    /// Changes the entry with this alias, if there is one.
    pub(in crate::node) async fn edit(&self, alias: &RoomName, edit: impl FnOnce(&mut Entry)) -> Result<(), RoomError> {
        if !alias.is_alias() {
            return Ok(());
        }
        self.change(|entries| entries.rooms.get_mut(alias).map(edit)).await.map(drop)
    }

    /// Removes an entry. That of a blocked or verified contact stays, because the decision outlasts the messages.
    pub(in crate::node) async fn forget(&self, alias: &RoomName, topic: Topic) -> Result<(), RoomError> {
        let contact = self.contact_in(alias);
        if contact.is_some_and(|contact| contact.standing == Standing::Blocked || contact.trust != Trust::Unverified) {
            return self.edit(alias, |entry| entry.joined = false).await;
        }
        self.change(|entries| drop((entries.rooms.remove(alias), entries.thinned.remove(&topic)))).await
    }

    /// Waits for a change in progress, and refuses further ones.
    pub(in crate::node) async fn close(&self) {
        *self.file.lock().await = File::Closed;
    }
}
