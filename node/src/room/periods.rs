//! A room that forgets, as its users see it.
//!
//! The room of its full name is the *anchor*. It stays, and has no lines: only the members' names, moves and retirements. All
//! else is in the periods, each an ordinary room with a slot of its own.
//!
//! The anchor also checks the clock. A node whose clock is far off shares no period with its peers, but still meets them there.

use std::{
    cmp::Reverse,
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use distchat_crdt::{
    AuthorId,
    private::{Lifetime, Period},
    sync::SyncState,
};
use futures::future::join_all;
use tokio::sync::watch;

use super::{Room, Slot, routing::Routing};
use crate::{
    model::{
        error::RoomError,
        event::{FingerprintInfo, Member, RoomInfo, RoomState},
    },
    util::{sorted_map::SortedMap, time::now_ms},
};

/// What the slot of a room with several parts has in addition.
#[derive(Default)]
pub(super) struct Series {
    pub(super) periods: watch::Sender<SortedMap<Period, Arc<Slot>>>,
    /// Held while a post is routed, so that posts keep their order.
    pub(super) routing: tokio::sync::Mutex<Routing>,
    /// System time minus monotonic time, as of the last post. If it changes, somebody has set the clock.
    pub(super) boot_ms: AtomicU64,
    /// Whether the room begins no further periods.
    is_ending: AtomicBool,
}

impl Slot {
    /// The open periods, the oldest first.
    pub(crate) fn periods(&self) -> Vec<Arc<Self>> {
        let Some(series) = &self.series else { return Vec::new() };
        series.periods.borrow().values().cloned().collect()
    }

    /// Adds a period that was opened, or takes away one that is to be closed.
    pub(crate) fn set_period(&self, period: Period, slot: Option<Arc<Self>>) {
        if let Some(series) = &self.series {
            series.periods.send_modify(|periods| {
                if let Some(slot) = slot {
                    periods.insert(period, slot);
                } else {
                    periods.remove(&period);
                }
            });
        }
    }

    /// Notes whether the room begins no further periods.
    pub(crate) fn set_ending(&self, is_ending: bool) {
        if let Some(series) = &self.series {
            series.is_ending.store(is_ending, Ordering::Relaxed);
        }
    }

    fn is_ending(&self) -> bool {
        self.series.as_ref().is_some_and(|series| series.is_ending.load(Ordering::Relaxed))
    }

    /// Adds the periods to the anchor's summary.
    pub(super) fn with_periods(&self, mut whole: RoomInfo) -> RoomInfo {
        let periods = self.periods();
        let current = self.access.lineage.lifetime.map(|lifetime| lifetime.period_at(now_ms()));
        // Until the current period is open, nobody knows whether it is in sync.
        let lacks_current_period = !self.is_ending() && periods.iter().all(|slot| slot.access.period != current);
        if whole.sync == SyncState::InSync && lacks_current_period {
            whole.sync = SyncState::Comparing;
        }

        let mut fingerprints = vec![whole.fingerprint];
        for slot in periods {
            let part = slot.info();
            whole.messages += part.messages;
            whole.missing += part.missing;
            whole.sync = combine_sync(whole.sync, part.sync);
            // Empty periods are left out, because nodes with the same messages may have different ones open.
            if part.messages > 0 {
                fingerprints.push(part.fingerprint);
            }
            if slot.access.period == current {
                whole.nick = part.nick.or(whole.nick);
                if matches!(part.state, RoomState::Paused | RoomState::Failed) && whole.state != RoomState::Left {
                    whole.state = part.state;
                }
            }
        }
        RoomInfo { fingerprint: Period::fingerprint(fingerprints), ..whole }
    }
}

/// How far a room is in sync if one more period counts.
fn combine_sync(whole: SyncState, period: SyncState) -> SyncState {
    use SyncState::{Alone, CatchingUp, Comparing, InSync};
    match (whole, period) {
        (CatchingUp { held, of }, CatchingUp { held: more, of: of_more }) => {
            CatchingUp { held: held + more, of: of + of_more }
        }
        (Alone, _) | (CatchingUp { .. }, _) | (InSync, InSync) => whole,
        (_, CatchingUp { .. }) => period,
        // One of them is comparing, or the anchor's peers have yet to enter the period.
        _ => Comparing,
    }
}

impl Room {
    /// For how long the room keeps a line, if it forgets.
    pub fn lifetime(&self) -> Option<Lifetime> {
        self.slot.access.lineage.lifetime
    }

    /// Returns a handle to one of this room's periods.
    pub(crate) fn part(&self, slot: Arc<Slot>) -> Self {
        Self { slot, ..self.clone() }
    }

    /// Returns the slots that hold what users write here.
    pub(crate) fn message_slots(&self) -> Result<Vec<Arc<Slot>>, RoomError> {
        self.check_usable()?;
        Ok(if self.slot.access.is_anchor() { self.slot.periods() } else { vec![self.slot.clone()] })
    }

    /// Asks all open periods, the oldest first. A period that is closed meanwhile has expired, and is left out.
    pub(super) async fn ask_periods<T, F>(&self, ask: impl Fn(Self) -> F) -> Result<Vec<T>, RoomError>
    where
        F: Future<Output = Result<T, RoomError>>,
    {
        let answers = join_all(self.slot.periods().into_iter().map(|slot| ask(self.part(slot)))).await;
        answers.into_iter().filter(|answer| !matches!(answer, Err(RoomError::Left(_)))).collect()
    }
}

pub(super) fn fingerprint(anchor: FingerprintInfo, periods: &[FingerprintInfo]) -> FingerprintInfo {
    let all = || [&anchor].into_iter().chain(periods.iter().filter(|period| period.messages > 0));
    let fingerprint = Period::fingerprint(all().map(|part| part.fingerprint));
    FingerprintInfo {
        messages: all().map(|part| part.messages).sum(),
        missing: all().map(|part| part.missing).sum(),
        fingerprint,
    }
}

/// Merges the members of the anchor with those of its periods, in the order of [`Room::members`].
pub(super) fn members(anchor: Vec<Member>, periods: Vec<Vec<Member>>, at_most: usize) -> Vec<Member> {
    let mut all: BTreeMap<AuthorId, Member> = anchor.into_iter().map(|member| (member.author, member)).collect();
    for member in periods.into_iter().flatten() {
        let Some(known) = all.get_mut(&member.author) else {
            all.insert(member.author, member);
            continue;
        };
        known.messages += member.messages;
        known.missing += member.missing;
        known.online |= member.online;
        known.forked |= member.forked;
        // The periods ascend, so the last one in which a member has written gives their name. The user's is the anchor's.
        if member.messages > 0 && member.nick != known.nick && !known.own {
            known.nick = member.nick;
            known.nick_shared = member.nick_shared;
        }
    }
    let mut all: Vec<Member> = all.into_values().collect();
    all.sort_by_key(|member| Reverse((member.own, member.online, member.messages)));
    all.truncate(at_most);
    all
}
