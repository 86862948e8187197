//! Tests that need a peer's help. Each node is dialled at all its addresses and, if one works, asked for help.
//!
//! A [`Prober`] holds one connection, and is called `helper` once its peer takes part in the tests. In a *dial-back*, that
//! peer tries to reach a port of this machine. A [`Link`] is an IPv4 address of an interface, with its subnet.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::{Duration, Instant},
};

use distchat_node::{
    Builder, DEFAULT_PORT, Multiaddr, PeerId,
    probe::{Answer, AskError, Link, Met, PERIOD, Prober, Request, Unmet, Via, Who, call, nonce_of, packet},
};
use futures::StreamExt;
use libp2p::multiaddr::Protocol;
use tokio::{
    net::{TcpListener, TcpStream, UdpSocket},
    task::spawn_blocking,
    time::timeout,
};

use super::{
    interfaces::{answers_arp, leaves_by},
    listeners::{Listeners, one_per_interface},
    listening::DiscoveredNode,
    observed::{DialBack, MulticastTest, NoHelp, ObservedPeer},
};

/// How many nodes are asked, and how many at the same time.
const MAX_PEERS: usize = 8;
const PEERS_AT_ONCE: usize = 4;
/// How many addresses of a node are dialled.
const MAX_DIALS: usize = 6;
/// How long to wait before sending, once the helper has been told to listen.
const HEAD_START: Duration = Duration::from_millis(200);
/// How long to wait for a helper to reach this machine: a little longer than it tries.
const DIAL_BACK_TIMEOUT: Duration = Duration::from_millis(3500);

/// How long a plain TCP connection to a peer may take.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(3500);
/// How long a transfer is tested.
const TRANSFER_DURATION: Duration = Duration::from_secs(5);

/// The ports on which this machine's node listens, or would. 0 means any.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Ports {
    tcp: u16,
    udp: u16,
}

impl Ports {
    /// Takes the ports from the options, or else from a running node, or else the default.
    pub(super) fn of(config: &Builder, running: &[Multiaddr]) -> Self {
        let listen = if config.listen.is_empty() { running } else { &config.listen };
        if listen.is_empty() {
            return Self { tcp: DEFAULT_PORT, udp: DEFAULT_PORT };
        }
        let port = |wanted: fn(&Protocol<'_>) -> Option<u16>| {
            listen.iter().flat_map(Multiaddr::iter).find_map(|part| wanted(&part)).unwrap_or(0)
        };
        Self {
            tcp: port(|part| if let Protocol::Tcp(port) = part { Some(*port) } else { None }),
            udp: port(|part| if let Protocol::Udp(port) = part { Some(*port) } else { None }),
        }
    }
}

/// Connects to the nodes that were found and to the given addresses, and asks these nodes for help.
pub(super) async fn observe(
    links: &[Link],
    found: BTreeMap<PeerId, DiscoveredNode>,
    given: &[Multiaddr],
    ports: Ports,
) -> Vec<ObservedPeer> {
    let candidates = candidates(found, given);
    let meetings = candidates.into_iter().take(MAX_PEERS).map(|peer| meet(links, peer, ports));
    let peers: Vec<ObservedPeer> = futures::stream::iter(meetings).buffered(PEERS_AT_ONCE).collect().await;

    // A node may have been found by one address and given by another.
    let mut known = BTreeSet::new();
    let mut distinct = Vec::new();
    for peer in peers {
        let is_new = match peer.met() {
            Some(met) => known.insert(met.peer),
            None => true,
        };
        if is_new {
            distinct.push(peer);
        }
    }
    distinct
}

/// Returns the nodes to connect to, the given ones first. A node that is both given and found is listed once.
fn candidates(mut found: BTreeMap<PeerId, DiscoveredNode>, given: &[Multiaddr]) -> Vec<ObservedPeer> {
    let mut candidates = Vec::new();
    for address in given {
        let Some((ip, peer)) = Prober::destination(address) else { continue };
        let peer = peer.or_else(|| peer_at(address, &found));
        let discovered = peer.and_then(|peer| found.remove(&peer));
        let mut addresses = vec![address.clone()];
        if let Some(node) = &discovered {
            addresses.extend(node.addresses.iter().filter(|other| !is_same_address(other, address)).cloned());
        }
        candidates.push(undialled(ip, discovered.as_ref(), addresses));
    }
    candidates.extend(found.values().map(|node| undialled(node.ip, Some(node), node.addresses.clone())));
    candidates
}

