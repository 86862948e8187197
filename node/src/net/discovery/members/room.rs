//! The member records of one room: those that peers have sent, and those that they were sent.
//!
//! A record is a member's signed statement that it is in the room. Each peer sends its own. A peer that this node *watches*
//! also *relays*, that is passes on, the records of all members that it is connected to.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use distchat_crdt::{
    AuthorId, RoomId, Signer, Verifier,
    sync::{Blob, List},
};
use libp2p::{Multiaddr, PeerId};

use super::wire::{Record, Signed, Update};

/// How long a record is valid, in milliseconds. It is renewed after half of that, so clocks may differ by hours.
const LIFETIME_MS: u64 = 24 * 3600 * 1000;
/// How many peers are watched in any case, and how many if each further one is on another network.
const MIN_WATCHED: usize = 4;
const MAX_WATCHED: usize = 12;
/// How many peers make a crowd.
const MIN_CROWD: usize = 9;
/// How many records a watched peer may relay: more than it can have connections.
const MAX_RELAYED: usize = 384;
/// How many records any other peer may relay: of members that its user has connected to by address.
const MAX_INTRODUCED: usize = 2;
/// How many updates in a row a peer may refuse. It then gets none until it sends one.
const MAX_REFUSALS: u32 = 5;

/// A member that is in a room now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Present {
    pub(crate) author: AuthorId,
    /// Not checked in any way. Empty if the author has none.
    pub(crate) nick: Vec<u8>,
    /// Whether the record came through another member.
    pub(crate) relayed: bool,
}

/// What this node says about itself in all rooms.
#[derive(Clone, Copy, Debug)]
pub(super) struct LocalNode<'a> {
    pub(super) peer: PeerId,
    pub(super) addresses: &'a [Multiaddr],
    /// The peers that the user has connected to by address.
    pub(super) introduced: &'a BTreeSet<PeerId>,
    pub(super) now_ms: u64,
}

/// What an update has changed.
#[derive(Debug, Default)]
pub(crate) struct Applied {
    /// The sender's own record, if it is new.
    pub(crate) changed: Option<Arc<Record>>,
    pub(crate) relayed: Vec<Arc<Record>>,
    /// How many records were invalid, or beyond a limit.
    pub(crate) dropped: u64,
}

/// Which peers of a room must hear of a change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Audience {
    Everybody,
    /// The peers to which this node relays the records of others.
    Watchers,
}

pub(super) struct RoomRecords {
    id: RoomId,
    signer: Arc<dyn Signer>,
    nick: String,
    /// Signed when it is first needed.
    own: Option<Arc<Record>>,
    /// The peers that have entered. Not a map, because there may be thousands of rooms with one peer each.
    peers: Vec<Neighbour>,
    /// See [`RoomRecords::crowd`]. Computed when it is first needed after a change.
    crowd: Option<Arc<BTreeSet<PeerId>>>,
}

#[derive(Debug)]
struct Neighbour {
    peer: PeerId,
    record: Option<Arc<Record>>,
    /// The records of members that it is connected to.
    relayed: Vec<Arc<Record>>,
    /// The neighbour's network, once it has sent an update.
    network: Option<IpAddr>,
    /// Whether the neighbour wants all records from this node.
    is_watcher: bool,
    /// Whether this node wants all records from the neighbour.
    watched: bool,
    /// The records that the neighbour has from this node.
    sent: Vec<Arc<Record>>,
    /// The value of `watched` that the neighbour was last told.
    sent_watch: bool,
    /// How many updates in a row it has refused.
    refusals: u32,
}

impl RoomRecords {
    pub(super) fn new(id: RoomId, signer: Arc<dyn Signer>) -> Self {
        Self { id, signer, nick: String::new(), own: None, peers: Vec::new(), crowd: None }
    }

    pub(super) fn id(&self) -> RoomId {
        self.id
    }

    pub(super) fn is_large(&self) -> bool {
        self.peers.len() >= MIN_CROWD
    }

    /// Returns whether the nick has changed.
    pub(super) fn set_nick(&mut self, nick: &str) -> bool {
        let changed = self.nick != nick;
        if changed {
            self.nick = nick.to_owned();
            self.own = None;
        }
        changed
    }

    /// Drops this node's record. Returns whether there was one.
    pub(super) fn drop_own(&mut self) -> bool {
        self.own.take().is_some()
    }

