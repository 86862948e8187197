//! The part of a room that outlives its task: the mailbox, the state, and the commits on their way to the disk.

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU32, Ordering},
    },
    time::Duration,
};

use distchat_crdt::{
    AuthorId, Commit, Fingerprint, Key, Keypair, Message, RoomId, RoomName, Timestamp,
    sync::{Imported, SyncState},
};
use libp2p::PeerId;
use tokio::{
    sync::{mpsc, oneshot, watch},
    time::Instant,
};
use tokio_util::sync::CancellationToken;

use super::{
    Access, Detail,
    guest::{GuestTips, LastMessage},
    own_posts::OwnPosts,
    periods::Series,
    sleep::{Asleep, SleepState, Wakes},
};
use crate::model::update::Update;
use crate::{
    model::{
        error::RoomError,
        event::{self, FingerprintInfo, RoomInfo, RoomState, Statistics},
        line::{Line, Page},
        post::PostToken,
    },
    net::{self, Guard, Inbox, InputSender, Inputs, Network, RoomWaker},
    store::{Frontier, RoomNo, Store},
    util::{
        backoff::Backoff,
        restart::{Decision, Intensity},
        time::now_ms,
    },
};

/// How many commands the mailbox holds. When it is full, callers wait.
const COMMAND_CAPACITY: usize = 256;
/// How far ahead of the clock a message may be dated before it counts as future-dated, in milliseconds.
const MAX_AHEAD_MS: i64 = 2 * 60 * 1000;
/// How many network inputs the mailbox holds. Further ones wait in the network part, in one queue for each peer. So a
/// flood from other peers delays a peer's input by no more than what this mailbox holds.
const INPUT_CAPACITY: usize = 16;

/// The handle of a room that stays off the network.
const NO_HANDLE: u32 = u32::MAX;

/// A room as the rest of the node knows it. It outlives crashes of the room's task.
pub(crate) struct Slot {
    pub(crate) name: RoomName,
    pub(crate) id: RoomId,
    pub(crate) access: Access,
    /// The history that holds the room, and its number there.
    pub(crate) store: Store,
    pub(crate) number: RoomNo,
    /// Set only in a successor or an anchor, which stands for all parts of its room.
    pub(super) series: Option<Box<Series>>,
    commands: mpsc::Sender<Box<RoomCommand>>,
    /// Held while a command is given: see [`Slot::give`].
    turn: tokio::sync::Mutex<()>,
    /// Held during an import, so that one page at a time is in memory.
    pub(super) importing: tokio::sync::Mutex<()>,
    /// Held from reading an author's reactions until the changed ones are on disk, so that no change is lost.
    pub(super) reacting: tokio::sync::Mutex<()>,
    inputs: InputSender,
    sleep_state: Arc<SleepState>,
    /// The receiving ends. The task holds the lock while it runs. If it crashes, the next task takes what is left in
    /// the mailbox.
    pub(crate) mailbox: tokio::sync::Mutex<RoomMailbox>,
    pub(crate) status: watch::Sender<Status>,
    /// Separate from the status, which changes all the time. Callers that wait for an answer watch the state, and must
    /// not be woken by every message.
    pub(crate) state: watch::Sender<RoomState>,
    /// How many receipts have arrived. [`super::Room::on_disks`] waits for changes.
    pub(crate) receipts: watch::Sender<u64>,
    pub(super) statistics: watch::Sender<Statistics>,
    pub(super) guests: GuestTips,
    /// Ends the task for good.
    pub(crate) stop: CancellationToken,
    /// The recent crashes of the room's task, including those before it last slept.
    intensity: Mutex<Intensity>,
    /// How long to wait before the history is read again from a disk that has failed.
    backoff: Mutex<Backoff>,
    /// The handle by which the network knows the room. It changes each time the room joins.
    handle: AtomicU32,
    /// Whether users have been told that the room is open.
    opened: AtomicBool,
    /// The task has crashed repeatedly. So the next one examines each message before it opens the room.
    needs_message_check: AtomicBool,
    /// The message that caused the crashes was found, so they do not count any more.
    crash_cause_found: AtomicBool,
    handover: Mutex<Handover>,
}

