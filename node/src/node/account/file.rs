//! `account.cbor`. It is beside the history, so that it survives damage there.
//!
//! The invariant: a change is on disk before anybody sees it.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use distchat_crdt::{AuthorId, Signer};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use tokio::sync::{Mutex, watch};

use crate::{
    account::{
        Account, Change, Context, Input, Keys, devices::short_name, effects::Effect, import, rooms::Entry,
        teams::TeamInput,
    },
    model::{error::RoomError, private::PrivateError},
    net::teams::clearance::Clearances,
    node::{
        author_key::AuthorKey,
        config::DEFAULT_PROFILE,
        profile::{Profile, ProfileError},
    },
    util::{durable, saved, time::now_ms},
};

const FILE: &str = "account.cbor";
const VERSION: u32 = 1;
/// The files that it replaces.
const PRIVATE: &str = "private.cbor";
const DEVICES: &str = "devices.cbor";
/// An empty file that `distchat restore` leaves for the first start.
const RESTORED: &str = "restored";

#[derive(Serialize, Deserialize)]
struct Stored<T> {
    version: u32,
    /// When the file `key` was created. That changes when the profile is copied.
    origin: Option<SystemTime>,
    account: T,
}

#[derive(Debug)]
enum Place {
    At(PathBuf),
    InMemory,
    /// The profile is no longer locked.
    Closed,
}

#[derive(Debug)]
pub(in crate::node) struct AccountFile {
    account: watch::Sender<Arc<Account>>,
    /// Held during a change.
    place: Arc<Mutex<Place>>,
    pub(in crate::node) key: Arc<AuthorKey>,
    pub(in crate::node) has_conversations: bool,
    /// Held while intents are carried out, or a plan is made. So each invitation is either intended or observed.
    pub(super) work: Mutex<()>,
    /// The gate has these, too. They get the policies of teams before anybody sees a change.
    pub(in crate::node) clearances: Clearances,
}