    /// Drops this node's record if it is due for renewal, and returns whether it was.
    pub(super) fn drop_own_if_expiring(&mut self, now_ms: u64) -> bool {
        // A record has more than its lifetime left if the clock was set back.
        let is_fresh = |own: &Record| (LIFETIME_MS / 2..=LIFETIME_MS).contains(&own.expires_ms.saturating_sub(now_ms));
        self.own.take_if(|own| !is_fresh(own)).is_some()
    }

    pub(super) fn peers(&self) -> impl Iterator<Item = PeerId> {
        self.peers.iter().map(|neighbour| neighbour.peer)
    }

    /// The peers whose last update is out of date now that a member has come, changed or gone.
    pub(super) fn concerned(&self, audience: Audience) -> impl Iterator<Item = PeerId> {
        let concerned = move |other: &&Neighbour| {
            // One of the sent records is this node's own. Any further one was relayed.
            let has_relayed_records = other.sent.len() > 1;
            let gets_relayed = other.is_watcher || has_relayed_records;
            audience == Audience::Everybody || gets_relayed || other.is_untold()
        };
        self.peers.iter().filter(concerned).map(|other| other.peer)
    }

    /// The peers that have not been told yet whether they are watched.
    pub(super) fn untold(&self) -> Vec<PeerId> {
        self.peers.iter().filter(|other| other.is_untold()).map(|other| other.peer).collect()
    }

    pub(super) fn enter(&mut self, peer: PeerId) {
        match self.neighbour_mut(&peer) {
            // A peer that enters again has reopened its room, and has lost the records.
            Some(neighbour) => neighbour.begin_anew(),
            None => {
                // `push` alone would allocate for four, in each of thousands of rooms.
                self.peers.reserve_exact(1);
                self.peers.push(Neighbour::new(peer));
            }
        }
    }

    /// Returns whether the peer was here.
    pub(super) fn leave(&mut self, peer: &PeerId) -> bool {
        let Some(at) = self.peers.iter().position(|neighbour| neighbour.peer == *peer) else { return false };
        self.peers.remove(at);
        self.choose_watched();
        true
    }

    /// Notes the outcome of an update. Returns whether to send another one.
    pub(super) fn on_response(&mut self, peer: &PeerId, accepted: bool) -> bool {
        let Some(neighbour) = self.neighbour_mut(peer) else { return false };
        neighbour.refusals = if accepted { 0 } else { neighbour.refusals + 1 };
        if !accepted {
            // What the peer has now is unknown, so the next update replaces everything.
            neighbour.sent.clear();
        }
        neighbour.refusals < MAX_REFUSALS
    }

    /// The records that a peer should have: this node's own, which is signed if necessary, and those relayed to the peer.
    fn records_for(&mut self, peer: &PeerId, is_watcher: bool, local: LocalNode<'_>) -> Vec<Arc<Record>> {
        if self.own.is_none() {
            let expires_ms = local.now_ms.saturating_add(LIFETIME_MS);
            let signed =
                Record::sign(&self.id, &*self.signer, local.peer, expires_ms, self.nick.as_bytes(), local.addresses);
            self.own = signed.map(Arc::new);
        }
        let others = self.peers.iter().filter(|other| other.peer != *peer);
        let others = others.filter(|other| is_watcher || local.introduced.contains(&other.peer));
        let limit = if is_watcher { MAX_RELAYED } else { MAX_INTRODUCED };
        let relayed = others.filter_map(|other| other.record.as_ref()).take(limit);
        self.own.iter().chain(relayed).cloned().collect()
    }

