//! Who is typing in one room, and which guests are online. This does no I/O, and reads no clock.
//!
//! The invariant: everything here is a lease, which ends by itself unless it is renewed. So no sign needs to be confirmed,
//! and a lost one is wrong for seconds at most.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use distchat_crdt::AuthorId;
use libp2p::PeerId;
use tokio::time::Instant;

use crate::net::presence::wire::{Activity, Guest, MAX_SIGNS, Sign};
use crate::util::sorted_map::SortedMap;

/// How long somebody counts as typing, and a guest as online, after a front end has reported that.
const OWN_TYPING_LEASE: Duration = Duration::from_secs(6);
const OWN_ONLINE_LEASE: Duration = Duration::from_secs(30);
/// The same after a peer has reported it.
const HEARD_TYPING_LEASE: Duration = Duration::from_secs(8);
const HEARD_ONLINE_LEASE: Duration = Duration::from_secs(45);
/// How often peers are told again of all guests.
const REPEAT_INTERVAL: Duration = Duration::from_secs(15);

/// Until when an author is online, and typing.
#[derive(Clone, Copy, Debug, Default)]
struct Lease {
    online: Option<Instant>,
    typing: Option<Instant>,
}

impl Lease {
    fn is_typing(&self, now: Instant) -> bool {
        self.typing.is_some_and(|until| now < until)
    }

    fn is_online(&self, now: Instant) -> bool {
        self.online.is_some_and(|until| now < until)
    }

    fn activity(&self, now: Instant) -> Activity {
        if self.is_typing(now) {
            Activity::Typing
        } else if self.is_online(now) {
            Activity::Online
        } else {
            Activity::Away
        }
    }
}

/// This node's author, or one of its guests.
#[derive(Debug)]
struct LocalAuthor {
    guest: Option<Guest>,
    lease: Lease,
    /// What peers were told last.
    told: Activity,
    /// Whether the author has gone on typing since peers were last told.
    is_renewed: bool,
}

/// What a front end says of an author.
#[derive(Clone, Copy, Debug)]
pub(super) enum Report {
    Typing(bool),
    Online(bool),
}

#[derive(Debug, Default)]
pub(super) struct Board {
    own: BTreeMap<AuthorId, LocalAuthor>,
    heard: SortedMap<PeerId, BTreeMap<AuthorId, Lease>>,
    /// The peers that have had all own signs, and when all are sent again.
    told: BTreeSet<PeerId>,
    repeat: Option<Instant>,
}

impl Board {
    /// Returns `false` if there are too many guests for one more. `guest` is called only for an author who is new here.
    pub(super) fn report(
        &mut self,
        now: Instant,
        author: AuthorId,
        report: Report,
        guest: impl FnOnce() -> Option<Guest>,
    ) -> bool {
        if self.own.len() >= MAX_SIGNS && !self.own.contains_key(&author) {
            // The board is full. That is no failure for a report that only ends something.
            return matches!(report, Report::Typing(false) | Report::Online(false));
        }
        let new = || LocalAuthor { guest: guest(), lease: Lease::default(), told: Activity::Away, is_renewed: false };
        let own = self.own.entry(author).or_insert_with(new);
        match report {
            Report::Typing(typing) => {
                own.lease.typing = typing.then(|| now + OWN_TYPING_LEASE);
                own.is_renewed = typing;
            }
            Report::Online(true) => own.lease.online = Some(now + OWN_ONLINE_LEASE),
            Report::Online(false) => own.lease = Lease::default(),
        }
        true
    }

    /// Whether a peer has shown that it speaks for this author.
    pub(super) fn knows(&self, peer: &PeerId, author: &AuthorId) -> bool {
        self.heard.get(peer).is_some_and(|authors| authors.contains_key(author))
    }

    /// Takes a sign of a peer that speaks for this author. Returns `false` if the peer speaks for too many authors.
    pub(super) fn hear(&mut self, now: Instant, peer: PeerId, author: AuthorId, (activity, guest): &Sign) -> bool {
        let authors = self.heard.entry(peer).or_default();
        // Only a guest needs a lease to be online. A peer's own author is online while the peer is connected.
        let online = (guest.is_some() && *activity != Activity::Away).then(|| now + HEARD_ONLINE_LEASE);
        let typing = (*activity == Activity::Typing).then(|| now + HEARD_TYPING_LEASE);
        let fits = authors.len() < MAX_SIGNS || authors.contains_key(&author);
        if fits {
            authors.insert(author, Lease { online, typing });
        }
        fits
    }

    /// Ends the typing of a peer's author or guest, whose line has arrived.
    pub(super) fn end_typing(&mut self, author: &AuthorId) {
        for authors in self.heard.values_mut() {
            if let Some(lease) = authors.get_mut(author) {
                lease.typing = None;
            }
        }
    }

    /// Forgets what has ended, and returns two groups of peers, each with the signs to send them.
    /// `peers` lists every peer in the room.
    pub(super) fn step(&mut self, now: Instant, peers: BTreeSet<PeerId>) -> [(Vec<PeerId>, Vec<Sign>); 2] {
        for authors in self.heard.values_mut() {
            authors.retain(|_, lease| lease.activity(now) != Activity::Away);
        }
        self.heard.retain(|peer, authors| peers.contains(peer) && !authors.is_empty());
        if self.repeat.is_none_or(|repeat| repeat <= now) {
            self.told.clear();
            self.repeat = Some(now + REPEAT_INTERVAL);
        }

        let mut changed = Vec::new();
        let mut all = Vec::new();
        for own in self.own.values_mut() {
            let activity = own.lease.activity(now);
            let is_news = own.told != activity || own.is_renewed;
            own.told = activity;
            own.is_renewed = false;
            if is_news {
                changed.push((activity, own.guest.clone()));
            }
            if is_news || activity != Activity::Away {
                all.push((activity, own.guest.clone()));
            }
        }
        self.own.retain(|_, own| own.told != Activity::Away);

        // A peer that has had all signs needs only the changes.
        let (told_peers, untold_peers) = peers.iter().partition(|peer| self.told.contains(*peer));
        self.told = peers;
        [(told_peers, changed), (untold_peers, all)]
    }

    fn leases(&self) -> impl Iterator<Item = (&AuthorId, &Lease)> {
        self.own.iter().map(|(author, own)| (author, &own.lease)).chain(self.heard.values().flatten())
    }

    pub(super) fn typing(&self, now: Instant) -> BTreeSet<AuthorId> {
        self.leases().filter(|(_, lease)| lease.is_typing(now)).map(|(author, _)| *author).collect()
    }

    pub(super) fn guests(&self, now: Instant) -> BTreeSet<AuthorId> {
        self.leases().filter(|(_, lease)| lease.is_online(now)).map(|(author, _)| *author).collect()
    }

    /// For how many authors peers speak.
    pub(super) fn heard(&self) -> usize {
        self.heard.values().map(BTreeMap::len).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.own.is_empty() && self.heard.is_empty()
    }
}
