//! How nodes connect, disconnect, and connect again.

use distchat_crdt::sync::{Have, List, Request};
use libp2p::Multiaddr;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::help::{TestNode, quiet, soon, until};
use crate::Code;
use crate::{
    net::{ConnectError, NetConfig, NetEvent, NetInput, start, sync::inbox::tests::inbox},
    util::restart::MAX_RESTARTS,
};

impl crate::net::Network {
    /// Makes the task panic.
    pub(crate) async fn crash(&self) {
        self.commands.send(crate::net::NetCommand::Crash).await.unwrap();
    }
}

#[tokio::test]
async fn nodes_of_one_machine_meet_in_the_run_directory() {
    let temp = tempfile::tempdir().unwrap();
    let config = NetConfig { run_dir: Some(temp.path().join("run")), ..quiet() };
    let mut a = TestNode::start(config.clone()).await;
    let b = TestNode::start(config).await;
    let mut room_a = a.join(1).await;
    let mut room_b = b.join(1).await;
    assert_eq!(room_a.up().await, b.id());
    assert_eq!(room_b.up().await, a.id());
    loop {
        if let NetEvent::Connected { peer, .. } = a.event().await {
            assert_eq!(peer, b.id());
            break;
        }
    }
    b.shut_down().await;
    assert_eq!(room_a.down().await, next_disconnected_peer(&mut a).await);
    a.shut_down().await;
    assert_eq!(std::fs::read_dir(temp.path().join("run")).unwrap().count(), 0, "nothing is left behind");
}

async fn next_disconnected_peer(node: &mut TestNode) -> libp2p::PeerId {
    loop {
        if let NetEvent::Disconnected { peer, .. } = node.event().await {
            return peer;
        }
    }
}

#[tokio::test]
async fn a_wanted_node_is_dialled_until_it_is_back() {
    let first = TestNode::start(quiet()).await;
    let mut address = first.address();
    let a = TestNode::start(NetConfig { connect: vec![address.clone()], ..quiet() }).await;
    let mut room = a.join(1).await;
    assert_eq!(room.up().await, first.id());
    let before = first.id();
    first.shut_down().await;
    assert_eq!(room.down().await, before);
    assert!(a.net.peers().is_empty());
    address.pop();
    let second = TestNode::start(NetConfig { listen: vec![address], ..NetConfig::default() }).await;
    assert_ne!(second.id(), before);
    assert_eq!(room.up().await, second.id(), "another peer id, and welcome");
}

#[tokio::test]
async fn absent_wanted_node_is_reported_once() {
    let gone = TestNode::start(quiet()).await;
    let address = gone.address();
    gone.shut_down().await;
    let mut a = TestNode::start(quiet()).await;
    a.net.connect(address).await.unwrap();
    let (code, message) = a.warning().await;
    assert_eq!(code, Code::Unreachable);
    assert!(message.contains("refused"), "{message}");
    assert!(matches!(a.net.connect(a.address()).await, Err(ConnectError::Own(_))));
    let mut bare = a.address();
    bare.pop();
    a.net.connect(bare).await.unwrap();
    assert_eq!(a.warning().await.0, Code::AddressOwn);
}

#[tokio::test]
async fn nodes_connect_over_quic_alone() {
    let a =
        TestNode::start(NetConfig { listen: vec!["/ip4/127.0.0.1/udp/0/quic-v1".parse().unwrap()], ..quiet() }).await;
    let b = TestNode::to(&[&a]).await;
    let mut room = b.join(1).await;
    assert_eq!(room.up().await, a.id());
}

#[tokio::test]
async fn a_taken_port_and_a_strange_address_are_named() {
    let a = TestNode::start(quiet()).await;
    let mut taken = a.address();
    taken.pop();
    let refused = |listen: &str| {
        let config = NetConfig { listen: vec![listen.parse().unwrap()], ..NetConfig::default() };
        async move { start(config, mpsc::channel(1).0, CancellationToken::new()).await.unwrap_err().to_string() }
    };
    let error = refused(&taken.to_string()).await;
    assert!(error.starts_with(&format!("cannot listen on {taken}: port already in use")), "{error}");
    let error = refused("/ip4/192.0.2.1/tcp/4001").await;
    assert!(error.contains("this machine has no such address"), "{error}");
    let error = refused("/ip4/127.0.0.1/udp/0").await;
    assert!(error.contains("not an address to listen on"), "{error}");
    let quic =
        TestNode::start(NetConfig { listen: vec!["/ip4/127.0.0.1/udp/0/quic-v1".parse().unwrap()], ..quiet() }).await;
    let mut taken = quic.address();
    taken.pop();
    let error = refused(&taken.to_string()).await;
    assert!(error.contains("port already in use"), "{error}");
}

