//! Decides when a node asks, answers and announces on one network link. An *announcement* is an answer for which nobody
//! has asked.
//!
//! The traffic of a whole link stays about the same however many nodes are on it:
//!
//! * A new node announces itself a few times (RFC 6762, section 8.3), so everybody learns of it. After that, the pause
//!   between its announcements grows with the number of its peers.
//! * It asks at once, and with growing pauses while it has no peers (section 5.2). Later it asks only if nobody else has
//!   asked for half a minute, or longer if it has many peers (section 7.3).
//! * It answers after a random delay, at most once a second (section 6), and not at all once several of its peers have
//!   answered. An asker needs only a few nodes: the others dial it, or are introduced by these.
//! * The more answers it hears, the longer it pauses between its own. This limits many nodes that start together, of
//!   which none has peers yet.
//! * In a hall, few of the hosts are a node's peers. So it counts all hosts as peers here, and believes any host that answers with marks.

use std::{
    collections::BTreeSet,
    net::IpAddr,
    time::{Duration, Instant},
};

use rand::{RngExt, rngs::StdRng};

/// The pauses in seconds after the first questions on a link.
const FIRST_PAUSES: [u64; 4] = [1, 2, 4, 8];
/// The pause after all other questions: at least, and for each peer.
const MIN_QUESTION_PAUSE: Duration = Duration::from_secs(30);
const QUESTION_PAUSE_PER_PEER: Duration = Duration::from_secs(2);
/// The same while the node has no peers.
const QUESTION_PAUSE_ALONE: Duration = Duration::from_secs(10);
/// How long an answer is delayed, in milliseconds.
const SEND_DELAY_MS: std::ops::Range<u64> = 20..120;
/// How much longer an answer may be delayed for each peer, so that a node hears the answers of others first.
const SPREAD_PER_PEER: Duration = Duration::from_millis(5);
/// The least time between two answers.
const MIN_ANSWER_PAUSE: Duration = Duration::from_secs(1);
/// How much longer that is for each answer beyond [`ENOUGH_ANSWERS`] that was heard meanwhile, and at most.
const EXTRA_PAUSE_PER_ANSWER: Duration = Duration::from_millis(200);
const MAX_EXTRA_PAUSE: Duration = Duration::from_secs(20);
/// How many answers of its peers make a node's own answer unnecessary.
const ENOUGH_ANSWERS: usize = 8;
/// The same for the hosts that answer with marks. A newcomer needs three, to know that it is in a hall.
const ENOUGH_MARKED_ANSWERS: usize = 4;
/// How often a new node announces itself, however many peers it has by then.
const MIN_ANNOUNCEMENTS: usize = 2;
/// The pause between announcements: at least, and for each peer.
const MIN_ANNOUNCE_PAUSE: Duration = Duration::from_secs(60);
const ANNOUNCE_PAUSE_PER_PEER: Duration = Duration::from_secs(4);

/// What to send now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DuePacket {
    Question,
    Answer,
}

/// The timers of one link. Methods take the number of connected peers.
#[derive(Debug)]
pub(super) struct SendSchedule {
    ask_at: Instant,
    /// How often a question was due since discovery began.
    asked: usize,
    announce_at: Instant,
    /// When new marks are to be announced. Others wait for them, so the answers of a crowd do not delay this.
    marks_at: Option<Instant>,
    answer: Option<ScheduledAnswer>,
    /// When this node last sent an answer or an announcement.
    answered: Option<Instant>,
    /// How many answers were heard since then.
    answers_seen: u32,
}

/// An answer to a question, which waits for its random delay.
#[derive(Debug)]
struct ScheduledAnswer {
    due: Instant,
    /// How many peers have answered the question meanwhile.
    peer_answers: usize,
    /// The hosts that have answered it with marks.
    marked_answers: BTreeSet<IpAddr>,
}

impl SendSchedule {
    pub(super) fn new(now: Instant, random: &mut StdRng) -> Self {
        let at = now + send_delay(random);
        Self { ask_at: at, asked: 0, announce_at: at, marks_at: None, answer: None, answered: None, answers_seen: 0 }
    }

    /// Begins discovery anew: other nodes may have come or gone, or may have missed a packet.
    pub(super) fn begin(&mut self, now: Instant, random: &mut StdRng) {
        self.ask_at = now + send_delay(random);
        self.asked = 0;
        self.announce(now, random);
    }

