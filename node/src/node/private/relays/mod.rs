//! What users do with the relays of private rooms. A task exchanges [`mail`] with them in [`rounds`].

mod mail;
pub(in crate::node) mod rosters;
pub(in crate::node) mod rounds;
pub(in crate::node) mod trial;

use std::{
    collections::{BTreeMap, BTreeSet},
    slice::from_ref,
    time::Duration,
};

use distchat_crdt::{
    Key, RoomName,
    private::Lifetime,
    relay::{RelayAddress, RelayAddressError, Tag},
};
use tokio::{
    sync::{Mutex, watch},
    time::timeout,
};

use self::{
    mail::Progress,
    rounds::{link_status, relayed, want_links},
    trial::{REPLACED, Trial},
};
use super::courier::{self, Urgency};
use crate::{
    account::{
        Input,
        relays::{self, Offer, RelayInput},
    },
    model::{
        error::RoomError,
        private::{
            PrivateError,
            relay::{FarPeer, MAX_RELAYS, RelayProposal, RelayState, RoomRelay},
        },
        secret::Secret,
    },
    net::relay::{LinkStatus, peer_id},
    node::{
        Node,
        account::{carry_out, observe},
    },
    room::Room,
};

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
    rosters: watch::Sender<BTreeMap<distchat_crdt::team::TeamId, rosters::Progress>>,
    /// The addresses on [`trial`], by the rooms' full names.
    trials: watch::Sender<BTreeMap<RoomName, RelayAddress>>,
    /// The former hosts of present relays that have not answered. At most one for each change by the user.
    silent: watch::Sender<BTreeSet<RelayAddress>>,
}

impl Relays {
    fn progress(&self, mailbox: u64, tag: Tag) -> Progress {
        self.progress.borrow().get(&(mailbox, tag)).cloned().unwrap_or_default()
    }
}

