//! What users are told about this computer's clock, and those of peers.
//!
//! Each room judges the clock by those of its own peers, and these may be wrong in different ways, or come and go. But
//! this computer has one clock, and a user who has looked at it need not be told the same again. So each offset is
//! reported once, until somebody sets the clock, or for a day.

use std::{collections::BTreeMap, time::Duration};

use distchat_crdt::{AuthorId, clock::Now};

/// Offsets that differ by less than this are the same to a user.
const SAME_OFFSET: Duration = Duration::from_secs(30);
/// How many different offsets are reported a day. More would only say again that the clocks of others disagree.
const MAX_REPORTED: usize = 8;
/// After this time, everything is reported again. Otherwise one peer that claims many different times would keep users from ever
/// hearing that their own clock is wrong.
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
/// How long the warning about a peer waits for that peer's name.
const NAME_WAIT: Duration = Duration::from_secs(2);

/// The offsets that were reported since the clock was last set, or for a day.
#[derive(Debug, Default)]
pub(crate) struct ClockWarnings {
    /// In milliseconds.
    offsets: Vec<i64>,
    /// When this list was begun, in monotonic time.
    since: Duration,
    /// How far the clock was ahead of monotonic time. This changes when somebody sets the clock, and on systems whose
    /// monotonic time stands still while the computer sleeps.
    wall_ahead_ms: i64,
    /// The peers whose clocks are so wrong that they are ignored.
    peers: BTreeMap<AuthorId, PeerWarning>,
}

#[derive(Clone, Copy, Debug)]
enum PeerWarning {
    /// The wrong clock was noticed at this monotonic time.
    Pending(Duration),
    Reported,
}

impl ClockWarnings {
    /// Takes a room's judgement: how far the clock is off, if it is. Returns whether to tell the user.
    pub(super) fn note_offset(&mut self, now: Now, off_ms: Option<i64>) -> bool {
        let wall_ahead_ms = millis(now.wall_ms.into()) - millis(now.mono.as_millis());
        let was_clock_set = !is_same(self.wall_ahead_ms, wall_ahead_ms);
        if was_clock_set || now.mono >= self.since + DAY {
            *self = Self { since: now.mono, wall_ahead_ms, ..Self::default() };
        }
        let Some(off_ms) = off_ms else { return false };
        let is_news = self.offsets.len() < MAX_REPORTED && !self.offsets.iter().any(|told| is_same(*told, off_ms));
        if is_news {
            self.offsets.push(off_ms);
        }
        is_news
    }

    /// Takes a peer whose clock is ignored. Returns the name by which to tell the user of it, if that is due.
    pub(super) fn note_ignored_peer(
        &mut self,
        now: Now,
        author: AuthorId,
        nick: impl FnOnce() -> String,
    ) -> Option<String> {
        // At most this many peers are reported a day.
        if self.peers.len() < MAX_REPORTED {
            self.peers.entry(author).or_insert(PeerWarning::Pending(now.mono));
        }
        let warning = self.peers.get_mut(&author)?;
        let PeerWarning::Pending(noticed_at) = *warning else { return None };
        let nick = nick();
        let key = author.short();
        // An author without a name is shown by the digits of their key.
        let has_name = nick != key;
        if !has_name && now.mono < noticed_at + NAME_WAIT {
            return None;
        }
        *warning = PeerWarning::Reported;
        Some(if has_name { format!("{nick} ({key})") } else { key })
    }
}

fn is_same(one: i64, other: i64) -> bool {
    u128::from(one.abs_diff(other)) < SAME_OFFSET.as_millis()
}

fn millis(number: u128) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

#[cfg(test)]
mod tests {
    use distchat_crdt::{clock::Clocks, sync::Peer};

    use super::*;

    const MINUTE: i64 = 60 * 1000;

    /// A computer, whose clock is ahead of the right time by `ahead_ms`, with two rooms.
    #[derive(Default)]
    struct Computer {
        ahead_ms: i64,
        rooms: [Clocks; 2],
        told: ClockWarnings,
        turns: u64,
    }

    impl Computer {
        fn now(&self) -> Now {
            let since_start = 1000 * self.turns;
            let wall_ms = (1_800_000_000_000 + since_start).saturating_add_signed(self.ahead_ms);
            Now { mono: Duration::from_millis(since_start), wall_ms }
        }

        /// A peer in this room tells its clock, which is ahead of the right time by `ahead_ms`.
        fn hear(&mut self, room: usize, peer: &[u8], ahead_ms: i64) {
            let now = self.now();
            let clock = now.wall_ms.saturating_add_signed(ahead_ms - self.ahead_ms);
            self.rooms[room].heard(now, &Peer::new(peer), clock);
        }

        /// Lets the rooms take turns, and returns the offsets that the user is told, in minutes.
        fn run(&mut self) -> Vec<i64> {
            let mut told = Vec::new();
            for _ in 0..10 {
                self.turns += 1;
                let now = self.now();
                for room in &self.rooms {
                    let off_ms = room.read(now).off_ms;
                    if self.told.note_offset(now, off_ms) {
                        told.extend(off_ms.map(|off_ms| off_ms / MINUTE));
                    }
                }
            }
            told
        }
    }

    #[test]
    fn clock_warning_appears_once_for_all_rooms() {
        let mut computer = Computer::default();
        computer.hear(0, b"fast", 10 * MINUTE);
        computer.hear(1, b"slow", -10 * MINUTE);
        assert_eq!(computer.run(), [-10, 10]);
        assert_eq!(computer.run(), [0; 0]);
        // Nor is it news when a peer leaves and returns, or is in another room.
        computer.rooms[0].forget(&Peer::new(b"fast"));
        assert_eq!(computer.run(), [0; 0]);
        computer.hear(1, b"fast", 10 * MINUTE + 100);
        computer.hear(0, b"slow", 100 - 10 * MINUTE);
        assert_eq!(computer.run(), [0; 0]);
        // However often a peer sets its clock, this ends.
        let mut told = Vec::new();
        for hours in 1..100 {
            computer.hear(0, b"slow", -60 * hours * MINUTE);
            told.extend(computer.run());
        }
        assert_eq!(told.len(), MAX_REPORTED - 2, "{told:?}");
        // But not for ever: this computer's clock may have become wrong as well.
        computer.turns += DAY.as_secs();
        assert_eq!(computer.run().len(), 2);
    }

    #[test]
    fn clock_that_is_wrong_again_is_reported_again() {
        let mut computer = Computer::default();
        computer.hear(0, b"right", 0);
        for _ in 0..3 {
            computer.ahead_ms = 60 * MINUTE;
            assert_eq!(computer.run(), [60]);
            computer.ahead_ms = 5 * MINUTE;
            assert_eq!(computer.run(), [5], "it was set, and not right");
            computer.ahead_ms = 0;
            assert_eq!(computer.run(), [0; 0]);
        }
    }
}