    /// Schedules an announcement: an answer that is sent however many other nodes have answered.
    pub(super) fn announce(&mut self, now: Instant, random: &mut StdRng) {
        self.announce_at = self.announce_at.min(now + send_delay(random));
    }

    pub(super) fn announce_marks(&mut self, now: Instant, random: &mut StdRng) {
        self.marks_at.get_or_insert_with(|| now + send_delay(random));
    }

    /// Schedules the answer to a question that is put to all nodes.
    pub(super) fn answer(&mut self, now: Instant, peers: usize, random: &mut StdRng) {
        let spread = SPREAD_PER_PEER.mul_f64(peers as f64 * random.random::<f64>());
        let mut due = now + send_delay(random) + spread;
        if let Some(pending) = &self.answer {
            due = due.min(pending.due);
        }
        // The new asker may have missed the answers so far, so they are counted anew.
        self.answer = Some(ScheduledAnswer { due, peer_answers: 0, marked_answers: BTreeSet::new() });
    }

    /// Handles another node's question, which is the same as this node's own.
    pub(super) fn on_question(&mut self, now: Instant, peers: usize, random: &mut StdRng) {
        self.answer(now, peers, random);
        // Everybody hears the answers, so the own question can wait.
        let is_past_first_questions = self.asked > FIRST_PAUSES.len();
        if is_past_first_questions && peers > 0 {
            self.ask_at = now + question_pause(peers, random);
        }
    }

    /// Handles the answer of another node. Answers can be forged, so only those of connected peers replace this node's.
    pub(super) fn on_answer(&mut self, is_peer: bool) {
        self.answers_seen = self.answers_seen.saturating_add(1);
        if is_peer && let Some(pending) = &mut self.answer {
            pending.peer_answers += 1;
            if pending.peer_answers >= ENOUGH_ANSWERS {
                self.answer = None;
            }
        }
    }

    /// Notes that an answer had marks, if this node is in a hall.
    pub(super) fn on_marked_answer(&mut self, from: IpAddr) {
        let Some(pending) = &mut self.answer else { return };
        pending.marked_answers.insert(from);
        if pending.marked_answers.len() >= ENOUGH_MARKED_ANSWERS {
            self.answer = None;
        }
    }

    pub(super) fn next(&mut self, now: Instant, peers: usize, random: &mut StdRng) -> Option<DuePacket> {
        if self.ask_at <= now {
            // The quick repeats of the first question are only for a node that is still alone.
            let is_quick_repeat = (1..=FIRST_PAUSES.len()).contains(&self.asked);
            self.schedule_next_question(now, peers, random);
            if !is_quick_repeat || peers == 0 {
                return Some(DuePacket::Question);
            }
        }
        if self.answer_at() <= now {
            let pause = MIN_ANNOUNCE_PAUSE.max(ANNOUNCE_PAUSE_PER_PEER * peers as u32);
            self.announce_at = now + pause.mul_f64(random.random_range(0.5..1.5));
            self.answer = None;
            self.marks_at = None;
            self.answered = Some(now);
            self.answers_seen = 0;
            return Some(DuePacket::Answer);
        }
        None
    }

    /// The first questions also repeat the announcement, for nodes that have missed it.
    fn schedule_next_question(&mut self, now: Instant, peers: usize, random: &mut StdRng) {
        if let Some(seconds) = FIRST_PAUSES.get(self.asked) {
            self.ask_at = now + Duration::from_secs(*seconds);
            // A node with many peers can stop early, because its peers tell the other nodes of it.
            if self.asked < MIN_ANNOUNCEMENTS || peers < ENOUGH_ANSWERS {
                self.announce(now, random);
            }
        } else {
            self.ask_at = now + question_pause(peers, random);
        }
        self.asked = self.asked.saturating_add(1);
    }

    pub(super) fn deadline(&self) -> Instant {
        self.answer_at().min(self.ask_at)
    }

    fn answer_at(&self) -> Instant {
        let due = match &self.answer {
            Some(pending) => pending.due.min(self.announce_at),
            None => self.announce_at,
        };
        let marks_due = self.marks_at.map_or(due, |marks_at| marks_at.min(due));
        let Some(answered) = self.answered else { return marks_due };
        if self.marks_at.is_some() {
            return marks_due.max(answered + MIN_ANSWER_PAUSE);
        }
        let surplus_answers = self.answers_seen.saturating_sub(ENOUGH_ANSWERS as u32);
        let extra_pause = EXTRA_PAUSE_PER_ANSWER.saturating_mul(surplus_answers).min(MAX_EXTRA_PAUSE);
        due.max(answered + MIN_ANSWER_PAUSE + extra_pause)
    }
}

