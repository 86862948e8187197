//! The relays of private rooms. The user's [`choice`] is in the directory. A task asks the network for links to the relays of
//! the open rooms, and exchanges [`mail`] with them.

mod choice;
mod mail;
mod trial;

use std::{
    collections::{BTreeMap, BTreeSet},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use distchat_crdt::{
    RoomName,
    relay::{RelayAddress, Tag},
};
use futures::{StreamExt, stream};
use libp2p::PeerId;
use tokio::{
    sync::{Mutex, watch},
    time::{sleep, timeout},
};

pub(super) use self::choice::Choice;
use self::mail::{Mailbox, Progress, RETRY};
use super::courier::Urgency;
use crate::{
    model::private::relay::{FarPeer, MAX_RELAYS, RelayState, RoomRelay},
    net::relay::{LinkStatus, Wanted, peer_id},
    node::{Node, open_slots},
    room::Slot,
};

/// How many rooms exchange mail at once.
const AT_ONCE: usize = 6;
/// The pause between two rounds, in which messages gather for one item.
const PAUSE: Duration = Duration::from_millis(50);
/// How long a relay that hangs may keep the links from following the user's choice.
const SLOW_ROUND: Duration = Duration::from_secs(1);
/// How long a caller waits for the resolver, which gives each of up to three name servers 5 s.
const RESOLVING: Duration = Duration::from_secs(20);
/// How long it then waits for links, and in all.
const CONNECTING: Duration = Duration::from_secs(6);
const EXCHANGING: Duration = Duration::from_secs(10);

/// What holds for this run only.
#[derive(Default)]
pub(super) struct Relays {
    /// Held during a round.
    turn: Mutex<()>,
    /// The result of the last round, by the id of the mailbox and the tag.
    progress: watch::Sender<BTreeMap<(u64, Tag), Progress>>,
    /// The addresses on [`trial`], by the rooms' full names.
    trials: watch::Sender<BTreeMap<RoomName, RelayAddress>>,
}

impl Relays {
    fn progress(&self, mailbox: u64, tag: Tag) -> Progress {
        self.progress.borrow().get(&(mailbox, tag)).cloned().unwrap_or_default()
    }
}

pub(super) async fn run(node: Node) {
    let Some(mut links) = node.0.shared.network.links().map(|links| links.changes()) else { return };
    let mut directory = node.0.private.directory.changes();
    directory.mark_changed();
    loop {
        let mut round = pin!(node.mail_round(false));
        let has_more = loop {
            node.want_links();
            if let Ok(has_more) = timeout(SLOW_ROUND, &mut round).await {
                break has_more;
            }
        };
        let has_failed = node.0.private.relays.progress.borrow().values().any(|progress| progress.failure.is_some());
        sleep(PAUSE).await;
        tokio::select! {
            () = std::future::ready(()), if has_more => {}
            () = node.0.shared.relay_work.notified() => {}
            _ = links.changed() => {}
            _ = directory.changed() => node.end_unused_mailboxes().await,
            () = sleep(RETRY), if has_failed => {}
        }
    }
}

impl Node {
    /// The relays of the open private rooms.
    pub async fn relays(&self) -> Vec<RoomRelay> {
        let (relayed, mut all) = (self.relayed(), Vec::new());
        for (room, address) in relayed.iter().filter(|(slot, _)| slot.access.period.is_none()) {
            let LinkStatus { state, mut problem, welcome, peers, nat, round_trip, clock_offset_ms, .. } =
                self.link_status(address);
            let (mut is_deposited, mut is_fetched) = (true, true);
            for (part, _) in relayed.iter().filter(|(part, _)| part.name == room.name) {
                is_deposited &= part.store.is_all_deposited(part.number).await.unwrap_or(false);
                let progress = welcome.map(|(_, mailbox)| self.0.private.relays.progress(mailbox, Tag::of(&part.id)));
                let Progress { fetched, failure, .. } = progress.unwrap_or_default();
                is_fetched &= fetched.is_some();
                problem = problem.or(failure.map(|failure| failure.problem(&address.place())));
            }
            if welcome.is_some_and(|(token, _)| token != address.token()) && !room.access.is_replaced {
                let why = "its address has a replaced token, and works only through another room of yours";
                problem.get_or_insert(format!("{why}: give the new one to `via`"));
            }
            let (room, relay) = (room.name.clone(), address.place());
            let round_trip_ms = round_trip.and_then(|time| time.as_millis().try_into().ok());
            all.push(RoomRelay {
                room,
                relay,
                state,
                problem,
                is_deposited,
                is_fetched,
                peers,
                nat,
                round_trip_ms,
                clock_offset_ms,
            });
        }
        all
    }

    /// Those of the [peers](Node::peers) that were met through a relay.
    pub fn far_peers(&self) -> Vec<FarPeer> {
        self.0.shared.network.links().map(|links| links.far_peers()).unwrap_or_default()
    }

    /// Waits until the relays have what was posted here, and this node has what they keep for it, or until they have failed.
    /// That takes 10 s at most, after up to 20 s for slow name servers. It is for a program that is about to exit: a running
    /// node does the same by itself. Cancel safe.
    pub async fn exchange_mail(&self) -> Vec<RoomRelay> {
        self.exchange_with(self.want_links()).await
    }

    /// Like [`Node::exchange_mail`], but waits only for the present relays of these rooms to connect.
    pub async fn exchange_mail_of(&self, rooms: &[RoomName]) -> Vec<RoomRelay> {
        let mut addresses = self.want_links();
        addresses.retain(|address| rooms.iter().any(|room| self.relay_of(room).as_ref() == Some(address)));
        self.exchange_with(addresses).await
    }

    async fn exchange_with(&self, addresses: Vec<RelayAddress>) -> Vec<RoomRelay> {
        if let Some(links) = self.0.shared.network.links().filter(|_| !addresses.is_empty()) {
            let (node, mut changes) = (self.clone(), links.changes());
            let private = &self.0.private;
            let is_resolving = |address| {
                matches!(links.status(address), LinkStatus { state: RelayState::Connecting, is_resolved: false, .. })
            };
            let resolving = async { while addresses.iter().any(is_resolving) && changes.changed().await.is_ok() {} };
            private.stop.run_until_cancelled(timeout(RESOLVING, resolving)).await;
            let exchange = async move {
                let is_connecting = |address| node.link_status(address).state == RelayState::Connecting;
                let connecting =
                    async { while addresses.iter().any(is_connecting) && changes.changed().await.is_ok() {} };
                // One relay that does not answer must not cost the others their turn.
                let _ = timeout(CONNECTING, connecting).await;
                let mut is_first = true;
                while node.mail_round(std::mem::take(&mut is_first)).await {}
                // The courier tries again, and reports failures.
                if node.0.private.conversations {
                    node.open_envelopes().await.ok();
                    node.send_envelopes(Urgency::Overdue(&mut Default::default())).await.ok();
                }
            };
            // A caller that keeps this future without polling it must not hold up the rounds. The result says how far it came.
            let exchange = private.stop.clone().run_until_cancelled_owned(timeout(EXCHANGING, Box::pin(exchange)));
            if let Err(error) = private.tasks.spawn(exchange).await {
                tracing::error!(%error, "the exchange with relays crashed");
            }
        }
        self.relays().await
    }

    /// The open rooms and periods that have a relay.
    fn relayed(&self) -> Vec<(Arc<Slot>, RelayAddress)> {
        let entries = self.0.private.directory.read();
        let with_relay = |slot: Arc<Slot>| {
            let entry = entries.rooms.get(&slot.name).filter(|_| !slot.access.is_thinned)?;
            // The alias may just be passing to a successor.
            let is_same = slot.anchor().as_ref().unwrap_or(&slot).access.full_name == entry.full_name;
            let on_trial = self.0.private.relays.trials.borrow().get(entry.full_name.expose()).cloned();
            Some((slot, on_trial.or_else(|| entry.via.relay.clone()).filter(|_| is_same)?))
        };
        open_slots(&self.0.rooms).into_iter().filter_map(with_relay).collect()
    }

    /// Another device may have given up a room's relay. Its outbox would then grow with each own message.
    async fn end_unused_mailboxes(&self) {
        let relays = &self.0.private.relays;
        let _turn = relays.turn.lock().await;
        let is_unused = |slot: &Arc<Slot>| {
            slot.name.is_private() && self.relay_of(&slot.name).is_none() && relays.trials.borrow().is_empty()
        };
        for slot in open_slots(&self.0.rooms).into_iter().filter(is_unused) {
            if let Err(error) = slot.store.end_mailbox(slot.number).await {
                tracing::debug!(room = %slot.name, %error, "a former mailbox is forgotten later");
            }
        }
    }

    /// Tells the network which links are needed, and returns their addresses.
    fn want_links(&self) -> Vec<RelayAddress> {
        let mut wanted = BTreeMap::<PeerId, Wanted>::new();
        let current = self.relayed().into_iter().map(|(slot, address)| (Some(slot), address));
        for (slot, address) in current.chain(self.former_relays().into_iter().map(|(_, address)| (None, address))) {
            let has_place = |relay: &PeerId| wanted.len() < MAX_RELAYS || wanted.contains_key(relay);
            let Some(relay) = peer_id(&address).filter(has_place) else { continue };
            let Wanted { addresses, tags, rooms } = wanted.entry(relay).or_default();
            addresses.insert(address);
            tags.extend(slot.as_ref().map(|slot| Tag::of(&slot.id)));
            rooms.extend(slot.filter(|slot| !slot.access.is_replaced).map(|slot| slot.name.clone()));
        }
        let addresses = wanted.values().flat_map(|wanted| &wanted.addresses).cloned().collect();
        self.0.shared.network.links().inspect(|links| links.want(wanted));
        addresses
    }

    fn link_status(&self, address: &RelayAddress) -> LinkStatus {
        match self.0.shared.network.links() {
            Some(links) => links.status(address),
            None => LinkStatus { state: RelayState::Offline, ..LinkStatus::default() },
        }
    }

    /// Exchanges a part of each room's mail. `always` fetches also where the relay has told of nothing new. Returns whether
    /// there is more.
    pub(super) async fn mail_round(&self, always: bool) -> bool {
        let relays = &self.0.private.relays;
        let (_turn, mut exchanges) = (relays.turn.lock().await, Vec::new());
        for (slot, address) in self.relayed() {
            let Some(mailbox) = Mailbox::new(self, slot, &address, &self.link_status(&address)) else { continue };
            let before = relays.progress(mailbox.id, mailbox.tag);
            exchanges.push(async move { (mailbox.exchange(&before, always).await, before, mailbox) });
        }
        let (mut all, mut warnings) = (BTreeMap::new(), BTreeSet::new());
        let mut exchanges = stream::iter(exchanges).buffer_unordered(AT_ONCE);
        while let Some((progress, before, mailbox)) = exchanges.next().await {
            if let Some(failure) =
                progress.failure.as_ref().filter(|it| it.is_news() && progress.failure != before.failure)
            {
                warnings.insert(format!("{}: {}", mailbox.slot.name, failure.problem(&mailbox.place)));
            }
            all.insert((mailbox.id, mailbox.tag), progress);
        }
        let has_more = all.values().any(|progress| progress.has_more);
        relays.progress.send_replace(all);
        warnings.into_iter().for_each(|warning| self.warn("relay-mail", warning));
        self.tell_former_relays().await;
        has_more
    }
}
