//! How a node tells its users what happens.
//!
//! A *reader* is any stream of updates. A *subscriber* is a reader that wants complete lines and their changes. A *notice* is
//! an update about the node, a room or a peer. The *backlog* keeps the first updates for readers that come after the start.

mod backlog;
pub(crate) mod trace;

use std::{
    collections::VecDeque,
    pin::Pin,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError, RwLock, RwLockReadGuard},
    task::{Context, Poll},
};

use distchat_crdt::{AuthorId, Fingerprint, Key, RoomName};
use futures::{Stream, StreamExt, stream};
use libp2p::{Multiaddr, PeerId};
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;

use self::{
    backlog::Backlog,
    trace::{Trace, Tracers},
};
use super::{
    error::Code,
    event::{Reaction, RoomState, RoomTopic},
    file::FileStatus,
    home::HeldPeer,
    line::{Change, Line},
    post::{Record, Revision},
    presence::Typist,
    private::{Contact, Invitation, Move, relay::RelayProposal},
    serial::as_text,
    state::StateChange,
};

/// How many events a reader may fall behind before it misses some. [`Update::Lagged`] reports how many it missed.
const EVENT_BUFFER: usize = 32 * 1024;

/// How many warnings are kept for a node's first reader. The log has any further ones.
const MAX_EARLY_WARNINGS: usize = 256;

