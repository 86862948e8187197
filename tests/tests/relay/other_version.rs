//! A relay of another release is named as such, so that nobody searches the firewall.

use std::time::Duration;

use distchat_crdt::relay::{RelayAddress, Token};
use distchat_tests::{Machine, helpers::command::attempt};
use futures::StreamExt;
use libp2p::{SwarmBuilder, identity, multiaddr::Protocol, noise, ping, swarm::SwarmEvent, tcp, yamux};

/// Starts a server that answers pings, but not this release's requests.
async fn start_other_relay() -> RelayAddress {
    let key = identity::ed25519::Keypair::generate();
    let public_key = key.public().to_bytes();
    let mut swarm = SwarmBuilder::with_existing_identity(key.into())
        .with_tokio()
        .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)
        .unwrap()
        .with_behaviour(|_| ping::Behaviour::default())
        .unwrap()
        .with_swarm_config(|config| config.with_idle_connection_timeout(Duration::from_secs(60)))
        .build();
    swarm.listen_on("/ip4/127.0.0.1/tcp/0".parse().unwrap()).unwrap();
    let SwarmEvent::NewListenAddr { mut address, .. } = swarm.select_next_some().await else { panic!("no address") };
    let Some(Protocol::Tcp(port)) = address.pop() else { panic!("no port in {address}") };
    tokio::spawn(swarm.for_each(async |_| {}));
    RelayAddress::new("127.0.0.1", port, public_key, Token([7; 15])).unwrap()
}

#[tokio::test]
async fn user_is_told_to_upgrade_the_relay() {
    let relay = start_other_relay().await;
    let address = relay.expose();
    let finished = tokio::task::spawn_blocking(move || {
        let ann = Machine::loopback().chat("ann").nick("ann").options(["--linger", "30"]);
        attempt(&ann, &["team", "create", "acme", "--via", &address])
    });
    let told = format!("{:?}", finished.await.unwrap());
    assert!(told.contains(&format!("127.0.0.1:{} runs another release", relay.port())), "{told}");
}
