//! The tasks that find out whether a peer with the user's key is a device or a clone.

use std::{collections::BTreeMap, time::Duration};

use futures::future::join_all;
use libp2p::PeerId;

use crate::{
    account::devices::DeviceInput,
    model::{
        devices::{DeviceKind, Identity},
        error::RoomError,
    },
    net::devices::{Asked, Request, Response},
    node::{Node, open_slots},
    room::OwnPeer,
};

/// The pause after a greeting without an answer: at first, and at most. A peer of an older release never answers.
const PAUSE: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(60));

/// Greets each peer that has proved the user's key, and notes when it has gone.
pub(super) async fn greet(node: Node) {
    let shared = &node.0.shared;
    let (mut pause, mut before) = (PAUSE.0, BTreeMap::<PeerId, OwnPeer>::new());
    loop {
        let met = shared.own_peers.all();
        let mut new = shared.pins.peers_of(node.author());
        new.retain(|peer| !met.contains_key(peer));
        let greetings = new.iter().map(async |peer| {
            let hello = Request::Hello(node.identity(DeviceInput::Identify).await?);
            match shared.network.ask_device(*peer, hello).await {
                Some(Response::Hello(identity)) => meet(&node, *peer, &identity).await,
                _ => Ok(()),
            }
        });
        let greeted = join_all(greetings).await;
        before.retain(|peer, own| own.is_device && !met.contains_key(peer));
        let noted = node.note_device(DeviceInput::Saw(before.values().map(|own| own.id).collect())).await;
        for error in greeted.into_iter().chain([noted]).filter_map(Result::err) {
            tracing::warn!(%error, "another device is not noted");
        }
        before = shared.own_peers.all();
        tokio::select! {
            () = shared.own_peers.changed.notified() => pause = PAUSE.0,
            () = tokio::time::sleep(pause), if !new.is_empty() => pause = (2 * pause).min(PAUSE.1),
        }
    }
}

/// Answers greetings, and requests for the key.
pub(super) async fn answer(node: Node) {
    let mut requests = node.0.devices.requests.lock().await;
    while let Some(Asked { peer, request, reply }) = requests.recv().await {
        let is_own = node.0.shared.pins.get(&peer).is_some_and(|(author, _)| author == node.author());
        let response = match request {
            Request::Hello(identity) if is_own => answer_hello(&node, peer, &identity).await,
            Request::Hello(_) => Ok(Response::Unknown),
            Request::Link { proof, name } => super::offer::answer_link(&node, peer, proof, name).await,
        };
        match response {
            // The peer may be gone.
            Ok(response) => drop(reply.send(response)),
            Err(error) => node.warn("devices-unsaved", format!("another device gets no answer: {error}")),
        }
    }
}

async fn answer_hello(node: &Node, peer: PeerId, other: &Identity) -> Result<Response, RoomError> {
    let own = node.identity(DeviceInput::Identify).await?;
    meet(node, peer, other).await?;
    Ok(Response::Hello(own))
}

async fn meet(node: &Node, peer: PeerId, identity: &Identity) -> Result<(), RoomError> {
    let shared = &node.0.shared;
    node.note_device(DeviceInput::Met(identity.clone())).await?;
    let is_device = node.0.account.read().devices.is_device(identity.id);
    let is_new = shared.own_peers.note(peer, OwnPeer { id: identity.id, is_device });
    if shared.pins.get(&peer).is_none() {
        shared.own_peers.gone(&peer);
    }
    shared.own_peers.changed.notify_one();
    let clone = node.devices().into_iter().find(|it| (it.id, it.kind) == (Some(identity.id), DeviceKind::Clone));
    if let Some(clone) = clone.filter(|_| is_new) {
        node.warn("clone", format!("{}; {}", clone.clone_warning(), clone.clone_remedy()));
    }
    if is_device {
        node.0.devices.rounds.lock().await.release_positions();
        shared.own_peers.decided.notify_one();
        for slot in open_slots(&node.0.rooms).into_iter().filter(|slot| slot.access.partner().is_some()) {
            if let Err(error) = node.0.handle(slot).greet(false).await {
                tracing::debug!(%error, "a conversation does not greet another device");
            }
        }
    }
    Ok(())
}