fn peer_at(address: &Multiaddr, found: &BTreeMap<PeerId, DiscoveredNode>) -> Option<PeerId> {
    let (peer, _) =
        found.iter().find(|(_, node)| node.addresses.iter().any(|other| is_same_address(other, address)))?;
    Some(*peer)
}

/// Returns a peer without any results. Each address counts as silent until [`meet`] has dialled it.
fn undialled(ip: IpAddr, discovered: Option<&DiscoveredNode>, addresses: Vec<Multiaddr>) -> ObservedPeer {
    ObservedPeer {
        ip,
        by_fallback: discovered.is_some_and(|node| node.interface.is_none()),
        found_on: discovered.and_then(|node| node.interface.clone()),
        transfer: None,
        dials: addresses.into_iter().take(MAX_DIALS).map(|address| (address, Err(Unmet::Silence))).collect(),
        local_interface: None,
        on_link: false,
        answers_arp: None,
        help: None,
        clock_ahead_ms: None,
        multicast_test: None,
        dial_backs: Vec::new(),
    }
}

fn is_same_address(one: &Multiaddr, other: &Multiaddr) -> bool {
    without_peer(one) == without_peer(other)
}

/// Returns the address without the peer id at its end, if it has one.
fn without_peer(address: &Multiaddr) -> Multiaddr {
    address.iter().take_while(|part| !matches!(part, Protocol::P2p(_))).collect()
}

async fn meet(links: &[Link], mut peer: ObservedPeer, ports: Ports) -> ObservedPeer {
    peer.local_interface = leaves_by(links, peer.ip);
    let link = links.iter().find(|link| Some(&link.name) == peer.local_interface.as_ref() && link.holds(peer.ip));
    peer.on_link = link.is_some();
    let dials = peer.dials.iter().map(|(address, _)| dial(address.clone()));
    let mut results = futures::future::join_all(dials).await;
    let helper = match results.iter_mut().find(|attempt| attempt.met.is_ok()) {
        Some(attempt) => attempt.prober.take(),
        None => None,
    };
    peer.dials = results.into_iter().map(|attempt| (attempt.address, attempt.met)).collect();

    if let Some(mut helper) = helper
        && peer.met().is_some_and(|met| met.helps)
    {
        let working_address = peer.dials.iter().find(|(_, met)| met.is_ok()).map(|(address, _)| address.clone());
        // The transfer has a connection of its own, so that each test shows its own failure.
        let transfer = async {
            let address = working_address?;
            let (Some(mut prober), Ok(_)) = dial_once(&address).await else { return None };
            prober.transfer(TRANSFER_DURATION).await
        };
        let ((), transfer) = futures::join!(test_with_helper(&mut peer, &mut helper, links, link, ports), transfer);
        peer.transfer = transfer;
    } else if peer.met().is_some() {
        peer.help = Some(Err(NoHelp::NotOffered));
    } else if peer.on_link {
        let ip = peer.ip;
        peer.answers_arp = spawn_blocking(move || answers_arp(ip)).await.ok().flatten();
    }
    peer
}

/// The result of dialling one address.
struct DialAttempt {
    address: Multiaddr,
    prober: Option<Prober>,
    met: Result<Met, Unmet>,
}

/// Dials an address. After silence it dials again, since a packet may be lost, and a busy machine is slow to shake hands.
/// A TCP port that does not even accept a plain connection gets no second try.
async fn dial(address: Multiaddr) -> DialAttempt {
    let (mut prober, mut met) = dial_once(&address).await;
    if met == Err(Unmet::Silence) {
        let tcp_port = try_tcp_port(&address).await;
        if tcp_port != TcpPort::Blocked {
            (prober, met) = dial_once(&address).await;
        }
        if met == Err(Unmet::Silence) && tcp_port == TcpPort::Open {
            // `Silence` would blame a firewall. `Mute` says that a program is reached, but does not identify itself.
            met = Err(Unmet::Mute);
        }
    }
    DialAttempt { address, prober, met }
}

async fn dial_once(address: &Multiaddr) -> (Option<Prober>, Result<Met, Unmet>) {
    match Prober::new() {
        Ok(mut prober) => {
            let met = prober.meet(address).await;
            (Some(prober), met)
        }
        Err(error) => (None, Err(Unmet::Failed(error.to_string()))),
    }
}

#[derive(PartialEq, Eq)]
enum TcpPort {
    Open,
    Blocked,
    NotInAddress,
}

