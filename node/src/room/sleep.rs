//! Putting idle rooms to sleep, and waking them.
//!
//! A room is *awake* while it has a task, and *asleep* while it has none. A sleeping room has no index and no timer,
//! and does not hear of peers, but it keeps its mailbox.
//!
//! The invariant: a room falls asleep only while its mailbox is empty, and every sender calls `ring` of
//! [`SleepState`] after putting something in. That asks for a task if the room is asleep. Falling asleep checks the
//! mailbox under the lock that `ring` takes. So either the room sees the new entry and stays awake, or `ring` wakes it.
//!
//! Peers do not miss a sleeping room either. It falls asleep only when every peer in it was found to hold the same
//! messages. A peer that later holds something else sends its fingerprint, in a *hello*, until both agree. A hello from
//! a peer that still holds the same is answered from what was known when the room fell asleep, which cannot have
//! changed.

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, Weak,
        atomic::{AtomicUsize, Ordering},
    },
};

use distchat_crdt::{
    Fingerprint, Key, Room, RoomId, Timestamp,
    clock::Clocks,
    sync::{Greeting, List, Peer, Refusal, Request, Response, RoomGreeting, proof},
};
use libp2p::PeerId;
use tokio::sync::Notify;

use super::{
    slot::{RoomMailbox, Slot},
    task::peer_of,
};
use crate::{
    net::RoomWaker,
    store::Frontier,
    util::{sorted_map::SortedMap, time::now_ms},
};

/// How many rooms may be awake before any sleeps. With fewer, sleeping does not pay.
const KEPT_AWAKE: usize = 64;
/// How many rooms may be awake before those in which nothing was written fall asleep almost at once. A peer that
/// connects and is in thousands of rooms wakes them all, one after the other. If they were all awake together, the
/// process would keep that much memory for good.
const TOO_MANY_AWAKE: usize = 512;
/// Rooms that are in sync compare fingerprints at the same moments, so that their hellos travel together. The hellos of
/// more rooms than this could overflow the network task's queue.
const MAX_ROOMS_IN_STEP: usize = 128;

/// What is remembered of a sleeping room.
#[derive(Debug)]
pub(crate) struct Asleep {
    pub(super) count: u64,
    pub(super) root: Fingerprint,
    /// The time of the newest message.
    pub(super) newest: Timestamp,
    /// Whether some peer has confirmed that it has everything written here since the start.
    pub(super) delivered: bool,
    /// Whether the room is paused only until the disk works again.
    pub(super) awaits_disk: bool,
    /// What the next task needs but cannot find in the store.
    pub(super) resumed: Resumed,
}

impl Asleep {
    /// What to remember of a room that falls asleep in this state.
    pub(super) fn of(room: &Room, delivered: bool, resumed: Resumed) -> Self {
        let index = room.index();
        let newest = index.last_to(&Key::last_of(Timestamp::MAX)).map_or(Timestamp(0), |key| key.time);
        Self { count: index.len(), root: room.fingerprint(), newest, delivered, awaits_disk: false, resumed }
    }
}

/// What a task passes on to the next one when its room falls asleep.
#[derive(Debug, Default)]
pub(crate) struct Resumed {
    pub(super) clocks: Clocks,
    /// The fingerprint at which each peer was last found to hold the same messages.
    pub(super) synced: SortedMap<Peer, Fingerprint>,
    pub(super) frontier: Option<Frontier>,
}

/// Wakes a room when something is put into its mailbox.
#[derive(Debug)]
pub(crate) struct SleepState {
    me: Peer,
    room: RoomId,
    slot: Weak<Slot>,
    wakes: Arc<Wakes>,
    phase: Mutex<SleepPhase>,
}

#[derive(Debug)]
enum SleepPhase {
    /// The room is being opened. This includes a look into the mailbox, so `ring` need not wake it.
    Opening,
    /// With what the previous task has passed on, until the new task takes it.
    Awake(Option<Resumed>),
    Asleep(Asleep),
    /// The room was left, and must not get a task any more.
    Closed,
}