/// Something that happened on a node or in one of its rooms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Update {
    /// A room was opened, or changed its state.
    Room {
        /// Which room.
        room: RoomName,
        /// How many messages the room holds.
        messages: u64,
        /// The room's fingerprint.
        fingerprint: Fingerprint,
        /// The new state.
        state: RoomState,
    },
    /// An author has a display name from a place in the transcript on. Messages after that place may have been shown
    /// already, because a name can arrive later than the messages written under it.
    Named {
        /// In which room.
        room: RoomName,
        /// Which author.
        author: AuthorId,
        /// The place from which the name applies, until the author's next name.
        from: Key,
        /// The name. Never empty.
        nick: String,
    },
    /// Another author's node has confirmed that it has on disk everything written here since this node started, up to
    /// and including one message. Only sent while receipts are wanted: see [`crate::Room::receipt`].
    Receipt {
        /// In which room.
        room: RoomName,
        /// The author whose node confirmed it.
        author: AuthorId,
        /// The last confirmed message.
        through: Key,
    },
    /// An author reacted to a message, or withdrew a reaction.
    Reacted {
        /// In which room.
        room: RoomName,
        /// The reaction.
        reaction: Reaction,
    },
    /// An author set or removed the topic of a room.
    Topic {
        /// Which room.
        room: RoomName,
        /// The topic. It may be out of date already, if another one has a later place in the transcript.
        topic: RoomTopic,
    },
    /// A peer connected, proved who its author is, or disconnected.
    Peer {
        /// Which peer.
        #[serde(with = "as_text")]
        peer_id: PeerId,
        /// The peer's author, once proven.
        author: Option<AuthorId>,
        /// Whether the peer is connected.
        connected: bool,
        /// The peer's current or last address.
        address: Multiaddr,
    },
    /// This node and a peer were found to hold the same messages of a room.
    Synced {
        /// Which room.
        room: RoomName,
        /// Which peer.
        #[serde(with = "as_text")]
        peer_id: PeerId,
        /// How many messages this node received in the session that found this.
        received: u64,
        /// How many messages it sent.
        sent: u64,
        /// The fingerprint that both have.
        fingerprint: Fingerprint,
    },
    /// This computer's clock is off by more than 30 seconds, or differs by that much from the only other clocks known.
    /// Each offset is reported once a day, or again after the clock was set.
    ClockOff {
        /// How far this computer's clock is ahead, in milliseconds.
        offset_ms: i64,
    },
    /// An author's key was used in two places: two different messages have the same sequence number.
    Forked {
        /// In which room.
        room: RoomName,
        /// Which author.
        author: AuthorId,
    },
    /// This reader was too slow and missed events. The messages can still be read from the rooms.
    Lagged {
        /// How many events it missed.
        missed: u64,
    },
    /// Something that the user should know.
    Warning {
        /// A short name for programs.
        code: Code,
        /// What is wrong and what to do.
        message: String,
    },
    /// The lines of a room have changed.
    Line {
        /// Which room.
        room: RoomName,
        /// How.
        change: Change,
    },
    /// An application's record is on disk. Its place may be anywhere in the room's order.
    Record {
        /// In which room.
        room: RoomName,
        /// The record.
        record: Record,
    },
    /// A line was edited or deleted. If the line arrives after its revision, this comes after the line.
    Revised {
        /// In which room.
        room: RoomName,
        /// What holds now.
        revision: Revision,
    },
    /// An author wants to begin a conversation.
    Request(Contact),
    /// An invitation to a private room has come.
    Invited(Box<Invitation>),
    /// Another node has own messages of a conversation in an envelope, and will pass it on.
    Carried {
        /// The conversation.
        room: RoomName,
        /// The messages.
        keys: Vec<Key>,
    },
    /// An alias stands for the successor of its private room from now on.
    Replaced {
        /// The alias.
        room: RoomName,
        /// The alias that the old room has now.
        old: RoomName,
    },
    /// A fetch has begun, waits, or has ended. Its progress in between is not reported.
    Transfer {
        /// In which room.
        room: RoomName,
        /// The file and its new state.
        status: Box<FileStatus>,
    },
    /// A stranger is held back from a public room. This comes once for each room and network, and not after
    /// [`crate::Node::keep_held`].
    Held(Box<HeldPeer>),
    /// Another member has moved a private room to a successor.
    Moved(Box<Move>),
    /// The [state of the profile](crate::Node::state) has changed.
    State(StateChange),
    /// Somebody has begun or stopped typing, or a guest has come or gone: see [`crate::Room::members`]. While anybody types,
    /// this is repeated every [`Typist::RENEWAL`].
    Presence {
        /// In which room.
        room: RoomName,
        /// Who is typing now, at most 64.
        typing: Vec<Typist>,
    },
    /// Another member has chosen a relay for a private room.
    RelayProposed(Box<RelayProposal>),
    /// A [team](crate::Teams::list) has changed.
    Team {
        /// Its name.
        team: String,
        /// What users should be told, if anything.
        event: Option<Box<super::team::TeamEvent>>,
    },
    /// The user should be notified of an unread line. Lines that arrive together give one notification for each author, and
    /// five at most. It needs [`crate::Inbox::start_notifications`].
    Notification {
        /// In which room.
        room: RoomName,
        /// The line.
        line: Box<Line>,
    },
    /// A thread has new replies.
    Thread {
        /// In which room.
        room: RoomName,
        /// Its first line, with the number of [replies](Line::replies).
        root: Box<Line>,
    },
    /// Unread lines arrive that the user has missed, unlike those that arrive live. Their changes follow. The
    /// newest lines may come first, so this may be repeated with an earlier one.
    Missed {
        /// In which room.
        room: RoomName,
        /// The first of them.
        first: Key,
    },
    /// The [inbox](crate::Inbox) has new items, or items were marked.
    Inbox {
        /// Of which room.
        room: RoomName,
    },
    /// The [gaps](crate::Node::gaps) have changed.
    Gaps {
        /// Of which room.
        room: RoomName,
    },
    /// A peer has answered at an address that was given to [`crate::Node::remember`]. This comes only at its first answer.
    Reached {
        /// The address, without a peer id.
        address: Multiaddr,
    },
    /// How messages have come. It needs [`crate::Node::trace`].
    Trace {
        /// In which room.
        room: RoomName,
        /// What has happened.
        trace: Trace,
    },
}

impl Update {
    /// The room in which this happened, if it concerns one.
    pub fn room(&self) -> Option<&RoomName> {
        match self {
            Self::Room { room, .. }
            | Self::Named { room, .. }
            | Self::Receipt { room, .. }
            | Self::Reacted { room, .. }
            | Self::Topic { room, .. }
            | Self::Synced { room, .. }
            | Self::Forked { room, .. }
            | Self::Line { room, .. }
            | Self::Record { room, .. }
            | Self::Revised { room, .. }
            | Self::Carried { room, .. }
            | Self::Replaced { room, .. }
            | Self::Transfer { room, .. }
            | Self::Presence { room, .. }
            | Self::Notification { room, .. }
            | Self::Thread { room, .. }
            | Self::Missed { room, .. }
            | Self::Inbox { room, .. }
            | Self::Gaps { room, .. }
            | Self::Trace { room, .. } => Some(room),
            Self::Held(peer) => Some(&peer.room),
            Self::Moved(moved) => Some(&moved.room),
            Self::RelayProposed(proposal) => Some(&proposal.room),
            Self::State(change) => change.room(),
            Self::Peer { .. }
            | Self::ClockOff { .. }
            | Self::Lagged { .. }
            | Self::Warning { .. }
            | Self::Request(_)
            | Self::Invited(_)
            | Self::Team { .. }
            | Self::Reached { .. } => None,
        }
    }

