//! How messages get from one device to another. The account's plan says which may.

use std::{collections::BTreeMap, rc::Rc};

use distchat_crdt::{Key, Topic, kind};

use super::{
    Stop,
    device::{SimBody, SimDevice, SimMessage},
    oracle::Oracle,
};
use crate::account::{AccountInput, DAY_MS, contacts::ContactInput, devices::DeviceInput, plan, rooms::RoomEntry};

pub(super) const RETENTION_MS: u64 = 30 * DAY_MS;

fn open_rooms(device: &SimDevice) -> impl Iterator<Item = &RoomEntry> {
    let account = &device.disk.account;
    account.rooms.iter().filter(|room| plan::is_open(account, room, device.now_ms))
}

/// Connects two devices, on a LAN or through the relay, until they are in sync.
pub(super) fn meet(one: &mut SimDevice, other: &mut SimDevice, is_far: bool, oracle: &Oracle) -> Result<(), Stop> {
    if one.me() == other.me() {
        greet(one, other)?;
        greet(other, one)?;
        // Accepting a copy may have given `other` a new id.
        greet(one, other)?;
    }
    loop {
        let before = (one.writes, other.writes);
        send(one, other, is_far, oracle)?;
        send(other, one, is_far, oracle)?;
        if before == (one.writes, other.writes) {
            return Ok(());
        }
    }
}

/// Lets `device` meet a peer with the same key. If that is a clone, the user accepts it.
fn greet(device: &mut SimDevice, peer: &mut SimDevice) -> Result<(), Stop> {
    if peer.disk.account.rooms.conversation_with(peer.me()).is_none() {
        peer.commit(AccountInput::Device(DeviceInput::Identify))?;
        peer.commit(AccountInput::Contact(ContactInput::Notes))?;
    }
    let identity = peer.disk.account.devices.identity().unwrap();
    device.commit(AccountInput::Device(DeviceInput::Met(identity.clone())))?;
    if !device.disk.account.devices.is_device(identity.id) {
        device.commit(AccountInput::Device(DeviceInput::Accept(identity.id)))?;
    }
    Ok(())
}

fn send(from: &mut SimDevice, to: &mut SimDevice, is_far: bool, oracle: &Oracle) -> Result<(), Stop> {
    from.upkeep()?;
    let conversation =
        from.disk.account.rooms.conversation_with(to.me()).filter(|entry| entry.is_joined() && from.me() != to.me());
    if conversation.is_some_and(|entry| from.disk.messages(entry.topic()).next().is_some()) {
        to.admit_conversation(from.me())?;
    }
    // The plan has a verdict only on earlier rooms. Any other admits whoever knows its name.
    let admits = |host: &SimDevice, room, peer: &SimDevice| host.plan.admits(room, peer.me(), is_far) != Some(false);
    let theirs: Vec<Topic> = open_rooms(to).map(RoomEntry::topic).filter(|room| admits(to, *room, from)).collect();
    let common: Vec<Topic> = open_rooms(from)
        .map(RoomEntry::topic)
        .filter(|room| theirs.contains(room) && admits(from, *room, to))
        .collect();
    for room in common {
        oracle.check_admission(from, room, to.me(), is_far)?;
        for message in from.disk.messages(room) {
            to.receive(message)?;
        }
        if from.plan.earlier.get(&room).is_some_and(|earlier| !earlier.admitted.contains(&to.me())) {
            from.commit(AccountInput::Told(room, vec![to.me()]))?;
        }
    }
    if from.me() == to.me() && to.disk.account.awaits_original() && !from.disk.account.awaits_original() {
        to.commit(AccountInput::CaughtUp(to.ledger()))?;
    }
    to.upkeep()
}

/// The messages under each tag, and when they were last deposited.
#[derive(Default)]
pub(super) struct SimMailbox(BTreeMap<Topic, BTreeMap<Key, (u64, Rc<SimMessage>)>>);

impl SimMailbox {
    pub(super) fn exchange(&mut self, device: &mut SimDevice) -> Result<(), Stop> {
        let relayed = open_rooms(device).filter(|room| device.plan.relay(&device.disk.account, room).is_some());
        let relayed: Vec<Topic> = relayed.map(RoomEntry::topic).collect();
        for room in relayed {
            let now_ms = device.now_ms;
            let items = self.0.entry(room).or_default();
            items.retain(|_, (at_ms, _)| now_ms < *at_ms + RETENTION_MS);
            for (_, message) in items.values() {
                device.receive(message)?;
            }

            let mut due: Vec<_> = device.disk.outbox.extract_if(.., |message| message.room.topic == room).collect();
            let earlier = device.plan.earlier.get(&room);
            // What a node deposits again and again, because the relay deletes old items.
            let is_renewed = |message: &&Rc<SimMessage>| match &message.body {
                SimBody::Plain(kind::NICK, _) => message.author == device.me(),
                SimBody::Plain(kind::MOVED, _) => earlier.is_some(),
                SimBody::Envelope(to, _) => {
                    message.author == device.me() && earlier.is_some_and(|plan| plan.awaited.contains(to))
                }
                _ => false,
            };
            due.extend(device.disk.messages(room).filter(is_renewed).cloned());
            items.extend(due.into_iter().map(|message| (message.key, (now_ms, message))));
            if earlier.is_some_and(|plan| plan.is_undeposited) {
                device.commit(AccountInput::Deposited(room))?;
            }
        }
        device.upkeep()
    }
}
