//! Counts for people, who see lines. Programs are told of all messages, with changes of name, reactions and topics.

use std::collections::BTreeMap;

use distchat_node::{LineCount, RoomName};

use super::report::Report;
use super::rpc::Client;

/// Replaces the numbers of messages in a report by those of lines. They stay if the node cannot count lines, like one of
/// release 0.4.
pub(crate) async fn count_lines(node: &Client, report: &mut Report) {
    match report {
        Report::Members { room, members } => {
            let Ok(counts) = node.line_counts(Some(room.clone())).await else { return };
            let lines: BTreeMap<_, _> = counts.iter().map(|count| (count.author, count.lines)).collect();
            members.iter_mut().for_each(|member| member.messages = lines.get(&member.author).copied().unwrap_or(0));
        }
        Report::Rooms { rooms, .. } => {
            of_rooms(node, rooms.iter_mut().map(|room| (&room.name, &mut room.messages)).collect()).await
        }
        Report::Catalogue { rooms } => {
            of_rooms(node, rooms.iter_mut().filter_map(|row| Some((row.room.as_ref()?, &mut row.messages))).collect())
                .await;
        }
        _ => {}
    }
}

async fn of_rooms(node: &Client, rooms: Vec<(&RoomName, &mut u64)>) {
    let Ok(counts) = node.line_counts(None).await else { return };
    let mut totals = BTreeMap::<RoomName, u64>::new();
    for LineCount { room, lines, .. } in counts {
        *totals.entry(room).or_default() += lines;
    }
    for (name, count) in rooms {
        *count = totals.get(name).copied().unwrap_or(0);
    }
}
