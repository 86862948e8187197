//! The user's devices and clones, in `devices.cbor`. A profile that has never met another one with its key has no such file.

use std::{
    collections::BTreeMap,
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use distchat_crdt::{AuthorId, DeviceId};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;

use crate::{
    model::{
        devices::{
            Device, DeviceKind,
            decision::{Field, Part, Value},
            ledger::{Agreed, Follower, Ledger, Values, Wanted},
        },
        error::RoomError,
    },
    net::devices::{Grant, Identity},
    node::config::DEFAULT_PROFILE,
    util::{saved, time::now_ms},
};

const FILE: &str = "devices.cbor";
const MAX_DEVICES: usize = 256;
const MAX_CLONES: usize = 16;
const MAX_NAME: usize = 64;
/// For how long a clone is reported after it was last seen.
const CLONE_MS: u64 = 7 * 24 * 60 * 60 * 1000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Content {
    /// Linking writes the key last. A file that is left from an attempt belongs to another key, and is ignored.
    author: Option<AuthorId>,
    id: Option<DeviceId>,
    group: Option<DeviceId>,
    /// The id that this profile has left to a clone, when it accepted that.
    was: Option<DeviceId>,
    is_linked: bool,
    /// The name that the user had on the first device, without having chosen one.
    nick: Option<String>,
    others: BTreeMap<DeviceId, Other>,
    clones: BTreeMap<DeviceId, Other>,
    #[serde(skip)]
    name: String,
    #[serde(skip)]
    agreed: Agreed,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Other {
    name: String,
    seen_ms: Option<u64>,
}

fn random_id() -> DeviceId {
    DeviceId(rand::random())
}

pub(super) fn short_name(name: &str) -> String {
    name.trim().chars().take(MAX_NAME).collect()
}

/// Returns what a profile on this machine calls itself. Blocks.
pub(super) fn own_name(profile: &str) -> String {
    let from_file =
        || ["/proc/sys/kernel/hostname", "/etc/hostname"].iter().find_map(|at| std::fs::read_to_string(at).ok());
    let from_program = || String::from_utf8(std::process::Command::new("hostname").output().ok()?.stdout).ok();
    let host = std::env::var("COMPUTERNAME").ok().or_else(from_file).or_else(from_program).unwrap_or_default();
    let host = Some(host.trim()).filter(|host| !host.is_empty()).unwrap_or(std::env::consts::OS);
    short_name(&if profile == DEFAULT_PROFILE { host.to_owned() } else { format!("{profile} on {host}") })
}

impl Content {
    pub(super) fn has_others(&self) -> bool {
        !self.others.is_empty()
    }

    pub(super) fn identity(&mut self) -> Identity {
        let id = *self.id.get_or_insert_with(random_id);
        Identity { id, group: self.group, name: self.name.clone(), was: self.was }
    }

    /// Returns the identity with which this profile links another one.
    pub(super) fn identity_in_group(&mut self) -> Identity {
        self.group.get_or_insert_with(random_id);
        self.identity()
    }

    /// Notes that a peer with the user's key is here. Returns whether it is a device.
    pub(super) fn meet(&mut self, Identity { id, group, name, was }: &Identity) -> bool {
        // A copy of this profile has its group, but must be accepted here, too.
        let is_related = match was {
            Some(_) if *was == self.id => false,
            Some(_) if *was == self.was => true,
            _ => group.is_some() && *group == self.group,
        };
        let is_related = is_related && self.others.len() < MAX_DEVICES;
        let is_device = self.id != Some(*id) && (self.others.contains_key(id) || is_related);
        let other = Other { name: short_name(name), seen_ms: Some(now_ms()) };
        self.clones.retain(|clone, known| clone != id && Some(clone) != was.as_ref() && is_recent(known));
        if is_device {
            self.others.insert(*id, other);
        } else {
            if self.clones.len() >= MAX_CLONES {
                self.clones.pop_first();
            }
            self.clones.insert(*id, other);
        }
        is_device
    }

    pub(super) fn saw(&mut self, id: &DeviceId) {
        self.others.get_mut(id).into_iter().for_each(|other| other.seen_ms = Some(now_ms()));
    }

    pub(super) fn accept(&mut self, id: DeviceId) -> Option<()> {
        let clone = self.clones.remove(&id)?;
        if self.id == Some(id) {
            self.was = self.id.replace(random_id());
        }
        self.others.insert(id, clone);
        Some(())
    }
}

fn is_recent(clone: &Other) -> bool {
    clone.seen_ms.is_some_and(|seen| now_ms().saturating_sub(seen) < CLONE_MS)
}

impl Follower for Content {
    const PART: Part = Part::Devices;

    fn values(&self) -> Values {
        let others = self.others.iter().map(|(id, other)| (*id, &other.name));
        let all = self.id.map(|id| (id, &self.name)).into_iter().chain(others);
        all.map(|(id, name)| (Field::Device(id), Value::Text(name.clone()))).collect()
    }

    fn agreed(&mut self) -> &mut Agreed {
        &mut self.agreed
    }

    fn follow(&mut self, wanted: &Wanted<'_>, _: &Ledger) {
        for wanted in wanted {
            if let (Field::Device(id), Some(Value::Text(name))) = wanted
                && self.id != Some(*id)
                && self.others.len() < MAX_DEVICES
            {
                self.others.entry(*id).or_insert_with(|| Other { name: short_name(name), ..Other::default() });
                self.clones.remove(id);
            }
        }
    }
}

/// A handle to the file's content. A change is on disk before anybody sees it.
#[derive(Debug)]
pub(in crate::node) struct DeviceBook {
    content: watch::Sender<Content>,
    /// Held during a change. `None` in memory, and once the profile is no longer locked.
    path: Arc<tokio::sync::Mutex<Option<PathBuf>>>,
}

impl DeviceBook {
    /// Reads the book of a profile. Returns a warning if it is lost. Blocks.
    pub(in crate::node) fn load(directory: Option<&Path>, profile: &str, author: AuthorId) -> (Self, Option<String>) {
        let lost =
            "your other devices count as copies of this profile until `distchat devices` accepts them on both sides";
        let path = directory.map(|directory| directory.join(FILE));
        let read = path.as_deref().map(|path| saved::read(path).map_err(|error| saved::set_aside(path, &error, lost)));
        let warning = read.as_ref().and_then(|read| read.as_ref().err().cloned());
        let content = read.and_then(Result::ok).filter(|content: &Content| content.author == Some(author));
        let content = Content { author: Some(author), name: own_name(profile), ..content.unwrap_or_default() };
        (Self { content: watch::Sender::new(content), path: Arc::new(path.into()) }, warning)
    }

    /// Returns the clones that a profile has met, without changing it. Blocks.
    pub(in crate::node) fn clones_in(directory: &Path) -> io::Result<Vec<Device>> {
        Ok(listed(&saved::read::<Content>(&directory.join(FILE))?.clones, DeviceKind::Clone).collect())
    }

    /// Writes the book of a profile that is about to get a key. Blocks.
    pub(super) fn write_linked(directory: &Path, author: AuthorId, grant: &Grant) -> io::Result<()> {
        let (id, group, nick) = (Some(grant.id), grant.from.group, grant.nick.clone());
        let mut content = Content { author: Some(author), id, group, is_linked: true, nick, ..Content::default() };
        content.meet(&grant.from);
        saved::write(&directory.join(FILE), &content)
    }

    /// Returns the name of a user who has chosen none. On a linked device, the profile's name is not that of the person.
    pub(in crate::node) fn default_nick(&self, of_profile: Option<String>) -> Option<String> {
        let content = self.read();
        if content.is_linked { content.nick.clone() } else { of_profile }
    }

    pub(super) fn read(&self) -> watch::Ref<'_, Content> {
        self.content.borrow()
    }

    pub(super) fn list(&self) -> Vec<Device> {
        let Content { id, name, others, clones, .. } = &*self.read();
        let this = Device { id: *id, name: name.clone(), kind: DeviceKind::This, online: true, seen_ms: None };
        [this].into_iter().chain(listed(others, DeviceKind::Linked)).chain(listed(clones, DeviceKind::Clone)).collect()
    }

    /// Changes the content, all or nothing. Once the file is being written, this completes even if the caller is gone.
    pub(super) async fn change<T>(&self, change: impl FnOnce(&mut Content) -> T) -> Result<T, RoomError> {
        let path = self.path.clone().lock_owned().await;
        let (content, mut after) = (self.content.clone(), self.read().clone());
        let result = change(&mut after);
        if after == *self.read() {
            return Ok(result);
        }
        let written = tokio::task::spawn_blocking(move || {
            if let Some(path) = &*path {
                let failed = |error| RoomError::Store(format!("{} cannot be written: {error}", path.display()));
                saved::write(path, &after).map_err(failed)?;
            }
            content.send_replace(after);
            Ok(())
        });
        written.await.unwrap_or(Err(RoomError::Closed)).map(|()| result)
    }

    /// Waits for a change in progress. Later ones do not reach the disk.
    pub(super) async fn close(&self) {
        *self.path.lock().await = None;
    }
}

fn listed(all: &BTreeMap<DeviceId, Other>, kind: DeviceKind) -> impl Iterator<Item = Device> {
    let shown = all.iter().filter(move |(_, other)| kind != DeviceKind::Clone || is_recent(other));
    shown.map(move |(id, it)| Device { id: Some(*id), name: it.name.clone(), kind, online: false, seen_ms: it.seen_ms })
}
