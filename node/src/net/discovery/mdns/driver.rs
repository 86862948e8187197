//! Carries packets between [`Core`] and the network interfaces. It decides only which sockets are open.
//!
//! A [`Link`] is here an address of a network interface, with one way to send from it. It is *served* while it has a socket.

use std::{
    collections::BTreeSet,
    future::poll_fn,
    io,
    net::SocketAddr,
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::Poll,
    time::{Instant, SystemTime},
};

use libp2p::{Multiaddr, PeerId};
use tokio::{
    io::ReadBuf,
    net::UdpSocket,
    sync::{mpsc, watch},
    task::spawn_blocking,
};
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::{
    Announcement, Mark,
    core::{Core, Output},
    failures::SendFailures,
    link::{Link, Subnets, links},
    renewal::{Renewal, SocketRepair},
    socket,
    wire::MAX_PACKET,
};
use crate::{
    model::error::Code,
    net::{
        NetEvent,
        address::{dialable, ip},
        counters::LiveCounters,
        deadline::sleep_until_some,
    },
    util::{poller::Poller, restart},
};

/// How many links are served.
const MAX_LINKS: usize = 96;
/// How many packets are read from a socket before others have their turn.
const READ_BATCH: usize = 32;

/// What the driver needs from the rest of the node.
#[derive(Clone)]
pub(crate) struct MdnsContext {
    pub(crate) me: PeerId,
    pub(crate) poller: Poller,
    pub(crate) listeners: watch::Receiver<Vec<Multiaddr>>,
    pub(crate) peers: watch::Receiver<Vec<(PeerId, Multiaddr)>>,
    pub(crate) found: mpsc::Sender<Vec<Announcement>>,
    pub(crate) subnets: watch::Sender<Subnets>,
    pub(crate) max_office_hosts: usize,
    pub(crate) is_in_hall: watch::Sender<bool>,
    /// Whatever is sent here is announced, even if it is the same as before.
    pub(crate) marks: watch::Receiver<BTreeSet<Mark>>,
    pub(crate) events: mpsc::Sender<NetEvent>,
    pub(crate) counting: Arc<LiveCounters>,
    pub(crate) shutdown: CancellationToken,
}

/// Runs mDNS until cancelled. After a panic, it is restarted.
pub(crate) async fn run(context: MdnsContext) {
    let has_ended_normally = restart::supervise("mDNS", || Driver::new(context.clone()).run()).await;
    context.is_in_hall.send_replace(false);
    if !has_ended_normally {
        context.warn("mDNS crashed too often");
    }
}

impl MdnsContext {
    /// Warns the user that mDNS does not work.
    fn warn(&self, why: &str) {
        let message = format!(
            "other computers on this network cannot be found automatically ({why}): give their addresses with \
                 --connect"
        );
        self.report(Code::MdnsOff, message);
    }

    fn report(&self, code: Code, message: String) {
        if self.events.try_send(NetEvent::Warning { code, message }).is_err() {
            self.counting.events_dropped.add();
        }
    }
}

struct Driver {
    context: MdnsContext,
    core: Core,
    endpoints: Vec<Endpoint>,
    /// The index of the endpoint that is read first the next time.
    turn: usize,
    /// The links that the system reports as working, without loopback.
    links: Vec<Link>,
    /// The links that could not be served.
    failed: Vec<Link>,
    /// Whether there are such links, for the poller's thread.
    has_failed_links: Arc<AtomicBool>,
    send_failures: SendFailures,
    /// The user has been told that no interface can be used.
    warned: bool,
}

/// A socket, with the links that use it.
struct Endpoint {
    links: Vec<Link>,
    socket: UdpSocket,
}

impl Driver {
    fn new(context: MdnsContext) -> Self {
        Self {
            core: Core::new(Instant::now(), context.me, context.max_office_hosts, rand::random()),
            context,
            endpoints: Vec::new(),
            turn: 0,
            links: Vec::new(),
            failed: Vec::new(),
            has_failed_links: Arc::default(),
            send_failures: SendFailures::default(),
            warned: false,
        }
    }

