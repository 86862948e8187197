//! The side of linking that wants the key.
//!
//! The invariant: until the file `key` is replaced, the profile is an unused one. After that it is a device.

use std::{collections::BTreeSet, fs, io, path::Path, time::Duration};

use distchat_crdt::{
    AuthorId, RoomId, RoomName, Signer,
    device::{LinkCode, Side},
};
use futures::{StreamExt, stream::FuturesUnordered};
use libp2p::PeerId;
use tokio::{task::spawn_blocking, time::Instant};

use crate::{
    account::{
        Account,
        devices::{Devices, short_name},
    },
    model::{devices::DeviceError, error::RoomError},
    net::{
        Interest, Interests, Network, Search,
        devices::{Grant, LinkOutcome, Request, Response},
    },
    node::{
        Builder, account_file,
        author_key::AuthorKey,
        error::{NodeError, StartError, Unwritable},
        profile::{self, Profile},
    },
    util::{durable, time::now_ms},
};

/// No code works for longer than this.
const MAX_SEARCH: Duration = Duration::from_secs(600);
/// How often the other device is asked for its user's answer, and how often new peers are looked for.
const POLL: Duration = Duration::from_millis(50);
/// The pause before a peer that did not know the code is asked again.
const RETRY: Duration = Duration::from_millis(500);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// For how long the other device may be silent once it was found.
const MAX_SILENCE: Duration = Duration::from_secs(3);
/// The name prefixes of the files that belong to a profile's key.
const KEY_FILE_PREFIXES: [&str; 6] = ["history.", "search.", "account.", "state.", "homes.", "chat.cbor"];

/// A profile that has become a device.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Linked {
    /// The user's key.
    pub author: AuthorId,
    /// What the other device calls itself. The text is raw.
    pub from: String,
    /// The public rooms of the other device. Open them to catch up; all others follow by themselves.
    pub rooms: Vec<RoomName>,
    /// The public rooms that the user has left there. Their history comes only if both devices open them.
    pub left: Vec<RoomName>,
}

impl From<StartError> for DeviceError {
    fn from(error: StartError) -> Self {
        Self::Start(error.code(), error.for_command_line())
    }
}

impl Builder {
    /// Makes an unused profile a device of the person who has shown this code: see [`crate::Node::offer_link`]. Start its node
    /// afterwards, with [conversations](Builder::conversations).
    ///
    /// The other device must be found within `patience`. It then asks its user whether to link this device, and
    /// `asking` is called with the name that it shows for this device.
    ///
    /// # Errors
    /// If the profile is used or in use, the code does not work, or the other side refuses. The profile is then as it was.
    pub async fn link(
        self,
        code: &LinkCode,
        patience: Duration,
        asking: impl FnOnce(&str),
    ) -> Result<Linked, DeviceError> {
        // The nodes that are started here must open no conversation.
        let builder = self.conversations(false);
        if builder.memory {
            return Err(DeviceError::InMemory);
        }
        check_unused(&builder).await?;
        let data_dir = builder.data_dir.clone();
        let profile_name = builder.profile.clone();
        let opening = spawn_blocking(move || {
            (Profile::open(data_dir.as_deref(), &profile_name), account_file::device_name(&profile_name))
        });
        let (profile, device_name) = opening.await.map_err(|_| RoomError::Closed)?;
        let profile = profile.map_err(StartError::from)?;

        // A temporary node with a throwaway key does the asking, while `profile` keeps the real one locked.
        let node = builder.memory(true).start().await?;
        // A separate task shuts the temporary node down, even if the caller stops waiting.
        let (stop, stop_signal) = tokio::sync::oneshot::channel::<()>();
        let node_to_stop = node.clone();
        let shutdown_task = tokio::spawn(async move {
            stop_signal.await.ok();
            node_to_stop.shutdown().await;
        });
        let grant = fetch_grant(&node.inner.shared.network, code, patience, &device_name, asking).await;
        drop(stop);
        let installing = spawn_blocking(move || {
            let grant = grant?;
            install(&profile, &grant)
        });
        let installed = installing.await;
        shutdown_task.await.map_err(|_| RoomError::Closed)?;
        installed.map_err(|_| RoomError::Closed)?
    }
}

/// A profile is unused if its history has nothing but its own names, and it knows nobody.
async fn check_unused(builder: &Builder) -> Result<(), DeviceError> {
    let node = Builder { offline: true, nick: None, ..builder.clone() }.start().await?;
    let store = &node.inner.shared.store;
    let authors = store.authors(None).await;
    let has_written = store.has_more_than_names().await;
    let account = node.inner.account.read();
    node.shutdown().await;
    let is_alone = account.rooms.iter().next().is_none() && !account.devices.has_others();
    let authors = authors.map_err(RoomError::from)?;
    let knows_others = authors.iter().any(|row| row.author != node.author());
    if !is_alone || knows_others || has_written.map_err(RoomError::from)? {
        return Err(DeviceError::Used(builder.profile.clone()));
    }
    Ok(())
}

