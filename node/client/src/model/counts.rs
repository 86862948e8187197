//! Message counts for people, which include only visible lines. Counts for programs also include changes of name, reactions and topics.

use std::collections::BTreeMap;

use distchat_node::{AuthorId, FingerprintInfo, LineCount, Member, RoomName};

use crate::features::private::report::PrivateReport;
use crate::model::report::Report;
use crate::rpc::Client;

/// Makes a list of members or rooms count only lines. This applies to all text output.
///
/// The numbers stay as they are if the node cannot count lines, like one of release 0.4.
pub(crate) async fn count_lines(node: &Client, report: &mut Report) {
    match report {
        Report::Members { room, members } => of_members(node, room, members).await,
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

/// Like [`count_lines`], for further reports. Do not call it for a pipe, where scripts expect these to count all messages.
///
/// Returns the corrected copy, or `None` if the report stays as it is.
pub(crate) async fn recount(node: &Client, report: &Report) -> Option<Report> {
    match report {
        Report::Fingerprint { room, info } => {
            let info = FingerprintInfo { messages: in_room(node, room).await?, ..*info };
            Some(Report::Fingerprint { room: room.clone(), info })
        }
        Report::Private(PrivateReport::Moving { room, members }) => {
            let mut members = members.clone();
            of_members(node, room, &mut members).await;
            Some(Report::Private(PrivateReport::Moving { room: room.clone(), members }))
        }
        Report::Usage(rooms) => {
            let mut rooms = rooms.clone();
            for usage in &mut rooms {
                let lines = lines_by_author(node, &usage.room).await?;
                usage.messages = lines.values().sum();
                for author in &mut usage.authors {
                    author.messages = lines.get(&author.person.author).copied().unwrap_or(0);
                }
            }
            Some(Report::Usage(rooms))
        }
        _ => None,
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