pub(crate) struct RoomMailbox {
    /// Boxed, because even an empty channel of tokio has space for 32 values.
    pub(crate) commands: mpsc::Receiver<Box<RoomCommand>>,
    pub(crate) inputs: Inputs,
}

/// What a restarted task needs to know from the one before it.
struct Handover {
    /// The commits that were not reported to users yet, oldest first.
    unannounced: VecDeque<Arc<Unannounced>>,
    /// The newest message shown to users. `None` until the room is loaded for the first time.
    newest_shown: Option<Key>,
    own_posts: OwnPosts,
}

/// A commit that was not reported to users yet. If the task crashes after the commit is on disk, the next task reports
/// it.
pub(crate) struct Unannounced {
    pub(crate) commit: Arc<Commit>,
    /// When the messages arrived, in milliseconds since 1970, and the frontier at that time.
    pub(crate) arrived_ms: u64,
    pub(crate) frontier: Frontier,
    /// The authors whose keys turned out to be used in two places.
    pub(crate) forked: Vec<AuthorId>,
    /// Set by the store's thread once the commit is on disk.
    pub(crate) durable: AtomicBool,
}

/// A summary of the room, which can be read without waiting for its task.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    pub(crate) messages: u64,
    pub(crate) fingerprint: Fingerprint,
    pub(crate) sync: SyncState,
    pub(crate) missing: u64,
    /// How far the horizon is ahead of this computer's clock. Messages dated after the horizon are future-dated.
    pub(crate) horizon_ms: i64,
    /// How far this computer's clock is off, by those of the peers.
    pub(crate) clock_off_ms: Option<i64>,
    pub(crate) own_nick: Option<String>,
    pub(crate) peers: Vec<RoomPeer>,
}

/// A peer that is in the room.
#[derive(Clone, Debug)]
pub(crate) struct RoomPeer {
    pub(crate) peer: PeerId,
    pub(crate) author: AuthorId,
    pub(crate) clock_offset_ms: Option<i64>,
}

/// Where the answer to a command goes.
pub(super) type Reply<T> = oneshot::Sender<Result<T, RoomError>>;

/// The caller that waits for its messages to be on disk.
pub(crate) struct Poster {
    /// How many messages the caller posts. They follow each other in one commit.
    pub(super) count: usize,
    pub(super) token: Option<PostToken>,
    pub(super) reply: Reply<Vec<Message>>,
}

/// When a conversation contacts the other author.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum GreetPartner {
    /// Only if it has a message, so that merely opening it makes no contact request.
    IfNotEmpty,
    /// Even if it is empty, because the other author has asked for it.
    Always,
}

/// A post as the replica takes it.
pub(crate) type KindAndBody = (u32, Vec<u8>);

/// A request from the room's users to its task.
pub(crate) enum RoomCommand {
    Post { posts: Vec<KindAndBody>, must_leave_space: bool, poster: Poster },
    PostAs { signer: Arc<Keypair>, prev: LastMessage, kind: u32, body: Vec<u8>, poster: Poster },
    Lines { page: Page, detail: Detail, reply: Reply<Vec<Line>> },
    Changed(Key),
    Members { at_most: usize, reply: Reply<Vec<event::Member>> },
    Fingerprint { reply: Reply<FingerprintInfo> },
    HasHoles { from_ms: u64, until_ms: u64, reply: Reply<bool> },
    Delivered { reply: Reply<bool> },
    Receipts { of: Vec<Key>, reply: Reply<Vec<Option<event::Receipt>>> },
    Import { messages: Arc<Vec<Vec<u8>>>, is_new_mail: bool, reply: Reply<Imported> },
    Greet { when: GreetPartner, reply: Reply<()> },
    CompareAnew { reply: Reply<()> },
    AwaitCommands { reply: Reply<()> },
    SignErasures { reply: Reply<()> },
    Crash,
}

impl RoomMailbox {
    pub(super) fn is_empty(&self) -> bool {
        self.commands.is_empty() && self.inputs.is_empty()
    }
}

