//! Helpers: nodes, rooms, and waiting for events.

use std::time::Duration;

use distchat_crdt::RoomId;
use libp2p::{Multiaddr, PeerId};
use tokio::{sync::mpsc, task::JoinHandle, time::timeout};
use tokio_util::sync::CancellationToken;

use crate::model::error::Code;
use crate::net::{Inputs, NetConfig, NetEvent, NetInput, Network, start, sync::inbox::tests::inbox};

/// Longer than any step takes on a busy machine.
const PATIENCE: Duration = Duration::from_secs(60);

pub(in crate::net) async fn soon<T>(what: &str, future: impl Future<Output = T>) -> T {
    timeout(PATIENCE, future).await.unwrap_or_else(|_| panic!("waited in vain for {what}"))
}

/// Polls the condition until it is true.
pub(super) async fn until(what: &str, mut condition: impl FnMut() -> bool) {
    soon(what, async {
        while !condition() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    })
    .await;
}

pub(super) fn room(n: u8) -> RoomId {
    RoomId([n; 32])
}

/// TCP on the loopback interface, without discovery.
pub(super) fn quiet() -> NetConfig {
    NetConfig { listen: vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()], ..NetConfig::default() }
}

pub(super) struct TestNode {
    pub(super) net: Network,
    pub(super) events: mpsc::Receiver<NetEvent>,
    pub(super) task: JoinHandle<()>,
    pub(super) stop: CancellationToken,
}

impl TestNode {
    pub(super) async fn start(config: NetConfig) -> Self {
        let (events_in, events) = mpsc::channel(100);
        let stop = CancellationToken::new();
        let (net, task) = start(config, events_in, stop.clone()).await.unwrap();
        Self { net, events, task, stop }
    }

    /// Starts a quiet node that connects to these.
    pub(super) async fn to(others: &[&TestNode]) -> Self {
        Self::start(NetConfig { connect: others.iter().map(|node| node.address()).collect(), ..quiet() }).await
    }

    pub(super) fn id(&self) -> PeerId {
        self.net.peer_id()
    }

    pub(super) fn address(&self) -> Multiaddr {
        self.net.listeners().first().unwrap().clone()
    }

    pub(super) async fn join(&self, n: u8) -> TestRoom {
        self.join_with(n, 64).await
    }

    pub(super) async fn join_with(&self, n: u8, space: usize) -> TestRoom {
        let (inbox, inputs) = inbox(space);
        let handle = self.net.join(&room(n), inbox).await.unwrap();
        TestRoom { handle, inputs }
    }

    pub(super) async fn event(&mut self) -> NetEvent {
        soon("an event", self.events.recv()).await.unwrap()
    }

    /// Returns the code and text of the next warning.
    pub(super) async fn warning(&mut self) -> (Code, String) {
        loop {
            if let NetEvent::Warning { code, message } = self.event().await {
                return (code, message);
            }
        }
    }

    pub(super) async fn shut_down(self) {
        self.stop.cancel();
        soon("the end", self.task).await.unwrap();
    }
}

pub(super) struct TestRoom {
    pub(super) handle: u32,
    pub(super) inputs: Inputs,
}

impl TestRoom {
    pub(super) async fn next(&mut self) -> NetInput {
        soon("an input", self.inputs.recv()).await.unwrap()
    }

    pub(super) async fn up(&mut self) -> PeerId {
        match self.next().await {
            NetInput::PeerUp { peer } => peer,
            other => panic!("not a peer: {other:?}"),
        }
    }

    pub(super) async fn down(&mut self) -> PeerId {
        match self.next().await {
            NetInput::PeerDown { peer } => peer,
            other => panic!("not the loss of a peer: {other:?}"),
        }
    }
}