    /// Returns the next update for a peer, with at most `space` records and departures, if anything has changed.
    pub(super) fn update_for(&mut self, peer: &PeerId, local: LocalNode<'_>, space: usize) -> Option<Update> {
        let at = self.peers.iter().position(|neighbour| neighbour.peer == *peer)?;
        let is_watcher = self.peers[at].is_watcher;
        let due = self.records_for(peer, is_watcher, local);

        let neighbour = &mut self.peers[at];
        // The first update, also after a refusal or a new beginning, replaces whatever the peer has.
        let reset = neighbour.sent.is_empty();
        let staying: BTreeSet<&PeerId> = due.iter().map(|record| &record.peer).collect();
        let gone: Vec<_> = neighbour.sent.extract_if(.., |sent| !staying.contains(&sent.peer)).take(space).collect();
        // A record never changes, so comparing pointers finds those that were sent.
        let already_sent: BTreeSet<*const Record> = neighbour.sent.iter().map(Arc::as_ptr).collect();
        let new = due.iter().filter(|record| !already_sent.contains(&Arc::as_ptr(record))).take(space - gone.len());
        let new: Vec<Arc<Record>> = new.cloned().collect();
        if new.is_empty() && gone.is_empty() && !neighbour.is_untold() {
            return None;
        }
        for record in &new {
            replace(&mut neighbour.sent, record);
        }
        neighbour.sent_watch = neighbour.watched;
        Some(Update {
            topic: self.id.topic(),
            reset,
            resend: reset && neighbour.record.is_none(),
            watch: neighbour.watched,
            records: List::cut(new.iter().map(|record| record.signed.clone()).collect()),
            gone: List::cut(gone.iter().map(|record| Blob::cut(record.peer.to_bytes())).collect()),
        })
    }

    /// Applies the update of a peer that has entered. At most `space` further relayed records are kept.
    pub(super) fn apply(
        &mut self,
        peer: PeerId,
        network: IpAddr,
        update: Update,
        verifier: &dyn Verifier,
        mut space: usize,
    ) -> Applied {
        let mut applied = Applied::default();
        let mut records = Vec::with_capacity(update.records.len());
        for signed in update.records.into_inner() {
            match self.verify(verifier, signed) {
                Some(record) => records.push(record),
                None => applied.dropped += 1,
            }
        }

        // The caller has checked that the peer has entered. It is missing here if it has unsubscribed since, or if its
        // update has overtaken the room's call of `enter`.
        if self.neighbour_mut(&peer).is_none() {
            self.enter(peer);
        }
        let Some(neighbour) = self.neighbour_mut(&peer) else { return applied };
        neighbour.network = Some(network);
        neighbour.is_watcher = update.watch;
        neighbour.refusals = 0;
        if update.resend {
            neighbour.sent.clear();
        }
        let gone: BTreeSet<PeerId> = update.gone.iter().filter_map(|bytes| PeerId::from_bytes(bytes).ok()).collect();
        if update.reset {
            neighbour.relayed.clear();
        }
        neighbour.relayed.retain(|record| !gone.contains(&record.peer));

        for record in records {
            if record.peer == peer {
                if neighbour.record.as_ref() != Some(&record) {
                    applied.changed = Some(Arc::clone(&record));
                }
                neighbour.record = Some(record);
            } else if space > 0 && neighbour.may_relay(&record.peer) {
                space -= 1;
                replace(&mut neighbour.relayed, &record);
                applied.relayed.push(record);
            } else {
                applied.dropped += 1;
            }
        }
        self.choose_watched();
        applied
    }

    fn verify(&self, verifier: &dyn Verifier, signed: Signed) -> Option<Arc<Record>> {
        // In a full mesh most records are known already, and need no second check.
        let mut known = self.peers.iter().filter_map(|other| other.record.as_ref());
        if let Some(record) = known.find(|record| record.signed == signed) {
            return Some(Arc::clone(record));
        }
        Record::verify(&self.id, verifier, signed).map(Arc::new)
    }

    pub(super) fn relayed(&self) -> impl Iterator<Item = &Arc<Record>> {
        self.peers.iter().flat_map(|neighbour| &neighbour.relayed)
    }

    pub(super) fn count_relayed(&self) -> usize {
        self.peers.iter().map(|neighbour| neighbour.relayed.len()).sum()
    }

    /// The members whose records are here. The relayed records come first, and then the peers' own.
    pub(super) fn present(&self, now_ms: u64) -> Vec<Present> {
        let mut present = Vec::new();
        for record in self.relayed().filter(|record| record.expires_ms > now_ms) {
            present.push(Present { author: record.author, nick: record.nick.clone(), relayed: true });
        }
        // The connection shows that a peer's own record is current, whatever the clocks say.
        for record in self.peers.iter().filter_map(|neighbour| neighbour.record.as_ref()) {
            present.push(Present { author: record.author, nick: record.nick.clone(), relayed: false });
        }
        present
    }

