//! The relay's task. It owns the swarm, and never waits for the disk.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::{Duration, Instant},
};

use distchat_crdt::relay::{RelayAddress, Tag, Token};
use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use libp2p::{
    PeerId,
    relay::{Event as CircuitEvent, StatusCode},
    request_response::{Event, Message, ResponseChannel},
    swarm::SwarmEvent,
};
use tokio::{
    sync::watch,
    task::spawn_blocking,
    time::{sleep, sleep_until, timeout},
};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::{
    RelayError, Shared, TICK,
    files::{FileStore, max_file},
    mailbox::Items,
    rendezvous::{Connection, Rendezvous},
    swarm::{self, ProtocolsEvent, RelaySwarm},
};
use crate::{
    net::{
        Bandwidth, Teardown,
        relay::{
            LONGEST_WAIT,
            wire::{FileRequest, Refusal, Request, Response, part_len},
        },
        tcp,
    },
    util::{sorted_map::SortedMap, time::ticker},
};

/// How many requests for mail may wait for the disk.
const MAX_DISK_JOBS: usize = 1024;
/// The same for files. Each request may hold a part in memory.
const MAX_FILE_JOBS: usize = 512;
/// How often expired items and files are deleted. The same trouble is logged only once in this time.
const CLEANUP_INTERVAL: Duration = Duration::from_secs(60);

type Channel = ResponseChannel<Response>;

/// The result of work on the disk.
enum DiskResult {
    Mail { channel: Channel, tag: Tag, result: Result<Response, String> },
    File { channel: Channel, result: Result<Response, String> },
    Expired(Result<(), String>),
    FilesCleaned(Result<(), String>),
    Address(Result<RelayAddress, String>),
}

pub(super) struct Server {
    shared: Arc<Shared>,
    swarm: RelaySwarm,
    /// Cuts the socket of a connection that its node has given up.
    teardown: Teardown,
    rendezvous: Rendezvous,
    /// The nodes that have shown the token. The swarm reads this, to refuse circuits to all others.
    served: watch::Sender<BTreeSet<PeerId>>,
    /// Each node's open `Request::Wait`, and when it came. It is answered once there is news, or after [`LONGEST_WAIT`].
    waiting: SortedMap<PeerId, (Instant, Channel)>,
    /// The number of circuits from one node to another. It keeps the metrics right if libp2p reports an end twice.
    circuits: BTreeMap<(PeerId, PeerId), u64>,
    disk_jobs: FuturesUnordered<BoxFuture<'static, DiskResult>>,
    file_jobs: FuturesUnordered<BoxFuture<'static, DiskResult>>,
    /// Limits the parts that are sent. The transport limits only what is received.
    fetch_bandwidth: Bandwidth,
    /// Whether files may have expired, or may hold space that new mail needs.
    files_need_cleaning: bool,
    is_cleaning_files: bool,
    /// What was logged in this [`CLEANUP_INTERVAL`].
    logged: BTreeSet<String>,
}

/// Runs the first server, or a new one after a crash.
pub(super) async fn run(mut server: Option<Box<Server>>, shared: Arc<Shared>, stop: CancellationToken) {
    if server.is_none() {
        server = rebuild(&shared, &stop).await;
    }
    let Some(mut server) = server else { return };
    stop.run_until_cancelled(server.serve()).await;

    server.disconnect_all();
    let closing = async {
        while server.swarm.connected_peers().next().is_some() {
            server.swarm.select_next_some().await;
        }
    };
    // Nodes whose connections are not closed in time notice the end by themselves.
    let _ = timeout(TICK, closing).await;
}

/// Builds a server after a crash, unless the relay is stopped first. That may take several attempts, because the UDP port
/// is free only once the old connections have drained.
async fn rebuild(shared: &Arc<Shared>, stop: &CancellationToken) -> Option<Box<Server>> {
    loop {
        stop.run_until_cancelled(sleep(2 * TICK)).await?;
        match Server::new(Arc::clone(shared)) {
            Ok(server) => return Some(Box::new(server)),
            Err(error) => warn!("{error}; trying again"),
        }
    }
}

impl Server {
    pub(super) fn new(shared: Arc<Shared>) -> Result<Self, RelayError> {
        let teardown = Teardown::default();
        let served = watch::Sender::default();
        let swarm = swarm::build(&shared, teardown.clone(), &served)?;
        shared.metrics.send_modify(|metrics| {
            metrics.nodes = 0;
            metrics.circuits = 0;
            metrics.tags = 0;
        });
        let fetch_bandwidth = Bandwidth::new(shared.config.limits.bandwidth);
        Ok(Self {
            shared,
            swarm,
            teardown,
            rendezvous: Rendezvous::default(),
            served,
            waiting: SortedMap::new(),
            circuits: BTreeMap::new(),
            disk_jobs: FuturesUnordered::new(),
            file_jobs: FuturesUnordered::new(),
            fetch_bandwidth,
            files_need_cleaning: false,
            is_cleaning_files: false,
            logged: BTreeSet::new(),
        })
    }