/// Tries a plain connection, without libp2p's handshake.
async fn try_tcp_port(address: &Multiaddr) -> TcpPort {
    let Some((ip, _)) = Prober::destination(address) else { return TcpPort::NotInAddress };
    let port = address.iter().find_map(|part| if let Protocol::Tcp(port) = part { Some(port) } else { None });
    let Some(port) = port else { return TcpPort::NotInAddress };
    match timeout(CONNECT_TIMEOUT, TcpStream::connect((ip, port))).await {
        Ok(Ok(_)) => TcpPort::Open,
        _ => TcpPort::Blocked,
    }
}

async fn test_with_helper(
    peer: &mut ObservedPeer,
    helper: &mut Prober,
    links: &[Link],
    link: Option<&Link>,
    ports: Ports,
) {
    match who(helper).await {
        Ok((who, ahead_ms)) => {
            peer.help = Some(Ok(who));
            peer.clock_ahead_ms = Some(ahead_ms);
        }
        Err(why) => {
            peer.help = Some(Err(why));
            return;
        }
    }
    // What a machine sends to itself tells nothing about the network.
    if let Some(link) = link
        && !is_own(links, peer.ip)
    {
        match test_multicast(helper, links, link).await {
            Ok(test) => peer.multicast_test = Some(test),
            // The judges report this as a peer that did not help. The dial-backs may work all the same.
            Err(why) => peer.help = Some(Err(why)),
        }
    }
    let own = links.iter().find(|link| Some(&link.name) == peer.local_interface.as_ref()).map(|link| link.address);
    let Some(own) = own else { return };
    peer.dial_backs.extend(dial_back_tcp(helper, own, ports.tcp).await);
    peer.dial_backs.extend(dial_back_udp(helper, own, ports.udp).await);
}

async fn ask(helper: &mut Prober, request: Request) -> Result<Answer, NoHelp> {
    match helper.ask(request).await {
        Ok(Answer::Refused(refusal)) => Err(NoHelp::Refused(refusal)),
        Ok(answer) => Ok(answer),
        Err(AskError::Unknown) => Err(NoHelp::NotOffered),
        Err(AskError::Lost(why)) => Err(NoHelp::Lost(why)),
    }
}

fn mismatched_answer() -> NoHelp {
    NoHelp::Lost("its answer does not match the request".to_owned())
}

/// Returns who the helper is, and how many milliseconds its clock is ahead.
async fn who(helper: &mut Prober) -> Result<(Who, i64), NoHelp> {
    let began = Instant::now();
    let Answer::Who(who) = ask(helper, Request::Who).await? else { return Err(mismatched_answer()) };
    // Assume that it read its clock half-way through the exchange.
    let return_trip_ms = i64::try_from(began.elapsed().as_millis() / 2).unwrap_or(0);
    let here = i64::try_from(Prober::now_ms()).unwrap_or(i64::MAX);
    let there = i64::try_from(who.clock_ms).unwrap_or(i64::MAX);
    let ahead = there.saturating_add(return_trip_ms).saturating_sub(here);
    Ok((who, ahead))
}

async fn test_multicast(helper: &mut Prober, links: &[Link], link: &Link) -> Result<MulticastTest, NoHelp> {
    let own_nonce = rand::random::<u64>();
    let helper_nonce = rand::random::<u64>();
    let mut listeners = Listeners::open(&one_per_interface(links));
    let mut echo_here = false;
    let mut heard_here = Vec::new();
    let listening = async {
        let until = tokio::time::Instant::now() + HEAD_START + PERIOD;
        while let Some(heard) = listeners.next(until).await {
            let nonce = nonce_of(&heard.bytes);
            echo_here |= nonce == Some(own_nonce) && heard.interface == link.name;
            if nonce == Some(helper_nonce) && !heard_here.contains(&heard.interface) {
                heard_here.push(heard.interface);
            }
        }
    };
    let bytes = packet(own_nonce);
    let calling = async {
        tokio::time::sleep(HEAD_START).await;
        call(link, &bytes).await
    };
    let asking = ask(helper, Request::Multicast(own_nonce, helper_nonce));
    let (answer, called, ()) = futures::join!(asking, calling, listening);
    let Answer::Multicast(there) = answer? else { return Err(mismatched_answer()) };
    Ok(MulticastTest {
        here: link.name.clone(),
        send_error_here: called.err().map(|error| error.to_string()),
        echo_here,
        heard_here,
        there,
    })
}

