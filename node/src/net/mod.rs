//! The network: one task owns the libp2p swarm, and everything else holds a [`Network`] handle.
//!
//! # Input
//! A room [joins](Network::join) with an inbox, sends requests to peers, publishes gossip frames and reports its verdict on
//! received ones. None of this waits for the network: if a queue is full, the item is dropped and counted, and anti-entropy
//! makes up for it. Only the `async` methods wait: for space in the queue, and for the result if there is one.
//!
//! # Output
//! [`NetInput`]s go into the rooms' inboxes, [`NetEvent`]s to users. The task never waits for a reader. Peer changes and
//! responses, which a room must not miss, are kept until its inbox has space; there are never more of them than peers and
//! requests.
//!
//! # Terms
//! * A *topic* is what a room is called on the network. It does not reveal the room's name.
//! * A *handle* is the number that a room gets when it joins. Each node has its own numbers: the methods of [`Network`] take
//!   this node's, while a request carries those of the peer that it goes to.
//! * A room's *inbox* is its queue of [`NetInput`]s. It has nothing to do with the user's inbox.
//! * A peer *enters* a room by proving that it knows the room. It is then a *member*, and until then a *stranger*. In a
//!   conversation that the user has not accepted, it stays a stranger.
//! * A *hello* is the sync request that compares fingerprints. One hello can serve several rooms.
//! * A *member record* is a node's signed statement that it is in a room, with its nick and addresses.
//! * The *reception* answers the peers that try to enter a room that is not open here: see [`pins`].
//! * To *charge* a peer is to count an offence or a cost against it.
//!
//! # Modules
//! * [`swarm`]: the task, its start and its supervision. [`mod@offline`] replaces it in a node without a network, and
//!   [`mod@switch`] stops it for a while.
//! * [`discovery`] finds peers, [`transport`] connects to them, [`limits`] bounds what they may cost.
//! * The [`gate`] holds peers back from rooms until the node admits them.
//! * [`relay`] has what is needed to meet peers across the internet.
//! * The protocols: [`gossip`], [`sync`], [`files`], [`presence`], [`devices`], [`teams`], and [`probe`], which tests the network between two nodes.

mod address;
mod counters;
mod deadline;
pub(crate) mod devices;
mod discovery;
mod entered;
mod error;
mod files;
mod gate;
mod gossip;
mod limits;
mod offline;
mod pins;
pub(crate) mod presence;
pub mod probe;
pub(crate) mod relay;
mod swarm;
mod switch;
mod sync;
pub(crate) mod teams;
mod transport;

#[cfg(test)]
mod tests;

use std::{path::PathBuf, sync::Arc};

use distchat_crdt::{
    AuthorId, RoomId, Signer, Topic, file,
    sync::{GossipKey, Request, Response, Verdict},
    team::TeamId,
};
use libp2p::{Multiaddr, PeerId};
use tokio::sync::{mpsc, oneshot, watch};

use crate::model::error::Code;
use crate::model::private::gap::Lacked;
use crate::util::poller::Poller;
pub(crate) use address::tcp;
pub use counters::Counters;
pub(crate) use discovery::address_book::AddressBook;
pub use discovery::address_book::Remembered;
pub(crate) use discovery::hall::{HallRules, Interest};
pub(crate) use discovery::interests::{Interests, Search};
pub(crate) use discovery::members::Present;
pub use discovery::port::DEFAULT_PORT;
pub(crate) use discovery::rundir::neighbours;
pub use error::ConnectError;
pub(crate) use error::{Closed, NetError, RequestError};
pub(crate) use files::{FileReply, FileRequest, REQUESTS_PER_PEER};
pub(crate) use gate::{AdmissionCase, ArrivalRoute, Gate, Guard, PeerAtGate, Route};
pub(crate) use gossip::{GossipTicket, MAX_TOPICS};
pub(crate) use limits::budget::Offence;
pub(crate) use offline::offline;
pub(crate) use pins::{PinnedAuthor, Pins, RECEPTION};
pub(crate) use swarm::{behaviour::IDLE, listeners::listen_on, start::start};
#[cfg(test)]
pub(crate) use sync::codec::encode as encode_frame;
pub(crate) use sync::inbox::{Inbox, InputSender, Inputs, RoomWaker, inputs};
pub(crate) use transport::{for_relay as relay_transport, ping::Pings, teardown::Teardown, throttle::Bandwidth};

