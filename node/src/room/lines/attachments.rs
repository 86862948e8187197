//! Files in threads. A file cannot be a reply, so its author's next message is a reply that [names it](attachment).
//! This finds such *pairs*, by their text before any edit, or by their times once a text is erased.

use distchat_crdt::{Key, kind};

use super::{reader::LineReader, view::View};
use crate::{
    model::{
        kinds,
        line::{Body, Line, Page},
        state::preceding,
        text::attachment,
    },
    store::{StoreError, StoredMessage},
};

/// How many lines on each side are searched for the other half. Both are signed at once, so others rarely come between.
const REACH: usize = 3;

/// Sets [`Line::attachment`] and [`Line::attached_to`].
pub(super) async fn fold(reader: &LineReader<'_>, view: &View, lines: &mut [Line]) -> Result<(), StoreError> {
    for line in lines.iter_mut().filter(|line| may_be_in_pair(line)) {
        let Some(other_key) = other_half(reader, line).await? else { continue };
        let Some(mut other) = reader.bare_lines(view, Page::These(vec![other_key])).await?.pop() else { continue };
        if line.quote.is_some() {
            if let Some(overlay) = reader.shared.overlay() {
                overlay.apply(reader.slot, &mut other);
            }
            line.attachment = Some(Box::new(other));
        } else if line.body.is_deleted() || !other.body.is_deleted() {
            // A history may have a deletion of only the reply. The file is then a line like any other.
            line.attached_to = Some(other_key);
        }
    }
    Ok(())
}

/// A cheap test, which spares most lines a query.
fn may_be_in_pair(line: &Line) -> bool {
    match &line.body {
        Body::File(status) => status.file.caption.is_empty(),
        Body::Deleted { .. } => true,
        Body::Text(text) => line.quote.is_some() && (line.edited || text.starts_with(attachment::START)),
        Body::Action(_) | Body::Unknown { .. } => false,
    }
}

async fn other_half(reader: &LineReader<'_>, line: &Line) -> Result<Option<Key>, StoreError> {
    let is_reply = line.quote.is_some();
    // Both pages have the line itself, too.
    let page =
        if is_reply { Page::Before(line.key.next(), REACH + 1) } else { Page::After(preceding(line.key), REACH + 1) };
    let mut near = reader.slot.store.lines(reader.slot.number, page, reader.horizon).await?;
    near.retain(|stored| stored.author == line.author);
    let pair = if is_reply { near.last_chunk() } else { near.first_chunk() };
    let Some([file, reply]) = pair else { return Ok(None) };
    let (own_half, other_half) = if is_reply { (reply, file) } else { (file, reply) };
    Ok((own_half.key == line.key && is_pair(file, reply)).then_some(other_half.key))
}

fn is_pair(file: &StoredMessage, reply: &StoredMessage) -> bool {
    let is_next = file.seq.checked_add(1) == Some(reply.seq);
    if !is_next || file.kind != kind::FILE || reply.kind != kind::REPLY {
        return false;
    }
    let (file_body, _) = kinds::decode(file.kind, file.key, file.author, &file.body);
    let (reply_body, _) = kinds::decode(reply.kind, reply.key, reply.author, &reply.body);
    // Messages that are signed together are one tick apart.
    let are_signed_together = file.key.time.0 + 1 == reply.key.time.0;
    let Some(status) = file_body.file() else { return file_body.is_deleted() && are_signed_together };
    let names_file = attachment::caption(reply_body.text(), &status.file.name).is_some();
    status.file.caption.is_empty() && (names_file || (reply_body.is_deleted() && are_signed_together))
}
