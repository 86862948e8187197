//! Starts the network task: keys, listeners, and the first addresses.

use std::{
    collections::BTreeMap,
    io,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::{StreamExt, future::join_all, stream::FuturesUnordered};
use libp2p::{
    Multiaddr, Swarm, Transport,
    core::{transport::ListenerId, upgrade},
    identity::Keypair,
    multiaddr::Protocol,
};
use socket2::{Socket, Type};
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
    time::timeout,
};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

use super::{
    Inputs, Outputs, Task,
    behaviour::{Behaviour, IDLE},
    dialling::Dials,
    listeners::{Retry, drains},
    other_versions::Foreign,
    peers::Peers,
    probes::Probes,
    supervision::{self, Supervised},
};
use crate::net::{
    NetConfig, NetError, NetEvent, Network,
    address::ip,
    counters::Counting,
    discovery::{dial::Dialer, mdns, members::Members, port, resolver::resolve, rundir},
    entered::Entered,
    error::{io_cause, listen_error},
    gossip::publish_queue,
    limits::{allowance::Funds, budget::Offences, handshakes::Handshakes},
    sync::{routing::Rooms, send_buffer::SendBuffer},
    transport::{self, teardown::Teardown},
};

/// How long to wait for the first addresses. Then, how long to wait for more of them: after the last event, and at most.
const FIRST_ADDRESSES: Duration = Duration::from_secs(5);
const MORE_ADDRESSES: Duration = Duration::from_millis(30);
const MORE_AT_MOST: Duration = Duration::from_secs(1);
/// How many commands may wait. A request may carry up to a mebibyte.
const COMMANDS: usize = 256;
/// How many verdicts may wait.
const JUDGED: usize = 1024;
/// How many listings of the run directory may wait.
const LISTINGS: usize = 4;
/// How many batches of mDNS results may wait. Their rate is limited.
const FINDS: usize = 16;

/// Starts the listeners and the network task.
///
/// `events` receives what users may want to know, as long as it has space. The task ends when `shutdown` is cancelled. If it
/// crashes, it is restarted. If it crashes too often it stays down, which the holder of the join handle must notice.
///
/// # Errors
/// If a configured address cannot be listened on or dialled, or if there is no network at all.
pub(crate) async fn start(
    mut config: NetConfig,
    events: mpsc::Sender<NetEvent>,
    shutdown: CancellationToken,
) -> Result<(Network, JoinHandle<()>), NetError> {
    let keypair = Keypair::generate_ed25519();
    let me = keypair.public().to_peer_id();
    let (listeners_in, listeners) = watch::channel(Vec::new());
    let (peers_in, peers) = watch::channel(Vec::new());
    let counting = Arc::new(Counting::default());
    let out = Outputs { events, listeners: listeners_in, peers: peers_in, counting: Arc::clone(&counting) };
    let run_dir = config.run_dir.clone();
    let entered = Entered::default();
    let members = Members::new(me);
    for address in &mut config.listen {
        let unknown = |error: io::Error| NetError::Listen { address: address.clone(), cause: error.to_string() };
        *address = resolve(address).await.map_err(unknown)?.swap_remove(0);
    }
    let reserved = config.listen.is_empty().then(|| port::reserve(config.ports.iter().copied())).flatten();
    let supervised = Arc::new(Supervised::new(keypair, config, out, entered.clone(), members.clone()));
    let (port, reservation) = reserved.unzip();
    let addresses = port.map_or_else(|| supervised.listen_first(), port::addresses);
    let task = Box::pin(task(&supervised, addresses, Start::First(reservation))).await?;
    if let Some(port) = port {
        supervised.book().set_port(port);
    }
    info!(peer = %me, listeners = ?listeners.borrow(), "listening");

    let (commands_in, commands) = mpsc::channel(COMMANDS);
    let (judged_in, judged) = mpsc::channel(JUDGED);
    let (publisher, publications) = publish_queue::queue();
    let (told_in, told) = mpsc::channel(LISTINGS);
    let (found_in, found) = mpsc::channel(FINDS);
    let dir = run_dir.map(|dir| rundir::run(dir, me, listeners.clone(), told_in, shutdown.clone()));
    let mdns = supervised.mdns().then(|| {
        mdns::run(mdns::Surroundings {
            me,
            listeners: listeners.clone(),
            peers: peers.clone(),
            found: found_in,
            subnets: supervised.subnets().clone(),
            events: supervised.out().events.clone(),
            counting: Arc::clone(&counting),
            shutdown: shutdown.clone(),
        })
    });
    let running = supervision::keep(supervised, task, Inputs { commands, judged, publications, told, found, shutdown });
    let beside = join_all(dir.map(tokio::spawn).into_iter().chain(mdns.map(tokio::spawn)));
    // These run in one task with the swarm. So whoever awaits its end knows that the run directory is clean and nothing
    // listens.
    let handle = tokio::spawn(async move { futures::join!(running, beside).0 });
    let network = Network {
        me,
        commands: commands_in,
        judged: judged_in,
        publisher,
        listeners,
        peers,
        counting,
        entered,
        members,
    };
    Ok((network, handle))
}

/// Why a task is created.
pub(super) enum Start {
    /// The node starts. The socket holds its default port: see [`port::reserve`].
    First(Option<Socket>),
    /// The previous task has crashed.
    Again,
}

