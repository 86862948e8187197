//! Starts the network task: keys, listeners, and the first addresses.

use std::{io, sync::Arc, time::Duration};

use futures::{StreamExt, future::join_all};
use libp2p::{Multiaddr, Swarm, core::upgrade, identity::Keypair};
use tokio::{
    sync::{mpsc, watch},
    task::JoinHandle,
    time::timeout,
};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info};

use super::{
    NetworkTask, TaskInputs, TaskOutputs,
    away::Notices,
    bans::Bans,
    behaviour::{Behaviour, IDLE},
    dialling::Dials,
    listeners::{Listeners, Start},
    peers::Peers,
    relays::Relays,
    requests::SyncRequests,
    services::Services,
    supervision::{self, Supervised},
};
use crate::net::{
    NetConfig, NetError, NetEvent, Network,
    counters::LiveCounters,
    discovery::{dial::Dialer, interests::InterestList, mdns, members::Members, port, resolver::resolve, rundir},
    entered::Entered,
    gossip::publish_queue,
    relay::RelayIds,
    switch::{self, Mode, SwitchFollower},
    sync::routing::Rooms,
    transport::{self, teardown::Teardown},
};

/// How long to wait until each listener has reported an address.
const FIRST_ADDRESSES_TIMEOUT: Duration = Duration::from_secs(5);
/// A listener reports its interfaces one by one. They are taken to be complete after this long without an event.
const NEXT_ADDRESS_WAIT: Duration = Duration::from_millis(30);
/// How long to wait for such a pause.
const MORE_ADDRESSES_TIMEOUT: Duration = Duration::from_secs(1);
/// How many commands may wait. A request may carry up to a mebibyte.
const COMMAND_QUEUE_LEN: usize = 256;
/// How many verdicts may wait.
const VERDICT_QUEUE_LEN: usize = 1024;
/// How many listings of the run directory may wait.
const LISTING_QUEUE_LEN: usize = 4;
/// How many batches of mDNS results may wait. Their rate is limited.
const MDNS_QUEUE_LEN: usize = 16;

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
    let (listeners_sender, listeners) = watch::channel(Vec::new());
    let (peers_sender, peers) = watch::channel(Vec::new());
    let counting = Arc::new(LiveCounters::default());
    let out = TaskOutputs { events, listeners: listeners_sender, peers: peers_sender, counting: Arc::clone(&counting) };
    let run_dir = config.run_dir.clone();
    let gate = config.gate.clone();
    let entered = Entered::default();
    let members = Members::new(me);

    for address in &mut config.listen {
        let unresolved = |error: io::Error| NetError::Listen { address: address.clone(), cause: error.to_string() };
        // A host name has at least one address, and the node listens on the first.
        *address = resolve(address).await.map_err(unresolved)?.swap_remove(0);
    }
    let reserved = if config.listen.is_empty() { port::reserve(config.ports.iter().copied()) } else { None };
    let supervised = Arc::new(Supervised::new(keypair, config, out, entered.clone(), members.clone()));
    let (port, port_holder) = reserved.unzip();
    let addresses = match port {
        Some(port) => port::addresses(port),
        None => supervised.initial_listen_addresses(),
    };
    let task = Box::pin(task(&supervised, addresses, Start::First(port_holder))).await?;
    if let Some(port) = port {
        supervised.book().set_port(port);
    }
    info!(peer = %me, listeners = ?listeners.borrow(), "listening");

    let (commands, command_queue) = mpsc::channel(COMMAND_QUEUE_LEN);
    let (judged, verdicts) = mpsc::channel(VERDICT_QUEUE_LEN);
    let (publisher, publications) = publish_queue::queue();
    let (run_dir_sender, run_dir_events) = mpsc::channel(LISTING_QUEUE_LEN);
    let (found_sender, found) = mpsc::channel(MDNS_QUEUE_LEN);
    let poller = supervised.config.poller.clone();
    let (switch, SwitchFollower { wanted: wanted_mode, actual: actual_mode }) = switch::switch();

    let mut discovery = Vec::new();
    if let Some(dir) = run_dir {
        let listeners = listeners.clone();
        let poller = poller.clone();
        let watch_dir =
            move |stop| rundir::run(dir.clone(), me, listeners.clone(), run_dir_sender.clone(), poller.clone(), stop);
        discovery.push(tokio::spawn(switch::while_online(actual_mode.subscribe(), shutdown.clone(), watch_dir)));
    }
    if supervised.config.mdns {
        let context = mdns::MdnsContext {
            me,
            poller,
            listeners: listeners.clone(),
            peers: peers.clone(),
            found: found_sender,
            subnets: supervised.subnets.clone(),
            max_office_hosts: supervised.config.hall_rules.max_office_hosts,
            is_in_hall: supervised.is_in_hall.clone(),
            marks: supervised.marks.subscribe(),
            events: supervised.out.events.clone(),
            counting: Arc::clone(&counting),
            shutdown: shutdown.clone(),
        };
        let run_mdns = move |stop| mdns::run(mdns::MdnsContext { shutdown: stop, ..context.clone() });
        discovery.push(tokio::spawn(switch::while_online(actual_mode.subscribe(), shutdown.clone(), run_mdns)));
    }

    let inputs = TaskInputs {
        commands: command_queue,
        judged: verdicts,
        publications,
        run_dir_events,
        found,
        wanted_mode,
        shutdown,
    };
    let links = Some(supervised.links.clone());
    let interests = supervised.config.interests.clone();
    let is_in_hall = supervised.is_in_hall.subscribe();
    let switch = Some(switch);
    let running = supervision::supervise(supervised, task, inputs, actual_mode);
    // One handle covers the swarm and discovery. So whoever awaits it knows that the run directory is clean and nothing
    // listens.
    let handle = tokio::spawn(async move {
        futures::future::join(running, join_all(discovery)).await;
    });
    let network = Network {
        me,
        commands,
        judged,
        publisher,
        listeners,
        peers,
        counting,
        entered,
        members,
        interests,
        is_in_hall,
        gate,
        links,
        switch,
    };
    Ok((network, handle))
}