impl Slot {
    /// Creates the slot of a room that is being opened. `me` is this node's peer id, and `own_posts` what was written
    /// in the room while it was open before.
    pub(crate) fn new(
        access: Access,
        (store, number): (Store, RoomNo),
        stop: CancellationToken,
        me: &PeerId,
        wakes: Arc<Wakes>,
        own_posts: OwnPosts,
    ) -> Arc<Self> {
        let (commands, command_receiver) = mpsc::channel(COMMAND_CAPACITY);
        let (inputs, input_receiver) = net::inputs(INPUT_CAPACITY);
        let status = Status {
            messages: 0,
            fingerprint: Fingerprint([0; 32]),
            sync: SyncState::Alone,
            missing: 0,
            horizon_ms: MAX_AHEAD_MS,
            clock_off_ms: None,
            own_nick: None,
            peers: Vec::new(),
        };
        let id = RoomId::of(access.full_name.expose());
        let has_several_parts = !access.lineage.is_plain() && access.period.is_none();
        Arc::new_cyclic(|slot| Self {
            id,
            sleep_state: Arc::new(SleepState::new(me, id, slot.clone(), wakes)),
            name: access.name.clone(),
            series: has_several_parts.then(Box::default),
            // Users are never told that a period is open, so it counts as reported already.
            opened: AtomicBool::new(access.period.is_some()),
            access,
            store,
            number,
            commands,
            turn: tokio::sync::Mutex::new(()),
            importing: tokio::sync::Mutex::new(()),
            reacting: tokio::sync::Mutex::new(()),
            inputs,
            mailbox: tokio::sync::Mutex::new(RoomMailbox { commands: command_receiver, inputs: input_receiver }),
            status: watch::Sender::new(status),
            state: watch::Sender::new(RoomState::Open),
            receipts: watch::Sender::new(0),
            statistics: watch::Sender::default(),
            guests: GuestTips::default(),
            stop,
            intensity: Mutex::default(),
            backoff: Mutex::default(),
            handle: AtomicU32::new(0),
            needs_message_check: AtomicBool::new(false),
            crash_cause_found: AtomicBool::new(false),
            handover: Mutex::new(Handover { unannounced: VecDeque::new(), newest_shown: None, own_posts }),
        })
    }

    /// Puts a command into the mailbox, in the order in which callers are first polled.
    ///
    /// # Errors
    /// If the mailbox is closed, so that no task will take the command.
    pub(crate) async fn give(&self, command: RoomCommand) -> Result<(), RoomError> {
        // Two things could reorder commands. In a full channel, a new caller can overtake a waiting one that has yet to
        // be woken: the lock `turn` prevents that. And tokio's cooperative budget can put off a first poll:
        // `unconstrained` prevents that.
        tokio::task::unconstrained(async {
            let _turn = self.turn.lock().await;
            self.commands.send(Box::new(command)).await.map_err(|_| RoomError::Closed)?;
            self.sleep_state.ring();
            Ok(())
        })
        .await
    }

    /// Asks the task to report a line as changed, when the cause is not a new message.
    pub(crate) fn line_changed(&self, key: Key) {
        // If the mailbox is full, front ends still see the change, because they poll lines whose state may change.
        if self.commands.try_send(Box::new(RoomCommand::Changed(key))).is_ok() {
            self.sleep_state.ring();
        }
    }

    /// The mailbox's sending end for the network.
    pub(crate) fn inbox(&self) -> Inbox {
        Inbox::new(self.inputs.clone(), self.sleep_state.clone())
    }

    /// Whether the room is asleep or awake.
    pub(super) fn sleep_state(&self) -> &SleepState {
        &self.sleep_state
    }

    /// Marks the room as awake, because it is about to get its first task.
    pub(crate) fn start(&self) {
        self.sleep_state.awake();
    }

    /// Whether the room has a task, or is about to get one.
    pub(crate) fn is_awake(&self) -> bool {
        self.sleep_state.is_awake()
    }

    /// Marks the room as left. Nothing put into its mailbox from now on has any effect.
    pub(crate) fn close(&self) {
        self.sleep_state.close();
    }

    /// Puts a room to sleep that has no task yet. Returns `false` if something is in its mailbox.
    pub(crate) async fn start_asleep(&self, asleep: Asleep) -> bool {
        self.sleep_state.fall_asleep(&*self.mailbox.lock().await, asleep)
    }

