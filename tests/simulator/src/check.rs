//! What a run must satisfy.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use distchat_crdt::{AuthorLog, Claim, Fingerprint, Key, Message, Room, Signer, index::Index};

use distchat_lab::world::{
    World,
    cheap::Cheap,
    faults::Fault,
    host::{SimHost, room_id},
};

/// Returns whether all correct replicas hold the same, and have it on disk.
pub(crate) fn all_equal(world: &World) -> bool {
    let mut first: Option<Fingerprint> = None;
    for host in world.correct() {
        let Some(room) = host.room() else { return false };
        let root = room.fingerprint();
        let expected = *first.get_or_insert(root);
        if host.disk.backlog() != 0 || root != expected {
            return false;
        }
    }
    true
}

/// Checks that each fingerprint depends only on the keys. This runs before the repair, because a later message may hide
/// a wrong fingerprint.
pub(crate) fn fingerprints(world: &World) -> Result<(), String> {
    for host in world.correct() {
        let Some(index) = host.room().map(Room::index) else { continue };
        let at_once: Index = (0..index.len()).filter_map(|rank| index.select(rank)).collect();
        if at_once.root() != index.root() {
            return Err(format!("the fingerprint of {} depends on the order of arrival", host.name()));
        }
    }
    Ok(())
}

/// Returns what each host holds, in brief.
pub(crate) fn state(world: &World) -> String {
    let hosts = world.correct().map(|host| {
        let room = host.room();
        let root = room.map_or_else(String::new, |room| room.fingerprint().grouped());
        format!("{} {:?} {root}", host.name(), room.map(|room| room.index().len()))
    });
    hosts.collect::<Vec<_>>().join(", ")
}

/// The parts of a room's state on which replicas must agree.
#[derive(PartialEq)]
struct ReplicaView {
    /// The body under each key. Not the bytes: a stand-in has those of whichever erasure came last.
    transcript: BTreeMap<Key, Option<Vec<u8>>>,
    fingerprint: Fingerprint,
    heads: Vec<Key>,
    holes: Vec<Claim>,
    authors: Vec<(distchat_crdt::AuthorId, AuthorLog)>,
}

fn view(host: &SimHost, room: &Room) -> ReplicaView {
    let body = |key: &Key, bytes: &[u8]| Some(Message::decode(bytes).ok()?.for_key(key)?.body().to_vec());
    ReplicaView {
        transcript: host.disk.durable.bodies.iter().map(|(key, bytes)| (*key, body(key, bytes))).collect(),
        fingerprint: room.fingerprint(),
        heads: room.heads().iter().copied().collect(),
        // Only claims by `prev`. How many claims by `seen` are remembered may depend on the order in which they came.
        holes: room.holes().filter(|claim| claim.vouched_seq.is_some()).collect(),
        authors: room.authors().iter().map(|(author, log)| (*author, log.clone())).collect(),
    }
}

/// Checks what must hold once all replicas are equal.
pub(crate) fn at_the_end(world: &mut World) -> Result<(), String> {
    let correct: Vec<&SimHost> = world.correct().collect();
    let Some(first) = correct.first() else { return Ok(()) };
    let rooms: Vec<&Room> = correct.iter().filter_map(|host| host.room()).collect();
    let views: Vec<ReplicaView> = correct.iter().zip(&rooms).map(|(host, room)| view(host, room)).collect();
    for (host, other) in correct.iter().zip(&views).skip(1) {
        let differs = |what: &str| Err(format!("{} and {} differ in their {what}", first.name(), host.name()));
        if views[0].transcript != other.transcript {
            return differs("transcripts");
        }
        if views[0].heads != other.heads {
            return differs("heads");
        }
        if views[0].holes != other.holes {
            return differs("holes");
        }
        if views[0].authors != other.authors {
            return differs("authors' logs");
        }
    }

    let transcript = &first.disk.durable.bodies;
    if let Some(lost) = world.ledger.acknowledged.iter().find(|key| !transcript.contains_key(key)) {
        return Err(format!("{lost:?} was acknowledged and is gone"));
    }
    let messages: Vec<Message> = transcript
        .values()
        .map(|bytes| Message::decode(bytes).map_err(|error| format!("a message on disk: {error}")))
        .collect::<Result<_, _>>()?;
    for message in &messages {
        let speaker = world.hosts.iter().find(|host| host.author.author() == message.author());
        let honest = speaker.is_some_and(|host| host.liar.is_none());
        if honest && !world.ledger.signed.contains(&message.key()) {
            return Err(format!("{message:?} is in the transcript, and its author never said it"));
        }
    }

    // All transcripts are equal, so this holds of every disk.
    let erased: BTreeSet<Key> = messages.iter().filter_map(Message::stand_in).map(|stand_in| stand_in.key()).collect();
    if let Some(kept) = messages.iter().find(|message| erased.contains(&message.key())) {
        return Err(format!("{kept:?} is erased, and still on disk"));
    }

    // However the state came about, merging all messages at once must result in the same one.
    let mut anew = Room::new(room_id(), first.author.author(), Arc::new(Cheap));
    let unauthentic = anew.merge(messages).unauthentic;
    let whole = unauthentic == 0 && anew.fingerprint() == views[0].fingerprint;
    if !whole || anew.heads().iter().copied().collect::<Vec<_>>() != views[0].heads {
        return Err(format!("merged at once the messages give another room: {unauthentic} were not accepted"));
    }

    let forked: Vec<usize> = correct
        .iter()
        .filter(|host| views[0].authors.iter().any(|(author, log)| *author == host.author.author() && log.is_forked()))
        .map(|host| host.number)
        .collect();
    account_for_forks(world, &forked)
}

/// Counts the hosts whose logs have forked. Only a restored disk, a wrong clock or a liar may cause a fork.
fn account_for_forks(world: &mut World, forked: &[usize]) -> Result<(), String> {
    let clocks_right = world.hits.of(Fault::ClockSet) == 0
        && world.hosts.iter().all(|host| host.liar.is_none() && host.ahead_ms(world.now).abs() < 60_000);
    let innocent = forked.iter().find(|host| clocks_right && !world.hosts[**host].restored);
    if let Some(host) = innocent {
        return Err(format!("h{host} wrote two messages under one number, for no reason"));
    }
    for _ in forked {
        world.hits.hit(Fault::Forked);
    }
    Ok(())
}
