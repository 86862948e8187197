//! What the page keeps in the profile, so that open pages and guests go on after a restart.

use std::collections::BTreeMap;
use std::fs::{File, TryLockError};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use distchat_client::base::system::owner_only;
use distchat_client::features::files::blocking;
use distchat_client::rpc::Problem;
use distchat_node::durable;
use distchat_node::{AuthorId, Code, GuestId, RoomName};
use serde::{Deserialize, Serialize};

use super::{lock, owner_url};
pub(super) use distchat_client::base::http::credential::Credential;

const FILE: &str = "web.json";
const LOCK: &str = "web.lock";

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct SavedGuest {
    pub(super) id: GuestId,
    pub(super) author: AuthorId,
    pub(super) room: RoomName,
    pub(super) name: String,
    pub(super) cookie: Credential,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Content {
    /// The owner's token.
    pub(super) token: Credential,
    /// Gives the keys under which browsers store some texts. No browser gets it.
    #[serde(default = "Credential::random")]
    pub(super) storage_secret: Credential,
    /// The secret of the owner's devices that come through a proxy.
    pub(super) phone_token: Option<Credential>,
    /// What guests need to join `code_room`.
    pub(super) code: Credential,
    pub(super) code_room: Option<RoomName>,
    /// The codes of the rooms that had guests before.
    #[serde(default)]
    pub(super) other_codes: BTreeMap<RoomName, Credential>,
    /// The owner's port and the guests' port, as they were used last.
    pub(super) ports: [Option<u16>; 2],
    /// The two ports that the user has last given as options. The 0.5 preview does not write this.
    pub(super) given_ports: Option<[Option<u16>; 2]>,
    pub(super) guests: Vec<SavedGuest>,
}

impl Content {
    fn new() -> Self {
        Self {
            token: Credential::random(),
            storage_secret: Credential::random(),
            phone_token: None,
            code: Credential::random(),
            code_room: None,
            other_codes: BTreeMap::new(),
            ports: [None; 2],
            given_ports: None,
            guests: Vec::new(),
        }
    }
}

pub(super) struct WebStore {
    /// `None` for a profile in memory.
    path: Option<PathBuf>,
    content: Mutex<Content>,
    writing: tokio::sync::Mutex<()>,
    /// Keeps out a second server, which would overwrite this one's ports and guests.
    _lock: Option<File>,
}

impl WebStore {
    pub(super) async fn load(profile: Option<&Path>) -> Result<Self, Problem> {
        let path = profile.map(|profile| profile.join(FILE));
        let from = path.clone();
        let opened = blocking(move || from.as_deref().map(open).transpose()).await?;
        let (lock, stored) = match opened {
            Some((lock, stored)) => (Some(lock), stored),
            None => (None, None),
        };
        let content = stored.unwrap_or_else(Content::new);
        Ok(Self { path, content: Mutex::new(content), writing: Default::default(), _lock: lock })
    }

    pub(super) fn read<T>(&self, look: impl FnOnce(&Content) -> T) -> T {
        look(&lock(&self.content))
    }

    /// Changes the content. Readers see the change only once it is on disk.
    pub(super) async fn change<T>(&self, change: impl FnOnce(&mut Content) -> T) -> Result<T, Problem> {
        let _writing = self.writing.lock().await;
        let mut changed = self.read(Content::clone);
        let result = change(&mut changed);

        let path = self.path.clone();
        let content = changed.clone();
        let save = move || match path {
            Some(path) => write(&path, &content).map_err(unusable(&path)),
            None => Ok(()),
        };
        blocking(save).await?;
        *lock(&self.content) = changed;
        Ok(result)
    }
}

/// Gives another profile the owner's token and the ports, so that the owner's open pages go on with it. Phones and guests
/// do not. Blocks.
pub fn hand_over_page(from_profile: &Path, to_profile: &Path) -> std::io::Result<()> {
    let Some(Content { token, ports, given_ports, .. }) = read(&from_profile.join(FILE))? else { return Ok(()) };
    write(&to_profile.join(FILE), &Content { token, ports, given_ports, ..Content::new() })
}

/// Takes the lock, and reads the file if there is one.
fn open(path: &Path) -> Result<(File, Option<Content>), Problem> {
    let lock_path = path.with_file_name(LOCK);
    let lock = owner_only::file().write(true).open(&lock_path).map_err(unusable(&lock_path))?;
    let locked = lock.try_lock();
    // The file is read even without the lock, so that the error can name the other server's URL.
    let content = read(path).map_err(unusable(path))?;
    match locked {
        Ok(()) => Ok((lock, content)),
        Err(TryLockError::Error(error)) => Err(unusable(&lock_path)(error)),
        Err(TryLockError::WouldBlock) => {
            let at = match content {
                Some(Content { ports: [Some(port), _], token, .. }) => format!(" at {}", owner_url(port, &token)),
                _ => String::new(),
            };
            let why = format!("another `distchat web` serves this profile{at}");
            Err(Problem::new(Code::WebInUse, format!("{why} (end it to start with other options)")))
        }
    }
}

fn read(path: &Path) -> std::io::Result<Option<Content>> {
    match std::fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
        Ok(json) => Ok(Some(serde_json::from_slice(&json)?)),
    }
}

fn write(path: &Path, content: &Content) -> std::io::Result<()> {
    let json = serde_json::to_vec(content)?;
    durable::write(path, &json)
}

fn unusable(path: &Path) -> impl FnOnce(std::io::Error) -> Problem + '_ {
    move |error| {
        let remedy = "if it is damaged, delete it: you get a new token, and guests join anew";
        Problem::new(Code::WebState, format!("{} cannot be used ({error}); {remedy}", path.display()))
    }
}
