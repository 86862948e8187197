//! Both ends of a link, each against a plain libp2p swarm.

use distchat_crdt::{
    relay::{Tag, Token},
    sync::List,
};
use futures::StreamExt;
use libp2p::{
    Swarm, SwarmBuilder, gossipsub, identify,
    identity::Keypair,
    multiaddr::Protocol,
    noise,
    relay::client,
    request_response::{Event, Message, ProtocolSupport},
    swarm::{NetworkBehaviour, SwarmEvent},
    tcp, yamux,
};

use super::*;
use crate::{
    Node,
    net::{
        IDLE,
        relay::{
            Requests, multiaddr, peer_id, requests,
            wire::{FileRequest, Item, Refusal, Request, Response},
        },
    },
};

#[derive(NetworkBehaviour)]
struct Plain {
    circuits: client::Behaviour,
    requests: Requests,
    gossip: gossipsub::Behaviour,
    identify: identify::Behaviour,
}

fn plain(keypair: Keypair) -> Swarm<Plain> {
    let behaviour = |key: &Keypair, circuits| Plain {
        circuits,
        requests: requests(ProtocolSupport::Full),
        gossip: gossipsub::Behaviour::new(gossipsub::MessageAuthenticity::Signed(key.clone()), Default::default())
            .unwrap(),
        identify: identify::Behaviour::new(identify::Config::new(String::new(), key.public())),
    };
    let builder = SwarmBuilder::with_existing_identity(keypair).with_tokio();
    let builder = builder.with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default).unwrap();
    let builder = builder.with_relay_client(noise::Config::new, yamux::Config::default).unwrap();
    builder
        .with_behaviour(behaviour)
        .unwrap()
        .with_swarm_config(|config| config.with_idle_connection_timeout(IDLE))
        .build()
}

async fn next<T>(swarm: &mut Swarm<Plain>, mut pick: impl FnMut(SwarmEvent<PlainEvent>) -> Option<T>) -> T {
    let mut picked = swarm.filter_map(|event| std::future::ready(pick(event)));
    tokio::time::timeout(Duration::from_secs(60), picked.next()).await.unwrap().unwrap()
}

async fn wait_for(swarm: &mut Swarm<Plain>, is_wanted: impl Fn(&SwarmEvent<PlainEvent>) -> bool) {
    next(swarm, |event| if is_wanted(&event) { Some(()) } else { None }).await;
}

async fn member(relay: RelayAddress) -> Node {
    let listen = vec!["/ip4/127.0.0.1/tcp/0".parse().unwrap()];
    let config = Node::builder().memory(true).mdns(false).same_machine(false).listen(listen);
    let node = config.start().await.unwrap();
    node.open_room(&"general".parse().unwrap()).await.unwrap();
    node.create_via(&"team".parse().unwrap(), None, relay).await.unwrap();
    node
}

#[tokio::test]
async fn stranger_gets_no_mail_no_peers_and_no_circuit() {
    let directory = tempfile::tempdir().unwrap();
    let public = Some("127.0.0.1".into());
    let listen = vec!["127.0.0.1:0".parse().unwrap()];
    let relay = Relay::start(Config { public, listen, ..Config::new(directory.path().into()) }).await.unwrap();
    let node = member(relay.address()).await;
    let id = peer_id(&relay.address()).unwrap();
    assert!(node.exchange_mail().await[0].is_deposited);
    let mut stranger = plain(Keypair::generate_ed25519());
    let at = multiaddr(&relay.address()).with(Protocol::P2p(id));
    stranger.dial(at.clone()).unwrap();
    wait_for(&mut stranger, |event| matches!(event, SwarmEvent::ConnectionEstablished { .. })).await;

    let tag = Tag([1; 32]);
    let hello = Request::Hello { token: Token([0; 15]), tags: List::cut(vec![tag]), port: None };
    let deposit = Request::Deposit { tag, keep: None, lock: None, item: Item::default() };
    let file = Request::File { tag, size: 1, request: FileRequest::Status };
    for request in [hello, Request::Wait, Request::Fetch { tag, after: 0 }, deposit, file] {
        stranger.behaviour_mut().requests.send_request(&id, request);
        let response = next(&mut stranger, |event| match event {
            SwarmEvent::Behaviour(PlainEvent::Requests(Event::Message { message, .. })) => Some(message),
            _ => None,
        });
        assert!(matches!(response.await, Message::Response { response: Response::Refused(Refusal::Token), .. }));
    }
    let circuit = at.with(Protocol::P2pCircuit);
    stranger.listen_on(circuit.clone()).unwrap();
    wait_for(&mut stranger, |event| matches!(event, SwarmEvent::ListenerClosed { reason: Err(_), .. })).await;
    stranger.dial(circuit.with(Protocol::P2p(node.peer_id()))).unwrap();
    wait_for(&mut stranger, |event| matches!(event, SwarmEvent::OutgoingConnectionError { .. })).await;
    let mut metrics = relay.metrics.clone();
    let counted = metrics.wait_for(|metrics| (metrics.refused_token, metrics.nodes) == (7, 1));
    assert!(tokio::time::timeout(Duration::from_secs(60), counted).await.is_ok());
    tokio::join!(node.shutdown(), relay.shutdown());
}

#[tokio::test]
async fn mail_is_deposited_while_files_fail_and_hang() {
    let directory = tempfile::tempdir().unwrap();
    let public = Some("127.0.0.1".into());
    let listen = vec!["127.0.0.1:0".parse().unwrap()];
    let newer = rusqlite::Connection::open(directory.path().join("files.db")).unwrap();
    newer.execute_batch("PRAGMA user_version = 1000").unwrap();
    drop(newer);
    let shared = Arc::new(Shared::open(Config { public, listen, ..Config::new(directory.path().into()) }).unwrap());
    let server = Box::new(Server::new(Arc::clone(&shared)).unwrap());
    shared.identity.save(directory.path()).unwrap();
    let (release, released) = tokio::sync::oneshot::channel::<()>();
    let hanging = shared.files.clone().with(move |_, _| released.blocking_recv().map_err(|error| error.to_string()));
    let hanging = tokio::spawn(hanging);
    let relay = Relay::spawn(shared, server);

    let node = member(relay.address()).await;
    assert!(node.exchange_mail().await[0].is_deposited);
    release.send(()).unwrap();
    hanging.await.unwrap().unwrap();
    tokio::join!(node.shutdown(), relay.shutdown());
}

#[tokio::test]
async fn node_speaks_no_protocol_of_the_chat_with_a_relay() {
    let keypair = Keypair::generate_ed25519();
    let key = keypair.public().try_into_ed25519().unwrap().to_bytes();
    let mut curious = plain(keypair);
    curious.listen_on("/ip4/127.0.0.1/tcp/0".parse().unwrap()).unwrap();
    let at = next(&mut curious, |event| match event {
        SwarmEvent::NewListenAddr { address, .. } => crate::net::tcp(&address),
        _ => None,
    });
    let node = member(RelayAddress::new("127.0.0.1", at.await.port(), key, Token([0; 15])).unwrap()).await;
    let mut events = Vec::new();
    while events.len() < 3 {
        events.push(next(&mut curious, |event| event.try_into_behaviour_event().ok()).await);
    }
    for event in events {
        match event {
            PlainEvent::Gossip(gossipsub::Event::GossipsubNotSupported { .. })
            | PlainEvent::Identify(identify::Event::Error { .. })
            | PlainEvent::Requests(Event::Message { .. }) => {}
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(node.peers(), []);
    node.shutdown().await;
}