use counters::LiveCounters;
use discovery::dial::Reason;
use discovery::members::Members;
use entered::Entered;
use gossip::publish_queue::Publisher;
use presence::{ReceivedSigns, wire::Signs};
use switch::{Mode, Switch};
use sync::routing::OutgoingRequest;

/// Configuration of the network task.
#[derive(Clone, Debug, Default)]
pub(crate) struct NetConfig {
    /// The addresses to listen on. If empty: all interfaces, on the first of `ports` that is free, or on another one.
    pub(crate) listen: Vec<Multiaddr>,
    pub(crate) ports: Vec<u16>,
    pub(crate) book: AddressBook,
    /// Addresses to which a connection is always kept.
    pub(crate) connect: Vec<Multiaddr>,
    /// Whether to find nodes on the LAN by mDNS.
    pub(crate) mdns: bool,
    pub(crate) hall_rules: HallRules,
    pub(crate) interests: Interests,
    /// The run directory, through which nodes on the same machine find each other.
    pub(crate) run_dir: Option<PathBuf>,
    /// Where peers' requests for files go.
    pub(crate) files: Option<mpsc::Sender<FileRequest>>,
    /// Where peers' signs of presence go.
    pub(crate) presence: Option<mpsc::Sender<ReceivedSigns>>,
    /// Where the requests of the user's other devices go.
    pub(crate) devices: Option<mpsc::Sender<devices::DeviceRequest>>,
    /// Where greetings about teams go.
    pub(crate) teams: Option<mpsc::Sender<teams::GreetingRequest>>,
    /// Whether a reception is going to join.
    pub(crate) has_reception: bool,
    /// Without a gate, no room is guarded.
    pub(crate) gate: Option<Gate>,
    /// Looks for changes of the run directory and the interfaces.
    pub(crate) poller: Poller,
}

/// What the network task puts into a room's inbox.
#[derive(Debug)]
pub(crate) enum NetInput {
    /// A peer that speaks the protocol has connected. The room itself must find out whether the peer is in the room.
    PeerUp { peer: PeerId },
    /// The gate has admitted a peer. Until now, it seemed not to be in the room.
    PeerAdmitted { peer: PeerId },
    /// The peer has disconnected.
    PeerDown { peer: PeerId },
    /// A gossip frame of this room's topic. The room must answer within two seconds, with [`Network::verdict`] or
    /// [`Network::drop_unread`].
    Gossip {
        /// The peer that forwarded the frame, not necessarily its author.
        from: PeerId,
        /// Identifies the frame in the verdict.
        ticket: GossipTicket,
        /// The decrypted frame, at most [`MAX_GOSSIP`](distchat_crdt::sync::MAX_GOSSIP) bytes.
        frame: Vec<u8>,
    },
    /// A request to this room. A hello contains only the part about this room. Dropping `reply` answers "busy".
    Request {
        /// The peer that asks.
        peer: PeerId,
        request: Request,
        /// Roughly how many bytes the response may have.
        max_bytes: usize,
        reply: oneshot::Sender<Response>,
    },
    /// The response to a request of this room.
    Response {
        /// The peer that was asked.
        peer: PeerId,
        /// The request's id, as the room chose it.
        id: u64,
        /// The response. For a hello, it contains only the part about this room.
        response: Result<Response, RequestError>,
    },
}

/// What a user may want to know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum NetEvent {
    /// A peer that speaks the protocol has connected.
    Connected {
        peer: PeerId,
        /// The peer's address, as seen from here.
        address: Multiaddr,
    },
    /// The peer has disconnected.
    Disconnected {
        peer: PeerId,
        /// The address at which it was connected.
        address: Multiaddr,
    },
    /// An address that was given to [`Network::remember`] works.
    Reached { address: Multiaddr },
    /// Something is wrong.
    Warning {
        /// A short identifier, for programs.
        code: Code,
        /// What is wrong and what to do about it, for people.
        message: String,
    },
}

