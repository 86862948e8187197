//! What must hold. It follows from the users' actions and the messages, not from the account's own queries.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, Topic, kind, private};

use super::{
    Stop,
    device::{SimBody, SimDevice, SimMessage},
    require,
};
use crate::{
    account::{names::SecretName, rooms::RoomEntry},
    model::private::Standing,
};

pub(super) const MEMBERS: [AuthorId; 3] = [AuthorId([b'a'; 32]), AuthorId([b'b'; 32]), AuthorId([b'c'; 32])];
/// The one who gets removed, and blocked.
pub(super) const OUTCAST: AuthorId = AuthorId([b'x'; 32]);

/// Positive if `to` is a later room, 0 for the same room or a rival (another successor of the same room), and negative
/// for an earlier one. `None` for unrelated rooms.
fn moves_between(from: &SecretName, to: &SecretName) -> Option<i8> {
    private::moves_between(from.expose(), to.expose())
}

/// Whether a device has a move that leaves out the outcast, in a room before this one.
pub(super) fn knows_of_removal(device: &SimDevice, room: &SecretName) -> bool {
    let mut removals = device.disk.observed.moves.iter().filter(|moved| moved.content.left_out.contains(&OUTCAST));
    removals.any(|moved| {
        let Some(old) = device.disk.account.rooms.get(moved.room) else { return false };
        moves_between(&old.name, room).is_some_and(|moves| moves > 0)
    })
}

pub(super) fn check_direct_message(device: &SimDevice, to: AuthorId, message: &SimMessage) -> Result<(), Stop> {
    let SimBody::Plain(kind::INVITATION, body) = &message.body else { return Ok(()) };
    let is_leak = to == OUTCAST && knows_of_removal(device, &private::Invitation::read(body).unwrap().room.into());
    require(!is_leak, || format!("{} gives a secret to the removed", device.name()))
}

struct Move {
    author: AuthorId,
    device: String,
    successor: SecretName,
    has_outcast: bool,
}

#[derive(Default)]
struct Blocking {
    is_blocked: bool,
    /// Where it was decided.
    devices: BTreeSet<String>,
}

#[derive(Default)]
pub(super) struct Oracle {
    moves: Vec<Move>,
    blocks: BTreeMap<AuthorId, Blocking>,
}

impl Oracle {
    pub(super) fn note_move(&mut self, device: &SimDevice, successor: Topic, has_outcast: bool) {
        let successor = device.disk.account.rooms.get(successor).unwrap().name.clone();
        self.moves.push(Move { author: device.me(), device: device.name().to_owned(), successor, has_outcast });
    }

    pub(super) fn note_block(&mut self, device: &SimDevice, is_blocked: bool) {
        let blocking = self.blocks.entry(device.me()).or_default();
        blocking.is_blocked = is_blocked;
        blocking.devices.insert(device.name().to_owned());
    }

    /// The removed gets into an earlier room only on a LAN, to hear of the move.
    pub(super) fn check_admission(
        &self,
        host: &SimDevice,
        room: Topic,
        peer: AuthorId,
        is_far: bool,
    ) -> Result<(), Stop> {
        let rooms = &host.disk.account.rooms;
        let Some(earlier) = rooms.get(room) else { return Ok(()) };
        if earlier.departure().is_none() || peer != OUTCAST || !is_far {
            return Ok(());
        }
        let is_current = |moved: &&Move| rooms.get(moved.successor.topic).is_some_and(RoomEntry::is_current);
        let mut current = self.moves.iter().filter(is_current);
        let is_member =
            current.any(|moved| moved.has_outcast && moves_between(&earlier.name, &moved.successor).is_some());
        require(is_member, || format!("{} admits the removed to {}", host.name(), earlier.alias))
    }

    /// Each member has got the secret of each successor, of a rival, or of a later room. Until `all_have_met`, only the
    /// mailbox has carried invitations. That is enough unless the mover's devices may be in rival rooms: a member who
    /// sees the mover in their own room no longer fetches the old room's mail.
    pub(super) fn check_invited(&self, devices: &[SimDevice], all_have_met: bool) -> Result<(), Stop> {
        for Move { author, device, successor, .. } in &self.moves {
            // Two successors at the same distance are rivals.
            let distances: Vec<i8> =
                self.moves.iter().filter_map(|other| moves_between(successor, &other.successor)).collect();
            let distinct: BTreeSet<&i8> = distances.iter().collect();
            let has_rivals = distinct.len() < distances.len();
            let has_several_devices = devices.iter().filter(|device| device.me() == *author).count() > 1;
            if !all_have_met && has_rivals && has_several_devices {
                continue;
            }
            let has_secret = |device: &SimDevice| {
                let invited = device.disk.observed.invitations.iter().map(|invitation| &invitation.content.room);
                let mut rooms = device.disk.account.rooms.iter().map(|entry| &entry.name).chain(invited);
                rooms.any(|room| moves_between(successor, room).is_some_and(|moves| moves >= 0))
            };
            for member in MEMBERS {
                require(devices.iter().filter(|device| device.me() == member).any(has_secret), || {
                    format!("{} is not invited to {} of {device}", char::from(member.0[0]), successor.topic.short())
                })?;
            }
        }
        Ok(())
    }

    pub(super) fn check_agreement(&self, devices: &[SimDevice]) -> Result<(), Stop> {
        let summary = |device: &SimDevice| {
            let describe =
                |room: &RoomEntry| (room.topic().short(), room.is_current(), room.standing(), room.via.relay.is_some());
            device.disk.account.rooms.iter().map(describe).collect::<Vec<_>>()
        };
        for device in devices {
            let name = device.name();
            let first = devices.iter().find(|other| other.me() == device.me()).unwrap();
            let mine = summary(device);
            let theirs = summary(first);
            require(mine == theirs, || format!("{name} and {} disagree: {mine:?}, {theirs:?}", first.name()))?;
            let is_blocked = device.disk.account.rooms.standing_of(OUTCAST) == Some(Standing::Blocked);
            match self.blocks.get(&device.me()) {
                Some(last) if last.is_blocked => require(is_blocked, || format!("{name} has lost a block"))?,
                // A block on another device outranks an unblocking that did not know of it.
                Some(last) if last.devices.len() > 1 => {}
                _ => require(!is_blocked, || format!("an old block has returned on {name}"))?,
            }
        }
        Ok(())
    }
}