/// Creates a task that listens and is in all rooms joined so far.
///
/// # Errors
/// As for [`start`].
pub(super) async fn task(
    supervised: &Arc<Supervised>,
    addresses: Vec<Multiaddr>,
    start: Start,
) -> Result<Box<NetworkTask>, NetError> {
    let mut task = silent_task(supervised, Mode::Online)?;
    task.listeners.start(&mut task.swarm, addresses, start)?;
    first_addresses(&mut task).await;
    Ok(task)
}

/// Creates a task that is in all rooms joined so far, and does not listen.
pub(super) fn silent_task(supervised: &Arc<Supervised>, mode: Mode) -> Result<Box<NetworkTask>, NetError> {
    let Supervised { keypair, entered, out, .. } = &**supervised;
    let teardown = Teardown::default();
    let me = keypair.public().to_peer_id();
    let relays = RelayIds::default();
    let (circuit_transport, circuit_behaviour) = libp2p::relay::client::new(me);
    let transport =
        transport::for_node(keypair, teardown.clone(), out.counting.clone(), relays.clone(), circuit_transport)
            .map_err(NetError::Setup)?;
    let gate = supervised.gate().cloned();
    let behaviour =
        Behaviour::new(keypair, entered.clone(), gate, out.counting.clone(), relays.clone(), circuit_behaviour)
            .map_err(NetError::Setup)?;
    let settings = libp2p::swarm::Config::with_tokio_executor()
        .with_idle_connection_timeout(IDLE)
        // A request follows the name of its protocol at once, which saves a round trip.
        .with_substream_upgrade_protocol_override(upgrade::Version::V1Lazy)
        // Streams beyond this limit would wait with their unread data. So it is as many as a connection can have.
        .with_max_negotiating_inbound_streams(transport::MAX_STREAMS);
    let mut task = Box::new(NetworkTask {
        mode,
        swarm: Swarm::new(transport, behaviour, me, settings),
        rooms: Rooms::new(entered.clone(), supervised.config.has_reception),
        peers: Peers::default(),
        dialer: Dialer::new(me, supervised.config.hall_rules.dials_per_room, rand::random()),
        dials: Dials::default(),
        interests: InterestList::default(),
        sync: SyncRequests::new(),
        services: Services::default(),
        bans: Bans::default(),
        relays: Relays::new(relays, &supervised.links),
        away_notices: Notices::default(),
        listeners: Listeners::new(supervised.clone()),
        teardown,
        last_published: None,
        supervised: supervised.clone(),
        out: out.clone(),
    });
    supervised.restore(&mut task)?;
    Ok(task)
}

/// Waits until every listener has reported an address. A node that starts without knowing its own addresses announces none.
async fn first_addresses(task: &mut NetworkTask) {
    let all = timeout(FIRST_ADDRESSES_TIMEOUT, async {
        while !task.listeners.have_reported() {
            let event = task.swarm.select_next_some().await;
            task.on_swarm_event(event);
        }
    });
    if all.await.is_err() {
        debug!("some listeners have no address yet");
    }
    // Events caused by strangers count as well. Without a limit they could keep this node from starting.
    let more = timeout(MORE_ADDRESSES_TIMEOUT, async {
        while let Ok(event) = timeout(NEXT_ADDRESS_WAIT, task.swarm.select_next_some()).await {
            task.on_swarm_event(event);
        }
    });
    if more.await.is_err() {
        debug!("so much happens that the own addresses may not all be known");
    }
}
