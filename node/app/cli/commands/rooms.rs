//! `distchat rooms`: lists rooms.

use std::collections::BTreeMap;

use clap::Args;
use distchat_node::{RoomInfo, RoomName};

use super::Context;
use crate::client::counts;
use crate::client::nearby::SEEN;
use crate::client::report::{Report, Row};
use crate::process::exit::Failure;

/// List the rooms of this profile, and those that others on the network are in.
///
/// If no node is running, this starts one, which looks for peers for up to --linger seconds. Room names are not sent
/// over the network, so a room that this profile does not know is listed by the first digits of its hash.
#[derive(Args, Clone, Debug, PartialEq, Eq)]
pub(crate) struct Rooms {}

impl Rooms {
    pub(super) async fn run(&self, context: &mut Context) -> Result<(), Failure> {
        context.await_peers().await;
        let open = context.client.rooms();
        let open: BTreeMap<&RoomName, &RoomInfo> = open.iter().map(|info| (&info.name, info)).collect();
        let mut rows: Vec<Row> = context
            .client
            .stored_rooms()
            .await?
            .into_iter()
            .map(|stored| Row {
                messages: open.get(&stored.name).map_or(stored.messages, |info| info.messages),
                state: open.get(&stored.name).map(|info| info.state),
                name: Some(stored.name),
                topic: None,
                peers: 0,
            })
            .collect();
        for seen in context.client.seen_rooms(SEEN).await? {
            match rows.iter_mut().find(|row| row.name.is_some() && row.name == seen.name) {
                Some(row) => row.peers = seen.peers,
                None => rows.push(Row {
                    name: seen.name,
                    topic: Some(seen.topic),
                    messages: 0,
                    peers: seen.peers,
                    state: None,
                }),
            }
        }
        let mut report = Report::Catalogue { rooms: rows };
        if context.printer.is_text() {
            counts::count_lines(&context.client, &mut report).await;
        }
        context.say(&report).await
    }
}
