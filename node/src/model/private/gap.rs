//! *Gaps*: the times of which a room may lack messages, because its relay had deleted them before this node came.
//!
//! All times are by this computer's clock, in milliseconds since 1970.

use std::collections::{BTreeMap, BTreeSet};

use distchat_crdt::{AuthorId, RoomName};
use serde::{Deserialize, Serialize};

const HOUR_MS: u64 = 60 * 60 * 1000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// How many gaps a room has at most. A further one extends the last.
pub(crate) const MAX_GAPS: usize = 8;
/// How far back a node deposits its messages again when the relay has lost them.
const REFILLED_MS: u64 = 30 * DAY_MS;
/// How long a gap stays once another member has been found to have it, too. The others may never return.
const SHARED_GAP_MS: u64 = 30 * DAY_MS;
/// The beginning of a newcomer's gap.
const EVER_MS: u64 = 0;

/// A time of which a room may lack messages, because its relay no longer had them. They come from a member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Gap {
    /// The room.
    pub room: RoomName,
    /// When it begins, in milliseconds since 1970. `None` if the room is new here, and may lack all older history.
    pub from_ms: Option<u64>,
    /// When it ends, in milliseconds since 1970.
    pub until_ms: u64,
    /// Whose messages may be missing.
    pub authors: Vec<AuthorId>,
    /// Whether their direct messages and invitations may be missing, too, because this room carries those.
    pub affects_direct: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Span {
    from: u64,
    until: u64,
}

impl Span {
    pub(crate) const ALWAYS: Self = Self::since(EVER_MS);

    const fn since(from: u64) -> Self {
        Self { from, until: u64::MAX }
    }

    fn overlap(self, other: Self) -> Option<Self> {
        let from = self.from.max(other.from);
        let until = self.until.min(other.until);
        (from < until).then_some(Self { from, until })
    }

    fn hull(self, other: Self) -> Self {
        Self { from: self.from.min(other.from), until: self.until.max(other.until) }
    }
}

/// A room has fetched a mailbox to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Reading {
    /// The mailbox's id.
    pub(crate) mailbox: u64,
    /// How long the relay keeps mail.
    pub(crate) keep_ms: u64,
    /// Rounded down by up to an hour.
    pub(crate) at_ms: u64,
}

/// What a room's history and mail say about who may have written in a gap.
#[derive(Default)]
pub(crate) struct Evidence {
    /// The earliest time at which the room is known to have existed.
    pub(crate) begun_ms: Option<u64>,
    /// Everybody who can write in the room on another computer.
    pub(crate) members: BTreeSet<AuthorId>,
    /// The times up to which the room has all messages of these authors.
    pub(crate) complete_until: BTreeMap<AuthorId, u64>,
    /// Who has deposited in the present mailbox.
    pub(crate) depositors: BTreeSet<AuthorId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct OpenGap {
    span: Span,
    awaited: BTreeSet<AuthorId>,
    /// Whether the mailbox was replaced, so that the members deposit their recent messages again.
    is_refilled: bool,
    /// When another member was first found to have this gap, too.
    shared_ms: Option<u64>,
}

/// How much of a room's mail this node has got.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Coverage {
    /// `None` until a room that is new here has fetched its mail.
    last: Option<Reading>,
    /// The oldest first.
    gaps: Vec<OpenGap>,
}

impl Coverage {
    /// Returns that of a room that lacks nothing from before a reading.
    pub(crate) fn up_to(reading: Reading) -> Self {
        Self { last: Some(reading), gaps: Vec::new() }
    }

    pub(crate) fn last(&self) -> Option<Reading> {
        self.last
    }

    pub(crate) fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    pub(crate) fn has_same_gaps(&self, other: &Self) -> bool {
        self.gaps == other.gaps
    }

    /// Dates the last reading back, if it is later than this.
    pub(crate) fn limit_to(&mut self, latest_ms: u64) {
        if let Some(last) = &mut self.last {
            last.at_ms = last.at_ms.min(latest_ms);
        }
    }