    /// Removes a disconnected peer from the status of a sleeping room. A room that is awake does this itself.
    pub(crate) fn peer_gone(&self, peer: &PeerId) {
        if !self.sleep_state.is_awake() {
            self.status.send_if_modified(|status| {
                let before = status.peers.len();
                status.peers.retain(|known| known.peer != *peer);
                if status.peers.is_empty() {
                    status.sync = SyncState::Alone;
                }
                status.peers.len() != before
            });
        }
    }

    /// Notes that the disk failed while the history was loaded. Returns how long to wait before the next try.
    pub(crate) fn next_disk_backoff(&self, now: Instant) -> Duration {
        self.backoff.lock().unwrap_or_else(PoisonError::into_inner).next_pause(now)
    }

    /// Counts a crash of the task, and decides what to do about it.
    pub(crate) fn count_crash(&self, now: Instant) -> Decision {
        self.intensity.lock().unwrap_or_else(PoisonError::into_inner).crashed(now)
    }

    /// Forgets the crashes so far.
    pub(crate) fn forgive_crashes(&self) {
        *self.intensity.lock().unwrap_or_else(PoisonError::into_inner) = Intensity::default();
    }

    /// The handle by which the network knows the room now.
    pub(crate) fn handle(&self) -> u32 {
        self.handle.load(Ordering::Relaxed)
    }

    /// Joins the network. An error is ignored: it means that the network's task has ended for good, and users have been
    /// told so. The room then works offline.
    pub(crate) async fn join(&self, network: &Network) {
        // A thinned room stays offline, or peers would bring the deleted messages back.
        let joined = if self.access.is_thinned {
            Ok(NO_HANDLE)
        } else if self.access.partner().is_some() {
            network.join_directly(self.id.topic(), self.inbox()).await
        } else if let Some(guard) = self.guard() {
            network.join_guarded(&self.id, guard, self.inbox()).await
        } else {
            network.join(&self.id, self.inbox()).await
        };
        if let Ok(handle) = joined {
            self.handle.store(handle, Ordering::Relaxed);
        }
        // A period has the members of its anchor.
        if !self.access.is_thinned && self.access.period.is_none() {
            let is_conversation = self.access.partner().is_some();
            network.interests().add_room(&self.id, is_conversation);
        }
    }

    /// What decides who may enter. `None` for a private room outside a team: its secret is enough.
    fn guard(&self) -> Option<Guard> {
        if self.access.is_replaced {
            Some(Guard::Earlier)
        } else if self.name.is_alias() {
            self.access.team().map(|team| Guard::Team { team, room: self.access.lineage.topic })
        } else {
            Some(Guard::Public)
        }
    }

    /// The anchor of the room whose period this is.
    pub(crate) fn anchor(&self) -> Option<Arc<Self>> {
        self.access.anchor.upgrade()
    }

    pub(crate) fn info(&self) -> RoomInfo {
        if self.access.is_anchor() {
            self.with_periods(self.info_without_periods())
        } else {
            self.info_without_periods()
        }
    }

    fn info_without_periods(&self) -> RoomInfo {
        let status = self.status.borrow();
        RoomInfo {
            name: self.name.clone(),
            messages: status.messages,
            peers: status.peers.len(),
            state: *self.state.borrow(),
            fingerprint: status.fingerprint,
            nick: status.own_nick.clone(),
            sync: status.sync,
            // In a thinned room, the user has deleted the missing messages on purpose.
            missing: if self.access.is_thinned { 0 } else { status.missing },
            horizon: Timestamp::from_millis(now_ms().saturating_add_signed(status.horizon_ms)),
        }
    }

    /// The event that reports the room's current state to users.
    pub(crate) fn event(&self) -> Update {
        let info = match self.anchor() {
            Some(anchor) => anchor.info(),
            None => self.info(),
        };
        Update::Room { room: info.name, messages: info.messages, fingerprint: info.fingerprint, state: info.state }
    }

    /// Wakes those who wait for a receipt.
    pub(super) fn wake_receipt_waiters(&self) {
        let anchor = self.anchor();
        let whole_room = anchor.as_deref().unwrap_or(self);
        whole_room.receipts.send_modify(|receipts| *receipts += 1);
    }

    pub(crate) fn set_state(&self, state: RoomState) {
        if matches!(state, RoomState::Failed | RoomState::Left) {
            self.status.send_modify(|status| {
                status.peers.clear();
                status.sync = SyncState::Alone;
            });
        }
        self.statistics.send_modify(|counts| {
            if state == RoomState::Restarted {
                counts.restarts += 1;
            }
        });
        self.state.send_replace(state);
    }