fn send_delay(random: &mut StdRng) -> Duration {
    Duration::from_millis(random.random_range(SEND_DELAY_MS))
}

/// The pause before the next question. It is random, so that nodes that were started together do not always ask together.
fn question_pause(peers: usize, random: &mut StdRng) -> Duration {
    let pause =
        if peers == 0 { QUESTION_PAUSE_ALONE } else { MIN_QUESTION_PAUSE.max(QUESTION_PAUSE_PER_PEER * peers as u32) };
    pause.mul_f64(random.random_range(0.75..1.0))
}

#[cfg(test)]
mod tests {
    use rand::SeedableRng;

    use super::*;

    /// Returns what is sent within this many seconds, and when, in milliseconds.
    fn run(seconds: u64, peers: usize, mut questions_heard: impl FnMut(u64) -> usize) -> Vec<(u64, DuePacket)> {
        let start = Instant::now();
        let mut random = StdRng::seed_from_u64(7);
        let mut schedule = SendSchedule::new(start, &mut random);
        let mut sent = Vec::new();
        for ms in 0..1000 * seconds {
            let now = start + Duration::from_millis(ms);
            for _ in 0..questions_heard(ms) {
                schedule.on_question(now, peers, &mut random);
            }
            while let Some(outgoing) = schedule.next(now, peers, &mut random) {
                sent.push((ms, outgoing));
            }
            assert!(schedule.deadline() > now);
        }
        sent
    }

    fn times(sent: &[(u64, DuePacket)], what: DuePacket) -> Vec<u64> {
        sent.iter().filter(|(_, outgoing)| *outgoing == what).map(|(ms, _)| *ms).collect()
    }

    fn pauses(times: &[u64]) -> Vec<u64> {
        times.windows(2).map(|pair| pair[1] - pair[0]).collect()
    }

    #[test]
    fn questions_back_off() {
        let sent = run(35, 0, |_| 0);
        let asked = times(&sent, DuePacket::Question);
        assert!(SEND_DELAY_MS.contains(&asked[0]), "{asked:?}");
        assert_eq!(pauses(&asked)[..4], [1000, 2000, 4000, 8000]);
        assert!(pauses(&asked)[4..].iter().all(|pause| (7_500..10_000).contains(pause)), "{asked:?}");
        assert_eq!(times(&sent, DuePacket::Answer).len(), 4, "it announces itself");
        let with_peers = times(&run(120, 1, |_| 0), DuePacket::Question);
        assert!(pauses(&with_peers)[1..].iter().all(|pause| (22_500..30_000).contains(pause)), "{with_peers:?}");
    }

    #[test]
    fn a_flood_of_questions_gets_an_answer_a_second() {
        let answers = times(&run(30, 1, |_| 10), DuePacket::Answer);
        assert!(pauses(&answers).iter().all(|pause| *pause >= 1000), "{answers:?}");
        assert!((27..=30).contains(&answers.len()), "{answers:?}");
    }

    #[test]
    fn answers_of_a_crowd_delay_the_next_answer() {
        let start = Instant::now();
        let mut random = StdRng::seed_from_u64(7);
        let mut schedule = SendSchedule::new(start, &mut random);
        let now = start + Duration::from_millis(SEND_DELAY_MS.end);
        while schedule.next(now, 0, &mut random).is_some() {}
        schedule.on_question(now, 0, &mut random);
        assert_eq!(schedule.answer_at(), now + MIN_ANSWER_PAUSE);
        for _ in 0..200 {
            schedule.on_answer(false);
        }
        assert_eq!(
            schedule.answer_at(),
            now + MIN_ANSWER_PAUSE + MAX_EXTRA_PAUSE,
            "strangers delay it, but cannot suppress it"
        );
    }

    #[test]
    fn duplicate_questions_are_suppressed_unless_alone() {
        let asked = |peers| times(&run(300, peers, |ms| usize::from(ms % 5000 == 0)), DuePacket::Question).len();
        assert_eq!(asked(1), 1);
        assert!(asked(0) > 30);
    }
}
