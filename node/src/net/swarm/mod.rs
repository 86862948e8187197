//! The network task, which owns the swarm. It never waits for a room, a user or a disk.

mod away;
mod bans;
pub(super) mod behaviour;
mod dialling;
mod events;
mod gate;
mod gossip;
mod hall;
pub(super) mod listeners;
mod members;
mod other_versions;
mod peers;
mod presence;
mod relays;
mod requests;
mod services;
mod shutdown;
pub(super) mod start;
mod supervision;
mod upkeep;

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::{Topic, sync::GossipKey};
use futures::StreamExt;
use libp2p::{Multiaddr, PeerId, Swarm};
use tokio::sync::{mpsc, watch};
use tokio_util::sync::CancellationToken;

use self::{
    away::Notices, bans::Bans, behaviour::Behaviour, dialling::Dials, listeners::Listeners, peers::Peers,
    relays::Relays, requests::SyncRequests, services::Services, supervision::Supervised, upkeep::Upkeep,
};
use super::{
    Guard, Inbox, JudgedFrame, NetCommand, NetEvent,
    counters::LiveCounters,
    deadline::sleep_until_some,
    discovery::{dial::Dialer, interests::InterestList, mdns::Announcement, rundir::RunDirEvent},
    gossip::publish_queue::Publications,
    switch::Mode,
    sync::routing::Rooms,
    transport::teardown::Teardown,
};
use crate::model::error::Code;
use crate::util::time::ticker;

/// How many commands are taken from a queue at a time.
const BATCH: usize = 256;
/// How soon delivery to a room whose inbox was full is tried again.
const INBOX_RETRY_INTERVAL: Duration = Duration::from_millis(2);
/// How often peers are sent changes of member records.
const MEMBER_UPDATES: Duration = Duration::from_millis(250);
/// How often due rooms are woken.
const WAKE_INTERVAL: Duration = Duration::from_millis(50);

/// The network task's state.
struct NetworkTask {
    /// Offline, the task has no listeners, and dials neither peers nor relays.
    mode: Mode,
    swarm: Swarm<Behaviour>,
    rooms: Rooms,
    peers: Peers,
    /// Decides whom to dial, and when.
    dialer: Dialer,
    /// The dials in progress.
    dials: Dials,
    /// Empty outside of a hall.
    interests: InterestList,
    sync: SyncRequests,
    services: Services,
    bans: Bans,
    away_notices: Notices,
    relays: Relays,
    listeners: Listeners,
    teardown: Teardown,
    /// When this node last published a frame.
    last_published: Option<Instant>,
    /// What outlives a crash of this task.
    supervised: Arc<Supervised>,
    out: TaskOutputs,
}

/// Where the task reports its state and events.
#[derive(Clone)]
struct TaskOutputs {
    events: mpsc::Sender<NetEvent>,
    listeners: watch::Sender<Vec<Multiaddr>>,
    peers: watch::Sender<Vec<(PeerId, Multiaddr)>>,
    counting: Arc<LiveCounters>,
}

/// The queues and signals that the task reads.
struct TaskInputs {
    commands: mpsc::Receiver<NetCommand>,
    judged: mpsc::Receiver<JudgedFrame>,
    publications: Publications,
    run_dir_events: mpsc::Receiver<RunDirEvent>,
    found: mpsc::Receiver<Vec<Announcement>>,
    wanted_mode: watch::Receiver<Mode>,
    shutdown: CancellationToken,
}

/// Why a task has ended without a crash.
enum Ended {
    ForGood,
    /// A task in this mode must take its place.
    ToSwitch(Mode),
}

impl TaskOutputs {
    fn event(&self, event: NetEvent) {
        if self.events.try_send(event).is_err() {
            self.counting.events_dropped.add();
        }
    }

    fn warn(&self, code: Code, message: String) {
        self.event(NetEvent::Warning { code, message });
    }
}

