//! Waits until others have the messages of a program that is about to end.

use std::time::Duration;

use distchat_node::{RoomInfo, RoomName, RoomRelay};

use super::private::via::mailbox;
use crate::rpc::{Client, MEMBERS, Room};

/// How often to check whether the messages have reached somebody.
const DELIVERY_POLL: Duration = Duration::from_millis(50);
/// How many rooms are asked about their messages at once.
const ASKED_AT_ONCE: usize = 64;

/// How long an ending program waits for the addressee of a direct message, before it seals the message in an envelope.
const DIRECT_DELIVERY_TIMEOUT: Duration = Duration::from_millis(1500);

/// Who must have the messages before a program leaves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keeper {
    /// Any peer. This is for a public room, which has no relay.
    Peer,
    /// A member, and the relay if there is one.
    Member,
    /// The room's relay is enough, while no member is connected.
    MemberOrRelay,
}

/// Gives other nodes and relays this long to get all messages that were written here.
pub async fn linger(node: Client, time: Duration, keeper: Keeper) {
    let delivered = async {
        while !is_kept(&node, keeper).await {
            tokio::time::sleep(DELIVERY_POLL).await;
        }
    };
    // A timeout is no error: the messages are on disk, and are sent when this profile runs again.
    let _ = tokio::time::timeout(time, handing_over(&node, time, delivered)).await;
}

/// Returns a warning if [`linger`] has ended after `time` while somebody is in the room, and nobody has all messages
/// written here.
///
/// With nobody there, it is plain that the messages wait. And a `time` of zero asks not to deliver them now.
pub async fn cut_short_warning(room: &Room, time: Duration) -> Option<String> {
    let node = room.client();
    let name = room.name();
    let has_peers = node.room_info(name).is_some_and(|info| info.peers > 0);
    if node.is_attached() || time.is_zero() || !has_peers {
        return None;
    }
    let is_delivered = room.delivered().await.ok()?;
    if is_delivered {
        return None;
    }
    // A peer may be another device of the user, whose receipts do not count.
    let members = room.members(MEMBERS).await.ok()?;
    let is_somebody_there = members.iter().any(|member| member.online && !member.own);
    let is_at_relay = mailbox::of(node, name).await.iter().any(|relay| relay.is_deposited);
    let warning = format!(
        "nobody in {name} has confirmed all your messages yet: they are sent when you are next online there; a longer \
         --linger waits for them"
    );
    (is_somebody_there && !is_at_relay).then_some(warning)
}

/// Awaits `waiting`, which the caller limits to `time`.
///
/// If the node ends with this program, undelivered direct messages are sealed in envelopes meanwhile. That happens in
/// the first half of `time`, so that others can still fetch the envelopes.
pub(crate) async fn handing_over<T>(node: &Client, time: Duration, waiting: impl Future<Output = T>) -> T {
    let hand_over = async {
        tokio::time::sleep(DIRECT_DELIVERY_TIMEOUT.min(time / 2)).await;
        if !node.is_attached()
            && let Err(problem) = node.hand_over().await
        {
            tracing::warn!(%problem, "direct messages stay here until the next start");
        }
        // Only `waiting` ends the `select!`.
        std::future::pending().await
    };
    tokio::select! {
        done = waiting => done,
        never = hand_over => never,
    }
}

/// Whether `keeper` has all messages that were written here.
async fn is_kept(node: &Client, keeper: Keeper) -> bool {
    let relays = match keeper {
        Keeper::Peer => return is_delivered(node, node.rooms()).await,
        Keeper::Member | Keeper::MemberOrRelay => node.relays().await.unwrap_or_default(),
    };
    let mut rooms = node.rooms();
    if keeper == Keeper::MemberOrRelay {
        rooms.retain(|room| !relay_suffices(room, &relays));
    }
    // Only its author deposits a message, so a member who has it does not replace the relay.
    is_delivered(node, rooms).await && !relays.iter().any(mailbox::is_depositing)
}

/// Whether all of the user's messages in a conversation are delivered, or carried by others. With `--no-envelopes`,
/// nobody carries any.
pub(crate) async fn is_passed_on(node: &Client, conversation: &RoomName) -> bool {
    let has_carried = node.carried(conversation.clone()).await.is_ok_and(|keys| !keys.is_empty());
    let are_all_carried = node.has_uncarried(conversation.clone()).await == Ok(false);
    if has_carried && are_all_carried {
        return true;
    }
    let room = Room::new(node.clone(), conversation.clone());
    room.delivered().await.unwrap_or(false)
}

/// Whether a room's relay has the messages, and no member is connected who could take them.
fn relay_suffices(room: &RoomInfo, relays: &[RoomRelay]) -> bool {
    let is_deposited = relays.iter().any(|relay| relay.room == room.name && relay.is_deposited);
    is_deposited && room.peers == 0
}

/// Whether others have the messages that were written in these rooms. Makes the rooms ask their peers for receipts.
pub async fn is_delivered(node: &Client, rooms: Vec<RoomInfo>) -> bool {
    let mut all = true;
    // The runtime's threads fall asleep between single questions, and a batch wakes them only once. Another process's
    // node is still asked room by room, because a batch would hold up this program's other requests on the socket.
    let batch_size = if node.is_attached() { 1 } else { ASKED_AT_ONCE };
    // There is no early exit, so that every room asks for its receipts.
    for batch in rooms.chunks(batch_size) {
        let open: Vec<_> = batch.iter().filter_map(|info| node.room(&info.name)).collect();
        let asking: Vec<_> = open.iter().map(|room| room.delivered()).collect();
        let answers = futures::future::join_all(asking).await;
        // A room that cannot answer now may be restarted, so it counts as not delivered.
        all &= answers.into_iter().all(|answer| answer.unwrap_or(false));
    }
    all
}