impl SleepState {
    pub(super) fn new(me: &PeerId, room: RoomId, slot: Weak<Slot>, wakes: Arc<Wakes>) -> Self {
        Self { me: peer_of(me), room, slot, wakes, phase: Mutex::new(SleepPhase::Opening) }
    }

    /// Locks the phase. The lock is held only briefly, and never while something can panic. So the data is consistent
    /// even if the lock is poisoned.
    fn phase(&self) -> MutexGuard<'_, SleepPhase> {
        self.phase.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Marks the room as awake, because it is about to get its first task.
    pub(super) fn awake(&self) {
        *self.phase() = SleepPhase::Awake(None);
    }

    /// Puts the room to sleep. Returns `false` if something is in its mailbox.
    pub(super) fn fall_asleep(&self, mailbox: &RoomMailbox, asleep: Asleep) -> bool {
        let mut phase = self.phase();
        let empty = mailbox.is_empty();
        if empty {
            *phase = SleepPhase::Asleep(asleep);
        }
        empty
    }

    /// Marks the room as left. Nothing put into its mailbox from now on has any effect.
    pub(super) fn close(&self) {
        *self.phase() = SleepPhase::Closed;
    }

    pub(super) fn is_closed(&self) -> bool {
        matches!(*self.phase(), SleepPhase::Closed)
    }

    /// Whether the room is asleep, and some peer has confirmed that it has everything written here since the start.
    pub(super) fn is_asleep_and_delivered(&self) -> bool {
        matches!(&*self.phase(), SleepPhase::Asleep(Asleep { delivered: true, .. }))
    }

    /// Notes that the disk works again. Returns whether the room is asleep and was paused until then. A room that is
    /// awake watches the disk itself.
    pub(super) fn note_disk_recovered(&self) -> bool {
        match &mut *self.phase() {
            SleepPhase::Asleep(asleep) => std::mem::take(&mut asleep.awaits_disk),
            SleepPhase::Opening | SleepPhase::Awake(_) | SleepPhase::Closed => false,
        }
    }

    /// Takes what the previous task passed on, if it put the room to sleep.
    pub(super) fn take_resumed(&self) -> Option<Resumed> {
        match &mut *self.phase() {
            SleepPhase::Awake(resumed) => resumed.take(),
            SleepPhase::Opening | SleepPhase::Asleep(_) | SleepPhase::Closed => None,
        }
    }
}

impl RoomWaker for SleepState {
    fn is_awake(&self) -> bool {
        matches!(*self.phase(), SleepPhase::Awake(_))
    }

    /// Wakes the room if it is asleep. Returns `false` only while it is being opened.
    fn ring(&self) -> bool {
        let mut phase = self.phase();
        match &mut *phase {
            SleepPhase::Opening => false,
            SleepPhase::Awake(_) | SleepPhase::Closed => true,
            SleepPhase::Asleep(asleep) => {
                *phase = SleepPhase::Awake(Some(std::mem::take(&mut asleep.resumed)));
                // If the slot is gone, there is no room to wake.
                if let Some(slot) = self.slot.upgrade() {
                    self.wakes.add(slot);
                }
                true
            }
        }
    }

    /// Answers for a sleeping room. `None` if the request needs the room's task.
    fn answer(&self, asker: &PeerId, request: &Request) -> Option<Response> {
        let phase = self.phase();
        let SleepPhase::Asleep(asleep) = &*phase else { return None };
        match request {
            Request::Hello(hello) => {
                let [room] = &*hello.rooms else { return None };
                // The hello covers the messages up to the time `upper`, which must include all of this room's.
                let holds_same = room.count == asleep.count && room.root == asleep.root && room.upper >= asleep.newest;
                if !holds_same {
                    return None;
                }
                let messages_after_upper = 0;
                let rooms = List::cut(vec![RoomGreeting::Equal(messages_after_upper)]);
                Some(Response::Hello(Greeting { clock: now_ms(), rooms }))
            }
            // Topics are no secret. A peer that knows the topic, but cannot prove that it knows the room, is refused
            // without waking the room.
            Request::Enter(enter) => {
                let knows_room = enter.proof == proof(&self.room, &peer_of(asker), &self.me);
                if knows_room { None } else { Some(Response::Refused(Refusal::Denied)) }
            }
            _ => None,
        }
    }
}

