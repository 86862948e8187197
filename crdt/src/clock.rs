//! Estimates the time from the node's own clock and the clocks of its peers.
//!
//! The estimate never decides whether a message is valid. It decides what time the node's next message gets, and which
//! messages count as *future-dated*. A node keeps and passes on future-dated messages, but does not *follow* them: its
//! own messages neither refer to them nor take a later time because of them. So nobody can drag a room's clock along.
//!
//! ```
//! # use std::sync::Arc;
//! # use distchat_crdt::{Draft, Keypair, Room, RoomId, Signer, Timestamp, Zip215, clock::{Clocks, Now}, kind};
//! # let ana = Keypair::from_seed([1; 32]);
//! # let bob = Keypair::from_seed([2; 32]);
//! # let mut room = Room::new(RoomId([7; 32]), ana.author(), Arc::new(Zip215::new([9; 32])));
//! # let draft = |time| Draft {
//! #     room: RoomId([7; 32]), seq: 0, time, prev: None, seen: Vec::new(), kind: kind::TEXT, body: Vec::new(),
//! # };
//! let now_ms = 1_790_000_000_000;
//! let next_year = Timestamp::from_millis(now_ms + 365 * 24 * 3_600_000);
//! room.merge(vec![draft(next_year).sign(&bob)?]);
//! assert_eq!(room.index().len(), 1, "bob's message is kept");
//!
//! let clock = Clocks::default().read(Now { wall_ms: now_ms, ..Now::default() });
//! assert!(next_year > clock.horizon);
//! let message = room.sign(&ana, &clock, kind::TEXT, b"hello".to_vec())?;
//! assert_eq!(message.time().millis(), now_ms, "and does not drag ana along");
//! # Ok::<(), distchat_crdt::DecodeError>(())
//! ```

use std::{collections::BTreeMap, time::Duration};

use crate::{Room, Timestamp, plant::Bug, sync::Peer};

/// How far ahead of the clock a message may be dated without counting as future-dated, in milliseconds.
pub const FUTURE_LIMIT_MS: u64 = 2 * 60 * 1000;
/// How far below [`FUTURE_LIMIT_MS`] another author's message must be dated to be followed, in milliseconds.
///
/// A node dates its next message after all messages it follows. If it followed everything up to the limit, a stranger's
/// message dated exactly at the limit would push the node's next message beyond the limit. The message after that would
/// not follow it, and so reuse its sequence number: a fork. So the limit for other authors' messages is lower than that
/// for own ones.
const OTHERS_MARGIN_MS: u64 = 1000;
/// The same for a message of the node's own author. It is smaller, so that such a message is followed further ahead.
const OWN_MARGIN_MS: u64 = 500;
/// If the node's own clock is off by more than this, in milliseconds, the user is told.
pub const CLOCK_OFF_MS: u64 = 30 * 1000;
/// A clock before this time, the beginning of 2020, was never set.
pub const EARLIEST_MS: u64 = 1_577_836_800_000;
/// How far an own message may be ahead of a clock that no peer confirms, and still be followed.
const OWN_AHEAD_MS: u64 = 24 * 60 * 60 * 1000;
/// With this many peers or more, the median of all clocks is trusted.
const QUORUM: usize = 3;

/// The current time, as passed in by the code that drives this crate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// Time since some fixed moment, from a monotonic clock that also counts the time the computer was asleep.
    ///
    /// On Linux and macOS, [`Instant`](std::time::Instant) does not count that. `CLOCK_BOOTTIME` does on Linux, and
    /// `CLOCK_MONOTONIC` on macOS. The peers' clocks are kept as offsets from this one. If it stood still during
    /// sleep, they would seem slow until they are heard again.
    pub mono: Duration,
    /// The system's clock: milliseconds since 1970, right or wrong.
    pub wall_ms: u64,
}

