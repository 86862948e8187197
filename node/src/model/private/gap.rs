//! *Gaps*: the times of which a room may lack messages, because its relay had deleted them before this node came.
//!
//! All times are by this computer's clock, in milliseconds since 1970.

use std::collections::BTreeSet;

use distchat_crdt::{AuthorId, Fingerprint, RoomName, sync::List};
use serde::{Deserialize, Serialize};

const HOUR_MS: u64 = 60 * 60 * 1000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// How many gaps a room has at most. A further one extends the last.
const MAX_GAPS: usize = 8;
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
    /// Whether this node was away for longer than the relay keeps mail. Otherwise the room is new here, or the relay has
    /// lost its mailbox, which the members fill again.
    pub is_long_absence: bool,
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

    fn ends_after(self, time_ms: Option<u64>) -> bool {
        time_ms.is_some_and(|time_ms| time_ms < self.until)
    }
}

/// A room has fetched a mailbox to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Checkpoint {
    /// The mailbox's id.
    pub(crate) mailbox: u64,
    /// How long the relay keeps mail.
    pub(crate) keep_ms: u64,
    /// Rounded down by up to an hour.
    pub(crate) at_ms: u64,
}

/// What a node tells a peer about its own copy of a room.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Lacked {
    /// Its gaps, and the time since its last checkpoint.
    pub(crate) spans: List<Span, { MAX_GAPS + 1 }>,
    /// Of the messages that it held after it had looked up the spans.
    pub(crate) fingerprint: Fingerprint,
    /// Whether its user has no other device, so that it has all their messages.
    pub(crate) only_device: bool,
}

/// What a room's history says about who may have written in a gap.
#[derive(Default)]
pub(crate) struct Evidence {
    /// The time of the room's oldest message.
    pub(crate) oldest_ms: Option<u64>,
    /// The earliest time at which a roster or an invitation names the room.
    pub(crate) named_ms: Option<u64>,
    /// Everybody who can write in the room on another computer.
    pub(crate) members: BTreeSet<AuthorId>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct OpenGap {
    span: Span,
    /// The members with whose only device the room has been in sync since.
    settled: BTreeSet<AuthorId>,
    /// The other members, as last known. While no member is known at all, the gap is kept, but not shown.
    awaited: BTreeSet<AuthorId>,
    is_long_absence: bool,
    /// When another member was first found to have this gap, too.
    shared_ms: Option<u64>,
}

/// How much of a room's mail this node has got.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Coverage {
    /// When the room got its relay, or [`EVER_MS`] if it was joined with one.
    start_ms: u64,
    /// `None` until the room has fetched its mail.
    last: Option<Checkpoint>,
    /// The oldest first.
    gaps: Vec<OpenGap>,
    /// The time that the first checkpoint did not reach, while the room has no message from it. Most rooms did not exist then.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    blank_past: Option<Span>,
}

impl Coverage {
    /// Returns that of a room that lacks nothing from before a checkpoint.
    pub(crate) fn up_to(checkpoint: Checkpoint) -> Self {
        Self { last: Some(checkpoint), ..Self::default() }
    }

    /// Notes that a room without a relay has got one. Its history so far is from peers.
    pub(crate) fn start_at(&mut self, now_ms: u64) {
        self.start_ms = now_ms;
        self.last = None;
    }

    /// Notes that the history knows of no exchange. If there was one, the history is lost, and the room is like a new one.
    pub(crate) fn forget_checkpoint(&mut self) {
        if self.last.is_some() {
            self.start_at(EVER_MS);
        }
    }

    pub(crate) fn last(&self) -> Option<Checkpoint> {
        self.last
    }

    pub(crate) fn has_gaps(&self) -> bool {
        !self.gaps.is_empty()
    }

    pub(crate) fn has_blank_past(&self) -> bool {
        self.blank_past.is_some()
    }

    pub(crate) fn has_same_gaps(&self, other: &Self) -> bool {
        self.gaps == other.gaps
    }

    /// Dates the last checkpoint back, if it is later than this.
    pub(crate) fn limit_to(&mut self, latest_ms: u64) {
        if let Some(last) = &mut self.last {
            last.at_ms = last.at_ms.min(latest_ms);
        }
    }

    /// Returns the time since the last checkpoint whose mail this one cannot have brought.
    pub(crate) fn missed_by(&self, checkpoint: Checkpoint, now_ms: u64) -> Option<Span> {
        if self.last == Some(checkpoint) {
            return None;
        }
        if let Some(last) = self.last {
            // The rounded times of a node that has stayed online differ by an hour at most.
            let was_away = checkpoint.at_ms.saturating_sub(last.at_ms) > HOUR_MS;
            if last.mailbox != checkpoint.mailbox && was_away {
                return Some(Span { from: last.at_ms, until: checkpoint.at_ms });
            }
        }
        self.expired(checkpoint, now_ms)
    }

