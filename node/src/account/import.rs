//! The account as the releases up to 0.5 keep it, in `private.cbor`, `devices.cbor` and `homes.cbor`.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Key, RoomName, Topic};
use serde::Deserialize;

use super::{
    Account,
    devices::Devices,
    names::{Alias, Mark, SecretName},
    rooms::{Membership, Partner, RoomEntry, Via},
};
use crate::model::devices::ledger::Agreed;
use crate::util::sorted_map::SortedMap;

#[derive(Default, Deserialize)]
pub(crate) struct PrivateFile {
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
pub(crate) struct DevicesOwner {
    pub(crate) author: Option<AuthorId>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct HomesFile {
    rooms: SortedMap<Topic, PublicRoom>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct PublicRoom {
    is_left: bool,
}

pub(crate) fn account(me: AuthorId, private: PrivateFile, devices: Devices, homes: HomesFile) -> Account {
    let mut account = Account { devices, agreed: private.agreed, thinned: private.thinned, ..Account::new(me) };
    for (topic, room) in homes.rooms {
        account.rooms.set_joined(topic, !room.is_left);
    }
    for (alias, room) in private.rooms {
        account.rooms.insert(room.into_entry(alias));
    }
    account
}
