//! Message counts for people, which include only visible lines. Counts for programs also include changes of name, reactions and topics.

use std::collections::BTreeMap;

use distchat_node::{AuthorId, LineCount, Member, RoomName, RoomUsage};

use crate::features::private::report::PrivateReport;
use crate::model::report::Report;
use crate::rpc::Client;

/// Makes a report count only lines. If the node cannot count them, the numbers stay as they are.
pub(crate) async fn count_lines(node: &Client, report: &mut Report) {
    match report {
        Report::Members { room, members } | Report::Private(PrivateReport::Moving { room, members }) => {
            of_members(node, room, members).await;
        }
        Report::Fingerprint { room, info } => info.messages = in_room(node, room).await.unwrap_or(info.messages),
        Report::Usage(rooms) => {
            for usage in rooms {
                of_usage(node, usage).await;
            }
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

async fn of_usage(node: &Client, usage: &mut RoomUsage) {
    let Some(lines) = lines_by_author(node, &usage.room).await else { return };
    usage.messages = lines.values().sum();
    for author in &mut usage.authors {
        author.messages = lines.get(&author.person.author).copied().unwrap_or(0);
    }
}

pub async fn in_room(node: &Client, room: &RoomName) -> Option<u64> {
    Some(lines_by_author(node, room).await?.values().sum())
}

pub(crate) async fn of_members(node: &Client, room: &RoomName, members: &mut [Member]) {
    let Some(lines) = lines_by_author(node, room).await else { return };
    for member in members {
        member.messages = lines.get(&member.author).copied().unwrap_or(0);
    }
}

async fn lines_by_author(node: &Client, room: &RoomName) -> Option<BTreeMap<AuthorId, u64>> {
    let counts = node.line_counts(Some(room.clone())).await.ok()?;
    Some(counts.iter().map(|count| (count.author, count.lines)).collect())
}

/// Overwrites the number beside each name with the number of lines in that room.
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