    /// Returns the time since the last checkpoint whose mail is too old for the relay.
    fn expired(&self, checkpoint: Checkpoint, now_ms: u64) -> Option<Span> {
        // An item expires by the limit that held when it was deposited.
        let keep_ms = self.last.unwrap_or(checkpoint).keep_ms.min(checkpoint.keep_ms);
        self.unread().overlap(Span { from: EVER_MS, until: now_ms.saturating_sub(keep_ms) })
    }

    /// Opens a gap if the checkpoint has missed something.
    pub(crate) fn note_checkpoint(&mut self, checkpoint: Checkpoint, evidence: &Evidence, now_ms: u64) {
        if let Some(span) = self.missed_by(checkpoint, now_ms) {
            let was_member = span.from != EVER_MS;
            if was_member {
                let is_long_absence = self.expired(checkpoint, now_ms).is_some();
                self.open(OpenGap { is_long_absence, ..OpenGap::new(span) });
            } else {
                self.blank_past = Some(span);
                if span.ends_after(evidence.named_ms) {
                    self.open(OpenGap::new(span));
                }
            }
        }
        self.note_oldest_message(evidence.oldest_ms);
        self.last = Some(checkpoint);
        self.review(&evidence.members, now_ms);
    }

    /// Whether a message of this time shows that the room is older than it seemed.
    pub(crate) fn is_older_than_known(&self, oldest_ms: Option<u64>) -> bool {
        self.blank_past.is_some_and(|past| past.ends_after(oldest_ms))
    }

    /// Opens a gap if the room is older than it seemed. A peer that has ended this gap before had no such message either.
    pub(crate) fn note_oldest_message(&mut self, oldest_ms: Option<u64>) {
        if let Some(past) = self.blank_past.take_if(|past| past.ends_after(oldest_ms)) {
            self.open(OpenGap::new(past));
            self.gaps.sort_by_key(|gap| gap.span.from);
        }
    }

    /// Works out whom each gap awaits, and ends those that are over.
    fn review(&mut self, members: &BTreeSet<AuthorId>, now_ms: u64) {
        for gap in &mut self.gaps {
            gap.awaited = members - &gap.settled;
        }
        self.gaps.retain(|gap| !gap.is_over(now_ms));
    }

    fn open(&mut self, mut gap: OpenGap) {
        let is_full = self.gaps.len() >= MAX_GAPS;
        let joined = self.gaps.pop_if(|last| is_full || last.span.overlap(gap.span).is_some());
        if let Some(last) = joined {
            gap.span = last.span.hull(gap.span);
            gap.is_long_absence |= last.is_long_absence;
        }
        self.gaps.push(gap);
    }

    /// Notes that the room has all that a peer has. Only the times that both lack remain. `settled` is the peer's author,
    /// if that is their only device.
    pub(crate) fn note_sync(
        &mut self,
        settled: Option<AuthorId>,
        lacked_by_peer: &[Span],
        members: &BTreeSet<AuthorId>,
        now_ms: u64,
    ) {
        for mut gap in std::mem::take(&mut self.gaps) {
            let common = lacked_by_peer.iter().filter_map(|span| span.overlap(gap.span)).reduce(Span::hull);
            let Some(common) = common else { continue };
            gap.span = common;
            gap.settled.extend(settled);
            gap.shared_ms.get_or_insert(now_ms);
            self.gaps.push(gap);
        }
        self.review(members, now_ms);
    }

    /// Returns the times of the gaps.
    pub(crate) fn spans(&self) -> Vec<Span> {
        self.gaps.iter().map(|gap| gap.span).collect()
    }

    /// Returns the time since the last checkpoint.
    pub(crate) fn unread(&self) -> Span {
        Span::since(self.last.map_or(self.start_ms, |last| last.at_ms))
    }

    /// Returns the gaps for users. In a room that forgets, the lines up to `expired_ms` would be gone anyway.
    pub(crate) fn describe(&self, room: &RoomName, expired_ms: Option<u64>, carries_envelopes: bool) -> Vec<Gap> {
        let shown = expired_ms.map_or(Span::ALWAYS, Span::since);
        let mut described = Vec::new();
        for gap in self.gaps.iter().filter(|gap| !gap.awaited.is_empty()) {
            let Some(span) = gap.span.overlap(shown) else { continue };
            let from_ms = (span.from != EVER_MS).then_some(span.from);
            described.push(Gap {
                room: room.clone(),
                from_ms,
                until_ms: span.until,
                authors: gap.awaited.iter().copied().collect(),
                affects_direct: carries_envelopes && from_ms.is_some(),
                is_long_absence: gap.is_long_absence,
            });
        }
        described
    }
}

impl OpenGap {
    fn new(span: Span) -> Self {
        Self { span, settled: BTreeSet::new(), awaited: BTreeSet::new(), is_long_absence: false, shared_ms: None }
    }

