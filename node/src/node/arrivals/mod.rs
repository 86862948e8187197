//! A room's lines in the order of their arrival, for programs that must miss none.

mod reading;

use std::{sync::Arc, time::Duration};

use distchat_crdt::RoomName;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::{account_file::AccountFile, opening::Turns, registry::OpenRooms, wiring::Wiring};
use crate::{
    account::plan::AccessPlan,
    model::{
        cursor::{ArrivalPage, Cursor, CursorError, short},
        error::RoomError,
        update::{EventHub, Update},
    },
    room::Room,
    store::Store,
    util::time::now_ms,
};

/// How many lines a page has at most.
const MAX_PAGE: usize = 256;
/// How often a waiting reader polls while the user may accept a contact request, or a *pending* line may come to count,
/// such as one whose author's join has not arrived. No update reports these changes.
const UNDECIDED_POLL: Duration = Duration::from_secs(1);
/// How often a waiting reader polls otherwise.
const IDLE_POLL: Duration = Duration::from_secs(30);
/// How often a read is tried if its room is closed meanwhile.
const MAX_READ_ATTEMPTS: usize = 3;

/// What the readers of all rooms use.
pub(super) struct ArrivalReader {
    account: Arc<AccountFile>,
    plan: watch::Receiver<Arc<AccessPlan>>,
    rooms: OpenRooms,
    turns: Turns,
    store: Store,
    events: Arc<EventHub>,
    stop: CancellationToken,
}

impl ArrivalReader {
    pub(super) fn new(wiring: &Wiring) -> Self {
        Self {
            account: wiring.account.clone(),
            plan: wiring.shared.plan.subscribe(),
            rooms: wiring.rooms.clone(),
            turns: wiring.turns.clone(),
            store: wiring.shared.store.clone(),
            events: wiring.shared.events.clone(),
            stop: wiring.stop.clone(),
        }
    }

    /// Fails if nothing will arrive in a room any more, and says why.
    fn check_not_ended(&self, room: &Room) -> Result<(), CursorError> {
        let access = &room.slot().access;
        let account = self.account.read();
        let team = account.teams.state(access.lineage.team);
        let is_former_member = team.is_some_and(|team| team.former.contains_key(&account.me));
        if is_former_member {
            // This fails, with an error that says whether the user has left or was removed.
            room.check_writable()?;
        }
        if access.is_replaced
            && let Some(successor) = account.rooms.last_of(access.lineage.topic)
            && successor.alias.team().is_some()
        {
            return Err(CursorError::Continued(successor.alias.name()));
        }
        Ok(())
    }
}

/// The lines of an open room in the order in which they reached this device: see [`Node::arrivals`](crate::Node::arrivals).
///
/// A key cannot say where to resume, because a line that was written offline lands in the middle of the transcript. A [`Cursor`]
/// can, also after a restart or a removal.
///
/// Own and muted lines are included. Deleted lines and those of a team's former members are left out. A stranger's
/// direct messages come once the user has accepted them.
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
#[derive(Clone)]
pub struct Arrivals {
    reader: Arc<ArrivalReader>,
    room: RoomName,
    with_history: bool,
}

impl std::fmt::Debug for Arrivals {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Arrivals")
            .field("room", &self.room)
            .field("with_history", &self.with_history)
            .finish_non_exhaustive()
    }
}

impl Arrivals {
    pub(super) fn new(reader: Arc<ArrivalReader>, room: RoomName) -> Self {
        Self { reader, room, with_history: false }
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
        self.in_room(|room| async move { Ok(reading::end(&room).await?) }).await
    }

    /// Returns up to `at_most` lines after a cursor, and never more than 256.
    ///
    /// # Errors
    /// As for [`Self::end`], if the cursor is another room's, and at the end of a room in which nothing can arrive any more.
    pub async fn read(&self, after: &Cursor, at_most: usize) -> Result<ArrivalPage, CursorError> {
        self.in_room(|room| async move {
            if !is_cursor_of(after, &room) {
                return Err(CursorError::OtherRoom(room.name().clone()));
            }
            let at_most = at_most.clamp(1, MAX_PAGE);
            let page = reading::page(&self.reader, &room, after, at_most, self.with_history).await?;
            let is_at_end = page.cursor == *after;
            if is_at_end {
                self.reader.check_not_ended(&room)?;
            }
            Ok(page)
        })
        .await
    }

    /// Like [`Self::read`], but waits until the cursor moves. Dropping the future loses nothing.
    ///
    /// # Errors
    /// As for [`Self::read`].
    pub async fn wait(&self, after: &Cursor, at_most: usize) -> Result<ArrivalPage, CursorError> {
        loop {
            let mut updates = self.reader.events.subscribe_to_lines();
            let page = self.read(after, at_most).await?;
            if page.cursor != *after {
                return Ok(page);
            }
            let alias = self.reader.account.read().rooms.alias(&self.room);
            let changed = async {
                while let Some(update) = updates.next().await {
                    match update {
                        Update::Line { room, .. } | Update::Room { room, .. } if room == alias => break,
                        Update::Lagged { .. } => break,
                        _ => {}
                    }
                }
            };
            // Pending lines are polled for quickly only while the cursor's last line is recent.
            let has_pending = after.parts.values().any(|part| !part.pending.is_empty());
            let is_recent = u128::from(now_ms().abs_diff(after.read_ms)) < IDLE_POLL.as_millis();
            let is_undecided = after.awaits_acceptance() || (has_pending && is_recent);
            let pause = if is_undecided { UNDECIDED_POLL } else { IDLE_POLL };
            tokio::time::timeout(pause, changed).await.ok();
        }
    }

    /// Runs `read` on the open room. Tries again if the room gets a successor meanwhile, or one of its periods is erased.
    async fn in_room<T, F>(&self, read: impl Fn(Room) -> F) -> Result<T, CursorError>
    where
        F: Future<Output = Result<T, CursorError>>,
    {
        let mut result = Err(RoomError::Closed.into());
        for _ in 0..MAX_READ_ATTEMPTS {
            result = match self.reader.rooms.get(&self.room) {
                Some(room) => Box::pin(read(room)).await,
                None if self.reader.stop.is_cancelled() => return Err(RoomError::Closed.into()),
                None => Err(RoomError::Left(self.reader.account.read().rooms.shown(&self.room)).into()),
            };
            if !matches!(result, Err(CursorError::Room(RoomError::Left(_) | RoomError::Closed))) {
                break;
            }
            self.reader.turns.await_queued().await;
        }
        result
    }
}

/// Whether a cursor was made in a room, or in one of its earlier rooms.
fn is_cursor_of(cursor: &Cursor, room: &Room) -> bool {
    let lineage = &room.slot().access.lineage;
    let earlier = lineage.earlier.iter().map(|earlier| earlier.full_name.topic);
    let mut ids = earlier.chain([lineage.topic]).map(short);
    ids.any(|id| id == cursor.room || cursor.parts.contains_key(&id))
}
