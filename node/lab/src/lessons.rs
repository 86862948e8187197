//! The lessons. The page shows the verdict of a real run; the expected verdicts here serve only to check the lessons.

use super::play::checker::{Agreement, CheckerVerdict};
use super::script::{Design, Script};

pub(crate) const SEED: u32 = 1;

pub struct Lesson {
    pub id: &'static str,
    pub title: &'static str,
    pub story: &'static str,
    pub(crate) crdt: LessonClaim,
    pub(crate) original: LessonClaim,
    pub(crate) exercise: &'static str,
    /// Paths in the repository.
    pub code: &'static [&'static str],
    /// Whether the room begins with a long history. Eve lacks one message of it, and is cut off.
    pub(crate) has_history: bool,
    pub actions: &'static [&'static str],
}

/// What a lesson says about one design, and the checker's last verdict if that is true.
pub struct LessonClaim {
    pub text: &'static str,
    pub verdict: CheckerVerdict,
}

impl Lesson {
    pub fn script(&self, design: Design) -> Result<Script, String> {
        Script::parse(&format!("{} {} {SEED}\n{}", self.id, design.name(), self.actions.join("\n")))
    }

    pub fn expected(&self, design: Design) -> CheckerVerdict {
        match design {
            Design::Crdt => self.crdt.verdict,
            Design::Original => self.original.verdict,
        }
    }
}

const FINE: CheckerVerdict =
    CheckerVerdict { agreement: Agreement::Agreed, lost: 0, forged: 0, misordered: 0, violations: 0 };
const DIVERGED: CheckerVerdict = CheckerVerdict { agreement: Agreement::Diverged, ..FINE };

const fn claim(verdict: CheckerVerdict, text: &'static str) -> LessonClaim {
    LessonClaim { text, verdict }
}

pub(crate) static SANDBOX: Lesson = Lesson {
    id: "sandbox",
    title: "Sandbox",
    story: "Five nodes and an empty room. Choose a node to post, to cut its links or to break it.",
    crdt: claim(
        FINE,
        "Each node keeps a replica of a CRDT on disk: a grow-only set of signed messages. Gossip spreads new \
         messages, and anti-entropy repairs what gossip has missed.",
    ),
    original: claim(FINE, "Each node keeps a list in memory, and casts its posts to the nodes that are connected."),
    exercise: "Try to lose an acknowledged message. Only one of the two designs lets you.",
    code: &["crdt/src/sync/replica/mod.rs"],
    has_history: false,
    actions: &[],
};

