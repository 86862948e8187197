//! Reads and writes `account.cbor`. The account has a file of its own, so that it survives damage to the history.
//!
//! The invariant: a change is on disk before anybody sees it. The one exception is a roster from another member, which
//! the gate enforces at once.

use std::{
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use distchat_crdt::{AuthorId, Signer, Zip215};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use thiserror::Error;
use tokio::sync::{Mutex, watch};

use crate::{
    account::{
        Account, AccountChange, AccountInput, Context, Keys, devices::short_name, effects::Effect, rooms::RoomEntry,
        teams::TeamInput,
    },
    model::{error::RoomError, private::PrivateError},
    net::teams::clearance::Clearances,
    node::{
        author_key::AuthorKey,
        builder::DEFAULT_PROFILE,
        error::Unwritable,
        migrate::{self, VERSION},
        profile::{Profile, ProfileError},
    },
    room::Retirements,
    util::{durable, saved, time::now_ms},
};

const FILE: &str = "account.cbor";
/// An empty file that `distchat restore` leaves for the first start.
const RESTORED_MARKER: &str = "restored";
/// What the user is told if the account is damaged.
pub(super) const ROOMS_LOST: &str = "private rooms and direct messages are restored from the history, but their names may \
     differ, and who was blocked, verified or removed is forgotten";

#[derive(Serialize, Deserialize)]
struct Stored<T> {
    version: u32,
    /// When the file `key` was created. That changes when the profile is copied.
    origin: Option<SystemTime>,
    account: T,
}

#[derive(Debug)]
enum Storage {
    At(PathBuf),
    InMemory,
    /// The profile is no longer locked.
    Closed,
}

/// Why the account has not changed.
#[derive(Debug, Error)]
pub(super) enum AccountError {
    #[error(transparent)]
    Refused(#[from] PrivateError),
    #[error(transparent)]
    Unwritable(#[from] Unwritable),
    #[error("{}", RoomError::Closed)]
    Closed,
}

impl From<AccountError> for RoomError {
    fn from(error: AccountError) -> Self {
        match error {
            AccountError::Refused(PrivateError::Room(error)) => error,
            AccountError::Closed => Self::Closed,
            AccountError::Refused(_) | AccountError::Unwritable(_) => Self::Store(error.to_string()),
        }
    }
}

impl From<AccountError> for PrivateError {
    fn from(error: AccountError) -> Self {
        match error {
            AccountError::Refused(error) => error,
            AccountError::Unwritable(_) | AccountError::Closed => Self::Room(error.into()),
        }
    }
}

#[derive(Debug)]
pub(super) struct AccountFile {
    account: watch::Sender<Arc<Account>>,
    /// Held during a change.
    storage: Arc<Mutex<Storage>>,
    key: Arc<AuthorKey>,
    has_conversations: bool,
    access: TeamAccess,
}

/// What follows from the rosters about who gets messages. It is updated before anybody sees a change of the account.
#[derive(Clone, Debug, Default)]
struct TeamAccess {
    /// Shared with the gate.
    clearances: Clearances,
    /// Shared with the rooms, which add the retirements that are posted there.
    retirements: Arc<Retirements>,
}

impl TeamAccess {
    fn follow(&self, before: Option<&Account>, account: &Account) {
        self.retirements.take_in(&account.retirements_in_rosters(before), &Zip215::new(rand::random()));
        self.clearances.set_lapsed(account.lapsed_rooms());
        self.clearances.set_policies(account.teams.policies(account.me));
    }
}

impl AccountFile {
    /// Reads the account, and [migrates](migrate) it. The history must be open already. Blocks.
    pub(super) fn load(
        profile: &Profile,
        has_conversations: bool,
        warnings: &mut Vec<String>,
    ) -> Result<Self, ProfileError> {
        let key = profile.key().clone();
        let storage = match profile.dir() {
            Some(directory) => Storage::At(directory.to_owned()),
            None => Storage::InMemory,
        };
        let mut account = match profile.dir() {
            Some(directory) => open(directory, key.author(), warnings)?,
            None => Account::new(key.author()),
        };
        account.devices.name = device_name(profile.name());
        let access = TeamAccess::default();
        access.follow(None, &account);
        Ok(Self {
            account: watch::Sender::new(account.into()),
            storage: Arc::new(storage.into()),
            key,
            has_conversations,
            access,
        })
    }

    pub(super) fn read(&self) -> Arc<Account> {
        self.account.borrow().clone()
    }

    pub(super) fn changes(&self) -> watch::Receiver<Arc<Account>> {
        self.account.subscribe()
    }

    /// The user.
    pub(super) fn me(&self) -> AuthorId {
        self.key.author()
    }

    pub(super) fn key(&self) -> &Arc<AuthorKey> {
        &self.key
    }

    pub(super) fn has_conversations(&self) -> bool {
        self.has_conversations
    }

    /// Whether the user has another device, connected or not.
    pub(super) fn has_devices(&self) -> bool {
        self.read().devices.has_others()
    }

    pub(super) fn clearances(&self) -> &Clearances {
        &self.access.clearances
    }

    pub(super) fn retirements(&self) -> &Arc<Retirements> {
        &self.access.retirements
    }

    pub(super) fn keys(&self) -> Option<&dyn Keys> {
        self.has_conversations.then_some(&*self.key)
    }

    /// Takes an input, all or nothing. Once the file is being written, this completes even if the caller is gone.
    /// Returns the room that the input has added or entered, and how the open rooms must follow.
    pub(super) async fn apply(&self, input: AccountInput) -> Result<(Option<RoomEntry>, Vec<Effect>), AccountError> {
        let storage = self.storage.clone().lock_owned().await;
        let is_from_team_member = matches!(
            input,
            AccountInput::Team(_, TeamInput::Greeted(..) | TeamInput::Answered(..) | TeamInput::Mail(_))
        );
        let before = self.read();
        let AccountChange { account, room, effects } = handle(&before, input, self.keys(), Some(&*self.key))?;
        let entry = room.and_then(|room| account.rooms.get(room).cloned());
        if account == *before {
            return Ok((entry, effects));
        }
        if is_from_team_member {
            // A removal that a peer reports is enforced even if it cannot be saved.
            self.access.follow(Some(&before), &account);
        }
        let sender = self.account.clone();
        let access = self.access.clone();
        let writing = tokio::task::spawn_blocking(move || {
            match &*storage {
                Storage::At(directory) => {
                    write(directory, &account).map_err(|error| Unwritable { path: directory.join(FILE), error })?;
                }
                Storage::InMemory => {}
                Storage::Closed => return Err(AccountError::Closed),
            }
            access.follow(Some(&before), &account);
            sender.send_replace(account.into());
            Ok(())
        });
        writing.await.unwrap_or(Err(AccountError::Closed))?;
        Ok((entry, effects))
    }

    /// Like [`Self::apply`], for an input that the open rooms need not follow. Its effects are dropped.
    pub(super) async fn note(&self, input: AccountInput) -> Result<(), RoomError> {
        Box::pin(self.apply(input)).await?;
        Ok(())
    }

    /// Waits for a change in progress, and refuses further ones.
    pub(super) async fn close(&self) {
        *self.storage.lock().await = Storage::Closed;
    }
}

fn handle(
    account: &Account,
    input: AccountInput,
    keys: Option<&dyn Keys>,
    signer: Option<&dyn Signer>,
) -> Result<AccountChange, PrivateError> {
    account.handle(input, Context { now_ms: now_ms(), entropy: &mut rand::random, keys, signer })
}

/// Returns when the file `key` was created, if the file system knows that.
fn key_created_at(directory: &Path) -> Option<SystemTime> {
    let metadata = directory.join("key").metadata().ok()?;
    let created = metadata.created().ok()?;
    // A time before 1970 cannot be serialized.
    if created >= SystemTime::UNIX_EPOCH { Some(created) } else { None }
}

/// Saves the account in a profile's directory. Blocks.
pub(super) fn write(directory: &Path, account: &Account) -> io::Result<()> {
    saved::write(&directory.join(FILE), &Stored { version: VERSION, origin: key_created_at(directory), account })
}

/// Reads the account of a profile without changing anything. Blocks.
pub(super) fn peek(directory: &Path) -> io::Result<Account> {
    match saved::read(&directory.join(FILE))? {
        Some(Stored { account, .. }) => Ok(account),
        None => migrate::account::peek(directory),
    }
}

fn open(directory: &Path, me: AuthorId, warnings: &mut Vec<String>) -> Result<Account, ProfileError> {
    let path = directory.join(FILE);
    // Only the version is read here, because a newer account might look damaged.
    let header = saved::read::<Option<Stored<serde::de::IgnoredAny>>>(&path).ok().flatten();
    if header.is_some_and(|header| header.version > VERSION) {
        return Err(ProfileError::Newer(path));
    }
    let stored: Option<Stored<Account>> = read_or_set_aside(&path, ROOMS_LOST, warnings)?;
    let origin = stored.as_ref().and_then(|stored| stored.origin);
    let stored_version = stored.as_ref().map(|stored| stored.version);
    let mut account = match stored {
        Some(stored) => migrate::account::upgrade(stored.account.for_key(me), stored.version, &path)?,
        None => migrate::account::import(directory, me, warnings)?,
    };
    let is_migrated = match stored_version {
        Some(version) => version < VERSION,
        None => account != Account::new(me),
    };

    let has_other_origin = origin.is_some() && origin != key_created_at(directory);
    let is_copied = has_other_origin || directory.join(RESTORED_MARKER).exists();
    if is_copied && let Ok(change) = handle(&account, AccountInput::Copied, None, None) {
        account = change.account;
    }

    let mut result = if is_migrated || is_copied { write(directory, &account) } else { Ok(()) };
    if result.is_ok() {
        // This comes last, so that a kill loses nothing.
        result = remove_used_files(directory);
    }
    if let Err(error) = result {
        warnings.push(format!("{} cannot be written ({error}): the next start tries again", path.display()));
    }
    Ok(account)
}

/// Removes the files whose content is in the saved account.
fn remove_used_files(directory: &Path) -> io::Result<()> {
    migrate::account::remove_imported_files(directory)?;
    let marker = directory.join(RESTORED_MARKER);
    if marker.exists() {
        durable::remove(&marker)?;
    }
    Ok(())
}

/// Reads a file. A damaged one is moved aside, with a warning that ends in `lost`.
pub(super) fn read_or_set_aside<T: DeserializeOwned + Default>(
    path: &Path,
    lost: &str,
    warnings: &mut Vec<String>,
) -> Result<T, ProfileError> {
    match saved::read(path) {
        Ok(content) => Ok(content),
        Err(error) if error.kind() == ErrorKind::InvalidData => {
            warnings.push(saved::set_aside(path, &error, lost));
            Ok(T::default())
        }
        // The file may be readable again later. So the start fails, because an empty account would unblock everybody.
        Err(error) => Err(ProfileError::Io { path: path.to_owned(), error }),
    }
}

/// Returns what a profile on this machine calls itself. Blocks.
pub(super) fn device_name(profile: &str) -> String {
    let reported = host_name().unwrap_or_default();
    let host = match reported.trim() {
        "" => std::env::consts::OS,
        host => host,
    };
    let name = if profile == DEFAULT_PROFILE { host.to_owned() } else { format!("{profile} on {host}") };
    short_name(&name)
}

fn host_name() -> Option<String> {
    if let Ok(name) = std::env::var("COMPUTERNAME") {
        return Some(name);
    }
    for path in ["/proc/sys/kernel/hostname", "/etc/hostname"] {
        if let Ok(name) = std::fs::read_to_string(path) {
            return Some(name);
        }
    }
    let output = std::process::Command::new("hostname").output().ok()?;
    String::from_utf8(output.stdout).ok()
}