/// The time, as estimated from a node's own clock and the clocks of its peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Clock {
    /// The time for new messages, in milliseconds since 1970.
    pub stamp_ms: u64,
    /// Messages dated after this are future-dated.
    pub horizon: Timestamp,
    /// The time up to which messages of other authors are followed. It is earlier than the horizon.
    pub follow: Timestamp,
    /// The time up to which messages of the node's own author are followed. It lies between `follow` and the horizon:
    /// an own message may be dated just past `follow`, and must still become the `prev` of the next one.
    pub follow_own: Timestamp,
    /// How far the node's own clock is ahead of the right time, in milliseconds, if it is off by more than [`CLOCK_OFF_MS`].
    pub off_ms: Option<i64>,
}

/// The clocks of the peers, as offsets from this node's monotonic clock. So they tick on correctly when the system
/// clock is set.
#[derive(Clone, Debug, Default)]
pub struct Clocks {
    offsets_ms: BTreeMap<Peer, i64>,
}

impl Clocks {
    /// Records the time that a peer's clock shows.
    pub fn heard(&mut self, now: Now, peer: &Peer, clock_ms: u64) {
        // No message can have a later time than this, so a clock beyond it is meaningless.
        let clock_ms = clock_ms.min(Timestamp::MAX.millis());
        let offset = i64::try_from(clock_ms).unwrap_or(i64::MAX) - mono_ms(now);
        self.offsets_ms.insert(peer.clone(), offset);
    }

    /// Removes the clock of a peer that is gone.
    pub fn forget(&mut self, peer: &Peer) {
        self.offsets_ms.remove(peer);
    }

    /// Keeps only the clocks of peers that are still there.
    pub fn keep(&mut self, there: impl Fn(&Peer) -> bool) {
        self.offsets_ms.retain(|peer, _| there(peer));
    }

    /// Returns how far the peer's clock is ahead of this node's system clock, in milliseconds.
    pub fn offset_ms(&self, now: Now, peer: &Peer) -> Option<i64> {
        let clock = self.offsets_ms.get(peer)?.saturating_add(mono_ms(now));
        Some(clock - i64::try_from(now.wall_ms).unwrap_or(i64::MAX))
    }

    /// Estimates the time.
    ///
    /// Clocks that are [plainly wrong](Self::left_out) do not count. With three peers or more, the time is the median
    /// of the node's own clock and theirs. A minority of wrong clocks then has no effect. Even if half of all clocks
    /// are wrong, nodes with right clocks are not affected.
    ///
    /// With fewer peers, nobody can tell whose clock is wrong. Messages then get the time of the earliest clock and are
    /// judged by the latest one. So two nodes whose clocks are a year apart can talk in order, and neither treats the
    /// other's messages as future-dated. Which messages are followed depends on the node's own clock only. So the node
    /// with the slower clock may not follow what the other one wrote before they met, and then its replies are sorted
    /// before the messages that they answer.
    pub fn read(&self, now: Now) -> Clock {
        let no_own_message = |_: Timestamp| None;
        self.estimate(now, no_own_message)
    }

    /// Like [`Clocks::read`], but the author's messages in the room count, too, so that a clock that has fallen back
    /// does not cause a fork.
    ///
    /// If no clock is set, the author's newest message tells the time. And while no peer confirms the time, the author's
    /// messages are followed even if they are up to a day ahead.
    pub fn read_in(&self, now: Now, room: &Room) -> Clock {
        self.estimate(now, |upper| room.newest_own_time_up_to(upper).map(Timestamp::millis))
    }

    /// Returns the peers whose clocks are plainly wrong: those before 2020, and one that is outvoted two to one,
    /// because the only other peer with a set clock agrees with this node.
    pub fn left_out(&self, now: Now) -> impl Iterator<Item = &Peer> {
        let is_wrong = self.wrong_clock_test(now);
        self.peer_clocks(now).filter(move |(_, clock)| is_wrong(*clock)).map(|(peer, _)| peer)
    }

    /// Returns the test for [`Self::left_out`], which takes a peer's clock in milliseconds.
    fn wrong_clock_test(&self, now: Now) -> impl Fn(u64) -> bool {
        let set_clocks = || self.peer_clocks(now).map(|(_, clock)| clock).filter(|clock| *clock >= EARLIEST_MS);
        let is_backed_by_one_of_two = set_clocks().count() == 2 && set_clocks().any(|clock| agree(clock, now.wall_ms));
        move |clock| clock < EARLIEST_MS || (is_backed_by_one_of_two && !agree(clock, now.wall_ms))
    }