/// A command to the network task.
#[derive(Debug)]
enum NetCommand {
    Connect {
        address: Multiaddr,
        reason: Reason,
        done: oneshot::Sender<Result<(), ConnectError>>,
    },
    Forget {
        address: Multiaddr,
        done: oneshot::Sender<bool>,
    },
    Join {
        topic: Topic,
        /// `None` for a room without gossip.
        key: Option<GossipKey>,
        guard: Guard,
        inbox: Inbox,
        joined: oneshot::Sender<u32>,
    },
    Admit {
        peer: PeerId,
        topic: Topic,
        is_away: bool,
    },
    /// Disconnects a peer, which ends its admissions.
    Revoke {
        peer: PeerId,
    },
    Leave {
        handle: u32,
    },
    Request(OutgoingRequest),
    /// A request that may wait for those of other rooms.
    Gather(OutgoingRequest),
    File {
        peer: PeerId,
        request: file::wire::Request,
        reply: oneshot::Sender<file::wire::Response>,
    },
    Device {
        peer: PeerId,
        request: devices::Request,
        reply: oneshot::Sender<devices::Response>,
    },
    Greet {
        peer: PeerId,
        frame: Box<teams::Frame>,
        reply: teams::GreetingReply,
    },
    /// Like `Admit`, for all rooms of a team.
    LetIn {
        peer: PeerId,
        team: TeamId,
    },
    /// Disconnects a stale peer, without waiting for unsent data.
    Expel {
        peer: PeerId,
    },
    Relay {
        relay: PeerId,
        request: relay::wire::Request,
        reply: oneshot::Sender<relay::wire::Response>,
    },
    Gaps {
        peer: PeerId,
        topic: Topic,
        reply: oneshot::Sender<Lacked>,
    },
    Signs {
        handle: u32,
        peers: Vec<PeerId>,
        signs: Signs,
    },
    Charge {
        peer: PeerId,
        offence: Offence,
    },
    Subscribers {
        done: oneshot::Sender<Vec<(Topic, Vec<PeerId>)>>,
    },
    #[cfg(test)]
    Crash,
}

/// A room's verdict on a gossip frame. Verdicts have a queue of their own, so that a flood of frames does not crowd out
/// requests.
#[derive(Debug)]
enum JudgedFrame {
    /// The room has read the frame, and did not have `new_bytes` of it before.
    Read { ticket: GossipTicket, verdict: Verdict, new_bytes: usize },
    /// The room has dropped the frame without reading it.
    Unread(GossipTicket),
}

/// A handle to the network task.
#[derive(Clone, Debug)]
pub(crate) struct Network {
    me: PeerId,
    commands: mpsc::Sender<NetCommand>,
    judged: mpsc::Sender<JudgedFrame>,
    publisher: Publisher,
    listeners: watch::Receiver<Vec<Multiaddr>>,
    peers: watch::Receiver<Vec<(PeerId, Multiaddr)>>,
    counting: Arc<LiveCounters>,
    entered: Entered,
    members: Members,
    interests: Interests,
    is_in_hall: watch::Receiver<bool>,
    gate: Option<Gate>,
    links: Option<relay::Links>,
    /// `None` in a node without a network.
    switch: Option<Switch>,
}

impl Network {
    /// This node's peer id. It is a new one after every start.
    pub(crate) fn peer_id(&self) -> PeerId {
        self.me
    }

    /// The addresses at which others can connect, each with the peer id.
    pub(crate) fn listeners(&self) -> Vec<Multiaddr> {
        self.listeners.borrow().clone()
    }

    /// The connected peers that speak the protocol, with their addresses.
    pub(crate) fn peers(&self) -> Vec<(PeerId, Multiaddr)> {
        self.peers.borrow().clone()
    }

    /// Whether [`Network::set_offline`] has stopped the network.
    pub(crate) fn is_offline(&self) -> bool {
        self.switch.as_ref().is_some_and(Switch::is_offline)
    }

    /// Stops the network, or restores it. Returns once that is done.
    ///
    /// # Errors
    /// If the node was started without a network.
    pub(crate) async fn set_offline(&self, is_offline: bool) -> Result<(), ConnectError> {
        let switch = self.switch.as_ref().ok_or(ConnectError::Offline)?;
        switch.set(if is_offline { Mode::Offline } else { Mode::Online }).await;
        Ok(())
    }

