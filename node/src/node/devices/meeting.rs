//! The tasks that find out whether a peer with the user's key is a device or a clone.

use std::{collections::BTreeMap, time::Duration};

use futures::future::join_all;
use libp2p::PeerId;

use crate::{
    model::{devices::DeviceKind, error::RoomError},
    net::devices::{Asked, Identity, Request, Response},
    node::{Node, open_slots},
    room::OwnPeer,
};

/// The pause after a greeting without an answer: at first, and at most. A peer of an older release never answers.
const PAUSE: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(60));

/// Greets each peer that has proved the user's key, and notes when it has gone.
pub(super) async fn greet(node: Node) {
    let (shared, book) = (&node.0.shared, &node.0.devices.book);
    let (mut pause, mut before) = (PAUSE.0, BTreeMap::<PeerId, OwnPeer>::new());
    loop {
        let met = shared.own_peers.all();
        let mut new = shared.pins.peers_of(node.author());
        new.retain(|peer| !met.contains_key(peer));
        let greetings = new.iter().map(async |peer| {
            let hello = Request::Hello(book.change(|book| book.identity()).await?);
            match shared.network.ask_device(*peer, hello).await {
                Some(Response::Hello(identity)) => node.meet(*peer, &identity).await,
                _ => Ok(()),
            }
        });
        let greeted = join_all(greetings).await;
        before.retain(|peer, own| own.is_device && !met.contains_key(peer));
        let noted = book.change(|book| before.values().for_each(|own| book.saw(&own.id))).await;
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
            Request::Hello(identity) if is_own => node.answer_hello(peer, &identity).await,
            Request::Hello(_) => Ok(Response::Unknown),
            Request::Link { proof, name } => node.answer_link(peer, proof, name).await,
        };
        match response {
            // The peer may be gone.
            Ok(response) => drop(reply.send(response)),
            Err(error) => node.warn("devices-unsaved", format!("another device gets no answer: {error}")),
        }
    }
}

impl Node {
    async fn answer_hello(&self, peer: PeerId, identity: &Identity) -> Result<Response, RoomError> {
        let own = self.0.devices.book.change(|book| book.identity()).await?;
        self.meet(peer, identity).await?;
        Ok(Response::Hello(own))
    }

    async fn meet(&self, peer: PeerId, identity: &Identity) -> Result<(), RoomError> {
        let (shared, book) = (&self.0.shared, &self.0.devices.book);
        let is_device = book.change(|book| book.meet(identity)).await?;
        let is_new = shared.own_peers.note(peer, OwnPeer { id: identity.id, is_device });
        if shared.pins.get(&peer).is_none() {
            shared.own_peers.gone(&peer);
        }
        shared.own_peers.changed.notify_one();
        let clone = book.list().into_iter().find(|it| (it.id, it.kind) == (Some(identity.id), DeviceKind::Clone));
        if let Some(clone) = clone.filter(|_| is_new) {
            self.warn("clone", format!("{}; {}", clone.clone_warning(), clone.clone_remedy()));
        }
        if is_device {
            self.note_devices();
            self.0.devices.rounds.lock().await.hurry();
            for slot in open_slots(&self.0.rooms).into_iter().filter(|slot| slot.access.partner().is_some()) {
                if let Err(error) = self.0.handle(slot).greet(false).await {
                    tracing::debug!(%error, "a conversation does not greet another device");
                }
            }
        }
        Ok(())
    }
}