    async fn run(mut self) {
        let mut change = pin!(self.next_change(Renewal::new(Instant::now(), SystemTime::now())));
        let shutdown = self.context.shutdown.clone();
        let mut buffer = vec![0; MAX_PACKET];
        self.note_peers();
        self.note_marks();
        self.refresh_links(SocketRepair::Nothing).await;
        loop {
            let deadline = self.core.deadline(Instant::now());
            tokio::select! {
                () = shutdown.cancelled() => return,
                (renewal, repair) = &mut change => {
                    self.refresh_links(repair).await;
                    change.set(self.next_change(renewal));
                }
                changed = self.context.listeners.changed() => match changed {
                    // A new address to listen on may mean a new interface.
                    Ok(()) => self.refresh_links(SocketRepair::Nothing).await,
                    Err(_) => return,
                },
                changed = self.context.peers.changed() => match changed {
                    Ok(()) => self.note_peers(),
                    Err(_) => return,
                },
                changed = self.context.marks.changed() => match changed {
                    Ok(()) => self.note_marks(),
                    Err(_) => return,
                },
                (at, received) = receive(&self.endpoints, &mut self.turn, &mut buffer) => {
                    self.on_received(at, received, &mut buffer);
                }
                () = sleep_until_some(deadline) => {}
            }
            self.perform_due();
        }
    }

    fn note_peers(&mut self) {
        let peers = self.context.peers.borrow_and_update().iter().map(|(peer, _)| *peer).collect();
        self.core.set_connected(Instant::now(), peers);
    }

    fn note_marks(&mut self) {
        let marks = self.context.marks.borrow_and_update().clone();
        self.core.set_marks(Instant::now(), marks);
    }

    /// Waits until the interfaces differ from the known ones, or a repair is due. The checks run on the poller's thread,
    /// so `renewal` moves there, and is returned for the next wait.
    fn next_change(&self, mut renewal: Renewal) -> impl Future<Output = (Renewal, SocketRepair)> + use<> {
        let MdnsContext { poller, peers, subnets, .. } = self.context.clone();
        let has_failed_links = self.has_failed_links.clone();
        let mut lists_interfaces = true;
        let check = move || {
            let is_alone = peers.borrow().is_empty();
            let has_failed_links = has_failed_links.load(Ordering::Relaxed);
            let repair = renewal.due(Instant::now(), SystemTime::now(), is_alone, has_failed_links);
            // Listing the interfaces is costly where there are many, so only every other check does it.
            lists_interfaces = !lists_interfaces;
            let has_changed = lists_interfaces && current_links().is_ok_and(|links| links != subnets.borrow().0);
            if has_changed || repair != SocketRepair::Nothing { Some((renewal, repair)) } else { None }
        };
        async move { poller.until(check).await }
    }

    /// Checks the interfaces, and serves those that there are.
    async fn refresh_links(&mut self, repair: SocketRepair) {
        match spawn_blocking(current_links).await.map_err(io::Error::other).flatten() {
            Ok(links) => {
                self.send_failures.watch(links.iter().filter(|link| link.essential).map(|link| &link.interface));
                self.context.subnets.send_replace(Subnets(links.clone()));
                self.links = links;
            }
            Err(error) => debug!(%error, "the system does not tell its interfaces"),
        }
        if repair != SocketRepair::Nothing {
            self.context.counting.mdns_renewed.add();
        }
        if repair == SocketRepair::Renew {
            self.endpoints.clear();
            self.core.begin(Instant::now());
        }
        self.serve(repair);
    }

    /// The links that have no socket.
    fn unserved_links(&self) -> impl Iterator<Item = &Link> {
        self.links.iter().filter(|link| !self.endpoints.iter().any(|endpoint| endpoint.links.contains(link)))
    }

