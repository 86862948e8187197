//! Carrying a room to places without a network: export and import of its messages, page by page.

use std::{
    collections::{BTreeMap, VecDeque},
    sync::Arc,
};

use distchat_crdt::{
    Key,
    sync::{Imported, Input, MAX_PAGE, Ticket},
};

use super::{
    Command, Room,
    slot::Reply,
    task::{RoomFailure, Task},
};
use crate::model::error::RoomError;

/// How many bytes of messages are exported or imported in one call, at most.
pub const MAX_CARRY_PAGE: usize = MAX_PAGE;

/// A page of a room's messages, as they are on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportPage {
    /// The complete bytes of each message, newest first.
    pub messages: Vec<Vec<u8>>,
    /// Where the next page begins: the value for `before`. `None` if there are no older messages.
    pub next: Option<Key>,
}

impl ExportPage {
    pub(super) fn new((messages, next): (Vec<Vec<u8>>, Option<Key>)) -> Self {
        Self { messages, next }
    }
}

impl Room {
    /// Returns a page of the room's messages of all kinds, as they are on disk, newest first.
    ///
    /// The page has the newest messages before `before`, or the newest of all if that is `None`. It has at most
    /// `max_bytes` bytes, and never more than [`MAX_CARRY_PAGE`], but at least one message if there is one.
    ///
    /// The newest messages come first because each one vouches for its author's previous one. In this order, importing
    /// a room costs one hash a message, and a file that was cut off can be used up to the cut. Messages that arrive
    /// between two calls may or may not be exported.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Config, MAX_CARRY_PAGE, Node, bundle::Writer};
    ///
    /// # let config = Config { memory: true, offline: true, ..Config::default() };
    /// let node = Node::start(config).await?;
    /// let room = node.open_room(&"general".parse()?).await?;
    /// room.broadcast("carry me").await?;
    ///
    /// let mut bundle = Writer::new(Vec::new(), room.name().clone());
    /// let mut before = None;
    /// loop {
    ///     let page = room.export(before, MAX_CARRY_PAGE).await?;
    ///     page.messages.iter().try_for_each(|message| bundle.push(message))?;
    ///     match page.next {
    ///         Some(next) => before = Some(next),
    ///         None => break,
    ///     }
    /// }
    /// let file = bundle.finish()?;
    /// # assert!(file.len() > 200);
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As for [`Room::messages`].
    pub async fn export(&self, before: Option<Key>, max_bytes: usize) -> Result<ExportPage, RoomError> {
        let max_bytes = max_bytes.min(MAX_CARRY_PAGE);
        self.call(|reply| Command::Export { before, max_bytes, reply }).await
    }

    /// Imports messages, each given by its complete bytes, in any order. Returns how many were of which kind.
    ///
    /// Messages are accepted by the same rules as those from peers, and users and peers hear of them in the same way.
    /// When this returns, the new and the known ones are on this node's disk.
    ///
    /// Each call waits for the disk, so import many messages at once, up to [`MAX_CARRY_PAGE`] bytes.
    ///
    /// A message without a valid signature that no accepted message vouches for is forgotten. If its voucher comes in a
    /// later page, the message can be imported again after that. If pages are imported newest first, this is never
    /// needed.
    ///
    /// ```
    /// # #[tokio::main]
    /// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// use distchat_node::{Config, Imported, Node, bundle::{Part, Reader}};
    ///
    /// # let config = Config { memory: true, offline: true, ..Config::default() };
    /// # let file: &[u8] = b"";
    /// let node = Node::start(config).await?;
    /// let mut imported = Imported::default();
    /// let mut reader = Reader::new(file);
    /// while let Some(part) = reader.next_part()? {
    ///     if let Part::Messages { room, messages } = part {
    ///         imported += node.open_room(&room).await?.import(messages).await?;
    ///     }
    /// }
    /// println!("{} new, {} here already", imported.new, imported.known);
    /// # assert_eq!(imported.total(), 0);
    /// # node.shutdown().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// If the messages have more than [`MAX_CARRY_PAGE`] bytes, the room has failed, is paused or was left, or the
    /// messages could not be stored. In all these cases none was imported.
    pub async fn import(&self, messages: Vec<Vec<u8>>) -> Result<Imported, RoomError> {
        // An empty message costs something, too.
        let bytes = messages.iter().map(|message| message.len().max(1)).sum();
        if bytes > MAX_CARRY_PAGE {
            return Err(RoomError::PageTooLong { bytes, max: MAX_CARRY_PAGE });
        }
        let messages = Arc::new(messages);
        let _turn = self.slot.importing.lock().await;
        self.call(|reply| Command::Import { messages: messages.clone(), reply }).await
    }
}

/// Imports whose answers wait for the disk.
#[derive(Default)]
pub(super) struct Imports {
    /// Imports that the replica has not judged yet. It does so at once, so there is never more than one.
    asked: BTreeMap<Ticket, Reply<Imported>>,
    /// An import with new messages. They go to the store in the commit with this number, which is handed over next.
    committing: Option<(u64, Imported, Reply<Imported>)>,
    /// Imports without new messages. The known ones may still be on their way to the disk, in the commit with this
    /// number or an earlier one.
    known: VecDeque<(u64, Imported, Reply<Imported>)>,
}

impl Imports {
    /// Whether no caller waits for an import.
    pub(super) fn are_none(&self) -> bool {
        self.asked.is_empty() && self.committing.is_none() && self.known.is_empty()
    }

    /// Takes the caller that waits for a commit, which is about to be handed to the store.
    ///
    /// The store itself answers the caller. So messages on disk are reported as new even if the task crashes meanwhile.
    pub(super) fn take(&mut self, commit: u64) -> Option<(Imported, Reply<Imported>)> {
        let (_, imported, reply) = self.committing.take_if(|(number, ..)| *number == commit)?;
        Some((imported, reply))
    }

    /// Answers the callers whose messages are in commits up to this one, which are on disk.
    pub(super) fn written(&mut self, through: u64) {
        while let Some((_, imported, reply)) = self.known.pop_front_if(|(commit, ..)| *commit <= through) {
            // The caller may have stopped waiting.
            reply.send(Ok(imported)).ok();
        }
    }
}

impl Task {
    pub(super) async fn import(&mut self, messages: &[Vec<u8>], reply: Reply<Imported>) -> Result<(), RoomFailure> {
        // An import counts as catching up, like an offer from a peer. This ends when the room is found equal to a
        // peer's.
        let (frontier, last_commit) = (self.frontier, self.last_commit);
        self.frontier.unfinished = true;
        let ticket = self.ticket();
        self.imports.asked.insert(ticket, reply);
        self.handle(Input::Import { ticket, messages: messages.to_vec() }).await?;
        if self.last_commit == last_commit {
            // Nothing was new.
            self.frontier = frontier;
        }
        Ok(())
    }

    /// Handles the replica's verdict on an import.
    pub(super) fn imported(&mut self, ticket: Ticket, imported: Imported, commit: u64) {
        let Some(reply) = self.imports.asked.remove(&ticket) else { return };
        if imported.new > 0 {
            self.imports.committing = Some((commit, imported, reply));
        } else {
            self.imports.known.push_back((commit, imported, reply));
            self.imports.written(self.written.borrow().through);
        }
    }
}