impl NetworkTask {
    /// Runs until cancelled, until the last [`super::Network`] handle is dropped, or until the other mode is wanted.
    async fn run(mut self, inputs: &mut TaskInputs) -> Ended {
        let mut commands = Vec::with_capacity(BATCH);
        let mut judged = Vec::with_capacity(BATCH);
        let mut upkeep = Upkeep::new(Instant::now());
        let mut retry = ticker(INBOX_RETRY_INTERVAL);
        let mut wake = ticker(WAKE_INTERVAL);
        let mut member_updates = ticker(MEMBER_UPDATES);
        let is_online = self.mode == Mode::Online;
        let interests = self.supervised.config.interests.clone();
        loop {
            let wanted_mode = *inputs.wanted_mode.borrow_and_update();
            if wanted_mode != self.mode {
                Box::pin(self.disconnect_all()).await;
                return Ended::ToSwitch(wanted_mode);
            }
            if is_online {
                self.follow_hall();
                self.dial_due();
                self.report_reached();
            }
            let has_member_updates = self.supervised.members().is_busy();
            let dial_at = self.dialer.deadline(Instant::now());
            let fallback_at = self.dials.fallback_deadline();
            let review_at = self.dialer.hall_deadline();
            let paused_until = self.publishing_paused_until();
            let pace = self.pace();
            let hellos_at = self.sync.hellos_deadline();
            let page_at = self.sync.page_deadline();
            tokio::select! {
                () = inputs.shutdown.cancelled() => break,
                // The next turn of the loop switches.
                Ok(()) = inputs.wanted_mode.changed() => {}
                event = self.swarm.select_next_some() => self.on_swarm_event(event),
                count = inputs.commands.recv_many(&mut commands, BATCH) => {
                    let are_handles_dropped = count == 0;
                    if are_handles_dropped {
                        break;
                    }
                    self.on_commands(commands.drain(..));
                }
                _ = inputs.judged.recv_many(&mut judged, BATCH) => self.judge(judged.drain(..)),
                Some(first) = inputs.publications.recv(), if paused_until.is_none() => {
                    self.publish(first);
                    self.publish_due(&mut inputs.publications).await;
                }
                () = sleep_until_some(paused_until) => {
                    self.publish_due(&mut inputs.publications).await;
                }
                Some(answer) = self.sync.next_answer() => self.send_answer(answer),
                Some(answer) = self.services.next_answer() => self.send_service_answer(answer),
                _ = retry.tick(), if self.rooms.has_waiting_inputs() => self.rooms.flush(),
                () = sleep_until_some(page_at) => self.send_paced(),
                () = sleep_until_some(hellos_at) => self.send_gathered(),
                _ = wake.tick(), if self.rooms.are_due() => self.rooms.wake_due(),
                _ = member_updates.tick(), if has_member_updates => self.send_member_updates(),
                Some(resolved) = self.dials.resolving.next() => self.on_resolved(resolved),
                due = self.relays.due(), if is_online => self.on_relays_due(due),
                Some(event) = inputs.run_dir_events.recv() => self.on_run_dir(event),
                Some(found) = inputs.found.recv(), if is_online => self.on_heard(&found),
                () = interests.changed(), if self.dialer.is_in_hall() => self.follow_interests(),
                // The next turn of the loop dials.
                () = sleep_until_some(dial_at), if is_online => {}
                () = sleep_until_some(fallback_at), if is_online => {}
                () = sleep_until_some(review_at), if is_online => {}
                () = upkeep.due(pace) => self.do_upkeep(&mut upkeep),
            }
        }
        upkeep.log_counters(&self.out.counting);
        self.publish_the_rest(inputs).await;
        Box::pin(self.disconnect_all()).await;
        Ended::ForGood
    }

    fn on_commands(&mut self, commands: impl Iterator<Item = NetCommand>) {
        let mut requests = Vec::new();
        for command in commands {
            match command {
                NetCommand::Request(request) => requests.push(request),
                NetCommand::Gather(request) => requests.extend(self.sync.gather(request)),
                NetCommand::File { peer, request, reply } => self.request_file(peer, request, reply),
                NetCommand::Device { peer, request, reply } => self.ask_device(peer, request, reply),
                NetCommand::Greet { peer, frame, reply } => self.greet(peer, frame, reply),
                NetCommand::Gaps { peer, topic, reply } => self.ask_gaps(peer, topic, reply),
                NetCommand::LetIn { peer, team } => self.let_in(peer, team),
                NetCommand::Expel { peer } => self.expel(peer),
                NetCommand::Relay { relay, request, reply } => self.ask_relay(relay, request, reply),
                NetCommand::Signs { handle, peers, signs } => self.send_signs(handle, &peers, &signs),
                NetCommand::Charge { peer, offence } => self.charge(peer, offence),
                NetCommand::Connect { address, reason, done } => {
                    // Here and below, this fails if the caller no longer waits for the result.
                    let _ = done.send(self.want(address, reason));
                }
                NetCommand::Forget { address, done } => {
                    let _ = done.send(self.forget(&address));
                }
                NetCommand::Admit { peer, topic, is_away: false } => self.admit(peer, topic),
                NetCommand::Admit { peer, topic, is_away: true } => self.admit_away(peer, topic),
                NetCommand::Join { topic, key, guard, inbox, joined } => {
                    let handle = self.join(topic, key, guard, inbox);
                    let _ = joined.send(handle);
                }
                NetCommand::Revoke { peer } => {
                    // This fails if the peer has gone.
                    let _ = self.swarm.disconnect_peer_id(peer);
                }
                NetCommand::Leave { handle } => self.leave(handle),
                NetCommand::Subscribers { done } => {
                    let _ = done.send(self.subscribers());
                }
                #[cfg(test)]
                NetCommand::Crash => panic!("the network was asked to crash"),
            }
        }
        self.send_requests(requests);
    }

    /// Connects a room to the network, and returns its handle. A room without a `key` has no gossip.
    fn join(&mut self, topic: Topic, key: Option<GossipKey>, guard: Guard, inbox: Inbox) -> u32 {
        if let Some(key) = &key {
            self.swarm.behaviour_mut().chat.gossip.subscribe(topic, key.clone());
            self.open_gate(topic, guard);
        }
        let handle = self.rooms.join(topic, inbox.clone(), self.peers.ready().map(|(peer, _)| peer));
        self.supervised.joined(handle, topic, key, inbox);
        // A sleeping room must wake to sync with subscribers, and no event will come for those that gossipsub knew before.
        if self.swarm.behaviour().chat.gossip.has_subscriber(&topic) {
            self.rooms.make_due(&topic);
        }
        handle
    }

    fn leave(&mut self, handle: u32) {
        self.supervised.left(handle);
        self.supervised.members().close(handle);
        if let Some(topic) = self.rooms.leave(handle) {
            self.swarm.behaviour_mut().chat.gossip.unsubscribe(&topic);
            self.supervised.config.interests.remove_room(&topic);
            if let Some(gate) = self.supervised.gate() {
                gate.close(&topic);
            }
        }
    }
}
