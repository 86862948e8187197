//! The peers whose connections are closed, and who may not open new ones.
//!
//! A peer is *refused* for some minutes if it has misbehaved, or speaks another protocol. It is *expelled* if it has not
//! confirmed a team's new epoch in time, and may come back as soon as its last connection has closed.

use std::{collections::BTreeSet, time::Instant};

use libp2p::{PeerId, identify};
use tracing::debug;

use super::{NetworkTask, other_versions::VersionWarnings};
use crate::model::error::Code;
use crate::net::{
    address::ip,
    limits::budget::{Offence, Offences, REFUSED_FOR},
};

#[derive(Default)]
pub(super) struct Bans {
    offences: Offences,
    version_warnings: VersionWarnings,
    /// These peers are blocked until their last connection has closed. A new one before that would keep them in the
    /// team's rooms.
    expelled: BTreeSet<PeerId>,
}

impl Bans {
    pub(super) fn is_expelled(&self, peer: &PeerId) -> bool {
        self.expelled.contains(peer)
    }
}

impl NetworkTask {
    /// Charges a peer with an offence, and refuses it if that was one too many.
    pub(super) fn charge(&mut self, peer: PeerId, offence: Offence) {
        debug!(%peer, %offence, "charged");
        self.out.counting.charged.add();
        let is_one_too_many = self.bans.offences.charge(Instant::now(), peer);
        if is_one_too_many {
            self.refuse_because(peer, &format!("it keeps sending {offence}"));
        }
    }

    /// Drops the peers that have not identified themselves in time, whose gossip stream is broken, or that flood.
    pub(super) fn drop_misbehaving_peers(&mut self, now: Instant) {
        for peer in self.peers.overdue(now) {
            // This fails if the peer has disconnected by itself.
            let _ = self.swarm.disconnect_peer_id(peer);
        }
        for connection in self.swarm.behaviour().chat.gossip.given_up() {
            self.out.counting.bad_streams.add();
            self.swarm.close_connection(connection);
        }
        let flooding = self.swarm.behaviour().chat.gossip.flooding(now);
        for peer in flooding {
            // What a member has written until now is not lost: others have it, and anti-entropy fetches it from them.
            let how =
                if self.rooms.entered.is_member(&peer) { "with messages" } else { "without having entered a room" };
            self.refuse_because(peer, &format!("it floods this computer {how}"));
        }
    }

    /// Refuses a peer that does not speak this version of the sync protocol.
    pub(super) fn refuse_foreign(&mut self, peer: PeerId, info: &identify::Info) {
        let agent = &info.agent_version;
        debug!(%peer, agent, "another kind of program");
        self.out.counting.foreign.add();
        let address = self.peers.address(&peer);
        let place = match address.as_ref().and_then(ip) {
            Some(ip) => ip.to_string(),
            None => "?".to_owned(),
        };
        if let Some(words) = self.bans.version_warnings.warning(Instant::now(), &place, agent, &info.protocols) {
            self.out.warn(Code::OtherVersion, words);
        }
        self.refuse(peer);
    }

    /// Refuses a peer for its offences, and tells the user.
    fn refuse_because(&mut self, peer: PeerId, why: &str) {
        self.out.counting.refused.add();
        self.out.warn(
            Code::PeerRefused,
            format!("the computer {peer} is refused for {} minutes: {why}", REFUSED_FOR.as_secs() / 60),
        );
        self.refuse(peer);
    }

    /// Closes all connections with a peer, and refuses new ones for a while.
    fn refuse(&mut self, peer: PeerId) {
        let now = Instant::now();
        // If the list is full, its oldest refusal ends early.
        if let Some(released) = self.bans.offences.refuse(now, peer) {
            self.swarm.behaviour_mut().refused.unblock_peer(released);
        }
        self.swarm.behaviour_mut().refused.block_peer(peer);
        // If the peer was expelled, too, the end of its last connection must not lift this block.
        self.bans.expelled.remove(&peer);
        self.dialer.refuse(now, peer, now + REFUSED_FOR);
    }

    pub(super) fn end_expired_refusals(&mut self, now: Instant) {
        for peer in self.bans.offences.pardon(now) {
            self.swarm.behaviour_mut().refused.unblock_peer(peer);
        }
    }

    pub(super) fn expel(&mut self, peer: PeerId) {
        // Only the end of a connection lifts this block, so a peer that has none must not get it.
        if self.peers.contains(&peer) {
            // A peer that is refused already stays so for its whole time.
            let is_newly_blocked = self.swarm.behaviour_mut().refused.block_peer(peer);
            if is_newly_blocked {
                self.bans.expelled.insert(peer);
            }
        }
        self.cut_off(peer);
    }

    /// Lets a peer whose last connection has closed connect again, if it was expelled.
    pub(super) fn end_expulsion(&mut self, peer: PeerId) {
        let was_expelled = self.bans.expelled.remove(&peer);
        if was_expelled {
            self.swarm.behaviour_mut().refused.unblock_peer(peer);
        }
    }
}