impl AccountFile {
    /// Reads the account, or imports the files of a release. The history must have its newest schema by then, so that the
    /// release refuses the profile. Blocks.
    pub(in crate::node) fn load(
        profile: &Profile,
        has_conversations: bool,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ProfileError> {
        let (key, place) =
            (profile.key().clone(), profile.dir().map_or(Place::InMemory, |it| Place::At(it.to_owned())));
        let mut account = match profile.dir() {
            Some(directory) => open(directory, key.author(), warnings)?,
            None => Account::new(key.author()),
        };
        account.devices.name = device_name(profile.name());
        let clearances = Clearances::default();
        clearances.set_policies(account.teams.policies(account.me));
        let (account, place) = (watch::Sender::new(account.into()), Arc::new(place.into()));
        Ok(Self { account, place, key, has_conversations, work: Mutex::default(), clearances })
    }

    pub(in crate::node) fn read(&self) -> Arc<Account> {
        self.account.borrow().clone()
    }

    pub(in crate::node) fn changes(&self) -> watch::Receiver<Arc<Account>> {
        self.account.subscribe()
    }

    pub(in crate::node) fn keys(&self) -> Option<&dyn Keys> {
        self.has_conversations.then_some(&*self.key)
    }

    /// Takes an input, all or nothing. Once the file is being written, this completes even if the caller is gone.
    pub(super) async fn apply(&self, input: Input) -> Result<(Option<Entry>, Vec<Effect>), PrivateError> {
        let place = self.place.clone().lock_owned().await;
        let is_heard =
            matches!(input, Input::Team(_, TeamInput::Greeted(..) | TeamInput::Answered(..) | TeamInput::Mail(_)));
        let Change { account, room, effects } = handle(&self.read(), input, self.keys(), Some(&*self.key))?;
        let result = (room.and_then(|room| account.rooms.get(room).cloned()), effects);
        if account == *self.read() {
            return Ok(result);
        }
        if is_heard {
            // Another member's removal is enforced also if it cannot be saved.
            self.clearances.set_policies(account.teams.policies(account.me));
        }
        let (sender, clearances) = (self.account.clone(), self.clearances.clone());
        let written = tokio::task::spawn_blocking(move || {
            match &*place {
                Place::At(directory) => write(directory, &account).map_err(|error| {
                    RoomError::Store(format!("{} cannot be written: {error}", directory.join(FILE).display()))
                })?,
                Place::InMemory => {}
                Place::Closed => return Err(RoomError::Closed),
            }
            clearances.set_policies(account.teams.policies(account.me));
            sender.send_replace(account.into());
            Ok(())
        });
        Ok(written.await.unwrap_or(Err(RoomError::Closed)).map(|()| result)?)
    }

    /// Like [`Self::apply`], for an input that is never refused, and has no effect on open rooms.
    pub(in crate::node) async fn note(&self, input: Input) -> Result<(), RoomError> {
        match Box::pin(self.apply(input)).await {
            Ok(_) => Ok(()),
            Err(PrivateError::Room(error)) => Err(error),
            Err(error) => Err(RoomError::Store(error.to_string())),
        }
    }

    /// Waits for a change in progress, and refuses further ones.
    pub(in crate::node) async fn close(&self) {
        *self.place.lock().await = Place::Closed;
    }
}

fn handle(
    account: &Account,
    input: Input,
    keys: Option<&dyn Keys>,
    signer: Option<&dyn Signer>,
) -> Result<Change, PrivateError> {
    account.handle(input, Context { now_ms: now_ms(), entropy: &mut rand::random, keys, signer })
}

fn origin(directory: &Path) -> Option<SystemTime> {
    directory.join("key").metadata().ok()?.created().ok().filter(|time| *time >= SystemTime::UNIX_EPOCH)
}

/// Blocks.
pub(in crate::node) fn write(directory: &Path, account: &Account) -> io::Result<()> {
    saved::write(&directory.join(FILE), &Stored { version: VERSION, origin: origin(directory), account })
}

/// Reads the account of a profile without changing anything. Blocks.
pub(in crate::node) fn peek(directory: &Path) -> io::Result<Account> {
    if let Some(Stored { account, .. }) = saved::read(&directory.join(FILE))? {
        return Ok(account);
    }
    let (private, devices) = (saved::read(&directory.join(PRIVATE))?, saved::read(&directory.join(DEVICES))?);
    // No caller looks at the author.
    Ok(import::account(AuthorId([0; 32]), private, devices, import::HomesFile::default()))
}

fn open(directory: &Path, me: AuthorId, warnings: &mut Vec<String>) -> Result<Account, ProfileError> {
    let path = directory.join(FILE);
    let header = saved::read::<Option<Stored<serde::de::IgnoredAny>>>(&path).ok().flatten();
    if header.is_some_and(|header| header.version > VERSION) {
        return Err(ProfileError::Newer(path));
    }
    let rooms_lost = "private rooms and direct messages are restored from the history, but their names may differ, and who was \
         blocked, verified or removed is forgotten";
    let (mut account, is_copied) = match read::<Option<Stored<Account>>>(&path, rooms_lost, warnings)? {
        Some(stored) => (stored.account.for_key(me), stored.origin.is_some() && stored.origin != origin(directory)),
        None => {
            let lost = "your other devices count as copies of this profile until `distchat devices` accepts them on both sides";
            let devices = directory.join(DEVICES);
            let is_own = read::<import::DevicesOwner>(&devices, lost, warnings)?.author == Some(me);
            let devices = if is_own { read(&devices, lost, warnings)? } else { Default::default() };
            // Damage there is reported when the homes are loaded.
            let homes = saved::read(&directory.join("homes.cbor")).unwrap_or_default();
            (import::account(me, read(&directory.join(PRIVATE), rooms_lost, warnings)?, devices, homes), false)
        }
    };
    let is_copied = is_copied || directory.join(RESTORED).exists();
    if is_copied && let Ok(change) = handle(&account, Input::Copied, None, None) {
        account = change.account;
    }
    let is_unsaved = is_copied || (!path.exists() && account != Account::new(me));
    let saved = if is_unsaved { write(directory, &account) } else { Ok(()) };
    // These go last. After a kill, they are either imported again or ignored.
    let mut outdated = [PRIVATE, DEVICES, RESTORED].into_iter().map(|it| directory.join(it)).filter(|it| it.exists());
    if let Err(error) = saved.and_then(|()| outdated.try_for_each(|file| durable::remove(&file))) {
        warnings.push(format!("{} cannot be written ({error}): the next start tries again", path.display()));
    }
    Ok(account)
}

/// A damaged file is moved aside, with a warning that ends in `lost`.
fn read<T: DeserializeOwned + Default>(path: &Path, lost: &str, warnings: &mut Vec<String>) -> Result<T, ProfileError> {
    saved::read(path).or_else(|error| {
        if error.kind() != ErrorKind::InvalidData {
            // It may be readable again later, and nobody must be unblocked meanwhile.
            return Err(ProfileError::Io { path: path.to_owned(), error });
        }
        warnings.push(saved::set_aside(path, &error, lost));
        Ok(T::default())
    })
}

/// Returns what a profile on this machine calls itself. Blocks.
pub(in crate::node) fn device_name(profile: &str) -> String {
    let from_file =
        || ["/proc/sys/kernel/hostname", "/etc/hostname"].iter().find_map(|at| std::fs::read_to_string(at).ok());
    let from_program = || String::from_utf8(std::process::Command::new("hostname").output().ok()?.stdout).ok();
    let host = std::env::var("COMPUTERNAME").ok().or_else(from_file).or_else(from_program).unwrap_or_default();
    let host = Some(host.trim()).filter(|host| !host.is_empty()).unwrap_or(std::env::consts::OS);
    short_name(&if profile == DEFAULT_PROFILE { host.to_owned() } else { format!("{profile} on {host}") })
}