    /// Keeps a connection to this address from now on. Returns before the connection is established.
    ///
    /// # Errors
    /// If the address cannot be dialled.
    pub(crate) async fn connect(&self, address: Multiaddr) -> Result<(), ConnectError> {
        self.want(address, Reason::Given).await
    }

    /// Like [`Network::connect`], but the address goes into the address book once it works.
    pub(crate) async fn remember(&self, address: Multiaddr) -> Result<(), ConnectError> {
        self.want(address, Reason::GivenToRemember).await
    }

    async fn want(&self, address: Multiaddr, reason: Reason) -> Result<(), ConnectError> {
        self.ask(|done| NetCommand::Connect { address, reason, done }).await.ok_or(ConnectError::Closed)?
    }

    /// Sends a command, and waits for its result. Returns `None` if the task has ended, or has dropped the command.
    async fn ask<T>(&self, command: impl FnOnce(oneshot::Sender<T>) -> NetCommand) -> Option<T> {
        let (done, result) = oneshot::channel();
        self.commands.send(command(done)).await.ok()?;
        result.await.ok()
    }

    /// Stops dialling an address, and removes it from the address book. Returns whether it was known.
    pub(crate) async fn forget(&self, address: Multiaddr) -> Result<bool, ConnectError> {
        self.ask(|done| NetCommand::Forget { address, done }).await.ok_or(ConnectError::Closed)
    }

    /// Sets the author and the nick of this node's member record in the room with this handle.
    pub(crate) fn introduce(&self, handle: u32, room: RoomId, signer: Arc<dyn Signer>, nick: &str) {
        self.members.table().set_identity(handle, room, signer, nick);
    }

    /// The members of that room whose records are here. Of several records of one author, the last counts.
    pub(crate) fn present(&self, handle: u32) -> Vec<Present> {
        self.members.table().present(handle, crate::util::time::now_ms())
    }

    /// The peers of that room that gossip is presumed to reach: those that are connected to everybody, and in a hall all,
    /// because every frame is forwarded there. `None` if they are too few for a crowd.
    pub(crate) fn crowd(&self, handle: u32) -> Option<Arc<std::collections::BTreeSet<PeerId>>> {
        let mut table = self.members.table();
        if self.is_in_hall() { table.crowd_in_hall(handle) } else { table.crowd(handle) }
    }

    /// Whether the LAN has so many hosts that this node dials only a few.
    pub(crate) fn is_in_hall(&self) -> bool {
        *self.is_in_hall.borrow()
    }

    /// What decides whom this node dials in a hall.
    pub(crate) fn interests(&self) -> &Interests {
        &self.interests
    }

    /// Joins a room's topic. The inbox is told of every connected peer at once, unless the room is asleep. Returns the
    /// handle with which peers address this room in their requests.
    ///
    /// # Errors
    /// If the network task has ended for good.
    pub(crate) async fn join(&self, room: &RoomId, inbox: Inbox) -> Result<u32, Closed> {
        self.join_with(room.topic(), Some(GossipKey::of(room)), Guard::Nobody, inbox).await
    }

    /// Like [`Network::join`], but if there is a gate, peers wait at it until they are [admitted](Network::admit).
    pub(crate) async fn join_guarded(&self, room: &RoomId, guard: Guard, inbox: Inbox) -> Result<u32, Closed> {
        self.join_with(room.topic(), Some(GossipKey::of(room)), guard, inbox).await
    }

    pub(crate) fn gate(&self) -> Option<&Gate> {
        self.gate.as_ref()
    }

    /// The gate, if the node was started with home networks.
    pub(crate) fn home_gate(&self) -> Option<&Gate> {
        self.gate().filter(|gate| gate.has_homes())
    }

    /// The links to relays, unless the node is offline.
    pub(crate) fn links(&self) -> Option<&relay::Links> {
        self.links.as_ref()
    }

    /// Returns `None` if the relay does not serve this node, or does not answer.
    pub(crate) async fn ask_relay(
        &self,
        relay: PeerId,
        request: relay::wire::Request,
    ) -> Option<relay::wire::Response> {
        self.ask(|reply| NetCommand::Relay { relay, request, reply }).await
    }

