//! Other computers: who is connected, their addresses, and the networks that a public room trusts.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use distchat_node::{AuthorId, Code, Multiaddr, PeerInfo, RoomId, RoomName};

use super::people::MAX_LISTED_MEMBERS;
use super::rooms;
use super::run::Run;
use crate::execute::profile;
use crate::execute::waiting::POLL_INTERVAL;
use crate::features::nearby::MAX_SEEN_ROOMS;
use crate::features::{catch_up, hall, homes};
use crate::model::question::alert;
use crate::model::report::Report;
use crate::rpc::{Client, Problem};

/// In how many rooms the name of a peer is looked for. There may be thousands, and each has to be loaded for that.
const ROOMS_SEARCHED_FOR_NAME: usize = 16;

pub(super) async fn peers(run: &mut Run, rooms: Option<Vec<RoomName>>) -> Result<(), Problem> {
    let node = run.node();
    let waiting = run.policy().waiting;
    waiting.find_peers(&node).await;
    // A node that was running before has met its peers already.
    if let Some(patience) = waiting.for_own_node(&node) {
        meet(run, rooms, patience).await?;
    }
    let peers = node.peers();
    let far = node.far_peers().await.unwrap_or_default();
    let nicks = names_of(&node, &peers).await;
    run.tell(Report::Peers { peers, nicks, listen: node.listeners(), far }).await;
    if hall::is_inside(&node).await {
        run.notice(hall::SOME_PEERS.to_owned()).await;
    }
    Ok(())
}

/// Visits those of the user's rooms that peers are in, because a peer proves who it is only in a room.
///
/// The members see the visit. So without `rooms`, only the joined rooms are visited, and none that the user has left.
async fn meet(run: &mut Run, rooms: Option<Vec<RoomName>>, patience: Duration) -> Result<(), Problem> {
    let node = run.node();
    let rooms = match rooms {
        Some(rooms) => rooms,
        None => node.profile_state().await?.joined,
    };
    let mut by_topic: BTreeMap<String, RoomName> =
        rooms.into_iter().map(|name| (RoomId::of(&name).topic().short(), name)).collect();
    let mut expected_peer_counts = Vec::new();
    for seen in node.seen_rooms(MAX_SEEN_ROOMS).await? {
        let Some(name) = by_topic.remove(&seen.topic) else { continue };
        match node.visit_room(&name).await {
            Ok(_) => expected_peer_counts.push((name, seen.peers)),
            Err(problem) => run.tell(problem.into()).await,
        }
    }
    let has_met = |(name, peers): &(RoomName, usize)| node.room_info(name).is_some_and(|info| info.peers >= *peers);
    let meeting = async {
        while !expected_peer_counts.iter().all(has_met) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    // A timeout is no error: a peer may only pretend to be in a room, and then never enters it.
    let _ = tokio::time::timeout(patience, meeting).await;
    Ok(())
}

/// Returns the names that peers have in the rooms.
async fn names_of(node: &Client, peers: &[PeerInfo]) -> BTreeMap<AuthorId, String> {
    let mut nicks = BTreeMap::new();
    let mut searched_rooms = BTreeSet::new();
    for peer in peers {
        let Some(author) = peer.author else { continue };
        for name in peer.rooms.iter().take(ROOMS_SEARCHED_FOR_NAME) {
            if nicks.contains_key(&author) {
                break;
            }
            let Some(room) = node.room(name) else { continue };
            let is_first_time = searched_rooms.insert(name);
            if is_first_time {
                // A room that cannot answer now leaves people with the digits of their keys.
                let members = room.members(MAX_LISTED_MEMBERS).await.unwrap_or_default();
                let named = members.into_iter().filter(|member| !profile::is_nameless(member));
                nicks.extend(named.map(|member| (member.author, member.nick)));
            }
        }
    }
    nicks
}

pub(super) async fn counters(run: &mut Run) -> Result<(), Problem> {
    let counters = run.node().counters().await?;
    run.tell(Report::Counters(counters)).await;
    Ok(())
}

pub(super) async fn connect(run: &mut Run, address: Multiaddr) -> Result<(), Problem> {
    if run.node().is_offline() {
        return Err(Problem::new(Code::Offline, "you are offline: type /online first"));
    }
    let remember = true;
    run.node().connect(address.clone(), remember).await?;
    run.notice(format!("connecting to {address}; failed attempts are repeated")).await;
    Ok(())
}

pub(super) async fn set_offline(run: &mut Run, is_offline: bool) -> Result<(), Problem> {
    let was_offline = run.node().is_offline();
    run.node().set_offline(is_offline).await?;
    let notice = match (was_offline, is_offline) {
        (_, true) => {
            "you are offline until you type /online or close this window; others then get what you have written"
        }
        (true, false) => "you are online again",
        (false, false) => "you are online already",
    };
    run.notice(notice.to_owned()).await;
    Ok(())
}

pub(super) async fn trace(run: &mut Run, on: Option<bool>) -> Result<(), Problem> {
    if !run.policy().is_for_people() {
        return Err(Problem::new(Code::OnlyOnScreen, "JSON has no traces; its `synced` events report anti-entropy"));
    }
    let is_on = on.unwrap_or(!run.node().is_tracing());
    run.node().set_tracing(is_on).await?;
    let notice =
        if is_on { "tracing is on: new messages say how they came; /trace again ends that" } else { "tracing is off" };
    run.notice(notice.to_owned()).await;
    Ok(())
}

pub(super) async fn addresses(run: &mut Run) -> Result<(), Problem> {
    let remembered = run.node().remembered().await?;
    run.tell(Report::Addresses(remembered)).await;
    Ok(())
}

pub(super) async fn forget(run: &mut Run, address: Multiaddr) -> Result<(), Problem> {
    run.node().forget(address.clone()).await?;
    run.notice(format!("{address} is forgotten; a connection that exists stays until it ends")).await;
    Ok(())
}

pub(super) async fn home(run: &mut Run, mut action: homes::HomeAction) -> Result<(), Problem> {
    let node = run.node();
    // Only `Guard` works without a room. For the other actions, `homes::run` then fails.
    if run.context.current.is_some() {
        let room = rooms::stored(run).await?;
        find_held_peers(run, &room, &action).await?;
        let is_unconfirmed = action == homes::HomeAction::Add { yes: false };
        if is_unconfirmed && run.policy().asks_in_doubt() {
            match alert::before_adding_home(&node, &room).await? {
                Some(question) => return run.ask(question).await,
                // There is no network to add, so the user sees those that the room trusts.
                None => action = homes::HomeAction::List,
            }
        }
    }
    let report = homes::run(&node, run.context.current.as_ref(), action, run.policy().hints).await?;
    run.tell(Report::Home(report)).await;
    Ok(())
}

/// Only an open room has peers that wait for approval, and a node that has just started must find them first.
async fn find_held_peers(run: &Run, room: &RoomName, action: &homes::HomeAction) -> Result<(), Problem> {
    let node = run.node();
    let needs_held_peers = match action {
        homes::HomeAction::List => true,
        // Only a whole key can be admitted without looking it up.
        homes::HomeAction::Admit(who) => AuthorId::from_hex(who).is_none(),
        _ => false,
    };
    if needs_held_peers && let Some(patience) = run.policy().waiting.for_own_node(&node) {
        node.visit_room(room).await?;
        // It is no error if nobody is there.
        let _ = catch_up::wait(&node, room, patience).await;
    }
    Ok(())
}
