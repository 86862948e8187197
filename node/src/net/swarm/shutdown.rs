//! How the network task shuts down: it publishes the last messages, then closes all connections.
//!
//! Closing a connection discards the frames that still wait in it, and gossip has no acknowledgements. So the task
//! publishes a few frames, and then sends each peer an empty sync request, a *question*. The answer shows that the frames
//! have arrived.

use std::{collections::HashSet, time::Duration};

use distchat_crdt::sync::{Have, List, Request};
use futures::StreamExt;
use libp2p::{PeerId, request_response::OutboundRequestId};
use tokio::time::{error::Elapsed, timeout};
use tracing::debug;

use super::{NetworkTask, TaskInputs};
use crate::net::{gossip::publish_queue::Publications, sync::routing::NO_ROOM};

/// How long to wait if no peer answers, and for the connections to close.
const PEER_TIMEOUT: Duration = Duration::from_millis(700);
/// How long publishing the last messages may take while peers keep answering, as on a slow link or a busy machine.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(5);
/// Frames published longer ago than this have been sent.
const SURELY_SENT_AFTER: Duration = Duration::from_secs(2);
/// How long after the first answer the other peers are waited for, before more is published.
const SLOW_PEER_WAIT: Duration = Duration::from_millis(100);
/// How many frames, and how many bytes of them, are published between two questions. yamux queues ten pieces of up to 16 KiB
/// for the gossip stream. A question travels on another stream, and would overtake what is not in that queue yet. The limits
/// leave a margin, because short frames take a piece each, and the last frame of a step may exceed the bytes.
const FRAMES_PER_STEP: usize = 8;
const BYTES_PER_STEP: usize = 64 * 1024;

impl NetworkTask {
    /// Publishes the messages that still wait, as far as others accept them, and waits until they have been sent.
    pub(super) async fn publish_the_rest(&mut self, inputs: &mut TaskInputs) {
        while let Ok(judged) = inputs.judged.try_recv() {
            self.judge(std::iter::once(judged));
        }
        inputs.publications.close();
        let published = timeout(PUBLISH_TIMEOUT, self.publish_in_steps(&mut inputs.publications)).await;
        if !matches!(published, Ok(Ok(()))) {
            debug!("what was said last may not have reached everybody by gossip");
        }
        // Anti-entropy delivers what others would not accept now.
        while inputs.publications.try_recv().is_ok() {
            self.out.counting.publish_left.add();
        }
    }

    /// Publishes at the pace of the fastest peer. Fails if peers do not answer.
    async fn publish_in_steps(&mut self, publications: &mut Publications) -> Result<(), Elapsed> {
        let mut slow = HashSet::new();
        loop {
            // The question comes first, because frames from before the shutdown may still be queued.
            let asked = self.ask_what_has_arrived(&slow);
            timeout(PEER_TIMEOUT, self.wait_for_answers(&asked, 1)).await?;
            let have_all_answered = timeout(SLOW_PEER_WAIT, self.wait_for_answers(&asked, asked.len())).await.is_ok();
            if !have_all_answered {
                slow.extend(asked.iter().filter_map(|id| self.sync.awaited_peer(id)));
            }
            let may_have_more = self.publish_a_few(publications);
            if !may_have_more {
                break;
            }
        }
        // The last question goes to the slow peers, too.
        let asked = self.ask_what_has_arrived(&HashSet::new());
        timeout(PEER_TIMEOUT, self.wait_for_answers(&asked, asked.len())).await
    }

    /// Publishes as much as cannot be overtaken by a question asked afterwards. Returns whether there may be more.
    fn publish_a_few(&mut self, publications: &mut Publications) -> bool {
        let mut bytes = 0;
        for _ in 0..FRAMES_PER_STEP {
            match self.publish_next(publications) {
                Some(length) => bytes += length,
                None => return false,
            }
            if bytes >= BYTES_PER_STEP {
                break;
            }
        }
        true
    }

    /// Sends a question to every peer except these. Asks nobody if nothing was published lately.
    fn ask_what_has_arrived(&mut self, except: &HashSet<PeerId>) -> Vec<OutboundRequestId> {
        if self.last_published.is_none_or(|at| at.elapsed() > SURELY_SENT_AFTER) {
            return Vec::new();
        }
        let peers: Vec<PeerId> =
            self.peers.ready().map(|(peer, _)| peer).filter(|peer| !except.contains(peer)).collect();
        let mut asked = Vec::new();
        for peer in peers {
            // The peer refuses this without asking any of its rooms.
            let question = Request::Have(Have { handle: NO_ROOM, keys: List::default() });
            let waiting_rooms = Vec::new();
            asked.push(self.send_now(peer, question, waiting_rooms));
        }
        asked
    }

    /// Waits until `at_least` so many of these questions, or all of them, have been answered or have failed.
    async fn wait_for_answers(&mut self, asked: &[OutboundRequestId], at_least: usize) {
        let needed = at_least.min(asked.len());
        while asked.iter().filter(|id| self.sync.has_ended(id)).count() < needed {
            let event = self.swarm.select_next_some().await;
            self.on_swarm_event(event);
        }
    }

    /// Closes all connections, and waits a moment until the peers know.
    pub(super) async fn disconnect_all(mut self) {
        // There is no need to leave the topics first, since the end of a connection implies it.
        for peer in self.peers.all() {
            // This fails if the peer has disconnected by itself.
            let _ = self.swarm.disconnect_peer_id(*peer);
        }
        // Peers that take longer notice by themselves that this node has gone.
        let _ = timeout(PEER_TIMEOUT, async {
            while !self.peers.is_empty() {
                let event = self.swarm.select_next_some().await;
                self.on_swarm_event(event);
            }
        })
        .await;
    }
}
