//! The task that learns the authors of peers, and opens the conversations that they ask for.
//!
//! An *enter* is the signed request with which a peer begins to sync a room. The reception gets those for rooms that
//! are not open, and *pins* their author to the peer: it remembers the author for as long as the peer is connected. To
//! introduce this node in the same way, it sends each peer one enter for a random room.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use distchat_crdt::{
    RoomId, Signature, Signer, Verifier,
    sync::{Enter, Peer, Proof, Refusal, Request, Response, sign_peer, verify_peer},
};
use libp2p::PeerId;
use tokio::sync::oneshot;

use super::Conversations;
use crate::{
    model::{private::PrivateError, update::EventHub},
    net::{self, Inbox, NetInput, Network, PinnedAuthor, Pins, RECEPTION, RequestError},
    node::{account_file::AccountFile, registry::OpenRooms, services::Services, wiring::Wiring},
    room::{GreetPartner, OwnPeers},
    util::{sorted_map::SortedMap, time::ticker},
};

/// How many inputs may wait here. Further ones wait in the network, in one queue for each peer.
const MAX_QUEUED_INPUTS: usize = 16;
/// How often an introduction is sent to a peer that does not answer, and to one that is busy, as it is while it starts.
const MAX_TRIES: u64 = 5;
const MAX_TRIES_IF_BUSY: u64 = 120;
const FIRST_TRY: u64 = 1;
const PAUSE: Duration = Duration::from_millis(500);
/// Beyond this many pins, those of disconnected peers are removed. A peer that leaves very early causes no `PeerDown`.
const PIN_CLEANUP_THRESHOLD: usize = 1024;

pub(super) struct Reception {
    account: Arc<AccountFile>,
    conversations: Arc<Conversations>,
    rooms: OpenRooms,
    network: Network,
    pins: Arc<Pins>,
    own_peers: Arc<OwnPeers>,
    signer: Arc<dyn Signer>,
    verifier: Arc<dyn Verifier>,
    events: Arc<EventHub>,
}

/// What one run of the task keeps.
struct ReceptionState {
    /// The number by which the network knows the reception, as if it were a room.
    handle: u32,
    /// Proves to peers that this node has the user's key.
    signature: Signature,
    /// The peers whose introduction has failed, with the number of the next try.
    retries: SortedMap<PeerId, u64>,
    /// Whether users were told that requests are refused.
    has_warned_of_limit: bool,
}

