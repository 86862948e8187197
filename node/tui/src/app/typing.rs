//! Tells others that the user is typing, and shows who else is.

use std::collections::BTreeMap;

use distchat_node::{AuthorId, RoomName, Typist};

use super::{App, IoRequest};

/// How often the node is told again that the user is typing.
const RENEWAL_MS: u64 = Typist::RENEWAL.as_secs() * 1000;
/// How long typists are shown without another update. The node may have gone, or an update may have been missed.
const STALE_MS: u64 = 3 * RENEWAL_MS;

#[derive(Debug, Default)]
pub(super) struct Typing {
    /// Who is typing in each room, and when the node said so.
    others: BTreeMap<RoomName, (Vec<AuthorId>, u64)>,
    /// Where the node was told that the user is typing, and when.
    told: Option<(RoomName, u64)>,
}

/// Whether a text is on its way to becoming a line of the room.
fn is_message(text: &str) -> bool {
    !text.trim().is_empty() && (!text.starts_with('/') || text.starts_with("//"))
}

impl App {
    /// Runs the handler of a key or a paste. If it changes the text and the room stays the same, says that the user is typing.
    pub(crate) fn watch_typing(&mut self, handle: impl FnOnce(&mut Self)) {
        let room = self.rooms.current_name().cloned();
        let before = self.input.editor.text();
        handle(self);

        let Some(room) = room else { return };
        let stays_in_room = self.rooms.is_current(&room) && !self.room_switch.is_pending();
        let text = self.input.editor.text();
        let has_typed = text != before && is_message(&text);
        let is_due = self.typing.told.as_ref().is_none_or(|(_, at)| self.now.abs_diff(*at) >= RENEWAL_MS);
        if stays_in_room && has_typed && is_due {
            self.typing.told = Some((room.clone(), self.now));
            self.request(IoRequest::Typing { room, typing: true });
        }
    }

    /// Tells the node that the user has stopped typing, once the text is sent or gone, or the room has changed.
    pub(super) fn end_typing(&mut self) {
        let has_ended =
            |(room, _): &mut (RoomName, u64)| !self.rooms.is_current(room) || !is_message(&self.input.editor.text());
        if let Some((room, _)) = self.typing.told.take_if(has_ended) {
            self.request(IoRequest::Typing { room, typing: false });
        }
    }

    pub(super) fn presence_changed(&mut self, name: RoomName, typing: &[Typist]) {
        // A guest may have come or gone.
        if let Some(room) = self.rooms.named_mut(&name) {
            room.names_stale = true;
        }
        let shown = typing.iter().filter(|typist| !typist.hidden).map(|typist| typist.author).collect();
        self.typing.others.insert(name, (shown, self.now));
        self.typing.others.retain(|_, (authors, _)| !authors.is_empty());
    }

    /// Says who is typing in the current room.
    pub(super) fn typists(&self) -> Option<String> {
        let room = self.room()?;
        let (authors, _) = self.typing.others.get(&room.name).filter(|(_, at)| self.now.abs_diff(*at) < STALE_MS)?;
        let name = |author: &AuthorId| match room.names.get(author) {
            Some(member) if member.nick_shared => room.names.shown(*author, &member.nick, member.nick_shared).text(),
            Some(member) => room.names.listed(member).text(),
            None => "somebody".to_owned(),
        };
        Some(match &authors[..] {
            [one] => format!("{} is typing", name(one)),
            [one, other] => format!("{} and {} are typing", name(one), name(other)),
            _ => "several people are typing".to_owned(),
        })
    }
}