    fn peer_clocks(&self, now: Now) -> impl Iterator<Item = (&Peer, u64)> {
        let clock = move |offset: i64| u64::try_from(offset.saturating_add(mono_ms(now))).unwrap_or(0);
        self.offsets_ms.iter().map(move |(peer, offset)| (peer, clock(*offset)))
    }

    /// Returns the time that counts as this node's own, and the peers' clocks that count beside it, sorted.
    fn usable_clocks(&self, now: Now, system: u64, newest_own: impl Fn(Timestamp) -> Option<u64>) -> (u64, Vec<u64>) {
        let is_wrong = self.wrong_clock_test(now);
        let mut all: Vec<u64> = self.peer_clocks(now).map(|(_, clock)| clock).collect();
        all.sort_unstable();
        let plausible: Vec<u64> = all.iter().copied().filter(|clock| !is_wrong(*clock)).collect();
        if system >= EARLIEST_MS {
            return (system, plausible);
        }
        // A system clock that was never set is replaced by the peers' time, or else by that of the newest own message.
        if !plausible.is_empty() {
            return (median(&plausible, system), plausible);
        }
        match newest_own(Timestamp::MAX) {
            Some(newest_ms) if newest_ms >= EARLIEST_MS => (newest_ms, Vec::new()),
            // Nobody knows the time, so the clocks that were never set count after all: they still keep messages in order.
            _ => (system, all),
        }
    }

    /// `newest_own` returns the milliseconds of the author's newest message up to a time.
    fn estimate(&self, now: Now, newest_own: impl Fn(Timestamp) -> Option<u64>) -> Clock {
        let system = now.wall_ms.min(Timestamp::MAX.millis());
        let (own, mut clocks) = self.usable_clocks(now, system, &newest_own);
        let has_quorum = clocks.len() >= QUORUM;
        let is_confirmed = has_quorum || clocks.iter().any(|clock| agree(*clock, own));
        // From here on, the sorted clocks include this node's own.
        clocks.insert(clocks.partition_point(|clock| *clock < own), own);
        let Readings { stamp, judge, follow, reference } =
            if has_quorum { Readings::by_median(&clocks, own) } else { Readings::by_extremes(&clocks, own, system) };

        let follow = if Bug::FollowsFuture.is_planted() { Timestamp::MAX.millis() } else { follow };
        let limit = |margin| Timestamp::end_of_millis(follow.saturating_add(FUTURE_LIMIT_MS - margin));
        let mut horizon = Timestamp::end_of_millis(judge.saturating_add(FUTURE_LIMIT_MS));
        let mut follow_own = limit(OWN_MARGIN_MS);
        // An unconfirmed clock may have fallen behind the author's own messages, so their limit moves ahead. The limit
        // for other authors does not, or they could drag the node along step by step.
        if !is_confirmed && let Some(newest_ms) = newest_own(Timestamp::end_of_millis(own + OWN_AHEAD_MS)) {
            let after_newest = Timestamp::end_of_millis(newest_ms + OWN_MARGIN_MS);
            horizon = horizon.max(after_newest);
            follow_own = follow_own.max(after_newest);
        }
        let off = i64::try_from(system).unwrap_or(i64::MAX) - i64::try_from(reference).unwrap_or(i64::MAX);
        Clock {
            stamp_ms: stamp,
            horizon,
            follow: limit(OTHERS_MARGIN_MS),
            follow_own,
            off_ms: (off.unsigned_abs() > CLOCK_OFF_MS).then_some(off),
        }
    }
}

/// Which clock reading serves which purpose. All are milliseconds since 1970.
struct Readings {
    /// Dates new messages.
    stamp: u64,
    /// Decides which messages are future-dated.
    judge: u64,
    /// Decides which messages are followed.
    follow: u64,
    /// Shows how far the system clock is off.
    reference: u64,
}

