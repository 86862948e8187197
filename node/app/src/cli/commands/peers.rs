//! `distchat peers`: the nodes that are connected.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use distchat_client::execute;
use distchat_client::exit::Failure;
use distchat_client::nearby::SEEN;
use distchat_client::report::Report;
use distchat_node::{RoomId, RoomName};

use super::Context;

/// How often to check whether the peers have proven who they are.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Show who is online, and this computer's addresses.
///
/// Also shows their rooms, and how far their clocks are off. You see a person's name only if you share a room. If
/// distchat is not running yet, this looks for others for up to --linger seconds, in the rooms of --room or else those
/// you have joined.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Peers {}

impl Peers {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        context.await_peers().await;
        // A node that was running before has the rooms open that its user wants.
        if context.client.attached_to().is_none() {
            meet(context).await?;
        }
        let peers = execute::peers(&context.client).await;
        context.say(&peers).await
    }
}

/// Visits those of the user's rooms that peers are in: only there do they prove who they are. They see the user come, so
/// a room that the user has left is not visited.
async fn meet(context: &mut Context) -> Result<(), Failure> {
    let given = context.args.rooms_are_given.then(|| context.args.rooms.clone());
    let rooms = given.unwrap_or(context.client.profile_state().await?.joined);
    let by_topic = rooms.into_iter().map(|name| (RoomId::of(&name).topic().short(), name));
    let mut rooms: BTreeMap<String, RoomName> = by_topic.collect();
    let mut shared = Vec::new();
    for seen in context.client.seen_rooms(SEEN).await? {
        let Some(name) = rooms.remove(&seen.topic) else { continue };
        match context.client.visit_room(&name).await {
            Ok(_) => shared.push((name, seen.peers)),
            Err(problem) => context.say(&Report::from(problem)).await?,
        }
    }
    let client = &context.client;
    let met = |(name, peers): &(_, usize)| client.room_info(name).is_some_and(|info| info.peers >= *peers);
    let meeting = async {
        while !shared.iter().all(met) {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    // Somebody may only pretend to be in a room.
    let _ = tokio::time::timeout(context.args.linger, meeting).await;
    Ok(())
}