    async fn serve(&mut self) {
        self.expire_after(Duration::ZERO);
        self.look_for_token();
        let mut tick = ticker(TICK);
        loop {
            tokio::select! {
                event = self.swarm.select_next_some() => self.on_event(event),
                Some(done) = self.disk_jobs.next() => self.on_disk_result(done),
                Some(done) = self.file_jobs.next() => self.on_disk_result(done),
                _ = tick.tick() => self.on_tick(Instant::now()),
            }
        }
    }

    fn expire_after(&mut self, pause: Duration) {
        let mailbox = self.shared.mailbox.clone();
        let expiring = sleep(pause).then(|()| mailbox.with(Items::expire));
        self.disk_jobs.push(expiring.map(DiskResult::Expired).boxed());
    }

    fn clean_files(&mut self) {
        self.files_need_cleaning = false;
        self.is_cleaning_files = true;
        let cleaning = self.shared.files.clone().with(FileStore::clean);
        self.file_jobs.push(cleaning.map(DiskResult::FilesCleaned).boxed());
    }

    /// Reads the saved address after a tick, since another process may replace its token.
    fn look_for_token(&mut self) {
        let directory = self.shared.config.directory.clone();
        let read = move || super::address(&directory).map_err(|error| error.to_string());
        let reading = sleep(TICK).then(|()| spawn_blocking(read));
        let work = reading.map(|joined| match joined {
            Ok(address) => DiskResult::Address(address),
            Err(error) => DiskResult::Address(Err(error.to_string())),
        });
        self.disk_jobs.push(work.boxed());
    }

    fn on_disk_result(&mut self, done: DiskResult) {
        match done {
            DiskResult::Mail { channel, tag, result: Ok(response) } => {
                if response == Response::Deposited {
                    self.rendezvous.deposited(tag);
                    self.shared.metrics.send_modify(|metrics| metrics.deposits += 1);
                    self.files_need_cleaning = true;
                }
                self.respond(channel, response);
            }
            DiskResult::Mail { channel, result: Err(error), .. } => {
                self.log_once(format!("the mailbox fails: {error}"));
                self.respond(channel, Response::Refused(Refusal::Disk));
            }
            DiskResult::File { channel, result: Ok(response) } => self.respond_for_file(channel, response),
            DiskResult::File { channel, result: Err(error) } => {
                self.log_once(error);
                self.respond_for_file(channel, Response::Refused(Refusal::Disk));
            }
            DiskResult::FilesCleaned(result) => {
                self.is_cleaning_files = false;
                if let Err(error) = result {
                    self.log_once(error);
                }
            }
            DiskResult::Expired(result) => {
                self.files_need_cleaning = true;
                self.logged.clear();
                if let Err(error) = result {
                    self.log_once(format!("expired items cannot be deleted: {error}"));
                }
                self.expire_after(CLEANUP_INTERVAL);
            }
            DiskResult::Address(address) => {
                match address {
                    Ok(address) if address == *self.shared.address.borrow() => {}
                    Ok(address) => {
                        warn!("the token was replaced: all nodes need the new address");
                        self.shared.address.send_replace(address);
                        self.disconnect_all();
                    }
                    Err(error) => self.log_once(error),
                }
                self.look_for_token();
            }
        }
    }

    fn on_tick(&mut self, now: Instant) {
        if self.files_need_cleaning && !self.is_cleaning_files {
            self.clean_files();
        }
        self.disconnect(self.rendezvous.overdue(now));
        let mut due = Vec::new();
        for (peer, (since, _)) in &self.waiting {
            let has_news = self.rendezvous.has_changed(peer) || self.rendezvous.has_mail(peer);
            if has_news || now - *since >= LONGEST_WAIT {
                due.push(*peer);
            }
        }
        for peer in &due {
            self.send_news(peer);
        }
    }

    fn disconnect_all(&mut self) {
        self.served.send_replace(BTreeSet::new());
        self.disconnect(self.swarm.connected_peers().copied().collect());
    }

    fn disconnect(&mut self, peers: Vec<PeerId>) {
        for peer in peers {
            // This fails if the node has disconnected by itself.
            let _ = self.swarm.disconnect_peer_id(peer);
        }
    }

