//! The releases before 0.5 have messages, revisions and reactions in place of lines. Today's node still answers with
//! these, and today's client makes lines of them.

use distchat_node::{
    Body, Change, Event, Key, Line, Message, Page, ProfileState, Reaction, Revision, RoomName, Update,
};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::rpc::operations::ClientSession;
use crate::rpc::wire::{LEVEL_0_5, PAGE};
use crate::rpc::{Problem, Room, operations};

/// Selects messages of a room.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Which {
    Newest,
    Before(Key),
    After(Key),
}

// Each `fn` becomes async, and returns a `Result` with a `Problem`. `rpc/operation.rs` explains the rest.
operations! {
    impl ClientSession, with stubs;

    /// Returns at most [`PAGE`] messages.
    #[operation("messages", Read)]
    fn message_page(&self, room: RoomName, which: Which, count: usize) -> Vec<Message> {
        let room = self.room(room)?;
        let count = count.min(PAGE);
        Ok(match which {
            Which::Newest => room.messages(count).await?,
            Which::Before(key) => room.messages_before(key, count).await?,
            Which::After(key) => room.messages_after(key, count).await?,
        })
    }

    #[operation("revisions", Read)]
    fn revisions(&self, room: RoomName, of: Vec<Key>) -> Vec<Revision> {
        Ok(self.room(room)?.revisions(&of).await?)
    }

    #[operation("reactions", Read)]
    fn reactions(&self, room: RoomName, to: Vec<Key>) -> Vec<Reaction> {
        Ok(self.room(room)?.reactions(&to).await?)
    }
}

/// Translates an update from a node of this level into one or two of today's.
///
/// A node before 0.5 knows no lines. So its message becomes a line, and whatever changes a line is followed by a reload.
pub(in crate::rpc) fn updates_of(level: u32, state: &ProfileState, mut update: Update) -> [Option<Update>; 2] {
    if level >= LEVEL_0_5 {
        return [Some(update), None];
    }
    let changed_room = match &mut update {
        Update::Event(Event::Message { room, message }) => {
            let mut line = Line::from(Message::clone(message));
            line.muted = state.is_muted(room, line.author);
            return [Some(Update::Line { room: room.clone(), change: Change::Added(line.into()) }), None];
        }
        Update::Revised { room, revision } => {
            // Such a node marks a deletion only by an empty text.
            revision.deleted = revision.text.is_empty();
            Some(room.clone())
        }
        Update::Event(Event::Reacted { room, .. }) | Update::Shared { room, .. } | Update::Transfer { room, .. } => {
            Some(room.clone())
        }
        _ => None,
    };
    [Some(update), changed_room.map(|room| Update::Line { room, change: Change::Reload })]
}

impl Room {
    /// Reads a page from a node before 0.5. Of the keys of [`Page::These`], it reads the first. The lines have no delivery, and
    /// quote only lines of the same page.
    pub(in crate::rpc) async fn released_lines(&self, page: Page) -> Result<Vec<Line>, Problem> {
        let (which, count) = match page {
            Page::Newest(count) => (Which::Newest, count),
            Page::Before(key, count) => (Which::Before(key), count),
            Page::After(key, count) => (Which::After(key), count),
            // Such a node cannot look up a key. So this reads the last message up to it, and checks its key below.
            Page::These(ref keys) => (Which::Before(keys.first().map_or(Key::MIN, |key| key.next())), 1),
            _ => return Err(super::node_too_old()),
        };
        let mut lines: Vec<Line> = self.message_page(which, count).await?.into_iter().map(Line::from).collect();
        if let Page::These(keys) = &page {
            lines.retain(|line| keys.contains(&line.key));
        }
        if let Some(remote) = self.client().remote() {
            for line in &mut lines {
                line.muted = remote.profile.borrow().is_muted(self.name(), line.author);
            }
        }
        let keys: Vec<Key> = lines.iter().map(|line| line.key).collect();
        // Only the 0.5 preview has edits and files. Release 0.4 answers with errors, which mean that there are none.
        let revisions = self.revisions(keys.clone()).await.unwrap_or_default();
        let files = self.files_among(keys.clone()).await.unwrap_or_default();
        let reactions = self.reactions(keys).await?;
        let quoted = lines.clone();
        for line in lines.iter_mut().filter(|line| !line.body.is_deleted()) {
            line.edited = revisions.iter().any(|revision| revision.to == line.key);
            if let Some(status) = files.iter().find(|status| status.file.key == line.key) {
                line.body = Body::File(status.clone().into());
            }
            if let Some(quote) = &mut line.quote {
                quote.line = quoted.iter().find(|line| line.key == quote.key).cloned().map(Box::new);
            }
            for reaction in &reactions {
                if reaction.to == line.key && !reaction.emoji.is_empty() {
                    add_reaction(line, reaction);
                }
            }
        }
        Ok(lines)
    }
}

fn add_reaction(line: &mut Line, Reaction { emoji, author, .. }: &Reaction) {
    if let Some(group) = line.reactions.iter_mut().find(|group| group.emoji == *emoji) {
        group.authors.push(*author);
        return;
    }
    // `Reactions` is non-exhaustive, so this crate can make one only by deserializing it.
    let fields = json!({"emoji": emoji, "authors": [author]});
    let group = serde_json::from_value::<distchat_node::Reactions>(fields);
    line.reactions.extend(group.ok());
}
