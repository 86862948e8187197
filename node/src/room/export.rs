//! Carrying a room to places without a network: export and import of its messages, page by page.
//!
//! The export of a team's room may begin with a *note*: a message that names the team's revocations, and is never stored.

use std::sync::Arc;

use distchat_crdt::{
    DecodeError, Draft, Key, Message, RoomName, Timestamp,
    sync::{Imported, MAX_PAGE},
    team::EntryId,
};
use thiserror::Error;

use super::{Room, RoomCommand};
use crate::{
    account::{AccountInput, teams::TeamInput},
    model::{error::RoomError, kinds::REVOCATIONS},
};

/// How many bytes of messages are exported or imported in one call, at most.
pub const MAX_CARRY_PAGE: usize = MAX_PAGE;
/// The fixed time of the note that names a team's revocations in an export.
const REVOCATIONS_TIME: Timestamp = Timestamp(1);

#[derive(Debug, Error)]
enum ExportError {
    #[error("{room} has disappearing messages, and so cannot be exported")]
    RoomForgets { room: RoomName },
    /// The message with a team's revocations cannot be signed.
    #[error(transparent)]
    Revocations(DecodeError),
}

impl From<ExportError> for RoomError {
    fn from(error: ExportError) -> Self {
        Self::Store(error.to_string())
    }
}

/// A page of a room's messages, as they are on disk.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportPage {
    /// The complete bytes of each message, newest first.
    pub messages: Vec<Vec<u8>>,
    /// Where the next page begins: the value for `before`. `None` if there are no older messages.
    pub next: Option<Key>,
}

impl ExportPage {
    /// How many messages of the room the page has. The export of a team's room may begin with one more, which names the
    /// team's removals. [`Room::import`] needs that, and neither stores nor counts it.
    pub fn count(&self) -> usize {
        match self.messages.as_slice() {
            [first, rest @ ..] if as_revocations(first).is_some() => rest.len(),
            all => all.len(),
        }
    }
}

/// Decodes a message if it is the note that names a team's revocations.
fn as_revocations(bytes: &[u8]) -> Option<Message> {
    Message::decode(bytes).ok().filter(|message| message.kind() == REVOCATIONS && message.time() == REVOCATIONS_TIME)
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
    /// use distchat_node::{MAX_CARRY_PAGE, Node, Post, bundle::Writer};
    ///
    /// # let config = Node::builder().memory(true).offline(true);
    /// let node = config.start().await?;
    /// let room = node.open_room(&"general".parse()?).await?;
    /// room.post(&Post::text("carry me")).await?;
    ///
    /// let mut bundle = Writer::new(Vec::new(), room.full_name().clone());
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
    /// As for [`Room::lines`], and if the room forgets.
    pub async fn export(&self, before: Option<Key>, max_bytes: usize) -> Result<ExportPage, RoomError> {
        if self.lifetime().is_some() {
            return Err(ExportError::RoomForgets { room: self.name().clone() }.into());
        }

        let is_of_team = self.slot.access.team().is_some();
        let space_for_note = if is_of_team { distchat_crdt::MAX_MESSAGE } else { 0 };
        let space = max_bytes.min(MAX_CARRY_PAGE).saturating_sub(space_for_note);
        let mut page = self.export_slot(before, space).await?;
        if is_of_team {
            // A member may have posted a forged note, which would make importers believe that their roster is outdated.
            page.messages.retain(|bytes| as_revocations(bytes).is_none());
        }
        // The note is made after the page was read, so that it names every revocation from before these messages.
        if before.is_none() && !page.messages.is_empty() {
            page.messages.splice(..0, self.revocations()?);
        }
        Ok(page)
    }

    /// Returns the note that names the team's revocations, if there are any. From it, an importer learns that its roster is
    /// out of date, and so does not pass the export on to removed members.
    fn revocations(&self) -> Result<Option<Vec<u8>>, ExportError> {
        let account = self.shared.account();
        let Some(team_id) = self.slot.access.team() else { return Ok(None) };
        let Some(team) = account.teams.get(team_id) else { return Ok(None) };
        let known = team.revocations(self.slot.id.topic());
        if known.is_empty() {
            return Ok(None);
        }

        let body = known.iter().flat_map(|id| id.0).collect();
        let draft = Draft {
            room: self.slot.id,
            seq: 0,
            time: REVOCATIONS_TIME,
            prev: None,
            seen: Vec::new(),
            kind: REVOCATIONS,
            body,
        };
        let message = draft.sign(&*self.shared.signer).map_err(ExportError::Revocations)?;
        Ok(Some(message.bytes().to_vec()))
    }

    /// Takes the notes about revocations out of an import, and passes them to the account.
    async fn extract_revocations(&self, messages: &mut Vec<Vec<u8>>) -> Result<(), RoomError> {
        let Some(team) = self.slot.access.team() else { return Ok(()) };
        let Some(node) = self.shared.overlay() else { return Ok(()) };
        let notes: Vec<Vec<u8>> = messages.extract_if(.., |bytes| as_revocations(bytes).is_some()).collect();
        for bytes in &notes {
            let Some(note) = as_revocations(bytes) else { continue };
            if !self.shared.verifier.verify_one(&note) {
                continue;
            }
            let (ids, _) = note.body().as_chunks::<32>();
            let ids = ids.iter().copied().map(EntryId).collect();
            node.note(AccountInput::Team(team, TeamInput::Importing(self.slot.id.topic(), ids))).await?;
        }
        Ok(())
    }

    /// Exports only this slot. In a room that forgets, that is the anchor, without its periods.
    pub(crate) async fn export_slot(&self, before: Option<Key>, max_bytes: usize) -> Result<ExportPage, RoomError> {
        let max_bytes = max_bytes.min(MAX_CARRY_PAGE);
        let (messages, next) = self.store()?.page_down(self.slot.number, before, max_bytes).await?;
        Ok(ExportPage { messages, next })
    }

    /// Imports messages, each given by its complete bytes, in any order. Returns how many were new, known or refused.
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
    /// use distchat_node::{Imported, Node, bundle::{Part, Reader}};
    ///
    /// # let config = Node::builder().memory(true).offline(true);
    /// # let file: &[u8] = b"";
    /// let node = config.start().await?;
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
    pub async fn import(&self, mut messages: Vec<Vec<u8>>) -> Result<Imported, RoomError> {
        Box::pin(self.extract_revocations(&mut messages)).await?;
        let is_new_mail = false;
        self.import_as(messages, is_new_mail).await
    }

    /// Like [`Room::import`], without looking for notes about revocations. `is_new_mail` marks the first page of a new
    /// fetch from a relay's mailbox: the previous fetch had reached the mailbox's end, so its catch-up is over.
    pub(crate) async fn import_as(&self, messages: Vec<Vec<u8>>, is_new_mail: bool) -> Result<Imported, RoomError> {
        // An empty message costs something, too.
        let bytes = messages.iter().map(|message| message.len().max(1)).sum();
        if bytes > MAX_CARRY_PAGE {
            return Err(RoomError::PageTooLong { bytes, max: MAX_CARRY_PAGE });
        }
        let messages = Arc::new(messages);
        let _turn = self.slot.importing.lock().await;
        self.call(|reply| RoomCommand::Import { messages: messages.clone(), is_new_mail, reply }).await
    }
}
