//! What rooms take on disk, as text.

use distchat_node::{AuthorUsage, ByteSize, RoomUsage};

use crate::base::escape::visible;
use crate::base::names::name;
use crate::base::plural::count;

/// Returns a row for each room and each of its largest authors, and the sum. They are escaped.
pub(super) fn rows(rooms: &[RoomUsage]) -> Vec<String> {
    let mut rows = Vec::new();
    for RoomUsage { room, messages, bytes, files, file_bytes, lifetime, authors, .. } in rooms {
        let mut row = format!("{room}: {} in {}", ByteSize(*bytes), count(*messages, "message"));
        if *files > 0 {
            row += &format!(", {} in {}", ByteSize(*file_bytes), count(*files, "file"));
        }
        if let Some(lifetime) = lifetime {
            row += &format!(", kept for {lifetime}");
        }
        rows.push(row);
        let author = |AuthorUsage { person, messages, bytes, .. }: &AuthorUsage| {
            let nick = person.nick.as_deref().map(name).unwrap_or_default();
            format!("  {:>7}  {}  {nick} [{}]", ByteSize(*bytes), person.author.short(), count(*messages, "message"))
        };
        rows.extend(authors.iter().map(author));
    }
    let sum = |part: fn(&RoomUsage) -> u64| ByteSize(rooms.iter().map(part).sum());
    rows.push(format!(
        "in all: {} of messages, without indexes, and {} of files",
        sum(|room| room.bytes),
        sum(|room| room.file_bytes)
    ));
    rows.iter().map(|row| visible(row).into_owned()).collect()
}