    /// Whether it is about the node, a room or a peer, and not about what people write.
    fn is_notice(&self) -> bool {
        !matches!(
            self,
            Self::Line { .. }
                | Self::Missed { .. }
                | Self::Thread { .. }
                | Self::Record { .. }
                | Self::Revised { .. }
                | Self::Presence { .. }
                | Self::Trace { .. }
                | Self::Named { .. }
                | Self::Reacted { .. }
                | Self::Receipt { .. }
                | Self::Topic { .. }
        )
    }
}

/// A [`Stream`] of what happens from the moment at which it was made. Nothing waits for a slow reader: it misses items, and
/// is told so. Only that of a [`crate::Log`] begins with the past, and misses nothing. It ends when the node has shut down, and
/// may be polled after that.
pub struct Subscription<T>(Pin<Box<dyn Stream<Item = T> + Send + Sync>>);

impl<T> Subscription<T> {
    pub(crate) fn new(stream: impl Stream<Item = T> + Send + Sync + 'static) -> Self {
        Self(Box::pin(stream.fuse()))
    }

    /// Returns the next item, or `None` at the end. Cancel safe.
    pub async fn next(&mut self) -> Option<T> {
        self.0.next().await
    }
}

impl<T> Stream for Subscription<T> {
    type Item = T;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<T>> {
        self.0.poll_next_unpin(context)
    }
}

impl<T> std::fmt::Debug for Subscription<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Subscription").finish_non_exhaustive()
    }
}

/// Distributes events to all readers. Nothing waits for a slow reader: it misses events, and is told how many.
#[derive(Debug)]
pub(crate) struct EventHub {
    channels: RwLock<Option<Channels>>,
    /// The warnings of the node's start, when nobody can subscribe yet. `None` once the first reader has taken them.
    early: Mutex<Option<VecDeque<Update>>>,
    /// Locked while an update is sent, and while a reader that begins with the backlog is made. So such a reader gets each
    /// update once: from the backlog or from its channel.
    backlog: Mutex<Backlog>,
    /// Counts the subscribers: each holds a clone, besides this one.
    subscribers: Arc<()>,
    pub(crate) tracers: Tracers,
}

/// A channel takes megabytes, so it is made for its first reader.
#[derive(Debug, Default)]
struct Channels {
    all: OnceLock<broadcast::Sender<Update>>,
    notices: OnceLock<broadcast::Sender<Update>>,
}

/// What a reader needs.
#[derive(Clone, Copy)]
enum Interest {
    /// All updates, with complete lines and their changes. Such a reader is a subscriber.
    All,
    Notices,
}

/// What a new reader does with the warnings that were emitted before anybody could read them.
#[derive(Clone, Copy)]
enum EarlyWarnings {
    Take,
    Leave,
}

impl EventHub {
    pub(crate) fn new() -> Self {
        Self {
            channels: RwLock::new(Some(Channels::default())),
            early: Mutex::new(Some(VecDeque::new())),
            backlog: Mutex::default(),
            subscribers: Arc::default(),
            tracers: Tracers::default(),
        }
    }

    /// The channels to the readers, or `None` after the end.
    fn channels(&self) -> RwLockReadGuard<'_, Option<Channels>> {
        self.channels.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn backlog(&self) -> MutexGuard<'_, Backlog> {
        self.backlog.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn begin_backlog(&self) {
        *self.backlog() = Backlog::recording();
    }

    pub(crate) fn drop_backlog(&self) {
        *self.backlog() = Backlog::default();
    }

    /// Whether anybody wants complete lines and their changes, which cost queries to the store.
    /// A recording backlog counts as a subscriber.
    pub(crate) fn has_subscribers(&self) -> bool {
        Arc::strong_count(&self.subscribers) > 1 || self.backlog().is_recording()
    }