    fn on_event(&mut self, event: SwarmEvent<ProtocolsEvent>) {
        let now = Instant::now();
        match event {
            SwarmEvent::ConnectionEstablished { peer_id, connection_id, endpoint, .. } => {
                let address = endpoint.get_remote_address();
                let connection = Connection { id: connection_id, remote: address.clone() };
                if let Some(old) = self.rendezvous.add_connection(now, peer_id, connection) {
                    // `cut_to` cuts every socket with that remote address, and must not hit the new connection.
                    if old.remote != *address
                        && let Some(abandoned) = tcp(&old.remote)
                    {
                        self.teardown.cut_to(abandoned);
                    }
                    self.swarm.close_connection(old.id);
                }
                self.note_change(&peer_id);
                self.disconnect(self.rendezvous.overdue(now));
            }
            SwarmEvent::ConnectionClosed { peer_id, connection_id, .. } => {
                self.rendezvous.remove_connection(now, peer_id, connection_id);
                self.note_change(&peer_id);
            }
            SwarmEvent::Behaviour(ProtocolsEvent::Requests(Event::Message {
                peer,
                message: Message::Request { request, channel, .. },
                ..
            })) => self.on_request(peer, request, channel),
            SwarmEvent::Behaviour(ProtocolsEvent::Circuits(event)) => self.on_circuit(&event),
            SwarmEvent::ListenerError { error, .. } | SwarmEvent::ListenerClosed { reason: Err(error), .. } => {
                self.log_once(format!("a connection cannot be accepted: {error}"));
            }
            _ => {}
        }
    }

    fn on_circuit(&mut self, event: &CircuitEvent) {
        match *event {
            CircuitEvent::CircuitReqAccepted { src_peer_id, dst_peer_id } => {
                *self.circuits.entry((src_peer_id, dst_peer_id)).or_default() += 1;
                self.shared.metrics.send_modify(|metrics| metrics.circuits += 1);
            }
            CircuitEvent::CircuitClosed { src_peer_id, dst_peer_id, .. } => {
                let pair = (src_peer_id, dst_peer_id);
                if let Some(count) = self.circuits.remove(&pair) {
                    if count > 1 {
                        self.circuits.insert(pair, count - 1);
                    }
                    self.shared.metrics.send_modify(|metrics| metrics.circuits -= 1);
                }
            }
            CircuitEvent::CircuitReqDenied { src_peer_id, status: StatusCode::ResourceLimitExceeded, .. }
            | CircuitEvent::ReservationReqDenied { src_peer_id, .. } => {
                // libp2p reports a missing token as an exceeded limit, because the token is checked by one of its rate limiters.
                self.count_refusal(if self.serves(&src_peer_id) { Refusal::Circuits } else { Refusal::Token });
            }
            _ => {}
        }
    }

    fn serves(&self, peer: &PeerId) -> bool {
        self.served.borrow().contains(peer)
    }

    /// Updates `served` and the metrics after a node has connected, disconnected or said hello.
    ///
    /// A node hears of its own changes at once, and of those of others with the next tick.
    fn note_change(&mut self, peer: &PeerId) {
        if self.rendezvous.serves(peer) {
            self.send_news(peer);
        } else {
            self.served.send_if_modified(|served| served.remove(peer));
            self.waiting.remove(peer);
        }
        let nodes = self.served.borrow().len() as u64;
        let tags = self.rendezvous.tag_count() as u64;
        self.shared.metrics.send_modify(|metrics| {
            metrics.nodes = nodes;
            metrics.tags = tags;
        });
    }

    fn on_request(&mut self, peer: PeerId, request: Request, channel: Channel) {
        let mailbox = self.shared.mailbox.clone();
        match request {
            Request::Hello { token, tags, port } => {
                let response = self.on_hello(peer, token, &tags, port);
                self.respond(channel, response);
            }
            _ if !self.serves(&peer) => self.respond(channel, Response::Refused(Refusal::Token)),
            Request::Wait => {
                self.waiting.insert(peer, (Instant::now(), channel));
                // New items wait for the next tick, so that one answer covers many.
                if self.rendezvous.has_changed(&peer) {
                    self.send_news(&peer);
                }
            }
            Request::File { tag, size, request } => self.on_file_request(tag, size, request, channel),
            _ if self.disk_jobs.len() >= MAX_DISK_JOBS => self.respond(channel, Response::Refused(Refusal::Disk)),
            Request::Withdraw { tag, key, through } => {
                let work = mailbox.with(move |items, _| items.withdraw(tag, key, through));
                self.disk_jobs.push(work.map(move |result| DiskResult::Mail { channel, tag, result }).boxed());
            }
            Request::Deposit { tag, keep, lock, item } => {
                let work = mailbox.with(move |items, now_ms| items.deposit(now_ms, tag, keep, lock, &item));
                self.disk_jobs.push(work.map(move |result| DiskResult::Mail { channel, tag, result }).boxed());
            }
            Request::Fetch { tag, after } => {
                let work = mailbox.with(move |items, now_ms| items.fetch(now_ms, tag, after));
                self.disk_jobs.push(work.map(move |result| DiskResult::Mail { channel, tag, result }).boxed());
            }
        }
    }

