//! The earlier forms of the account: `account.cbor` of version 1 or 2, and before that `private.cbor`, `devices.cbor`, and
//! the left rooms in `homes.cbor`.

use std::{collections::BTreeSet, io, path::Path};

use distchat_crdt::{AuthorId, Key, RoomName, Topic, team::TeamId};
use serde::Deserialize;

use super::FIRST_SHARED_VERSION;
use crate::{
    account::{
        Account, Context,
        devices::Devices,
        names::{Alias, Mark, SecretName},
        rooms::{Membership, Partner, RoomEntry, Via},
    },
    model::devices::ledger::Agreed,
    node::{
        account_file::{ROOMS_LOST, read_or_set_aside},
        profile::ProfileError,
    },
    util::{durable, saved, sorted_map::SortedMap, time::now_ms},
};

const PRIVATE_FILE: &str = "private.cbor";
const DEVICES_FILE: &str = "devices.cbor";

/// Converts an account that was read from `path`, where it has this version. Blocks.
pub(in crate::node) fn upgrade(account: Account, version: u32, path: &Path) -> Result<Account, ProfileError> {
    if version >= FIRST_SHARED_VERSION {
        return Ok(account);
    }
    let file: EarlierFile = saved::read(path).map_err(|error| ProfileError::Io { path: path.to_owned(), error })?;
    // Whoever has returned to a team before its rooms could lapse keeps them.
    let mut teams = Vec::new();
    for (id, team) in file.account.teams {
        if !team.lets_rooms_lapse {
            teams.push(id);
        }
    }
    let context = Context { now_ms: now_ms(), entropy: &mut rand::random, keys: None, signer: None };
    Ok(account.with_rooms_reinstated(&teams, context))
}

/// Builds the account of a profile without `account.cbor`. It is empty if the earlier files are missing, too. Blocks.
pub(in crate::node) fn import(
    directory: &Path,
    me: AuthorId,
    warnings: &mut Vec<String>,
) -> Result<Account, ProfileError> {
    let lost = "your other devices count as copies of this profile until `distchat devices` accepts them on both sides";
    let devices_path = directory.join(DEVICES_FILE);
    let owner: DevicesOwner = read_or_set_aside(&devices_path, lost, warnings)?;
    let is_own = owner.author == Some(me);
    let devices = if is_own { read_or_set_aside(&devices_path, lost, warnings)? } else { Devices::default() };
    // Damage to this file is reported when the homes are loaded.
    let homes = saved::read(&directory.join("homes.cbor")).unwrap_or_default();
    let private = read_or_set_aside(&directory.join(PRIVATE_FILE), ROOMS_LOST, warnings)?;
    Ok(combine(me, private, devices, homes))
}

/// Like [`import`], but changes nothing. Blocks.
pub(in crate::node) fn peek(directory: &Path) -> io::Result<Account> {
    let private = saved::read(&directory.join(PRIVATE_FILE))?;
    let devices = saved::read(&directory.join(DEVICES_FILE))?;
    // Callers need the author only for teams, which these files do not have.
    let unknown_author = AuthorId([0; 32]);
    Ok(combine(unknown_author, private, devices, HomesFile::default()))
}

/// Removes the files that [`import`] replaces. The account must be on disk. Blocks.
pub(in crate::node) fn remove_imported_files(directory: &Path) -> io::Result<()> {
    for name in [PRIVATE_FILE, DEVICES_FILE] {
        let path = directory.join(name);
        if path.exists() {
            durable::remove(&path)?;
        }
    }
    Ok(())
}

/// What only versions 1 and 2 of `account.cbor` have.
#[derive(Default, Deserialize)]
struct EarlierFile {
    account: EarlierAccount,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct EarlierAccount {
    teams: SortedMap<TeamId, EarlierTeam>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct EarlierTeam {
    lets_rooms_lapse: bool,
}

#[derive(Default, Deserialize)]
struct PrivateFile {
    rooms: SortedMap<Alias, PrivateRoom>,
    #[serde(default)]
    agreed: Agreed,
    #[serde(default)]
    thinned: BTreeSet<Topic>,
}

#[derive(Deserialize)]
struct PrivateRoom {
    full_name: SecretName,
    joined: bool,
    replaced_ms: Option<u64>,
    partner: Option<Partner>,
    successor: Option<SecretName>,
    #[serde(default)]
    dismissed: Vec<Mark>,
    #[serde(default)]
    declined: Vec<Key>,
    invited_before: Option<Vec<Key>>,
    continues: Option<(RoomName, u64)>,
    followed_ms: Option<u64>,
    #[serde(default)]
    via: Via,
}

impl PrivateRoom {
    fn into_entry(self, alias: Alias) -> RoomEntry {
        let mut entry = RoomEntry {
            name: self.full_name,
            alias,
            membership: if self.joined { Membership::Joined } else { Membership::Left },
            partner: self.partner,
            dismissed: self.dismissed,
            declined: self.declined,
            invited_before: self.invited_before,
            continues: self.continues,
            followed_ms: self.followed_ms,
            via: self.via,
            team: None,
            is_by_invitation: false,
        };
        if let Some(at_ms) = self.replaced_ms {
            entry.depart(at_ms, self.successor);
        }
        entry
    }
}

/// The author for whom `devices.cbor` was written. After an interrupted link, that is not the author of the profile.
#[derive(Default, Deserialize)]
struct DevicesOwner {
    author: Option<AuthorId>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct HomesFile {
    rooms: SortedMap<Topic, PublicRoom>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PublicRoom {
    is_left: bool,
}

fn combine(me: AuthorId, private: PrivateFile, devices: Devices, homes: HomesFile) -> Account {
    let mut account = Account::new(me);
    account.devices = devices;
    account.agreed = private.agreed;
    account.thinned = private.thinned;
    for (topic, room) in homes.rooms {
        account.rooms.set_joined(topic, !room.is_left);
    }
    for (alias, room) in private.rooms {
        account.rooms.insert(room.into_entry(alias));
    }
    account
}
