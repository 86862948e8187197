//! The state that outlives the network task, so that the task can be restarted after a crash, or after a time
//! offline. Holders of a [`crate::net::Network`] only notice that all peers were gone.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use distchat_crdt::{Topic, sync::GossipKey};
use libp2p::{Multiaddr, identity::Keypair};
use tokio::sync::watch;
use tracing::{debug, error};

use super::{Ended, NetworkTask, TaskInputs, TaskOutputs, listeners::Start, start};
use crate::{
    model::error::Code,
    net::{
        Gate, NetConfig, NetError, NetEvent, NetInput,
        address::dialable_or_named,
        discovery::{
            address_book::AddressBook,
            dial::{MAX_WANTED, Reason},
            mdns::{Mark, Subnets},
            members::{MemberTable, Members},
            port,
        },
        entered::Entered,
        relay::Links,
        switch::Mode,
        sync::inbox::Inbox,
    },
    util::{
        restart::{Decision, Intensity},
        sorted_map::SortedMap,
    },
};

/// How long a member's VPN address waits after the start, so that colleagues in one office meet over its LAN.
const VPN_DIAL_DELAY: Duration = Duration::from_secs(2);

/// The state of the network that does not depend on the task.
pub(super) struct Supervised {
    pub(super) keypair: Keypair,
    pub(super) config: NetConfig,
    pub(super) out: TaskOutputs,
    /// Which peers have entered which rooms.
    pub(super) entered: Entered,
    members: Members,
    pub(super) subnets: watch::Sender<Subnets>,
    /// mDNS sets the first, and announces the second.
    pub(super) is_in_hall: watch::Sender<bool>,
    pub(super) marks: watch::Sender<BTreeSet<Mark>>,
    pub(super) links: Links,
    state: Mutex<MutableState>,
}

#[derive(Clone, Default)]
struct MutableState {
    rooms: BTreeMap<u32, JoinedRoom>,
    topics: SortedMap<Topic, u32>,
    /// Addresses that the user has asked to connect to.
    wanted: Vec<(Multiaddr, Reason)>,
    /// The addresses on which the task listens, with the ports that the system chose.
    listen: Vec<Multiaddr>,
}

#[derive(Clone)]
struct JoinedRoom {
    topic: Topic,
    key: Option<GossipKey>,
    inbox: Inbox,
}

impl Supervised {
    pub(super) fn new(
        keypair: Keypair,
        config: NetConfig,
        out: TaskOutputs,
        entered: Entered,
        members: Members,
    ) -> Self {
        let wanted = config.connect.iter().map(|address| (address.clone(), Reason::Given)).collect();
        let state = Mutex::new(MutableState { wanted, ..MutableState::default() });
        Self {
            keypair,
            config,
            out,
            entered,
            members,
            subnets: watch::Sender::default(),
            is_in_hall: watch::Sender::default(),
            marks: watch::Sender::default(),
            links: Links::default(),
            state,
        }
    }

