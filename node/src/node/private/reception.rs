//! The task that learns the authors of peers, and opens the conversations that they ask for.
//!
//! It sends each peer one enter with a random topic. The signature in that tells the peer who this node's author is.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use distchat_crdt::{
    RoomId, Signature,
    sync::{Enter, Peer, Proof, Refusal, Request, Response, sign_peer, verify_peer},
};
use libp2p::PeerId;
use tokio::sync::oneshot;

use crate::{
    model::private::PrivateError,
    net::{self, Inbox, NetInput, Pin, RECEPTION, RequestError},
    node::Node,
    util::time::ticker,
};

/// How many inputs may wait here. Further ones wait in the network, in one queue for each peer.
const INPUTS: usize = 16;
/// How often an introduction is sent to a peer that does not answer, and to one that is busy, as it is while it starts.
const TRIES: u64 = 5;
const TRIES_IF_BUSY: u64 = 120;
const PAUSE: Duration = Duration::from_millis(500);
/// Beyond so many pins, those of peers that left without having identified themselves are removed.
const PINS: usize = 1024;

struct Reception {
    node: Node,
    handle: u32,
    signature: Signature,
    /// The peers whose introduction has failed, with the number of the next try.
    again: BTreeMap<PeerId, u64>,
    /// Whether users were told that requests are refused.
    told_full: bool,
}

pub(super) async fn run(node: Node) {
    let shared = node.0.shared.clone();
    let (sender, mut inputs) = net::inputs(INPUTS);
    // If the network has ended, users have been told.
    let Ok(handle) = shared.network.join_directly(RECEPTION, Inbox::new(sender, shared.pins.clone())).await else {
        return;
    };
    let signature = sign_peer(&*shared.signer, &Peer::new(&shared.network.peer_id().to_bytes()));
    let mut reception = Reception { node, handle, signature, again: BTreeMap::new(), told_full: false };
    let mut retry = ticker(PAUSE);
    loop {
        tokio::select! {
            input = inputs.recv() => match input {
                Some(input) => reception.take(input).await,
                None => return,
            },
            _ = retry.tick(), if !reception.again.is_empty() => {
                std::mem::take(&mut reception.again).into_iter().for_each(|(peer, id)| reception.introduce(peer, id));
            }
        }
    }
}

impl Reception {
    async fn take(&mut self, input: NetInput) {
        match input {
            NetInput::PeerUp { peer } => self.introduce(peer, 1),
            NetInput::PeerDown { peer } => {
                self.node.0.shared.pins.retain(|pinned| *pinned != peer);
                self.node.0.shared.own_peers.gone(&peer);
            }
            NetInput::Request { peer, request: Request::Enter(enter), reply, .. } => {
                self.asked(peer, &enter, reply).await
            }
            NetInput::Response { response: Err(RequestError::Gone), .. } => {}
            NetInput::Response { peer, id, response: Err(_) } if id < TRIES => {
                self.again.insert(peer, id + 1);
            }
            NetInput::Response { peer, id, response: Ok(Response::Refused(Refusal::Busy)) } if id < TRIES_IF_BUSY => {
                self.again.insert(peer, id + 1);
            }
            NetInput::Response { .. }
            | NetInput::Request { .. }
            | NetInput::Gossip { .. }
            | NetInput::PeerAdmitted { .. } => {}
        }
    }

    fn introduce(&self, peer: PeerId, id: u64) {
        let (topic, proof) = (RoomId(rand::random()).topic(), Proof(rand::random()));
        let enter = Enter { topic, handle: self.handle, proof, author: self.node.author(), signature: self.signature };
        self.node.0.shared.network.request(self.handle, peer, id, Request::Enter(enter));
    }

    /// Answers an enter for a room that is not open. The answer to a wanted conversation is "unknown", too: once it is open,
    /// it enters at the peer.
    async fn asked(&mut self, peer: PeerId, enter: &Enter, reply: oneshot::Sender<Response>) {
        // The peer may be gone.
        let refuse = |reply: oneshot::Sender<Response>, refusal| drop(reply.send(Response::Refused(refusal)));
        let known = self.node.0.shared.pins.get(&peer);
        let Some((author, topic)) = known.or_else(|| self.pin(peer, enter)) else {
            return refuse(reply, Refusal::Unknown);
        };
        let greeted = if topic == Some(enter.topic) {
            match self.node.admit(author).await {
                Ok(room) => {
                    refuse(reply, Refusal::Unknown);
                    room.greet(true).await
                }
                Err(error) => {
                    self.report(&error);
                    // The peer tries again, so it gets in once there is a place, or it is unblocked.
                    return refuse(reply, Refusal::Busy);
                }
            }
        } else {
            refuse(reply, Refusal::Unknown);
            let contact = self.node.0.account.read().rooms.with(author).map(|entry| entry.alias.name());
            let Some(room) = contact.filter(|_| known.is_none()).and_then(|alias| self.node.room(&alias)) else {
                return;
            };
            room.greet(false).await
        };
        if let Err(error) = greeted {
            tracing::debug!(%error, "a conversation does not greet its peer");
        }
    }

    /// Pins the author of an enter to its peer, if the signature holds.
    fn pin(&self, peer: PeerId, enter: &Enter) -> Option<Pin> {
        let shared = &self.node.0.shared;
        if !verify_peer(&*shared.verifier, &enter.author, &Peer::new(&peer.to_bytes()), &enter.signature) {
            return None;
        }
        if shared.pins.count() >= PINS {
            let connected: BTreeSet<PeerId> = shared.network.peers().into_iter().map(|(peer, _)| peer).collect();
            shared.pins.retain(|peer| connected.contains(peer));
        }
        let conversation = self.node.0.account.keys().and_then(|keys| keys.conversation_with(enter.author));
        let pin = (enter.author, conversation.map(|name| name.topic));
        shared.pins.pin(peer, pin);
        if enter.author == self.node.author() {
            shared.own_peers.changed.notify_one();
        }
        Some(pin)
    }

    fn report(&mut self, error: &PrivateError) {
        match error {
            PrivateError::TooManyRequests if !std::mem::replace(&mut self.told_full, true) => {
                self.node.warn(error.code(), error.to_string());
            }
            PrivateError::TooManyRequests | PrivateError::Blocked(_) => {
                tracing::debug!(%error, "a conversation is refused")
            }
            _ => tracing::warn!(%error, "a conversation cannot be opened"),
        }
    }
}