/// Creates a task that listens and is in all rooms joined so far.
///
/// # Errors
/// As for [`start`].
pub(super) async fn task(
    supervised: &Arc<Supervised>,
    addresses: Vec<Multiaddr>,
    start: Start,
) -> Result<Box<Task>, NetError> {
    let keypair = supervised.keypair();
    let ends = Teardown::default();
    let me = keypair.public().to_peer_id();
    let transport =
        transport::build(keypair, ends.clone(), supervised.out().counting.clone()).map_err(NetError::Setup)?;
    let transport = Handshakes::new(transport, supervised.out().counting.clone()).boxed();
    let behaviour =
        Behaviour::new(keypair, supervised.entered(), supervised.out().counting.clone()).map_err(NetError::Setup)?;
    let settings = libp2p::swarm::Config::with_tokio_executor()
        .with_idle_connection_timeout(IDLE)
        // A request follows the name of its protocol at once, which saves a round trip.
        .with_substream_upgrade_protocol_override(upgrade::Version::V1Lazy)
        // Otherwise further streams would wait, with the data that they have brought.
        .with_max_negotiating_inbound_streams(transport::MAX_STREAMS);
    let mut task = Box::new(Task {
        swarm: Swarm::new(transport, behaviour, me, settings),
        rooms: Rooms::new(supervised.entered()),
        peers: Peers::default(),
        dialer: Dialer::new(me, rand::random()),
        dials: Dials::default(),
        sent: BTreeMap::new(),
        answers: FuturesUnordered::new(),
        offers: 0,
        leaving: SendBuffer::default(),
        funds: Funds::default(),
        offences: Offences::default(),
        foreign: Foreign::default(),
        probed: Probes::default(),
        listening: Vec::new(),
        deaf: Vec::new(),
        ends,
        started: false,
        published: None,
        supervised: supervised.clone(),
        out: supervised.out().clone(),
    });
    supervised.restore(&mut task)?;
    let ids = listen(&mut task, &addresses, start)?;
    // A machine may have no IPv6 address at all.
    let expected = addresses.iter().zip(&ids).filter(|(address, _)| supervised.asked_for() || !is_ipv6(address));
    first_addresses(&mut task, expected.filter_map(|(_, id)| *id).collect()).await;
    supervised.listening(&addresses, &ids, &task.listening);
    Ok(task)
}

/// Starts a listener for each address. Two kinds of failure are tolerated: a default address other than the first may fail,
/// and after a crash a port may not be free yet. The addresses that the listeners get are not known yet.
fn listen(task: &mut Task, addresses: &[Multiaddr], start: Start) -> Result<Vec<Option<ListenerId>>, NetError> {
    let (anew, mut reservation) = match start {
        Start::First(reservation) => (false, reservation),
        Start::Again => (true, None),
    };
    let asked_for = task.supervised.asked_for();
    let mut ids = Vec::new();
    for (n, address) in addresses.iter().enumerate() {
        let id = match listen_on(task, address, asked_for) {
            Ok(id) => Some(id),
            Err(error) if anew && drains(address) => {
                debug!(%error, "not yet");
                task.deaf.push(Retry::new(Instant::now(), n, address.clone()));
                None
            }
            Err(error) if asked_for || n == 0 => return Err(error),
            Err(error) if is_ipv6(address) => {
                debug!(%error, "no IPv6");
                None
            }
            Err(error) => {
                task.out.warn("listen-failed", error.to_string());
                None
            }
        };
        ids.push(id);
        drop(reservation.take());
    }
    Ok(ids)
}

fn is_ipv6(address: &Multiaddr) -> bool {
    ip(address).is_some_and(|ip| ip.is_ipv6())
}

/// Starts a listener. If `look` is set, checks first whether the port is free.
pub(super) fn listen_on(task: &mut Task, address: &Multiaddr, look: bool) -> Result<ListenerId, NetError> {
    if look {
        probe(address)?;
    }
    task.swarm.listen_on(address.clone()).map_err(|error| listen_error(address, &error))
}

/// Checks whether a port is free. This is necessary for two reasons. The TCP transport shares its ports (`SO_REUSEPORT`), so
/// it would silently listen beside another program of the same user, and each would get some of the other's connections. And
/// the QUIC transport wraps the system's error beyond recognition.
fn probe(address: &Multiaddr) -> Result<(), NetError> {
    let Some(ip) = ip(address) else { return Ok(()) };
    let bound = match address.iter().nth(1) {
        Some(Protocol::Tcp(port)) if port != 0 => port::bind((ip, port).into(), Type::STREAM).map(drop),
        Some(Protocol::Udp(port)) if port != 0 => port::bind((ip, port).into(), Type::DGRAM).map(drop),
        _ => Ok(()),
    };
    bound.map_err(|error| NetError::Listen { address: address.clone(), cause: io_cause(&error) })
}

/// Waits until every listener has reported an address. A node that starts without knowing its own addresses announces none.
async fn first_addresses(task: &mut Task, waiting: Vec<ListenerId>) {
    let all = timeout(FIRST_ADDRESSES, async {
        while waiting.iter().any(|id| !task.listening.iter().any(|(listener, _)| listener == id)) {
            let event = task.swarm.select_next_some().await;
            task.on_swarm_event(event);
        }
    });
    if all.await.is_err() {
        debug!("some listeners have no address yet");
    }
    // Events caused by strangers count as well. Without a limit they could keep this node from starting.
    let more = timeout(MORE_AT_MOST, async {
        while let Ok(event) = timeout(MORE_ADDRESSES, task.swarm.select_next_some()).await {
            task.on_swarm_event(event);
        }
    });
    if more.await.is_err() {
        debug!("so much happens that the own addresses may not all be known");
    }
    task.started = true;
}