    fn on_file_request(&mut self, tag: Tag, size: u64, request: FileRequest, channel: Channel) {
        if self.file_jobs.len() >= MAX_FILE_JOBS {
            return self.respond_for_file(channel, Response::Refused(Refusal::Busy));
        }
        let fetched_bytes = match request {
            FileRequest::Fetch { number } => part_len(size, number),
            FileRequest::Status | FileRequest::Deposit { .. } => None,
        };
        let pause_end = fetched_bytes.and_then(|bytes| self.fetch_bandwidth.spend(Instant::now().into(), bytes));
        let work = self.shared.files.clone().with(move |store, now_secs| store.answer(now_secs, tag, size, request));
        let job = async move {
            if let Some(pause_end) = pause_end {
                sleep_until(pause_end).await;
            }
            DiskResult::File { channel, result: work.await }
        };
        self.file_jobs.push(job.boxed());
    }

    fn on_hello(&mut self, peer: PeerId, token: Token, tags: &[Tag], port: Option<u16>) -> Response {
        let limits = self.shared.config.limits;
        let expected = self.shared.address.borrow().token();
        if aws_lc_rs::constant_time::verify_slices_are_equal(&token.0, &expected.0).is_err() {
            return Response::Refused(Refusal::Token);
        }
        if !self.serves(&peer) && self.served.borrow().len() >= limits.connections {
            return Response::Refused(Refusal::Connections);
        }
        if tags.len() > limits.tags {
            return Response::Refused(Refusal::Tags);
        }
        self.rendezvous.welcome(Instant::now(), peer, tags, port);
        self.served.send_if_modified(|served| served.insert(peer));
        self.note_change(&peer);
        let keep = u32::try_from(limits.keep.as_secs()).unwrap_or(u32::MAX);
        Response::Welcome { mailbox: self.shared.mailbox.id, keep, max_file: max_file(&limits) }
    }

    fn send_news(&mut self, peer: &PeerId) {
        if let Some((_, channel)) = self.waiting.remove(peer)
            && let Some(news) = self.rendezvous.take_news(peer)
        {
            self.respond(channel, Response::News(news));
        }
    }

    fn respond(&mut self, channel: Channel, response: Response) {
        if let Response::Refused(refusal) = response {
            self.count_refusal(refusal);
        }
        self.send_response(channel, response);
    }

    /// Counts refusals apart from those of mail, whatever their reason.
    fn respond_for_file(&mut self, channel: Channel, response: Response) {
        if let Response::Refused(refusal) = response {
            self.shared.metrics.send_modify(|metrics| metrics.refused_files += 1);
            self.log_once(format!("the relay refuses a file: {refusal}"));
        }
        self.send_response(channel, response);
    }

    fn send_response(&mut self, channel: Channel, response: Response) {
        // This fails if the node has gone. It then begins anew.
        let _ = self.swarm.behaviour_mut().requests.send_response(channel, response);
    }

    fn count_refusal(&mut self, refusal: Refusal) {
        self.shared.metrics.send_modify(|metrics| match refusal {
            Refusal::Token => metrics.refused_token += 1,
            Refusal::Connections => metrics.refused_connections += 1,
            Refusal::Circuits => metrics.refused_circuits += 1,
            Refusal::Tags => metrics.refused_tags += 1,
            Refusal::Stored | Refusal::StoredPerTag | Refusal::Disk => metrics.refused_deposits += 1,
            Refusal::FileSize | Refusal::Part | Refusal::Busy => metrics.refused_files += 1,
        });
        self.log_once(match refusal {
            Refusal::Token => "the relay refuses a node that lacks the current token".to_owned(),
            _ => format!("the relay refuses a node: {refusal}"),
        });
    }

    fn log_once(&mut self, trouble: String) {
        if !self.logged.contains(&trouble) {
            warn!("{trouble}");
            self.logged.insert(trouble);
        }
    }
}