    /// Returns the time since the last reading whose mail this one cannot have brought.
    pub(crate) fn missed_by(&self, reading: Reading, now_ms: u64) -> Option<Span> {
        let Some(last) = self.last else {
            return Some(Span { from: EVER_MS, until: now_ms.saturating_sub(reading.keep_ms) });
        };
        if last == reading {
            return None;
        }
        // The rounded times of a node that has stayed online differ by an hour at most.
        let was_away = reading.at_ms.saturating_sub(last.at_ms) > HOUR_MS;
        if last.mailbox != reading.mailbox && was_away {
            return Some(Span { from: last.at_ms, until: reading.at_ms });
        }
        // An item expires by the limit that held when it was deposited.
        let kept_since = now_ms.saturating_sub(last.keep_ms.min(reading.keep_ms));
        (last.at_ms < kept_since).then_some(Span { from: last.at_ms, until: kept_since })
    }

    /// Opens a gap if the reading has missed something, and ends those for which nobody is awaited any more.
    pub(crate) fn note_reading(&mut self, reading: Reading, evidence: &Evidence, now_ms: u64) {
        if let Some(span) = self.missed_by(reading, now_ms) {
            let has_existed = self.last.is_some() || evidence.begun_ms.is_some_and(|begun_ms| begun_ms < span.until);
            let is_refilled = self.last.is_some_and(|last| last.mailbox != reading.mailbox);
            if has_existed {
                self.open(OpenGap { span, awaited: evidence.members.clone(), is_refilled, shared_ms: None });
            }
        }
        self.last = Some(reading);
        // What was deposited again may have expired since.
        let refilled_since = now_ms.saturating_sub(REFILLED_MS.min(reading.keep_ms));
        for gap in &mut self.gaps {
            gap.weigh(evidence, refilled_since);
        }
        self.gaps.retain(|gap| !gap.is_over(now_ms));
    }

    fn open(&mut self, gap: OpenGap) {
        let is_full = self.gaps.len() >= MAX_GAPS;
        let joined = self.gaps.pop_if(|last| is_full || last.span.overlap(gap.span).is_some());
        match joined {
            Some(last) => self.gaps.push(OpenGap { span: last.span.hull(gap.span), ..gap }),
            None => self.gaps.push(gap),
        }
    }

    /// Notes that the room has all that a peer of this author has. Only the times that both lack remain.
    pub(crate) fn note_sync(&mut self, author: AuthorId, lacked_by_peer: &[Span], now_ms: u64) {
        for mut gap in std::mem::take(&mut self.gaps) {
            let common = lacked_by_peer.iter().filter_map(|span| span.overlap(gap.span)).reduce(Span::hull);
            let Some(common) = common else { continue };
            gap.span = common;
            gap.awaited.remove(&author);
            gap.shared_ms.get_or_insert(now_ms);
            if !gap.is_over(now_ms) {
                self.gaps.push(gap);
            }
        }
    }

    /// Returns the times of the gaps.
    pub(crate) fn spans(&self) -> Vec<Span> {
        self.gaps.iter().map(|gap| gap.span).collect()
    }

    /// Returns the time since the last reading.
    pub(crate) fn unread(&self) -> Span {
        self.last.map_or(Span::ALWAYS, |last| Span::since(last.at_ms))
    }

    /// Returns the gaps for users. In a room that forgets, the lines up to `expired_ms` would be gone anyway.
    pub(crate) fn describe(&self, room: &RoomName, expired_ms: Option<u64>, carries_envelopes: bool) -> Vec<Gap> {
        let shown = expired_ms.map_or(Span::ALWAYS, Span::since);
        let mut described = Vec::new();
        for gap in &self.gaps {
            let Some(span) = gap.span.overlap(shown) else { continue };
            let from_ms = (span.from != EVER_MS).then_some(span.from);
            described.push(Gap {
                room: room.clone(),
                from_ms,
                until_ms: span.until,
                authors: gap.awaited.iter().copied().collect(),
                affects_direct: carries_envelopes && from_ms.is_some(),
            });
        }
        described
    }
}

impl OpenGap {
    /// Stops waiting for those who have left, or whose messages have come.
    fn weigh(&mut self, evidence: &Evidence, refilled_since: u64) {
        let until = self.span.until;
        let is_all_refilled = self.is_refilled && self.span.from >= refilled_since;
        self.awaited.retain(|author| {
            let is_complete = evidence.complete_until.get(author).is_some_and(|complete_ms| *complete_ms >= until);
            let has_refilled = is_all_refilled && evidence.depositors.contains(author);
            evidence.members.contains(author) && !is_complete && !has_refilled
        });
    }