impl Readings {
    /// With a quorum, the median of the sorted clocks serves all purposes.
    fn by_median(clocks: &[u64], own: u64) -> Self {
        let median = median(clocks, own);
        Self { stamp: median, judge: median, follow: median, reference: median }
    }

    /// Without a quorum, any of the sorted clocks may be the right one. See [`Clocks::read`].
    fn by_extremes(clocks: &[u64], own: u64, system: u64) -> Self {
        let earliest = clocks.first().copied().unwrap_or(own);
        let latest = clocks.last().copied().unwrap_or(own);
        let farthest = if latest.abs_diff(system) > earliest.abs_diff(system) { latest } else { earliest };
        Self { stamp: earliest, judge: latest, follow: own, reference: farthest }
    }
}

fn agree(one: u64, other: u64) -> bool {
    one.abs_diff(other) <= CLOCK_OFF_MS
}

/// Returns the median of sorted clocks. If two are in the middle, it is the one nearer to the node's own clock. So a
/// node whose clock is right is not outvoted by an equal number of wrong clocks.
fn median(clocks: &[u64], own: u64) -> u64 {
    let at = |place: usize| clocks.get(place).copied().unwrap_or(own);
    let lower = at(clocks.len().saturating_sub(1) / 2);
    let upper = at(clocks.len() / 2);
    if upper.abs_diff(own) < lower.abs_diff(own) { upper } else { lower }
}

