//! Passes gossip frames and verdicts between the rooms and [`Gossip`](crate::net::gossip::Gossip).

use std::time::Instant;

use distchat_crdt::Topic;
use libp2p::{
    PeerId,
    gossipsub::{self, PublishError},
};
use tracing::debug;

use super::NetworkTask;
use crate::net::{
    JudgedFrame, NetInput,
    gossip::{
        GossipTicket, QUEUE, ReceivedFrame,
        publish_queue::{Publication, Publications},
    },
    limits::budget::Offence,
};
use crate::util::sorted_map::SortedMap;

/// How many frames are published at a time. The connections must then have their turn, because the queue for each peer
/// ([`QUEUE`]) has no space for more.
const PUBLISH_BATCH: usize = QUEUE / 4;
/// How many peers count as *bridges*. They get every frame, because they may be the only connection to others.
const MAX_BRIDGES: usize = 32;

impl NetworkTask {
    /// Until when other nodes would accept no further frame of this node's author. `None` if they do now.
    pub(super) fn publishing_paused_until(&mut self) -> Option<Instant> {
        let now = Instant::now();
        self.swarm.behaviour_mut().chat.gossip.publishes_in(now).map(|wait| now + wait)
    }

    /// Publishes the waiting frames, as far as others would accept them now.
    pub(super) async fn publish_due(&mut self, publications: &mut Publications) {
        for _ in 0..PUBLISH_BATCH {
            let has_published = self.publish_next(publications).is_some();
            if !has_published {
                return;
            }
        }
        tokio::task::yield_now().await;
    }

    /// Publishes the next frame, if there is one and others would accept it now. Returns its length.
    pub(super) fn publish_next(&mut self, publications: &mut Publications) -> Option<usize> {
        if self.publishing_paused_until().is_some() {
            return None;
        }
        let next = publications.try_recv().ok()?;
        let bytes = next.sealed.len();
        self.publish(next);
        Some(bytes)
    }

    pub(super) fn publish(&mut self, Publication { topic, sealed, .. }: Publication) {
        self.last_published = Some(Instant::now());
        match self.swarm.behaviour_mut().chat.gossip.publish(&topic, sealed) {
            Ok(()) | Err(PublishError::Duplicate) => {}
            Err(PublishError::NoPeersSubscribedToTopic) => self.out.counting.publish_alone.add(),
            Err(error) => {
                debug!(%error, "a frame was not published");
                self.out.counting.publish_dropped.add();
            }
        }
    }

    pub(super) fn on_gossip_message(&mut self, from: PeerId, id: gossipsub::MessageId, message: &gossipsub::Message) {
        let author = self.rooms.entered.author(&from);
        let gossip = &mut self.swarm.behaviour_mut().chat.gossip;
        match gossip.receive(from, author, id, message) {
            ReceivedFrame::ForRoom { topic, ticket, frame } => self.pass_to_room(&topic, *ticket, frame),
            ReceivedFrame::OverLimit => self.out.counting.gossip_left.add(),
            ReceivedFrame::Foreign => self.out.counting.gossip_foreign.add(),
            ReceivedFrame::Unreadable => {
                self.out.counting.gossip_unreadable.add();
                // A peer that has not identified itself yet may be of another version, whose gossip is different.
                if self.peers.is_ready(&from) {
                    self.charge(from, Offence::Gossip);
                }
            }
        }
    }

    fn pass_to_room(&mut self, topic: &Topic, ticket: GossipTicket, frame: Vec<u8>) {
        if let Some(handle) = self.rooms.handle_of(topic) {
            let from = ticket.from;
            let input = NetInput::Gossip { from, ticket: ticket.clone(), frame };
            let is_queued = self.rooms.offer_gossip(handle, from, input);
            if is_queued {
                return;
            }
            self.out.counting.gossip_dropped.add();
        }
        self.swarm.behaviour_mut().chat.gossip.discard(&ticket);
    }

    /// Passes the rooms' verdicts to gossip, which forwards or drops the frames.
    pub(super) fn judge(&mut self, judged: impl Iterator<Item = JudgedFrame>) {
        let gossip = &mut self.swarm.behaviour_mut().chat.gossip;
        for frame in judged {
            match frame {
                JudgedFrame::Read { ticket, verdict, new_bytes } => {
                    let room = self.rooms.handle_of(&ticket.topic);
                    let crowd = room.and_then(|handle| self.supervised.members().crowd(handle));
                    gossip.on_verdict(&ticket, verdict, new_bytes, crowd.as_deref());
                }
                JudgedFrame::Unread(ticket) => gossip.discard(&ticket),
            }
        }
    }

    /// The rooms' topics that connected peers subscribe to. gossipsub limits how many a peer may have.
    pub(super) fn subscribers(&self) -> Vec<(Topic, Vec<PeerId>)> {
        let mut by_topic: SortedMap<Topic, Vec<PeerId>> = SortedMap::new();
        for (peer, topic) in self.swarm.behaviour().chat.gossip.subscribers() {
            by_topic.entry(topic).or_default().push(peer);
        }
        by_topic.into_iter().collect()
    }

    /// Tells gossip which peers have entered rooms, who their authors are, and which of them are bridges.
    pub(super) fn review_members(&mut self) {
        self.rooms.entered.retain_connected(|peer| self.peers.contains(peer));
        let members = self.rooms.entered.members();
        for peer in &members {
            self.swarm.behaviour_mut().chat.gossip.entered(*peer);
        }
        let bridges = members.into_iter().filter(|peer| self.may_be_bridge(peer)).take(MAX_BRIDGES).collect();
        self.swarm.behaviour_mut().chat.gossip.set_bridges(bridges);
        let authors = self.rooms.entered.authors();
        self.swarm.behaviour_mut().chat.gossip.set_connected_authors(authors);
    }

    /// Whether a peer may be the only connection to another network, because discovery would not find it.
    fn may_be_bridge(&self, peer: &PeerId) -> bool {
        // A far peer's relay connects it to everybody.
        if self.peers.is_far(peer) {
            return false;
        }
        self.peers.address(peer).is_some_and(|address| !self.is_nearby(peer, &address))
    }
}