#[tokio::test]
async fn without_addresses_all_interfaces_are_listened_on() {
    let a = TestNode::start(NetConfig::default()).await;
    let listeners = a.net.listeners();
    let id = a.id().to_string();
    assert!(listeners.iter().all(|address| address.to_string().ends_with(&id)), "{listeners:?}");
    for part in ["/ip4/127.0.0.1/tcp/", "/ip4/127.0.0.1/udp/"] {
        assert!(listeners.iter().any(|address| address.to_string().starts_with(part)), "{listeners:?}");
    }
}

#[tokio::test]
async fn shutdown_ends_and_peers_notice() {
    let a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let mut room = b.join(1).await;
    assert_eq!(room.up().await, a.id());
    let net = a.net.clone();
    soon("the shutdown", a.shut_down()).await;
    soon("the loss", room.down()).await;
    assert_eq!(net.connect(b.address()).await, Err(ConnectError::Closed));
    assert!(net.join(&super::help::room(1), inbox(1).0).await.is_err());
    net.request(1, b.id(), 1, Request::Have(Have { handle: 1, keys: List::default() }));
    assert_eq!(net.counters().requests_dropped, 1);
}

#[tokio::test]
async fn a_room_whose_inbox_is_gone_is_let_go() {
    let a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let before = a.join(1).await;
    let mut room_b = b.join(1).await;
    room_b.up().await;
    let handle = before.handle;
    drop(before);
    let mut after = a.join(1).await;
    assert_ne!(after.handle, handle);
    assert_eq!(after.up().await, b.id());
    // The new room with the same topic receives gossip.
    let mut n = 0_u8;
    until("gossip", || {
        n = n.wrapping_add(1);
        b.net.publish(&super::help::room(1), &[n]);
        matches!(after.inputs.try_recv(), Ok(NetInput::Gossip { .. }))
    })
    .await;
}

#[tokio::test]
async fn swarm_survives_a_crash() {
    let mut a = TestNode::start(quiet()).await;
    let b = TestNode::to(&[&a]).await;
    let mut room_a = a.join(1).await;
    let mut room_b = b.join(1).await;
    assert_eq!((room_a.up().await, room_b.up().await), (b.id(), a.id()));
    let address = a.address();

    a.net.crash().await;
    assert_eq!(a.warning().await.0, Code::NetworkRestarted);
    // The node is back with the same id and address, in the same rooms.
    assert_eq!((room_a.down().await, room_b.down().await), (b.id(), a.id()));
    assert_eq!((room_a.up().await, room_b.up().await), (b.id(), a.id()));
    assert_eq!(a.address(), address);
    let have = Request::Have(Have { handle: room_a.handle, keys: List::default() });
    a.net.entered(room_a.handle, b.id(), distchat_crdt::AuthorId([1; 32]));
    b.net.request(room_b.handle, a.id(), 1, have.clone());
    assert!(matches!(room_a.next().await, NetInput::Request { request, .. } if request == have));
    let later = a.join(2).await;
    assert_ne!(later.handle, room_a.handle);

    // After too many crashes it stays down.
    for _ in 1..MAX_RESTARTS {
        a.net.crash().await;
        a.warning().await;
    }
    a.net.crash().await;
    soon("the end", a.task).await.unwrap();
}

/// QUIC holds a port for a while after its last connection has ended, so the next task finds it in use.
#[tokio::test]
async fn after_a_crash_quic_is_back_at_its_port() {
    let loopback = ["/ip4/127.0.0.1/tcp/0", "/ip4/127.0.0.1/udp/0/quic-v1"].map(|address| address.parse().unwrap());
    for listen in [loopback.to_vec(), Vec::new()] {
        let mut a = TestNode::start(NetConfig { listen, ..NetConfig::default() }).await;
        let mut before = a.net.listeners();
        let quic = before.iter().map(Multiaddr::to_string).find(|address| address.contains("127.0.0.1/udp")).unwrap();
        let b = TestNode::start(NetConfig { connect: vec![quic.parse().unwrap()], ..quiet() }).await;
        let mut room_a = a.join(1).await;
        let mut room_b = b.join(1).await;
        assert_eq!((room_a.up().await, room_b.up().await), (b.id(), a.id()));

        a.net.crash().await;
        assert_eq!(a.warning().await.0, Code::NetworkRestarted);
        assert_eq!((room_a.down().await, room_b.down().await), (b.id(), a.id()));
        assert_eq!((room_a.up().await, room_b.up().await), (b.id(), a.id()));
        before.sort();
        until("all listeners", || {
            let mut now = a.net.listeners();
            now.sort();
            now == before
        })
        .await;
    }
}