/// Asks the helper to connect to a port of this machine. Returns `None` if it does not try.
async fn dial_back_tcp(helper: &mut Prober, own: Ipv4Addr, port: u16) -> Option<DialBack> {
    let via = Via::Tcp;
    // If the port is in use, a node has it. Then the helper's word that it was let in is enough.
    let listener = TcpListener::bind((own, port)).await.ok();
    // For port 0, the system has chosen one.
    let port = listener.as_ref().and_then(|listener| Some(listener.local_addr().ok()?.port())).unwrap_or(port);
    let came = async {
        let listener = listener.as_ref()?;
        Some(timeout(DIAL_BACK_TIMEOUT, listener.accept()).await.is_ok_and(|came| came.is_ok()))
    };
    // Only a datagram carries the nonce.
    let unused_nonce = 0;
    let (answer, came) = futures::join!(ask(helper, Request::Dial(via, port, unused_nonce)), came);
    let Ok(Answer::Dial(outcome)) = answer else { return None };
    Some(DialBack { via, port, outcome, came })
}

/// Asks the helper to send datagrams to a port of this machine. Returns `None` if it does not try.
async fn dial_back_udp(helper: &mut Prober, own: Ipv4Addr, port: u16) -> Option<DialBack> {
    let via = Via::Udp;
    // If a node has the port, any free one is tested instead. That misses a firewall's rule for the node's port.
    let socket = match UdpSocket::bind((own, port)).await {
        Ok(socket) => socket,
        Err(_) => UdpSocket::bind((own, 0)).await.ok()?,
    };
    let port = socket.local_addr().ok()?.port();
    let nonce = rand::random::<u64>();
    let came = async {
        let mut bytes = [0; 16];
        loop {
            let heard: Result<(usize, SocketAddr), _> = socket.recv_from(&mut bytes).await;
            if heard.is_ok_and(|(length, _)| bytes.get(..length) == Some(&nonce.to_be_bytes()[..])) {
                return;
            }
        }
    };
    let asking = ask(helper, Request::Dial(via, port, nonce));
    let (answer, came) = futures::join!(asking, timeout(DIAL_BACK_TIMEOUT, came));
    let Ok(Answer::Dial(outcome)) = answer else { return None };
    Some(DialBack { via, port, outcome, came: Some(came.is_ok()) })
}

/// Whether `ip` is an address of this machine.
fn is_own(links: &[Link], ip: IpAddr) -> bool {
    ip.is_loopback() || links.iter().any(|link| IpAddr::V4(link.address) == ip)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn discovered_and_given_peer_is_probed_once() {
        let ann = PeerId::random();
        let bob = PeerId::random();
        let address = |text: &str| text.parse::<Multiaddr>().unwrap();
        let with = |text: &str, peer| address(text).with_p2p(peer).unwrap();
        let found = |addresses: &[Multiaddr]| DiscoveredNode {
            ip: "10.0.0.1".parse().unwrap(),
            interface: Some("eth0".into()),
            addresses: addresses.to_vec(),
        };
        let tcp = with("/ip4/10.0.0.1/tcp/40", ann);
        let quic = with("/ip4/10.0.0.1/udp/41/quic-v1", ann);
        let second = with("/ip4/10.0.0.1/tcp/409", ann);
        let found = BTreeMap::from([
            (ann, found(&[tcp.clone(), quic.clone(), second.clone()])),
            (bob, found(&[with("/ip4/10.0.0.1/tcp/4011", bob)])),
        ]);
        for given in [address("/ip4/10.0.0.1/tcp/40"), tcp.clone()] {
            let candidates = candidates(found.clone(), std::slice::from_ref(&given));
            assert_eq!(candidates.len(), 2);
            let dialled: Vec<_> = candidates[0].dials.iter().map(|(address, _)| address.clone()).collect();
            assert_eq!(dialled, [given, quic.clone(), second.clone()]);
        }
        let other = candidates(found, &[address("/ip4/10.0.0.1/tcp/4")]);
        assert_eq!(other.len(), 3, "port 4 is neither 40 nor 4011");
    }

    #[test]
    fn ports_are_those_of_the_options_or_of_a_running_node() {
        let list = |texts: &[&str]| texts.iter().map(|text| text.parse().unwrap()).collect::<Vec<Multiaddr>>();
        let running = list(&["/ip4/10.0.0.1/tcp/40000/p2p/12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA"]);
        let config = Builder::default();
        assert_eq!(Ports::of(&config, &[]), Ports { tcp: DEFAULT_PORT, udp: DEFAULT_PORT });
        assert_eq!(Ports::of(&config, &running), Ports { tcp: 40000, udp: 0 });
        let listen = list(&["/ip4/0.0.0.0/udp/7/quic-v1", "/ip4/0.0.0.0/tcp/4001"]);
        assert_eq!(Ports::of(&config.listen(listen), &running), Ports { tcp: 4001, udp: 7 });
    }
}