    /// Closes the sockets of interfaces that have changed, and opens sockets for new ones. Interfaces that failed before are
    /// only tried again if a repair is due.
    fn serve(&mut self, repair: SocketRepair) {
        let Self { endpoints, links, .. } = self;
        endpoints.retain(|endpoint| endpoint.is_up_to_date(links));
        let mut failure = None;
        for link in self.links.clone() {
            let is_served = self.endpoints.iter().any(|endpoint| endpoint.links.contains(&link));
            let awaits_repair = repair == SocketRepair::Nothing && self.failed.contains(&link);
            if is_served || awaits_repair {
                continue;
            }
            match Endpoint::open(sharing_socket(&self.links, &link)) {
                Ok(endpoint) => self.endpoints.push(endpoint),
                Err(error) => {
                    debug!(%error, interface = link.interface, "mDNS cannot use an interface");
                    failure = Some(error);
                }
            }
        }
        self.failed = self.unserved_links().cloned().collect();
        self.has_failed_links.store(!self.failed.is_empty(), Ordering::Relaxed);
        if let Some(error) = failure
            && self.endpoints.is_empty()
            && !self.warned
        {
            self.warned = true;
            self.context.warn(&error.to_string());
        }
        self.update_core();
    }

    /// Tells the core which links are served, and on which addresses this node listens.
    fn update_core(&mut self) {
        let now = Instant::now();
        let served: Vec<Link> = self.endpoints.iter().flat_map(|endpoint| endpoint.links.clone()).collect();
        let listening = self.context.listeners.borrow_and_update().clone();
        let own = listening.iter().filter_map(|address| Some(dialable(address)?.address));
        self.core.set_listening(now, own.filter(|address| ip(address).is_some_and(|ip| !ip.is_loopback())).collect());
        self.core.set_links(now, &served);
    }

    /// Handles the first packet from an endpoint, and others that already wait there.
    fn on_received(&mut self, at: usize, first: io::Result<(usize, SocketAddr)>, buffer: &mut [u8]) {
        let mut first = Some(first);
        for _ in 0..READ_BATCH {
            let endpoint = &self.endpoints[at];
            let received = match first.take() {
                Some(first) => first,
                None => endpoint.socket.try_recv_from(buffer),
            };
            match received {
                Ok((length, from)) => {
                    let was_handled = match socket::link_of(&endpoint.links, from) {
                        Some(link) => self.core.on_packet(Instant::now(), link, from.ip(), &buffer[..length]),
                        None => false,
                    };
                    if !was_handled {
                        self.context.counting.mdns_ignored.add();
                    }
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => return,
                Err(error) => {
                    debug!(%error, interface = endpoint.name(), "mDNS cannot hear any more");
                    self.failed.extend(self.endpoints.remove(at).links);
                    return self.serve(SocketRepair::Nothing);
                }
            }
        }
    }

    /// Does what is due. All results are passed on together, so that the best of a peer's addresses can be chosen.
    fn perform_due(&mut self) {
        let now = Instant::now();
        let mut found = Vec::new();
        while let Some(output) = self.core.next(now) {
            match output {
                Output::Send(link, packet) => self.send(&link, &packet),
                Output::Found(announcement) => found.push(announcement),
            }
        }
        // This comes first, because it decides which of the results are dialled.
        let is_in_hall = self.core.is_in_hall();
        if *self.context.is_in_hall.borrow() != is_in_hall {
            self.context.is_in_hall.send_replace(is_in_hall);
        }
        if found.is_empty() {
            return;
        }
        let count = found.len() as u64;
        if self.context.found.try_send(found).is_err() {
            self.context.counting.mdns_dropped.add_all(count);
        }
    }

    fn send(&mut self, link: &Link, packet: &[u8]) {
        let Some(endpoint) = self.endpoints.iter().find(|endpoint| endpoint.links.contains(link)) else { return };
        let interface = &link.interface;
        let Err(error) = socket::send(&endpoint.socket, link, packet) else {
            if link.essential {
                self.send_failures.on_success(interface);
            }
            return;
        };
        debug!(%error, ?link, "mDNS cannot send");
        self.context.counting.mdns_unsent.add();
        if !link.essential {
            return;
        }
        let should_warn = self.send_failures.on_failure(interface);
        if should_warn {
            let message = format!(
                "computers on the network {interface} may not find this one (mDNS cannot send: {error}): run \
                 `distchat doctor`"
            );
            self.context.report(Code::MdnsUnsent, message);
        }
    }
}

impl Endpoint {
    fn open(links: Vec<Link>) -> io::Result<Self> {
        let link = links.first().ok_or(io::ErrorKind::AddrNotAvailable)?;
        let socket = socket::open(link)?;
        Ok(Self { links, socket })
    }

