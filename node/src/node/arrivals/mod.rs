//! A room's lines in the order of their arrival, for programs that must miss none.

mod reading;

use std::time::Duration;

use distchat_crdt::RoomName;

use super::Node;
use crate::{
    model::{
        cursor::{ArrivalPage, Cursor, CursorError, short},
        error::RoomError,
        event::Event,
        update::Update,
    },
    room::Room,
    util::time::now_ms,
};

/// How many lines a page has at most.
const MAX_PAGE: usize = 256;
/// No update says that a request was accepted, or that a pending line counts now. So these are looked at again.
const UNDECIDED: Duration = Duration::from_secs(1);
const IDLE: Duration = Duration::from_secs(30);

/// The lines of an open room in the order in which they reached this device: see [`Node::arrivals`].
///
/// A key cannot say where to resume, because a line that was written offline lands in the middle of the transcript. A [`Cursor`]
/// can, also after a restart or a removal. Own and muted lines are included. Deleted ones and those of a team's former members are
/// not, and a stranger's direct messages come once they are accepted.
///
/// Save the cursor after handling a line, and answer with [`Room::post_once`]: then a crash neither skips nor repeats an answer.
///
/// ```
/// # #[tokio::main]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let node = distchat_node::Node::builder().memory(true).offline(true).start().await?;
/// let room = node.open_room(&"general".parse()?).await?;
/// let arrivals = node.arrivals(room.name());
/// let saved = arrivals.end().await?.to_string();
/// room.post(&distchat_node::Post::text("!ping")).await?;
///
/// let page = arrivals.wait(&saved.parse()?, 100).await?;
/// assert_eq!(page.lines[0].line.body.text(), "!ping");
/// assert!(arrivals.read(&page.cursor, 100).await?.lines.is_empty());
/// # node.shutdown().await;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Arrivals {
    node: Node,
    room: RoomName,
    with_history: bool,
}

impl Arrivals {
    pub(super) fn new(node: Node, room: RoomName) -> Self {
        Self { node, room, with_history: false }
    }

    /// Whether to include the [history](crate::Arrival::history). Without it, a bot that joins answers no old commands.
    #[must_use]
    pub fn with_history(self, with_history: bool) -> Self {
        Self { with_history, ..self }
    }

    /// Returns the cursor after all lines that are here now.
    ///
    /// # Errors
    /// If the room is not open, or cannot be read.
    pub async fn end(&self) -> Result<Cursor, CursorError> {
        self.in_room(|room| async move { Ok(reading::end(&self.node, &room).await?) }).await
    }

    /// Returns at most so many lines after a cursor, and never more than 256.
    ///
    /// # Errors
    /// As for [`Self::end`], if the cursor is another room's, and at the end of a room in which nothing can arrive any more.
    pub async fn read(&self, after: &Cursor, at_most: usize) -> Result<ArrivalPage, CursorError> {
        self.in_room(|room| async move {
            let lineage = &room.slot().access.lineage;
            let mut rooms = lineage.earlier.iter().map(|it| it.full_name.topic).chain([lineage.topic]).map(short);
            if !rooms.any(|room| room == after.room || after.parts.contains_key(&room)) {
                return Err(CursorError::OtherRoom(room.name().clone()));
            }
            let page = reading::page(&self.node, &room, after, at_most.clamp(1, MAX_PAGE), self.with_history).await?;
            let account = self.node.0.account.read();
            if page.cursor == *after
                && account.teams.state(lineage.team).is_some_and(|it| it.former.contains_key(&account.me))
            {
                // Nothing will arrive any more, and this says why.
                room.check_writable()?;
            }
            match self.node.current_room(lineage.topic) {
                Some((next, _)) if page.cursor == *after && room.slot().access.is_replaced && next.team().is_some() => {
                    Err(CursorError::Continued(next))
                }
                _ => Ok(page),
            }
        })
        .await
    }

    /// Like [`Self::read`], but waits until the cursor moves. Dropping the future loses nothing.
    ///
    /// # Errors
    /// As for [`Self::read`].
    pub async fn wait(&self, after: &Cursor, at_most: usize) -> Result<ArrivalPage, CursorError> {
        loop {
            let mut updates = self.node.hub().subscribe_to_lines();
            let page = self.read(after, at_most).await?;
            if page.cursor != *after {
                return Ok(page);
            }
            let alias = self.node.0.account.read().rooms.alias(&self.room);
            let changed = async {
                while let Some(update) = updates.next().await {
                    match update {
                        Update::Line { room, .. } | Update::Event(Event::Room { room, .. }) if room == alias => break,
                        Update::Event(Event::Lagged { .. }) => break,
                        _ => {}
                    }
                }
            };
            let has_pending = after.parts.values().any(|part| !part.pending.is_empty());
            let is_recent = u128::from(now_ms().abs_diff(after.read_ms)) < IDLE.as_millis();
            let is_undecided = after.parts.is_empty() || (has_pending && is_recent);
            tokio::time::timeout(if is_undecided { UNDECIDED } else { IDLE }, changed).await.ok();
        }
    }

    /// Tries again if the room gets a successor meanwhile, or one of its periods is erased.
    async fn in_room<T, F>(&self, read: impl Fn(Room) -> F) -> Result<T, CursorError>
    where
        F: Future<Output = Result<T, CursorError>>,
    {
        let mut result = Err(RoomError::Closed.into());
        for _ in 0..3 {
            result = match self.node.room(&self.room) {
                Some(room) => Box::pin(read(room)).await,
                None if self.node.0.stop.is_cancelled() => return Err(RoomError::Closed.into()),
                None => Err(RoomError::Left(self.node.0.account.read().rooms.shown(&self.room)).into()),
            };
            if !matches!(result, Err(CursorError::Room(RoomError::Left(_) | RoomError::Closed))) {
                break;
            }
            self.node.0.in_turn(async {}).await.ok();
        }
        result
    }
}