    /// Admits a peer that waits at the gate for a room, for as long as it stays connected and the room open. If this node
    /// `is_away` from the room's homes, the peer is told so first, so that it does not take this network for a home.
    pub(crate) async fn admit(&self, peer: PeerId, topic: Topic, is_away: bool) {
        // If the network task has ended, so has the connection.
        let _ = self.commands.send(NetCommand::Admit { peer, topic, is_away }).await;
    }

    /// Ends all admissions of a peer, by closing its connections. When it comes back, it waits at the gate again.
    pub(crate) async fn revoke(&self, peer: PeerId) {
        // If the network task has ended, so has the connection.
        let _ = self.commands.send(NetCommand::Revoke { peer }).await;
    }

    /// Like [`Network::join`], but without gossip. A subscription would show every peer that the room is open here.
    pub(crate) async fn join_directly(&self, topic: Topic, inbox: Inbox) -> Result<u32, Closed> {
        self.join_with(topic, None, Guard::Nobody, inbox).await
    }

    async fn join_with(&self, topic: Topic, key: Option<GossipKey>, guard: Guard, inbox: Inbox) -> Result<u32, Closed> {
        loop {
            let (joined, handle) = oneshot::channel();
            let join = NetCommand::Join { topic, key: key.clone(), guard, inbox: inbox.clone(), joined };
            self.commands.send(join).await.map_err(|_| Closed)?;
            if let Ok(handle) = handle.await {
                return Ok(handle);
            }
            // The task crashed before it got to this. It is started again, or else it takes no more commands.
        }
    }

    /// Leaves a room's topic. A room whose inbox was dropped is removed without this call, though not at once.
    pub(crate) async fn leave(&self, handle: u32) {
        // If the network task has ended, there is nothing to leave.
        let _ = self.commands.send(NetCommand::Leave { handle }).await;
    }

    /// Sends a request for the room with this handle. The response arrives as [`NetInput::Response`] with the same id.
    /// If the queue is full or the task has ended, no response arrives, and the request is counted as dropped.
    pub(crate) fn request(&self, handle: u32, peer: PeerId, id: u64, request: Request) {
        self.queue_request(NetCommand::Request(OutgoingRequest { handle, peer, id, request }));
    }

    /// Like [`Network::request`], but waits a moment for the hellos of other rooms, so that they are merged.
    pub(crate) fn request_with_others(&self, handle: u32, peer: PeerId, id: u64, request: Request) {
        self.queue_request(NetCommand::Gather(OutgoingRequest { handle, peer, id, request }));
    }

    fn queue_request(&self, command: NetCommand) {
        if self.commands.try_send(command).is_err() {
            self.counting.requests_dropped.add();
        }
    }

    /// Sends a request of the file protocol. Returns `None` if it fails, or the peer does not speak that protocol.
    pub(crate) async fn request_file(
        &self,
        peer: PeerId,
        request: file::wire::Request,
    ) -> Option<file::wire::Response> {
        self.ask(|reply| NetCommand::File { peer, request, reply }).await
    }

    /// Like [`Network::request_file`], in the protocol for devices.
    pub(crate) async fn ask_device(&self, peer: PeerId, request: devices::Request) -> Option<devices::Response> {
        self.ask(|reply| NetCommand::Device { peer, request, reply }).await
    }

    /// Asks a peer of which times it may lack a room's messages. Returns `None` if that fails.
    pub(crate) async fn ask_gaps(&self, peer: PeerId, topic: Topic) -> Option<Lacked> {
        self.ask(|reply| NetCommand::Gaps { peer, topic, reply }).await
    }

    /// Sends a team's greeting. Returns `None` if that fails.
    pub(crate) async fn greet(&self, peer: PeerId, frame: Box<teams::Frame>) -> Option<teams::GreetingResponse> {
        self.ask(|reply| NetCommand::Greet { peer, frame, reply }).await
    }

    /// Opens a team's rooms to a peer that has [come inside](teams::clearance).
    pub(crate) async fn let_in(&self, peer: PeerId, team: TeamId) {
        // If the network task has ended, so has the connection.
        let _ = self.commands.send(NetCommand::LetIn { peer, team }).await;
    }

