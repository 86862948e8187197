//! A room's *route* is its relay, and the secrets that its files have there.
//!
//! The invariant: a file is sealed for the members of the moment at which it is sent. So the secret comes from the room's last
//! successor and the team's current key, whenever the file was shared.

use std::time::Duration;

use distchat_crdt::{
    Key, RoomId, RoomName, Topic,
    relay::{FileSecret, RelayAddress},
    team::{MailboxKey, TeamId},
};
use libp2p::PeerId;

use crate::{
    account::{Account, teams::mail},
    net::relay::peer_id,
    room::{RoomContext, Slot},
};

/// Under how many seals a file is looked for. Each removal adds one.
const MAX_SEALS: usize = 32;

#[derive(Clone, PartialEq)]
pub(super) struct Route {
    pub(super) address: RelayAddress,
    pub(super) relay: PeerId,
    /// `None` unless the relay serves this node.
    pub(super) terms: Option<Terms>,
    pub(super) team: Option<TeamId>,
    pub(super) sealing: Sealing,
    /// What senders may have used, the newest first.
    pub(super) seals: Vec<Seal>,
}

/// What the relay has said in its welcome.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Terms {
    pub(super) mailbox: u64,
    pub(super) keep: Duration,
    pub(super) max_file: Option<u64>,
}

/// What one set of members knows. Together with a line, it gives a file's secret.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Seal {
    room: RoomId,
    team_key: Option<MailboxKey>,
}

/// How a new deposit is sealed.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Sealing {
    Ready(Seal),
    /// The team has had no key since its last removal.
    NeedsKey(TeamId),
    /// The user has removed somebody on another device, and this one does not have the new room yet.
    Frozen,
}

impl Seal {
    pub(super) fn secret(&self, line: Key) -> FileSecret {
        match self.team_key {
            Some(key) => key.of_file(&self.room, line),
            None => FileSecret::of(&self.room, line),
        }
    }
}

impl Route {
    /// Returns `None` if the room has no relay, or has a successor.
    pub(super) fn of(shared: &RoomContext, room: Topic) -> Option<Self> {
        let account = shared.account();
        let address = address_of(&account, room)?.clone();
        let relay = peer_id(&address)?;
        let entry = account.rooms.get(room)?;
        let full_name = entry.name.expose();

        let mut seals = seals_of(&account, full_name);
        for earlier in account.rooms.earlier(entry) {
            if earlier.name.is_private() {
                seals.extend(seals_of(&account, earlier.full_name.expose()));
            }
        }
        seals.truncate(MAX_SEALS);

        let is_frozen = shared.plan().has_own_move(room, account.me);
        let sealing = if is_frozen { Sealing::Frozen } else { sealing_of(&account, full_name) };
        let terms = terms_of(shared, &address);
        Some(Self { address, relay, terms, team: full_name.team_id(), sealing, seals })
    }
}

/// Returns the relay of a room that the user is in, and that has no successor.
pub(super) fn address_of(account: &Account, room: Topic) -> Option<&RelayAddress> {
    let entry = account.rooms.get(room)?;
    let is_in_use = entry.is_joined() && entry.departure().is_none();
    if is_in_use { entry.via.relay.as_ref() } else { None }
}

/// Returns the room whose route a part's files take: the part itself, its anchor, or its last successor. `None` without a relay.
pub(super) fn relayed_room(shared: &RoomContext, part: &Slot) -> Option<Topic> {
    if !part.name.is_private() {
        return None;
    }
    let account = shared.account();
    let room = account.rooms.last_of(part.access.lineage.topic)?.topic();
    address_of(&account, room).is_some().then_some(room)
}

/// Returns a part's relay, if it serves this node and keeps files.
pub(in crate::files) fn serving_relay(shared: &RoomContext, part: &Slot) -> Option<PeerId> {
    let room = relayed_room(shared, part)?;
    let account = shared.account();
    let address = address_of(&account, room)?;
    let keeps_files = terms_of(shared, address)?.max_file.is_some();
    if keeps_files { peer_id(address) } else { None }
}

fn terms_of(shared: &RoomContext, address: &RelayAddress) -> Option<Terms> {
    let link = shared.network.links()?.status(address);
    let (_, mailbox) = link.welcome?;
    Some(Terms { mailbox, keep: link.keep, max_file: link.max_file })
}

fn seals_of(account: &Account, full_name: &RoomName) -> Vec<Seal> {
    let room = RoomId::of(full_name);
    if full_name.team_id().is_none() {
        return vec![Seal { room, team_key: None }];
    }
    let Some(team) = account.teams.state(full_name.team_id()) else { return Vec::new() };
    team.keys.iter().rev().map(|key| Seal { room, team_key: Some(*key) }).collect()
}

fn sealing_of(account: &Account, full_name: &RoomName) -> Sealing {
    let room = RoomId::of(full_name);
    let Some(team) = full_name.team_id() else { return Sealing::Ready(Seal { room, team_key: None }) };
    match account.teams.get(team).and_then(|record| mail::key(record, account.me)) {
        Some(key) => Sealing::Ready(Seal { room, team_key: Some(key) }),
        None => Sealing::NeedsKey(team),
    }
}