    /// Whether anybody would get a line.
    pub(crate) fn has_readers(&self) -> bool {
        if self.backlog().is_recording() {
            return true;
        }
        let guard = self.channels();
        let Some(channels) = &*guard else { return false };
        channels.all.get().is_some_and(|all| all.receiver_count() > 0)
    }

    /// Returns a reader of all updates. The first one also gets the warnings so far.
    pub(crate) fn subscribe(&self) -> Subscription<Update> {
        self.reader(Interest::All, EarlyWarnings::Take)
    }

    /// Like [`Self::subscribe`], beginning with the backlog.
    pub(crate) fn subscribe_from_start(&self) -> Subscription<Update> {
        let backlog = self.backlog();
        let earlier: Vec<Update> = backlog.all().collect();
        Subscription::new(stream::iter(earlier).chain(self.subscribe()))
    }

    /// Like [`Self::subscribe`], but leaves the warnings to another reader.
    pub(crate) fn subscribe_to_lines(&self) -> Subscription<Update> {
        self.reader(Interest::All, EarlyWarnings::Leave)
    }

    /// Like [`Self::subscribe`], for a reader that needs only notices. It begins with those of the backlog.
    pub(crate) fn subscribe_to_notices(&self) -> Subscription<Update> {
        let backlog = self.backlog();
        let later = self.reader(Interest::Notices, EarlyWarnings::Take);
        let earlier: Vec<Update> = backlog.notices().collect();
        Subscription::new(stream::iter(earlier).chain(later))
    }

    fn reader(&self, interest: Interest, early_warnings: EarlyWarnings) -> Subscription<Update> {
        let subscriber = matches!(interest, Interest::All).then(|| self.subscribers.clone());
        let mut early = self.early.lock().unwrap_or_else(PoisonError::into_inner);
        // After the end, the reader gets a channel that is closed already.
        let receiver = match &*self.channels() {
            Some(channels) => {
                let channel = match interest {
                    Interest::All => &channels.all,
                    Interest::Notices => &channels.notices,
                };
                channel.get_or_init(|| broadcast::Sender::new(EVENT_BUFFER)).subscribe()
            }
            None => {
                let (_, closed) = broadcast::channel(1);
                closed
            }
        };
        // The stream owns `subscriber`, so that the reader is counted until the stream is dropped.
        let updates = stream::unfold((receiver, subscriber), async |(mut receiver, subscriber)| {
            let update = match receiver.recv().await {
                Ok(update) => update,
                Err(broadcast::error::RecvError::Lagged(missed)) => Update::Lagged { missed },
                Err(broadcast::error::RecvError::Closed) => return None,
            };
            Some((update, (receiver, subscriber)))
        });
        let warnings = match early_warnings {
            EarlyWarnings::Take => early.take().unwrap_or_default(),
            EarlyWarnings::Leave => VecDeque::new(),
        };
        Subscription::new(stream::iter(warnings).chain(updates))
    }

    /// Sends an update to all readers. A warning is kept instead, while the early warnings have not been taken.
    pub(crate) fn emit(&self, update: Update) {
        let mut backlog = self.backlog();
        if let Update::Warning { code, message } = &update
            && let Some(early) = &mut *self.early.lock().unwrap_or_else(PoisonError::into_inner)
        {
            if early.len() < MAX_EARLY_WARNINGS {
                early.push_back(update);
            } else {
                tracing::warn!(%code, "{message}");
            }
        } else if let Some(Channels { all, notices }) = &*self.channels() {
            // A channel is made for its first reader.
            let has_had_reader = all.get().is_some() || notices.get().is_some();
            backlog.record(&update, has_had_reader);
            // Sending fails if all readers are gone, which is no error.
            if let Some(notices) = notices.get()
                && update.is_notice()
            {
                notices.send(update.clone()).ok();
            }
            if let Some(all) = all.get() {
                all.send(update).ok();
            }
        }
    }

    pub(crate) fn warn(&self, code: Code, message: String) {
        self.emit(Update::Warning { code, message });
    }

    /// Closes the channels: readers get the events so far, and then learn that no more will follow.
    pub(crate) fn end(&self) {
        *self.channels.write().unwrap_or_else(PoisonError::into_inner) = None;
    }
}