/// The rooms that wait for a task. Each is listed at most once, because it counts as awake from then on.
pub(crate) struct Wakes {
    to_wake: Mutex<VecDeque<Arc<Slot>>>,
    requested: Notify,
    /// How many rooms have a task.
    awake: AtomicUsize,
    /// [`KEPT_AWAKE`], except in tests.
    kept_awake: AtomicUsize,
    rhythm: u64,
    /// How often a room was woken.
    #[cfg(test)]
    count: AtomicUsize,
}

impl Default for Wakes {
    fn default() -> Self {
        Self {
            to_wake: Mutex::default(),
            requested: Notify::new(),
            awake: AtomicUsize::new(0),
            kept_awake: AtomicUsize::new(KEPT_AWAKE),
            rhythm: rand::random(),
            #[cfg(test)]
            count: AtomicUsize::new(0),
        }
    }
}

impl std::fmt::Debug for Wakes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Wakes").field("awake", &self.awake).finish_non_exhaustive()
    }
}

impl Wakes {
    fn add(&self, slot: Arc<Slot>) {
        #[cfg(test)]
        self.count.fetch_add(1, Ordering::Relaxed);
        self.to_wake.lock().unwrap_or_else(PoisonError::into_inner).push_back(slot);
        self.requested.notify_one();
    }

    /// Waits until a room must be woken.
    pub(crate) async fn wait_for_request(&self) {
        self.requested.notified().await;
    }

