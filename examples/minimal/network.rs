//! The network: mDNS finds peers, gossip spreads new messages, and anti-entropy fetches what gossip missed.

use std::collections::BTreeSet;

use anyhow::Result;
use futures::StreamExt;
use libp2p::{
    Multiaddr, PeerId, Swarm,
    gossipsub::{self, IdentTopic, PublishError},
    request_response,
    swarm::{DialError, SwarmEvent, dial_opts::DialOpts},
};
use rand::seq::IteratorRandom;

use crate::{
    codec,
    history::{Message, Summary},
    room::{Command, Room},
    swarm::{Protocols, ProtocolsEvent},
    terminal,
};

type SyncEvent = request_response::Event<Summary, Vec<Message>>;
type SyncMessage = request_response::Message<Summary, Vec<Message>>;

/// Carries messages between the room and the peers.
pub(crate) struct Network {
    swarm: Swarm<Protocols>,
    room: Room,
    /// Gossip goes to the peers that have subscribed to a topic. Each room is one topic.
    topic: IdentTopic,
    /// The connected peers that are in our room.
    members: BTreeSet<PeerId>,
}

impl Network {
    pub(crate) fn join(mut swarm: Swarm<Protocols>, room: Room, room_name: &str) -> Result<Self> {
        let topic = IdentTopic::new(room_name);
        swarm.behaviour_mut().gossip.subscribe(&topic)?;
        Ok(Self { swarm, room, topic, members: BTreeSet::new() })
    }

    /// Gossip: sends a new message to the connected members, who pass it on. This is quick, but may miss somebody.
    pub(crate) fn publish(&mut self, message: &Message) -> Result<()> {
        let bytes = codec::encode(message)?;
        let published = self.swarm.behaviour_mut().gossip.publish(self.topic.hash(), bytes);
        match published {
            Ok(_) => {}
            Err(PublishError::NoPeersSubscribedToTopic) => {
                terminal::show_notice("nobody else is here; whoever joins while you stay will get your message");
            }
            Err(error) => terminal::show_notice(&format!("your message will arrive late: {error}")),
        }
        Ok(())
    }

    /// Anti-entropy: sends our summary to a random member, who answers with the messages that we lack.
    pub(crate) async fn start_sync(&mut self) -> Result<()> {
        let Some(member) = self.members.iter().choose(&mut rand::rng()) else {
            return Ok(());
        };
        let summary = self.room.call(|reply| Command::Summarize { reply }).await?;
        self.swarm.behaviour_mut().sync.send_request(member, summary);
        Ok(())
    }

    /// Discovery: connects to the peers that mDNS has found and, while we are alone, to `known_address`.
    pub(crate) fn connect(&mut self, known_address: Option<&Multiaddr>) {
        for peer in self.swarm.behaviour().discovered_peers() {
            self.dial(DialOpts::from(peer));
        }
        let is_alone = self.swarm.connected_peers().next().is_none();
        if is_alone && let Some(address) = known_address {
            self.dial(DialOpts::from(address.clone()));
        }
    }

    /// Lets libp2p work until something happens.
    pub(crate) async fn next_event(&mut self) -> SwarmEvent<ProtocolsEvent> {
        self.swarm.select_next_some().await
    }

    pub(crate) async fn handle(&mut self, event: SwarmEvent<ProtocolsEvent>) -> Result<()> {
        match event {
            SwarmEvent::Behaviour(ProtocolsEvent::Gossip(event)) => self.handle_gossip(event).await?,
            SwarmEvent::Behaviour(ProtocolsEvent::Sync(event)) => self.handle_sync(event).await?,
            SwarmEvent::ConnectionClosed { peer_id, num_established: 0, .. } => self.remove_member(peer_id),
            SwarmEvent::NewListenAddr { address, .. } => terminal::show_notice(&format!("listening on {address}")),
            // Only the address from the command line is dialled without a peer id.
            SwarmEvent::OutgoingConnectionError { peer_id: None, error, .. } => {
                terminal::show_notice(&format!("cannot reach --peer: {error}"));
            }
            _ => {}
        }
        Ok(())
    }

    async fn handle_gossip(&mut self, event: gossipsub::Event) -> Result<()> {
        match event {
            gossipsub::Event::Message { message: packet, .. } => match codec::decode(&packet.data) {
                Ok(message) => self.room.cast(Command::Merge { messages: vec![message] }).await?,
                Err(error) => terminal::show_notice(&format!("a peer sent an unreadable message: {error}")),
            },
            gossipsub::Event::Subscribed { peer_id, topic, .. } if topic == self.topic.hash() => {
                self.members.insert(peer_id);
                terminal::show_notice("a peer has joined");
                self.start_sync().await?;
            }
            _ => {}
        }
        Ok(())
    }

    async fn handle_sync(&mut self, event: SyncEvent) -> Result<()> {
        // The other events say whether an exchange worked. A failed one needs no handling: the next round replaces it.
        let SyncEvent::Message { message, .. } = event else {
            return Ok(());
        };
        match message {
            SyncMessage::Request { request: summary, channel, .. } => {
                let missing = self.room.call(|reply| Command::FindMissing { summary, reply }).await?;
                // This fails only if the peer has gone. It will ask again when it is back.
                let _ = self.swarm.behaviour_mut().sync.send_response(channel, missing);
            }
            SyncMessage::Response { response: messages, .. } => self.room.cast(Command::Merge { messages }).await?,
        }
        Ok(())
    }

    fn remove_member(&mut self, peer: PeerId) {
        let was_member = self.members.remove(&peer);
        if was_member {
            terminal::show_notice("a peer has left");
        }
    }

    fn dial(&mut self, target: DialOpts) {
        match self.swarm.dial(target) {
            Ok(()) => {}
            // We are already connected to this peer, or about to be.
            Err(DialError::DialPeerConditionFalse(_)) => {}
            Err(error) => terminal::show_notice(&format!("cannot connect: {error}")),
        }
    }
}