    /// Whether this node's author has written here since the node started. Their display name is on disk then, because it
    /// comes before the first message, in the same commit or an earlier one.
    pub(crate) fn has_own_posts(&self) -> bool {
        !self.handover().own_posts.is_empty()
    }

    /// Makes the next task examine each message, because one of them may cause the crashes.
    pub(crate) fn request_message_check(&self) {
        self.needs_message_check.store(true, Ordering::Relaxed);
    }

    pub(super) fn take_message_check_request(&self) -> bool {
        self.needs_message_check.swap(false, Ordering::Relaxed)
    }

    pub(super) fn note_crash_cause_found(&self) {
        self.crash_cause_found.store(true, Ordering::Relaxed);
    }

    /// Whether the cause of the crashes was found since the last call.
    pub(crate) fn take_crash_cause_found(&self) -> bool {
        self.crash_cause_found.swap(false, Ordering::Relaxed)
    }

    /// Notes that the history is loaded. Returns whether this is the first time.
    pub(crate) fn note_opened(&self) -> bool {
        !self.opened.swap(true, Ordering::Relaxed)
    }

    /// Locks what is kept for the next task. The lock is held only briefly, and never while something can panic. So the
    /// data is consistent even if the lock is poisoned.
    fn handover(&self) -> MutexGuard<'_, Handover> {
        self.handover.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Remembers messages written here that are on disk, so that a later task can collect receipts for them.
    pub(crate) fn add_own_posts(&self, messages: &[Message]) {
        self.handover().own_posts.add(messages);
    }

    /// Remembers that an author's node has everything written here up to this message.
    pub(super) fn note_confirmed(&self, author: AuthorId, through: Key) {
        self.handover().own_posts.confirmed.insert(author, through);
    }

    /// What was written here since the node started.
    pub(super) fn own_posts(&self) -> OwnPosts {
        self.handover().own_posts.clone()
    }

    /// Takes what was written here since the node started, because the room was left.
    pub(crate) fn take_own_posts(&self) -> OwnPosts {
        std::mem::take(&mut self.handover().own_posts)
    }

    /// Remembers that a commit is on its way to the disk.
    pub(super) fn add_unannounced(
        &self,
        commit: Arc<Commit>,
        arrived_ms: u64,
        frontier: Frontier,
        forked: Vec<AuthorId>,
    ) -> Arc<Unannounced> {
        let durable = AtomicBool::new(false);
        let unannounced = Arc::new(Unannounced { commit, arrived_ms, frontier, forked, durable });
        self.handover().unannounced.push_back(unannounced.clone());
        unannounced
    }

    /// The oldest commit that was not reported to users yet.
    pub(super) fn oldest_unannounced(&self) -> Option<Arc<Unannounced>> {
        self.handover().unannounced.front().cloned()
    }

    /// The commits that are reported after the oldest one.
    pub(super) fn later_unannounced(&self) -> Vec<Arc<Unannounced>> {
        self.handover().unannounced.iter().skip(1).cloned().collect()
    }

    /// Forgets the commits that did not get to the disk. Must only be called when none is on its way any more.
    pub(super) fn forget_failed(&self) {
        self.handover().unannounced.retain(|commit| commit.durable.load(Ordering::Acquire));
    }

    /// Notes that the oldest commit was reported to users.
    pub(super) fn note_announced(&self, newest_shown: Key) {
        let mut handover = self.handover();
        handover.unannounced.pop_front();
        handover.newest_shown = Some(newest_shown);
    }

    /// The newest message that users were shown. The first task sets it to `stored`, the newest in the store. For later
    /// tasks `stored` is ignored, because a crashed task may have stored messages without reporting them.
    pub(super) fn newest_shown_or_init(&self, stored: Key) -> Key {
        *self.handover().newest_shown.get_or_insert(stored)
    }

    /// Empties the mailbox. Callers that wait for an answer learn that there will be none.
    pub(crate) async fn clear_mailbox(&self) {
        let mut mailbox = self.mailbox.lock().await;
        while mailbox.commands.try_recv().is_ok() {}
        while mailbox.inputs.try_recv().is_ok() {}
    }
}
