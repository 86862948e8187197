//! Handing a script's posts over to the members and the relay, and saying how far they have come.
//!
//! A direct message is *carried* once another node has it in an envelope.

use distchat_node::{Code, Key, RoomName, RoomRelay};
use tokio::time::{sleep, timeout};

use super::run::Run;
use crate::base::room_kind::RoomKind;
use crate::execute::waiting::POLL_INTERVAL;
use crate::execute::warnings;
use crate::features::handover::{self, Keeper};
use crate::features::nearby::{self, MAX_SEEN_ROOMS};
use crate::features::private::report::PrivateReport;
use crate::features::private::via::mailbox;
use crate::features::private::via::report::RelayReport;
use crate::features::{catch_up, members, undelivered};
use crate::model::command::DeliveryWait;
use crate::model::policy::WaitPolicy;
use crate::model::report::Report;
use crate::rpc::{Client, Problem, Room};

pub(super) async fn deliver(run: &mut Run, delivery: DeliveryWait) -> Result<(), Problem> {
    let room = run.room()?;
    if delivery.receipts > 0 {
        return await_receipts(run, &room, &delivery).await;
    }
    if catch_up::could_get_news(room.client(), room.name()).await? {
        linger(run.policy().waiting, &room, delivery.last).await;
    }
    if let Some(last) = delivery.last {
        let is_at_relay = deposit(run, &room, last).await?;
        if room.name().is_conversation() {
            report_if_carried(run, &room, last).await?;
        }
        if !is_at_relay && !is_carried_direct_message(&room, last).await {
            hand_over_repeated(run, &room, last).await?;
        }
    }
    if delivery.is_new_room && !room.name().is_alias() {
        warn_if_alone(run, &room).await?;
    }
    Ok(())
}

/// A repeated token returns a message of an earlier run, whose receipts are forgotten. So a member must confirm it anew.
async fn hand_over_repeated(run: &Run, room: &Room, message: Key) -> Result<(), Problem> {
    let node = room.client();
    let Some(linger) = run.policy().waiting.for_own_node(node) else { return Ok(()) };
    let receipts = room.receipts(vec![message]).await?;
    let is_repeated = receipts.iter().flatten().any(|receipt| receipt.said_before);
    if linger.is_zero() || !is_repeated || !members::has_others(node, room.name()).await? {
        return Ok(());
    }
    let wanted_receipts = 1;
    let confirming = handover::handing_over(node, linger, room.on_disks(message, wanted_receipts));
    let Ok(confirmed) = timeout(linger, confirming).await else {
        if is_carried_direct_message(room, message).await || undelivered::is_on_other_device(node, room.name()).await {
            return Ok(());
        }
        let why =
            format!("this was saved here before, and nobody in {} is online to confirm that they have it", room.name());
        return Err(Problem::new(Code::Unconfirmed, why));
    };
    confirmed.map(drop)
}

async fn await_receipts(run: &mut Run, room: &Room, delivery: &DeliveryWait) -> Result<(), Problem> {
    let Some(last) = delivery.last else { return Ok(()) };
    let confirming = room.on_disks(last, delivery.receipts);
    let confirming = handover::handing_over(room.client(), delivery.timeout, confirming);
    match timeout(delivery.timeout, confirming).await {
        Ok(Ok(receipt)) => {
            run.tell(Report::OnDisks { room: room.name().clone(), message: last.id, receipt }).await;
            deposit(run, room, last).await?;
            Ok(())
        }
        // The node has ended in the meantime, and there is no other.
        Ok(Err(problem)) => Err(Problem::new(
            Code::Unconfirmed,
            format!("the message is stored here, and perhaps nowhere else: {problem}"),
        )),
        Err(_elapsed) => {
            let receipts = room.receipts(vec![last]).await?;
            let confirmed = match receipts.first() {
                Some(Some(receipt)) => receipt.on.len(),
                _ => 0,
            };
            let is_at_relay = deposit(run, room, last).await?;
            let relay = if is_at_relay { " and at the relay" } else { "" };
            let seconds = delivery.timeout.as_secs_f64();
            let wanted = delivery.receipts;
            let message = format!(
                "after {seconds} s, {confirmed} of {wanted} other members have the message on disk; it is stored \
                 here{relay}, and others get it when they connect"
            );
            Err(Problem::new(Code::Unconfirmed, message))
        }
    }
}