impl Node {
    /// The relays of the open private rooms.
    pub async fn relays(&self) -> Vec<RoomRelay> {
        let (relayed, mut all) = (relayed(self), Vec::new());
        for (room, address) in relayed.iter().filter(|(slot, _)| slot.access.period.is_none()) {
            let LinkStatus { state, mut problem, welcome, peers, nat, round_trip, clock_offset_ms, .. } =
                link_status(self, address);
            let (mut is_deposited, mut is_fetched) = (true, true);
            if let Some(team) = room.access.team() {
                // Without the roster, the members cannot open the messages.
                is_deposited =
                    self.0.account.read().teams.get(team).is_some_and(crate::account::teams::mail::is_deposited);
                problem =
                    problem.or(rosters::progress(self, team).failure.map(|failure| failure.problem(&address.place())));
            }
            for (part, _) in relayed.iter().filter(|(part, _)| part.name == room.name) {
                is_deposited &= part.store.is_all_deposited(part.number).await.unwrap_or(false);
                let progress = welcome.map(|(_, mailbox)| self.0.private.relays.progress(mailbox, Tag::of(&part.id)));
                let Progress { fetched, failure, .. } = progress.unwrap_or_default();
                is_fetched &= fetched.is_some();
                problem = problem.or(failure.map(|failure| failure.problem(&address.place())));
            }
            if welcome.is_some_and(|(token, _)| token != address.token()) && !room.access.is_replaced {
                let why = "its address was replaced, and works only through another room of yours";
                problem.get_or_insert(format!("{why}: give the new one to `via` or `team via`"));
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
        self.exchange_with(want_links(self)).await
    }

    /// Like [`Node::exchange_mail`], but waits only for the present relays of these rooms to connect.
    pub async fn exchange_mail_of(&self, rooms: &[RoomName]) -> Vec<RoomRelay> {
        let mut addresses = want_links(self);
        addresses.retain(|address| rooms.iter().any(|room| self.relay_of(room).as_ref() == Some(address)));
        self.exchange_with(addresses).await
    }

    async fn exchange_with(&self, addresses: Vec<RelayAddress>) -> Vec<RoomRelay> {
        if let Some(links) = self.0.shared.network.links().filter(|_| !addresses.is_empty()) {
            let (node, mut changes) = (self.clone(), links.changes());
            let is_resolving = |address| {
                matches!(links.status(address), LinkStatus { state: RelayState::Connecting, is_resolved: false, .. })
            };
            let resolving = async { while addresses.iter().any(is_resolving) && changes.changed().await.is_ok() {} };
            self.0.stop_services.run_until_cancelled(timeout(RESOLVING, resolving)).await;
            let exchange = async move {
                let is_connecting = |address| link_status(&node, address).state == RelayState::Connecting;
                let connecting =
                    async { while addresses.iter().any(is_connecting) && changes.changed().await.is_ok() {} };
                // One relay that does not answer must not cost the others their turn.
                let _ = timeout(CONNECTING, connecting).await;
                let mut is_first = true;
                while rounds::round(&node, std::mem::take(&mut is_first)).await {}
                // The courier tries again, and reports failures.
                if node.0.account.has_conversations {
                    courier::open_envelopes(&node).await.ok();
                    courier::send_envelopes(&node, Urgency::Overdue(&mut Default::default())).await.ok();
                }
            };
            // A caller that keeps this future without polling it must not hold up the rounds. The result says how far it came.
            let exchange =
                self.0.stop_services.clone().run_until_cancelled_owned(timeout(EXCHANGING, Box::pin(exchange)));
            if let Err(error) = self.0.services.spawn(exchange).await {
                tracing::error!(%error, "the exchange with relays crashed");
            }
        }
        self.relays().await
    }

    /// Like [`Node::create_private`] and [`Node::create_forgetting`], for a room whose invitation names a [relay](crate::relay).
    ///
    /// # Errors
    /// As for those, and if the open rooms use too many relays. It is no error if the relay does not answer: see [`Node::relays`].
    pub async fn create_via(
        &self,
        label: &RoomName,
        lifetime: Option<Lifetime>,
        relay: RelayAddress,
    ) -> Result<Room, PrivateError> {
        self.check_relay(None, Some(&relay))?;
        self.create(label, lifetime, Some(relay)).await
    }

    /// Gives a private room a relay, another one, or none. Its members get a [proposal](Node::relay_proposals).
    /// If only the host changes, the other rooms at that host follow, and their members get one, too.
    ///
    /// # Errors
    /// If the room is not private or cannot be written, the open rooms use too many relays, or the relay refuses. If somebody
    /// has moved on from the room, it gets the relay, but nothing is proposed.
    pub async fn set_relay(&self, room: &RoomName, relay: Option<RelayAddress>) -> Result<(), PrivateError> {
        self.await_devices().await;
        self.0.account.read().rooms.private(room)?;
        self.check_relay(Some(room), relay.as_ref())?;
        let open = self.join(room).await?;
        let trial = match &relay {
            Some(relay) => Some(Box::pin(Trial::run(self, &open, relay)).await?),
            None => None,
        };
        let (seen, account) = (observe::news(self).await?, self.0.account.read());
        let entry = account.rooms.private(room)?;
        let would_leak = relays::would_leak(&account, entry, &relay, &seen);
        carry_out(self, Input::Relay(entry.topic(), RelayInput::Set(relay, seen))).await?;
        drop(trial);
        self.leave_former_host().await;
        if would_leak { Err(PrivateError::MovedOn(room.clone())) } else { Ok(()) }
    }

    /// Waits until the host that a relay has moved from has the proposal. The new one is not dialled until then.
    async fn leave_former_host(&self) {
        let (mut changes, is_online) = (self.0.account.changes(), self.0.shared.network.links().is_some());
        let is_due = || is_online && rounds::former(self).iter().any(rounds::has_moved);
        // The rounds go on trying.
        let _ = timeout(RESOLVING, async { while is_due() && changes.changed().await.is_ok() {} }).await;
    }

    /// The newest proposal in each private room, unless it names the relay that the room has here.
    ///
    /// # Errors
    /// If the history cannot be read or the node has shut down.
    pub async fn relay_proposals(&self) -> Result<Vec<RelayProposal>, RoomError> {
        let seen = observe::news(self).await?;
        Ok(relays::proposals(&self.0.account.read(), &seen))
    }

    /// Follows or declines a [`RelayProposal`]. Nobody is told.
    ///
    /// # Errors
    /// If it is not the room's newest one, its token was replaced, the open rooms use too many relays, or the answer cannot be
    /// saved.
    pub async fn answer_relay(&self, room: &RoomName, proposal: Key, yes: bool) -> Result<(), PrivateError> {
        let (seen, account) = (observe::news(self).await?, self.0.account.read());
        let entry = account.rooms.private(room)?;
        let offer = self.try_offer(Some(room), relays::proposed(entry, proposal, &seen)?.filter(|_| yes)).await?;
        if offer.zip(entry.via.relay.as_ref()).is_some_and(|(new, old)| new.is_outdated && new.relay.key() == old.key())
        {
            return Err(PrivateError::RelayRefuses(REPLACED.to_owned()));
        }
        carry_out(self, Input::Relay(entry.topic(), RelayInput::Answer { proposal, yes, seen })).await?;
        self.leave_former_host().await;
        Ok(())
    }

    /// Returns what [`Node::accept`] takes: a private room's full name, and behind an `@` the address of its relay, if it has one.
    ///
    /// # Errors
    /// If the room is not private.
    pub async fn invitation(&self, room: &RoomName) -> Result<Secret<String>, PrivateError> {
        self.await_devices().await;
        let (room, account) = (self.resolve(room, &[]).await?, self.0.account.read());
        let entry = account.rooms.private(&room)?;
        let relay = entry.via.relay.as_ref().map(|relay| format!("@{}", relay.expose())).unwrap_or_default();
        Ok([entry.name.expose().as_str(), &relay].concat().into())
    }

    /// Checks an address for a new room, or in place of that of `room`. It is outdated if it leads to the room's relay with another
    /// token or key, while the relay takes the present ones.
    pub(super) async fn try_offer(
        &self,
        room: Option<&RoomName>,
        relay: Option<RelayAddress>,
    ) -> Result<Option<Offer>, PrivateError> {
        self.check_relay(room, relay.as_ref())?;
        let Some(relay) = relay else { return Ok(None) };
        let is_rival = |it: &RelayAddress| match it.key() == relay.key() {
            true => it.token() != relay.token(),
            false => it.place() == relay.place(),
        };
        let mut is_outdated = false;
        if let Some((room, current)) = room.and_then(|room| Some((room, self.relay_of(room).filter(is_rival)?))) {
            Box::pin(self.exchange_mail_of(from_ref(room))).await;
            is_outdated = link_status(self, &current).welcome.is_some_and(|(token, _)| token == current.token());
        }
        Ok(Some(Offer { relay, is_outdated }))
    }

    fn relay_of(&self, alias: &RoomName) -> Option<RelayAddress> {
        self.0.account.read().rooms.find(alias)?.via.relay.clone()
    }

    pub(in crate::node) fn check_relay(
        &self,
        room: Option<&RoomName>,
        relay: Option<&RelayAddress>,
    ) -> Result<(), PrivateError> {
        let Some(relay) = relay else { return Ok(()) };
        peer_id(relay).ok_or(RelayAddressError::default())?;
        let others = relayed(self).into_iter().filter(|(slot, _)| Some(&slot.name) != room);
        let keys: BTreeSet<_> = others.map(|(_, other)| other.key()).chain([relay.key()]).collect();
        if keys.len() > MAX_RELAYS { Err(PrivateError::TooManyRelays) } else { Ok(()) }
    }
}