    /// The peers to which all watched peers are connected, too. They are taken to be connected to everybody. `None` if
    /// they are fewer than [`MIN_CROWD`].
    pub(super) fn crowd(&mut self) -> Option<Arc<BTreeSet<PeerId>>> {
        if !self.is_large() {
            return None;
        }
        let crowd = self.crowd.get_or_insert_with(|| {
            let mut crowd: BTreeSet<PeerId> =
                self.peers.iter().flat_map(|other| &other.record).map(|record| record.peer).collect();
            for watched in self.peers.iter().filter(|neighbour| neighbour.watched) {
                let relayed: BTreeSet<&PeerId> = watched.relayed.iter().map(|record| &record.peer).collect();
                crowd.retain(|peer| *peer == watched.peer || relayed.contains(peer));
            }
            Arc::new(crowd)
        });
        (crowd.len() >= MIN_CROWD).then(|| Arc::clone(crowd))
    }

    /// Watches the peer whose id follows this node's, in place of another on its network. That amounts to a random choice.
    ///
    /// Otherwise only the peers that came first would be watched, which may all be wired servers. A server reaches even
    /// wireless clients that cannot reach each other, so [`Self::crowd`] would take those to be connected to everybody.
    fn watch_next(&mut self) {
        if !self.is_large() {
            return;
        }
        let Some(own) = &self.own else { return };
        let me = own.peer;
        // Peer ids form a ring, which begins after this node's id.
        let distance = |other: &Neighbour| (other.peer < me, other.peer);
        let known = self.peers.iter().enumerate().filter(|(_, other)| other.has_sent_update());
        let Some((next_at, next)) = known.clone().min_by_key(|(_, other)| distance(other)) else { return };
        if next.watched {
            return;
        }
        let replaceable = known.filter(|(_, other)| other.watched && other.network == next.network);
        if let Some((replaced_at, _)) = replaceable.max_by_key(|(_, other)| distance(other)) {
            self.peers[replaced_at].watched = false;
            self.peers[next_at].watched = true;
        }
    }

    /// Watches a few peers, and one on each further network, because a peer there knows members that this node does not.
    fn choose_watched(&mut self) {
        // Every change of the peers or their records ends here.
        self.crowd = None;
        let watched = self.peers.iter().filter(|neighbour| neighbour.watched);
        let mut watched_count = watched.clone().count();
        let mut networks: Vec<IpAddr> = watched.filter_map(|neighbour| neighbour.network).collect();
        for neighbour in self.peers.iter_mut().filter(|neighbour| !neighbour.watched) {
            // Only a neighbour that has sent an update can be watched.
            let Some(network) = neighbour.network else { continue };
            let adds_network = watched_count < MAX_WATCHED && !networks.contains(&network);
            if watched_count < MIN_WATCHED || adds_network {
                neighbour.watched = true;
                watched_count += 1;
                networks.push(network);
            }
        }
        self.watch_next();
    }

    fn neighbour_mut(&mut self, peer: &PeerId) -> Option<&mut Neighbour> {
        self.peers.iter_mut().find(|neighbour| neighbour.peer == *peer)
    }
}

impl Neighbour {
    fn new(peer: PeerId) -> Self {
        Self {
            peer,
            record: None,
            relayed: Vec::new(),
            network: None,
            is_watcher: false,
            watched: false,
            sent: Vec::new(),
            sent_watch: false,
            refusals: 0,
        }
    }

    /// Whether the neighbour has yet to be told that it is watched now, or no longer.
    fn is_untold(&self) -> bool {
        self.watched != self.sent_watch
    }

    /// Whether the neighbour may relay a record of this peer. One that replaces an earlier record always fits.
    fn may_relay(&self, peer: &PeerId) -> bool {
        // A neighbour keeps relaying until it is told that it is not watched any more.
        let limit = if self.watched || self.sent_watch { MAX_RELAYED } else { MAX_INTRODUCED };
        self.relayed.len() < limit || self.relays(peer)
    }

    fn begin_anew(&mut self) {
        self.sent.clear();
        self.refusals = 0;
    }

    fn has_sent_update(&self) -> bool {
        self.network.is_some()
    }

    fn relays(&self, peer: &PeerId) -> bool {
        self.relayed.iter().any(|record| record.peer == *peer)
    }
}

/// Puts a record into a list, in place of an earlier one of its peer.
fn replace(records: &mut Vec<Arc<Record>>, record: &Arc<Record>) {
    records.retain(|other| other.peer != record.peer);
    records.push(Arc::clone(record));
}