/// Like [`WaitPolicy::linger`]. If a relay can take a direct message, the wait also ends once the message is carried.
async fn linger(waiting: WaitPolicy, room: &Room, last: Option<Key>) {
    let node = room.client();
    let name = room.name();
    if name.is_public() {
        return waiting.linger_for(node, Keeper::Peer).await;
    }
    let has_relay = name.is_conversation() && !mailbox::of(node, name).await.is_empty();
    let carried = async {
        while !is_carried(node, name, last).await {
            sleep(POLL_INTERVAL).await;
        }
    };
    tokio::select! {
        () = waiting.linger(node) => {}
        () = carried, if has_relay => {}
    }
}

/// Hands what was sent to the room's relay, if it has one, and says what came of it. Returns whether the relay has it.
async fn deposit(run: &mut Run, room: &Room, last: Key) -> Result<bool, Problem> {
    let node = room.client();
    let name = room.name();
    let node_keeps_running = node.is_attached();
    let mut relays = mailbox::of(node, name).await;
    if relays.is_empty() {
        return Ok(false);
    }
    if name.is_conversation() {
        // A relay takes a direct message only in an envelope, which `hand_over` seals. A node that keeps running does
        // that later by itself, and a delivered message needs none.
        if node_keeps_running || room.delivered().await? {
            return Ok(false);
        }
        node.hand_over().await?;
    } else if RoomKind::of(name).is_unlisted() && !node_keeps_running {
        // A message is of no use to members who lack their invitation, as those of a new group message do.
        node.hand_over().await?;
    }
    // A relay that is not connected is waited for only if no member has the message.
    if relays.iter().any(mailbox::is_connected) || !room.delivered().await? {
        relays = mailbox::exchange(node, name).await;
    }
    let is_uncarried_direct_message = name.is_conversation() && !is_carried(node, name, Some(last)).await;
    // It is not known which of several rooms has the envelope, so the relays of all must be up to date.
    if let Some(lacking) = relays.iter().find(|relay| !relay.is_deposited) {
        let state =
            RelayReport::State { room: lacking.room.clone(), relay: Some(lacking.clone().into()), gaps: Vec::new() };
        run.tell(Report::Private(PrivateReport::Relay(state))).await;
        let when =
            if node_keeps_running { "distchat keeps trying" } else { "distchat tries again when you next start it" };
        run.notice(format!("the relay does not have it yet; {when}")).await;
        return Ok(false);
    }
    if is_uncarried_direct_message {
        return Ok(false);
    }
    let Some(first) = relays.first() else { return Ok(false) };
    let deposited = RelayReport::Deposited { room: name.clone(), relay: first.relay.clone() };
    run.tell(Report::Private(PrivateReport::Relay(deposited))).await;
    if let Some(message) = relays.iter().find_map(RoomRelay::clock_warning) {
        run.tell(Report::Error { code: Code::RelayClock, message }).await;
    }
    Ok(true)
}

async fn is_carried_direct_message(room: &Room, key: Key) -> bool {
    room.name().is_conversation() && is_carried(room.client(), room.name(), Some(key)).await
}

async fn is_carried(node: &Client, conversation: &RoomName, key: Option<Key>) -> bool {
    let carried = node.carried(conversation.clone()).await.unwrap_or_default();
    key.is_some_and(|key| carried.contains(&key))
}

/// Says so if the node ends now, and others carry a direct message that the other author does not have.
async fn report_if_carried(run: &mut Run, room: &Room, last: Key) -> Result<(), Problem> {
    let node = room.client();
    if node.is_attached() || room.delivered().await? {
        return Ok(());
    }
    let room = room.name().clone();
    let keys = node.carried(room.clone()).await?;
    if keys.contains(&last) {
        run.tell(Report::Private(PrivateReport::Carried { room, keys })).await;
    }
    Ok(())
}

/// Says so if nobody else is in a new room: its name may be a typo.
async fn warn_if_alone(run: &mut Run, room: &Room) -> Result<(), Problem> {
    let node = room.client();
    let name = room.name();
    let seen = node.seen_rooms(MAX_SEEN_ROOMS).await?;
    let has_others = seen.iter().any(|seen| seen.name.as_ref() == Some(name));
    if has_others || room.delivered().await? {
        return Ok(());
    }
    let mut notice = format!("{}, and nobody else is in it", warnings::new_room(name));
    let other_rooms = nearby::rooms(node, name).await;
    if let Some(others) = nearby::describe(&other_rooms) {
        notice += &format!("; {others}");
    }
    run.notice(notice).await;
    Ok(())
}
