//! The task that asks the network for links to the relays of the plan, and exchanges mail with them.

use std::{
    collections::{BTreeMap, BTreeSet},
    pin::pin,
    sync::Arc,
    time::Duration,
};

use distchat_crdt::relay::{RelayAddress, Tag};
use futures::{StreamExt, stream};
use libp2p::PeerId;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::{
    mail::{Failure, Mailbox, RETRY},
    rosters,
};
use crate::{
    account::{
        Input,
        relays::{self, RelayInput},
        rooms::Entry,
    },
    model::{
        event::RoomState,
        private::relay::{MAX_RELAYS, RelayState},
    },
    net::relay::{LinkStatus, Wanted, peer_id},
    node::{Node, account::observe, open_slots},
    room::Slot,
    util::time::now_ms,
};

/// How many rooms exchange mail at once.
const AT_ONCE: usize = 6;
/// The pause between two rounds, in which messages gather for one item.
pub(super) const PAUSE: Duration = Duration::from_millis(50);
/// How long a relay that hangs may keep the links from following the user's choice.
const SLOW_ROUND: Duration = Duration::from_secs(1);

pub(in crate::node) async fn run(node: Node) {
    let Some(mut links) = node.0.shared.network.links().map(|links| links.changes()) else { return };
    let (mut account, mut plan) = (node.0.account.changes(), node.0.shared.plan.subscribe());
    plan.mark_changed();
    loop {
        let mut round = pin!(round(&node, false));
        let has_more = loop {
            want_links(&node);
            if let Ok(has_more) = timeout(SLOW_ROUND, &mut round).await {
                break has_more;
            }
        };
        let has_failed = node.0.private.relays.progress.borrow().values().any(|progress| progress.failure.is_some());
        sleep(PAUSE).await;
        let roster_at = rosters::deadline(&node);
        tokio::select! {
            () = std::future::ready(()), if has_more => {}
            () = node.0.shared.relay_work.notified() => {}
            _ = links.changed() => {}
            _ = account.changed() => {}
            _ = plan.changed() => end_unused_mailboxes(&node).await,
            () = sleep_until(roster_at.unwrap_or_else(Instant::now)), if roster_at.is_some() => {}
            () = sleep(RETRY), if has_failed => {}
        }
    }
}

/// The open rooms and periods that use a relay.
pub(super) fn relayed(node: &Node) -> Vec<(Arc<Slot>, RelayAddress)> {
    let (account, plan, trials) =
        (node.0.account.read(), node.0.shared.plan(), node.0.private.relays.trials.borrow().clone());
    let with_relay = |slot: Arc<Slot>| {
        let entry = account.rooms.get(slot.access.lineage.topic)?;
        Some((slot, trials.get(entry.name.expose()).or_else(|| plan.relay(&account, entry))?.clone()))
    };
    open_slots(&node.0.rooms).into_iter().filter_map(with_relay).collect()
}

/// The outbox of a room that no longer uses its relay would grow with each own message.
async fn end_unused_mailboxes(node: &Node) {
    let _turn = node.0.private.relays.turn.lock().await;
    let (open, used) = (open_slots(&node.0.rooms), relayed(node));
    for slot in open.iter().filter(|slot| slot.name.is_private() && used.iter().all(|(used, _)| used.id != slot.id)) {
        if *slot.state.borrow() != RoomState::Left
            && let Err(error) = slot.store.end_mailbox(slot.number).await
        {
            tracing::debug!(room = %slot.name, %error, "a former mailbox is forgotten later");
        }
    }
}

/// The open rooms with a former relay that is to get the proposal.
pub(super) fn former(node: &Node) -> Vec<(Entry, RelayAddress)> {
    let account = node.0.account.read();
    let open = relays::former(&account, now_ms()).into_iter().filter(|(entry, _)| node.room(&entry.alias).is_some());
    open.map(|(entry, relay)| (entry.clone(), relay.clone())).collect()
}

/// Whether a former relay is the room's present one on another host.
pub(super) fn has_moved((room, former): &(Entry, RelayAddress)) -> bool {
    room.via.relay.as_ref().is_some_and(|relay| relay.key() == former.key())
}