impl Reception {
    pub(super) fn new(wiring: &Wiring, conversations: &Arc<Conversations>) -> Self {
        Self {
            account: wiring.account.clone(),
            conversations: conversations.clone(),
            rooms: wiring.rooms.clone(),
            network: wiring.shared.network.clone(),
            pins: wiring.shared.pins.clone(),
            own_peers: wiring.shared.own_peers.clone(),
            signer: wiring.shared.signer.clone(),
            verifier: wiring.shared.verifier.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    pub(super) fn start(self: &Arc<Self>, services: &Services) {
        let own_room = self.account.keys().and_then(|keys| keys.notes());
        if let Some(room) = own_room {
            self.network.interests().set_own_room(RoomId::of(room.expose()));
        }
        if self.account.has_conversations() || self.network.home_gate().is_some() {
            services.supervise("reception of direct messages", self, Self::run);
        }
    }

    async fn run(self: Arc<Self>) {
        let (sender, mut inputs) = net::inputs(MAX_QUEUED_INPUTS);
        let inbox = Inbox::new(sender, self.pins.clone());
        // If the network has ended, users have been told.
        let Ok(handle) = self.network.join_directly(RECEPTION, inbox).await else { return };
        let own_peer = Peer::new(&self.network.peer_id().to_bytes());
        let signature = sign_peer(&*self.signer, &own_peer);
        let mut state = ReceptionState { handle, signature, retries: SortedMap::new(), has_warned_of_limit: false };
        let mut retry = ticker(PAUSE);
        loop {
            tokio::select! {
                input = inputs.recv() => match input {
                    Some(input) => self.handle_input(&mut state, input).await,
                    None => return,
                },
                _ = retry.tick(), if !state.retries.is_empty() => {
                    for (peer, try_number) in std::mem::take(&mut state.retries) {
                        self.introduce(&state, peer, try_number);
                    }
                }
            }
        }
    }

    async fn handle_input(&self, state: &mut ReceptionState, input: NetInput) {
        match input {
            NetInput::PeerUp { peer } => self.introduce(state, peer, FIRST_TRY),
            NetInput::PeerDown { peer } => {
                self.pins.retain(|pinned| *pinned != peer);
                self.own_peers.gone(&peer);
            }
            NetInput::Request { peer, request: Request::Enter(enter), reply, .. } => {
                self.answer_enter(state, peer, &enter, reply).await;
            }
            NetInput::Response { response: Err(RequestError::Gone), .. } => {}
            NetInput::Response { peer, id: try_number, response: Err(_) } if try_number < MAX_TRIES => {
                state.retries.insert(peer, try_number + 1);
            }
            NetInput::Response { peer, id: try_number, response: Ok(Response::Refused(Refusal::Busy)) }
                if try_number < MAX_TRIES_IF_BUSY =>
            {
                state.retries.insert(peer, try_number + 1);
            }
            NetInput::Response { .. }
            | NetInput::Request { .. }
            | NetInput::Gossip { .. }
            | NetInput::PeerAdmitted { .. } => {}
        }
    }

    /// Tells a peer this node's author. The number of the try serves as the request's id, so it comes back with the
    /// response.
    fn introduce(&self, state: &ReceptionState, peer: PeerId, try_number: u64) {
        let enter = Enter {
            topic: RoomId(rand::random()).topic(),
            handle: state.handle,
            proof: Proof(rand::random()),
            author: self.account.me(),
            signature: state.signature,
        };
        self.network.request(state.handle, peer, try_number, Request::Enter(enter));
    }

    /// Answers an enter for a room that is not open. The answer is always a refusal, even to a peer that asks for its
    /// conversation: this node opens the conversation, which then sends an enter of its own.
    async fn answer_enter(
        &self,
        state: &mut ReceptionState,
        peer: PeerId,
        enter: &Enter,
        reply: oneshot::Sender<Response>,
    ) {
        let earlier_pin = self.pins.get(&peer);
        let pin = match earlier_pin {
            Some(pin) => Some(pin),
            None => self.pin(peer, enter),
        };
        let Some(PinnedAuthor { author, conversation }) = pin else { return refuse(reply, Refusal::Unknown) };
        let wants_conversation = conversation == Some(enter.topic);
        let room = if wants_conversation {
            match self.conversations.admit(author).await {
                Ok(room) => {
                    refuse(reply, Refusal::Unknown);
                    room
                }
                Err(error) => {
                    self.report(state, &error);
                    // The peer tries again, so it gets in once there is a place, or it is unblocked.
                    return refuse(reply, Refusal::Busy);
                }
            }
        } else {
            refuse(reply, Refusal::Unknown);
            // A peer whose author has only now become known is greeted by that author's conversation, if it is open.
            let was_known = earlier_pin.is_some();
            if was_known {
                return;
            }
            let account = self.account.read();
            let Some(entry) = account.rooms.conversation_with(author) else { return };
            let Some(room) = self.rooms.get(&entry.alias) else { return };
            room
        };
        let when = if wants_conversation { GreetPartner::Always } else { GreetPartner::IfNotEmpty };
        let greeted = room.greet(when).await;
        if let Err(error) = greeted {
            tracing::debug!(%error, "a conversation does not greet its peer");
        }
    }

    /// Pins the author of an enter to its peer, if the signature holds.
    fn pin(&self, peer: PeerId, enter: &Enter) -> Option<PinnedAuthor> {
        if !verify_peer(&*self.verifier, &enter.author, &Peer::new(&peer.to_bytes()), &enter.signature) {
            return None;
        }
        if self.pins.count() >= PIN_CLEANUP_THRESHOLD {
            let connected: BTreeSet<PeerId> = self.network.peers().into_iter().map(|(peer, _)| peer).collect();
            self.pins.retain(|peer| connected.contains(peer));
        }
        let conversation = self.account.keys().and_then(|keys| keys.conversation_with(enter.author));
        let pin = PinnedAuthor { author: enter.author, conversation: conversation.map(|name| name.topic) };
        self.pins.pin(peer, pin);
        if enter.author == self.account.me() {
            self.own_peers.changed.notify_one();
        }
        Some(pin)
    }

    fn report(&self, state: &mut ReceptionState, error: &PrivateError) {
        match error {
            PrivateError::TooManyRequests if !state.has_warned_of_limit => {
                state.has_warned_of_limit = true;
                self.events.warn(error.code(), error.to_string());
            }
            PrivateError::TooManyRequests | PrivateError::Blocked(_) => {
                tracing::debug!(%error, "a conversation is refused");
            }
            _ => tracing::warn!(%error, "a conversation cannot be opened"),
        }
    }
}

fn refuse(reply: oneshot::Sender<Response>, refusal: Refusal) {
    // The peer may be gone.
    let _ = reply.send(Response::Refused(refusal));
}