    /// Takes the list of rooms that must be woken.
    pub(crate) fn take(&self) -> VecDeque<Arc<Slot>> {
        std::mem::take(&mut *self.to_wake.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Sets how many rooms have a task.
    pub(crate) fn set_awake(&self, awake: usize) {
        self.awake.store(awake, Ordering::Relaxed);
    }

    /// The seed from which all rooms choose the same moments for their hellos. `None` beyond [`MAX_ROOMS_IN_STEP`].
    pub(super) fn rhythm(&self) -> Option<u64> {
        (self.awake.load(Ordering::Relaxed) <= MAX_ROOMS_IN_STEP).then_some(self.rhythm)
    }

    /// Whether so many rooms are awake that idle ones fall asleep.
    pub(crate) fn are_many_awake(&self) -> bool {
        self.awake.load(Ordering::Relaxed) >= self.kept_awake.load(Ordering::Relaxed)
    }

    /// Whether so many rooms are awake that idle ones fall asleep almost at once.
    pub(crate) fn are_too_many_awake(&self) -> bool {
        self.awake.load(Ordering::Relaxed) >= TOO_MANY_AWAKE
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::atomic::AtomicBool, thread};

    use distchat_crdt::{
        RoomName,
        sync::{Enter, Hello, RoomHello},
    };
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::{
        net::{Inbox, NetInput},
        room::OwnPosts,
        store::{RoomNo, Store},
    };

    impl Wakes {
        /// Puts rooms to sleep as soon as possible, however few are awake.
        pub(crate) fn let_all_sleep(&self) {
            self.kept_awake.store(0, Ordering::Relaxed);
        }

        /// How often rooms were woken so far.
        pub(crate) fn count(&self) -> usize {
            self.count.load(Ordering::Relaxed)
        }
    }

    async fn slot(wakes: &Arc<Wakes>) -> (PeerId, Arc<Slot>) {
        let me = PeerId::random();
        let name = RoomName::parse("general").unwrap();
        let store = Store::open(None).unwrap();
        let number: RoomNo = store.room(&name).await.unwrap();
        store.close().await;
        let access = crate::room::Access::new(name.clone(), name.into());
        let slot =
            Slot::new(access, (store, number), CancellationToken::new(), &me, wakes.clone(), OwnPosts::default());
        (me, slot)
    }

    fn asleep(count: u64, newest: u64) -> Asleep {
        Asleep {
            count,
            root: Fingerprint([7; 32]),
            newest: Timestamp(newest),
            delivered: true,
            awaits_disk: false,
            resumed: Resumed::default(),
        }
    }

    /// Puts `count` inputs into the inbox. Tries again while it is full.
    fn give(inbox: &Inbox, count: usize) {
        for _ in 0..count {
            let place = loop {
                match inbox.place() {
                    Ok(place) => break place,
                    Err(_) => thread::yield_now(),
                }
            };
            place.put(NetInput::PeerUp { peer: PeerId::random() });
        }
    }

    #[tokio::test]
    async fn mailbox_entry_during_falling_asleep_is_handled() {
        const GIVERS: usize = 3;
        const EACH: usize = 20_000;
        let wakes = Arc::new(Wakes::default());
        let (_, slot) = slot(&wakes).await;
        assert!(slot.start_asleep(asleep(0, 0)).await);
        let given = AtomicBool::new(false);
        let taken = thread::scope(|scope| {
            // Does what the supervisor and the room's tasks do in turn: empties the mailbox, and puts the room to
            // sleep.
            let taking = scope.spawn(|| {
                let mut taken = 0;
                let mut is_last_round = false;
                loop {
                    for slot in wakes.take() {
                        let mut mailbox = slot.mailbox.try_lock().expect("one task at a time");
                        loop {
                            while mailbox.inputs.try_recv().is_ok() {
                                taken += 1;
                            }
                            if slot.sleep_state().fall_asleep(&mailbox, asleep(0, 0)) {
                                break;
                            }
                        }
                    }
                    if is_last_round {
                        return taken;
                    }
                    is_last_round = given.load(Ordering::SeqCst);
                }
            });
            let givers: Vec<_> = (0..GIVERS).map(|_| scope.spawn(|| give(&slot.inbox(), EACH))).collect();
            for giver in givers {
                giver.join().unwrap();
            }
            given.store(true, Ordering::SeqCst);
            taking.join().unwrap()
        });
        assert_eq!(taken, GIVERS * EACH, "woken {} times", wakes.count());
        assert!(wakes.count() > 1);
    }

    #[tokio::test]
    async fn sleeping_room_answers_only_unchanged_state() {
        let wakes = Arc::new(Wakes::default());
        let (me, slot) = slot(&wakes).await;
        let sleep_state = slot.sleep_state();
        let asker = PeerId::random();
        let hello = |upper, count, root| {
            let room = RoomHello { handle: 1, upper: Timestamp(upper), count, root: Fingerprint([root; 32]) };
            sleep_state.answer(&asker, &Request::Hello(Hello { clock: 5, rooms: List::cut(vec![room]) }))
        };
        let enter = |proof| {
            let topic = slot.id.topic();
            let author = distchat_crdt::AuthorId([1; 32]);
            let signature = distchat_crdt::Signature([2; 64]);
            sleep_state.answer(&asker, &Request::Enter(Enter { topic, handle: 3, proof, author, signature }))
        };
        let proven = proof(&slot.id, &peer_of(&asker), &peer_of(&me));
        assert_eq!((hello(10, 4, 7), sleep_state.ring()), (None, false), "it is only being opened");
        assert!(slot.start_asleep(asleep(4, 10)).await);
        assert!(
            matches!(hello(10, 4, 7), Some(Response::Hello(greeting)) if *greeting.rooms == [RoomGreeting::Equal(0)])
        );
        assert_eq!([hello(9, 4, 7), hello(10, 3, 7), hello(10, 4, 8)], [None, None, None]);
        assert_eq!(enter(proven), None);
        assert_eq!(enter(proof(&slot.id, &peer_of(&me), &peer_of(&me))), Some(Response::Refused(Refusal::Denied)));
        assert!(sleep_state.ring() && sleep_state.is_awake());
        assert_eq!(hello(10, 4, 7), None, "awake, it is asked itself");
        assert_eq!(wakes.take().len(), 1);
        assert!(sleep_state.ring());
        assert!(wakes.take().is_empty(), "it is woken once");
    }
}
