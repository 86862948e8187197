//! The host deletes a guest's lines. The host's node holds the guest's key, so it posts retractions as the guest, which
//! every node understands.

use std::collections::BTreeSet;

use distchat_client::rpc::{Problem, Room, operations};
use distchat_crdt::{Message, kind};
use distchat_node::{AuthorId, Code, Key, Page, Post, RoomName};

use super::roster::Identity;
use crate::calls::Caller;
use crate::lines::LOAD_SIZE;

/// The kind of a pin on the wire. Raw messages must be read, because a line does not say who has pinned it.
const PIN: u32 = 12;

/// Held while all lines of a guest are deleted, so that a second click posts nothing twice.
static DELETING: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

operations! {
    impl Caller, without stubs;

    /// Whether an author is or was a guest of this profile.
    #[operation("is-own-guest", Read, page = Owner)]
    fn is_own_guest(&self, author: AuthorId) -> bool {
        Ok(self.web.roster.find(author).is_some())
    }

    #[operation("delete-guest-line", Idempotent, page = Owner)]
    fn delete_guest_line(&self, room: RoomName, key: Key) {
        let room = self.web.room(&room);
        let line = room.lines(Page::These(vec![key])).await?.pop();
        let line = line.ok_or_else(|| Problem::new(Code::NoSuchMessage, format!("{} has no such message", room.name())))?;
        let guest = self.own_guest(line.author)?;
        if !line.body.is_deleted() {
            room.post_as(guest.id, Post::Retraction { to: key }, None).await?;
        }
        Ok(())
    }

    /// Deletes all lines of a guest, the newest first, and takes back their reactions and pins.
    #[operation("delete-guest-lines", Idempotent, page = Owner)]
    fn delete_guest_lines(&self, author: AuthorId) {
        let guest = self.own_guest(author)?;
        let room = self.web.room(&guest.room);
        let _deleting = DELETING.lock().await;
        let Traces { touched, pinned } = Traces::of(author, &room).await?;
        let touched: Vec<Key> = touched.into_iter().collect();
        for keys in touched.rchunks(LOAD_SIZE) {
            let lines = room.lines(Page::These(keys.to_vec())).await?;
            for line in lines.iter().rev().filter(|line| !line.body.is_deleted()) {
                let to = line.key;
                let has_reacted = line.reactions.iter().any(|group| group.authors.contains(&author));
                if has_reacted {
                    // An empty reaction takes the last one back.
                    room.post_as(guest.id, Post::Reaction { to, emoji: String::new() }, None).await?;
                }
                if line.author == author {
                    room.post_as(guest.id, Post::Retraction { to }, None).await?;
                } else if line.pinned && pinned.contains(&to) {
                    room.post_as(guest.id, Post::Pin { to, pinned: false }, None).await?;
                }
            }
        }
        Ok(())
    }
}

impl Caller {
    fn own_guest(&self, author: AuthorId) -> Result<Identity, Problem> {
        let why =
            || format!("{} is not a guest of this computer, so you cannot delete their messages here", author.short());
        self.web.roster.find(author).ok_or_else(|| Problem::new(Code::UnknownPerson, why()))
    }
}

/// Where an author has left something in a room.
#[derive(Default)]
struct Traces {
    /// The keys of their messages, and of the lines that they have reacted to or pinned.
    touched: BTreeSet<Key>,
    /// The lines whose last pin is theirs.
    pinned: BTreeSet<Key>,
}

impl Traces {
    /// Reads the room backwards, as far as the author's first message.
    async fn of(author: AuthorId, room: &Room) -> Result<Self, Problem> {
        let mut traces = Self::default();
        let mut lines_with_pin_met = BTreeSet::new();
        let mut before = None;
        loop {
            let page = room.export(before).await?;
            for bytes in &page.messages {
                let message =
                    Message::decode(&bytes.0).map_err(|error| Problem::new(Code::Damaged, error.to_string()))?;
                // The body of a reaction or a pin begins with the key of its line.
                let is_annotation = [kind::REACTION, PIN].contains(&message.kind());
                let target = if is_annotation { message.body().first_chunk().map(Key::from_bytes) } else { None };
                if message.kind() == PIN
                    && let Some(line) = target
                {
                    // The messages come newest first, so the first pin that is met for a line is its last.
                    let is_last_pin = lines_with_pin_met.insert(line);
                    if is_last_pin && message.author() == author {
                        traces.pinned.insert(line);
                    }
                }
                if message.author() == author {
                    traces.touched.insert(target.unwrap_or(message.key()));
                    let is_their_first = message.seq() == 0;
                    if is_their_first {
                        return Ok(traces);
                    }
                }
            }
            before = page.next;
            if before.is_none() {
                return Ok(traces);
            }
        }
    }
}