    /// Whether the socket would get the same links if it were opened now.
    fn is_up_to_date(&self, all_links: &[Link]) -> bool {
        self.links.first().is_some_and(|link| sharing_socket(all_links, link) == self.links)
    }

    fn name(&self) -> &str {
        self.links.first().map_or("?", |link| &link.interface)
    }
}

/// Returns the next packet, and the index of its endpoint. The following endpoint has the next `turn`, so a flood on one
/// endpoint does not delay the others.
async fn receive(
    endpoints: &[Endpoint],
    turn: &mut usize,
    buffer: &mut [u8],
) -> (usize, io::Result<(usize, SocketAddr)>) {
    poll_fn(|cx| {
        for (at, endpoint) in endpoints.iter().enumerate().cycle().skip(*turn).take(endpoints.len()) {
            let mut into = ReadBuf::new(buffer);
            if let Poll::Ready(from) = endpoint.socket.poll_recv_from(cx, &mut into) {
                let length = into.filled().len();
                *turn = (at + 1) % endpoints.len();
                return Poll::Ready((at, from.map(|from| (length, from))));
            }
        }
        Poll::Pending
    })
    .await
}

/// Lists the links of this machine's interfaces, with blocking I/O.
fn current_links() -> io::Result<Vec<Link>> {
    let mut links = links(if_addrs::get_if_addrs()?);
    links.truncate(MAX_LINKS);
    Ok(links)
}

/// Returns all links that use the same socket as this one.
fn sharing_socket(links: &[Link], link: &Link) -> Vec<Link> {
    links.iter().filter(|other| other.shares_socket(link)).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_flood_of_one_port_keeps_no_other_waiting() {
        const ENDPOINTS: usize = 3;
        let sender = UdpSocket::bind(("127.0.0.1", 0)).await.unwrap();
        let mut buffer = vec![0; 100];
        let mut turn = 0;
        // Flood two of the endpoints, in every combination; the third gets a single packet.
        for quiet in 0..ENDPOINTS {
            let mut endpoints = Vec::new();
            for _ in 0..ENDPOINTS {
                endpoints
                    .push(Endpoint { links: Vec::new(), socket: UdpSocket::bind(("127.0.0.1", 0)).await.unwrap() });
            }
            let send = async |at: usize, count: usize| {
                for _ in 0..count {
                    sender.send_to(&[at as u8], endpoints[at].socket.local_addr().unwrap()).await.unwrap();
                }
            };
            for flooded in (0..ENDPOINTS).filter(|at| *at != quiet) {
                send(flooded, 50).await;
            }
            send(quiet, 1).await;
            let mut received = Vec::new();
            for _ in 0..ENDPOINTS {
                let (at, length) = receive(&endpoints, &mut turn, &mut buffer).await;
                assert_eq!(&buffer[..length.unwrap().0], &[at as u8]);
                received.push(at);
            }
            assert!(received.contains(&quiet), "{received:?}");
        }
    }
}
