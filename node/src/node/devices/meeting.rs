//! The tasks that find out whether a peer with the user's key is a device or a clone.

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use libp2p::PeerId;
use tokio::sync::{Mutex, mpsc};

use super::{list::DeviceList, offer::Offers, rounds::Decisions};
use crate::{
    account::devices::DeviceInput,
    model::error::Code,
    model::{devices::Identity, error::RoomError, update::EventHub},
    net::{
        Network, Pins,
        devices::{DeviceRequest, Request, Response},
    },
    node::{account_file::AccountFile, registry::OpenRooms, wiring::Wiring},
    room::{GreetPartner, OwnPeer, OwnPeers},
    util::sorted_map::SortedMap,
};

/// The pause after a greeting without an answer: at first, and at most.
const PAUSE: Duration = Duration::from_millis(250);
const LONGEST_PAUSE: Duration = Duration::from_secs(60);

pub(super) struct Meeting {
    requests: Mutex<mpsc::Receiver<DeviceRequest>>,
    list: Arc<DeviceList>,
    offers: Arc<Offers>,
    decisions: Arc<Decisions>,
    account: Arc<AccountFile>,
    rooms: OpenRooms,
    network: Network,
    pins: Arc<Pins>,
    own_peers: Arc<OwnPeers>,
    events: Arc<EventHub>,
}

impl Meeting {
    pub(super) fn new(
        wiring: &Wiring,
        requests: mpsc::Receiver<DeviceRequest>,
        list: &Arc<DeviceList>,
        offers: &Arc<Offers>,
        decisions: &Arc<Decisions>,
    ) -> Self {
        Self {
            requests: Mutex::new(requests),
            list: list.clone(),
            offers: offers.clone(),
            decisions: decisions.clone(),
            account: wiring.account.clone(),
            rooms: wiring.rooms.clone(),
            network: wiring.shared.network.clone(),
            pins: wiring.shared.pins.clone(),
            own_peers: wiring.shared.own_peers.clone(),
            events: wiring.shared.events.clone(),
        }
    }

    /// Refuses all requests of this run.
    pub(super) async fn close(&self) {
        self.requests.lock().await.close();
    }

    /// Greets each peer that has proved the user's key, and notes when it has gone.
    pub(super) async fn greet(self: Arc<Self>) {
        let mut pause = PAUSE;
        let mut met_before = SortedMap::<PeerId, OwnPeer>::new();
        loop {
            let met = self.own_peers.all();
            let mut new = self.pins.peers_of(self.account.me());
            new.retain(|peer| !met.contains_key(peer));
            let mut greetings = Vec::new();
            for peer in &new {
                greetings.push(self.say_hello(*peer));
            }
            let mut results = join_all(greetings).await;
            let gone_devices = met_before
                .iter()
                .filter(|(peer, own_peer)| own_peer.is_device && !met.contains_key(peer))
                .map(|(_, own_peer)| own_peer.id)
                .collect();
            let noted = self.list.note(DeviceInput::Saw(gone_devices)).await;
            results.push(noted);
            for error in results.into_iter().filter_map(Result::err) {
                tracing::warn!(%error, "another device is not noted");
            }
            met_before = self.own_peers.all();
            tokio::select! {
                () = self.own_peers.changed.notified() => pause = PAUSE,
                () = tokio::time::sleep(pause), if !new.is_empty() => pause = (2 * pause).min(LONGEST_PAUSE),
            }
        }
    }

    async fn say_hello(&self, peer: PeerId) -> Result<(), RoomError> {
        let own_identity = self.list.identify(DeviceInput::Identify).await?;
        match self.network.ask_device(peer, Request::Hello(own_identity)).await {
            Some(Response::Hello(other)) => self.meet(peer, &other).await,
            _ => Ok(()),
        }
    }

    /// Answers greetings, and requests for the key.
    pub(super) async fn answer(self: Arc<Self>) {
        let mut requests = self.requests.lock().await;
        while let Some(DeviceRequest { peer, request, reply }) = requests.recv().await {
            let is_own = self.pins.get(&peer).is_some_and(|pin| pin.author == self.account.me());
            let response = match request {
                Request::Hello(identity) if is_own => self.answer_hello(peer, &identity).await,
                Request::Hello(_) => Ok(Response::Unknown),
                Request::Link { proof, name } => self.offers.answer(peer, proof, name).await,
            };
            match response {
                // The peer may be gone.
                Ok(response) => drop(reply.send(response)),
                Err(error) => self.events.warn(Code::DevicesUnsaved, format!("another device gets no answer: {error}")),
            }
        }
    }

    async fn answer_hello(&self, peer: PeerId, other: &Identity) -> Result<Response, RoomError> {
        let own_identity = self.list.identify(DeviceInput::Identify).await?;
        self.meet(peer, other).await?;
        Ok(Response::Hello(own_identity))
    }

    async fn meet(&self, peer: PeerId, identity: &Identity) -> Result<(), RoomError> {
        self.list.note(DeviceInput::Met(identity.clone())).await?;
        let is_device = self.account.read().devices.is_device(identity.id);
        let is_new = self.own_peers.note(peer, OwnPeer { id: identity.id, is_device });
        // A pin, the record of a peer's author, ends with the connection. That may have ended while the account was saved.
        let has_left = self.pins.get(&peer).is_none();
        if has_left {
            self.own_peers.gone(&peer);
        }
        self.own_peers.changed.notify_one();
        if is_new && let Some(clone) = self.list.find_clone(identity.id) {
            self.events.warn(Code::Clone, format!("{}; {}", clone.clone_warning(), clone.clone_remedy()));
        }
        if is_device {
            self.decisions.unthrottle_positions().await;
            self.own_peers.decided.notify_one();
            self.greet_in_conversations().await;
        }
        Ok(())
    }

    async fn greet_in_conversations(&self) {
        for slot in self.rooms.slots() {
            if slot.access.partner().is_none() {
                continue;
            }
            if let Err(error) = self.rooms.handle(slot).greet(GreetPartner::IfNotEmpty).await {
                tracing::debug!(%error, "a conversation does not greet another device");
            }
        }
    }
}