pub static LESSONS: [Lesson; 7] = [
    Lesson {
        id: "concurrent-posts",
        title: "Two people post at once",
        story: "Ben and Cleo post in the same millisecond. Each has their own message before the other's arrives.",
        crdt: claim(
            FINE,
            "The room is a CRDT, a conflict-free replicated data type: nodes with the same messages show the same. \
             Every node sorts by timestamp, and then by the message's hash. This order is total, so the order of \
             arrival does not matter.",
        ),
        original: claim(
            DIVERGED,
            "Every node appends in the order of arrival. Nothing is lost, yet the transcripts differ, and \
             nothing ever compares them.",
        ),
        exercise: "Pause, choose a packet and drop it. Does its message still arrive? Then switch the design.",
        code: &["crdt/src/key.rs"],
        has_history: false,
        actions: &["100 post Ben Pizza?", "100 post Cleo Sushi?"],
    },
    Lesson {
        id: "partition",
        title: "A partition heals",
        story: "Eve is cut off, and both sides go on posting. Fifteen seconds later the links are back.",
        crdt: claim(
            FINE,
            "Gossip passes a message on only while it is new, so it does not make up for the partition. Anti-entropy \
             does: nodes compare fingerprints, which are hashes of all their messages, and fetch what they lack.",
        ),
        original: claim(
            DIVERGED,
            "A cast is a one-way message. \
             It goes to the nodes that are connected at that moment. Nobody sends it again when a link \
             comes back. A cut ends the connections here, as a change of networks does. Erlang would ride out a link \
             that is only silent for less than a minute or so.",
        ),
        exercise: "With “CRDT design” chosen, rewind, switch anti-entropy off, and play. Then try anti-entropy without gossip.",
        code: &["crdt/src/sync/replica/schedule.rs"],
        has_history: false,
        actions: &["100 cut Eve", "500 post Ana Lunch at noon", "1000 post Eve Anybody there?", "15100 heal Eve"],
    },
    Lesson {
        id: "stale-primary",
        title: "A stale primary",
        story: "Ana, the first node, loses her connections and misses a message. When she is back, the others restart one by one.",
        crdt: claim(
            FINE,
            "This CRDT is a grow-only set. \
             Two nodes merge by taking the union of their sets. A union only adds, so it is safe to ask a stale \
             node, and no node needs to be the primary.",
        ),
        original: claim(
            CheckerVerdict { lost: 1, ..FINE },
            "A starting node copies the first node's list, however stale. In the end all agree, because all have \
             lost Ben's message.",
        ),
        exercise: "Add a node just after Ana is back. Whose transcript does it get?",
        code: &["crdt/src/room/mod.rs"],
        has_history: false,
        actions: &[
            "100 post Ana Meet at two",
            "1000 cut Ana",
            "1500 post Ben Moved to three!",
            "15000 heal Ana",
            "15100 crash Ben",
            "16000 crash Cleo",
            "17000 crash Dev",
            "18000 crash Eve",
        ],
    },
    Lesson {
        id: "power-cut",
        title: "A crash and a power cut",
        story: "Ben's task crashes, and his supervisor restarts it. Later the whole office loses power, just as Cleo posts.",
        crdt: claim(
            FINE,
            "A task restarts from its disk. A message is written first and acknowledged afterwards. Cleo's may or \
             may not survive, but she was never told that it was safe.",
        ),
        original: claim(
            CheckerVerdict { lost: 2, ..FINE },
            "The crash does no harm: Ben copies Ana's list. But lists are only in memory, so the power cut takes \
             messages that their authors saw as sent.",
        ),
        exercise: "With “CRDT design” chosen, play on, and crash one task six times within a minute. Its supervisor \
                   gives up. The lab restarts the task within 20 seconds, as a user would have to.",
        code: &["node/src/util/restart.rs", "crdt/src/sync/replica/commits.rs"],
        has_history: false,
        actions: &[
            "100 post Ana The key is under the mat",
            "1000 crash Ben",
            "2000 post Cleo Is that thunder?",
            "2020 power Ana off",
            "2020 power Ben off",
            "2020 power Cleo off",
            "2020 power Dev off",
            "2020 power Eve off",
            "5000 power Ana on",
            "5000 power Ben on",
            "5000 power Cleo on",
            "5000 power Dev on",
            "5000 power Eve on",
        ],
    },
    Lesson {
        id: "wrong-clocks",
        title: "Wrong clocks",
        story: "Ana asks. Then all other clocks jump back a minute, and Dev answers. Sorted by clocks, the answer would \
                come first.",
        crdt: claim(
            FINE,
            "A hybrid logical clock stamps a message later than those that its author has seen, with a counter if \
             need be. So a cause stays before its effect. A message dated over two minutes ahead is kept, but the \
             clock does not follow it, so that nobody can drag the clock along.",
        ),
        original: claim(
            FINE,
            "It reads no clock, so it does fine here. An answer comes first only where it overtakes the \
             question on the network.",
        ),
        exercise: "With “CRDT design” chosen, choose both messages, and compare their stamps. Then leave only Dev's clock wrong: the others outvote it.",
        code: &["crdt/src/clock.rs", "crdt/src/room/mod.rs"],
        has_history: false,
        actions: &[
            "100 post Ana Ready to ship?",
            "500 clock Ben -60",
            "500 clock Cleo -60",
            "500 clock Dev -60",
            "500 clock Eve -60",
            "12000 post Dev Yes!",
        ],
    },
    Lesson {
        id: "one-missing",
        title: "One message missing among 10,000",
        story: "Eve is cut off, and lacks one old message. Her link to Ana comes back, and later her task restarts.",
        crdt: claim(
            FINE,
            "The fingerprint is the root of a Merkle tree. Nodes compare the hashes of its branches, and descend \
             only where they differ.",
        ),
        original: claim(FINE, "Nobody notices the gap. The restart does repair it, by copying the whole list."),
        exercise: "With “CRDT design” chosen, drop a packet of the descent. Or add a node, which does need everything.",
        code: &["crdt/src/sync/session.rs", "crdt/src/index/mod.rs"],
        has_history: true,
        actions: &["100 heal Eve Ana", "3000 crash Eve"],
    },
    Lesson {
        id: "forgery",
        title: "A forged message",
        story: "Ana posts twice. Eve rewrites the first message, and sends it out in Ana's name.",
        crdt: claim(
            FINE,
            "A message needs its author's signature, or a later message of that author that names its hash. Eve \
             cannot sign as Ana, and her text has a hash that Ana's chain does not name.",
        ),
        original: claim(
            CheckerVerdict { forged: 1, ..FINE },
            "It trusts every node of the cluster, and a name is only text. All agree on something that \
             Ana never said.",
        ),
        exercise: "With “CRDT design” chosen, compare the hash in Eve's packet with the one that Ana's second message names.",
        code: &["crdt/src/room/authenticity.rs"],
        has_history: false,
        actions: &["100 post Ana I owe Eve 5", "600 post Ana See you", "1200 forge Eve Ana I owe Eve 500"],
    },
];
