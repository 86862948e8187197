//! What rooms take on disk, as text.

use distchat_node::{AuthorUsage, ByteSize, RoomUsage};

use super::{Wording, count, fold::name};
use crate::escape::visible;

/// Returns a row for each room and each of its largest authors, and the sum. They are escaped.
pub(super) fn rows(rooms: &[RoomUsage], wording: Wording) -> Vec<String> {
    let mut rows = Vec::new();
    for RoomUsage { room, messages, bytes, files, file_bytes, lifetime, authors, .. } in rooms {
        let files = (*files > 0).then(|| format!(", {} in {}", ByteSize(*file_bytes), count(*files, "file")));
        let keeps = lifetime.map(|lifetime| format!(", kept for {lifetime}"));
        let more: String = files.into_iter().chain(keeps).collect();
        rows.push(format!("{room}: {} in {}{more}", ByteSize(*bytes), wording.messages(*messages)));
        let author = |AuthorUsage { person, messages, bytes, .. }: &AuthorUsage| {
            let nick = person.nick.as_deref().map(name).unwrap_or_default();
            format!("  {:>7}  {}  {nick} [{}]", ByteSize(*bytes), person.author.short(), wording.messages(*messages))
        };
        rows.extend(authors.iter().map(author));
    }
    let sum = |part: fn(&RoomUsage) -> u64| ByteSize(rooms.iter().map(part).sum());
    rows.push(format!(
        "in all: {} of messages, without indexes, and {} of files",
        sum(|it| it.bytes),
        sum(|it| it.file_bytes)
    ));
    rows.iter().map(|row| visible(row).into_owned()).collect()
}