    fn is_over(&self, now_ms: u64) -> bool {
        let is_given_up = self.shared_ms.is_some_and(|shared_ms| now_ms.saturating_sub(shared_ms) > SHARED_GAP_MS);
        let is_by_wrong_clock = self.span.until.saturating_sub(now_ms) > DAY_MS;
        self.awaited.is_empty() || is_given_up || is_by_wrong_clock
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: AuthorId = AuthorId([1; 32]);
    const CYD: AuthorId = AuthorId([2; 32]);

    fn day(number: u64) -> u64 {
        (20_000 + number) * DAY_MS
    }

    fn days(from: u64, until: u64) -> Span {
        Span { from: day(from), until: day(until) }
    }

    fn reading(on_day: u64, keep_days: u64) -> Reading {
        Reading { mailbox: 1, keep_ms: keep_days * DAY_MS, at_ms: day(on_day) }
    }

    fn colleagues() -> Evidence {
        Evidence { members: [ANN, CYD].into(), begun_ms: Some(day(0)), ..Evidence::default() }
    }

    /// Takes the day of each reading, and for how many days the relay then keeps mail.
    fn after(readings: &[(u64, u64)]) -> Coverage {
        let mut coverage = Coverage::default();
        for &(on_day, keep_days) in readings {
            coverage.note_reading(reading(on_day, keep_days), &colleagues(), day(on_day));
        }
        coverage
    }

    #[track_caller]
    fn check(readings: &[(u64, u64)], expected: &[Span]) {
        assert_eq!(after(readings).spans(), expected);
    }

    #[test]
    fn gap_is_the_part_of_an_absence_that_the_relay_has_deleted() {
        check(&[(0, 30), (45, 30)], &[days(0, 15)]);
        check(&[(0, 30), (25, 30), (45, 30)], &[]);
        check(&[(0, 90), (45, 90)], &[]);
        check(&[(0, 7), (10, 7)], &[days(0, 3)]);
        check(&[(0, 7), (10, 90)], &[days(0, 3)]);
        check(&[(0, 30), (45, 30), (80, 30)], &[days(0, 15), days(45, 50)]);
        // Newcomers.
        check(&[(20, 30)], &[]);
        check(&[(45, 30)], &[Span { from: EVER_MS, until: day(15) }]);
        // A clock that was a year ahead.
        check(&[(0, 30), (365, 30), (1, 30)], &[]);
    }

    #[test]
    fn further_absences_extend_the_last_gap() {
        let readings: Vec<(u64, u64)> = (0..=10).map(|number| (40 * number, 30)).collect();
        let spans = after(&readings).spans();
        assert_eq!(spans.len(), MAX_GAPS);
        assert_eq!(spans.last(), Some(&days(280, 370)));
    }

    #[test]
    fn sync_leaves_only_what_both_lack() {
        let mut coverage = after(&[(0, 30), (45, 30), (80, 30)]);
        coverage.note_sync(CYD, &[days(5, 20)], day(80));
        assert_eq!(coverage.spans(), [days(5, 15)]);

        let mut all_were_away = coverage.clone();
        all_were_away.note_sync(ANN, &[Span::ALWAYS], day(80));
        assert!(!all_were_away.has_gaps());

        // Ann never returns.
        coverage.note_sync(CYD, &[days(5, 20)], day(111));
        assert!(!coverage.has_gaps());
    }

    #[test]
    fn gap_ends_once_every_member_is_complete_beyond_it() {
        let mut coverage = after(&[(0, 30), (45, 30)]);
        for (author, until_day, remains) in [(ANN, 40, true), (CYD, 10, true), (CYD, 16, false)] {
            let evidence = Evidence { complete_until: [(author, day(until_day))].into(), ..colleagues() };
            coverage.note_reading(reading(45, 30), &evidence, day(45));
            assert_eq!(coverage.has_gaps(), remains);
        }
    }

    #[test]
    fn wiped_mailbox_is_refilled_only_with_recent_messages() {
        let refilled = Evidence { depositors: [ANN, CYD].into(), ..colleagues() };
        for (on_day, opens, remains) in [(0, false, false), (5, true, false), (45, true, true)] {
            let mut coverage = after(&[(0, 30)]);
            let wiped = Reading { mailbox: 2, ..reading(on_day, 30) };
            coverage.note_reading(wiped, &colleagues(), day(on_day));
            assert_eq!(coverage.has_gaps(), opens, "day {on_day}");
            coverage.note_reading(wiped, &refilled, day(on_day));
            assert_eq!(coverage.has_gaps(), remains, "day {on_day}");
        }
    }
}
