//! The relays of private rooms. The user's [`choice`] is in the directory. A task asks the network for links to the relays of
//! the open rooms, and exchanges [`mail`] with them.

mod choice;
mod mail;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use distchat_crdt::relay::{RelayAddress, Tag};
use futures::{StreamExt, stream};
use libp2p::PeerId;
use tokio::{
    sync::{Mutex, watch},
    time::{sleep, timeout},
};

pub(super) use self::choice::Choice;
use self::mail::Mailbox;
use super::courier::Urgency;
use crate::{
    model::private::relay::{FarPeer, MAX_RELAYS, RelayState, RoomRelay},
    net::relay::{LinkStatus, Wanted, peer_id},
    node::{Node, open_slots},
    room::Slot,
};

/// How many rooms exchange mail at once.
const AT_ONCE: usize = 6;
/// The pause between two rounds, in which messages gather for one item, and that after a failure.
const PAUSE: Duration = Duration::from_millis(50);
const RETRY: Duration = Duration::from_secs(10);
/// How long a caller waits for links, and in all.
const CONNECTING: Duration = Duration::from_secs(6);
const EXCHANGING: Duration = Duration::from_secs(10);

/// What holds for this run only.
#[derive(Default)]
pub(super) struct Relays {
    /// The [number](LinkStatus::mail) of each tag when it was last fetched to the end. Held during a round.
    fetched: Mutex<BTreeMap<Tag, u64>>,
    /// What went wrong in the last round.
    problems: watch::Sender<BTreeMap<Tag, String>>,
}

pub(super) async fn run(node: Node) {
    let Some(mut links) = node.0.shared.network.links().map(|links| links.changes()) else { return };
    let mut directory = node.0.private.directory.changes();
    loop {
        node.want_links();
        let has_more = node.mail_round(false).await;
        let has_failed = !node.0.private.relays.problems.borrow().is_empty();
        sleep(PAUSE).await;
        tokio::select! {
            () = std::future::ready(()), if has_more => {}
            () = node.0.shared.relay_work.notified() => {}
            _ = links.changed() => {}
            _ = directory.changed() => {}
            () = sleep(RETRY), if has_failed => {}
        }
    }
}

impl Node {
    /// The relays of the open private rooms.
    pub async fn relays(&self) -> Vec<RoomRelay> {
        let (relayed, mut all) = (self.relayed(), Vec::new());
        for (room, address) in relayed.iter().filter(|(slot, _)| slot.access.period.is_none()) {
            let LinkStatus { state, mut problem, welcome, peers, nat, round_trip, .. } = self.link_status(address);
            let mut is_deposited = true;
            for (part, _) in relayed.iter().filter(|(part, _)| part.name == room.name) {
                is_deposited &= part.store.is_all_deposited(part.number).await.unwrap_or(false);
                problem = problem.or_else(|| self.0.private.relays.problems.borrow().get(&Tag::of(&part.id)).cloned());
            }
            if welcome.is_some_and(|(token, _)| token != address.token()) && !room.access.is_replaced {
                let why = "its address has a replaced token, and works only through another room of yours";
                problem.get_or_insert(format!("{why}: give the new one to `via`"));
            }
            let (room, relay) = (room.name.clone(), address.place());
            let round_trip_ms = round_trip.and_then(|time| time.as_millis().try_into().ok());
            all.push(RoomRelay { room, relay, state, problem, is_deposited, peers, nat, round_trip_ms });
        }
        all
    }

    /// Those of the [peers](Node::peers) that were met through a relay.
    pub fn far_peers(&self) -> Vec<FarPeer> {
        self.0.shared.network.links().map(|links| links.far_peers()).unwrap_or_default()
    }

    /// Waits until the relays have what was posted here, and this node has what they keep for it, or until they have failed.
    /// That takes 10 s at most. It is for a program that is about to exit: a running node does the same by itself. Cancel safe.
    pub async fn exchange_mail(&self) -> Vec<RoomRelay> {
        let addresses = self.want_links();
        if let Some(links) = self.0.shared.network.links().filter(|_| !addresses.is_empty()) {
            let (node, mut changes) = (self.clone(), links.changes());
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
            let private = &self.0.private;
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
            Some((slot, entry.via.relay.clone().filter(|_| is_same)?))
        };
        open_slots(&self.0.rooms).into_iter().filter_map(with_relay).collect()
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
        let mut fetched = relays.fetched.lock().await;
        let (before, mut exchanges) = (std::mem::take(&mut *fetched), Vec::new());
        for (slot, address) in self.relayed() {
            let status = self.link_status(&address);
            let Some(mailbox) = Mailbox::new(self, slot, &address, &status) else { continue };
            let number = status.mail.get(&mailbox.tag).copied();
            let has_news = always || number != before.get(&mailbox.tag).copied();
            exchanges.push(async move { (mailbox.exchange(has_news).await, mailbox, number) });
        }
        let (mut has_more, mut problems, mut warnings) = (false, BTreeMap::new(), BTreeSet::new());
        let mut exchanges = stream::iter(exchanges).buffer_unordered(AT_ONCE);
        while let Some(([fetching, depositing], mailbox, number)) = exchanges.next().await {
            fetched.extend(number.filter(|_| fetching == Ok(false)).map(|number| (mailbox.tag, number)));
            has_more |= fetching == Ok(true) || depositing == Ok(true);
            if let Err(failure) = depositing.and(fetching) {
                let problem = format!("messages wait for the relay {}: {failure}", mailbox.place);
                if failure.is_news() && relays.problems.borrow().get(&mailbox.tag) != Some(&problem) {
                    warnings.insert(format!("{}: {problem}", mailbox.slot.name));
                }
                problems.insert(mailbox.tag, problem);
            }
        }
        relays.problems.send_replace(problems);
        warnings.into_iter().for_each(|warning| self.warn("relay-mail", warning));
        self.tell_former_relays().await;
        has_more
    }
}
