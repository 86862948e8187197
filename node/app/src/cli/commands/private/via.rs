//! `distchat via`, and what other commands do about relays.

use std::time::Duration;

use distchat_client::catch_up;
use distchat_client::exit::Failure;
use distchat_client::private::Action;
use distchat_client::private::report::Private;
use distchat_client::private::via::report::RelayReport;
use distchat_client::private::via::{Via, mailbox};
use distchat_client::report::Report;
use distchat_client::rpc::{Client, Room};
use distchat_client::session::Keeper;
use distchat_node::{Key, RoomName, RoomRelay};

use super::{Context, act, pasted, tell};

/// How often to check whether a direct message is carried.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(super) async fn run(context: &mut Context, room: &RoomName, text: &str) -> Result<(), Failure> {
    let choice = match text {
        "-" => Via::Set(Some(pasted::address(context, text).await?)),
        text => Via::parse(text).map_err(Failure::usage)?,
    };
    let (node, is_posted) = (&context.client, matches!(choice, Via::Set(_)));
    // An answer is meant for the proposal that the user has seen, and not for one that comes now.
    let is_answerable = matches!(choice, Via::Answer { .. })
        && node.relay_proposals().await?.iter().any(|proposal| proposal.room == *room);
    if node.attached_to().is_none() && room.is_private() && !is_answerable {
        node.visit_room(room).await?;
        // A proposal or a move may have come. If nobody can say, what is known here counts.
        let _ = catch_up::wait(node, room, context.args.linger).await;
    }
    act(context, Some(room), Action::Via(None, choice)).await?;
    if is_posted {
        // The members do not look into the new relay's mailbox yet.
        context.linger_for(Keeper::Member).await;
    }
    Ok(())
}

/// Like [`Context::linger`], but a direct message that can reach a relay need only be carried.
pub(in crate::cli::commands) async fn linger(context: &Context, room: &RoomName, last: Option<Key>) {
    if room.is_public() {
        return context.linger_for(Keeper::Peer).await;
    }
    let node = &context.client;
    let has_relay = room.is_conversation() && !mailbox::of(node, room).await.is_empty();
    let carried = async {
        while !is_carried(node, room, last).await {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::select! {
        () = context.linger() => {}
        () = carried, if has_relay => {}
    }
}

/// Hands what was sent to the room's relay, if it has one, and says what came of it. Returns whether the relay has it.
pub(in crate::cli::commands) async fn deposit(context: &mut Context, room: &Room, last: Key) -> Result<bool, Failure> {
    let (node, name) = (&context.client, room.name());
    let mut relays = mailbox::of(node, name).await;
    // A node that runs on seals a direct message when its time has come.
    if relays.is_empty() || name.is_conversation() && (node.attached_to().is_some() || room.delivered().await?) {
        return Ok(false);
    }
    if name.is_conversation() {
        node.hand_over().await?;
    }
    // A relay that does not answer must not hold up the members of one LAN.
    if relays.iter().any(mailbox::is_connected) || !room.delivered().await? {
        relays = mailbox::exchange(node, name).await;
    }
    let is_sealed = !name.is_conversation() || is_carried(node, name, Some(last)).await;
    // It is not known which of several rooms has the envelope.
    let lacking = relays.iter().find(|relay| !relay.is_deposited);
    let has_it = is_sealed && lacking.is_none();
    let report = match (lacking, relays.first()) {
        (Some(relay), _) => RelayReport::State { room: relay.room.clone(), relay: Some(relay.clone().into()) },
        (None, Some(relay)) if has_it => RelayReport::Deposited { room: name.clone(), relay: relay.relay.clone() },
        (None, _) => return Ok(false),
    };
    tell(context, vec![Private::Relay(report)]).await?;
    if let Some(message) = relays.iter().find_map(RoomRelay::clock_warning).filter(|_| lacking.is_none()) {
        context.mention(&Report::Error { code: "relay-clock".into(), message }).await?;
    }
    if !has_it {
        let when = match context.client.attached_to() {
            Some(_) => "distchat keeps trying",
            None => "it is sent when you next start distchat",
        };
        context.notice(format!("the relay does not have it yet; {when}")).await?;
    }
    Ok(has_it)
}

async fn is_carried(node: &Client, conversation: &RoomName, key: Option<Key>) -> bool {
    let carried = node.carried(conversation.clone()).await.unwrap_or_default();
    key.is_some_and(|key| carried.contains(&key))
}