    /// Waits until this team has no [stale](teams::clearance) peer, and expels those that stay stale for too long. `None`
    /// stands for all teams. Cancel safe.
    pub(crate) async fn settle(&self, team: Option<TeamId>) {
        if let Some(gate) = self.gate().filter(|gate| !gate.teams.is_settled(team)) {
            let settled = gate.teams.settle(team, |peer| self.commands.try_send(NetCommand::Expel { peer }).is_ok());
            // If the network task has ended, nobody would disconnect the stale peers.
            futures::future::select(Box::pin(settled), Box::pin(self.commands.closed())).await;
        }
    }

    pub(crate) fn peer_changes(&self) -> watch::Receiver<Vec<(PeerId, Multiaddr)>> {
        self.peers.clone()
    }

    /// Sends signs of presence to peers. Skips those that have not entered the room, or do not speak the presence protocol.
    pub(crate) fn send_signs(&self, handle: u32, peers: Vec<PeerId>, signs: Signs) {
        if self.commands.try_send(NetCommand::Signs { handle, peers, signs }).is_err() {
            self.signs_dropped();
        }
    }

    /// Counts a frame of signs that was dropped.
    pub(crate) fn signs_dropped(&self) {
        self.counting.presence_dropped.add();
    }

    /// Publishes a frame to all reachable members of the room, as soon as they would accept it. The frame is encrypted here,
    /// because the network task has enough to do.
    pub(crate) fn publish(&self, room: &RoomId, frame: &[u8]) {
        let Some(sealed) = GossipKey::of(room).seal(frame) else { return self.counting.publish_dropped.add() };
        let is_queued = self.publisher.publish(room.topic(), sealed);
        if !is_queued {
            self.counting.publish_left.add();
        }
    }

    /// Reports the verdict on a gossip frame, and how many of its bytes were new. Without a verdict the frame is not
    /// forwarded.
    pub(crate) fn verdict(&self, ticket: GossipTicket, verdict: Verdict, new_bytes: usize) {
        self.report(JudgedFrame::Read { ticket, verdict, new_bytes });
    }

    /// Reports that the room cannot take in a gossip frame now. The frame is counted and not forwarded. Its sender is not
    /// charged for a useless frame, because it cannot know the state of this node's rooms.
    pub(crate) fn drop_unread(&self, ticket: GossipTicket) {
        self.counting.gossip_dropped.add();
        self.report(JudgedFrame::Unread(ticket));
    }

    fn report(&self, judged: JudgedFrame) {
        if self.judged.try_send(judged).is_err() {
            self.counting.verdicts_dropped.add();
        }
    }

    /// Notes that a peer has entered the room with this handle as this author. From now on its requests reach the
    /// room.
    pub(crate) fn entered(&self, handle: u32, peer: PeerId, author: AuthorId) {
        self.entered.note(peer, handle, author);
        self.members.table().entered(handle, peer);
    }

    /// Like [`Network::entered`], for a conversation, which has no member records. `accepted` is the peer's author if the
    /// user has accepted the conversation. Without it, the peer's requests reach the room, but the peer keeps the limits
    /// of a stranger.
    pub(crate) fn entered_directly(&self, handle: u32, peer: PeerId, accepted: Option<AuthorId>) {
        match accepted {
            Some(author) => self.entered.note(peer, handle, author),
            None => self.entered.note_stranger(peer, handle),
        }
    }

    /// Notes that a peer is no longer in that room. If it has reconnected in the meantime, it enters again.
    pub(crate) fn left(&self, handle: u32, peer: &PeerId) {
        self.entered.take_out(peer, handle);
        self.members.table().left(handle, peer);
    }

    /// Charges a peer for bytes that no correct program sends. After several charges it is disconnected and refused.
    pub(crate) fn charge(&self, peer: PeerId, offence: Offence) {
        if self.commands.try_send(NetCommand::Charge { peer, offence }).is_err() {
            self.counting.charges_dropped.add();
        }
    }

    /// Returns the topics that connected peers subscribe to, with the peers of each.
    ///
    /// # Errors
    /// If the network task has ended.
    pub(crate) async fn subscribers(&self) -> Result<Vec<(Topic, Vec<PeerId>)>, Closed> {
        self.ask(|done| NetCommand::Subscribers { done }).await.ok_or(Closed)
    }

    /// What was dropped, refused or wrong so far. Each minute with changes is also logged.
    pub(crate) fn counters(&self) -> Counters {
        self.counting.snapshot()
    }
}