    /// The lock is held only for moments, and nothing can panic meanwhile. So the data is intact even if the lock is
    /// poisoned.
    fn state(&self) -> MutexGuard<'_, MutableState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn gate(&self) -> Option<&Gate> {
        self.config.gate.as_ref()
    }

    pub(super) fn members(&self) -> MutexGuard<'_, MemberTable> {
        self.members.table()
    }

    pub(super) fn book(&self) -> &AddressBook {
        &self.config.book
    }

    /// Whether the addresses to listen on are configured.
    pub(super) fn has_configured_listeners(&self) -> bool {
        !self.config.listen.is_empty()
    }

    /// The configured addresses to listen on, or else those at which the system chooses the ports.
    pub(super) fn initial_listen_addresses(&self) -> Vec<Multiaddr> {
        if self.has_configured_listeners() { self.config.listen.clone() } else { port::addresses(0) }
    }

    /// Records a room that has joined.
    pub(super) fn joined(&self, handle: u32, topic: Topic, key: Option<GossipKey>, inbox: Inbox) {
        let mut state = self.state();
        if let Some(before) = state.topics.insert(topic, handle) {
            state.rooms.remove(&before);
        }
        state.rooms.insert(handle, JoinedRoom { topic, key, inbox });
    }

    /// Removes a room that has left.
    pub(super) fn left(&self, handle: u32) {
        let mut state = self.state();
        let Some(JoinedRoom { topic, .. }) = state.rooms.remove(&handle) else { return };
        if state.topics.get(&topic) == Some(&handle) {
            state.topics.remove(&topic);
        }
    }

    /// Records an address that the user has asked to connect to.
    pub(super) fn add_wanted(&self, address: Multiaddr, reason: Reason) {
        let mut state = self.state();
        let wanted = (address, reason);
        if !state.wanted.contains(&wanted) && state.wanted.len() < MAX_WANTED {
            state.wanted.push(wanted);
        }
    }

    /// Records that the user no longer wants an address. It is *bare*: it has no peer id.
    pub(super) fn remove_wanted(&self, bare: &Multiaddr) {
        self.state().wanted.retain(|(address, _)| !is_at(address, bare));
    }

    /// Whether the user has given this bare address in this run.
    pub(super) fn is_given(&self, bare: &Multiaddr) -> bool {
        self.state().wanted.iter().any(|(address, _)| is_at(address, bare))
    }

    /// Records the addresses on which the next task must listen.
    pub(super) fn set_listened(&self, addresses: Vec<Multiaddr>) {
        self.state().listen = addresses;
    }

    /// The addresses on which the previous task listened.
    pub(super) fn listened(&self) -> Vec<Multiaddr> {
        self.state().listen.clone()
    }

    /// Gives a new task the addresses to dial. After a crash, it also gets the rooms, which are told that all peers are
    /// gone.
    pub(super) fn restore(&self, task: &mut NetworkTask) -> Result<(), NetError> {
        let MutableState { rooms, wanted, .. } = self.state().clone();
        for (address, reason) in &wanted {
            task.dialer.want(Instant::now(), address, *reason)?;
        }
        for remembered in self.book().addresses() {
            let delay = if self.book().is_vpn(&remembered.address) { VPN_DIAL_DELAY } else { Duration::ZERO };
            if let Err(error) = task.dialer.want(Instant::now() + delay, &remembered.address, Reason::Remembered) {
                debug!(%error, "a remembered address is not dialled");
            }
        }
        for (handle, JoinedRoom { topic, key, inbox }) in rooms {
            if let Some(key) = key {
                task.swarm.behaviour_mut().chat.gossip.subscribe(topic, key);
            }
            task.rooms.join_as(handle, topic, inbox);
        }
        // The new task has no connections yet.
        if let Some(gate) = self.gate() {
            gate.retain(|_| false);
        }
        let lost_peers = self.out.peers.send_replace(Vec::new());
        for (peer, address) in lost_peers {
            self.entered.remove_peer(&peer);
            self.members().disconnected(&peer);
            task.rooms.deliver_all(|| NetInput::PeerDown { peer });
            self.out.event(NetEvent::Disconnected { peer, address });
        }
        Ok(())
    }
}

/// Runs the task, and restarts it whenever it crashes, as often as [`Intensity`] allows. Returns when the task has ended for
/// good, or has crashed too often. `actual_mode` is told the mode of each task.
pub(super) async fn supervise(
    supervised: Arc<Supervised>,
    first: Box<NetworkTask>,
    inputs: TaskInputs,
    actual_mode: watch::Sender<Mode>,
) {
    let wanted_mode = inputs.wanted_mode.clone();
    let shutdown = inputs.shutdown.clone();
    // The task holds this lock while it runs. After a crash, the next task takes the inputs that are left.
    let inputs = Arc::new(tokio::sync::Mutex::new(inputs));
    let mut intensity = Intensity::default();
    let mut next_task: Result<Box<NetworkTask>, NetError> = Ok(first);
    loop {
        let failure = match next_task {
            Ok(task) => {
                actual_mode.send_replace(task.mode);
                let inputs = inputs.clone();
                let running = tokio::spawn(async move { Box::pin(task.run(&mut *inputs.lock().await)).await });
                match running.await {
                    Ok(Ended::ForGood) => return,
                    Ok(Ended::ToSwitch(mode)) => {
                        next_task = successor(&supervised, mode).await;
                        continue;
                    }
                    Err(error) => error.to_string(),
                }
            }
            // A task that cannot be created counts as another crash.
            Err(error) => error.to_string(),
        };
        if shutdown.is_cancelled() {
            return;
        }
        match intensity.crashed(tokio::time::Instant::now()) {
            Decision::Restart(pause) => {
                error!(failure, ?pause, "the network task crashed and is being restarted");
                let message = "the network task crashed and is being restarted: everybody will be back in a moment";
                supervised.out.warn(Code::NetworkRestarted, message.to_owned());
                tokio::time::sleep(pause).await;
            }
            Decision::GiveUp => {
                error!(failure, "the network task crashed too often and stays down");
                return;
            }
        }
        let mode = *wanted_mode.borrow();
        next_task = successor(&supervised, mode).await;
    }
}

/// Creates a task in place of one that has ended. Online, it listens on the same ports as before, if possible.
async fn successor(supervised: &Arc<Supervised>, mode: Mode) -> Result<Box<NetworkTask>, NetError> {
    if mode == Mode::Offline {
        supervised.out.listeners.send_replace(Vec::new());
        supervised.links.close_all();
        return start::silent_task(supervised, mode);
    }
    if let Ok(task) = Box::pin(start::task(supervised, supervised.listened(), Start::Again)).await {
        return Ok(task);
    }
    // Another program may have taken a port in the meantime.
    Box::pin(start::task(supervised, supervised.initial_listen_addresses(), Start::Again)).await
}

fn is_at(address: &Multiaddr, bare: &Multiaddr) -> bool {
    dialable_or_named(address).is_some_and(|dialable| dialable.address == *bare)
}