/// Tells the network which links are needed, and returns their addresses.
pub(super) fn want_links(node: &Node) -> Vec<RelayAddress> {
    let (relays, mut wanted, mut former) = (&node.0.private.relays, BTreeMap::<PeerId, Wanted>::new(), former(node));
    former.retain(|(_, address)| !relays.silent.borrow().contains(address));
    // There is one link to a key. It goes to the host that is on trial, or that the members are to be called away from.
    let mut pinned = Vec::from_iter(relays.trials.borrow().values().cloned());
    pinned.extend(former.iter().filter(|it| has_moved(it)).map(|(_, address)| address.clone()));
    let current = relayed(node).into_iter().map(|(slot, address)| (Some(Tag::of(&slot.id)), Some(slot), address));
    let teams = rosters::wanted(node).into_iter().map(|(team, address)| (team.map(|team| team.tag()), None, address));
    for (tag, slot, address) in current.chain(teams).chain(former.into_iter().map(|(_, address)| (None, None, address)))
    {
        let has_place = |relay: &PeerId| wanted.len() < MAX_RELAYS || wanted.contains_key(relay);
        let is_pinned_away =
            pinned.iter().find(|it| it.key() == address.key()).is_some_and(|it| it.place() != address.place());
        let Some(relay) = peer_id(&address).filter(|relay| has_place(relay) && !is_pinned_away) else { continue };
        let Wanted { addresses, tags, rooms } = wanted.entry(relay).or_default();
        addresses.insert(address);
        tags.extend(tag);
        rooms.extend(slot.filter(|slot| !slot.access.is_replaced).map(|slot| slot.name.clone()));
    }
    let addresses = wanted.values().flat_map(|wanted| &wanted.addresses).cloned().collect();
    node.0.shared.network.links().inspect(|links| links.want(wanted));
    addresses
}

pub(super) fn link_status(node: &Node, address: &RelayAddress) -> LinkStatus {
    match node.0.shared.network.links() {
        Some(links) => links.status(address),
        None => LinkStatus { state: RelayState::Offline, ..LinkStatus::default() },
    }
}

/// Exchanges a part of each room's mail. `always` fetches also where the relay has told of nothing new. Returns whether
/// there is more.
pub(in crate::node) async fn round(node: &Node, always: bool) -> bool {
    let relays = &node.0.private.relays;
    let (_turn, mut exchanges) = (relays.turn.lock().await, Vec::new());
    Box::pin(rosters::round(node, always || node.0.stop_services.is_cancelled())).await;
    let before = node.0.account.read();
    for (slot, address) in relayed(node) {
        let Some(mailbox) = Mailbox::new(node, slot, &address, &link_status(node, &address)) else { continue };
        let before = relays.progress(mailbox.id, mailbox.tag);
        exchanges.push(async move { (mailbox.exchange(&before, always).await, before, mailbox) });
    }
    let (mut all, mut warnings) = (BTreeMap::new(), BTreeSet::new());
    let mut exchanges = stream::iter(exchanges).buffer_unordered(AT_ONCE);
    while let Some((progress, before, mailbox)) = exchanges.next().await {
        if let Some(failure) = progress.failure.as_ref().filter(|it| it.is_news() && progress.failure != before.failure)
        {
            warnings.insert(format!("{}: {}", mailbox.slot.name, failure.problem(&mailbox.place)));
        }
        all.insert((mailbox.id, mailbox.tag), progress);
    }
    // A deposit may have added a key to a roster.
    let has_more = before.teams != node.0.account.read().teams || all.values().any(|progress| progress.has_more);
    relays.progress.send_replace(all);
    warnings.into_iter().for_each(|warning| node.warn("relay-mail", warning));
    for former in former(node) {
        if let Err(error) = Box::pin(tell_former(node, &former)).await {
            tracing::debug!(relay = former.1.place(), %error, "a former relay is told in a later round");
        }
    }
    has_more
}

/// Leaves the newest proposal at a former relay, if that is connected, and forgets the relay.
async fn tell_former(node: &Node, former: &(Entry, RelayAddress)) -> Result<(), Failure> {
    let ((entry, relay), silent) = (former, &node.0.private.relays.silent);
    let (Some(room), link) = (node.room(entry.name.expose()), link_status(node, relay)) else { return Ok(()) };
    if let Some(mailbox) = Mailbox::new(node, room.slot().clone(), relay, &link) {
        let keys = Vec::from_iter(observe::messages(node).await?.proposal(&entry.name).map(|proposal| proposal.key));
        for (key, bytes) in room.store()?.read(room.slot().number, keys, usize::MAX).await? {
            mailbox.deposit(&bytes, key).await?;
        }
    } else if silent.borrow().contains(relay)
        && entry.via.relay.iter().any(|it| link_status(node, it).welcome.is_some())
    {
        let (room, place) = (&entry.alias, relay.place());
        let remedy = format!("send the members elsewhere the new invitation (`invite {room}`)");
        node.warn("host-changed", format!("{place} does not answer, so nobody is asked through it: {remedy}"));
    } else {
        if has_moved(former) && !matches!(link.state, RelayState::Connecting | RelayState::Offline) {
            silent
                .send_if_modified(|silent| silent.insert(relay.clone()))
                .then(|| node.0.shared.relay_work.notify_one());
        }
        return Ok(());
    }
    Ok(node.0.account.note(Input::Relay(entry.topic(), RelayInput::Parted(relay.clone()))).await?)
}