    fn is_over(&self, now_ms: u64) -> bool {
        let is_given_up = self.shared_ms.is_some_and(|shared_ms| now_ms.saturating_sub(shared_ms) > SHARED_GAP_MS);
        let is_by_wrong_clock = self.span.until.saturating_sub(now_ms) > DAY_MS;
        let has_met_all = self.shared_ms.is_some() && self.awaited.is_empty();
        has_met_all || is_given_up || is_by_wrong_clock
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

    fn checkpoint(on_day: u64, keep_days: u64) -> Checkpoint {
        Checkpoint { mailbox: 1, keep_ms: keep_days * DAY_MS, at_ms: day(on_day) }
    }

    fn colleagues() -> Evidence {
        Evidence { members: [ANN, CYD].into(), oldest_ms: Some(day(0)), named_ms: None }
    }

    /// Takes the day of each checkpoint, and for how many days the relay then keeps mail.
    fn after(checkpoints: &[(u64, u64)]) -> Coverage {
        let mut coverage = Coverage::default();
        for &(on_day, keep_days) in checkpoints {
            coverage.note_checkpoint(checkpoint(on_day, keep_days), &colleagues(), day(on_day));
        }
        coverage
    }

    #[track_caller]
    fn check(checkpoints: &[(u64, u64)], expected: &[Span]) {
        assert_eq!(after(checkpoints).spans(), expected);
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
        let checkpoints: Vec<(u64, u64)> = (0..=10).map(|number| (40 * number, 30)).collect();
        let spans = after(&checkpoints).spans();
        assert_eq!(spans.len(), MAX_GAPS);
        assert_eq!(spans.last(), Some(&days(280, 370)));
    }

    #[test]
    fn sync_leaves_only_what_both_lack() {
        let mut coverage = after(&[(0, 30), (45, 30), (80, 30)]);
        coverage.note_sync(Some(CYD), &[days(5, 20)], &colleagues().members, day(80));
        assert_eq!(coverage.spans(), [days(5, 15)]);

        let mut all_were_away = coverage.clone();
        all_were_away.note_sync(None, &[Span::ALWAYS], &colleagues().members, day(80));
        assert!(all_were_away.has_gaps(), "one of several devices does not speak for its user");
        all_were_away.note_sync(Some(ANN), &[Span::ALWAYS], &colleagues().members, day(80));
        assert!(!all_were_away.has_gaps());

        // Ann never returns.
        coverage.note_sync(Some(CYD), &[days(5, 20)], &colleagues().members, day(111));
        assert!(!coverage.has_gaps());
    }

    fn shown(coverage: &Coverage) -> Vec<Gap> {
        coverage.describe(&"general".parse().unwrap(), None, true)
    }

    #[test]
    fn gap_is_shown_once_a_member_is_known() {
        let mut coverage = after(&[(0, 30)]);
        coverage.note_checkpoint(checkpoint(45, 30), &Evidence::default(), day(45));
        assert!(shown(&coverage).is_empty());
        coverage.note_checkpoint(checkpoint(46, 30), &colleagues(), day(46));
        assert_eq!(shown(&coverage)[0].authors, [ANN, CYD]);
    }

    #[test]
    fn room_that_seemed_new_gets_its_gap_with_an_old_message() {
        for named_ms in [None, Some(day(0))] {
            let without_messages = Evidence { oldest_ms: None, named_ms, ..colleagues() };
            let mut coverage = Coverage::default();
            coverage.note_checkpoint(checkpoint(45, 30), &without_messages, day(45));
            assert_eq!(coverage.has_gaps(), named_ms.is_some());

            // The user's other computer takes the room for new, too.
            coverage.note_sync(None, &[], &colleagues().members, day(45));
            coverage.note_checkpoint(checkpoint(46, 30), &without_messages, day(46));
            assert!(!coverage.has_gaps());

            coverage.note_checkpoint(checkpoint(47, 30), &colleagues(), day(47));
            assert_eq!(coverage.spans(), [Span { from: EVER_MS, until: day(15) }]);

            coverage.note_sync(Some(ANN), &[], &colleagues().members, day(47));
            coverage.note_checkpoint(checkpoint(48, 30), &colleagues(), day(48));
            assert!(!coverage.has_gaps());
        }
    }

    #[test]
    fn new_relay_counts_from_its_choice_and_keeps_open_gaps() {
        let mut coverage = after(&[(0, 30), (45, 30)]);
        coverage.start_at(day(100));
        coverage.forget_checkpoint();
        coverage.note_checkpoint(checkpoint(140, 30), &colleagues(), day(140));
        assert_eq!(coverage.spans(), [days(0, 15), days(100, 110)]);
    }

    #[test]
    fn wiped_mailbox_alone_is_no_long_absence() {
        for (on_day, expected) in [(0, None), (5, Some(false)), (45, Some(true))] {
            let mut coverage = after(&[(0, 30)]);
            let wiped = Checkpoint { mailbox: 2, ..checkpoint(on_day, 30) };
            coverage.note_checkpoint(wiped, &colleagues(), day(on_day));
            assert_eq!(shown(&coverage).first().map(|gap| gap.is_long_absence), expected, "day {on_day}");
        }
    }
}
