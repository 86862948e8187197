//! `distchat rooms`: lists rooms.

use std::collections::BTreeMap;

use clap::Args;
use distchat_client::counts;
use distchat_client::exit::Failure;
use distchat_client::nearby::SEEN;
use distchat_client::report::{Report, Row};
use distchat_node::RoomName;

use super::Context;

/// List your rooms, and other rooms on this network.
///
/// If distchat is not running yet, this looks for others for up to --linger seconds. Room names are not sent over the
/// network, so a room that you do not know is listed without its name.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rooms {}

impl Rooms {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        context.await_peers().await;
        let open: BTreeMap<RoomName, Row> =
            context.client.rooms().iter().map(|info| (info.name.clone(), info.into())).collect();
        let closed = Row { room: None, topic: None, messages: 0, peers: 0, state: "closed" };
        let mut rows = Vec::new();
        for stored in context.client.stored_rooms().await? {
            rows.push(match open.get(&stored.name) {
                Some(open) => Row { peers: 0, ..open.clone() },
                None => Row { room: Some(stored.name), messages: stored.messages, ..closed.clone() },
            });
        }
        for seen in context.client.seen_rooms(SEEN).await? {
            match rows.iter_mut().find(|row| row.room.is_some() && row.room == seen.name) {
                Some(row) => row.peers = seen.peers,
                None => {
                    rows.push(Row { room: seen.name, topic: Some(seen.topic), peers: seen.peers, ..closed.clone() })
                }
            }
        }
        let mut report = Report::Catalogue { rooms: rows };
        if context.printer.is_text() {
            counts::count_lines(&context.client, &mut report).await;
        }
        context.say(&report).await
    }
}