fn mono_ms(now: Now) -> i64 {
    i64::try_from(now.mono.as_millis()).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const YEAR: u64 = 365 * 24 * 3600 * 1000;
    const NOW: u64 = 1_800_000_000_000;

    /// Reads a node's clock. Its own and its peers' clocks are given relative to the true time, in milliseconds.
    fn read(own: i64, peers: &[i64]) -> Clock {
        let now = Now { mono: Duration::from_secs(77), wall_ms: NOW.saturating_add_signed(own) };
        let mut clocks = Clocks::default();
        for (n, offset) in peers.iter().enumerate() {
            clocks.heard(now, &Peer::new(&[n as u8]), NOW.saturating_add_signed(*offset));
        }
        clocks.read(now)
    }

    #[test]
    fn lone_node_uses_its_own_clock() {
        let clock = read(0, &[]);
        assert_eq!((clock.stamp_ms, clock.off_ms), (NOW, None));
        assert_eq!(clock.horizon, Timestamp::end_of_millis(NOW + FUTURE_LIMIT_MS));
        assert!(clock.follow < clock.follow_own && clock.follow_own < clock.horizon);
    }

    #[test]
    fn two_a_year_apart_stamp_with_the_earlier_and_judge_by_the_later() {
        let year = YEAR as i64;
        for (own, other) in [(0, year), (year, 0)] {
            let clock = read(own, &[other]);
            assert_eq!(clock.stamp_ms, NOW);
            assert_eq!(clock.horizon, Timestamp::end_of_millis(NOW + YEAR + FUTURE_LIMIT_MS));
            let limit = NOW.saturating_add_signed(own) + FUTURE_LIMIT_MS - OTHERS_MARGIN_MS;
            assert_eq!(clock.follow, Timestamp::end_of_millis(limit));
            assert_eq!(clock.off_ms, Some(own - other), "both are told");
        }
    }

    #[test]
    fn among_many_the_median_is_the_time() {
        let year = YEAR as i64;
        let right = read(5, &[0, 10, year]);
        assert_eq!((right.stamp_ms, right.off_ms), (NOW + 5, None));
        let wrong = read(year, &[0, 5, 10]);
        assert_eq!((wrong.stamp_ms, wrong.off_ms), (NOW + 10, Some(year - 10)));
        assert_eq!(wrong.horizon, Timestamp::end_of_millis(NOW + 10 + FUTURE_LIMIT_MS));
        assert_eq!(read(-year, &[0, 5, 10]).stamp_ms, NOW);
    }

    #[test]
    fn tie_of_wrong_and_right_clocks_keeps_the_right_one() {
        let year = YEAR as i64;
        for wrong in [[-year, -year], [year, year], [-year, year], [-year, 50 * year]] {
            let clock = read(5, &[0, wrong[0], wrong[1]]);
            assert!((NOW..=NOW + 5).contains(&clock.stamp_ms), "{wrong:?}: {}", clock.stamp_ms as i64 - NOW as i64);
            assert_eq!(clock.off_ms, None);
        }
        // Three wrong clocks do outvote two right ones.
        assert_eq!(read(5, &[0, year, year, year]).stamp_ms, NOW + YEAR);
    }

    #[test]
    fn clocks_before_2020_do_not_count() {
        let unset = -(NOW as i64);
        for peers in [&[unset][..], &[0, unset], &[unset; 3], &[0, unset, unset, unset]] {
            assert_eq!(read(0, peers), read(0, &[]), "{peers:?}");
        }
        for peers in [&[0][..], &[0, 0], &[0, unset], &[-(YEAR as i64), 0, YEAR as i64]] {
            assert_eq!(read(unset, peers), Clock { off_ms: Some(unset), ..read(0, &[]) }, "{peers:?}");
        }
    }

    #[test]
    fn of_two_peers_the_one_that_agrees_decides() {
        let close = CLOCK_OFF_MS as i64;
        for wrong in [-close - 1, close + 1, -(YEAR as i64), YEAR as i64] {
            assert_eq!(read(0, &[wrong, close]), read(0, &[close]));
            assert_eq!(read(0, &[wrong, wrong]).off_ms, Some(-wrong), "two do not outvote the own clock");
        }
    }

    #[test]
    fn newest_own_message_stands_in_for_unset_clocks() {
        let now = Now { wall_ms: 5_000, ..Now::default() };
        let mut clocks = Clocks::default();
        clocks.heard(now, &Peer::new(b"unset"), 4_000);
        let clock = clocks.estimate(now, |_| Some(NOW));
        assert_eq!(clock, Clock { off_ms: Some(5_000 - NOW as i64), ..read(0, &[]) });
        assert_eq!(clocks.estimate(now, |_| Some(3_000)).stamp_ms, 4_000);
    }

    #[test]
    fn own_message_a_day_ahead_is_followed_unless_the_clock_is_confirmed() {
        let now = Now { wall_ms: NOW, ..Now::default() };
        let hour = 3_600_000;
        for (ahead, peers, is_followed) in [
            (hour, &[][..], true),
            (OWN_AHEAD_MS, &[], true),
            (OWN_AHEAD_MS + 1, &[], false),
            (hour, &[hour], true),
            (hour, &[hour, hour], true),
            (hour, &[0], false),
            (hour, &[0, hour], false),
            (3 * hour, &[hour, hour, hour], false),
        ] {
            let mut clocks = Clocks::default();
            for (n, offset) in peers.iter().enumerate() {
                clocks.heard(now, &Peer::new(&[n as u8]), NOW + offset);
            }
            let clock = clocks.estimate(now, |upper| Some(NOW + ahead).filter(|time| *time <= upper.millis()));
            assert_eq!(clock.follow_own.millis() > NOW + ahead, is_followed, "{ahead} among {peers:?}");
            assert!(clock.follow_own <= clock.horizon && clock.follow == clocks.read(now).follow);
        }
    }

    #[test]
    fn a_peers_clock_ticks_on_when_the_own_is_set() {
        let peer = Peer::new(b"p");
        let mut clocks = Clocks::default();
        clocks.heard(Now { mono: Duration::from_secs(10), wall_ms: NOW }, &peer, NOW + 1000);
        let set_back = Now { mono: Duration::from_secs(15), wall_ms: NOW - YEAR };
        assert_eq!(clocks.offset_ms(set_back, &peer), Some(YEAR as i64 + 6000));
    }

    #[test]
    fn absurd_clocks_do_no_harm() {
        let mut clocks = Clocks::default();
        for (n, clock) in [0, u64::MAX].into_iter().enumerate() {
            clocks.heard(Now::default(), &Peer::new(&[n as u8]), clock);
            clocks.read(Now { mono: Duration::MAX, wall_ms: u64::MAX });
            clocks.read(Now { mono: Duration::ZERO, wall_ms: 0 });
        }
    }
}