async fn fetch_grant(
    network: &Network,
    code: &LinkCode,
    patience: Duration,
    name: &str,
    asking: impl FnOnce(&str),
) -> Result<Box<Grant>, DeviceError> {
    search_hall(network.interests(), code, patience.min(MAX_SEARCH));
    let old_device =
        tokio::time::timeout(patience, find_offering_peer(network, code)).await.map_err(|_| DeviceError::NotFound)?;
    let mut asking = Some(asking);
    let mut last_answer_at = Instant::now();
    while last_answer_at.elapsed() < MAX_SILENCE {
        match ask(network, code, old_device, Some(name)).await {
            Some(LinkOutcome::Granted(grant)) => return Ok(grant),
            Some(LinkOutcome::Refused) => return Err(DeviceError::Refused),
            Some(LinkOutcome::Expired) => return Err(DeviceError::Expired),
            Some(LinkOutcome::Waiting) => {
                last_answer_at = Instant::now();
                if let Some(asking) = asking.take() {
                    asking(name);
                }
            }
            None => {}
        }
        tokio::time::sleep(POLL).await;
    }
    Err(DeviceError::Gone)
}

/// Makes the two sides of a link dial each other in a hall, for this long.
pub(super) fn search_hall(interests: &Interests, code: &LinkCode, time: Duration) {
    // No peer has an empty id, so this proof is never sent.
    if let Some(secret) = code.proof(Side::New, &[], &[]) {
        interests.search(Search::Device(Interest(secret.0)), time);
    }
}

/// Returns the peer that knows the code.
async fn find_offering_peer(network: &Network, code: &LinkCode) -> PeerId {
    let mut asked = BTreeSet::new();
    let mut answers = FuturesUnordered::new();
    loop {
        for (peer, _) in network.peers() {
            let is_new = asked.insert(peer);
            if !is_new {
                continue;
            }
            answers.push(async move {
                let outcome = ask(network, code, peer, None).await;
                if outcome.is_none() {
                    tokio::time::sleep(RETRY).await;
                }
                (peer, outcome)
            });
        }
        tokio::select! {
            Some((peer, outcome)) = answers.next() => {
                if outcome.is_some() {
                    return peer;
                }
                asked.remove(&peer);
            }
            () = tokio::time::sleep(POLL) => {}
        }
    }
}

/// Returns a peer's answer, if it proves that the peer knows the code. Given a `name`, the peer asks its user whether
/// to link this device. Without one, this only tests the peer.
async fn ask(network: &Network, code: &LinkCode, peer: PeerId, name: Option<&str>) -> Option<LinkOutcome> {
    let new_device = network.peer_id().to_bytes();
    let old_device = peer.to_bytes();
    let own_proof = code.proof(Side::New, &new_device, &old_device)?;
    let request = Request::Link { proof: own_proof, name: name.map(str::to_owned) };
    let response = tokio::time::timeout(ANSWER_TIMEOUT, network.ask_device(peer, request)).await;
    let Ok(Some(Response::Link { proof, outcome })) = response else { return None };
    let knows_code = Some(proof) == code.proof(Side::Old, &new_device, &old_device);
    knows_code.then_some(outcome)
}

/// Turns the profile into a device with the granted key. Blocks.
pub(super) fn install(profile: &Profile, grant: &Grant) -> Result<Linked, DeviceError> {
    let directory = profile.dir().ok_or(DeviceError::InMemory)?;
    let author = match become_device(directory, grant) {
        Ok(author) => author,
        Err(error) => {
            let error = NodeError::Unwritable(Unwritable { path: directory.to_owned(), error });
            return Err(RoomError::from(error).into());
        }
    };
    let only_public = |rooms: &[RoomName]| rooms.iter().filter(|room| room.is_public()).cloned().collect();
    Ok(Linked {
        author,
        from: short_name(&grant.from.name),
        rooms: only_public(&grant.rooms),
        left: only_public(&grant.left),
    })
}

/// Writes the account and the key. Returns the key's author. Blocks.
fn become_device(directory: &Path, grant: &Grant) -> io::Result<AuthorId> {
    let author = AuthorKey::from_seed(*grant.seed.expose())?.author();
    remove_files_of_key(directory)?;
    let mut account = Account::new(author);
    account.devices = Devices::linked(grant.id, &grant.from, grant.nick.clone(), now_ms());
    for room in &grant.left {
        account.rooms.set_joined(RoomId::of(room).topic(), false);
    }
    account_file::write(directory, &account)?;
    profile::write_key(directory, grant.seed.expose())?;
    Ok(author)
}

/// Removes what belongs to the unused key. The history goes last: after a kill, a start that finds the other files
/// without it would report it as lost.
fn remove_files_of_key(directory: &Path) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let name = entry?.file_name();
        let belongs_to_key =
            KEY_FILE_PREFIXES.iter().any(|prefix| name.as_encoded_bytes().starts_with(prefix.as_bytes()));
        if belongs_to_key && name != "history.sqlite3" {
            durable::remove(&directory.join(name))?;
        }
    }
    durable::remove(&directory.join("history.sqlite3"))
}
