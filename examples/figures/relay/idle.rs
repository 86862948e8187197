//! What many nodes cost the relay. They are nodes of the library in this process.
//!
//! A *team* is here just the members of one private room.
//!
//! A *site* is a LAN behind a NAT. To *punch* is to replace a circuit with a direct connection, which a symmetric NAT prevents.

use std::{
    thread::sleep,
    time::{Duration, Instant},
};

use anyhow::{Result, ensure};
use distchat_examples::local;
use distchat_node::{Node, Post, RelayState};
use distchat_tests::{Internet, Nat, Relay, gauge};
use tokio::runtime::{Builder, Handle, Runtime};

const TEAMS: usize = 20;
const SITES: usize = 10;
/// How many sites have a symmetric NAT. So 24 of each team's 45 pairs cannot punch.
const SYMMETRIC_SITES: usize = 3;
/// Longer than the first two rounds of punches take.
const SETTLE: Duration = Duration::from_secs(50);
const MEASURE: Duration = Duration::from_secs(30);

/// Each team has a node at every site.
pub(super) fn run() -> Result<()> {
    let nat = |site| if site < SYMMETRIC_SITES { Nat::Symmetric } else { Nat::Preserving };
    let net = Internet::new(&(0..SITES).map(|site| (nat(site), 1)).collect::<Vec<_>>());
    let relay = net.relay(&[]);
    println!("  without nodes: {}", cost(&net, &relay, MEASURE / 6));

    let (_runtimes, nodes) = start(&net, &relay, &(0..TEAMS).collect::<Vec<_>>())?;
    sleep(SETTLE);
    println!("  {TEAMS} teams of {SITES}: {}", cost(&net, &relay, MEASURE));
    let peers: Vec<_> = nodes.iter().flat_map(Node::far_peers).collect();
    let relayed = peers.iter().filter(|peer| peer.is_relayed).count();
    // Both nodes of a pair list it.
    println!("  {} pairs are relayed, {} punched", relayed / 2, (peers.len() - relayed) / 2);
    ensure!(peers.len() == TEAMS * SITES * (SITES - 1), "some pairs are not connected, so the nodes were not idle");
    for node in &nodes {
        let relays = Handle::current().block_on(node.relays());
        ensure!(relays.iter().any(|relay| relay.state == RelayState::Connected), "a node is not served: {relays:?}");
    }
    Ok(())
}

/// One team of 100, of whom no two can punch.
pub(super) fn team() -> Result<()> {
    let net = Internet::new(&[(Nat::Symmetric, 1); SITES]);
    let mut relay = net.relay(&[]);
    let all_in_one_team = [0; 100 / SITES];
    let (_runtimes, nodes) = start(&net, &relay, &all_in_one_team)?;
    let pairs = || nodes.iter().map(|node| node.far_peers().len()).sum::<usize>() / 2;
    let wait = |wanted| {
        let start = Instant::now();
        while pairs() != wanted {
            ensure!(start.elapsed() < 6 * SETTLE, "{} pairs are connected, and not {wanted}", pairs());
            sleep(Duration::from_millis(200));
        }
        Ok(start.elapsed())
    };
    let all = nodes.len() * (nodes.len() - 1) / 2;
    println!("  {all} pairs are connected {:.0?} after the last node has started", wait(all)?);
    relay.process.kill9();
    wait(0)?;
    relay.restart();
    println!("  and again {:.0?} after a restart of the relay", wait(all)?);
    sleep(SETTLE);
    println!("  {}; {} pairs are connected", cost(&net, &relay, MEASURE), pairs());
    Ok(())
}

/// Starts one node at every site for each number in `teams`. Nodes with the same number share a private room.
fn start(net: &Internet, relay: &Relay, teams: &[usize]) -> Result<(Vec<Runtime>, Vec<Node>)> {
    let mut runtimes = Vec::new();
    let mut nodes = Vec::new();
    let mut invitations = Vec::new();
    for host in 0..SITES {
        // A runtime's threads stay in the namespace in which it was made.
        net.lan().on(host, || {
            let runtime = Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
            for (nth, team) in teams.iter().enumerate() {
                nodes.push(runtime.block_on(member(&relay.address, nth, *team, &mut invitations))?);
            }
            runtimes.push(runtime);
            anyhow::Ok(())
        })?;
    }
    Ok((runtimes, nodes))
}

/// Starts a node that says hello to its team. The first of each team adds the invitation.
async fn member(relay: &str, nth: usize, team: usize, invitations: &mut Vec<String>) -> Result<Node> {
    let port = 8_000 + nth;
    let listen = vec![format!("/ip4/0.0.0.0/tcp/{port}").parse()?, format!("/ip4/0.0.0.0/udp/{port}/quic-v1").parse()?];
    let node = local("member")?.memory(true).listen(listen).start().await?;
    let room = match invitations.get(team) {
        Some(invitation) => node.accept(invitation).await?,
        None => {
            let room = node.create_via(&"team".parse()?, None, relay.parse()?).await?;
            invitations.push(node.invitation(room.name()).await?.expose().clone());
            room
        }
    };
    room.post(&Post::text("hello")).await?;
    Ok(node)
}

/// Watches the relay for a while, and describes what it has used.
fn cost(net: &Internet, relay: &Relay, time: Duration) -> String {
    let pid = relay.process.pid();
    let received = || net.lan().received(net.server());
    let cpu = gauge::cpu(pid);
    let bytes = received();
    let start = Instant::now();
    sleep(time);
    format!(
        "{:.0} MB (at most {:.0} MB), {:.3} of a core, {:.1} kB/s received",
        gauge::rss(pid) as f64 / 1e6,
        gauge::peak(pid) as f64 / 1e6,
        (gauge::cpu(pid) - cpu).div_duration_f64(start.elapsed()),
        (received() - bytes) as f64 / 1e3 / start.elapsed().as_secs_f64(),
    )
}
